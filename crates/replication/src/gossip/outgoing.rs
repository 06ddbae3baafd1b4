//! The messages that gossip asks the node to send.

use fasti_base::ids::OfficeId;

use crate::log::Wanted;

/// Each variant becomes the [`Effect`](crate::Effect) of the same name.
pub enum Outgoing {
    Push { to: Vec<OfficeId>, frame: Vec<u8> },
    Sync { to: OfficeId, frames: Vec<Vec<u8>> },
    Serve { to: OfficeId, fetch: u32, wanted: Wanted },
    Present { to: OfficeId, from: i64 },
}
