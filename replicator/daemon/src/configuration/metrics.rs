//! What `/metrics` has.

use super::key::{choice, keys};

choice! {
    /// Level of detail of the series.
    pub enum Detail {
        Flow = "flow",
        Topic = "topic",
        Partition = "partition",
    }
}

keys! {
    /// What the daemon shows at `/metrics`.
    pub struct Metrics in "metrics." {
        "Metrics" {
            /// Level of detail of the series. Each partition has 3: with thousands of them, `topic` makes
            /// scrapes small, and `flow` has the same size for any number of topics.
            detail: Detail = Detail::Partition, example: "\"topic\"";
            /// Adds the metrics of MirrorMaker 2 under the names that dashboards of Strimzi expect. Each partition has 12,
            /// whatever `detail` is.
            mirror_maker_names: bool = false, example: "true";
        }
    }
}
