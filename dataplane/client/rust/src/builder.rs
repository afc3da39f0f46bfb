//! Settings, and the opening of handles.

use std::collections::BTreeMap;
use std::ffi::CString;
use std::fmt::{self, Display};
use std::pin::Pin;

use crate::{Error, ErrorKind, Result};

pub(crate) type Settings = BTreeMap<String, String>;
type Opening<T> = Pin<Box<dyn Future<Output = Result<T>> + Send>>;

/// Collects the settings of a `T`. Await it, or [`wait`](crate::Wait::wait), to open the `T`.
///
/// Cancel safe: dropping the future closes what it has opened.
#[must_use = "a builder opens nothing until you await it or call `wait`"]
pub struct Builder<T> {
    settings: Settings,
    open: Box<dyn FnOnce(Settings) -> Opening<T> + Send>,
}

impl<T> Builder<T> {
    pub(crate) fn new<F>(open: impl FnOnce(Settings) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        Self { settings: Settings::new(), open: Box::new(|settings| Box::pin(open(settings))) }
    }

    /// Sets any setting that libquorate's headers list. Switches are `"yes"` or `"no"`. A later
    /// value replaces an earlier one.
    pub fn set(mut self, name: &str, value: impl Display) -> Self {
        self.settings.insert(name.into(), value.to_string());
        self
    }
}

impl<T> IntoFuture for Builder<T> {
    type Output = Result<T>;
    type IntoFuture = Opening<T>;

    fn into_future(self) -> Opening<T> {
        (self.open)(self.settings)
    }
}

impl<T> fmt::Debug for Builder<T> {
    /// Shows only the names, because a value may be a secret.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Builder").field(&self.settings.keys()).finish()
    }
}

pub(crate) fn c_string(text: &str) -> Result<CString> {
    let reason = "a name or a setting contains a NUL character: remove it";
    CString::new(text).map_err(|_| Error::new(ErrorKind::Config, reason))
}
