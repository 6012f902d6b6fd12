//! Finds the ACLs that apply to a name, in a time that hardly depends on the number of ACLs.

use std::collections::BTreeMap;

use super::{TopicAcl, TopicPattern};

/// Items by the names or prefixes of their patterns.
pub struct ByPattern<'a, T> {
    names: BTreeMap<&'a str, Vec<&'a T>>,
    prefixes: BTreeMap<&'a str, Vec<&'a T>>,
}

impl<'a, T> ByPattern<'a, T> {
    pub fn new(items: impl IntoIterator<Item = &'a T>, pattern_of: fn(&T) -> &TopicPattern) -> Self {
        let mut index = Self { names: BTreeMap::new(), prefixes: BTreeMap::new() };
        for item in items {
            let pattern = pattern_of(item);
            match pattern.prefix() {
                Some(prefix) => index.prefixes.entry(prefix).or_default().push(item),
                None => index.names.entry(pattern.name.as_str()).or_default().push(item),
            }
        }
        index
    }

    /// Those whose pattern matches a name.
    pub fn matching(&self, name: &str) -> impl Iterator<Item = &'a T> {
        self.names.get(name).into_iter().flatten().copied().chain(self.with_prefix_of(name))
    }

    /// Those whose pattern matches every name that this one matches.
    pub fn covering(&self, pattern: &TopicPattern) -> impl Iterator<Item = &'a T> {
        let named = self.names.get(pattern.name.as_str()).filter(|_| pattern.prefix().is_none());
        let prefixed = self.with_prefix_of(pattern.prefix().unwrap_or(&pattern.name));
        named.into_iter().flatten().copied().chain(prefixed)
    }

    fn with_prefix_of(&self, name: &str) -> impl Iterator<Item = &'a T> {
        (0..=name.len()).filter_map(move |end| self.prefixes.get(name.get(..end)?)).flatten().copied()
    }
}

impl<'a> ByPattern<'a, TopicAcl> {
    pub fn of_acls(acls: impl IntoIterator<Item = &'a TopicAcl>) -> Self {
        Self::new(acls, |acl| &acl.topics)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn it_finds_what_a_look_at_every_pattern_finds() {
        let names = ["", "*", "a", "ab", "abc", "b", "\u{e9}a"];
        let patterns = names.map(|name| [TopicPattern::literal(name), TopicPattern::prefixed(name)]).concat();
        let index = ByPattern::new(&patterns, |pattern| pattern);
        for asked in &patterns {
            let matching = BTreeSet::from_iter(patterns.iter().filter(|one| one.matches(&asked.name)));
            assert_eq!(BTreeSet::from_iter(index.matching(&asked.name)), matching, "{asked:?}");
            let covering = BTreeSet::from_iter(patterns.iter().filter(|one| one.covers(asked)));
            assert_eq!(BTreeSet::from_iter(index.covering(asked)), covering, "{asked:?}");
        }
    }
}
