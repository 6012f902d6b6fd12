//! What is drawn and what is written names things that are there.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use crate::support;

/// Names of metrics, without the endings that Prometheus gives histograms.
fn metric_names(text: &str) -> BTreeSet<String> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
        .filter(|word| word.starts_with("strait_") && !NO_METRICS.contains(word))
        .map(|word| word.strip_suffix("_bucket").unwrap_or(word).to_owned())
        .collect()
}

/// Crates, and beginnings of names.
const NO_METRICS: &[&str] = &[
    "strait_failover",
    "strait_replicator_flow",
    "strait_replicator_operations",
    "strait_health",
    "strait_http",
    "strait_client",
    "strait_wire",
    "strait_broker_core",
    "strait_broker",
    "strait_",
];

/// The text of all files below some folders.
fn texts(folders: &[&str]) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = folders.iter().flat_map(|folder| support::files::below(folder, &[]).expect("files"));
    files.map(|path| fs::read_to_string(root.join(path)).expect("text")).collect()
}

#[test]
fn every_metric_is_in_code_and_documentation_and_what_is_drawn_is_there() {
    let code = texts(&["replicator/daemon/src/metrics", "broker/node/src/process/metrics"])
        + include_str!("../../replicator/daemon/src/metrics.rs")
        + include_str!("../../broker/node/src/process/metrics.rs")
        + include_str!("../../broker/node/src/backup/metrics.rs")
        + include_str!("../../gateway/proxy/src/metrics.rs")
        + include_str!("../../http/src/process.rs");
    // Names that code puts together.
    let changes = ["client_quotas", "scram_users"]
        .map(|what| format!("strait_{what}_state strait_{what}_changed_total"));
    let code = metric_names(&(code + " " + &changes.join(" ")));
    let documented = metric_names(include_str!("../../docs/metrics.md"));
    assert_eq!(code, documented);
    let drawn = metric_names(&texts(&["grafana/dashboards"]));
    assert!(drawn.is_subset(&documented), "{:?}", drawn.difference(&documented));
}

/// The top of the page explains the options under this heading.
const SHARED: &str = "Shared options";

/// A line of a help that is not indented, with the commands, arguments or options below it.
struct Section {
    heading: String,
    entries: Vec<String>,
}

fn sections(help: &str) -> Vec<Section> {
    let mut sections: Vec<Section> = Vec::new();
    for line in help.lines().map(str::trim_end).filter(|line| !line.is_empty()) {
        if !line.starts_with(' ') {
            sections.push(Section { heading: line.to_owned(), entries: Vec::new() });
            continue;
        }
        let entries = &mut sections.last_mut().expect("a heading").entries;
        match entries.last_mut() {
            // A long description continues on lines that are indented more.
            Some(entry) if line.starts_with("          ") => entry.push_str(&format!("\n{line}")),
            _ => entries.push(line.to_owned()),
        }
    }
    sections
}

/// The page of commands, which explains each argument and option only once.
#[derive(Default)]
struct Page {
    text: String,
    /// The first command that has an entry, by the words of that entry.
    explained: BTreeMap<String, String>,
}

impl Page {
    /// Adds the help of a command and of those below it.
    fn add(&mut self, command: &[String]) {
        let mut asked = Command::new(env!("CARGO_BIN_EXE_strait"));
        let asked = asked.arg("help").args(command).env_clear().output().expect("help");
        let help = String::from_utf8(asked.stdout).expect("text");
        let name = [&["strait".to_owned()], command].concat().join(" ");
        let (mut paragraphs, mut below) = (Vec::new(), Vec::new());
        for Section { heading, entries } in sections(&help) {
            let shown = match heading.as_str() {
                "Commands:" => {
                    let names = entries.iter().filter_map(|entry| entry.split_whitespace().next());
                    below.extend(names.filter(|name| *name != "help").map(str::to_owned));
                    if command.is_empty() { entries } else { continue }
                }
                _ if command.is_empty() => entries,
                _ if heading.starts_with(SHARED) => continue,
                "Arguments:" | "Options:" => self.without_repeats(&name, entries),
                _ => entries,
            };
            if !shown.is_empty() || !matches!(heading.as_str(), "Arguments:" | "Options:") {
                paragraphs.push([vec![heading], shown].concat().join("\n"));
            }
        }
        self.text.push_str(&format!("\n## {name}\n\n```text\n{}\n```\n", paragraphs.join("\n\n")));
        for word in below {
            self.add(&[command, &[word]].concat());
        }
    }

