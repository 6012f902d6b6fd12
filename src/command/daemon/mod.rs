//! What commands about a running replicator share: where it is, how it is asked, and how its answers are shown.

// Which replicator is asked.
mod address;
// The fields of answers that commands act on.
pub(super) mod answers;
// Options and answers of commands that change something.
mod change;
// Tokens and trusted certificates.
mod credentials;
// Requests and answers.
mod http;
// What errors mean.
mod problem;
// Values of settings.
mod values;
// Until something is done.
mod wait;
// The same again and again.
mod watch;

use serde::de::DeserializeOwned;
use serde_json::Value;
use strait_health::Health;

use super::kafka::{Columns, Output, print, print_answer};
use crate::{Failure, output};
use address::{Given, with_scheme};
use answers::parse;
use credentials::Credentials;
use http::Server;

pub(super) use address::checked_address;
pub(super) use change::{ChangeArguments, change_rows, show_change};
pub(super) use http::{Answer, Request, agent};
pub(super) use values::show_values;
pub(super) use wait::WaitArguments;
pub(super) use watch::WatchArguments;

#[derive(clap::Args)]
pub(super) struct DaemonArguments {
    // Reads where the next two come from, so it stands before them.
    #[command(flatten)]
    given: Given,
    /// Address of the replicator's HTTP server.
    #[arg(long, global = true, env = "STRAIT_ADDRESS", default_value = "http://127.0.0.1:8080")]
    address: String,
    /// Use the replicator that `strait tools context add` saved under this name, instead of --address.
    #[arg(long, global = true, env = "STRAIT_CONTEXT", value_name = "NAME")]
    context: Option<String>,
    #[command(flatten)]
    credentials: Credentials,
    #[arg(skip)]
    keeps_causes: bool,
}

impl DaemonArguments {
    /// Gives every failure its own exit code. Otherwise a read that fails exits with 1, as the manual says of some tools.
    pub(super) fn keep_causes(&mut self) {
        self.keeps_causes = true;
    }

    fn failed_read(&self, failure: Failure) -> Failure {
        if self.keeps_causes { failure } else { failure.without_cause() }
    }

    pub(super) fn health(&self) -> Result<Health, Failure> {
        self.call_as(&Request::get(&["v1", "health"]))
    }

    fn server(&self) -> Result<Server, Failure> {
        match self.given.context(&self.address, self.context.as_deref())? {
            Some(context) => {
                let credentials = self.credentials.in_context(self.given, &context);
                Server::new(with_scheme(&context.address), &credentials)
            }
            None => Server::new(with_scheme(&self.address), &self.credentials),
        }
    }

    /// Reads what the replicator has in memory. Names stand in the path as they are.
    pub(super) fn read(&self, path: &[&str]) -> Result<Value, Failure> {
        self.read_rows(path, Vec::new())
    }

    pub(super) fn read_as<T: DeserializeOwned>(&self, path: &[&str]) -> Result<T, Failure> {
        parse(&self.read(path)?)
    }

    /// Reads the rows of a list that match a query.
    pub(super) fn read_rows(&self, path: &[&str], query: Vec<(&str, &str)>) -> Result<Value, Failure> {
        let answer = self.server()?.ask(&Request { query, ..Request::get(path) }, http::KNOWN_WITHIN);
        answer.map(|answer| answer.body).map_err(|failure| self.failed_read(failure))
    }

    /// Reads what is plain text.
    pub(super) fn read_text(&self, path: &[&str]) -> Result<String, Failure> {
        let answer = self.server()?.ask_text(&Request::get(path), http::KNOWN_WITHIN);
        answer.map_err(|failure| self.failed_read(failure))
    }

    /// Asks what the replicator has to ask clusters for, which may take long; so it is seen before whether it answers.
    pub(super) fn ask(&self, path: &[&str], question: Option<&Value>) -> Result<Value, Failure> {
        self.read(&["v1", "flows"])?;
        let method = if question.is_some() { "POST" } else { "GET" };
        let request = Request { method, body: question, ..Request::get(path) };
        let answer = self.server()?.ask(&request, http::ASKED_WITHIN);
        answer.map(|answer| answer.body).map_err(|failure| self.failed_read(failure))
    }

    /// Gives each line of an answer that does not end.
    pub(super) fn stream(
        &self,
        path: &[&str],
        line: &mut dyn FnMut(&str) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        self.server()?.stream(&Request::get(path), line)
    }

    /// Asks for something that continues after the answer, and does not wait for it.
    pub(super) fn begin(&self, request: &Request) -> Result<Answer, Failure> {
        self.server()?.ask(request, http::ASKED_WITHIN)
    }

    /// Asks for a report as text, for which the replicator may have to read many large ones.
    pub(super) fn call_text(&self, request: &Request) -> Result<String, Failure> {
        self.server()?.ask_text(request, http::ASKED_WITHIN)
    }

    /// Asks for something, with causes of failures that have exit codes. An operation that takes long is waited for.
    pub(super) fn call(&self, request: &Request) -> Result<Answer, Failure> {
        let server = self.server()?;
        let answer = server.ask(request, http::ASKED_WITHIN)?;
        match &answer.operation {
            Some(location) => wait::operation(&server, location),
            None => Ok(answer),
        }
    }

    pub(super) fn call_as<T: DeserializeOwned>(&self, request: &Request) -> Result<T, Failure> {
        parse(&self.call(request)?.body)
    }
}

/// The name of a flow, also as MirrorMaker 2 writes it: `east->west` is `east--west`.
pub(super) fn flow(name: &str) -> Result<String, String> {
    Ok(match name.split_once("->") {
        Some((source, target)) => format!("{}--{}", source.trim(), target.trim()),
        None => name.to_owned(),
    })
}

/// The rows of an answer in these columns; as JSON and YAML all of it.
pub(super) fn show(output: Output, answer: &Value, rows: &str, columns: &Columns) -> Result<(), Failure> {
    if output.is_whole() {
        return print_answer(output, answer);
    }
    let found = rows_of(answer, rows, columns);
    if found.is_empty() {
        let what = if rows == "ledger" { "losses".to_owned() } else { rows.replace('_', " ") };
        output::tell(&format!("no {what}"));
    }
    print(output, columns, found)
}

/// The columns of each row of an answer.
pub(super) fn rows_of(answer: &Value, rows: &str, columns: &Columns) -> Vec<Vec<Value>> {
    let found = answer[rows].as_array().into_iter().flatten();
    found.map(|row| columns.all.iter().map(|column| row[*column].clone()).collect()).collect()
}

/// Removes rows from an answer. `kept` has one value for each row, in their order.
pub(super) fn retain_rows(answer: &mut Value, rows: &str, mut kept: impl Iterator<Item = bool>) {
    if let Some(rows) = answer[rows].as_array_mut() {
        rows.retain(|_| kept.next() == Some(true));
    }
}
