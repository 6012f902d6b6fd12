//! Connectors of MirrorMaker 2 on Kafka Connect, in the forms that its REST takes and gives.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::providers::Providers;

use super::client::BOOTSTRAP;
use super::plan::{FlowSettings, Plan, is_repeated, judge, judge_client, judge_connector, judge_unknown};
use super::report::{MISSING, Report};
use super::settings::{Reader, Setting, Settings, take_over};
use super::{names, replicator};

const PACKAGE: &str = "org.apache.kafka.connect.mirror.";
const SOURCE: &str = "MirrorSourceConnector";
const DEFAULT_TARGET: &str = "target";
const CHECKPOINT: &str = "MirrorCheckpointConnector";
const HEARTBEAT: &str = "MirrorHeartbeatConnector";
/// Connectors beside the one that copies, and the key that says whether they do anything.
const BESIDE: [(&str, &str); 2] =
    [(CHECKPOINT, "emit.checkpoints.enabled"), (HEARTBEAT, "emit.heartbeats.enabled")];

/// The plan of all connectors in the files: each value is one, a list of them, or what `GET /connectors?expand=info`
/// answers.
pub(super) fn plan(roots: &[Value], report: &mut Report) -> Plan {
    let mut plan = Plan { providers: Providers::usual(), ..Plan::default() };
    let mut beside = Vec::new();
    let mut others = Vec::new();
    for found in roots.iter().flat_map(|root| configs(root, None, None)) {
        connector(&found, &mut plan, &mut beside, &mut others, report);
    }
    join(&mut plan, beside, report);
    replicator::note_missing_registries(&plan, report);
    for (name, class) in &others {
        match plan.flows.is_empty() {
            true => report.refuse("connector.class", class, format!("expected {PACKAGE}{SOURCE}")),
            false => report.note(name, "it is not a MirrorMaker 2 connector and stays in Connect"),
        }
    }
    if plan.flows.is_empty() && report.refusals.is_empty() {
        report.refuse("connector.class", MISSING, format!("no enabled {PACKAGE}{SOURCE} is in the file"));
    }
    plan
}

/// A connector beside the one that copies.
struct Beside {
    class: &'static str,
    source: String,
    target: String,
    settings: Settings,
}

/// Takes the connector of a class between two aliases out of `beside`. Of several, as all may have an empty alias, the
/// one for the same source counts.
fn taken(beside: &mut Vec<Beside>, class: &str, ends: (&str, &str), of: &Settings) -> Option<Settings> {
    const SOURCE: &str = "source.cluster.bootstrap.servers";
    let fits = |one: &Beside| one.class == class && (one.source.as_str(), one.target.as_str()) == ends;
    let address = |settings: &Settings| settings.get(SOURCE).map(|setting| setting.value.clone());
    let is_near = |one: &Beside| fits(one) && address(&one.settings) == address(of);
    let index = beside.iter().position(is_near).or_else(|| beside.iter().position(fits))?;
    Some(beside.remove(index).settings)
}

/// Gives each flow what the connectors beside it were told; what has none is switched off.
fn join(plan: &mut Plan, mut beside: Vec<Beside>, report: &mut Report) {
    for flow in plan.flows.iter_mut().filter(|flow| !flow.is_replicator()) {
        let (source, target) = aliases(&flow.connector);
        for (class, switch) in BESIDE {
            match taken(&mut beside, class, (&source, &target), &flow.connector) {
                Some(settings) => take_over(&mut flow.connector, settings, report),
                None => _ = flow.connector.insert(switch.to_owned(), off(class)),
            }
        }
    }
    for flow in &mut plan.flows {
        // It writes to the source, so that MirrorMaker 2's tools see the flow from there.
        let (source, target) = aliases(&flow.connector);
        flow.way_back = taken(&mut beside, HEARTBEAT, (&target, &source), &flow.connector);
    }
    for one in &beside {
        report.note(one.class, format!("{}->{} has no {SOURCE}", one.source, one.target));
    }
}

/// What a connector calls its clusters.
fn aliases(connector: &Settings) -> (String, String) {
    let alias = |side: &str| {
        let setting = connector.get(&format!("{side}.cluster.alias"));
        setting.map_or(DEFAULT_TARGET, |setting| setting.value.trim()).to_owned()
    };
    (alias("source"), alias("target"))
}

fn off(key: &str) -> Setting {
    Setting { key: key.to_owned(), value: "false".to_owned() }
}

/// A connector's settings.
struct Found<'a> {
    config: &'a Map<String, Value>,
    /// The key that says that it is held.
    held: Option<&'static str>,
    name: Option<&'a str>,
}

