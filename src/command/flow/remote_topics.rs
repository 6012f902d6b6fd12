//! `strait repair restore`, `recopy` and `prune`, which delete remote topics after a confirmation.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::chosen_topic::matching;
use crate::command::daemon::answers::flows::TopicList;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, rows_of, show};
use crate::command::kafka::{Columns, Output};
use crate::{Failure, output};

const RECOPIED: Columns = Columns {
    all: &[
        "topic",
        "remote_topic",
        "partitions",
        "remote_offsets",
        "source_offsets",
        "saved_records",
        "saved_topic",
    ],
    table: &["topic", "remote_topic", "partitions", "remote_offsets", "source_offsets", "saved_records"],
};
const RESTORED: Columns = Columns {
    all: &[
        "topic",
        "remote_topic",
        "restored_records",
        "saved_records",
        "saved_topic",
        "rereading_groups",
        "renumbered_records",
    ],
    table: &["topic", "restored_records", "renumbered_records", "saved_records", "rereading_groups"],
};
const PRUNED: Columns = Columns::few(&["topic", "remote_topic", "partitions", "remote_offsets"]);

pub(super) struct Deletion<'a> {
    pub(super) daemon: &'a DaemonArguments,
    pub(super) flow: &'a str,
    pub(super) change: &'a ChangeArguments,
    pub(super) yes: bool,
}

impl Deletion<'_> {
    pub(super) fn restore(&self, output: Output, topics: &[String]) -> Result<(), Failure> {
        let question =
            "produce these records at the source, and then delete the remote topic and copy it again";
        let answer = self.replace(output, ("restore", &[]), topics, question, &RESTORED)?;
        output::tell(
            "groups continue at their last synced offsets, so they read again what they consumed after that sync",
        );
        let answers = answer["topics"].as_array().into_iter().flatten();
        let named = answers.filter_map(|answer| answer["streams_applications"].as_array()).flatten();
        if let applications @ [_, ..] =
            &Vec::from_iter(BTreeSet::from_iter(named.filter_map(Value::as_str)))[..]
        {
            output::tell(&format!(
                "warning: the state of these Kafka Streams applications may be wrong after the restore; if an aggregate has to be exact, \
                 reset the application and process its input again: {}",
                applications.join(", ")
            ));
        }
        output::tell(&format!(
            "records that had no copy yet are lost, and their number is not known; `strait status {} losses` {} the offsets at which the \
             copy ended",
            self.flow,
            if self.change.is_dry() { "will then list" } else { "lists" }
        ));
        Ok(())
    }

    pub(super) fn recopy(&self, output: Output, topics: &[String], discards: bool) -> Result<(), Failure> {
        let (query, question) = match discards {
            true => (
                &[("discard", "true")][..],
                "delete this remote topic, and keep only the records that the source still has",
            ),
            false => (
                &[][..],
                "save what only this remote topic has, delete it, and copy the source's topic again",
            ),
        };
        self.replace(output, ("recopy", query), topics, question, &RECOPIED).map(drop)
    }

    fn replace(
        &self,
        output: Output,
        request: (&str, &[(&str, &str)]),
        topics: &[String],
        question: &str,
        columns: &'static Columns,
    ) -> Result<Value, Failure> {
        let (answer, flow) = (self.run(output, request, topics, question, columns)?, self.flow);
        if self.change.is_dry() {
            return Ok(answer);
        }
        let answers = answer["topics"].as_array().map_or(&[][..], Vec::as_slice);
        for (topic, answer) in topics.iter().zip(answers) {
            Self::tell_saved(answer);
            if let Some(count @ 1..) = answer["renumbered_records"].as_u64() {
                output::tell(&format!(
                    "{count} records of {topic} have new offsets, because the earlier ones were taken or are not known. Groups are \
                     translated, but applications that store offsets elsewhere must reset them"
                ));
            }
            if answer["stays_paused"] == true {
                output::tell(&format!(
                    "the topic has no copy while it is paused; run `strait flow resume {flow} --topic {topic}`"
                ));
            }
        }
        if answers.iter().any(|answer| answer["stays_paused"] != true) {
            output::tell(&format!("the new copy has begun; `strait flow wait {flow}` shows its progress"));
        }
        Ok(answer)
    }

    pub(super) fn tell_saved(answer: &Value) {
        if let Some(saved) = answer["saved_topic"].as_str() {
            output::tell(&format!(
                "the saved records are in {saved} at the target; delete that topic when you are done"
            ));
        }
    }

    pub(super) fn prune(&self, output: Output, topics: &[String]) -> Result<(), Failure> {
        let mut listed: Option<Vec<String>> = None;
        let mut unused = || match listed.clone() {
            Some(listed) => Ok(listed),
            None => Ok(listed.insert([self.unused("orphaned")?, self.unused("renamed")?].concat()).clone()),
        };
        let topics = match topics {
            [] => unused()?,
            _ => topics.iter().map(|one| matching(one, &mut unused)).collect::<Result<Vec<_>, _>>()?.concat(),
        };
        if topics.is_empty() {
            output::tell("no orphaned topics");
            return Ok(());
        }
        let question = "delete these remote topics, whose records may exist nowhere else";
        let answer = self.run(output, ("prune", &[]), &topics, question, &PRUNED)?;
        if !self.change.is_dry() {
            answer["topics"].as_array().into_iter().flatten().for_each(Self::tell_saved);
        }
        Ok(())
    }

    /// The topics in a state, each of which has a remote topic that gets no more records.
    pub(super) fn unused(&self, state: &str) -> Result<Vec<String>, Failure> {
        let path = ["v1", "flows", self.flow, "topics"];
        let list: TopicList =
            self.daemon.call_as(&Request { query: vec![("state", state)], ..Request::get(&path) })?;
        Ok(list.not_copied.into_iter().map(|orphan| orphan.topic).collect())
    }

    pub(super) fn call(
        &self,
        verb: &str,
        query: &[(&str, &str)],
        topic: &str,
        is_dry: bool,
    ) -> Result<Value, Failure> {
        let path = ["v1", "flows", self.flow, "topics", topic, verb];
        self.change.finish(
            self.daemon,
            Request { method: "POST", query: query.to_vec(), ..Request::get(&path) },
            is_dry,
        )
    }

    /// Plans for all topics first, so that a misspelled name stops the command before it deletes anything.
    fn run(
        &self,
        output: Output,
        (verb, query): (&str, &[(&str, &str)]),
        topics: &[String],
        question: &str,
        columns: &'static Columns,
    ) -> Result<Value, Failure> {
        let call = |is_dry: bool| -> Result<Value, Failure> {
            let call = |topic: &String| self.call(verb, query, topic, is_dry);
            Ok(json!({ "topics": topics.iter().map(call).collect::<Result<Vec<_>, _>>()? }))
        };
        let answer = if self.change.is_dry() {
            let planned = call(true)?;
            output::tell(&format!("dry run: the command would {question}; it changed nothing"));
            planned
        } else {
            // The plan of a recopy reads both topics, so it is made only if somebody needs it.
            if !self.yes || topics.len() > 1 {
                let planned = call(true)?;
                self.change
                    .confirmed(self.yes, question, &|| Ok((columns, rows_of(&planned, "topics", columns))))?;
            }
            call(false)?
        };
        show(output, &answer, "topics", columns).map(|()| answer)
    }
}
