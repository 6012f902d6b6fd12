//! What is drawn and what is written names things that are there.

use std::collections::BTreeSet;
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
/// These have a page of their own, so their subcommands are only listed.
const BENCHMARKS: [&str; 2] = ["tools", "bench"];

/// The help of a command and of those below it.
fn add_help(command: &[String], page: &mut String) {
    let mut asked = Command::new(env!("CARGO_BIN_EXE_strait"));
    let asked = asked.args(command).arg("--help").env_clear().output().expect("help");
    let help = String::from_utf8(asked.stdout).expect("text");
    let (mut is_shared, mut is_help) = (false, false);
    let lines = help.lines().map(str::trim_end).filter(|line| {
        is_shared = line.starts_with(SHARED) || is_shared && (line.is_empty() || line.starts_with(' '));
        // In the long form of the help, an option's description is on the lines below it.
        is_help = line.trim().starts_with("-h, --help") || is_help && line.starts_with("          ");
        command.is_empty() || !(is_shared || is_help)
    });
    // Nothing is left below the heading where a command has no options of its own.
    let text = (Vec::from_iter(lines).join("\n") + "\n\n").replace("Options:\n\n", "");
    let text = text.trim_end();
    let name = [&["strait".to_owned()], command].concat().join(" ");
    page.push_str(&format!("\n## {name}\n\n```text\n{text}\n```\n"));
    let below =
        help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    // The rest of a long description is indented more.
    for line in below.filter(|line| line.starts_with("  ") && !line.starts_with("   ")) {
        let word = line.split_whitespace().next().expect("a name");
        if word != "help" && command != BENCHMARKS {
            add_help(&[command, &[word.to_owned()]].concat(), page);
        }
    }
}

/// With `STRAIT_WRITE_DOCS=1` the page is written.
#[test]
fn the_page_of_commands_is_what_they_print() {
    let mut page = "# Commands\n\nWhat `--help` prints. The options that commands share appear only once, under [strait](#strait).\n\
        The [names of earlier versions](operate.md#earlier-command-names) still work.\n".to_owned();
    add_help(&[], &mut page);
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
