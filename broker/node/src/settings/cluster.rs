//! How a broker that joined a cluster connects to controllers and other brokers (`ChannelBuilders.clientChannelBuilder`).

use std::net::IpAddr;
use std::path::absolute;

use strait_client::{ClientConfig, SaslConfig, ScramHash, Secret, SecretSource, Security, TlsConfig, Trust};
use strait_sasl::Mechanism;

use super::broker_keys::{
    ADVERTISED_LISTENERS, BROKER_ID, CONTROLLER_LISTENER_NAMES, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
    CONTROLLER_QUORUM_VOTERS, INTER_BROKER_LISTENER_NAME, NODE_ID, PROCESS_ROLES,
};
use super::cluster_keys::{
    CORDONED_LOG_DIRS, INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, REQUEST_TIMEOUT_MS,
    SASL_MECHANISM_CONTROLLER_PROTOCOL, SASL_MECHANISM_INTER_BROKER_PROTOCOL, SECURITY_INTER_BROKER_PROTOCOL,
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM,
};
use super::definition::{TextKey, TypedKey};
use super::listener_keys::{SASL_JAAS_CONFIG, SSL_KEYSTORE_KEY, SSL_TRUSTSTORE_CERTIFICATES};
use super::listeners::{Protocol, endpoint, parts};
use super::replica_keys::{RACK_AWARE_SELECTOR, REPLICA_FETCH_WAIT_MAX_MS, REPLICA_SELECTOR_CLASS};
use super::sasl::jaas_options;
use super::{IdentitySource, SettingError, Settings, TrustSource};

impl Settings {
    /// Whether a broker can join a cluster with these settings.
    pub(super) fn check_joined(&self, join: &str) -> Result<(), SettingError> {
        if !are_addresses(parts(join)) || parts(join).next().is_none() {
            let allowed = "must be host:port, or a comma-separated list of host:port".to_owned();
            return Err(SettingError { key: "--join".to_owned(), value: join.to_owned(), allowed });
        }
        if self.given(NODE_ID).or(self.given(BROKER_ID)).is_none() || self.node_id() < 0 {
            return Err(self
                .refused(NODE_ID, "must be set to an id that no other node of the cluster has (--node-id)"));
        }
        if parts(self.text(PROCESS_ROLES)).any(|role| role == "controller") {
            return Err(self.refused(
                PROCESS_ROLES,
                "must be broker, because with --join the controllers are Apache Kafka nodes",
            ));
        }
        for key in [CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS] {
            if !are_addresses(self.addresses(key)) {
                return Err(self.refused(key, "each controller address must have the form host:port"));
            }
        }
        self.check_cordoned()?;
        self.check_replication()?;
        self.check_advertised()?;
        self.broker_client().and(self.controller_client()).map(drop)
    }

    fn check_replication(&self) -> Result<(), SettingError> {
        if !["", RACK_AWARE_SELECTOR].contains(&self.text(REPLICA_SELECTOR_CLASS)) {
            return Err(
                self.refused(REPLICA_SELECTOR_CLASS, &format!("must be empty or {RACK_AWARE_SELECTOR}"))
            );
        }
        if self.number(REPLICA_FETCH_WAIT_MAX_MS) >= self.number(REQUEST_TIMEOUT_MS) {
            return Err(self.refused(REPLICA_FETCH_WAIT_MAX_MS, "must be less than request.timeout.ms"));
        }
        Ok(())
    }

    /// Other brokers give the registered addresses to clients, so each listener needs one.
    fn check_advertised(&self) -> Result<(), SettingError> {
        for listener in self.listeners()? {
            let host = listener.advertised.as_ref().map_or(&listener.host, |advertised| &advertised.host);
            if host.is_empty() || host.parse().is_ok_and(|address: IpAddr| address.is_unspecified()) {
                let allowed = format!(
                    "must specify a host at which clients and other brokers can reach the listener {}",
                    listener.name
                );
                return Err(self.refused(ADVERTISED_LISTENERS, &allowed));
            }
        }
        Ok(())
    }

    /// `cordoned.log.dirs` names no other folder than this broker's.
    pub(crate) fn check_cordoned(&self) -> Result<(), SettingError> {
        let is_own = |folder| folder == "*" || absolute(folder).ok() == absolute(&self.data).ok();
        match parts(self.text(CORDONED_LOG_DIRS)).all(is_own) {
            true => Ok(()),
            false => Err(self.refused(CORDONED_LOG_DIRS, "must be empty, * or the data folder")),
        }
    }

