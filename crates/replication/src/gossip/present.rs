//! The preview: a new node asks one peer for the current and future events, and shows them unverified until the log
//! arrives. `fasti-state` builds and stores previews.
//!
//! The wire format calls the preview "the present".

use fasti_base::ids::OfficeId;
use fasti_base::time::{Instant, Now, SECOND};

use super::{Due, Gossip};
use crate::gossip::message::Message;
use crate::gossip::outgoing::Outgoing;
use crate::replica::Replica;

/// The longest wait for a preview before the log is requested.
const PATIENCE: u64 = 5 * SECOND;

/// The preview starts this many seconds ago, to fill a month view.
const LOOKBACK_SECONDS: i64 = 31 * 86_400;

/// The progress of a newcomer's preview.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Preview {
    #[default]
    NotRequested,
    Requested {
        source: OfficeId,
        deadline: Instant,
    },
    /// Received, or given up.
    Done,
}

impl Gossip {
    /// Whether the fetch must wait for the preview. An empty node requests the preview first.
    pub(super) fn awaits_preview(&mut self, replica: &Replica, now: Now, source: OfficeId) -> bool {
        match self.preview {
            Preview::NotRequested if replica.graph().len() == 0 => {
                let deadline = now.monotonic.after(PATIENCE);
                self.preview = Preview::Requested { source, deadline };
                let ask =
                    Message::AskPresent { from: now.wall.div_euclid(1000) - LOOKBACK_SECONDS };
                self.effects.push(Outgoing::Push { to: vec![source], frame: ask.encode() });
                true
            }
            Preview::Requested { deadline, .. } => deadline > now.monotonic,
            _ => false,
        }
    }

    pub(super) fn preview_due(&self) -> Option<Due> {
        match self.preview {
            Preview::Requested { deadline, .. } => Some((deadline, "the present doesn't come")),
            _ => None,
        }
    }

    /// Each peer gets one preview per link and boot number.
    pub(super) fn serve_preview(&mut self, from: OfficeId, since: i64) {
        if let Some(peer) = self.peers.get_mut(&from)
            && !std::mem::replace(&mut peer.has_preview, true)
        {
            self.effects.push(Outgoing::Present { to: from, from: since });
        }
    }

    /// Returns whether this preview was requested and is still of use.
    pub(super) fn handle_preview(
        &mut self,
        replica: &Replica,
        now: Now,
        from: OfficeId,
        last: bool,
    ) -> bool {
        let is_awaited =
            matches!(self.preview, Preview::Requested { source, .. } if source == from);
        if !is_awaited || replica.graph().len() > 0 {
            return false;
        }
        if last {
            self.preview = Preview::Done;
            self.fetch_next(replica, now);
        }
        true
    }
}
