//! Changes that a person makes: checked, shown, written to the state topic of the target, and applied.

use std::time::Duration;

use serde_json::{Map, Value};
use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_failover::way_back::is_moved_pattern;
use strait_http::AuditedChanges;
use strait_replicator_core::copy::StateName;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::configuration::{Configuration, Flow, Problem, Start, problem};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tracing::info;

use super::desired::{
    Asked, DesiredFlow, EXISTENCE, Existence, RESTART, Settings, desired_flow, is_override, request_name,
};
use super::documents::outlives_flow;
use super::drift::with_override;
use super::effective::PAUSED;
use super::pause_end::{PAUSE_END, PauseEnd, changed_end, pause_end};
use super::plan::ChangeKind;
use super::{Change, Control, ControlError, PartitionChange, plan};

/// For questions to a source.
const SOURCE_LIMIT: Duration = Duration::from_secs(5);

/// Who changes something, and why.
#[derive(Clone, Debug, Default)]
pub struct Author {
    pub name: String,
    pub reason: String,
}

/// How a change is made.
#[derive(Clone, Debug, Default)]
pub struct How {
    pub author: Author,
    pub dry_run: bool,
    /// The tag that the flow's settings must still have.
    pub tag: Option<String>,
    /// A caller of REST asks for it, not a step of a failover. If the file wins, such a change must not override it.
    pub is_external: bool,
    /// Receives the changed values for the audit log.
    pub audit: AuditedChanges,
}

/// What is to be done to a flow.
#[derive(Clone, Debug)]
pub enum Edit {
    Create(Map<String, Value>),
    /// Null returns a setting to that of the file.
    Change(Map<String, Value>),
    Delete,
    Restart,
    /// Adds topics or partitions to those that are paused, or removes them.
    PauseTopics {
        names: Vec<String>,
        is_paused: bool,
    },
    /// Sets the rate limit of one topic in bytes per second; 0 removes it.
    LimitTopic {
        topic: String,
        bytes: u64,
    },
    /// Adds one topic to those that are copied, or removes it.
    SelectTopic {
        topic: String,
        is_copied: bool,
    },
    /// Pauses the flow, until a time in milliseconds since 1970 or until somebody resumes it.
    Pause {
        until_ms: Option<i64>,
    },
    /// Removes this end of a pause, unless somebody has changed it since. Without `resumes` the flow stays paused.
    EndPause {
        end: PauseEnd,
        resumes: bool,
    },
    /// Removes all that this target stores in place of the file: changed keys, a creation or a deletion.
    Reset {
        target: String,
    },
}

/// What is to be done to partitions.
#[derive(Clone, Copy, Debug)]
pub enum PartitionEdit {
    ResetTo(ResetTo),
    /// Without a range the record at which the partition stands.
    Skip(Option<(i64, i64)>),
}

#[derive(Clone, Copy, Debug)]
pub enum ResetTo {
    Start(Start),
    Offset(i64),
}

/// Records to write, and names of those to remove.
#[derive(Default)]
struct Records {
    written: Vec<(String, Setting)>,
    removed: Vec<String>,
}

impl Author {
    pub(super) fn setting(&self, value: &impl serde::Serialize) -> Setting {
        Setting {
            value: serde_json::to_string(value).unwrap_or_default(),
            changed_by: self.name.clone(),
            reason: self.reason.clone(),
            at_ms: unix_ms(),
        }
    }
}

/// A tag that differs when some setting of the flow differs.
pub fn tag_of(flow: &Flow) -> String {
    let values: Vec<(&str, Value)> =
        flow.values().into_iter().map(|(key, value)| (key.name(), value)).collect();
    let text = serde_json::to_string(&values).unwrap_or_default();
    // FNV-1a: the same in every build, so that a tag is good at each worker.
    let hash = text.bytes().fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    format!("\"{hash:016x}\"")
}

