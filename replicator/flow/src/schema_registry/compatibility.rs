//! The compatibility levels of subjects.

use strait_schemas::Subject;

use super::{Registry, RegistryError};

/// The level that is in force for `original` at the source, unless `copy` already has it at the target.
pub(super) async fn missing_level(
    source: &Registry,
    target: &Registry,
    original: &Subject,
    copy: &Subject,
) -> Result<Option<String>, RegistryError> {
    let (wanted, present) = tokio::try_join!(source.compatibility(original), target.compatibility(copy))?;
    Ok(wanted.filter(|wanted| Some(wanted) != present.as_ref()))
}
