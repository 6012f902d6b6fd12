//! Each check by a table: one thing is wrong, and the check says so with its figure and what to do.

use std::collections::BTreeSet;

use strait_replicator_core::acl_plan::{Operation, Permission, TopicPattern};
use strait_replicator_core::copy::{Alignment, LateRange, StateName};
use strait_replicator_core::group::GroupState;
use strait_replicator_core::topic_plan::ConfigEntry;

use super::facts::*;
use super::*;
use crate::differences::{ConfigPolicy, Kind};
use crate::permissions::{ApplicationAcl, Login, MissingAcl, ResourceKind, Right};
use crate::report::DrillResult;
use crate::verification::VerificationSummary;
use crate::way_back::WayBack;

const NOW_MS: i64 = 1_798_115_465_000;
const DAY_MS: i64 = 86_400_000;

fn cluster(alias: &str) -> ClusterFacts {
    let credential = Credential {
        name: "certificate CN=strait".to_owned(),
        ends_at_ms: Ok(Some(NOW_MS + 90 * DAY_MS)),
        is_renewed: false,
    };
    ClusterFacts {
        alias: alias.to_owned(),
        outage: None,
        clock_ahead_seconds: Ok(0.0),
        credentials: vec![credential],
    }
}

fn partition() -> PartitionFacts {
    PartitionFacts {
        topic: "orders".to_owned(),
        partition: 0,
        state: StateName::Running,
        detail: String::new(),
        position: Some(90),
        source_end: Some(100),
        hidden_records: 0,
        blocked_since_ms: None,
        measured_at_ms: Some(NOW_MS - 1_000),
        lag_seconds: Some(1.0),
    }
}

pub(crate) fn group(state: GroupState) -> GroupFacts {
    GroupFacts {
        id: "billing".to_owned(),
        state,
        reason: String::new(),
        lacks_offsets: true,
        read_per_second: Some(100.0),
    }
}

/// A flow of which nothing is wrong.
pub(crate) fn well() -> Facts {
    let mut configs = Vec::new();
    set_config(&mut configs, "retention.ms", "1000");
    set_config(&mut configs, "retention.bytes", "-1");
    let replica = TargetPartition { partition: 0, has_leader: true, replicas: 3, in_sync: 3 };
    let remote = TargetTopic { partitions: vec![replica], least_in_sync: Some(2), configs: configs.clone() };
    Facts {
        flow: "east--west".to_owned(),
        now_ms: NOW_MS,
        rpo_target_seconds: 60.0,
        source: cluster("east"),
        target: cluster("west"),
        source_topics: Ok(vec![SourceTopic {
            name: "orders".to_owned(),
            remote_topic: "east.orders".to_owned(),
            partitions: 1,
            replicas: 3,
            configs,
        }]),
        target_topics: Ok(TargetTopics {
            has_controller: true,
            topics: [("east.orders".to_owned(), remote)].into(),
        }),
        unknown_configs: Vec::new(),
        not_copied: Vec::new(),
        config_policy: ConfigPolicy { is_synced: true, ..ConfigPolicy::default() },
        log_starts: Ok(Vec::new()),
        unsynced: Default::default(),
        acceptances: Default::default(),
        selection: Ok(SelectionFacts { has_topics: true, ..SelectionFacts::default() }),
        schemas: None,
        is_synced_elsewhere: false,
        access: AccessFacts {
            still_open: Ok(None),
            closed_copies: Vec::new(),
            hidden_topics: Vec::new(),
            missing_acls: Some(Ok(Vec::new())),
            rights_left_behind: Vec::new(),
            rights_only_at_target: Vec::new(),
            topic_acls_only_at_target: Vec::new(),
            logins: Ok(Default::default()),
            cannot_alter_acls: Vec::new(),
        },
        copy: CopyFacts {
            topics_listed_at_ms: None,
            open_at_target: Vec::new(),
            same_offsets: Vec::new(),
            partitions: vec![partition()],
            has_application_topics: true,
            own_topics: Vec::new(),
            is_shared: false,
            error: None,
            rpo_seconds: Some(0.5),
            copied_per_second: 20.0,
            bytes_per_record: Some(10.0),
            is_throttled: false,
            last_loss: None,
            has_hidden_topics: false,
        },
        groups: GroupsFacts {
            groups: vec![group(GroupState::Synced)],
            changelogs: Default::default(),
            error: None,
            is_synced: true,
            awaits_sync: false,
            synced_at_ms: NOW_MS - 2_000,
            interval_ms: 5_000,
        },
        synced: vec![SyncedFacts {
            kind: Kind::Acl,
            name: "ACLs",
            key: "sync_topic_acls",
            command: "acls",
            state: SyncState::Compared,
            synced: 4,
            differing: Vec::new(),
        }],
        open_losses: Default::default(),
        uncompared_partitions: 0,
        verification: Some(VerificationSummary {
            ended_at_ms: NOW_MS - DAY_MS,
            records: 1_000,
            is_full: true,
            ..VerificationSummary::default()
        }),
        drill: Some(DrillResult {
            ended_at_ms: NOW_MS - DAY_MS,
            mode: "rehearse".to_owned(),
            measured_ms: Default::default(),
            has_passed: true,
            reasons: Vec::new(),
        }),
        disks: Ok(vec![disk(50)]),
        stray_records: Vec::new(),
        reverse: ReverseFlow {
            is_original: false,
            is_derived: true,
            way_back: WayBack::Inverse,
            lacks: Ok(Vec::new()),
        },
        next_step_if_inactive: None,
        gateway: None,
    }
}

