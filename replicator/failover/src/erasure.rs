//! Whether a planned move deletes the records at its destination that lie before the active side's log start.
//!
//! Kafka does not say why a log start has moved. But retention by time never removes a record that is younger than `retention.ms`, so
//! such a record was *erased* with DeleteRecords. Older records are left to the destination's own retention, and an ordinary move
//! therefore deletes nothing.

use std::ops::Range;

use strait_replicator_core::topic_plan::{ConfigEntry, ConfigOrigin, ConfigRules, ShorterRetention};

/// What the configs of a topic at both sides say about its log start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The age from which the active side may have expired a record.
    pub max_age_ms: Option<i64>,
    /// The active side also expires records by size, whatever their age.
    pub has_size_limit: bool,
    /// The destination keeps records for longer, and not only because of its brokers' defaults.
    pub is_archive: bool,
}

impl Retention {
    /// Returns `None` if a policy has no `delete`, so that Kafka refuses DeleteRecords.
    pub fn of(active: &[ConfigEntry], destination: &[ConfigEntry], rules: &ConfigRules) -> Option<Self> {
        let deletes =
            |configs| value_of(configs, "cleanup.policy").is_some_and(|policy| policy.contains("delete"));
        let limit = |name| value_of(active, name)?.parse::<i64>().ok().filter(|limit| *limit >= 0);
        let is_chosen = |name: &str| {
            rules.is_excluded(name)
                || destination.iter().any(|entry| entry.name == name && entry.origin == ConfigOrigin::Topic)
        };
        (deletes(active) && deletes(destination)).then(|| Self {
            max_age_ms: limit("retention.ms"),
            has_size_limit: limit("retention.bytes").is_some(),
            is_archive: ShorterRetention::between(destination, active)
                .iter()
                .any(|one| is_chosen(one.config)),
        })
    }
}

fn value_of<'a>(configs: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    configs.iter().find(|entry| entry.name == name)?.value.as_deref()
}

/// A partition whose log start has moved while clients worked at the active side. All offsets are the destination's.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// From the log start to the first record that the active side still has.
    pub gone: Range<i64>,
    /// The first record that is too young to have expired at the active side.
    pub first_young: Option<i64>,
    /// The first record that may never have been at the active side.
    pub first_uncopied: Option<i64>,
    pub retention: Retention,
    /// The active side has lost records, or may have.
    pub has_lost_log: bool,
    /// Applications or other flows write to the partition too.
    pub is_shared: bool,
}

/// Why records stay that the active side no longer has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Obstacle {
    #[error("a log has lost records, or may have, so these may be the only copies")]
    LostLog,
    #[error("retention.bytes may have removed them, rather than a person")]
    SizeLimit,
    #[error("other writers use these partitions too")]
    Shared,
    #[error("DeleteRecords would also remove older records, which are kept for longer there on purpose")]
    Archive,
    #[error("DeleteRecords would also remove records that may never have been copied")]
    Uncopied,
}

/// What becomes of the records that the active side no longer has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// The move deletes the records below this offset.
    pub until: i64,
    /// Why it does not delete the others, if there are any.
    pub obstacle: Option<Obstacle>,
}

impl Facts {
    /// Returns `None` if retention explains why the active side lacks these records.
    pub fn verdict(&self) -> Option<Verdict> {
        let Range { start, end } = self.gone;
        let first_young = self.first_young.filter(|offset| self.gone.contains(offset))?;
        let obstacles = [
            (self.has_lost_log, Obstacle::LostLog),
            (self.retention.has_size_limit, Obstacle::SizeLimit),
            (self.is_shared, Obstacle::Shared),
            (self.retention.is_archive && first_young > start, Obstacle::Archive),
        ];
        if let Some((_, obstacle)) = obstacles.into_iter().find(|(applies, _)| *applies) {
            return Some(Verdict { until: start, obstacle: Some(obstacle) });
        }
        let until = self.first_uncopied.map_or(end, |offset| offset.clamp(start, end));
        Some(Verdict { until, obstacle: (until < end).then_some(Obstacle::Uncopied) })
    }
}

#[cfg(test)]
mod tests {
    use strait_replicator_core::topic_plan::DefaultsFrom;

    use super::*;

    #[test]
    fn only_erased_records_are_deleted_and_only_if_nothing_else_goes_with_them() {
        use Obstacle::{Archive, LostLog, Shared, SizeLimit, Uncopied};
        type Case = (fn(&mut Facts), Option<(i64, Option<Obstacle>)>);
        let cases: [Case; 13] = [
            (|_| {}, Some((50, None))),
            (|facts| facts.first_young = Some(49), Some((50, None))),
            (|facts| facts.first_young = Some(50), None),
            (|facts| facts.first_young = None, None),
            (|facts| facts.gone.end = 5, None),
            (|facts| facts.has_lost_log = true, Some((10, Some(LostLog)))),
            (|facts| facts.retention.has_size_limit = true, Some((10, Some(SizeLimit)))),
            (|facts| facts.is_shared = true, Some((10, Some(Shared)))),
            (|facts| facts.retention.is_archive = true, Some((50, None))),
            (
                |facts| (facts.retention.is_archive, facts.first_young) = (true, Some(11)),
                Some((10, Some(Archive))),
            ),
            (|facts| facts.first_uncopied = Some(3), Some((10, Some(Uncopied)))),
            (|facts| facts.first_uncopied = Some(49), Some((49, Some(Uncopied)))),
            (|facts| facts.first_uncopied = Some(50), Some((50, None))),
        ];
        for (change, expected) in cases {
            let mut facts = Facts { gone: 10..50, first_young: Some(10), ..Facts::default() };
            change(&mut facts);
            assert_eq!(
                facts.verdict().map(|verdict| (verdict.until, verdict.obstacle)),
                expected,
                "{facts:?}"
            );
        }
    }

    #[test]
    fn a_longer_retention_is_an_archive_if_somebody_has_chosen_it() {
        use ConfigOrigin::{StaticBroker, Topic};
        let configs = |policy: &str, ms: &str, origin| {
            [("cleanup.policy", policy), ("retention.ms", ms), ("retention.bytes", "-1")].map(
                |(name, value)| ConfigEntry {
                    name: name.to_owned(),
                    value: Some(value.to_owned()),
                    origin,
                    ..ConfigEntry::default()
                },
            )
        };
        for (policy, ms, origin, excluded, is_archive) in [
            ("delete", "30", StaticBroker, "other", Some(false)),
            ("delete", "30", StaticBroker, "retention.ms", Some(true)),
            ("delete", "-1", Topic, "other", Some(true)),
            ("delete", "7", Topic, "retention.ms", Some(false)),
            ("compact", "7", Topic, "other", None),
        ] {
            let rules = ConfigRules::new(&[excluded.to_owned()], DefaultsFrom::Target).expect("a pattern");
            let found = Retention::of(&configs("delete", "7", Topic), &configs(policy, ms, origin), &rules);
            let expected = is_archive.map(|is_archive| Retention {
                max_age_ms: Some(7),
                has_size_limit: false,
                is_archive,
            });
            assert_eq!(found, expected, "{policy}, {ms}, {origin:?}, {excluded}");
        }
    }
}
