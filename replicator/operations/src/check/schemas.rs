//! Whether a flow can copy its schemas.

use strait_replicator_flow::configuration::{Configuration, Flow, SchemaIdMode, SchemaRegistry};
use strait_replicator_flow::schema_registry::{Pass, Registry, RegistryError, describe, preview};

use super::report::{Finding, Level};

/// Nothing for a flow without registries.
pub(super) async fn check(configuration: &Configuration, flow: &Flow) -> Option<Finding> {
    let finding = |level, found| Finding::new(level, &flow.id(), "schemas", found);
    let (source, target) =
        (configuration.clusters.get(&flow.source)?, configuration.clusters.get(&flow.target)?);
    let Some(registries) = flow.registries(source, target) else {
        let found = format!("schemas are not copied, because {} has no `schema_registry`", flow.target);
        return (flow.sync_schemas && source.schema_registry.is_some())
            .then(|| finding(Level::Warning, found));
    };
    let pass = match compare(flow, registries).await {
        Ok(pass) => pass,
        Err(error) => return Some(finding(Level::Failure, error.to_string())),
    };
    let is_translated = flow.schema_ids == SchemaIdMode::Translated;
    if is_translated && flow.topic_settings.iter().all(|table| table.translate_schema_ids.is_none()) {
        let found = "schemas get different ids at the target, but the schema ids in the records are not translated for any topic".to_owned();
        return Some(
            finding(Level::Failure, found)
                .with_fix("set `translate_schema_ids` in `topic_settings`".to_owned()),
        );
    }
    let worst = pass.conflicts.iter().min_by_key(|conflict| conflict.is_readable).filter(|_| !is_translated);
    let Some(worst) = worst else {
        let found = format!(
            "both registries answer; subjects to copy: {}, versions: {}; the permission to write was not tested",
            pass.subjects, pass.versions
        );
        return Some(finding(Level::Ok, found));
    };
    let found = format!(
        "schema versions that conflict with the Schema Registry of {}: {}, such as {}",
        flow.target,
        pass.conflicts.len(),
        describe(worst)
    );
    let fix = "set `target_schema_context`, or `schema_ids = \"translated\"`".to_owned();
    Some(finding(if worst.is_readable { Level::Warning } else { Level::Failure }, found).with_fix(fix))
}

async fn compare(flow: &Flow, [source, target]: [&SchemaRegistry; 2]) -> Result<Pass, RegistryError> {
    preview(flow, &Registry::new(&flow.source, source)?, &Registry::new(&flow.target, target)?).await
}
