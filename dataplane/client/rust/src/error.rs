//! Errors, and their translation from the library's numbers.

use std::ffi::{CStr, c_int};
use std::fmt;
use std::task::Poll;

use crate::sys;

/// The result of this crate's calls.
pub type Result<T, E = Error> = std::result::Result<T, E>;

macro_rules! kinds {
    ($($name:ident = $code:literal: $text:literal,)*) => {
        /// The class of an [`Error`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        #[non_exhaustive]
        pub enum ErrorKind {
            $(#[doc = $text] $name,)*
            /// The handle was closed or dropped.
            Closed,
            /// The code of a [`StateMachine`](crate::StateMachine) has panicked or failed.
            Application,
            /// An error of a newer libquorate: see [`Error::code`].
            Other,
        }

        const CODES: &[(ErrorKind, c_int)] = &[$((ErrorKind::$name, $code)),*];
    };
}

kinds! {
    Busy = 1: "The cluster is overloaded.",
    NoQuorum = 3: "Nodes answer, but no leader could commit within the client's timeout.",
    TimedOut = 4: "No node answered within the client's timeout.",
    Malformed = 6: "A node refused the request as malformed.",
    Checksum = 7: "The network damaged the data repeatedly.",
    WrongVersion = 8: "The cluster uses another protocol version.",
    Foreign = 9: "The nodes belong to another cluster.",
    UnknownGroup = 10: "No node has the partition any more: the log was deleted.",
    Stale = 11: "The cluster no longer remembers the result.",
    Expired = 13: "The session expired with records pending.",
    Denied = 14: "The credentials are missing or invalid, or lack the right.",
    TooLarge = 15: "The record exceeds a limit.",
    OutOfRange = 16: "The offset lies beyond the end, or its record was deleted.",
    Config = 17: "A setting or an argument is invalid.",
    Locked = 18: "A live member or an undecided transaction is in the way.",
    NotFound = 19: "The log or partition does not exist.",
    Unsupported = 22: "The cluster or this machine lacks a feature.",
    NoSpace = 23: "The cluster's disks are full.",
    NoMemory = 24: "This process is out of memory.",
    Io = 25: "A system call failed in this process.",
    Corrupt = 26: "Stored data is damaged, or the states of two instances differ.",
    Poisoned = 27: "A node's disk failed a write.",
    Conflict = 29: "The partition does not end at the expected offset.",
    Fenced = 30: "Another writer has taken the fence, the name or the partition.",
    Aborted = 31: "The nodes have aborted the transaction, or a command has failed in all instances.",
    InDoubt = 32: "The transaction may or may not be committed.",
    Refused = 33: "A state machine has refused a command or a query. The text is its reason.",
}

/// A failure. Its text names the cause and the next step.
#[derive(Clone, Debug)]
pub struct Error(pub(crate) Box<Details>); // one word keeps the results of sends small

#[derive(Clone, Debug)]
pub(crate) struct Details {
    kind: ErrorKind,
    code: Option<c_int>,
    reason: String,
    is_in_doubt: bool,
    pub end: Option<u64>,
}

impl Error {
    /// The refusal that [`StateMachine::on_query`](crate::StateMachine::on_query) may return.
    pub fn refused(reason: &str) -> Self {
        Self::from_code(sys::QUORATE_REFUSED, reason.as_bytes())
    }

    /// The class of the failure.
    pub fn kind(&self) -> ErrorKind {
        self.0.kind
    }

    /// The number in `enum quorate_error`, if the failure has one.
    pub fn code(&self) -> Option<i32> {
        self.0.code
    }

    /// True if the record, transaction or command may have taken effect all the same, so that
    /// repeating it may duplicate it.
    pub fn is_in_doubt(&self) -> bool {
        self.0.is_in_doubt
    }

    /// Where the partition ends, if a producer reports [`ErrorKind::Conflict`].
    pub fn end(&self) -> Option<u64> {
        self.0.end
    }

    pub(crate) fn new(kind: ErrorKind, reason: impl Into<String>) -> Self {
        let code = CODES.iter().find(|row| row.0 == kind).map(|row| row.1);
        Self(Box::new(Details {
            kind,
            code,
            reason: reason.into(),
            is_in_doubt: kind == ErrorKind::InDoubt,
            end: None,
        }))
    }

    pub(crate) fn from_code(code: c_int, reason: &[u8]) -> Self {
        let kind = CODES.iter().find(|row| row.1 == code).map_or(ErrorKind::Other, |row| row.0);
        let mut error = Self::new(kind, String::from_utf8_lossy(reason));
        error.0.code = Some(code);
        error
    }

    /// The error that the library has just returned to this thread.
    #[cold]
    pub(crate) fn last(code: c_int) -> Self {
        // SAFETY: The reason is a C string of this thread, valid until its next call of the library.
        Self::from_code(code, unsafe { CStr::from_ptr(sys::quorate_reason()) }.to_bytes())
    }

    pub(crate) fn in_doubt(mut self, is_in_doubt: bool) -> Self {
        self.0.is_in_doubt |= is_in_doubt;
        self
    }
}

impl fmt::Display for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0.reason)
    }
}

impl std::error::Error for Error {}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::new(ErrorKind::Io, error.to_string())
    }
}

/// Translates the result of a call that never returns `AGAIN`.
#[inline]
pub(crate) fn check(code: c_int) -> Result<()> {
    if code == sys::QUORATE_OK { Ok(()) } else { Err(Error::last(code)) }
}

/// Translates the result of a call with timeout 0.
#[inline]
pub(crate) fn progress(code: c_int) -> Poll<Result<()>> {
    if code == sys::QUORATE_AGAIN { Poll::Pending } else { Poll::Ready(check(code)) }
}
