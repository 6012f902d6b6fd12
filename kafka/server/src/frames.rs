//! Frames out of a stream of bytes. Unless its peer is trusted, a buffer grows with the bytes that came, not with the length announced.

use std::io;
use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use strait_wire::api_key::ApiKey;
use tokio::io::{AsyncRead, AsyncReadExt};

use crate::memory::{FrameMemory, MemoryShare};
use crate::stream::ReadHalf;

/// A long frame's buffer grows by at most this much, or by what it holds, ahead of the bytes that came.
const GROWTH: usize = 1 << 20;
/// Small reads are gathered into a buffer of this size; what is not longer needs no memory that others may hold.
const READ_BUFFER: usize = 16 << 10;
/// Room for a first request.
const FIRST_READ: usize = 256;
/// Requests that came while another was answered are read up to this size.
const READ_AHEAD: usize = 64 << 10;
/// Bytes of the length before a frame.
const LENGTH: usize = 4;
/// Of the key, which comes first in it.
const KEY: usize = 2;
/// Shortest request: key, version, correlation id, no client id.
const SHORTEST: usize = 10;

/// Reads the frames of one stream.
pub struct Frames<R> {
    reader: R,
    /// Bytes that were read and belong to no frame yet.
    buffer: BytesMut,
    /// Room for the next read: little for the first, since a new stream seems readable before anything came.
    read_bytes: usize,
    allowed: RangeInclusive<usize>,
    max_request_bytes: usize,
    /// Long frames are counted in it.
    memory: Arc<FrameMemory>,
    /// The most that a long frame's buffer gets at first.
    growth: usize,
}

/// A frame without its length, and its part of the memory for requests.
#[derive(Debug)]
pub struct Frame {
    pub bytes: Bytes,
    pub memory: Option<MemoryShare>,
}

/// A stream that may know when there is something to read, so that an idle one needs no buffer, and how much.
pub trait Readable {
    fn readable(&self) -> impl Future<Output = io::Result<()>> + Send;

    /// Bytes that came and were not read, as far as is known.
    fn waiting(&self) -> usize {
        0
    }
}

impl Readable for ReadHalf {
    async fn readable(&self) -> io::Result<()> {
        match self {
            Self::Plain(half) => half.readable().await,
            // What TLS records hold is known only once they are read.
            Self::Tls(_) => Ok(()),
        }
    }

    fn waiting(&self) -> usize {
        match self {
            Self::Plain(half) => {
                let waiting = rustix::io::ioctl_fionread(half.as_ref());
                waiting.ok().and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(0)
            }
            Self::Tls(_) => 0,
        }
    }
}

impl<S: Send> Readable for tokio::io::ReadHalf<S> {
    fn readable(&self) -> impl Future<Output = io::Result<()>> + Send {
        std::future::ready(Ok(()))
    }
}

impl<R: AsyncRead + Readable + Unpin> Frames<R> {
    pub fn new(reader: R, max_request_bytes: usize, memory: Arc<FrameMemory>) -> Self {
        let allowed = SHORTEST..=max_request_bytes;
        Self {
            reader,
            buffer: BytesMut::new(),
            read_bytes: FIRST_READ,
            allowed,
            max_request_bytes,
            memory,
            growth: GROWTH,
        }
    }

    /// Reads the responses of a broker. Their lengths are trusted, so a buffer never has to grow.
    pub fn of_responses(reader: R, max_response_bytes: usize, memory: Arc<FrameMemory>) -> Self {
        Self {
            allowed: 0..=max_response_bytes,
            growth: usize::MAX,
            ..Self::new(reader, max_response_bytes, memory)
        }
    }

    /// Counts long frames in this memory from now on. Each takes all that it needs at once, as in Kafka, because frames that grow side
    /// by side could use it up before any of them is complete.
    pub fn count_in(&mut self, memory: Arc<FrameMemory>) {
        (self.memory, self.growth) = (memory, usize::MAX);
    }

    /// Takes frames of these lengths from now on.
    pub fn allow(&mut self, lengths: RangeInclusive<usize>) {
        self.allowed = lengths;
    }

    /// Takes frames that can be requests from now on.
    pub fn allow_requests(&mut self) {
        self.allow(SHORTEST..=self.max_request_bytes);
    }

