//! The messages that gossip asks the node to send.
//!
//! A link has two lanes. The push lane drops frames when it is congested, so that new changes never wait. The sync lane
//! carries long answers in order, as fast as the peer reads them.

use fasti_base::ids::OfficeId;

use crate::log::Wanted;

/// A request to the transport. Each variant becomes the `fasti_core::Effect` of the same name.
pub enum Outgoing {
    /// Send a frame on the push lane, at once or not at all.
    Push {
        /// The recipients.
        to: Vec<OfficeId>,
        /// The encoded message.
        frame: Vec<u8>,
    },
    /// Send frames in order on the sync lane.
    Sync {
        /// The recipient.
        to: OfficeId,
        /// The encoded messages.
        frames: Vec<Vec<u8>>,
    },
    /// Read entries with [`crate::log::serve`], and send them as chunks on the sync lane.
    Serve {
        /// The recipient.
        to: OfficeId,
        /// The peer's number for this fetch, which the chunks repeat.
        fetch: u32,
        /// The requested entries.
        wanted: Wanted,
    },
    /// Send a preview of the events on the sync lane.
    Present {
        /// The recipient.
        to: OfficeId,
        /// The start of the preview, in Unix seconds.
        from: i64,
    },
}
