//! Connect's transformations and predicates as `topic_settings`.

use serde_json::{Map, Value, json};

use super::super::settings::Reader;

const PACKAGE: &str = "org.apache.kafka.connect.transforms.";
const UNDERSTOOD: &str = "only RegexRouter, Filter, InsertHeader and DropHeaders of org.apache.kafka.connect.transforms are understood";
/// Values that `add_headers` would replace.
const PLACEHOLDERS: [&str; 3] = ["{source}", "{topic}", "{offset}"];

/// What the chain in `transforms` becomes.
#[derive(Default)]
pub(super) struct Chain {
    /// The alias of the `RegexRouter`.
    pub(super) router: Option<String>,
    keep_if: Vec<Value>,
    drop_if: Vec<Value>,
    add_headers: Vec<(String, String)>,
    drop_headers: Vec<String>,
    /// Patterns of source topics that are dropped whole, each with whether it is negated.
    dropped_topics: Vec<(String, bool)>,
}

/// A key and why its value cannot be honoured.
type Refusal = (String, String);

fn refusal<T>(name: String, reason: impl Into<String>) -> Result<T, Refusal> {
    Err((name, reason.into()))
}

impl Chain {
    /// `remote_prefix` is what the replication policy puts before a topic's name, since Connect transforms records after that.
    pub(super) fn read(reader: &mut Reader<'_>, remote_prefix: &str) -> Self {
        let mut chain = Self::default();
        for alias in reader.list("transforms").unwrap_or_default() {
            if let Err((name, reason)) = chain.add(reader, &alias, remote_prefix) {
                reader.refuse(&name, reason);
            }
        }
        chain
    }

    fn add(&mut self, reader: &mut Reader<'_>, alias: &str, remote_prefix: &str) -> Result<(), Refusal> {
        let key = |end: &str| format!("transforms.{alias}.{end}");
        let class = reader.text(&key("type"));
        let has_predicate = reader.text(&key("predicate")).is_some_and(|predicate| !predicate.is_empty());
        let mut required =
            |end: &str| reader.text(&key(end)).ok_or_else(|| (key(end), "it must be given".to_owned()));
        match class.as_deref().and_then(|class| class.strip_prefix(PACKAGE)) {
            Some("Filter") => return self.add_filter(reader, alias, remote_prefix),
            Some("RegexRouter" | "InsertHeader" | "DropHeaders") if has_predicate => {
                return refusal(
                    key("predicate"),
                    "only Filter can have a predicate; `topic_settings` can change the headers of some topics",
                );
            }
            Some("RegexRouter") if self.router.is_some() => {
                return refusal(
                    key("type"),
                    "renames can't be chained; write one rule with `rename = \"regex\"`",
                );
            }
            Some("RegexRouter") => self.router = Some(alias.to_owned()),
            Some("InsertHeader") => {
                let (name, value) = (required("header")?, required("value.literal")?);
                if PLACEHOLDERS.contains(&value.as_str()) {
                    return refusal(
                        key("value.literal"),
                        "Strait's `add_headers` would treat this value as a placeholder and replace it",
                    );
                }
                reader.note(&key("value.literal"), "Strait writes the header's value as a UTF-8 string");
                self.add_headers.push((name, value));
            }
            Some("DropHeaders") => {
                for name in required("headers")?.split(',').map(str::trim).filter(|name| !name.is_empty()) {
                    self.add_headers.retain(|(added, _)| added != name);
                    self.drop_headers.push(name.to_owned());
                }
            }
            _ => {
                let name = if class.is_some() { key("type") } else { "transforms".to_owned() };
                let advice = match class.is_some_and(|class| class.contains("Schema")) {
                    true => "; `schema_registry` of both clusters copies schemas",
                    false => "",
                };
                return refusal(
                    name,
                    format!("records can't be transformed in this way; {UNDERSTOOD}{advice}"),
                );
            }
        }
        Ok(())
    }

