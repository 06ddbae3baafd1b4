//! Runs one task for each delivery attempt, and one for each system that the node imports from.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use fasti_base::disk::Disk;
use fasti_calendar::Zone;
use fasti_model::command::SyncPreview;
use fasti_model::systems::attempt::AttemptRecord;
use fasti_model::systems::{
    Attempt, Delivery, Outcome, Subscription, SubscriptionId, Target, Tried,
};
use fasti_outbound::attempt_log::AttemptLog;
use fasti_outbound::error::{CalendarError, DeliveryError};
use fasti_outbound::oauth::RefreshTokens;
use fasti_outbound::outcome::{Confirmation, outcome};
use fasti_outbound::reach::Reach;
use fasti_outbound::report::Report;
use fasti_outbound::target::TargetError;
use fasti_proxy::Proxy;
use futures::FutureExt as _;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tracing::Instrument as _;

#[cfg(feature = "add-ons")]
use crate::add_ons::{AddOn, Notified};
use crate::system::{System, shown_in};

/// Runs delivery attempts and imports, and sends their results as [`Report`]s. Clones are cheap and share connections.
#[derive(Clone)]
pub struct Deliverer(Arc<Inner>);

struct Inner {
    runtime: Handle,
    /// The office's time zone.
    zone: Zone,
    reach: Reach,
    proxy: Proxy,
    disk: Arc<dyn Disk>,
    reports: mpsc::UnboundedSender<Report>,
    refresh_tokens: RefreshTokens,
    systems: Mutex<BTreeMap<SubscriptionId, CachedSystem>>,
    attempts: AttemptLog,
}

/// A system with its connections, until its subscription is changed.
struct CachedSystem {
    target: Target,
    system: Arc<System>,
    /// The task that reads it.
    importer: Option<AbortHandle>,
}

impl CachedSystem {
    /// `None` for other connectors, and for a paused subscription, which has no importer.
    #[cfg(feature = "add-ons")]
    fn active_add_on(&self) -> Option<&AddOn> {
        match &*self.system {
            System::AddOn(add_on) if self.importer.is_some() => Some(add_on),
            _ => None,
        }
    }

    fn stop_import(&mut self) {
        if let Some(task) = self.importer.take() {
            task.abort();
        }
    }
}

impl Drop for CachedSystem {
    fn drop(&mut self) {
        self.stop_import();
    }
}

impl Deliverer {
    /// Creates a deliverer on the current Tokio runtime, and the channel for its results and imports. The channel is
    /// unbounded, because the core limits the number of attempts in flight.
    ///
    /// `proxy` applies to HTTP requests. `disk` is the node's database, from which connectors read their stored state.
    ///
    /// # Panics
    /// If called outside a Tokio runtime.
    pub fn new(
        reach: Reach,
        proxy: Proxy,
        disk: Arc<dyn Disk>,
    ) -> (Self, mpsc::UnboundedReceiver<Report>) {
        Self::in_zone(Zone::utc(), reach, proxy, disk)
    }

    /// Like [`Self::new`], for an office that is not on UTC. Synced calendars get events without a time
    /// zone in this one, unless their `zone` option names another.
    ///
    /// # Panics
    /// If called outside a Tokio runtime.
    pub fn in_zone(
        zone: Zone,
        reach: Reach,
        proxy: Proxy,
        disk: Arc<dyn Disk>,
    ) -> (Self, mpsc::UnboundedReceiver<Report>) {
        let (reports, results) = mpsc::unbounded_channel();
        let systems = Mutex::default();
        let runtime = Handle::current();
        let refresh_tokens = RefreshTokens::new(Arc::clone(&disk), reports.clone());
        let attempts = AttemptLog::default();
        let inner =
            Inner { runtime, zone, reach, proxy, disk, reports, refresh_tokens, systems, attempts };
        (Self(Arc::new(inner)), results)
    }

    /// The addresses that deliveries may connect to.
    pub fn reach(&self) -> Reach {
        self.0.reach
    }

    /// Like [`crate::shown`], with this office's time zone as the default.
    pub fn shown(&self, target: &Target) -> serde_json::Value {
        shown_in(target, &self.0.zone)
    }

    /// Starts each attempt in its own task, inside the current span. Each outcome arrives as a [`Report::Tried`].
    pub fn deliver(&self, attempts: Vec<Attempt>) {
        for attempt in attempts {
            // The future is large, so wrapping it unboxed would copy it.
            let task = Box::pin(self.clone().run(attempt));
            self.0.runtime.spawn(task.in_current_span());
        }
    }

    /// A subscription's recent attempts, newest first. They are kept only in memory.
    pub fn attempts(&self, subscription: SubscriptionId) -> Vec<AttemptRecord> {
        self.0.attempts.list(subscription)
    }

    /// Tests the connection to a system, and describes the result. Only webhooks and NATS receive a test message.
    ///
    /// # Errors
    /// The error that a delivery would fail with.
    pub async fn send_test(&self, subscription: &Subscription) -> Result<String, DeliveryError> {
        self.system(subscription)?.test(subscription).await
    }

    /// Runs [`Self::send_test`]. If a synced calendar passes, also tries the operations that syncing needs, with
    /// temporary events. Returns each step's description and result.
    pub async fn run_checks(
        &self,
        subscription: Arc<Subscription>,
    ) -> Vec<(String, Result<(), DeliveryError>)> {
        let failed = |error| vec![("prepare the check".to_owned(), Err(error))];
        let system = match self.system(&subscription) {
            Ok(system) => system,
            Err(error) => return failed(error.into()),
        };
        // A separate task cleans up even if the caller stops waiting.
        let task = self.0.runtime.spawn(async move { system.check(&subscription).await });
        task.await.unwrap_or_else(|_| failed(DeliveryError::Panicked))
    }

