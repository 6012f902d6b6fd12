//! The clusters, daemons and flows with which a history begins.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use strait_test_registry::Dialect;
use strum::{Display, EnumString, VariantArray};

use super::Gateways;

/// Long enough for the checker to see a copy before it is deleted.
const DELETION_DELAY_MS: u64 = 20_000;

/// A cluster. Applications begin at `East`.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Site {
    East,
    West,
    North,
    South,
}

/// A topic as its application knows it, whatever name it has at a cluster.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Topic {
    /// Has two partitions, and keeps its records.
    Orders,
    /// Is compacted.
    Prices,
    /// Keeps its records for a week.
    Events,
    /// Does not exist until an application first writes to it.
    Returns,
}

impl Topic {
    /// The topic of which `name` is the original or a remote topic.
    pub(crate) fn named(name: &str) -> Option<Self> {
        let is_copy = |topic: &Self| {
            name.contains(&topic.to_string())
                && !name.contains(".unsent")
                && !name.starts_with("__strait_saved.")
        };
        Self::VARIANTS.iter().copied().find(is_copy)
    }

    pub(crate) fn is_compacted(self) -> bool {
        self == Self::Prices
    }
}

/// A principal of applications. `App` writes all records, and `Partner` only gains and loses permissions.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, VariantArray,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum User {
    App,
    Partner,
    /// It has only a prefixed ACL.
    Loader,
}

/// The clusters of a flow, which may be configured, derived by Strait, or absent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Pair {
    pub(crate) source: Site,
    pub(crate) target: Site,
}

impl Pair {
    pub(crate) fn parse(flow: &str) -> Option<Self> {
        let (source, target) = flow.split_once("--")?;
        Some(Self { source: source.parse().ok()?, target: target.parse().ok()? })
    }

    pub(crate) fn reversed(self) -> Self {
        Self { source: self.target, target: self.source }
    }

    pub(crate) fn has(self, site: Site) -> bool {
        self.source == site || self.target == site
    }
}

