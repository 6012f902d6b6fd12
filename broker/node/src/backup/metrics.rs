//! Health and metrics of a continuous backup.

use std::time::{Duration, Instant};

use strait_http::{Access, Families, Kind, Registry, Server};
use tokio::sync::watch;

use super::error::BackupError;
use super::manifest::Manifest;
use crate::system::tasks::TaskWatch;

/// Controllers write a record every 500 ms, so a backup without news for this long beyond its interval is cut off.
const STALE_AFTER: Duration = Duration::from_secs(30);

/// The last write.
pub(super) struct Stored {
    pub(super) manifest: Manifest,
    pub(super) at: Instant,
    pub(super) took: Duration,
}

pub(super) async fn bind(address: Option<&str>) -> Result<Option<(Server, Access)>, BackupError> {
    let Some(address) = address else { return Ok(None) };
    match Server::bind(address).await {
        Ok(server) => Ok(Some((server, Access::without_tokens(address)))),
        Err(source) => Err(BackupError::Http { address: address.to_owned(), source }),
    }
}

/// Serves HTTP in a task of its own until the sender is dropped.
pub(super) fn serve(
    (server, access): (Server, Access),
    mut stored: watch::Receiver<Stored>,
    interval: Duration,
    tasks: &TaskWatch,
) -> Result<(), BackupError> {
    let (registry, for_metrics, for_health) = (Registry::new(), stored.clone(), stored.clone());
    strait_http::register(&registry, move |families| collect(&for_metrics.borrow(), families))?;
    let ready = move || match for_health.borrow().at.elapsed() {
        age if age > interval.saturating_add(STALE_AFTER) => {
            Err(format!("the metadata backup has not been updated for {} s", age.as_secs()))
        }
        _ => Ok(()),
    };
    let router = strait_http::health(|| Ok(()), ready).merge(strait_http::metrics(registry));
    tokio::spawn(tasks.finite("HTTP server", async move {
        server.serve(&access, router, async move { while stored.changed().await.is_ok() {} }).await
    }));
    Ok(())
}

fn collect(stored: &Stored, families: &mut Families) {
    let Manifest { snapshot, log, .. } = &stored.manifest;
    let mut gauge = |name, help, value| families.add(name, help, Kind::Gauge, &[], value);
    gauge(
        "strait_metadata_backup_age_seconds",
        "Time since records were last stored.",
        stored.at.elapsed().as_secs_f64(),
    );
    gauge("strait_metadata_backup_write_seconds", "Duration of the last write.", stored.took.as_secs_f64());
    gauge("strait_metadata_backup_offset", "Offset of the last stored record.", log.last_offset() as f64);
    gauge(
        "strait_metadata_backup_bytes",
        "Size of the newest generation.",
        (snapshot.bytes + log.bytes) as f64,
    );
}
