//! Gives each coroutine its own thread-local variables.
//!
//! All such variables of the executable lie in one block for each real thread. A coroutine keeps a copy of the block, which
//! is exchanged with the real one while the coroutine runs. Shared libraries have blocks of their own, so `errno` and the
//! allocator's caches stay with the real thread.

use std::ffi::{c_int, c_void};
use std::slice;

use libc::{PT_TLS, dl_iterate_phdr, dl_phdr_info};

/// The block of the real thread that created this value.
pub(crate) struct Block {
    address: *mut u8,
    /// The block as a new thread finds it.
    initial: Box<[u8]>,
}

/// The variables of a thread that is not running.
pub(crate) struct Saved(Box<[u8]>);

impl Block {
    pub(crate) fn of_this_thread() -> Self {
        let mut block: Option<Self> = None;
        // SAFETY: `visit` expects a pointer to this type, and does not keep it.
        unsafe { dl_iterate_phdr(Some(visit), (&raw mut block).cast()) };
        block.expect("every Rust executable has thread-local variables")
    }

    pub(crate) fn for_new_thread(&self) -> Saved {
        Saved(self.initial.clone())
    }

    /// Calls `run` with the variables of `saved` in place of the caller's.
    ///
    /// # Safety
    /// `run` must not unwind, and must not use references to the caller's thread-local variables.
    pub(crate) unsafe fn with<T>(&self, saved: &mut Saved, run: impl FnOnce() -> T) -> T {
        // SAFETY: both have the length of `initial`, and `Block` is not `Send`, so the block is this thread's.
        let mut exchange = || unsafe {
            std::ptr::swap_nonoverlapping(self.address, saved.0.as_mut_ptr(), saved.0.len());
        };
        exchange();
        let result = run();
        exchange();
        result
    }
}

/// Looks at the first loaded object, which is the executable, and ends the iteration.
unsafe extern "C" fn visit(object: *mut dl_phdr_info, _: usize, block: *mut c_void) -> c_int {
    // SAFETY: the loader describes a loaded object, whose headers and segments stay mapped.
    unsafe {
        let object = &*object;
        let headers = slice::from_raw_parts(object.dlpi_phdr, object.dlpi_phnum.into());
        if let Some(header) = headers.iter().find(|header| header.p_type == PT_TLS) {
            let image = (object.dlpi_addr + header.p_vaddr) as *const u8;
            let mut initial = slice::from_raw_parts(image, header.p_filesz as usize).to_vec();
            initial.resize(header.p_memsz as usize, 0);
            *block.cast() = Some(Block { address: object.dlpi_tls_data.cast(), initial: initial.into() });
        }
    }
    1
}
