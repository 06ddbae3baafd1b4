//! One office's node: the production core, API and connectors, with its rows in memory.
//!
//! `.ci/compare` takes this module and `network.rs` from the commit under test, and the other files from the older commit. Only these
//! two name the core's items, so that renaming one does not break a comparison.

mod stored_data;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Arc, LazyLock};

use fasti_api::Handle;
use fasti_api::internal::{EngineEnd, MemoryNetworkStore, NetworkKeeper};
use fasti_api::services::{
    ByteStream, CheckStep, InvalidTarget, Pending, Reports, ServiceError, Services, Targets,
};
use fasti_api::testing::{self, MemoryAccess};
pub(crate) use fasti_base::disk::Table;
use fasti_base::disk::{Disk, Memory, Write};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::time::Now;
use fasti_core::{Config, Core};
use fasti_delivery::{Deliverer, Reach, Report};
use fasti_model::command::{Reply, ReportView, SyncPreview};
use fasti_model::evidence::Evidence;
use fasti_model::systems::{Delivery, Subscription, SubscriptionId, Target};
use fasti_replication::log::entry::Signer;
use fasti_replication::notice::Presence;
use fasti_reports::past;
use fasti_state::backup;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tokio::sync::{mpsc, oneshot};

pub(crate) use self::stored_data::{Bundle, Log};
use super::step::Office;

pub(crate) const NEWEST_LEVEL: u16 = fasti_base::level::Level::NEWEST.0;

pub(crate) struct Node {
    pub(crate) core: Core,
    pub(crate) storage: Arc<Storage>,
    pub(crate) handle: Handle,
    pub(crate) api: EngineEnd,
    pub(crate) deliverer: Deliverer,
    pub(crate) reports: mpsc::UnboundedReceiver<Report>,
    pub(crate) callers: BTreeMap<u64, oneshot::Sender<Reply>>,
}

/// Everything that outlasts a restart.
pub(crate) struct Storage {
    office: Office,
    pub(crate) rows: Arc<Memory>,
    pub(crate) network_document: MemoryNetworkStore,
    access: Arc<MemoryAccess>,
}

pub(crate) fn signer(office: Office) -> Signer {
    Signer::from_seed(&[office as u8 + 1; 32])
}

pub(crate) fn office_id(office: Office) -> OfficeId {
    static IDS: LazyLock<[OfficeId; 3]> =
        LazyLock::new(|| Office::ALL.map(|office| signer(office).office()));
    IDS[office as usize]
}

/// `starts` makes the seed of each start unique.
fn config(network: NetworkId, office: Office, starts: u8) -> Config {
    // The core combines the seed's words by XOR, so repeated bytes would give all nodes the same random IDs.
    let seed = Sha256::digest([starts]).into();
    let mut config = Config::new(network, signer(office), seed);
    // A history at an older level activates the next one at a step of its own choice.
    config.automatic_from = config.level;
    config.version = Presence::tag_zone(&config.version, office.zone());
    if office != Office::Core {
        config.bootstrap.insert(office_id(Office::Core), Vec::new());
    }
    config
}

impl Node {
    /// Needs a Tokio runtime.
    pub(crate) fn start(network: NetworkId, storage: Arc<Storage>, now: Now, starts: u8) -> Self {
        let config = config(network, storage.office, starts);
        let core = Core::open(config, storage.rows.clone(), now).unwrap();
        let (deliverer, reports) =
            Deliverer::new(Reach::Any, Default::default(), storage.rows.clone());
        // A history makes one request at a time, so the rows do not change during a read.
        let (handle, api) = Handle::new(Services {
            access: storage.access.clone(),
            reports: storage.clone(),
            targets: Arc::new(Connectors(deliverer.clone())),
            ..testing::services(office_id(storage.office), storage.rows.clone())
        });
        let is_caching = mutation::is_caching();
        let (keeper, network_document) =
            NetworkKeeper::new(&handle, storage.network_document.clone());
        std::thread::spawn(move || {
            mutation::set_caching(is_caching);
            keeper.on_demand().run();
        });
        let handle = handle.with_network_document(network_document);
        Self { core, storage, handle, api, deliverer, reports, callers: BTreeMap::new() }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // Ends the tasks that poll calendars.
        self.deliverer.subscriptions(&[]);
    }
}

