//! What applications say that they did, compared with what is in the clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use anyhow::Result;
use rdkafka::message::Message;

use super::journal::Journal;
use super::number::Number;
use crate::kafka::Kafka;
use crate::{reader, topic};

/// Records that are named in a message.
const SHOWN: usize = 5;

/// What became of all records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// All that were acknowledged.
    pub acknowledged: usize,
    /// Acknowledged, and in none of the clusters.
    pub lost: BTreeSet<Number>,
    /// For each cluster in turn: acknowledged by any, and not there.
    pub missing: Vec<BTreeSet<Number>>,
    /// For each cluster in turn: there more than once.
    pub twice: Vec<BTreeSet<Number>>,
    /// For each cluster in turn: there after a later one of its partition.
    pub late: Vec<BTreeSet<Number>>,
    /// By group: acknowledged, in a cluster, and processed by no member.
    pub skipped: BTreeMap<String, BTreeSet<Number>>,
    /// By group: processed more than once.
    pub repeated: BTreeMap<String, BTreeSet<Number>>,
}

impl Outcome {
    /// Whether every record is once in each cluster, in order, and was processed once by each group.
    pub fn is_exact(&self) -> bool {
        self.differences().next().is_none()
    }

    fn differences(&self) -> impl Iterator<Item = (String, &BTreeSet<Number>)> {
        let by_cluster = [("missing in", &self.missing), ("twice in", &self.twice), ("late in", &self.late)];
        let by_group = [("skipped by", &self.skipped), ("repeated by", &self.repeated)];
        let lost = std::iter::once(("lost".to_owned(), &self.lost));
        let clusters = by_cluster.into_iter().flat_map(|(what, sets)| {
            sets.iter().enumerate().map(move |(index, set)| (format!("{what} cluster {index}"), set))
        });
        let groups = by_group
            .into_iter()
            .flat_map(|(what, sets)| sets.iter().map(move |(group, set)| (format!("{what} {group}"), set)));
        lost.chain(clusters).chain(groups).filter(|(_, set)| !set.is_empty())
    }
}

impl Display for Outcome {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} acknowledged", self.acknowledged)?;
        for (what, set) in self.differences() {
            let shown: Vec<_> = set.iter().take(SHOWN).map(ToString::to_string).collect();
            let more = if set.len() > SHOWN { ", .." } else { "" };
            write!(formatter, "; {} {what} ({}{more})", set.len(), shown.join(", "))?;
        }
        Ok(())
    }
}

/// Reads the topics of all journals in these clusters, which must run, and compares. Consumers are expected to have read all.
pub fn compare(journals: &[&Journal], clusters: &[&Kafka]) -> Result<Outcome> {
    let topics: BTreeSet<&String> = journals.iter().flat_map(|journal| &journal.topics).collect();
    let mut contents = vec![];
    for kafka in clusters {
        let mut content = Content::default();
        let there = topic::names(kafka)?;
        for topic in topics.iter().filter(|topic| there.contains(topic.as_str())) {
            reader::every(kafka, topic, |message| {
                let value = message.payload().and_then(|value| std::str::from_utf8(value).ok());
                if let Some(number) =
                    value.and_then(|value| Number::of(message.topic(), message.partition(), value))
                {
                    content.add(number);
                }
            })?;
        }
        contents.push(content);
    }
    Ok(compared(journals, contents))
}

/// Numbered records of a cluster.
#[derive(Debug, Default)]
struct Content {
    found: BTreeSet<Number>,
    twice: BTreeSet<Number>,
    late: BTreeSet<Number>,
}

impl Content {
    /// Records come in the order of their partition.
    fn add(&mut self, number: Number) {
        let of_partition = Number { sequence: number.sequence + 1, ..number.clone() }..=Number {
            sequence: i64::MAX,
            ..number.clone()
        };
        if self.found.contains(&number) {
            self.twice.insert(number);
        } else {
            if self.found.range(of_partition).next().is_some() {
                self.late.insert(number.clone());
            }
            self.found.insert(number);
        }
    }
}

