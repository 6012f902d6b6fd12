//! Closes and opens a side for the writes of applications, by ACLs.

use std::collections::BTreeSet;
use std::time::Duration;

use strait_client::{Cluster, ErrorCode};
use strait_failover::operation::{OperationKind, Side};
use strait_failover::permissions::{self, ClusterAcls, Deletion, FirstAcls, Reconciliation};
use strait_failover::report::Findings;
use strait_replicator_core::acl_plan::{ByPattern, EVERYBODY, Permission, TopicAcl};
use strait_replicator_flow::denials::{
    CreatedAcls, authorized_operations, await_everywhere, create_acls, delete_acls, deny_others,
};
use strait_replicator_flow::flow::acl_as_request;
use tokio::time::Instant;

use super::acl_changes;
use super::grants::{Needs, read_acls};
use super::outcome::{Done, NotDone, Tried, changed};
use super::own_access::keep_access;
use super::producer_ids;
use super::steps::{Steps, WideDenials};
use crate::failover::cluster_acls::{self, likely_own_principal, open_to_iam};

/// How long one attempt to prepare a side deletes ACLs, before it reports its progress.
const DELETION_LIMIT: Duration = Duration::from_secs(15);

/// How a side is closed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Closing {
    /// With one DENY for each topic and writer, and without the permissions that Strait has granted.
    Lasting,
    /// With wide denials, because clients are waiting. They keep their Write permissions, which may be their only source of Describe.
    Quick,
    /// As `Lasting`, but only for those whom Strait denies already. That takes back [`Opening::Ahead`].
    AsBefore,
}

/// Why a side is opened.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Opening {
    /// Clients are going to arrive. The side gets their ACLs, and wide denials keep it closed.
    Ahead,
    ForArrival,
    AfterAbort,
}

/// What ACLs could do on a side.
pub(super) struct Denied {
    pub(super) done: Done,
    /// Why some producers can still write.
    pub(super) still_open: Option<String>,
}

/// Denies writes to those who have the permission on a side.
pub(super) async fn close(
    steps: &Steps,
    side: Side,
    how: Closing,
    findings: &mut Findings,
) -> Result<Denied, NotDone> {
    let alias = &steps.alias(side)?;
    let Some(known) = read_acls(&steps.cluster(side).await?, alias).await?.map(|acls| acls.of_topics) else {
        let done = Done { found: "no ACL denies writes".to_owned(), has_changed: false };
        return Ok(Denied {
            done,
            still_open: Some(format!("{alias} has no authorizer that Strait can use")),
        });
    };
    let mut made = steps.created_acls(side, &[]).await?;
    let granted = Vec::from_iter(
        made.all().iter().filter(|acl| acl.permission == Permission::Allow && known.contains(acl)),
    );
    if side == steps.asked.kind.leaves() && !granted.is_empty() {
        steps.note_revoked(granted.into_iter()).await?;
    }
    let revoked = made.delete(|acl| how != Closing::Quick && acl.permission == Permission::Allow).await?;
    // An ACL outlives its topic, and the copy back creates that topic if applications begin to use it at the other side.
    let topics = steps.topics_with_absent(side, &permissions::writable_names(&known)).await?;
    let configuration = steps.context.control.configuration();
    let own = Vec::from_iter(likely_own_principal(&configuration, alias).await);
    let mut closing = match how {
        Closing::Quick => permissions::Closing::of_open_topics(&known, &topics),
        Closing::Lasting | Closing::AsBefore => permissions::close(&known, &topics, &own),
    };
    match how {
        Closing::Lasting => {}
        Closing::Quick => closing.deny = wide_denials(steps, side, &known, &topics).await?,
        Closing::AsBefore => {
            let denials = ByPattern::of_acls(made.all());
            closing
                .deny
                .retain(|acl| denials.matching(&acl.topics.name).any(|one| one.principal == acl.principal));
        }
    }
    // An earlier attempt may have been made before `principal` was set.
    made.delete(|acl| own.contains(&acl.principal)).await?;
    let missing = closing.deny.difference(&known).cloned().collect();
    if let Some(note) = deny_others(&mut made, &missing, true).await? {
        findings.note(note);
    }
    made.delete(|acl| how != Closing::Quick && permissions::is_wide(acl)).await?;
    findings.denied_acls = made.all().len();
    let found = format!("{} ACLs deny writes to {} topics at {alias}", made.all().len(), topics.len());
    let still_open =
        closing.still_open(alias).or_else(|| open_to_iam(alias, configuration.clusters.get(alias)));
    Ok(Denied { done: Done { found, has_changed: revoked > 0 || !made.all().is_empty() }, still_open })
}

