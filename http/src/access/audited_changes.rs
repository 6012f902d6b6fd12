//! The values that a request changed, which its handler reports for the audit log.

use std::sync::{Arc, Mutex, PoisonError};

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// With these two limits an entry stays far below the size of a record that brokers accept.
const MOST_CHANGES: usize = 50;
const LONGEST_VALUE: usize = 500;

/// One value that a request changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditedChange {
    /// The flow that the key belongs to, if any.
    pub flow: Option<String>,
    pub key: String,
    pub from: Value,
    pub to: Value,
}

/// Collects the changes of one request. Each handler finds it among the request's extensions.
#[derive(Clone, Debug, Default)]
pub struct AuditedChanges(Arc<Mutex<Collected>>);

#[derive(Debug, Default)]
struct Collected {
    changes: Vec<AuditedChange>,
    left_out: usize,
}

impl AuditedChanges {
    /// Records a change. The caller must have replaced secrets.
    pub fn add(&self, flow: Option<&str>, key: &str, from: &Value, to: &Value) {
        let mut collected = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if collected.changes.len() == MOST_CHANGES {
            collected.left_out += 1;
            return;
        }
        let (flow, key) = (flow.map(str::to_owned), key.to_owned());
        collected.changes.push(AuditedChange { flow, key, from: shortened(from), to: shortened(to) });
    }

    pub(super) fn take(&self) -> Vec<AuditedChange> {
        let Collected { mut changes, left_out } =
            std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        if left_out > 0 {
            let key = "changes not listed".to_owned();
            changes.push(AuditedChange { flow: None, key, from: Value::Null, to: left_out.into() });
        }
        changes
    }
}

fn shortened(value: &Value) -> Value {
    let text = value.to_string();
    match text.char_indices().nth(LONGEST_VALUE) {
        Some((end, _)) => format!("{}\u{2026}", &text[..end]).into(),
        None => value.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_change_is_shortened_visibly() {
        let changes = AuditedChanges::default();
        (0..53).for_each(|_| changes.add(None, "topics", &Value::Null, &"é".repeat(900).into()));
        let taken = changes.take();
        assert_eq!((taken.len(), &taken[50].to), (51, &3.into()));
        let shown = taken[0].to.as_str().expect("text");
        assert!(shown.ends_with('\u{2026}') && shown.chars().count() == 501);
    }
}
