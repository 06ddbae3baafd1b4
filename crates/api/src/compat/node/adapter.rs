//! Converts between [`Node`] and [`Services`], in both directions.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use fasti_core::command::ReportView;
use fasti_core::command::{PlannedAction, SyncPreview};
use fasti_core::outbox::{Delivery, Subscription, SubscriptionId, Target};
use fasti_core::proof::Evidence;
use fasti_core::{Disk, OfficeId};
use serde_json::Value;

use super::{Checked, Node, Tested};
use crate::services::{
    AccessStore, AuditSink, BackupSource, Backups, ByteStream, CheckStep, Faults, Health,
    InvalidTarget, Metric, Network, PeerAddressError, PeerAddresses, Pending, Record, Reports,
    ServiceError, Services, StaticAddresses, Storage, Targets,
};

impl From<Arc<dyn Node>> for Services {
    fn from(node: Arc<dyn Node>) -> Self {
        let adapter = Arc::new(Adapter(node));
        Self {
            network: adapter.clone(),
            peers: adapter.clone(),
            health: adapter.clone(),
            storage: adapter.clone(),
            access: adapter.clone(),
            audit: adapter.clone(),
            backups: adapter.clone(),
            reports: adapter.clone(),
            targets: adapter.clone(),
            faults: adapter,
            demo: None,
        }
    }
}

impl Node for Services {
    fn office(&self) -> OfficeId {
        self.network.office()
    }

    fn addresses(&self) -> Vec<String> {
        self.network.ticket_addresses()
    }

    fn unready(&self) -> Option<String> {
        self.health.unready()
    }

    fn not_admitted(&self) -> Option<String> {
        self.health.not_admitted()
    }

    fn backups(&self) -> Option<Backups> {
        self.backups.schedule()
    }

    fn metrics(&self) -> Vec<Metric> {
        self.health.metrics()
    }

    fn disk(&self) -> io::Result<Arc<dyn Disk>> {
        self.storage.snapshot()
    }

    fn log_end(&self) -> u64 {
        self.storage.last_change()
    }

    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool {
        self.faults.cut(offices)
    }

    fn panic_once(&self) -> bool {
        self.faults.panic_once()
    }

    fn users(&self) -> io::Result<Option<Vec<u8>>> {
        self.access.load_users()
    }

    fn keep_users(&self, users: &[u8]) -> io::Result<()> {
        self.access.save_users(users)
    }

    fn tokens(&self) -> io::Result<Option<Vec<u8>>> {
        self.access.load_tokens()
    }

    fn keep_tokens(&self, tokens: &[u8]) -> io::Result<()> {
        self.access.save_tokens(tokens)
    }

    fn feeds(&self) -> io::Result<Option<Vec<u8>>> {
        self.access.load_feeds()
    }

    fn keep_feeds(&self, feeds: &[u8]) -> io::Result<()> {
        self.access.save_feeds(feeds)
    }

    fn audit(&self, record: &Record) -> io::Result<()> {
        self.audit.append(record)
    }

    fn back_up(&self) -> Result<ByteStream, String> {
        self.backups.stream().map_err(|error| error.to_string())
    }

    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        self.reports.report(evidence)
    }

    fn bundle(&self, evidence: Box<Evidence>) -> Result<ByteStream, String> {
        self.reports.bundle(evidence).map_err(|error| error.to_string())
    }

    fn target_fault(&self, target: &Target) -> Option<(String, String)> {
        self.targets.validate(target).err().map(|error| (error.field, error.problem))
    }

    fn target_is_read_only(&self, target: &Target) -> bool {
        self.targets.is_read_only(target)
    }

    fn target_shown(&self, target: &Target) -> Value {
        self.targets.describe(target)
    }

    fn delivery_shown(&self, target: &Target, delivery: &Delivery) -> (&'static str, String) {
        self.targets.preview(target, delivery)
    }

    fn target_problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.targets.read_problem(subscription)
    }

    fn target_tested(&self, subscription: Arc<Subscription>) -> Tested {
        let test = self.targets.test(subscription);
        Box::pin(async { test.await.map_err(|error| error.to_string()) })
    }

    fn target_checked(&self, subscription: Arc<Subscription>) -> Checked {
        let check = self.targets.check(subscription);
        Box::pin(async {
            let steps = check.await.into_iter();
            steps.map(|(step, result)| (step, result.map_err(|error| error.to_string()))).collect()
        })
    }
}

