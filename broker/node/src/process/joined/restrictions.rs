//! Warns of restrictions in the cluster's metadata that this broker does not enforce, once when each of them appears.

use std::collections::BTreeSet;

use strait_broker_core::metadata::{
    ClusterImage, ImageChanges, unenforced_acls_and_quotas, unenforced_topic_configs,
};

use crate::settings::Settings;
use crate::state::metadata::BROKER_RESOURCE;

/// The warnings that apply to the image in force.
#[derive(Default)]
pub(super) struct RestrictionWarnings {
    configs: BTreeSet<String>,
    acls_and_quotas: BTreeSet<String>,
}

impl RestrictionWarnings {
    pub(super) fn update(&mut self, image: &ClusterImage, changes: &ImageChanges, node_id: i32) {
        if !changes.configs.is_empty() {
            let of_topics = unenforced_topic_configs(image).into_iter();
            warn_of_new(&mut self.configs, of_topics.chain(unknown_broker_configs(image, node_id)).collect());
        }
        if changes.acls || changes.quotas {
            warn_of_new(&mut self.acls_and_quotas, unenforced_acls_and_quotas(image).into_iter().collect());
        }
    }
}

/// Names no values, because the configs of a plug-in can be secret.
fn unknown_broker_configs(image: &ClusterImage, node_id: i32) -> impl Iterator<Item = String> {
    let own = image.configs(BROKER_RESOURCE, &node_id.to_string());
    let unknown =
        own.keys().chain(image.configs(BROKER_RESOURCE, "").keys()).filter(|name| !Settings::knows(name));
    unknown.map(|name| format!("the broker config {name} is unknown to Strait and is not enforced"))
}

fn warn_of_new(known: &mut BTreeSet<String>, current: BTreeSet<String>) {
    current.difference(known).for_each(|problem| tracing::warn!("{problem}"));
    *known = current;
}
