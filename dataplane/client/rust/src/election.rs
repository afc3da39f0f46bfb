//! Elections, which let one of several programs act at a time.

use std::ffi::{CStr, c_int};
use std::mem;
use std::task::{Poll, ready};
use std::time::Duration;

use crate::connection::{Handle, Object};
use crate::error::progress;
use crate::sys::{self, quorate_election};
use crate::{Builder, Client, Fence, Result};

impl Object for quorate_election {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_election_resign;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_election_close;
}

/// A candidate or an observer of a log's election. The client's thread renews the lease.
///
/// A paused holder may act before it notices its loss. So protect its work with the epoch: in
/// [`Builder::epoch`], in [`Transaction::hold_fence`](crate::Transaction::hold_fence), or as a
/// fencing token in other systems.
#[derive(Debug)]
pub struct Election(Handle<quorate_election>);

/// The winner of an election.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Holder {
    /// The candidate's name.
    pub name: String,
    /// The fencing token.
    pub epoch: u64,
    /// The length of its lease.
    pub lease: Duration,
}

impl Client {
    /// Opens the election of a log with one partition.
    pub fn election(&self, log: &str) -> Builder<Election> {
        let (connection, log) = (self.connection.clone(), log.to_owned());
        Builder::new(async move |settings| {
            // SAFETY: This function behaves as `open` requires.
            unsafe { Handle::open(connection, sys::quorate_election_open, &log, &settings) }.map(Election)
        })
    }
}

impl Builder<Election> {
    /// What observers see, such as an address; by default `HOST:PID`.
    pub fn name(self, name: &str) -> Self {
        self.set("name", name)
    }

    /// A silent holder is replaced after so long; at least 50 ms, and by default 5 seconds.
    pub fn lease(self, lease: Duration) -> Self {
        self.set("lease_ms", lease.as_millis())
    }
}

impl Election {
    /// Waits until this candidate holds the lease.
    ///
    /// Cancel safe: dropping the future ends the campaign, so that it wins no lease that nobody uses.
    pub async fn campaign(&mut self) -> Result<Fence> {
        struct Resign<'a>(&'a Election);
        impl Drop for Resign<'_> {
            fn drop(&mut self) {
                // SAFETY: Locked.
                self.0.0.with(|election, _| unsafe { sys::quorate_election_resign(election, 0) });
            }
        }
        let (unless_elected, mut fence) = (Resign(self), Fence::default());
        let Fence { epoch, end } = &mut fence;
        // SAFETY: Locked.
        self.0.call(|election| unsafe { sys::quorate_election_campaign(election, 0, epoch, end) }).await?;
        mem::forget(unless_elected);
        Ok(fence)
    }

    /// For how long this candidate still holds the lease, if it does.
    pub fn lease_left(&self) -> Option<Duration> {
        // SAFETY: Locked.
        let ns = self.0.with(|election, _| unsafe { sys::quorate_election_left_ns(election) });
        (ns != 0).then(|| Duration::from_nanos(ns))
    }

    /// Waits until this candidate does not hold the lease. Cancel safe: it changes nothing.
    pub async fn lost(&self) -> Result<()> {
        // SAFETY: Locked.
        self.0.call(|election| unsafe { sys::quorate_election_await_loss(election, 0) }).await
    }

    /// Gives up the lease, and waits until another candidate can win. Stop your work first.
    ///
    /// Cancel safe: the lease ends at the first poll, and the rest continues in the background.
    pub async fn resign(&mut self) -> Result<()> {
        self.0.finish().await
    }

    /// The first call returns the present holder, and each later one waits for a change.
    ///
    /// Cancel safe: the next call reports the change.
    pub async fn observe(&mut self) -> Result<Option<Holder>> {
        let attempt = |election, _: &mut _| {
            let mut raw = sys::quorate_holder::new();
            // SAFETY: Locked. The name is a C string, valid until the client's next call.
            let name = unsafe {
                ready!(progress(sys::quorate_election_observe(election, 0, &mut raw)))?;
                CStr::from_ptr(raw.name).to_string_lossy().into_owned()
            };
            let lease = Duration::from_millis(raw.lease_ms.into());
            Poll::Ready(Ok((raw.epoch != 0).then_some(Holder { name, epoch: raw.epoch, lease })))
        };
        self.0.retry(attempt).await
    }
}
