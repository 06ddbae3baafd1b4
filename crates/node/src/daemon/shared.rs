//! What the threads and tasks of a node know of each other: addresses, readiness, numbers for
//! operators, and the log for followers.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fasti_api::{Backups, Checked, Metric, Pending, Record, Tested};
use fasti_core::command::ReportView;
use fasti_core::outbox::{Delivery, Subscription, SubscriptionId, Target};
use fasti_core::proof::Evidence;
use fasti_core::step::Appended;
use fasti_core::{Disk, OfficeId};
use fasti_delivery::Deliverer;
use fasti_net as net;
use fasti_store::{Store, write_bundle};
use serde_json::Value;
use tokio::sync::{OwnedMutexGuard, mpsc, watch};

use crate::folder::audit::AuditLog;
use crate::folder::settings;

/// How many other members a ticket names: one may be down, and each makes it 100 characters longer.
const OTHERS_IN_TICKET: usize = 2;

pub(crate) struct Shared {
    office: OfficeId,
    store: Arc<Store>,
    net: net::Handle,
    deliverer: Deliverer,
    addresses: watch::Sender<Vec<String>>,
    /// Where we dialled those who are linked now.
    dialled: Mutex<BTreeMap<OfficeId, net::Multiaddr>>,
    ready: AtomicBool,
    /// The engine's next step is to panic.
    panic_once: AtomicBool,
    /// Why the disk can't be written, if it can't.
    trouble: Mutex<Option<String>>,
    /// Why this office is no member any more, if it isn't.
    not_admitted: Mutex<Option<String>>,
    /// How many entries are held.
    entries: AtomicU64,
    /// The number of the last change.
    last_number: AtomicU64,
    commits: AtomicU64,
    commit_micros: AtomicU64,
    failures: AtomicU64,
    audit: AuditLog,
    /// Locked while a backup is taken.
    backups: Arc<tokio::sync::Mutex<()>>,
    /// Of those that the node takes by itself, if it does.
    own_backups: Mutex<Option<Backups>>,
    /// Locked while a report is made of the store's entries: it needs as much memory as the core.
    reports: Arc<tokio::sync::Mutex<()>>,
}

impl Shared {
    /// Panics if that was asked for.
    pub(crate) fn panic_if_asked(&self) {
        assert!(!self.panic_once.swap(false, Relaxed), "a panic, as asked");
    }

    pub(crate) fn new(
        office: OfficeId,
        store: Arc<Store>,
        net: net::Handle,
        deliverer: Deliverer,
        last_number: u64,
        audit: AuditLog,
    ) -> Self {
        Self {
            office,
            store,
            net,
            deliverer,
            addresses: watch::Sender::default(),
            dialled: Mutex::default(),
            ready: AtomicBool::new(false),
            panic_once: AtomicBool::new(false),
            trouble: Mutex::new(None),
            not_admitted: Mutex::new(None),
            entries: AtomicU64::default(),
            last_number: AtomicU64::new(last_number),
            commits: AtomicU64::new(0),
            commit_micros: AtomicU64::new(0),
            failures: AtomicU64::new(0),
            audit,
            backups: Arc::default(),
            own_backups: Mutex::default(),
            reports: Arc::default(),
        }
    }

    pub(crate) fn listening(&self, addresses: &[String]) {
        self.addresses.send_replace(addresses.to_vec());
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.addresses.borrow().clone()
    }

    /// An office is linked, and was dialled at this address if it was us who dialled.
    pub(crate) fn linked(&self, peer: OfficeId, at: Option<net::Multiaddr>) {
        let mut dialled = self.dialled.lock().unwrap_or_else(PoisonError::into_inner);
        dialled.extend(at.map(|at| (peer, at)));
    }

    pub(crate) fn lost(&self, peer: &OfficeId) {
        self.dialled.lock().unwrap_or_else(PoisonError::into_inner).remove(peer);
    }

    pub(crate) async fn wait_until_listening(&self) {
        let _ = self.addresses.subscribe().wait_for(|addresses| !addresses.is_empty()).await;
    }

    pub(crate) fn ready(&self) {
        self.ready.store(true, Relaxed);
    }

    pub(crate) fn committed(&self, took: Duration) {
        self.commits.fetch_add(1, Relaxed);
        self.commit_micros.fetch_add(took.as_micros() as u64, Relaxed);
    }

    pub(crate) fn failed(&self, why: &str) {
        self.failures.fetch_add(1, Relaxed);
        *self.trouble.lock().unwrap_or_else(PoisonError::into_inner) = Some(why.to_owned());
    }

