//! Whole pages: names stay text in all of them, and they stay small.

use crate::pair::tests::{facts, standing};
use crate::view::{
    Abort, Acl, Check, Cluster, ClusterDifference, Config, Difference, Event, EventKind, Failover, Flow,
    FlowDetails, FlowError, FlowForm, FormKey, Gateway, GatewayInstance, Group, GroupOffset, Input, Loss,
    NotCopied, Overview, Partition, Point, Readiness, Replay, Report, ReportStep, Session, Setting, Standing,
    TopicRate, Verification, Worker,
};
use crate::{Page, Query, Section, clusters, document, flow, form, group, overview, topic, workers};

const NOW_MS: i64 = 1_798_115_465_000;
/// Ends an attribute and a tag of any kind, and begins another.
const HOSTILE: &str = "'\"></code></script><img src=x onerror=alert(1)>";

pub(crate) fn session(may_change: bool) -> Session {
    let (name, instance) = (HOSTILE.to_owned(), HOSTILE.to_owned());
    Session { name, role: "viewer", instance, version: "1", may_call: Box::new(move |_, _| may_change) }
}

fn point(at_ms: i64) -> Point {
    let value = Some(5.0);
    Point {
        at_ms,
        lag_records: value,
        lag_seconds: value,
        records_per_second: value,
        bytes_per_second: value,
    }
}

fn event(kind: EventKind) -> Event {
    Event { at_ms: NOW_MS, flow: HOSTILE.to_owned(), kind }
}

fn hostile_standing() -> Standing {
    let mut facts = facts(HOSTILE, "west");
    facts.outages.insert(HOSTILE.to_owned(), HOSTILE.to_owned());
    facts.flows[0].clients.single_topics.insert(HOSTILE.to_owned());
    let text = || HOSTILE.to_owned();
    let abort = Abort {
        flow: format!("{HOSTILE}--west"),
        kind: "promote",
        to: text(),
        at_ms: NOW_MS,
        reason: text(),
    };
    Standing { bootstrap: [(text(), text())].into(), aborts: vec![abort], ..standing(&facts) }
}

fn hostile_flow() -> Flow<'static> {
    Flow {
        id: HOSTILE,
        source: HOSTILE,
        target: HOSTILE,
        state: HOSTILE,
        errors: vec![FlowError { error: HOSTILE, since_ms: NOW_MS, at_ms: NOW_MS }],
        history: vec![point(NOW_MS)],
        ..Flow::default()
    }
}

fn hostile() -> FlowDetails<'static> {
    let text = || HOSTILE.to_owned();
    let partition = |state| Partition {
        topic: HOSTILE,
        remote_topic: HOSTILE,
        state,
        detail: HOSTILE,
        ..Partition::default()
    };
    let call = EventKind::Call {
        caller: text(),
        method: text(),
        path: text(),
        reason: Some(text()),
        keys: vec![text()],
    };
    let report = Report {
        flow: text(),
        id: text(),
        kind: text(),
        summary: vec![("Reason", text())],
        steps: vec![ReportStep { name: text(), state: "failed", took_ms: None, found: text() }],
        not_covered: vec![text()],
        ..Report::default()
    };
    FlowDetails {
        now_ms: NOW_MS,
        opposite: Some(text()),
        standing: hostile_standing(),
        readiness: Some(Readiness {
            checks: vec![Check {
                name: text(),
                level: "failure",
                found: text(),
                fix: format!("`{HOSTILE}`"),
            }],
            replay: vec![Replay { group: text(), records: None, reason: text() }],
            differences: vec![ClusterDifference {
                name: text(),
                state: "warning",
                found: text(),
                fix: text(),
                is_acceptable: true,
            }],
            ..Readiness::default()
        }),
        failover: Failover {
            current: Some(report.clone()),
            can_abort: true,
            operations: vec![report.clone()],
            drills: vec![report],
        },
        gateway: Some(Ok(Gateway {
            cluster: text(),
            phase: HOSTILE,
            instances: vec![GatewayInstance {
                name: text(),
                address: text(),
                cluster: Some(text()),
                clients: [(text(), 1)].into(),
                ..GatewayInstance::default()
            }],
        })),
        flow: hostile_flow(),
        partitions: vec![partition(HOSTILE), partition("refused")],
        not_copied: vec![NotCopied {
            topic: "other",
            remote_topic: HOSTILE,
            state: "conflict",
            reason: HOSTILE,
        }],
        topic_rates: vec![TopicRate { topic: text(), records_per_second: 1.0 }],
        topic_history: vec![point(NOW_MS)],
        groups: vec![Group {
            id: text(),
            reason: text(),
            offsets: vec![GroupOffset { topic: text(), ..GroupOffset::default() }],
            ..Group::default()
        }],
        groups_read_at_ms: Some(NOW_MS),
        are_groups_old: false,
        is_synced_elsewhere: false,
        configs: vec![Config {
            topic: HOSTILE,
            key: HOSTILE,
            source_value: Some(HOSTILE),
            ..Config::default()
        }],
        configs_compared_at_ms: Some(NOW_MS),
        acls: vec![Acl { topic: HOSTILE, principal: HOSTILE, host: HOSTILE, ..Acl::default() }],
        acl_sync: ("failed", HOSTILE),
        verifications: Some(vec![
            Verification {
                id: text(),
                state: "running",
                author: text(),
                scope: text(),
                problems: vec![text()],
                differing: vec![Difference { topic: text(), ..Difference::default() }],
                ..Verification::default()
            };
            2
        ]),
        groups_error: Some(HOSTILE),
        losses: vec![Loss {
            topic: HOSTILE,
            partition: 0,
            reason: HOSTILE,
            first_offset: 1,
            last_offset: 2,
            is_open: true,
            skipped_by: Some((text(), text())),
            saved_in: Some(text()),
            is_still_there: Some(true),
            at_ms: NOW_MS,
        }],
        events: vec![
            event(call),
            event(EventKind::Operation {
                kind: "failover",
                caller: text(),
                cluster: text(),
                result: "passed",
                reason: String::new(),
            }),
            event(EventKind::Operation {
                kind: "promote",
                caller: text(),
                cluster: text(),
                result: "aborted",
                reason: text(),
            }),
            event(EventKind::State { topic: Some(text()), from: "running", to: "refused", reason: text() }),
        ],
        settings: Some(vec![Setting {
            key: text(),
            value: text(),
            origin: text(),
            at_ms: Some(NOW_MS),
            by: Some(text()),
            reason: Some(text()),
        }]),
    }
}

