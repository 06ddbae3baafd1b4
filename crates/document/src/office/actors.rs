//! The node's Automerge actors, and their changes.
//!
//! The node's actor IDs have fixed prefixes, so an ID shows whether the node or a client made the change.

use std::num::NonZeroU64;

use automerge::{ActorId, Change, ChangeHash, ExpandedChange};
use sha2::{Digest as _, Sha256};

use crate::operations::Op;

/// The actor IDs of a node's updates and answers start with these bytes.
pub const NODE_ACTOR_PREFIX: [u8; 4] = [0xfa, 0x57, 0x10, 0x0d];

/// A low actor loses a tie against a client's random one.
const LOW_ACTOR_PREFIX: [u8; 8] = [0, 0, 0, 0, 0xfa, 0x57, 0x10, 0x0d];
/// An actor can use a counter only once, so each string of a client's change needs its own.
const LOW_ACTORS: u8 = 16;

/// Who made a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Author {
    Client,
    /// An update or an answer.
    Node,
    /// The node's preparation for an answer: see `assignments`.
    Low,
}

impl Author {
    pub(crate) fn of(actor: &ActorId) -> Self {
        match actor.to_bytes() {
            bytes if bytes.starts_with(&NODE_ACTOR_PREFIX) => Self::Node,
            bytes if bytes.starts_with(&LOW_ACTOR_PREFIX) => Self::Low,
            _ => Self::Client,
        }
    }
}

/// An actor ID of the node, from any bytes.
pub(crate) fn node_actor(seed: &[u8]) -> ActorId {
    ActorId::from([&NODE_ACTOR_PREFIX, &Sha256::digest(seed)[..12]].concat())
}

/// The node's actor in one user's document. The document's ID is random, so no other node has this actor.
pub(crate) fn editor_actor(document_id: &str, user: &str) -> ActorId {
    node_actor(format!("{document_id} {user}").as_bytes())
}

/// `editor` is the document's [`editor_actor`].
pub(crate) fn low_actors(editor: &ActorId) -> impl Iterator<Item = ActorId> {
    (0..LOW_ACTORS).map(move |number| low_actor(editor, number))
}

/// The actor that removes rival values.
pub(crate) fn removing_actor(editor: &ActorId) -> ActorId {
    low_actor(editor, LOW_ACTORS)
}

fn low_actor(editor: &ActorId, number: u8) -> ActorId {
    let unique = &Sha256::digest(editor.to_bytes())[..7];
    ActorId::from([&LOW_ACTOR_PREFIX[..], &[number], unique].concat())
}

/// A change whose first operation has the counter `start`.
pub(crate) fn change(
    actor_id: ActorId,
    seq: u64,
    mut deps: Vec<ChangeHash>,
    start: u64,
    operations: Vec<Op>,
) -> Change {
    deps.sort_unstable();
    Change::from(ExpandedChange {
        operations,
        seq,
        actor_id,
        hash: None,
        start_op: NonZeroU64::new(start).unwrap_or(NonZeroU64::MIN),
        time: 0,
        message: None,
        deps,
        extra_bytes: Vec::new(),
        author: None,
    })
}
