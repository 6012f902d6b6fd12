//! From a file and the environment to a checked configuration. Errors have the key, its value and what is allowed.

use std::fmt::Write as _;
use std::path::Path;

use config::{FileFormat, Format};
use serde_json::Value;
use strait_client::{ClientConfig, decode_text};
use strait_replicator::config::{Cluster, Configuration, Problem, USABLE};

use crate::environment::{self, Origins};
use crate::keys::{self, Kind, former};
use crate::{Failure, input_file, output, references, secret_references, yaml};

/// Reads, merges and checks; nothing has started when it fails.
pub(crate) fn configuration(path: &Path) -> Result<Configuration, Failure> {
    checked(path, tables(path)?, |key| key.to_owned())
}

/// The tables of a configuration file as they are written, with unresolved references.
pub(crate) fn tables(path: &Path) -> Result<Value, Failure> {
    let text = text(path)?;
    let tables = match ending(path).as_str() {
        "toml" => parse_toml(&text),
        "yaml" | "yml" => yaml::tables(&text),
        other => Err(format!("unknown file extension `{other}`, expected toml, yaml or yml")),
    };
    tables.map_err(|reason| wrong(path, &reason))
}

/// Checks a TOML text that a REST client sent in place of the daemon's file, which has the tables `own`.
pub(crate) fn sent_configuration(text: &str, own: &Value) -> Result<Configuration, Failure> {
    let path = Path::new("the submitted file");
    let value = parse_toml(text).map_err(|reason| wrong(path, &reason))?;
    let problems = secret_references::unknown_to_daemon(&value, own);
    if !problems.is_empty() {
        return Err(Failure::WrongInput(message(path, &problems, &Origins::new(), str::to_owned)));
    }
    checked(path, value, |key| key.to_owned())
}

/// Checks what is written to a file: without the environment, and without files and variables that can be on another
/// machine.
pub(crate) fn check_written(
    path: &Path,
    value: &Value,
    name_of: impl Fn(&str) -> String,
) -> Result<(), Failure> {
    let (mut value, mut problems) = (value.clone(), Vec::new());
    let written = former::rename(&mut value, &mut problems);
    let (configuration, mut problems) = check(path, &value, problems)?;
    problems.retain(|problem| !problem.allowed.starts_with(USABLE));
    if problems.is_empty() {
        warn(path, &configuration);
        return Ok(());
    }
    let name_of = |key: &str| name_of(&written.name_of(key));
    Err(Failure::WrongInput(message(path, &problems, &Origins::new(), name_of)))
}

/// What is wrong with tables, without the environment.
pub(crate) fn problems(value: &Value) -> Result<Vec<Problem>, Failure> {
    check(Path::new("the configuration"), value, Vec::new()).map(|(_, problems)| problems)
}

/// Adds the environment to `value`, resolves references and checks all of it. `name_of` gives the name of a key in
/// the file at `path`.
pub(crate) fn checked(
    path: &Path,
    mut value: Value,
    name_of: impl Fn(&str) -> String,
) -> Result<Configuration, Failure> {
    let mut problems = Vec::new();
    let written = former::rename(&mut value, &mut problems);
    let origins = environment::apply(&mut value, std::env::vars(), &mut problems);
    let name_of = |key: &str| name_of(&written.name_of(key));
    // No other check may run on such a value, because its message could quote the secret.
    let revealing = secret_references::shared_with_secrets(&value);
    if !revealing.is_empty() {
        return Err(Failure::WrongInput(message(path, &revealing, &origins, name_of)));
    }
    resolve_references(&mut value, "", &mut problems);
    let (configuration, problems) = check(path, &value, problems)?;
    if problems.is_empty() {
        warn(path, &configuration);
        return Ok(configuration);
    }
    Err(Failure::WrongInput(message(path, &problems, &origins, name_of)))
}

/// Everything that is wrong, behind what was `found` before: types and names of keys first, then what the rest means.
fn check(path: &Path, value: &Value, found: Vec<Problem>) -> Result<(Configuration, Vec<Problem>), Failure> {
    let mut problems = found;
    add_news(&mut problems, keys::check::problems(value));
    let rest = match problems.is_empty() {
        true => value.clone(),
        false => keys::remaining(value, &problems.iter().map(|problem| problem.key.clone()).collect()),
    };
    match serde_json::from_value::<Configuration>(rest) {
        Ok(configuration) => {
            add_news(&mut problems, configuration.validate());
            Ok((configuration, problems))
        }
        Err(_) if !problems.is_empty() => Ok((Configuration::default(), problems)),
        Err(error) => Err(wrong(path, &error.to_string())),
    }
}

