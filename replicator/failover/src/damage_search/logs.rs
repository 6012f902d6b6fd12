//! What the search can ask about one partition and its copy.

use std::ops::Range;
use std::pin::Pin;

use strait_replicator_core::group::Translated;
use strait_wire::batch::Record;

use crate::operation::{Direction, Side};

/// The answer to one question.
pub type Answer<'a, T, E> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// Which records of one log a read returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct View {
    pub side: Side,
    /// The filters and header changes of the flow from this side apply, so that the records equal their copies.
    pub is_as_copied: bool,
    pub has_uncommitted: bool,
    /// It includes the records that flows have written.
    pub has_copies: bool,
}

impl View {
    /// All committed records, as they are stored.
    pub(super) const fn stored(side: Side) -> Self {
        Self { side, is_as_copied: false, has_uncommitted: false, has_copies: true }
    }

    pub(super) const fn as_copied(side: Side) -> Self {
        Self { is_as_copied: true, ..Self::stored(side) }
    }

    /// The records of applications that the flow from this side would copy.
    pub(super) const fn originals(side: Side) -> Self {
        Self { has_copies: false, ..Self::as_copied(side) }
    }
}

/// A place in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    Start,
    HighWatermark,
    /// The first committed record with this timestamp or a later one.
    Time(i64),
}

/// Both logs, and the offset maps of both flows. Sides are those of the flow whose source is examined.
pub trait Logs: Sync {
    type Error;

    fn offset(&self, side: Side, bound: Bound) -> Answer<'_, i64, Self::Error>;

    /// The first record in a range that is not empty.
    fn first(&self, view: View, offsets: Range<i64>) -> Answer<'_, Option<Record>, Self::Error>;

    /// Passes each record from an offset on to `take`, for as long as that returns true.
    fn read<'a>(
        &'a self,
        view: View,
        from: i64,
        take: &'a mut (dyn FnMut(Record) -> bool + Send),
    ) -> Answer<'a, (), Self::Error>;

    /// The offset at the other side for an offset at `side`, by the map of one flow.
    fn translate(&self, flow: Direction, side: Side, offset: i64) -> Answer<'_, Translated, Self::Error>;

    /// The original of the first copy that a flow has written at or after this offset of its target.
    fn next_original(&self, flow: Direction, offset: i64) -> Answer<'_, Translated, Self::Error>;

    /// How many records the flow has copied beyond its stored position.
    fn copied_beyond(&self) -> Answer<'_, i64, Self::Error>;

    /// Whether the topic is compacted at either cluster, or its configs are hidden.
    fn may_be_compacted(&self) -> Answer<'_, bool, Self::Error>;
}
