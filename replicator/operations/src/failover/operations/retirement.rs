//! Retires a cluster that clients have left, or that was only a standby. Its flows end, and the clusters that remain lose what Strait has
//! kept there for those pairs. The retired cluster need not answer, and stays closed for writes.
//!
//! Each step compares before it acts, so a retirement that has failed halfway is simply asked for again.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;
use serde_json::{Map, Value, json};
use strait_failover::topic_set::TopicSet;
use strait_failover::way_back::CopiedTopics;
use strait_replicator_flow::configuration::{Flow, Kind, Rename};
use utoipa::ToSchema;

use super::FailoverOperations;
use super::outcome::NotDone;
use super::steps::Steps;
use crate::control::{Change, ControlError, Edit, How, way_back};
use crate::failover::canary;
use crate::traces::{Scope, Trace, TraceError, Traces};
use crate::wait::Wait;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// These keys are about the retired cluster, or about names that a standby does not have.
const NOT_CARRIED: [&str; 15] = [
    "source_alias",
    "target_alias",
    "paused",
    "paused_topics",
    "rename",
    "rename_template",
    "rename_pattern",
    "rename_replacement",
    "remote_topic_names",
    "offsets",
    "delivery",
    "import_mm2_offsets_from",
    "import_offsets_from_group",
    "export_mm2_offsets_to",
    "mirror_maker_connector",
];

/// A cluster that leaves for good.
#[derive(Debug, Serialize, ToSchema)]
pub struct Retirement {
    dry_run: bool,
    cluster: String,
    removed: Vec<Trace>,
    /// The flows to the new standby.
    created: Vec<Change>,
    /// What stays, and what is left to do.
    notes: Vec<String>,
}

/// A pair of the retired cluster.
struct Pair {
    /// From the cluster that remains to the retired one, with default settings.
    outward: Flow,
    /// The flows that a user has configured, the one to the retired cluster first.
    configured: Vec<Flow>,
}

impl FailoverOperations {
    /// `successor` becomes the standby of the clusters that remain.
    pub async fn retire(
        &self,
        alias: &str,
        successor: Option<&str>,
        how: &How,
    ) -> Result<Retirement, ControlError> {
        let (pairs, control) = (self.pairs_of(alias).await?, &self.context.control);
        let mut done = Retirement {
            dry_run: how.dry_run,
            cluster: alias.to_owned(),
            removed: Vec::new(),
            created: Vec::new(),
            notes: Vec::new(),
        };
        // Whatever can be refused is refused before the first change.
        let preview = &How { dry_run: true, ..how.clone() };
        let (mut creations, mut found) = (Vec::new(), Vec::new());
        for pair in &pairs {
            done.notes.extend(self.check_left(pair)?);
            found.push(self.traces_of(pair, successor).await?);
            for flow in &pair.configured {
                control
                    .edit(&flow.id(), Edit::Delete, preview)
                    .await
                    .map_err(|error| undeletable(flow, alias, error))?;
                done.removed.push(Trace { cluster: flow.target.clone(), kind: "flow", name: flow.id() });
            }
            if let Some((id, edit)) = successor.map(|to| self.creation(pair, to)).transpose()?.flatten() {
                done.created.push(control.edit(&id, edit.clone(), preview).await?);
                creations.push((id, edit));
            }
        }
        if let Some(to) = successor
            && creations.is_empty()
            && !control.flows().values().any(|one| one.flow.target == to && one.flow.source != alias)
        {
            return Err(ControlError::Conflict(format!(
                "no flow of {alias} tells which topics {to} is to get; create a flow to {to} with `standby = true`, and retire {alias} \
                 without a replacement"
            )));
        }
        if !how.dry_run {
            done.created.clear();
            for (id, edit) in creations {
                done.created.push(control.edit(&id, edit, how).await?);
            }
        }
        for (pair, mut traces) in pairs.iter().zip(found) {
            done.notes.extend(self.note_on_gateway(pair));
            if !how.dry_run {
                control.note_retired(&pair.outward).await?;
                for flow in &pair.configured {
                    control.edit(&flow.id(), Edit::Delete, how).await?;
                }
                self.await_end(&pair.outward).await?;
                self.await_end(&pair.outward.reversed()).await?;
                // The flows may have added some until they stopped.
                traces = self.traces_of(pair, successor).await?;
            }
            done.removed.extend(traces.list());
            done.notes.extend(traces.note());
            if !how.dry_run {
                done.notes.extend(traces.remove().await.map_err(unfinished)?);
            }
        }
        if !how.dry_run {
            how.audit.add(None, &format!("cluster {alias}"), &json!("in use"), &json!("retired"));
        }
        Ok(done)
    }

