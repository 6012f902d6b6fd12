//! What each flow is to run on: the settings of the configuration file, with those in their place that somebody changed
//! while it was running. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use strait_failover::placement::{Placement, Wanted};
use strait_replicator_core::state_record::Setting;
use strait_replicator_core::topic_partition::TopicPartition;
use strait_replicator_core::topic_plan::Pairing;
use strait_replicator_flow::configuration::{Configuration, Flow, Problem};
use strait_replicator_flow::flow::{FlowSettings, Request, RequestKind, Requests};

use super::{told, way_back};

/// Begins the names of the records that hold documents.
pub(super) const DOCUMENT: &str = "document/";
/// Says that a flow was created or deleted.
pub(super) const EXISTENCE: &str = "flow";
/// Says when a restart was asked for.
pub(super) const RESTART: &str = "restart";
/// Begins the names of requests to partitions; topic and partition follow.
const REQUEST: &str = "request/";

/// Settings of a flow by name, as the state topic of its target keeps them.
pub(crate) type Settings = BTreeMap<String, Setting>;
/// The same of all flows to one target.
pub(super) type SettingsOfFlows = BTreeMap<String, Settings>;

/// By pair. `None` stands for a placement that cannot be parsed.
pub(super) type Placements = BTreeMap<String, Option<Placement>>;

/// What the record of a flow's existence says.
#[derive(Clone, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub(super) enum Existence {
    Created { source: String, target: String },
    Deleted,
}

/// What a request to a partition says.
#[derive(Clone, Copy, Debug, Deserialize, Serialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
pub(super) enum Asked {
    Reset {
        offset: i64,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_latest: bool,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_restored: bool,
    },
    Skip {
        first_offset: i64,
        last_offset: i64,
    },
    SkipRefused,
    AcceptLoss,
}

/// A flow as it is to run.
#[derive(Clone, Debug)]
pub struct DesiredFlow {
    pub flow: Flow,
    pub is_of_file: bool,
    /// The file or a change pauses it, whether or not a move holds it too.
    pub(crate) is_paused_by_user: bool,
    /// It is already applied to `flow`.
    pub(super) wanted: Wanted,
    /// The same for the other direction, in which there may be no flow.
    pub(super) opposite: Wanted,
    /// If Strait has derived the flow: its settings without the changes of users.
    pub(super) derived: Option<Flow>,
    pairing: Pairing,
    /// What was changed, by key.
    pub changed: Settings,
    pub(super) requests: Requests,
    pub(super) restarted_at_ms: i64,
    /// What was changed and can't be used with the file as it is now.
    pub(super) problems: Vec<Problem>,
}

/// The name of a request in the state topic.
pub(super) fn request_name(topic: &str, partition: i32) -> String {
    format!("{REQUEST}{topic}/{partition}")
}

