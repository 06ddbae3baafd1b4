//! Notices when the document's thread is stuck, as on a disk that does not respond.
//!
//! The watchdog has a thread of its own, so that requests need no timer, and thus no particular async runtime.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use fasti_document::network::Release;
use tokio::sync::watch;

use crate::network_document::STEP_TIME_MAX;

/// Even a busy machine saves this much of a document's [size](Release::size) in a second.
const SIZE_PER_SECOND: u64 = 50_000;

/// The document's thread beats between the steps of its work, and at each poll. A beat has the time that the next step may take.
pub(super) struct Heartbeat(mpsc::Sender<Duration>);

impl Heartbeat {
    /// Starts a watchdog that sets `is_stuck` while no beat arrives, and for good once the result is dropped.
    pub(super) fn start(is_stuck: watch::Sender<bool>) -> Self {
        let (sender, beats) = mpsc::channel();
        let span = tracing::Span::current();
        let run = move || span.in_scope(|| watch_beats(&beats, &is_stuck));
        if let Err(error) = std::thread::Builder::new().name("watchdog".into()).spawn(run) {
            tracing::warn!(%error, "cannot monitor the thread of the network's Automerge document");
        }
        Self(sender)
    }

    pub(super) fn beat(&self) {
        let _ = self.0.send(STEP_TIME_MAX);
    }

    /// Precedes a call of Automerge, which cannot beat, and whose time grows with the document.
    pub(super) fn beat_before_work(&self, release: &Release) {
        let _ = self.0.send(STEP_TIME_MAX + Duration::from_secs(release.size / SIZE_PER_SECOND));
    }
}

fn watch_beats(beats: &mpsc::Receiver<Duration>, is_stuck: &watch::Sender<bool>) {
    let set = |new: bool| is_stuck.send_if_modified(|old| std::mem::replace(old, new) != new);
    let mut allowed = STEP_TIME_MAX;
    loop {
        match beats.recv_timeout(allowed) {
            Ok(next) => {
                allowed = next;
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
