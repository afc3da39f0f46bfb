//! Transactions, which append to any partitions of any logs together or not at all.

use std::ffi::{CStr, CString, c_char, c_int};
use std::task::{Poll, ready};
use std::time::Duration;

use crate::builder::c_string;
use crate::connection::{Connection, Handle, Object};
use crate::error::{check, progress};
use crate::promise::aside;
use crate::sys::{self, quorate_transactor};
use crate::{Builder, Client, Consumer, Error, ErrorKind, Message, Result};

impl Object for quorate_transactor {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_transactor_settle;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_transactor_close;
}

/// Runs one transaction at a time, and keeps its sessions from one to the next.
#[derive(Debug)]
pub struct Transactor {
    handle: Handle<quorate_transactor>,
    in_doubt: Option<String>,
}

/// An open transaction. Dropping it aborts it. A call that fails aborts it too, and the commit then
/// fails with the same error.
#[derive(Debug)]
#[must_use = "a transaction aborts unless you commit it"]
pub struct Transaction<'a> {
    transactor: &'a mut Transactor,
    /// Why this crate, and not the library, has refused a call.
    refusal: Option<Error>,
    is_in_doubt: bool,
}

/// What a committed transaction has appended to one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Part {
    /// The log.
    pub log: String,
    /// The partition.
    pub partition: u32,
    /// The offset of the first record; `None` if its acknowledgement was lost.
    pub offset: Option<u64>,
    /// The number of records; 0 if the partition had only a condition, a name or a group's offset.
    pub count: u64,
}

/// The final state of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// All its records are durable.
    Committed,
    /// None of its records becomes visible.
    Aborted,
    /// The cluster no longer knows.
    Forgotten,
}

unsafe extern "C" fn open(
    client: *mut sys::quorate_client,
    _log: *const c_char,
    settings: *const *const c_char,
    ret_transactor: *mut *mut quorate_transactor,
) -> c_int {
    // SAFETY: The caller vouches for the same arguments.
    unsafe { sys::quorate_transactor_open(client, settings, ret_transactor) }
}

impl Client {
    /// Opens a transactor. The settings are those of `quorate_transactor_open`.
    pub fn transactor(&self) -> Builder<Transactor> {
        let connection = self.connection.clone();
        Builder::new(async move |settings| {
            // SAFETY: This function behaves as `Handle::open` requires.
            let handle = unsafe { Handle::open(connection, open, "", &settings) }?;
            Ok(Transactor { handle, in_doubt: None })
        })
    }

    /// The final outcome of the transaction with this id. The call decides an undecided one.
    ///
    /// Cancel safe: the transaction may get decided all the same, and a later call says how.
    pub async fn outcome(&self, id: &str) -> Result<Outcome> {
        // The library blocks in this call, so it gets a connection of its own.
        let (id, connection) = (c_string(id)?, Connection::open(self.settings.clone()).await?);
        if connection.cluster() != self.cluster() {
            let reason = "the environment now names another cluster: connect with endpoints, and ask again";
            return Err(Error::new(ErrorKind::Foreign, reason));
        }
        let ask = move || {
            let mut state = 0;
            // SAFETY: Locked.
            connection.with(|raw| check(unsafe { sys::quorate_transaction_outcome(raw, id.as_ptr(), &mut state) }))?;
            Ok(match state {
                sys::QUORATE_TRANSACTION_COMMITTED => Outcome::Committed,
                sys::QUORATE_TRANSACTION_ABORTED => Outcome::Aborted,
                _ => Outcome::Forgotten,
            })
        };
        aside(ask).await
    }
}

impl Builder<Transactor> {
    /// Fences the older transactors of this name. Partition 0 of `log` keeps the name, so all
    /// instances of a program must choose the same log.
    pub fn name(self, name: &str, log: &str) -> Self {
        self.set("name", name).set("name_log", log)
    }

    /// The nodes abort a transaction that stays open so long after it has streamed records.
    pub fn timeout(self, timeout: Duration) -> Self {
        self.set("timeout_ms", timeout.as_millis())
    }
}

impl Transactor {
    /// Begins a transaction. Only the first call of a named transactor waits, to take the name.
    ///
    /// Cancel safe: no transaction has begun, though the transactor may still take its name.
    pub async fn begin(&mut self) -> Result<Transaction<'_>> {
        // SAFETY: Locked.
        self.handle.call(|raw| unsafe { sys::quorate_transaction_begin(raw, 0) }).await?;
        self.in_doubt = None;
        Ok(Transaction { transactor: self, refusal: None, is_in_doubt: false })
    }

    /// The id of the latest transaction, if it may or may not be committed: ask [`Client::outcome`].
    pub fn in_doubt(&self) -> Option<&str> {
        self.in_doubt.as_deref()
    }

    /// Waits until all partitions know the outcomes of the finished transactions, which spares the
    /// nodes some work. Readers do not need this call. Cancel safe: it changes no outcome.
    pub async fn settle(&mut self) -> Result<()> {
        self.handle.finish().await
    }
}

