//! `strait status`: whether the topics of a running replicator are protected, or one section of a flow's state.

// The rows of clusters and flows.
mod details;
// The model of health as text and JSON.
mod overview;

use clap::ValueEnum;

use super::daemon::{DaemonArguments, WatchArguments};
use super::flow::choice::FlowChoice;
use super::flow::section::{Section, SectionOptions};
use super::kafka::Output;
use crate::{Cause, Failure};
use overview::Overview;

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    flow: FlowChoice,
    /// What to show instead of the overview.
    #[arg(value_enum)]
    section: Option<Section>,
    /// With the overview or `summary`: exit with code 3 if anything needs attention, or with 10 if a verdict is `unknown`.
    #[arg(long, conflicts_with = "watch")]
    check: bool,
    #[command(flatten)]
    options: SectionOptions,
    #[command(flatten)]
    watch: WatchArguments,
    /// Output format. For the overview, `json` and `yaml` print everything, and `wide`, `jsonl` and `csv` print the flows.
    #[arg(short, long, value_enum, default_value_t = Output::Table)]
    output: Output,
    #[command(flatten)]
    daemon: DaemonArguments,
}

pub(crate) fn run(arguments: Arguments) -> Result<(), Failure> {
    let Arguments { mut flow, section, check, options, watch, output, mut daemon } = arguments;
    daemon.keep_causes();
    let section = match section {
        None => flow.take_other_word().as_deref().map(section_named).transpose()?,
        section => section,
    };
    options.validate(section)?;
    match section {
        None | Some(Section::Summary) => watch.run(&|| {
            let overview = Overview::read(&daemon, flow.named().as_deref())?;
            overview.show(&daemon, output, section.is_some())?;
            if check && !overview.attention().is_empty() {
                let message = "something needs attention; the status output lists the problems";
                return Err(Failure::known(Cause::NotReady, message.to_owned()));
            }
            if check && overview.has_unknown_verdict() {
                let message = "this daemon cannot tell whether all topics are protected";
                return Err(Failure::known(Cause::Unknown, message.to_owned()));
            }
            Ok(())
        }),
        Some(_) if check => {
            Err(Failure::WrongInput("error: --check needs the overview or the section summary".to_owned()))
        }
        Some(Section::Flows) if flow.named().is_some() => Err(Failure::WrongInput(
            "error: the section flows lists all flows; for one flow, use summary".to_owned(),
        )),
        Some(section) => watch.run(&|| section.show(&daemon, output, &flow, &options)),
    }
}

fn section_named(word: &str) -> Result<Section, Failure> {
    Section::from_str(word, false).map_err(|_| {
        let sections = Section::value_variants().iter().filter_map(Section::to_possible_value);
        let names = Vec::from_iter(sections.map(|section| section.get_name().to_owned())).join(", ");
        Failure::WrongInput(format!(
            "error: {word}: expected a flow, such as east--west, or one of the sections {names}"
        ))
    })
}
