//! The records that an edit stores in the state topic, and the flow that results from them.

use serde_json::{Map, Value};
use strait_failover::placement::Wanted;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Configuration, Flow, Problem};

use super::{Author, Edit, wrong};
use crate::control::ControlError;
use crate::control::desired::{
    EXISTENCE, Existence, RESTART, Settings, desired_flow, is_override, merged_flow,
};
use crate::control::documents::outlives_flow;
use crate::control::drift::with_override;
use crate::control::effective::PAUSED;
use crate::control::pause_end::{PAUSE_END, PauseEnd, pause_end};

/// Records to write, and names of those to remove.
#[derive(Default)]
pub(super) struct Records {
    pub(super) written: Vec<(String, Setting)>,
    pub(super) removed: Vec<String>,
}

impl Records {
    pub(super) fn is_empty(&self) -> bool {
        self.written.is_empty() && self.removed.is_empty()
    }

    pub(super) fn applied_to(&self, mut settings: Settings) -> Settings {
        settings.extend(self.written.iter().cloned());
        settings.retain(|name, _| !self.removed.contains(name));
        settings
    }

    /// A new `topics_exclude` may repeat the patterns that a move adds to it. Stored as a change, they would outlast the move.
    pub(super) fn leave_moved_topics_to(&mut self, wanted: &Wanted) {
        let moved = wanted.left_out.exclusions();
        for (_, setting) in self.written.iter_mut().filter(|(name, _)| name == "topics_exclude") {
            if let Ok(mut patterns) = serde_json::from_str::<Vec<String>>(&setting.value) {
                patterns.retain(|pattern| !moved.contains(pattern));
                setting.value = Value::from(patterns).to_string();
            }
        }
    }

    /// A change back to the file's value removes the override, which would hide later edits of the file. Any other change of
    /// `paused` than a timed pause cancels the end of a pause.
    pub(super) fn tidy(&mut self, of_file: Option<&Flow>, stored: &Settings) {
        let is_written = |wanted: &str| self.written.iter().any(|(name, _)| name == wanted);
        if (is_written(PAUSED) || self.removed.iter().any(|name| name == PAUSED)) && !is_written(PAUSE_END) {
            self.removed.push(PAUSE_END.to_owned());
        }
        // An override of `standby` changes the defaults that the other overrides replace.
        let standby = self.applied_to(stored.clone()).remove(Flow::STANDBY);
        let switched = of_file.zip(standby).and_then(|(flow, one)| with_override(flow, Flow::STANDBY, &one));
        let is_of_file = |(name, setting): &mut (String, Setting)| {
            // Only a file can pause a topic from the start.
            let pauses_nothing = of_file.is_none() && name == "paused_topics" && setting.value == "[]";
            pauses_nothing
                || switched.as_ref().filter(|_| name != Flow::STANDBY).or(of_file).is_some_and(|flow| {
                    is_override(name) && with_override(flow, name, setting).as_ref() == Some(flow)
                })
        };
        self.removed.extend(self.written.extract_if(.., is_of_file).map(|(name, _)| name));
        self.removed.retain(|name| stored.contains_key(name));
    }

    pub(super) fn overrides_file(&self, is_of_file: bool, edit: &Edit) -> bool {
        match edit {
            Edit::Create(_) => true,
            Edit::Delete => is_of_file,
            _ => self.written.iter().any(|(name, _)| is_override(name)),
        }
    }
}

/// The records that an edit makes.
pub(super) fn records(
    id: &str,
    edit: &Edit,
    settings: &Settings,
    before: Option<&Flow>,
    author: &Author,
) -> Result<Records, ControlError> {
    let of_settings = |table: &Map<String, Value>| {
        let mut records = Records::default();
        for (name, value) in table {
            let key = Flow::KEYS.iter().find(|key| key.is_named(name));
            let name = key.map_or(name.as_str(), |key| key.name()).to_owned();
            match value {
                Value::Null if settings.contains_key(&name) => records.removed.push(name),
                Value::Null => {}
                value => records.written.push((name, author.setting(value))),
            }
        }
        records
    };
    match (edit, before) {
        (Edit::Create(_), Some(_)) => Err(ControlError::Exists(id.to_owned())),
        (Edit::Create(table), None) => {
            let mut table = table.clone();
            let end = |value: Option<Value>| {
                value.and_then(|value| Some(value.as_str()?.to_owned())).unwrap_or_default()
            };
            let existence = Existence::Created {
                source: end(table.remove("source")),
                target: end(table.remove("target")),
            };
            let mut records = of_settings(&table);
            records.written.push((EXISTENCE.to_owned(), author.setting(&existence)));
            let is_left = |name: &&String| {
                !outlives_flow(name) && !records.written.iter().any(|(written, _)| written == *name)
            };
            records.removed = settings.keys().filter(is_left).cloned().collect();
            Ok(records)
        }
        (Edit::Reset { .. }, _) => {
            let removed = settings.keys().filter(|name| is_override(name) || *name == EXISTENCE);
            Ok(Records { written: Vec::new(), removed: removed.cloned().collect() })
        }
        (_, None) => Err(ControlError::NoFlow(id.to_owned())),
        (Edit::Pause { until_ms }, Some(before)) => pause(before, settings, *until_ms, author),
        (Edit::EndPause(end), Some(_)) if pause_end(settings) != Some(*end) => Ok(Records::default()),
        (Edit::EndPause(_), Some(_)) => Ok(Records {
            written: vec![(PAUSED.to_owned(), author.setting(&false))],
            removed: vec![PAUSE_END.to_owned()],
        }),
        (Edit::SelectTopic { topic, is_copied }, Some(before)) => {
            let after = before
                .with_topic(topic, *is_copied)
                .map_err(|problem| ControlError::Settings(vec![problem]))?;
            let lists = [
                ("topics", &before.topics, &after.topics),
                ("topics_exclude", &before.topics_exclude, &after.topics_exclude),
            ];
            let changed = lists.into_iter().filter(|(_, old, new)| old != new);
            Ok(Records {
                written: changed.map(|(key, _, new)| (key.to_owned(), author.setting(new))).collect(),
                removed: Vec::new(),
            })
        }
        (Edit::Change(table), Some(_)) => Ok(of_settings(table)),
        (Edit::Delete, Some(_)) => {
            let written = vec![(EXISTENCE.to_owned(), author.setting(&Existence::Deleted))];
            let removed =
                settings.keys().filter(|name| *name != EXISTENCE && !outlives_flow(name)).cloned().collect();
            Ok(Records { written, removed })
        }
        (Edit::Restart, Some(_)) => {
            Ok(Records { written: vec![(RESTART.to_owned(), author.setting(&true))], removed: Vec::new() })
        }
        (Edit::PauseTopics { names, is_paused }, Some(before)) => {
            paused_topics(before, names, *is_paused, author)
        }
        (Edit::LimitTopic { topic, bytes }, Some(before)) => {
            let tables = before
                .with_topic_limit(topic, *bytes)
                .map_err(|problem| ControlError::Settings(vec![problem]))?;
            let written = (tables != before.topic_settings)
                .then(|| ("topic_settings".to_owned(), author.setting(&tables)));
            Ok(Records { written: Vec::from_iter(written), removed: Vec::new() })
        }
    }
}

