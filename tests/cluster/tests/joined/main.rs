//! Strait in a cluster whose controllers are Apache Kafka's. `STRAIT_JOINED_KAFKA` names another version of Kafka 4.
