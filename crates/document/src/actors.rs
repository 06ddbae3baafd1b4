//! The node's actors, and their changes.

use std::num::NonZeroU64;

use automerge::legacy::Op;
use automerge::{ActorId, Change, ChangeHash, ExpandedChange};
use sha2::{Digest as _, Sha256};

/// The actor IDs of a node's updates and answers start with these bytes.
pub const NODE_ACTOR_PREFIX: [u8; 4] = [0xfa, 0x57, 0x10, 0x0d];

/// A low actor loses a tie against a client's random one.
const LOW_ACTOR_PREFIX: [u8; 8] = [0, 0, 0, 0, 0xfa, 0x57, 0x10, 0x0d];
/// An actor can use a counter only once, so each string of a client's change needs its own.
const LOW_ACTORS: u8 = 16;

/// An actor ID of the node, from any 12 bytes.
pub(crate) fn node_actor(seed: &[u8]) -> ActorId {
    ActorId::from([&NODE_ACTOR_PREFIX, &seed[..12]].concat())
}

/// The node's actor in a user's branch.
pub(crate) fn branch_actor(user: &str) -> ActorId {
    node_actor(&Sha256::digest(user))
}

pub(crate) fn low_actors() -> impl Iterator<Item = ActorId> {
    (0..LOW_ACTORS).map(|number| ActorId::from([&LOW_ACTOR_PREFIX[..], &[number]].concat()))
}

pub(crate) fn is_low(actor: &ActorId) -> bool {
    actor.to_bytes().starts_with(&LOW_ACTOR_PREFIX)
}

/// Whether it is any actor of the node, including the low ones.
pub(crate) fn is_node(actor: &ActorId) -> bool {
    actor.to_bytes().starts_with(&NODE_ACTOR_PREFIX) || is_low(actor)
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
