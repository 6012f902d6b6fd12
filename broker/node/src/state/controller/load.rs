//! Loads the data folder at a start: topics are in the metadata log; folders that belong to none are renamed.

use std::collections::HashSet;
use std::sync::{Arc, Mutex};

use strait_broker_core::features::{ELIGIBLE_LEADER_REPLICAS, FEATURES, unknown_level};
use strait_broker_core::topic_config::TopicConfigs;
use strait_broker_log::{DataFolder, LogError, Store};

use super::features::{CurrentFeatures, FinalizedFeatures};
use super::open::OpenedTopic;
use super::stray::{self, StrayError};
use super::{Controller, ScramUsers, State, broker_configs, budgets, eligible_leaders};
use crate::settings::Settings;
use crate::state::authorizer::SharedAuthorizer;
use crate::state::client_quotas::ClientQuotas;
use crate::state::group_configs::GroupConfigs;
use crate::state::metadata::{
    BootstrapError, GROUP_RESOURCE, METADATA_TOPIC, MetadataError, MetadataImage, MetadataLog, RepairError,
    TOPIC_RESOURCE, bootstrap, repair,
};
use crate::state::topics::{Topic, Topics};
use crate::system::clock::now_ms;

/// The data folder can't be read.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    #[error(transparent)]
    Metadata(#[from] MetadataError),
    #[error(transparent)]
    Log(#[from] LogError),
    #[error(transparent)]
    Stray(#[from] StrayError),
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    #[error(transparent)]
    Repair(#[from] RepairError),
}

impl Controller {
    /// Opens all that the data folder holds. Logs that were not closed are checked, which takes a while.
    pub(crate) fn load(
        settings: Arc<Settings>,
        store: Arc<dyn Store>,
        open_files: usize,
    ) -> Result<Self, LoadError> {
        let folder = DataFolder::open(Arc::clone(&store), &settings.data)?;
        let was_topic = repair(store.as_ref(), &settings.data)?;
        let (log, image) = MetadataLog::open(&folder, was_topic, now_ms())?;
        let mut state = State { log: Some(log), image };
        if state.end_offset() == 0 {
            state.commit(bootstrap::read(store.as_ref(), &settings.data)?)?;
        }
        // A new cluster has the feature, and an older one gets it.
        if state.image.features().level(&ELIGIBLE_LEADER_REPLICAS) > 0 {
            state.commit(eligible_leaders::safety_records(&state.image, &settings))?;
        }
        let image = state.image.clone();
        warn_of_unenforced(&image);
        let controller = Self::new(settings, folder, state, open_files);
        let known = image
            .topics()
            .flat_map(|(_, topic)| (0..topic.partitions).map(|index| (topic.name.clone(), index)));
        let known: HashSet<(String, i32)> = known.collect();
        controller.rename_stray_folders(&known)?;
        controller.open_topics(&image);
        for deleted in controller.folder.deleted_partitions()? {
            controller.remove_folder(&deleted);
        }
        let is_known = |name: &(String, i32)| known.contains(name) || name.0 == METADATA_TOPIC;
        if !controller.folder.checkpointed_partitions().all(is_known) {
            // A topic that gets the name later must not find the checkpoints of this one.
            controller.checkpoint()?;
        }
        Ok(controller)
    }

    /// Of a broker in a cluster: it has no topics, and opens no log, before the first image is applied.
    pub(crate) fn of_cluster(
        settings: Arc<Settings>,
        store: Arc<dyn Store>,
        open_files: usize,
    ) -> Result<Self, LoadError> {
        let folder = DataFolder::open(store, &settings.data)?;
        Ok(Self::new(settings, folder, State { log: None, image: MetadataImage::default() }, open_files))
    }

    /// With all of the image in force but its topics.
    fn new(settings: Arc<Settings>, folder: DataFolder, state: State, open_files: usize) -> Self {
        let image = &state.image;
        broker_configs::put_in_force(&settings, image);
        let authorizer = Arc::new(SharedAuthorizer::new(&settings));
        authorizer.add(image.acls().values().cloned());
        let quotas = Arc::new(ClientQuotas::default());
        quotas.set(image.quotas());
        let group_configs = Arc::new(GroupConfigs::default());
        for group in image.resources(GROUP_RESOURCE) {
            group_configs.put(group, image.configs(GROUP_RESOURCE, group));
        }
        let (levels, epoch) = (image.features().clone(), state.end_offset());
        Self {
            settings,
            folder,
            topics: Arc::new(Topics::default()),
            budgets: budgets(open_files),
            authorizer,
            quotas,
            group_configs,
            scram_users: ScramUsers::new(image.scram_users().clone()),
            features: CurrentFeatures::new(FinalizedFeatures { levels, epoch }),
            state: Mutex::new(state),
            checkpointing: Mutex::new(()),
        }
    }

    fn open_topics(&self, image: &MetadataImage) {
        let configs = |name: &str| {
            let stored = image.configs(TOPIC_RESOURCE, name);
            TopicConfigs::stored(stored.iter().map(|(name, value)| (name.as_str(), value.as_str())))
        };
        let topics: Vec<_> = image
            .topics()
            .map(|(id, described)| {
                let configs = configs(&described.name);
                (id, described, self.rules(&configs), configs)
            })
            .collect();
        let wanted: Vec<(OpenedTopic<'_>, i32)> = topics
            .iter()
            .flat_map(|(id, described, rules, _)| {
                let topic = OpenedTopic { name: &described.name, id: *id, rules };
                (0..described.partitions).map(move |index| (topic, index))
            })
            .collect();
        let mut opened = self.open_known_partitions(&wanted).into_iter();
        drop(wanted);
        for (id, described, _, configs) in topics {
            let count = usize::try_from(described.partitions).unwrap_or(0);
            let partitions = opened.by_ref().take(count).collect();
            self.topics.put(Topic { id, name: described.name.clone(), partitions, configs });
        }
    }

    /// Renames folders of partitions that the metadata does not know. Nothing is removed that might be wanted.
    fn rename_stray_folders(&self, known: &HashSet<(String, i32)>) -> Result<(), LoadError> {
        for found in self.folder.partitions()? {
            // The metadata log has one partition; others were made by clients of older releases.
            if !known.contains(&found) && found != (METADATA_TOPIC.to_owned(), 0) {
                stray::rename(&self.folder, (&found.0, found.1))?;
            }
        }
        Ok(())
    }
}

/// Reports what another version of Strait has stored and this one does not enforce.
fn warn_of_unenforced(image: &MetadataImage) {
    let levels =
        FEATURES.iter().filter_map(|feature| unknown_level(feature.name, image.features().level(feature)));
    levels.for_each(|problem| tracing::warn!("{problem}"));
    for (_, topic) in image.topics() {
        let configs = image.configs(TOPIC_RESOURCE, &topic.name);
        for problem in configs.iter().filter_map(|(name, value)| TopicConfigs::why_ignored(name, value)) {
            tracing::warn!(topic = topic.name, "{problem}");
        }
    }
    for acl in image.acls().values().filter(|acl| acl.has_invalid_subnet()) {
        let (resource, principal, host) = (&acl.resource_name, &acl.principal, &acl.host);
        tracing::warn!(
            resource,
            principal,
            host,
            "an ACL is not enforced, because its host is not a valid subnet"
        );
    }
}