    /// Whether the next frame was read already.
    pub fn has_whole(&self) -> bool {
        let length = self.buffer.first_chunk::<LENGTH>().map(|length| i32::from_be_bytes(*length));
        let length = length.and_then(|length| usize::try_from(length).ok());
        length.is_some_and(|length| length <= self.buffer.len() - LENGTH)
    }

    /// The next frame; `None` at the end of the stream between two frames. Dropping the future
    /// loses nothing but a long frame.
    pub async fn next(&mut self) -> io::Result<Option<Frame>> {
        loop {
            if let Some(length) = self.announced()? {
                let whole = LENGTH + length;
                if whole <= self.buffer.len() {
                    self.buffer.advance(LENGTH);
                    let bytes = self.buffer.split_to(length).freeze();
                    return Ok(Some(Frame { bytes, memory: None }));
                }
                if length > READ_BUFFER {
                    self.buffer.advance(LENGTH);
                    return self.long_frame(length).await.map(Some);
                }
            }
            if !self.read().await? {
                return match self.buffer.is_empty() {
                    true => Ok(None),
                    false => Err(io::ErrorKind::UnexpectedEof.into()),
                };
            }
        }
    }

    /// The next frame where it is a request of `key`, is not longer than `most`, has come whole and there is memory for it
    /// now.
    pub async fn next_of(&mut self, key: ApiKey, most: usize) -> io::Result<Option<Frame>> {
        if self.buffer.len() < LENGTH + KEY && (self.reader.waiting() == 0 || !self.read().await?) {
            return Ok(None);
        }
        let found = self.buffer.get(LENGTH..LENGTH + KEY).map(|mut key| key.get_i16());
        // A wrong length is reported when the frame is the next one.
        let Ok(Some(length)) = self.announced() else { return Ok(None) };
        if found != Some(key.0) || length > most {
            return Ok(None);
        }
        let missing = (LENGTH + length).saturating_sub(self.buffer.len());
        if missing > 0 && missing > self.reader.waiting() {
            return Ok(None);
        }
        if missing == 0 || length <= READ_BUFFER {
            return self.next().await;
        }
        let Some(memory) = self.memory.take_now(length) else { return Ok(None) };
        self.buffer.advance(LENGTH);
        let mut frame = Vec::with_capacity(length);
        self.fill(&mut frame, length).await?;
        Ok(Some(Frame { bytes: frame.into(), memory: Some(memory) }))
    }

    /// Length of the next frame, where so much was read.
    fn announced(&self) -> io::Result<Option<usize>> {
        let Some(announced) = self.buffer.first_chunk::<LENGTH>() else { return Ok(None) };
        let (start, announced) = (announced, i32::from_be_bytes(*announced));
        let length = usize::try_from(announced).ok().filter(|length| self.allowed.contains(length));
        if length.is_none() {
            let reason = other_protocol(start).map_or_else(
                || {
                    format!(
                        "invalid request size of {announced} bytes (the maximum is {})",
                        self.allowed.end()
                    )
                },
                str::to_owned,
            );
            return Err(io::Error::new(io::ErrorKind::InvalidData, reason));
        }
        Ok(length)
    }

    /// Reads on into the buffer; false at the end of the stream.
    async fn read(&mut self) -> io::Result<bool> {
        if self.buffer.is_empty() {
            self.buffer = BytesMut::new();
            self.reader.readable().await?;
        }
        self.buffer.reserve(self.read_bytes);
        self.read_bytes = READ_BUFFER;
        Ok(self.reader.read_buf(&mut self.buffer).await? > 0)
    }

    /// A frame that is longer than what was read gets a buffer of its own.
    async fn long_frame(&mut self, length: usize) -> io::Result<Frame> {
        let mut memory = take(&self.memory, length.min(self.growth)).await?;
        let mut frame = Vec::with_capacity(length.min(self.growth));
        loop {
            self.fill(&mut frame, length).await?;
            let missing = length - frame.len();
            if missing == 0 {
                return Ok(Frame { bytes: frame.into(), memory: Some(memory) });
            }
            let more = missing.min(GROWTH.max(frame.len()));
            memory.merge(take(&self.memory, more).await?);
            frame.reserve_exact(more);
        }
    }

