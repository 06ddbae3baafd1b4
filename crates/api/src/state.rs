//! The server's settings, and the state that all routes share.
//!
//! The node passes its settings as a [`Guard`]. The server builds one [`ServerState`] from them, which middleware uses. A
//! handler takes an [`AppState`] instead, which adds a client that acts as the request's caller.

use std::convert::Infallible;
use std::io;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::Zone;
use fasti_query::Viewer;
use tokio::sync::{Mutex, watch};
use tokio_rustls::rustls::ServerConfig;

use crate::access::attempts::Attempts;
use crate::access::chosen::Hasher;
use crate::access::feeds::Feeds;
use crate::access::ignored_edits::IgnoredEdits;
use crate::access::large::LargeRequests;
use crate::access::memory::MemoryBudget;
use crate::access::people::People;
use crate::access::refusals::Refusals;
use crate::access::sessions::Sessions;
use crate::access::sign_on::SignOn;
use crate::access::sockets::Sockets;
use crate::access::streams::Streams;
use crate::access::token_reads::TokenReads;
use crate::access::tokens::Tokens;
use crate::doctor::Check;
use crate::duties::Duties;
use crate::http::confirmation::Confirmed;
use crate::http::operation::Input;
use crate::http::problem::Problem;
use crate::missing_policies::MissingPolicies;
use crate::overdue::OverdueCounts;
use crate::{Client, Handle};

/// The server's settings: authentication, TLS, host names and time zone.
#[derive(Clone)]
pub struct Guard {
    /// The operator's bearer token.
    pub token: Arc<str>,
    /// The TLS configuration. `None` for plain HTTP.
    pub tls: Option<Arc<ServerConfig>>,
    /// Host names besides `localhost` that browsers may use.
    pub names: Vec<String>,
    /// Whether all requests come through a proxy that puts the client's address in `X-Forwarded-For`.
    pub behind_proxy: bool,
    /// The single sign-on settings.
    pub sign_on: SignOn,
    /// The office's IANA time zone. It applies if neither an event nor its calendar has one.
    pub zone: String,
}

impl std::fmt::Debug for Guard {
    /// Without the token.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Guard").field("names", &self.names).finish_non_exhaustive()
    }
}

/// The server's state for one request. A caller whom the guard has not identified sees only public events.
#[derive(Clone)]
pub(crate) struct AppState {
    server: ServerState,
    /// Acts on behalf of the caller, with the request's confirmation.
    pub(crate) handle: Client,
}

impl FromRequestParts<ServerState> for AppState {
    type Rejection = Infallible;

    async fn from_request_parts(
        parts: &mut Parts,
        server: &ServerState,
    ) -> Result<Self, Infallible> {
        let caller = parts.extensions.get::<Arc<Person>>().map(|person| Person::clone(person));
        let viewer = caller.map_or(Viewer::Public(PersonRole::Reader), Viewer::Person);
        let is_confirmed = parts.extensions.get::<Confirmed>().is_some();
        let handle = Client::new(&server.node, viewer).with_confirmation(is_confirmed);
        Ok(Self { handle, server: server.clone() })
    }
}

impl AppState {
    /// The state for work that the node does by itself.
    pub(crate) fn of_node(server: ServerState) -> Self {
        Self { handle: Client::new(&server.node, Viewer::Office), server }
    }

    /// The caller's name, if it is a named token.
    pub(crate) fn token_name(&self) -> Option<&str> {
        Person::token_name(self.handle.viewer.name())
    }

    /// The office's name in its users' internal addresses.
    pub(crate) async fn address_name(&self) -> Result<String, Problem> {
        self.handle.read(|reader| Ok(reader.office_name()?)).await
    }

    pub(crate) fn has_node_token(&self) -> bool {
        self.handle.viewer.name().is_empty()
    }
}

impl Input for AppState {}

impl Deref for AppState {
    type Target = ServerState;

    fn deref(&self) -> &ServerState {
        &self.server
    }
}

/// The state that all requests share. Each layer clones it for each request.
#[derive(Clone)]
pub(crate) struct ServerState(Arc<Shared>);

impl Deref for ServerState {
    type Target = Shared;

    fn deref(&self) -> &Shared {
        &self.0
    }
}

