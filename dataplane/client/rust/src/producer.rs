//! Writing to a log.

use std::collections::VecDeque;
use std::ffi::c_int;
use std::sync::Arc;
use std::task::{Poll, Waker, ready};
use std::{mem, ptr};

use crate::builder::Settings;
use crate::connection::{Handle, Object, Pointer, State};
use crate::error::progress;
use crate::promise::Promise;
use crate::sys::{self, quorate_writer};
use crate::{Builder, Client, Delivery, Error, ErrorKind, Message, Result};

impl Object for quorate_writer {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_writer_flush;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_writer_close;
}

/// Writes to all partitions of a log. Clones share one buffer and one list of failures.
///
/// A partition that fails gives all its pending records the error, and refuses further records
/// until [`resume`](Self::resume), so that none overtakes a failed one.
#[derive(Clone, Debug)]
pub struct Producer(Arc<Handle<quorate_writer>>);

/// The place of a record that is durable on a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// The partition.
    pub partition: u32,
    /// The offset in that partition.
    pub offset: u64,
}

/// A fence that a producer or an election's winner has taken.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Fence {
    /// The fencing token, which grows with every change of the fence.
    pub epoch: u64,
    /// The records of earlier writers lie below this offset.
    pub end: u64,
}

impl Client {
    /// Opens a producer. The settings are those of `quorate_writer_open`, except `results`.
    pub fn producer(&self, log: &str) -> Builder<Producer> {
        let (connection, log) = (self.connection.clone(), log.to_owned());
        Builder::new(async move |mut settings: Settings| {
            settings.insert("results".into(), "all".into());
            // SAFETY: This is the function that `open` describes.
            let handle = unsafe { Handle::open(connection, sys::quorate_writer_open, &log, &settings) }?;
            handle.with(|writer, state| state.trackers.insert(writer.addr(), Tracker::new(writer)));
            let producer = Producer(Arc::new(handle));
            producer.partitions().await?;
            Ok(producer)
        })
    }
}

impl Builder<Producer> {
    /// The log takes the records only while this epoch of an election holds its fence.
    pub fn epoch(self, epoch: u64) -> Self {
        self.set("epoch", epoch)
    }
}

impl Producer {
    /// Copies a record into the buffer, and waits only if that is full. [`flush`](Self::flush)
    /// reports whether it has been stored. This is the fastest way to write, and allocates nothing.
    /// A lone record leaves at once; in a fast stream it may wait a millisecond for others.
    ///
    /// Cancel safe: after an error or a dropped future, the producer has not taken the record.
    pub async fn send<'a>(&self, message: impl Into<Message<'a>>) -> Result<()> {
        self.take(&message.into(), None).await
    }

    /// As [`send`](Self::send), also when cancelled, but returns the record's own future result.
    pub async fn send_tracked<'a>(&self, message: impl Into<Message<'a>>) -> Result<Delivery<Stored>> {
        let promise = Promise::new();
        self.take(&message.into(), Some(&promise)).await?;
        Ok(Delivery(promise))
    }

    /// Sends one record, and waits until it is durable.
    ///
    /// After a dropped future the record is in doubt: it may still be stored, once. To wait again,
    /// use [`send_tracked`](Self::send_tracked) and keep the [`Delivery`].
    pub async fn append<'a>(&self, message: impl Into<Message<'a>>) -> Result<Stored> {
        self.send_tracked(message).await?.await
    }

    /// Sends records that the partition stores all from `offset` on, or not at all: then the
    /// delivery fails with [`ErrorKind::Conflict`]. The delivery is that of the first record.
    ///
    /// Cancel safe: after an error or a dropped future, the producer has taken none of them.
    pub async fn send_at(&self, partition: u32, offset: u64, batch: &[Message<'_>]) -> Result<Delivery<Stored>> {
        let mut batch = batch.to_vec();
        let Some(first) = batch.first_mut() else {
            return Err(Error::new(ErrorKind::Config, "the batch is empty: give at least one record"));
        };
        first.0.flags |= sys::QUORATE_RECORD_PARTITION | sys::QUORATE_RECORD_OFFSET;
        (first.0.partition, first.0.offset) = (partition, offset);
        let promise = Promise::new();
        let attempt = |writer, state: &mut State| {
            let (records, mut taken) = (batch.as_ptr().cast(), 0);
            // SAFETY: Locked. A `Message` has the layout of a record, and borrows what it points to.
            let code = unsafe { sys::quorate_writer_send_many(writer, records, batch.len(), 0, &mut taken) };
            for index in 0..taken {
                tracker(state, writer).push((index == 0).then_some(&promise));
            }
            progress(code)
        };
        self.0.retry(attempt).await?;
        Ok(Delivery(promise))
    }

    fn take(&self, message: &Message<'_>, promise: Option<&Promise<Stored>>) -> impl Future<Output = Result<()>> {
        self.0.retry(move |writer, state| {
            // SAFETY: Locked. The message borrows what it points to.
            ready!(progress(unsafe { sys::quorate_writer_send(writer, message.raw(), 0, ptr::null_mut()) }))?;
            let tracker = tracker(state, writer);
            let unanswered = tracker.slots.len();
            tracker.push(promise);
            state.unanswered = if promise.is_none() { unanswered } else { 0 }; // A task may await a promise at once.
            Poll::Ready(Ok(()))
        })
    }

    /// Waits until all records that were sent before have their results, even if other tasks
    /// continue to send. Fails if any record has failed since [`resume`](Self::resume), with an
    /// error in doubt if there is one.
    ///
    /// Cancel safe: the records stay pending, and a later flush reports their failures.
    pub async fn flush(&self) -> Result<()> {
        let (mut end, mut is_done) = (None, false);
        let attempt = |writer, state: &mut State| {
            let tracker = tracker(state, writer);
            is_done = tracker.first >= *end.get_or_insert(tracker.first + tracker.slots.len() as u64);
            if is_done { Poll::Ready(tracker.failure.clone().map_or(Ok(()), Err)) } else { Poll::Pending }
        };
        self.0.retry(attempt).await.map_err(|error| error.in_doubt(!is_done))
    }

    /// Forgets the failures so far, and lets failed partitions take records again.
    pub fn resume(&self) {
        self.0.with(|writer, state| {
            tracker(state, writer).failure = None;
            // SAFETY: Locked.
            unsafe { sys::quorate_writer_resume(writer) }
        });
    }

    /// Takes a partition's fence. All other writers then fail with [`ErrorKind::Fenced`], until one
    /// of them takes or lifts the fence.
    ///
    /// After a dropped future the producer may still take the fence. Call again to finish.
    pub async fn fence(&self, partition: u32) -> Result<Fence> {
        let mut fence = Fence::default();
        let Fence { epoch, end } = &mut fence;
        // SAFETY: Locked.
        self.0.call(|writer| unsafe { sys::quorate_writer_fence(writer, partition, 0, epoch, end) }).await?;
        Ok(fence)
    }

    /// Lifts a partition's fence, whoever holds it.
    ///
    /// After a dropped future the producer may still lift the fence. Call again to finish.
    pub async fn lift_fence(&self, partition: u32) -> Result<()> {
        // SAFETY: Locked.
        self.0.call(|writer| unsafe { sys::quorate_writer_lift_fence(writer, partition, 0) }).await
    }

    /// How many partitions the producer uses. That follows a growing log, unless the producer has
    /// used a fence or an expected offset. Cancel safe: it changes nothing.
    pub async fn partitions(&self) -> Result<u32> {
        let mut count = 0;
        // SAFETY: Locked.
        self.0.call(|writer| unsafe { sys::quorate_writer_partitions(writer, 0, &mut count) }).await?;
        Ok(count)
    }
}

