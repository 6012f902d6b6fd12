//! The console for people: pages at `/` and below `/console/`, filled from the daemon's status.
//!
//! A page comes with its data, unless that needs a token: browsers send none with a page, so its script then asks for the data
//! below `/v1/console/`.

// The calls that changed something.
mod calls;
// The keys of a flow as the fields of a form.
mod form;
// The gateway as pages take it.
mod gateway;
// The last hour.
mod history;
// Operations and drills as pages take them.
mod reports;
// What the preview of a move adds to its dry run.
mod stakes;
// Verifications as pages take them.
mod verifications;
// The status as pages take it.
mod views;
// Workers as pages take them.
mod workers;

use std::collections::HashMap;

use axum::Router;
use axum::extract::{Extension, Query, State};
use axum::http::{HeaderName, Method, StatusCode, Uri, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use strait_console::view::{FlowDetails, Overview, Partition, Session, Standing, Worker};
use strait_console::{CONTENT_POLICY, FILES, Page, Section};
use strait_http::{Caller, Role};
use strait_replicator_core::copy::{SUPERSEDED, StateName};
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::status::{ClusterStatus, DaemonStatus, FlowStatus};
use strait_replicator_operations::control::AuditLog;
use strait_replicator_operations::failover::Failover;
use strait_replicator_operations::failover::operations::Whereabouts;
use strait_replicator_operations::failover::verification::ListedLoss;
use strait_replicator_operations::worker::WorkerRegistry;

use crate::blocking::{Blocking, large_routes};
use crate::health::{HealthSource, own_topics};
use calls::Calls;
use history::SharedHistory;

/// Where documents and their files are, and where content alone is.
const DOCUMENTS: &str = "/console";
const CONTENTS: &str = "/v1/console";

/// The daemon that the console shows.
#[derive(Clone)]
pub(crate) struct Daemon {
    pub(crate) status: DaemonStatus,
    pub(crate) failover: Failover,
    pub(crate) health: HealthSource,
    pub(crate) blocking: Blocking,
    pub(crate) workers: WorkerRegistry,
    pub(crate) audit: AuditLog,
    /// Documents then have no data, so that everybody may load them.
    pub(crate) needs_token: bool,
    /// The role that a route requires. Pages offer only what the caller may do.
    pub(crate) need: fn(&Method, Option<&str>) -> Role,
}

#[derive(Clone)]
struct Console {
    daemon: Daemon,
    history: SharedHistory,
}

/// Adds the console to the routes of the REST interface.
pub(crate) fn beside(rest: Router, daemon: Daemon) -> Router {
    let history = history::start(daemon.status.clone(), daemon.blocking.clone());
    let large = from_fn_with_state(daemon.blocking.clone(), large_routes);
    let console = Console { daemon, history };
    let pages = Router::new()
        .route("/", get(document))
        .route("/console", get(document))
        .route("/console/", get(document))
        .route("/console/{*page}", get(document))
        .route("/v1/console/", get(content))
        .route("/v1/console/stakes/{flow}", get(stakes::of_move))
        .route("/v1/console/{*page}", get(content));
    rest.merge(pages.route_layer(large).with_state(console))
}

/// A whole page, or a file that pages use.
async fn document(
    State(console): State<Console>,
    Extension(caller): Extension<Caller>,
    uri: Uri,
    Query(query): Query<Parameters>,
) -> Response {
    let path = uri.path().strip_prefix(DOCUMENTS).unwrap_or_default();
    if let Some(file) = FILES.iter().find(|file| path.strip_prefix('/') == Some(file.name)) {
        let headers = [(header::CONTENT_TYPE, file.content_type), (header::CACHE_CONTROL, "no-cache")];
        return (headers, file.text).into_response();
    }
    let page = Page::parse(path);
    let source = format!("{CONTENTS}{}", page.as_ref().map_or_else(|| path.to_owned(), Page::path));
    if console.daemon.needs_token {
        return html(StatusCode::OK, strait_console::document(page.as_ref(), None, &source));
    }
    let session = console.session(caller.clone());
    let (status, content) = console.content_or_not_found(page.as_ref(), query, caller).await;
    html(status, strait_console::document(page.as_ref(), Some((&session, &content)), &source))
}

/// What the page's script asks for.
async fn content(
    State(console): State<Console>,
    Extension(caller): Extension<Caller>,
    uri: Uri,
    Query(query): Query<Parameters>,
) -> Response {
    let page = Page::parse(uri.path().strip_prefix(CONTENTS).unwrap_or_default());
    let session = console.session(caller.clone());
    let (status, content) = console.content_or_not_found(page.as_ref(), query, caller).await;
    html(status, strait_console::fragment(&session, &content))
}

type Parameters = HashMap<String, String>;

fn asked(mut parameters: Parameters) -> strait_console::Query {
    let mut text = |name| parameters.remove(name).unwrap_or_default();
    strait_console::Query {
        page: text("page").parse().unwrap_or(1),
        find: text("find").trim().to_owned(),
        state: text("state"),
        sort: text("sort"),
        minutes: text("minutes").parse().ok(),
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

fn opposite<'a>(flow: &FlowStatus, flows: &'a [FlowStatus]) -> Option<&'a FlowStatus> {
    flows.iter().find(|other| other.source == flow.target && other.target == flow.source)
}

impl Console {
    fn session(&self, Caller { name, role, .. }: Caller) -> Session {
        let need = self.daemon.need;
        let may_call = move |method: &str, route: &str| {
            method.parse::<Method>().is_ok_and(|method| role >= need(&method, Some(route)))
        };
        Session {
            name,
            role: role.name(),
            instance: self.daemon.audit.instance().to_owned(),
            version: env!("CARGO_PKG_VERSION"),
            may_call: Box::new(may_call),
        }
    }

    async fn content_or_not_found(
        &self,
        page: Option<&Page>,
        query: Parameters,
        caller: Caller,
    ) -> (StatusCode, String) {
        let content = match page {
            Some(page) => {
                // Rendering must not wait for a cluster, so the workers and the unsent records are looked for first.
                let workers = match page {
                    Page::Workers => Some(workers::list(&self.daemon.status, &self.daemon.workers).await),
                    _ => None,
                };
                let unsent = match page {
                    Page::Flow { flow, section: Section::Losses } => {
                        self.daemon.failover.operations.whereabouts_of_unsent(flow).await
                    }
                    _ => Whereabouts::default(),
                };
                let (console, page) = (self.clone(), page.clone());
                let render =
                    move || console.content(&page, workers, &unsent, &asked(query), &console.session(caller));
                self.daemon.blocking.run(render).await
            }
            None => Err("such page".to_owned()),
        };
        match content {
            Ok(content) => (StatusCode::OK, content),
            Err(what) => (StatusCode::NOT_FOUND, strait_console::not_found(&what)),
        }
    }

    fn calls(&self) -> Calls {
        Calls::of(self.daemon.audit.entries())
    }

    /// The error names what does not exist.
    fn content(
        &self,
        page: &Page,
        workers: Option<(Vec<Worker>, Vec<String>)>,
        unsent: &Whereabouts,
        query: &strait_console::Query,
        session: &Session,
    ) -> Result<String, String> {
        let status = &self.daemon.status;
        let is_form = matches!(page, Page::NewFlow | Page::EditFlow { .. });
        let (flows, clusters) =
            (if is_form { Vec::new() } else { status.flows() }, status.cluster_statuses());
        let find = |id: &str| flows.iter().find(|flow| flow.id == id).ok_or_else(|| format!("flow {id}"));
        match page {
            Page::Overview => {
                let mut overview = self.overview(&flows, &clusters);
                overview.events.extend(self.calls().events(unix_ms()));
                overview
                    .events
                    .extend(flows.iter().flat_map(|flow| reports::events(&self.daemon.failover, flow)));
                overview.events.sort_by_key(|event| event.at_ms);
                Ok(strait_console::overview(&overview, query, session))
            }
            Page::Clusters => Ok(strait_console::clusters(&self.overview(&flows, &clusters))),
            Page::Workers => {
                let (workers, errors) = workers.ok_or("such page")?;
                Ok(strait_console::workers(&self.overview(&flows, &clusters), &workers, &errors, session))
            }
            Page::NewFlow => Ok(strait_console::form(&form::of_new_flow(&clusters), session)),
            Page::EditFlow { flow } => {
                let desired = self.daemon.health.control.flow(flow).ok_or_else(|| format!("flow {flow}"))?;
                Ok(strait_console::form(&form::of_flow(flow, &desired), session))
            }
            Page::Flow { flow, section } => {
                let status = find(flow)?;
                let losses = if *section == Section::Losses { self.losses(status) } else { Vec::new() };
                let mut details = self.section(status, &flows, *section, &losses);
                reports::locate_unsent(&self.daemon.failover, status, unsent, &mut details.losses);
                Ok(strait_console::flow(&details, *section, query, session))
            }
            Page::Topic { flow, topic } => {
                let status = find(flow)?;
                let partitions = views::partitions(status, Some(topic), |_| false);
                let details = self.details(status, &flows, Some(topic), partitions);
                strait_console::topic(&details, topic, query, session)
                    .ok_or_else(|| format!("topic {topic} in flow {flow}"))
            }
            Page::Group { flow, group } => {
                let status = find(flow)?;
                let found =
                    status.groups.status_of(group).ok_or_else(|| format!("group {group} in flow {flow}"))?;
                let details = self.details(status, &flows, None, Vec::new());
                Ok(strait_console::group(
                    &details,
                    &views::group_with_offsets(status, found, details.are_groups_old),
                    query,
                    session,
                ))
            }
        }
    }

    fn overview<'a>(&self, flows: &'a [FlowStatus], clusters: &'a [ClusterStatus]) -> Overview<'a> {
        let histories = flows.iter().map(|flow| self.history.of_flow(&flow.id, None));
        Overview { standing: self.standing(flows), ..views::overview(flows, clusters, histories) }
    }

    /// What all pages of a flow show.
    fn details<'a>(
        &self,
        status: &'a FlowStatus,
        flows: &[FlowStatus],
        topic: Option<&str>,
        partitions: Vec<Partition<'a>>,
    ) -> FlowDetails<'a> {
        let mut details =
            FlowDetails { partitions, ..views::details(status, self.history.of_flow(&status.id, topic)) };
        (details.opposite, details.standing) =
            (opposite(status, flows).map(|flow| flow.id.clone()), self.standing(flows));
        // A flow in which only every topic is paused has the same state, but keeps its partitions and reads its groups.
        details.are_groups_old =
            status.state == StateName::Paused && !self.daemon.status.has_partitions(&status.id);
        if self.daemon.health.control.wanted(&status.id).is_held {
            views::show_as_held(&mut details);
        }
        details
    }

    /// The ledger and the audit's differences, the newest last.
    fn losses(&self, status: &FlowStatus) -> Vec<ListedLoss> {
        let losses = &self.daemon.failover.verifications.audits.losses;
        let mut listed =
            [losses.ledger(&status.id, status.ledger()), losses.differences(&status.id)].concat();
        listed.retain(|one| one.entry.reason != SUPERSEDED);
        listed.sort_by_key(|one| one.entry.at_ms);
        listed
    }

    /// The same with what only this section shows, because those lists can be long.
    fn section<'a>(
        &self,
        status: &'a FlowStatus,
        flows: &[FlowStatus],
        section: Section,
        losses: &'a [ListedLoss],
    ) -> FlowDetails<'a> {
        let failover = &self.daemon.failover;
        let pair = Vec::from_iter([status].into_iter().chain(opposite(status, flows)));
        let desired = self.daemon.health.control.flow(&status.id);
        let is_own = own_topics(desired.as_ref().map(|known| &known.flow));
        let has_partitions = matches!(section, Section::Topics | Section::Partitions);
        let partitions = if has_partitions { views::partitions(status, None, &is_own) } else { Vec::new() };
        let mut details = self.details(status, flows, None, partitions);
        details.settings = desired.as_ref().map(views::settings);
        if section == Section::Summary {
            details.gateway = gateway::of_flow(failover, &status.id);
        }
        match section {
            Section::Summary | Section::Events => {
                let calls = self.calls().events(details.now_ms);
                details
                    .events
                    .extend(calls.into_iter().filter(|call| pair.iter().any(|flow| flow.id == call.flow)));
                details.events.extend(pair.iter().flat_map(|flow| reports::events(failover, flow)));
                details.events.sort_by_key(|event| event.at_ms);
            }
            Section::Losses => {
                let calls = self.calls();
                details.losses = losses.iter().map(|one| views::loss(&one.entry, one.is_open)).collect();
                for loss in &mut details.losses {
                    loss.skipped_by = calls.who_skipped(&status.id, loss);
                }
            }
            Section::Configs => details.configs = views::configs(status, &is_own),
            Section::Acls => details.acls = views::acls(status),
            Section::Verification => details.verifications = verifications::of_pair(failover, &pair),
            Section::Failover => details.failover = reports::of_pair(failover, status, &pair),
            Section::Groups => details.groups = views::groups(status, details.are_groups_old),
            Section::Readiness | Section::Differences => {
                details.readiness = failover.readiness.latest(&status.id).map(views::readiness)
            }
            Section::Topics | Section::Partitions | Section::Settings => {}
        }
        details
    }

    fn standing(&self, flows: &[FlowStatus]) -> Standing {
        let clusters = self.daemon.status.cluster_statuses().into_iter();
        let differences = flows.iter().filter(|flow| !flow.is_resting()).filter_map(|flow| {
            let listed = self.daemon.failover.readiness.latest(&flow.id)?.differences;
            Some((flow.id.clone(), listed.iter().filter(|one| one.outlasts_move()).count()))
        });
        Standing {
            aborts: flows.iter().filter_map(|flow| reports::abort(&self.daemon.failover, flow)).collect(),
            differences: differences.collect(),
            health: self.daemon.health.judge(flows),
            progress: flows
                .iter()
                .filter_map(|flow| reports::progress(&self.daemon.failover, flow))
                .collect(),
            bootstrap: clusters.map(|cluster| (cluster.alias, cluster.addresses.join(", "))).collect(),
        }
    }
}
