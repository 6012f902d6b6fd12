//! Whether an application that stores source offsets would resume correctly at the target.

use super::Findings;
use crate::readiness::facts::{Facts, SameOffsetsFacts};
use crate::readiness::text::counted;

pub(super) fn check(facts: &Facts, findings: &mut Findings) -> String {
    let (flow, partitions) = (&facts.flow, &facts.copy.same_offsets);
    let mut uncompared = partitions.iter().filter(|one| one.alignment.is_none());
    if let Some(SameOffsetsFacts { topic, partition, .. }) = uncompared.next() {
        let others = match uncompared.count() {
            0 => String::new(),
            count => format!(" and {}", counted(count, "other partition")),
        };
        findings.failure(
            format!("the offsets of {topic}-{partition}{others} have not been compared with the target"),
            format!("`strait status {flow} partitions` shows what each partition waits for"),
        );
    }
    for SameOffsetsFacts { topic, partition, alignment } in partitions {
        let Some(alignment) = alignment else { continue };
        for late in &alignment.late {
            let fix = format!(
                "stop other producers from writing to the remote topic, and run `strait repair recopy {flow} {topic}`. \
                 Alternatively, if new records have equal offsets again and applications may read the affected records twice, \
                 accept them with a `strait repair reset` to the current position"
            );
            findings.failure(
                format!("{topic}-{partition} is shifted, so its offsets differ between the clusters: {late}"),
                fix,
            );
        }
        if alignment.is_padding {
            let fix = "wait until the padding has ended, or raise padding_rate_limit";
            findings
                .failure(format!("the remote partition of {topic}-{partition} is still being padded with filler records to reach the source's offsets"), fix);
        }
        if alignment.last_copy.is_some() {
            let found = format!(
                "the offset gaps of the compacted partition {topic}-{partition} are filled with Strait's \
                 tombstones that the target's log cleaner has not removed yet"
            );
            let fix = "wait a few minutes: with sync_topic_configs, Strait shortens max.compaction.lag.ms of the remote topic until \
                 the tombstones are gone. If the flow copies back into an original topic, set that config to 60000 yourself for this \
                 time. Lower min.compaction.lag.ms too if that keeps the log cleaner waiting";
            findings.failure(found, fix);
        }
    }
    match partitions.len() {
        0 => "no topic has offsets = \"same\"".to_owned(),
        count => format!("the records of {} have their source offsets", counted(count, "partition")),
    }
}
