//! Several fetches of one partition at once.
//!
//! A fetch names an offset and a size, so where it ends is known only from its response. Later ranges begin at offsets
//! that are estimated from the bytes per offset so far. Responses are put in order; a gap between two of them is
//! fetched like any other range. A wrong estimate costs time or bytes, never a record.

use std::collections::VecDeque;

use strait_wire::batch::{Entry, closed_batches};

use super::FetchKind;

/// Ranges of one partition, in flight or waiting.
const MOST_RANGES: usize = 256;
/// Ranges of fewer batches would overlap too much: they are fetched one after the other.
const LEAST_BATCHES: usize = 4;
/// The size of a record until a response has shown it. Without a guess, each small backlog would take a request of its own.
const ASSUMED_RECORD_BYTES: usize = 1 << 10;
/// Weight of the newest response in the estimates.
const WEIGHT: f64 = 0.25;
/// Most of a range that is spent on avoiding a gap after it.
const LARGEST_MARGIN: f64 = 0.25;
/// The end of a range that can't be estimated; no later range is fetched before its response.
const UNKNOWN: i64 = i64::MAX;

/// The whole batches of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Extent {
    /// Nothing of the log is missing from this offset on.
    pub first: i64,
    pub next: i64,
    pub bytes: usize,
    pub largest_batch: usize,
}

impl Extent {
    /// Of the records that a fetch at `offset` brought; `None` if they do not get beyond it.
    pub fn of(offset: i64, records: bytes::Bytes) -> Option<Self> {
        let mut extent = Self { first: offset, next: offset, bytes: 0, largest_batch: 0 };
        let (mut entries, total) = (closed_batches(records.clone()), records.len());
        while let Some(Ok(entry)) = entries.next() {
            let (first, next) = match entry {
                Entry::Closed(batch) => (batch.header().base_offset, batch.header().next_offset()),
                Entry::Legacy(set) => (offset, set.last_offset().saturating_add(1)),
            };
            let read = total - entries.truncated_bytes();
            extent.largest_batch = extent.largest_batch.max(read - extent.bytes);
            (extent.first, extent.next) = (extent.first.min(first.max(0)), extent.next.max(next));
            extent.bytes = read;
        }
        (extent.next > offset).then_some(extent)
    }
}

/// A fetch of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    pub offset: i64,
    pub max_bytes: usize,
    pub expected_bytes: usize,
    pub kind: FetchKind,
    /// Where the next range begins.
    until: i64,
}

#[derive(Debug)]
struct Slot<T> {
    request: u64,
    range: Range,
    received: Option<(Extent, T)>,
}

/// The ranges of one partition by offset, with their responses `T`.
#[derive(Debug)]
pub struct ReadAhead<T> {
    slots: VecDeque<Slot<T>>,
    received_bytes: usize,
    /// 0 while it is not known.
    bytes_per_offset: f64,
    deviation: f64,
    batch_bytes: usize,
    /// Responses without a batch, one after the other.
    empty_responses: u32,
}

impl<T> ReadAhead<T> {
    /// `seen`: the partition's last response.
    pub fn new(seen: Option<Extent>) -> Self {
        let mut ahead = Self {
            slots: VecDeque::new(),
            received_bytes: 0,
            bytes_per_offset: 0.0,
            deviation: 0.0,
            batch_bytes: 0,
            empty_responses: 0,
        };
        seen.into_iter().for_each(|extent| ahead.learn(extent));
        ahead
    }

    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    pub fn received_bytes(&self) -> usize {
        self.received_bytes
    }

    /// Size of the largest recent batch.
    pub fn batch_bytes(&self) -> usize {
        self.batch_bytes
    }

    /// A broker sends a batch of any size only for the first partition of a request.
    pub fn must_be_first(&self) -> bool {
        self.empty_responses > 0
    }

    /// Even as the first partition it got nothing.
    pub fn is_stalled(&self) -> bool {
        self.empty_responses > 1
    }

