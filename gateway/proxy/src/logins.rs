//! The logins file, as it is now. It is read again when it changes, and a file that can't be used leaves the last good one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use strait_client::ClientConfig;
use strait_gateway_core::Users;
use strait_http::{Reloaded, Source};
use strait_replicator_flow::configuration::{Configuration, Gateway, MappedUser};
use tokio::sync::watch;
use tokio::time::sleep;

/// A removed user must lose its connections even if no client logs in, so the file is looked at this often.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Logins {
    /// Each good version of the file goes to `current`.
    file: Arc<Reloaded<()>>,
    current: watch::Sender<Arc<LoginTable>>,
}

/// One version of the file.
pub(crate) struct LoginTable {
    pub(crate) passwords: Users,
    pub(crate) users: BTreeMap<String, Arc<User>>,
}

/// One entry of the file.
pub(crate) struct User {
    name: String,
    entry: MappedUser,
    /// The mapped credentials, by the cluster's alias. All connections of the user share the tokens that these fetch.
    pub(crate) configs: BTreeMap<String, ClientConfig>,
}

impl Logins {
    /// Reads the file for the first time, if the settings name one. Blocks.
    pub(crate) fn new(configuration: &Configuration, settings: &Gateway) -> Result<Option<Self>, String> {
        let Some(path) = settings.logins_file.clone() else { return Ok(None) };
        let mut secret = [0; 32];
        getrandom::fill(&mut secret)
            .map_err(|error| format!("failed to choose the salts of passwords: {error}"))?;
        let current = watch::Sender::new(Arc::new(LoginTable {
            passwords: Users::new(secret),
            users: BTreeMap::new(),
        }));
        let (configuration, settings, published) = (configuration.clone(), settings.clone(), current.clone());
        let source = Source::new(vec![path], move || {
            let before = Arc::clone(&published.borrow());
            published.send_replace(Arc::new(before.replaced_by(settings.read_logins(&configuration)?)));
            Ok(())
        });
        Ok(Some(Self { file: Arc::new(Reloaded::new("the gateway's logins", source)?), current }))
    }

    pub(crate) async fn follow_file(&self) {
        loop {
            sleep(LOOK_INTERVAL).await;
            self.file.current().await;
        }
    }

    pub(crate) fn current(&self) -> Arc<LoginTable> {
        Arc::clone(&self.current.borrow())
    }

    /// Completes when a connection of this user to this cluster must end.
    pub(crate) async fn revoked(&self, user: &User, cluster: &str) {
        drop(self.current.subscribe().wait_for(|table| !table.has(user, cluster)).await);
    }
}

impl LoginTable {
    /// Whether the user still has the same password, and the same credentials at this cluster.
    pub(crate) fn has(&self, user: &User, cluster: &str) -> bool {
        self.users.get(&user.name).is_some_and(|now| {
            now.entry.password == user.entry.password
                && now.entry.clusters.get(cluster) == user.entry.clusters.get(cluster)
        })
    }

    /// The names of all users, at the gateway and at either cluster.
    pub(crate) fn names(&self) -> BTreeSet<String> {
        let clusters = self.users.values().flat_map(|user| user.entry.clusters.values());
        let mapped = clusters.filter_map(|cluster| Some(cluster.sasl.as_ref()?.user()?.to_owned()));
        self.users.keys().cloned().chain(mapped).collect()
    }

    fn replaced_by(&self, entries: BTreeMap<String, MappedUser>) -> Self {
        let passwords = self
            .passwords
            .replaced_by(entries.iter().map(|(name, entry)| (name.as_str(), entry.password.expose())));
        let users = entries.into_iter().map(|(name, entry)| {
            let configs = entry
                .clusters
                .iter()
                .map(|(alias, cluster)| (alias.clone(), cluster.client_config()))
                .collect();
            (name.clone(), Arc::new(User { name, entry, configs }))
        });
        Self { passwords, users: users.collect() }
    }
}
