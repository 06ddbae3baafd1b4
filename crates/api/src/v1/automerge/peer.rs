//! One client's sync with the Automerge document, which every office derives from the log. The client's own changes go nowhere.
//!
//! The protocol cannot tell the client so, and the operator is told instead. But a head that this office lacks can also be another
//! office's, and a client sends no changes to a read-only peer. So the node asks for each such head, and reads its message.
//!
//! The document lives on its own thread, so the client's sync state moves into each step and comes back with its result.

use automerge::sync::{ChunkList, Message, MessageFlags, MessageVersion, State, SyncDoc as _};
use automerge::{Automerge, ChangeHash};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::StatusWithoutConflicts;

use crate::document::{self, SyncError};
use crate::network_document::{Identity, NetworkDocument, Served, Unserved, memory};
use crate::state::{AppState, ServerState};

/// The limit on the heads of one message that are examined.
const HEADS_MAX: usize = 64;

pub(crate) struct SyncPeer {
    document: NetworkDocument,
    /// The document's ID.
    pub(crate) id: String,
    /// See [`Identity::erasures`].
    pub(super) erasures: [u8; 32],
    /// Whether the client has sent a change of its own.
    pub(crate) has_own_change: bool,
    office: OfficeId,
    /// `None` until the client asks for the document.
    state: Option<State>,
    /// The client's current heads that the node has asked for.
    requested: Vec<ChangeHash>,
}

impl SyncPeer {
    pub(crate) async fn join(app: &ServerState) -> Result<Self, SyncError> {
        let document = app.node.network_document()?.clone();
        let Identity { id, erasures } = document.identity().await?;
        let office =
            AppState::of_node(app.clone()).handle.ask(StatusWithoutConflicts).await?.office;
        Ok(Self {
            document,
            id,
            erasures,
            has_own_change: false,
            office,
            state: None,
            requested: Vec::new(),
        })
    }

    /// The node's peer ID. A client keeps one connection for each, so the offices that share a document must differ.
    pub(crate) fn own_id(&self) -> String {
        format!("{}/{}", document::url(&self.id), self.office)
    }

    /// One step of the protocol: takes the client's message, if any, and returns the next one for it.
    pub(crate) async fn exchange(
        &mut self,
        message: Option<Message>,
    ) -> Result<Option<Vec<u8>>, SyncError> {
        let mut state = self.state.take();
        let mut unrequested = Vec::new();
        if let Some(message) = &message {
            state.get_or_insert_with(State::new_read_only);
            unrequested = self.examine(message);
        }

        let id = self.id.clone();
        let document = self.document.clone();
        let step = self.document.immediate(move |served: Served<'_>| {
            if served.id != id {
                return Err(SyncError::Replaced);
            }
            let Some(mut state) = state else { return Ok((None, None)) };
            if let Some(message) = message {
                receive_read_only(served.automerge, &mut state, message)?;
            }

            let cost = served.amount.cost_to_sync(served.automerge, &state);
            memory::require(cost).inspect_err(|reason| document.note_refusal(reason))?;
            let response = served.automerge.generate_sync_message(&mut state);
            let response = response.or_else(|| request_unknown(served.automerge, &unrequested));
            Ok((response, Some(state)))
        });
        let result = step.await?;
        let (response, state) = result?;

        self.state = state;
        // A read-only peer needs nothing otherwise.
        self.requested.extend(response.iter().flat_map(|response| &response.need));
        Ok(response.map(Message::encode))
    }

    /// Looks for a change of the client's own in its message. Without one, returns the heads that the node has not asked for.
    fn examine(&mut self, message: &Message) -> Vec<ChangeHash> {
        self.has_own_change |= message.changes.iter().any(fasti_document::has_client_change);
        self.requested.retain(|head| message.heads.contains(head));
        if self.has_own_change {
            return Vec::new();
        }

        let heads = message.heads.iter().take(HEADS_MAX).copied();
        heads.filter(|head| !self.requested.contains(head)).collect()
    }
}

/// Asks for the first of a client's heads that the document lacks. The client would answer a longer list with its whole document.
fn request_unknown(document: &Automerge, heads: &[ChangeHash]) -> Option<Message> {
    let unknown = heads.iter().find(|head| document.get_change_meta_by_hash(head).is_none())?;

    // The next ordinary message declares the node read-only again. Without a `have`, the client sends only what is needed.
    let mut flags = MessageFlags::new();
    flags.set(MessageFlags::SUPPORTS_SYNC_RESET);
    Some(Message {
        heads: document.get_heads(),
        need: vec![*unknown],
        have: Vec::new(),
        changes: ChunkList::empty(),
        flags: Some(flags),
        version: MessageVersion::V1,
    })
}

/// Takes a client's message without its changes.
fn receive_read_only(
    document: &mut Automerge,
    state: &mut State,
    mut message: Message,
) -> Result<(), SyncError> {
    message.changes = ChunkList::empty();
    // Automerge would send a change once for each time that it is named.
    message.need.sort_unstable();
    message.need.dedup();
    // A client can take another office's change for one of this office. Automerge would restart the sync.
    for have in &mut message.have {
        have.last_sync.retain(|hash| document.get_change_meta_by_hash(hash).is_some());
    }
    document.receive_sync_message(state, message).map_err(|_| SyncError::Malformed)
}

impl From<CommandError> for SyncError {
    fn from(_: CommandError) -> Self {
        Self::Unserved
    }
}

impl From<Unserved> for SyncError {
    fn from(reason: Unserved) -> Self {
        match reason {
            Unserved::OutOfMemory { .. } => Self::OutOfMemory,
            _ => Self::Unserved,
        }
    }
}
