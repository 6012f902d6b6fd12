//! Which worker runs which shards. A shard runs at its target's site if a worker is there, the workers get about the same load, and a
//! shard stays where it is unless moving it is worth the short pause.

use std::collections::{BTreeMap, BTreeSet};

use super::{Loads, MOST_SHARES, Member, Shard};

/// The number of shards with which a flow begins if the group chooses it.
pub const FIRST_SHARD_COUNT: u16 = 12;
/// That number doubles until there are this many shards for each worker, so that their loads can be evened out.
const SHARDS_PER_WORKER: usize = 2;
/// What a shard weighs besides its load, in bytes per second. It spreads idle shards evenly.
const IDLE_WEIGHT: i64 = 32 << 10;
/// A greater load counts as this one, so that no sum overflows.
const GREATEST_LOAD: u64 = 1 << 40;
/// Two workers may differ by this part of the mean load.
const TOLERATED_PART: i64 = 5;

/// The shards of each member with their loads, by member id. A shard that several claim stays with the one that was in the newest
/// generation. A shard that no member can run is not assigned.
pub fn assign(members: &BTreeMap<String, Member>) -> BTreeMap<String, Loads> {
    let mut plan = Plan::new(members.values().collect());
    plan.place_homeless();
    // Every exchange lowers the sum of the squared weights, so the bound only limits the time.
    for _ in 0..2 * plan.shards.len() {
        let Some(exchange) = plan.next_exchange(false).or_else(|| plan.next_exchange(true)) else { break };
        exchange.into_iter().for_each(|(shard, worker)| plan.shards[shard].worker = Some(worker));
    }
    let of_worker = |worker| plan.shards_of(worker).map(|(_, one)| (one.shard.clone(), one.load)).collect();
    members.keys().cloned().zip((0..).map(of_worker)).collect()
}

/// The assignment while it is made. Workers and shards are named by their indexes.
struct Plan {
    workers: usize,
    shards: Vec<Planned>,
    /// Workers whose weights differ by no more than this exchange nothing.
    tolerance: i64,
}

struct Planned {
    shard: Shard,
    load: Option<u64>,
    weight: i64,
    /// The workers that may run it.
    eligible: BTreeSet<usize>,
    worker: Option<usize>,
}

/// Shards with their new workers.
type Exchange = Vec<(usize, usize)>;

impl Plan {
    /// Every shard is with its owner, if that may keep it.
    fn new(members: Vec<&Member>) -> Self {
        let mut shards = Vec::new();
        for (flow, count, eligible) in splits(&members) {
            let claims = |shard: &Shard| {
                let claims = members.iter().enumerate().filter_map(|(worker, member)| {
                    Some((member.generation, worker, *member.owned.get(shard)?))
                });
                let mut claims = Vec::from_iter(claims);
                claims.sort_by_key(|(generation, ..)| std::cmp::Reverse(*generation));
                claims
            };
            let claimed = Vec::from_iter(Shard::shares(flow, count).map(|shard| (claims(&shard), shard)));
            let load_of = |claims: &[(i32, usize, Option<u64>)]| {
                claims.iter().find_map(|(.., load)| *load).map(|load| load.min(GREATEST_LOAD))
            };
            let known = Vec::from_iter(claimed.iter().filter_map(|(claims, _)| load_of(claims)));
            let usual = known.iter().sum::<u64>() / known.len().max(1) as u64;
            for (claims, shard) in claimed {
                let (load, worker) = (
                    load_of(&claims),
                    claims.iter().map(|(_, worker, _)| *worker).find(|worker| eligible.contains(worker)),
                );
                let weight = IDLE_WEIGHT + load.unwrap_or(usual).cast_signed();
                shards.push(Planned { shard, load, weight, eligible: eligible.clone(), worker });
            }
        }
        let in_use = BTreeSet::from_iter(shards.iter().flat_map(|one| &one.eligible)).len().max(1);
        let load: i64 = shards.iter().map(|one| one.weight - IDLE_WEIGHT).sum();
        Self { workers: members.len(), shards, tolerance: load / in_use as i64 / TOLERATED_PART }
    }

    fn shards_of(&self, worker: usize) -> impl Iterator<Item = (usize, &Planned)> {
        self.shards.iter().enumerate().filter(move |(_, one)| one.worker == Some(worker))
    }

    fn weights(&self) -> Vec<i64> {
        let mut weights = vec![0; self.workers];
        self.shards
            .iter()
            .filter_map(|one| Some((one.worker?, one.weight)))
            .for_each(|(worker, weight)| weights[worker] += weight);
        weights
    }

