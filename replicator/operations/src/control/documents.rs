//! What the target keeps of a flow beside its settings: operations, reports, results. Each is a JSON document with a name.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;

use super::desired::{DOCUMENT, Settings};
use super::{Control, ControlError};

/// The documents whose names begin so belong to the pair of clusters.
const OF_THE_PAIR: [&str; 4] = ["operation", "report/", "drill-report/", "pair-"];
/// Of one record. A longer document is split; brokers take 1 MiB by default.
const PART_BYTES: usize = 500_000;
/// Of one document.
const MOST_PARTS: usize = 64;

impl Control {
    /// A document as it was read last.
    pub fn document<T: DeserializeOwned>(&self, flow: &str, name: &str) -> Option<T> {
        // Not also those whose names begin so.
        serde_json::from_str(self.documents(flow, &format!("{name}#")).get(name)?).ok()
    }

    /// Documents whose names begin so, as they were read last.
    pub(crate) fn documents(&self, flow: &str, prefix: &str) -> BTreeMap<String, String> {
        let known = self.known();
        joined(known.changes.values().filter_map(|of_target| of_target.get(flow)), prefix)
    }

    /// The text of a document that one cluster stores for an owner, as it was read last. The outer `None` means that the cluster
    /// was never read.
    pub(crate) fn document_at(&self, alias: &str, owner: &str, name: &str) -> Option<Option<String>> {
        let known = self.known();
        Some(joined(known.changes.get(alias)?.get(owner).into_iter(), &format!("{name}#")).remove(name))
    }

    /// Writes a document of a flow that is known here, and waits until the target has it.
    pub(crate) async fn write_document(
        &self,
        flow: &str,
        name: &str,
        document: &impl Serialize,
    ) -> Result<(), ControlError> {
        self.write_document_at(&self.target_of_flow(flow)?, flow, name, document).await
    }

    /// Writes a document of an owner to a cluster, and waits until the cluster has it.
    pub(crate) async fn write_document_at(
        &self,
        alias: &str,
        owner: &str,
        name: &str,
        document: &impl Serialize,
    ) -> Result<(), ControlError> {
        let text = serde_json::to_string(document)
            .map_err(|error| ControlError::Configuration(format!("{name}: {error}")))?;
        let parts = parts_of(&text);
        if parts.len() > MOST_PARTS {
            let limit = PART_BYTES * MOST_PARTS;
            let detail = format!(
                "{name} is too large to store: it has {} bytes, and the limit is {limit}",
                text.len()
            );
            return Err(ControlError::Configuration(detail));
        }
        let count = parts.len();
        let at_ms = unix_ms();
        let part = |(number, value): (usize, &str)| {
            let setting = Setting { value: value.to_owned(), at_ms, ..Setting::default() };
            (part_name(name, number), setting)
        };
        let written = parts.into_iter().enumerate().map(part).collect();
        self.write_parts((alias, owner), written, self.part_names(owner, name, count)).await
    }

    /// Removes a document.
    pub(crate) async fn remove_document(&self, flow: &str, name: &str) -> Result<(), ControlError> {
        self.write_parts((&self.target_of_flow(flow)?, flow), Vec::new(), self.part_names(flow, name, 0))
            .await
    }

    /// Reads what others wrote until now.
    pub(crate) async fn read_documents(&self, flow: &str) -> Result<(), ControlError> {
        self.read_documents_at(&self.target_of_flow(flow)?, flow).await
    }

    /// The same for any cluster. It also takes in the flows that are stored there.
    pub(crate) async fn read_documents_at(&self, alias: &str, flow: &str) -> Result<(), ControlError> {
        self.write_parts((alias, flow), Vec::new(), Vec::new()).await
    }

    fn target_of_flow(&self, flow: &str) -> Result<String, ControlError> {
        let applied = self.applied_flows();
        let known = applied.flows.iter().find(|known| known.id() == flow);
        known.map(|known| known.target.clone()).ok_or_else(|| ControlError::NoFlow(flow.to_owned()))
    }

    /// Parts that a document has from a number on.
    fn part_names(&self, flow: &str, name: &str, from: usize) -> Vec<String> {
        let known = self.known();
        let of_flow = known.changes.values().filter_map(|of_target| of_target.get(flow));
        let numbers = (from..MOST_PARTS).map(|number| part_name(name, number));
        let parts: Vec<String> = numbers.collect();
        of_flow
            .flat_map(|settings| parts.iter().filter(|part| settings.contains_key(*part)).cloned())
            .collect()
    }

    async fn write_parts(
        &self,
        (target, flow): (&str, &str),
        written: Vec<(String, Setting)>,
        removed: Vec<String>,
    ) -> Result<(), ControlError> {
        let kept = self.kept(target).ok_or_else(|| ControlError::NoFlow(flow.to_owned()))?;
        let mut kept = kept.lock().await;
        let settings = match written.is_empty() && removed.is_empty() {
            true => kept.read().await,
            false => kept.write(flow, written, removed).await,
        };
        let failed = |source| ControlError::Target { alias: target.to_owned(), source };
        self.take_in(target, settings.map_err(failed)?);
        Ok(())
    }
}

/// Whether a record belongs to the history of a pair of clusters, which survives the deletion of a flow.
pub(super) fn outlives_flow(record: &str) -> bool {
    let name = record.strip_prefix(DOCUMENT);
    name.is_some_and(|name| OF_THE_PAIR.iter().any(|prefix| name.starts_with(prefix)))
}

/// Joins the parts of the documents whose names begin with `prefix`.
fn joined<'a>(settings: impl Iterator<Item = &'a Settings>, prefix: &str) -> BTreeMap<String, String> {
    let begin = format!("{DOCUMENT}{prefix}");
    let parts = settings.flat_map(|settings| {
        settings.range(begin.clone()..).take_while(|(name, _)| name.starts_with(&begin))
    });
    let parts = parts.filter_map(|(name, part)| {
        let (name, number) = name.strip_prefix(DOCUMENT)?.rsplit_once('#')?;
        Some((name.to_owned(), number.parse::<usize>().ok()?, part.value.as_str()))
    });
    let mut documents: BTreeMap<String, BTreeMap<usize, &str>> = BTreeMap::new();
    for (name, number, part) in parts {
        documents.entry(name).or_default().insert(number, part);
    }
    documents.into_iter().map(|(name, parts)| (name, parts.into_values().collect())).collect()
}

fn part_name(name: &str, number: usize) -> String {
    format!("{DOCUMENT}{name}#{number}")
}

/// Parts of a text, none of which is longer than a record may be.
fn parts_of(text: &str) -> Vec<&str> {
    let (mut parts, mut rest) = (Vec::new(), text);
    while rest.len() > PART_BYTES {
        let (part, behind) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
        parts.push(part);
        rest = behind;
    }
    parts.push(rest);
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_document_is_split_between_characters() {
        let text = "é".repeat(PART_BYTES + 1);
        let parts = parts_of(&text);
        assert_eq!(parts.len(), 3);
        assert!(parts.iter().all(|part| part.len() <= PART_BYTES));
        assert_eq!(parts.concat(), text);
        assert_eq!(parts_of(""), [""]);
    }
}
