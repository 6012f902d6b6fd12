//! `strait repair`: the commands that accept losses, and that skip, repeat, restore or delete records of a topic's copy.

use clap::Subcommand;
use serde_json::{Value, json};

use super::Shared;
use super::choice::FlowChoice;
use super::chosen_topic::{ChosenTopic, Partitions, Topic, matching};
use super::differences;
use super::effect::{missing_partition, read_partitions, wait_topic};
use super::filter::STOPPED_AT_LOSS;
use super::remote_topics::Deletion;
use crate::command::daemon::answers::configuration::{AcceptedLosses, ChangedPartitions};
use crate::command::daemon::answers::flows::{Losses, PartitionList};
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, WaitArguments, rows_of, show};
use crate::command::kafka::{Columns, Output, time_text};
use crate::{Cause, Failure, output};

#[derive(clap::Args)]
pub(crate) struct Arguments {
    #[command(flatten)]
    shared: Shared,
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Accept the losses and differences that are open in a topic, so that they no longer count as problems. Partitions that have stopped
    /// at a loss continue. Instead of a topic, you can name one difference that `strait status differences` lists.
    #[command(mut_arg("topic", |topic| topic.help("Name of the topic at the source, a regular expression, or the name of a difference. It is required")))]
    Accept {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArguments,
    },
    /// Skip records, so that they are never copied. By default, skip the one record that blocks the partition.
    #[command(mut_arg("reason", |reason| reason.required(true)))]
    #[command(mut_arg("topic", |topic| topic.help("Name of the topic at the source. It is required")))]
    Skip {
        #[command(flatten)]
        of: Topic,
        /// Source partition that contains the records to skip.
        #[arg(long, value_parser = clap::value_parser!(i32).range(0..))]
        partition: i32,
        /// First source offset to skip.
        #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
        first_offset: Option<i64>,
        /// Last source offset to skip. Default: the same as --first-offset.
        #[arg(long, value_name = "OFFSET", requires = "first_offset", value_parser = clap::value_parser!(i64).range(0..))]
        last_offset: Option<i64>,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArguments,
    },
    /// Reset the source offset from which a topic is copied. Moving forward skips records, and moving back copies records a
    /// second time.
    Reset {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
        #[command(flatten)]
        to: To,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Give the source the history that only the topic's copy has, and then recopy the topic. A deleted topic returns with its offsets and
    /// configs. If applications have written to it since, the history follows their records.
    Restore {
        #[command(flatten)]
        of: Topic,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Delete the topic's copy on the target, and copy the topic again from its beginning. The records that only the copy has are first
    /// saved in another topic of the target.
    Recopy {
        #[command(flatten)]
        of: Topic,
        /// Delete those records without saving them.
        #[arg(long)]
        discard: bool,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Delete the target's copies of topics that no longer exist on the source, and those that topics had under an earlier name.
    Prune {
        #[command(flatten)]
        flow: FlowChoice,
        /// Source names of the topics whose copies to delete, or regular expressions. Default: all in the states `orphaned` and
        /// `renamed`.
        topics: Vec<String>,
        #[command(flatten)]
        change: ChangeArguments,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
}

/// Named as for `strait tools group reset`.
#[derive(clap::Args)]
#[group(required = true, multiple = false)]
struct To {
    /// Reset to the oldest record that the source still has.
    #[arg(long)]
    to_earliest: bool,
    /// Reset to the end of the source partition. Records that are not yet copied are skipped.
    #[arg(long)]
    to_latest: bool,
    /// Reset to this source offset.
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    to_offset: Option<i64>,
    /// Reset to the first record at or after this time, such as 2026-01-31T08:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = time_text)]
    to_datetime: Option<String>,
}

const MOVED: Columns = Columns {
    all: &["topic", "partition", "from_offset", "to_offset", "copied_again", "skipped"],
    table: &["topic", "partition", "from_offset", "to_offset", "copied_again", "skipped"],
};

const ACCEPTED: Columns =
    Columns::few(&["topic", "partition", "reason", "first_offset", "last_offset", "resumes"]);

pub(crate) fn run(Arguments { shared, action }: &Arguments) -> Result<(), Failure> {
    action.run(&shared.daemon, shared.output)
}

impl Action {
    fn run(&self, daemon: &DaemonArguments, output: Output) -> Result<(), Failure> {
        match self {
            Self::Accept { of, only, yes, wait } => {
                let of = of.choose(daemon)?;
                if differences::is_name(&of.topic) {
                    if !only.body().is_empty() {
                        let message = "error: --partition needs a topic, and not the name of a difference";
                        return Err(Failure::WrongInput(message.to_owned()));
                    }
                    return differences::accept(daemon, output, (&of.flow, &of.topic), (of.change, *yes));
                }
                let names = matching(&of.topic, || of.topics_with_losses(daemon))?;
                names.into_iter().map(|name| of.with_name(name)).try_for_each(|of| {
                    let resumed = of.accept(daemon, output, &Value::Object(only.body()), *yes)?;
                    if resumed.is_empty() {
                        return Ok(());
                    }
                    wait_topic(daemon, wait, of.partitions(&resumed), |state| {
                        !STOPPED_AT_LOSS.contains(&state)
                    })
                })
            }
            Self::Restore { of, yes } => {
                let of = of.at_clients(daemon)?;
                Deletion { daemon, flow: &of.flow, change: of.change, yes: *yes }
                    .restore(output, &of.names(daemon, Some("orphaned"))?)
            }
            Self::Recopy { of, discard, yes } => {
                let of = of.at_clients(daemon)?;
                Deletion { daemon, flow: &of.flow, change: of.change, yes: *yes }.recopy(
                    output,
                    &of.names(daemon, None)?,
                    *discard,
                )
            }
            Self::Prune { flow, topics, change, yes } => {
                let mut flow = flow.clone();
                let topics = Vec::from_iter(flow.take_other_word().into_iter().chain(topics.iter().cloned()));
                Deletion { daemon, flow: flow.unmoved(daemon)?, change, yes: *yes }.prune(output, &topics)
            }
            Self::Reset { of, only, to, yes } => {
                let of = of.choose(daemon)?;
                let mut body = only.body();
                body.insert("to".to_owned(), to.value());
                let body = Value::Object(body);
                of.names(daemon, None)?.into_iter().map(|name| of.with_name(name)).try_for_each(|of| {
                    let question =
                        format!("reset the replication of {} in {} to these offsets", of.topic, of.flow);
                    of.shift(daemon, output, ("reset", &body), (*yes, &question))
                })
            }
            Self::Skip { of, partition, first_offset, last_offset, yes, wait } => {
                let of = of.choose(daemon)?;
                let mut body = json!({ "partition": partition });
                if let Some(first) = *first_offset {
                    let last = last_offset.unwrap_or(first);
                    if last < first {
                        let message = format!("error: --last-offset {last}: expected at least {first}");
                        return Err(Failure::WrongInput(message));
                    }
                    body["first_offset"] = first.into();
                    body["last_offset"] = last.into();
                } else {
                    of.check_refused(daemon, *partition)?;
                }
                let question = format!("never copy these records of {}:{partition} in {}", of.topic, of.flow);
                of.shift(daemon, output, ("skip", &body), (*yes, &question))?;
                wait_topic(daemon, wait, of.partitions(&[*partition]), |state| state != "refused")
            }
        }
    }
}

impl ChosenTopic<'_> {
    /// Those of the flow with an open loss, or with a partition that has stopped at one.
    fn topics_with_losses(&self, daemon: &DaemonArguments) -> Result<Vec<String>, Failure> {
        let Losses { ledger, differences } = daemon.read_as(&["v1", "flows", &self.flow, "ledger"])?;
        let PartitionList { partitions, .. } = daemon.read_as(&["v1", "flows", &self.flow, "partitions"])?;
        let stopped = partitions
            .into_iter()
            .filter(|one| STOPPED_AT_LOSS.contains(&one.state.as_str()))
            .map(|one| one.topic);
        Ok(ledger
            .into_iter()
            .chain(differences)
            .filter(|one| one.is_open)
            .map(|one| one.topic)
            .chain(stopped)
            .collect())
    }

    /// Returns the partitions that resume.
    fn accept(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        body: &Value,
        yes: bool,
    ) -> Result<Vec<i32>, Failure> {
        let Self { flow, topic, .. } = self;
        let call = |is_dry| {
            let answer = self.call(daemon, "accept", body, is_dry)?;
            let AcceptedLosses { accepted } = parse(&answer)?;
            if accepted.is_empty() {
                let message = format!(
                    "{flow} has no such open loss in {topic}; `strait status {flow} losses` lists its losses"
                );
                return Err(Failure::known(Cause::NotFound, message));
            }
            Ok((answer, accepted))
        };
        let planned = || Ok((&ACCEPTED, rows_of(&call(true)?.0, "accepted", &ACCEPTED)));
        self.change.confirmed(yes, &format!("accept these losses of {topic} in {flow}"), &planned)?;
        let (answer, accepted) = call(false)?;
        show(output, &answer, "accepted", &ACCEPTED)?;
        Ok(accepted.iter().filter(|one| one.resumes).filter_map(|one| one.partition).collect())
    }

    /// Only a refused record can be skipped without its offset: any other one could still be copied.
    fn check_refused(&self, daemon: &DaemonArguments, partition: i32) -> Result<(), Failure> {
        let found = read_partitions(daemon, &self.flow, &self.topic)?;
        match missing_partition(&found, &self.topic, &[partition], |state| state == "refused") {
            Some(missing) => {
                let message = format!("{missing}, not refused: name the record to skip with --first-offset");
                Err(Failure::known(Cause::NotReady, message))
            }
            None => Ok(()),
        }
    }

    /// Moves positions, after a question that shows what that repeats and leaves out.
    fn shift(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        (verb, body): (&str, &Value),
        (yes, question): (bool, &str),
    ) -> Result<(), Failure> {
        let planned = || {
            let planned = self.call(daemon, verb, body, true)?;
            Ok((&MOVED, rows_of(&planned, "partitions", &MOVED)))
        };
        self.change.confirmed(yes, question, &planned)?;
        let answer = self.call(daemon, verb, body, false)?;
        if parse::<ChangedPartitions>(&answer)?.partitions.iter().any(|one| one.skipped > 0) {
            output::tell(&format!(
                "A running partition may copy some of these records first; `strait status {} losses` lists those that it has skipped.",
                self.flow
            ));
        }
        show(output, &answer, "partitions", &MOVED)
    }
}

impl To {
    fn value(&self) -> Value {
        match (self.to_offset, &self.to_datetime) {
            (Some(offset), _) => offset.into(),
            (None, Some(time)) => time.as_str().into(),
            (None, None) => if self.to_earliest { "earliest" } else { "latest" }.into(),
        }
    }
}
