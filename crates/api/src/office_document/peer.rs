//! One client's sync with one of the office's documents, apart from the WebSocket that carries it.
//!
//! A read-only URL opens the document that all such clients share. An editing URL opens its user's own document, which has an
//! [`Owner`]. A read-only client can still change its local copy. The node ignores such *stray edits*, and sends that client a
//! notice.
//!
//! All documents live on one thread, which runs *jobs*. A `Job::Current` first waits for the document to reflect all earlier
//! writes, and a `Job::Immediate` does not. The client's sync state moves into each job and comes back with its result.

use std::time::UNIX_EPOCH;

use automerge::sync::{self, Message};
use fasti_core::CommandError;
use fasti_document::{Connection, Error, Owner, Refusal, Strings, with_read_only_notice};

use crate::access::attempts::ClientNetwork;
use crate::access::feeds::{Feed, UrlKind};
use crate::document::SyncError;
use crate::guard::restored;
use crate::office_jobs::{Context, Job};
use crate::state::ServerState;

/// Operators filter log lines by this released name.
const LOG_TARGET: &str = "fasti_api::v1::automerge::peer";

/// The URL through which a client has connected.
#[derive(Clone)]
pub(crate) struct Access {
    pub(crate) app: ServerState,
    /// The stored URL, with its user and kind.
    pub(crate) feed: Feed,
    /// The client's address.
    pub(crate) source: ClientNetwork,
}

pub(crate) struct Peer {
    access: Access,
    /// The document's ID.
    pub(crate) id: String,
    /// The client's peer ID.
    name: String,
    /// `None` for a read-only URL.
    owner: Option<Owner>,
    /// A reader's sync state. `None` until it asks for the document.
    reader: Option<sync::State>,
    /// The same for an editor.
    editor: Option<Connection>,
    /// Whether a read-only client has been told that its edits are not saved.
    has_notice: bool,
}

/// The result of a job that has handled a reader's message.
struct ReaderStep {
    response: Option<Message>,
    state: sync::State,
    has_stray_edits: bool,
}

/// The owner of the document that a user's URL opens. `None` for the shared one.
pub(crate) async fn owner(
    app: &ServerState,
    user: Option<&str>,
    kind: UrlKind,
) -> Result<Option<Owner>, CommandError> {
    let names = user.map(|user| app.people.account(user).authors).unwrap_or_default();
    let strings = if kind.text { Strings::Text } else { Strings::Scalar };
    let find = move |job: &mut Context<'_>| kind.edit.then(|| job.library.user(&names, strings));
    app.node.document()?.run(Job::Current, find).await
}

impl Peer {
    /// Starts a sync with the client whose peer ID is `name`.
    pub(crate) async fn join(access: Access, name: &str) -> Result<Self, SyncError> {
        let Access { app, feed, .. } = &access;
        let owner = owner(app, feed.user.as_deref(), feed.kind).await?;
        let id = app.node.document()?.id(owner.clone()).await?;
        let mut peer = Self {
            access,
            id,
            name: name.to_owned(),
            owner,
            reader: None,
            editor: None,
            has_notice: false,
        };
        // This loads an editor's document, so that a refusal is part of the handshake.
        peer.exchange(None).await?;
        Ok(peer)
    }

    /// One step of the protocol: takes the client's message, if any, and returns the next one for it.
    pub(crate) async fn exchange(
        &mut self,
        message: Option<Message>,
    ) -> Result<Option<Vec<u8>>, SyncError> {
        let response = match self.owner.clone() {
            Some(owner) => {
                let mut response = self.exchange_with_editor(&owner, message).await?;
                // Each step is a job of its own, so a first sync does not hold up other users.
                while self.editor.as_ref().is_some_and(Connection::is_preparing) {
                    response = self.exchange_with_editor(&owner, None).await?;
                }
                response
            }
            None => self.exchange_with_reader(message).await?,
        };
        Ok(response.map(Message::encode))
    }

    /// Notes that the client offers another document, which may be a newer download.
    pub(crate) async fn note_other_copy(&self, id: String) -> Result<(), SyncError> {
        let Some(owner) = self.owner.clone() else { return Ok(()) };
        let note = move |job: &mut Context<'_>| job.library.note_other_copy(&owner, &id);
        Ok(self.access.app.node.document()?.run(Job::Immediate, note).await?)
    }

