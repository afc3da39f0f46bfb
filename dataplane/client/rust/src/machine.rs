//! Replicated state machines: the handle. `instance.rs` runs the application's code.

use std::collections::VecDeque;
use std::ffi::{CStr, c_int};
use std::future::poll_fn;
use std::ops::RangeInclusive;
use std::panic::{self, AssertUnwindSafe};
use std::pin::pin;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use std::{fmt, ptr};

use crate::builder::{Settings, c_string};
use crate::connection::{Connection, Handle, Object, Worker};
use crate::error::{check, progress};
use crate::instance::Instance;
use crate::promise::{Promise, lock};
use crate::sys::{self, quorate_machine};
use crate::{Builder, Client, Delivery, Error, ErrorKind, Result, StateMachine};

impl Object for quorate_machine {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_machine_leave;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_machine_close;
}

pub(crate) type Read<S> = Box<dyn FnOnce(Result<&S>) + Send>;

/// Who waits for the instance's thread. Take this lock after the client's, never before.
pub(crate) struct Waiting<S> {
    /// In the order of their tickets, which is that of their events.
    pub commands: VecDeque<Promise<Vec<u8>>>,
    pub reads: VecDeque<Read<S>>,
    pub queries: VecDeque<Promise<Vec<u8>>>,
    /// Why the instance ends. Nothing joins the queues once this is set.
    pub end: Option<Error>,
    /// `None` once the thread has finished.
    pub watchers: Option<Vec<Promise<()>>>,
}

/// One instance of a replicated state machine. Share it between tasks in an `Arc`.
///
/// A thread of its own runs the [`StateMachine`], so that a slow call does not cost the lease. An
/// error that ends the instance fails all waiting and later calls.
pub struct Machine<S> {
    /// The thread owns the object, so that its end gives up the lease whatever handles remain.
    handle: Weak<Handle<quorate_machine>>,
    waiting: Arc<Mutex<Waiting<S>>>,
    _thread: Worker,
    connection: Arc<Connection>,
}

/// How far an instance is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The offset of the next command to apply.
    pub applied: u64,
    /// The end of the commands, as last heard.
    pub end: u64,
    /// `applied` of the latest complete snapshot, as last heard; 0 without one.
    pub snapshot: u64,
    /// The fencing token of this instance's lease; 0 if it is not elected.
    pub epoch: u64,
    /// For how long it still holds that lease.
    pub lease_left: Duration,
    /// The size of the outputs that are not published yet, as far as this instance knows.
    pub unpublished_bytes: u64,
}

impl Client {
    /// Starts an instance on a log with three partitions. `state` is the state before the first
    /// command. The settings are those of `quorate_machine_open`.
    pub fn machine<S: StateMachine>(&self, log: &str, state: S) -> Builder<Machine<S>> {
        let (connection, log) = (self.connection.clone(), log.to_owned());
        let program =
            std::any::type_name::<S>().split('<').next().and_then(|path| path.rsplit("::").next()).unwrap_or_default();
        Builder::new(async move |settings| Machine::open(connection, &log, &settings, state))
            .set("keep_initial", "yes")
            .program(program)
    }
}

impl<S> Builder<Machine<S>> {
    /// Names the program, which must be the same in all candidates; by default the state's type.
    pub fn program(self, name: &str) -> Self {
        self.set("program", name)
    }

    /// The versions of its code that the state machine supports; by default only 0.
    pub fn versions(self, versions: RangeInclusive<u32>) -> Self {
        self.set("versions", format!("{}-{}", versions.start(), versions.end()))
    }

    /// What observers of the election see; by default `HOST:PID`.
    pub fn name(self, name: &str) -> Self {
        self.set("name", name)
    }

    /// A silent elected instance is replaced after so long; at least 50 ms, by default 5 seconds.
    pub fn lease(self, lease: Duration) -> Self {
        self.set("lease_ms", lease.as_millis())
    }
}