/// Those of all connectors of a file.
fn configs<'a>(root: &'a Value, held: Option<&'static str>, name: Option<&'a str>) -> Vec<Found<'a>> {
    let name = root["name"].as_str().or(name);
    let below = |value: &'a Value| configs(value, held, name);
    match root {
        Value::Array(items) => items.iter().flat_map(below).collect(),
        Value::Object(table) if table.contains_key("connector.class") => {
            vec![Found { config: table, held, name }]
        }
        Value::Object(table) => match (table.get("config"), table.get("info")) {
            (Some(config), _) => configs(config, held.or_else(|| held_by(root)), name),
            (None, Some(info)) => configs(info, held_by(root), name),
            (None, None) => table.values().filter(|value| value.is_object()).flat_map(below).collect(),
        },
        _ => Vec::new(),
    }
}

/// The state that a connector is created in, or was in when Connect was asked (KIP-980).
fn held_by(connector: &Value) -> Option<&'static str> {
    let states = [
        ("initial_state", &connector["initial_state"]),
        ("status.connector.state", &connector["status"]["connector"]["state"]),
    ];
    let held = |state: &Value| matches!(state.as_str(), Some("PAUSED" | "STOPPED"));
    states.into_iter().find_map(|(key, state)| held(state).then_some(key))
}

fn connector(
    found: &Found<'_>,
    plan: &mut Plan,
    beside: &mut Vec<Beside>,
    others: &mut Vec<(String, String)>,
    report: &mut Report,
) {
    let settings = given(found.config, "", report);
    let mut reader = Reader { settings: &settings, providers: &plan.providers, report };
    let full_class = reader.text("connector.class").unwrap_or_default();
    let class = full_class.strip_prefix(PACKAGE).unwrap_or(&full_class);
    if let Some((class, _)) = BESIDE.iter().find(|(known, _)| *known == class) {
        let source = reader.text("source.cluster.alias").unwrap_or_default();
        let target = reader.text("target.cluster.alias").unwrap_or_else(|| DEFAULT_TARGET.to_owned());
        for setting in settings.values() {
            judge_key(setting, &settings, report);
        }
        return beside.push(Beside { class, source, target, settings });
    }
    if class == replicator::CLASS {
        let connector = replicator::as_mirror_maker(&mut reader, found.name);
        let source = add_by_address("source", None, &connector, plan, report);
        let target = add_by_address("target", Some(&source), &connector, plan, report);
        replicator::add_registry(&settings, plan.clusters.entry(target.clone()).or_default(), report);
        let paused = found.held.map(str::to_owned);
        let flow = FlowSettings {
            source,
            target,
            connector,
            paused,
            positions: None,
            connector_name: None,
            way_back: None,
        };
        return plan.flows.push(flow);
    }
    if class != SOURCE {
        let name = found.name.unwrap_or(&full_class).to_owned();
        return others.push((name, full_class));
    }
    let enabled = reader.boolean("enabled").unwrap_or(true);
    let alias = reader.text("source.cluster.alias");
    if alias.is_none() {
        reader.refuse("source.cluster.alias", "an alias must be given");
    }
    let source = alias.unwrap_or_default();
    let target = reader.text("target.cluster.alias").unwrap_or_else(|| DEFAULT_TARGET.to_owned());
    if !enabled {
        return report.note(&format!("{source}->{target}"), "the connector is not enabled");
    }
    let source = add_cluster("source", &source, None, &settings, plan);
    let target = add_cluster("target", &target, Some(&source), &settings, plan);
    for setting in settings.values() {
        judge_key(setting, &settings, report);
    }
    let paused = found.held.map(str::to_owned);
    plan.flows.push(FlowSettings {
        source,
        target,
        connector: settings,
        paused,
        positions: None,
        connector_name: found.name.map(str::to_owned),
        way_back: None,
    });
}

/// The settings of a table of JSON or YAML, each by its name with `prefix` before it in messages. Numbers and booleans
/// need no quotes; a key without a value is one that is not given.
pub(super) fn given(table: &Map<String, Value>, prefix: &str, report: &mut Report) -> Settings {
    let settings = table.iter().filter_map(|(name, value)| {
        let setting = setting(&format!("{prefix}{name}"), value, report)?;
        Some((name.clone(), setting))
    });
    settings.collect()
}