/// All flows by id. `changes` has what the targets keep, by the targets' aliases.
pub(super) fn desired(
    configuration: &Configuration,
    changes: &BTreeMap<String, SettingsOfFlows>,
    placements: &Placements,
) -> BTreeMap<String, DesiredFlow> {
    let mut flows = BTreeMap::new();
    for flow in &configuration.flows {
        let settings = changes.get(&flow.target).and_then(|of_target| of_target.get(&flow.id()));
        flows.extend(
            desired_flow(flow, true, settings.unwrap_or(&Settings::new())).map(|found| (flow.id(), found)),
        );
    }
    for (alias, of_target) in changes {
        for (id, settings) in of_target {
            let Some(Existence::Created { source, target }) = existence(settings) else { continue };
            let are_known =
                configuration.clusters.contains_key(&source) && configuration.clusters.contains_key(&target);
            let flow = Flow::new(source, target);
            if are_known && flow.target == *alias && flow.id() == *id && !flows.contains_key(id) {
                flows.extend(desired_flow(&flow, false, settings).map(|found| (id.clone(), found)));
            }
        }
    }
    for placement in placements.values().flatten() {
        let (id, configured) =
            (placement.flow_from(placement.away()), flows.get(&placement.flow_from(placement.home())));
        // Unless its file pauses it, a flow of the file makes the pair a two-way pair.
        let of_file = configuration.flows.iter().find(|flow| flow.id() == id);
        let is_own = placement.has_own_way_back()
            && of_file.is_none_or(|flow| flow.paused)
            && (!is_unchecked(placement)
                || configured
                    .zip(flows.get(&id))
                    .is_none_or(|(flow, back)| way_back::restores_names(&flow.flow, &back.flow)));
        let Some((names, configured)) =
            placement.way_back_names().zip(configured).filter(|_| is_own || !flows.contains_key(&id))
        else {
            continue;
        };
        let none = Settings::new();
        let settings =
            changes.get(placement.home()).and_then(|of_target| of_target.get(&id)).unwrap_or(&none);
        let derived = way_back::of_pair(&configured.flow, of_file, names, settings);
        flows.extend(
            desired_flow(&derived, of_file.is_some(), settings)
                .map(|found| (id, DesiredFlow { derived: Some(derived), ..found })),
        );
    }
    let placed = Vec::from_iter(flows.values().map(|found| {
        let (flow, opposite) = (&found.flow, flows.get(&found.flow.reversed().id()));
        let [wanted, back] = [(&flow.source, Some(found), opposite), (&flow.target, opposite, Some(found))]
            .map(|(source, leaving, arriving)| {
                wanted(placements.get(&flow.pair_id()), source, leaving, arriving)
            });
        let pairing = match opposite {
            Some(_) if wanted.is_derived || back.is_derived => {
                Pairing::TakingTurns { follows_failover: back.has_unsent }
            }
            Some(opposite) if !opposite.is_paused_by_user => Pairing::TwoWay,
            _ => Pairing::OneWay,
        };
        (wanted, back, pairing)
    }));
    for (found, (wanted, opposite, pairing)) in flows.values_mut().zip(placed) {
        obey(&mut found.flow, &wanted);
        (found.wanted, found.opposite, found.pairing) = (wanted, opposite, pairing);
    }
    flows
}

/// What the `placement` of a pair means for the direction from `source`, given the flows that leave it and arrive there.
fn wanted(
    placement: Option<&Option<Placement>>,
    source: &str,
    leaving: Option<&DesiredFlow>,
    arriving: Option<&DesiredFlow>,
) -> Wanted {
    let placement = match placement {
        None => return Wanted::default(),
        Some(None) => return Wanted::unreadable(),
        Some(Some(placement)) => placement,
    };
    let names =
        arriving.and_then(|arriving| Some((arriving.flow.policy().ok()?, arriving.flow.name_of_source())));
    let remote_name = |topic: &String| {
        names.as_ref().map_or_else(|| topic.clone(), |(policy, alias)| policy.remote_topic(alias, topic))
    };
    let is_configured = leaving.is_none_or(|leaving| leaving.derived.is_none());
    // Moves have involved such a flow, so the placement holds it as it does a derived one.
    let wanted = placement.wanted(source, is_configured && !is_unchecked(placement), remote_name);
    Wanted {
        is_held: wanted.is_held && leaving.is_some(),
        is_derived: wanted.is_derived && !is_configured,
        ..wanted
    }
}

/// Whether the placement takes a user's flow for the way back, but no move has started it as that. What 0.4.0 stored while clients were
/// away does not tell such a flow from that of a two-way pair.
fn is_unchecked(placement: &Placement) -> bool {
    placement.has_own_way_back() && placement.way_back_names().is_some_and(BTreeMap::is_empty)
}

/// Makes a flow copy only what the placement of its pair wants.
pub(super) fn obey(flow: &mut Flow, wanted: &Wanted) {
    flow.paused |= wanted.is_held;
    wanted.exclude(&mut flow.topics_exclude);
    flow.paused_topics.extend(blocked_partitions(wanted));
}

/// In the form of `paused_topics`.
pub(super) fn blocked_partitions(wanted: &Wanted) -> BTreeSet<String> {
    wanted.blocked_by.iter().map(|open| format!("{}:{}", open.remote_topic, open.partition)).collect()
}

