//! Owns a client of libquorate, its lock, and the thread that polls it.
//!
//! No call waits inside the library. A future tries its call with timeout 0, and after `AGAIN` the
//! thread wakes it when it has polled. Wakers run only after the lock is released.
//!
//! # Safety
//!
//! The library lets one thread at a time use a client and everything opened from it. This module
//! hands out its pointers only to closures that run under the client's lock.
//! A `Handle` keeps its `Connection` alive, and only its drop closes its object. So such a closure
//! may pass its pointer to the library. Comments say "Locked" for this argument. Unless they say
//! more, all other pointers of the call are references that the library uses only until it returns.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ffi::{CStr, c_char, c_int};
use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use std::{fmt, mem, ptr};

use crate::builder::{Settings, c_string};
use crate::error::{check, progress};
use crate::producer::Tracker;
use crate::promise::{aside, lock};
use crate::{Error, Result, sys};

/// How long a dropped handle may take to finish its work.
pub(crate) const FINISH_LIMIT: Duration = Duration::from_secs(2);

/// An object that the library opens from a client.
pub(crate) trait Object: 'static {
    /// Returns `AGAIN` while closing would abandon work.
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int;
    const CLOSE: unsafe extern "C" fn(*mut Self);
}

pub(crate) struct Pointer<T>(pub *mut T);

impl<T> Pointer<T> {
    /// A closure that calls this captures the whole `Pointer`, which is `Send`, and not its field.
    fn get(&self) -> *mut T {
        self.0
    }
}

// SAFETY: The library's objects belong to no thread, and the lock serializes their use.
unsafe impl<T> Send for Pointer<T> {}
// SAFETY: As above.
unsafe impl<T> Sync for Pointer<T> {}

/// The object of a dropped handle. The argument ends its time; the result says that it is closed.
type Finishing = Box<dyn FnMut(&mut State, bool) -> bool + Send>;

/// What the client's lock protects.
pub(crate) struct State {
    client: Pointer<sys::quorate_client>,
    /// By the address of the writer.
    pub trackers: BTreeMap<usize, Tracker>,
    /// The thread wakes these after its next poll.
    wakers: Vec<Waker>,
    finishing: Vec<(Instant, Finishing)>,
    /// An attempt that has queued a record sets this to the number of those before it.
    pub unanswered: usize,
    /// Polling has failed, and the thread has ended.
    failure: Option<Error>,
    is_dropped: bool,
}

impl State {
    /// Polls the library, and returns how many milliseconds the thread may sleep.
    fn turn(&mut self) -> c_int {
        // SAFETY: Locked, as every `&mut State` is.
        self.failure = check(unsafe { sys::quorate_poll(self.client.0, 0) }).err();
        for tracker in self.trackers.values_mut() {
            tracker.collect(&mut self.wakers);
            if let Some(failure) = &self.failure {
                tracker.abandon(failure, &mut self.wakers);
            }
        }
        let now = Instant::now();
        let mut finishing = mem::take(&mut self.finishing);
        finishing.retain_mut(|(deadline, finish)| !finish(self, now >= *deadline));
        self.finishing = finishing;
        // SAFETY: Locked.
        let planned_ms = unsafe { sys::quorate_background_plan(self.client.0) };
        let left_ms = self.finishing.iter().map(|(deadline, _)| (*deadline - now).as_micros().div_ceil(1000) as c_int);
        left_ms.chain((planned_ms >= 0).then_some(planned_ms)).min().unwrap_or(-1)
    }

    /// Wakes the thread if a call has left work for it. `unanswered` requests precede that work.
    #[inline]
    fn notify(&mut self, unanswered: usize) {
        // SAFETY: Locked.
        unsafe { sys::quorate_background_notify(self.client.0, unanswered as u64) }
    }

    fn wake(&mut self) {
        // SAFETY: Locked.
        unsafe { sys::quorate_background_wake(self.client.0) }
    }
}

impl Drop for State {
    fn drop(&mut self) {
        // SAFETY: The thread and all handles are gone, because each of them kept the state alive.
        unsafe { sys::quorate_close(self.client.0) }
    }
}

