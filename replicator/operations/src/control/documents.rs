//! What the target keeps of a flow beside its settings: operations, reports, results. Each is a JSON document with a name.

use std::any::Any;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::marker::PhantomData;

use serde::Serialize;
use serde::de::DeserializeOwned;
use strait_replicator_core::state_record::Setting;
use strait_replicator_flow::clock::unix_ms;
use strait_replicator_flow::state_topic::{DamagedDocument, parse_document};
use tracing::error;

use super::desired::{DOCUMENT, Settings, SettingsOfFlows};
use super::{Control, ControlError, Known};

/// The documents whose names begin so belong to the pair of clusters.
const OF_THE_PAIR: [&str; 5] = ["operation", "report/", "drill-report/", "history/", "pair-"];
/// Of one record. A longer document is split; brokers take 1 MiB by default.
const PART_BYTES: usize = 500_000;
/// Of one document. The report of a move takes about 100 bytes for each partition.
const MOST_PARTS: usize = 128;

/// The results of [`Control::remembered_document`], by owner and name.
pub(super) type Remembered = BTreeMap<(String, String), Box<dyn Any + Send>>;

/// The name of a document, and the type of its content. A name that ends with `/` stands for a series of documents with ids.
pub(crate) struct Document<T> {
    name: Cow<'static, str>,
    /// Brings the stored text into the present form.
    convert: fn(String) -> String,
    content: PhantomData<fn() -> T>,
}

impl<T> Document<T> {
    pub(crate) const fn new(name: &'static str) -> Self {
        Self::converted(name, std::convert::identity)
    }

    /// A document that earlier releases stored in another form.
    pub(super) const fn converted(name: &'static str, convert: fn(String) -> String) -> Self {
        Self { name: Cow::Borrowed(name), convert, content: PhantomData }
    }

    /// The name of the record with which the document begins.
    pub(super) fn first_part(&self) -> String {
        part_name(&self.name, 0)
    }

    /// One document of a series.
    pub(crate) fn with_id(&self, id: impl Display) -> Self {
        Self { name: format!("{}{id}", self.name).into(), convert: self.convert, content: PhantomData }
    }
}

impl<T: Serialize> Document<T> {
    /// The records that hold this content.
    fn records(&self, content: &T) -> Result<Vec<(String, Setting)>, ControlError> {
        let name = &*self.name;
        let text = serde_json::to_string(content)
            .map_err(|error| ControlError::Configuration(format!("{name}: {error}")))?;
        let (parts, at_ms) = (parts_of(&text), unix_ms());
        if parts.len() > MOST_PARTS {
            let limit = PART_BYTES * MOST_PARTS;
            let detail = format!(
                "{name} is too large to store: it has {} bytes, and the limit is {limit}",
                text.len()
            );
            return Err(ControlError::Configuration(detail));
        }
        let part = |(number, value): (usize, &str)| {
            (part_name(name, number), Setting { value: value.to_owned(), at_ms, ..Setting::default() })
        };
        Ok(parts.into_iter().enumerate().map(part).collect())
    }
}

impl<T: DeserializeOwned> Document<T> {
    pub(super) fn find<'a>(
        &self,
        owner: &str,
        settings: impl Iterator<Item = &'a Settings>,
    ) -> Result<Option<T>, DamagedDocument> {
        // The `#` leaves out the documents whose names only begin with this one.
        let text = joined(settings, &format!("{}#", self.name)).remove(&*self.name);
        text.map(|text| parse_document(owner, &self.name, &(self.convert)(text))).transpose()
    }

    /// The documents of a series by their ids.
    pub(super) fn find_all<'a>(
        &self,
        owner: &str,
        settings: impl Iterator<Item = &'a Settings>,
    ) -> BTreeMap<String, Result<T, DamagedDocument>> {
        let texts = joined(settings, &self.name).into_iter();
        texts
            .filter_map(|(name, text)| {
                Some((
                    name.strip_prefix(&*self.name)?.to_owned(),
                    parse_document(owner, &name, &(self.convert)(text)),
                ))
            })
            .collect()
    }
}

impl From<DamagedDocument> for ControlError {
    fn from(damaged: DamagedDocument) -> Self {
        Self::Conflict(damaged.to_string())
    }
}

impl Known {
    fn settings_of(&self, flow: &str) -> impl Iterator<Item = &Settings> {
        self.changes.values().filter_map(move |of_target| of_target.get(flow))
    }

    /// Forgets the parsed documents that differ in a cluster's `new` settings.
    pub(super) fn forget_changed_documents(&mut self, alias: &str, new: &SettingsOfFlows) {
        let old = self.changes.get(alias);
        self.remembered.retain(|(owner, name), _| {
            let (old, begin) = (old.and_then(|old| old.get(owner)), format!("{DOCUMENT}{name}#"));
            beginning_with(old.into_iter(), &begin).eq(beginning_with(new.get(owner).into_iter(), &begin))
        });
    }
}

