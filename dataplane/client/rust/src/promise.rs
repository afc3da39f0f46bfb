//! A result that one thread supplies and one future awaits.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::{mem, thread};

use crate::Result;

/// Ignores poison, because a panic leaves none of this crate's data half changed.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Debug)]
enum Slot<T> {
    Waiting(Option<Waker>),
    Done(Result<T>),
}

/// The supplier keeps one clone, and the future is another.
#[derive(Debug)]
pub(crate) struct Promise<T>(Arc<Mutex<Slot<T>>>);

impl<T> Promise<T> {
    pub fn new() -> Self {
        Self(Arc::new(Mutex::new(Slot::Waiting(None))))
    }

    pub fn clone(&self) -> Self {
        Self(self.0.clone())
    }

    pub fn is_abandoned(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    /// Returns the future's waker, for a caller that holds a lock.
    #[must_use]
    pub fn store(self, result: Result<T>) -> Option<Waker> {
        match mem::replace(&mut *lock(&self.0), Slot::Done(result)) {
            Slot::Waiting(waker) => waker,
            Slot::Done(_) => None,
        }
    }

    pub fn fulfil(self, result: Result<T>) {
        if let Some(waker) = self.store(result) {
            waker.wake();
        }
    }
}

/// Runs a call that blocks inside the library on a thread of its own.
pub(crate) async fn aside<T: Send + 'static>(call: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    let promise = Promise::new();
    let answer = promise.clone();
    thread::Builder::new().name("quorate-aside".into()).spawn(move || answer.fulfil(call()))?;
    promise.await
}

impl<T> Future for Promise<T> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        let waiting = Slot::Waiting(Some(context.waker().clone()));
        let previous = mem::replace(&mut *lock(&self.0), waiting);
        match previous {
            Slot::Waiting(_) => Poll::Pending,
            Slot::Done(result) => Poll::Ready(result),
        }
    }
}

/// The future result of a record or a command. Dropping it withdraws neither.
#[derive(Debug)]
pub struct Delivery<T>(pub(crate) Promise<T>);

impl<T> Future for Delivery<T> {
    type Output = Result<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        Pin::new(&mut self.0).poll(context)
    }
}
