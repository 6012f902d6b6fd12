//! What a flow keeps in sync besides records and groups: configs of topics, ACLs, quotas and users.

use axum::Json;
use axum::extract::{Path, Query, State};
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use strait_replicator_flow::status::{
    AclRuleState, AclStatus, AclsStatus, ConfigState, ConfigStatus, ConfigsStatus, DaemonStatus,
    PrincipalRow, PrincipalState, PrincipalStatus, PrincipalsStatus,
};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::pages::Paging;
use super::{Sources, find_summary, is_asked};

pub(super) fn routes() -> OpenApiRouter<Sources> {
    OpenApiRouter::new()
        .routes(routes!(list_configs))
        .routes(routes!(list_acls))
        .routes(routes!(list_client_quotas))
        .routes(routes!(list_scram_users))
}

/// Which configs are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfConfigs {
    /// Only this topic of the source.
    topic: Option<String>,
    /// Only this config, such as `retention.ms`.
    setting: Option<String>,
    /// Only configs in this state.
    state: Option<ConfigState>,
}

/// Configs of topics that differ between source and target, or did.
#[derive(Serialize, ToSchema)]
struct Configs {
    sync: ConfigsStatus,
    /// At most 10,000.
    configs: Vec<ConfigStatus>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists topic configs that differ
#[utoipa::path(
    get, path = "/v1/flows/{flow}/configs", tag = "settings", params(OfConfigs, Paging),
    responses((status = 200, description = "Configs, sorted by topic and name.", body = Configs))
)]
async fn list_configs(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfConfigs>,
    Query(paging): Query<Paging>,
) -> Result<Json<Configs>, Problem> {
    let sync = find_summary(&status, &flow)?.configs;
    let configs = sync.configs.iter().filter(|one| {
        is_asked(asked.topic.as_deref(), &one.topic)
            && is_asked(asked.setting.as_deref(), &one.setting)
            && is_asked(asked.state, one.state)
    });
    let key = |one: &ConfigStatus| (one.topic.clone(), one.setting.clone());
    let (configs, next_page_token) = paging.page(configs.cloned(), key)?;
    Ok(Json(Configs { sync, configs, next_page_token }))
}

/// Which ACLs are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfAcls {
    /// Only ACLs of this name of a topic, or beginning of names.
    topic: Option<String>,
    /// Only ACLs of this principal, such as `User:alice`.
    principal: Option<String>,
    /// Only ACLs in this state.
    state: Option<AclRuleState>,
}

/// ACLs about copied topics.
#[derive(Serialize, ToSchema)]
struct Acls {
    sync: AclsStatus,
    acls: Vec<AclStatus>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists ACLs about copied topics
#[utoipa::path(
    get, path = "/v1/flows/{flow}/acls", tag = "settings", params(OfAcls, Paging),
    responses((status = 200, description = "ACLs, sorted by topic and principal.", body = Acls))
)]
async fn list_acls(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfAcls>,
    Query(paging): Query<Paging>,
) -> Result<Json<Acls>, Problem> {
    let sync = find_summary(&status, &flow)?.acls;
    let acls = sync.acls.iter().filter(|one| {
        is_asked(asked.topic.as_deref(), &one.topic)
            && is_asked(asked.principal.as_deref(), &one.principal)
            && is_asked(asked.state, one.state)
    });
    let key = |one: &AclStatus| {
        let (topic, remote) = ((one.topic.clone(), one.pattern.to_owned()), one.remote_topic.clone());
        (
            topic,
            one.principal.clone(),
            one.host.clone(),
            one.operation.clone(),
            one.permission.to_owned(),
            remote,
        )
    };
    let (acls, next_page_token) = paging.page(acls.cloned(), key)?;
    Ok(Json(Acls { sync, acls, next_page_token }))
}

/// Which quotas or users are asked for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct OfPrincipals {
    /// Only this user.
    user: Option<String>,
    /// Only those in this state.
    state: Option<PrincipalState>,
}

impl OfPrincipals {
    fn page(
        &self,
        sync: &PrincipalsStatus,
        paging: &Paging,
    ) -> Result<(Vec<PrincipalStatus>, Option<String>), Problem> {
        let user = |one: &PrincipalStatus| match &one.row {
            PrincipalRow::Quota { user, .. } => user.clone(),
            PrincipalRow::User { user, .. } => Some(user.clone()),
        };
        let rows = sync
            .rows
            .iter()
            .filter(|one| is_asked(self.state, one.state) && (self.user.is_none() || self.user == user(one)));
        paging.page(rows.cloned(), |one| match &one.row {
            PrincipalRow::Quota { user, client_id, key, .. } => {
                (user.clone(), client_id.clone(), key.clone())
            }
            PrincipalRow::User { user, mechanism, .. } => (Some(user.clone()), None, (*mechanism).to_owned()),
        })
    }
}

/// Quotas of clients.
#[derive(Serialize, ToSchema)]
struct ClientQuotas {
    sync: PrincipalsStatus,
    client_quotas: Vec<PrincipalStatus>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists quotas of clients
#[utoipa::path(
    get, path = "/v1/flows/{flow}/client-quotas", tag = "settings", params(OfPrincipals, Paging),
    responses((status = 200, description = "Quotas, sorted by user and client id.", body = ClientQuotas))
)]
async fn list_client_quotas(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfPrincipals>,
    Query(paging): Query<Paging>,
) -> Result<Json<ClientQuotas>, Problem> {
    let sync = find_summary(&status, &flow)?.client_quotas;
    let (client_quotas, next_page_token) = asked.page(&sync, &paging)?;
    Ok(Json(ClientQuotas { sync, client_quotas, next_page_token }))
}

/// Users with passwords, by SCRAM.
#[derive(Serialize, ToSchema)]
struct ScramUsers {
    sync: PrincipalsStatus,
    scram_users: Vec<PrincipalStatus>,
    /// For the next page; null on the last one.
    next_page_token: Option<String>,
}

/// Lists SCRAM users
#[utoipa::path(
    get, path = "/v1/flows/{flow}/scram-users", tag = "settings", params(OfPrincipals, Paging),
    responses((status = 200, description = "Users, sorted by name.", body = ScramUsers))
)]
async fn list_scram_users(
    State(status): State<DaemonStatus>,
    Path(flow): Path<String>,
    Query(asked): Query<OfPrincipals>,
    Query(paging): Query<Paging>,
) -> Result<Json<ScramUsers>, Problem> {
    let sync = find_summary(&status, &flow)?.scram_users;
    let (scram_users, next_page_token) = asked.page(&sync, &paging)?;
    Ok(Json(ScramUsers { sync, scram_users, next_page_token }))
}
