//! The questions of `strait init`. Each answer is checked at once, by the rules of the configuration file.

use std::path::Path;

use serde_json::{Value, json};
use strait_replicator::config::Gateway;

use super::prompt::{ask, ask_one_of, ask_yes};
use crate::{Failure, load, output};

const MECHANISMS: [&str; 4] = ["none", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
/// Stands for the address of a cluster while another answer is checked. Nothing connects to it.
const PLACEHOLDER: &str = "kafka.invalid:9092";

/// The alias and the table of a cluster. `taken` is the alias of the other one.
pub(super) fn cluster(side: &str, taken: Option<&str>) -> Result<(String, Value), Failure> {
    let default = if taken.is_some_and(|alias| alias != "west") { "west" } else { "east" };
    let alias = ask(&format!("Alias of the {side} cluster"), Some(default), |alias| {
        if taken == Some(alias) {
            return Err(format!("another alias, because {alias} is the source"));
        }
        validate(alias, &json!({ "bootstrap": [PLACEHOLDER] }), ".*").map(|()| alias.to_owned())
    })?;
    let valid = |cluster: Value| validate(&alias, &cluster, ".*").map(|()| cluster);
    let question = format!("Bootstrap servers of {alias}, as HOST:PORT separated by commas");
    let mut cluster = ask(&question, None, |answer| valid(json!({ "bootstrap": addresses(answer) })))?;
    if ask_yes(&format!("Does {alias} use TLS"))? {
        let question = "PEM file of the authority that signed the brokers' certificates";
        cluster = ask(question, Some("system"), |file| {
            let mut cluster = cluster.clone();
            cluster["tls"] = if file == "system" { json!({}) } else { json!({ "ca_file": file }) };
            if file == "system" { Ok(cluster) } else { valid(cluster) }
        })?;
    }
    let mechanism = ask_one_of("SASL mechanism", &MECHANISMS)?;
    if mechanism != "none" {
        let username = ask("User name", Some("strait"), |name| Ok(name.to_owned()))?;
        let default = format!("env:{}_PASSWORD", alias.to_uppercase().replace(['-', '.'], "_"));
        let question =
            "Where Strait finds the password, as env:VARIABLE or file:PATH (do not type the password)";
        let (key, value) = ask(question, Some(&default), password_source)?;
        cluster["sasl"] = json!({ "mechanism": mechanism, "username": username, key: value });
    }
    Ok((alias, cluster))
}

/// An answer that names nothing may be the password itself, so it is neither written nor repeated.
fn password_source(answer: &str) -> Result<(&'static str, String), String> {
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let variable = |name: &str| Ok(("password", format!("${{env:{name}}}")));
    match answer.split_once(':') {
        Some(("env", name)) if is_name(name) => variable(name),
        Some(("file", path)) if !path.is_empty() => Ok(("password_file", path.to_owned())),
        _ if is_name(answer) && std::env::var_os(answer).is_some() => variable(answer),
        _ if Path::new(answer).is_file() => Ok(("password_file", answer.to_owned())),
        _ => Err("env:VARIABLE or file:PATH. Your answer was not saved, because it could be the password"
            .to_owned()),
    }
}

pub(super) fn topics() -> Result<Vec<String>, Failure> {
    let question =
        "Topics to copy, as names or regular expressions such as orders.*, separated by commas or spaces";
    ask(question, Some(".*"), |answer| {
        let patterns = entries(answer);
        if patterns.is_empty() {
            return Err("at least one topic".to_owned());
        }
        patterns.into_iter().map(topic_pattern).collect()
    })
}

fn topic_pattern(pattern: &str) -> Result<String, String> {
    // As a regular expression, `order*` is valid, but does not match `orders`.
    let is_wildcard = |(at, _): (usize, &str)| !pattern[..at].ends_with('.');
    if !pattern.contains(['\\', '[', '(']) && pattern.match_indices('*').any(is_wildcard) {
        let meant = pattern.replace(".*", "*").replace('*', ".*");
        return Err(format!("a regular expression and not a shell pattern: write `{meant}` for `{pattern}`"));
    }
    validate("east", &json!({ "bootstrap": [PLACEHOLDER] }), pattern).map(|()| pattern.to_owned())
}

pub(super) fn is_standby() -> Result<bool, Failure> {
    output::tell_lines(
        "A standby has the same topic names and offsets, so that applications can move there in a disaster or a migration.\n\
         A mirror adds copies to a cluster that has topics of its own, as MirrorMaker 2 does.",
    );
    Ok(ask_one_of("What is the copy for", &["standby", "mirror"])? == "standby")
}

pub(super) fn keeps_names(source: &str) -> Result<bool, Failure> {
    ask_yes(&format!("Keep the topics' names, instead of calling the copy of orders {source}.orders"))
}

pub(super) fn gateway() -> Result<String, Failure> {
    let question = "Address at which the gateway listens for clients, as HOST:PORT";
    ask(question, Some(&Gateway::default().listen), gateway_address)
}

/// An error says what is expected instead.
pub(super) fn gateway_address(address: &str) -> Result<String, String> {
    let mut tables = smallest("east", &json!({ "bootstrap": [PLACEHOLDER] }), ".*");
    tables["gateway"] = json!({ "listen": address });
    let expected =
        "a host at which clients can reach the gateway, with a port that leaves 16 more for the brokers";
    first_problem(&tables).map(|()| address.to_owned()).map_err(|_| expected.to_owned())
}

pub(super) fn addresses(text: &str) -> Vec<&str> {
    text.split([',', ' ']).filter(|address| !address.is_empty()).collect()
}

/// Splits a list at spaces and commas, but not at the comma of `a{1,2}`.
fn entries(text: &str) -> Vec<&str> {
    let mut is_in_braces = false;
    let separates = |letter: char| {
        is_in_braces = letter == '{' || is_in_braces && letter != '}';
        letter.is_whitespace() || letter == ',' && !is_in_braces
    };
    text.split(separates).filter(|entry| !entry.is_empty()).collect()
}

/// Validates the smallest configuration that has this source cluster and this pattern.
fn validate(alias: &str, cluster: &Value, pattern: &str) -> Result<(), String> {
    first_problem(&smallest(alias, cluster, pattern))
}

fn smallest(alias: &str, cluster: &Value, pattern: &str) -> Value {
    let other = if alias == "west" { "east" } else { "west" };
    json!({
        "clusters": { alias: cluster, other: { "bootstrap": ["other.invalid:9092"] } },
        "flows": [{ "source": alias, "target": other, "topics": [pattern] }],
    })
}

fn first_problem(tables: &Value) -> Result<(), String> {
    let problems = load::problems(tables).map_err(|failure| failure.message())?;
    problems.into_iter().next().map_or(Ok(()), |problem| Err(problem.allowed))
}
