//! Records: borrowed on their way to the library, and owned on their way back.

use std::marker::PhantomData;
use std::slice;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::sys;

/// A record to send. It borrows its bytes, and any `&str`, `&[u8]` or `&Vec<u8>` converts into one.
#[derive(Clone, Copy, Debug)]
#[must_use]
#[repr(transparent)]
pub struct Message<'a>(pub(crate) sys::quorate_record, PhantomData<&'a [u8]>);

/// A named value of a [`Message`]. Names may repeat.
#[derive(Clone, Copy, Debug)]
#[repr(transparent)]
pub struct Header<'a>(sys::quorate_header, PhantomData<&'a [u8]>);

// SAFETY: The pointers are shared references of the lifetime 'a, to bytes and headers.
unsafe impl Send for Message<'_> {}
// SAFETY: As above.
unsafe impl Sync for Message<'_> {}
// SAFETY: As above.
unsafe impl Send for Header<'_> {}
// SAFETY: As above.
unsafe impl Sync for Header<'_> {}

impl<'a> Message<'a> {
    /// A record with only a value.
    pub fn new(value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        let (value, mut raw) = (value.as_ref(), sys::quorate_record::new());
        (raw.value, raw.value_bytes) = (value.as_ptr().cast(), value.len());
        Self(raw, PhantomData)
    }

    /// Records with the same key share a partition, and so keep their order.
    pub fn key(mut self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        let key = key.as_ref();
        (self.0.key, self.0.key_bytes) = (key.as_ptr().cast(), key.len());
        self
    }

    /// Sets all headers.
    pub fn headers(mut self, headers: &'a [Header<'a>]) -> Self {
        (self.0.headers, self.0.header_count) = (headers.as_ptr().cast(), headers.len());
        self
    }

    /// Sets a time of the producer's choice. Sending fails unless it is from 1970 to 2262.
    pub fn timestamp(mut self, time: SystemTime) -> Self {
        self.0.timestamp_ns = nanoseconds(time).unwrap_or(u64::MAX);
        self
    }

    /// Chooses the partition, whatever the key is.
    pub fn partition(mut self, partition: u32) -> Self {
        self.0.flags |= sys::QUORATE_RECORD_PARTITION;
        self.0.partition = partition;
        self
    }

    /// A closure that calls this captures the whole message, which is `Send`, and not its field.
    pub(crate) fn raw(&self) -> &sys::quorate_record {
        &self.0
    }
}

impl<'a, T: AsRef<[u8]> + ?Sized> From<&'a T> for Message<'a> {
    fn from(value: &'a T) -> Self {
        Self::new(value)
    }
}

impl<'a> Header<'a> {
    /// Names are usually text, but may be any bytes.
    pub fn new(name: &'a (impl AsRef<[u8]> + ?Sized), value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        let (name, value) = (name.as_ref(), value.as_ref());
        let raw = sys::quorate_header {
            name: name.as_ptr().cast(),
            name_bytes: name.len(),
            value: value.as_ptr().cast(),
            value_bytes: value.len(),
        };
        Self(raw, PhantomData)
    }
}

/// A record that a consumer has read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record {
    /// The value.
    pub value: Vec<u8>,
    /// The key. An empty key differs from none.
    pub key: Option<Vec<u8>>,
    /// Names and values, in the order of sending.
    pub headers: Vec<(Vec<u8>, Vec<u8>)>,
    /// The time that the producer has chosen.
    pub timestamp: Option<SystemTime>,
    /// The cluster's time of the append.
    pub append_time: Option<SystemTime>,
    /// The partition.
    pub partition: u32,
    /// The offset in that partition.
    pub offset: u64,
    /// Set if `value` is a producer's verbatim batch, which takes so many offsets.
    pub opaque_count: Option<u64>,
}

impl Record {
    /// # Safety
    /// The pointers of `raw` must be valid, as those of a consumer's latest record are.
    pub(crate) unsafe fn copy(raw: &sys::quorate_record) -> Self {
        let time = |ns| (ns != 0).then(|| time_of(ns));
        // SAFETY: Each pointer comes with its own length, and the caller vouches for both.
        unsafe {
            let copy = |data, size| borrow::<u8>(data, size).to_vec();
            let header = |raw: &sys::quorate_header| {
                (copy(raw.name.cast(), raw.name_bytes), copy(raw.value.cast(), raw.value_bytes))
            };
            Self {
                value: copy(raw.value.cast(), raw.value_bytes),
                key: (!raw.key.is_null()).then(|| copy(raw.key.cast(), raw.key_bytes)),
                headers: borrow(raw.headers, raw.header_count).iter().map(header).collect(),
                timestamp: time(raw.timestamp_ns),
                append_time: time(raw.append_time_ns),
                partition: raw.partition,
                offset: raw.offset,
                opaque_count: (raw.flags & sys::QUORATE_RECORD_OPAQUE != 0).then_some(raw.count),
            }
        }
    }

    pub(crate) fn next_offset(&self) -> u64 {
        self.offset + self.opaque_count.unwrap_or(1)
    }
}

/// # Safety
/// As `slice::from_raw_parts`, except that an empty array may be NULL.
pub(crate) unsafe fn borrow<'a, T>(data: *const T, count: usize) -> &'a [T] {
    // SAFETY: The caller vouches for an array that is not empty.
    if count == 0 { &[] } else { unsafe { slice::from_raw_parts(data, count) } }
}

pub(crate) fn time_of(ns: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(ns)
}

/// Returns `None` before 1970, and saturates.
pub(crate) fn nanoseconds(time: SystemTime) -> Option<u64> {
    Some(time.duration_since(UNIX_EPOCH).ok()?.as_nanos().try_into().unwrap_or(u64::MAX))
}