impl Storage {
    pub(crate) fn new(office: Office) -> Self {
        Self {
            office,
            rows: Arc::default(),
            network_document: MemoryNetworkStore::default(),
            access: Arc::default(),
        }
    }

    /// The storage that restoring a backup of this one produces.
    pub(crate) fn backup(&self) -> Self {
        let mut writes = vec![backup::require_catch_up()];
        self.each_row(|table, key, row| {
            let row = backup::row(table, key, row).unwrap();
            writes.extend(row.map(|row| Write { table, key: key.to_vec(), value: Some(row) }));
        });
        let access = Arc::new(MemoryAccess::clone(&self.access));
        let copy = Self { access, ..Self::new(self.office) };
        copy.rows.commit(&writes);
        copy
    }

    /// A copy of the whole disk, which its node takes for the original.
    pub(crate) fn copy(&self) -> Self {
        let mut writes = Vec::new();
        self.each_row(|table, key, row| {
            writes.push(Write { table, key: key.to_vec(), value: Some(row.to_vec()) });
        });
        let copy = Self::new(self.office);
        copy.rows.commit(&writes);
        copy
    }

    pub(crate) fn each_row(&self, mut visit: impl FnMut(Table, &[u8], &[u8])) {
        for table in Table::ALL {
            let mut each = |key: &[u8], row: &[u8]| {
                visit(table, key, row);
                true
            };
            self.rows.range(table, &[], &mut each).unwrap();
        }
    }
}

/// Lets the histories turn on deliberate faults, and turn off the core's caches.
pub(crate) mod mutation {
    pub(crate) use fasti_base::mutation::{Mutation, make};
    pub(crate) use fasti_state::caching::{is_caching, set_caching};
}

impl Reports for Storage {
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        past::report(evidence, self.rows.clone()).map_err(io::Error::other)
    }

    fn bundle(&self, _: Box<Evidence>) -> Result<ByteStream, ServiceError> {
        Err("histories export no bundles".into())
    }
}

struct Connectors(Deliverer);

impl Targets for Connectors {
    fn validate(&self, target: &Target) -> Result<(), InvalidTarget> {
        fasti_delivery::check(target, Reach::Any)
            .map_err(|error| InvalidTarget { field: error.field, problem: error.problem })
    }

    fn is_read_only(&self, target: &Target) -> bool {
        fasti_delivery::is_read_only(target)
    }

    fn describe(&self, target: &Target) -> Value {
        fasti_delivery::shown(target)
    }

    fn preview(&self, target: &Target, delivery: &Delivery) -> (&'static str, String) {
        fasti_delivery::body(target, delivery)
    }

    fn read_problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.0.problem(subscription)
    }

    fn test(&self, _: Arc<Subscription>) -> Pending<Result<String, ServiceError>> {
        Box::pin(async { Err("histories send no tests".into()) })
    }

    fn check(&self, _: Arc<Subscription>) -> Pending<Vec<CheckStep>> {
        Box::pin(async { Vec::new() })
    }

    fn preview_sync(
        &self,
        _: Target,
        _: mpsc::Receiver<Vec<Delivery>>,
    ) -> Pending<Result<SyncPreview, ServiceError>> {
        Box::pin(async { Err("histories preview no sync".into()) })
    }

    fn resolve_held(
        &self,
        subscription: Arc<Subscription>,
        accept: Option<bool>,
        only: Option<BTreeSet<String>>,
    ) -> Pending<Result<Vec<String>, ServiceError>> {
        let deliverer = self.0.clone();
        Box::pin(async move { Ok(deliverer.resolve_held(subscription, accept, only).await?) })
    }
}
