//! Metadata and assignments that workers exchange through the group coordinator, as bytes: versioned, decoded within the bytes present.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::{MOST_SHARES, Shard};
use crate::state_record::StateRecordError;
use crate::state_record::codec::{Reader, Writer};

/// Shards, each with its [load](super::LoadWatch) in bytes per second if that has been measured.
pub type Loads = BTreeMap<Shard, Option<u64>>;

/// The name under which workers offer this format to the group coordinator.
pub const PROTOCOL: &str = "balanced";
const VERSION: i16 = 1;

/// A worker as it describes itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub instance: String,
    /// Where it answers REST, `host:port`.
    pub address: String,
    /// Empty if it has none.
    pub site: String,
    /// Its site is that of the group's target.
    pub is_at_target: bool,
    /// It is to get no shards.
    pub is_draining: bool,
    /// The group's generation that gave it what it has; -1 when it has nothing.
    pub generation: i32,
    /// Its flows, and into how many shards each is split.
    pub flows: BTreeMap<String, u16>,
    /// Those of its flows for which the group chooses the number of shards.
    pub growing: BTreeSet<String>,
    /// The shards that it runs.
    pub owned: Loads,
}

impl Member {
    /// Its bytes in a JoinGroup request.
    pub fn encode(&self) -> Bytes {
        let mut out = Writer::new(VERSION);
        out.string(&self.instance);
        out.string(&self.address);
        out.u8(u8::from(self.is_draining));
        out.i32(self.generation);
        out.i32(i32::try_from(self.flows.len()).unwrap_or(i32::MAX));
        for (flow, count) in &self.flows {
            out.string(flow);
            out.i32(i32::from(*count));
            out.u8(u8::from(self.growing.contains(flow)));
        }
        write_loads(&mut out, &self.owned);
        out.string(&self.site);
        out.u8(u8::from(self.is_at_target));
        out.finish()
    }

    /// Reads them; every byte must belong to it.
    pub fn decode(bytes: impl AsRef<[u8]>) -> Result<Self, StateRecordError> {
        let mut input = Reader::new(bytes.as_ref())?;
        input.only(VERSION)?;
        let mut member = Self {
            instance: input.string()?,
            address: input.string()?,
            is_draining: input.u8()? != 0,
            generation: input.i32()?,
            ..Self::default()
        };
        for _ in 0..input.i32()? {
            let (flow, count) = (input.string()?, input.i32()?);
            if input.u8()? != 0 {
                member.growing.insert(flow.clone());
            }
            member.flows.insert(flow, u16::try_from(count).unwrap_or(MOST_SHARES).min(MOST_SHARES));
        }
        member.owned = read_loads(&mut input)?;
        (member.site, member.is_at_target) = (input.string()?, input.u8()? != 0);
        input.finish()?;
        Ok(member)
    }
}

/// The shards of one member as the bytes of its assignment.
pub fn encode_assignment(shards: &Loads) -> Bytes {
    let mut out = Writer::new(VERSION);
    write_loads(&mut out, shards);
    out.finish()
}

/// The shards of an assignment; none where the leader sent nothing.
pub fn decode_assignment(bytes: impl AsRef<[u8]>) -> Result<Loads, StateRecordError> {
    if bytes.as_ref().is_empty() {
        return Ok(Loads::new());
    }
    let mut input = Reader::new(bytes.as_ref())?;
    input.only(VERSION)?;
    let shards = read_loads(&mut input)?;
    input.finish()?;
    Ok(shards)
}

fn write_loads(out: &mut Writer, shards: &Loads) {
    out.i32(i32::try_from(shards.len()).unwrap_or(i32::MAX));
    for (shard, load) in shards {
        out.string(&shard.to_string());
        out.i64(load.map_or(-1, |load| i64::try_from(load).unwrap_or(i64::MAX)));
    }
}

/// What names no shard is left out.
fn read_loads(input: &mut Reader<'_>) -> Result<Loads, StateRecordError> {
    let mut shards = Loads::new();
    for _ in 0..input.i32()? {
        let name = input.str()?;
        let load = u64::try_from(input.i64()?).ok();
        shards.extend(name.parse::<Shard>().ok().map(|shard| (shard, load)));
    }
    Ok(shards)
}