impl Control {
    /// Changes a flow, and gives what that did, or would do.
    pub async fn edit(&self, id: &str, edit: Edit, how: &How) -> Result<Change, ControlError> {
        let target = self.target_of(id, &edit)?;
        let kept = self.kept(&target).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let failed = |source| ControlError::Target { alias: target.clone(), source };
        let mut kept = kept.lock().await;
        self.read_target(&target, &mut kept).await.map_err(failed)?;
        let (configuration, settings, before) = self.as_it_is(&target, id);
        let before = before.map(|desired| desired.flow);
        if let (Some(wanted), Some(flow)) = (&how.tag, &before)
            && *wanted != tag_of(flow)
        {
            return Err(ControlError::Outdated(tag_of(flow)));
        }
        let (records, after) = self.prepare((&target, id), edit.clone(), before.clone(), how).await?;
        if let (Some(before), Some(after)) = (&before, &after)
            && how.is_external
        {
            check_moved_topics_stay_out(before, after)?;
        }
        let mut change = Change::new(id, before.as_ref(), after.as_ref(), how.dry_run);
        if matches!(edit, Edit::Restart) {
            change.kind = ChangeKind::Restarted;
        }
        let ends = changed_end(pause_end(&settings), pause_end(&records.applied_to(settings)));
        if ends.is_some() && change.kind == ChangeKind::Unchanged {
            change.kind = ChangeKind::Changed;
        }
        change.settings.extend(ends);
        // A step of a failover must not wait for a source that hangs.
        if how.is_external {
            self.add_topics(&configuration, &mut change, (before.as_ref(), after.as_ref())).await;
        }
        if how.dry_run || change.kind == ChangeKind::Unchanged && records.is_empty() {
            return Ok(change);
        }
        let Author { name, reason } = &how.author;
        info!(flow = id, kind = ?change.kind, by = name, reason, "flow is changed");
        let written = kept.write(id, records.written, records.removed).await;
        self.take_in(&target, written.map_err(failed)?);
        change.report(&how.audit);
        // An error means that nobody follows changes.
        let _ = self.0.changed.send(change.clone());
        Ok(change)
    }

    /// The records of an edit, and the flow that results. This compiles patterns, so it does not run on the caller's thread.
    async fn prepare(
        &self,
        (target, id): (&str, &str),
        edit: Edit,
        before: Option<Flow>,
        how: &How,
    ) -> Result<(Records, Option<Flow>), ControlError> {
        let (configuration, settings, _) = self.as_it_is(target, id);
        let (in_force, is_locked) = {
            let known = self.known();
            let mut changes = known.in_force(&configuration, known.overrides());
            let in_force = changes.get_mut(target).and_then(|flows| flows.remove(id));
            (in_force.unwrap_or_default(), known.file_wins && how.is_external)
        };
        let (id, author) = (id.to_owned(), how.author.clone());
        let prepared = spawn_blocking(move || {
            let mut records = records(&id, &edit, &settings, before.as_ref(), &author)?;
            let of_file = configuration.flows.iter().find(|flow| flow.id() == id);
            records.tidy(of_file, &settings);
            if is_locked && records.overrides_file(of_file.is_some(), &edit) {
                return Err(ControlError::Conflict(
                    "this daemon runs with --file-wins, so flows can be changed only in its configuration file: edit the file and run `strait config reload`".to_owned(),
                ));
            }
            let after = after(&configuration, &id, in_force, &records)?;
            Ok((records, after))
        });
        prepared.await.map_err(|error| ControlError::Configuration(error.to_string()))?
    }

