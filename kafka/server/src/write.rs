//! Writes frames as segments in vectored writes, so that record data is not copied.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::time::Duration;

use bytes::{Buf, Bytes};
use tokio::io::{AsyncWrite, AsyncWriteExt};

/// The most slices of one write.
const SLICES: usize = 64;

/// Fails when the peer takes nothing for as long as `idle`.
pub async fn write_all(
    writer: &mut (impl AsyncWrite + Unpin),
    segments: Vec<Bytes>,
    idle: Option<Duration>,
) -> io::Result<()> {
    let mut segments = VecDeque::from(segments);
    while !segments.is_empty() {
        within(idle, write_some(writer, &mut segments)).await?;
    }
    within(idle, writer.flush()).await
}

/// Makes one write, and removes what the peer has taken from `segments`. Dropping the future loses nothing.
pub async fn write_some(
    writer: &mut (impl AsyncWrite + Unpin),
    segments: &mut VecDeque<Bytes>,
) -> io::Result<()> {
    let slices: Vec<IoSlice<'_>> = segments.iter().take(SLICES).map(|bytes| IoSlice::new(bytes)).collect();
    let mut written = writer.write_vectored(&slices).await?;
    if written == 0 {
        return Err(io::ErrorKind::WriteZero.into());
    }
    while let Some(first) = segments.front_mut() {
        if written < first.len() {
            first.advance(written);
            break;
        }
        written -= first.len();
        segments.pop_front();
    }
    Ok(())
}

/// Fails `work` if it takes longer than `idle`.
pub async fn within<T>(idle: Option<Duration>, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match idle {
        Some(idle) => tokio::time::timeout(idle, work).await.unwrap_or(Err(io::ErrorKind::TimedOut.into())),
        None => work.await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn all_segments_are_written_in_order() {
        let segments: Vec<Bytes> = (0..200_u8).map(|byte| vec![byte; usize::from(byte)].into()).collect();
        let expected = segments.concat();
        let mut written = Vec::new();
        write_all(&mut written, segments, None).await.expect("written");
        assert_eq!(written, expected);
    }

    #[tokio::test]
    async fn who_does_not_read_is_not_waited_for() {
        let (mut writer, _reader) = tokio::io::duplex(64);
        let written =
            write_all(&mut writer, vec![vec![1; 100].into()], Some(Duration::from_millis(10))).await;
        assert_eq!(written.expect_err("not taken").kind(), io::ErrorKind::TimedOut);
    }
}
