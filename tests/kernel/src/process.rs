//! What a simulation does to its processes and to time. Everything here panics outside [`run`](crate::run).

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use crate::machine::{Kernel, MAIN_STACK_BYTES, block, is_simulated, with_kernel};
use crate::scheduler::{Event, ProcessId, ThreadId};

/// A group of threads, with the sockets that they have opened.
#[derive(Debug)]
pub struct Process {
    id: ProcessId,
    main_thread: ThreadId,
}

impl Process {
    /// Starts a process, which ends with all its threads when `main` returns or panics.
    pub fn spawn(name: &str, main: impl FnOnce() + Send + 'static) -> Self {
        with_kernel(|kernel| {
            let id = kernel.process_names.len();
            kernel.process_names.push(name.to_owned());
            let body = move || {
                // The panic hook has reported it.
                drop(catch_unwind(AssertUnwindSafe(main)));
                with_kernel(|kernel| end(kernel, id));
                block(Event::Never, None);
            };
            Self { id, main_thread: kernel.spawn(id, MAIN_STACK_BYTES, Box::new(body)) }
        })
    }

    /// The name of the caller's process, or `None` on a real thread.
    pub fn current_name() -> Option<String> {
        is_simulated()
            .then(|| with_kernel(|kernel| kernel.process_names[kernel.scheduler.current_process()].clone()))
    }

    pub fn has_ended(&self) -> bool {
        with_kernel(|kernel| kernel.scheduler.has_ended(self.main_thread))
    }

    /// Acts as SIGKILL does: no destructor runs, and the sockets close.
    pub fn kill(&self) {
        with_kernel(|kernel| end(kernel, self.id));
    }

    /// Acts as SIGSTOP does: the sockets still accept connections and bytes.
    pub fn freeze(&self) {
        with_kernel(|kernel| kernel.scheduler.freeze(self.id));
    }

    /// Acts as SIGCONT does.
    pub fn thaw(&self) {
        with_kernel(|kernel| kernel.scheduler.thaw(self.id));
    }
}

fn end(kernel: &mut Kernel, process: ProcessId) {
    kernel.scheduler.end_process(process);
    kernel.descriptors.close_all_of(process);
}

/// Moves all clocks forward at once, as if every process had been frozen for this long.
pub fn skip_time(time: Duration) {
    with_kernel(|kernel| kernel.scheduler.skip(time));
}

/// The time since the run began, or `None` on a real thread. Unlike reading a clock, this takes no time, so it changes no run.
pub fn time_of_run() -> Option<Duration> {
    is_simulated().then(|| with_kernel(|kernel| kernel.scheduler.now()))
}