/// The body of the polling thread.
fn run(shared: &Mutex<State>) {
    let mut wakers = Vec::new();
    loop {
        let mut state = lock(shared);
        let (timeout_ms, client) = (state.turn(), state.client.0);
        let ends = state.failure.is_some() || state.is_dropped && state.finishing.is_empty();
        mem::swap(&mut wakers, &mut state.wakers);
        drop(state);
        wakers.drain(..).for_each(Waker::wake);
        if ends {
            return;
        }
        // SAFETY: This call needs no lock, and `shared` keeps the client open.
        unsafe { sys::quorate_background_sleep(client, timeout_ms) }
    }
}

/// A thread that its owner's drop waits for.
#[derive(Debug)]
pub(crate) struct Worker(Option<JoinHandle<()>>);

thread_local!(static IS_WORKER: Cell<bool> = const { Cell::new(false) });

impl Worker {
    pub fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> Result<Self> {
        let work = move || {
            IS_WORKER.set(true);
            work();
        };
        Ok(Self(Some(thread::Builder::new().name(name.into()).spawn(work)?)))
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // A waker may drop a handle on a worker, which must not wait for itself or for one that needs it.
        if let Some(thread) = self.0.take_if(|_| !IS_WORKER.get()) {
            _ = thread.join();
        }
    }
}

/// A client and its handles share this. Its drop ends the thread.
pub(crate) struct Connection {
    shared: Arc<Mutex<State>>,
    _thread: Worker,
}

impl Connection {
    pub async fn open(settings: Arc<Settings>) -> Result<Self> {
        let connection = aside(move || Self::start(&settings)).await?;
        // SAFETY: Locked.
        let connected = |state: &mut State| progress(unsafe { sys::quorate_connect_wait(state.client.0, 0) });
        connection.retry(connected).await?;
        Ok(connection)
    }

    /// Blocks if a control daemon must first name the nodes.
    fn start(settings: &Settings) -> Result<Self> {
        let state = State {
            client: connect(settings)?,
            trackers: BTreeMap::new(),
            wakers: Vec::new(),
            finishing: Vec::new(),
            unanswered: 0,
            failure: None,
            is_dropped: false,
        };
        let shared = Arc::new(Mutex::new(state));
        let polled = shared.clone();
        Ok(Self { shared, _thread: Worker::spawn("quorate", move || run(&polled))? })
    }

    pub fn cluster(&self) -> String {
        // SAFETY: Locked. The name is a C string that lives as long as the client.
        self.with(|client| unsafe { CStr::from_ptr(sys::quorate_cluster_name(client)) }.to_string_lossy().into())
    }

    /// Runs `step` under the lock.
    pub fn with<R>(&self, step: impl FnOnce(*mut sys::quorate_client) -> R) -> R {
        self.locked(|state| step(state.client.0))
    }

    fn locked<R>(&self, step: impl FnOnce(&mut State) -> R) -> R {
        let mut state = lock(&self.shared);
        let result = step(&mut state);
        state.notify(0);
        result
    }

    /// Wakes all futures that wait for a poll.
    pub fn wake_all(&self) {
        lock(&self.shared).wake();
    }

