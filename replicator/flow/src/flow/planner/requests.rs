//! How much of a plan one request may ask for.

/// Records of the metadata log that one request may cause: a controller refuses above 10,000 (`QuorumController`), and has
/// to answer in time.
const RECORDS_OF_REQUEST: usize = 1_000;
/// Rounds of requests for one topic; each setting may need one.
pub(super) const MOST_ROUNDS: usize = 100;

pub(super) fn count(partitions: i32) -> usize {
    usize::try_from(partitions).unwrap_or(0)
}

/// Items in requests of at most [`RECORDS_OF_REQUEST`], each with one item at least.
pub(super) fn in_requests<T>(items: Vec<T>, weight: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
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
