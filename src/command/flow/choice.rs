//! The argument FLOW, which can be left out if the replicator has only one flow, not counting its way back.

use strait_health::Code;

use std::cell::OnceCell;
use std::collections::BTreeSet;

use crate::command::daemon::answers::failover::Started;
use crate::command::daemon::answers::flows::Flows;
use crate::command::daemon::{DaemonArguments, Request, flow};
use crate::{Cause, Failure, output};

#[derive(clap::Args, Clone, Default)]
pub(in crate::command) struct FlowChoice {
    /// The flow, such as east--west. You can leave it out if there is only one.
    flow: Option<String>,
    /// Chosen once, so that a preview and its change concern the same flow.
    #[arg(skip)]
    chosen: OnceCell<String>,
}

impl FlowChoice {
    /// For a command with further arguments: a first word that is not a flow's id belongs to those, and is returned.
    pub(in crate::command) fn take_other_word(&mut self) -> Option<String> {
        self.flow.take_if(|word| word.contains('=') || !(word.contains("--") || word.contains("->")))
    }

    /// The same for a command whose further arguments are KEY=VALUE.
    pub(super) fn take_setting(&mut self) -> Option<String> {
        self.flow.take_if(|word| word.contains('='))
    }

    pub(in crate::command) fn named(&self) -> Option<String> {
        flow(self.flow.as_deref()?).ok()
    }

    /// By default, the flow that copies from the cluster at which clients work.
    pub(super) fn copying(&self, daemon: &DaemonArguments) -> Result<&str, Failure> {
        self.or_else(|| {
            let sets = daemon.health()?.topic_sets;
            let flows = sets
                .iter()
                .map(|set| set.copies.first().and_then(|copy| copy.flow.as_ref()).unwrap_or(&set.flow));
            let flow = only(flows)?;
            if sets.iter().all(|set| set.flow != flow) {
                output::tell(&format!("Clients have moved, so this command uses the flow {flow}."));
            }
            Ok(flow)
        })
    }

    /// The same, unless only the opposite flow has an open loss, as the one that a failover has stopped can.
    pub(super) fn with_losses(&self, daemon: &DaemonArguments) -> Result<&str, Failure> {
        self.or_else(|| {
            let health = daemon.health()?;
            let losing = health
                .problems()
                .into_iter()
                .filter(|one| matches!(one.code, Code::RecordsLost | Code::CopyDiffers));
            match only(losing.map(|one| &one.flow)) {
                Ok(flow) if only(health.topic_sets.iter().map(|set| &set.flow)).is_ok() => {
                    if health
                        .topic_sets
                        .iter()
                        .any(|set| set.flow != flow || set.producers_at.as_ref() != Some(&set.source))
                    {
                        output::tell(&format!("These are the losses of the flow {flow}."));
                    }
                    Ok(flow)
                }
                _ => Ok(self.clone().copying(daemon)?.to_owned()),
            }
        })
    }

    /// For a command that would do harm in the other direction, such as a failover that is repeated. It has a default only while
    /// clients are known to work at the source.
    pub(super) fn unmoved(&self, daemon: &DaemonArguments) -> Result<&str, Failure> {
        self.or_else(|| {
            let sets = daemon.health()?.topic_sets;
            let flow = only(sets.iter().map(|set| &set.flow))?;
            let Flows { flows } = daemon.read_as(&["v1", "flows"])?;
            let has_failed_over = flows.iter().flat_map(|one| &one.inactive).any(|inactive| inactive.is_failed_over);
            if has_failed_over || sets.iter().any(|set| set.producers_at.as_ref() != Some(&set.source)) {
                let back = format!("{}--{}", sets[0].target, sets[0].source);
                return Err(Failure::WrongInput(format!(
                    "error: name the flow, {flow} or {back}, because clients have moved or Strait cannot tell where they work"
                )));
            }
            Ok(flow)
        })
    }

    /// By default, the direction that has had the latest operation.
    pub(super) fn last_moved(&self, daemon: &DaemonArguments) -> Result<&str, Failure> {
        self.with_newest(daemon, &["operation"])
    }

    /// By default, the direction that has had the latest drill.
    pub(super) fn last_drilled(&self, daemon: &DaemonArguments) -> Result<&str, Failure> {
        self.with_newest(daemon, &["drills", "latest"])
    }

    fn with_newest(&self, daemon: &DaemonArguments, route: &[&str]) -> Result<&str, Failure> {
        self.or_else(|| {
            let sets = daemon.health()?.topic_sets;
            let flow = only(sets.iter().map(|set| &set.flow))?;
            let back = format!("{}--{}", sets[0].target, sets[0].source);
            let begun_at =
                |flow: &str| match daemon.call_as(&Request::get(&[&["v1", "flows", flow], route].concat())) {
                    Ok(Started { started_at_ms, .. }) => Ok(started_at_ms),
                    Err(failure) if failure.cause() == Some(Cause::NotFound) => Ok(None),
                    Err(failure) => Err(failure),
                };
            Ok(if begun_at(&back)? > begun_at(&flow)? { back } else { flow })
        })
    }

    fn or_else(&self, default: impl FnOnce() -> Result<String, Failure>) -> Result<&str, Failure> {
        if let Some(chosen) = self.chosen.get() {
            return Ok(chosen);
        }
        let chosen = self.named().map_or_else(default, Ok)?;
        Ok(self.chosen.get_or_init(|| chosen))
    }
}

/// For `mut_args` of a command that must not guess its flow.
pub(super) fn require_flow(argument: clap::Arg) -> clap::Arg {
    match argument.get_id() == "flow" {
        true => argument.required(true).help("The flow, as SOURCE--TARGET, such as east--west"),
        false => argument,
    }
}

fn only<'a>(flows: impl Iterator<Item = &'a String>) -> Result<String, Failure> {
    match Vec::from_iter(BTreeSet::from_iter(flows.map(String::as_str))).as_slice() {
        [only] => Ok((*only).to_owned()),
        [] => Err(Failure::known(Cause::NotFound, "the replicator has no flow".to_owned())),
        several => Err(Failure::WrongInput(format!("error: name one of the flows: {}", several.join(", ")))),
    }
}
