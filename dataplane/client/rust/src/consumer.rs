//! Reading a log, alone or in a group.

use std::ffi::c_int;
use std::task::{Poll, ready};
use std::time::{Duration, SystemTime};
use std::{iter, ptr};

use crate::builder::Settings;
use crate::connection::{Handle, Object};
use crate::error::{check, progress};
use crate::record::nanoseconds;
use crate::sys::{self, quorate_consumer};
use crate::{Builder, Client, ErrorKind, Record, Result, Wait};

impl Object for quorate_consumer {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_consumer_leave;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_consumer_close;
}

/// Reads a log, each partition in order.
///
/// A member of a group marks a record as processed when you ask for the next one or commit, and
/// commits its marks in the background. Dropping it marks nothing, because a drop also follows a
/// failure: the group then gets the last record again.
#[derive(Debug)]
pub struct Consumer {
    pub(crate) handle: Handle<quorate_consumer>,
    /// The library always gets `commit=explicit`, because it would mark when the member leaves.
    pub(crate) marks_itself: bool,
    /// The partition and the end of the last record, until the consumer has marked it.
    unmarked: Option<(u32, u64)>,
}

/// A record, or with [`Builder::notices`] a change of a member's partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[allow(missing_docs, reason = "the variants explain their fields")]
pub enum Event {
    /// The next record.
    Record(Record),
    /// The member now holds the partition, and reads it from `offset`.
    Gained { partition: u32, offset: u64 },
    /// The next call hands the partition over. Mark what you have processed.
    Revoked { partition: u32, offset: u64 },
    /// The member has lost the partition without a handover. It had read up to `offset`.
    Lost { partition: u32, offset: u64 },
}

/// Where a consumer stands in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Position {
    /// The partition.
    pub partition: u32,
    /// The offset after the last record that the consumer has returned: resume here.
    pub next: u64,
    /// The first kept offset, as last heard.
    pub start: u64,
    /// One past the last committed record, as last heard.
    pub end: u64,
    /// Records that retention deleted before the consumer could read them.
    pub skipped: u64,
}

impl Client {
    /// Opens a consumer, and fixes where it starts. By default it reads all records that the log
    /// has now. The settings are those of `quorate_consumer_open` and of `quorate_groups.h`.
    pub fn consumer(&self, log: &str) -> Builder<Consumer> {
        let (connection, log) = (self.connection.clone(), log.to_owned());
        Builder::new(async move |mut settings: Settings| {
            let get = |name| settings.get(name).map_or("", String::as_str);
            let is_member = !get("group").is_empty();
            let marks_itself = is_member && matches!(get("commit"), "" | "auto");
            // A whole share may take a lease to arrive. Only a start at the end must wait for it.
            let starts_early = is_member && get("from") != "end";
            if marks_itself {
                settings.insert("commit".into(), "explicit".into());
            }
            // SAFETY: This function behaves as `open` requires.
            let handle = unsafe { Handle::open(connection, sys::quorate_consumer_open, &log, &settings) }?;
            // SAFETY: Locked.
            let is_ready = |consumer| unsafe {
                match sys::quorate_consumer_ready(consumer, 0) {
                    sys::QUORATE_AGAIN if starts_early && sys::quorate_consumer_partitions(consumer) != 0 => {
                        sys::QUORATE_OK
                    }
                    code => code,
                }
            };
            handle.call(is_ready).await?;
            Ok(Consumer { handle, marks_itself, unmarked: None })
        })
    }
}

impl Builder<Consumer> {
    /// Waits for new records instead of stopping at the present end.
    pub fn follow(self) -> Self {
        self.set("follow", "yes")
    }

    /// Starts after the records that the log has now.
    pub fn from_end(self) -> Self {
        self.set("from", "end")
    }

    /// Starts at the newest `count` records of all partitions together.
    pub fn last(self, count: u64) -> Self {
        self.set("last", count)
    }

    /// Starts at the first record that the cluster appended at or after this time.
    pub fn since(self, time: SystemTime) -> Self {
        self.set("since_ns", nanoseconds(time).unwrap_or(0))
    }

    /// Starts these partitions at these offsets, from [`Consumer::positions`]. If the name no longer
    /// belongs to the log of [`Consumer::log_id`], opening fails with [`ErrorKind::UnknownGroup`].
    pub fn resume(self, log_id: u64, offsets: impl IntoIterator<Item = (u32, u64)>) -> Self {
        let pairs = offsets.into_iter().map(|(partition, next)| format!("{partition}:{next}"));
        self.set("log_id", log_id).set("offsets", Vec::from_iter(pairs).join(","))
    }

    /// Joins a group, whose members share the partitions and resume at its committed offsets.
    pub fn group(self, name: &str) -> Self {
        self.set("group", name)
    }

    /// Leaves marking to [`Consumer::mark`] or to [transactions](crate::Transaction::consume).
    pub fn explicit_commits(self) -> Self {
        self.set("commit", "explicit")
    }

