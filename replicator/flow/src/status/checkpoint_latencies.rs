//! How long it took to publish checkpoints, for MirrorMaker 2's metrics.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use strait_wire::mm2::{Checkpoint, CheckpointKey};

use super::samples::{Sampled, Samples};
use crate::clock::unix_ms;

/// Group, remote topic and partition.
type GroupPartition = (String, String, i32);

/// Milliseconds by place; nothing where these metrics are off.
#[derive(Debug)]
pub struct CheckpointLatencies(Option<Mutex<BTreeMap<GroupPartition, Samples>>>);

impl CheckpointLatencies {
    pub(super) fn new(is_sampled: bool) -> Self {
        Self(is_sampled.then(Mutex::default))
    }

    /// Checkpoints were written and others removed.
    pub fn written(&self, due: &[Checkpoint], gone: &[CheckpointKey], took: Duration) {
        let Some(places) = &self.0 else { return };
        let (mut places, now_ms) = (places.lock().unwrap_or_else(PoisonError::into_inner), unix_ms());
        for one in due {
            let place = (one.group_id.clone(), one.topic.clone(), one.partition);
            places.entry(place).or_default().add(took.as_secs_f64() * 1_000.0, now_ms);
        }
        for one in gone {
            places.remove(&(one.group_id.clone(), one.topic.clone(), one.partition));
        }
    }

    /// Of checkpoints written lately.
    pub fn sampled(&self, now_ms: i64) -> Vec<(GroupPartition, Sampled)> {
        let Some(places) = &self.0 else { return Vec::new() };
        let places = places.lock().unwrap_or_else(PoisonError::into_inner);
        let sampled =
            places.iter().filter_map(|(place, samples)| Some((place.clone(), samples.sampled(now_ms)?)));
        sampled.collect()
    }
}