    /// Adds a topic to a flow or removes it. A misspelled name would change nothing, so the source must have the topic, unless
    /// `topics` names it.
    pub async fn select_topic(
        &self,
        id: &str,
        topic: String,
        is_copied: bool,
        how: &How,
    ) -> Result<Change, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        if !flow.topics.iter().any(|pattern| pattern.replace(r"\.", ".") == topic) {
            let source = self.source(&self.configuration(), id, &flow.source).await?;
            existing_partitions(&source, &topic, None).await?;
        }
        self.edit(id, Edit::SelectTopic { topic, is_copied }, how).await
    }

    /// Limits the rate of a topic. A misspelled name would limit nothing, so the source must have the topic.
    pub async fn limit_topic(
        &self,
        id: &str,
        topic: String,
        bytes: u64,
        how: &How,
    ) -> Result<Change, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        if flow.rate_limit_of(&topic).is_none() {
            let source = self.source(&self.configuration(), id, &flow.source).await?;
            existing_partitions(&source, &topic, None).await?;
        }
        self.edit(id, Edit::LimitTopic { topic, bytes }, how).await
    }

    /// Asks whoever copies partitions for something, and gives what it does to them.
    pub async fn edit_partitions(
        &self,
        id: &str,
        (topic, partitions): (&str, Option<&[i32]>),
        edit: PartitionEdit,
        how: &How,
    ) -> Result<Vec<PartitionChange>, ControlError> {
        let flow = self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow;
        let status = self.status().flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let source = self.source(&self.configuration(), id, &flow.source).await?;
        let numbers = existing_partitions(&source, topic, partitions).await?;
        let position = |partition: i32| {
            let mut known = status.partitions.iter();
            known.find(|known| known.topic == topic && known.partition == partition)?.position
        };
        let ranges: Vec<(i32, Asked)> = match edit {
            PartitionEdit::ResetTo(to) => {
                let offsets = offsets(&source, &flow, (topic, &numbers), to).await?;
                offsets.into_iter().map(|(partition, offset)| (partition, Asked::Reset { offset })).collect()
            }
            PartitionEdit::Skip(None) => {
                let is_refused = |partition: &i32| {
                    let mut known = status.partitions.iter();
                    let known = known.find(|known| known.topic == topic && known.partition == *partition);
                    known.is_some_and(|known| known.state == StateName::Refused)
                };
                if let Some(other) = numbers.iter().find(|partition| !is_refused(partition)) {
                    let allowed = format!("offsets, as partition {other} is not stopped at a refused record");
                    return Err(wrong("first_offset", "", &allowed));
                }
                numbers.into_iter().map(|partition| (partition, Asked::SkipRefused)).collect()
            }
            PartitionEdit::Skip(Some((first_offset, last_offset))) => {
                let place = (topic, numbers.as_slice());
                let ends = offsets(&source, &flow, place, ResetTo::Start(Start::Latest)).await?;
                if let Some((_, end)) = ends.iter().find(|(_, end)| last_offset >= *end) {
                    return Err(wrong(
                        "last_offset",
                        &last_offset.to_string(),
                        &format!("less than {end}, the end"),
                    ));
                }
                numbers
                    .into_iter()
                    .map(|partition| (partition, Asked::Skip { first_offset, last_offset }))
                    .collect()
            }
        };
        let changes = ranges
            .iter()
            .map(|(partition, asked)| change_of((topic, *partition), position(*partition), *asked));
        let changes: Vec<PartitionChange> = changes.collect();
        if how.dry_run {
            return Ok(changes);
        }
        let written = ranges
            .iter()
            .map(|(partition, asked)| (request_name(topic, *partition), how.author.setting(asked)));
        let kept = self.kept(&flow.target).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?;
        let written = kept.lock().await.write(id, written.collect(), Vec::new()).await;
        let failed = |source| ControlError::Target { alias: flow.target.clone(), source };
        self.take_in(&flow.target, written.map_err(failed)?);
        for PartitionChange { partition, from_offset, to_offset, .. } in &changes {
            let key = format!("position of {topic}:{partition}");
            how.audit.add(Some(id), &key, &(*from_offset).into(), &(*to_offset).into());
        }
        let Author { name, reason } = &how.author;
        info!(
            flow = id,
            topic,
            partitions = ranges.len(),
            ?edit,
            by = name,
            reason,
            "partitions are changed"
        );
        Ok(changes)
    }

    /// Adds which topics a change takes in or leaves out, if the source tells.
    pub(super) async fn add_topics(
        &self,
        configuration: &Configuration,
        change: &mut Change,
        (before, after): (Option<&Flow>, Option<&Flow>),
    ) {
        let Some(flow) = before.or(after) else { return };
        let is_about_topics = change.settings.iter().any(|setting| !setting.key.starts_with("rate_limit"));
        if is_about_topics
            && let Ok(source) = self.source(configuration, &change.flow, &flow.source).await
            && let Ok(Ok(metadata)) = timeout(SOURCE_LIMIT, source.refresh(None)).await
        {
            let (before, after) = (before.cloned(), after.cloned());
            change.topics =
                spawn_blocking(move || plan::topics(&metadata, before.as_ref(), after.as_ref())).await.ok();
        }
    }

    fn target_of(&self, id: &str, edit: &Edit) -> Result<String, ControlError> {
        match edit {
            Edit::Create(settings) => {
                let target = settings.get("target").and_then(Value::as_str).unwrap_or_default();
                let configuration = self.configuration();
                if configuration.clusters.contains_key(target) {
                    return Ok(target.to_owned());
                }
                let known: Vec<&str> = configuration.clusters.keys().map(String::as_str).collect();
                Err(wrong("target", target, &format!("a cluster of the configuration: {}", known.join(", "))))
            }
            Edit::Reset { target } => Ok(target.clone()),
            _ => Ok(self.flow(id).ok_or_else(|| ControlError::NoFlow(id.to_owned()))?.flow.target),
        }
    }

    /// The configuration, what the target keeps of a flow, and the flow that follows.
    fn as_it_is(&self, target: &str, id: &str) -> (Configuration, Settings, Option<DesiredFlow>) {
        let known = self.known();
        let settings = known.changes.get(target).and_then(|of_target| of_target.get(id)).cloned();
        let flow = known.desired().remove(id);
        (known.configuration.clone(), settings.unwrap_or_default(), flow)
    }

    /// A connection to a flow's source: that of the flow, if it runs here.
    pub(super) async fn source(
        &self,
        configuration: &Configuration,
        id: &str,
        alias: &str,
    ) -> Result<Cluster, ControlError> {
        let is_unchanged =
            self.known().configuration.clusters.get(alias) == configuration.clusters.get(alias);
        if let Some(handle) = self.registry().get(id).filter(|_| is_unchanged) {
            return Ok(handle.source);
        }
        let failed = |reason: String| ControlError::Source { alias: alias.to_owned(), reason };
        let cluster =
            configuration.clusters.get(alias).ok_or_else(|| failed("it is not configured".to_owned()))?;
        match timeout(SOURCE_LIMIT, Cluster::connect(cluster.client_config())).await {
            Ok(connected) => connected.map_err(|error| failed(error.to_string())),
            Err(_) => Err(failed(format!("no answer within {SOURCE_LIMIT:?}"))),
        }
    }
}

