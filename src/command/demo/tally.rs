//! Counts the orders as the demo's producer and consumer see them, without asking Strait.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};

/// What has happened to the orders of one run. It remembers only those that have not been read.
#[derive(Default)]
pub(super) struct Tally {
    sent: u64,
    acknowledged: u64,
    read: u64,
    read_twice: u64,
    /// Whether each order that has not been read was acknowledged, by its number.
    unread: BTreeMap<u64, bool>,
    longest_wait: Option<Duration>,
    /// The producer has stopped, and the consumer has reached the end of every partition.
    is_at_end: bool,
}

impl Tally {
    /// Returns the number of the new order.
    pub(super) fn on_sent(&mut self) -> u64 {
        self.sent += 1;
        self.unread.insert(self.sent, false);
        self.sent
    }

    /// The consumer can have read the order already.
    pub(super) fn on_acknowledged(&mut self, number: u64, waited: Duration) {
        self.acknowledged += 1;
        self.unread.entry(number).and_modify(|is_acknowledged| *is_acknowledged = true);
        self.longest_wait = self.longest_wait.max(Some(waited));
    }

    pub(super) fn on_read(&mut self, number: u64) {
        match self.unread.remove(&number) {
            Some(_) => self.read += 1,
            None => self.read_twice += 1,
        }
    }

    pub(super) fn on_end(&mut self) {
        self.is_at_end = true;
    }

    /// The orders that were acknowledged and have not been read.
    pub(super) fn awaited(&self) -> usize {
        self.unread.values().filter(|is_acknowledged| **is_acknowledged).count()
    }

    /// `None` while an awaited order could still arrive.
    fn lost(&self) -> Option<usize> {
        Some(self.awaited()).filter(|awaited| *awaited == 0 || self.is_at_end)
    }

    /// The counts while the clients run, when it is too early to call an order lost.
    pub(super) fn progress(&self) -> String {
        self.counts(&format!("{} not yet read", self.awaited()))
    }

    /// The counts after the clients have stopped.
    pub(super) fn summary(&self) -> String {
        let lost = self.lost().map_or("an unknown number".to_owned(), |lost| lost.to_string());
        let wait = self.longest_wait.map_or("unknown".to_owned(), |wait| format!("{} ms", wait.as_millis()));
        format!(
            "orders: {}\nlongest wait for an acknowledgement: {wait}",
            self.counts(&format!("{lost} lost"))
        )
    }

    fn counts(&self, missing: &str) -> String {
        let Self { sent, acknowledged, read, read_twice, .. } = self;
        format!("{sent} sent, {acknowledged} acknowledged, {read} read, {missing}, {read_twice} read twice")
    }

    /// An error unless every acknowledged order was read. A group may read an order twice after a process was killed.
    pub(super) fn verdict(&self) -> anyhow::Result<()> {
        ensure!(self.acknowledged > 0, "none of the demo's sample orders was acknowledged");
        let lost = self.lost().with_context(|| {
            format!(
                "the consumer did not reach the end of the topic, and has not read {} orders",
                self.awaited()
            )
        })?;
        ensure!(lost == 0, "{lost} acknowledged orders were lost");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_is_lost_only_if_it_was_acknowledged_and_the_consumer_has_passed_it() {
        let mut tally = Tally::default();
        let [read_early, doubled, missing, _failed] = [(); 4].map(|()| tally.on_sent());
        tally.on_read(read_early);
        for number in [read_early, doubled, missing] {
            tally.on_acknowledged(number, Duration::from_millis(number));
        }
        tally.on_read(doubled);
        tally.on_read(doubled);
        assert_eq!(tally.progress(), "4 sent, 3 acknowledged, 2 read, 1 not yet read, 1 read twice");
        assert!(tally.summary().contains("an unknown number lost") && tally.verdict().is_err());
        tally.on_end();
        assert!(tally.summary().contains(" 1 lost") && tally.verdict().is_err());
        tally.on_read(missing);
        assert!(tally.summary().contains(" 0 lost") && tally.verdict().is_ok());
    }
}
