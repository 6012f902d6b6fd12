//! `strait flow topic`: single topics of a flow.

use clap::Subcommand;
use serde_json::{Map, Value, json};

use super::effect::{missing_partition, wait_topic};
use super::remote_topics::Deletion;
use crate::command::daemon::{
    ChangeArguments, DaemonArguments, Request, WaitArguments, flow, rows_of, show, show_change,
};
use crate::command::kafka::{Columns, Output, time_text};
use crate::{Cause, Failure};

#[derive(clap::Args)]
pub(super) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(clap::Args)]
struct Topic {
    /// The flow's id, in the form SOURCE--TARGET, such as east--west. You can also write east->west.
    #[arg(value_parser = flow)]
    flow: String,
    /// Name of the topic at the source.
    topic: String,
    #[command(flatten)]
    change: ChangeArguments,
}

#[derive(clap::Args)]
struct Partitions {
    /// Apply the command only to this partition; can be repeated.
    #[arg(long = "partition", value_name = "PARTITION", value_parser = clap::value_parser!(i32).range(0..))]
    partitions: Vec<i32>,
}

#[derive(Subcommand)]
enum Action {
    /// Start copying a topic, without changing which other topics are copied.
    Add(Topic),
    /// Stop copying a topic. Its copy on the target is kept, and `strait flow topic add` resumes copying where it stopped.
    Remove(Topic),
    /// Delete the topic's copy on the target with all its records, and copy the topic again from its beginning.
    Recopy {
        #[command(flatten)]
        of: Topic,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Delete the target's copies of topics that no longer exist on the source.
    Prune {
        /// The flow's id, in the form SOURCE--TARGET, such as east--west. You can also write east->west.
        #[arg(value_parser = flow)]
        flow: String,
        /// Source names of the topics whose copies to delete. Default: every copy whose source topic no longer exists (state
        /// `orphaned`).
        topics: Vec<String>,
        #[command(flatten)]
        change: ChangeArguments,
        /// Do not ask for confirmation.
        #[arg(long)]
        yes: bool,
    },
    /// Pause a topic of a flow; other topics continue.
    Pause {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
        #[command(flatten)]
        wait: WaitArguments,
    },
    /// Resume a paused topic.
    Resume {
        #[command(flatten)]
        of: Topic,
        #[command(flatten)]
        only: Partitions,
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
    /// Skip records of a source partition, so that they are never copied to the target. Without --first-offset, this command
    /// skips only the record that is blocking the partition's replication.
    #[command(mut_arg("reason", |reason| reason.required(true)))]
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
}

/// Named as for `strait group reset`.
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

pub(super) fn run(daemon: &DaemonArguments, output: Output, arguments: &Arguments) -> Result<(), Failure> {
    match &arguments.action {
        Action::Add(of) | Action::Remove(of) => {
            let verb = if matches!(arguments.action, Action::Add(_)) { "add" } else { "remove" };
            let change = of.call(daemon, verb, &json!({}), false)?;
            show_change(output, &change, std::slice::from_ref(&change))
        }
        Action::Recopy { of, yes } => {
            let deletion = Deletion { daemon, flow: &of.flow, change: &of.change, yes: *yes };
            deletion.recopy(output, &of.topic)
        }
        Action::Prune { flow, topics, change, yes } => {
            Deletion { daemon, flow, change, yes: *yes }.prune(output, topics)
        }
        Action::Pause { of, only, wait } => {
            let change = of.call(daemon, "pause", &Value::Object(only.body()), false)?;
            show_change(output, &change, std::slice::from_ref(&change))?;
            wait_topic(daemon, wait, of.partitions(&only.partitions), |state| state == "paused")
        }
        Action::Resume { of, only, wait } => {
            let change = of.call(daemon, "resume", &Value::Object(only.body()), false)?;
            show_change(output, &change, std::slice::from_ref(&change))?;
            wait_topic(daemon, wait, of.partitions(&only.partitions), |state| state != "paused")
        }
        Action::Reset { of, only, to, yes } => {
            let mut body = only.body();
            body.insert("to".to_owned(), to.value());
            let question = format!("reset the replication of {} in {} to these offsets", of.topic, of.flow);
            of.shift(daemon, output, ("reset", &Value::Object(body)), (*yes, &question))
        }
        Action::Skip { of, partition, first_offset, last_offset, yes, wait } => {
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
            let question = format!("never copy these records of {}:{partition}", of.topic);
            of.shift(daemon, output, ("skip", &body), (*yes, &question))?;
            wait_topic(daemon, wait, of.partitions(&[*partition]), |state| state != "refused")
        }
    }
}

impl Topic {
    fn call(
        &self,
        daemon: &DaemonArguments,
        verb: &str,
        body: &Value,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        let path = ["v1", "flows", &self.flow, "topics", &self.topic, verb];
        let request = Request { method: "POST", body: Some(body), ..Request::get(&path) };
        self.change.call(daemon, request, is_dry)
    }

    /// Only a refused record can be skipped without its offset: any other one could still be copied.
    fn check_refused(&self, daemon: &DaemonArguments, partition: i32) -> Result<(), Failure> {
        let answer = daemon.call(&Request::get(&["v1", "flows", &self.flow, "partitions"]))?.body;
        match missing_partition(&answer, &self.topic, &[partition], |state| state == "refused") {
            Some(missing) => {
                let message = format!("{missing}, not refused: name the record to skip with --first-offset");
                Err(Failure::known(Cause::NotReady, message))
            }
            None => Ok(()),
        }
    }

    fn partitions<'a>(&'a self, partitions: &'a [i32]) -> (&'a str, &'a str, &'a [i32]) {
        (&self.flow, &self.topic, partitions)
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
        show(output, &self.call(daemon, verb, body, false)?, "partitions", &MOVED)
    }
}

impl Partitions {
    fn body(&self) -> Map<String, Value> {
        let partitions = Some(("partitions".to_owned(), json!(self.partitions)));
        partitions.filter(|_| !self.partitions.is_empty()).into_iter().collect()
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
