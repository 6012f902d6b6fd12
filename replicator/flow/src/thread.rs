//! Threads with an event loop of their own: what they do never moves to another thread.

use std::io;
use std::pin::Pin;
use std::thread::{Builder, JoinHandle};

use tokio::task::{JoinSet, LocalSet};

use crate::status::DaemonStatus;

/// Unoptimized builds keep several copies of each large future on the stack. Pages that are never touched take no memory.
const STACK_BYTES: usize = 16 << 20;

/// Runs the future that `run` makes on a new thread; `status` shows if it hangs.
pub fn spawn<T: Send + 'static, F: Future<Output = T> + 'static>(
    name: String,
    status: &DaemonStatus,
    run: impl FnOnce() -> F + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let entry = status.add_thread(name.clone());
    Builder::new().name(name).stack_size(STACK_BYTES).spawn(move || {
        // Beside the future and not around it, whose size would count twice on the stack.
        runtime.spawn(entry.report());
        // Boxed, so that the event loop is compiled once for each result and not for each task.
        let task: Pin<Box<dyn Future<Output = T>>> = Box::pin(run());
        LocalSet::new().block_on(&runtime, own_task(task))
    })
}

/// Runs a future as a task of its own on this thread, so that waking it polls nothing else. Dropping the result ends it.
pub(crate) async fn own_task<T: 'static>(future: Pin<Box<dyn Future<Output = T>>>) -> T {
    let mut task = JoinSet::new();
    task.spawn_local(future);
    task.join_all().await.pop().expect("one task was spawned")
}
