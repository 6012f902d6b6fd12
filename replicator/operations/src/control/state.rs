//! Changed settings in the state topic of one cluster: read at an interval, and written when somebody changes a flow.

use std::collections::BTreeMap;
use std::time::Duration;

use strait_client::{ClientError, Cluster};
use strait_failover::gateways::{self, Records};
use strait_replicator_core::state_record::{Key, Setting, Value};
use strait_replicator_flow::configuration::{self, Flow};
use strait_replicator_flow::flow::Unreadable;
use strait_replicator_flow::state_topic::{StateError, StateTopic, StateView};
use strait_replicator_flow::store::Store;
use tokio::time::timeout;

use super::desired::SettingsOfFlows;
use super::earlier::{self, Replacement};

/// For all that one look or one change needs of the cluster.
const LIMIT: Duration = Duration::from_secs(10);
/// A change gets that time again for each so many bytes, which the report of a large flow needs over a long distance.
const BYTES_PER_LIMIT: usize = 4 << 20;

/// In place of a flow id, which always has `--`, in the records of the audit log.
pub(super) const AUDIT: &str = "audit";

/// Why settings can't be read or written.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("the target cluster did not answer within {LIMIT:?}")]
    Timeout(#[from] tokio::time::error::Elapsed),
    #[error("the change is stored, and takes effect once Strait can read it back: {0}")]
    Unread(Box<Self>),
}

impl SettingsError {
    /// For flows that wait for the settings.
    pub(super) fn unreadable(&self) -> Unreadable {
        let is_unauthorized = match self {
            Self::Client(error) => error.is_unauthorized(),
            Self::State(error) => error.is_unauthorized(),
            Self::Timeout(_) => false,
            Self::Unread(error) => return error.unreadable(),
        };
        Unreadable { reason: self.to_string(), is_unauthorized }
    }
}

/// The settings that one cluster keeps.
pub(super) struct KeptSettings {
    cluster: configuration::Cluster,
    replication_factor: i16,
    store: Option<Store>,
    connected: Option<Cluster>,
    topic: Option<StateTopic>,
    view: StateView,
    /// The flows of the configuration file.
    of_file: Vec<Flow>,
    /// What [`Self::settings`] has converted, and the next write stores.
    converted: Vec<Replacement>,
}

impl KeptSettings {
    pub(super) fn new(
        cluster: configuration::Cluster,
        replication_factor: i16,
        store: Option<Store>,
        of_file: Vec<Flow>,
    ) -> Self {
        Self {
            cluster,
            replication_factor,
            store,
            connected: None,
            topic: None,
            view: StateView::of_settings_and_losses(),
            of_file,
            converted: Vec::new(),
        }
    }

    pub(super) fn cluster(&self) -> &configuration::Cluster {
        &self.cluster
    }

    /// The cluster's own id, once it has answered.
    pub(super) fn cluster_id(&self) -> Option<String> {
        self.connected.as_ref()?.cluster_id()
    }

    /// Whether the state topic was there at the last read.
    pub(super) fn has_topic(&self) -> bool {
        self.topic.is_some()
    }

    /// Names and values of the audit log's records, as read last.
    pub(super) fn audit_records(&self) -> impl Iterator<Item = (&String, &String)> {
        self.view.state.iter().filter_map(|record| match record {
            (Key::Setting { flow, name }, Value::Setting(setting)) if flow == AUDIT => {
                Some((name, &setting.value))
            }
            _ => None,
        })
    }

    /// The entries of all ledgers, as read last.
    pub(super) fn losses(&self) -> impl Iterator<Item = (&Key, &Value)> {
        self.view.state.iter().filter(|(key, _)| matches!(key, Key::Loss { .. }))
    }

    /// Replaces entries of ledgers.
    pub(super) async fn write_losses(&mut self, entries: Vec<(Key, Value)>) -> Result<(), SettingsError> {
        let topic = StateTopic::of(self.connect().await?);
        Ok(timeout(LIMIT, topic.write(entries)).await??)
    }

    /// The records of gateways by their owners, as read last. They share the unchanged texts of those that were `known`.
    pub(super) fn gateway_records(&self, known: &BTreeMap<String, Records>) -> BTreeMap<String, Records> {
        let mut by_owner = BTreeMap::<&String, Vec<_>>::new();
        for record in self.view.state.iter() {
            if let (Key::Setting { flow, name }, Value::Setting(setting)) = record
                && gateways::is_owner(flow)
            {
                by_owner.entry(flow).or_default().push((name, &setting.value));
            }
        }
        let updated = |(owner, records): (&String, _)| {
            (owner.clone(), known.get(owner).unwrap_or(&Records::default()).updated(records))
        };
        by_owner.into_iter().map(updated).collect()
    }

