//! Writing records. A write is repeated until it is done: the same record twice does no harm.

use std::sync::atomic::Ordering;
use std::time::Duration;

use strait_client::{ClientError, ProduceOutcome};
use strait_replicator_core::state_record::{Key, Value};
use strait_wire::batch::ClosedBatch;
use strait_wire::record_data::RecordData;
use tokio::time::Instant;
use tracing::warn;

use super::{Leader, STATE_PARTITION, StateError, StateTopic};
use crate::keyed_batches::{KeyedRecord, batch_of, is_too_large};
use crate::last_failure::LastFailure;

/// How long a write is tried.
const WRITE_DEADLINE: Duration = Duration::from_secs(60);
const WRITE_BACKOFF: Duration = Duration::from_millis(200);
const PRODUCE_TIMEOUT: Duration = Duration::from_secs(30);

/// What became of a batch.
enum Written {
    Done,
    /// The broker takes only smaller ones.
    TooLarge,
    /// It is not written, or not known to be; another try may do better.
    NotYet(String),
}

impl StateTopic {
    /// Writes records and waits until the target has them.
    pub async fn write(&self, records: Vec<(Key, Value)>) -> Result<(), StateError> {
        self.write_within(&encoded(&records), WRITE_DEADLINE).await?;
        self.published_ids.note(records);
        Ok(())
    }

    /// Writes records as `write` does, but tries only once.
    pub(crate) async fn write_once(&self, records: &[(Key, Value)]) -> Result<(), StateError> {
        self.write_within(&encoded(records), Duration::ZERO).await
    }

    /// Writes tombstones and waits until the target has them.
    pub async fn remove(&self, keys: &[Key]) -> Result<(), StateError> {
        let records: Vec<KeyedRecord> = keys.iter().map(|key| (key.encode(), None)).collect();
        self.write_within(&records, WRITE_DEADLINE).await
    }

    /// Writes records and tombstones, in one batch if the topic takes one of that size.
    pub async fn write_and_remove(
        &self,
        records: &[(Key, Value)],
        removed: &[Key],
    ) -> Result<(), StateError> {
        let mut records = encoded(records);
        records.extend(removed.iter().map(|key| (key.encode(), None)));
        self.write_within(&records, WRITE_DEADLINE).await
    }

    /// Writes each batch, and tries one again until so much time has passed with it.
    async fn write_within(&self, records: &[KeyedRecord], deadline: Duration) -> Result<(), StateError> {
        let (mut rest, mut started) = (records, Instant::now());
        let (mut not_written, mut not_found) = (LastFailure::default(), LastFailure::default());
        while let Some((records, behind)) = self.batch_limit.next(rest) {
            let reason = match self.attempt(records).await? {
                Written::Done => {
                    (rest, started) = (behind, Instant::now());
                    continue;
                }
                Written::TooLarge => {
                    self.lower_limit(records)?;
                    continue;
                }
                Written::NotYet(reason) => reason,
            };
            if started.elapsed() >= deadline {
                self.find_leader().await?;
                return Err(StateError::NotWritten { deadline, reason });
            }
            if let Some(reason) = not_written.news(&reason) {
                warn!(
                    topic = self.name(),
                    reason, "failed to write to the state topic at the target, retrying"
                );
            }
            tokio::time::sleep(WRITE_BACKOFF).await;
            let Err(error) = self.find_leader().await else { continue };
            if let StateError::Client(ClientError::OtherCluster { .. }) = error {
                return Err(error);
            }
            if let Some(error) = not_found.news(&error) {
                warn!(
                    topic = self.name(),
                    error, "failed to fetch the target's metadata to find the leader of the state topic"
                );
            }
        }
        Ok(())
    }

    /// Batches are smaller from now on. A single record can't be.
    fn lower_limit(&self, refused: &[KeyedRecord]) -> Result<(), StateError> {
        match refused {
            _ if self.batch_limit.lower(refused) => Ok(()),
            [(key, value), ..] => {
                let bytes = key.len() + value.as_ref().map_or(0, |value| value.len());
                let key = Key::decode(key).map_or_else(|_| format!("{key:?}"), |key| format!("{key:?}"));
                Err(StateError::TooLarge { topic: self.name(), key, bytes })
            }
            [] => Ok(()),
        }
    }

    /// Whether a position was sent without a response. It may still be appended, and would then hide newer ones of its generation.
    pub(crate) fn has_unanswered_position(&self) -> bool {
        self.has_unanswered_position.load(Ordering::Relaxed)
    }

    async fn attempt(&self, records: &[KeyedRecord]) -> Result<Written, StateError> {
        let batch = RecordData::single(self.batch(records)?.bytes().clone());
        let outcome = self.while_leader_stays(self.try_write(batch)).await.flatten();
        if matches!(outcome, Ok(ProduceOutcome::Ambiguous { .. }) | Err(StateError::LeaderChanged))
            && records.iter().any(|(key, _)| Key::position_in(key).is_some())
        {
            self.has_unanswered_position.store(true, Ordering::Relaxed);
        }
        Ok(match outcome {
            Ok(ProduceOutcome::Acked { .. }) => Written::Done,
            Ok(ProduceOutcome::Refused { code, .. }) if code.is_authorization() => {
                return Err(StateError::Refused { code });
            }
            Ok(ProduceOutcome::Refused { code, .. }) if is_too_large(code) => Written::TooLarge,
            Ok(ProduceOutcome::Refused { code, message }) => {
                Written::NotYet(format!("{code} {}", message.unwrap_or_default()))
            }
            Ok(ProduceOutcome::Ambiguous { error } | ProduceOutcome::NotSent { error }) => {
                Written::NotYet(error.to_string())
            }
            Err(error @ StateError::Lost { .. }) => {
                // The caller may try again at once.
                tokio::time::sleep(WRITE_BACKOFF).await;
                return Err(error);
            }
            Err(error) => Written::NotYet(error.to_string()),
        })
    }

    async fn leader_for_writes(&self) -> Result<Leader, StateError> {
        let leader = self.leader().await?;
        if self.claimed_id.as_ref().is_some_and(|claimed| *claimed.borrow() != leader.topic_id) {
            return Err(self.lost("it was recreated after the last renewal of the lease".to_owned()));
        }
        Ok(leader)
    }

    async fn try_write(&self, records: RecordData) -> Result<ProduceOutcome, StateError> {
        let leader = self.leader_for_writes().await?;
        let (connection, topic_id) = (&leader.connection, leader.topic_id);
        let produced = strait_client::produce_once(
            connection,
            self.name(),
            topic_id,
            STATE_PARTITION,
            records,
            PRODUCE_TIMEOUT,
        );
        Ok(produced.await)
    }

    fn batch(&self, records: &[KeyedRecord]) -> Result<ClosedBatch, StateError> {
        let topic = self.name();
        batch_of(records, now_ms()).map_err(|source| StateError::Batch { topic, offset: 0, source })
    }
}

fn encoded(records: &[(Key, Value)]) -> Vec<KeyedRecord> {
    records.iter().map(|(key, value)| (key.encode(), Some(value.encode()))).collect()
}

fn now_ms() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