    /// Reads up to `length` bytes, as far as the buffer has room.
    async fn fill(&mut self, frame: &mut Vec<u8>, length: usize) -> io::Result<()> {
        frame.extend_from_slice(&self.buffer);
        self.buffer.clear();
        let end = length.min(frame.capacity());
        while frame.len() < end {
            let mut limited = (&mut self.reader).take((end - frame.len()) as u64);
            if self.memory.unless_stalled(limited.read_buf(frame)).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(())
    }

    /// Completes when the client has disconnected, which only reading shows: a little is read ahead.
    pub async fn closed(&mut self) {
        while self.buffer.len() < READ_AHEAD {
            self.buffer.reserve(READ_BUFFER);
            match self.reader.read_buf(&mut self.buffer).await {
                Ok(0) | Err(_) => return,
                Ok(_) => {}
            }
        }
        std::future::pending().await
    }
}

/// The commonest mistakes of a setup, by the bytes that stand in place of a length.
fn other_protocol(start: &[u8; LENGTH]) -> Option<&'static str> {
    match start {
        [0x16, 3, ..] => Some("the peer has begun a TLS handshake, but this listener does not use TLS"),
        b"PROX" | b"\r\n\r\n" => {
            Some("the peer has sent a PROXY protocol header, which this listener does not expect from it")
        }
        b"GET " | b"HEAD" | b"POST" => {
            Some("the peer has sent an HTTP request, but this is a Kafka listener")
        }
        _ => None,
    }
}