/// Works out the ACLs for [`Closing::Quick`], so that clients wait for that only if topics or ACLs have changed since.
pub(super) async fn prepare_closing(steps: &Steps, side: Side) -> Result<(), NotDone> {
    let Some(ClusterAcls { of_topics, .. }) =
        read_acls(&steps.cluster(side).await?, &steps.alias(side)?).await?
    else {
        return Ok(());
    };
    let topics = steps.topics_with_absent(side, &permissions::writable_names(&of_topics)).await?;
    wide_denials(steps, side, &of_topics, &topics).await.map(drop)
}

async fn wide_denials(
    steps: &Steps,
    side: Side,
    acls: &BTreeSet<TopicAcl>,
    topics: &[String],
) -> Result<BTreeSet<TopicAcl>, NotDone> {
    let facts = (acls.clone(), topics.to_vec(), all_topics(steps, side).await?);
    let mut known = steps.wide_denials.lock().await;
    if let Some(known) = known.as_ref().filter(|known| known.facts == facts) {
        return Ok(known.denials.clone());
    }
    let own = Vec::from_iter(
        likely_own_principal(&steps.context.control.configuration(), &steps.alias(side)?).await,
    );
    let denials = widen(steps, side, &permissions::close(acls, topics, &own).deny, acls).await?;
    Ok(known.insert(WideDenials { facts, denials }).denials.clone())
}

/// Few ACLs with the effect of these literal `denials`. A cluster lists only the topics that Strait may describe, so it is asked for an
/// invented one with each prefix.
async fn widen(
    steps: &Steps,
    side: Side,
    denials: &BTreeSet<TopicAcl>,
    acls: &BTreeSet<TopicAcl>,
) -> Result<BTreeSet<TopicAcl>, NotDone> {
    const INVENTED: &str = "-strait";
    let wide = permissions::widened(denials, acls, &all_topics(steps, side).await?);
    let prefixes = BTreeSet::from_iter(wide.iter().filter_map(|acl| acl.topics.prefix()));
    if prefixes.is_empty() {
        return Ok(wide);
    }
    let names = Vec::from_iter(prefixes.into_iter().map(|prefix| format!("{prefix}{INVENTED}")));
    let connection = steps.cluster(side).await?.any_broker().await.map_err(NotDone::not_yet)?;
    let answer = authorized_operations(&connection, &Vec::from_iter(names.iter().map(String::as_str))).await;
    let described = answer
        .iter()
        .flat_map(|answer| &answer.topics)
        .filter(|topic| !ErrorCode(topic.error_code).is_authorization());
    let listed = described.filter_map(|topic| topic.name.as_deref()?.strip_suffix(INVENTED)).collect();
    Ok(permissions::narrowed(wide, denials, acls, &listed))
}

/// The topics of a side's last listing, including those that no flow copies.
async fn all_topics(steps: &Steps, side: Side) -> Result<Vec<String>, NotDone> {
    Ok(steps.cluster(side).await?.metadata().await.topics.keys().cloned().collect())
}

