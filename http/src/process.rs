//! What every process of ours exports: its version, and what it takes of the machine.

#[cfg(target_os = "linux")]
use prometheus::{core::Collector, process_collector::ProcessCollector};
use tokio::runtime::Handle;

use crate::metrics::{Families, Kind, Registry};

/// Lets `collect` fill the families at each scrape of `registry`, which also shows the process. Once for each registry.
///
/// # Errors
/// A registry that has metrics already.
pub fn register(
    registry: &Registry,
    collect: impl Fn(&mut Families) + Send + Sync + 'static,
) -> Result<(), prometheus::Error> {
    #[cfg(target_os = "linux")]
    let process = ProcessCollector::for_self();
    registry.set(Box::new(move |families: &mut Families| {
        #[cfg(target_os = "linux")]
        for family in process.collect() {
            families.add_family(family);
        }
        build_info(families);
        runtime(families);
        collect(families);
    }))
}

fn build_info(families: &mut Families) {
    let commit = crate::commit::commit().unwrap_or("unknown");
    let labels = [("version", env!("CARGO_PKG_VERSION")), ("commit", commit)];
    families.add(
        "strait_build_info",
        "Always 1; the labels give the program's version and commit.",
        Kind::Gauge,
        &labels,
        1.0,
    );
}

/// Nothing where metrics are read outside of a runtime.
fn runtime(families: &mut Families) {
    let Ok(runtime) = Handle::try_current() else { return };
    let metrics = runtime.metrics();
    for (name, help, value) in [
        ("strait_runtime_threads", "Worker threads of the async runtime.", metrics.num_workers()),
        (
            "strait_runtime_tasks",
            "Tasks of the async runtime that have not finished.",
            metrics.num_alive_tasks(),
        ),
        (
            "strait_runtime_queued_tasks",
            "Tasks that are waiting for a worker thread.",
            metrics.global_queue_depth(),
        ),
    ] {
        families.add(name, help, Kind::Gauge, &[], value as f64);
    }
}
