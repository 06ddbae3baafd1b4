//! The handle to a running node.

use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use fasti_api::services::Network as _;
use fasti_api::{SavedDocument, SubmitError, Submitted};
use fasti_base::error::{CommandError, Written};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_model::command::{Call, EventView, Outcome, Reply, Request, WriteOptions};
use fasti_net::Multiaddr;
use fasti_policy::PolicyEvent;
use fasti_query::Reader;
use fasti_replication::membership::ticket::Ticket;
use fasti_replication::statement::{Invite, Role};
use jiff::Timestamp;
use tracing::Instrument as _;

use super::changes::{Changes, ChangesError, Since};
use crate::runtime::config::Config;
use crate::runtime::error::{RunError, StartError};
use crate::runtime::{self, Started};

/// A running node. Clones refer to the same node.
///
/// Dropping the last clone stops the node in the background. Use [`Node::shutdown`] to wait for that.
#[derive(Clone)]
pub struct Node(Arc<Started>);

impl Node {
    /// Starts the node in a directory that [`init`](super::init) or [`join`](super::join) created.
    ///
    /// Returns when the node is listening. It does not wait for peers.
    ///
    /// # Errors
    /// See [`StartError`].
    pub async fn start(config: Config) -> Result<Self, StartError> {
        Self::start_with(config, runtime::DaemonOptions::default()).await
    }

    pub(crate) async fn start_with(
        config: Config,
        options: runtime::DaemonOptions,
    ) -> Result<Self, StartError> {
        Ok(Self(Arc::new(runtime::spawn(config, options).await?)))
    }

    /// This office's ID.
    pub fn office(&self) -> OfficeId {
        self.0.services.addresses.office()
    }

    /// The network that this office belongs to.
    pub fn network(&self) -> NetworkId {
        self.0.network
    }

    /// The addresses at which other offices reach this node.
    pub fn addresses(&self) -> Vec<Multiaddr> {
        self.0.services.addresses.own().iter().filter_map(|text| text.parse().ok()).collect()
    }

    /// The HTTP server's URL for clients on this machine, if [`Config::http`] is set.
    pub fn http_url(&self) -> Option<&str> {
        self.0.http_url.as_deref()
    }

    /// Publishes a policy event. Returns when it is durable on this node; replication follows.
    ///
    /// # Errors
    /// If the publication is invalid or not permitted, or the node cannot write. After [`CommandError::NeedsConfirmation`],
    /// pass it to [`Self::write`] with [`WriteOptions::confirmed`].
    pub async fn publish(&self, event: PolicyEvent) -> Result<Written, CommandError> {
        Ok(self.write(event, WriteOptions::default()).await?.answer)
    }