/// Lets applications work at a side.
pub(super) async fn open(steps: &Steps, side: Side, why: Opening, findings: &mut Findings) -> Tried {
    let (alias, cluster) = (&steps.alias(side)?, steps.cluster(side).await?);
    let revoked =
        if why == Opening::AfterAbort { Some(steps.revoked()?) } else { steps.revoked_during_stay()? };
    let moves_clients = revoked.is_none();
    let (mut write_permissions, needs) = match (revoked, steps.asked.kind) {
        (Some(revoked), _) => (revoked, Needs::default()),
        (None, OperationKind::Failover) => steps.needs_in_failover().await?,
        (None, _) => steps.needs_at_destination().await?,
    };
    if moves_clients && let Err(reason) = producer_ids::use_up(&cluster, &needs.producer_id_blocks).await {
        findings.note(format!("{alias} may give new producers the same producer ids as the producers that move there, so restart the \
             producers that move: {reason}"));
    }
    let Some(mut present) = read_acls(&cluster, alias).await? else {
        return changed(format!("{alias} has no authorizer that Strait can use, so no ACL was changed"));
    };
    let topics = steps.topics_at(side).await?;
    let mut made = steps.created_acls(side, if moves_clients { &topics } else { &[] }).await?;
    let with_denials = (why == Opening::Ahead).then(|| present.of_topics.clone());
    made.remove_denials_from(&mut present.of_topics);
    let is_failover = moves_clients && steps.asked.kind == OperationKind::Failover;
    if is_failover && write_permissions.is_empty() && lacks_writers(&present, &topics) {
        findings.note(format!(
            "Strait knows of no Write permissions for these topics, so it has granted none; check that producers may write to {alias}"
        ));
    }
    let mut changes = match moves_clients {
        true => acl_changes::reconcile(steps, (alias, &topics), &present, findings).await?,
        false => Reconciliation::default(),
    };
    // The permissions for a failover may have been stored before the changes.
    write_permissions.retain(|acl| !changes.delete.contains(acl));
    let mut of_users = steps.without_own(alias, present.clone()).await;
    of_users.of_topics.retain(|acl| !made.all().contains(acl));
    let mut lasting = needs.missing_acls(&of_users);
    let ClusterAcls { of_topics: of_new_topics, of_applications: mut locking, .. } =
        cluster_acls::sorted(lasting.clone());
    locking.retain(present.lock_out_matcher());
    let wanted = write_permissions.iter().chain(&changes.create).chain(&of_new_topics);
    let first = FirstAcls::new(topics, &present.of_topics, wanted);
    let withheld = keep_access(steps, side, &present.of_topics, first, &locking, findings).await?;
    if !withheld.topics.is_empty() && !locking.is_empty() {
        let locking = Vec::from_iter(locking.iter().map(cluster_acls::as_request));
        lasting.retain(|acl| !locking.contains(acl));
        findings.note_gap(format!("{} ACLs of groups and transactional ids were not created at {alias}, because they would lock Strait out", locking.len()));
    }
    if let Some(prefix) = withheld.prefixes.first() {
        findings.note_gap(format!(
            "the ACLs for patterns such as `{}` were created at {alias} only for the existing topics, because they would lock Strait out \
             of new ones. New topics without an ACL are open to everybody until you create these ACLs for Strait and the applications",
            prefix.name
        ));
    }
    withheld.withhold(&mut write_permissions);
    withheld.withhold(&mut changes.create);
    lasting.retain(|acl| {
        acl.resource_type != cluster_acls::TOPIC || !withheld.topics.contains(&acl.resource_name)
    });
    let mut opened = &(&present.of_topics - &changes.delete) | &changes.create;
    opened.extend(cluster_acls::sorted(lasting.clone()).of_topics);
    let mut grants = &write_permissions - &opened;
    if let Some(now) = with_denials {
        // An abort could not take back the users' own topic ACLs, and nothing can deny what everybody may do.
        lasting.retain(|acl| acl.resource_type != cluster_acls::TOPIC);
        grants.retain(|acl| acl.principal != EVERYBODY);
        create_acls(&cluster, alias, &lasting).await?;
        return grant_behind_denials(steps, side, made, (&now, &present.of_topics), &grants).await;
    }
    // An ACL of one group that is refused must not keep all producers out.
    let created = create_acls(&cluster, alias, &lasting).await;
    restrict(&cluster, alias, &changes).await?;
    let last_denial = made
        .all()
        .iter()
        .rfind(|acl| acl.permission == Permission::Deny && !changes.create.contains(acl))
        .cloned();
    let removed = made.delete(|acl| acl.permission == Permission::Deny).await?;
    // A DENY of the user is gone again if it equals one with which the side was closed.
    let followed =
        create_acls(&cluster, alias, &Vec::from_iter(changes.create.iter().map(acl_as_request))).await;
    made.create(&grants).await?;
    if let Some(last) = grants.last().or(last_denial.as_ref())
        && !await_everywhere(&cluster, alias, last, !grants.is_empty()).await
    {
        findings.note(format!("some brokers of {alias} have not confirmed the changed ACLs, and may refuse producers for a moment"));
    }
    if moves_clients {
        opened.extend(write_permissions);
        if side == Side::Source {
            acl_changes::note_lacking(steps, &opened, &withheld, findings).await;
        }
        acl_changes::note_arrival(steps, side, opened).await?;
    }
    if side == Side::Target {
        findings.granted_acls = made.all().len();
    }
    created.and(followed)?;
    let (granted, others) = (made.all().len(), lasting.len() + changes.create.len());
    changed(format!(
        "at {alias}, removed {removed} ACLs that denied Write, and created {granted} ACLs that allow Write and {others} other ACLs"
    ))
}

