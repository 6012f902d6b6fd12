//! The console for people: pages at `/` and below `/console/`, filled from the daemon's status.
//!
//! A page comes with its data, unless that needs a token: browsers send none with a page, so its script then asks for the data
//! below `/v1/console/`.

// Operations and drills as pages take them.
mod reports;
// The last hour.
mod history;
// What other routes tell.
mod rest_values;
// The status as pages take it.
mod views;

use std::collections::HashMap;

use axum::Router;
use axum::extract::{Query, State};
use axum::http::{HeaderName, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use strait_console::view::Flow;
use strait_console::{CONTENT_POLICY, FILES, Page, Section};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{DaemonStatus, FlowStatus};
use strait_replicator_operations::failover::Failover;

use history::SharedHistory;

/// Where documents and their files are, and where content alone is.
const DOCUMENTS: &str = "/console";
const CONTENTS: &str = "/v1/console";

#[derive(Clone)]
struct Console {
    status: DaemonStatus,
    failover: Failover,
    history: SharedHistory,
    /// All other routes.
    rest: Router,
    needs_token: bool,
}

/// Adds the console to the routes of the REST interface. With `needs_token` documents have no data, so that everybody may load
/// them.
pub(crate) fn beside(rest: Router, status: DaemonStatus, failover: Failover, needs_token: bool) -> Router {
    let history = history::start(status.clone());
    let console = Console { status, failover, history, rest: rest.clone(), needs_token };
    let pages = Router::new()
        .route("/", get(document))
        .route("/console", get(document))
        .route("/console/", get(document))
        .route("/console/{*page}", get(document))
        .route("/v1/console/", get(content))
        .route("/v1/console/{*page}", get(content));
    rest.merge(pages.with_state(console))
}

/// A whole page, or a file that pages use.
async fn document(State(console): State<Console>, uri: Uri, Query(query): Query<Parameters>) -> Response {
    let path = uri.path().strip_prefix(DOCUMENTS).unwrap_or_default();
    if let Some(file) = FILES.iter().find(|file| path.strip_prefix('/') == Some(file.name)) {
        let headers = [(header::CONTENT_TYPE, file.content_type), (header::CACHE_CONTROL, "no-cache")];
        return (headers, file.text).into_response();
    }
    let page = Page::parse(path);
    let source = format!("{CONTENTS}{}", page.as_ref().map_or_else(|| path.to_owned(), Page::path));
    if console.needs_token {
        return html(StatusCode::OK, strait_console::document("", None, &source));
    }
    let title = match &page {
        Some(Page::Flow { flow, .. }) => flow,
        Some(Page::Topic { topic, .. }) => topic,
        Some(Page::Overview) | None => "Flows",
    };
    let (status, content) = console.content(page.as_ref(), query).await;
    html(status, strait_console::document(title, Some(&content), &source))
}

/// What the page's script asks for.
async fn content(State(console): State<Console>, uri: Uri, Query(query): Query<Parameters>) -> Response {
    let page = Page::parse(uri.path().strip_prefix(CONTENTS).unwrap_or_default());
    let (status, content) = console.content(page.as_ref(), query).await;
    html(status, content)
}

type Parameters = HashMap<String, String>;

fn asked(mut parameters: Parameters) -> strait_console::Query {
    let mut text = |name| parameters.remove(name).unwrap_or_default();
    strait_console::Query {
        page: text("page").parse().unwrap_or(1),
        find: text("find").trim().to_owned(),
        state: text("state"),
    }
}

fn html(status: StatusCode, text: String) -> Response {
    let headers: [(HeaderName, &str); 5] = [
        (header::CONTENT_TYPE, "text/html; charset=utf-8"),
        (header::CONTENT_SECURITY_POLICY, CONTENT_POLICY),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
    ];
    (status, headers, text).into_response()
}

impl Console {
    async fn content(&self, page: Option<&Page>, query: Parameters) -> (StatusCode, String) {
        let missing = |what: &str| (StatusCode::NOT_FOUND, strait_console::not_found(what));
        let query = asked(query);
        let (flow, section, topic) = match page {
            Some(Page::Overview) => return (StatusCode::OK, self.overview().await),
            Some(Page::Flow { flow, section }) => (flow, *section, None),
            Some(Page::Topic { flow, topic }) => (flow, Section::Topics, Some(topic)),
            None => return missing("such page"),
        };
        let Some(status) = self.status.flow(flow) else { return missing(&format!("flow {flow}")) };
        let settings = rest_values::settings(&self.rest, flow).await;
        let calls = rest_values::calls(&self.rest, unix_ms()).await;
        let history = self.history.of_flow(flow, topic.map(String::as_str));
        let has_groups = matches!(section, Section::Summary | Section::Groups);
        let mut details = views::details(&status, history, has_groups);
        details.settings = settings;
        self.add_standing(&mut details.flow, &status);
        if section == Section::Failover {
            details.failover = reports::of_flow(&self.failover, &status);
        }
        details.events.extend(calls.into_iter().filter(|call| call.flow == *flow));
        details.events.sort_by_key(|event| event.at_ms);
        match topic {
            None => (StatusCode::OK, strait_console::flow(&details, section, &query)),
            Some(topic) => match strait_console::topic(&details, topic, &query) {
                Some(content) => (StatusCode::OK, content),
                None => missing(&format!("topic {topic} in flow {flow}")),
            },
        }
    }

    /// Adds where clients work, and the newest readiness: a page does not wait for clusters.
    fn add_standing(&self, shown: &mut Flow<'_>, status: &FlowStatus) {
        shown.readiness = self.failover.readiness.latest(&status.id).map(views::readiness);
        shown.clients = reports::clients(&self.failover, status);
    }

    async fn overview(&self) -> String {
        let (flows, clusters) = (self.status.flows(), self.status.clusters_reached());
        let calls = rest_values::calls(&self.rest, unix_ms()).await;
        let histories = flows.iter().map(|flow| self.history.of_flow(&flow.id, None));
        let mut overview = views::overview(&flows, &clusters, histories);
        for (shown, status) in overview.flows.iter_mut().zip(&flows) {
            self.add_standing(shown, status);
        }
        overview.events.extend(calls);
        overview.events.sort_by_key(|event| event.at_ms);
        strait_console::overview(&overview)
    }
}
