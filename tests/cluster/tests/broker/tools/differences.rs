//! What is meant to differ.

/// Lines that both print otherwise, or only one of them.
#[derive(Debug)]
pub(super) struct Difference {
    /// Of one step.
    step: &'static str,
    /// How the line begins.
    begins: &'static str,
}

const fn of(step: &'static str, begins: &'static str) -> Difference {
    Difference { step, begins }
}

pub(super) const DIFFERENCES: [Difference; 7] = [
    // Our broker shows only what it supports: it has no share groups and no groups of Streams.
    of("features", "Feature: share.version "),
    of("features", "Feature: streams.version "),
    // It also supports the metadata versions and topic configs of Kafka 4.4, which `answers::kafka_4_4` compares.
    of("features", "Feature: metadata.version "),
    of("config-topic-all", "errors.deadletterqueue.group.enable="),
    of("config-topic-all", "max.decompressed.message.bytes="),
    of("config-topic-all", "remote.copy.lag.bytes="),
    of("config-topic-all", "remote.copy.lag.ms="),
];

impl Difference {
    /// Takes the lines out of what was printed, and gives them.
    pub(super) fn leave_out(&self, step: &str, lines: &mut Vec<String>) -> Vec<String> {
        lines.extract_if(.., |line| step == self.step && line.starts_with(self.begins)).collect()
    }
}
