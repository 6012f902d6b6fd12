//! Runs work that grows with the number of partitions or groups on blocking threads. The server has one async thread, which must
//! stay free to answer `/livez`.

use std::panic::resume_unwind;
use std::sync::Arc;

use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::{JoinError, spawn_blocking};

/// Each piece of work may hold a copy of all partitions, so this bounds the memory that callers can take.
const AT_ONCE: usize = 2;

/// The routes that go through all partitions or groups. None of them may wait for a cluster, because it would keep its turn meanwhile.
const LARGE_ROUTES: [&str; 18] = [
    "/metrics",
    "/v1/audit",
    "/v1/health",
    "/v1/readiness",
    "/v1/flows/{flow}/topics",
    "/v1/flows/{flow}/partitions",
    "/v1/flows/{flow}/groups",
    "/v1/flows/{flow}/groups/{group}",
    "/v1/flows/{flow}/rpo",
    "/v1/console/stakes/{flow}",
    "/connectors",
    "/connectors/{name}",
    "/connectors/{name}/config",
    "/connectors/{name}/status",
    "/connectors/{name}/topics",
    "/connectors/{name}/offsets",
    "/connectors/{name}/tasks",
    "/connectors/{name}/tasks/{task}/status",
];

/// Runs a command that reads whole logs on a thread of its own, to its end even if the caller hangs up. `None` if the server stops first.
pub(crate) async fn to_its_end<T: Send + 'static>(
    work: impl AsyncFnOnce() -> T + Send + 'static,
) -> Option<T> {
    let ((running, stopped), runtime) = (oneshot::channel::<()>(), Handle::current());
    let working = move || {
        runtime.block_on(async {
            tokio::select! {
                biased;
                _ = stopped => None,
                result = Box::pin(work()) => Some(result),
            }
        })
    };
    // A runtime drops its tasks before it ends its timers and sockets.
    let waiting = tokio::spawn(async move {
        let _running = running;
        spawn_blocking(working).await
    });
    match waiting.await.flatten().map_err(JoinError::try_into_panic) {
        Ok(result) => result,
        Err(Ok(panic)) => resume_unwind(panic),
        Err(Err(_)) => None,
    }
}

/// The turns that all such work of a daemon shares.
#[derive(Clone, Debug)]
pub(crate) struct Blocking(Arc<Semaphore>);

impl Blocking {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(AT_ONCE)))
    }

    /// Waits for a turn. The work keeps its turn to the end, even if the caller has gone.
    pub(crate) async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let turn = Arc::clone(&self.0).acquire_owned().await;
        let working = spawn_blocking(move || {
            let _turn = turn;
            work()
        });
        match working.await.map_err(JoinError::try_into_panic) {
            Ok(result) => result,
            Err(Ok(panic)) => resume_unwind(panic),
            // The runtime is shutting down, and drops this task next.
            Err(Err(_)) => std::future::pending().await,
        }
    }
}

/// Middleware that computes and encodes the responses of [`LARGE_ROUTES`] on a blocking thread.
pub(crate) async fn large_routes(State(blocking): State<Blocking>, request: Request, next: Next) -> Response {
    let route = request.extensions().get::<MatchedPath>();
    let is_large = route.is_some_and(|route| LARGE_ROUTES.contains(&route.as_str()));
    if is_large && request.method().is_safe() {
        blocking.run(move || Handle::current().block_on(next.run(request))).await
    } else {
        next.run(request).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Mutex, mpsc};

    use axum::Router;
    use axum::body::Body;
    use axum::middleware::from_fn_with_state;
    use axum::routing::get;
    use tokio::sync::Notify;
    use tower::ServiceExt;

    use super::*;

    #[tokio::test]
    async fn other_routes_answer_during_a_scrape() {
        let (finish, finished) = mpsc::channel::<()>();
        let (has_begun, finished) = (Arc::new(Notify::new()), Arc::new(Mutex::new(finished)));
        let begin = Arc::clone(&has_begun);
        let scrape = move || {
            begin.notify_one();
            let finished = finished.lock().expect("no panic");
            finished.recv_timeout(std::time::Duration::from_secs(120)).expect("the probe was answered");
            std::future::ready("")
        };
        let router: Router = Router::new()
            .route("/metrics", get(scrape))
            .route("/livez", get(|| std::future::ready("")))
            .route_layer(from_fn_with_state(Blocking::new(), large_routes));
        let ask = |path: &str| {
            router.clone().oneshot(axum::http::Request::get(path).body(Body::empty()).expect("a request"))
        };
        let scraping = tokio::spawn(ask("/metrics"));
        has_begun.notified().await;
        assert!(ask("/livez").await.expect("a response").status().is_success());
        finish.send(()).expect("the scrape waits");
        assert!(scraping.await.expect("no panic").expect("a response").status().is_success());
    }
}
