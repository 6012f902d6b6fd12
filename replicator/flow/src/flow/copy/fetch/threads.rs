//! Shares heavy work on partitions among threads. They end before the copy task continues, so it remains the only owner
//! of all state.

use std::num::NonZero;
use std::sync::{Mutex, PoisonError};
use std::thread::{self, Builder};
use std::time::{Duration, Instant};

/// A thread must have at least this much work, which is many times the cost of starting it.
const LEAST_WORK: Duration = Duration::from_millis(1);
/// The time of fewer bytes is mostly overhead, and says nothing about the cost of a byte.
const LEAST_BYTES: usize = 64 << 10;
/// One copy task uses no more threads, however many cores there are.
const MOST_THREADS: usize = 16;

/// Chooses the number of threads from what the same work has cost before.
pub(in crate::flow::copy) struct Threads {
    most: usize,
    /// The last measurements. The lowest counts, because a thread that was interrupted makes light work look heavy.
    seconds_per_byte: [f64; 3],
}

impl Default for Threads {
    fn default() -> Self {
        Self::at_most(thread::available_parallelism().map_or(1, NonZero::get).min(MOST_THREADS))
    }
}

impl Threads {
    fn at_most(most: usize) -> Self {
        Self { most, seconds_per_byte: [0.0; 3] }
    }

    /// Does `work` on each job, in any order. The jobs have `bytes` together.
    pub(super) fn run<J: Send>(&mut self, jobs: &mut [J], bytes: usize, work: impl Fn(&mut J) + Sync) {
        let spent = share(self.count(jobs.len(), bytes), jobs, &work);
        self.on_measured(bytes, spent);
    }

    fn count(&self, jobs: usize, bytes: usize) -> usize {
        let seconds = self.seconds_per_byte.into_iter().fold(f64::INFINITY, f64::min) * bytes as f64;
        ((seconds / LEAST_WORK.as_secs_f64()) as usize).min(self.most).min(jobs).max(1)
    }

    fn on_measured(&mut self, bytes: usize, spent: Duration) {
        if bytes >= LEAST_BYTES {
            self.seconds_per_byte.rotate_right(1);
            self.seconds_per_byte[0] = spent.as_secs_f64() / bytes as f64;
        }
    }
}

/// Works on `threads` threads, of which the caller's is one. Returns the time of all of them together.
fn share<J: Send>(threads: usize, jobs: &mut [J], work: &(impl Fn(&mut J) + Sync)) -> Duration {
    if threads == 1 {
        return timed(|| jobs.iter_mut().for_each(work));
    }
    let waiting = Mutex::new(jobs.iter_mut());
    let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
    let drain = || timed(|| std::iter::from_fn(next).for_each(work));
    thread::scope(|scope| {
        // If the system refuses a thread, the others do its part.
        let start = |_| Builder::new().name("intake".to_owned()).spawn_scoped(scope, drain).ok();
        let others: Vec<_> = (1..threads).filter_map(start).collect();
        let own = drain();
        let others = others
            .into_iter()
            .map(|other| other.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        own + others.sum::<Duration>()
    })
}

fn timed(work: impl FnOnce()) -> Duration {
    let begun = Instant::now();
    work();
    begun.elapsed()
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::sync::Barrier;

    use super::*;

    const MIB: usize = 1 << 20;

    fn after(milliseconds_per_mib: &[f64]) -> Threads {
        let mut threads = Threads::at_most(4);
        for milliseconds in milliseconds_per_mib {
            threads.on_measured(MIB, Duration::from_secs_f64(milliseconds / 1_000.0));
        }
        threads
    }

    #[test]
    fn light_work_stays_on_one_thread_even_if_it_was_interrupted() {
        assert_eq!(after(&[]).count(6, 4 * MIB), 1);
        assert_eq!(after(&[0.1, 0.1, 0.1]).count(6, 4 * MIB), 1);
        assert_eq!(after(&[0.1, 20.0, 20.0]).count(6, 4 * MIB), 1);
        assert_eq!(after(&[5.0, 5.0, 5.0, 0.1]).count(6, 4 * MIB), 1);
    }

    #[test]
    fn heavy_work_is_limited_by_cores_jobs_and_its_size() {
        let threads = after(&[5.0, 5.0, 5.0]);
        assert_eq!(threads.count(6, 4 * MIB), 4);
        assert_eq!(threads.count(3, 4 * MIB), 3);
        assert_eq!(threads.count(6, MIB / 2), 2);
        assert_eq!(threads.count(6, 1_000), 1);
        assert_eq!(threads.count(0, 0), 1);
    }

    #[test]
    fn each_job_is_done_once_and_threads_work_at_the_same_time() {
        let (together, mut jobs) = (Barrier::new(3), vec![Vec::new(); 9]);
        share(3, &mut jobs, &|job: &mut Vec<thread::ThreadId>| {
            together.wait();
            job.push(thread::current().id());
        });
        assert!(jobs.iter().all(|job| job.len() == 1), "{jobs:?}");
        assert_eq!(jobs.iter().flatten().collect::<HashSet<_>>().len(), 3);
    }
}
