//! The calls of a registry's REST API.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::MutexGuard;
use std::sync::atomic::{AtomicBool, Ordering};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use strait_schemas::{Schema, Subject, Version};
use ureq::http::Method;

use super::http::{Http, RegistryError, none_if};
use super::memory::{KnownRegistries, KnownSettings, Memory, Registered};
use crate::clock::unix_ms;
use crate::configuration::SchemaRegistry;

pub(super) const IMPORT: &str = "IMPORT";
pub(super) const READ_ONLY: &str = "READONLY";
pub(super) const READ_WRITE: &str = "READWRITE";
/// Requests about different subjects that are sent at the same time.
pub(super) const AT_ONCE: usize = 8;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b':');

/// One Schema Registry.
#[derive(Debug)]
pub(super) struct Registry {
    http: Http,
    has_progressed: AtomicBool,
}

/// For a subject of the default context, a registry also searches all other contexts.
fn if_in_context_of(
    asked: &Subject,
    answer: Result<Version, RegistryError>,
) -> Result<Option<Version>, RegistryError> {
    Ok(if_present(answer)?.filter(|found| found.subject.context == asked.context))
}

/// The subject without a name in the default context stands for the whole registry.
fn path(resource: &str, subject: &Subject) -> String {
    match subject.to_string().as_str() {
        "" => format!("/{resource}"),
        name => format!("/{resource}/{}", utf8_percent_encode(name, ESCAPED)),
    }
}

fn if_present<T>(answer: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    none_if(answer, RegistryError::is_absent)
}

fn if_supported<T>(answer: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    none_if(answer, RegistryError::is_unsupported)
}

impl Registry {
    /// The registry of the cluster with this alias. Nothing is sent yet.
    pub(super) fn new(
        alias: &str,
        settings: &SchemaRegistry,
        known: &KnownRegistries,
    ) -> Result<Self, RegistryError> {
        Ok(Self {
            http: Http::new(alias, settings, known.of(alias, &settings.url))?,
            has_progressed: AtomicBool::new(false),
        })
    }

    pub(super) fn failed(&self, reason: impl ToString) -> RegistryError {
        self.http.failed(reason)
    }

