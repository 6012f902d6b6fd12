//! Writes responses whose records the kernel sends from the files of a log.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use rustix::fs::sendfile;
use rustix::net::{SendAncillaryBuffer, SendFlags, sendmsg};
use strait_broker_log::FileRange;
use strait_server::{WriteHalf, within, write_all};
use tokio::io::{AsyncWrite, Interest};
use tokio::net::TcpStream;

/// Writes segments, and a range of a file in place of each empty one.
pub(super) async fn write_answer(
    writer: &mut WriteHalf,
    mut segments: Vec<Bytes>,
    files: &[FileRange],
    idle: Option<Duration>,
) -> io::Result<()> {
    for range in files {
        let gap = segments.iter().position(Bytes::is_empty).ok_or(io::ErrorKind::InvalidData)?;
        let rest = segments.split_off(gap + 1);
        segments.pop();
        write_all(&mut BeforeFile(plain(writer)?), segments, idle).await?;
        let mut sent = 0;
        while sent < range.length {
            sent += within(idle, send_file(plain(writer)?, range, sent)).await?;
        }
        segments = rest;
    }
    write_all(writer, segments, idle).await
}

/// The kernel cannot send files over TLS.
fn plain(writer: &mut WriteHalf) -> io::Result<&TcpStream> {
    match &*writer {
        WriteHalf::Plain(half) => Ok(half.as_ref()),
        WriteHalf::Tls(_) => Err(io::ErrorKind::Unsupported.into()),
    }
}

/// Has the kernel send a part of a file, of which `sent` bytes were sent. Returns how many more were.
async fn send_file(stream: &TcpStream, range: &FileRange, sent: usize) -> io::Result<usize> {
    let file = range.descriptor().ok_or(io::ErrorKind::Unsupported)?;
    loop {
        stream.writable().await?;
        let mut position = range.position + sent as u64;
        let send = || Ok(sendfile(stream, file, Some(&mut position), range.length - sent)?);
        match stream.try_io(Interest::WRITABLE, send) {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            sent => return sent,
        }
    }
}

/// Bytes that the kernel keeps until those of a file come after them, so that both travel together.
struct BeforeFile<'a>(&'a TcpStream);

impl AsyncWrite for BeforeFile<'_> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let flags = SendFlags::MORE | SendFlags::NOSIGNAL;
        let send = || Ok(sendmsg(self.0, slices, &mut SendAncillaryBuffer::default(), flags)?);
        loop {
            ready!(self.0.poll_write_ready(context))?;
            match self.0.try_io(Interest::WRITABLE, send) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return Poll::Ready(sent),
            }
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
