//! The functions and types of `gssapi.h` (RFC 2744) and `gssapi_ext.h` that a client needs.

use std::ffi::{c_char, c_int, c_void};
use std::marker::PhantomData;
use std::ptr::{null, null_mut};
use std::sync::OnceLock;

/// The name of the shared library.
pub const LIBRARY: &str = "libgssapi_krb5.so.2";

/// The bits of a major status that report a calling error or a routine error.
const ERROR_BITS: u32 = 0xffff_0000;
const GSS_CODE: c_int = 1;
const MECHANISM_CODE: c_int = 2;
/// `KRB5_KDC_UNREACH`, `KRB5_REALM_CANT_RESOLVE` and `KRB5KDC_ERR_SVC_UNAVAILABLE`.
const KDC_UNREACHABLE: [i32; 3] = [-1_765_328_228, -1_765_328_164, -1_765_328_355];

/// A call that failed, in the library's words.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct GssError {
    text: String,
    minor: u32,
}

impl GssError {
    pub(crate) fn other(text: String) -> Self {
        Self { text, minor: 0 }
    }

    /// Whether no KDC answered, so that a retry may succeed.
    pub fn is_kdc_unreachable(&self) -> bool {
        KDC_UNREACHABLE.contains(&self.minor.cast_signed())
    }
}

/// `gss_name_t`, `gss_cred_id_t` or `gss_ctx_id_t`.
pub(crate) type Handle = *mut c_void;

/// A `gss_buffer_desc` that the library only reads.
#[repr(C)]
pub(crate) struct Input<'a> {
    length: usize,
    value: *const u8,
    bytes: PhantomData<&'a [u8]>,
}

impl<'a> Input<'a> {
    pub(crate) fn new(bytes: &'a [u8]) -> Self {
        Self { length: bytes.len(), value: bytes.as_ptr(), bytes: PhantomData }
    }
}

/// A `gss_buffer_desc` that the library fills.
#[repr(C)]
pub(crate) struct Output {
    length: usize,
    value: *mut u8,
}

impl Output {
    pub(crate) fn empty() -> Self {
        Self { length: 0, value: null_mut() }
    }

    /// Copies the bytes and releases the library's memory.
    pub(crate) fn take(mut self, api: &Api) -> Vec<u8> {
        if self.value.is_null() {
            return Vec::new();
        }
        // SAFETY: only the library sets the fields, to an allocation of `length` bytes that is released once, here.
        unsafe {
            let bytes = std::slice::from_raw_parts(self.value, self.length).to_vec();
            (api.release_buffer)(&mut 0, &mut self);
            bytes
        }
    }
}

/// `gss_OID_desc`.
#[repr(C)]
pub(crate) struct Oid {
    length: u32,
    elements: *const u8,
}

impl Oid {
    /// `GSS_C_NT_HOSTBASED_SERVICE`, 1.2.840.113554.1.2.1.4.
    pub(crate) const HOST_BASED_SERVICE: Self = Self::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04");
    /// `GSS_KRB5_NT_PRINCIPAL_NAME`, 1.2.840.113554.1.2.2.1.
    pub(crate) const PRINCIPAL_NAME: Self = Self::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01");
    /// The mechanism Kerberos 5, 1.2.840.113554.1.2.2.
    pub(crate) const KERBEROS: Self = Self::new(b"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02");

    const fn new(encoded: &'static [u8]) -> Self {
        Self { length: encoded.len() as u32, elements: encoded.as_ptr() }
    }
}

/// `gss_OID_set_desc` and `gss_key_value_set_desc`, which differ in the type of their count.
#[repr(C)]
pub(crate) struct Set<Count, Element> {
    pub(crate) count: Count,
    pub(crate) elements: *const Element,
}

/// `gss_key_value_element_desc`.
#[repr(C)]
pub(crate) struct KeyValue {
    pub(crate) key: *const c_char,
    pub(crate) value: *const c_char,
}

pub(crate) type Release = unsafe extern "C" fn(minor: *mut u32, handle: *mut Handle) -> u32;

