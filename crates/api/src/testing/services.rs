//! The services of a node that has its rows in memory, and no peers, files or connectors.

use std::collections::BTreeSet;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use fasti_base::disk::{Disk, Memory};
use fasti_base::ids::OfficeId;
use fasti_model::command::{PlannedAction, ReportView, SyncPreview};
use fasti_model::evidence::Evidence;
use fasti_model::systems::{Delivery, Subscription, SubscriptionId, Target};
use fasti_query::Reader;
use serde_json::Value;
use tokio::sync::mpsc;

use crate::services::{
    AccessStore, AuditSink, BackupSource, Backups, ByteStream, CheckStep, Faults, Health,
    InvalidTarget, Metric, Network, PeerAddressError, PeerAddresses, Pending, Record, Reports,
    ServiceError, Services, StaticAddresses, Storage, Targets,
};

const NO_DELIVERIES: &str = "this node does not support deliveries";

/// Services that read `rows`, which must not change during a request. A test replaces the services that it needs to control.
pub fn services(office: OfficeId, rows: Arc<Memory>) -> Services {
    let node = Arc::new(MemoryNode { office, rows });
    Services {
        network: node.clone(),
        peers: node.clone(),
        health: node.clone(),
        storage: node.clone(),
        access: Arc::new(MemoryAccess::default()),
        audit: node.clone(),
        backups: node.clone(),
        reports: node.clone(),
        targets: node.clone(),
        faults: node,
        demo: None,
    }
}

/// Stores users, tokens and feeds in memory. A clone is independent of the original.
#[derive(Default)]
pub struct MemoryAccess(Mutex<Stored>);

#[derive(Clone, Default)]
struct Stored {
    users: Option<Vec<u8>>,
    tokens: Option<Vec<u8>>,
    feeds: Option<Vec<u8>>,
}

impl Clone for MemoryAccess {
    fn clone(&self) -> Self {
        Self(Mutex::new(locked(&self.0).clone()))
    }
}

impl AccessStore for MemoryAccess {
    fn load_users(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(locked(&self.0).users.clone())
    }

    fn save_users(&self, users: &[u8]) -> io::Result<()> {
        locked(&self.0).users = Some(users.to_vec());
        Ok(())
    }

    fn load_tokens(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(locked(&self.0).tokens.clone())
    }

    fn save_tokens(&self, tokens: &[u8]) -> io::Result<()> {
        locked(&self.0).tokens = Some(tokens.to_vec());
        Ok(())
    }

    fn load_feeds(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(locked(&self.0).feeds.clone())
    }

    fn save_feeds(&self, feeds: &[u8]) -> io::Result<()> {
        locked(&self.0).feeds = Some(feeds.to_vec());
        Ok(())
    }
}

fn locked(stored: &Mutex<Stored>) -> MutexGuard<'_, Stored> {
    stored.lock().unwrap_or_else(PoisonError::into_inner)
}

struct MemoryNode {
    office: OfficeId,
    rows: Arc<Memory>,
}

impl Network for MemoryNode {
    fn office(&self) -> OfficeId {
        self.office
    }

    fn ticket_addresses(&self) -> Vec<String> {
        vec!["/ip4/127.0.0.1/udp/4001/quic-v1".into()]
    }
}

impl PeerAddresses for MemoryNode {
    fn get(&self, _: &OfficeId) -> StaticAddresses {
        StaticAddresses::default()
    }

    fn set(&self, _: OfficeId, addresses: &[String]) -> Result<StaticAddresses, PeerAddressError> {
        match addresses {
            [] => Ok(StaticAddresses::default()),
            _ => Err(PeerAddressError::Invalid("this node cannot store peers' addresses".into())),
        }
    }
}

impl Health for MemoryNode {
    fn unready(&self) -> Option<String> {
        None
    }

    fn not_admitted(&self) -> Option<String> {
        None
    }

    fn metrics(&self) -> Vec<Metric> {
        Vec::new()
    }
}

impl Storage for MemoryNode {
    fn snapshot(&self) -> io::Result<Arc<dyn Disk>> {
        Ok(self.rows.clone())
    }

    fn last_change(&self) -> u64 {
        Reader::office(&*self.rows).last_number().unwrap_or_default()
    }
}

impl AuditSink for MemoryNode {
    fn append(&self, _: &Record) -> io::Result<()> {
        Ok(())
    }
}

impl BackupSource for MemoryNode {
    fn stream(&self) -> Result<ByteStream, ServiceError> {
        let (_, empty) = mpsc::channel(1);
        Ok(empty)
    }

    fn schedule(&self) -> Option<Backups> {
        None
    }
}

impl Reports for MemoryNode {
    fn report(&self, _: &Evidence) -> io::Result<ReportView> {
        Err(io::Error::other("there is no store here"))
    }

    fn bundle(&self, _: Box<Evidence>) -> Result<ByteStream, ServiceError> {
        Err("there is no store here".into())
    }
}

impl Targets for MemoryNode {
    fn validate(&self, target: &Target) -> Result<(), InvalidTarget> {
        if target.url.starts_with("https://") || target.url.starts_with("caldavs://") {
            return Ok(());
        }
        Err(InvalidTarget { field: "callback_url".into(), problem: "expected https://".into() })
    }

    fn is_read_only(&self, _: &Target) -> bool {
        false
    }

    fn describe(&self, _: &Target) -> Value {
        Value::Null
    }

    fn preview(&self, _: &Target, _: &Delivery) -> (&'static str, String) {
        ("text/plain", String::new())
    }

    fn read_problem(&self, _: SubscriptionId) -> Option<String> {
        None
    }

    fn test(&self, _: Arc<Subscription>) -> Pending<Result<String, ServiceError>> {
        Box::pin(async { Err(NO_DELIVERIES.into()) })
    }

    fn check(&self, _: Arc<Subscription>) -> Pending<Vec<CheckStep>> {
        Box::pin(async { vec![("connect".into(), Err(NO_DELIVERIES.into()))] })
    }

    /// Previews an empty calendar, in which every event is new.
    fn preview_sync(
        &self,
        _: Target,
        mut deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Pending<Result<SyncPreview, ServiceError>> {
        Box::pin(async move {
            let mut preview = SyncPreview::default();
            while let Some(page) = deliveries.recv().await {
                *preview.counts.entry(PlannedAction::Create).or_default() += page.len() as u64;
            }
            Ok(preview)
        })
    }

    fn resolve_held(
        &self,
        _: Arc<Subscription>,
        _: Option<bool>,
        _: Option<BTreeSet<String>>,
    ) -> Pending<Result<Vec<String>, ServiceError>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

impl Faults for MemoryNode {
    fn cut(&self, _: BTreeSet<OfficeId>) -> bool {
        false
    }

    fn panic_once(&self) -> bool {
        false
    }
}
