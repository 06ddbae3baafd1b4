//! The events that the network reports to its consumer.

use std::fmt;

use libp2p::Multiaddr;
use tokio::sync::oneshot;

use crate::inbox::Room;
use crate::key::Key;

/// The two kinds of traffic on a link. Each has its own stream, so a new change does not queue behind a bulk transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lane {
    /// Small, urgent frames. They are sent immediately, and dropped if the peer's queue is full.
    Push,
    /// Bulk transfers. The sender waits for queue space, and large frames are compressed.
    Sync,
}

impl Lane {
    /// Both, push first: that is the order in which they are served.
    pub(crate) const ALL: [Self; 2] = [Self::Push, Self::Sync];

    pub(crate) fn index(self) -> usize {
        match self {
            Self::Push => 0,
            Self::Sync => 1,
        }
    }
}

/// A notification from the network to its consumer.
///
/// A peer has at most one link at a time. `Connected` precedes the link's frames, and `Disconnected` follows them.
#[derive(Debug)]
pub enum Event {
    /// The addresses at which peers can dial this node have changed.
    Listening {
        /// Up to 12 addresses, which replace the previous list. Public addresses come first and loopback addresses
        /// last. Each ends in `/p2p/` and this node's peer ID.
        addresses: Vec<Multiaddr>,
    },
    /// A link is up: the peer has acknowledged both lanes, and frames can be sent.
    Connected {
        /// The peer's key.
        peer: Key,
        /// The connection's remote address, as this node sees it.
        address: Multiaddr,
        /// Whether this node dialed the address, in which case other nodes may try it too.
        dialled: bool,
    },
    /// A link is down, and its queued frames are lost. If the peer is a neighbor, it is redialed.
    Disconnected {
        /// The peer's key.
        peer: Key,
        /// The cause, as far as this node can tell.
        reason: DownReason,
    },
    /// A dialed member authenticated and then closed the connection. It does not admit this office, or not yet.
    Refused {
        /// The member's key.
        peer: Key,
    },
    /// A dial ended because one side does not admit the other's key. One of them may have missed a key change.
    Unrecognized {
        /// The key that completed the handshake.
        peer: Key,
        /// The address at which the peer answered, ending in `/p2p/<peer>`.
        address: Multiaddr,
    },
    /// A frame arrived.
    Frame {
        /// The sender, authenticated by the transport.
        peer: Key,
        /// The lane that carried the frame.
        lane: Lane,
        /// The frame's content, decompressed.
        bytes: Vec<u8>,
        /// The frame's share of the inbox limits. Drop it after processing the frame.
        room: Room,
    },
    /// Push frames for a peer were dropped, because its queue was full or they were too large.
    ///
    /// This is reported once the queue has drained, which is the right time to compare logs with the peer.
    Congested {
        /// The peer that missed frames.
        peer: Key,
    },
    /// A ticket holder asks to become a member.
    Join {
        /// The ticket that authenticated the connection.
        ticket: Key,
        /// The request that was passed to [`crate::join()`].
        request: Vec<u8>,
        /// The channel for the response. Drop it to refuse the request.
        reply: oneshot::Sender<Vec<u8>>,
    },
    /// A member announced its addresses, or was found on the local network.
    Discovered {
        /// The member's key.
        peer: Key,
        /// Its addresses, usually without a `/p2p` suffix.
        addresses: Vec<Multiaddr>,
    },
}

/// Why a link ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DownReason {
    /// The peer is no longer admitted, or was blocked with [`crate::Handle::cut`].
    NotAdmitted,
    /// The peer sent data but answered no pings. If no data arrives at all, the transport fails first, and the reason
    /// is `Lost`.
    Silent,
    /// The peer sent an invalid frame. It may reconnect after a delay.
    BadFrame(String),
    /// A newer connection took over.
    Replaced,
    /// The connection broke or the peer closed it.
    Lost(String),
}

impl fmt::Display for DownReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotAdmitted => f.write_str("not admitted"),
            Self::Silent => f.write_str("pings unanswered"),
            Self::BadFrame(what) => write!(f, "bad frame: {what}"),
            Self::Replaced => f.write_str("replaced by a newer connection"),
            Self::Lost(why) => write!(f, "lost: {why}"),
        }
    }
}