/// Replaces Strait's denials with wide ones, which also cover the new `grants`. The side's ACLs are given with and without those denials.
async fn grant_behind_denials(
    steps: &Steps,
    side: Side,
    mut made: CreatedAcls,
    (now, without_denials): (&BTreeSet<TopicAcl>, &BTreeSet<TopicAcl>),
    grants: &BTreeSet<TopicAcl>,
) -> Tried {
    let alias = &steps.alias(side)?;
    let own = Vec::from_iter(likely_own_principal(&steps.context.control.configuration(), alias).await);
    let afterwards = without_denials | grants;
    let denials = permissions::keeping_closed(now, &afterwards, &all_topics(steps, side).await?, &own);
    let wide = widen(steps, side, &denials, &afterwards).await?;
    made.create(&(&wide - now)).await?;
    made.create(grants).await?;
    let replaced = BTreeSet::from_iter(
        made.all().difference(&wide).filter(|acl| acl.permission == Permission::Deny).cloned(),
    );
    let (began, mut left) = (Instant::now(), replaced.len());
    for deletion in permissions::deletions(&replaced, now.difference(&replaced).chain(&wide)) {
        if began.elapsed() >= DELETION_LIMIT {
            let progress = i64::from(u32::MAX).saturating_sub_unsigned(left as u64);
            return Err(
                NotDone::not_yet(format!("{left} ACLs are still to be deleted at {alias}")).at(progress)
            );
        }
        left -= match deletion {
            Deletion::AllAlike(acls) => made.delete_alike(&acls).await.map(|()| acls.len())?,
            Deletion::OneByOne(acls) => made.delete(|acl| acls.contains(acl)).await?,
        };
    }
    changed(format!("{alias} has the applications' ACLs, and {} ACLs keep it closed", wide.len()))
}

fn lacks_writers(acls: &ClusterAcls, topics: &[String]) -> bool {
    let has_writer = permissions::writer_matcher(&acls.of_topics);
    !topics.is_empty() && !topics.iter().any(|topic| has_writer(topic))
}

/// Applies the changes that take rights away. A side stays closed until they are in force.
async fn restrict(cluster: &Cluster, alias: &str, changes: &Reconciliation) -> Result<(), NotDone> {
    let denied = changes.create.iter().filter(|acl| acl.permission == Permission::Deny);
    let denied = Vec::from_iter(denied.map(acl_as_request));
    create_acls(cluster, alias, &denied).await?;
    Ok(delete_acls(cluster, alias, &Vec::from_iter(changes.delete.iter().map(acl_as_request))).await?)
}
