//! `strait repair recopy` and `prune`, which delete remote topics after a confirmation.

use serde_json::{Value, json};

use crate::command::daemon::answers::flows::TopicList;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, rows_of, show};
use crate::command::kafka::{Columns, Output};
use crate::{Failure, output};

const RECOPIED: Columns =
    Columns::few(&["topic", "remote_topic", "partitions", "remote_offsets", "source_offsets"]);
const PRUNED: Columns = Columns::few(&["topic", "remote_topic", "partitions", "remote_offsets"]);

pub(super) struct Deletion<'a> {
    pub(super) daemon: &'a DaemonArguments,
    pub(super) flow: &'a str,
    pub(super) change: &'a ChangeArguments,
    pub(super) yes: bool,
}

impl Deletion<'_> {
    pub(super) fn recopy(&self, output: Output, topic: &str) -> Result<(), Failure> {
        let question = "delete this remote topic, and copy only the records that the source still has";
        self.run(output, "recopy", &[topic.to_owned()], question, &RECOPIED)?;
        if !self.change.is_dry() {
            output::tell(&format!(
                "the new copy has begun; `strait flow wait {}` shows its progress",
                self.flow
            ));
        }
        Ok(())
    }

    pub(super) fn prune(&self, output: Output, topics: &[String]) -> Result<(), Failure> {
        let topics = if topics.is_empty() { self.orphans()? } else { topics.to_vec() };
        if topics.is_empty() {
            output::tell("no orphaned topics");
            return Ok(());
        }
        self.run(
            output,
            "prune",
            &topics,
            "delete these remote topics, whose records exist nowhere else",
            &PRUNED,
        )
    }

    fn orphans(&self) -> Result<Vec<String>, Failure> {
        let path = ["v1", "flows", self.flow, "topics"];
        let list: TopicList =
            self.daemon.call_as(&Request { query: vec![("state", "orphaned")], ..Request::get(&path) })?;
        Ok(list.not_copied.into_iter().map(|orphan| orphan.topic).collect())
    }

    /// Plans for all topics first, so that a misspelled name stops the command before it deletes anything.
    fn run(
        &self,
        output: Output,
        verb: &str,
        topics: &[String],
        question: &str,
        columns: &'static Columns,
    ) -> Result<(), Failure> {
        let call = |is_dry: bool| -> Result<Value, Failure> {
            let call = |topic: &String| {
                let path = ["v1", "flows", self.flow, "topics", topic, verb];
                self.change.begin(self.daemon, Request { method: "POST", ..Request::get(&path) }, is_dry)
            };
            Ok(json!({ "topics": topics.iter().map(call).collect::<Result<Vec<_>, _>>()? }))
        };
        let planned = call(true)?;
        if self.change.is_dry() {
            output::tell("dry run: the command would delete these remote topics; it changed nothing");
            return show(output, &planned, "topics", columns);
        }
        self.change.confirmed(self.yes, question, &|| Ok((columns, rows_of(&planned, "topics", columns))))?;
        show(output, &call(false)?, "topics", columns)
    }
}