/// The fields of [`ServerState`].
pub(crate) struct Shared {
    /// For services. Routes read and write through [`AppState::handle`].
    pub(crate) node: Handle,
    /// The node's token, which makes its holder an operator.
    pub(crate) token: Arc<str>,
    /// The office's users.
    pub(crate) people: Arc<People>,
    /// Failed logins, by address.
    pub(crate) attempts: Arc<Attempts>,
    /// Checks the passwords that users chose for the web UI.
    pub(crate) hasher: Arc<Hasher>,
    /// The secret URLs of calendar feeds and Automerge clients.
    pub(crate) feeds: Feeds,
    /// The named tokens of programs.
    pub(crate) tokens: Tokens,
    /// Selects those of their reads that the audit log records.
    pub(crate) token_reads: TokenReads,
    /// Limits the open WebSockets.
    pub(crate) sockets: Sockets,
    /// The Automerge URLs whose clients edit without a draft.
    pub(crate) ignored_edits: IgnoredEdits,
    /// The open event streams.
    pub(crate) streams: Streams,
    /// The web UI's sessions.
    pub(crate) sessions: Arc<Sessions>,
    /// Rate-limits the refusals in the audit log.
    pub(crate) refusals: Arc<Refusals>,
    /// Limits concurrent requests with large bodies.
    pub(crate) large: Arc<LargeRequests>,
    /// Limits the memory for processing bodies.
    pub(crate) memory: MemoryBudget,
    /// Locked while a report on all policies is in memory, so that concurrent requests do not multiply it.
    pub(crate) whole_reports: Arc<Mutex<()>>,
    /// Locked while an edit of a subscription reads, checks and replaces its settings.
    pub(crate) subscription_edits: Mutex<()>,
    /// A cached index of the items that users must act on.
    pub(crate) duties: Duties,
    /// The cached metric of overdue sign-offs.
    pub(crate) overdue: OverdueCounts,
    /// The policies that each external system lacks.
    pub(crate) missing_policies: MissingPolicies,
    /// The time and result of the last check of booking zones.
    pub(crate) booking_zones: Mutex<Option<(Instant, Check)>>,
    /// Set from the start of a restored node until a request finds that it has caught up.
    pub(crate) may_be_catching_up: AtomicBool,
    /// Whether TLS ends here.
    pub(crate) https: bool,
    /// See [`crate::Guard::names`].
    pub(crate) names: Arc<[String]>,
    /// See [`crate::Guard::behind_proxy`].
    pub(crate) behind_proxy: bool,
    pub(crate) sign_on: Arc<SignOn>,
    /// See [`crate::Guard::zone`].
    pub(crate) zone: Zone,
    /// Becomes true when the server stops, which ends event streams.
    pub(crate) stopping: watch::Receiver<bool>,
}

impl ServerState {
    /// Stores the times at which users and tokens were last used.
    pub(crate) async fn save_uses(&self) {
        let saved = [self.people.save_uses().await, self.tokens.save_uses(&self.node).await];
        for problem in saved.into_iter().filter_map(Result::err) {
            tracing::warn!(error = problem.detail(), "cannot store the times of last use");
        }
    }

    pub(crate) fn new(
        handle: Handle,
        guard: &Guard,
        stopping: watch::Receiver<bool>,
    ) -> io::Result<Self> {
        Ok(Self(Arc::new(Shared {
            people: People::load(&handle, guard.sign_on.lapse)?,
            attempts: Arc::default(),
            hasher: Arc::new(Hasher::new()),
            feeds: Feeds::load(&handle)?,
            tokens: Tokens::load(&handle)?,
            token_reads: TokenReads::default(),
            sockets: Sockets::default(),
            ignored_edits: IgnoredEdits::default(),
            streams: Streams::default(),
            sessions: Arc::new(Sessions::new()),
            refusals: Arc::default(),
            large: Arc::default(),
            memory: MemoryBudget::default(),
            whole_reports: Arc::default(),
            subscription_edits: Mutex::default(),
            duties: Duties::default(),
            overdue: OverdueCounts::default(),
            missing_policies: MissingPolicies::default(),
            booking_zones: Mutex::default(),
            may_be_catching_up: AtomicBool::new(false),
            node: handle,
            token: Arc::clone(&guard.token),
            https: guard.tls.is_some(),
            names: guard.names.clone().into(),
            behind_proxy: guard.behind_proxy,
            sign_on: Arc::new(guard.sign_on.clone()),
            zone: Zone::iana(&guard.zone).unwrap_or_else(Zone::utc),
            stopping,
        })))
    }
}