/// One flow with what was changed of it; none where it was deleted. A daemon may start with a file that rules out an earlier change.
/// That change is then left out and named among the flow's problems.
pub(super) fn desired_flow(baseline: &Flow, is_of_file: bool, settings: &Settings) -> Option<DesiredFlow> {
    let found = merged_flow(baseline, is_of_file, settings)?;
    let Some(conflict) = found.flow.conflict() else { return Some(found) };
    let allowed = format!("a value that agrees with the file ({})", told(&[conflict]));
    let without = |key: &String| {
        let mut others = settings.clone();
        let value = others.remove(key)?.value;
        let mut rest =
            merged_flow(baseline, is_of_file, &others).filter(|rest| rest.flow.conflict().is_none())?;
        rest.problems.push(Problem { key: key.clone(), value, allowed: allowed.clone(), nearest: None });
        Some(rest)
    };
    found.changed.keys().find_map(without).or(Some(found))
}

/// The same with every change that is valid alone.
pub(super) fn merged_flow(baseline: &Flow, is_of_file: bool, settings: &Settings) -> Option<DesiredFlow> {
    if existence(settings) == Some(Existence::Deleted) {
        return None;
    }
    let mut found = DesiredFlow {
        flow: baseline.clone(),
        is_of_file,
        is_paused_by_user: false,
        changed: Settings::new(),
        wanted: Wanted::default(),
        opposite: Wanted::default(),
        derived: None,
        pairing: Pairing::default(),
        requests: Requests::new(),
        restarted_at_ms: 0,
        problems: Vec::new(),
    };
    let others = settings.iter().filter(|(name, _)| *name != Flow::STANDBY);
    for (name, setting) in settings.get_key_value(Flow::STANDBY).into_iter().chain(others) {
        if name.starts_with(DOCUMENT) {
            continue;
        }
        if let Some(place) = name.strip_prefix(REQUEST) {
            found.requests.extend(request(place, name, setting));
            continue;
        }
        match (name.as_str(), serde_json::from_str::<Value>(&setting.value)) {
            (EXISTENCE, _) => {}
            (RESTART, _) => found.restarted_at_ms = setting.at_ms,
            (_, Ok(value)) => match found.flow.with_settings(Map::from_iter([(name.clone(), value)])) {
                Ok(flow) => {
                    found.flow = flow;
                    found.changed.insert(name.clone(), setting.clone());
                }
                Err(problems) => found.problems.extend(problems),
            },
            (_, Err(error)) => found.problems.push(Problem {
                key: name.clone(),
                value: setting.value.clone(),
                allowed: format!("JSON ({error})"),
                nearest: None,
            }),
        }
    }
    Some(DesiredFlow { is_paused_by_user: found.flow.paused, ..found })
}

/// Whether a record overrides a key of the flow, unlike documents, requests and the like.
pub(super) fn is_override(name: &str) -> bool {
    !name.contains('/') && name != EXISTENCE && name != RESTART
}

pub(super) fn existence(settings: &Settings) -> Option<Existence> {
    serde_json::from_str(&settings.get(EXISTENCE)?.value).ok()
}

fn request(place: &str, name: &str, setting: &Setting) -> Option<(TopicPartition, Request)> {
    let (topic, partition) = place.rsplit_once('/')?;
    let partition = TopicPartition { topic: topic.to_owned(), partition: partition.parse().ok()? };
    let kind = match serde_json::from_str(&setting.value).ok()? {
        Asked::Reset { offset, is_latest, is_restored } => {
            RequestKind::Reset { offset, is_latest, is_restored }
        }
        Asked::Skip { first_offset, last_offset } => RequestKind::Skip { first_offset, last_offset },
        Asked::SkipRefused => RequestKind::SkipRefused,
        Asked::AcceptLoss => RequestKind::AcceptLoss,
    };
    Some((partition, Request { setting: name.to_owned(), kind }))
}

impl DesiredFlow {
    /// Whether it runs only while the clients of the opposite flow are away.
    pub(crate) fn is_way_back(&self) -> bool {
        self.derived.is_some() || self.is_paused_by_user
    }

