//! Tells a client that has edited through a read-only URL that its edits are not saved.
//!
//! The stock client hides the protocol's errors from its app, so the notice is `edits.stopped`, as for a refused
//! change. Only that client gets the change with it.

use std::time::Duration;

use automerge::sync::{Message, State, SyncDoc as _};
use automerge::{ActorId, Change, ObjType};

use super::actors;
use super::history::IndexedChange;
use super::shared::Shared;
use crate::operations::{Key, ObjectId, Op, OpId, OpType};
use crate::paths::EDITS;

const REASON: &str = "this URL is read-only, so its edits are not saved; use an editing URL";
/// No actor of the node starts like this. If the copy moves to an editing URL, the notice counts as a client's change.
const ACTOR_PREFIX: u8 = 0x7f;

/// Adds the notice for the client `peer` to the node's response, or makes a message for it. Of several notices, a copy
/// shows the one with the latest `unix_time`.
pub fn with_read_only_notice(
    shared: &Shared,
    response: Option<Message>,
    peer: &str,
    unix_time: Duration,
) -> Option<Message> {
    let mut message = response
        .or_else(|| shared.document().generate_sync_message(&mut State::new_read_only()))?;
    let mut changes = Vec::from_iter(message.changes.iter().map(<[u8]>::to_vec));
    let first = shared.history.links.first();
    changes.extend(first.map(|first| notice(first, peer, unix_time).raw_bytes().to_vec()));
    message.changes = changes.into();
    Some(message)
}

/// It directly follows the document's first change, so that its `edits` never hides a map of answers.
fn notice(first: &IndexedChange, peer: &str, unix_time: Duration) -> Change {
    let actor = ActorId::from([&[ACTOR_PREFIX], &unix_time.as_nanos().to_be_bytes()[..]].concat());
    let start = first.max_op + 1;
    // An object's ID is that of the operation that makes it.
    let edits = ObjectId::Id(OpId(start, actor.clone()));
    let stopped = ObjectId::Id(OpId(start + 1, actor.clone()));
    let put = |obj, key: &str, action| Op {
        action,
        obj,
        key: Key::Map(key.into()),
        pred: Vec::new().into(),
        insert: false,
    };
    let operations = vec![
        put(ObjectId::Root, EDITS, OpType::Make(ObjType::Map)),
        put(edits, "stopped", OpType::Make(ObjType::Map)),
        put(stopped.clone(), "peer", OpType::Put(peer.into())),
        put(stopped, "reason", OpType::Put(REASON.into())),
    ];
    actors::change(actor, 1, vec![first.hash], start, operations)
}
