//! The calls of a registry's REST API.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use strait_schemas::{Catalog, Schema, Subject, Version};
use ureq::http::Method;

use super::http::{Http, RegistryError};
use crate::configuration::SchemaRegistry;

pub(super) const IMPORT: &str = "IMPORT";
pub(super) const READ_ONLY: &str = "READONLY";
pub(super) const READ_WRITE: &str = "READWRITE";
/// Requests about different subjects that are sent at the same time.
pub(super) const AT_ONCE: usize = 8;
const PAGE_VERSIONS: usize = 500;
/// Bounds of what is read of one registry.
const MOST_VERSIONS: usize = 200_000;
const MOST_SCHEMA_BYTES: usize = 512 << 20;
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b':');

/// One Schema Registry.
#[derive(Clone, Debug)]
pub struct Registry(Http);

/// Where a subject has a schema.
#[derive(Clone, Copy, Debug, Deserialize)]
pub(super) struct Registered {
    pub(super) id: i32,
    pub(super) version: i32,
}

/// The answer about one version. For a subject of the default context, a registry also searches all other contexts.
#[derive(Deserialize)]
struct Found {
    subject: Subject,
    #[serde(flatten)]
    registered: Registered,
}

fn if_in_context_of(
    asked: &Subject,
    answer: Result<Found, RegistryError>,
) -> Result<Option<Registered>, RegistryError> {
    Ok(if_present(answer)?
        .filter(|found| found.subject.context == asked.context)
        .map(|found| found.registered))
}

/// The subject without a name in the default context stands for the whole registry.
fn path(resource: &str, subject: &Subject) -> String {
    match subject.to_string().as_str() {
        "" => format!("/{resource}"),
        name => format!("/{resource}/{}", utf8_percent_encode(name, ESCAPED)),
    }
}

fn if_present<T>(answer: Result<T, RegistryError>) -> Result<Option<T>, RegistryError> {
    answer.map(Some).or_else(|error| if error.is_absent() { Ok(None) } else { Err(error) })
}

impl Registry {
    /// The registry of the cluster with this alias. Nothing is sent yet.
    pub fn new(alias: &str, settings: &SchemaRegistry) -> Result<Self, RegistryError> {
        Http::new(alias, settings).map(Self)
    }

    pub(super) fn failed(&self, reason: impl ToString) -> RegistryError {
        self.0.failed(reason)
    }