    /// Reads what is new, and returns all settings.
    pub(super) async fn read(&mut self) -> Result<SettingsOfFlows, SettingsError> {
        self.follow().await?;
        Ok(self.settings())
    }

    /// Reads what is new.
    pub(super) async fn follow(&mut self) -> Result<(), SettingsError> {
        self.follow_within(LIMIT).await
    }

    /// A copy of the settings as read last, with all documents.
    pub(super) fn settings(&mut self) -> SettingsOfFlows {
        let mut settings = SettingsOfFlows::new();
        for (flow, name, setting) in self.records() {
            settings.entry(flow.clone()).or_default().insert(name.clone(), setting.clone());
        }
        self.converted = earlier::convert(&mut settings, &self.of_file);
        settings
    }

    /// Whether exactly these settings are stored.
    pub(super) fn has_settings(&self, known: &SettingsOfFlows) -> bool {
        self.records().eq(known
            .iter()
            .flat_map(|(flow, settings)| settings.iter().map(move |(name, setting)| (flow, name, setting))))
    }

    fn records(&self) -> impl Iterator<Item = (&String, &String, &Setting)> {
        self.view.state.iter().filter_map(|record| match record {
            (Key::Setting { flow, name }, Value::Setting(setting))
                if self.has_topic() && flow != AUDIT && !gateways::is_owner(flow) =>
            {
                Some((flow, name, setting))
            }
            _ => None,
        })
    }

    async fn follow_within(&mut self, limit: Duration) -> Result<(), SettingsError> {
        let read = match timeout(limit, self.catch_up()).await {
            Ok(read) => read,
            Err(elapsed) => Err(elapsed.into()),
        };
        if read.is_err() {
            // A new connection may do better.
            (self.connected, self.topic) = (None, None);
        }
        read
    }

    /// Writes settings of a flow, and removes others; all of it or nothing.
    pub(super) async fn write(
        &mut self,
        flow: &str,
        written: Vec<(String, Setting)>,
        removed: Vec<String>,
    ) -> Result<SettingsOfFlows, SettingsError> {
        if !self.converted.is_empty() {
            // Another daemon may have stored the conversion, and a newer role since.
            self.read().await?;
        }
        let cluster = self.connect().await?;
        let bytes: usize = written.iter().map(|(_, setting)| setting.value.len()).sum();
        let limit = LIMIT.saturating_mul(u32::try_from(1 + bytes / BYTES_PER_LIMIT).unwrap_or(u32::MAX));
        let key = |name: String| Key::Setting { flow: flow.to_owned(), name };
        let mut written: Vec<(Key, Value)> =
            written.into_iter().map(|(name, setting)| (key(name), Value::Setting(setting))).collect();
        let mut removed: Vec<Key> = removed.into_iter().map(key).collect();
        for (flow, name, setting) in self.converted.clone() {
            let key = Key::Setting { flow, name };
            match setting {
                _ if removed.contains(&key) || written.iter().any(|(other, _)| *other == key) => {}
                Some(setting) => written.push((key, Value::Setting(setting))),
                None => removed.push(key),
            }
        }
        let writing = async {
            let topic = match &self.topic {
                Some(topic) => topic.clone(),
                None => StateTopic::open(cluster, self.replication_factor, self.store.clone()).await?,
            };
            topic.write_and_remove(&written, &removed).await?;
            Ok::<_, StateError>(topic)
        };
        self.topic = Some(timeout(limit, writing).await??);
        self.follow_within(limit).await.map_err(|error| SettingsError::Unread(Box::new(error)))?;
        Ok(self.settings())
    }

    pub(super) async fn connect(&mut self) -> Result<Cluster, ClientError> {
        let connected = match self.connected.take() {
            Some(connected) => connected,
            None => Cluster::connect(self.cluster.client_config()).await?,
        };
        Ok(self.connected.insert(connected).clone())
    }

    async fn catch_up(&mut self) -> Result<(), SettingsError> {
        let cluster = self.connect().await?;
        if self.topic.is_none() {
            // Flows make the topic when they need it.
            if !StateTopic::of(cluster.clone()).exists().await? {
                return Ok(());
            }
            self.topic = Some(StateTopic::open(cluster, self.replication_factor, self.store.clone()).await?);
        }
        if let Some(topic) = &self.topic {
            topic.catch_up_settings(&mut self.view).await?;
        }
        Ok(())
    }
}
