//! Runs a Fasti node inside another program. `fasti init`, `fasti join` and `fasti run` use this API too.
//!
//! 1. Create a data directory once: [`init`] founds a network, and [`join`] joins one.
//! 2. Run it with [`Node::start`].
//! 3. Write with [`Node::publish`] or [`Node::request`], and follow [`Node::changes`].
//! 4. Stop with [`Node::shutdown`].
//!
//! ```
//! use fasti_runtime::embed::{self, Config, Node, PolicyEvent, Since};
//! use serde_json::json;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let dir = tempfile::tempdir()?;
//! # let dir = dir.path();
//! if !embed::is_initialized(dir) {
//!     embed::init(dir, "Denver").await?;
//! }
//! let node = Node::start(Config::loopback(dir)).await?;
//! let mut changes = node.changes(Since::Now).await?;
//!
//! let written = node.publish(PolicyEvent::from_json(json!({
//!     "type": "policy_start",
//!     "payload": { "policy_id": "YSP-2024", "start_date": "2024-04-01" },
//! }))?).await?;
//!
//! while !changes.recv().await?.uids.contains(&written.uid) {}
//! node.shutdown().await?;
//! # Ok(())
//! # }
//! ```
//!
//! Call the async functions from any Tokio runtime that has I/O and time enabled. Each node runs on its own threads, so
//! it does not block that runtime, and one process can run several nodes. The API installs no signal handler, allocator
//! or log subscriber, and never exits the process.

mod changes;
mod node;
mod recovery;
pub(crate) mod setup;

pub use fasti_api::{
    DraftOutcome, DraftOutcomeKind, SavedDocument, SignOn, SubmitError, Submitted,
};
pub use fasti_base::error::{CommandError, Written};
pub use fasti_base::ids::{EntryHash, NetworkId, OfficeId};
pub use fasti_base::level::Level;
pub use fasti_base::warning::{Warning, WarningKind};
pub use fasti_model::command::{self, EventView};
pub use fasti_net::Multiaddr;
pub use fasti_policy::PolicyEvent;
pub use fasti_policy::last_sent::SentBy;
pub use fasti_proxy::{Bypass, Proxy};
pub use fasti_replication::membership::ticket::Ticket;
pub use fasti_replication::statement::Role;

pub use self::changes::{Change, Changes, ChangesError, Cursor, Since};
pub use self::node::{InviteError, Node};
pub use self::recovery::{RecoverError, Recovered, recover, recover_inbound};
pub use self::setup::{InitError, JoinError, init, is_initialized, join, join_with_proxy};
#[doc(inline)]
pub use crate::folder::DirectoryError;
pub use crate::runtime::config::{BackupConfig, Config, HttpConfig, PeerAddress, TlsFiles};
pub use crate::runtime::error::{RunError, StartError, TlsError};