    /// The heaviest go first, each to the worker that has least.
    fn place_homeless(&mut self) {
        let mut weights = self.weights();
        let mut homeless = Vec::from_iter(self.shards.iter_mut().filter(|one| one.worker.is_none()));
        homeless.sort_by_key(|one| std::cmp::Reverse(one.weight));
        for one in homeless {
            one.worker = one.eligible.iter().copied().min_by_key(|worker| weights[*worker]);
            one.worker.into_iter().for_each(|worker| weights[worker] += one.weight);
        }
    }

    /// The next exchange between a worker with much and one with little. It moves one shard, or with `may_swap` one in each direction.
    fn next_exchange(&self, may_swap: bool) -> Option<Exchange> {
        let weights = self.weights();
        let mut by_weight = Vec::from_iter(0..self.workers);
        by_weight.sort_by_key(|worker| weights[*worker]);
        by_weight.iter().rev().find_map(|&from| {
            let lighter = by_weight.iter().take_while(|to| weights[from] - weights[**to] > self.tolerance);
            lighter
                .copied()
                .find_map(|to| self.best_exchange((from, to), weights[from] - weights[to], may_swap))
        })
    }

    /// The exchange that brings two workers closest together, unless it would change too little to be worth its pause.
    fn best_exchange(&self, (from, to): (usize, usize), difference: i64, may_swap: bool) -> Option<Exchange> {
        let movable =
            |from, to| Vec::from_iter(self.shards_of(from).filter(|(_, one)| one.eligible.contains(&to)));
        let (given, taken) = (movable(from, to), movable(to, from));
        let least_gain = (IDLE_WEIGHT / 2).max(self.tolerance / 40);
        // Among equals, a flow of which the receiver has least is chosen, so that each flow is spread too.
        let mut flows = BTreeMap::<&str, (usize, isize)>::new();
        taken.iter().for_each(|(_, one)| flows.entry(&one.shard.flow).or_default().0 += 1);
        given.iter().for_each(|(_, one)| flows.entry(&one.shard.flow).or_default().1 -= 1);
        let returns = if may_swap { Vec::from_iter(taken.iter().map(Some)) } else { vec![None] };
        let candidates = given.iter().flat_map(|out| returns.iter().map(move |back| (out, *back)));
        let gains = candidates.map(|((out, one), back)| {
            let net = one.weight - back.map_or(0, |(_, other)| other.weight);
            (net.min(difference - net), flows.get(one.shard.flow.as_str()), *out, back.map(|(back, _)| *back))
        });
        let (.., out, back) =
            gains.filter(|(gain, ..)| *gain >= least_gain).min_by_key(|(gain, flows, ..)| (-gain, *flows))?;
        Some([(out, to)].into_iter().chain(back.map(|back| (back, from))).collect())
    }
}

/// Each way in which a flow is split, with the workers that may run those shards.
fn splits<'a>(members: &[&'a Member]) -> Vec<(&'a str, u16, BTreeSet<usize>)> {
    let mut able = BTreeMap::<(&str, u16), BTreeSet<usize>>::new();
    for (worker, member) in members.iter().enumerate().filter(|(_, member)| !member.is_draining) {
        member
            .flows
            .iter()
            .for_each(|(flow, count)| _ = able.entry((flow, *count)).or_default().insert(worker));
    }
    let split = |((flow, count), mut eligible): ((&'a str, u16), BTreeSet<usize>)| {
        let is_growing = eligible.iter().all(|worker| members[*worker].growing.contains(flow));
        if eligible.iter().any(|worker| members[*worker].is_at_target) {
            eligible.retain(|worker| members[*worker].is_at_target);
        }
        (flow, if is_growing { grown_count(members, flow, eligible.len()) } else { count }, eligible)
    };
    able.into_iter().map(split).collect()
}

/// The number never falls while any worker runs a shard, because every change pauses the whole flow.
fn grown_count(members: &[&Member], flow: &str, workers: usize) -> u16 {
    let owned = members.iter().flat_map(|member| member.owned.keys()).filter(|shard| shard.flow == flow);
    let present = owned.filter_map(|shard| shard.share).map(|share| usize::from(share.of)).max().unwrap_or(0);
    let mut count = FIRST_SHARD_COUNT;
    while usize::from(count) < present.max(SHARDS_PER_WORKER * workers) && 2 * count <= MOST_SHARES {
        count *= 2;
    }
    count
}