    fn trouble(&self) -> Option<String> {
        self.trouble.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The disk can be used again.
    pub(crate) fn recovered(&self) {
        *self.trouble.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Says that this office is no member any more, and why; or (`None`) that it is one.
    pub(crate) fn admitted(&self, why_not: Option<String>) {
        *self.not_admitted.lock().unwrap_or_else(PoisonError::into_inner) = why_not;
    }

    pub(crate) fn not_admitted(&self) -> Option<String> {
        self.not_admitted.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Waits until no other backup is being taken.
    pub(crate) async fn backup_turn(&self) -> OwnedMutexGuard<()> {
        Arc::clone(&self.backups).lock_owned().await
    }

    /// Changes what operators are told of the backups that the node takes by itself.
    pub(crate) fn tell_of_backups(&self, change: impl FnOnce(&mut Backups)) {
        let mut told = self.own_backups.lock().unwrap_or_else(PoisonError::into_inner);
        change(told.get_or_insert_default());
    }

    pub(crate) fn holds(&self, entries: u64) {
        self.entries.store(entries, Relaxed);
    }

    pub(crate) fn appended(&self, appended: &[Appended]) {
        if let Some(last) = appended.last() {
            self.last_number.store(last.number, Relaxed);
        }
    }
}

impl fasti_api::Node for Shared {
    fn target_fault(&self, target: &Target) -> Option<(String, String)> {
        let fault = fasti_delivery::check(target, self.deliverer.reach()).err();
        fault.map(|it| (it.field, it.problem))
    }

    fn target_is_read_only(&self, target: &Target) -> bool {
        fasti_delivery::is_read_only(target)
    }

    fn target_serves_calendar(&self, target: Target) -> Pending<bool> {
        let deliverer = self.deliverer.clone();
        Box::pin(async move { deliverer.serves_calendar(&target).await })
    }

    fn resolve_held(
        &self,
        subscription: Arc<Subscription>,
        accept: bool,
    ) -> Pending<Result<Vec<String>, String>> {
        let deliverer = self.deliverer.clone();
        Box::pin(async move { deliverer.resolve_held(subscription, accept).await })
    }

    fn target_shown(&self, target: &Target) -> Value {
        fasti_delivery::shown(target)
    }

    fn delivery_shown(&self, target: &Target, delivery: &Delivery) -> (&'static str, String) {
        fasti_delivery::body(target, delivery)
    }

    fn target_problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.deliverer.problem(subscription)
    }

    fn target_tested(&self, subscription: Arc<Subscription>) -> Tested {
        let deliverer = self.deliverer.clone();
        Box::pin(async move { deliverer.test(&subscription).await })
    }

    fn target_checked(&self, subscription: Arc<Subscription>) -> Checked {
        let deliverer = self.deliverer.clone();
        Box::pin(async move { deliverer.check(subscription).await })
    }

    fn office(&self) -> OfficeId {
        self.office
    }

    /// Behind NAT nobody reaches us from elsewhere, but perhaps those whom we reach.
    fn addresses(&self) -> Vec<String> {
        let mut all = self.addresses();
        let is_public = |it: &String| it.parse().is_ok_and(|it| !net::is_local(&it));
        if !all.iter().any(is_public) {
            let dialled = self.dialled.lock().unwrap_or_else(PoisonError::into_inner);
            let mut others: Vec<_> = dialled.values().filter(|it| !net::is_loopback(it)).collect();
            others.sort_by_key(|it| net::is_local(it));
            all.extend(others.into_iter().take(OTHERS_IN_TICKET).map(ToString::to_string));
        }
        all
    }

    fn unready(&self) -> Option<String> {
        self.trouble()
            .or_else(|| self.not_admitted())
            .or_else(|| (!self.ready.load(Relaxed)).then(|| "the node is starting".into()))
    }

    fn not_admitted(&self) -> Option<String> {
        self.not_admitted()
    }

    fn backups(&self) -> Option<Backups> {
        self.own_backups.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn metrics(&self) -> Vec<Metric> {
        let counters = self.net.counters();
        let lanes = [("push", counters.push), ("sync", counters.sync)];
        let mut metrics = vec![
            Metric::gauge(
                "fasti_entries",
                "Entries in the log.",
                self.entries.load(Relaxed) as f64,
            ),
            Metric::counter(
                "fasti_commits_total",
                "Transactions.",
                self.commits.load(Relaxed) as f64,
            ),
            Metric::counter(
                "fasti_commit_seconds_total",
                "Time spent in transactions.",
                self.commit_micros.load(Relaxed) as f64 / 1e6,
            ),
            Metric::counter(
                "fasti_commit_failures_total",
                "Transactions that the disk refused.",
                self.failures.load(Relaxed) as f64,
            ),
            Metric::gauge(
                "fasti_admitted",
                "0 where no member admits this office any more.",
                f64::from(u8::from(self.not_admitted().is_none())),
            ),
            Metric::gauge("fasti_links", "Offices linked now.", counters.links as f64),
            Metric::counter("fasti_dials_total", "Dials begun.", counters.dials as f64),
            Metric::counter(
                "fasti_dial_failures_total",
                "Dials failed.",
                counters.dial_failures as f64,
            ),
            Metric::counter("fasti_refused_total", "Connections refused.", counters.refused as f64),
            Metric::counter(
                "fasti_bad_frames_total",
                "Frames that broke the rules.",
                counters.bad_frames as f64,
            ),
            Metric::counter(
                "fasti_dropped_pushes_total",
                "Pushes not sent, to be made up for by anti-entropy.",
                counters.dropped_pushes as f64,
            ),
        ];
        if let Some(backups) = self.backups() {
            metrics.extend(of_backups(&backups));
        }
        type Number = fn(&net::LaneCounters) -> u64;
        let of_lanes: [(&str, &str, Number); 4] = [
            ("fasti_frames_out_total", "Frames sent.", |it| it.frames_out),
            ("fasti_frames_in_total", "Frames received.", |it| it.frames_in),
            ("fasti_bytes_out_total", "Bytes of frames sent.", |it| it.bytes_out),
            ("fasti_bytes_in_total", "Bytes of frames received.", |it| it.bytes_in),
        ];
        for (name, help, number) in of_lanes {
            metrics.extend(lanes.iter().map(|(lane, numbers)| Metric {
                labels: vec![("lane", (*lane).to_owned())],
                ..Metric::counter(name, help, number(numbers) as f64)
            }));
        }
        metrics
    }

    fn cut(&self, offices: BTreeSet<OfficeId>) -> bool {
        let allowed = std::env::var_os("FASTI_FAULTS").is_some();
        if allowed {
            tracing::warn!(?offices, "cutting links, as asked");
            self.net.cut(offices.into_iter().map(|it| net::Key(it.0)).collect());
        }
        allowed
    }

    fn panic_once(&self) -> bool {
        let allowed = std::env::var_os("FASTI_FAULTS").is_some();
        self.panic_once.store(allowed, Relaxed);
        allowed
    }

    fn disk(&self) -> io::Result<Arc<dyn Disk>> {
        match self.store.snapshot() {
            Ok(snapshot) => Ok(Arc::new(snapshot)),
            Err(error) => {
                Err(io::Error::other(self.trouble().unwrap_or_else(|| error.to_string())))
            }
        }
    }

    fn log_end(&self) -> u64 {
        self.last_number.load(Relaxed)
    }

    fn users(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::USERS).map_err(io::Error::other)
    }

    fn keep_users(&self, users: &[u8]) -> io::Result<()> {
        self.store.set(settings::USERS, users).map_err(io::Error::other)
    }

    fn feeds(&self) -> io::Result<Option<Vec<u8>>> {
        self.store.setting(settings::FEEDS).map_err(io::Error::other)
    }

    fn keep_feeds(&self, feeds: &[u8]) -> io::Result<()> {
        self.store.set(settings::FEEDS, feeds).map_err(io::Error::other)
    }

    fn audit(&self, record: &Record) -> io::Result<()> {
        self.audit.write(record)
    }

    fn back_up(&self) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
        let Ok(turn) = Arc::clone(&self.backups).try_lock_owned() else {
            return Err("another backup is being taken: try again when it is done".into());
        };
        let snapshot = self.store.snapshot().map_err(|error| error.to_string())?;
        let audit = self.audit.files().map_err(|error| format!("{error:#}"))?;
        Ok(super::backups::stream(snapshot, audit, turn))
    }

    fn report(&self, evidence: &Evidence) -> io::Result<ReportView> {
        let _turn = self.reports.blocking_lock();
        let made = write_bundle(&*self.store, evidence, io::sink()).map_err(io::Error::other)?;
        Ok(made.report)
    }

    fn bundle(
        &self,
        evidence: Box<Evidence>,
    ) -> Result<mpsc::Receiver<io::Result<Vec<u8>>>, String> {
        let Ok(turn) = Arc::clone(&self.reports).try_lock_owned() else {
            return Err("another bundle is being made: try again when it is done".into());
        };
        let store = Arc::clone(&self.store);
        Ok(super::streams::begin("a bundle", turn, move |sink| {
            let made = write_bundle(&*store, &evidence, sink)?;
            tracing::info!(entries = made.entries, "gave a bundle");
            Ok(())
        }))
    }
}

fn of_backups(backups: &Backups) -> [Metric; 3] {
    [
        Metric::gauge(
            "fasti_backup_last_timestamp_seconds",
            "When the last good backup was taken that the node took by itself; 0 if there is none.",
            backups.last.unwrap_or_default() as f64 / 1000.0,
        ),
        Metric::gauge(
            "fasti_backup_interval_seconds",
            "How often the node takes a backup.",
            backups.every_s as f64,
        ),
        Metric::counter(
            "fasti_backup_failures_total",
            "Backups that could not be taken, or not be restored.",
            backups.failures as f64,
        ),
    ]
}
