//! Shares: names, partitions, and who runs what.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

const FLOW: &str = "east--west";

fn member(shares: u16, owned: impl IntoIterator<Item = u16>) -> Member {
    let owned = owned
        .into_iter()
        .map(|index| (Shard { flow: FLOW.to_owned(), share: Some(Share { index, of: shares }) }, None));
    Member {
        flows: BTreeMap::from([(FLOW.to_owned(), shares)]),
        owned: owned.collect(),
        generation: 1,
        ..Member::default()
    }
}

fn named(members: impl IntoIterator<Item = Member>) -> BTreeMap<String, Member> {
    members.into_iter().enumerate().map(|(index, member)| (format!("m{index}"), member)).collect()
}

fn counts(assigned: &BTreeMap<String, Loads>) -> Vec<usize> {
    assigned.values().map(Loads::len).collect()
}

/// Shares that were somebody's and are somebody else's now.
fn moved(members: &BTreeMap<String, Member>, assigned: &BTreeMap<String, Loads>) -> usize {
    let lost = |(id, member): (&String, &Member)| {
        member.owned.keys().filter(|shard| !assigned[id].contains_key(shard)).count()
    };
    members.iter().map(lost).sum()
}

/// The members as they describe themselves in the next round.
fn rejoined(
    members: &BTreeMap<String, Member>,
    assigned: &BTreeMap<String, Loads>,
) -> BTreeMap<String, Member> {
    let again = |(id, member): (&String, &Member)| {
        (id.clone(), Member { owned: assigned[id].clone(), generation: 9, ..member.clone() })
    };
    members.iter().map(again).collect()
}

/// Workers that have the shards of a flow in turn, with these loads in megabytes per second.
fn loaded(workers: u16, megabytes: &[f64]) -> BTreeMap<String, Member> {
    let shards = megabytes.len() as u16;
    named((0..workers).map(|worker| {
        let mut member = member(shards, (worker..shards).step_by(workers.into()));
        for (shard, load) in &mut member.owned {
            *load = shard.share.map(|share| (megabytes[usize::from(share.index)] * 1e6) as u64);
        }
        member
    }))
}

/// The load of the busiest worker, divided by the mean.
fn imbalance(assigned: &BTreeMap<String, Loads>) -> f64 {
    let loads = Vec::from_iter(assigned.values().map(|shards| shards.values().flatten().sum::<u64>() as f64));
    loads.iter().copied().fold(0.0, f64::max) * loads.len() as f64 / loads.iter().sum::<f64>()
}

#[test]
fn a_part_has_a_name() {
    let shard = Shard { flow: FLOW.to_owned(), share: Some(Share { index: 3, of: 12 }) };
    for (shard, name) in [(Shard::whole(FLOW), "east--west"), (shard, "east--west#3/12")] {
        assert_eq!(shard.to_string(), name);
        assert_eq!(name.parse(), Ok(shard));
    }
    for text in ["a--b#", "a--b#1", "a--b#1/", "a--b#12/12", "a--b#01/12", "a--b#-1/12", "a--b#1/2/3"] {
        assert!(text.parse::<Shard>().is_err(), "{text}");
    }
}

#[test]
fn different_splits_of_one_flow_exclude_each_other() {
    let [twelfth, other, third] = ["a--b#3/12", "a--b#4/12", "a--b#0/3"].map(|text| text.parse::<Shard>());
    let (Ok(twelfth), Ok(other), Ok(third)) = (twelfth, other, third) else { panic!("parts") };
    assert!(!twelfth.excludes(&other));
    assert!(twelfth.excludes(&third) && third.excludes(&twelfth));
    assert!(twelfth.excludes(&Shard::whole("a--b")) && Shard::whole("a--b").excludes(&twelfth));
    assert!(!twelfth.excludes(&Shard::whole("b--a")));
}

#[test]
fn partitions_of_a_topic_spread_evenly() {
    for topic in ["orders", "a", "payments.settled"] {
        let in_share = |shard: Shard| (0..60).filter(|partition| shard.has(topic, *partition)).count();
        assert_eq!(Shard::shares(FLOW, 12).map(in_share).collect::<Vec<_>>(), [5; 12], "{topic}");
    }
    assert!(Shard::whole(FLOW).has("orders", 7));
}

