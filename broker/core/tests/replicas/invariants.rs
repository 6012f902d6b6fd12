//! What must hold after every step.

use std::collections::BTreeMap;

use strait_broker_core::replica::{Replica, ReplicaLog};
use strait_broker_log::LogError;
use strait_wire::batch::BatchHeader;

use crate::replicas::controller::Controller;
use crate::replicas::log::Log;

/// Why a step did not complete.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{0}")]
    Violation(String),
    /// Expected only where the power was lost.
    #[error(transparent)]
    Log(#[from] LogError),
}

pub(crate) type Checked<T = ()> = Result<T, Failure>;

macro_rules! ensure {
    ($holds:expr, $($text:tt)*) => {
        if !$holds {
            return Err($crate::replicas::invariants::Failure::Violation(format!($($text)*)));
        }
    };
}
pub(crate) use ensure;

/// The batches that were below a high watermark, so that consumers could read them. Each unclean election starts over.
#[derive(Default)]
pub(crate) struct History {
    /// By the number of unclean elections before, and by offset.
    committed: BTreeMap<usize, BTreeMap<i64, BatchHeader>>,
    pub(crate) acknowledged: usize,
}

impl History {
    /// As a broker with this metadata knows it.
    fn of(&mut self, metadata: &Controller) -> &mut BTreeMap<i64, BatchHeader> {
        self.committed.entry(metadata.unclean_epochs.len()).or_default()
    }

    /// Below their high watermarks all replicas have the same batches, at all times. Compares those from `from` on.
    pub(crate) fn consume(&mut self, metadata: &Controller, log: &Log, from: i64) -> Checked {
        let (committed, high_watermark) = (self.of(metadata), log.files.high_watermark());
        let unread = &log.headers[log.headers.partition_point(|header| header.next_offset() <= from)..];
        for header in unread.iter().take_while(|header| header.next_offset() <= high_watermark) {
            let before = committed.range(..header.next_offset()).next_back().map(|(_, before)| before);
            let is_same =
                before.is_none_or(|before| before == header || before.next_offset() <= header.base_offset);
            ensure!(is_same, "consumers read different records: {before:?} and {header:?}");
            committed.insert(header.base_offset, *header);
        }
        Ok(())
    }

    /// What is acknowledged is committed.
    pub(crate) fn acknowledge(&mut self, metadata: &Controller, header: &BatchHeader) -> Checked {
        self.acknowledged += 1;
        let offset = header.base_offset;
        ensure!(
            self.of(metadata).get(&offset) == Some(header),
            "offset {offset} is acknowledged but not committed"
        );
        Ok(())
    }

    /// Whoever may be elected has all that is committed, and the leader waits for all that the controller has in the ISR.
    pub(crate) fn check_replica(&mut self, controller: &Controller, replica: &Replica, log: &Log) -> Checked {
        let (id, assignment) = (replica.id(), controller.assignment());
        let is_eligible = controller.partition.elr.contains(&id) && assignment.replicas.contains(&id);
        if let Some((offset, last)) = self.of(controller).last_key_value()
            && (is_eligible || assignment.isr.contains(&id))
        {
            ensure!(log.has(last), "broker {id} may be elected but lacks committed offset {offset}");
        }
        if replica.led_epoch() == Some(assignment.leader_epoch) {
            ensure!(assignment.leader == id, "two leaders in epoch {}", assignment.leader_epoch);
            let is_awaited = assignment.isr.iter().all(|member| replica.is_in_maximal_isr(*member));
            ensure!(is_awaited, "leader {id} does not wait for all of the ISR {:?}", assignment.isr);
        }
        Ok(())
    }
}

/// A log has every record from its start to its end, and knows their epochs.
pub(crate) fn check_log(log: &Log) -> Checked {
    let offsets = log.offsets();
    let mut next = offsets.start;
    for header in &log.headers {
        ensure!(header.base_offset <= next, "a hole at offset {next}");
        let (known, own) = (log.files.epoch_at(next), header.partition_leader_epoch);
        ensure!(known == Some(own), "offset {next} has leader epoch {own}, the log says {known:?}");
        next = header.next_offset();
    }
    ensure!(next == offsets.end, "the log claims to end at {}, its records end at {next}", offsets.end);
    Ok(())
}
