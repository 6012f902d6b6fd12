//! Subscriptions, positions and late results.

use super::*;

fn partition(index: i32) -> TopicPartition {
    ("t".to_owned(), index)
}

fn at(offset: i64) -> FetchState {
    FetchState::Fetching(Position { offset, leader_epoch: None })
}

#[test]
fn subscription_types_are_exclusive() {
    let mut subscriptions = SubscriptionState::default();
    subscriptions.subscribe(BTreeSet::from(["t".to_owned()])).expect("the first subscription");
    subscriptions.subscribe_pattern("t.*").expect("a subscription too");
    assert!(subscriptions.subscribe_pattern("t(").is_err());
    assert!(subscriptions.assign_manually(&[partition(0)]).is_err());
    let mut subscriptions = SubscriptionState::default();
    subscriptions.assign_manually(&[partition(0)]).expect("the first assignment");
    assert!(subscriptions.subscribe(BTreeSet::new()).is_err());
}

#[test]
fn a_pattern_matches_whole_names() {
    let mut subscriptions = SubscriptionState::default();
    subscriptions.subscribe_pattern("orders|a.*").expect("a pattern");
    let known = [("orders", false), ("my-orders", false), ("a", false), ("ab", true)];
    let names = |no_internal| subscriptions.topics(known.into_iter(), no_internal);
    assert_eq!(names(true), BTreeSet::from(["orders".to_owned(), "a".to_owned()]));
    assert!(names(false).contains("ab"));
}

#[test]
fn partitions_that_stay_keep_their_position() {
    let mut subscriptions = SubscriptionState::default();
    subscriptions.assign(BTreeSet::from([partition(0), partition(1)]));
    subscriptions.set_state(&partition(1), at(5)).expect("assigned");
    subscriptions.assign(BTreeSet::from([partition(1), partition(2)]));
    assert_eq!(subscriptions.position(&partition(1)).map(|position| position.offset), Some(5));
    assert!(subscriptions.set_state(&partition(0), at(1)).is_err(), "it is not assigned any more");
    assert_eq!(subscriptions.fetchable().count(), 1, "the other has no position");
    assert_eq!(subscriptions.consumed().len(), 1);
}

#[test]
fn results_of_requests_before_a_seek_are_ignored() {
    let mut subscriptions = SubscriptionState::default();
    subscriptions.assign(BTreeSet::from([partition(0)]));
    let asked = subscriptions.in_state(|state| state == FetchState::Initializing);
    subscriptions.set_state(&partition(0), at(9)).expect("assigned");
    subscriptions.resolve(&asked[0].0, asked[0].1, at(3));
    assert_eq!(subscriptions.position(&partition(0)).map(|position| position.offset), Some(9));
    let version = subscriptions.assigned[&partition(0)].version;
    subscriptions.resolve(&partition(0), version, at(4));
    assert_eq!(subscriptions.position(&partition(0)).map(|position| position.offset), Some(4));
}
