//! The client libraries that need a treatment of their own, by the name that they give in ApiVersions (KIP-511).

/// What is known of a connection's library.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Library {
    Librdkafka,
    #[default]
    Other,
}

impl Library {
    pub(crate) fn named(name: &str) -> Self {
        // The bindings of librdkafka give their own names.
        if name.contains("rdkafka") || name.starts_with("confluent-kafka") {
            Self::Librdkafka
        } else {
            Self::Other
        }
    }
}