impl Transaction<'_> {
    /// Adds a record. The records without a key or a partition share one partition of their log.
    ///
    /// Cancel safe: a dropped future has not added the record, and the transaction stays open.
    pub async fn send<'a>(&mut self, log: &str, message: impl Into<Message<'a>>) -> Result<()> {
        let (log, message) = (self.name(log)?, message.into());
        // SAFETY: Locked. The message borrows what it points to.
        self.call(|raw| unsafe { sys::quorate_transaction_send(raw, log.as_ptr(), message.raw(), 0) }).await
    }

    /// Lets the commit fail with [`ErrorKind::Conflict`] unless the partition ends at `offset`.
    /// Call it before the partition's first record.
    ///
    /// Cancel safe: a dropped future has not added the condition.
    pub async fn expect(&mut self, log: &str, partition: u32, offset: u64) -> Result<()> {
        let log = self.name(log)?;
        // SAFETY: Locked.
        self.call(|raw| unsafe { sys::quorate_transaction_expect(raw, log.as_ptr(), partition, offset, 0) }).await
    }

    /// Lets the commit fail with [`ErrorKind::Fenced`] unless `epoch` still holds the partition's
    /// fence. Call it before the partition's first record.
    ///
    /// Cancel safe: a dropped future has not added the condition.
    pub async fn hold_fence(&mut self, log: &str, partition: u32, epoch: u64) -> Result<()> {
        let log = self.name(log)?;
        // SAFETY: Locked.
        self.call(|raw| unsafe { sys::quorate_transaction_hold_fence(raw, log.as_ptr(), partition, epoch, 0) }).await
    }

    /// Commits the group's offsets too, for all records that `member` has returned. After an abort,
    /// it returns them again. The member needs [`Builder::explicit_commits`] and the same client.
    /// Call this first, and take no more records until the transaction has ended.
    pub fn consume(&mut self, member: &Consumer) -> Result<()> {
        // SAFETY: Locked, for both objects.
        let add = |raw, member| check(unsafe { sys::quorate_transaction_consume(raw, member) });
        let handle = &self.transactor.handle;
        let result = if member.marks_itself { None } else { handle.with_other(&member.handle, add) };
        let reason = "open the consumer on the transactor's client, with explicit commits";
        result.unwrap_or_else(|| Err(self.refuse(Error::new(ErrorKind::Config, reason))))
    }

    /// Streams the records so far, and waits until they are durable. Readers of their partitions
    /// then wait for the outcome. Cancel safe: the transaction stays open.
    pub async fn flush(&mut self) -> Result<()> {
        // SAFETY: Locked.
        self.call(|raw| unsafe { sys::quorate_transaction_flush(raw, 0) }).await
    }

    /// The id, for a process that may have to ask [`Client::outcome`] after a crash of this one.
    /// The transaction needs a record or a condition first. Cancel safe: it stays open.
    pub async fn id(&mut self) -> Result<String> {
        // SAFETY: Locked.
        self.transactor.handle.retry(|raw, _| unsafe { id_of(raw) }).await
    }

    /// Commits, and returns the parts in the order of first use. After an error that is not
    /// [in doubt](Error::is_in_doubt), the transaction is aborted.
    ///
    /// After a dropped future, the transaction is aborted unless [`Transactor::in_doubt`] names it.
    pub async fn commit(mut self) -> Result<Vec<Part>> {
        if let Some(refusal) = self.refusal.take() {
            return Err(refusal);
        }
        let mut has_answer = false;
        let attempt = |transactor, _: &mut _| {
            // SAFETY: Locked.
            let result = ready!(progress(unsafe { sys::quorate_transaction_commit(transactor, 0) }));
            has_answer = true;
            let part = |index| {
                let mut raw = sys::quorate_part::new();
                // SAFETY: Locked. The name is a C string, valid until the next transaction.
                let log = unsafe {
                    check(sys::quorate_transaction_part(transactor, index, &mut raw)).ok()?;
                    CStr::from_ptr(raw.log).to_string_lossy().into_owned()
                };
                let offset = (raw.offset != sys::QUORATE_UNKNOWN_OFFSET).then_some(raw.offset);
                Some(Part { log, partition: raw.partition, offset, count: raw.count })
            };
            Poll::Ready(result.map(|()| (0..).map_while(part).collect()))
        };
        let result = self.transactor.handle.retry(attempt).await;
        let result = result.map_err(|error| error.in_doubt(!has_answer));
        self.is_in_doubt = result.as_ref().is_err_and(Error::is_in_doubt);
        result
    }

    /// Ends the transaction without its records, as dropping it does.
    pub fn abort(self) {}

    fn call(&self, call: impl FnMut(*mut quorate_transactor) -> c_int) -> impl Future<Output = Result<()>> {
        self.transactor.handle.call(call)
    }

    fn name(&mut self, log: &str) -> Result<CString> {
        c_string(log).map_err(|error| self.refuse(error))
    }

    fn refuse(&mut self, error: Error) -> Error {
        self.refusal.get_or_insert(error).clone()
    }
}

impl Drop for Transaction<'_> {
    fn drop(&mut self) {
        // SAFETY: Locked. After a finished commit, the abort does nothing.
        let id = self.transactor.handle.with(|raw, _| unsafe {
            let is_aborted = sys::quorate_transaction_abort(raw) == sys::QUORATE_OK;
            (self.is_in_doubt || !is_aborted).then(|| id_of(raw))
        });
        if let Some(Poll::Ready(Ok(id))) = id {
            self.transactor.in_doubt = Some(id);
        }
    }
}

/// # Safety
/// The transactor must be open, and its client locked.
unsafe fn id_of(transactor: *mut quorate_transactor) -> Poll<Result<String>> {
    let mut id = [0; sys::QUORATE_TRANSACTION_ID_BYTES];
    // SAFETY: The array has the size that the call requires, and receives a C string.
    unsafe {
        ready!(progress(sys::quorate_transaction_id(transactor, 0, id.as_mut_ptr())))?;
        Poll::Ready(Ok(CStr::from_ptr(id.as_ptr()).to_string_lossy().into_owned()))
    }
}
