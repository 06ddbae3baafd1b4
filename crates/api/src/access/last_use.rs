//! The time at which a user or a credential was last used.
//!
//! A request only updates memory. The time reaches the disk with the next write of its user or token, which the server
//! makes once an hour and when it stops.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// Clones share the time, so a use during a change of its user or token is not lost.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(from = "Option<i64>", into = "Option<i64>")]
pub(crate) struct LastUse(Arc<AtomicI64>);

impl LastUse {
    /// Unix milliseconds. `None` if no use was recorded.
    pub(crate) fn time(&self) -> Option<i64> {
        Some(self.0.load(Ordering::Relaxed)).filter(|time| *time != 0)
    }

    pub(crate) fn set_to_now(&self) {
        self.0.store(Timestamp::now().as_millisecond(), Ordering::Relaxed);
    }
}

impl From<Option<i64>> for LastUse {
    fn from(time: Option<i64>) -> Self {
        Self(Arc::new(time.unwrap_or_default().into()))
    }
}

impl From<LastUse> for Option<i64> {
    fn from(last: LastUse) -> Self {
        last.time()
    }
}