pub(crate) fn missing_acl() -> MissingAcl {
    let acl = ApplicationAcl {
        kind: ResourceKind::Group,
        pattern: TopicPattern::literal("billing"),
        principal: "User:app".to_owned(),
        host: "*".to_owned(),
        operation: Operation::READ,
        permission: Permission::Allow,
    };
    MissingAcl { acl, is_denied: false }
}

fn disk(percent: i64) -> Disk {
    Disk { broker: 1, folder: "/data".to_owned(), bytes: Some((100 << 30, percent << 30)), error: None }
}

pub(crate) fn outage(is_login_refused: bool) -> Outage {
    Outage { error: "connection refused".to_owned(), since_ms: NOW_MS - 30_000, is_login_refused }
}

pub(crate) fn remote(facts: &mut Facts) -> &mut TargetTopic {
    let topics = &mut facts.target_topics.as_mut().expect("known").topics;
    topics.get_mut("east.orders").expect("the topic")
}

pub(crate) fn source(facts: &mut Facts) -> &mut SourceTopic {
    &mut facts.source_topics.as_mut().expect("known")[0]
}

pub(crate) fn set_config<'a>(
    configs: &'a mut Vec<ConfigEntry>,
    name: &str,
    value: &str,
) -> &'a mut ConfigEntry {
    configs.retain(|entry| entry.name != name);
    configs.push_mut(ConfigEntry {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        ..ConfigEntry::default()
    })
}

pub(crate) fn uncopied(facts: &mut Facts, name: &str, why: WhyUncopied) {
    let (remote_topic, reason) = (format!("east.{name}"), "two topics would have its name".to_owned());
    facts.not_copied.push(UncopiedTopic { name: name.to_owned(), remote_topic, why, reason });
}

pub(crate) fn unsynced(facts: &mut Facts, why: WhyUnsynced) {
    facts.synced[0].differing.push(Unsynced {
        name_parts: vec!["one".to_owned()],
        what: "one ACL".to_owned(),
        active: Some("present".to_owned()),
        standby: None,
        why,
        reason: String::new(),
    });
}

pub(crate) fn shop() -> BTreeSet<Login> {
    BTreeSet::from([("shop".to_owned(), 2)])
}

#[test]
fn a_flow_without_faults_is_ready() {
    let readiness = Readiness::of(&well());
    assert_eq!(readiness.checks.len(), 17);
    for result in &readiness.checks {
        assert_eq!((result.level, result.fix.as_str()), (Level::Ok, ""), "{result:?}");
        assert!(!result.found.is_empty(), "{result:?}");
    }
    assert!(readiness.is_ready);
}

pub(crate) type Fault = fn(&mut Facts);

