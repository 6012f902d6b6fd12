//! Takes the offsets between restored records, with the rounds, fillers and markers of a copy that keeps its offsets.

use std::ops::Range;
use std::sync::Arc;

use strait_client::ConnectionError;
use strait_failover::Place;
use strait_replicator_core::copy::{
    Abilities, Identity, LARGE_HOLE, Outgoing, Round, RoundOutcome, SameOffsetRules, Sequence,
};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::flow::same_offsets::{offset_rules, send_round, stored_codec};
use strait_replicator_flow::partition_reader::PartitionReader;
use strait_wire::error_code::{ErrorClass, ErrorCode};

use super::super::outcome::NotDone;
use super::super::progress::Leg;
use super::super::topic_configs::configs_at;

/// The fillers or markers of one round. So many fillers fit into a batch of the default size even without compression.
const MOST_OFFSETS: i64 = 20_000;
const NOTHING: Round = Round { batch: None, markers: 0, delete_below: None };

/// The gaps of one partition at the active side.
pub(super) struct Gaps<'a> {
    leg: &'a Leg,
    place: Place,
    active: PartitionReader,
    rules: SameOffsetRules,
    is_compacted: bool,
    /// A flow leaves out the fillers of holes only if their producer id is set apart.
    identity: Identity,
    sequence: Sequence,
    most_fillers: i64,
}

/// Why a gap is not filled to its end.
enum Unfilled {
    /// Another producer has written, so the log ends elsewhere.
    Overtaken,
    Refused(ErrorCode),
    Failed(NotDone),
}

impl From<NotDone> for Unfilled {
    fn from(error: NotDone) -> Self {
        Self::Failed(error)
    }
}

impl<'a> Gaps<'a> {
    pub(super) async fn of(leg: &'a Leg, place: Place) -> Result<Self, NotDone> {
        let (alias, names) = (&leg.flow.source, ["cleanup.policy", "compression.type"]);
        let configs = configs_at((&leg.source, alias), std::slice::from_ref(&place.0), &names).await?;
        let [policy, codec] = names.map(|name| {
            configs
                .values()
                .flatten()
                .find(|entry| entry.name == name)
                .and_then(|entry| entry.value.as_deref())
        });
        let may_delete = policy.is_none_or(|policy| policy.contains("delete"));
        let rules =
            offset_rules(&leg.flow, Arc::new(Abilities::ALL), may_delete, codec.and_then(stored_codec));
        let allocated =
            leg.source.init_producer_id().await.map_err(|error| NotDone::at_cluster(alias, &error))?;
        let identity = Identity { producer_id: allocated.producer_id, producer_epoch: 0 };
        // This waits for the leader of a new partition.
        let active = PartitionReader::new(leg.source.clone(), place.0.clone(), place.1);
        active.uncommitted_end().await.map_err(NotDone::not_yet)?;
        Ok(Self {
            leg,
            place,
            active,
            rules,
            is_compacted: policy.is_some_and(|policy| policy.contains("compact")),
            identity: identity.set_apart(&format!("restore at {alias}")),
            sequence: Sequence::FIRST,
            most_fillers: MOST_OFFSETS,
        })
    }

    /// Fills a gap at the end of a log that `has_records` or not. `timestamp` is that of the next record, if one follows. Returns false if
    /// that record cannot get its offset.
    pub(super) async fn fill(
        &mut self,
        gap: Range<i64>,
        has_records: bool,
        timestamp: Option<i64>,
    ) -> Result<bool, NotDone> {
        // Consumers never see markers, whereas the fillers of a hole stay until the log cleaner removes them.
        let is_large_hole = self.is_compacted && gap.end - gap.start > LARGE_HOLE;
        let filled = match timestamp {
            _ if self.rules.may_delete && !has_records => self.pad(gap, timestamp).await,
            Some(timestamp) if is_large_hole => self.write_fillers(&mut gap.clone(), false, timestamp).await,
            _ => self.write_markers(gap).await,
        };
        let (Leg { flow, .. }, (topic, partition)) = (self.leg, &self.place);
        match filled {
            Ok(()) => Ok(true),
            Err(Unfilled::Overtaken) => Ok(false),
            // Such a flow has never needed these requests, and its applications cannot rely on offsets.
            Err(Unfilled::Refused(code))
                if (code.is_authorization() || code.class() == ErrorClass::Fatal)
                    && !flow.keeps_offsets(topic) =>
            {
                Ok(false)
            }
            Err(Unfilled::Refused(code)) => Err(NotDone::lasting(format!(
                "{} answers {code} to the fillers, markers or DeleteRecords that give {topic}-{partition} its offsets{}",
                flow.source,
                if code.is_authorization() {
                    "; grant Delete on the topic, and Alter on the cluster"
                } else {
                    ""
                }
            ))),
            Err(Unfilled::Failed(error)) => Err(error),
        }
    }