impl fmt::Display for Pair {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}--{}", self.source, self.target)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Naming {
    /// `orders` of east becomes `east.orders`.
    #[default]
    Default,
    Identity,
    /// `orders` of east becomes `orders-east`.
    Template,
    /// `orders` becomes `copy.orders`.
    Regex,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Offsets {
    #[default]
    Translated,
    Same,
    /// Equal offsets for every topic, but set in `topic_settings`.
    SameByTopic,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Delivery {
    #[default]
    ExactlyOnce,
    Transactions,
    AtLeastOnce,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Flow {
    pub(crate) pair: Pair,
    pub(crate) naming: Naming,
    pub(crate) offsets: Offsets,
    pub(crate) delivery: Delivery,
    /// Drops the records that have the header `private`.
    pub(crate) has_filter: bool,
    pub(crate) starts_at_latest: bool,
    #[serde(default)]
    pub(crate) follows_deletions: bool,
    #[serde(default)]
    pub(crate) translates_schema_ids: bool,
    /// Continues the copy of another replicator, from the offsets of [`FORMER_GROUP`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) takes_over: bool,
    /// A second person must approve each operation. The daemons then need tokens.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) needs_approval: bool,
    /// Has its names and offsets from the key `standby`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_standby: bool,
}

/// No default of `groups_exclude` matches this name.
pub(crate) const FORMER_GROUP: &str = "connect-replicator";

impl Flow {
    /// Whether its copies have no producer id.
    pub(crate) fn is_anonymous(&self) -> bool {
        self.delivery == Delivery::AtLeastOnce && self.naming != Naming::Identity
    }

    pub(crate) fn with_defaults(pair: Pair) -> Self {
        let (naming, offsets, delivery) = Default::default();
        Self {
            pair,
            naming,
            offsets,
            delivery,
            has_filter: false,
            starts_at_latest: false,
            follows_deletions: false,
            translates_schema_ids: false,
            takes_over: false,
            needs_approval: false,
            is_standby: false,
        }
    }

    pub(crate) fn keeps_offsets(&self) -> bool {
        self.offsets != Offsets::Translated
    }

    /// The name that the source's topic has at the target, or `None` if the topic came from there.
    pub(crate) fn remote_name(&self, name: &str) -> Option<String> {
        let source = self.pair.source;
        (!name.contains(&self.pair.target.to_string())).then(|| match self.naming {
            Naming::Default => format!("{source}.{name}"),
            Naming::Identity => name.to_owned(),
            Naming::Template => format!("{name}-{source}"),
            Naming::Regex => format!("copy.{name}"),
        })
    }

    /// The keys whose values differ from Strait's defaults, for the file and for the REST API.
    pub(crate) fn keys(&self) -> Value {
        let mut keys = match self.naming {
            Naming::Default => json!({}),
            Naming::Identity => json!({ "rename": "identity" }),
            Naming::Template => json!({ "rename": "template", "rename_template": "{topic}-{source}" }),
            Naming::Regex => {
                json!({ "rename": "regex", "rename_pattern": "(.*)", "rename_replacement": "copy.${1}" })
            }
        };
        (keys["source"], keys["target"]) = (json!(self.pair.source), json!(self.pair.target));
        let mut table = json!({ "topics": [".*"] });
        match self.offsets {
            Offsets::Translated => {}
            Offsets::Same => keys["offsets"] = json!("same"),
            Offsets::SameByTopic => table["offsets"] = json!("same"),
        }
        if self.has_filter {
            table["drop_if"] = json!([{ "header": "private" }]);
        }
        if self.translates_schema_ids {
            (keys["schema_ids"], table["translate_schema_ids"]) = (json!("translated"), json!("value"));
        }
        if self.has_filter || self.translates_schema_ids || self.offsets == Offsets::SameByTopic {
            keys["topic_settings"] = json!([table]);
        }
        if self.delivery != Delivery::ExactlyOnce {
            keys["delivery"] = json!(self.delivery);
        }
        if self.starts_at_latest {
            keys["initial_offset"] = json!("latest");
        }
        if self.takes_over {
            keys["import_offsets_from_group"] = json!(FORMER_GROUP);
        }
        if self.needs_approval {
            keys["operations_need_approval"] = json!(true);
        }
        if self.is_standby && (self.naming, self.offsets) == (Naming::Identity, Offsets::Same) {
            keys.as_object_mut()
                .into_iter()
                .for_each(|keys| keys.retain(|key, _| key != "rename" && key != "offsets"));
            // Days pass in some histories, and the checker knows only one delay.
            (keys["standby"], keys["follow_deletions_after_ms"]) = (json!(true), json!(0));
        }
        if self.follows_deletions {
            keys["follow_deletions_after_ms"] = json!(DELETION_DELAY_MS);
        }
        keys
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Authorizer {
    #[default]
    None,
    /// Strait is a super user.
    Standard,
    /// Everybody may use a resource that has no ACL, as on Amazon MSK. Strait is a super user only at east.
    OpenByDefault,
}

/// The requests that a managed service may not offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Calls {
    Acls,
    Transactions,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Setup {
    pub(crate) flows: Vec<Flow>,
    pub(crate) daemons: usize,
    /// Whether the daemons share the flows. Otherwise, all but one are standbys.
    pub(crate) are_workers: bool,
    /// The `site` of each worker, by its number. Empty if they have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) worker_sites: Vec<Site>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) gateways: Option<Gateways>,
    pub(crate) authorizer: Authorizer,
    /// Whether `app` has an ACL for all operations, instead of one each for reading and writing.
    pub(crate) has_acl_for_all: bool,
    /// At east, a prefixed ACL lets another producer write to the topic that is created later.
    #[serde(default)]
    pub(crate) has_prefixed_acl: bool,
    /// The target of the only flow lets that producer write to the copy of this topic.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_writer_at_standby: bool,
    pub(crate) missing_calls: Option<(Site, Calls)>,
    /// Whether a topic may have `flush.messages`. Otherwise, a power loss can also take the last records of a state topic.
    #[serde(default)]
    pub(crate) allows_flush: bool,
    /// Whether the simulated daemons call a hook.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_hook: bool,
    /// Whether the daemons see each cluster as three brokers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_three_brokers: bool,
    /// Whether the brokers look for expired producers every few seconds, instead of every ten minutes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) expires_producers_soon: bool,
    /// The clusters that have a Schema Registry.
    #[serde(default)]
    pub(crate) registries: BTreeMap<Site, Dialect>,
    /// It follows the last check, and needs a single flow whose clients all work at one cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) retirement: Option<Retirement>,
    #[serde(default)]
    pub(crate) catch_up: CatchUp,
    /// Set in a replay whose daemons log in with a client certificate: the folder of the keys.
    #[serde(skip)]
    pub(crate) certificates: Option<PathBuf>,
    /// Set in a replay whose clusters have a second broker, and two replicas of each partition.
    #[serde(skip)]
    pub(crate) has_second_broker: bool,
}

/// The standby is retired.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Retirement {
    /// The cluster that replaces it, and that no flow has used before.
    pub(crate) successor: Option<Site>,
}

/// When the flows get time to catch up. Shrinking chooses the most that keeps the failure, because people and real processes are too
/// slow to repeat a race.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CatchUp {
    #[default]
    Never,
    AfterStart,
    AfterEachStep,
}

impl Setup {
    pub(crate) fn gateway_instances(&self) -> usize {
        self.gateways.map_or(0, |gateways| gateways.instances)
    }

    pub(crate) fn needs_approval(&self) -> bool {
        self.flows.iter().any(|flow| flow.needs_approval)
    }

    /// Whether this is the only flow to its target, and no flow leads back to east.
    pub(crate) fn is_only_feed(&self, pair: Pair) -> bool {
        let is_rival = |other: &Flow| {
            other.pair.target == Site::East || other.pair.target == pair.target && other.pair != pair
        };
        self.flow(pair).is_some() && !self.flows.iter().any(is_rival)
    }

    pub(crate) fn sites(&self) -> BTreeSet<Site> {
        self.flows.iter().flat_map(|flow| [flow.pair.source, flow.pair.target]).collect()
    }

    /// Those of the flows, and the successor of a retired one.
    pub(crate) fn clusters(&self) -> BTreeSet<Site> {
        self.sites().into_iter().chain(self.retirement.and_then(|retirement| retirement.successor)).collect()
    }

    /// The target of a flow, and the clusters to which other flows pass its copies on.
    pub(crate) fn sites_behind(&self, first: Pair) -> BTreeSet<Site> {
        let mut sites = BTreeSet::from([first.target]);
        for pair in self.flows.iter().cycle().take(self.flows.len().pow(2)).map(|one| one.pair) {
            if sites.contains(&pair.source) && pair.target != first.source {
                sites.insert(pair.target);
            }
        }
        sites
    }

    pub(crate) fn flow(&self, pair: Pair) -> Option<&Flow> {
        self.flows.iter().find(|flow| flow.pair == pair)
    }

    /// Whether flows are configured in both directions.
    pub(crate) fn is_two_way(&self, pair: Pair) -> bool {
        self.flow(pair).is_some() && self.flow(pair.reversed()).is_some()
    }
}
