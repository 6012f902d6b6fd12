//! The settings and libraries with which a client notices more of a move than a pause, and how they are recognized.

use serde::{Deserialize, Serialize};

/// This version of sarama is the first that numbers the batches of an idempotent producer only when it sends them.
const FIT_SARAMA: [u32; 3] = [1, 61, 1];
const FIT_KAFKA_PYTHON: [u32; 3] = [3, 0, 0];

/// Something about a client that the gateway cannot make up for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Risk {
    NoAcks,
    OldSarama,
    OldKafkaPython,
    TransactionsOfKafkaPython,
    TransactionsOfKafkaJs,
    TransactionsOfAiokafka,
}

impl Risk {
    /// `software` is the name and the version in the client's ApiVersions request (KIP-511). A library that sends none is recognized only
    /// by its default client id.
    pub fn of_library(
        software: Option<(&str, &str)>,
        client_id: &str,
        has_transactions: bool,
    ) -> Option<Self> {
        let (name, version) = software.unwrap_or((client_id, ""));
        let is = |library: &str| {
            name.strip_prefix(library).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
        };
        // Until 1.46, sarama reports the version of the application, which is `dev` or begins with 0 unless that has a tag.
        let numbers =
            version.trim_start_matches('v').split(['.', '-']).map_while(|number| number.parse::<u32>().ok());
        let is_before = |first: [u32; 3]| numbers.clone().lt(first);
        match () {
            () if is("sarama") && is_before(FIT_SARAMA) => Some(Self::OldSarama),
            () if is("kafka-python") && is_before(FIT_KAFKA_PYTHON) => Some(Self::OldKafkaPython),
            () if !has_transactions => None,
            () if is("kafka-python") => Some(Self::TransactionsOfKafkaPython),
            () if is("kafkajs") => Some(Self::TransactionsOfKafkaJs),
            () if is("aiokafka") => Some(Self::TransactionsOfAiokafka),
            () => None,
        }
    }

    /// The last part of its name among the differences, what such clients use, the consequence, and the remedy.
    pub(crate) fn words(self) -> [&'static str; 4] {
        const KEEPS_ID: &str = "so they fail every transaction after a failover";
        const RECREATE: &str = "let these applications create a new producer when a transaction cannot be aborted or keeps failing";
        match self {
            Self::NoAcks => {
                ["acks=0", "acks=0", "so they lose the records that they send during a move", "set acks=all"]
            }
            Self::OldSarama => [
                "sarama",
                "a version of sarama that is older than 1.61.1 or not known",
                "so they can rebalance, and fail or lose records in a move, as when a broker restarts",
                "upgrade sarama",
            ],
            Self::OldKafkaPython => [
                "kafka-python",
                "a version of kafka-python before 3.0",
                "so they can rebalance, and their transactions can hang in a move, as when a broker restarts",
                "upgrade kafka-python",
            ],
            Self::TransactionsOfKafkaPython => {
                ["kafka-python-transactions", "transactions with kafka-python", KEEPS_ID, RECREATE]
            }
            Self::TransactionsOfKafkaJs => {
                ["kafkajs-transactions", "transactions with KafkaJS", KEEPS_ID, RECREATE]
            }
            Self::TransactionsOfAiokafka => {
                ["aiokafka-transactions", "transactions with aiokafka", KEEPS_ID, RECREATE]
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Risk::{self, *};

    #[test]
    fn a_library_is_recognized_by_its_own_word_or_else_by_its_default_client_id() {
        for (software, client_id, has_transactions, expected) in [
            (Some(("sarama", "dev")), "shop", false, Some(OldSarama)),
            (Some(("sarama", "v1.50.3")), "shop", false, Some(OldSarama)),
            (Some(("sarama", "v1.61.1")), "sarama", true, None),
            (Some(("sarama", "v1.100.0")), "shop", false, None),
            (None, "sarama", false, Some(OldSarama)),
            (Some(("kafka-python", "2.2.15")), "shop", true, Some(OldKafkaPython)),
            (None, "kafka-python-producer-1", false, Some(OldKafkaPython)),
            (Some(("kafka-python", "3.0.13")), "shop", false, None),
            (Some(("kafka-python", "3.0.13")), "shop", true, Some(TransactionsOfKafkaPython)),
            (None, "kafkajs", true, Some(TransactionsOfKafkaJs)),
            (None, "kafkajs", false, None),
            (None, "aiokafka-producer-1", true, Some(TransactionsOfAiokafka)),
            (Some(("librdkafka", "2.16.0")), "sarama", true, None),
            (None, "saramago", false, None),
        ] {
            assert_eq!(
                Risk::of_library(software, client_id, has_transactions),
                expected,
                "{software:?} {client_id}"
            );
        }
    }
}