/// What is wrong, the check that says so, how bad it is, and words of what it found and of its fix.
const FAULTS: &[(Check, Level, &str, &str, Fault)] = {
    use Level::{Failure, Warning};
    &[
        (
            Check::TargetHealthy,
            Failure,
            "west does not answer, for 30 s: connection refused",
            "restore",
            |facts| {
                facts.target.outage = Some(outage(false));
            },
        ),
        (Check::TargetHealthy, Failure, "no controller", "quorum", |facts| {
            facts.target_topics.as_mut().expect("known").has_controller = false;
        }),
        (Check::TargetHealthy, Failure, "without a leader: east.orders-0", "start the brokers", |facts| {
            remote(facts).partitions[0].has_leader = false;
        }),
        (
            Check::TargetHealthy,
            Failure,
            "fewer in-sync replicas than min.insync.replicas",
            "acks=all",
            |facts| {
                remote(facts).partitions[0].in_sync = 1;
            },
        ),
        (Check::TargetHealthy, Warning, "a replica out of sync", "start the missing brokers", |facts| {
            remote(facts).partitions[0].in_sync = 2;
        }),
        (Check::TargetHealthy, Warning, "not known: no answer", "remove the cause", |facts| {
            facts.target_topics = Err("no answer".to_owned());
        }),
        (Check::SourceReachable, Warning, "east does not answer, for 30 s", "fail over", |facts| {
            facts.source.outage = Some(outage(false));
        }),
        (Check::RemoteTopics, Failure, "the target has no topic east.orders", "restart", |facts| {
            facts.target_topics.as_mut().expect("known").topics.clear();
        }),
        (
            Check::RemoteTopics,
            Failure,
            "has 1 partition at west, but orders has 3 at east",
            "principal Alter on",
            |facts| {
                facts.source_topics.as_mut().expect("known")[0].partitions = 3;
                uncopied(facts, "orders", WhyUncopied::Refused);
            },
        ),
        (
            Check::RemoteTopics,
            Failure,
            "only 1 replica, but its min.insync.replicas is 2",
            "lower min.insync.replicas",
            |facts| {
                remote(facts).partitions[0].replicas = 1;
            },
        ),
        (
            Check::RemoteTopics,
            Warning,
            "has 2 replicas at west, but orders has 3 at east",
            "kafka-reassign-partitions.sh",
            |facts| {
                remote(facts).partitions[0].replicas = 2;
            },
        ),
        (Check::RemoteTopics, Failure, "send a key to another partition", "recopy", |facts| {
            let partitions = &mut remote(facts).partitions;
            partitions.push(TargetPartition { partition: 1, ..partitions[0] });
        }),
        (Check::RemoteTopics, Failure, "retention.ms=999 at west", "--set retention.ms=1000", |facts| {
            set_config(&mut remote(facts).configs, "retention.ms", "999");
        }),
        (
            Check::RemoteTopics,
            Failure,
            "orders has retention.bytes=-1 at east",
            "--set retention.bytes=-1",
            |facts| {
                set_config(&mut remote(facts).configs, "retention.bytes", &(i64::MAX - 1).to_string());
            },
        ),
        (
            Check::RemoteTopics,
            Failure,
            "topic audit is not copied: two topics",
            "strait status east--west topics",
            |facts| {
                uncopied(facts, "audit", WhyUncopied::Refused);
            },
        ),
        (
            Check::Lag,
            Failure,
            "lose 1 min 1 s of data, and rpo_target_ms allows 1 min 0 s",
            "wait until",
            |facts| {
                facts.copy.rpo_seconds = Some(61.0);
            },
        ),
        (Check::Lag, Warning, "would lose 1 h 0 min", "weigh the estimated loss", |facts| {
            (facts.copy.rpo_seconds, facts.source.outage) = (Some(3_600.0), Some(outage(false)));
        }),
        (Check::Lag, Warning, "not known", "strait status east--west partitions", |facts| {
            facts.copy.rpo_seconds = None
        }),
        (Check::Partitions, Failure, "orders-0 is refused: too large", "strait repair skip", |facts| {
            facts.copy.partitions[0].state = StateName::Refused;
            facts.copy.partitions[0].detail = "too large".to_owned();
        }),
        (Check::Losses, Failure, "(retention_gap)", "`strait repair accept east--west orders`", |facts| {
            facts.open_losses.insert("orders".to_owned(), "retention_gap".to_owned());
        }),
        (Check::Losses, Failure, "in 2 partitions", "wait", |facts| facts.uncompared_partitions = 2),
        (Check::Partitions, Failure, "is truncated", "repair accept", |facts| {
            facts.copy.partitions[0].state = StateName::Truncated;
        }),
        (Check::Partitions, Failure, "is paused", "strait flow resume", |facts| {
            facts.copy.partitions[0].state = StateName::Paused;
        }),
        (Check::Partitions, Failure, "is unreachable", "start the brokers", |facts| {
            facts.copy.partitions[0].state = StateName::Unreachable;
        }),
        (Check::Partitions, Warning, "is waiting", "what it waits for", |facts| {
            (facts.copy.partitions[0].state, facts.copy.partitions[0].lag_seconds) =
                (StateName::Waiting, Some(61.0));
        }),
        (Check::Partitions, Failure, "no partition is copied", "strait status east--west topics", |facts| {
            facts.copy.has_application_topics = false;
        }),
        (Check::Partitions, Failure, "finds none of its topics at east", "correct `topics`", |facts| {
            (facts.copy.has_application_topics, facts.copy.is_shared) = (false, true);
            facts.selection = Ok(SelectionFacts::default());
        }),
        (Check::Partitions, Warning, "by this instance", "strait tools worker list", |facts| {
            (facts.copy.has_application_topics, facts.copy.is_shared) = (false, true);
        }),
        (
            Check::Partitions,
            Failure,
            "the flow copies nothing: denied",
            "strait status east--west partitions",
            |facts| {
                (facts.copy.partitions[0].state, facts.copy.error) =
                    (StateName::Waiting, Some("denied".to_owned()));
            },
        ),
        (
            Check::RemoteTopics,
            Failure,
            "names ordres, but east does not list it",
            "correct its name",
            |facts| {
                facts.selection.as_mut().expect("known").missing_topics.push("ordres".to_owned());
            },
        ),
        (Check::RemoteTopics, Failure, "sales.west.v1 is not copied", "topics_exclude", |facts| {
            uncopied(facts, "sales.west.v1", WhyUncopied::MistakenForCopy);
        }),
        (
            Check::Permissions,
            Failure,
            "west lacks the SCRAM user shop (SCRAM-SHA-512)",
            "sync_scram_users",
            |facts| {
                facts.access.logins = Ok([shop(), BTreeSet::new()]);
            },
        ),
        (Check::Permissions, Warning, "CREATE on the cluster for User:app", "grant it at west", |facts| {
            let right = Right { resource: None, principal: "User:app".to_owned(), operation: Operation(5) };
            facts.access.rights_left_behind.push(right);
        }),
        (Check::Groups, Warning, "another instance syncs the groups", "first shard", |facts| {
            (facts.is_synced_elsewhere, facts.groups.synced_at_ms) = (true, NOW_MS - DAY_MS);
        }),
        (Check::Groups, Failure, "billing are not committed", "remove `connect-.*`", |facts| {
            facts.groups.groups = vec![group(GroupState::NotSynced)];
        }),
        (
            Check::Permissions,
            Failure,
            "west does not allow READ on group `billing` for User:app",
            "--group 'billing'",
            |facts| {
                facts.access.missing_acls = Some(Ok(vec![missing_acl()]));
                facts.access.cannot_alter_acls = vec!["west".to_owned()];
            },
        ),
        (Check::Permissions, Failure, "may not change ACLs at east", "Alter on the cluster east", |facts| {
            facts.access.cannot_alter_acls = vec!["east".to_owned()];
        }),
        (
            Check::Permissions,
            Warning,
            "cannot stop all producers with ACLs: open",
            "stop these producers",
            |facts| {
                facts.access.still_open = Ok(Some("open".to_owned()));
            },
        ),
        (Check::Groups, Failure, "billing has members at west", "stop the group's consumers", |facts| {
            facts.groups.groups = vec![group(GroupState::ActiveAtTarget)];
        }),
        (Check::Groups, Failure, "billing has no offset at west", "groups_exclude", |facts| {
            facts.groups.groups = vec![group(GroupState::NoMapping)];
        }),
        (Check::Groups, Warning, "it would skip records", "reset its offsets", |facts| {
            facts.groups.groups = vec![group(GroupState::AheadAtTarget)];
        }),
        (Check::Groups, Failure, "were synced 26 s ago", "strait status east--west groups", |facts| {
            facts.groups.synced_at_ms = NOW_MS - 26_000;
        }),
        (Check::Groups, Warning, "were synced 5 min 0 s ago: source", "process records twice", |facts| {
            (facts.groups.synced_at_ms, facts.groups.error) =
                (NOW_MS - 300_000, Some("source: gone".to_owned()));
            facts.source.outage = Some(outage(false));
        }),
        (Check::RemoteTopics, Warning, "refuses older records", "before a move", |facts| {
            set_config(&mut source(facts).configs, "message.timestamp.before.max.ms", "60000");
            facts.config_policy.flows = vec!["east--west".to_owned(), "west--east".to_owned()];
        }),
        (Check::Groups, Warning, "copy has just begun", "next sync", |facts| {
            facts.groups.awaits_sync = true;
        }),
        (Check::Groups, Warning, "not committed at the target", "sync_group_offsets=true", |facts| {
            facts.groups.is_synced = false;
        }),
        (Check::Permissions, Failure, "west lacks one ACL", "strait status east--west acls", |facts| {
            unsynced(facts, WhyUnsynced::Failed);
        }),
        (
            Check::Permissions,
            Warning,
            "ACLs of both sides are not known: denied",
            "remove the cause",
            |facts| {
                facts.synced[0].state = SyncState::Failed("denied".to_owned());
            },
        ),
        (
            Check::Transactions,
            Warning,
            "orders-0 has 7 offsets blocked by an open transaction, for 30 s",
            "abort",
            |facts| {
                facts.copy.partitions[0].blocked_since_ms = Some(NOW_MS - 30_000);
                facts.copy.partitions[0].hidden_records = 7;
            },
        ),
        (
            Check::Transactions,
            Failure,
            "blocked by an open transaction, for 1 min 1 s",
            "kafka-transactions.sh",
            |facts| {
                facts.copy.partitions[0].blocked_since_ms = Some(NOW_MS - 61_000);
            },
        ),
        (
            Check::Transactions,
            Failure,
            "open in east.orders-0 at the target for 1 min 1 s",
            "--start-offset 257",
            |facts| {
                let (remote_topic, since_ms) = ("east.orders".to_owned(), NOW_MS - 61_000);
                facts.copy.open_at_target.push(OpenTransaction {
                    remote_topic,
                    partition: 0,
                    first_offset: 257,
                    since_ms,
                });
            },
        ),
        (Check::Verification, Warning, "never verified", "strait flow verify east--west", |facts| {
            facts.verification = None;
        }),
        (Check::Verification, Warning, "8 d 0 h ago", "strait flow verify", |facts| {
            facts.verification.as_mut().expect("one").ended_at_ms = NOW_MS - 8 * DAY_MS;
        }),
        (
            Check::Verification,
            Warning,
            "no verification has covered all topics",
            "strait flow verify",
            |facts| {
                facts.verification = Some(VerificationSummary::default());
            },
        ),
        (
            Check::Verification,
            Warning,
            "orders could not be verified completely (gone)",
            "--topic orders",
            |facts| {
                let summary = facts.verification.as_mut().expect("one");
                summary.incomplete_topics.insert("orders".to_owned(), "gone".to_owned());
            },
        ),
        (Check::Verification, Failure, "3 records that differ", "look at the differences", |facts| {
            facts.verification.as_mut().expect("one").differences = 3;
        }),
        (Check::Clocks, Warning, "the clock of east is 2.0 s ahead of that of", "synchronize", |facts| {
            facts.source.clock_ahead_seconds = Ok(2.0);
        }),
        (Check::Clocks, Failure, "is 12 s ahead of that of west", "chrony", |facts| {
            facts.target.clock_ahead_seconds = Ok(-12.0);
        }),
        (Check::Clocks, Warning, "the clock of west is not known: ZooKeeper", "remove the cause", |facts| {
            facts.target.clock_ahead_seconds = Err("ZooKeeper".to_owned());
        }),
        (Check::Headroom, Warning, "/data of broker 1 has 9.0 GiB left, 9 %", "more disk", |facts| {
            facts.disks = Ok(vec![disk(50), disk(9)]);
        }),
        (Check::Headroom, Failure, "4 %", "more disk", |facts| facts.disks = Ok(vec![disk(4)])),
        (Check::Headroom, Failure, "can't be used: KAFKA_STORAGE_ERROR", "replace the disk", |facts| {
            facts.disks = Ok(vec![Disk { error: Some("KAFKA_STORAGE_ERROR".to_owned()), ..disk(50) }]);
        }),
        (Check::Headroom, Warning, "the broker does not report it", "remove the cause", |facts| {
            facts.disks = Ok(vec![Disk { bytes: None, ..disk(50) }]);
        }),
        (
            Check::Headroom,
            Failure,
            "throttling replication, which is 31 s behind",
            "raise the quota",
            |facts| {
                (facts.copy.is_throttled, facts.copy.rpo_seconds) = (true, Some(31.0));
            },
        ),
        (
            Check::OtherWriters,
            Failure,
            "wrote to the copy of orders-0, from offset 7 on",
            "deny WRITE on remote topics",
            |facts| {
                facts.stray_records = vec![("orders".to_owned(), 0, 7)];
            },
        ),
        (
            Check::SameOffsets,
            Failure,
            "have not been compared",
            "strait status east--west partitions",
            |facts| {
                keep_offsets(facts, None);
            },
        ),
        (
            Check::SameOffsets,
            Failure,
            "source offsets 10 to 16 have offsets that are up to 3 higher",
            "recopy",
            |facts| {
                let late = vec![LateRange { first_offset: 10, last_offset: 16, shift: 3 }];
                keep_offsets(facts, Some(Alignment { late, ..Alignment::default() }));
            },
        ),
        (Check::SameOffsets, Failure, "still being padded", "padding_rate_limit", |facts| {
            keep_offsets(facts, Some(Alignment { is_padding: true, ..Alignment::default() }));
        }),
        (Check::SameOffsets, Failure, "filled with Strait's tombstones", "max.compaction.lag.ms", |facts| {
            keep_offsets(facts, Some(Alignment { last_copy: Some(7), ..Alignment::default() }));
        }),
        (Check::Gateways, Failure, "use audit, which is not copied", "offsets = \"same\"", |facts| {
            gateway(facts).unfit_topics.push(("audit".to_owned(), "is not copied to west".to_owned()));
        }),
        (Check::Gateways, Failure, "the wrong schemas", "translate_schema_ids", |facts| {
            gateway(facts).obstacle = Some("clients would get the wrong schemas".to_owned());
        }),
        (Check::Gateways, Failure, "have been stopped", "strait gateway", |facts| {
            gateway(facts).instances = 0
        }),
        (Check::Gateways, Failure, "no port for broker 2 of west", "gateway.broker_ids", |facts| {
            gateway(facts).brokers_without_port.push(("west".to_owned(), 2))
        }),
        (Check::Gateways, Failure, "the group billing", "groups_exclude", |facts| {
            gateway(facts).unsynced_groups.push("billing".to_owned())
        }),
        (Check::Gateways, Failure, "b cannot reach west", "log", |facts| {
            gateway(facts).cut_off_instances.push("b".to_owned())
        }),
        (Check::Gateways, Failure, "than Strait can track", "--force", |facts| {
            gateway(facts).has_overflowed = true
        }),
        (Check::Gateways, Failure, "limit of 2047 moves", "aliases", |facts| {
            gateway(facts).next_term = 2_047
        }),
        (Check::Gateways, Warning, "b is silent", "check that instance", |facts| {
            gateway(facts).silent_instances.push("b".to_owned())
        }),
        (
            Check::ReverseFlow,
            Failure,
            "would not replicate records back to the source: it renames",
            "`strait flow delete west--east`",
            |facts| {
                facts.reverse.way_back = WayBack::Unfit { reason: "it renames".to_owned() };
            },
        ),
        (Check::ReverseFlow, Failure, "that west--east needs: WRITE on orders", "grant", |facts| {
            facts.reverse.lacks = Ok(vec!["WRITE on orders".to_owned()]);
        }),
        (Check::ReverseFlow, Warning, "not known: gone", "remove the cause", |facts| {
            facts.reverse.lacks = Err("gone".to_owned());
        }),
        (
            Check::Credentials,
            Warning,
            "certificate CN=strait for east expires in 29 d 0 h",
            "renew it",
            |facts| {
                facts.source.credentials[0].ends_at_ms = Ok(Some(NOW_MS + 29 * DAY_MS));
            },
        ),
        (Check::Credentials, Failure, "for west expires in 6 d 0 h", "renew it", |facts| {
            facts.target.credentials[0].ends_at_ms = Ok(Some(NOW_MS + 6 * DAY_MS));
        }),
        (Check::Credentials, Failure, "expired 1 d 0 h ago", "renew it", |facts| {
            facts.target.credentials[0].ends_at_ms = Ok(Some(NOW_MS - DAY_MS));
            facts.target.credentials[0].is_renewed = true;
        }),
        (Check::Credentials, Failure, "east refuses the login", "clusters.east", |facts| {
            facts.source.outage = Some(outage(true));
        }),
        (Check::Credentials, Failure, "can't be used: no such file", "replace the file", |facts| {
            facts.source.credentials[0].ends_at_ms = Err("no such file".to_owned());
        }),
        (Check::Schemas, Failure, "wrong schema: the keys of orders", "translate_schema_ids", |facts| {
            facts.schemas = Some(SchemaFacts {
                misread: Some("the keys of orders".to_owned()),
                compared_at_ms: Some(facts.now_ms),
                ..SchemaFacts::default()
            });
        }),
        (Check::Schemas, Failure, "have not been compared yet", "flow runs", |facts| {
            facts.schemas = Some(SchemaFacts::default())
        }),
        (Check::Schemas, Warning, "no answer", "after a failover", |facts| {
            facts.schemas =
                Some(SchemaFacts { error: Some("no answer".to_owned()), ..SchemaFacts::default() });
        }),
        (
            Check::Schemas,
            Failure,
            "lacks 2 schema versions, such as id 7",
            "target_schema_context",
            |facts| {
                facts.schemas = Some(SchemaFacts {
                    compared_at_ms: Some(facts.now_ms),
                    missing: 2,
                    first_conflict: Some("id 7".to_owned()),
                    ..SchemaFacts::default()
                });
            },
        ),
        (Check::Drill, Warning, "never rehearsed", "strait failover drill east--west", |facts| {
            facts.drill = None
        }),
        (Check::Drill, Warning, "91 d 0 h ago", "strait failover drill", |facts| {
            facts.drill.as_mut().expect("one").ended_at_ms = NOW_MS - 91 * DAY_MS;
        }),
        (Check::Drill, Failure, "did not pass: a group is missing", "fix the causes", |facts| {
            let drill = facts.drill.as_mut().expect("one");
            (drill.has_passed, drill.reasons) = (false, vec!["a group is missing".to_owned()]);
        }),
    ]
};

