//! Callers of a state machine. Each is a [`Machine`] whose state gets no event.

use std::io::{self, BufRead, Write};

use crate::{Builder, Client, Context, Delivery, Machine, Result, StateMachine};

struct NoState;

impl StateMachine for NoState {
    fn apply(&mut self, _: &[u8], _: &mut Context<'_>) -> Vec<u8> {
        unreachable!("a caller applies nothing")
    }

    fn save(&self, _: &mut dyn Write) -> io::Result<()> {
        unreachable!("a caller saves nothing")
    }

    fn load(&mut self, _: &mut dyn BufRead) -> io::Result<()> {
        unreachable!("a caller loads nothing")
    }
}

/// Uses a state machine whose instances run elsewhere. It has no state, and survives outages and the
/// deaths of instances. Share it between tasks in an `Arc`.
#[derive(Debug)]
pub struct Caller(Machine<NoState>);

impl Client {
    /// Opens a caller. A later call reports a log that does not exist.
    pub fn caller(&self, log: &str) -> Builder<Caller> {
        let (connection, log) = (self.connection.clone(), log.to_owned());
        Builder::new(async move |settings| Machine::open(connection, &log, &settings, NoState).map(Caller))
            .set("caller", "yes")
    }
}

impl Caller {
    /// As [`Machine::submit`]. It also waits while no instance can apply commands.
    pub async fn submit(&self, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.0.submit(command).await
    }

    /// As [`Machine::submit_once`].
    pub async fn submit_once(&self, sender: &str, sequence: u64, command: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.0.submit_once(sender, sequence, command).await
    }

    /// As [`Machine::send`].
    pub async fn send(&self, command: impl AsRef<[u8]>) -> Result<Delivery<Vec<u8>>> {
        self.0.send(command).await
    }

    /// Returns what [`StateMachine::on_query`] says of a state with every command that had a result
    /// before. Cancel safe: it changes nothing.
    pub async fn query(&self, request: impl AsRef<[u8]>) -> Result<Vec<u8>> {
        self.0.query(request.as_ref()).await
    }

    /// Closes the caller, as dropping it does. Commands without a result fail in doubt.
    pub async fn close(&self) -> Result<()> {
        self.0.close().await
    }
}
