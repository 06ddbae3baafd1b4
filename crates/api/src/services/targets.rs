//! Validation, description and testing of delivery targets.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_model::command::SyncPreview;
use fasti_model::systems::attempt::AttemptRecord;
use fasti_model::systems::{Delivery, Subscription, SubscriptionId, Target};
use serde_json::Value;
use tokio::sync::mpsc;

use super::{Pending, ServiceError};

/// Validates, describes and contacts delivery targets through their connectors.
pub trait Targets: Send + Sync + 'static {
    /// Checks a target's URL and options without contacting it.
    ///
    /// # Errors
    /// The first invalid field.
    fn validate(&self, target: &Target) -> Result<(), InvalidTarget>;

    /// Whether the target is only read and receives no deliveries.
    fn is_read_only(&self, target: &Target) -> bool;

    /// The target's options, without secrets.
    fn describe(&self, target: &Target) -> Value;

    /// The content type and body that the target would receive for a delivery.
    fn preview(&self, target: &Target, delivery: &Delivery) -> (&'static str, String);

    /// A subscription's recent attempts, newest first.
    fn attempts(&self, _subscription: SubscriptionId) -> Vec<AttemptRecord> {
        Vec::new()
    }

    /// The reason that the last read of a system failed, if it did. For email, this can also be a warning about
    /// messages that were not sent.
    fn read_problem(&self, subscription: SubscriptionId) -> Option<String>;

    /// When the first certificate in the target's credentials expires, in Unix milliseconds.
    fn certificate_expires(&self, _target: &Target) -> Option<i64> {
        None
    }

    /// Tests the connection to a system, and describes the result. The error can be a [`RejectedTest`].
    fn test(&self, subscription: Arc<Subscription>) -> Pending<Result<String, ServiceError>>;

    /// Tests a system. For a synced calendar, also tries the operations that syncing needs, and cleans up afterward.
    fn check(&self, subscription: Arc<Subscription>) -> Pending<Vec<CheckStep>>;

    /// Plans the first sync with a calendar, given its first deliveries. It writes nothing.
    fn preview_sync(
        &self,
        target: Target,
        deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Pending<Result<SyncPreview, ServiceError>>;

    /// The UIDs of a synced calendar's held changes. They are accepted or rejected first, unless `accept` is `None`.
    /// With `only`, the changes to other events are left out.
    fn resolve_held(
        &self,
        subscription: Arc<Subscription>,
        accept: Option<bool>,
        only: Option<BTreeSet<String>>,
    ) -> Pending<Result<Vec<String>, ServiceError>>;
}

/// The description and result of one step of [`Targets::check`].
pub type CheckStep = (String, Result<(), ServiceError>);

/// An invalid field of a target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidTarget {
    /// `callback_url` for the URL, an option's name, or `options`.
    pub field: String,
    /// The problem and the expected value.
    pub problem: String,
}

/// A webhook was reached, but failed on a test message. It may still accept real deliveries.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct RejectedTest(pub ServiceError);
