//! The task of a connection: it writes requests in call order and hands each response to its request.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::sync::{Arc, Mutex, Weak};

use bytes::{Buf, Bytes};
use tokio::io::{AsyncWrite, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::sync::{mpsc, oneshot};
use tokio::time::sleep_until;

use super::frames::Frames;
use super::shared::{Outgoing, Queued, Shared};
use super::transfer::LastTransfer;
use crate::sync::lock;
use crate::transport::BoxedStream;

/// Requests without a response yet, oldest first, by correlation id.
type Waiters = Mutex<VecDeque<(i32, oneshot::Sender<Bytes>)>>;

/// Segments in one vectored write, which is Linux's `IOV_MAX`. A produce request has three for each partition.
const SLICES: usize = 1_024;

/// Starts the task; it ends when the connection is closed, dropped or broken.
pub(super) fn spawn(
    stream: BoxedStream,
    mut queue: mpsc::Receiver<Queued>,
    shared: &Arc<Shared>,
    max_frame_bytes: usize,
) {
    let (reader, writer) = tokio::io::split(stream);
    let last_transfer = shared.last_transfer.clone();
    let (ended, shared) = (shared.ended.clone(), Arc::downgrade(shared));
    tokio::spawn(async move {
        let waiters = Waiters::default();
        let mut frames = Frames::new(reader, max_frame_bytes, last_transfer.clone());
        let outcome = tokio::select! {
            written = write_all(writer, &mut queue, &waiters, &shared, &last_transfer) => written,
            read = read_all(&mut frames, &waiters, &shared) => read,
            () = ended.notified() => Ok(()),
        };
        if let Some(shared) = shared.upgrade() {
            shared.close_after(outcome);
        }
        // The waiters and the queue are dropped here, which wakes pending requests: the connection is marked closed
        // by then.
    });
}

async fn write_all(
    mut writer: WriteHalf<BoxedStream>,
    queue: &mut mpsc::Receiver<Queued>,
    waiters: &Waiters,
    shared: &Weak<Shared>,
    last_transfer: &LastTransfer,
) -> io::Result<()> {
    while let Some(queued) = queue.recv().await {
        match queued {
            Queued::Request(outgoing) => {
                let until = shared.upgrade().and_then(|shared| shared.throttled_until());
                if let Some(until) = until {
                    sleep_until(until).await;
                }
                write_one(&mut writer, outgoing, waiters, last_transfer).await?;
            }
            Queued::Exclusive(mut requests) => {
                while let Some(outgoing) = requests.recv().await {
                    write_one(&mut writer, outgoing, waiters, last_transfer).await?;
                    writer.flush().await?;
                }
            }
        }
        if queue.is_empty() {
            writer.flush().await?;
        }
    }
    Ok(())
}

async fn write_one(
    writer: &mut (impl AsyncWrite + Unpin),
    outgoing: Outgoing,
    waiters: &Waiters,
    last_transfer: &LastTransfer,
) -> io::Result<()> {
    if let Some(response) = outgoing.response {
        lock(waiters).push_back((outgoing.correlation_id, response));
    }
    let mut segments = VecDeque::from(outgoing.frame);
    while !segments.is_empty() {
        let slices: Vec<IoSlice<'_>> =
            segments.iter().take(SLICES).map(|bytes| IoSlice::new(bytes)).collect();
        let mut written = writer.write_vectored(&slices).await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        while let Some(first) = segments.front_mut() {
            if written < first.len() {
                first.advance(written);
                // Only here: a socket takes small requests whole even when the broker is gone.
                last_transfer.set_now();
                break;
            }
            written -= first.len();
            segments.pop_front();
        }
    }
    Ok(())
}

async fn read_all(
    frames: &mut Frames<ReadHalf<BoxedStream>>,
    waiters: &Waiters,
    shared: &Weak<Shared>,
) -> io::Result<()> {
    loop {
        let Some(frame) = frames.next().await? else {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "closed by the broker"));
        };
        let correlation = frame.first_chunk::<4>().map(|bytes| i32::from_be_bytes(*bytes));
        let waiter = lock(waiters).pop_front();
        let Some((expected, response)) = waiter else {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the broker sent a response although no request was in flight",
            ));
        };
        if correlation != Some(expected) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "the broker sent a response with an unexpected correlation id",
            ));
        }
        if let Some(shared) = shared.upgrade() {
            shared.on_completed();
        }
        // Fails when the caller has dropped the request.
        let _ = response.send(frame);
    }
}
