//! The keys of a flow.

// The keys `compression` and `compression_level`.
mod compression;
// The key `standby`.
mod standby;

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::selection::DEFAULT_EXCLUDES;
use strait_replicator_core::shares::MOST_SHARES;
use strait_replicator_core::topic_plan::DEFAULT_CONFIG_EXCLUDES;

use super::{
    Compression, DefaultsOf, Delivery, GapPadding, Isolation, OffsetSyncs, Offsets, OnLoss, OnRefused,
    RateLimitHours, Rename, SchemaIdMode, Start, Timestamps, TopicSettings,
};
use crate::configuration::key::{Kind, keys};
use crate::configuration::{NAME_CHARACTERS, Secret};

/// Milliseconds between two runs of a periodic task.
const INTERVAL: std::ops::RangeInclusive<i64> = 100..=3_600_000;
const TOPIC_OR_NONE: &str = "a topic name; empty: none";

fn texts<const N: usize>(texts: [&str; N]) -> Vec<String> {
    texts.map(str::to_owned).to_vec()
}

keys! {
    /// One direction of replication between two clusters.
    pub struct Flow in "flows[]." {
        required "Source and target" {
            /// Alias of the cluster to read from.
            source: String, allowed: "an alias under [clusters]", example: "\"east\"";
            /// Alias of the cluster to write to.
            target: String, allowed: "another alias than source", example: "\"west\"";
        }

        "Source and target" {
            /// Makes the target a standby to which applications can move unchanged. This changes the defaults of other keys: topics keep
            /// their names and offsets, all groups and all configs that applications depend on are copied, deletions are followed after a
            /// day, and none of MirrorMaker 2's topics is written.
            standby: bool = false, example: "true";
            /// Name of the source in remote topic names and in MirrorMaker 2's records. Default: `source`.
            source_alias: Option<String> = None, allowed: "letters, digits, `.`, `_` and `-`; may be empty",
                example: "\"lab\"";
            /// Name of the target in remote topic names and in MirrorMaker 2's records. Default: `target`.
            target_alias: Option<String> = None, allowed: "letters, digits, `.`, `_` and `-`; may be empty",
                example: "\"dr\"";
            /// Pauses the flow: it neither reads nor writes.
            paused: bool = false, example: "true", is_live: true;
        }

        "Topics" {
            /// Topics to copy.
            topics: Vec<String> = texts([".*"]), kind: Kind::Patterns, example: "['orders.*', 'payments']", is_live: true;
            /// Topics to exclude. This key takes precedence over `topics`, but its default patterns do not exclude a topic that
            /// `topics` lists by its full name.
            topics_exclude: Vec<String> = texts(DEFAULT_EXCLUDES), kind: Kind::Patterns, example: r"['.*\.tmp']", is_live: true;
        }

        "Paused topics" {
            /// Topics and partitions whose copy is paused, such as `orders` or `orders:3`.
            paused_topics: Vec<String> = Vec::new(), allowed: "names of topics, each alone or with `:` and a partition",
                example: "[\"orders\", \"payments:3\"]", is_live: true;
        }

        "Remote topic names" {
            /// How remote topics are named. `default` joins the source alias, `separator` and the topic's name. `identity` keeps
            /// the name. `template` uses `rename_template`, and `regex` uses `rename_pattern` and `rename_replacement`.
            rename: Rename = Rename::Default, example: "\"identity\"";
            /// Separator between source alias and topic in the default remote name.
            separator: String = ".".to_owned(), allowed: NAME_CHARACTERS, example: "\"-\"";
            /// Uses `separator` in the names of MirrorMaker 2's internal topics too. With `false`, those names use dots.
            internal_topic_separator_enabled: bool = true, example: "false";
            /// Remote name with `rename = "template"`.
            rename_template: String = String::new(), allowed: "text with {topic} once and {source} at most once",
                example: "\"{source}-{topic}\"";
            /// Pattern for the topics to rename with `rename = "regex"`. It must match the whole name. Other topics keep their
            /// names.
            rename_pattern: String = String::new(), allowed: "a regular expression", example: "'(.*)-v1'";
            /// Remote name with `rename = "regex"`.
            rename_replacement: String = String::new(), allowed: "a name, with groups as ${1}",
                example: "'${1}-v2'";
            /// Remote names of individual topics, which override `rename`.
            remote_topic_names: BTreeMap<String, String> = BTreeMap::new(),
                allowed: "names of topics, each with the name of its remote topic", example: "{ orders = \"orders-eu\" }";
        }

        "Settings of some topics" {
            /// Overrides the flow's settings for some topics. Each table has `topics` (patterns) and any of `initial_offset`,
            /// `offsets`, `timestamps`, `follow_deletions_after_ms`, `rate_limit_bytes` (shared by these topics) and the keys
            /// that begin with `on_`. For each
            /// setting, the first table that matches the topic and has that setting applies. You can write the tables as
            /// `[[flows.topic_settings]]`. The keys `keep_if`, `drop_if`, `add_headers`, `drop_headers` and
            /// `translate_schema_ids` filter and change records; changing them restarts the flow.
            topic_settings: Vec<TopicSettings> = Vec::new(),
                allowed: "tables with `topics` (patterns) and initial_offset, offsets, timestamps, rate_limit_bytes, \
                          follow_deletions_after_ms, \
                          on_retention_gap, on_recreated, on_truncated, on_diverged, on_refused, keep_if or drop_if \
                          (tables with header, equals, key_prefix or tombstone), add_headers (tables with name and value), \
                          drop_headers (names) or translate_schema_ids (key, value or key_and_value)",
                example: "[{ topics = ['audit.*'], on_refused = \"skip\" }]", is_live: true;
        }

        "Topic configs" {
            /// Replication factor of topics that Strait creates at the target. With -1, a remote topic gets that of its original, or
            /// as many replicas as the target has brokers. The target's default applies if it is higher, or if the target refuses
            /// these numbers.
            replication_factor: i16 = -1, range: 1..=32_767, special: Some(-1),
                allowed: "-1 (as the original), or 1 and more", example: "3", is_live: true;
            /// Copies topic configs to remote topics and keeps them in sync.
            sync_topic_configs: bool = true, example: "false", is_live: true;
            /// Topic configs that are not copied.
            topic_configs_exclude: Vec<String> = texts(DEFAULT_CONFIG_EXCLUDES), kind: Kind::Patterns,
                example: r"['retention\..*']", is_live: true;
            /// Which cluster's default applies if a source topic does not set a config. With `target`, the source's default still
            /// applies to `cleanup.policy` and retention if the target's default would remove records that the source keeps.
            topic_defaults_from: DefaultsOf = DefaultsOf::Target, example: "\"source\"", is_live: true;
        }

        "ACLs, quotas and users" {
            /// Copies ACLs of source topics to their remote topics, except for the WRITE permission. ACLs that Strait
            /// created are deleted when the source no longer has them. A topic is not copied while its copy would be more open than the
            /// original, and applications are denied writes to new copies. With `false`, Strait does neither, and also copies a secured
            /// source to a target without an authorizer.
            sync_topic_acls: bool = true, example: "false", is_live: true;
            /// Interval at which ACLs are synced.
            acl_interval_ms as "sync_topic_acls_interval_ms": u64 = 10_000,
                range: INTERVAL, example: "600000", is_live: true;
            /// Copies client quotas of users and client ids. Quotas that Strait set are removed when the source no
            /// longer has them.
            sync_client_quotas: bool = false, example: "true", is_live: true;
            /// Creates the source's SCRAM users at the target, if `scram_passwords` has their passwords. Strait deletes a user
            /// that it created when the source no longer has that user.
            sync_scram_users: bool = false, example: "true", is_live: true;
            /// Passwords of the SCRAM users to create. Strait needs them because Kafka does not reveal passwords.
            scram_passwords: BTreeMap<String, Secret> = BTreeMap::new(),
                allowed: "names of users, each with the secret itself or `${env:NAME}`",
                example: "{ alice = \"${env:ALICE_PASSWORD}\" }", is_live: true;
            /// Interval at which client quotas and SCRAM users are synced.
            principal_interval_ms as "sync_quotas_and_users_interval_ms": u64 = 10_000,
                range: INTERVAL, example: "60000", is_live: true;
        }

        "Schemas" {
            /// Copies schemas if both clusters have a `schema_registry`.
            sync_schemas: bool = true, example: "false", is_live: true;
            /// Interval at which both registries are compared.
            sync_schemas_interval_ms: u64 = 10_000, range: INTERVAL, example: "60000", is_live: true;
            /// Ids of schemas at the target. `same`: they are imported with the source's ids. `translated`: the target chooses
            /// them, and they are replaced in the records of topics with `translate_schema_ids` in `topic_settings`.
            schema_ids: SchemaIdMode = SchemaIdMode::Same, example: "\"translated\"";
            /// Subjects to copy besides those that are named after a copied topic and those that they reference. The default
            /// matches the subjects of RecordNameStrategy.
            subjects: Vec<String> = texts(["[^-]*"]), kind: Kind::Patterns, example: "['shared-.*']", is_live: true;
            /// Context of the source's registry that is copied. If neither context is set, all contexts keep their names.
            source_schema_context: String = String::new(), allowed: "the name of a context; empty: the default one",
                example: "\".lab\"";
            /// Context of the target's registry into which schemas are copied. It has ids of its own, so they cannot collide.
            target_schema_context: String = String::new(), allowed: "the name of a context; empty: the default one",
                example: "\".east\"";
        }

        "Consumer groups" {
            /// Consumer groups whose offsets are translated.
            groups: Vec<String> = texts([".*"]), kind: Kind::Patterns, example: "['billing.*']", is_live: true;
            /// Consumer groups to exclude. This key takes precedence over `groups`.
            groups_exclude: Vec<String> = texts(["console-consumer-.*", "__.*"]),
                kind: Kind::Patterns, example: "['test-.*']", is_live: true;
            /// Commits translated offsets at the target. An offset is never moved back, and never changed while the group
            /// has members at the target.
            sync_groups as "sync_group_offsets": bool = true, example: "false", is_live: true;
            /// Interval at which group offsets are translated and committed.
            group_interval_ms as "sync_group_offsets_interval_ms": u64 = 5_000,
                range: INTERVAL, example: "60000", is_live: true;
        }

        "Topics for MirrorMaker 2's tools" {
            /// Writes checkpoints of group offsets to `<source>.checkpoints.internal` at the target.
            checkpoints: bool = true, example: "false", is_live: true;
            /// Cluster to which MirrorMaker 2's offset syncs are written. `source` needs the WRITE permission there.
            offset_syncs: OffsetSyncs = OffsetSyncs::Target, example: "\"source\"";
            /// Interval at which Strait writes heartbeats to the target's topic `heartbeats`; 0 turns them off.
            heartbeat_interval_ms: u64 = 1_000, range: INTERVAL, special: Some(0), example: "0", is_live: true;
            /// Interval at which Strait writes heartbeats to the source's topic `heartbeats`; 0 turns them off. MirrorMaker 2
            /// writes these heartbeats if no flow runs in the other direction. They need the WRITE permission at the source.
            source_heartbeat_interval_ms: u64 = 0, range: INTERVAL, special: Some(0), example: "1000", is_live: true;
            /// Copies the heartbeats of upstream clusters, even if `topics` does not match them. It applies only if `rename` is
            /// `default` or `identity`.
            copy_heartbeats: bool = true, example: "false", is_live: true;
        }

        "Initial offsets" {
            /// Where to start a partition that has no stored position. `latest` is the end that the partition had when the flow first
            /// ran with this setting, so topics and partitions that are created later are copied whole.
            start as "initial_offset": Start = Start::Earliest, example: "\"latest\"", is_live: true;
            /// Overrides `initial_offset` for the topics that match a pattern. A pattern must match the whole name, and the first
            /// match applies.
            topic_starts as "topic_initial_offsets": BTreeMap<String, Start> = BTreeMap::new(),
                example: "{ 'audit.*' = \"latest\" }", is_live: true;
            /// Topic at the target in which MirrorMaker 2 stored its source offsets. Strait resumes at those offsets. Stop
            /// MirrorMaker 2 first.
            take_over as "import_mm2_offsets_from": String = String::new(),
                allowed: TOPIC_OR_NONE, example: "\"mm2-offsets.east.internal\"";
            /// Consumer group at the source of a former replicator, such as MirrorMaker 1. A
            /// partition without a stored position waits until that group has no members, and resumes at the group's offset,
            /// corrected by the records that the remote topic has. That group is never synced.
            import_offsets_from_group: String = String::new(), allowed: "a group id; empty: none", example: "\"mirror-maker\"";
            /// Topic at the target to which Strait writes its positions in MirrorMaker 2's format. After you stop Strait,
            /// MirrorMaker 2 can resume at those offsets.
            hand_over as "export_mm2_offsets_to": String = String::new(),
                allowed: TOPIC_OR_NONE, example: "\"mm2-offsets.east.internal\"";
            /// Connector whose offsets are imported or exported, if MirrorMaker 2 runs in a Connect cluster.
            mirror_maker_connector: String = String::new(),
                allowed: "a connector's name; empty: any where positions are read, MirrorSourceConnector where they are \
                          written",
                example: "\"east->west.MirrorSourceConnector\"";
        }

        "Delivery" {
            /// Delivery guarantee. `exactly_once` uses idempotent produce requests, and `transactions` is another name for it.
            /// `at_least_once` uses no producer id if the flow renames topics, and can then duplicate records after a failure.
            delivery: Delivery = Delivery::ExactlyOnce, example: "\"at_least_once\"";
            /// Isolation level of reads. `read_uncommitted` copies records of aborted and open transactions too.
            isolation: Isolation = Isolation::ReadCommitted, example: "\"read_uncommitted\"";
            /// Which timestamps to copy from topics with LogAppendTime. `source` copies the time at which the source appended the
            /// record. `producer` keeps the producer's timestamp, which takes less CPU.
            timestamps: Timestamps = Timestamps::Source, example: "\"producer\"", is_live: true;
        }

        "Offsets" {
            /// Which offsets records get at the target. `translated`: the next free ones, and Strait translates the offsets of
            /// groups. `same`: those that they have at the source, for applications that store offsets outside Kafka.
            offsets: Offsets = Offsets::Translated, example: "\"same\"";
            /// With `offsets = "same"`, what takes the offsets of records that the source deleted before they were copied.
            /// `markers` keep the older records of the remote partition. `fillers` are a hundred times faster, but delete them.
            retention_gap_padding: GapPadding = GapPadding::Markers, example: "\"fillers\"", is_live: true;
            /// With `offsets = "same"`, the maximum number of fillers and markers that the flow writes in a second; 0 is no limit.
            /// It does not cover compaction holes.
            padding_rate_limit: u64 = 5_000_000, range: 0..=i64::MAX, allowed: "offsets a second; 0 sets no limit",
                example: "1000000", is_live: true;
            /// With `offsets = "same"`, for how long a failover assumes at most that the source accepted records after Strait
            /// lost contact. It skips twice as many offsets as these records would take.
            failover_jump_ms: u64 = 60_000, range: 0..=86_400_000, example: "600000", is_live: true;
        }

        "Lost and refused records" {
            /// What to do if the source deleted records before they were copied. `stop` stops the partition. `continue` resumes
            /// at the oldest record that the source still has.
            on_retention_gap: OnLoss = OnLoss::Continue, example: "\"stop\"", is_live: true;
            /// What to do if a source topic was deleted and recreated. `stop` stops its partitions. `continue` appends the new
            /// topic to the copy of the old one.
            on_recreated: OnLoss = OnLoss::Stop, example: "\"continue\"", is_live: true;
            /// What to do if a cluster lost records that were already copied. `stop` stops the partition. `continue` resumes
            /// where the source's log was truncated or, if the target lost the records, copies them again. If the target has lost
            /// only the end of a copy, and nobody else has written there, Strait copies it again under either policy.
            on_truncated: OnLoss = OnLoss::Stop, example: "\"continue\"", is_live: true;
            /// What to do if the source replaced records that were already copied. This can follow an unclean leader election.
            /// `stop` stops the partition. `continue` copies the new records as well.
            on_diverged: OnLoss = OnLoss::Stop, example: "\"continue\"", is_live: true;
            /// What to do if the target refuses a record, such as one that is too large. `stop` stops the partition. `skip`
            /// leaves the record out. `dead_letter` writes it to `dead_letter_topic` instead.
            on_refused: OnRefused = OnRefused::Stop, example: "\"dead_letter\"", is_live: true;
            /// Topic at the target for refused records with `on_refused = "dead_letter"`.
            dead_letter_topic: String = String::new(),
                allowed: "a topic name; empty: source, separator, dead-letter", example: "\"refused\"", is_live: true;
        }

        "Deleted records" {
            /// Deletes records at the target this long after the source has deleted them, by DeleteRecords or by retention. With 0,
            /// deleted records stay in the copy until the remote topic's own retention removes them.
            follow_deletions_after_ms: u64 = 0, range: 1_000..=31_536_000_000, special: Some(0), example: "3600000", is_live: true;
        }

        "Throughput" {
            /// Number of shards into which the flow's partitions are divided. 0 means 1, or with `worker_group` at least 12 and
            /// two for each worker. Without `worker_group`, a flow gets at most 128. Each shard gets an equal part of
            /// `rate_limit_bytes`. All workers must use the same number.
            shares as "shards": u16 = 0, range: 0..=MOST_SHARES as i64,
                allowed: "0 to 1000; 0: 12 with `worker_group`, 1 without", example: "24";
            /// Maximum bytes per second that the flow reads; 0 means no limit.
            rate_limit_bytes: u64 = 0, range: 0..=i64::MAX, allowed: "bytes a second; 0 sets no limit",
                example: "10485760", is_live: true;
            /// Rate limits for some hours of the day, in UTC. If ranges overlap, the lowest limit applies. At all other times,
            /// `rate_limit_bytes` applies.
            rate_limit_hours: RateLimitHours = RateLimitHours::default(),
                allowed: "hours as `08:00-18:00`, each with bytes a second; 0 sets no limit",
                example: "{ '08:00-18:00' = 10485760 }", is_live: true;
            /// Compression codec of the batches that Strait writes to the target. `source` keeps each batch's codec. Any other
            /// value recompresses the batches that have a different codec, which takes CPU but can save bandwidth to a distant
            /// target. Use `none` if the target accepts no compressed batches.
            compression: Compression = Compression::Source, example: "\"zstd\"", is_live: true;
            /// Level of `compression` for gzip and zstd. Default: 6 for gzip, 3 for zstd.
            compression_level: Option<u16> = None, range: 1..=9, example: "1", is_live: true;
            /// Interval at which the source's topics are listed, to find new topics and partitions.
            refresh_interval_ms: u64 = 2_000, range: INTERVAL, example: "30000", is_live: true;
            /// Interval at which positions are stored at the target.
            position_interval_ms: u64 = 1_000, range: INTERVAL, example: "500", is_live: true;
        }

        "Monitoring" {
            /// Recovery point objective (RPO): how far the target may lag behind the source. Strait's alerts fire if losing the
            /// source would lose more than this.
            rpo_target_ms: u64 = 60_000, range: 1..=604_800_000, example: "300000", is_live: true;
        }

        "Failover" {
            /// Makes each promote, failover, reverse and failback wait until a second person approves it. It needs
            /// `http.tokens_file`, which identifies the callers.
            operations_need_approval: bool = false, example: "true", is_live: true;
        }

        "Drills" {
            /// Interval at which Strait rehearses a failover; 0 turns rehearsals off. A rehearsal does not affect clients.
            rehearse_interval_ms: u64 = 0, range: 60_000..=31_536_000_000, special: Some(0), example: "86400000", is_live: true;
        }

        besides {
            /// With `rename = "identity"`: topics that were copied under another name before.
            renamed_before: BTreeSet<String>,
            /// It is a derived way back, whose target may have older records than its source ever had.
            fills_originals: bool,
        }

        prepared by standby::switch_defaults;
        settled by compression::settle;
    }
}
