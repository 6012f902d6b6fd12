//! Runs the threads of a simulation as coroutines, one at a time.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr;
use std::rc::Rc;
use std::time::Duration;

use corosensei::stack::DefaultStack;
use corosensei::{Coroutine, Yielder};

use crate::descriptors::Descriptors;
use crate::scheduler::{Event, ProcessId, Scheduler, ThreadId};
use crate::thread_locals::{Block, Saved};

/// The stack of a process's first thread. Pages that are never touched take no memory.
pub(crate) const MAIN_STACK_BYTES: usize = 32 << 20;

/// Every thread was blocked without a deadline.
#[derive(Debug, PartialEq, Eq)]
pub struct Deadlock;

impl fmt::Display for Deadlock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("every simulated thread is blocked, and none has a deadline")
    }
}

impl std::error::Error for Deadlock {}

struct NewThread {
    id: ThreadId,
    stack_bytes: usize,
    body: Box<dyn FnOnce()>,
}

/// Everything that the threads of a run share.
pub(crate) struct Kernel {
    pub(crate) scheduler: Scheduler,
    pub(crate) descriptors: Descriptors,
    pub(crate) random: fastrand::Rng,
    pub(crate) process_names: Vec<String>,
    /// For each thread, what drops its thread-local variables.
    pub(crate) destructors: BTreeMap<ThreadId, Vec<Box<dyn FnOnce()>>>,
    new_threads: Vec<NewThread>,
}

impl Kernel {
    pub(crate) fn spawn(
        &mut self,
        process: ProcessId,
        stack_bytes: usize,
        body: Box<dyn FnOnce()>,
    ) -> ThreadId {
        let id = self.scheduler.add_thread(process);
        self.new_threads.push(NewThread { id, stack_bytes, body });
        id
    }
}

thread_local! {
    /// Both are null on a real thread. In a coroutine, both point to values that outlive its last resumption.
    static KERNEL: Cell<*const RefCell<Kernel>> = const { Cell::new(ptr::null()) };
    static YIELDER: Cell<*const Yielder<(), ()>> = const { Cell::new(ptr::null()) };
}

pub(crate) fn is_simulated() -> bool {
    !KERNEL.get().is_null()
}

/// Lets `call` change the kernel, and then wakes the threads whose descriptors have changed.
pub(crate) fn with_kernel<T>(call: impl FnOnce(&mut Kernel) -> T) -> T {
    // SAFETY: see `KERNEL`.
    let kernel = unsafe { KERNEL.get().as_ref() }.expect("only a simulated thread may call this");
    let kernel = &mut *kernel.borrow_mut();
    let result = call(kernel);
    for event in kernel.descriptors.take_events() {
        kernel.scheduler.wake(event, usize::MAX);
    }
    result
}

/// Lets other threads run until `event` or `deadline`. Returns whether the event came first.
pub(crate) fn block(event: Event, deadline: Option<Duration>) -> bool {
    with_kernel(|kernel| kernel.scheduler.block_current(event, deadline));
    // SAFETY: see `YIELDER`. It is not null, since `with_kernel` has returned.
    unsafe { &*YIELDER.get() }.suspend(());
    !with_kernel(|kernel| kernel.scheduler.has_timed_out())
}

struct Thread {
    coroutine: Coroutine<(), (), ()>,
    locals: Saved,
}

fn coroutine_of(thread: NewThread, kernel: &Rc<RefCell<Kernel>>) -> Coroutine<(), (), ()> {
    let (NewThread { id, stack_bytes, body }, kernel) = (thread, Rc::clone(kernel));
    let stack = DefaultStack::new(stack_bytes).expect("address space for a stack");
    Coroutine::with_stack(stack, move |yielder, ()| {
        KERNEL.set(Rc::as_ptr(&kernel));
        YIELDER.set(yielder);
        body();
        while let Some(destructor) = with_kernel(|kernel| kernel.destructors.get_mut(&id)?.pop()) {
            destructor();
        }
    })
}

/// Runs `main` as the first process of a simulation, and returns when it does. The other processes never run again, and
/// their memory is not freed. A panic of `main` continues in the caller.
///
/// # Errors
/// If `main` can never continue.
pub fn run<T: 'static>(seed: u64, main: impl FnOnce() -> T + Send + 'static) -> Result<T, Deadlock> {
    let mut random = fastrand::Rng::with_seed(seed);
    let kernel = Rc::new(RefCell::new(Kernel {
        scheduler: Scheduler::new(random.u64(..)),
        descriptors: Descriptors::default(),
        random,
        process_names: vec!["main".to_owned()],
        destructors: BTreeMap::new(),
        new_threads: Vec::new(),
    }));
    let outcome = Rc::new(Cell::new(None));
    let result = Rc::clone(&outcome);
    let body = move || result.set(Some(catch_unwind(AssertUnwindSafe(main))));
    let first = kernel.borrow_mut().spawn(0, MAIN_STACK_BYTES, Box::new(body));
    let (block, mut threads) = (Block::of_this_thread(), Vec::new());
    while !kernel.borrow().scheduler.has_ended(first) {
        for thread in std::mem::take(&mut kernel.borrow_mut().new_threads) {
            let coroutine = coroutine_of(thread, &kernel);
            threads.push(Some(Thread { coroutine, locals: block.for_new_thread() }));
        }
        let Some(id) = kernel.borrow_mut().scheduler.choose_next() else { break };
        let Thread { coroutine, locals } = threads[id].as_mut().expect("a thread that has not ended");
        // SAFETY: every body catches its panics, and what it has captured is `Send` or belongs to this function.
        unsafe { block.with(locals, || coroutine.resume(())) };
        if coroutine.done() {
            threads[id] = None;
            kernel.borrow_mut().scheduler.end_thread(id);
        }
    }
    // Dropping a coroutine would unwind its stack, which is not what happens to a process that is killed.
    std::mem::forget(threads);
    Ok(outcome.take().ok_or(Deadlock)?.unwrap_or_else(|panic| resume_unwind(panic)))
}
