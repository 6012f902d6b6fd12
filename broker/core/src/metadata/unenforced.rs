//! Restrictions in a cluster's metadata that this broker does not enforce, mostly because a newer Kafka wrote them. Kafka's
//! controllers accept them whether or not a Strait broker is registered, so the broker can only report them.

use std::collections::{BTreeMap, BTreeSet};

use strait_wire::metadata_record::{AccessControlEntryRecord, ClientQuotaRecord};

use super::image::{ClusterImage, TOPIC_RESOURCE, acl_binding};
use crate::quota::{Entity, QuotaKind};
use crate::topic_config::TopicConfigs;

/// Describes each topic config that has no effect on this broker. A config that several topics have is described once.
pub fn unenforced_topic_configs(image: &ClusterImage) -> Vec<String> {
    let mut topics_by_reason: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for topic in image.resources(TOPIC_RESOURCE) {
        for (name, value) in image.configs(TOPIC_RESOURCE, topic) {
            if let Some(reason) = TopicConfigs::why_ignored(name, value) {
                topics_by_reason.entry(reason).or_default().insert(topic);
            }
        }
    }
    let described = topics_by_reason.into_iter().filter_map(|(reason, topics)| {
        Some(match topics.len() {
            1 => format!("{reason} (topic {})", topics.first()?),
            count => format!("{reason} ({count} topics, such as {})", topics.first()?),
        })
    });
    described.collect()
}

/// Describes each ACL and each quota that has no effect on this broker.
pub fn unenforced_acls_and_quotas(image: &ClusterImage) -> Vec<String> {
    let acls = image.acl_records().filter_map(unenforced_acl);
    acls.chain(image.quota_records().filter_map(|quota| unenforced_quota(&quota))).collect()
}

fn unenforced_acl(acl: &AccessControlEntryRecord) -> Option<String> {
    let reason = match acl_binding(acl) {
        Ok(binding) if binding.has_invalid_subnet() => format!("its host {} is not a valid subnet", acl.host),
        Ok(_) => return None,
        Err(field) => format!("its {field} is unknown"),
    };
    Some(format!(
        "an ACL for principal {} on resource {} is not enforced, because {reason}",
        acl.principal, acl.resource_name
    ))
}

fn unenforced_quota(quota: &ClientQuotaRecord) -> Option<String> {
    let parts = quota.entity.iter().map(|part| (part.entity_type.as_str(), part.entity_name.as_deref()));
    let is_known = QuotaKind::of_name(&quota.key).is_some() && Entity::of_parts(parts.clone()).is_some();
    (!is_known).then(|| {
        let kinds: Vec<&str> = parts.map(|(kind, _)| kind).collect();
        format!(
            "the client quota {} for the entity type {} is unknown to Strait and is not enforced",
            quota.key,
            kinds.join(" and ")
        )
    })
}