    fn add_filter(
        &mut self,
        reader: &mut Reader<'_>,
        alias: &str,
        remote_prefix: &str,
    ) -> Result<(), Refusal> {
        let predicate_key = format!("transforms.{alias}.predicate");
        let Some(predicate) = reader.text(&predicate_key).filter(|predicate| !predicate.is_empty()) else {
            return refusal(predicate_key, "without a predicate, Filter drops every record");
        };
        let is_negated = reader.boolean(&format!("transforms.{alias}.negate")).unwrap_or(false);
        let key = |end: &str| format!("predicates.{predicate}.{end}");
        let class = reader.text(&key("type")).unwrap_or_default();
        let mut required =
            |end: &str| reader.text(&key(end)).ok_or_else(|| (key(end), "it must be given".to_owned()));
        match class.strip_prefix(PACKAGE) {
            Some("predicates.RecordIsTombstone") => self.drop_if.push(json!({ "tombstone": !is_negated })),
            Some("predicates.HasHeaderKey") => {
                let name = required("name")?;
                if self.drop_headers.contains(&name)
                    || self.add_headers.iter().any(|(added, _)| *added == name)
                {
                    return refusal(
                        key("name"),
                        "Strait's filters see only the source's original headers, so this filter must \
                         come before any transformation that changes headers",
                    );
                }
                if is_negated && !self.keep_if.is_empty() {
                    return refusal(
                        predicate_key,
                        "only one header can be required, because Strait's `keep_if` keeps a \
                         record if it has any one of the listed headers",
                    );
                }
                // Connect treats tombstones like other records, which Strait does only if a condition names them.
                let conditions =
                    [false, true].map(|tombstone| json!({ "header": name, "tombstone": tombstone }));
                if is_negated { &mut self.keep_if } else { &mut self.drop_if }.extend(conditions);
            }
            Some("predicates.TopicNameMatches") if self.router.is_some() => {
                return refusal(
                    predicate_key,
                    "the predicate matches topic names that RegexRouter has changed, which is \
                     not supported; use `topics.exclude` instead",
                );
            }
            Some("predicates.TopicNameMatches") => {
                let Some(pattern) = of_source_topics(&required("pattern")?, remote_prefix) else {
                    let reason = format!(
                        "the predicate matches the target's topic names, so its pattern must begin with \
                         `{remote_prefix}` and contain no `|`; otherwise use `topics.exclude`"
                    );
                    return refusal(key("pattern"), reason);
                };
                self.dropped_topics.push((pattern, is_negated));
            }
            _ => {
                return refusal(
                    key("type"),
                    format!(
                        "only HasHeaderKey, RecordIsTombstone and TopicNameMatches of {PACKAGE}predicates are understood"
                    ),
                );
            }
        }
        Ok(())
    }

    /// The tables of `topic_settings`. Topics whose records are all dropped are still created, as by MirrorMaker 2.
    pub(super) fn topic_settings(&self) -> Vec<Value> {
        let everything = json!([{ "tombstone": false }, { "tombstone": true }]);
        let dropped = self.dropped_topics.iter().map(|(pattern, is_negated)| {
            let pattern = if *is_negated { format!("(?!(?:{pattern})$).*") } else { pattern.clone() };
            json!({ "topics": [pattern], "drop_if": everything })
        });
        let added = self.add_headers.iter().map(|(name, value)| json!({ "name": name, "value": value }));
        let rules = [
            ("keep_if", self.keep_if.clone()),
            ("drop_if", self.drop_if.clone()),
            ("drop_headers", self.drop_headers.iter().map(|name| json!(name)).collect()),
            ("add_headers", added.collect()),
        ];
        let rules = rules.into_iter().filter(|(_, list)| !list.is_empty());
        let mut table: Map<String, Value> =
            rules.map(|(name, list)| (name.to_owned(), list.into())).collect();
        let of_all = (!table.is_empty()).then(|| {
            table.insert("topics".to_owned(), json!([".*"]));
            table.into()
        });
        dropped.chain(of_all).collect()
    }
}

