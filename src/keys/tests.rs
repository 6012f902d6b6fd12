//! The documents are what the keys make of them, and what keys have as examples is allowed.

use std::path::Path;

use super::*;

/// Set to write the documents in place of comparing them.
const WRITE: &str = "STRAIT_WRITE_DOCS";

#[test]
fn the_documents_are_those_of_the_keys() {
    for (name, text) in [("configuration.md", reference::reference()), ("strait.toml", template())] {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs").join(name);
        if std::env::var_os(WRITE).is_some() {
            std::fs::write(&path, text).expect("written");
            continue;
        }
        let found = std::fs::read_to_string(&path).expect("the document");
        assert!(
            found == text,
            "docs/{name} differs from the keys. To write it: {WRITE}=1 tests/run only the_documents"
        );
    }
}

#[test]
fn every_example_is_allowed_and_every_default_too() {
    for key in all() {
        let default = key.default.map(|default| default()).filter(|default| !default.is_null());
        let line = format!("value = {}", key.example);
        let example = crate::load::parse_toml(&line).expect(key.path)["value"].take();
        for value in default.into_iter().chain([example]) {
            assert_eq!(check::allowed_instead(&value, key), None, "{}: {value}", key.path);
        }
        assert!(key.documentation().ends_with('.'), "{}", key.path);
    }
}

#[test]
fn comments_of_the_template_fit_into_a_line() {
    let long = |line: &&str| line.starts_with("# ") && !line.contains(" = ") && line.len() > 120;
    assert_eq!(
        template().lines().find(long),
        None,
        "the first sentence of a key's documentation is too long"
    );
}

#[test]
fn a_name_belongs_to_one_key() {
    let mut names: Vec<String> = all().map(|key| key.path.to_owned()).collect();
    names.extend(all().filter_map(Key::former_path));
    let count = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), count);
}

#[test]
fn a_concrete_path_finds_its_key() {
    for (path, key) in [
        ("flows[12].topics", "flows[].topics"),
        ("flows[].topics", "flows[].topics"),
        ("flows[0].shares", "flows[].shards"),
        ("data_dir", "cache_dir"),
        ("clusters.us.east.client_id", "clusters.ALIAS.client_id"),
        ("limits.memory_bytes", "limits.memory_bytes"),
    ] {
        assert_eq!(find(path).map(|key| key.path), Some(key));
    }
    assert!(find("clusters.east").is_none());
    assert_eq!(nearest_paths("flows[0].topcs", 1), ["flows[].topics"]);
    assert_eq!(nearest_paths("principal_intervl_ms", 1), ["flows[].sync_quotas_and_users_interval_ms"]);
}

#[test]
fn secrets_are_known_by_their_paths() {
    for (path, is_secret_path) in [
        ("clusters.east.sasl.password", true),
        ("flows[0].scram_passwords.alice", true),
        ("flows[0].scram_passwords.alice.smith", true),
        ("flows[0].scram_passwords", false),
        ("flows[0].topics", false),
        ("clusters.east.sasl.username", false),
    ] {
        assert_eq!(is_secret(path), is_secret_path, "{path}");
    }
}