    /// The earliest range from `position` on that is not requested yet, of a log that was seen to reach `end`.
    pub fn next_range(&self, position: i64, end: i64, max_bytes: usize) -> Option<Range> {
        let (offset, gap_end) = self.first_missing(position);
        let kind = if offset == position { FetchKind::Next } else { FetchKind::Ahead };
        if kind == FetchKind::Ahead && (offset >= end || self.slots.len() >= MOST_RANGES) {
            return None;
        }
        let until = gap_end.unwrap_or(UNKNOWN);
        let whole = Range { offset, max_bytes, expected_bytes: max_bytes, kind, until };
        if self.bytes_per_offset == 0.0 {
            let missing = usize::try_from(end.saturating_sub(offset)).unwrap_or(0).max(1);
            return Some(Range {
                expected_bytes: missing.saturating_mul(ASSUMED_RECORD_BYTES).min(max_bytes),
                ..whole
            });
        }
        if max_bytes < self.batch_bytes * LEAST_BATCHES {
            return Some(whole);
        }
        let margin = (2.0 * self.deviation).min(self.bytes_per_offset * LARGEST_MARGIN);
        let offsets = ((max_bytes - self.batch_bytes) as f64 / (self.bytes_per_offset + margin)).max(1.0);
        let missing = gap_end.unwrap_or(end).saturating_sub(offset).max(0);
        if (offsets as i64) < missing {
            return Some(Range { until: offset + offsets as i64, ..whole });
        }
        let bytes = missing as f64 * self.bytes_per_offset * (1.0 + LARGEST_MARGIN);
        let expected_bytes = (bytes as usize + self.batch_bytes).min(max_bytes);
        // The last range also takes what is appended meanwhile.
        let max_bytes = if gap_end.is_some() { expected_bytes } else { max_bytes };
        Some(Range { max_bytes, expected_bytes, ..whole })
    }

    /// The first offset that no range is expected to bring, and where the range after it begins.
    fn first_missing(&self, position: i64) -> (i64, Option<i64>) {
        // A response begins with the whole batch that holds its offset.
        let batch_offsets = (self.batch_bytes as f64 / self.bytes_per_offset.max(1.0)) as i64;
        let mut covered = position;
        for Slot { range, received, .. } in &self.slots {
            let (first, tolerance, next) = match received {
                Some((extent, _)) => (extent.first, 0, extent.next),
                None => (range.offset, batch_offsets, range.until),
            };
            if covered < first - tolerance {
                return (covered, Some(first));
            }
            covered = covered.max(next).max(position + 1);
        }
        (covered, None)
    }

    /// A range is part of the request with this number.
    pub fn on_sent(&mut self, request: u64, range: Range) {
        let at = self.slots.partition_point(|slot| slot.range.offset <= range.offset);
        self.slots.insert(at, Slot { request, range, received: None });
    }

    /// The offset that a request in flight asks for.
    pub fn offset_of(&self, request: u64) -> Option<i64> {
        self.slots.iter().find(|slot| slot.request == request).map(|slot| slot.range.offset)
    }

    /// Without batches the range is missing again.
    pub fn on_response(&mut self, request: u64, received: Option<(Extent, T)>) {
        let Some(at) = self.slots.iter().position(|slot| slot.request == request) else { return };
        if let Some((extent, _)) = received {
            self.learn(extent);
            self.received_bytes += extent.bytes;
            self.slots[at].received = received;
        } else {
            self.slots.remove(at);
            self.empty_responses += 1;
        }
    }

    fn learn(&mut self, extent: Extent) {
        let sample = extent.bytes as f64 / (extent.next - extent.first).max(1) as f64;
        if self.bytes_per_offset == 0.0 {
            self.bytes_per_offset = sample;
        }
        let error = sample - self.bytes_per_offset;
        self.deviation += (error.abs() - self.deviation) * WEIGHT;
        self.bytes_per_offset += error * WEIGHT;
        self.batch_bytes = extent.largest_batch.max(self.batch_bytes - self.batch_bytes / 8);
        self.empty_responses = 0;
    }

    /// The response that continues the log at `position`; it may begin before. Those that end before are dropped.
    pub fn response_at(&mut self, position: i64) -> Option<&T> {
        let is_passed =
            |slot: &mut Slot<T>| slot.received.as_ref().is_some_and(|(of, _)| of.next <= position);
        while let Some(passed) = self.slots.pop_front_if(is_passed) {
            self.received_bytes -= passed.received.map_or(0, |(extent, _)| extent.bytes);
        }
        let (extent, response) = self.slots.front()?.received.as_ref()?;
        (extent.first <= position).then_some(response)
    }

    /// All responses that wait.
    pub fn responses(&self) -> impl Iterator<Item = &T> {
        self.slots.iter().filter_map(|slot| Some(&slot.received.as_ref()?.1))
    }
}

#[cfg(test)]
mod tests;