/// Adds a gateway whose clients can move.
pub(crate) fn gateway(facts: &mut Facts) -> &mut facts::GatewayFacts {
    let gateway = facts::GatewayFacts {
        instances: 2,
        silent_instances: Vec::new(),
        cut_off_instances: Vec::new(),
        brokers_without_port: Vec::new(),
        topics: 1,
        unfit_topics: Vec::new(),
        obstacle: None,
        unsynced_groups: Vec::new(),
        seen_at_ms: facts.now_ms,
        clients: Default::default(),
        mapped_users: Default::default(),
        scram_users: Ok(Default::default()),
        bypassing_members: Ok(Default::default()),
        certificates: Default::default(),
        has_transactional_ids: false,
        has_overflowed: false,
        next_term: 1,
    };
    facts.gateway.insert(Ok(gateway)).as_mut().expect("it is known")
}

fn keep_offsets(facts: &mut Facts, alignment: Option<Alignment>) {
    facts.copy.same_offsets = vec![SameOffsetsFacts { topic: "orders".to_owned(), partition: 0, alignment }];
}

#[test]
fn each_fault_is_found_with_its_fix() {
    for (check, level, found, fix, fault) in FAULTS {
        let mut facts = well();
        fault(&mut facts);
        let readiness = Readiness::of(&facts);
        let result = readiness.checks.iter().find(|result| result.check == *check).expect("all checks");
        assert_eq!(result.level, *level, "{result:?}");
        assert!(result.found.contains(found), "`{found}` in {result:?}");
        assert!(result.fix.contains(fix), "`{fix}` in {result:?}");
        assert!(readiness.is_ready || readiness.failures().count() > 0);
    }
    for check in Check::VARIANTS {
        assert!(FAULTS.iter().any(|(known, ..)| known == check), "{check:?} has no fault");
    }
}