#[test]
fn shares_move_as_little_as_they_must() {
    let nobody = || Vec::new().into_iter();
    let table: [(&str, Vec<Member>, Vec<usize>, usize); 6] = [
        ("all is new", vec![member(12, nobody()), member(12, nobody()), member(12, nobody())], vec![4; 3], 0),
        ("one is gone", vec![member(12, 0..4), member(12, 4..8)], vec![6; 2], 0),
        ("one is added", vec![member(12, 0..6), member(12, 6..12), member(12, nobody())], vec![4; 3], 4),
        ("nothing to do", vec![member(5, 0..3), member(5, 3..5)], vec![3, 2], 0),
        ("more workers than shares", vec![member(1, 0..1), member(1, nobody())], vec![1, 0], 0),
        (
            "one is drained",
            vec![Member { is_draining: true, ..member(6, 0..2) }, member(6, 2..4), member(6, 4..6)],
            vec![0, 3, 3],
            2,
        ),
    ];
    for (name, members, expected, moves) in table {
        let members = named(members);
        let assigned = assign(&members);
        assert_eq!(counts(&assigned), expected, "{name}");
        assert_eq!(moved(&members, &assigned), moves, "{name}");
    }
}

#[test]
fn of_two_who_claim_a_share_the_newer_has_it() {
    let older = member(2, 0..2);
    let newer = Member { generation: 2, ..member(2, 0..2) };
    let assigned = assign(&named([older.clone(), newer, older]));
    assert_eq!(counts(&assigned), [1, 1, 0]);
    let tie = assign(&named([member(1, 0..1), member(1, 0..1)]));
    assert_eq!(counts(&tie), [1, 0]);
}

#[test]
fn a_share_goes_to_those_who_split_the_flow_alike() {
    let odd = Member { flows: BTreeMap::from([("other--flow".to_owned(), 2)]), ..member(2, []) };
    let assigned = assign(&named([member(4, []), odd]));
    assert_eq!(counts(&assigned), [4, 2]);
    assert!(assign(&named([Member { is_draining: true, ..member(4, 0..4) }])).values().all(Loads::is_empty));
}

#[test]
fn shards_move_for_their_load_only_if_that_is_worth_it() {
    for (case, megabytes, moves, expected) in [
        ("even", &[10.0, 10.0, 10.0, 10.0][..], 0, 1.0),
        ("within the tolerance", &[11.0, 10.0, 10.5, 10.0, 1.0, 0.0], 0, 1.06),
        ("two busy shards at one worker", &[10.0, 0.0, 10.0, 0.0], 1, 1.0),
        ("one busy shard", &[100.0, 0.0, 0.0, 0.0, 0.0, 0.0], 0, 2.0),
        ("only a swap helps", &[19.0, 9.0, 14.0, 12.0], 2, 1.04),
    ] {
        let members = loaded(2, megabytes);
        let assigned = assign(&members);
        assert_eq!(moved(&members, &assigned), moves, "{case}");
        assert!((imbalance(&assigned) - expected).abs() < 0.01, "{case}: {assigned:?}");
    }
}

#[test]
fn shards_run_at_the_site_of_their_target_while_a_worker_is_there() {
    let (near, far) = (Member { is_at_target: true, ..member(6, []) }, member(6, 0..6));
    let drained = Member { is_draining: true, ..near.clone() };
    let of_other_flow = Member { flows: BTreeMap::from([("other--west".to_owned(), 1)]), ..near.clone() };
    for (members, expected) in [
        (vec![far.clone(), near.clone(), near], vec![0, 3, 3]),
        (vec![far.clone(), drained], vec![6, 0]),
        (vec![far, of_other_flow], vec![6, 1]),
    ] {
        assert_eq!(counts(&assign(&named(members))), expected);
    }
}

#[test]
fn the_number_of_shards_grows_with_the_workers_and_does_not_fall() {
    let growing = |owned: Loads| Member {
        growing: BTreeSet::from([FLOW.to_owned()]),
        owned,
        ..member(FIRST_SHARD_COUNT, [])
    };
    let shards = |members: Vec<Member>| counts(&assign(&named(members))).iter().sum::<usize>();
    let new = |workers| vec![growing(Loads::new()); workers];
    assert_eq!([1, 6, 7, 20, 500].map(|workers| shards(new(workers))), [12, 12, 24, 48, 768]);
    assert_eq!(shards(vec![growing(member(48, [5]).owned)]), 48);
    let one_is_fixed = [new(19), vec![member(FIRST_SHARD_COUNT, [])]].concat();
    assert_eq!(shards(one_is_fixed), 12);
    let one_is_near = [new(19), vec![Member { is_at_target: true, ..growing(Loads::new()) }]].concat();
    assert_eq!(shards(one_is_near), 12);
}