impl Control {
    /// A document as it was read last.
    pub(crate) fn document<T: DeserializeOwned>(
        &self,
        flow: &str,
        document: &Document<T>,
    ) -> Result<Option<T>, DamagedDocument> {
        document.find(flow, self.known().settings_of(flow))
    }

    /// The same for a caller that only shows the document, or that replaces it. A damaged one is logged as an error.
    pub(crate) fn intact_document<T: DeserializeOwned>(
        &self,
        flow: &str,
        document: &Document<T>,
    ) -> Option<T> {
        self.unless_damaged(self.document(flow, document)).flatten()
    }

    /// As [`Self::document`], for a large document that is needed often. It is parsed once after each change.
    pub(crate) fn remembered_document<T: DeserializeOwned + Clone + Send + 'static>(
        &self,
        flow: &str,
        document: &Document<T>,
    ) -> Result<Option<T>, DamagedDocument> {
        let (mut known, key) = (self.known(), (flow.to_owned(), document.name.to_string()));
        if let Some(found) =
            known.remembered.get(&key).and_then(|found| found.downcast_ref::<Result<T, DamagedDocument>>())
        {
            return found.clone().map(Some);
        }
        let found = document.find(flow, known.settings_of(flow)).transpose();
        if let Some(found) = &found {
            known.remembered.insert(key, Box::new(found.clone()));
        }
        found.transpose()
    }

    /// The documents of a series by their ids. A damaged one is logged as an error.
    pub(crate) fn intact_documents<T: DeserializeOwned>(
        &self,
        flow: &str,
        series: &Document<T>,
    ) -> BTreeMap<String, T> {
        let found = series.find_all(flow, self.known().settings_of(flow));
        found.into_iter().filter_map(|(id, document)| Some((id, self.unless_damaged(document)?))).collect()
    }

    /// Logs a damaged document as an error, once.
    pub(crate) fn unless_damaged<T>(&self, read: Result<T, DamagedDocument>) -> Option<T> {
        if let Err(damaged @ DamagedDocument { owner, name, reason, .. }) = &read
            && self.known().said.insert(format!("{owner}/{name}"), reason.clone()).is_none()
        {
            error!(code = "damaged_state_record", "{damaged}");
        }
        read.ok()
    }

    /// The ids of a series in their order, including those of damaged documents.
    pub(crate) fn document_ids<T>(&self, flow: &str, series: &Document<T>) -> Vec<String> {
        let (known, prefix) = (self.known(), format!("{DOCUMENT}{}", series.name));
        let parts = known.settings_of(flow).flat_map(|settings| {
            settings.range(prefix.clone()..).map_while(|(name, _)| name.strip_prefix(&prefix))
        });
        let ids = BTreeSet::from_iter(parts.filter_map(|part| Some(part.rsplit_once('#')?.0.to_owned())));
        Vec::from_iter(ids)
    }

    /// The flows that have documents of a series, whether or not they still exist.
    pub(crate) fn owners_of<T>(&self, series: &Document<T>) -> Vec<String> {
        let (known, begin) = (self.known(), format!("{DOCUMENT}{}", series.name));
        let owners = known.changes.values().flatten();
        let owners =
            owners.filter(|(_, settings)| beginning_with([*settings].into_iter(), &begin).next().is_some());
        owners.map(|(owner, _)| owner.clone()).collect()
    }

    pub(crate) fn has_read_documents_at(&self, alias: &str) -> bool {
        self.known().changes.contains_key(alias)
    }

    pub(crate) fn has_document<T>(&self, flow: &str, document: &Document<T>) -> bool {
        let first_part = document.first_part();
        self.known().settings_of(flow).any(|settings| settings.contains_key(&first_part))
    }

    /// A document that one cluster stores for an owner, as it was read last. `None` means that the cluster was never read.
    pub(crate) fn document_at<T: DeserializeOwned>(
        &self,
        alias: &str,
        owner: &str,
        document: &Document<T>,
    ) -> Option<Result<Option<T>, DamagedDocument>> {
        Some(document.find(owner, self.known().changes.get(alias)?.get(owner).into_iter()))
    }

    /// The same for a caller that can do without the document. A damaged one is logged as an error.
    pub(crate) fn intact_document_at<T: DeserializeOwned>(
        &self,
        alias: &str,
        owner: &str,
        document: &Document<T>,
    ) -> Option<T> {
        self.unless_damaged(self.document_at(alias, owner, document)?).flatten()
    }

    /// Writes a document of a flow that is known here, and waits until the target has it.
    pub(crate) async fn write_document<T: Serialize>(
        &self,
        flow: &str,
        document: &Document<T>,
        content: &T,
    ) -> Result<(), ControlError> {
        self.write_document_at(&self.target_of_flow(flow)?, flow, document, content).await
    }

    /// Writes a document of an owner to a cluster, and waits until the cluster has it.
    pub(crate) async fn write_document_at<T: Serialize>(
        &self,
        alias: &str,
        owner: &str,
        document: &Document<T>,
        content: &T,
    ) -> Result<(), ControlError> {
        let written = document.records(content)?;
        let removed = self.part_names(owner, &document.name, written.len());
        self.write_parts((alias, owner), written, removed).await
    }

    /// The same for content that depends on what is known. No other task of this daemon writes to the cluster between the two.
    pub(super) async fn write_document_if<T: Serialize>(
        &self,
        alias: &str,
        owner: &str,
        document: &Document<T>,
        content: impl FnOnce(&Known) -> Option<T>,
    ) -> Result<(), ControlError> {
        let kept = self.kept(alias).ok_or_else(|| ControlError::NoFlow(owner.to_owned()))?;
        let mut kept = kept.lock().await;
        let Some(content) = content(&self.known()) else { return Ok(()) };
        let written = document.records(&content)?;
        let removed = self.part_names(owner, &document.name, written.len());
        let settings = kept.write(owner, written, removed).await;
        self.take_in(
            alias,
            settings.map_err(|source| ControlError::Target { alias: alias.to_owned(), source })?,
        );
        Ok(())
    }

    /// Removes a document.
    pub(crate) async fn remove_document<T>(
        &self,
        flow: &str,
        document: &Document<T>,
    ) -> Result<(), ControlError> {
        self.write_parts(
            (&self.target_of_flow(flow)?, flow),
            Vec::new(),
            self.part_names(flow, &document.name, 0),
        )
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
        let of_flow = known.settings_of(flow);
        let numbers = (from..MOST_PARTS).map(|number| part_name(name, number));
        let parts: Vec<String> = numbers.collect();
        of_flow
            .flat_map(|settings| parts.iter().filter(|part| settings.contains_key(*part)).cloned())
            .collect()
    }

    pub(super) async fn write_parts(
        &self,
        (target, flow): (&str, &str),
        written: Vec<(String, Setting)>,
        removed: Vec<String>,
    ) -> Result<(), ControlError> {
        let kept = self.kept(target).ok_or_else(|| ControlError::NoFlow(flow.to_owned()))?;
        let mut kept = kept.lock().await;
        let failed = |source| ControlError::Target { alias: target.to_owned(), source };
        if written.is_empty() && removed.is_empty() {
            return self.read_and_take_in(target, &mut kept).await.map_err(failed);
        }
        self.take_in(target, kept.write(flow, written, removed).await.map_err(failed)?);
        self.take_in_gateways(target, &kept);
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
    let parts = beginning_with(settings, &begin).filter_map(|(name, part)| {
        let (name, number) = name.strip_prefix(DOCUMENT)?.rsplit_once('#')?;
        Some((name.to_owned(), number.parse::<usize>().ok()?, part.value.as_str()))
    });
    let mut documents: BTreeMap<String, BTreeMap<usize, &str>> = BTreeMap::new();
    for (name, number, part) in parts {
        documents.entry(name).or_default().insert(number, part);
    }
    documents.into_iter().map(|(name, parts)| (name, parts.into_values().collect())).collect()
}

fn beginning_with<'a>(
    settings: impl Iterator<Item = &'a Settings>,
    begin: &str,
) -> impl Iterator<Item = (&'a String, &'a Setting)> {
    settings.flat_map(move |settings| {
        settings.range(begin.to_owned()..).take_while(move |(name, _)| name.starts_with(begin))
    })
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
    fn a_document_that_cannot_be_parsed_is_an_error_and_not_absent() {
        let record = |name: &str, value: &str| {
            (part_name(name, 0), Setting { value: value.to_owned(), ..Setting::default() })
        };
        let settings = [Settings::from([record("count/1", "7"), record("count/12", "{")])];
        let series = Document::<u32>::new("count/");
        assert_eq!(series.with_id(1).find("a--b", settings.iter()), Ok(Some(7)));
        assert_eq!(series.with_id(2).find("a--b", settings.iter()), Ok(None));
        let damaged = series.with_id(12).find("a--b", settings.iter()).expect_err("it is no number");
        assert!(damaged.to_string().contains("`count/12` of a--b"), "{damaged}");
        assert_eq!(
            Vec::from_iter(series.find_all("a--b", settings.iter()).into_values()),
            [Ok(7), Err(damaged)]
        );
    }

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