#[test]
fn a_dead_source_does_not_stand_in_the_way_of_a_failover() {
    let mut facts = well();
    facts.source.outage = Some(outage(false));
    facts.copy.rpo_seconds = Some(600.0);
    facts.copy.partitions[0].state = StateName::Unreachable;
    facts.groups.error = Some("source: no answer".to_owned());
    facts.reverse.lacks = Err("east does not answer".to_owned());
    facts.source.clock_ahead_seconds = Err("east does not answer".to_owned());
    let readiness = Readiness::of(&facts);
    assert!(readiness.is_ready, "{:?}", readiness.failures().collect::<Vec<_>>());
}

#[test]
fn a_loss_counts_only_the_records_that_were_seen() {
    let mut facts = well();
    let loss = |facts: &Facts| Readiness::of(facts).loss;
    assert_eq!((loss(&facts).records, loss(&facts).bytes), (Some(10), Some(100)));
    assert_eq!(loss(&facts).partitions[0].first_offset, 90);
    facts.copy.partitions[0].hidden_records = 5;
    assert_eq!((loss(&facts).records, loss(&facts).partitions[0].end_offset), (Some(15), 105));
    facts.copy.partitions[0].measured_at_ms = Some(NOW_MS - 60_000);
    assert_eq!(loss(&facts).records, Some(15));
    facts.copy.partitions[0].position = None;
    assert_eq!(loss(&facts).records, None, "it is not known, and not 0");
    // A start while the source is gone: what was written down before.
    facts.copy.partitions.clear();
    facts.copy.last_loss = Some((30, NOW_MS - 10_000));
    assert_eq!((loss(&facts).records, loss(&facts).measured_at_ms), (Some(30), Some(NOW_MS - 10_000)));
}

