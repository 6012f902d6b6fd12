//! Replicators by name, in a file of the user: `$XDG_CONFIG_HOME/strait/contexts.toml`. It has paths of secrets, never
//! secrets.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml_edit::{DocumentMut, Item, Table, TomlError, value};

use crate::{Cause, Failure, keys, load};

/// All that the file has.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Contexts {
    /// What is meant where no other one is named.
    pub(crate) current: Option<String>,
    #[serde(default)]
    pub(crate) contexts: BTreeMap<String, Context>,
}

/// Where a replicator is, and what it is asked with.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Context {
    pub(crate) address: String,
    pub(crate) token_file: Option<PathBuf>,
    pub(crate) ca_file: Option<PathBuf>,
}

/// Where the file is; nowhere for who has no home.
fn path() -> Option<PathBuf> {
    // The specification: relative paths are ignored.
    let given = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let folder = given.or_else(|| Some(home()?.join(".config")))?;
    Some(folder.join("strait/contexts.toml"))
}

fn home() -> Option<PathBuf> {
    env::var_os("HOME").filter(|home| !home.is_empty()).map(PathBuf::from)
}

/// Reads the file; without it there are none.
pub(crate) fn read() -> Result<Contexts, Failure> {
    let Some(path) = path() else { return Ok(Contexts::default()) };
    let text = text(&path)?;
    let mut contexts = parse(&text).map_err(|reason| load::wrong(&path, &reason))?;
    let folder = path.parent().unwrap_or(Path::new("/"));
    for context in contexts.contexts.values_mut() {
        for file in [&mut context.token_file, &mut context.ca_file].into_iter().flatten() {
            *file = located(file, folder, home().as_deref());
        }
    }
    Ok(contexts)
}

/// The text of the file in whatever encoding an editor saved it; empty where there is none.
fn text(path: &Path) -> Result<String, Failure> {
    match fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        _ => load::text(path),
    }
}

fn parse(text: &str) -> Result<Contexts, String> {
    let value = load::parse_toml(text)?;
    let mut contexts: Contexts = serde_json::from_value(value).map_err(|error| error.to_string())?;
    contexts.current = contexts.current.filter(|name| !name.is_empty());
    Ok(contexts)
}

/// A path as people write it: from home, or from the folder of the file.
fn located(file: &Path, folder: &Path, home: Option<&Path>) -> PathBuf {
    match (file.strip_prefix("~"), home) {
        (Ok(rest), Some(home)) => home.join(rest),
        _ => folder.join(file),
    }
}

impl Contexts {
    pub(crate) fn find(&self, name: &str) -> Result<&Context, Failure> {
        self.contexts.get(name).ok_or_else(|| {
            let names: Vec<&str> = self.contexts.keys().map(String::as_str).collect();
            let known = match keys::nearest(name, names.iter().copied()) {
                _ if names.is_empty() => "`strait tools context add` creates one".to_owned(),
                Some(meant) => format!("did you mean `{meant}`?"),
                None => format!("there are {}", names.join(", ")),
            };
            Failure::known(Cause::NotFound, format!("there is no context `{name}`; {known}"))
        })
    }
}

/// Adds a context or replaces it.
pub(crate) fn put(name: &str, context: &Context) -> Result<(), Failure> {
    change(|document| insert(document, name, context))
}

fn insert(document: &mut DocumentMut, name: &str, context: &Context) -> Result<(), String> {
    let mut table = Table::new();
    table["address"] = value(&context.address);
    for (key, file) in [("token_file", &context.token_file), ("ca_file", &context.ca_file)] {
        if let Some(file) = file {
            let file = file.to_str().ok_or_else(|| format!("{}: a path must be UTF-8", file.display()))?;
            table[key] = value(file);
        }
    }
    let contexts = document.entry("contexts").or_insert_with(|| {
        let mut contexts = Table::new();
        contexts.set_implicit(true);
        Item::Table(contexts)
    });
    // A table in one line takes no others.
    let known = std::mem::take(contexts).into_table().map_err(|_| "`contexts` must be a table".to_owned())?;
    *contexts = Item::Table(known);
    contexts[name] = Item::Table(table);
    Ok(())
}

/// Makes a context the current one, or none.
pub(crate) fn set_current(name: Option<&str>) -> Result<(), Failure> {
    change(|document| {
        // Without the key the comment above it would go too.
        document["current"] = value(name.unwrap_or_default());
        Ok(())
    })
}

/// Removes a context, also as the current one.
pub(crate) fn remove(name: &str) -> Result<(), Failure> {
    change(|document| {
        if let Some(contexts) = document.get_mut("contexts").and_then(Item::as_table_like_mut) {
            contexts.remove(name);
        }
        if document.get("current").and_then(Item::as_str) == Some(name) {
            document["current"] = value("");
        }
        Ok(())
    })
}

fn change(change: impl FnOnce(&mut DocumentMut) -> Result<(), String>) -> Result<(), Failure> {
    let no_home = || {
        Failure::WrongInput(
            "error: set HOME or XDG_CONFIG_HOME, so that Strait can find its settings folder".to_owned(),
        )
    };
    let path = path().ok_or_else(no_home)?;
    let text = changed(&text(&path)?, change).map_err(|reason| load::wrong(&path, &reason))?;
    let failed = |error| {
        anyhow::Error::new(error).context(format!("failed to write the man pages to {}", path.display()))
    };
    write(&path, &text).map_err(|error| Failure::Failed(failed(error)))
}

/// The text with a change. What people wrote besides, such as comments, stays.
fn changed(
    text: &str,
    change: impl FnOnce(&mut DocumentMut) -> Result<(), String>,
) -> Result<String, String> {
    let mut document: DocumentMut = text.parse().map_err(|error: TomlError| error.to_string())?;
    change(&mut document)?;
    let text = document.to_string();
    parse(&text).map(|_| text)
}

/// Replaces the file whole, for its owner only. A link stays one.
fn write(path: &Path, text: &str) -> std::io::Result<()> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let folder = path.parent().unwrap_or(Path::new("/"));
    fs::create_dir_all(folder)?;
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.as_file().sync_all()?;
    file.persist(&path)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_found_as_people_write_them() {
        let located =
            |file: &str| located(Path::new(file), Path::new("/c/strait"), Some(Path::new("/home/a")));
        for (file, expected) in
            [("/run/token", "/run/token"), ("~/token", "/home/a/token"), ("token", "/c/strait/token")]
        {
            assert_eq!(located(file), Path::new(expected));
        }
    }

    #[test]
    fn a_change_keeps_the_rest() {
        for text in [
            "# Ours\ncurrent = 'a'\n\n[contexts.a]\naddress = 'http://a' # here\n",
            "# Ours\ncontexts = { a = { address = 'http://a' } }\n",
            "# Ours\ncontexts.a.address = 'http://a'\n",
            "",
        ] {
            let context = Context { address: "http://b".to_owned(), token_file: None, ca_file: None };
            let with = changed(text, |document| insert(document, "b c", &context)).expect("changed");
            let contexts = parse(&with).expect("valid");
            assert_eq!(contexts.contexts["b c"], context, "{with}");
            assert_eq!(contexts.contexts.contains_key("a"), !text.is_empty(), "{with}");
            assert_eq!(with.contains("# Ours"), !text.is_empty(), "{with}");
        }
    }

    #[test]
    fn an_unknown_key_is_an_error() {
        let text = "current = 'a'\n[contexts.a]\naddress = 'http://a'\ntokn_file = 'x'\n";
        let error = parse(text).expect_err("a wrong key");
        assert!(error.contains("tokn_file") && error.contains("token_file"), "{error}");
    }
}