#[inline]
fn tracker(state: &mut State, writer: *mut quorate_writer) -> &mut Tracker {
    state.trackers.get_mut(&writer.addr()).expect("an open writer has a tracker")
}

enum Slot {
    Pending(Option<Promise<Stored>>),
    Done,
}

/// Matches a writer's results to its records. It lives in the client's `State` while the writer is
/// open, so its methods run under the lock.
pub(crate) struct Tracker {
    writer: Pointer<quorate_writer>,
    /// The sequence of `slots[0]`, which is the oldest record without a result.
    first: u64,
    slots: VecDeque<Slot>,
    failure: Option<Error>,
}

impl Tracker {
    fn new(writer: *mut quorate_writer) -> Self {
        Self { writer: Pointer(writer), first: 0, slots: VecDeque::new(), failure: None }
    }

    #[inline]
    fn push(&mut self, promise: Option<&Promise<Stored>>) {
        self.slots.push_back(Slot::Pending(promise.map(Promise::clone)));
    }

    /// Takes all results that the library has.
    pub fn collect(&mut self, wakers: &mut Vec<Waker>) {
        if self.slots.is_empty() {
            return;
        }
        let mut results = [sys::quorate_result::new(); 64];
        loop {
            let mut count = 0;
            // SAFETY: Locked, and the writer is open. The array has the stated length.
            unsafe { sys::quorate_writer_results(self.writer.0, results.as_mut_ptr(), results.len(), 0, &mut count) };
            if count == 0 {
                return;
            }
            for raw in &results[..count] {
                let result = if raw.error == sys::QUORATE_OK {
                    Ok(Stored { partition: raw.partition, offset: raw.offset })
                } else {
                    Err(self.note_failure(raw))
                };
                let slot = &mut self.slots[(raw.sequence - self.first) as usize];
                if let Slot::Pending(Some(promise)) = mem::replace(slot, Slot::Done) {
                    wakers.extend(promise.store(result));
                }
            }
            while let Some(Slot::Done) = self.slots.front() {
                self.slots.pop_front();
                self.first += 1;
            }
        }
    }

    fn note_failure(&mut self, raw: &sys::quorate_result) -> Error {
        let mut error = Error::last(raw.error).in_doubt(raw.in_doubt != 0);
        error.0.end = (error.kind() == ErrorKind::Conflict).then_some(raw.offset);
        if self.failure.is_none() || error.is_in_doubt() {
            self.failure = Some(error.clone());
        }
        error
    }

    /// Fails the deliveries that will get no result.
    pub fn abandon(&mut self, cause: &Error, wakers: &mut Vec<Waker>) {
        for slot in &mut self.slots {
            if let Slot::Pending(Some(promise)) = mem::replace(slot, Slot::Done) {
                wakers.extend(promise.store(Err(cause.clone().in_doubt(true))));
            }
        }
    }

    pub fn close(&mut self, wakers: &mut Vec<Waker>) {
        let reason = "the producer was dropped before the record had a result: flush it first";
        self.abandon(&Error::new(ErrorKind::Closed, reason), wakers);
    }
}