/// Implements every service with one [`Node`].
struct Adapter(Arc<dyn Node>);

impl Network for Adapter {
    fn office(&self) -> OfficeId {
        self.0.office()
    }

    fn ticket_addresses(&self) -> Vec<String> {
        self.0.addresses()
    }
}

/// [`Node`] predates this service.
impl PeerAddresses for Adapter {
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

impl Health for Adapter {
    fn unready(&self) -> Option<String> {
        self.0.unready()
    }

    fn not_admitted(&self) -> Option<String> {
        self.0.not_admitted()
    }

    fn metrics(&self) -> Vec<Metric> {
        self.0.metrics()
    }
}

impl Storage for Adapter {
    fn snapshot(&self) -> io::Result<Arc<dyn Disk>> {
        self.0.disk()
    }

    fn last_change(&self) -> u64 {
        self.0.log_end()
    }
}

impl AccessStore for Adapter {
    fn load_users(&self) -> io::Result<Option<Vec<u8>>> {
        self.0.users()
    }

    fn save_users(&self, users: &[u8]) -> io::Result<()> {
        self.0.keep_users(users)
    }

    fn load_tokens(&self) -> io::Result<Option<Vec<u8>>> {
        self.0.tokens()
    }

    fn save_tokens(&self, tokens: &[u8]) -> io::Result<()> {
        self.0.keep_tokens(tokens)
    }

    fn load_feeds(&self) -> io::Result<Option<Vec<u8>>> {
        self.0.feeds()
    }

    fn save_feeds(&self, feeds: &[u8]) -> io::Result<()> {
        self.0.keep_feeds(feeds)
    }
}

impl AuditSink for Adapter {
    fn append(&self, record: &Record) -> io::Result<()> {
        self.0.audit(record)
    }
}

impl BackupSource for Adapter {
    fn stream(&self) -> Result<ByteStream, ServiceError> {
        Ok(self.0.back_up()?)
    }

    fn schedule(&self) -> Option<Backups> {
        self.0.backups()
    }
}

impl Reports for Adapter {
    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        self.0.report(evidence)
    }

    fn bundle(&self, evidence: Box<Evidence>) -> Result<ByteStream, ServiceError> {
        Ok(self.0.bundle(evidence)?)
    }
}

impl Targets for Adapter {
    fn validate(&self, target: &Target) -> Result<(), InvalidTarget> {
        match self.0.target_fault(target) {
            Some((field, problem)) => Err(InvalidTarget { field, problem }),
            None => Ok(()),
        }
    }

    fn is_read_only(&self, target: &Target) -> bool {
        self.0.target_is_read_only(target)
    }

    fn describe(&self, target: &Target) -> Value {
        self.0.target_shown(target)
    }

    fn preview(&self, target: &Target, delivery: &Delivery) -> (&'static str, String) {
        self.0.delivery_shown(target, delivery)
    }

    fn read_problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.0.target_problem(subscription)
    }

    fn test(&self, subscription: Arc<Subscription>) -> Pending<Result<String, ServiceError>> {
        let test = self.0.target_tested(subscription);
        Box::pin(async { Ok(test.await?) })
    }

    fn check(&self, subscription: Arc<Subscription>) -> Pending<Vec<CheckStep>> {
        let check = self.0.target_checked(subscription);
        Box::pin(async {
            let steps = check.await.into_iter();
            steps.map(|(step, result)| (step, result.map_err(ServiceError::from))).collect()
        })
    }

    // `Node` predates previews and cannot read a calendar, so every event counts as new there.
    fn preview_sync(
        &self,
        _: Target,
        mut deliveries: tokio::sync::mpsc::Receiver<Vec<Delivery>>,
    ) -> Pending<Result<SyncPreview, ServiceError>> {
        Box::pin(async move {
            let mut preview = SyncPreview::default();
            while let Some(page) = deliveries.recv().await {
                *preview.counts.entry(PlannedAction::Create).or_default() += page.len() as u64;
            }
            Ok(preview)
        })
    }

    // `Node` predates held changes.
    fn resolve_held(
        &self,
        _: Arc<Subscription>,
        _: Option<bool>,
    ) -> Pending<Result<Vec<String>, ServiceError>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

impl Faults for Adapter {
    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool {
        self.0.cut(offices)
    }

    fn panic_once(&self) -> bool {
        self.0.panic_once()
    }
}
