//! Makes a failing history as short and as ordinary as it can be.

use super::*;

/// Returns a history that still `fails`, and that no longer does if any one step or unusual setting is taken out.
pub(crate) fn shrink(mut history: History, mut fails: impl FnMut(&History) -> bool) -> History {
    let mut chunk = (history.prelude.len() + history.steps.len()).div_ceil(2).max(1);
    loop {
        let before = history.clone();
        // Steps come first, because each one that goes makes all later runs shorter.
        loop {
            remove_chunks(&mut history, chunk, &mut fails);
            if chunk == 1 {
                break;
            }
            chunk = chunk.div_ceil(2);
        }
        for simplify in SIMPLIFICATIONS {
            let mut simpler = history.clone();
            simplify(&mut simpler);
            // A gateway needs equal names and offsets.
            let is_valid = history.setup.gateways.is_none() || simpler.setup.flows == history.setup.flows;
            if is_valid && simpler != history && fails(&simpler) {
                history = simpler;
            }
        }
        if history == before {
            return history;
        }
    }
}

/// Tries to remove each run of `chunk` steps, from the last to the first.
fn remove_chunks(history: &mut History, chunk: usize, fails: &mut impl FnMut(&History) -> bool) {
    let mut end = history.prelude.len() + history.steps.len();
    while end > 0 {
        let start = end.saturating_sub(chunk);
        let (mut shorter, mut index) = (history.clone(), 0..);
        let mut stays = |_: &Step| index.next().is_some_and(|index| !(start..end).contains(&index));
        shorter.prelude.retain(&mut stays);
        shorter.steps.retain(&mut stays);
        if fails(&shorter) {
            *history = shorter;
        }
        end = start;
    }
}

const SIMPLIFICATIONS: &[fn(&mut History)] = &[
    |history| history.setup.catch_up = CatchUp::AfterEachStep,
    |history| history.setup.catch_up = history.setup.catch_up.max(CatchUp::AfterStart),
    |history| history.setup.flows.truncate(1),
    |history| history.setup.flows.truncate(history.setup.flows.len().max(2) - 1),
    |history| history.setup.worker_sites.clear(),
    |history| {
        (history.setup.daemons, history.setup.are_workers, history.setup.worker_sites) =
            (1, false, Vec::new())
    },
    |history| history.setup.gateways.iter_mut().for_each(|gateways| gateways.instances = 1),
    |history| history.setup.gateways.iter_mut().for_each(|gateways| gateways.west_broker_id = 1),
    |history| history.setup.gateways.iter_mut().for_each(|gateways| gateways.members = 1),
    |history| history.setup.gateways.iter_mut().for_each(|gateways| gateways.idempotent_producers = 1),
    |history| {
        history.setup.gateways.iter_mut().for_each(|gateways| gateways.has_consumer_without_group = false)
    },
    |history| {
        history.setup.gateways.iter_mut().for_each(|gateways| gateways.kind_of_members = Members::Dynamic)
    },
    |history| history.setup.gateways.iter_mut().for_each(|gateways| gateways.has_job = false),
    |history| history.setup.authorizer = Authorizer::None,
    |history| history.setup.has_acl_for_all = false,
    |history| history.setup.has_writer_at_standby = false,
    |history| history.setup.has_prefixed_acl = false,
    |history| history.setup.missing_calls = None,
    |history| history.setup.allows_flush = true,
    |history| history.setup.has_hook = false,
    |history| history.setup.retirement = None,
    |history| history.setup.has_three_brokers = false,
    |history| history.setup.expires_producers_soon = false,
    |history| each_flow(history, |flow| flow.needs_approval = false),
    |history| each_flow(history, |flow| flow.naming = Naming::Default),
    |history| each_flow(history, |flow| flow.offsets = Offsets::Translated),
    |history| each_flow(history, |flow| flow.delivery = Delivery::ExactlyOnce),
    |history| each_flow(history, |flow| flow.has_filter = false),
    |history| each_flow(history, |flow| flow.starts_at_latest = false),
    |history| each_flow(history, |flow| flow.follows_deletions = false),
    |history| each_flow(history, |flow| flow.takes_over = false),
    |history| each_flow(history, |flow| flow.is_standby = false),
    |history| each_write(history, |write| write.count = write.count.min(6)),
    |history| each_write(history, |write| (write.records, write.over_seconds) = (Records::Plain, 0)),
    |history| each_move(history, |one| (one.waits, one.is_drill) = (true, false)),
    |history| each_move(history, |one| one.only = None),
    |history| each_move(history, |one| one.force = false),
];

fn each_flow(history: &mut History, change: fn(&mut Flow)) {
    history.setup.flows.iter_mut().for_each(change);
}

fn each_write(history: &mut History, change: fn(&mut Write)) {
    for step in history.prelude.iter_mut().chain(&mut history.steps) {
        if let Step::Application(Action::Write(write)) = step {
            change(write);
        }
    }
}

fn each_move(history: &mut History, change: fn(&mut Move)) {
    for step in &mut history.steps {
        if let Step::Operator(Command::Move(one)) = step {
            change(one);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_steps_and_settings_that_cause_the_failure_remain() {
        let (first, second) = (Step::Wait { seconds: 1_001 }, Step::Wait { seconds: 1_002 });
        for seed in 0..50 {
            let mut history = History::draw(seed);
            history.prelude.push(first.clone());
            history.steps.insert(3, second.clone());
            history.setup.flows[0].has_filter = true;
            let fails = |history: &History| {
                history.prelude.contains(&first)
                    && history.steps.contains(&second)
                    && history.setup.flows[0].has_filter
            };
            let flow = Flow { has_filter: true, ..Flow::with_defaults(history.setup.flows[0].pair) };
            let History { setup, prelude, steps, .. } = shrink(history, fails);
            assert_eq!((prelude, steps), (vec![first.clone()], vec![second.clone()]));
            assert_eq!(setup.catch_up, CatchUp::AfterEachStep);
            assert_eq!((setup.flows, setup.daemons, setup.authorizer), (vec![flow], 1, Authorizer::None));
        }
    }
}