    /// Whether the controller is asked to place no new partitions here.
    pub(crate) fn is_cordoned(&self) -> bool {
        let in_force = self.in_force();
        self.join.is_some()
            && parts(in_force.get(CORDONED_LOG_DIRS.name()).unwrap_or_default()).next().is_some()
    }

    /// The name of the listener at which brokers reach each other.
    pub(crate) fn inter_broker_listener(&self) -> String {
        self.broker_listener().unwrap_or_else(|| self.text(SECURITY_INTER_BROKER_PROTOCOL).to_owned())
    }

    /// For connections to other brokers; its bootstrap addresses are those of `--join`.
    pub(crate) fn broker_client(&self) -> Result<ClientConfig, SettingError> {
        let name = self.inter_broker_listener();
        let Some(listener) = self.listeners()?.into_iter().find(|listener| listener.name == name) else {
            let allowed =
                format!("must name one of this broker's listeners, but there is no listener {name}");
            return Err(self.refused(INTER_BROKER_LISTENER_NAME, &allowed));
        };
        let bootstrap = parts(self.join.as_deref().unwrap_or_default()).map(str::to_owned).collect();
        Ok(ClientConfig {
            bootstrap,
            ..self.client(&name, listener.protocol, SASL_MECHANISM_INTER_BROKER_PROTOCOL)?
        })
    }

    /// For connections to controllers; without bootstrap addresses where the settings name none.
    pub(crate) fn controller_client(&self) -> Result<ClientConfig, SettingError> {
        let name = self.controller_listeners().into_iter().next().unwrap_or_else(|| "CONTROLLER".to_owned());
        let is_plaintext = self.listeners()?.iter().all(|listener| listener.protocol == Protocol::Plaintext);
        // As in Kafka, no protocol is assumed for controllers once any listener is secured.
        let protocol = self.protocols()?.get(&name).copied().or(is_plaintext.then_some(Protocol::Plaintext));
        let protocol = protocol.ok_or_else(|| {
            self.refused(
                CONTROLLER_LISTENER_NAMES,
                &format!("listener.security.protocol.map must have an entry for {name}"),
            )
        })?;
        let keys = [CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS];
        let bootstrap = keys.into_iter().flat_map(|key| self.addresses(key)).map(str::to_owned).collect();
        Ok(ClientConfig { bootstrap, ..self.client(&name, protocol, SASL_MECHANISM_CONTROLLER_PROTOCOL)? })
    }

    /// Without the `id@` of voters.
    fn addresses(&self, key: TextKey) -> impl Iterator<Item = &str> {
        parts(self.text(key)).map(|entry| entry.split_once('@').map_or(entry, |(_, address)| address))
    }

    fn client(
        &self,
        listener: &str,
        protocol: Protocol,
        mechanism: TextKey,
    ) -> Result<ClientConfig, SettingError> {
        let tls = protocol.has_tls().then(|| self.client_tls(listener)).transpose()?;
        let sasl = protocol.has_sasl().then(|| self.client_sasl(listener, mechanism)).transpose()?;
        Ok(ClientConfig {
            client_id: format!("strait-broker-{}", self.node_id()),
            request_timeout: self.millis(REQUEST_TIMEOUT_MS),
            operation_timeout: self.millis(INITIAL_BROKER_REGISTRATION_TIMEOUT_MS),
            security: Security { tls, sasl },
            ..ClientConfig::default()
        })
    }

    fn client_tls(&self, listener: &str) -> Result<TlsConfig, SettingError> {
        let needs = |key, file| {
            self.refused(key, &format!("listener {listener} connects to other nodes and needs {file}"))
        };
        let trust = match self.trust(listener) {
            TrustSource::File(store) => Trust::Store(store),
            TrustSource::System => Trust::System,
            TrustSource::Text(_) => {
                return Err(needs(SSL_TRUSTSTORE_CERTIFICATES, "ssl.truststore.location"));
            }
        };
        let identity = match self.identity(listener) {
            Some(IdentitySource::Files(identity)) => Some(identity),
            Some(IdentitySource::Text { .. }) => {
                return Err(needs(SSL_KEYSTORE_KEY, "ssl.keystore.location"));
            }
            None => None,
        };
        let verify_hostname = !self.text_for(listener, SSL_ENDPOINT_IDENTIFICATION_ALGORITHM).is_empty();
        Ok(TlsConfig { trust, identity, verify_hostname })
    }

