//! The node's implementations of the API's services, and the state that they share with the engine.

mod background;
mod backups;
mod faults;
mod health;
mod network;
mod peers;
mod reports;
mod storage;
mod streams;
mod targets;

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use fasti_api::services::Demo;
use fasti_base::disk::DiskError;
use fasti_delivery::Deliverer;
use fasti_net as net;
use fasti_store::Store;

pub(crate) use background::Background;
pub(crate) use backups::BackupService;
use faults::FaultInjector;
pub(crate) use health::Host;
use health::Monitor;
use network::Addresses;
use peers::AddressBook;
use reports::ReportService;
use storage::Database;
use targets::TargetService;

use crate::folder::audit::AuditLog;

/// One implementation of each service.
pub(crate) struct NodeServices {
    pub(crate) addresses: Arc<Addresses>,
    pub(crate) peers: Arc<AddressBook>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) database: Arc<Database>,
    pub(crate) audit: Arc<AuditLog>,
    pub(crate) backups: Arc<BackupService>,
    pub(crate) faults: Arc<FaultInjector>,
    reports: Arc<ReportService>,
    targets: Arc<TargetService>,
}

impl NodeServices {
    pub(crate) fn new(
        store: &Arc<Store>,
        net: &net::Handle,
        deliverer: Deliverer,
        audit: AuditLog,
        allow_faults: bool,
        dropped_log_lines: Arc<AtomicU64>,
    ) -> Result<Self, DiskError> {
        let audit = Arc::new(audit);
        let backups = Arc::new(BackupService::new(Arc::clone(store), Arc::clone(&audit)));
        let background = Arc::new(Background::new(Arc::clone(store), dropped_log_lines));
        let monitor = Arc::new(Monitor::new(net.clone(), Arc::clone(&backups), background));
        Ok(Self {
            addresses: Arc::new(Addresses::new(store.meta().office)),
            peers: Arc::new(AddressBook::open(Arc::clone(store), net.clone())?),
            database: Arc::new(Database::new(Arc::clone(store), Arc::clone(&monitor))?),
            faults: Arc::new(FaultInjector::new(net.clone(), allow_faults)),
            reports: Arc::new(ReportService::new(Arc::clone(store))),
            targets: Arc::new(TargetService(deliverer)),
            monitor,
            audit,
            backups,
        })
    }

    pub(crate) fn for_api(&self, demo: Option<Arc<dyn Demo>>) -> fasti_api::services::Services {
        fasti_api::services::Services {
            network: self.addresses.clone(),
            peers: self.peers.clone(),
            health: self.monitor.clone(),
            storage: self.database.clone(),
            access: self.database.clone(),
            audit: self.audit.clone(),
            backups: self.backups.clone(),
            reports: self.reports.clone(),
            targets: self.targets.clone(),
            faults: self.faults.clone(),
            demo,
        }
    }
}
