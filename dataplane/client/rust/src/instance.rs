//! The thread of a state machine's instance. It takes the library's events, and calls the
//! application with no lock held.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::ffi::{c_int, c_void};
use std::io::{self, BufRead, BufWriter, Cursor, Write};
use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, Mutex};
use std::task::{Poll, ready};
use std::thread::{self, Scope};
use std::time::SystemTime;
use std::{mem, ptr};

use crate::builder::c_string;
use crate::connection::{FINISH_LIMIT, Handle};
use crate::error::{check, progress};
use crate::machine::Waiting;
use crate::promise::lock;
use crate::record::{borrow, nanoseconds, time_of};
use crate::sys::{self, quorate_event, quorate_machine};
use crate::{Error, ErrorKind, Message, Result, Wait};

/// The application's part of a [`Machine`](crate::Machine).
///
/// `apply`, `on_timer` and `on_switch` must be deterministic: they may depend only on the state, the command and
/// the [`Context`]. Beware of the order of a `HashMap`. No method may wait for its own machine.
pub trait StateMachine: Send + 'static {
    /// Applies a command. Whoever has submitted it gets the result. After a panic, `load` undoes the
    /// command, and the machine skips it if all instances have panicked.
    fn apply(&mut self, command: &[u8], context: &mut Context<'_>) -> Vec<u8>;

    /// Writes the whole state. After an error or a panic, the instance warns and continues.
    fn save(&self, output: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state by what `save` has written. Return an error of `input`, and another
    /// load follows. After any other error, or a panic, that load gets the previous snapshot. Without
    /// one, the instance ends.
    fn load(&mut self, input: &mut dyn BufRead) -> io::Result<()>;

    /// The time of [`Context::set_timer`] has come. The timer is now unset.
    fn on_timer(&mut self, _context: &mut Context<'_>) {}

    /// Migrates the state to [`Context::version`].
    fn on_switch(&mut self, _context: &mut Context<'_>) {}

    /// Answers [`Caller::query`](crate::Caller::query). Return [`Error::refused`] to refuse it.
    fn on_query(&self, _request: &[u8]) -> Result<Vec<u8>> {
        Err(Error::new(ErrorKind::Unsupported, "the state has no on_query"))
    }

    /// Replaces `save` by a function with a copy of the state. Another thread runs it, while commands apply.
    fn frozen_copy(&self) -> Option<FrozenCopy> {
        None
    }

    /// A hash of the state, asked after each step and load. The instance ends with
    /// [`ErrorKind::Corrupt`] if the majority has another hash at the same offset. If the
    /// snapshot has another one, the load has failed.
    /// If the machine uses digests, an instance is elected only once it has given one.
    fn digest(&self) -> Option<u64> {
        None
    }

    /// This instance now runs the timer and publishes the outputs, with this fencing token.
    fn on_elected(&self, _epoch: u64) {}

    /// This instance is no longer elected.
    fn on_deposed(&self) {}

    /// Something fails, and the library keeps trying. By default, this prints to stderr.
    fn on_warning(&self, warning: &Error) {
        _ = writeln!(io::stderr(), "quorate: {warning}");
    }
}

/// Saves a copy of the state, as [`StateMachine::save`] would have.
pub type FrozenCopy = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// What a command, the timer or a switch may use besides the state. It is alike in all instances.
#[derive(Debug)]
pub struct Context<'a> {
    handle: &'a Handle<quorate_machine>,
    event: &'a quorate_event,
    refusal: Option<String>,
}

impl Context<'_> {
    /// The offset in the partition of the commands.
    pub fn offset(&self) -> u64 {
        self.event.offset
    }

    /// The cluster's time of this event. It never falls.
    pub fn time(&self) -> SystemTime {
        time_of(self.event.time_ns)
    }

    /// The version of the code that applies to this event.
    pub fn version(&self) -> u32 {
        self.event.version
    }

    /// Ends the command with [`ErrorKind::Refused`] and this reason. `apply` must have left the state
    /// unchanged, and returns what this does. The command's outputs and its change of the timer are dropped.
    pub fn refuse(&mut self, reason: &str) -> Vec<u8> {
        assert!(self.event.kind == sys::QUORATE_EVENT_APPLY, "only apply can refuse");
        self.refusal = Some(reason.to_owned());
        Vec::new()
    }

    /// Appends a record to another log, exactly once. It fails alike in all instances.
    pub fn emit<'a>(&mut self, log: &str, message: impl Into<Message<'a>>) -> Result<()> {
        let (log, message) = (c_string(log)?, message.into());
        // SAFETY: Locked. The message borrows what it points to.
        self.handle.with(|raw, _| check(unsafe { sys::quorate_machine_emit(raw, log.as_ptr(), message.raw()) }))
    }

    /// Sets or unsets the machine's one timer, which is part of its snapshots.
    pub fn set_timer(&mut self, time: Option<SystemTime>) {
        let ns = time.map_or(0, |time| nanoseconds(time).unwrap_or(0).max(1));
        // SAFETY: Locked. The call fails only outside a command or timer.
        self.handle.with(|raw, _| unsafe { sys::quorate_machine_set_timer(raw, ns) });
    }
}

