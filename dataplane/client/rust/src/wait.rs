//! The blocking style: a thread parks until its future is ready.

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// Blocks on the futures of this crate. In async code, await them instead.
pub trait Wait: IntoFuture + Sized {
    /// Blocks until the future is ready.
    #[inline]
    fn wait(self) -> Self::Output {
        self.wait_timeout(Duration::MAX).expect("the wait has no deadline")
    }

    /// Blocks for at most `timeout`, and then drops the future and returns `None`. To wait again
    /// later, call this on a `&mut` of a [`Delivery`](crate::Delivery) or of a pinned future.
    #[must_use]
    #[inline]
    fn wait_timeout(self, timeout: Duration) -> Option<Self::Output> {
        let mut future = pin!(self.into_future());
        // A call that need not wait, such as most sends, needs neither a waker nor the clock.
        match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(output) => Some(output),
            Poll::Pending => sleep_on(future, timeout),
        }
    }
}

impl<F: IntoFuture> Wait for F {}

#[cold]
fn sleep_on<T>(mut future: Pin<&mut dyn Future<Output = T>>, timeout: Duration) -> Option<T> {
    let deadline = Instant::now().checked_add(timeout);
    let sleeper = Arc::new(Sleeper { thread: thread::current(), is_woken: false.into() });
    let waker = Waker::from(sleeper.clone());
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(output);
        }
        loop {
            match deadline {
                Some(deadline) if deadline <= Instant::now() => return None,
                _ if sleeper.is_woken.swap(false, Ordering::Acquire) => break, // see `wake`
                Some(deadline) => thread::park_timeout(deadline - Instant::now()),
                None => thread::park(),
            }
        }
    }
}

struct Sleeper {
    thread: Thread,
    /// A nested wait may consume the thread's own token.
    is_woken: AtomicBool,
}

impl Wake for Sleeper {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release); // pairs with the swap in `sleep_on`
        self.thread.unpark();
    }
}