    async fn pairs_of(&self, alias: &str) -> Result<Vec<Pair>, ControlError> {
        let (control, mut pairs) = (&self.context.control, Vec::new());
        for other in control.clusters().into_iter().filter(|other| other != alias) {
            let outward = Flow::new(other, alias);
            let ids = [outward.id(), outward.reversed().id()];
            let configured =
                ids.iter().filter(|id| !control.is_derived(id)).filter_map(|id| control.flow(id));
            let configured = Vec::from_iter(configured.map(|desired| desired.flow));
            if !configured.is_empty() || control.has_history(&outward) {
                control.read_documents_at(&outward.source, &outward.id()).await?;
                pairs.push(Pair { outward, configured });
            }
        }
        // The source of a flow need not store anything, and the flow may have been taken out of the file since.
        if pairs.is_empty() && control.clusters().iter().any(|known| known == alias) {
            let sources =
                BTreeSet::from_iter(control.flows().into_values().map(|desired| desired.flow.source));
            pairs.extend(
                sources
                    .into_iter()
                    .map(|source| Pair { outward: Flow::new(source, alias), configured: Vec::new() }),
            );
        }
        match pairs.is_empty() {
            true => Err(ControlError::Conflict(format!(
                "there is nothing to retire, because neither a flow nor another cluster knows a cluster `{alias}`; the configuration has {}",
                control.clusters().join(", ")
            ))),
            false => Ok(pairs),
        }
    }

    /// Fails while clients may work at the retired cluster. Returns a note if it may take records along.
    fn check_left(&self, Pair { outward, configured }: &Pair) -> Result<Option<String>, ControlError> {
        let (Flow { source: other, target: alias, .. }, control) = (outward, &self.context.control);
        let Some(flow) = configured.last() else { return Ok(None) };
        let placement = control.placement(flow).map_err(|unknown| {
            ControlError::Conflict(format!("{unknown}. If {alias} is gone for good, {}", by_file(flow)))
        })?;
        // A flow that copies from the retired cluster outside a move has applications there.
        let has_left = match &placement {
            Some(placement) => {
                placement.has_all_at(other) && (flow.source == *other || placement.is_left(alias))
            }
            None => flow.source == *other,
        };
        if !has_left {
            let id = flow.id();
            return Err(ControlError::Conflict(format!(
                "clients may still work at {alias}. Move them first with `strait move {id} --to {other}`, adding --accept-loss if \
                 {alias} is lost; if they have stopped for good, run `strait flow delete {id}`"
            )));
        }
        let site = placement.as_ref().map(|placement| placement.site(alias));
        Ok(site.filter(|site| site.has_unsent && site.unsent_records.is_none()).map(|_| {
            format!("{alias} may have records that never reached {other}. Strait has not counted or saved them, and will not do so any more")
        }))
    }

    /// The standby flow that takes the place of a pair. `None` if it exists.
    fn creation(
        &self,
        Pair { outward, configured }: &Pair,
        to: &str,
    ) -> Result<Option<(String, Edit)>, ControlError> {
        let new = Flow::new(&outward.source, to);
        if to == outward.target {
            return Err(ControlError::Conflict(format!("the new standby must be another cluster than {to}")));
        }
        let is_needed = to != outward.source && self.context.control.flow(&new.id()).is_none();
        let Some(flow) = configured.first().filter(|_| is_needed) else { return Ok(None) };
        // After a move, applications use the names of the copies.
        let model = match flow.source == new.source
            || flow.rename == Rename::Identity && flow.remote_topic_names.is_empty()
        {
            true => flow.clone(),
            false => way_back::derive(flow, &CopiedTopics::new()).map_err(ControlError::Configuration)?,
        };
        Ok(Some((new.id(), Edit::Create(settings_of(&model, &new)))))
    }

    /// What to do with a gateway that serves the remaining cluster. Its instances take their term and ids along to the next pair.
    fn note_on_gateway(&self, Pair { outward, .. }: &Pair) -> Option<String> {
        let directive = self.context.control.gateway_board(outward).directive().ok()??;
        (directive.cluster == outward.source).then(|| {
            format!(
                "the gateway keeps serving {}. Once that cluster has a new standby, restart the gateway's instances one by one with the \
                 new file. If there is only one, start another first, or clients see a short outage. To do without a standby, connect them directly",
                outward.source
            )
        })
    }