/// The pattern of source topics whose remote names match `pattern`, if the prefix can be taken off it.
fn of_source_topics(pattern: &str, remote_prefix: &str) -> Option<String> {
    if remote_prefix.is_empty() {
        return Some(pattern.to_owned());
    }
    let rest = pattern.trim_start_matches('^').strip_prefix(&remote_prefix.replace('.', r"\."));
    let rest = rest.or_else(|| pattern.trim_start_matches('^').strip_prefix(remote_prefix))?;
    (!rest.contains('|') && !rest.starts_with(['*', '+', '?', '{'])).then(|| rest.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::report::Report;
    use crate::import::settings::{Setting, Settings};
    use crate::providers::Providers;

    /// `@` stands for Connect's package.
    fn imported(lines: &str) -> (Value, Vec<String>) {
        let pairs = lines.split_whitespace().filter_map(|line| line.split_once('='));
        let setting = |(key, value): (&str, &str)| {
            (key.to_owned(), Setting { key: key.to_owned(), value: value.replace('@', PACKAGE) })
        };
        let (settings, mut report): (Settings, _) = (pairs.map(setting).collect(), Report::default());
        let (providers, _) = Providers::declared(|_| None);
        let chain = Chain::read(
            &mut Reader { settings: &settings, providers: &providers, report: &mut report },
            "east.",
        );
        (chain.topic_settings().into(), report.refusals.into_iter().map(|refusal| refusal.key).collect())
    }

    #[test]
    fn a_chain_becomes_tables() {
        let (tables, refused) = imported(
            r"transforms=loop,tmp,gone,mark,strip
              transforms.loop.type=@Filter transforms.loop.predicate=seen
              predicates.seen.type=@predicates.HasHeaderKey predicates.seen.name=seen
              transforms.tmp.type=@Filter transforms.tmp.predicate=orders transforms.tmp.negate=true
              predicates.orders.type=@predicates.TopicNameMatches predicates.orders.pattern=east\.orders.*
              transforms.gone.type=@InsertHeader transforms.gone.header=trace transforms.gone.value.literal=x
              transforms.mark.type=@InsertHeader transforms.mark.header=seen transforms.mark.value.literal=east
              transforms.strip.type=@DropHeaders transforms.strip.headers=trace",
        );
        let expected = json!([
            { "topics": ["(?!(?:orders.*)$).*"], "drop_if": [{ "tombstone": false }, { "tombstone": true }] },
            {
                "topics": [".*"],
                "drop_if": [{ "header": "seen", "tombstone": false }, { "header": "seen", "tombstone": true }],
                "drop_headers": ["trace"],
                "add_headers": [{ "name": "seen", "value": "east" }],
            },
        ]);
        assert_eq!((tables, refused), (expected, Vec::new()));
    }

    #[test]
    fn what_has_no_equivalent_is_refused_by_its_key() {
        let filter = "transforms=a transforms.a.type=@Filter transforms.a.predicate=p";
        for (lines, key) in [
            ("transforms=a transforms.a.type=@MaskField$Value".to_owned(), "transforms.a.type"),
            ("transforms=a transforms.a.type=@Filter".to_owned(), "transforms.a.predicate"),
            (
                "transforms=a transforms.a.type=@DropHeaders transforms.a.predicate=p".to_owned(),
                "transforms.a.predicate",
            ),
            (format!("{filter} predicates.p.type=com.acme.Own"), "predicates.p.type"),
            (
                format!("{filter} predicates.p.type=@predicates.TopicNameMatches predicates.p.pattern=.*tmp"),
                "predicates.p.pattern",
            ),
        ] {
            assert_eq!(imported(&lines).1, [key], "{lines}");
        }
    }
}
