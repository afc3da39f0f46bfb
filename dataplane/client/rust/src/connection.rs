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
use std::fs::File;
use std::future::poll_fn;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd};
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

/// After so many plain sends between two turns, the thread sleeps for at most a millisecond, and
/// further ones wait for that. Asking whether to wake it would cost as much as sending.
const STREAM_RECORDS: usize = 64;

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
    /// `None` if the thread will poll soon.
    sleeps_until: Option<Instant>,
    /// Plain sends since the last turn.
    streamed: usize,
    is_streaming: bool,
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
        let deadlines = self.finishing.iter().map(|(deadline, _)| *deadline - now);
        self.is_streaming = mem::take(&mut self.streamed) >= STREAM_RECORDS;
        let nap = self.is_streaming.then_some(Duration::from_millis(1));
        let sleep = deadlines.chain(nap).fold(self.next_timeout(), Duration::min);
        self.sleeps_until = Some(now + sleep);
        sleep.as_micros().div_ceil(1000) as c_int
    }

    fn next_timeout(&self) -> Duration {
        // SAFETY: Locked.
        let ms = unsafe { sys::quorate_next_timeout(self.client.0) };
        Duration::from_millis(ms.try_into().unwrap_or(3_600_000))
    }

    /// Returns true if the thread must wake, to send the record or to shorten its sleep.
    #[inline]
    fn note_plain_send(&mut self) -> bool {
        self.streamed += 1;
        !self.is_streaming && (self.streamed == STREAM_RECORDS || self.is_overslept())
    }

    /// True if a call has left work that cannot wait for the end of the thread's sleep.
    fn is_overslept(&self) -> bool {
        self.sleeps_until.is_some_and(|until| {
            let timeout = self.next_timeout(); // rounded up to a millisecond
            timeout.is_zero() || Instant::now() + timeout + Duration::from_millis(1) < until
        })
    }
}

impl Drop for State {
    fn drop(&mut self) {
        // SAFETY: The thread and all handles are gone, because each of them kept the state alive.
        unsafe { sys::quorate_close(self.client.0) }
    }
}

struct Shared {
    state: Mutex<State>,
    /// An eventfd that ends the thread's sleep.
    bell: File,
}

impl Shared {
    /// Runs `step` under the lock, and then wakes the thread if it sleeps and `is_due` says so.
    #[inline]
    fn locked<R>(&self, step: impl FnOnce(&mut State) -> R, is_due: impl FnOnce(&mut State, &R) -> bool) -> R {
        let mut state = lock(&self.state);
        let result = step(&mut state);
        let rings = is_due(&mut state, &result) && state.sleeps_until.take().is_some();
        drop(state);
        if rings {
            _ = (&self.bell).write(&1u64.to_ne_bytes()); // fails only if the counter overflows
        }
        result
    }

    fn run(&self) {
        // SAFETY: Locked, until the end of the statement.
        let client_fd = unsafe { sys::quorate_fd(lock(&self.state).client.0) };
        let mut wakers = Vec::new();
        loop {
            let mut state = lock(&self.state);
            let timeout_ms = state.turn();
            let ends = state.failure.is_some() || state.is_dropped && state.finishing.is_empty();
            mem::swap(&mut wakers, &mut state.wakers);
            drop(state);
            wakers.drain(..).for_each(Waker::wake);
            if ends {
                return;
            }
            let mut fds =
                [client_fd, self.bell.as_raw_fd()].map(|fd| sys::pollfd { fd, events: sys::POLLIN, revents: 0 });
            // SAFETY: The array has two elements. A signal only causes an early turn.
            if unsafe { sys::poll(fds.as_mut_ptr(), 2, timeout_ms) } > 0 && fds[1].revents != 0 {
                _ = (&self.bell).read(&mut [0; 8]);
            }
        }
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
    shared: Arc<Shared>,
    _thread: Worker,
}

impl Connection {
    pub async fn open(settings: Arc<Settings>) -> Result<Self> {
        let connection = aside(move || Self::start(&settings)).await?;
        // SAFETY: Locked.
        let connected = |state: &mut State| progress(unsafe { sys::quorate_connect_wait(state.client.0, 0) });
        connection.retry(false, connected).await?;
        Ok(connection)
    }

    /// Blocks if a control daemon must first name the nodes.
    fn start(settings: &Settings) -> Result<Self> {
        let bell = match sys::eventfd(0, sys::EFD_CLOEXEC) {
            -1 => return Err(io::Error::last_os_error().into()),
            // SAFETY: The descriptor is new, so nothing else owns it.
            fd => unsafe { File::from_raw_fd(fd) },
        };
        let state = State {
            client: connect(settings)?,
            trackers: BTreeMap::new(),
            wakers: Vec::new(),
            finishing: Vec::new(),
            sleeps_until: None,
            streamed: 0,
            is_streaming: false,
            failure: None,
            is_dropped: false,
        };
        let shared = Arc::new(Shared { state: Mutex::new(state), bell });
        let polled = shared.clone();
        Ok(Self { shared, _thread: Worker::spawn("quorate", move || polled.run())? })
    }

    pub fn cluster(&self) -> String {
        // SAFETY: Locked. The name is a C string that lives as long as the client.
        self.with(|client| unsafe { CStr::from_ptr(sys::quorate_cluster_name(client)) }.to_string_lossy().into())
    }

    /// Runs `step` under the lock.
    pub fn with<R>(&self, step: impl FnOnce(*mut sys::quorate_client) -> R) -> R {
        self.shared.locked(|state| step(state.client.0), |state, _| state.is_overslept())
    }

    /// Wakes all futures that wait for a poll.
    pub fn wake_all(&self) {
        self.shared.locked(|_| (), |_, _| true);
    }

    fn retry<R>(
        &self,
        is_plain_send: bool,
        mut attempt: impl FnMut(&mut State) -> Poll<Result<R>>,
    ) -> impl Future<Output = Result<R>> {
        poll_fn(move |context| {
            let step = |state: &mut State| {
                if let Some(failure) = &state.failure {
                    return Poll::Ready(Err(failure.clone()));
                }
                let (result, waker) = (attempt(state), context.waker());
                if result.is_pending() && !state.wakers.last().is_some_and(|w| w.will_wake(waker)) {
                    state.wakers.push(waker.clone());
                }
                result
            };
            self.shared.locked(step, |state, result| {
                if is_plain_send && result.is_ready() { state.note_plain_send() } else { state.is_overslept() }
            })
        })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.shared.locked(|state| state.is_dropped = true, |_, _| true);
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
        self.connection.shared.locked(|state| step(self.object.0, state), |state, _| state.is_overslept())
    }

    /// Runs `attempt` under the lock, and again after each poll until it is ready.
    pub fn retry<R>(
        &self,
        attempt: impl FnMut(*mut T, &mut State) -> Poll<Result<R>>,
    ) -> impl Future<Output = Result<R>> {
        self.retry_send(false, attempt)
    }

    /// As `retry`. A send is plain if nobody awaits its result: see `STREAM_RECORDS`.
    pub fn retry_send<R>(
        &self,
        is_plain: bool,
        mut attempt: impl FnMut(*mut T, &mut State) -> Poll<Result<R>>,
    ) -> impl Future<Output = Result<R>> {
        self.connection.retry(is_plain, move |state| attempt(self.object.0, state))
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
        self.connection.shared.locked(|state| state.finishing.push((deadline, finish)), |_, _| true);
    }
}

impl<T: Object> fmt::Debug for Handle<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.object.0.fmt(formatter)
    }
}
