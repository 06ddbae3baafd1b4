//! The users' open event streams, so that an operator can list and end them.

use std::sync::{Arc, Mutex, PoisonError, Weak};

use jiff::Timestamp;
use tokio::sync::Notify;

pub(crate) struct OpenStream {
    pub(crate) number: u64,
    pub(crate) author: String,
    /// Unix milliseconds.
    pub(crate) opened: i64,
    pub(crate) revoked: Notify,
}

/// The last number, and the streams.
#[derive(Default)]
pub(crate) struct Streams(Mutex<(u64, Vec<Weak<OpenStream>>)>);

impl Streams {
    /// Lists a stream until the result is dropped.
    pub(crate) fn open(&self, author: &str) -> Arc<OpenStream> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let (last, open) = &mut *state;
        *last += 1;
        let opened = Timestamp::now().as_millisecond();
        let stream = Arc::new(OpenStream {
            number: *last,
            author: author.into(),
            opened,
            revoked: Notify::new(),
        });
        open.retain(|other| other.strong_count() > 0);
        open.push(Arc::downgrade(&stream));
        stream
    }

    pub(crate) fn list(&self) -> Vec<Arc<OpenStream>> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .1
            .iter()
            .filter_map(Weak::upgrade)
            .collect()
    }
}
