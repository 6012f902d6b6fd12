//! Keys of a flow that are an enum.

use strait_client::IsolationLevel;
use strait_replicator_core::copy;
use strait_wire::batch;

use crate::configuration::key::choice;

choice! {
    /// Which offsets records get at the target.
    pub enum Offsets {
        Translated = "translated",
        Same = "same",
    }
}

choice! {
    /// What takes the offsets of a retention gap with `offsets = "same"`.
    pub enum GapPadding {
        Markers = "markers",
        Fillers = "fillers",
    }
}

choice! {
    /// The remote topic's name.
    pub enum Rename {
        /// `source<separator>topic`.
        Default = "default",
        /// The same name on both sides.
        Identity = "identity",
        /// By `rename_template`.
        Template = "template",
        /// By `rename_pattern` and `rename_replacement`.
        Regex = "regex",
    }
}

choice! {
    /// Which records are copied.
    pub enum Isolation {
        /// Without those of aborted transactions; stops before an open one.
        ReadCommitted = "read_committed",
        /// Those of aborted and open transactions too.
        ReadUncommitted = "read_uncommitted",
    }
}

impl From<Isolation> for IsolationLevel {
    fn from(isolation: Isolation) -> Self {
        match isolation {
            Isolation::ReadCommitted => Self::ReadCommitted,
            Isolation::ReadUncommitted => Self::ReadUncommitted,
        }
    }
}

choice! {
    /// How duplicates are prevented.
    pub enum Delivery {
        /// By sequences, which the target compares.
        ExactlyOnce = "exactly_once",
        /// Another name for `exactly_once`.
        Transactions = "transactions",
        /// By sequences only if topics keep their names. Otherwise, records can be written again after a failure.
        AtLeastOnce = "at_least_once",
    }
}

impl From<Delivery> for copy::Delivery {
    fn from(delivery: Delivery) -> Self {
        match delivery {
            Delivery::ExactlyOnce | Delivery::Transactions => Self::Once,
            Delivery::AtLeastOnce => Self::AtLeastOnce,
        }
    }
}

choice! {
    /// Timestamps of records from a topic with LogAppendTime.
    pub enum Timestamps {
        /// Those that consumers of the source see. Each batch is opened.
        Source = "source",
        /// Those of the producers. Batches stay closed.
        Producer = "producer",
    }
}

choice! {
    /// Whose defaults of topic configs apply.
    pub enum DefaultsOf {
        Target = "target",
        Source = "source",
    }
}

choice! {
    /// What follows when records can't be copied because they are lost.
    pub enum OnLoss {
        /// The partition waits for a person.
        Stop = "stop",
        /// The loss is reported and the partition resumes.
        Continue = "continue",
    }
}

choice! {
    /// What follows when the target refuses a record.
    pub enum OnRefused {
        /// The partition waits for a person.
        Stop = "stop",
        /// Its offset is reported and the partition resumes.
        Skip = "skip",
        /// As `skip`, and the record is written to `dead_letter_topic`.
        DeadLetter = "dead_letter",
    }
}

choice! {
    /// Where MirrorMaker 2's offset syncs are published.
    pub enum OffsetSyncs {
        /// Nowhere.
        Off = "off",
        /// In `mm2-offset-syncs.<source>.internal` of the target.
        Target = "target",
        /// In `mm2-offset-syncs.<target>.internal` of the source, which needs the WRITE permission there.
        Source = "source",
    }
}

choice! {
    /// The codec of batches that are written to the target.
    pub enum Compression {
        /// The one that each batch has at the source.
        Source = "source",
        /// No compression.
        None = "none",
        Gzip = "gzip",
        Snappy = "snappy",
        Lz4 = "lz4",
        Zstd = "zstd",
    }
}

impl Compression {
    pub(crate) fn codec(self) -> Option<batch::Compression> {
        match self {
            Self::Source => None,
            Self::None => Some(batch::Compression::None),
            Self::Gzip => Some(batch::Compression::Gzip),
            Self::Snappy => Some(batch::Compression::Snappy),
            Self::Lz4 => Some(batch::Compression::Lz4),
            Self::Zstd => Some(batch::Compression::Zstd),
        }
    }
}

choice! {
    /// Which ids schemas have at the target.
    pub enum SchemaIdMode {
        Same = "same",
        Translated = "translated",
    }
}
