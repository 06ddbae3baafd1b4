//! The services that the API needs from a node besides its core, with one trait per job.
//!
//! A node implements each trait and passes them to [`Handle::new`](crate::Handle::new).

mod audit;
mod backups;
mod health;
mod peers;
mod targets;

use std::collections::BTreeSet;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use fasti_base::disk::Disk;
use fasti_base::ids::OfficeId;
use fasti_model::command::ReportView;
use fasti_model::evidence::Evidence;
use tokio::sync::mpsc;

pub use audit::{AuditFailures, AuditSink, Record};
pub use backups::{BackupSource, Backups};
pub use health::{
    BackgroundFacts, BackupRecord, Health, HostFacts, Metric, MetricKind, RepairRecord,
};
pub use peers::{ANY_OFFICE, PeerAddressError, PeerAddresses, StaticAddresses};
pub use targets::{CheckStep, InvalidTarget, RejectedTest, Targets};

/// A node's services.
#[derive(Clone)]
pub struct Services {
    /// The office's identity and addresses.
    pub network: Arc<dyn Network>,
    /// Peers' addresses from operators.
    pub peers: Arc<dyn PeerAddresses>,
    /// Readiness and metrics.
    pub health: Arc<dyn Health>,
    /// Database snapshots.
    pub storage: Arc<dyn Storage>,
    /// Stored users, tokens, feeds and sessions.
    pub access: Arc<dyn AccessStore>,
    /// The audit log.
    pub audit: Arc<dyn AuditSink>,
    /// Backups.
    pub backups: Arc<dyn BackupSource>,
    /// Compliance reports.
    pub reports: Arc<dyn Reports>,
    /// Delivery targets.
    pub targets: Arc<dyn Targets>,
    /// Fault injection.
    pub faults: Arc<dyn Faults>,
    /// The demo's controls. `None` on an ordinary node.
    pub demo: Option<Arc<dyn Demo>>,
}

/// A service's own error type. The API shows its message to the operator.
pub type ServiceError = Box<dyn std::error::Error + Send + Sync>;

/// The result of work on an external system.
pub type Pending<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Chunks of bytes, produced as fast as they are received. An error ends the stream.
pub type ByteStream = mpsc::Receiver<io::Result<Vec<u8>>>;

/// The node's place in the peer-to-peer network.
pub trait Network: Send + Sync + 'static {
    /// This office.
    fn office(&self) -> OfficeId;

    /// Multiaddresses for an invitation: this node's, and possibly those of other members.
    fn ticket_addresses(&self) -> Vec<String>;
}

/// Read access to the database.
pub trait Storage: Send + Sync + 'static {
    /// A view that later writes do not change. It includes every change that was acknowledged or announced.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn snapshot(&self) -> io::Result<Arc<dyn Disk>>;

    /// The number of the last change. It advances before the change is sent to
    /// [`EngineEnd::appended`](crate::internal::EngineEnd::appended).
    fn last_change(&self) -> u64;
}

/// Durable storage for the serialized users, tokens, feeds and sessions, which contain no plaintext secrets. All methods block.
pub trait AccessStore: Send + Sync + 'static {
    /// The users that were saved last, if any.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn load_users(&self) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the users.
    ///
    /// # Errors
    /// If the database cannot be written.
    fn save_users(&self, users: &[u8]) -> io::Result<()>;

    /// The feeds that were saved last, if any.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn load_feeds(&self) -> io::Result<Option<Vec<u8>>>;

    /// Replaces the feeds.
    ///
    /// # Errors
    /// If the database cannot be written.
    fn save_feeds(&self, feeds: &[u8]) -> io::Result<()>;

    /// The named API tokens that were saved last, if any.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn load_tokens(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Replaces the named API tokens.
    ///
    /// # Errors
    /// If the database cannot be written. By default, a node cannot store tokens.
    fn save_tokens(&self, _tokens: &[u8]) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The web UI's sessions that were saved last, if any.
    ///
    /// # Errors
    /// If the database cannot be read.
    fn load_sessions(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Replaces the sessions. By default they are not stored, and end with a restart.
    ///
    /// # Errors
    /// If the database cannot be written.
    fn save_sessions(&self, _sessions: &[u8]) -> io::Result<()> {
        Ok(())
    }
}

/// Builds compliance reports by validating the stored entries again.
pub trait Reports: Send + Sync + 'static {
    /// Builds a report. Blocks.
    ///
    /// # Errors
    /// If the entries cannot be read or are invalid.
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView>;

    /// Starts a bundle: the report and the entries that prove it.
    ///
    /// # Errors
    /// If another bundle is being built.
    fn bundle(&self, evidence: Box<Evidence>) -> Result<ByteStream, ServiceError>;
}

/// Fault injection for tests and demos. Both methods return `false` if it is disabled.
pub trait Faults: Send + Sync + 'static {
    /// Partitions this node from exactly these offices.
    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool;

    /// Makes the engine's next step panic.
    fn panic_once(&self) -> bool;
}

/// The controls of `fasti demo`, which act on all of its nodes. Their JSON is not a stable interface. Both methods block.
pub trait Demo: Send + Sync + 'static {
    /// The state of the demo's nodes.
    ///
    /// # Errors
    /// If the nodes cannot be found.
    fn state(&self) -> Result<serde_json::Value, ServiceError>;

    /// Performs an action, and returns its result.
    ///
    /// # Errors
    /// If the action is unknown or not possible now, or a node refuses it.
    fn act(&self, action: serde_json::Value) -> Result<serde_json::Value, ServiceError>;
}