    /// Stops an editor whose message was too large. It would otherwise send it again on each connection.
    pub(crate) async fn refuse_backlog(self) {
        let Some(owner) = self.owner else { return };
        let Some(mut connection) = self.editor else { return };
        let Ok(document) = self.access.app.node.document() else { return };

        tracing::warn!(target: LOG_TARGET, reason = %Refusal::Backlog, user = self.access.feed.user, "refused an Automerge client's changes");
        // After a failure, the next connection tries again.
        let _ = document
            .edit(Job::Immediate, (&owner, &self.id), move |editor, _| {
                connection.stop(editor, Refusal::Backlog)
            })
            .await;
    }

    async fn exchange_with_editor(
        &mut self,
        owner: &Owner,
        message: Option<Message>,
    ) -> Result<Option<Message>, SyncError> {
        let Access { app, feed, source } = &self.access;
        let has_changes = message.as_ref().is_some_and(|message| !message.changes.is_empty());
        if has_changes {
            // A node that was restored from a backup may not know yet that this URL was revoked.
            if restored::may_have_revoked_access(app) {
                // A revocation of the URL ends the session during this wait.
                restored::wait(app).await?;
            }
            app.automerge_clients.note_editor(&owner.user, *source);
        }

        // The first message starts the sync. Before it, the job only loads the document.
        if message.is_some() {
            self.editor.get_or_insert_with(|| Connection::new(&self.name));
        }
        let connection = self.editor.take();
        let was_stopped = connection.as_ref().and_then(Connection::refusal).is_some();
        let step =
            app.node.document()?.edit(Job::Immediate, (owner, &self.id), |editor, source| {
                let Some(mut connection) = connection else { return Ok(None) };
                let response = connection.exchange(editor, source, message)?;
                Ok(Some((response, connection)))
            });
        let result = step.await?;
        let Some((response, connection)) = result? else { return Ok(None) };

        if !was_stopped && let Some(reason) = connection.refusal() {
            tracing::warn!(target: LOG_TARGET, %reason, user = feed.user, from = %source, "refused an Automerge client's changes");
        }
        if self.editor.insert(connection).is_overloaded() {
            Err(SyncError::Backlog)
        } else {
            Ok(response)
        }
    }

    async fn exchange_with_reader(
        &mut self,
        message: Option<Message>,
    ) -> Result<Option<Message>, SyncError> {
        let Access { app, feed, source } = &self.access;
        if message.is_some() {
            self.reader.get_or_insert_with(sync::State::new_read_only);
        }
        let state = self.reader.take();

        let id = self.id.clone();
        let name = self.name.clone();
        let has_notice = self.has_notice;
        let step = app.node.document()?.run(Job::Immediate, move |job| {
            let library = &mut *job.library;
            if library.shared_id() != id {
                return Err(SyncError::Replaced);
            }
            let Some(mut state) = state else { return Ok(None) };

            // A head that the shared document lacks is an edit of the client's own.
            let is_stray = |hash| library.shared.document().get_change_meta_by_hash(hash).is_none();
            let has_stray_edits = message.iter().flat_map(|message| &message.heads).any(is_stray);

            let mut response =
                library.shared.exchange(&mut state, message).map_err(|_| SyncError::Malformed)?;
            if has_stray_edits && !has_notice {
                let now = UNIX_EPOCH.elapsed().unwrap_or_default();
                response = with_read_only_notice(&library.shared, response, &name, now);
            }
            Ok(Some(ReaderStep { response, state, has_stray_edits }))
        });
        let result = step.await?;
        let Some(ReaderStep { response, state, has_stray_edits }) = result? else {
            return Ok(None);
        };

        if has_stray_edits {
            self.has_notice = true;
            super::health::note_stray_edits(app, feed, *source);
        }
        self.reader = Some(state);
        Ok(response)
    }
}

impl From<CommandError> for SyncError {
    fn from(_: CommandError) -> Self {
        Self::Unavailable
    }
}

impl From<Error> for SyncError {
    fn from(error: Error) -> Self {
        if matches!(error, Error::Replaced) {
            return Self::Replaced;
        }
        tracing::warn!(target: LOG_TARGET, %error, "cannot sync with an Automerge client");
        if matches!(error, Error::Memory) { Self::Memory } else { Self::Unavailable }
    }
}
