//! Times in which a topic under load does not grow. One client asks all the time: a client for each look would add its own start.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use rdkafka::consumer::{BaseConsumer, Consumer};
use strait_cluster_tests::kafka::Kafka;
use strait_cluster_tests::topic;

use crate::control::SOON;

const INTERVAL: Duration = Duration::from_millis(10);

/// Watches the end offset of a topic's first partition until it is dropped.
pub(crate) struct Gaps {
    /// When it grew last, and the longest gap.
    seen: Arc<Mutex<(Instant, Duration)>>,
    _stop: Sender<()>,
}

impl Gaps {
    pub(crate) fn watch(kafka: &Kafka, name: &'static str) -> Self {
        let client: BaseConsumer = topic::client(&kafka.address()).create().expect("a client");
        let look = move || client.fetch_watermarks(name, 0, SOON).map_or(0, |(_, end)| end);
        let mut known = look();
        let (seen, (stop, stopped)) = (Arc::new(Mutex::new((Instant::now(), Duration::ZERO))), channel());
        let gaps = Self { seen: Arc::clone(&seen), _stop: stop };
        std::thread::spawn(move || {
            while stopped.recv_timeout(INTERVAL) == Err(RecvTimeoutError::Timeout) {
                let end = look();
                if end > known {
                    let mut seen = seen.lock().expect("no panic");
                    (known, *seen) = (end, (Instant::now(), seen.1.max(seen.0.elapsed())));
                }
            }
        });
        gaps
    }

    /// Since it grew last.
    pub(crate) fn current(&self) -> Duration {
        self.seen.lock().expect("no panic").0.elapsed()
    }

    /// The longest gap since the last call, including one that still lasts.
    pub(crate) fn take_longest(&self) -> Duration {
        let mut seen = self.seen.lock().expect("no panic");
        std::mem::take(&mut seen.1).max(seen.0.elapsed())
    }
}