#[test]
fn the_loss_is_unknown_while_the_source_hides_a_topic() {
    let mut facts = well();
    facts.copy.has_hidden_topics = true;
    let loss = Readiness::of(&facts).loss;
    assert_eq!((loss.records, loss.bytes, loss.seconds), (None, None, None));
}

/// A worker whose partitions are level, unless `change` says otherwise.
fn worker(name: &str, change: fn(&mut Facts)) -> WorkerReadiness {
    let mut facts = well();
    facts.copy.partitions.iter_mut().for_each(|partition| partition.position = partition.source_end);
    facts.copy.rpo_seconds = Some(0.0);
    change(&mut facts);
    WorkerReadiness {
        has_partitions: facts.copy.has_application_topics,
        has_first_shard: !facts.is_synced_elsewhere,
        ..WorkerReadiness::new(name.to_owned(), Readiness::of(&facts))
    }
}

#[test]
fn the_loss_covers_the_topics_that_every_shard_has_listed() {
    let listed = |at_ms, has_shards| {
        let mut worker = WorkerReadiness { has_shards, has_partitions: false, ..worker("a", |_| {}) };
        worker.readiness.loss.topics_listed_at_ms = at_ms;
        worker
    };
    for (other, is_whole, expected) in [
        (listed(Some(3), true), true, Some(3)),
        (listed(None, true), true, None),
        (listed(None, false), true, Some(5)),
        (listed(Some(3), true), false, None),
    ] {
        assert_eq!(listed(Some(5), true).with_others(&[other], is_whole).loss.topics_listed_at_ms, expected);
    }
}

