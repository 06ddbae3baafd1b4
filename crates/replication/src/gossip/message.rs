//! The messages between nodes. A frame is a version byte and one postcard-encoded message. An undecodable frame is its
//! sender's fault, and affects no other peer.
//!
//! Two nodes compare their frontiers, which have one line for the last entry of each log, with `Hello` and `Frontier`. They fetch
//! the difference with `Want` and `Chunk`. `docs/protocol.md` specifies each message.

use fasti_base::error::MalformedBytes;
use fasti_base::ids::{Digest, LogId, OfficeId};
use serde::{Deserialize, Serialize};

pub use crate::gossip::clocks::Witnesses;
use crate::log::entry::{BUNDLE_BYTES_MAX, Bundle};
pub use crate::log::graph::Line;
use crate::notice::SignedNotice;

/// The version of the wire format: the first byte of every frame.
pub const WIRE: u8 = 1;

/// The positions in [`Message`] of the variants that carry entries. Postcard writes the position first.
const PUSH: u32 = 2;
const CHUNK: u32 = 4;

/// The maximum size of such a message: a bundle and its header.
const FRAME_OF_ENTRIES_MAX: usize = BUNDLE_BYTES_MAX + 1024;

/// The maximum number of lines or ranges in one message, about 1.3 MB. Longer lists are split into parts.
pub const LINES_PER_FRAME: usize = 16_384;

/// A message's position in a list that spans several messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The part's number, from 0.
    pub at: u32,
    /// Whether it is the last part.
    pub last: bool,
}

impl Part {
    /// The only part of a short list.
    pub const WHOLE: Self = Self { at: 0, last: true };

    /// Splits a list into parts. An empty list has one empty part.
    pub(crate) fn cut<T: Copy>(list: &[T]) -> impl Iterator<Item = (Self, Vec<T>)> {
        let last = list.len().div_ceil(LINES_PER_FRAME).max(1) - 1;
        (0..=last).map(move |at| {
            let rest = &list[at * LINES_PER_FRAME..];
            let part = Self { at: at as u32, last: at == last };
            (part, rest[..rest.len().min(LINES_PER_FRAME)].to_vec())
        })
    }
}

/// A gossip message. The order of the variants is part of the wire format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// The sync check, of about 72 bytes. It is sent on connecting, after gaps, and as a heartbeat. A receiver with
    /// another frontier answers with [`Message::Frontier`].
    Hello {
        /// Random at each start. While it stays the same, the sender has lost no state.
        boot: u64,
        /// The sender's clock: milliseconds since 1970.
        time: i64,
        /// The digest of the sender's frontier.
        frontier: Digest,
        /// The first half of the digest of the sender's notices.
        notices: [u8; 16],
    },
    /// The sender's frontier: the logs that grew since the receiver was last known to be in sync, or initially all
    /// logs.
    Frontier {
        /// As in `Hello`.
        boot: u64,
        /// Whether the sender wants the receiver's frontier in return.
        ask: bool,
        /// The sender's entry count. `Want` repeats it.
        entries: u64,
        /// The position of these lines in the whole list.
        part: Part,
        /// In the order of `LogId`.
        lines: Vec<Line>,
    },
    /// New entries.
    Push(Bundle),
    /// A request for these logs, each from a sequence number on. Answered by chunks.
    Want {
        /// The sender's number for this fetch.
        fetch: u32,
        /// The count from the `Frontier` that it answers. Entries that the receiver stored later are excluded, because
        /// their ancestors may be outside this request.
        entries: u64,
        /// The position of these ranges in the whole list.
        part: Part,
        /// Each log, with the first sequence number to send.
        from: Vec<(LogId, u64)>,
    },
    /// Part of the answer to a `Want`. Together with the receiver's entries and the earlier chunks, it is causally
    /// closed.
    Chunk {
        /// As in `Want`.
        fetch: u32,
        /// Whether it is the last of this fetch.
        last: bool,
        /// The entries.
        bundle: Bundle,
    },
    /// The sender's own notices, and those that it forwards.
    Notices {
        /// The sender's unlinked neighbors. A peer that is linked with both sides forwards between them.
        unlinked: Vec<OfficeId>,
        /// Notices that are newer than those the receiver is known to hold.
        notices: Vec<SignedNotice>,
    },
    /// A new node's request for a preview of the events, to show until the log arrives.
    AskPresent {
        /// The start of the preview, in Unix seconds.
        from: i64,
    },
    /// The preview: events as the sender shows them. They are unverified.
    Present {
        /// Whether this is the last message of the preview.
        last: bool,
        /// Each event's UID and JSCalendar text.
        events: Vec<(String, String)>,
    },
    /// An edit's author asks all offices for acknowledgments, or announces that it has them.
    Poll(SignedNotice),
    /// A reply on its way to a poll's author.
    Reply {
        /// The poll's author.
        author: OfficeId,
        /// The number of links that the reply has crossed.
        hops: u8,
        /// Signed by the replying office.
        notice: SignedNotice,
    },
    /// The recipient's clock differs from the sender's. Only for peers that advertise support.
    Clocks(Witnesses),
    /// The offices that the sender reaches through others, and the recipient may not. It replaces the previous list. Only for
    /// peers that advertise support.
    Routes(Vec<Route>),
}

/// A chain of links from a node to an office with which it has none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// The office at the far end.
    pub to: OfficeId,
    /// The offices in between, starting with the node's peer.
    pub via: Vec<OfficeId>,
}

/// Why a frame could not be read.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// Another version of the wire format.
    #[error("the peer uses wire format {found} and this node uses {WIRE}; upgrade the older node")]
    Version {
        /// The peer's version.
        found: u8,
    },
    /// The bytes are not a message.
    #[error("not a message: {0}")]
    Malformed(#[from] MalformedBytes),
    /// This many bytes follow the message.
    #[error("{0} trailing bytes after the message")]
    TooLong(usize),
    /// A bundle exceeds the size limit.
    #[error("a bundle of {size} bytes exceeds the limit of {FRAME_OF_ENTRIES_MAX}")]
    TooLarge {
        /// Its size in bytes.
        size: usize,
    },
    /// The frame has no bytes.
    #[error("an empty frame")]
    Empty,
}

impl Message {
    /// Encodes the message as a frame.
    pub fn encode(&self) -> Vec<u8> {
        let mut frame = vec![WIRE];
        postcard::to_extend(self, &mut frame).map(|()| frame).unwrap_or_default()
    }

    /// Decodes a frame.
    ///
    /// # Errors
    /// [`FrameError`]
    pub fn decode(frame: &[u8]) -> Result<Self, FrameError> {
        match frame {
            [] => Err(FrameError::Empty),
            [WIRE, body @ ..] => {
                // Entries are larger in memory than in a frame, so the size is checked before decoding.
                let (kind, _) = postcard::take_from_bytes::<u32>(body)?;
                if matches!(kind, PUSH | CHUNK) && body.len() > FRAME_OF_ENTRIES_MAX {
                    return Err(FrameError::TooLarge { size: body.len() });
                }
                match postcard::take_from_bytes(body)? {
                    (message, []) => Ok(message),
                    (_, rest) => Err(FrameError::TooLong(rest.len())),
                }
            }
            [found, ..] => Err(FrameError::Version { found: *found }),
        }
    }
}