/// The functions, each without its prefix `gss_`.
pub(crate) struct Api {
    pub(crate) import_name: unsafe extern "C" fn(
        minor: *mut u32,
        text: *const Input<'_>,
        kind: *const Oid,
        name: *mut Handle,
    ) -> u32,
    pub(crate) acquire_cred_from: unsafe extern "C" fn(
        minor: *mut u32,
        name: Handle,
        seconds: u32,
        mechanisms: *const Set<usize, Oid>,
        usage: c_int,
        store: *const Set<u32, KeyValue>,
        credentials: *mut Handle,
        actual_mechanisms: *mut c_void,
        actual_seconds: *mut u32,
    ) -> u32,
    pub(crate) init_sec_context: unsafe extern "C" fn(
        minor: *mut u32,
        credentials: Handle,
        context: *mut Handle,
        target: Handle,
        mechanism: *const Oid,
        flags: u32,
        seconds: u32,
        channel_bindings: *const c_void,
        input: *const Input<'_>,
        actual_mechanism: *mut c_void,
        output: *mut Output,
        actual_flags: *mut u32,
        actual_seconds: *mut u32,
    ) -> u32,
    pub(crate) wrap: unsafe extern "C" fn(
        minor: *mut u32,
        context: Handle,
        encrypt: c_int,
        quality: u32,
        input: *const Input<'_>,
        is_encrypted: *mut c_int,
        output: *mut Output,
    ) -> u32,
    pub(crate) unwrap: unsafe extern "C" fn(
        minor: *mut u32,
        context: Handle,
        input: *const Input<'_>,
        output: *mut Output,
        is_encrypted: *mut c_int,
        quality: *mut u32,
    ) -> u32,
    pub(crate) delete_sec_context:
        unsafe extern "C" fn(minor: *mut u32, context: *mut Handle, output: *mut Output) -> u32,
    pub(crate) release_name: Release,
    pub(crate) release_cred: Release,
    release_buffer: unsafe extern "C" fn(minor: *mut u32, buffer: *mut Output) -> u32,
    display_status: unsafe extern "C" fn(
        minor: *mut u32,
        status: u32,
        kind: c_int,
        mechanism: *const Oid,
        more: *mut u32,
        text: *mut Output,
    ) -> u32,
    /// Keeps the functions loaded.
    _library: libloading::Library,
}

/// Loads the library, unless that has been done before.
pub fn load() -> Result<(), GssError> {
    Api::get().map(drop)
}

impl Api {
    /// A failure is not remembered, so the library can be installed while the program runs.
    pub(crate) fn get() -> Result<&'static Self, GssError> {
        static API: OnceLock<Api> = OnceLock::new();
        if let Some(api) = API.get() {
            return Ok(api);
        }
        let api = Self::open().map_err(|error| {
            let cause = std::error::Error::source(&error).map_or(error.to_string(), ToString::to_string);
            GssError::other(format!(
                "cannot load the GSS-API library; install MIT Kerberos (the package libgssapi-krb5-2 or krb5-libs): {cause}"
            ))
        })?;
        Ok(API.get_or_init(|| api))
    }

    fn open() -> Result<Self, libloading::Error> {
        // SAFETY: the library's initializers have no preconditions, and each field has the type that the headers of this
        // major version declare for the function.
        unsafe {
            let library = libloading::Library::new(LIBRARY)?;
            Ok(Self {
                import_name: *library.get(b"gss_import_name\0")?,
                acquire_cred_from: *library.get(b"gss_acquire_cred_from\0")?,
                init_sec_context: *library.get(b"gss_init_sec_context\0")?,
                wrap: *library.get(b"gss_wrap\0")?,
                unwrap: *library.get(b"gss_unwrap\0")?,
                delete_sec_context: *library.get(b"gss_delete_sec_context\0")?,
                release_name: *library.get(b"gss_release_name\0")?,
                release_cred: *library.get(b"gss_release_cred\0")?,
                release_buffer: *library.get(b"gss_release_buffer\0")?,
                display_status: *library.get(b"gss_display_status\0")?,
                _library: library,
            })
        }
    }

    /// Turns the status of a call into a result. The details are kept for each thread, so it must follow the call.
    pub(crate) fn check(&self, major: u32, minor: u32) -> Result<(), GssError> {
        if major & ERROR_BITS == 0 {
            return Ok(());
        }
        let (status, kind) = if minor == 0 { (major, GSS_CODE) } else { (minor, MECHANISM_CODE) };
        let mut text = Output::empty();
        // SAFETY: all pointers are valid for the call, and a null mechanism selects the default.
        unsafe { (self.display_status)(&mut 0, status, kind, null(), &mut 0, &mut text) };
        let text = String::from_utf8_lossy(&text.take(self)).trim_end_matches('\0').to_owned();
        let text = if text.is_empty() { format!("GSS-API status {major:#x}, {minor:#x}") } else { text };
        Err(GssError { text, minor })
    }
}
