//! Calls to the coordinators of many groups, with retries for groups that moved.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use strait_wire::error_code::ErrorCode;

use super::GroupResults;
use crate::cluster::Cluster;
use crate::connection::{Call, Connection};
use crate::error::{BrokerError, ClientError, ConnectionError};
use crate::retry::{Attempts, is_retriable, is_retriable_code};

/// Groups in one request.
const GROUPS_AT_ONCE: usize = 500;
/// Requests in flight to one coordinator: a response is decoded while the broker has the next request.
const REQUESTS_IN_FLIGHT: usize = 2;

impl Cluster {
    /// Calls every coordinator with its groups until each group has a final result. At the deadline the last error is
    /// the result. `call` gets the coordinator's connection and broker id.
    pub(super) async fn call_coordinators<T>(
        &self,
        groups: &[String],
        call: impl AsyncFn(&Connection, i32, &[String]) -> Result<GroupResults<T>, ClientError>,
    ) -> Result<GroupResults<T>, ClientError> {
        let mut attempts = Attempts::within(self.config().operation_timeout);
        let mut open: BTreeSet<String> = groups.iter().cloned().collect();
        let mut results = GroupResults::new();
        loop {
            let mut retriable: BTreeMap<String, BrokerError> = BTreeMap::new();
            let failure = match self.attempt(&call, &mut open, &mut results, &mut retriable).await {
                Ok(()) if open.is_empty() => return Ok(results),
                Ok(()) => None,
                Err(error) if is_retriable(&error) => Some(error),
                Err(error) => return Err(error),
            };
            if attempts.pause().await {
                continue;
            }
            if let Some(error) = failure {
                return Err(attempts.given_up(&error));
            }
            let late = BrokerError { code: ErrorCode::REQUEST_TIMED_OUT, message: None };
            results.extend(open.into_iter().map(|group| {
                let error = retriable.remove(&group).unwrap_or_else(|| late.clone());
                (group, Err(error))
            }));
            return Ok(results);
        }
    }

    async fn attempt<T>(
        &self,
        call: &impl AsyncFn(&Connection, i32, &[String]) -> Result<GroupResults<T>, ClientError>,
        open: &mut BTreeSet<String>,
        results: &mut GroupResults<T>,
        retriable: &mut BTreeMap<String, BrokerError>,
    ) -> Result<(), ClientError> {
        let groups: Vec<String> = open.iter().cloned().collect();
        let mut on_result = |group: String, result: Result<T, BrokerError>| match result {
            Err(error) if is_retriable_code(error.code) => {
                retriable.insert(group, error);
            }
            // Groups that are repeated or were not requested are ignored.
            result if open.remove(&group) => results.push((group, result)),
            _ => {}
        };
        let mut by_coordinator = BTreeMap::<i32, Vec<String>>::new();
        for chunk in groups.chunks(GROUPS_AT_ONCE) {
            for (group, coordinator) in self.find_group_coordinators(chunk).await? {
                match coordinator {
                    Ok(id) => by_coordinator.entry(id).or_default().push(group),
                    Err(error) => on_result(group, Err(error)),
                }
            }
        }
        for (coordinator, groups) in by_coordinator {
            let called = async { call(&self.connection_to(coordinator).await?, coordinator, &groups).await };
            for (group, result) in self.while_in_cluster(coordinator, called).await? {
                on_result(group, result);
            }
        }
        Ok(())
    }
}

/// Calls one coordinator with many groups, some in each request.
pub(super) async fn call_in_chunks<R: Call, T>(
    connection: &Connection,
    version: i16,
    groups: &[String],
    request: impl Fn(Vec<String>) -> R,
    results: impl Fn(R::Response) -> GroupResults<T>,
) -> Result<GroupResults<T>, ConnectionError> {
    let requests = groups.chunks(GROUPS_AT_ONCE).map(|groups| request(groups.to_vec()));
    let calls = requests.map(|request| async move { connection.call_at(&request, version).await });
    let calls = stream::iter(calls.collect::<Vec<_>>());
    calls.buffered(REQUESTS_IN_FLIGHT).map_ok(results).try_concat().await
}
