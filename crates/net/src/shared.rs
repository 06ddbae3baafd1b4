//! The state that all of a node's connections share: limits, counters and the event channel.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;

use crate::config::Limits;
use crate::counters::Cells;
use crate::event::Event;
use crate::inbox::Inbox;

/// What all connections share.
pub(crate) struct Shared {
    pub(crate) events: mpsc::Sender<Event>,
    pub(crate) limits: Limits,
    pub(crate) inbox: Arc<Inbox>,
    pub(crate) cells: Arc<Cells>,
    pub(crate) open_timeout: Duration,
}
