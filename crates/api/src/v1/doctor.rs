//! The diagnostic checks behind `fasti doctor`.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use fasti_core::command::{SubscriptionView, Subscriptions};
use fasti_core::outbox::Target;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::doctor::{self, Check, Facts};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::slices;
use crate::state::AppState;

#[derive(Serialize, JsonSchema)]
pub(crate) struct Diagnosis {
    checks: Vec<Check>,
}

pub(crate) const DIAGNOSE: Doc = Doc::new("diagnose", "Check the node and suggest remedies")
    .details("The response is 200 even if checks fail. Later releases may add checks.");

pub(crate) async fn diagnose(State(app): State<AppState>) -> Result<Json<Diagnosis>, Problem> {
    let services = app.handle.services();
    let health = Arc::clone(&services.health);
    let host = tokio::task::spawn_blocking(move || health.host()).await;
    let subscriptions = app.handle.ask(Subscriptions).await.unwrap_or_default();
    let expiry = |subscription: &SubscriptionView| {
        let target =
            Target { url: subscription.url.clone(), options: subscription.options.clone() };
        Some((subscription.name.clone(), services.targets.certificate_expires(&target)?))
    };
    let client_certificates = subscriptions.iter().filter_map(expiry).collect();
    let with_read_error = |subscription: SubscriptionView| {
        let error = services.targets.read_problem(subscription.id);
        (subscription, error)
    };
    let facts = Facts {
        host: host.map_err(|_| Problem::unexpected())?,
        schedule: services.backups.schedule(),
        not_admitted: services.health.not_admitted(),
        is_catching_up: super::backup::is_catching_up(&app).await.unwrap_or(false),
        status: slices::status(&app.handle).await.map_err(|error| error.to_string()),
        subscriptions: subscriptions.into_iter().map(with_read_error).collect(),
        client_certificates,
        now: Timestamp::now().as_millisecond(),
    };
    Ok(Json(Diagnosis { checks: doctor::run(&facts) }))
}
