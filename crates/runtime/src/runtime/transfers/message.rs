//! The frames of document transfers: a marker byte, one message in postcard, and the sender's [`REQUESTS_MAX`].
//!
//! Only a peer on release 0.8 reads that last byte. Without it, the peer would keep two requests open.

use std::time::Duration;

use fasti_api::MissingDocuments;
use fasti_api::internal::HeadsReport;
use fasti_net::Key;
use fasti_policy::documents::DocumentHash;
use serde::{Deserialize, Serialize};

/// In place of the wire version, which begins the core's frames.
const MARKER: u8 = 0xD0;
pub(super) const CHUNK_BYTES_MAX: u32 = 256 << 10;
/// The most requests that one node may have open at another.
pub(super) const REQUESTS_MAX: u8 = 32;
const FRAME_BYTES_MAX: usize = CHUNK_BYTES_MAX as usize + 64;
/// How long a peer may take to accept a frame, or to answer one.
pub(super) const TIMEOUT: Duration = Duration::from_secs(20);

/// The order of the variants is the wire format.
#[derive(Serialize, Deserialize)]
pub(super) enum Message {
    Request(Range),
    /// Shorter than requested at the document's end, and `None` if the sender lacks the document.
    Chunk(Range, #[serde(with = "serde_bytes")] Option<Vec<u8>>),
    Missing(MissingDocuments),
    Heads(HeadsReport),
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Range {
    pub(super) hash: DocumentHash,
    pub(super) offset: u32,
    pub(super) length: u32,
}

pub(crate) fn is_transfer(frame: &[u8]) -> bool {
    frame.first() == Some(&MARKER)
}

impl Message {
    pub(super) fn decode(frame: &[u8]) -> Option<Self> {
        let body = frame.get(1..).filter(|body| body.len() <= FRAME_BYTES_MAX)?;
        postcard::from_bytes(body).ok()
    }

    pub(super) fn encode(&self) -> bytes::Bytes {
        let mut frame = vec![MARKER];
        let encoded = postcard::to_extend(&(self, REQUESTS_MAX), &mut frame);
        encoded.map(|()| frame.into()).unwrap_or_default()
    }

    /// Returns whether it was queued on the sync lane.
    pub(super) async fn send(self, net: &fasti_net::Handle, peer: Key) -> bool {
        matches!(tokio::time::timeout(TIMEOUT, net.sync(peer, self.encode())).await, Ok(Ok(())))
    }
}
