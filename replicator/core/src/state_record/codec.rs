//! Writing and reading the primitives of a state record. Reads never go beyond the bytes present.

use bytes::{BufMut, Bytes, BytesMut};
use strait_wire::ids::Uuid;

use super::{NEWEST_VERSION, OPTIONAL_VERSION, StateRecordError, VERSION};

/// Bytes of the longest LEB128 of 64 bits.
const LONGEST_LENGTH: usize = 10;

pub(crate) struct Writer(BytesMut);

impl Writer {
    pub(crate) fn new(version: i16) -> Self {
        let mut bytes = BytesMut::with_capacity(64);
        bytes.put_i16(version);
        Self(bytes)
    }

    pub(crate) fn u8(&mut self, value: u8) {
        self.0.put_u8(value);
    }

    pub(crate) fn bool(&mut self, value: bool) {
        self.u8(value.into());
    }

    pub(crate) fn option<T>(&mut self, value: Option<T>, write: impl FnOnce(&mut Self, T)) {
        self.bool(value.is_some());
        if let Some(value) = value {
            write(self, value);
        }
    }

    /// The number of items of a list. A flow numbers its origins with 16 bits, and other lists are shorter.
    pub(crate) fn count(&mut self, items: usize) {
        self.0.put_u16(u16::try_from(items).unwrap_or(u16::MAX));
    }

    pub(crate) fn i8(&mut self, value: i8) {
        self.0.put_i8(value);
    }

    pub(crate) fn i16(&mut self, value: i16) {
        self.0.put_i16(value);
    }

    pub(crate) fn i32(&mut self, value: i32) {
        self.0.put_i32(value);
    }

    pub(crate) fn i64(&mut self, value: i64) {
        self.0.put_i64(value);
    }

    pub(crate) fn uuid(&mut self, value: Uuid) {
        self.0.put_slice(&value.0);
    }

    pub(crate) fn string(&mut self, value: &str) {
        self.bytes(value.as_bytes());
    }

    /// A number in as few bytes as it needs.
    pub(crate) fn length(&mut self, mut length: u64) {
        while length >= 0x80 {
            self.0.put_u8((length & 0x7f) as u8 | 0x80);
            length >>= 7;
        }
        self.0.put_u8((length & 0x7f) as u8);
    }

    pub(crate) fn bytes(&mut self, value: &[u8]) {
        self.length(value.len() as u64);
        self.0.put_slice(value);
    }

    pub(crate) fn finish(self) -> Bytes {
        self.0.freeze()
    }
}

pub(crate) struct Reader<'a> {
    bytes: &'a [u8],
    at: usize,
    pub(crate) version: i16,
}

impl<'a> Reader<'a> {
    /// Reads the version and refuses unknown ones.
    pub(crate) fn new(bytes: &'a [u8]) -> Result<Self, StateRecordError> {
        let mut reader = Self { bytes, at: 0, version: VERSION };
        reader.version = reader.i16()?;
        let version = reader.version;
        let is_known = (VERSION..=NEWEST_VERSION).contains(&version) || version == OPTIONAL_VERSION;
        if is_known { Ok(reader) } else { Err(StateRecordError::UnknownVersion { version }) }
    }

    /// Refuses another version, where there is only one.
    pub(crate) fn only(&self, version: i16) -> Result<(), StateRecordError> {
        let found = self.version;
        if found == version { Ok(()) } else { Err(StateRecordError::UnknownVersion { version: found }) }
    }

    pub(crate) fn u8(&mut self) -> Result<u8, StateRecordError> {
        Ok(u8::from_be_bytes(self.array()?))
    }

    pub(crate) fn i8(&mut self) -> Result<i8, StateRecordError> {
        Ok(i8::from_be_bytes(self.array()?))
    }

    pub(crate) fn bool(&mut self) -> Result<bool, StateRecordError> {
        self.code(|code| [0, 1].contains(&code).then_some(code == 1))
    }

    pub(crate) fn option<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, StateRecordError>,
    ) -> Result<Option<T>, StateRecordError> {
        self.bool()?.then(|| read(self)).transpose()
    }

    /// The items that follow a [`Writer::count`].
    pub(crate) fn list<T>(
        &mut self,
        read: impl Fn(&mut Self) -> Result<T, StateRecordError>,
    ) -> Result<Vec<T>, StateRecordError> {
        (0..u16::from_be_bytes(self.array()?)).map(|_| read(self)).collect()
    }

    /// One of the codes that `known` knows.
    pub(crate) fn code<T>(&mut self, known: impl FnOnce(i8) -> Option<T>) -> Result<T, StateRecordError> {
        let (at, code) = (self.at, self.i8()?);
        known(code).ok_or(StateRecordError::UnknownCode { at, code })
    }

    pub(crate) fn i16(&mut self) -> Result<i16, StateRecordError> {
        Ok(i16::from_be_bytes(self.array()?))
    }

    pub(crate) fn i32(&mut self) -> Result<i32, StateRecordError> {
        Ok(i32::from_be_bytes(self.array()?))
    }

    pub(crate) fn i64(&mut self) -> Result<i64, StateRecordError> {
        Ok(i64::from_be_bytes(self.array()?))
    }

    pub(crate) fn uuid(&mut self) -> Result<Uuid, StateRecordError> {
        Ok(Uuid(self.array()?))
    }

    pub(crate) fn string(&mut self) -> Result<String, StateRecordError> {
        self.str().map(str::to_owned)
    }

    pub(crate) fn str(&mut self) -> Result<&'a str, StateRecordError> {
        let bytes = self.bytes()?;
        let at = self.at - bytes.len();
        std::str::from_utf8(bytes).map_err(|_| StateRecordError::NotUtf8 { at })
    }

    pub(crate) fn bytes(&mut self) -> Result<&'a [u8], StateRecordError> {
        let length = self.length()?;
        let at = self.at;
        let remaining = self.bytes.len() - at;
        let truncated = StateRecordError::Truncated { at, needed: length, remaining };
        let length = usize::try_from(length).map_err(|_| truncated)?;
        let bytes = self.bytes[at..].get(..length).ok_or(truncated)?;
        self.at += length;
        Ok(bytes)
    }

    pub(crate) fn has_more(&self) -> bool {
        self.at < self.bytes.len()
    }

    pub(crate) fn finish(self) -> Result<(), StateRecordError> {
        match self.bytes.len() - self.at {
            0 => Ok(()),
            remaining => Err(StateRecordError::TrailingBytes { at: self.at, remaining }),
        }
    }

    pub(crate) fn length(&mut self) -> Result<u64, StateRecordError> {
        let at = self.at;
        let mut value = 0u64;
        for index in 0..LONGEST_LENGTH {
            let byte = self.u8()?;
            let bits = u64::from(byte & 0x7f);
            let shift = 7 * index;
            if bits << shift >> shift != bits {
                break;
            }
            value |= bits << shift;
            if byte & 0x80 == 0 {
                let shortest = byte != 0 || index == 0;
                return if shortest { Ok(value) } else { Err(StateRecordError::MalformedLength { at }) };
            }
        }
        Err(StateRecordError::MalformedLength { at })
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], StateRecordError> {
        let rest = &self.bytes[self.at..];
        let array = rest.first_chunk::<N>().ok_or(StateRecordError::Truncated {
            at: self.at,
            needed: N as u64,
            remaining: rest.len(),
        })?;
        self.at += N;
        Ok(*array)
    }
}