    /// The current state of an event, or `None` if this node does not have it.
    ///
    /// # Errors
    /// If the database cannot be read or the node has stopped.
    pub async fn event(&self, uid: &str) -> Result<Option<EventView>, CommandError> {
        let uid = uid.to_owned();
        self.0.handle.read(move |reader: Reader<'_>| Ok(reader.event(&uid)?)).await
    }

    /// The network's Automerge document. Offices with the same entries have the same ID, changes and heads.
    ///
    /// # Errors
    /// [`CommandError::FeatureInactive`] below level 2. [`CommandError::Unavailable`] if [`Config::automerge`] is off, or the
    /// document cannot be served now.
    pub async fn network_automerge(&self) -> Result<SavedDocument, CommandError> {
        Ok(self.0.handle.network_document()?.save().await?)
    }

    /// Writes a draft of [the network's document](Self::network_automerge), with the operator's permissions.
    ///
    /// `document` is the [`SavedDocument::url`] that it was forked from, at any office. `draft` is a secret name for it, of 22 to
    /// 256 characters with 128 random bits. `changes` has all changes since the fork, and the last one's message is the reason.
    /// With the same name, a retry or a later submit writes only what is new.
    ///
    /// ```
    /// use automerge::transaction::Transactable as _;
    /// use automerge::{ActorId, AutoCommit, ROOT, ReadDoc as _};
    /// use fasti_runtime::embed::DraftOutcomeKind;
    /// # use fasti_runtime::embed::{self, Config, Node, PolicyEvent};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let dir = tempfile::tempdir()?;
    /// # embed::init(&dir, "Denver").await?;
    /// # let node = Node::start(Config::loopback(dir.path())).await?;
    /// # node.publish(PolicyEvent::from_json(serde_json::json!({
    /// #     "type": "policy_start", "payload": { "policy_id": "YSP-2024", "start_date": "2024-04-01" },
    /// # }))?).await?;
    /// let saved = node.network_automerge().await?;
    /// let mut draft = AutoCommit::load(&saved.bytes)?;
    /// let name = ActorId::random().to_string();
    /// let base = draft.get_heads();
    ///
    /// let mut terms = ROOT;
    /// for key in ["policies", "YSP-2024", "terms"] {
    ///     terms = draft.get(&terms, key)?.ok_or("no such policy")?.1;
    /// }
    /// draft.put(&terms, "budget", 300_000)?;
    ///
    /// let submitted = node.submit_draft(&saved.url, &name, &draft.save_after(&base)).await?;
    /// assert_eq!(submitted.outcomes[0].outcome, DraftOutcomeKind::Applied);
    /// # node.shutdown().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the draft is refused as a whole, or the node cannot write now.
    pub async fn submit_draft(
        &self,
        document: &str,
        draft: &str,
        changes: &[u8],
    ) -> Result<Submitted, SubmitError> {
        fasti_api::submit_draft(&self.0.handle, document, draft, changes, false).await
    }

    /// Like [`Self::submit_draft`], and accepts the effects that its [`CommandError::NeedsConfirmation`] has listed.
    ///
    /// # Errors
    /// If the draft is refused as a whole, or the node cannot write.
    pub async fn submit_confirmed_draft(
        &self,
        document: &str,
        draft: &str,
        changes: &[u8],
    ) -> Result<Submitted, SubmitError> {
        fasti_api::submit_draft(&self.0.handle, document, draft, changes, true).await
    }

    /// Sends any request in [`command`](super::command) to the node, with the operator's permissions.
    ///
    /// ```
    /// use fasti_runtime::embed::command::{Condition, Put};
    /// # use fasti_runtime::embed::{self, Config, Node};
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let dir = tempfile::tempdir()?;
    /// # embed::init(&dir, "Denver").await?;
    /// # let node = Node::start(Config::loopback(dir.path())).await?;
    /// let event = serde_json::from_str(r#"{ "title": "Audit", "start": "2024-04-01T09:00:00" }"#)?;
    /// node.request(Put { uid: "audit".into(), event, condition: Condition::Always }).await?;
    ///
    /// let stored = node.event("audit").await?.expect("the event was just written");
    /// assert_eq!(stored.event["title"], "Audit");
    /// # node.shutdown().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The core's error for the request, or [`CommandError::Unavailable`] if the node has stopped.
    pub async fn request<R: Request>(&self, request: R) -> Result<R::Answer, CommandError> {
        self.0.handle.ask(request).instrument(self.span_of::<R>()).await
    }

    /// Like [`Self::request`], with an idempotency key, a reason or a confirmation. The response also has the effects on policies.
    ///
    /// # Errors
    /// As for [`Self::request`].
    pub async fn write<R: Request>(
        &self,
        request: R,
        options: WriteOptions,
    ) -> Result<Outcome<R::Answer>, CommandError> {
        self.0.handle.write(request, options).instrument(self.span_of::<R>()).await
    }

    /// Sends a [`Call`], which can also name a user or make a dry run.
    ///
    /// # Errors
    /// As for [`Self::request`].
    pub async fn call(&self, call: Call) -> Reply {
        self.0.handle.call(call).instrument(self.span_of::<Call>()).await
    }

    fn span_of<R>(&self) -> tracing::Span {
        tracing::debug_span!(parent: &self.0.span, "request", kind = std::any::type_name::<R>())
    }

    /// Creates a ticket with which one new office can [`join`](super::join). Keep it secret.
    ///
    /// Without `roles`, the office gets [`Role::Office`].
    ///
    /// # Errors
    /// If this office is not an admin or the name is invalid.
    pub async fn invite(
        &self,
        office: &str,
        roles: &[Role],
        valid_for: Duration,
    ) -> Result<Ticket, InviteError> {
        let mut roles = if roles.is_empty() { vec![Role::Office] } else { roles.to_vec() };
        roles.sort();
        roles.dedup();
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(|error| InviteError::Random(error.into()))?;
        let expires = Timestamp::now().checked_add(valid_for).unwrap_or(Timestamp::MAX);
        let expires = expires.as_millisecond();
        let addresses = self.0.services.addresses.ticket_addresses();
        let ticket = Ticket::new(self.network(), secret, office.to_owned(), expires, addresses);
        self.request(Invite { ticket: ticket.id(), name: office.to_owned(), roles, expires })
            .await?;
        Ok(ticket)
    }

    /// Follows local and replicated changes. See [`Changes`].
    ///
    /// # Errors
    /// [`ChangesError::UnknownCursor`] if the cursor is not from this database, or [`ChangesError::Stopped`] if the
    /// node has stopped.
    pub async fn changes(&self, since: Since) -> Result<Changes, ChangesError> {
        Changes::open(self.0.handle.clone(), since).await
    }

    /// Simulates a partition, for tests and examples: drops and refuses direct links with these offices.
    ///
    /// Each call replaces the previous list, so an empty one reconnects. A restart does too.
    pub fn disconnect_from(&self, offices: impl IntoIterator<Item = OfficeId>) {
        self.0.services.faults.disconnect_from(offices);
    }

    /// Stops the node, and waits until its directory and ports are free. Later calls return the same result.
    ///
    /// # Errors
    /// If the node had already failed.
    pub async fn shutdown(&self) -> Result<(), RunError> {
        self.0.stop.send_replace(());
        self.stopped().await
    }

    /// Waits until the node has stopped, after [`Node::shutdown`] or a failure. Cancel safe.
    ///
    /// # Errors
    /// The failure that stopped the node.
    pub async fn stopped(&self) -> Result<(), RunError> {
        let mut receiver = self.0.result.clone();
        let result = receiver.wait_for(Option::is_some).await;
        result.ok().and_then(|result| result.clone()).unwrap_or(Err(RunError::Panicked))
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Node").field("office", &self.office()).finish_non_exhaustive()
    }
}

/// No ticket was created.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InviteError {
    /// The node rejected the invitation or could not store it.
    #[error(transparent)]
    Request(#[from] CommandError),
    /// The operating system did not provide random bytes.
    #[error("cannot get random bytes")]
    Random(#[source] io::Error),
}
