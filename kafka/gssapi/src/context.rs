//! A security context with one service.

use std::ffi::CString;
use std::ptr::{null, null_mut};

use crate::library::{Api, GssError, Handle, Input, KeyValue, Oid, Output, Release, Set};

const CONTINUE_NEEDED: u32 = 1;
const INITIATE: i32 = 1;
/// Mutual authentication, detection of messages that are out of sequence, and integrity.
const FLAGS: u32 = 2 | 8 | 32;

/// Whose tickets are used. What is not set comes from the Kerberos configuration and the environment.
#[derive(Clone, Debug, Default)]
pub struct Initiator {
    pub principal: Option<String>,
    /// The library gets and renews tickets with the keys in this file.
    pub keytab: Option<String>,
    /// The name of a ticket cache, such as `FILE:/tmp/krb5cc_1000` or `MEMORY:name`.
    pub ticket_cache: Option<String>,
}

/// A name or credentials, which are released when they are dropped.
struct Owned {
    handle: Handle,
    release: Release,
}

impl Drop for Owned {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the library made the handle, `release` is the function for its type, and it is not used again.
            unsafe { (self.release)(&mut 0, &mut self.handle) };
        }
    }
}

/// The client's security context with one service.
pub struct Context {
    api: &'static Api,
    handle: Handle,
    credentials: Owned,
    target: Owned,
    is_established: bool,
}

// SAFETY: the library's handles are not tied to a thread, and each call needs `&mut self`.
unsafe impl Send for Context {}

impl Context {
    /// Prepares a context with `service@host`. It may block while it asks the KDC for a ticket.
    pub fn new(initiator: &Initiator, service: &str, host: &str) -> Result<Self, GssError> {
        let api = Api::get()?;
        let target = import_name(api, &format!("{service}@{host}"), &Oid::HOST_BASED_SERVICE)?;
        let credentials = acquire_credentials(api, initiator)?;
        Ok(Self { api, handle: null_mut(), credentials, target, is_established: false })
    }

    /// Whether the service has proved its identity.
    pub fn is_established(&self) -> bool {
        self.is_established
    }

    /// Takes the service's token and returns the next one for it. The first call, with an empty token, may block while
    /// it asks the KDC for a ticket.
    pub fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, GssError> {
        let (mut minor, mut output) = (0, Output::empty());
        // SAFETY: the handles are null or live, the buffers outlive the call, and optional arguments are null.
        let major = unsafe {
            (self.api.init_sec_context)(
                &mut minor,
                self.credentials.handle,
                &mut self.handle,
                self.target.handle,
                &Oid::KERBEROS,
                FLAGS,
                0,
                null(),
                &Input::new(token),
                null_mut(),
                &mut output,
                null_mut(),
                null_mut(),
            )
        };
        let output = self.finish(major, minor, output)?;
        self.is_established = major & CONTINUE_NEEDED == 0;
        Ok(output)
    }

    /// Signs a message, without encrypting it.
    pub fn wrap(&mut self, message: &[u8]) -> Result<Vec<u8>, GssError> {
        let (mut minor, mut output, input) = (0, Output::empty(), Input::new(message));
        // SAFETY: the library rejects a null context, and the buffers outlive the call.
        let major =
            unsafe { (self.api.wrap)(&mut minor, self.handle, 0, 0, &input, null_mut(), &mut output) };
        self.finish(major, minor, output)
    }

    /// Verifies a message of the service and returns its content.
    pub fn unwrap(&mut self, message: &[u8]) -> Result<Vec<u8>, GssError> {
        let (mut minor, mut output, input) = (0, Output::empty(), Input::new(message));
        // SAFETY: the library rejects a null context, and the buffers outlive the call.
        let major = unsafe {
            (self.api.unwrap)(&mut minor, self.handle, &input, &mut output, null_mut(), null_mut())
        };
        self.finish(major, minor, output)
    }

    /// A call may fill its output even if it fails.
    fn finish(&self, major: u32, minor: u32, output: Output) -> Result<Vec<u8>, GssError> {
        let checked = self.api.check(major, minor);
        let bytes = output.take(self.api);
        checked.map(|()| bytes)
    }
}

impl Drop for Context {
    fn drop(&mut self) {
        if !self.handle.is_null() {
            // SAFETY: the library made the context, and it is not used again.
            unsafe { (self.api.delete_sec_context)(&mut 0, &mut self.handle, null_mut()) };
        }
    }
}

fn import_name(api: &Api, text: &str, kind: &Oid) -> Result<Owned, GssError> {
    let (mut minor, mut name) = (0, Owned { handle: null_mut(), release: api.release_name });
    // SAFETY: all pointers are valid for the call, and the library copies the text and its type.
    let major =
        unsafe { (api.import_name)(&mut minor, &Input::new(text.as_bytes()), kind, &mut name.handle) };
    api.check(major, minor).map(|()| name)
}

fn acquire_credentials(api: &Api, initiator: &Initiator) -> Result<Owned, GssError> {
    let principal = initiator.principal.as_ref();
    let name = principal.map(|name| import_name(api, name, &Oid::PRINCIPAL_NAME)).transpose()?;
    let mut pairs = Vec::new();
    for (key, value) in [(c"client_keytab", &initiator.keytab), (c"ccache", &initiator.ticket_cache)] {
        let Some(value) = value else { continue };
        let invalid = |_| GssError::other(format!("{value:?} contains a zero byte"));
        pairs.push((key, CString::new(value.as_str()).map_err(invalid)?));
    }
    let elements: Vec<KeyValue> =
        pairs.iter().map(|(key, value)| KeyValue { key: key.as_ptr(), value: value.as_ptr() }).collect();
    let store = Set { count: elements.len() as u32, elements: elements.as_ptr() };
    let kerberos = Oid::KERBEROS;
    let mechanisms = Set { count: 1, elements: &raw const kerberos };
    let (mut minor, mut credentials) = (0, Owned { handle: null_mut(), release: api.release_cred });
    // SAFETY: the name is null or live, the sets and their texts outlive the call, and optional arguments are null.
    let major = unsafe {
        (api.acquire_cred_from)(
            &mut minor,
            name.as_ref().map_or(null_mut(), |name| name.handle),
            u32::MAX,
            &mechanisms,
            INITIATE,
            if elements.is_empty() { null() } else { &raw const store },
            &mut credentials.handle,
            null_mut(),
            null_mut(),
        )
    };
    api.check(major, minor).map(|()| credentials)
}