    /// How long a member's process may be silent before the group replaces it.
    pub fn lease(self, lease: Duration) -> Self {
        self.set("lease_ms", lease.as_millis())
    }

    /// Lets [`Consumer::next_event`] report a member's changing partitions.
    pub fn notices(self) -> Self {
        self.set("notices", "yes")
    }
}

impl Consumer {
    /// Waits for the next record. Returns `None` at the end.
    ///
    /// Cancel safe: a dropped future has taken no record.
    pub async fn next(&mut self) -> Result<Option<Record>> {
        loop {
            match self.next_event().await? {
                Some(Event::Record(record)) => return Ok(Some(record)),
                Some(_) => continue,
                None => return Ok(None),
            }
        }
    }

    /// As [`next`](Self::next), also when cancelled, but does not skip notices.
    pub async fn next_event(&mut self) -> Result<Option<Event>> {
        let attempt = |consumer, _: &mut _| {
            let mut raw = ptr::null();
            // SAFETY: Locked. The record is valid until the next call, and is copied before that.
            unsafe {
                if let Some((partition, next)) = self.unmarked.take() {
                    sys::quorate_consumer_mark(consumer, partition, next); // `commit` reports a loss
                }
                ready!(progress(sys::quorate_consumer_next(consumer, 0, &mut raw)))?;
                let Some(raw @ &sys::quorate_record { partition, offset, .. }) = raw.as_ref() else {
                    return Poll::Ready(Ok(None));
                };
                Poll::Ready(Ok(Some(match raw.flags {
                    sys::QUORATE_NOTICE_GAINED => Event::Gained { partition, offset },
                    sys::QUORATE_NOTICE_REVOKED => Event::Revoked { partition, offset },
                    sys::QUORATE_NOTICE_LOST => Event::Lost { partition, offset },
                    _ => {
                        self.unmarked = self.marks_itself.then_some((partition, offset + raw.count));
                        Event::Record(Record::copy(raw))
                    }
                })))
            }
        };
        self.handle.retry(attempt).await
    }

    /// A blocking iterator over the records. It ends after an error.
    pub fn iter(&mut self) -> impl Iterator<Item = Result<Record>> {
        let mut has_failed = false;
        iter::from_fn(move || {
            let item = if has_failed { None } else { self.next().wait().transpose() };
            item.inspect(|result| has_failed = result.is_err())
        })
    }

    /// Marks this record, and all before it in its partition, as processed. Fails with
    /// [`ErrorKind::Fenced`] if the member no longer holds the partition.
    pub fn mark(&self, record: &Record) -> Result<()> {
        let (partition, next) = (record.partition, record.next_offset());
        // SAFETY: Locked.
        self.handle.with(|consumer, _| check(unsafe { sys::quorate_consumer_mark(consumer, partition, next) }))
    }

    /// Waits until the marks are durable. After [`ErrorKind::Fenced`], the member has lost a
    /// partition with uncommitted records, and remains usable.
    ///
    /// Cancel safe: the commit continues in the background.
    pub async fn commit(&mut self) -> Result<()> {
        // SAFETY: Locked.
        let attempt = |consumer| unsafe {
            if let Some((partition, next)) = self.unmarked.take() {
                sys::quorate_consumer_mark(consumer, partition, next); // the commit reports a loss
            }
            sys::quorate_consumer_commit(consumer, 0)
        };
        self.handle.call(attempt).await
    }

    /// Commits the marks and leaves the group, so that the other members take over at once. It
    /// marks nothing: [`commit`](Self::commit) first if the last record is processed.
    ///
    /// Cancel safe: the member continues to leave in the background.
    pub async fn leave(self) -> Result<()> {
        match self.handle.finish().await {
            Err(error) if error.kind() == ErrorKind::Fenced => Ok(()), // a successor has the records
            result => result,
        }
    }

    /// The partitions that the consumer reads, in ascending order, even after an error.
    pub fn positions(&self) -> Vec<Position> {
        self.handle.with(|consumer, _| {
            // SAFETY: Locked.
            let count = unsafe { sys::quorate_consumer_partitions(consumer) };
            let position = |index| {
                let mut raw = sys::quorate_position::new();
                // SAFETY: Locked.
                unsafe { sys::quorate_consumer_position(consumer, index, &mut raw) };
                let sys::quorate_position { partition, next, start, end, skipped, .. } = raw;
                let is_held = raw.error != sys::QUORATE_NOT_FOUND;
                is_held.then_some(Position { partition, next, start, end, skipped })
            };
            (0..count).filter_map(position).collect()
        })
    }

    /// The id of the log. A new log of the same name has another id.
    pub fn log_id(&self) -> u64 {
        // SAFETY: Locked.
        self.handle.with(|consumer, _| unsafe { sys::quorate_consumer_log_id(consumer) })
    }
}
