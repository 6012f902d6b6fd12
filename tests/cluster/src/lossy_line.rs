//! The line of `tests/lossy-line`, for a test that runs within it.

use std::path::PathBuf;
use std::{env, fs};

use anyhow::Result;
use serde_json::Value;

/// Delays and loses what is sent to `host`.
#[derive(Debug)]
pub struct LossyLine {
    pub host: String,
    settings: PathBuf,
}

impl LossyLine {
    /// None outside of `tests/lossy-line`.
    pub fn around() -> Option<Self> {
        Some(Self {
            host: env::var("STRAIT_LINE_ADDRESS").ok()?,
            settings: env::var_os("STRAIT_LINE_SETTINGS")?.into(),
        })
    }

    /// Replaces all its settings.
    pub fn set(&self, settings: &Value) -> Result<()> {
        let new = self.settings.with_extension("new");
        fs::write(&new, settings.to_string())?;
        Ok(fs::rename(&new, &self.settings)?)
    }
}
