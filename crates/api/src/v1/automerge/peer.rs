//! One client's sync with one document, apart from the WebSocket that carries it.

use automerge::sync::{self, SyncDoc as _};
use fasti_core::CommandError;
use fasti_document::{Connection, Error, Refusal};

use crate::access::attempts::Source;
use crate::access::feeds::Feed;
use crate::document::Job;
use crate::document::content::Content;
use crate::editing::OPERATOR;
use crate::state::ServerState;

/// Why a sync cannot continue.
#[derive(Debug)]
pub(crate) enum SyncError {
    Replaced,
    Unavailable,
    Malformed,
    /// The client has sent more changes than can wait.
    Backlog,
}

/// The URL through which a client has connected.
#[derive(Clone)]
pub(crate) struct Access {
    pub(crate) app: ServerState,
    pub(crate) feed: Feed,
    pub(crate) source: Source,
}

pub(crate) struct Peer {
    access: Access,
    /// The document's ID.
    pub(crate) id: String,
    /// The client's peer ID.
    name: String,
    /// The name of its user's branch, which a rename does not change.
    branch: String,
    /// `None` until the client asks for the document.
    state: Option<State>,
}

enum State {
    Reader(sync::State),
    Editor(Connection),
}

impl Peer {
    pub(crate) async fn join(access: Access, name: &str) -> Result<Self, CommandError> {
        let names = access.feed.user.as_ref().map(|user| access.app.people.account(user).authors);
        let find = move |content: &mut Content| {
            let branch = names.as_ref().map_or(OPERATOR, |all| content.document.branch_name(all));
            (content.checkpoint.id.clone(), branch.to_owned())
        };
        let (id, branch) = access.app.node.document()?.run(Job::Current, find).await?;
        Ok(Self { access, id, name: name.to_owned(), branch, state: None })
    }

    /// One step of the protocol: takes the client's message, if any, and returns the next one for it.
    pub(crate) async fn exchange(
        &mut self,
        message: Option<sync::Message>,
    ) -> Result<Option<Vec<u8>>, SyncError> {
        let Access { app, feed, source } = &self.access;
        let user = feed.user.as_deref().unwrap_or_default();
        let mut state = match self.state.take() {
            Some(state) => state,
            None if message.is_none() => return Ok(None),
            None if feed.edit => State::Editor(Connection::new(&self.branch, &self.name)),
            None => State::Reader(sync::State::new_read_only()),
        };
        if feed.edit && message.as_ref().is_some_and(|message| !message.changes.is_empty()) {
            app.automerge_clients.note_editor(&self.branch, *source);
        }
        let was_stopped = state.refusal().is_some();
        let step = move |content: &mut Content| (state.exchange(content, message), state);
        let document = app.node.document().map_err(|_| SyncError::Unavailable)?;
        let stepped = document.run_on(&self.id, step).await.map_err(|_| SyncError::Unavailable)?;
        let (step, state) = stepped.ok_or(SyncError::Replaced)?;
        let Step { response, has_stray_edits } = step?;
        if has_stray_edits {
            super::health::note_stray_edits(app, feed, *source);
        }
        if let Some(reason) = state.refusal().filter(|_| !was_stopped) {
            tracing::warn!(%reason, user, from = %source, "refused an Automerge client's changes");
        }
        self.state = Some(state);
        Ok(response)
    }

    /// Stops an editor whose message was too large. It would otherwise send it again on each connection.
    pub(crate) async fn refuse_backlog(self) {
        let (Some(State::Editor(mut connection)), Ok(document)) =
            (self.state, self.access.app.node.document())
        else {
            return;
        };
        tracing::warn!(reason = %Refusal::Backlog, user = self.access.feed.user, "refused an Automerge client's changes");
        // After a failure, the next connection tries again.
        let _ = document
            .run_on(&self.id, move |content| {
                connection.stop(&mut content.document, Refusal::Backlog)
            })
            .await;
    }
}

struct Step {
    response: Option<Vec<u8>>,
    /// Whether a read-only client has changes that the node did not write.
    has_stray_edits: bool,
}

impl State {
    fn refusal(&self) -> Option<&Refusal> {
        match self {
            Self::Reader(_) => None,
            Self::Editor(connection) => connection.refusal(),
        }
    }

    fn exchange(
        &mut self,
        content: &mut Content,
        message: Option<sync::Message>,
    ) -> Result<Step, SyncError> {
        let (response, has_stray_edits) = match self {
            Self::Reader(state) => {
                let is_stray =
                    |hash| content.document.shared().get_change_meta_by_hash(hash).is_none();
                let has_stray_edits =
                    message.iter().flat_map(|message| &message.heads).any(is_stray);
                if let Some(message) = message {
                    content
                        .document
                        .receive_from_reader(state, message)
                        .map_err(|_| SyncError::Malformed)?;
                }
                (content.document.shared().generate_sync_message(state), has_stray_edits)
            }
            Self::Editor(connection) => match connection.exchange(&mut content.document, message) {
                Ok(response) => (response, false),
                Err(Error::Backlog) => return Err(SyncError::Backlog),
                Err(error) => {
                    tracing::warn!(%error, "cannot sync with an Automerge client");
                    return Err(SyncError::Unavailable);
                }
            },
        };
        Ok(Step { response: response.map(sync::Message::encode), has_stray_edits })
    }
}