/// The same of one value.
pub(super) fn setting(key: &str, value: &Value, report: &mut Report) -> Option<Setting> {
    let value = match value {
        Value::Null => {
            report.note(key, "it has no value, so its default applies");
            return None;
        }
        Value::Array(_) | Value::Object(_) => {
            report.refuse(key, &value.to_string(), "expected a string, a number, true or false");
            return None;
        }
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    Some(Setting { key: key.to_owned(), value })
}

/// Adds the cluster of one side and gives the name that it has here: its alias, unless that is empty or another's.
fn add_cluster(
    side: &str,
    alias: &str,
    other_side: Option<&str>,
    settings: &Settings,
    plan: &mut Plan,
) -> String {
    let own = of_cluster(side, settings);
    // A connector for the opposite direction has the same clusters, each on the other side.
    let mut others =
        plan.clusters.iter().filter(|(name, _)| alias.is_empty() && other_side != Some(name.as_str()));
    if let Some((name, _)) = others.find(|(_, known)| !differs(known, &own)) {
        return name.clone();
    }
    let name = if alias.is_empty() { side } else { alias };
    let numbered = (2..).map(|number| format!("{name}-{number}"));
    let is_free = |name: &String| {
        other_side != Some(name.as_str()) && plan.clusters.get(name).is_none_or(|known| !differs(known, &own))
    };
    let name = std::iter::once(name.to_owned()).chain(numbered).find(is_free).unwrap_or_default();
    plan.clusters.entry(name.clone()).or_insert(own);
    name
}

/// Replicator has no aliases, so a common broker shows that two connectors mean the same cluster, even with different logins.
fn add_by_address(
    side: &str,
    other_side: Option<&str>,
    settings: &Settings,
    plan: &mut Plan,
    report: &mut Report,
) -> String {
    let brokers = |cluster: &Settings| {
        let listed = cluster.get(BOOTSTRAP).into_iter().flat_map(|setting| setting.value.split(','));
        BTreeSet::from_iter(
            listed
                .filter_map(|address| Some(address.rsplit("://").next()?.trim().to_lowercase()))
                .filter(|address| !address.is_empty()),
        )
    };
    let own = of_cluster(side, settings);
    let mut others = plan.clusters.iter().filter(|(name, _)| other_side != Some(name.as_str()));
    let Some((alias, known)) = others.find(|(_, known)| !brokers(known).is_disjoint(&brokers(&own))) else {
        return add_cluster(side, "", other_side, settings, plan);
    };
    for (name, setting) in own.iter().filter(|(name, _)| *name != BOOTSTRAP) {
        if known.get(name).is_none_or(|first| first.value != setting.value) {
            let reason = format!(
                "an earlier connector has other settings for the cluster `{alias}`, and all flows use those"
            );
            report.note(&setting.key, reason);
        }
    }
    alias.clone()
}

/// What all clients of the cluster of one side share.
fn of_cluster(side: &str, settings: &Settings) -> Settings {
    let prefix = format!("{side}.cluster.");
    let below = settings.iter().filter_map(|(key, setting)| Some((key.strip_prefix(&prefix)?, setting)));
    let common = below.filter(|(name, _)| names::is_common(name));
    common.map(|(name, setting)| (name.to_owned(), setting.clone())).collect()
}

fn differs(one: &Settings, other: &Settings) -> bool {
    let values = |settings: &Settings| -> Vec<(String, String)> {
        settings.iter().map(|(name, setting)| (name.clone(), setting.value.clone())).collect()
    };
    values(one) != values(other)
}

/// Whether a key such as `producer.override.bootstrap.servers` says what the cluster of that side is told: Connect
/// clusters beside the source need it.
fn repeats_cluster(setting: &Setting, settings: &Settings) -> bool {
    let clients = [
        ("target", ["producer.override.", "producer.", "target.producer."]),
        ("target", ["admin.override.", "admin.", "target.admin."]),
        ("source", ["consumer.override.", "consumer.", "source.consumer."]),
    ];
    clients.iter().any(|(side, prefixes)| {
        let name = prefixes.iter().find_map(|prefix| setting.key.strip_prefix(prefix));
        name.is_some_and(|name| is_repeated(name, setting, &of_cluster(side, settings)))
    })
}

fn judge_key(setting: &Setting, settings: &Settings, report: &mut Report) {
    let key = setting.key.as_str();
    if repeats_cluster(setting, settings) {
        return;
    }
    let cluster_key = key.strip_prefix("source.cluster.").or_else(|| key.strip_prefix("target.cluster."));
    match cluster_key {
        None if names::is_common(key) => {
            report.note(key, "it takes effect only as source.cluster.KEY or target.cluster.KEY")
        }
        None | Some("alias") => judge_connector(key, setting, report),
        Some(name) => match names::client(name) {
            Some(effect) => judge(effect, setting, report),
            None => match name.split_once('.') {
                Some((role @ ("consumer" | "producer" | "admin"), rest)) => {
                    judge_client(role, rest, false, setting, report);
                }
                _ => match names::admin(name) {
                    Some(effect) => judge(effect, setting, report),
                    None => judge_unknown(setting, name, report),
                },
            },
        },
    }
}