    fn retry<R>(&self, mut attempt: impl FnMut(&mut State) -> Poll<Result<R>>) -> impl Future<Output = Result<R>> {
        poll_fn(move |context| {
            let state = &mut *lock(&self.shared);
            if let Some(failure) = &state.failure {
                return Poll::Ready(Err(failure.clone()));
            }
            let (result, waker) = (attempt(state), context.waker());
            if result.is_pending() && !state.wakers.last().is_some_and(|w| w.will_wake(waker)) {
                state.wakers.push(waker.clone());
            }
            let unanswered = mem::take(&mut state.unanswered);
            state.notify(unanswered);
            result
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let mut state = lock(&self.shared);
        state.is_dropped = true;
        state.wake();
    }
}

fn connect(settings: &Settings) -> Result<Pointer<sys::quorate_client>> {
    let (mut config, mut client) = (ptr::null_mut(), ptr::null_mut());
    // SAFETY: Only this thread knows `config`, which lives until the last call. It copies its texts.
    unsafe {
        check(sys::quorate_config_create(&mut config))?;
        let result = settings.iter().try_for_each(|(name, value)| {
            check(sys::quorate_config_set(config, c_string(name)?.as_ptr(), c_string(value)?.as_ptr()))
        });
        let result = result.and_then(|()| check(sys::quorate_connect_async(config, &mut client)));
        sys::quorate_config_destroy(config);
        result.map(|()| Pointer(client))
    }
}

/// The signature of `quorate_writer_open` and its like.
pub(crate) type Open<T> =
    unsafe extern "C" fn(*mut sys::quorate_client, *const c_char, *const *const c_char, *mut *mut T) -> c_int;

/// Owns an open object of the library.
pub(crate) struct Handle<T: Object> {
    pub connection: Arc<Connection>,
    object: Pointer<T>,
    /// How long the object may try to finish after the drop.
    pub finish_limit: Duration,
}

impl<T: Object> Handle<T> {
    /// # Safety
    /// `open` must behave like `quorate_writer_open`.
    pub unsafe fn open(connection: Arc<Connection>, open: Open<T>, log: &str, settings: &Settings) -> Result<Self> {
        let log = c_string(log)?;
        let texts = settings.iter().flat_map(|(name, value)| [c_string(name), c_string(value)]);
        let texts = texts.collect::<Result<Vec<_>>>()?;
        let list = Vec::from_iter(texts.iter().map(|text| text.as_ptr()).chain([ptr::null()]));
        // SAFETY: Locked. The list ends with NULL, and `texts` outlives the call.
        unsafe { Self::create(connection, |client, object| open(client, log.as_ptr(), list.as_ptr(), object)) }
    }

    /// # Safety
    /// If `create` returns `OK`, it must have stored an open object of this client.
    pub unsafe fn create(
        connection: Arc<Connection>,
        create: impl FnOnce(*mut sys::quorate_client, *mut *mut T) -> c_int,
    ) -> Result<Self> {
        let mut object = ptr::null_mut();
        connection.with(|client| check(create(client, &mut object)))?;
        Ok(Self { connection, object: Pointer(object), finish_limit: FINISH_LIMIT })
    }

    /// Runs `step` under the lock.
    pub fn with<R>(&self, step: impl FnOnce(*mut T, &mut State) -> R) -> R {
        self.connection.locked(|state| step(self.object.0, state))
    }

    /// Runs `attempt` under the lock, and again after each poll until it is ready.
    pub fn retry<R>(
        &self,
        mut attempt: impl FnMut(*mut T, &mut State) -> Poll<Result<R>>,
    ) -> impl Future<Output = Result<R>> {
        self.connection.retry(move |state| attempt(self.object.0, state))
    }

    /// As `retry`, for an attempt that is one call of the library.
    pub fn call(&self, mut call: impl FnMut(*mut T) -> c_int) -> impl Future<Output = Result<()>> {
        self.retry(move |object, _| progress(call(object)))
    }

    pub async fn finish(&self) -> Result<()> {
        // SAFETY: Locked.
        self.call(|object| unsafe { T::FINISH(object, 0) }).await
    }

    /// Runs `step` under the lock, with this object and one of the same client.
    pub fn with_other<U: Object, R>(&self, other: &Handle<U>, step: impl FnOnce(*mut T, *mut U) -> R) -> Option<R> {
        Arc::ptr_eq(&self.connection, &other.connection).then(|| self.with(|object, _| step(object, other.object.0)))
    }
}

impl<T: Object> Drop for Handle<T> {
    fn drop(&mut self) {
        let object = Pointer(self.object.0);
        let finish: Finishing = Box::new(move |state, is_late| {
            let object = object.get();
            // SAFETY: Locked. The handle is gone, and the caller forgets a closed object.
            if !is_late && unsafe { T::FINISH(object, 0) } == sys::QUORATE_AGAIN {
                return false;
            }
            if let Some(mut tracker) = state.trackers.remove(&object.addr()) {
                tracker.close(&mut state.wakers);
            }
            // SAFETY: As above.
            unsafe { T::CLOSE(object) };
            true
        });
        let deadline = Instant::now() + self.finish_limit;
        let mut state = lock(&self.connection.shared);
        state.finishing.push((deadline, finish));
        state.wake();
    }
}

impl<T: Object> fmt::Debug for Handle<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object.0.fmt(formatter)
    }
}
