//! Whether a group's offsets at the target are ahead of the state that its application keeps in a changelog.

use std::collections::{BTreeMap, BTreeSet};

use strait_replicator_core::group::GroupState;

use super::Findings;
use crate::readiness::facts::Facts;
use crate::readiness::text::seconds;
use crate::streams::application_of;

pub(super) fn check(facts: &Facts, findings: &mut Findings) {
    let (known, flow) = (&facts.groups, &facts.flow);
    let states = BTreeMap::from_iter(known.groups.iter().map(|group| (group.id.as_str(), group.state)));
    let (mut lags, mut unmeasured) = (BTreeMap::<&String, f64>::new(), BTreeSet::new());
    for partition in facts.copy.partitions.iter().filter(|one| known.changelogs.contains_key(&one.topic)) {
        let most = lags.entry(&partition.topic).or_default();
        match partition.lag_seconds {
            Some(lag) => *most = lag.max(*most),
            None => _ = unmeasured.insert(&partition.topic),
        }
    }
    // Offsets trail the source by up to one interval themselves.
    let offsets_lag = known.interval_ms.max(facts.now_ms - known.synced_at_ms) as f64 / 1_000.0;
    for (topic, is_selected) in &known.changelogs {
        let owner =
            application_of(topic, |id| states.contains_key(id)).and_then(|id| states.get_key_value(id));
        let Some((group, _)) = owner.filter(|(_, state)| {
            !matches!(state, GroupState::NotCopied | GroupState::NoOffset | GroupState::NotSynced)
        }) else {
            continue;
        };
        match lags.get(topic) {
            _ if !is_selected => findings.warning(
                format!("the offsets of group {group} are synced, but its changelog {topic} is not copied"),
                format!("add the topic to {flow}, or the application resumes at the target without its state"),
            ),
            Some(lag) if *lag > offsets_lag => findings.warning(
                format!("the offsets of group {group} may be ahead of its state, because the copy of {topic} is {} behind", seconds(*lag)),
                "wait until the changelog has caught up; after a failover now, the state would lack updates that the group does not repeat",
            ),
            Some(_) if !unmeasured.contains(topic) => {}
            _ => findings.warning(
                format!("this instance does not know whether the changelog {topic} has kept up with the offsets of group {group}"),
                format!("`strait status {flow} partitions` shows the lag, on the instance that copies the topic"),
            ),
        }
    }
}
