//! Lets a record equal its translated copy exactly if both ids stand for the same schema.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use strait_replicator_flow::configuration::Flow;
use strait_replicator_flow::schema_registry::{RegistryPair, counterparts};
use tokio::time::timeout;

use crate::failover::context::FailoverContext;

/// A daemon that runs the flow remembers most answers.
const LIMIT: Duration = Duration::from_secs(30);

/// For the source and for the target, what each id is compared as; or why that is not known.
#[derive(Clone)]
pub(super) struct CommonIds(Result<[Arc<BTreeMap<i32, i32>>; 2], String>);

/// The ids of one log.
#[derive(Clone, Debug, Default)]
pub(super) struct LogIds {
    common: Arc<BTreeMap<i32, i32>>,
    first_unknown: Arc<OnceLock<i32>>,
}

impl CommonIds {
    pub(super) async fn read(context: &FailoverContext, flow: &Flow) -> Self {
        if flow.topic_settings.iter().all(|table| table.translate_schema_ids.is_none()) {
            return Self(Err("only the opposite flow translates ids".to_owned()));
        }
        let read = async {
            let pair =
                RegistryPair::of(flow, &context.control.configuration().clusters, &context.flows.schemas);
            let pair = pair.map_err(|error| error.to_string())?.ok_or("the flow has no Schema Registries")?;
            counterparts(&pair)
                .await
                .map(|ids| ids.in_common().map(Arc::new))
                .map_err(|error| error.to_string())
        };
        Self(
            timeout(LIMIT, read)
                .await
                .unwrap_or_else(|_| Err(format!("the Schema Registries were not read within {LIMIT:?}"))),
        )
    }

    /// For both logs of one partition.
    pub(super) fn of_partition(&self) -> [LogIds; 2] {
        self.0.clone().unwrap_or_default().map(|common| LogIds { common, ..LogIds::default() })
    }

    /// Why some records of the source were compared without their ids.
    pub(super) fn omission(&self, source: &LogIds) -> Option<String> {
        let id = source.first_unknown.get()?;
        Some(match &self.0 {
            Ok(_) => format!(
                "the schema id {id} was not compared, because one of the Schema Registries lacks that schema"
            ),
            Err(reason) => format!("the schema ids were not compared: {reason}"),
        })
    }
}

impl LogIds {
    /// All ids without a counterpart are equal.
    pub(super) fn compared_as(&self, id: i32) -> i32 {
        self.common.get(&id).copied().unwrap_or_else(|| {
            self.first_unknown.get_or_init(|| id);
            -1
        })
    }
}
