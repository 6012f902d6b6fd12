//! Producers that have kept a topic's old name after a move. The broker creates that topic for them, and no flow copies it.

use std::collections::{BTreeMap, BTreeSet};

use strait_client::{Cluster, IsolationLevel, ListOffsetsAt};
use strait_replicator_core::selection::FlowSelection;
use strait_replicator_flow::configuration::Flow;

use super::clusters::Clusters;
use crate::failover::FailoverContext;

/// The topics at the source of a running way back that have the name of an original, and whose records all date from after the move. An
/// older topic of that name belongs to other applications. `copied` has the flow's topics, each with its original.
pub(super) async fn look(
    context: &FailoverContext,
    clusters: &Clusters,
    flow: &Flow,
    selection: &FlowSelection,
    copied: &BTreeMap<String, String>,
) -> Result<Vec<String>, String> {
    let running =
        context.flows.get(&flow.id()).filter(|_| !flow.paused && context.control.is_derived(&flow.id()));
    let Some((running, record)) = running.zip(context.control.placement(flow).ok().flatten()) else {
        return Ok(Vec::new());
    };
    let metadata = running.source.metadata().await;
    let topics = copied
        .values()
        .filter_map(|name| metadata.topics.get(name))
        .filter(|topic| !selection.selects(&topic.name).is_selected());
    let places = Vec::from_iter(
        topics.flat_map(|topic| topic.partitions.keys().map(|index| (topic.name.clone(), *index))),
    );
    if places.is_empty() {
        return Ok(Vec::new());
    }
    let at = ListOffsetsAt::Timestamp(record.since_ms());
    let ask = |cluster: Cluster| async move {
        cluster
            .list_offsets(&places, at, IsolationLevel::ReadUncommitted)
            .await
            .map_err(|error| error.to_string())
    };
    let (mut new, mut older) = (BTreeSet::new(), BTreeSet::new());
    for ((topic, _), first) in clusters.ask(&flow.source, ask).await? {
        match first.map_err(|error| format!("{topic}: {error}"))?.offset {
            ..0 => continue,
            0 => new.insert(topic),
            1.. => older.insert(topic),
        };
    }
    let mut stranded = &new - &older;
    if !stranded.is_empty() {
        stranded = &stranded - &copies_from_third_clusters(context, flow);
    }
    Ok(stranded.into_iter().collect())
}

/// The remote topics that other flows fill at the source of a way back. One that was empty at the move has only newer records too.
fn copies_from_third_clusters(context: &FailoverContext, way_back: &Flow) -> BTreeSet<String> {
    let applied = context.control.applied_flows();
    let others = applied
        .flows
        .iter()
        .filter(|other| other.target == way_back.source && other.source != way_back.target);
    let partitions =
        others.filter_map(|other| context.status.flow(&other.id())).flat_map(|status| status.partitions);
    partitions.map(|partition| partition.remote_topic).collect()
}
