//! What the flow's syncs of topic ACLs, quotas, users and configs have not made equal.

use strait_failover::differences::{COMPARED_CONFIGS, Kind, PRESENT, quota_names};
use strait_failover::readiness::facts::{SyncState, SyncedFacts, Unsynced, WhyUnsynced};
use strait_replicator_flow::status::{
    AclRuleState, AclStatus, AclsState, ConfigState, ConfigStatus, FlowStatus, PrincipalRow, PrincipalState,
    PrincipalStatus, PrincipalsState, PrincipalsStatus,
};

pub(super) fn facts(status: &FlowStatus) -> Vec<SyncedFacts> {
    if status.is_synced_elsewhere {
        return Vec::new();
    }
    let acls = SyncedFacts {
        kind: Kind::Acl,
        name: "ACLs",
        key: "sync_topic_acls",
        command: "acls",
        state: match status.acls.state {
            AclsState::Waiting => SyncState::Waiting,
            AclsState::Off => SyncState::Off,
            AclsState::Synced => SyncState::Compared,
            AclsState::NoAuthorizer => SyncState::NoAuthorizer,
            AclsState::Unauthorized | AclsState::Failed => SyncState::Failed(status.acls.reason.clone()),
        },
        synced: status.acls.synced,
        differing: status.acls.acls.iter().filter_map(acl).collect(),
    };
    let configs = SyncedFacts {
        kind: Kind::Config,
        name: "topic configs",
        key: "sync_topic_configs",
        command: "topic-configs",
        state: if status.configs.at_ms == 0 && status.partition_count > 0 {
            SyncState::Waiting
        } else {
            SyncState::Compared
        },
        synced: status.configs.topics,
        differing: status.configs.configs.iter().filter_map(config).collect(),
    };
    vec![
        acls,
        principals(
            Kind::Quota,
            ["client quotas", "sync_client_quotas", "client-quotas"],
            &status.client_quotas,
        ),
        principals(Kind::User, ["SCRAM users", "sync_scram_users", "scram-users"], &status.scram_users),
        configs,
    ]
}

fn acl(row: &AclStatus) -> Option<Unsynced> {
    let AclStatus { topic, pattern, principal, host, operation, permission, .. } = row;
    let (why, active, standby) = match row.state {
        AclRuleState::Synced => return None,
        AclRuleState::LeftOut if (*permission, operation.as_str()) == ("ALLOW", "WRITE") => {
            (WhyUnsynced::AllowsWrites, Some(PRESENT), None)
        }
        AclRuleState::LeftOut => (WhyUnsynced::LeftOut, Some(PRESENT), None),
        AclRuleState::Missing => (WhyUnsynced::Failed, Some(PRESENT), None),
        AclRuleState::Unwanted => (WhyUnsynced::Failed, None, Some(PRESENT)),
    };
    let resource =
        format!("topic{}:{topic}", if pattern.eq_ignore_ascii_case("literal") { "" } else { "-prefix" });
    Some(Unsynced {
        what: format!("the ACL {permission} {operation} on {resource} for {principal} from {host}"),
        name_parts: vec![
            resource,
            principal.clone(),
            operation.clone(),
            (*permission).to_owned(),
            host.clone(),
        ],
        active: active.map(str::to_owned),
        standby: standby.map(str::to_owned),
        why,
        reason: row.reason.clone(),
    })
}

fn config(row: &ConfigStatus) -> Option<Unsynced> {
    let differs = row.state != ConfigState::Written && row.source_value != row.target_value;
    let is_refused = row.state == ConfigState::Refused;
    (differs && (is_refused || !COMPARED_CONFIGS.contains(&row.setting.as_str()))).then(|| Unsynced {
        name_parts: vec![row.topic.clone(), row.setting.clone()],
        what: format!("the config {} of {}", row.setting, row.topic),
        active: row.source_value.clone(),
        standby: row.target_value.clone(),
        why: if is_refused { WhyUnsynced::Failed } else { WhyUnsynced::LeftOut },
        reason: row.reason.clone(),
    })
}

fn principals(kind: Kind, [name, key, command]: [&'static str; 3], status: &PrincipalsStatus) -> SyncedFacts {
    let state = match status.state {
        PrincipalsState::Waiting => SyncState::Waiting,
        PrincipalsState::Off => SyncState::Off,
        PrincipalsState::Synced => SyncState::Compared,
        PrincipalsState::Unauthorized | PrincipalsState::Failed => SyncState::Failed(status.reason.clone()),
    };
    let differing =
        status.rows.iter().filter(|row| row.state != PrincipalState::Synced).map(principal).collect();
    SyncedFacts { kind, name, key, command, state, synced: status.synced, differing }
}

fn principal(PrincipalStatus { row, state, reason }: &PrincipalStatus) -> Unsynced {
    let (name_parts, what, [active, standby]) = match row {
        PrincipalRow::Quota { user, client_id, key, value, target_value } => {
            let (name_parts, what) = quota_names(user.as_ref(), client_id.as_ref(), key);
            let values = [value, target_value].map(|value| value.map(|value| value.to_string()));
            (name_parts, what, values)
        }
        PrincipalRow::User { user, mechanism, iterations, target_iterations } => {
            let values = [iterations, target_iterations]
                .map(|count| count.map(|count| format!("hashed {count} times")));
            let what = format!("the password of the SCRAM user {user} ({mechanism})");
            (vec![user.clone(), (*mechanism).to_owned()], what, values)
        }
    };
    let why = if *state == PrincipalState::LeftOut { WhyUnsynced::LeftOut } else { WhyUnsynced::Failed };
    Unsynced { name_parts, what, active, standby, why, reason: reason.clone() }
}