pub(crate) struct Instance<S> {
    pub handle: Arc<Handle<quorate_machine>>,
    pub waiting: Arc<Mutex<Waiting<S>>>,
}

impl<S: StateMachine> Instance<S> {
    pub fn run(self, state: S) {
        let Err(cause) = catch(None, || thread::scope(|scope| self.serve(state, scope))).flatten();
        let mut waiting = lock(&self.waiting);
        let (commands, reads) = (mem::take(&mut waiting.commands), mem::take(&mut waiting.reads));
        let queries = mem::take(&mut waiting.queries);
        waiting.end = Some(cause.clone());
        drop(waiting);
        commands.into_iter().for_each(|command| command.fulfil(Err(cause.clone().in_doubt(true))));
        reads.into_iter().for_each(|read| read(Err(cause.clone())));
        queries.into_iter().for_each(|query| query.fulfil(Err(cause.clone())));
        // After a panic the event stays unfinished, so this publishes nothing of half a command.
        _ = self.handle.finish().wait_timeout(FINISH_LIMIT); // or the lease ends by itself
        drop(self.handle); // this also wakes the commands that wait for room
        let watchers = lock(&self.waiting).watchers.take();
        watchers.into_iter().flatten().for_each(|watcher| watcher.fulfil(Ok(())));
    }

