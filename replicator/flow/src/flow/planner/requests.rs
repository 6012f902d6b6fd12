//! Splits the changes of a plan into requests that the target accepts.

use strait_client::{ClientError, TopicResults};
use strait_replicator_core::topic_plan::RequestLimit;
use strait_wire::error_code::ErrorCode;
use tracing::warn;

use super::{PlanError, PlannerContext};
use crate::status::TargetLimit;

/// Records of the metadata log that one request may cause: a controller refuses above 10,000 (`QuorumController`), and has
/// to answer in time.
const RECORDS_OF_REQUEST: usize = 1_000;
/// Rounds of requests for one topic; each setting may need one.
pub(super) const MOST_ROUNDS: usize = 100;

pub(super) fn count(partitions: i32) -> usize {
    usize::try_from(partitions).unwrap_or(0)
}

/// The kinds of requests that name several topics.
pub(super) struct TopicRequests {
    pub(super) create_topics: LimitedRequests,
    pub(super) create_partitions: LimitedRequests,
    pub(super) alter_configs: LimitedRequests,
}

impl Default for TopicRequests {
    fn default() -> Self {
        let named = |name| LimitedRequests { name, limit: RequestLimit::default(), reason: String::new() };
        Self {
            create_topics: named("topics_per_create_topics"),
            create_partitions: named("topics_per_create_partitions"),
            alter_configs: named("topics_per_alter_configs"),
        }
    }
}

/// Sends one kind of request, with no more topics in each than the target accepts.
pub(super) struct LimitedRequests {
    /// The name under which the limit is shown.
    name: &'static str,
    limit: RequestLimit,
    /// The error with which the target last refused a request for its size.
    reason: String,
}

impl LimitedRequests {
    /// Sends all topics and returns the target's answer to each. `weight` is the number of metadata records that a topic causes.
    ///
    /// If the target refuses a whole request, its first topic is sent alone. Another answer to that request proves that the
    /// size was the reason, and the remaining topics are sent again in smaller requests.
    pub(super) async fn send<T: Clone>(
        &mut self,
        context: &PlannerContext,
        topics: Vec<T>,
        weight: impl Fn(&T) -> usize,
        request: impl AsyncFn(Vec<T>) -> Result<TopicResults, ClientError>,
    ) -> Result<TopicResults, PlanError> {
        let (before, mut results) = (self.limit.bounds(), TopicResults::new());
        for topics in in_requests(topics, weight) {
            let mut left = topics.as_slice();
            while !left.is_empty() {
                let size = self.limit.next_size().min(left.len());
                let answers = request(left[..size].to_vec()).await.map_err(PlanError::Target)?;
                let codes = answers
                    .iter()
                    .map(|(_, answer)| answer.as_ref().map_or_else(|error| error.code, |()| ErrorCode::NONE));
                let (answers, answered) = if RequestLimit::may_be_exceeded(&codes.collect::<Vec<_>>()) {
                    let alone = request(left[..1].to_vec()).await.map_err(PlanError::Target)?;
                    if alone.iter().all(|answer| answers.contains(answer)) {
                        (answers, size)
                    } else {
                        self.limit.on_refused(size);
                        self.reason = answers
                            .into_iter()
                            .find_map(|(_, answer)| answer.err())
                            .map(|error| error.to_string())
                            .unwrap_or_default();
                        (alone, 1)
                    }
                } else {
                    self.limit.on_accepted(size);
                    (answers, size)
                };
                results.extend(answers);
                left = &left[answered..];
            }
        }
        if let Some((accepted, refused)) = self.limit.bounds().filter(|bounds| Some(*bounds) != before) {
            let (flow, name, reason) = (context.flow.id(), self.name.to_owned(), self.reason.clone());
            warn!(
                flow,
                cluster = context.flow.target,
                limit = name,
                accepted,
                refused,
                reason,
                "the target limits the number of topics in one request, so the flow sends smaller requests"
            );
            context.status.show_target_limit(&flow, TargetLimit { name, accepted, refused, reason });
        }
        Ok(results)
    }
}

/// Groups items so that each group causes at most [`RECORDS_OF_REQUEST`] metadata records, or has a single item.
fn in_requests<T>(items: Vec<T>, weight: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let (mut requests, mut left) = (Vec::<Vec<T>>::new(), 0);
    for item in items {
        let records = 1 + weight(&item);
        match requests.last_mut().filter(|_| records <= left) {
            Some(request) => request.push(item),
            None => {
                left = RECORDS_OF_REQUEST;
                requests.push(vec![item]);
            }
        }
        left = left.saturating_sub(records);
    }
    requests
}

#[cfg(test)]
mod tests {
    use super::{RECORDS_OF_REQUEST, in_requests};

    #[test]
    fn requests_stay_below_what_a_controller_takes() {
        let split = |weights: Vec<usize>| in_requests(weights, |weight| *weight);
        assert!(split(Vec::new()).is_empty());
        assert_eq!(split(vec![250; 9]), [vec![250; 3], vec![250; 3], vec![250; 3]]);
        assert_eq!(split(vec![RECORDS_OF_REQUEST * 2, 1, 1]), [vec![RECORDS_OF_REQUEST * 2], vec![1, 1]]);
        assert_eq!(split(vec![RECORDS_OF_REQUEST - 1, 1]), [vec![RECORDS_OF_REQUEST - 1], vec![1]]);
    }
}
