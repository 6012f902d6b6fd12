//! The id of a flow is `source--target`. No alias has `--` in it.

pub fn of(source: &str, target: &str) -> String {
    format!("{source}--{target}")
}

/// The aliases of the source and the target.
pub fn clusters(id: &str) -> Option<(&str, &str)> {
    id.split_once("--")
}