    /// Writes fillers and deletes them. The first deletion shows that this is allowed.
    async fn pad(&mut self, mut gap: Range<i64>, timestamp: Option<i64>) -> Result<(), Unfilled> {
        self.send(Round { delete_below: Some(gap.start), ..NOTHING }, gap.start).await?;
        let timestamp = timestamp.unwrap_or_else(unix_ms);
        let written = self.write_fillers(&mut gap, true, timestamp).await;
        // Only the offsets below this one are known to hold nothing else.
        let deleted = self.send(Round { delete_below: Some(gap.start), ..NOTHING }, gap.start).await;
        match written {
            Err(Unfilled::Overtaken) => Err(Unfilled::Failed(NotDone::lasting(format!(
                "a producer has written to {}-{} while Strait was padding it, so up to {} empty records from offset {} on remain among \
                 its own, and the history cannot get its offsets back",
                self.place.0, self.place.1, self.most_fillers, gap.start
            )))),
            written => written.and(deleted),
        }
    }

    /// Takes what is written out of the `gap`.
    async fn write_fillers(
        &mut self,
        gap: &mut Range<i64>,
        may_delete: bool,
        timestamp: i64,
    ) -> Result<(), Unfilled> {
        let rules = SameOffsetRules { may_delete, ..self.rules.clone() };
        while let missing @ 1.. = gap.end - gap.start {
            let batch = rules.padding_batch(missing.min(self.most_fillers), missing, timestamp);
            let batch = batch.map_err(NotDone::lasting)?;
            let (Identity { producer_id, producer_epoch }, records) =
                (self.identity, batch.header().next_offset());
            let stamped = batch.with_producer(producer_id, producer_epoch, self.sequence.value());
            let round =
                Round { batch: Some(Outgoing { batch: stamped, size: batch.size(), records }), ..NOTHING };
            match self.send(round, gap.start + records).await {
                Ok(()) => (gap.start, self.sequence) = (gap.start + records, self.sequence.advance(records)),
                Err(Unfilled::Refused(ErrorCode::MESSAGE_TOO_LARGE)) if records > 1 => {
                    self.most_fillers = records / 2
                }
                Err(other) => return Err(other),
            }
        }
        Ok(())
    }

    async fn write_markers(&self, mut gap: Range<i64>) -> Result<(), Unfilled> {
        while let markers @ 1.. = (gap.end - gap.start).min(MOST_OFFSETS) {
            gap.start += markers;
            self.send(Round { markers, ..NOTHING }, gap.start).await?;
        }
        Ok(())
    }

    /// A round is never repeated. After a failure, the next restore compares both logs again.
    async fn send(&self, round: Round, expected_end: i64) -> Result<(), Unfilled> {
        let (Leg { flow, source, .. }, (topic, partition)) = (self.leg, &self.place);
        let failed = |error: &dyn std::fmt::Display| {
            NotDone::not_yet(format!("{topic}-{partition} at {}: {error}", flow.source))
        };
        let leader = self.active.known_leader().await.ok_or_else(|| failed(&"it has no leader"))?;
        let connection = source.connection_to(leader.id).await.map_err(|error| failed(&error))?;
        let sent = send_round(&connection, self.identity.for_markers(), &[(self.place.clone(), round)]);
        let outcomes = match sent {
            Err(ConnectionError::Unsupported(_)) => {
                return Err(Unfilled::Refused(ErrorCode::UNSUPPORTED_VERSION));
            }
            sent => sent.map_err(|error| failed(&error))?.await.map_err(|error| failed(&error))?,
        };
        match outcomes.first() {
            Some(RoundOutcome::Ended { log_end }) if *log_end == expected_end => Ok(()),
            Some(RoundOutcome::Ended { .. }) => Err(Unfilled::Overtaken),
            Some(RoundOutcome::Refused(code) | RoundOutcome::BatchRefused(code)) => {
                Err(Unfilled::Refused(*code))
            }
            Some(RoundOutcome::Unknown) | None => Err(failed(&"its leader did not answer").into()),
        }
    }
}