    /// Previews the first sync with a calendar, without writing to it. `deliveries` supplies the deliveries that a new
    /// subscription would start with, in batches.
    ///
    /// # Errors
    /// If the target is not a synced calendar, or cannot be read.
    pub async fn preview_sync(
        &self,
        target: &Target,
        deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Result<SyncPreview, DeliveryError> {
        match self.open(target)? {
            System::AddOn(add_on) => add_on.preview_sync(deliveries).await,
            _ => Err(CalendarError::NoPreview.into()),
        }
    }

    /// Lists, accepts or rejects a synced calendar's held changes, and returns their events' UIDs.
    ///
    /// Changes are *held* instead of imported if the calendar appears to have been rolled back or emptied. `None` only
    /// lists them, and `Some(true)` imports them. To reject them, pass `Some(false)` and deliver those events again.
    /// With `only`, the changes to other events stay held, and are not listed.
    ///
    /// # Errors
    /// If the calendar cannot be read or an import fails. Changes that were not imported stay held.
    pub async fn resolve_held(
        &self,
        subscription: Arc<Subscription>,
        accept: Option<bool>,
        only: Option<BTreeSet<String>>,
    ) -> Result<Vec<String>, DeliveryError> {
        let system = self.system(&subscription)?;
        let System::AddOn(add_on) = &*system else { return Ok(Vec::new()) };
        add_on.resolve_held(subscription, &self.0.reports, accept, only).await
    }

    /// Replaces the list of subscriptions. Starts imports for active ones, stops imports for paused ones, and drops the
    /// connections of changed or removed ones.
    pub fn subscriptions(&self, all: &[Arc<Subscription>]) {
        let is_same = |id: &SubscriptionId, known: &CachedSystem| {
            all.iter()
                .any(|subscription| subscription.id == *id && subscription.target == known.target)
        };
        self.systems().retain(|id, known| is_same(id, known));
        self.0.attempts.retain(all);
        for subscription in all {
            // The next attempt reports an invalid target.
            let Ok(system) = self.system(subscription) else { continue };
            let mut systems = self.systems();
            let Some(known) = systems.get_mut(&subscription.id) else { continue };
            if subscription.pause.is_some() {
                known.stop_import();
            } else if known.importer.is_none()
                && let Some(importer) = system.importer(subscription, &self.0.reports)
            {
                known.importer = Some(self.0.runtime.spawn(importer).abort_handle());
            }
        }
    }

    /// A sender for each active mail subscription that sends notices about pending decisions.
    #[cfg(feature = "add-ons")]
    pub fn notified(&self) -> Vec<Notified> {
        let systems = self.systems();
        let senders = systems
            .iter()
            .filter_map(|(id, known)| Notified::of_decisions(*id, known.active_add_on()?));
        senders.collect()
    }

    /// A sender for the first active mail subscription with the option `duties`. Set its recipient with
    /// [`Notified::to`].
    #[cfg(feature = "add-ons")]
    pub fn user_notices(&self) -> Option<Notified> {
        self.systems()
            .iter()
            .find_map(|(id, known)| Notified::of_duties(*id, known.active_add_on()?))
    }

    /// The current error in importing from a subscription's system, if any. For email, this can also be a warning about
    /// messages that were not sent.
    pub fn problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.systems().get(&subscription)?.system.problem()
    }

    /// Runs one attempt, logs it, and reports its outcome.
    async fn run(self, attempt: Attempt) {
        let delivery = async {
            let system = self.system(&attempt.subscription)?;
            system.deliver(&attempt, &self.0.reports).await
        };
        let start = Instant::now();
        let result = catch_panic(delivery).await;
        self.0.attempts.record(&attempt, &result, start.elapsed());

        let outcome = outcome(result, attempt.subscription.target.kind());
        let Attempt { number, subscription, delivery, heads } = attempt;
        if let Outcome::Failed { reason, .. }
        | Outcome::Open { reason, .. }
        | Outcome::Gone { reason } = &outcome
        {
            let system = &subscription.name;
            let event = &delivery.uid;
            let attempt = delivery.attempt;
            tracing::debug!(system, event, attempt, reason, "delivery failed");
        }
        let tried =
            Tried { number, subscription: subscription.id, uid: delivery.uid, heads, outcome };
        let _ = self.0.reports.send(Report::Tried(tried));
    }

    /// The subscription's cached connector, or else a new one.
    fn system(&self, subscription: &Subscription) -> Result<Arc<System>, TargetError> {
        let Subscription { id, target, .. } = subscription;
        let mut systems = self.systems();
        let known = systems.get(id);
        if let Some(known) = known.filter(|known| known.target == *target) {
            return Ok(Arc::clone(&known.system));
        }

        let system = Arc::new(self.open(target)?);
        // An attempt from before the subscription was changed must not replace the newer connector.
        if known.is_none() {
            let cached = CachedSystem {
                target: target.clone(),
                system: Arc::clone(&system),
                importer: None,
            };
            systems.insert(*id, cached);
        }
        Ok(system)
    }

    fn open(&self, target: &Target) -> Result<System, TargetError> {
        let Inner { zone, reach, proxy, disk, refresh_tokens, .. } = &*self.0;
        System::new(target, zone, *reach, proxy, disk, refresh_tokens)
    }

    fn systems(&self) -> MutexGuard<'_, BTreeMap<SubscriptionId, CachedSystem>> {
        self.0.systems.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Every attempt must report an outcome, because the core holds a slot for it until then.
async fn catch_panic(
    attempt: impl Future<Output = Result<Confirmation, DeliveryError>>,
) -> Result<Confirmation, DeliveryError> {
    AssertUnwindSafe(attempt).catch_unwind().await.unwrap_or(Err(DeliveryError::Panicked))
}
