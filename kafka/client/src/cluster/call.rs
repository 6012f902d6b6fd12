//! Calls to any broker, to every broker or to the controller, with retries.

use std::pin::pin;

use futures_util::future::try_join_all;
use tokio::time::{sleep, timeout};

use super::{Cluster, SILENCE};
use crate::connection::Call;
use crate::error::ClientError;
use crate::retry::retry;

impl Cluster {
    /// Calls any broker.
    pub(crate) async fn call_any<R: Call>(&self, request: &R) -> Result<R::Response, ClientError> {
        retry(self.config().operation_timeout, move || async move {
            let outcome = match self.any_broker().await {
                Ok(connection) => connection.call(request).await.map_err(ClientError::from),
                Err(error) => Err(error),
            };
            self.refresh_after_error(outcome).await
        })
        .await
    }

    /// Calls every broker, and returns the responses that pass `check` with their brokers' ids. Each attempt lists the brokers again, so
    /// one that has left the cluster is not waited for.
    pub(crate) async fn call_every_broker<R: Call>(
        &self,
        request: &R,
        check: fn(&R::Response) -> Result<(), ClientError>,
    ) -> Result<Vec<(i32, R::Response)>, ClientError> {
        let call = move |id| async move {
            let called = async { Ok(self.connection_to(id).await?.call(request).await?) };
            let response = self.while_in_cluster(id, called).await?;
            check(&response).map(|()| (id, response))
        };
        retry(self.config().operation_timeout, move || async move {
            let ids = Vec::from_iter(self.refresh(Some(&[])).await?.brokers.keys().copied());
            try_join_all(ids.into_iter().map(call)).await
        })
        .await
    }

    /// Gives up on a broker's answer once the others no longer list that broker. A lost machine neither answers nor closes its connections.
    pub(crate) async fn while_in_cluster<T>(
        &self,
        id: i32,
        answer: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        let mut answer = pin!(answer);
        if let Ok(answered) = timeout(SILENCE, &mut answer).await {
            return answered;
        }
        let left = async {
            while self.refresh(Some(&[])).await.ok().is_none_or(|metadata| metadata.brokers.contains_key(&id))
            {
                sleep(SILENCE).await;
            }
        };
        tokio::select! {
            biased;
            answered = answer => answered,
            () = Box::pin(left) => Err(ClientError::UnknownBroker { id }),
        }
    }

    /// Calls the controller.
    pub(crate) async fn call_controller<R: Call>(&self, request: &R) -> Result<R::Response, ClientError> {
        self.call_controller_up_to(request, R::MAX_VERSION).await
    }

    /// Calls the controller with this version at most.
    pub(crate) async fn call_controller_up_to<R: Call>(
        &self,
        request: &R,
        highest: i16,
    ) -> Result<R::Response, ClientError> {
        retry(self.config().operation_timeout, move || async move {
            let outcome = match self.controller().await {
                Ok(connection) => connection.call_up_to(request, highest).await.map_err(ClientError::from),
                Err(error) => Err(error),
            };
            self.refresh_after_error(outcome).await
        })
        .await
    }

    /// The next attempt needs the brokers and the controller of now.
    async fn refresh_after_error<T>(&self, outcome: Result<T, ClientError>) -> Result<T, ClientError> {
        if outcome.is_err() {
            self.refresh(Some(&[])).await?;
        }
        outcome
    }

    /// The timeout in administrative requests.
    pub(crate) fn timeout_ms(&self) -> i32 {
        i32::try_from(self.config().request_timeout.as_millis()).unwrap_or(i32::MAX)
    }
}
