//! The messages of automerge-repo's WebSocket protocol. Each is a CBOR map.

use automerge::sync;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

pub(super) const VERSION: &str = "1";

/// The limit on a Bloom filter's probes for each entry. Automerge uses 7.
const BLOOM_PROBES_MAX: u8 = 32;

/// No change is shorter.
const CHANGE_BYTES_MIN: usize = 16;

/// A client's message of any type.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Incoming {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) sender_id: String,
    pub(super) document_id: String,
    pub(super) supported_protocol_versions: Option<Vec<String>>,
    data: ByteBuf,
}

impl Incoming {
    /// The enclosed sync message, if it is valid.
    pub(super) fn sync_message(&self) -> Option<sync::Message> {
        sync_message(&self.data)
    }
}

/// Decodes a sync message, if it is valid.
pub(crate) fn sync_message(bytes: &[u8]) -> Option<sync::Message> {
    let message = sync::Message::decode(bytes).ok()?;
    // Each chunk takes memory while the message waits, even an empty one.
    let has_few_chunks = message.changes.len() <= 1 + bytes.len() / CHANGE_BYTES_MIN;
    let is_valid = has_few_chunks && message.have.len() <= 1 && message.have.iter().all(is_usable);
    is_valid.then_some(message)
}

/// Checks the Bloom filter in which a client summarizes the changes that it has.
///
/// Automerge trusts a Bloom filter's parameters: it divides by the number of bits, and allocates memory for each probe.
fn is_usable(have: &sync::Have) -> bool {
    // Three LEB128 numbers come first: entries, bits per entry, and probes. A byte below 0x80 ends a number.
    let bytes = have.bloom.to_bytes();
    let Some(end_of_entries) = bytes.iter().position(|byte| *byte < 0x80) else {
        // An empty filter has no bytes.
        return true;
    };
    let [bits_per_entry, probes, ..] = bytes[end_of_entries + 1..] else { return false };
    (1..0x80).contains(&bits_per_entry) && (1..=BLOOM_PROBES_MAX).contains(&probes)
}

/// A message from the node.
#[derive(Serialize)]
#[serde(tag = "type", rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub(super) enum Outgoing<'a> {
    Peer {
        sender_id: &'a str,
        target_id: &'a str,
        selected_protocol_version: &'a str,
        peer_metadata: Metadata,
    },
    Sync {
        sender_id: &'a str,
        target_id: &'a str,
        document_id: &'a str,
        data: ByteBuf,
    },
    Error {
        sender_id: &'a str,
        target_id: &'a str,
        message: &'a str,
    },
    DocUnavailable {
        sender_id: &'a str,
        target_id: &'a str,
        document_id: &'a str,
    },
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Metadata {
    /// Tells the client not to store its sync state.
    pub(super) is_ephemeral: bool,
    /// A digest of the document's erasures, in hex. If a new document has the same one, a client's drafts have no erased text.
    pub(super) erasures: String,
}