/// One problem for each key: a second one would only follow from the first.
fn add_news(problems: &mut Vec<Problem>, more: Vec<Problem>) {
    let is_below = |key: &str, known: &str| {
        key.strip_prefix(known).is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    };
    let known: Vec<String> = problems.iter().map(|problem| problem.key.clone()).collect();
    problems
        .extend(more.into_iter().filter(|problem| !known.iter().any(|known| is_below(&problem.key, known))));
}

/// Warns of what is allowed, but probably not intended.
fn warn(path: &Path, configuration: &Configuration) {
    for warning in configuration.warnings() {
        output::tell(&format!("{}: {warning}", path.display()));
    }
}

/// A cluster alone, of a file of another kind.
pub(crate) fn cluster(path: &Path, mut value: Value) -> Result<ClientConfig, Failure> {
    let mut problems = Vec::new();
    resolve_references(&mut value, "clusters.client", &mut problems);
    if !problems.is_empty() {
        return Err(Failure::WrongInput(message(path, &problems, &Origins::new(), str::to_owned)));
    }
    let cluster: Cluster = serde_json::from_value(value).map_err(|error| wrong(path, &error.to_string()))?;
    cluster.validate_access("clusters.client", &mut problems);
    if !problems.is_empty() {
        let name_of = |key: &str| key.trim_start_matches("clusters.client.").to_owned();
        return Err(Failure::WrongInput(message(path, &problems, &Origins::new(), name_of)));
    }
    Ok(cluster.client_config())
}

/// The bytes of a file that a user names.
pub(crate) fn bytes(path: &Path) -> Result<Vec<u8>, Failure> {
    input_file::read(path).map_err(|error| wrong(path, &format!("can't be read: {error}")))
}

/// Its text, whatever its encoding.
pub(crate) fn text(path: &Path) -> Result<String, Failure> {
    decode_text(&bytes(path)?).map_err(|error| wrong(path, &error.to_string()))
}

/// The ending of its name in small letters.
pub(crate) fn ending(path: &Path) -> String {
    path.extension().and_then(|ending| ending.to_str()).unwrap_or("none").to_lowercase()
}

/// The tables of a TOML text.
pub(crate) fn parse_toml(text: &str) -> Result<Value, String> {
    let table = FileFormat::Toml.parse(None, text).map_err(|error| match error.downcast_ref() {
        Some(error) => toml_syntax_error(text, error),
        None => error.to_string(),
    })?;
    config::Value::from(table).try_deserialize().map_err(|error| error.to_string())
}

/// Describes a syntax error by its position. The parser's own message quotes the line, which may hold a password.
fn toml_syntax_error(text: &str, error: &toml::de::Error) -> String {
    let Some(span) = error.span() else { return format!("invalid TOML: {}", error.message()) };
    // An error at the end of the file belongs to its last line.
    let before = &text[..text.floor_char_boundary(span.start.min(text.trim_end().len()))];
    let line = before.matches('\n').count() + 1;
    let column = before.chars().rev().take_while(|letter| *letter != '\n').count() + 1;
    format!("invalid TOML at line {line}, column {column}: {}", error.message())
}

fn resolve_references(value: &mut Value, path: &str, problems: &mut Vec<Problem>) {
    match value {
        Value::Object(table) => {
            for (name, value) in table {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                resolve_references(value, &path, problems);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                resolve_references(item, &format!("{path}[{index}]"), problems);
            }
        }
        Value::String(text) if references::first(text).is_some() => {
            // The client reads such a secret itself, so that it is never printed.
            if keys::is_secret(path) && text.starts_with("${env:") && text.find('}') == Some(text.len() - 1) {
                return;
            }
            let kind = keys::find(path).map_or(Kind::Text, |key| key.kind);
            match references::resolve(text, references::own_provider) {
                Ok(resolved) => *value = environment::typed(resolved, kind),
                Err(error) => problems.push(Problem {
                    key: path.to_owned(),
                    value: text.clone(),
                    allowed: format!("a reference to an existing value ({error})"),
                    nearest: None,
                }),
            }
        }
        _ => {}
    }
}

fn message(path: &Path, problems: &[Problem], origins: &Origins, name_of: impl Fn(&str) -> String) -> String {
    let errors = if problems.len() == 1 { "error" } else { "errors" };
    let mut message = format!("error: {}: {} {errors}", path.display(), problems.len());
    for problem in problems {
        let name = match origins.get(&problem.key) {
            Some(variable) => format!("{variable} ({})", problem.key),
            None => name_of(&problem.key),
        };
        let _ = write!(message, "\n  {name} = {}: expected {}", problem.value, problem.allowed);
        if let Some(nearest) = &problem.nearest {
            let _ = write!(message, "; did you mean `{nearest}`?");
        }
    }
    message
}

pub(crate) fn wrong(path: &Path, reason: &str) -> Failure {
    Failure::WrongInput(format!("error: {}: {reason}", path.display()))
}