    /// Replaces the options that an earlier command has too by their names. The usage line already names the arguments.
    fn without_repeats(&mut self, command: &str, entries: Vec<String>) -> Vec<String> {
        let (mut shown, mut repeated) = (Vec::new(), BTreeMap::<String, Vec<String>>::new());
        for entry in entries.into_iter().filter(|entry| !entry.trim_start().starts_with("-h, --help")) {
            let words = Vec::from_iter(entry.split_whitespace()).join(" ");
            let first = self.explained.entry(words.clone()).or_insert_with(|| command.to_owned());
            if first.as_str() == command {
                shown.push(entry);
            } else if words.starts_with('-') {
                let option =
                    words.split([' ', '[']).find(|word| word.starts_with("--")).expect("a long name");
                repeated.entry(first.clone()).or_default().push(option.to_owned());
            }
        }
        shown.extend(
            repeated.iter().map(|(first, options)| format!("  As in `{first}`: {}", options.join(", "))),
        );
        shown
    }
}

/// With `STRAIT_WRITE_DOCS=1` the page is written.
#[test]
fn the_page_of_commands_is_what_they_print() {
    let mut commands = Page::default();
    commands.add(&[]);
    let page = "# Commands\n\nThis page has what `--help` prints, but explains each argument and option only for the first command that has it.\n\
        The options under [strait](#strait) apply to many commands.\n"
        .to_owned()
        + &commands.text;
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/cli.md");
    if env::var_os("STRAIT_WRITE_DOCS").is_some() {
        fs::write(&path, &page).expect("written");
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        written == page,
        "docs/cli.md is old: STRAIT_WRITE_DOCS=1 tests/run only documentation:: writes it"
    );
}

/// The names of functions in all files of Rust below a folder.
fn functions(folder: &str) -> BTreeSet<String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = support::files::below(folder, &[]).expect("the project's files");
    let sources = files.iter().filter(|path| path.extension().is_some_and(|extension| extension == "rs"));
    let texts = sources.map(|path| fs::read_to_string(root.join(path)).expect("a file of Rust"));
    let names = |text: String| -> Vec<String> {
        let behind = text.split("fn ").skip(1);
        behind.filter_map(|rest| rest.split('(').next()).map(str::to_owned).collect()
    };
    texts.flat_map(names).collect()
}

#[test]
fn tests_that_stand_for_those_of_mirror_maker_2_are_there() {
    let functions: BTreeSet<String> =
        ["kafka", "replicator", "src", "tests"].into_iter().flat_map(functions).collect();
    let text = include_str!("../../docs/dev/mirror-maker-2-tests.md");
    let rows = text.lines().filter(|line| line.starts_with("| ") && !line.starts_with("| MirrorMaker"));
    for row in rows {
        let ours = row.split(" | ").nth(1).expect("two columns");
        let names: Vec<&str> = ours.split('`').skip(1).step_by(2).collect();
        assert!(!names.is_empty() || ours.starts_with("none: "), "neither a test nor a reason: {row}");
        for name in names.into_iter().filter(|_| !ours.starts_with("none: ")) {
            assert!(functions.contains(name), "no test `{name}`: {row}");
        }
    }
}

#[test]
fn the_tests_of_the_guarantees_are_there() {
    let functions = functions("tests");
    let (_, promises) = include_str!("../../docs/guarantees.md").split_once("## Promises").expect("promises");
    let promises = promises.split("\n## ").next().unwrap_or_default();
    let quoted = promises.split('`').skip(1).step_by(2);
    let names = Vec::from_iter(quoted.filter(|name| name.contains('_') && !name.contains(' ')));
    let missing = Vec::from_iter(names.iter().filter(|name| !functions.contains(**name)));
    assert!(names.len() > 10 && missing.is_empty(), "{} tests, not there: {missing:?}", names.len());
}

/// Where a path of ARCHITECTURE.md may begin, and what it stands for.
const ROOTS: &[(&str, &str)] = &[
    ("", ""),
    ("", "replicator/flow/src/"),
    ("", "replicator/operations/src/"),
    ("", "replicator/daemon/src/"),
    ("", "broker/node/src/"),
    ("core/", "replicator/core/src/"),
    ("core/", "broker/core/src/"),
    ("log/", "broker/log/src/"),
    ("client/", "kafka/client/src/"),
    ("broker/core/", "broker/core/src/"),
    ("broker/log/", "broker/log/src/"),
    ("broker/node/", "broker/node/src/"),
];

#[test]
fn the_architecture_names_files_that_are_there() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let is_there = |path: &str| {
        let places = ROOTS.iter().filter_map(|(start, place)| Some((place, path.strip_prefix(start)?)));
        places.into_iter().any(|(place, rest)| root.join(place).join(rest).exists())
    };
    let text = include_str!("../../ARCHITECTURE.md");
    let quoted = text.split('`').skip(1).step_by(2);
    let paths: Vec<&str> = quoted.filter(|word| word.contains('/') && word.ends_with(".rs")).collect();
    let missing: Vec<&&str> = paths.iter().filter(|path| !is_there(path)).collect();
    assert!(paths.len() > 50 && missing.is_empty(), "{} paths, not there: {missing:?}", paths.len());
}