impl Records {
    fn is_empty(&self) -> bool {
        self.written.is_empty() && self.removed.is_empty()
    }

    fn applied_to(&self, mut settings: Settings) -> Settings {
        settings.extend(self.written.iter().cloned());
        settings.retain(|name, _| !self.removed.contains(name));
        settings
    }

    /// A change back to the file's value removes the override, which would hide later edits of the file. Any other change of
    /// `paused` than a timed pause cancels the end of a pause.
    fn tidy(&mut self, of_file: Option<&Flow>, stored: &Settings) {
        let is_written = |wanted: &str| self.written.iter().any(|(name, _)| name == wanted);
        if (is_written(PAUSED) || self.removed.iter().any(|name| name == PAUSED)) && !is_written(PAUSE_END) {
            self.removed.push(PAUSE_END.to_owned());
        }
        let is_of_file = |(name, setting): &mut (String, Setting)| {
            of_file.is_some_and(|flow| {
                is_override(name) && with_override(flow, name, setting).as_ref() == Some(flow)
            })
        };
        self.removed.extend(self.written.extract_if(.., is_of_file).map(|(name, _)| name));
        self.removed.retain(|name| stored.contains_key(name));
    }

    fn overrides_file(&self, is_of_file: bool, edit: &Edit) -> bool {
        match edit {
            Edit::Create(_) => true,
            Edit::Delete => is_of_file,
            _ => self.written.iter().any(|(name, _)| is_override(name)),
        }
    }
}