    async fn traces_of(&self, pair: &Pair, successor: Option<&str>) -> Result<Traces, ControlError> {
        let Flow { source: other, target: alias, .. } = &pair.outward;
        let cluster =
            self.context.connect(other).await.map_err(|error| ControlError::Unfinished(error.to_string()))?;
        let applied = self.context.control.applied_flows();
        let is_unrelated = |end: &String| end != alias && Some(end.as_str()) != successor;
        let remaining = applied.flows.iter().filter(|flow| {
            let ends = [&flow.source, &flow.target];
            ends.contains(&other) && ends.into_iter().all(is_unrelated)
        });
        let remaining = Vec::from_iter(remaining);
        let of_file = self
            .context
            .control
            .configuration()
            .flows
            .into_iter()
            .filter(|flow| flow.pair_id() == pair.outward.pair_id());
        let flows =
            Vec::from_iter(of_file.chain(pair.configured.iter().cloned()).chain([pair.outward.clone()]));
        let placement = self.context.control.newest_placement(&pair.outward);
        let scope = Scope {
            flows,
            has_all_acls: false,
            is_own: &|name| remaining.is_empty() && name == canary::LOCAL,
            spares_heartbeats: remaining
                .iter()
                .any(|flow| flow.heartbeat_interval_ms > 0 || flow.copies_heartbeats()),
            // Without a move, clients have never worked at a copy.
            opens: placement.is_some_and(|placement| placement.has_all_at(other)),
        };
        Traces::find((other, cluster), &scope)
            .await
            .map_err(|error| ControlError::Conflict(error.to_string()))
    }

    /// A flow that still runs on any daemon would create its topics and ACLs again. Nobody can keep a lease at a target that is down.
    async fn await_end(&self, flow: &Flow) -> Result<(), ControlError> {
        let (context, id) = (&self.context, flow.id());
        let (steps, wait) = (
            Steps::watching(context.clone(), &id, &TopicSet::ALL),
            Wait::every(POLL_INTERVAL).at_most(STOP_LIMIT),
        );
        loop {
            let released = async {
                if context.status.runs_here(&id) {
                    return Err(NotDone::not_yet("this daemon still runs it"));
                } else if !context.answers(&flow.target).await {
                    return Ok(());
                }
                steps.check_released(flow, &steps.connection(&flow.target).await?).await
            };
            match released.await {
                Ok(()) => return Ok(()),
                Err(_) if wait.pause().await => {}
                Err(error) => {
                    return Err(ControlError::Unfinished(format!(
                        "{id} has not stopped within {STOP_LIMIT:?} ({error}); run the command again"
                    )));
                }
            }
        }
    }
}

/// The settings that a user has chosen for the `model`, for a `new` standby flow. A secret cannot be read back.
fn settings_of(model: &Flow, new: &Flow) -> Map<String, Value> {
    let chosen = model.values().into_iter().filter(|(key, value)| {
        model.default_of(key).as_ref() != Some(value)
            && !NOT_CARRIED.contains(&key.name())
            && !matches!(key.kind, Kind::Secret | Kind::Secrets)
    });
    let own = [("source", json!(new.source)), ("target", json!(new.target)), (Flow::STANDBY, json!(true))];
    chosen
        .map(|(key, value)| (key.name(), value))
        .chain(own)
        .map(|(name, value)| (name.to_owned(), value))
        .collect()
}

fn by_file(flow: &Flow) -> String {
    format!(
        "take {} out of the configuration file, or that cluster if a command has created the flow. Then run `strait config reload`, and \
         this command again",
        flow.id()
    )
}

/// The deletion of a flow is stored at its target.
fn undeletable(flow: &Flow, retired: &str, error: ControlError) -> ControlError {
    match error {
        ControlError::Target { ref alias, .. } if alias == retired => ControlError::Conflict(format!(
            "{retired} cannot store that its flow has ended ({error}), so {}",
            by_file(flow)
        )),
        other => other,
    }
}

fn unfinished(error: TraceError) -> ControlError {
    ControlError::Unfinished(format!("{error}. Remove the cause, and run the command again"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_new_standby_keeps_the_chosen_settings_that_still_apply() {
        let table = json!({
            "source": "east", "target": "west", "rename": "identity", "source_alias": "lab", "paused": true, "topics": ["orders"],
            "rpo_target_ms": 5_000, "scram_passwords": { "alice": "secret" },
        });
        let settings =
            settings_of(&serde_json::from_value(table).expect("a flow"), &Flow::new("west", "north"));
        let expected = json!({ "source": "west", "target": "north", "standby": true, "topics": ["orders"], "rpo_target_ms": 5_000 });
        assert_eq!(Value::Object(settings), expected);
        assert!(NOT_CARRIED.iter().all(|name| Flow::KEYS.iter().any(|key| key.name() == *name)));
    }
}