impl<S: StateMachine> Machine<S> {
    pub(crate) fn open(connection: Arc<Connection>, log: &str, settings: &Settings, state: S) -> Result<Self> {
        // SAFETY: This function behaves as `open` requires.
        let mut handle = unsafe { Handle::open(connection.clone(), sys::quorate_machine_open, log, settings) }?;
        handle.finish_limit = Duration::ZERO; // the thread leaves before it drops the handle
        let (commands, reads, queries) = Default::default();
        let waiting = Waiting { commands, reads, queries, end: None, watchers: Some(Vec::new()) };
        let (handle, waiting) = (Arc::new(handle), Arc::new(Mutex::new(waiting)));
        let weak = Arc::downgrade(&handle);
        let instance = Instance { handle, waiting: waiting.clone() };
        let _thread = Worker::spawn("quorate-machine", move || instance.run(state))?;
        Ok(Machine { handle: weak, waiting, _thread, connection })
    }

    /// Submits a command, and returns the result of [`StateMachine::apply`].
    ///
    /// After a dropped future the command is in doubt: it may still apply, once. To wait again, use
    /// [`send`](Self::send) or [`submit_once`](Self::submit_once).
    pub async fn submit(&self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.take(command.as_ref(), None, 0).await?.await
    }

    /// As [`submit`](Self::submit), but the command applies only if `sequence` is above all earlier
    /// ones of `sender`. Wait for each result before you send the next.
    ///
    /// Cancel safe: repeat the call, at any instance. That returns the first result, or
    /// [`ErrorKind::Stale`] if the machine has forgotten it. Another command with the same
    /// `sequence` gets [`ErrorKind::Conflict`].
    pub async fn submit_once(&self, sender: &str, sequence: u64, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.take(command.as_ref(), Some(&c_string(sender)?), sequence).await?.await
    }

    /// Copies a command into the buffer, and waits only if that is full. The commands of one
    /// instance apply in the order of sending.
    ///
    /// Cancel safe: after an error or a dropped future, the instance has not taken the command.
    pub async fn send(&self, command: impl AsRef<[u8]>) -> Result<Delivery<Vec<u8>>> {
        self.take(command.as_ref(), None, 0).await
    }

    async fn take(&self, data: &[u8], sender: Option<&CStr>, sequence: u64) -> Result<Delivery<Vec<u8>>> {
        let promise = Promise::new();
        let attempt = |machine, _: &mut _| {
            self.unless_ended(|waiting| {
                let mut command = sys::quorate_command::new();
                (command.data, command.size_bytes) = (data.as_ptr().cast(), data.len());
                (command.sender, command.sequence) = (sender.map_or(ptr::null(), CStr::as_ptr), sequence);
                // SAFETY: Locked. The command points to this function's arguments.
                let taken = progress(unsafe { sys::quorate_machine_submit(machine, &command, 0, ptr::null_mut()) });
                taken.map_ok(|()| waiting.commands.push_back(promise.clone()))
            })?
        };
        // A future that waits for room must not keep an ended instance open.
        poll_fn(|context| pin!(self.handle()?.retry(attempt)).poll(context)).await?;
        Ok(Delivery(promise))
    }

    pub(crate) async fn query(&self, request: &[u8]) -> Result<Vec<u8>> {
        let promise = Promise::new();
        let attempt = |machine, _: &mut _| {
            self.unless_ended(|waiting| {
                let data = request.as_ptr().cast();
                // SAFETY: Locked.
                let taken =
                    progress(unsafe { sys::quorate_machine_query(machine, data, request.len(), 0, ptr::null_mut()) });
                taken.map_ok(|()| waiting.queries.push_back(promise.clone()))
            })?
        };
        poll_fn(|context| pin!(self.handle()?.retry(attempt)).poll(context)).await?;
        promise.await
    }

