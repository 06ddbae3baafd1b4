//! Notices when the document's thread is stuck, as on a disk that does not respond.
//!
//! The watchdog has a thread of its own, so that requests need no timer, and thus no particular async runtime.

use std::sync::mpsc::{self, RecvTimeoutError};

use tokio::sync::watch;

use crate::network_document::STEP_TIME_MAX;

/// The document's thread beats between the steps of its work, and at each poll.
pub(super) struct Heartbeat(mpsc::SyncSender<()>);

impl Heartbeat {
    /// Starts a watchdog that sets `is_stuck` while no beat arrives, and for good once the result is dropped.
    pub(super) fn start(is_stuck: watch::Sender<bool>) -> Self {
        let (sender, beats) = mpsc::sync_channel(1);
        let span = tracing::Span::current();
        let run = move || span.in_scope(|| watch_beats(&beats, &is_stuck));
        if let Err(error) = std::thread::Builder::new().name("watchdog".into()).spawn(run) {
            tracing::warn!(%error, "cannot monitor the thread of the network's Automerge document");
        }
        Self(sender)
    }

    pub(super) fn beat(&self) {
        let _ = self.0.try_send(());
    }
}

fn watch_beats(beats: &mpsc::Receiver<()>, is_stuck: &watch::Sender<bool>) {
    let set = |new: bool| is_stuck.send_if_modified(|old| std::mem::replace(old, new) != new);
    loop {
        match beats.recv_timeout(STEP_TIME_MAX) {
            Ok(()) => {
                set(false);
            }
            Err(RecvTimeoutError::Timeout) => {
                if set(true) {
                    tracing::warn!("the thread of the network's Automerge document is stuck");
                }
            }
            Err(RecvTimeoutError::Disconnected) => {
                set(true);
                return;
            }
        }
    }
}
