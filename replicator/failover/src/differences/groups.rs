//! The offsets of groups, as the flow's sync has compared them by the offset map, and those that only the standby has.

use strait_replicator_core::group::GroupState;

use super::{Difference, Kind, LATE_MS, LATE_ROUNDS, State, because};
use crate::readiness::facts::{Facts, GroupFacts};

pub(super) fn compare(facts: &Facts, found: &mut Vec<Difference>) {
    let (known, flow) = (&facts.groups, &facts.flow);
    if !known.is_synced {
        let text = "offsets of groups are not copied, because sync_group_offsets is off".to_owned();
        return found.push(Difference::new(Kind::Group, &["*"], State::LeftOut, text));
    }
    only_at_standby(facts, found);
    if facts.is_synced_elsewhere {
        return found.push(Difference::synced_elsewhere(Kind::Group, "the groups"));
    }
    found.extend(outdated(facts));
    found.extend(known.groups.iter().filter_map(|group| of_group(group, flow, &facts.target.alias)));
}

/// The sync deletes no offset, because such a group may work at the standby.
fn only_at_standby(facts: &Facts, found: &mut Vec<Difference>) {
    let (active, standby) = (&facts.source.alias, &facts.target.alias);
    match &facts.unsynced.groups {
        Ok([at_active, at_standby]) => found.extend(at_standby.difference(at_active).map(|(id, topic)| {
            let text = format!("group {id} has offsets in {topic} at {standby}, but not at {active}");
            Difference::new(Kind::Group, &[id, topic], State::LeftOut, text)
                .with_values(None::<&str>, Some("offsets"))
        })),
        Err(reason) => {
            let what = format!("whether {standby} has groups that {active} lacks is");
            found.push(Difference::unreadable(Kind::Group, &["standby"], &what, reason));
        }
    }
}

/// Says why the last sync does not show the present.
fn outdated(facts: &Facts) -> Option<Difference> {
    let (known, flow) = (&facts.groups, &facts.flow);
    let unread = |text| Difference::unread(Kind::Group, &[], text);
    if known.error.is_none() && facts.now_ms - known.synced_at_ms <= LATE_ROUNDS * known.interval_ms + LATE_MS
    {
        let text = "offsets of groups were not synced yet for partitions whose copy has just begun";
        return known.awaits_sync.then(|| unread(text.to_owned()).with_fix("wait for the next sync"));
    }
    let reason = known.error.as_ref().map_or_else(String::new, |error| format!(": {error}"));
    let late = unread(format!("offsets of groups {}{reason}", known.age(facts.now_ms)));
    // Without a source there is nothing newer, and without a target another check fails.
    Some(match facts.source.answers() && facts.target.answers() && known.synced_at_ms > 0 {
        true => late.in_state(State::Blocking).with_fix(format!(
            "`strait status {flow} groups` shows the error; after a failover, groups would reread everything that they consumed since \
             the last sync"
        )),
        false => late.with_fix(
            "make sure that the groups can process records twice, because they will reread everything that they consumed since the \
             last sync",
        ),
    })
}

fn of_group(
    GroupFacts { id, state, reason, lacks_offsets, .. }: &GroupFacts,
    flow: &str,
    standby: &str,
) -> Option<Difference> {
    let because = because(reason);
    let (judged, text, fix) = match state {
        GroupState::Synced | GroupState::NotCopied | GroupState::NoOffset => return None,
        GroupState::NotYetCopied => {
            (State::Lag, format!("group {id} is ahead of the copy{because}"), String::new())
        }
        GroupState::ActiveAtTarget => (
            State::Blocking,
            format!("group {id} has members at {standby}{because}"),
            format!(
                "stop the group's consumers at {standby}: Strait cannot sync its offsets while they run, and a group must not consume on \
             both clusters"
            ),
        ),
        GroupState::NoMapping if !lacks_offsets => (
            State::Warning,
            format!("group {id} keeps the offsets that it has at {standby}{because}"),
            "make sure that the group can process records twice".to_owned(),
        ),
        GroupState::NoMapping => (
            State::Blocking,
            format!("group {id} has no offset at {standby}{because}"),
            format!(
                "commit an offset at {standby} with `strait tools group reset`, or add the group to groups_exclude of {flow}"
            ),
        ),
        GroupState::Failed => {
            let text = format!("offsets of group {id} can't be synced{because}");
            let fix = format!("`strait status {flow} groups --group {id}` shows each of the group's offsets");
            return Some(Difference::new(Kind::Group, &[id], State::Blocking, text).with_fix(fix));
        }
        GroupState::AheadAtTarget => (
            State::Warning,
            format!("group {id} is ahead at {standby}, so it would skip records there"),
            format!(
                "this ends when the group catches up. Unless it has really consumed at {standby}, reset its offsets there with \
                 `strait tools group reset`, to those that `strait status {flow} groups --group {id}` shows"
            ),
        ),
        GroupState::OtherProtocol => (
            State::Blocking,
            format!("group {id} is not a consumer group at {standby}{because}"),
            "rename one of the two groups, or add the group to groups_exclude".to_owned(),
        ),
        GroupState::NotSynced => (
            State::Blocking,
            format!("offsets of group {id} are not committed at {standby}{because}"),
            format!(
                "for a sink connector, remove `connect-.*` from groups_exclude of {flow}; for a share group, set its offsets \
                 at {standby} with kafka-share-groups.sh; add the group to groups_exclude if it does not move"
            ),
        ),
    };
    // Offsets change with every commit, so an acceptance is bound to the state of the group.
    let is_absent = *state == GroupState::NoMapping && *lacks_offsets;
    let at_standby = (!is_absent).then(|| state.as_str());
    Some(
        Difference::new(Kind::Group, &[id], judged, text)
            .with_fix(fix)
            .with_values(Some("offsets"), at_standby),
    )
}