    /// Runs `function` on a state that has every command that any instance had applied before: a
    /// linearizable read, which writes nothing. It runs on the instance's thread, so keep it short.
    /// If it panics, so does this future, and the instance continues.
    ///
    /// Cancel safe: `function` may still run, and its result is dropped.
    pub async fn read<R: Send + 'static>(&self, function: impl FnOnce(&S) -> R + Send + 'static) -> Result<R> {
        let promise = Promise::new();
        let answer = promise.clone();
        let mut read: Option<Read<S>> = Some(Box::new(move |state| {
            answer.fulfil(state.map(|state| panic::catch_unwind(AssertUnwindSafe(|| function(state)))));
        }));
        self.with(|machine, waiting| {
            waiting.reads.extend(read.take()); // a refused function is dropped outside the locks
            // SAFETY: Locked.
            unsafe { sys::quorate_machine_sync(machine) };
        })?;
        Ok(promise.await?.unwrap_or_else(|payload| panic::resume_unwind(payload)))
    }

    /// How far this instance is.
    pub fn status(&self) -> Result<Status> {
        let mut raw = sys::quorate_machine_status::new();
        // SAFETY: Locked.
        self.with(|machine, _| check(unsafe { sys::quorate_machine_status(machine, &mut raw) }))??;
        let sys::quorate_machine_status { applied, end, snapshot, epoch, unpublished_bytes, .. } = raw;
        let lease_left = Duration::from_nanos(raw.left_ns);
        Ok(Status { applied, end, snapshot, epoch, lease_left, unpublished_bytes })
    }

    /// True while this instance holds the lease, and so runs the timer and publishes the outputs.
    pub fn is_elected(&self) -> bool {
        self.status().is_ok_and(|status| !status.lease_left.is_zero())
    }

    /// Lets this instance save soon, unless a snapshot has all that it has applied.
    pub fn request_snapshot(&self) -> Result<()> {
        // SAFETY: Locked.
        self.with(|machine, _| unsafe { sys::quorate_machine_request_snapshot(machine) })
    }

    /// Waits until the instance has ended. Returns its error, or `Ok` if it was closed.
    /// Cancel safe: it changes nothing.
    pub async fn ended(&self) -> Result<()> {
        let watcher = lock(&self.waiting).watchers.as_mut().map(|watchers| {
            let promise = Promise::new();
            watchers.retain(|watcher| !watcher.is_abandoned());
            watchers.push(promise.clone());
            promise
        });
        if let Some(watcher) = watcher {
            watcher.await?;
        }
        self.unless_ended(|_| ()).or_else(|error| if error.kind() == ErrorKind::Closed { Ok(()) } else { Err(error) })
    }

    /// Ends the instance, and returns as [`ended`](Self::ended) does. For at most two seconds, it
    /// publishes its outputs and resigns. Commands without a result fail in doubt.
    ///
    /// Cancel safe: the instance continues to close in the background.
    pub async fn close(&self) -> Result<()> {
        self.stop();
        self.ended().await
    }
}

impl<S> Machine<S> {
    fn unless_ended<R>(&self, step: impl FnOnce(&mut Waiting<S>) -> R) -> Result<R> {
        let mut waiting = lock(&self.waiting);
        waiting.end.clone().map_or_else(|| Ok(step(&mut waiting)), Err)
    }

    fn handle(&self) -> Result<Arc<Handle<quorate_machine>>> {
        self.unless_ended(|_| self.handle.upgrade().expect("the thread sets `end` before it closes"))
    }

    /// Runs `step` under both locks.
    fn with<R>(&self, step: impl FnOnce(*mut quorate_machine, &mut Waiting<S>) -> R) -> Result<R> {
        self.handle()?.with(|machine, _| self.unless_ended(|waiting| step(machine, waiting)))
    }

    fn stop(&self) {
        let closed = Error::new(ErrorKind::Closed, "the machine is closed: open a new one");
        lock(&self.waiting).end.get_or_insert(closed);
        self.connection.wake_all();
    }
}

impl<S> Drop for Machine<S> {
    fn drop(&mut self) {
        self.stop();
    }
}

impl<S> fmt::Debug for Machine<S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Machine").finish_non_exhaustive()
    }
}
