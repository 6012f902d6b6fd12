//! What the metadata says of a partition and of brokers.

/// Leader, replicas and ISR of a partition (`PartitionRegistration`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// -1 while there is none.
    pub leader: i32,
    pub leader_epoch: i32,
    /// Grows with every change.
    pub partition_epoch: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// The leader came by an unclean election and has not yet reported that it recovered (KIP-704).
    pub is_recovering: bool,
}

impl Assignment {
    /// Before the first one.
    pub(super) const NONE: Self = Self {
        leader: -1,
        leader_epoch: -1,
        partition_epoch: -1,
        replicas: Vec::new(),
        isr: Vec::new(),
        is_recovering: false,
    };
}

/// The registration of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokerStatus {
    pub epoch: i64,
    pub is_fenced: bool,
    /// In a controlled shutdown.
    pub is_shutting_down: bool,
}

impl BrokerStatus {
    /// Whether the broker may enter an ISR by a fetch with this broker epoch (KIP-841, KIP-903). -1 is not checked.
    pub fn is_isr_eligible(self, broker_epoch: i64) -> bool {
        !self.is_fenced && !self.is_shutting_down && [-1, self.epoch].contains(&broker_epoch)
    }
}

/// The brokers of the newest metadata.
pub trait Brokers {
    /// None for a broker that is not registered.
    fn status(&self, id: i32) -> Option<BrokerStatus>;
}
