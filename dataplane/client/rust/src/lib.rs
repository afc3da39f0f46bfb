//! A client of the Quorate replicated log, through libquorate.
//!
//! ```no_run
//! use quorate::{Client, Message, Wait};
//!
//! let client = Client::connect().wait()?;
//! let producer = client.producer("orders").wait()?;
//! producer.append(Message::new("paid").key("ada")).wait()?;
//! for record in client.consumer("orders").wait()?.iter() {
//!     println!("{:?}", record?.value);
//! }
//! # Ok::<(), quorate::Error>(())
//! ```
//!
//! # Blocking and async
//!
//! Every call that waits returns a future. Await it on any runtime, or block with [`Wait`]. Each
//! client has a thread that talks to the cluster, so records leave and leases are renewed while
//! the program does something else. All handles and futures are `Send`. A child process cannot use
//! its parent's handles after `fork`.
//!
//! # Cancelling and dropping
//!
//! Dropping a future never loses or skips a record. Each method says what a dropped future leaves
//! behind.
//!
//! A dropped handle has two seconds to finish in the background: a producer flushes, a member
//! leaves its group, and a candidate resigns. Nobody learns whether that has succeeded. So that
//! the end of `main` does not cut it short, dropping the last handle of a client blocks until that
//! work is over, and so does dropping a [`Machine`]. To avoid both, first call
//! [`Producer::flush`], [`Consumer::leave`], [`Election::resign`], [`Transactor::settle`] or
//! [`Machine::close`].

mod builder;
mod caller;
mod client;
mod connection;
mod consumer;
mod election;
mod error;
mod instance;
mod machine;
mod producer;
mod promise;
mod record;
mod sys;
mod transaction;
mod wait;

pub use builder::Builder;
pub use caller::Caller;
pub use client::Client;
pub use consumer::{Consumer, Event, Position};
pub use election::{Election, Holder};
pub use error::{Error, ErrorKind, Result};
pub use instance::{Context, FrozenCopy, StateMachine};
pub use machine::{Machine, Status};
pub use producer::{Fence, Producer, Stored};
pub use promise::Delivery;
pub use record::{Header, Message, Record};
pub use transaction::{Outcome, Part, Transaction, Transactor};
pub use wait::Wait;
