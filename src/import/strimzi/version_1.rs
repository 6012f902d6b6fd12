//! Strimzi's `KafkaMirrorMaker` resource, which runs MirrorMaker 1.

use serde_json::{Value, json};

use super::super::client::BOOTSTRAP;
use super::super::mirror_maker_1::Clients;
use super::super::plan::Plan;
use super::super::report::{MISSING, Report};
use super::super::settings::{Setting, Settings};
use super::{KUBERNETES, cluster, given, setting, table, text};
use crate::providers::Providers;

/// Each client with the alias of its cluster.
const CLIENTS: [(&str, &str); 2] = [("consumer", "source"), ("producer", "target")];
/// Keys of `spec` that hold the clients and select the topics. `whitelist` is the former name of `include`.
const READ: [&str; 4] = ["consumer", "producer", "include", "whitelist"];

/// The plan of a resource.
pub(in crate::import) fn plan(root: &Value, report: &mut Report) -> Plan {
    let spec = &root["spec"];
    for name in table(spec).keys().filter(|name| !READ.contains(&name.as_str())) {
        report.note(&format!("spec.{name}"), KUBERNETES);
    }
    let include =
        if spec["include"].is_null() && !spec["whitelist"].is_null() { "whitelist" } else { "include" };
    let required = ["consumer.bootstrapServers", "producer.bootstrapServers", "consumer.groupId", include]
        .map(|path| required(spec, path, report));
    let [Some(source), Some(target), Some(group), Some(include)] = required else { return Plan::default() };
    let [mut consumer, mut producer] = CLIENTS.map(|(role, _)| config(&spec[role], role, report));
    consumer.extend([(BOOTSTRAP.to_owned(), source), ("group.id".to_owned(), group)]);
    producer.insert(BOOTSTRAP.to_owned(), target);
    let mut plan =
        Clients { consumer, producer, include, mappings: None, providers: Providers::usual() }.plan(report);
    for (role, alias) in CLIENTS {
        let mut access = table(&spec[role]);
        access.retain(|name, _| !["config", "groupId"].contains(&name.as_str()));
        access.insert("alias".to_owned(), json!(alias));
        let configured = plan.clusters.remove(alias).unwrap_or_default();
        cluster::add(&mut plan, &Value::Object(access), &format!("spec.{role}"), report);
        plan.clusters.entry(alias.to_owned()).or_default().extend(configured);
    }
    plan
}

fn required(spec: &Value, path: &str, report: &mut Report) -> Option<Setting> {
    let (key, value) = (format!("spec.{path}"), path.split('.').fold(spec, |value, name| &value[name]));
    if value.is_null() || text(value).is_some_and(|text| text.trim().is_empty()) {
        report.refuse(&key, MISSING, "it must be given");
        return None;
    }
    setting(&key, value, report)
}

fn config(client: &Value, role: &str, report: &mut Report) -> Settings {
    given(&table(&client["config"]), &format!("spec.{role}.config."), report)
}
