//! `strait check`: tests a configuration against its clusters.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use serde_json::json;
use strait_replicator::check::{CheckOptions, Level, Report, check_configuration};
use strait_replicator::config::Configuration;

use super::kafka::{Columns, Output, print, print_answer, printable, run_async};
use super::replicate::of_mirror_maker;
use crate::{Cause, Failure, load, output};

/// The default output names this many topics of each flow.
const TOPICS_SHOWN: usize = 20;
const COLUMNS: Columns = Columns::few(&["level", "subject", "check", "found", "fix"]);

#[derive(clap::Args)]
#[command(
    after_help = "The check writes nothing, except a scratch topic for flows with offsets = \"same\". Its exit code is 3 if it finds a failure."
)]
pub(crate) struct Arguments {
    /// Strait configuration file to check, in TOML or YAML.
    #[arg(default_value = "strait.toml")]
    file: PathBuf,
    /// Check this MirrorMaker 2 properties file instead of a Strait configuration file.
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    mm2: Option<PathBuf>,
    /// Only list the errors in the file, without connecting to its clusters. The exit code is 2 if there are any.
    #[arg(long, conflicts_with_all = ["no_failover", "principal", "output"])]
    offline: bool,
    /// Do not check the permissions that only a failover needs.
    #[arg(long)]
    no_failover: bool,
    /// The principal that Strait logs in as on a cluster, such as west=User:CN=strait. It is used in the kafka-acls.sh commands
    /// that the check prints; can be repeated. Default: the SASL user.
    #[arg(long, value_name = "ALIAS=PRINCIPAL", value_parser = principal)]
    principal: Vec<(String, String)>,
    /// Output format. `wide` lists every topic, and `jsonl` prints one JSON object per finding.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let configuration = match &arguments.mm2 {
        Some(path) => of_mirror_maker(path, &[])?,
        None => load::configuration(&arguments.file)?,
    };
    if arguments.offline {
        return print_valid(arguments.mm2.as_ref().unwrap_or(&arguments.file), &configuration);
    }
    if let Some((alias, _)) =
        arguments.principal.iter().find(|(alias, _)| !configuration.clusters.contains_key(alias))
    {
        let known: Vec<&str> = configuration.clusters.keys().map(String::as_str).collect();
        return Err(Failure::WrongInput(format!(
            "error: --principal {alias}: expected one of the clusters {}",
            known.join(", ")
        )));
    }
    let options = CheckOptions {
        skips_failover: arguments.no_failover,
        principals: arguments.principal.iter().cloned().collect(),
    };
    check_and_print(&configuration, &options, arguments.output)
}

fn print_valid(file: &Path, configuration: &Configuration) -> Result<(), Failure> {
    let (clusters, flows) = (configuration.clusters.len(), configuration.flows.len());
    Ok(output::print_line(&format!("{}: valid; clusters: {clusters}, flows: {flows}", file.display()))?)
}

pub(super) fn check_and_print(
    configuration: &Configuration,
    options: &CheckOptions,
    format: Output,
) -> Result<(), Failure> {
    run_async(async {
        let report = check_configuration(configuration, options).await;
        match format {
            Output::Json | Output::Yaml => print_answer(format, &json!(report))?,
            Output::Table => output::print(&text(&report, TOPICS_SHOWN))?,
            Output::Wide => output::print(&text(&report, usize::MAX))?,
            Output::Jsonl | Output::Csv => {
                let rows = report.findings.iter().map(|one| {
                    vec![
                        json!(one.level),
                        json!(one.subject),
                        json!(one.check),
                        json!(one.found),
                        json!(one.fix),
                    ]
                });
                print(format, &COLUMNS, rows.collect())?;
            }
        }
        if options.skips_failover {
            output::tell("the permissions for a failover were not tested, because of --no-failover");
        }
        let counts =
            format!("failures: {}, warnings: {}", report.count(Level::Failure), report.count(Level::Warning));
        if report.count(Level::Failure) > 0 {
            return Err(Failure::known(Cause::NotReady, format!("the check failed; {counts}")));
        }
        output::tell(&format!("the check passed; {counts}"));
        Ok(())
    })
}

/// Not a table, because a command must stay on one line to be copied.
fn text(report: &Report, topics_shown: usize) -> String {
    let mut subjects: Vec<&str> = Vec::new();
    for finding in &report.findings {
        if !subjects.contains(&finding.subject.as_str()) {
            subjects.push(&finding.subject);
        }
    }
    let mut text = String::new();
    for subject in subjects {
        let _ = writeln!(text, "{}", printable(subject));
        for finding in report.findings.iter().filter(|finding| finding.subject == subject) {
            let level = match finding.level {
                Level::Ok => "ok",
                Level::Warning => "warning",
                _ => "FAILURE",
            };
            let _ = writeln!(text, "  {level:<8} {}", printable(&finding.found));
            if let Some(fix) = &finding.fix {
                let _ = writeln!(text, "           Fix: {}", printable(fix));
            }
        }
        let topics: Vec<_> = report.topics.iter().filter(|topic| topic.flow == subject).collect();
        for topic in topics.iter().take(topics_shown) {
            let _ = writeln!(
                text,
                "           {} -> {}",
                printable(&topic.topic),
                printable(&topic.remote_topic)
            );
        }
        if topics.len() > topics_shown {
            let _ = writeln!(text, "           and {} more; -o wide lists all", topics.len() - topics_shown);
        }
    }
    if text.contains("admin.properties") {
        text.push_str("\nIn these commands, admin.properties is the client configuration of a user who may create ACLs.\n");
        text.push_str("If a permission is still missing after its command, a DENY ACL overrides it.\n");
    }
    if text.contains("User:PRINCIPAL") {
        text.push_str("Replace User:PRINCIPAL with the principal of Strait's certificate or token, or name it with --principal.\n");
    }
    text
}

fn principal(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(_, principal)| principal.contains(':'));
    let (alias, principal) = pair.ok_or("expected ALIAS=PRINCIPAL, such as west=User:strait")?;
    Ok((alias.to_owned(), principal.to_owned()))
}