/// The records of a pause. A flow that is paused without an end gets none.
fn pause(
    before: &Flow,
    settings: &Settings,
    until_ms: Option<i64>,
    author: &Author,
) -> Result<Records, ControlError> {
    let mut written = vec![(PAUSED.to_owned(), author.setting(&true))];
    if let Some(until_ms) = until_ms {
        let since_ms = match (before.paused, pause_end(settings)) {
            (false, _) => unix_ms(),
            (true, Some(end)) => end.since_ms,
            (true, None) => {
                let id = before.id();
                return Err(ControlError::Conflict(format!(
                    "flow {id} is already paused indefinitely, and a timed pause would resume it when \
                     the time is up; if you want that, resume the flow first"
                )));
            }
        };
        written.push((PAUSE_END.to_owned(), author.setting(&PauseEnd { since_ms, until_ms })));
    }
    Ok(Records { written, removed: Vec::new() })
}

/// The record of which topics are paused, with others added or removed.
fn paused_topics(
    before: &Flow,
    names: &[String],
    is_paused: bool,
    author: &Author,
) -> Result<Records, ControlError> {
    let of_paused = names.iter().find(|name| !is_paused && is_part_of_any(name, &before.paused_topics));
    if let Some(name) = of_paused {
        return Err(wrong("partitions", name, "no partitions, because the whole topic is paused"));
    }
    let mut paused = before.paused_topics.clone();
    let is_ended = |name: &String| names.contains(name) || !is_paused && is_part_of_any(name, names);
    paused.retain(|name| !is_ended(name));
    if is_paused {
        paused.extend(names.iter().cloned());
    }
    if paused == before.paused_topics {
        return Ok(Records::default());
    }
    let written = vec![("paused_topics".to_owned(), author.setting(&paused))];
    Ok(Records { written, removed: Vec::new() })
}

/// Whether a name is that of a partition of one of these topics.
fn is_part_of_any(name: &str, topics: &[String]) -> bool {
    name.rsplit_once(':').is_some_and(|(topic, _)| topics.iter().any(|other| other == topic))
}

/// The flow as it is with new records, if the whole configuration allows it.
pub(super) fn after(
    configuration: &Configuration,
    (id, derived): (&str, Option<Flow>),
    settings: Settings,
    records: &Records,
) -> Result<Option<Flow>, ControlError> {
    let (before, mut settings) = (settings.clone(), records.applied_to(settings));
    let of_file = configuration.flows.iter().find(|flow| flow.id() == id);
    let existence = settings.get(EXISTENCE).and_then(|setting| serde_json::from_str(&setting.value).ok());
    let baseline = match (of_file, existence) {
        (Some(flow), _) => flow.clone(),
        (None, Some(Existence::Created { source, target })) => Flow::new(source, target),
        (None, _) if let Some(derived) = derived => derived,
        (None, _) => return Ok(None),
    };
    let is_new = |problem: &Problem| records.written.iter().any(|(name, _)| *name == problem.key);
    // An earlier change that is not in force must not stand in the way of this one.
    let ignored =
        desired_flow(&baseline, of_file.is_some(), &before).into_iter().flat_map(|one| one.problems);
    for problem in ignored.filter(|problem| !is_new(problem)) {
        settings.remove(&problem.key);
    }
    let Some(desired) = merged_flow(&baseline, of_file.is_some(), &settings) else { return Ok(None) };
    let problems: Vec<Problem> = desired.problems.into_iter().filter(is_new).collect();
    if !problems.is_empty() {
        return Err(ControlError::Settings(problems));
    }
    let mut changed = configuration.clone();
    changed.flows.retain(|flow| flow.id() != id);
    let index = changed.flows.len();
    changed.flows.push(desired.flow.clone());
    let of_flow = format!("flows[{index}]");
    let problems = changed.validate().into_iter().filter_map(|problem| {
        let key = problem.key.strip_prefix(&of_flow)?;
        Some(Problem { key: key.trim_start_matches('.').to_owned(), ..problem.clone() })
    });
    let problems: Vec<Problem> = problems.collect();
    if problems.is_empty() { Ok(Some(desired.flow)) } else { Err(ControlError::Settings(problems)) }
}
