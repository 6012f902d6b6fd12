//! The first page in each state of a move, from the facts that the model judges.

use strait_health::facts::{Facts, FlowFacts, TopicFacts};
use strait_health::{Health, RunningOperation};

use crate::tests::session;
use crate::view::{Cluster, Overview, Progress, Standing};
use crate::{Query, overview};

/// A flow that has copied everything.
fn flow(source: &str, target: &str) -> FlowFacts {
    let (mut flow, mut topic) = (FlowFacts::default(), TopicFacts::default());
    (topic.remote_topic, topic.uncopied_records, topic.rpo_seconds) = ("orders".into(), Some(0), Some(0.0));
    (flow.id, flow.source, flow.target) = (format!("{source}--{target}"), source.into(), target.into());
    (flow.state, flow.failed_checks, flow.rpo_target_seconds) = ("running".into(), Some(Vec::new()), 60.0);
    (flow.clients.producers_at, flow.clients.consumers_at) = (Some(source.into()), source.into());
    flow.topics.insert("orders".into(), topic);
    flow
}

pub(crate) fn facts(source: &str, target: &str) -> Facts {
    let mut facts = Facts::default();
    facts.flows.push(flow(source, target));
    facts
}

pub(crate) fn standing(facts: &Facts) -> Standing {
    let progress = Progress { step: Some("sync_groups"), steps_done: 4, steps: 9, ..Progress::default() };
    Standing {
        health: Health::of(facts),
        progress: [("east--west".to_owned(), progress)].into(),
        ..Standing::default()
    }
}

#[track_caller]
fn assert_shows(facts: &Facts, rows: usize, parts: &[&str]) {
    let clusters = ["east", "west", "a-cluster-with-a-long-name"]
        .map(|alias| Cluster { alias, ..Cluster::default() })
        .to_vec();
    let all = Overview { standing: standing(facts), clusters, ..Overview::default() };
    let page = overview(&all, &Query::default(), &session(true));
    assert_eq!(page.matches("<article").count(), rows, "{page}");
    for part in parts {
        assert!(page.contains(part), "{part}: {page}");
    }
}

#[test]
fn a_finished_move_is_one_quiet_row_unless_nothing_copies_back() {
    let (mut facts, mut back) = (facts("east", "west"), flow("west", "east"));
    (facts.flows[0].state, facts.flows[0].clients, back.is_way_back) =
        ("paused".into(), back.clients.clone(), true);
    facts.flows.push(back);
    assert_shows(
        &facts,
        1,
        &["The pair is protected", ">Move to east<", "/console/flows/west--east\"", "<dd>nothing<"],
    );
    (facts.flows[0].clients.lacks_copy, facts.flows[1].state) = (true, "paused".into());
    assert_shows(
        &facts,
        1,
        &["The pair needs attention", "no copy<", ">Copy back<", " --to west<", "an unknown number"],
    );
    facts.flows[0].clients.split_brain_at_ms = Some(facts.now_ms);
    assert_shows(&facts, 1, &["Split brain"]);
}

#[test]
fn a_running_move_shows_its_progress_and_offers_an_unplanned_one() {
    let (mut facts, mut promote) = (facts("east", "west"), RunningOperation::default());
    (promote.flow, promote.kind) = ("east--west".into(), "promote".into());
    (promote.state, promote.to) = ("running".into(), "west".into());
    facts.flows[0].operation = Some(promote);
    assert_shows(
        &facts,
        1,
        &[r#"<progress value="4" max="9""#, "Now: sync groups.", ">Unplanned move to west<"],
    );
    facts.outages.insert("east".into(), "no answer".into());
    let loss = Health::of(&facts).topic_sets[0].loss.describe();
    assert_shows(&facts, 1, &["open-next-east--west", ">Unplanned move to west<", " --accept-loss<", &loss]);
}

#[test]
fn both_directions_share_a_row_and_an_unchecked_pair_is_not_called_protected() {
    let mut facts = facts("east", "west");
    facts.flows.extend([flow("west", "east"), flow("east", "a-cluster-with-a-long-name")]);
    facts.flows[2].failed_checks = None;
    assert_shows(
        &facts,
        2,
        &[
            "1 of 2 pairs is protected",
            ">Move to east<",
            ">Move to west<",
            "edge good",
            ">a-cluster-w\u{2026}<",
        ],
    );
}
