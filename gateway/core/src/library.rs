//! The client libraries that need a treatment of their own, by the name that they give in ApiVersions (KIP-511).

/// What is known of a connection's library.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Library {
    Librdkafka,
    /// Java and franz-go send any administrative request again if its connection closes.
    Resending,
    #[default]
    Other,
}

impl Library {
    pub(crate) fn named(name: &str) -> Self {
        match name {
            "apache-kafka-java" | "kgo" => Self::Resending,
            // The bindings of librdkafka give their own names.
            _ if name.contains("rdkafka") || name.starts_with("confluent-kafka") => Self::Librdkafka,
            _ => Self::Other,
        }
    }
}
