//! Frames that wait to be written together, so that pipelined requests and responses take few system calls.

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use strait_server::{MemoryShare, write_some};
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

use super::IDLE_LIMIT;

/// A peer that takes nothing for this long loses its connection, if it holds up others.
const STALL: Duration = Duration::from_secs(2);

pub(super) struct Outbox<W> {
    writer: W,
    segments: VecDeque<Bytes>,
    /// What the frames take of the shared memory.
    shares: Vec<MemoryShare>,
}

impl<W: AsyncWrite + Unpin> Outbox<W> {
    pub(super) fn new(writer: W) -> Self {
        Self { writer, segments: VecDeque::new(), shares: Vec::new() }
    }

    pub(super) fn writer(&mut self) -> &mut W {
        &mut self.writer
    }

    pub(super) fn push(&mut self, segments: Vec<Bytes>, share: Option<MemoryShare>) {
        self.segments.extend(segments);
        self.shares.extend(share);
    }

    /// Writes all frames. `is_in_the_way` says whether others are waiting for this connection.
    pub(super) async fn flush(&mut self, is_in_the_way: impl Fn() -> bool) -> io::Result<()> {
        let (mut stalled, mut is_flushed) = (Duration::ZERO, self.segments.is_empty());
        while !is_flushed {
            let written = timeout(STALL, async {
                match self.segments.is_empty() {
                    true => self.writer.flush().await.map(|()| true),
                    false => write_some(&mut self.writer, &mut self.segments).await.map(|()| false),
                }
            });
            match written.await {
                Ok(written) => (stalled, is_flushed) = (Duration::ZERO, written?),
                Err(_) if is_in_the_way() => {
                    return Err(io::Error::new(
                        io::ErrorKind::OutOfMemory,
                        "the peer does not read, and others are waiting",
                    ));
                }
                Err(_) if stalled >= IDLE_LIMIT => {
                    return Err(io::Error::new(io::ErrorKind::TimedOut, "the peer does not read"));
                }
                Err(_) => stalled += STALL,
            }
        }
        self.shares.clear();
        Ok(())
    }
}