    fn serve<'a>(&'a self, mut state: S, scope: &'a Scope<'a, '_>) -> Result<Infallible> {
        let mut data = Vec::new();
        let mut is_whole = true; // false from an aborted load until the next complete one
        let mut synced = VecDeque::new();
        loop {
            let event = self.next(&mut data).inspect_err(|_| self.finish_event())?;
            let error = (event.error != sys::QUORATE_OK).then(|| Error::from_code(event.error, &data));
            match event.kind {
                sys::QUORATE_EVENT_APPLY | sys::QUORATE_EVENT_TIMER | sys::QUORATE_EVENT_SWITCH => {
                    catch(Some(event.offset), || self.apply(&mut state, &event, &data))
                        .or_else(|panic| self.fail(panic))?;
                }
                sys::QUORATE_EVENT_QUERY => match catch(None, || state.on_query(&data)).flatten() {
                    Ok(reply) => self.reply(sys::quorate_machine_reply, &reply),
                    Err(error) if error.kind() == ErrorKind::Refused => {
                        self.reply(sys::quorate_machine_refuse, error.to_string().as_bytes())
                    }
                    Err(error) if error.kind() == ErrorKind::Unsupported => {}
                    Err(error) => self.fail(error)?,
                },
                sys::QUORATE_EVENT_DUPLICATE | sys::QUORATE_EVENT_RESULT => {
                    self.answer(error.map_or_else(|| Ok(data.clone()), Err))
                }
                sys::QUORATE_EVENT_ANSWER => {
                    let query = lock(&self.waiting).queries.pop_front();
                    query.expect("each ticket has a query").fulfil(error.map_or_else(|| Ok(data.clone()), Err));
                }
                sys::QUORATE_EVENT_FAILED => self.answer(Err(Error::from_code(event.error, &data).in_doubt(true))),
                sys::QUORATE_EVENT_SYNCED => synced.push_back(error),
                sys::QUORATE_EVENT_SAVE => match catch(None, || state.frozen_copy()) {
                    Ok(Some(frozen)) => drop(scope.spawn(|| self.save(frozen))), // It fails only if the instance ends.
                    Ok(None) => self.save(|output| state.save(output))?,
                    Err(panic) => _ = Snapshot::new(self).conclude("save", Err(panic))?,
                },
                sys::QUORATE_EVENT_LOAD => is_whole = self.load(&mut state)?,
                sys::QUORATE_EVENT_ELECTED => state.on_elected(event.epoch),
                sys::QUORATE_EVENT_DEPOSED => state.on_deposed(),
                sys::QUORATE_EVENT_WARNING => state.on_warning(&Error::from_code(event.error, &data)),
                _ => {}
            }
            while synced.front().is_some_and(|error| is_whole || error.is_some()) {
                let read = lock(&self.waiting).reads.pop_front().expect("each sync has a read");
                read(synced.pop_front().flatten().map_or(Ok(&state), Err));
            }
        }
    }

    /// Blocks until `attempt` is ready, or the machine is closed.
    fn retry<R>(&self, mut attempt: impl FnMut(*mut quorate_machine) -> Poll<Result<R>>) -> Result<R> {
        let unless_closed = |machine, _: &mut _| {
            let end = lock(&self.waiting).end.clone();
            end.map_or_else(|| attempt(machine), |closed| Poll::Ready(Err(closed)))
        };
        self.handle.retry(unless_closed).wait()
    }

    fn next(&self, data: &mut Vec<u8>) -> Result<quorate_event> {
        // SAFETY: Locked. The event and its data are valid until the next call.
        self.retry(|machine| unsafe {
            let mut event = ptr::null();
            ready!(progress(sys::quorate_machine_next(machine, 0, &mut event)))?;
            borrow((*event).data.cast(), (*event).size_bytes).clone_into(data);
            Poll::Ready(Ok(*event))
        })
    }

    /// Only a further call for an event finishes the last one, and so lets its outputs be published.
    fn finish_event(&self) {
        // SAFETY: Locked. The event is valid until the next call.
        self.handle.with(|machine, _| unsafe {
            let mut event = ptr::null();
            sys::quorate_machine_leave(machine, 0);
            let has_event = sys::quorate_machine_next(machine, 0, &mut event) == sys::QUORATE_OK;
            if has_event && (*event).kind == sys::QUORATE_EVENT_SAVE {
                sys::quorate_machine_end_save(machine, false);
            }
        });
    }

    fn answer(&self, result: Result<Vec<u8>>) {
        let command = lock(&self.waiting).commands.pop_front();
        command.expect("each ticket has a command").fulfil(result);
    }

    /// If the data is too large, the library sends the caller an error instead.
    fn reply(&self, give: unsafe extern "C" fn(*mut quorate_machine, *const c_void, usize) -> c_int, data: &[u8]) {
        // SAFETY: Locked.
        self.handle.with(|raw, _| unsafe { give(raw, data.as_ptr().cast(), data.len()) });
    }

    /// Returns the failure if it ends the instance.
    fn fail(&self, failure: Error) -> Result<()> {
        let cause = c_string(&failure.to_string()).unwrap_or_default();
        // SAFETY: Locked.
        let code = self.handle.with(|raw, _| unsafe { sys::quorate_machine_fail(raw, cause.as_ptr()) });
        if code == sys::QUORATE_OK { Ok(()) } else { Err(failure) }
    }

    fn apply(&self, state: &mut S, event: &quorate_event, command: &[u8]) {
        let mut context = Context { handle: &self.handle, event, refusal: None };
        let mut reply = Vec::new();
        match event.kind {
            sys::QUORATE_EVENT_APPLY => reply = state.apply(command, &mut context),
            sys::QUORATE_EVENT_TIMER => state.on_timer(&mut context),
            _ => state.on_switch(&mut context),
        }
        if let Some(reason) = &context.refusal {
            self.reply(sys::quorate_machine_refuse, reason.as_bytes());
        } else if event.wants_reply {
            self.reply(sys::quorate_machine_reply, &reply);
        }
        if let Some(digest) = state.digest() {
            // SAFETY: Locked.
            self.handle.with(|raw, _| unsafe { sys::quorate_machine_digest(raw, digest) });
        }
        if event.ticket != 0 {
            self.answer(context.refusal.map_or(Ok(reply), |reason| Err(Error::refused(&reason))));
        }
    }

    fn save(&self, save: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<()> {
        let mut output = BufWriter::with_capacity(1 << 16, Snapshot::new(self));
        let result = catch(None, || save(&mut output).and_then(|()| output.flush()));
        let (snapshot, _unwritten) = output.into_parts();
        let is_complete = snapshot.conclude("save", result);
        // SAFETY: Locked.
        self.handle.with(|raw, _| unsafe { sys::quorate_machine_end_save(raw, matches!(is_complete, Ok(true))) });
        is_complete.map(drop)
    }

    fn load(&self, state: &mut S) -> Result<bool> {
        let mut input = Snapshot::new(self);
        let result = catch(None, || state.load(&mut input));
        let is_whole = input.conclude("load", result)?;
        let Some(digest) = is_whole.then(|| state.digest()).flatten() else { return Ok(is_whole) };
        // SAFETY: Locked.
        match self.handle.with(|raw, _| check(unsafe { sys::quorate_machine_digest(raw, digest) })) {
            Err(error) if error.kind() == ErrorKind::Aborted => Ok(false),
            result => result.map(|()| true),
        }
    }
}