pub(super) fn wrong(key: &str, value: &str, allowed: &str) -> ControlError {
    ControlError::Settings(vec![problem(key, value, allowed)])
}

/// Copying a topic whose clients work at the target would append old records to it without anybody's decision.
fn check_moved_topics_stay_out(before: &Flow, after: &Flow) -> Result<(), ControlError> {
    let mut moved = before.topics_exclude.iter().filter(|pattern| is_moved_pattern(pattern));
    let Some(missing) = moved.find(|pattern| !after.topics_exclude.contains(pattern)) else { return Ok(()) };
    let allowed =
        format!("a list that still has `{missing}`, because these topics have moved to {}", before.target);
    Err(wrong("topics_exclude", &after.topics_exclude.join(", "), &allowed))
}

/// The records that an edit makes.
fn records(
    id: &str,
    edit: &Edit,
    settings: &Settings,
    before: Option<&Flow>,
    author: &Author,
) -> Result<Records, ControlError> {
    let of_settings = |table: &Map<String, Value>| {
        let mut records = Records::default();
        for (name, value) in table {
            // A former name stands for the key.
            let key = Flow::KEYS.iter().find(|key| key.former == Some(name.as_str()));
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
        (Edit::EndPause { end, .. }, Some(_)) if pause_end(settings) != Some(*end) => Ok(Records::default()),
        (Edit::EndPause { resumes, .. }, Some(_)) => {
            let written = resumes.then(|| (PAUSED.to_owned(), author.setting(&false)));
            Ok(Records { written: Vec::from_iter(written), removed: vec![PAUSE_END.to_owned()] })
        }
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

/// The records of a pause. A flow that is paused without an end gets none, because it may be paused for a failover.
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
                    "flow {id} is already paused without an end, and a timed pause would resume it; resume it first if you want that"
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
        return Err(wrong("partitions", name, "none, as the topic is paused as a whole"));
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
fn after(
    configuration: &Configuration,
    id: &str,
    settings: Settings,
    records: &Records,
) -> Result<Option<Flow>, ControlError> {
    let settings = records.applied_to(settings);
    let of_file = configuration.flows.iter().find(|flow| flow.id() == id);
    let existence = settings.get(EXISTENCE).and_then(|setting| serde_json::from_str(&setting.value).ok());
    let baseline = match (of_file, existence) {
        (Some(flow), _) => flow.clone(),
        (None, Some(Existence::Created { source, target })) => Flow::new(source, target),
        (None, _) => return Ok(None),
    };
    let Some(desired) = desired_flow(&baseline, of_file.is_some(), &settings) else { return Ok(None) };
    let is_new = |problem: &Problem| records.written.iter().any(|(name, _)| *name == problem.key);
    let problems: Vec<Problem> = desired.problems.into_iter().filter(is_new).collect();
    if !problems.is_empty() {
        return Err(ControlError::Settings(problems));
    }
    let mut flows: Vec<Flow> = configuration.flows.iter().filter(|flow| flow.id() != id).cloned().collect();
    let index = flows.len();
    flows.push(desired.flow.clone());
    let of_flow = format!("flows[{index}]");
    let problems =
        Configuration { flows, ..configuration.clone() }.validate().into_iter().filter_map(|problem| {
            let key = problem.key.strip_prefix(&of_flow)?;
            Some(Problem { key: key.trim_start_matches('.').to_owned(), ..problem.clone() })
        });
    let problems: Vec<Problem> = problems.collect();
    if problems.is_empty() { Ok(Some(desired.flow)) } else { Err(ControlError::Settings(problems)) }
}

/// The partitions that are asked about, all of the topic without a list.
async fn existing_partitions(
    source: &Cluster,
    topic: &str,
    asked: Option<&[i32]>,
) -> Result<Vec<i32>, ControlError> {
    let mut metadata = source.metadata().await;
    // The topic may be new, and a new connection knows none.
    if !metadata.topics.contains_key(topic)
        && let Ok(Ok(newer)) = timeout(SOURCE_LIMIT, source.refresh(None)).await
    {
        metadata = newer;
    }
    let known = metadata.topics.get(topic);
    let known = known.ok_or_else(|| wrong("topic", topic, "a topic of the source"))?;
    let missing = asked.into_iter().flatten().find(|partition| !known.partitions.contains_key(*partition));
    if let Some(missing) = missing {
        let last = known.partitions.len().saturating_sub(1);
        return Err(wrong("partitions", &missing.to_string(), &format!("0 to {last}")));
    }
    Ok(asked.map_or_else(|| known.partitions.keys().copied().collect(), <[i32]>::to_vec))
}

/// The offsets at which partitions are to resume.
pub(super) async fn offsets(
    source: &Cluster,
    flow: &Flow,
    (topic, partitions): (&str, &[i32]),
    to: ResetTo,
) -> Result<Vec<(i32, i64)>, ControlError> {
    let places: Vec<(String, i32)> =
        partitions.iter().map(|partition| (topic.to_owned(), *partition)).collect();
    let list = async |at| {
        let listed =
            timeout(SOURCE_LIMIT, source.list_offsets(&places, at, IsolationLevel::from(flow.isolation)))
                .await;
        let failed = |reason: String| ControlError::Source { alias: flow.source.clone(), reason };
        let listed = listed.map_err(|_| failed(format!("no answer within {SOURCE_LIMIT:?}")))?;
        let mut offsets = Vec::new();
        for ((_, partition), found) in listed.map_err(|error| failed(error.to_string()))? {
            offsets.push((partition, found.map_err(|error| failed(error.to_string()))?.offset));
        }
        Ok::<_, ControlError>(offsets)
    };
    let ends = list(ListOffsetsAt::Latest).await?;
    let begins = list(ListOffsetsAt::Earliest).await?;
    let end = |partition: i32| ends.iter().find(|(of, _)| *of == partition).map_or(0, |(_, end)| *end);
    Ok(match to {
        ResetTo::Start(Start::Earliest) => begins,
        ResetTo::Start(Start::Latest) => ends,
        ResetTo::Start(Start::Timestamp(at)) => {
            let found = list(ListOffsetsAt::Timestamp(at)).await?.into_iter();
            // Nothing is as new: the end.
            found
                .map(|(partition, offset)| (partition, if offset < 0 { end(partition) } else { offset }))
                .collect()
        }
        ResetTo::Offset(offset) => {
            let outside =
                begins.iter().find(|(partition, begin)| !(*begin..=end(*partition)).contains(&offset));
            if let Some((partition, begin)) = outside {
                let allowed = format!("{begin} to {} in partition {partition}", end(*partition));
                return Err(wrong("to", &offset.to_string(), &allowed));
            }
            partitions.iter().map(|partition| (*partition, offset)).collect()
        }
    })
}

fn change_of((topic, partition): (&str, i32), position: Option<i64>, asked: Asked) -> PartitionChange {
    let change = PartitionChange {
        topic: topic.to_owned(),
        partition,
        from_offset: position,
        to_offset: 0,
        copied_again: 0,
        skipped: 0,
    };
    match asked {
        Asked::Reset { offset } => {
            let moved = offset - position.unwrap_or(offset);
            PartitionChange {
                to_offset: offset,
                copied_again: (-moved).max(0),
                skipped: moved.max(0),
                ..change
            }
        }
        Asked::SkipRefused => PartitionChange { to_offset: position.unwrap_or(-1) + 1, skipped: 1, ..change },
        Asked::Skip { first_offset, last_offset } => {
            let first = first_offset.max(position.unwrap_or(first_offset));
            PartitionChange {
                to_offset: last_offset + 1,
                skipped: (last_offset + 1 - first).max(0),
                ..change
            }
        }
    }
}
