//! The client, from which all other handles are opened.

use std::ffi::c_int;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::builder::{Settings, c_string};
use crate::connection::{Connection, Handle, Object};
use crate::{Builder, Result, sys};

impl Object for sys::quorate_query {
    const FINISH: unsafe extern "C" fn(*mut Self, c_int) -> c_int = sys::quorate_trim_wait;
    const CLOSE: unsafe extern "C" fn(*mut Self) = sys::quorate_query_close;
}

/// A connection to a cluster. Clones share it, and it stays open while any of its handles exists.
#[derive(Clone)]
pub struct Client {
    pub(crate) connection: Arc<Connection>,
    pub(crate) settings: Arc<Settings>,
}

impl Client {
    /// Connects. Without settings, libquorate finds the cluster and the credentials as the command
    /// `quorate` does. The settings are those of `quorate_config_set`.
    pub fn connect() -> Builder<Client> {
        Builder::new(Self::open)
    }

    async fn open(mut settings: Settings) -> Result<Self> {
        settings.insert("interruptible".into(), "no".into());
        let settings = Arc::new(settings);
        Ok(Self { connection: Arc::new(Connection::open(settings.clone()).await?), settings })
    }

    /// The name of the cluster.
    pub fn cluster(&self) -> String {
        self.connection.cluster()
    }

    /// Deletes a partition's records before an offset, for good.
    ///
    /// After a dropped future or a timeout, the trim may still take effect. Repeating it is safe.
    pub async fn trim(&self, log: &str, partition: u32, before: u64) -> Result<()> {
        let (connection, log) = (self.connection.clone(), c_string(log)?);
        // SAFETY: Locked. The call opens a query.
        let query = unsafe {
            Handle::create(connection, |raw, ret| sys::quorate_trim_async(raw, log.as_ptr(), partition, before, ret))
        }?;
        query.finish().await
    }
}

impl Builder<Client> {
    /// Some of the nodes, as `host:port,host:port`.
    pub fn endpoints(self, endpoints: &str) -> Self {
        self.set("endpoints", endpoints)
    }

    /// The cluster's name.
    pub fn cluster(self, name: &str) -> Self {
        self.set("cluster", name)
    }

    /// How long the cluster may fail to serve an operation; 30 seconds by default.
    pub fn timeout(self, timeout: Duration) -> Self {
        self.set("timeout_ms", timeout.as_millis().max(1))
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Client").field("cluster", &self.cluster()).finish_non_exhaustive()
    }
}
