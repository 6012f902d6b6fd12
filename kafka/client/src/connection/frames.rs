//! Frames of a byte stream. A buffer grows with the received bytes, never with the announced length.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::{AsyncRead, AsyncReadExt};

use super::transfer::LastTransfer;

/// A frame's buffer grows by this much ahead of the received bytes: a response with 10 MiB of records, as followers
/// ask for, fits without being copied.
const GROWTH: usize = 11 << 20;
/// Size of the buffer for short frames.
const READ_BUFFER: usize = 16 << 10;
/// How a TLS server's response to plain text begins: an alert, version 3.
const TLS_ALERT: [u8; 2] = [21, 3];

pub(super) struct Frames<R> {
    reader: R,
    /// Bytes that were read ahead.
    buffer: BytesMut,
    max_frame_bytes: usize,
    last_transfer: LastTransfer,
}

impl<R: AsyncRead + Unpin> Frames<R> {
    pub(super) fn new(reader: R, max_frame_bytes: usize, last_transfer: LastTransfer) -> Self {
        Self { reader, buffer: BytesMut::new(), max_frame_bytes, last_transfer }
    }

    /// The next frame without its length; `None` at the end of the stream between two frames.
    pub(super) async fn next(&mut self) -> io::Result<Option<Bytes>> {
        while self.buffer.len() < 4 {
            self.buffer.reserve(READ_BUFFER);
            if self.reader.read_buf(&mut self.buffer).await? == 0 {
                return if self.buffer.is_empty() {
                    Ok(None)
                } else {
                    Err(io::ErrorKind::UnexpectedEof.into())
                };
            }
        }
        self.last_transfer.set_now();
        let speaks_tls = self.buffer.starts_with(&TLS_ALERT);
        let announced = self.buffer.get_i32();
        let length =
            usize::try_from(announced).ok().filter(|length| (4..=self.max_frame_bytes).contains(length));
        let Some(length) = length else {
            let reason = match speaks_tls {
                true => "the broker's listener uses TLS, but the client is not configured for TLS".to_owned(),
                false => format!(
                    "invalid response size of {announced} bytes (the maximum is {})",
                    self.max_frame_bytes
                ),
            };
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        };
        if length <= self.buffer.len() {
            return Ok(Some(self.buffer.split_to(length).freeze()));
        }
        self.long_frame(length).await.map(Some)
    }

    /// Reads a frame that is longer than the bytes read ahead into its own buffer.
    async fn long_frame(&mut self, length: usize) -> io::Result<Bytes> {
        let mut frame = Vec::with_capacity(length.min(GROWTH));
        frame.extend_from_slice(&self.buffer);
        self.buffer.clear();
        while frame.len() < length {
            let missing = length - frame.len();
            if frame.capacity() == frame.len() {
                // Exact: records may be kept for long, so the buffer must not be larger than the frame.
                frame.reserve_exact(missing.min(GROWTH.max(frame.len())));
            }
            let mut limited = (&mut self.reader).take(missing as u64);
            if limited.read_buf(&mut frame).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            self.last_transfer.set_now();
        }
        Ok(frame.into())
    }
}