#[test]
fn names_stay_text_in_every_page() {
    let (details, query) = (
        hostile(),
        Query {
            page: 1,
            find: HOSTILE.to_owned(),
            state: HOSTILE.to_owned(),
            sort: HOSTILE.to_owned(),
            minutes: None,
        },
    );
    let all = Overview {
        now_ms: NOW_MS,
        clusters: vec![Cluster {
            alias: HOSTILE,
            is_reached: Some(false),
            error: Some((HOSTILE, NOW_MS)),
            ..Cluster::default()
        }],
        flows: vec![hostile_flow()],
        standing: hostile_standing(),
        events: details.events.clone(),
    };
    let session = session(true);
    let worker = Worker { name: HOSTILE.to_owned(), shards: vec![HOSTILE.to_owned()], ..Worker::default() };
    let inputs = [Input::Text, Input::Lines, Input::Json, Input::Choice(vec![HOSTILE.to_owned()])];
    let keys =
        inputs.map(|input| FormKey { input, value: HOSTILE.to_owned(), ..FormKey::default() }).to_vec();
    let edited = FlowForm { flow: Some(HOSTILE.to_owned()), tag: Some(HOSTILE.to_owned()), keys };
    let mut pages = vec![
        document(Some(&Page::EditFlow { flow: HOSTILE.to_owned() }), Some((&session, "")), HOSTILE),
        clusters(&all),
        workers(&all, &[worker], &[], &session),
        workers(&all, &[], &[HOSTILE.to_owned()], &session),
        form(&edited, &session),
    ];
    for query in [&query, &Query::default()] {
        pages.push(overview(&all, query, &session));
        pages.extend(Section::ALL.map(|section| flow(&details, section, query, &session)));
        pages.push(topic(&details, HOSTILE, query, &session).expect("the topic"));
        pages.push(group(&details, &details.groups[0], query, &session));
    }
    for page in pages {
        assert!(page.contains("&gt;&lt;img src=x"), "the name is shown: {page}");
        assert!(!page.contains("<img") && !page.contains("</code></script>"), "{page}");
        // No page has a style or script of its own: the policy forbids both.
        assert!(
            !page.contains(" style=") && !page.contains("<style") && !page.contains(" onclick="),
            "{page}"
        );
    }
    assert!(topic(&details, "missing", &query, &session).is_none());
}

#[test]
fn pages_of_many_partitions_are_small_and_begin_with_what_needs_attention() {
    let names: Vec<String> = (0..1_000).map(|index| format!("topic-{index:04}")).collect();
    let partitions = (0..10_000_usize).map(|index| Partition {
        topic: &names[index / 10],
        partition: (index % 10) as i32,
        remote_topic: "remote",
        state: if index == 7_777 { "refused" } else { "running" },
        lag_records: Some(index as i64),
        lag_seconds: Some(0.0),
        ..Partition::default()
    });
    let details = FlowDetails { now_ms: NOW_MS, partitions: partitions.collect(), ..FlowDetails::default() };
    for section in Section::ALL {
        let page = flow(&details, section, &Query::default(), &session(true));
        assert!(page.len() < 60_000, "{section:?}: {} bytes", page.len());
        if matches!(section, Section::Topics | Section::Partitions) {
            let first = page.split("<tbody>").nth(1).expect("a table").split("</tr>").next().expect("a row");
            assert!(first.contains("topic-0777") && first.contains("refused"), "{section:?}: {first}");
        }
    }
}

