//! Learns how many topics a target accepts in one administrative request. Some managed services have such a limit, and no
//! Kafka API reports it.

use strait_wire::error_code::{ErrorClass, ErrorCode};

/// The bounds that the target's answers have put on the number of topics in one kind of request. Each request after a
/// refusal is halfway between them, so the limit is found with a logarithmic number of refusals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestLimit {
    accepted: usize,
    refused: Option<usize>,
}

impl RequestLimit {
    /// The number of topics to put into the next request, at most.
    pub fn next_size(&self) -> usize {
        self.refused.map_or(usize::MAX, |refused| self.accepted.midpoint(refused).max(1))
    }

    /// The largest request that the target accepted and the smallest that it refused, once it has refused one.
    pub fn bounds(&self) -> Option<(usize, usize)> {
        self.refused.map(|refused| (self.accepted, refused))
    }

    /// The target looked at each of this many topics.
    pub fn on_accepted(&mut self, topics: usize) {
        self.accepted = self.accepted.max(topics);
    }

    /// The target refused this many topics together, but not one of them alone.
    pub fn on_refused(&mut self, topics: usize) {
        if topics <= self.accepted || self.accepted == 0 {
            self.accepted = 1;
        }
        self.refused = Some(topics.max(2));
    }

    /// Whether the answers to the topics of one request can mean that the request was too large: all of several topics were
    /// refused with one code, and that code has no other plain meaning.
    pub fn may_be_exceeded(codes: &[ErrorCode]) -> bool {
        let [first, _, ..] = codes else { return false };
        first.class() == ErrorClass::Fatal
            && !first.is_authorization()
            && *first != ErrorCode::TOPIC_ALREADY_EXISTS
            && codes.iter().all(|code| code == first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends topics to a target with a limit, and returns the number of refused requests.
    fn send(limit: &mut RequestLimit, mut topics: usize, most: usize) -> usize {
        let mut refusals = 0;
        while topics > 0 {
            let size = limit.next_size().min(topics);
            if size <= most {
                limit.on_accepted(size);
                topics -= size;
            } else {
                limit.on_refused(size);
                refusals += 1;
            }
        }
        refusals
    }

    #[test]
    fn every_limit_is_found_with_few_refusals() {
        for most in 1..100 {
            let mut limit = RequestLimit::default();
            assert!(send(&mut limit, 1_000, most) <= 11, "{most}");
            assert_eq!(limit.bounds(), Some((most, most + 1)));
            assert_eq!(send(&mut limit, 1_000, most), 0, "{most}");
        }
    }

    #[test]
    fn a_limit_that_was_lowered_is_found_again() {
        let mut limit = RequestLimit::default();
        send(&mut limit, 1_000, 50);
        send(&mut limit, 1_000, 5);
        assert_eq!(limit.bounds(), Some((5, 6)));
    }

    #[test]
    fn only_a_refusal_of_the_whole_request_points_to_its_size() {
        let (invalid, policy) = (ErrorCode::INVALID_REQUEST, ErrorCode::POLICY_VIOLATION);
        for (codes, expected) in [
            (vec![invalid; 6], true),
            (vec![policy; 2], true),
            (vec![invalid], false),
            (vec![invalid, policy], false),
            (vec![ErrorCode::NONE; 2], false),
            (vec![ErrorCode::TOPIC_ALREADY_EXISTS; 2], false),
            (vec![ErrorCode::TOPIC_AUTHORIZATION_FAILED; 2], false),
            (vec![ErrorCode::REQUEST_TIMED_OUT; 2], false),
        ] {
            assert_eq!(RequestLimit::may_be_exceeded(&codes), expected, "{codes:?}");
        }
    }
}
