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

#[derive(Default)]
pub(crate) struct Streams(Mutex<State>);

#[derive(Default)]
struct State {
    last_number: u64,
    open: Vec<Weak<OpenStream>>,
}

impl Streams {
    /// Lists a stream until the result is dropped.
    pub(crate) fn open(&self, author: &str) -> Arc<OpenStream> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.last_number += 1;
        let stream = Arc::new(OpenStream {
            number: state.last_number,
            author: author.into(),
            opened: Timestamp::now().as_millisecond(),
            revoked: Notify::new(),
        });

        state.open.retain(|other| other.strong_count() > 0);
        state.open.push(Arc::downgrade(&stream));
        stream
    }

    pub(crate) fn list(&self) -> Vec<Arc<OpenStream>> {
        let state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.open.iter().filter_map(Weak::upgrade).collect()
    }
}