#[test]
fn a_groups_row_says_why_it_is_not_synced_and_leads_to_its_offsets() {
    let group = Group {
        id: "billing".to_owned(),
        state: "active_at_target",
        reason: "has 2 members there".to_owned(),
        ..Group::default()
    };
    let details = FlowDetails { now_ms: NOW_MS, groups: vec![group], ..FlowDetails::default() };
    let page = flow(&details, Section::Groups, &Query::default(), &session(true));
    let row = page.split("<tbody>").nth(1).expect("a table");
    for part in
        ["/groups/billing\">billing</a>", "active at target</span><p class=\"note\">has 2 members there</p>"]
    {
        assert!(row.contains(part), "{part}: {row}");
    }
}

#[test]
fn a_viewer_gets_no_buttons() {
    let details = hostile();
    for section in Section::ALL {
        let page = |may_change| flow(&details, section, &Query::default(), &session(may_change));
        assert!(page(true).contains("<dialog") && !page(false).contains("<dialog"), "{section:?}");
    }
    assert!(!form(&FlowForm::default(), &session(false)).contains("<form"));
}

#[test]
fn the_summary_counts_stopped_partitions_and_tells_an_error_once() {
    let summary = |state, stopped_partitions, states: [&'static str; 3]| {
        let errors = vec![FlowError { error: "orders-0: the cause", since_ms: NOW_MS, at_ms: NOW_MS }];
        let partition = |state| {
            let detail = if state == "running" { "" } else { "the cause" };
            Partition { topic: "orders", state, detail, ..Partition::default() }
        };
        let shown = Flow { state, partition_count: 3, stopped_partitions, errors, ..Flow::default() };
        let details =
            FlowDetails { flow: shown, partitions: states.map(partition).to_vec(), ..FlowDetails::default() };
        flow(&details, Section::Summary, &Query::default(), &session(true))
    };
    let one = summary("refused", 1, ["refused", "running", "running"]);
    let all = summary("unreachable", 0, ["unreachable"; 3]);
    assert!(one.contains("1 partition stopped") && !all.contains("partition stopped"), "{one}");
    assert_eq!([one, all].map(|page| page.matches("the cause").count()), [1, 1]);
}

#[test]
fn only_a_flow_that_a_person_has_paused_can_be_resumed() {
    for state in ["paused", "held", "failed_over", "inactive"] {
        let details = FlowDetails { flow: Flow { state, ..Flow::default() }, ..FlowDetails::default() };
        let page = flow(&details, Section::Summary, &Query::default(), &session(true));
        assert_eq!(page.contains("Resume"), state == "paused", "{state}");
    }
}

#[test]
fn the_summary_shows_only_what_is_known_of_a_gateway() {
    let summary = |gateway| {
        let shown = Flow { source: "east", target: "west", ..Flow::default() };
        let details = FlowDetails { flow: shown, gateway, ..FlowDetails::default() };
        let page = flow(&details, Section::Summary, &Query::default(), &session(true));
        page.split_once("<section id=\"gateway\"")
            .and_then(|(_, rest)| Some(rest.split_once("</section>")?.0.to_owned()))
    };
    let with = |is_silent, reaches: &[&str]| {
        let instance = GatewayInstance {
            is_silent,
            cluster: Some("east".to_owned()),
            reaches: reaches.iter().map(|alias| (*alias).to_owned()).collect(),
            connections: 5,
            clients: [("billing".to_owned(), 3)].into(),
            ..GatewayInstance::default()
        };
        summary(Some(Ok(Gateway { instances: vec![instance], ..Gateway::default() }))).expect("the section")
    };
    let (up, silent, cut_off) =
        (with(false, &["east", "west"]), with(true, &["east", "west"]), with(false, &["east"]));
    assert!(
        ["state good", "<code>billing</code>: 3", "2 other connections"].iter().all(|part| up.contains(part)),
        "{up}"
    );
    assert!(silent.matches(">unknown<").count() == 3 && !silent.contains("state good"), "{silent}");
    assert!(cut_off.contains("It cannot reach west.") && !cut_off.contains("state good"), "{cut_off}");
    assert!(summary(Some(Err("damaged".to_owned()))).is_some_and(|text| text.contains("unknown: damaged")));
    assert_eq!(summary(None), None);
}