#[test]
fn a_worker_whose_own_partitions_are_level_does_not_know_the_loss() {
    for (is_whole, expected) in [(true, (Some(0), Some(0.0))), (false, (None, None))] {
        let Readiness { loss, checks, .. } = worker("a", |_| {}).with_others(&[], is_whole);
        assert_eq!((loss.records, loss.seconds), expected);
        assert_eq!(loss.measured_at_ms.is_some(), is_whole);
        assert_eq!(checks.iter().all(|result| result.level == Level::Ok), is_whole);
        assert_eq!(
            checks.iter().any(|result| (result.check, result.level) == (Check::Lag, Level::Ok)),
            is_whole
        );
    }
}

#[test]
fn a_worker_without_shards_answers_with_the_results_of_the_others() {
    let asked = worker("a", |facts| {
        (facts.copy, facts.is_synced_elsewhere) =
            (CopyFacts { is_shared: true, ..CopyFacts::default() }, true);
    });
    let earlier = worker("b", |facts| facts.now_ms -= 4_000);
    let whole = asked.with_others(std::slice::from_ref(&earlier), true);
    assert!(whole.checks.iter().all(|result| result.level == Level::Ok), "{whole:#?}");
    assert_eq!((whole.loss.records, whole.loss.seconds), (Some(0), Some(4.0)));

    let stopped = |name| {
        worker(name, |facts| {
            let partition = &mut facts.copy.partitions[0];
            (partition.state, partition.position) =
                (StateName::Refused, partition.source_end.map(|end| end - 7));
        })
    };
    let whole = asked.with_others(&[earlier, stopped("c"), stopped("d")], true);
    assert_eq!((whole.is_ready, whole.loss.records), (false, Some(14)));
    let failures = Vec::from_iter(whole.failures().map(|result| result.found.as_str()));
    assert_eq!(failures, ["orders-0 is refused (on c; the same level on 1 other worker)"]);
}

#[test]
fn the_lag_of_a_shared_flow_is_that_of_its_slowest_worker() {
    let slow = worker("b", |facts| facts.copy.rpo_seconds = Some(9.0));
    let whole = worker("a", |_| {}).with_others(&[slow], true);
    let lag = whole.checks.iter().find(|result| result.check == Check::Lag).expect("a check");
    assert!(lag.level == Level::Ok && lag.found.contains("(on b;"), "{lag:?}");
}

#[test]
fn a_planned_failover_takes_until_the_copy_has_caught_up() {
    let mut facts = well();
    assert_eq!(Readiness::of(&facts).drain_seconds, Some(0.5));
    facts.copy.partitions[0].state = StateName::Refused;
    assert_eq!(Readiness::of(&facts).drain_seconds, None);
    facts.copy.partitions[0].state = StateName::Running;
    facts.copy.copied_per_second = 0.0;
    assert_eq!(Readiness::of(&facts).drain_seconds, None);
    facts.copy.partitions[0].position = Some(100);
    assert_eq!(Readiness::of(&facts).drain_seconds, Some(0.0));
}

#[test]
fn groups_read_again_what_they_read_since_their_offsets_were_synced() {
    let mut facts = well();
    let replay = |facts: &Facts| {
        let replay = Readiness::of(facts).replay;
        replay.into_iter().map(|group| group.records).collect::<Vec<_>>()
    };
    assert_eq!(replay(&facts), [Some(200)]);
    // The source is gone since a second after the sync.
    facts.source.outage = Some(Outage { since_ms: NOW_MS - 1_000, ..outage(false) });
    assert_eq!(replay(&facts), [Some(100)]);
    let all = [GroupState::Synced, GroupState::NotCopied, GroupState::NoMapping, GroupState::AheadAtTarget];
    facts.groups.groups = all.map(group).into();
    assert_eq!(replay(&facts), [None, Some(100), Some(0)]);
}