fn any_members() -> impl Strategy<Value = (u16, Vec<(bool, Vec<u16>, i32)>)> {
    (1_u16..40).prop_flat_map(|shares| {
        let owned = proptest::collection::vec(0..shares, 0..20);
        (Just(shares), proptest::collection::vec((any::<bool>(), owned, 0..3), 1..8))
    })
}

proptest! {
    #[test]
    fn every_share_is_run_once_and_evenly((shares, described) in any_members()) {
        let members = named(described.into_iter().map(|(is_draining, owned, generation)| {
            Member { is_draining, generation, ..member(shares, owned) }
        }));
        let assigned = assign(&members);
        prop_assert_eq!(&assigned, &assign(&members));
        let all: Vec<&Shard> = assigned.values().flat_map(Loads::keys).collect();
        let distinct: BTreeSet<&Shard> = all.iter().copied().collect();
        prop_assert_eq!(all.len(), distinct.len());
        let able: Vec<&String> =
            members.iter().filter(|(_, member)| !member.is_draining).map(|(id, _)| id).collect();
        prop_assert_eq!(all.len(), if able.is_empty() { 0 } else { usize::from(shares) });
        let loads: Vec<usize> = able.iter().map(|id| assigned[*id].len()).collect();
        if let (Some(least), Some(most)) = (loads.iter().min(), loads.iter().max()) {
            prop_assert!(most - least <= 1, "{:?}", loads);
        }
        // What was given once is kept when everybody comes again.
        prop_assert_eq!(&assign(&rejoined(&members, &assigned)), &assigned);
    }

    #[test]
    fn ten_busy_partitions_of_a_thousand_are_spread_over_four_workers(
        busy in proptest::collection::btree_set(0..1_000_usize, 10),
    ) {
        let mut megabytes = [0.0; FIRST_SHARD_COUNT as usize];
        for partition in 0..1_000 {
            megabytes[partition % megabytes.len()] += if busy.contains(&partition) { 5.0 } else { 50.0 / 990.0 };
        }
        // A shard is not divided, so one with six of the busy partitions would be too much for any worker.
        prop_assume!(megabytes.iter().all(|load| *load < 30.0));
        let members = loaded(4, &megabytes);
        let assigned = assign(&members);
        prop_assert!(imbalance(&assigned) <= 1.3, "{:?}", assigned);
        prop_assert_eq!(&assign(&rejoined(&members, &assigned)), &assigned);
    }

    #[test]
    fn one_more_worker_takes_no_more_than_its_part(shares in 1_u16..60, workers in 1_usize..8) {
        let first = named((0..workers).map(|_| member(shares, [])));
        let assigned = assign(&first);
        let mut more: BTreeMap<String, Member> = first
            .into_iter()
            .map(|(id, member)| { let owned = assigned[&id].clone(); (id, Member { owned, ..member }) })
            .collect();
        more.insert("new".to_owned(), member(shares, []));
        let assigned = assign(&more);
        prop_assert!(moved(&more, &assigned) <= usize::from(shares) / (workers + 1));
        prop_assert_eq!(moved(&more, &assigned), assigned["new"].len());
    }

    #[test]
    fn any_bytes_describe_a_worker_or_are_refused(bytes in proptest::collection::vec(any::<u8>(), 0..80)) {
        let _ = Member::decode(&bytes);
        let _ = decode_assignment(&bytes);
    }
}

#[test]
fn a_worker_reads_what_another_wrote() {
    let mut wrote = Member {
        instance: "pod-0".to_owned(),
        address: "10.0.0.1:8080".to_owned(),
        is_draining: true,
        site: "west".to_owned(),
        is_at_target: true,
        growing: BTreeSet::from([FLOW.to_owned()]),
        ..member(300, [0, 299])
    };
    wrote.owned.values_mut().take(1).for_each(|load| *load = Some(7));
    assert_eq!(Member::decode(wrote.encode()).as_ref(), Ok(&wrote));
    assert_eq!(decode_assignment(encode_assignment(&wrote.owned)), Ok(wrote.owned));
    assert_eq!(decode_assignment([]), Ok(Loads::new()));
}
