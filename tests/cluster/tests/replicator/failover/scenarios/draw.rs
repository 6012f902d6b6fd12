//! Draws a scenario from a seed.

use std::collections::BTreeSet;

use strait_cluster_tests::random::Random;

use crate::failover::site::Authorizer;

/// The lines of the flow that choose its names, and the remote name of a topic with `{}` in its place.
pub(super) type Naming = (&'static str, &'static str);

const NAMINGS: [Naming; 4] = [
    ("", "east.{}"),
    ("rename = 'identity'", "{}"),
    ("rename = 'template'\nrename_template = '{topic}.from-{source}'", "{}.from-east"),
    ("rename = 'regex'\nrename_pattern = '(o)(.*)'\nrename_replacement = '${1}-dr-${2}'", ""),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Records {
    Plain,
    Compacted,
    Transactional,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GroupKind {
    /// It has a member while clients move.
    Live,
    /// It has read only some records whenever clients move.
    Lagging,
    /// It has read everything, and its member has left.
    Idle,
    /// It commits without joining, as a Flink job does.
    Memberless,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disaster {
    /// A planned move.
    None,
    Kill,
    /// The source accepts connections and answers nothing, as behind a cut line.
    Hang,
    /// The source returns without its last records.
    LostTail,
    /// The source returns empty.
    Rebuilt,
    /// The target dies after a planned move.
    LostTarget,
}

/// What happens to each planned operation once it has begun some steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interruption {
    None,
    Abort,
    Kill,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) naming: Naming,
    pub(super) authorizer: Authorizer,
    pub(super) records: Records,
    pub(super) group: GroupKind,
    pub(super) workers: usize,
    pub(super) moves_all_topics: bool,
    pub(super) disaster: Disaster,
    pub(super) interruption: Interruption,
    pub(super) after_steps: usize,
    pub(super) unsent: &'static str,
}

impl Scenario {
    pub(super) fn of(seed: u64) -> Self {
        use Disaster::{Hang, Kill, LostTail, LostTarget, Rebuilt};
        let random = &mut Random::new(seed);
        // Six seeds in a row have every disaster.
        let disaster = [Disaster::None, Kill, LostTail, Rebuilt, LostTarget, Hang][(seed % 6) as usize];
        Self {
            seed,
            naming: pick(random, &NAMINGS),
            authorizer: pick(random, &[Authorizer::None, Authorizer::Strict, Authorizer::AllowEveryone]),
            records: pick(random, &[Records::Plain, Records::Compacted, Records::Transactional]),
            group: pick(
                random,
                &[GroupKind::Live, GroupKind::Lagging, GroupKind::Idle, GroupKind::Memberless],
            ),
            workers: pick(random, &[1, 2]),
            // A lost target takes along only what has moved, and the runbook for that case is about a whole flow.
            moves_all_topics: pick(random, &[true, true, false]) || disaster == LostTarget,
            disaster,
            interruption: pick(random, &[Interruption::None, Interruption::Abort, Interruption::Kill]),
            after_steps: pick(random, &[2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]),
            unsent: pick(random, &["drop", "export", "replay"]),
        }
    }

    pub(super) fn remote(&self, topic: &str) -> String {
        match self.naming.1 {
            "" => format!("o-dr-{}", &topic[1..]),
            template => template.replace("{}", topic),
        }
    }

    fn values(&self) -> [String; 9] {
        let Self {
            naming,
            authorizer,
            records,
            group,
            workers,
            moves_all_topics,
            disaster,
            interruption,
            unsent,
            ..
        } = self;
        [
            format!("{naming:?}"),
            format!("{authorizer:?}"),
            format!("{records:?}"),
            format!("{group:?}"),
            workers.to_string(),
            moves_all_topics.to_string(),
            format!("{disaster:?}"),
            format!("{interruption:?}"),
            (*unsent).to_owned(),
        ]
    }
}

fn pick<T: Copy>(random: &mut Random, values: &[T]) -> T {
    values[(random.bits() >> 16) as usize % values.len()]
}

#[test]
fn two_hundred_scenarios_cover_every_pair_of_values() {
    let drawn: Vec<[String; 9]> = (0..200).map(|seed| Scenario::of(seed).values()).collect();
    let mut missing = 0;
    let sizes = [4, 3, 3, 4, 2, 2, 6, 3, 3];
    for first in 0..sizes.len() {
        for second in 0..first {
            let pairs: BTreeSet<_> = drawn.iter().map(|values| (&values[first], &values[second])).collect();
            missing += sizes[first] * sizes[second] - pairs.len();
        }
    }
    assert_eq!(missing, 1, "only a lost target with some of the topics is never drawn");
}
