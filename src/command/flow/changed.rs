//! A flow that a command changes, and what all of these commands do.

use serde_json::{Value, json};

use super::choice::FlowChoice;
use super::chosen_topic::ChosenTopic;
use super::effect::Effect;
use crate::Failure;
use crate::command::daemon::answers::parse;
use crate::command::daemon::{ChangeArguments, DaemonArguments, Request, WaitArguments, show_change};
use crate::command::kafka::Output;

#[derive(clap::Args)]
pub(super) struct Changed {
    #[command(flatten)]
    pub(super) flow: FlowChoice,
    #[command(flatten)]
    pub(super) change: ChangeArguments,
    #[command(flatten)]
    pub(super) wait: WaitArguments,
}

impl Changed {
    pub(super) fn topic(&self, daemon: &DaemonArguments, topic: String) -> Result<ChosenTopic<'_>, Failure> {
        Ok(ChosenTopic { flow: self.flow.copying(daemon)?.to_owned(), topic, change: &self.change })
    }

    /// Does what the flow has a route for.
    pub(super) fn tell(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        verb: &str,
        effect: Effect,
    ) -> Result<(), Failure> {
        let path = ["v1", "flows", self.flow.copying(daemon)?, verb];
        let request = Request { method: "POST", ..Request::get(&path) };
        self.apply(daemon, output, request, &json!({}), effect)
    }

    /// Changes the flow, shows what was changed, and waits for the effect if that is wanted.
    pub(super) fn apply(
        &self,
        daemon: &DaemonArguments,
        output: Output,
        request: Request,
        body: &Value,
        effect: Effect,
    ) -> Result<(), Failure> {
        let request = Request { body: Some(body).filter(|body| !body.is_null()), ..request };
        let change = self.change.call(daemon, request, false)?;
        show_change(output, &change, &[parse(&change)?])?;
        effect.wait(daemon, &self.wait, self.flow.copying(daemon)?)
    }
}
