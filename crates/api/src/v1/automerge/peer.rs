//! One client's sync with the Automerge document, which every office derives from the log. The client's own changes go nowhere.
//!
//! It gets no notice of that, because a change that this office lacks can also be another office's. The document lives on its own
//! thread, so the client's sync state moves into each step and comes back with its result.

use automerge::Automerge;
use automerge::sync::{ChunkList, Message, State, SyncDoc as _};
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::StatusWithoutConflicts;

use crate::document::{self, SyncError};
use crate::network_document::{NetworkDocument, Served, Unserved, memory};
use crate::state::{AppState, ServerState};

pub(crate) struct SyncPeer {
    document: NetworkDocument,
    /// The document's ID.
    pub(crate) id: String,
    office: OfficeId,
    /// `None` until the client asks for the document.
    state: Option<State>,
}

impl SyncPeer {
    pub(crate) async fn join(app: &ServerState) -> Result<Self, SyncError> {
        let document = app.node.network_document()?.clone();
        let id = document.id().await?;
        let office =
            AppState::of_node(app.clone()).handle.ask(StatusWithoutConflicts).await?.office;
        Ok(Self { document, id, office, state: None })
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
        if message.is_some() {
            state.get_or_insert_with(State::new_read_only);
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
            Ok((served.automerge.generate_sync_message(&mut state), Some(state)))
        });
        let result = step.await?;
        let (response, state) = result?;

        self.state = state;
        Ok(response.map(Message::encode))
    }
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