    async fn get<T: DeserializeOwned + Send + 'static>(&self, path: String) -> Result<T, RegistryError> {
        self.0.call(Method::GET, path, None).await
    }

    async fn change(&self, method: Method, path: String, body: Option<Value>) -> Result<(), RegistryError> {
        self.0.call::<IgnoredAny>(method, path, body).await.map(drop)
    }

    /// Reads pages until one is empty, because a registry may return fewer versions than it was asked for.
    async fn list(&self, with_deleted: bool, mut take: impl FnMut(Version)) -> Result<(), RegistryError> {
        let (mut offset, mut bytes) = (0, 0);
        while offset <= MOST_VERSIONS && bytes <= MOST_SCHEMA_BYTES {
            let query =
                format!("deleted={with_deleted}&subjectPrefix=:*:&offset={offset}&limit={PAGE_VERSIONS}");
            let page: Vec<Version> = self.get(format!("/schemas?{query}")).await?;
            if page.is_empty() {
                return Ok(());
            }
            offset += page.len();
            bytes += page.iter().map(|version| version.schema.text.len()).sum::<usize>();
            page.into_iter().for_each(&mut take);
        }
        Err(self.failed(format!(
            "the registry has more than {MOST_VERSIONS} schema versions or {} MiB of schemas, which is Strait's limit",
            MOST_SCHEMA_BYTES >> 20
        )))
    }

    /// All versions. A change between two pages can hide one, so whoever changes something asks about its place again.
    pub(super) async fn catalog(&self) -> Result<Catalog, RegistryError> {
        let (mut all, mut live) = (Vec::new(), BTreeSet::new());
        self.list(true, |version| all.push(version)).await?;
        self.list(false, |version| live.extend([version.place()])).await?;
        let mut catalog = Catalog::default();
        for version in all {
            catalog.insert(Version { is_deleted: !live.contains(&version.place()), ..version });
        }
        Ok(catalog)
    }

    /// The id of a version, even if it is soft-deleted.
    async fn id_of(&self, subject: &Subject, version: i32) -> Result<Option<i32>, RegistryError> {
        let found = self.get(format!("{}/versions/{version}?deleted=true", path("subjects", subject))).await;
        Ok(if_in_context_of(subject, found)?.map(|found| found.id))
    }

    pub(super) async fn is_deleted(&self, subject: &Subject, version: i32) -> Result<bool, RegistryError> {
        let deleted = self.get(format!("{}/versions?deletedOnly=true", path("subjects", subject))).await;
        let Some(deleted) = if_present::<Vec<i32>>(deleted)? else { return Ok(false) };
        Ok(deleted.contains(&version))
    }

    pub(super) async fn has_subject(&self, subject: &Subject) -> Result<bool, RegistryError> {
        let versions =
            self.get::<IgnoredAny>(format!("{}/versions?deleted=true", path("subjects", subject))).await;
        Ok(if_present(versions)?.is_some())
    }

    /// Imports a version unless its place is taken, and returns the id that is in this place afterwards.
    pub(super) async fn import(&self, version: &Version) -> Result<i32, RegistryError> {
        if let Some(id) = self.id_of(&version.subject, version.version).await? {
            return Ok(id);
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
        let path = format!("{}/versions", path("subjects", subject));
        self.0.call(Method::POST, path, Some(body)).await.map(|answer: Answer| answer.id)
    }

    /// Finds a schema in a subject, even if it is soft-deleted.
    pub(super) async fn look_up(
        &self,
        subject: &Subject,
        schema: &Schema,
    ) -> Result<Option<Registered>, RegistryError> {
        let path = format!("{}?deleted=true", path("subjects", subject));
        if_in_context_of(subject, self.0.call(Method::POST, path, Some(json!(schema))).await)
    }

    /// The id stays readable.
    pub(super) async fn soft_delete(&self, subject: &Subject, version: i32) -> Result<(), RegistryError> {
        let path = format!("{}/versions/{version}", path("subjects", subject));
        if_present(self.change(Method::DELETE, path, None).await).map(drop)
    }

    async fn setting(&self, path: String, field: &str) -> Result<Option<String>, RegistryError> {
        let answer: Option<Value> = if_present(self.get(path).await)?;
        Ok(answer.and_then(|answer| answer[field].as_str().map(str::to_owned)))
    }

    /// The mode that is set for this subject or context itself.
    pub(super) async fn mode(&self, subject: &Subject) -> Result<Option<String>, RegistryError> {
        self.setting(path("mode", subject), "mode").await
    }

    /// Without `force`, a registry refuses IMPORT for a subject with versions, and removes soft-deleted ones for good.
    pub(super) async fn set_mode(&self, subject: &Subject, mode: &str) -> Result<(), RegistryError> {
        let path = format!("{}?force=true", path("mode", subject));
        self.change(Method::PUT, path, Some(json!({ "mode": mode }))).await
    }

    /// The compatibility level that is in force for a subject.
    pub(super) async fn compatibility(&self, subject: &Subject) -> Result<Option<String>, RegistryError> {
        self.setting(format!("{}?defaultToGlobal=true", path("config", subject)), "compatibilityLevel").await
    }

    pub(super) async fn set_compatibility(
        &self,
        subject: &Subject,
        level: &str,
    ) -> Result<(), RegistryError> {
        self.change(Method::PUT, path("config", subject), Some(json!({ "compatibility": level }))).await
    }
}