    fn client_sasl(&self, listener: &str, key: TextKey) -> Result<SaslConfig, SettingError> {
        let mechanism = Mechanism::named(self.text(key)).filter(|named| *named != Mechanism::OauthBearer);
        let mechanism =
            mechanism.ok_or_else(|| self.refused(key, "must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"))?;
        let wrong = |what: &str| self.refused(SASL_JAAS_CONFIG, &format!("listener {listener}: {what}"));
        let text = self.text_of_mechanism(listener, mechanism, SASL_JAAS_CONFIG).unwrap_or_default();
        let mut options = jaas_options(text).map_err(|error| wrong(&error.to_string()))?;
        let login = options.remove("username").zip(options.remove("password"));
        let (username, password) = login.ok_or_else(|| {
            wrong("must contain the username and password with which this broker logs in to other nodes")
        })?;
        let password = SecretSource::Value(Secret::new(password));
        Ok(match mechanism.name() {
            "SCRAM-SHA-256" => SaslConfig::Scram { hash: ScramHash::Sha256, username, password },
            "SCRAM-SHA-512" => SaslConfig::Scram { hash: ScramHash::Sha512, username, password },
            _ => SaslConfig::Plain { username, password },
        })
    }

    fn refused<T>(&self, key: TypedKey<T>, allowed: &str) -> SettingError {
        let value = if key.key.is_secret() { "[hidden]" } else { self.given(key).unwrap_or("(not set)") };
        SettingError { key: key.name().to_owned(), value: value.to_owned(), allowed: allowed.to_owned() }
    }
}

fn are_addresses<'a>(mut addresses: impl Iterator<Item = &'a str>) -> bool {
    addresses.all(|address| endpoint(address).is_some_and(|found| !found.host.is_empty() && found.port > 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SASL: &str = "node.id=7\nlisteners=IN://localhost:0\ninter.broker.listener.name=IN\n\
        sasl.enabled.mechanisms=PLAIN\nlistener.security.protocol.map=IN:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT";

    fn joined(lines: &str) -> Settings {
        let mut settings = Settings::new("data".into(), "localhost:0".into()).with_join("localhost:1".into());
        for (key, value) in lines.lines().filter_map(|line| line.split_once('=')) {
            assert!(settings.set(key, value).unwrap(), "{key} has an effect");
        }
        settings
    }

    #[test]
    fn what_keeps_a_broker_from_joining_is_named() {
        for (lines, key) in [
            ("", "node.id"),
            ("node.id=7\nprocess.roles=broker,controller", "process.roles"),
            ("node.id=7\ncontroller.quorum.voters=1@localhost", "controller.quorum.voters"),
            ("node.id=7\ninter.broker.listener.name=IN", "inter.broker.listener.name"),
            ("node.id=7\ncordoned.log.dirs=other", "cordoned.log.dirs"),
            ("node.id=7\nlisteners=PLAINTEXT://:9092", "advertised.listeners"),
            ("node.id=7\nreplica.selector.class=Own", "replica.selector.class"),
            ("node.id=7\nrequest.timeout.ms=500", "replica.fetch.wait.max.ms"),
            (SASL, "sasl.mechanism.inter.broker.protocol"),
            (&format!("{SASL}\nsasl.mechanism.inter.broker.protocol=PLAIN"), "sasl.jaas.config"),
        ] {
            assert_eq!(joined(lines).check().unwrap_err().key, key);
        }
    }

    #[test]
    fn brokers_and_controllers_have_their_own_security() {
        let settings = joined(&format!(
            "{SASL}\nsasl.mechanism.inter.broker.protocol=PLAIN\ncontroller.quorum.voters=1@a:1,2@b:2\n\
             listener.name.in.plain.sasl.jaas.config=Module required username=\"me\" password=\"secret\";"
        ));
        settings.check().unwrap();
        let sasl = settings.broker_client().unwrap().security.sasl;
        assert!(matches!(sasl, Some(SaslConfig::Plain { username, .. }) if username == "me"));
        let controllers = settings.controller_client().unwrap();
        assert_eq!(controllers.security, Security::default());
        assert_eq!(controllers.bootstrap, ["a:1", "b:2"]);
    }
}
