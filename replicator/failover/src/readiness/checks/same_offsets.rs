//! Whether an application that stores source offsets would resume correctly at the target.

use super::Findings;
use crate::readiness::facts::{Facts, SameOffsetsFacts};
use crate::readiness::text::counted;

pub(super) fn check(facts: &Facts, findings: &mut Findings) -> String {
    let (flow, partitions) = (&facts.flow, &facts.copy.same_offsets);
    for SameOffsetsFacts { topic, partition, alignment } in partitions {
        let Some(alignment) = alignment else {
            let found = format!("the offsets of {topic}-{partition} have not been compared with the target");
            findings
                .failure(found, format!("`strait flow describe {flow}` shows what the partition waits for"));
            continue;
        };
        for late in &alignment.late {
            let fix = format!(
                "keep other writers out of the remote topic, and run `strait flow topic recopy {flow} {topic}`; if the offsets are \
                 equal again and applications may read these records twice, a `strait flow topic reset` to the current position accepts them"
            );
            findings.failure(format!("{topic}-{partition} is shifted: {late}"), fix);
        }
        if alignment.is_padding {
            let fix = "wait until the padding has ended, or raise padding_rate_limit";
            findings
                .failure(format!("the remote partition of {topic}-{partition} is still being padded"), fix);
        }
        if alignment.last_copy.is_some() {
            let found = format!(
                "the holes of {topic}-{partition} hold copies that the target's log cleaner has not removed"
            );
            let fix = "lower segment.ms, min.cleanable.dirty.ratio and min.compaction.lag.ms of the remote topic until it has; the \
                       newest segment is closed only by the next record";
            findings.failure(found, fix);
        }
    }
    match partitions.len() {
        0 => "no topic has offsets = \"same\"".to_owned(),
        count => format!("the records of {} have their source offsets", counted(count, "partition")),
    }
}