#[test]
fn what_passes_within_seconds_is_not_shown() {
    let bad = |in_sync| {
        let mut facts = well();
        remote(&mut facts).partitions[0].in_sync = in_sync;
        Readiness::of(&facts)
    };
    let (ok, warning, failure) = (bad(3), bad(2), bad(1));
    let level = |readiness: &Readiness| readiness.checks[0].level;
    for (first, second, shown) in [
        (&failure, &ok, Level::Ok),
        (&failure, &failure, Level::Failure),
        (&failure, &warning, Level::Warning),
        (&warning, &failure, Level::Warning),
        (&ok, &failure, Level::Ok),
    ] {
        let confirmed = first.confirmed_by(second.clone(), &ok);
        assert_eq!((level(&confirmed), confirmed.is_ready), (shown, shown != Level::Failure));
    }
    // What is shown already needs no second look to stay.
    assert_eq!(level(&ok.confirmed_by(failure.clone(), &failure)), Level::Failure);
    assert!(failure.is_worse_than(&ok) && !ok.is_worse_than(&failure));
}

#[test]
fn acls_that_an_operation_will_grant_are_not_a_failure() {
    let mut facts = well();
    facts.access.missing_acls = Some(Ok(vec![missing_acl()]));
    let readiness = Readiness::of(&facts);
    assert!(readiness.is_ready);
    assert!(readiness.checks.iter().any(|check| check.found.contains("an operation will create 1 ACL")));
}

#[test]
fn a_failed_over_flow_names_the_next_step_and_never_advises_to_resume() {
    let mut facts = well();
    facts.copy.partitions[0].state = StateName::Paused;
    facts.next_step_if_inactive = Some("run `strait failover reverse east--west`".to_owned());
    let readiness = Readiness::of(&facts);
    let fixes: Vec<&str> = readiness.checks.iter().map(|check| check.fix.as_str()).collect();
    assert!(fixes.contains(&"run `strait failover reverse east--west`"), "{fixes:?}");
    assert!(fixes.iter().all(|fix| !fix.contains("resume")), "{fixes:?}");
    assert_eq!(readiness.loss.records, None);
}

#[test]
fn a_topic_that_a_held_flow_has_yet_to_create_is_a_warning() {
    let mut facts = well();
    facts.next_step_if_inactive = Some("run `strait failover reverse east--west`".to_owned());
    facts.target_topics.as_mut().expect("they are known").topics.clear();
    let checks = Readiness::of(&facts).checks;
    let found = checks.iter().find(|one| one.check == Check::RemoteTopics).expect("every check has a result");
    assert!(found.level == Level::Warning && found.found.starts_with("the target has no topic"), "{found:?}");
}

#[test]
fn offsets_that_are_ahead_of_a_changelog_are_named() {
    let cases = [
        ("billing-totals-changelog", true, Some(1.0), None),
        ("billing-totals-changelog", true, Some(30.0), Some("may be ahead of its state")),
        ("billing-daily-totals-changelog", true, None, Some("does not know")),
        ("billing-totals-changelog", false, None, Some("is not copied")),
        ("billing-eu-totals-changelog", false, None, None),
        ("billings-totals-changelog", false, None, None),
        ("billing-changelog", false, None, None),
    ];
    for (topic, is_selected, lag_seconds, expected) in cases {
        let mut facts = well();
        facts.groups.groups.push(GroupFacts { id: "billing-eu".to_owned(), ..group(GroupState::NotCopied) });
        facts.groups.changelogs.insert(topic.to_owned(), is_selected);
        facts.copy.partitions.extend(is_selected.then(|| PartitionFacts {
            topic: topic.to_owned(),
            lag_seconds,
            ..partition()
        }));
        let result = checks::check(Check::Groups, &facts, &[]);
        assert_eq!(result.level, expected.map_or(Level::Ok, |_| Level::Warning), "{topic}: {}", result.found);
        assert!(expected.is_none_or(|text| result.found.contains(text)), "{topic}: {}", result.found);
    }
}

#[test]
fn canaries_and_heartbeats_are_no_loss() {
    let mut facts = well();
    for (topic, position) in [("__strait_canary.to.west", Some(0)), ("heartbeats", None)] {
        facts.copy.partitions.push(PartitionFacts { topic: topic.to_owned(), position, ..partition() });
        facts.copy.own_topics.push(topic.to_owned());
    }
    let loss = Readiness::of(&facts).loss;
    assert_eq!((loss.records, loss.partitions.len()), (Some(10), 1));
}

#[test]
fn the_total_replay_is_zero_only_if_it_is_known() {
    let total = |change: fn(&mut Facts)| worker("a", change).with_others(&[], false).replay_records;
    assert_eq!(total(|facts| facts.groups.groups.clear()), Some(0));
    assert_eq!(total(|facts| (facts.groups.groups, facts.is_synced_elsewhere) = (Vec::new(), true)), None);
    assert_eq!(total(|facts| (facts.groups.groups, facts.groups.synced_at_ms) = (Vec::new(), 0)), None);
    assert_eq!(
        total(|facts| facts.groups.groups.iter_mut().for_each(|group| group.read_per_second = None)),
        None
    );
    let one = total(|facts| facts.groups.groups.truncate(1)).expect("the replay of one group");
    assert!(one > 0);
    assert_eq!(
        total(|facts| facts.groups.groups = vec![facts.groups.groups[0].clone(); 2_000]),
        Some(one * 2_000)
    );
}