    pub(super) fn memory(&self) -> MutexGuard<'_, Memory> {
        self.http.memory.lock()
    }

    /// Takes note of work that is done.
    pub(super) fn remember<T>(&self, note: impl FnOnce(&mut Memory) -> T) {
        note(&mut self.memory());
        self.has_progressed.store(true, Ordering::Relaxed);
    }

    pub(super) fn has_progressed(&self) -> bool {
        self.has_progressed.load(Ordering::Relaxed)
    }

    pub(super) async fn get<T: DeserializeOwned + Send + 'static>(
        &self,
        path: String,
    ) -> Result<T, RegistryError> {
        self.http.call(Method::GET, path, None).await
    }

    async fn change(&self, method: Method, path: String, body: Option<Value>) -> Result<(), RegistryError> {
        self.http.call::<IgnoredAny>(method, path, body).await.map(drop)
    }

    /// A version, even if it is soft-deleted.
    pub(super) async fn version(
        &self,
        subject: &Subject,
        version: i32,
    ) -> Result<Option<Version>, RegistryError> {
        if_in_context_of(
            subject,
            self.get(format!("{}/versions/{version}?deleted=true", path("subjects", subject))).await,
        )
    }

    pub(super) async fn versions(
        &self,
        subject: &Subject,
        with_deleted: bool,
    ) -> Result<BTreeSet<i32>, RegistryError> {
        Ok(if_present(
            self.get(format!("{}/versions?deleted={with_deleted}", path("subjects", subject))).await,
        )?
        .unwrap_or_default())
    }

    /// Most registries ignore `deletedOnly`, so this compares two lists.
    pub(super) async fn is_deleted(&self, subject: &Subject, version: i32) -> Result<bool, RegistryError> {
        Ok(self.versions(subject, true).await?.contains(&version)
            && !self.versions(subject, false).await?.contains(&version))
    }

    /// Has the next listing read the subjects with this id again, and returns whether there are any.
    pub(super) async fn expire_subjects_of(&self, id: i32) -> Result<bool, RegistryError> {
        #[derive(Deserialize)]
        struct Place {
            subject: Subject,
        }
        let places: Vec<Place> =
            if_supported(self.get(format!("/schemas/ids/{id}/versions")).await)?.unwrap_or_default();
        places.iter().for_each(|place| self.memory().versions.expire(&place.subject));
        Ok(!places.is_empty())
    }

    /// Imports a version unless its place is taken, and returns the id that is in this place afterwards.
    pub(super) async fn import(&self, version: &Version) -> Result<i32, RegistryError> {
        if let Some(present) = self.version(&version.subject, version.version).await? {
            self.memory().versions.expire(&version.subject);
            return Ok(present.id);
        }
        let mut body = json!(version.schema);
        (body["id"], body["version"]) = (version.id.into(), version.version.into());
        let id = self.post_version(&version.subject, body).await?;
        if id != version.id {
            return Err(self.failed(format!(
                "the registry assigned id {id} to a schema that was imported with id {}; set `schema_ids \
                 = \"translated\"` for a registry that does not preserve ids",
                version.id
            )));
        }
        // Until 7.6, Confluent's registry answers with the id and writes nothing if another version of the subject has it.
        let is_repeated = self
            .memory()
            .catalog
            .as_ref()
            .is_some_and(|known| known.of_subject(&version.subject).any(|other| other.id == id));
        if is_repeated && self.version(&version.subject, version.version).await?.is_none() {
            return Err(self.failed("the target has this schema as another version of the subject; soft-delete that one there").with_status(409));
        }
        Ok(id)
    }

    /// Registers a schema as a producer does.
    pub(super) async fn register(&self, subject: &Subject, schema: &Schema) -> Result<i32, RegistryError> {
        self.post_version(subject, json!(schema)).await
    }

    async fn post_version(&self, subject: &Subject, body: Value) -> Result<i32, RegistryError> {
        #[derive(Deserialize)]
        struct Answer {
            id: i32,
        }
        let Answer { id } = self
            .http
            .call(Method::POST, format!("{}/versions", path("subjects", subject)), Some(body))
            .await?;
        self.remember(|memory| {
            memory.versions.expire(subject);
            memory.settings.expire(subject);
        });
        Ok(id)
    }

    /// Finds a schema in a subject. The answer may be a remembered one.
    pub(super) async fn look_up(
        &self,
        subject: &Subject,
        schema: &Schema,
        with_deleted: bool,
    ) -> Result<Option<Registered>, RegistryError> {
        let (key, asked_at_ms) = (
            (
                subject.clone(),
                BuildHasherDefault::<DefaultHasher>::default().hash_one((json!(schema), with_deleted)),
            ),
            unix_ms(),
        );
        if let Some(known) = self.memory().registered.current(&key) {
            return Ok(Some(*known));
        }
        let Some(found) = self.find(subject, schema, with_deleted).await? else { return Ok(None) };
        self.remember(|memory| {
            memory.registered.insert(key, found, asked_at_ms);
            if memory.newest.as_ref().is_none_or(|(.., id)| *id < found.id) {
                memory.newest = Some((subject.clone(), schema.clone(), found.id));
            }
        });
        Ok(Some(found))
    }

    async fn find(
        &self,
        subject: &Subject,
        schema: &Schema,
        with_deleted: bool,
    ) -> Result<Option<Registered>, RegistryError> {
        let path = format!("{}?deleted={with_deleted}", path("subjects", subject));
        let found = if_in_context_of(subject, self.http.call(Method::POST, path, Some(json!(schema))).await)?;
        Ok(found.map(|Version { id, version, .. }| Registered { id, version }))
    }

    /// Must precede every series of [`Self::look_up`].
    pub(super) async fn forget_if_emptied(&self) -> Result<(), RegistryError> {
        let Some((subject, schema, id)) = self.memory().newest.clone() else { return Ok(()) };
        let found = self.find(&subject, &schema, true).await;
        let found = none_if(found, |error| error.is_refusal() || error.is_internal())?.flatten();
        if found.is_none_or(|found| found.id != id) {
            self.memory().forget_answers();
        }
        Ok(())
    }

    /// The id stays readable if the registry [has modes](Self::has_modes).
    pub(super) async fn soft_delete(&self, subject: &Subject, version: i32) -> Result<(), RegistryError> {
        if_present(
            self.change(Method::DELETE, format!("{}/versions/{version}", path("subjects", subject)), None)
                .await,
        )?;
        self.remember(|memory| memory.versions.expire(subject));
        Ok(())
    }

    /// False for Apicurio 2, which cannot import ids, and whose early versions delete for good.
    pub(super) async fn has_modes(&self) -> Result<bool, RegistryError> {
        Ok(if_supported(self.mode(&Subject::new("", "")).await)?.is_some())
    }

    /// The mode that is set for this subject or context itself.
    pub(super) async fn mode(&self, subject: &Subject) -> Result<Option<String>, RegistryError> {
        let answer: Option<Value> = if_present(self.get(path("mode", subject)).await)?;
        Ok(answer.and_then(|answer| answer["mode"].as_str().map(str::to_owned)))
    }

    /// Without `force`, a registry refuses IMPORT for a subject with versions, and removes soft-deleted ones for good.
    pub(super) async fn set_mode(&self, subject: &Subject, mode: &str) -> Result<(), RegistryError> {
        self.memory().modes.remove(subject);
        self.change(
            Method::PUT,
            format!("{}?force=true", path("mode", subject)),
            Some(json!({ "mode": mode })),
        )
        .await?;
        if mode != IMPORT {
            self.memory().to_reopen.remove(subject);
        }
        Ok(())
    }

    /// Makes a change with the subject in the mode IMPORT.
    pub(super) async fn in_import_mode<T>(
        &self,
        subject: &Subject,
        change: impl Future<Output = Result<T, RegistryError>>,
    ) -> Result<T, RegistryError> {
        let with_advice = |error: RegistryError| match error.is_refusal() || error.is_unsupported() {
            true => self.failed(format!(
                "{}; if this registry does not support IMPORT mode, set `schema_ids = \"translated\"`",
                error.reason
            )),
            false => error,
        };
        let before = self.mode(subject).await.map_err(with_advice)?;
        if before.as_deref() != Some(IMPORT) {
            let is_version_6 = self.memory().imports_only_new_subjects;
            if is_version_6 && !self.versions(subject, true).await?.is_empty() {
                return Err(self.failed("Confluent Schema Registry 6 cannot import into a subject that has versions; set `schema_ids = \"translated\"`").with_status(422));
            }
            self.memory().to_reopen.extend((before.as_deref() == Some(READ_WRITE)).then(|| subject.clone()));
            self.set_mode(subject, IMPORT).await.map_err(with_advice)?;
        }
        let changed = change.await;
        if self.memory().to_reopen.contains(subject) {
            self.set_mode(subject, READ_WRITE).await?;
        }
        changed
    }

    /// The answer may be a remembered one.
    pub(super) async fn settings(&self, subject: &Subject) -> Result<KnownSettings, RegistryError> {
        let known = self.memory().settings.current(subject).cloned();
        match known {
            Some(known) => Ok(known),
            None => self.read_settings(subject, None).await,
        }
    }

    async fn read_settings(
        &self,
        subject: &Subject,
        requested: Option<Value>,
    ) -> Result<KnownSettings, RegistryError> {
        let asked_at_ms = unix_ms();
        let in_force =
            if_present(self.get(format!("{}?defaultToGlobal=true", path("config", subject))).await)?;
        let known = KnownSettings { in_force, requested };
        self.remember(|memory| memory.settings.insert(subject.clone(), known.clone(), asked_at_ms));
        Ok(known)
    }

    /// Returns what is in force afterwards. Some registries ignore the settings that they do not know, and others refuse the whole request.
    pub(super) async fn change_settings(
        &self,
        subject: &Subject,
        change: Value,
    ) -> Result<KnownSettings, RegistryError> {
        let level = change
            .get("compatibility")
            .map(|level| json!({ "compatibility": level }))
            .filter(|level| *level != change);
        for body in [change.clone()].into_iter().chain(level) {
            match self.change(Method::PUT, path("config", subject), Some(body)).await {
                Ok(()) => break,
                Err(error) if error.is_refusal() || error.is_unsupported() => {}
                Err(error) => return Err(error),
            }
        }
        self.read_settings(subject, Some(change)).await
    }
}