fn compared(journals: &[&Journal], contents: Vec<Content>) -> Outcome {
    let acknowledged: BTreeSet<&Number> =
        journals.iter().flat_map(|journal| journal.acknowledged.keys()).collect();
    let is_there = |number: &Number| contents.iter().any(|content| content.found.contains(number));
    let without = |is_so: &dyn Fn(&Number) -> bool| -> BTreeSet<Number> {
        acknowledged.iter().filter(|number| !is_so(number)).map(|number| (*number).clone()).collect()
    };
    let mut outcome = Outcome {
        acknowledged: acknowledged.len(),
        lost: without(&is_there),
        missing: contents.iter().map(|content| without(&|number| content.found.contains(number))).collect(),
        ..Outcome::default()
    };
    let groups: BTreeSet<&String> = journals.iter().filter_map(|journal| journal.group.as_ref()).collect();
    for group in groups {
        let members = || journals.iter().filter(|journal| journal.group.as_ref() == Some(group));
        let topics: BTreeSet<&String> = members().flat_map(|journal| &journal.topics).collect();
        let (mut seen, mut repeated) = (BTreeSet::new(), BTreeSet::new());
        for processed in members().flat_map(|journal| &journal.processed) {
            if !seen.insert(&processed.number) {
                repeated.insert(processed.number.clone());
            }
        }
        let skipped =
            without(&|number| !topics.contains(&number.topic) || !is_there(number) || seen.contains(number));
        outcome.skipped.insert(group.clone(), skipped);
        outcome.repeated.insert(group.clone(), repeated);
    }
    for content in contents {
        outcome.twice.push(content.twice);
        outcome.late.push(content.late);
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::super::journal::ClusterOffset;
    use super::super::number::Processed;
    use super::*;

    fn number(sequence: i64) -> Number {
        Number { application: "shop".to_owned(), topic: "orders".to_owned(), partition: 0, sequence }
    }

    fn content(sequences: &[i64]) -> Content {
        let mut content = Content::default();
        sequences.iter().for_each(|sequence| content.add(number(*sequence)));
        content
    }

    fn journals(acknowledged: &[i64], processed: &[i64]) -> [Journal; 2] {
        let topics = vec!["orders".to_owned()];
        let place = |_| ClusterOffset { cluster: "id".to_owned(), offset: 0 };
        let producer = Journal {
            topics: topics.clone(),
            acknowledged: acknowledged.iter().map(|sequence| (number(*sequence), place(sequence))).collect(),
            ..Journal::default()
        };
        let read =
            |sequence: &i64| Processed { cluster: "id".to_owned(), offset: 0, number: number(*sequence) };
        let consumer = Journal {
            topics,
            group: Some("billing".to_owned()),
            processed: processed.iter().map(read).collect(),
            ..Journal::default()
        };
        [producer, consumer]
    }

    #[test]
    fn every_difference_is_named() {
        let [producer, consumer] = journals(&[0, 1, 2, 3], &[0, 1, 1, 4]);
        let outcome = compared(&[&producer, &consumer], vec![content(&[0, 2, 1]), content(&[0, 1, 1, 4])]);
        let set = |sequences: &[i64]| sequences.iter().copied().map(number).collect::<BTreeSet<_>>();
        let expected = Outcome {
            acknowledged: 4,
            lost: set(&[3]),
            missing: vec![set(&[3]), set(&[2, 3])],
            twice: vec![set(&[]), set(&[1])],
            late: vec![set(&[1]), set(&[])],
            skipped: [("billing".to_owned(), set(&[2]))].into(),
            repeated: [("billing".to_owned(), set(&[1]))].into(),
        };
        assert_eq!(outcome, expected);
        assert!(!outcome.is_exact());
        let text = outcome.to_string();
        assert!(text.starts_with("4 acknowledged; 1 lost (shop's 3 in orders-0); 1 missing in"), "{text}");
    }

    #[test]
    fn what_arrived_once_is_exact() {
        let [producer, consumer] = journals(&[0, 1], &[0, 1, 2]);
        let outcome = compared(&[&producer, &consumer], vec![content(&[0, 1, 2]), content(&[0, 1, 2])]);
        assert!(outcome.is_exact(), "{outcome}");
        assert_eq!(outcome.to_string(), "2 acknowledged");
    }
}