async fn take(memory: &FrameMemory, bytes: usize) -> io::Result<MemoryShare> {
    memory.take(bytes).await.ok_or_else(|| memory.shortage())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::io::{AsyncWriteExt, DuplexStream};

    use super::*;

    impl Readable for &[u8] {
        async fn readable(&self) -> io::Result<()> {
            Ok(())
        }

        fn waiting(&self) -> usize {
            self.len()
        }
    }

    impl Readable for DuplexStream {
        async fn readable(&self) -> io::Result<()> {
            Ok(())
        }
    }

    /// For one frame of 30,000 bytes at a time.
    fn memory() -> Arc<FrameMemory> {
        Arc::new(FrameMemory::new("the limit", 40_000, Duration::from_millis(10)))
    }

    fn frames(bytes: &[u8]) -> Frames<&[u8]> {
        Frames::new(bytes, 64 << 10, memory())
    }

    #[tokio::test]
    async fn frames_come_one_by_one() {
        let mut bytes = Vec::new();
        for length in [10_usize, 30_000, 11] {
            bytes.extend((length as i32).to_be_bytes());
            bytes.extend(vec![7; length]);
        }
        let mut frames = frames(&bytes);
        for length in [10, 30_000, 11] {
            assert_eq!(frames.next().await.expect("a frame").expect("not the end").bytes.len(), length);
        }
        assert!(frames.next().await.expect("the end").is_none());
    }

    #[tokio::test]
    async fn lengths_that_no_request_has_are_refused() {
        for length in [-1_i32, 0, 9, (64 << 10) + 1, i32::MAX] {
            let bytes = length.to_be_bytes();
            let error = frames(&bytes).next().await.expect_err("refused");
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{length}");
        }
    }

    #[tokio::test]
    async fn another_protocol_is_named() {
        let starts: [(&[u8], _); 4] = [
            (b"\x16\x03\x01\x06", "TLS"),
            (b"PROXY TCP4", "PROXY"),
            (b"\r\n\r\n\0", "PROXY"),
            (b"GET /", "HTTP"),
        ];
        for (bytes, name) in starts {
            let error = frames(bytes).next().await.expect_err("refused");
            assert!(error.to_string().contains(name), "{error}");
        }
    }

    #[tokio::test]
    async fn a_long_frame_needs_memory_until_it_is_dropped() {
        let bytes = [&30_000_i32.to_be_bytes()[..], &[0; 30_000]].concat();
        let memory = memory();
        let read = async || Frames::new(&bytes[..], 64 << 10, Arc::clone(&memory)).next().await;
        let first = read().await.expect("a frame");
        assert!(read().await.is_err());
        drop(first);
        assert!(read().await.is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn frames_that_do_not_fit_the_memory_together_take_turns() {
        let length = 3 * GROWTH;
        let memory = Arc::new(FrameMemory::new("the limit", 4 * GROWTH, Duration::from_secs(10)));
        let bytes = [&(length as i32).to_be_bytes()[..], &vec![7; length]].concat();
        let pass = async || {
            let (mut client, server) = tokio::io::duplex(64 << 10);
            let mut frames = Frames::new(server, length, Arc::clone(&memory));
            frames.count_in(Arc::clone(&memory));
            let read = async move { frames.next().await.ok().flatten().map(|frame| frame.bytes.len()) };
            tokio::join!(client.write_all(&bytes), read).1
        };
        assert_eq!(<[_; 3]>::from(tokio::join!(pass(), pass(), pass())), [Some(length); 3]);
    }

    #[tokio::test]
    async fn what_came_whole_is_taken_if_it_is_asked_for() {
        let frame = |key: u8, length: i32| {
            [&length.to_be_bytes()[..], &[0, key], &vec![7; length as usize - KEY]].concat()
        };
        let cases = [
            (frame(0, 100), Some(100)),
            (frame(0, 30_000), Some(30_000)),
            (frame(1, 100), None),
            (frame(0, 30_001), None),
            (frame(0, 100)[..103].to_vec(), None),
            (frame(0, 30_000)[..30_003].to_vec(), None),
            (frame(0, 100)[..5].to_vec(), None),
            (5_i32.to_be_bytes().to_vec(), None),
            (Vec::new(), None),
        ];
        for (bytes, expected) in cases {
            let mut frames = frames(&bytes);
            let taken = frames.next_of(ApiKey::PRODUCE, 30_000).await.expect("no error");
            assert_eq!(taken.map(|frame| frame.bytes.len()), expected, "{} bytes", bytes.len());
        }
    }

    #[tokio::test]
    async fn what_is_not_asked_for_stays() {
        let bytes = [&100_i32.to_be_bytes()[..], &[0, 1], &[7; 98]].concat();
        let mut frames = frames(&bytes);
        assert!(frames.next_of(ApiKey::PRODUCE, 1_000).await.expect("no error").is_none());
        assert_eq!(frames.next().await.expect("a frame").expect("not the end").bytes.len(), 100);
    }

    #[tokio::test]
    async fn a_second_long_frame_is_not_waited_for() {
        let bytes = [&30_000_i32.to_be_bytes()[..], &[0; 30_000]].concat().repeat(2);
        let mut frames = frames(&bytes);
        let first = frames.next().await.expect("a frame");
        assert!(frames.next_of(ApiKey::PRODUCE, 30_000).await.expect("no error").is_none());
        drop(first);
        assert!(frames.next_of(ApiKey::PRODUCE, 30_000).await.expect("no error").is_some());
    }

    #[tokio::test]
    async fn a_short_frame_needs_none() {
        let (mut client, server) = tokio::io::duplex(4);
        let (allowed, memory) = (64 << 10, Arc::new(FrameMemory::new("the limit", 0, Duration::ZERO)));
        let mut frames = Frames::new(server, allowed, memory);
        let sent = [&READ_BUFFER.to_be_bytes()[4..], &vec![7; READ_BUFFER]].concat();
        let (written, read) = tokio::join!(client.write_all(&sent), frames.next());
        written.expect("sent");
        assert_eq!(read.expect("a frame").expect("not the end").bytes, sent[LENGTH..]);
        client.write_all(&(READ_BUFFER + 1).to_be_bytes()[4..]).await.expect("sent");
        assert!(frames.next().await.is_err(), "a longer one has to be counted");
    }

    #[tokio::test]
    async fn a_cut_frame_is_the_end() {
        let mut bytes = 100_i32.to_be_bytes().to_vec();
        bytes.extend([0; 99]);
        let error = frames(&bytes).next().await.expect_err("cut");
        assert_eq!(error.kind(), io::ErrorKind::UnexpectedEof);
    }

    #[tokio::test]
    async fn what_was_read_ahead_is_not_lost() {
        let mut bytes = 10_i32.to_be_bytes().to_vec();
        bytes.extend([5; 10]);
        let mut frames = frames(&bytes);
        assert!(!frames.has_whole());
        frames.closed().await;
        assert!(frames.has_whole());
        let frame = frames.next().await.expect("a frame").expect("not the end");
        assert_eq!(frame.bytes, Bytes::from_static(&[5; 10]));
    }
}