fn application(what: &str) -> Error {
    Error::new(ErrorKind::Application, format!("the state machine has {what}"))
}

/// Turns a panic into an error, which names the offset of a command.
fn catch<R>(offset: Option<u64>, work: impl FnOnce() -> R) -> Result<R> {
    panic::catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
        let text = payload.downcast_ref::<String>().map(String::as_str).or(payload.downcast_ref().copied());
        let place = offset.map(|offset| format!(" (at offset {offset})")).unwrap_or_default();
        application(&format!("panicked: {}{place}", text.unwrap_or("no message")))
    })
}

/// The stream of one save or load. It remembers its failure, which the application might swallow.
struct Snapshot<'a, S> {
    instance: &'a Instance<S>,
    piece: Cursor<Vec<u8>>,
    failure: Option<Error>,
}

impl<'a, S: StateMachine> Snapshot<'a, S> {
    fn new(instance: &'a Instance<S>) -> Self {
        Self { instance, piece: Cursor::default(), failure: None }
    }

    fn retry<R>(&mut self, attempt: impl FnMut(*mut quorate_machine) -> Poll<Result<R>>) -> io::Result<R> {
        let result = self.instance.retry(attempt);
        result.map_err(|error| io::Error::other(self.failure.get_or_insert(error).clone()))
    }

    /// Returns false if the snapshot is given up. An error ends the instance.
    fn conclude(self, verb: &str, result: Result<io::Result<()>>) -> Result<bool> {
        let error = match (self.failure, result) {
            (Some(failure), _) if failure.kind() == ErrorKind::Aborted => return Ok(false),
            (Some(failure), _) => return Err(failure),
            (None, Ok(Ok(()))) => return Ok(true),
            (None, Ok(Err(error))) => application(&format!("failed to {verb}: {error}")),
            (None, Err(panic)) => panic,
        };
        let cause = c_string(&error.to_string()).unwrap_or_default();
        // SAFETY: Locked.
        let code =
            self.instance.handle.with(|raw, _| unsafe { sys::quorate_machine_fail_snapshot(raw, cause.as_ptr()) });
        if code == sys::QUORATE_OK { Ok(false) } else { Err(error) }
    }
}

impl<S: StateMachine> Write for Snapshot<'_, S> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let data = &data[..data.len().min(1 << 20)]; // hold the lock only briefly
        self.retry(|machine| {
            let mut taken = 0;
            // SAFETY: Locked.
            match progress(unsafe {
                sys::quorate_machine_save(machine, data.as_ptr().cast(), data.len(), 0, &mut taken)
            }) {
                Poll::Pending if taken != 0 => Poll::Ready(Ok(taken)),
                result => result.map_ok(|()| data.len()),
            }
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<S: StateMachine> BufRead for Snapshot<'_, S> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.piece.fill_buf()?.is_empty() {
            let mut piece = mem::take(&mut self.piece).into_inner();
            // SAFETY: Locked. The bytes are valid until the next call.
            self.retry(|machine| unsafe {
                let (mut data, mut size) = (ptr::null(), 0);
                let result = progress(sys::quorate_machine_load(machine, 0, &mut data, &mut size));
                result.map_ok(|()| borrow(data.cast(), size).clone_into(&mut piece))
            })?;
            self.piece = Cursor::new(piece);
        }
        self.piece.fill_buf()
    }

    fn consume(&mut self, count: usize) {
        self.piece.consume(count);
    }
}

impl<S: StateMachine> io::Read for Snapshot<'_, S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.fill_buf()?;
        self.piece.read(buffer)
    }
}
