//! How a flow brings the records of one origin to a remote topic.

use strait_wire::ids::Uuid;

use super::StateRecordError;
use super::codec::{Reader, Writer};

/// The value of a [`Key::Feed`](super::Key::Feed).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredFeed {
    /// The topic at the flow's source.
    pub topic: String,
    /// The record says nothing about another topic of the same name.
    pub remote_topic_id: Uuid,
    /// The flows that the records pass, from the origin on, as far as they are known.
    pub path: Vec<String>,
    /// If the first of these flows has removed a prefix or a suffix, as a way back does: the topic to which the records were produced.
    pub returned_from: Option<String>,
}

impl StoredFeed {
    pub(super) fn write(&self, out: &mut Writer) {
        out.string(&self.topic);
        out.uuid(self.remote_topic_id);
        out.i32(i32::try_from(self.path.len()).unwrap_or(i32::MAX));
        self.path.iter().for_each(|flow| out.string(flow));
        self.returned_from.iter().for_each(|topic| out.string(topic));
    }

    pub(super) fn read(input: &mut Reader<'_>) -> Result<Self, StateRecordError> {
        let mut feed = Self { topic: input.string()?, remote_topic_id: input.uuid()?, ..Self::default() };
        for _ in 0..input.i32()? {
            feed.path.push(input.string()?);
        }
        feed.returned_from = input.has_more().then(|| input.string()).transpose()?;
        Ok(feed)
    }
}
