//! Connects the API's questions about delivery targets to `fasti_delivery`.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_api::services::{CheckStep, InvalidTarget, Pending, RejectedTest, ServiceError, Targets};
use fasti_delivery::Deliverer;
use fasti_model::command::SyncPreview;
use fasti_model::systems::attempt::AttemptRecord;
use fasti_model::systems::{Delivery, Subscription, SubscriptionId, Target, TargetKind};
use serde_json::Value;
use tokio::sync::mpsc;

use crate::runtime::certificate;

pub(super) struct TargetService(pub(super) Deliverer);

impl Targets for TargetService {
    fn validate(&self, target: &Target) -> Result<(), InvalidTarget> {
        fasti_delivery::check(target, self.0.reach())
            .map_err(|error| InvalidTarget { field: error.field, problem: error.problem })
    }

    fn is_read_only(&self, target: &Target) -> bool {
        fasti_delivery::is_read_only(target)
    }

    fn describe(&self, target: &Target) -> Value {
        self.0.shown(target)
    }

    fn preview(&self, target: &Target, delivery: &Delivery) -> (&'static str, String) {
        fasti_delivery::body(target, delivery)
    }

    fn attempts(&self, subscription: SubscriptionId) -> Vec<AttemptRecord> {
        self.0.attempts(subscription)
    }

    fn read_problem(&self, subscription: SubscriptionId) -> Option<String> {
        self.0.problem(subscription)
    }

    fn certificate_expires(&self, target: &Target) -> Option<i64> {
        target.options.certificates().filter_map(certificate::first_expiry).min()
    }

    fn test(&self, subscription: Arc<Subscription>) -> Pending<Result<String, ServiceError>> {
        let deliverer = self.0.clone();
        let is_webhook = subscription.target.kind() == Some(TargetKind::Webhook);
        Box::pin(async move {
            deliverer.send_test(&subscription).await.map_err(|error| -> ServiceError {
                match is_webhook && error.may_concern_message() {
                    true => Box::new(RejectedTest(error.into())),
                    false => error.into(),
                }
            })
        })
    }

    fn check(&self, subscription: Arc<Subscription>) -> Pending<Vec<CheckStep>> {
        let deliverer = self.0.clone();
        Box::pin(async move {
            let steps = deliverer.run_checks(subscription).await.into_iter();
            steps.map(|(step, result)| (step, result.map_err(ServiceError::from))).collect()
        })
    }

    fn preview_sync(
        &self,
        target: Target,
        deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Pending<Result<SyncPreview, ServiceError>> {
        let deliverer = self.0.clone();
        Box::pin(async move { Ok(deliverer.preview_sync(&target, deliveries).await?) })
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
