//! Recognizes applications of Kafka Streams by their names. Such an application uses its id as its group id, and names each changelog
//! `<application.id>-<store>-changelog`.

/// The group whose application keeps its state in this topic, if it is a changelog.
pub fn application_of(topic: &str, is_group: impl Fn(&str) -> bool) -> Option<&str> {
    let name = topic.strip_suffix("-changelog")?;
    // The longest id wins, because `shop-eu-totals-changelog` also begins with `shop-`.
    name.rmatch_indices('-').map(|(end, _)| &name[..end]).find(|id| is_group(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changelog_belongs_to_the_longest_group_id_before_its_store() {
        for (topic, expected) in [
            ("shop-totals-changelog", Some("shop")),
            ("shop-eu-totals-changelog", Some("shop-eu")),
            ("shop-eu-changelog", Some("shop")),
            ("shop-changelog", None),
            ("shop-totals-repartition", None),
            ("billing-totals-changelog", None),
        ] {
            assert_eq!(application_of(topic, |id| ["shop", "shop-eu"].contains(&id)), expected, "{topic}");
        }
    }
}
