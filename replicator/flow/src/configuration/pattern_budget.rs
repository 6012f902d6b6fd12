//! Limits the cost of all patterns of a configuration together, before any of them is compiled.

use strait_replicator_core::selection::{MAX_TOTAL_PATTERN_COST, pattern_cost};

use super::{Flow, Problem, problem};

/// Names the key at which the sum exceeds the limit.
pub(super) fn check(flows: &[Flow]) -> Result<(), Problem> {
    let mut total = 0_u64;
    for (index, flow) in flows.iter().enumerate() {
        let lists: [(&str, Vec<&String>); 8] = [
            ("topics_exclude", flow.topics_exclude.iter().collect()),
            ("topic_configs_exclude", flow.topic_configs_exclude.iter().collect()),
            ("groups_exclude", flow.groups_exclude.iter().collect()),
            ("subjects", flow.subjects.iter().collect()),
            ("groups", flow.groups.iter().collect()),
            ("topic_initial_offsets", flow.topic_starts.keys().collect()),
            (
                "topic_settings",
                flow.topic_settings.iter().flat_map(|table| table.topics.patterns()).collect(),
            ),
            ("topics", flow.topics.iter().collect()),
        ];
        for (name, patterns) in lists {
            // A pattern that exceeds the limit alone is refused with a message of its own, and never compiled.
            let costs = patterns.iter().map(|pattern| pattern_cost(pattern));
            total += costs.filter(|cost| *cost <= MAX_TOTAL_PATTERN_COST).sum::<u64>();
            if total > MAX_TOTAL_PATTERN_COST {
                let allowed = format!(
                    "fewer or simpler patterns: those of all flows expand to more than the limit of {MAX_TOTAL_PATTERN_COST} characters"
                );
                return Err(problem(
                    &format!("flows[{index}].{name}"),
                    &format!("{} patterns", patterns.len()),
                    &allowed,
                ));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_far_above_real_use() {
        let flow = |count: usize, pattern: &str| Flow {
            topics: (0..count).map(|number| format!("team{number}{pattern}")).collect(),
            ..Flow::new("a", "b")
        };
        assert_eq!(check(&[flow(1_000, r"\.[\w.-]{1,249}"), flow(10_000, "-orders")]), Ok(()));
        assert_eq!(check(&vec![flow(3, ".*"); 1_000]), Ok(()));
        let refused = check(&[flow(1, ""), flow(600, "(a{100}){100}")]).expect_err("too costly");
        assert_eq!(refused.key, "flows[1].topics");
    }
}
