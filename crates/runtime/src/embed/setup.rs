//! Creates a node's data directory, by founding a network or by joining one.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use fasti_base::error::CommandError;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::level::Level;
use fasti_proxy::Proxy;
use fasti_replication::log::entry::Signer;
use fasti_replication::membership::join::{Admitted, JoinAnswer, JoinRequest};
use fasti_replication::membership::ticket::Ticket;
use fasti_replication::statement::Admit;
use fasti_store::{CreateError, Meta, Store};
use jiff::Timestamp;

use crate::folder::{self, DirectoryError, keys, settings};

/// Whether `dir` holds a node, so that [`init`] or [`join`] would fail.
pub fn is_initialized(dir: impl AsRef<Path>) -> bool {
    folder::has_node(dir.as_ref())
}

/// Founds a network with `office` as its first member and admin. Creates `dir` if necessary.
///
/// # Errors
/// If the name is invalid, or the directory already holds a node or cannot be written.
#[tracing::instrument(skip(dir))]
pub async fn init(dir: impl AsRef<Path>, office: &str) -> Result<NetworkId, InitError> {
    fasti_write::check_name(office)?;
    let dir = dir.as_ref().to_owned();
    let name = office.to_owned();
    blocking(move || {
        let signer = claim(&dir)?;
        let mut nonce = [0; 16];
        getrandom::fill(&mut nonce).map_err(|error| InitError::Random(error.into()))?;
        let now = Timestamp::now().as_millisecond();
        let (network, writes) = fasti_write::found(&signer, &name, nonce, now)?;
        Store::create(&dir, &Meta { network, office: signer.office(), name }, &[], &writes)?;
        Ok(network)
    })
    .await
}

/// Joins the ticket's network through a running member. Creates `dir` if necessary.
///
/// The calendar arrives after the node starts. After a failure, call it again with the same directory and ticket.
///
/// ```
/// use std::time::Duration;
///
/// use fasti_runtime::embed::{self, Config, Node, Role, Ticket};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let (first, second) = (tempfile::tempdir()?, tempfile::tempdir()?);
/// # let dir = second.path();
/// # embed::init(&first, "Denver").await?;
/// # let denver = Node::start(Config::loopback(first.path())).await?;
/// let text = denver.invite("Boston", &[Role::Office], Duration::from_secs(3600)).await?.to_text();
///
/// // At the new office:
/// embed::join(dir, &Ticket::from_text(&text)?).await?;
/// let boston = Node::start(Config::loopback(dir)).await?;
/// assert_eq!(boston.network(), denver.network());
/// # boston.shutdown().await?;
/// # denver.shutdown().await?;
/// # Ok(())
/// # }
/// ```
///
/// # Errors
/// See [`JoinError`].
pub async fn join(dir: impl AsRef<Path>, ticket: &Ticket) -> Result<(), JoinError> {
    join_and_report(dir, ticket).await.map(drop)
}

/// Like [`join`], and returns the report of the member that answered. A key that was already a member keeps its name and roles.
#[tracing::instrument(name = "join", skip_all, fields(office = ticket.name))]
pub async fn join_and_report(
    dir: impl AsRef<Path>,
    ticket: &Ticket,
) -> Result<Admitted, JoinError> {
    if Timestamp::now().as_millisecond() > ticket.expires {
        return Err(JoinError::Expired);
    }
    let dir = dir.as_ref().to_owned();
    let claimed = dir.clone();
    let signer = blocking(move || claim(&claimed)).await?;
    let admitted = request_admission(ticket, signer.office()).await?;

    let peers = peer_addresses(ticket, &admitted, signer.office());
    let peers =
        postcard::to_vec(&peers).map_err(|error| JoinError::InvalidResponse(error.into()))?;
    let name = admitted.name.clone();
    let meta = Meta { network: ticket.network, office: signer.office(), name };
    blocking(move || Store::create(&dir, &meta, &[(settings::BOOTSTRAP, &peers)], &[]).map(drop))
        .await?;
    Ok(admitted)
}

/// Like [`join`], through an outbound proxy.
///
/// # Errors
/// See [`JoinError`].
pub async fn join_with_proxy(
    dir: impl AsRef<Path>,
    ticket: &Ticket,
    proxy: Proxy,
) -> Result<(), JoinError> {
    fasti_net::with_proxy(proxy, join(dir, ticket)).await
}

/// The network was not founded.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum InitError {
    /// The office's name or the feature level is invalid.
    #[error(transparent)]
    Invalid(#[from] CommandError),
    /// The data directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The database cannot be created.
    #[error(transparent)]
    Database(#[from] CreateError),
    /// The operating system did not provide random bytes.
    #[error("cannot get random bytes")]
    Random(#[source] io::Error),
}

/// The office did not join.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum JoinError {
    /// The ticket has expired.
    #[error("the ticket has expired; ask an admin for a new one")]
    Expired,
    /// No member in the ticket responded. Retry when one of them is running.
    #[error("cannot reach the inviting office; is its node running?")]
    Unreachable(#[from] fasti_net::JoinError),
    /// A member refused the request.
    #[error("refused: {reason}")]
    Refused {
        /// The member's explanation, which the protocol carries as text.
        reason: String,
    },
    /// The member's response cannot be decoded.
    #[error("cannot read the response: the other office runs another version of fasti")]
    InvalidResponse(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// The data directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The database cannot be created.
    #[error(transparent)]
    Database(#[from] CreateError),
}

/// Checks that the directory is free, and returns its office key, which is created on the first attempt.
fn claim(dir: &Path) -> Result<Signer, DirectoryError> {
    folder::refuse_if_taken(dir)?;
    Ok(Signer::from_seed(&*keys::find_or_draw(dir)?))
}

/// Redeems the ticket.
async fn request_admission(ticket: &Ticket, office: OfficeId) -> Result<Admitted, JoinError> {
    let admit = Admit::new(&ticket.network, office, &ticket.signer());
    let version = env!("CARGO_PKG_VERSION").into();
    let request = JoinRequest { level: Level::NEWEST, version, admit }.encode();
    let addresses: Vec<_> = ticket.addresses.iter().filter_map(|text| text.parse().ok()).collect();

    let response = fasti_net::join(*ticket.secret(), &addresses, request).await?;
    let JoinAnswer(answer) =
        JoinAnswer::decode(&response).map_err(|error| JoinError::InvalidResponse(error.into()))?;
    answer.map_err(|reason| JoinError::Refused { reason })
}

/// The addresses of the members other than `office`.
fn peer_addresses(
    ticket: &Ticket,
    admitted: &Admitted,
    office: OfficeId,
) -> BTreeMap<OfficeId, Vec<String>> {
    let mut peers = admitted.members.clone();
    // The ticket's own addresses are added, because members may not announce all of them.
    for address in &ticket.addresses {
        if let Some(peer) = office_at(address) {
            peers.entry(peer).or_default().push(address.clone());
        }
    }
    peers.remove(&office);
    peers
}

/// The office that a multiaddress names.
fn office_at(address: &str) -> Option<OfficeId> {
    let (_, name) = address.rsplit_once("/p2p/")?;
    fasti_net::key_of(&name.parse().ok()?).map(|key| OfficeId(key.0))
}

/// Runs disk I/O without blocking the caller's runtime.
pub(super) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await.map_err(|error| error.try_into_panic()) {
        Ok(result) => result,
        Err(Ok(panic)) => std::panic::resume_unwind(panic),
        // Only the runtime's shutdown cancels the task, and that drops this future too.
        Err(Err(_)) => std::future::pending().await,
    }
}
