//! Names of our own topics on a target. They begin with `__`: every release of MirrorMaker 2 and of its clients leaves such
//! topics out, whatever the policy and the separator.

/// The topics of one cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicNames {
    /// Producer ids, positions, owners, losses, ACLs.
    pub state: &'static str,
    /// Sealed chunks of offset maps.
    pub offset_map: &'static str,
}

/// What is made where nothing is.
pub const CURRENT: TopicNames = TopicNames { state: "__strait_state", offset_map: "__strait_offset_map" };

/// These are used where a name must begin with a letter or a digit, as in Azure Event Hubs.
pub const WITHOUT_UNDERSCORES: TopicNames =
    TopicNames { state: "strait-state.internal", offset_map: "strait-offset-map.internal" };

/// Names that may be found, the first that is there counts.
pub const KNOWN: [TopicNames; 2] = [CURRENT, WITHOUT_UNDERSCORES];

/// Whether Strait keeps the topic for itself, as it does those for canary records. Their configs are of no interest.
pub fn is_own_topic(topic: &str) -> bool {
    topic.starts_with("__strait_")
}

/// Whether a text has only the characters that Kafka allows in a topic's name.
pub fn has_only_name_characters(text: &str) -> bool {
    text.chars().all(|letter| letter.is_ascii_alphanumeric() || "._-".contains(letter))
}
