//! Topics that a flow copies, and those that it does not although somebody may expect it.

use serde_json::Value;

use crate::command::daemon::answers::flows::{TopicList, TopicNotCopied};
use crate::output;

/// Topics that are named below a flow's partitions; `strait status topics` has all.
const NAMED_TOPICS: usize = 20;

/// One list of both kinds.
pub(super) fn merged(mut answer: Value) -> Value {
    let not_copied = answer.as_object_mut().and_then(|answer| answer.remove("not_copied"));
    if let (Some(Value::Array(not_copied)), Some(topics)) = (not_copied, answer["topics"].as_array_mut()) {
        topics.extend(not_copied);
    }
    answer
}

/// Whether all partitions of the copied topics are running. The list of topics is much shorter than that of the partitions.
pub(super) fn are_all_running(list: &TopicList) -> bool {
    list.topics.iter().all(|topic| topic.running == topic.partition_count)
}

/// Names topics that are not copied, but for those that the flow's own patterns leave out.
pub(super) fn tell_not_copied(flow: &str, list: &TopicList) {
    let told = Vec::from_iter(list.not_copied.iter().filter(|topic| topic.state != "excluded"));
    for TopicNotCopied { topic, state, reason } in told.iter().take(NAMED_TOPICS) {
        output::tell(&format!("{topic} is not copied ({state}): {reason}"));
    }
    if told.len() > NAMED_TOPICS {
        let more = told.len() - NAMED_TOPICS;
        output::tell(&format!("{more} more are not copied: strait status {flow} topics"));
    }
}