    /// As the flow's tasks get it.
    pub(super) fn settings(&self, is_known: bool) -> FlowSettings {
        FlowSettings {
            requests: Arc::new(self.requests.clone()),
            restarted_at_ms: self.restarted_at_ms,
            copies_generation: self.wanted.generation,
            has_unsent_at_target: self.opposite.may_have_unsent(),
            pairing: self.pairing,
            is_known,
            ..FlowSettings::new(self.flow.clone())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use strait_failover::operation::{Operation, OperationKind, Options};
    use strait_failover::placement::{self, Phase};
    use strait_failover::topic_set::TopicSet;
    use strait_replicator_flow::configuration::Cluster;

    fn setting(value: &str) -> Setting {
        Setting { value: value.to_owned(), ..Setting::default() }
    }

    fn settings(table: &[(&str, &str)]) -> Settings {
        table.iter().map(|(name, value)| ((*name).to_owned(), setting(value))).collect()
    }

    #[test]
    fn a_change_that_the_file_rules_out_is_left_out_and_named() {
        let delivery = Map::from_iter([("delivery".to_owned(), Value::from("at_least_once"))]);
        let of_file = Flow::new("east", "west").with_settings(delivery).expect("a valid value");
        let changed = settings(&[("offsets", r#""same""#), ("paused", "true")]);
        let found = desired_flow(&of_file, true, &changed).expect("a flow");
        assert!(found.flow.paused && found.flow.conflict().is_none());
        assert_eq!(Vec::from_iter(found.problems.iter().map(|problem| problem.key.as_str())), ["offsets"]);
    }

    fn configuration() -> Configuration {
        let cluster = || -> Cluster {
            serde_json::from_value(serde_json::json!({ "bootstrap": "a:1" })).expect("a cluster")
        };
        let mut configuration = Configuration {
            clusters: ["a", "b", "c"].map(|alias| (alias.to_owned(), cluster())).into(),
            flows: vec![Flow::new("a", "b")],
            ..Configuration::default()
        };
        configuration.flows[0].rate_limit_bytes = 5;
        configuration
    }

    fn changed(flow: &str, target: &str, table: &[(&str, &str)]) -> BTreeMap<String, DesiredFlow> {
        let of_target = SettingsOfFlows::from([(flow.to_owned(), settings(table))]);
        desired(&configuration(), &BTreeMap::from([(target.to_owned(), of_target)]), &Placements::new())
    }

    #[test]
    fn a_changed_setting_takes_the_place_of_that_of_the_file() {
        let flows = changed("a--b", "b", &[("paused", "true"), ("topics", r#"["orders"]"#)]);
        let flow = &flows["a--b"];
        assert_eq!((flow.flow.paused, flow.is_paused_by_user, flow.flow.rate_limit_bytes), (true, true, 5));
        assert_eq!(flow.flow.topics, ["orders"]);
        assert_eq!(flow.changed.keys().collect::<Vec<_>>(), ["paused", "topics"]);
    }

    #[test]
    fn a_changed_setting_takes_the_place_of_a_standbys_default() {
        let flow = &changed("a--b", "b", &[("checkpoints", "true"), ("standby", "true")])["a--b"].flow;
        assert!(flow.checkpoints && flow.keeps_offsets("orders"));
    }

    #[test]
    fn flows_are_created_and_deleted() {
        assert!(changed("a--b", "b", &[(EXISTENCE, r#""deleted""#)]).is_empty());
        let created = r#"{"created":{"source":"b","target":"c"}}"#;
        let flows = changed("b--c", "c", &[(EXISTENCE, created), ("rate_limit_bytes", "7")]);
        assert_eq!(flows.keys().collect::<Vec<_>>(), ["a--b", "b--c"]);
        assert_eq!((flows["b--c"].is_of_file, flows["b--c"].flow.rate_limit_bytes), (false, 7));
        // Somebody else's: one of the clusters is not known here.
        let foreign = r#"{"created":{"source":"x","target":"c"}}"#;
        assert_eq!(changed("x--c", "c", &[(EXISTENCE, foreign)]).len(), 1);
    }

    #[test]
    fn what_can_not_be_used_is_told_and_the_rest_counts() {
        let flows = changed(
            "a--b",
            "b",
            &[("rate_limit_bytes", "-1"), ("unknown", "1"), ("paused", "true"), ("source", "1")],
        );
        let flow = &flows["a--b"];
        let wrong: Vec<&str> = flow.problems.iter().map(|problem| problem.key.as_str()).collect();
        assert_eq!(wrong, ["rate_limit_bytes", "source", "unknown"]);
        assert!(flow.flow.paused);
    }

    #[test]
    fn requests_name_their_partition() {
        let name = request_name("a/b", 3);
        let flows = changed("a--b", "b", &[(&name, r#"{"reset":{"offset":17}}"#), (RESTART, "1")]);
        let place = TopicPartition { topic: "a/b".to_owned(), partition: 3 };
        let expected = Request {
            setting: name,
            kind: RequestKind::Reset { offset: 17, is_latest: false, is_restored: false },
        };
        assert_eq!(flows["a--b"].requests.get(&place), Some(&expected));
    }

    #[test]
    fn a_two_way_flow_that_was_taken_for_the_way_back_keeps_its_names_and_its_hold() {
        let failover = Operation::new("a--b", OperationKind::Failover, Options::default(), 1);
        let placement = Placement::new("a", "b").changed(|placement| {
            let request = placement::Request::new(&failover, "a", TopicSet::ALL);
            placement.begin(request.beside(placement::Opposite::Own(BTreeMap::new())));
            for phase in [Phase::Leaving, Phase::Opening, Phase::MovingGroups, Phase::Serving] {
                placement.enter(phase, 1);
            }
        });
        let (back, mut with_table) = (Flow::new("b", "a"), configuration());
        with_table.flows.push(back.clone());
        let created = settings(&[(EXISTENCE, r#"{"created":{"source":"b","target":"a"}}"#)]);
        let by_command = [("a".to_owned(), SettingsOfFlows::from([(back.id(), created)]))].into();
        let placements = Placements::from([(back.pair_id(), Some(placement))]);
        for (configuration, changes) in [(with_table, BTreeMap::new()), (configuration(), by_command)] {
            let found = &desired(&configuration, &changes, &placements)["b--a"];
            assert_eq!((found.flow.rename, &found.flow.topics), (back.rename, &back.topics));
            assert!(found.wanted.is_held && !found.wanted.is_derived);
        }
    }

    #[test]
    fn a_placement_holds_one_flow_and_derives_the_other_from_it() {
        let promote = Operation::new("a--b", OperationKind::Promote, Options::default(), 1);
        let mut configuration = configuration();
        let placement = Placement::new("a", "b").changed(|placement| {
            placement.begin(placement::Request::new(&promote, "a", TopicSet::ALL));
            for phase in [Phase::Leaving, Phase::Opening, Phase::MovingGroups, Phase::Serving] {
                placement.enter(phase, 1);
            }
            placement.derive_way_back(
                way_back::names_to_keep(&configuration.flows[0], &[].into()).expect("names"),
            );
            placement.feed("a");
        });
        let placements = Placements::from([(configuration.flows[0].pair_id(), Some(placement))]);
        (configuration.flows[0].groups, configuration.flows[0].topics) =
            (vec!["billing".to_owned()], vec!["orders".to_owned()]);
        let with_changes = |configuration: &Configuration, table: &[(&str, &str)]| {
            let of_target = |flow: &str| SettingsOfFlows::from([(flow.to_owned(), settings(table))]);
            desired(
                configuration,
                &[("b".to_owned(), of_target("a--b")), ("a".to_owned(), of_target("b--a"))].into(),
                &placements,
            )
        };
        let flows = with_changes(&configuration, &[("paused", "false"), ("rate_limit_bytes", "7")]);
        assert!(
            flows["a--b"].flow.paused && !flows["a--b"].is_paused_by_user,
            "no change of a user ends a hold"
        );
        let back = &flows["b--a"].flow;
        assert_eq!(
            (back.paused, back.rate_limit_bytes, &*back.groups[0], &*back.topics[0]),
            (false, 7, "billing", r"a\.(?:orders)")
        );
        assert!(with_changes(&configuration, &[(EXISTENCE, r#""deleted""#)]).is_empty());

        configuration.flows[0].separator = "_".to_owned();
        assert_eq!(
            with_changes(&configuration, &[])["b--a"].flow.topics,
            back.topics,
            "moved clients keep their names"
        );
    }
}
