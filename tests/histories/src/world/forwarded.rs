//! The batches that gateways forward. Clients cannot tell which cluster has answered them, but the lines can.

use std::cell::RefCell;
use std::rc::Rc;

use anyhow::Result;
use bytes::Bytes;
use strait_wire::codec::{Decoder, Message, decode_request_header, response_body};
use strait_wire::error_code::ErrorCode;
use strait_wire::message::produce::ProduceRequest;
use tokio::time::Instant;

use super::refusal::Patch;
use crate::history::Site;

/// What a cluster has said about a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The cluster may have appended it.
    None,
    Appended {
        offset: i64,
    },
    Refused,
}

#[derive(Clone)]
pub(crate) struct Forwarded {
    pub(crate) gateway: usize,
    pub(crate) site: Site,
    /// When it reached the cluster.
    pub(crate) at: Instant,
    pub(crate) records: Bytes,
    pub(crate) reply: Reply,
}

/// Has each batch once for its request, and again for the response.
#[derive(Clone, Default)]
pub(super) struct ForwardedBatches(Rc<RefCell<Vec<Forwarded>>>);

impl ForwardedBatches {
    /// Notes the batches of a Produce request. The returned patch only reads the response.
    pub(super) fn note(&self, gateway: usize, site: Site, version: i16, frame: &Bytes) -> Result<Patch> {
        let mut input = Decoder::new(frame.slice(4..));
        decode_request_header(&mut input, |_, version| version >= ProduceRequest::FLEXIBLE_FROM)?;
        let (mut batches, at) = (Vec::new(), Instant::now());
        for topic in ProduceRequest::decode(version, &mut input)?.topic_data {
            for partition in topic.partition_data {
                let records = partition.records.unwrap_or_default().into_bytes();
                let batch = Forwarded { gateway, site, at, records, reply: Reply::None };
                self.0.borrow_mut().push(batch.clone());
                batches.push((topic.name.clone(), topic.topic_id, partition.index, batch));
            }
        }
        let noted = Rc::clone(&self.0);
        Ok(Box::new(move |frame: Bytes| {
            let (_, response) = response_body::<ProduceRequest>(frame.slice(4..), version)?;
            for (name, id, index, batch) in batches {
                let topics = response.responses.iter().filter(|one| one.name == name && one.topic_id == id);
                let result = topics.flat_map(|one| &one.partition_responses).find(|one| one.index == index);
                let reply = match result.filter(|one| ErrorCode(one.error_code) == ErrorCode::NONE) {
                    Some(result) => Reply::Appended { offset: result.base_offset },
                    None => Reply::Refused,
                };
                noted.borrow_mut().push(Forwarded { reply, ..batch });
            }
            Ok(frame)
        }))
    }

    pub(super) fn take(&self) -> Vec<Forwarded> {
        self.0.take()
    }
}
