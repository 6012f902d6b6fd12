//! The producer ids under which batches are written: one producer id for each cluster that records come from first.

use std::hash::{DefaultHasher, Hash, Hasher};

/// No cluster allocates producer ids with more bits.
const ALLOCATED_BITS: u32 = 40;
/// How many numbers may stand above them, so that JSON has the whole id.
const ABOVE_ALLOCATED: u64 = (1 << 12) - 1;

/// The bit above those, which JSON still has.
const MARKER_BIT: u32 = 52;
/// The bits from here up to the gateway's hold the serial number.
const SERIAL_SHIFT: u32 = 53;
/// The gateway sets this bit in the ids of the clients that it carries across a move, and uses all lower ones in its own way.
const GATEWAY_BIT: u32 = 62;
const SERIALS: u16 = 1 << (GATEWAY_BIT - SERIAL_SHIFT);

/// The cluster that a record was first produced to, as the flow numbers them. Batches that other flows wrote to the
/// source keep their origin, so that no replication cycle copies a record back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Origin(pub u16);

impl Origin {
    /// The flow's own source cluster.
    pub const SOURCE: Self = Self(0);
}

/// A producer id with its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Identity {
    pub producer_id: i64,
    pub producer_epoch: i16,
}

impl Identity {
    /// Whether a producer id is one that a flow has [set apart](Self::set_apart).
    pub fn is_set_apart(producer_id: i64) -> bool {
        producer_id >> ALLOCATED_BITS > 0
    }

    /// The identity that a partition uses after it has retired others. All serial numbers count as the id that the flow has published,
    /// which is the one with the number 0.
    pub fn with_serial(self, serial: u16) -> Self {
        Self { producer_id: self.producer_id | (i64::from(serial % SERIALS) << SERIAL_SHIFT), ..self }
    }

    /// The producer id of a batch without its serial number. Compare only this with the ids in a state topic.
    pub fn published_id(producer_id: i64) -> i64 {
        if producer_id >> GATEWAY_BIT == 0 { producer_id & ((1 << SERIAL_SHIFT) - 1) } else { producer_id }
    }

    pub(super) fn serial_of(producer_id: i64) -> u16 {
        u16::try_from(producer_id >> SERIAL_SHIFT).unwrap_or(0)
    }

    /// All other serial numbers, in the order in which they are used.
    pub(super) fn serials_after(serial: u16) -> impl Iterator<Item = u16> {
        (1..SERIALS).map(move |later| (serial % SERIALS + later) % SERIALS)
    }

    /// See [`Identities::of_markers`].
    pub fn for_markers(self) -> Self {
        Self { producer_id: self.producer_id | (1 << MARKER_BIT), ..self }
    }

    /// A flow's identity, made from one that a cluster has allocated.
    ///
    /// Clusters count their producer ids from 0, and a producer keeps its id when its client bootstraps at another cluster (KIP-899).
    /// With the id of a flow there, its records would be taken for copies. So the ids of flows are far from all that clusters allocate;
    /// brokers take any id from a producer without transactions. `owner` names the cluster and the user of the id.
    pub fn set_apart(self, owner: &str) -> Self {
        let mut hasher = DefaultHasher::new();
        owner.hash(&mut hasher);
        let above = i64::try_from(hasher.finish() % ABOVE_ALLOCATED).unwrap_or(0) + 1;
        Self { producer_id: (above << ALLOCATED_BITS) | self.producer_id, ..self }
    }
}

/// The producer ids of a flow.
#[derive(Clone, Debug, Default)]
pub struct Identities {
    by_origin: Vec<Option<Identity>>,
}

impl Identities {
    /// Of a flow that writes what its source cluster's producers wrote.
    pub fn new(source: Identity) -> Self {
        Self { by_origin: vec![Some(source)] }
    }

    pub fn of(&self, origin: Origin) -> Option<Identity> {
        self.by_origin.get(usize::from(origin.0)).copied().flatten()
    }

    pub fn set(&mut self, origin: Origin, identity: Identity) {
        let index = usize::from(origin.0);
        if self.by_origin.len() <= index {
            self.by_origin.resize(index + 1, None);
        }
        self.by_origin[index] = Some(identity);
    }

    /// Takes over what another knows of origins.
    pub fn extend(&mut self, other: &Self) {
        for (index, identity) in (0..).zip(&other.by_origin) {
            if let Some(identity) = identity {
                self.set(Origin(index), *identity);
            }
        }
    }

    /// The identity of the markers that take offsets with `offsets = "same"`. They have a producer id of their own: a marker makes a
    /// broker remember an expired producer again, and it would then accept only sequence 0 from it.
    pub fn of_markers(&self) -> Option<Identity> {
        self.of(Origin::SOURCE).map(Identity::for_markers)
    }

    /// The origin that writes under a producer id.
    pub fn origin_of(&self, producer_id: i64) -> Option<Origin> {
        let producer_id = Identity::published_id(producer_id);
        let index = self
            .by_origin
            .iter()
            .position(|identity| identity.is_some_and(|identity| identity.producer_id == producer_id))?;
        u16::try_from(index).ok().map(Origin)
    }

    /// Whether the flow's records have this producer. Those of a flow without producer ids have none.
    pub(super) fn writes_records_as(&self, producer_id: i64) -> bool {
        self.origin_of(producer_id).is_some() || producer_id < 0 && self.by_origin.is_empty()
    }

    /// The identities of the markers that retire the producer ids of a serial number.
    pub fn retiring(&self, serial: u16) -> impl Iterator<Item = Identity> {
        let raised =
            |own: &Identity| Identity { producer_epoch: own.producer_epoch.saturating_add(1), ..*own };
        self.by_origin.iter().flatten().map(raised).map(move |identity| identity.with_serial(serial))
    }

    /// Origins with their producer ids.
    pub fn producer_ids(&self) -> impl Iterator<Item = (Origin, i64)> {
        let known = (0..).zip(&self.by_origin);
        known.filter_map(|(index, identity)| Some((Origin(index), identity.as_ref()?.producer_id)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_id_of_a_carried_client_counts_as_one_of_a_flow() {
        let own = Identity { producer_id: (2_048 << ALLOCATED_BITS) | 7, producer_epoch: 0 };
        let carried_in_first_move = (1 << GATEWAY_BIT) | (1 << 51) | 7;
        assert_eq!(Identities::new(own).origin_of(carried_in_first_move), None);
        for serial in Identity::serials_after(0) {
            let producer_id = own.with_serial(serial).producer_id;
            assert_eq!(
                (producer_id >> GATEWAY_BIT, Identity::published_id(producer_id)),
                (0, own.producer_id)
            );
        }
    }
}
