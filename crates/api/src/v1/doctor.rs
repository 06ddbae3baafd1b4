//! The diagnostic checks behind `fasti doctor` and the metric `fasti_check_status`.
//!
//! This module collects the facts from a running node. `crate::doctor` judges most of them, and other subjects add their own checks.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::Json;
use fasti_base::error::CommandError;
use fasti_calendar::Zone;
use fasti_model::command::{
    ErasureBacklog, KeptView, Links, OwnKeys, Policy, PolicySettings, Resources, ShiftedBookings,
    StatusWithoutConflicts, SubscriptionView, Subscriptions, SyncLoops,
};
use fasti_model::systems::Target;
use fasti_model::systems::attempt::AttemptStatus;
use fasti_query::Viewer;
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use super::subscriptions::filter::FilterNames;
use crate::Client;
use crate::doctor::{self, Check, Facts};
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::services::BackgroundFacts;
use crate::state::{AppState, ServerState};

/// How often waiting work checks whether the disk has stalled.
const STALL_POLL: Duration = Duration::from_millis(500);
/// How long scrapes reuse the check of booking zones, which reads every upcoming booked event.
const BOOKING_ZONES_AGE_MAX: Duration = Duration::from_secs(15 * 60);

#[derive(Serialize, JsonSchema)]
pub(crate) struct Diagnosis {
    checks: Vec<Check>,
}

pub(crate) const DIAGNOSE: Doc = Doc::new("diagnose", "Check the node and suggest remedies")
    .details("The response is 200 even if checks fail. Later releases may add checks.");

pub(crate) async fn diagnose(app: AppState) -> Result<Json<Diagnosis>, Problem> {
    // An operator who has just corrected a booking expects to see that.
    *app.booking_zones.lock().await = None;
    Ok(Json(Diagnosis { checks: checks(&app).await }))
}

/// Every check of a running node. While its disk stalls, only the database is checked.
pub(super) async fn checks(app: &AppState) -> Vec<Check> {
    // A metrics token sees no private events, and must get the same results as an operator.
    let mut office = app.clone();
    office.handle = Client::new(&app.node, Viewer::Office);
    let checks = unless_stalled(app, run_checks(&office)).await;
    checks.unwrap_or_else(|facts| vec![doctor::database(&facts)])
}

/// Abandons work that needs the core once the core is stuck in a write.
pub(super) async fn unless_stalled<T>(
    app: &AppState,
    work: impl Future<Output = T>,
) -> Result<T, Box<BackgroundFacts>> {
    let mut work = std::pin::pin!(work);
    loop {
        let facts = app.handle.services().health.background();
        if facts.stalled.is_some() {
            return Err(Box::new(facts));
        }
        if let Ok(result) = tokio::time::timeout(STALL_POLL, &mut work).await {
            return Ok(result);
        }
    }
}

async fn run_checks(app: &AppState) -> Vec<Check> {
    let Some(facts) = gather_facts(app).await else {
        return vec![Check::error("node", "The checks failed.", "See the node's log.")];
    };

    let mut checks = doctor::run(&facts);
    checks.push(booking_zones(app).await);
    checks.push(crate::token_expiry::check(&app.node).await);
    checks.extend(super::documents::status::check(app).await);
    checks.extend(super::automerge::health::checks(app).await);
    checks.push(doctor::audit_log(&app.handle.services().audit.failures()));
    checks.extend(super::revocations::check(app).await);
    checks.extend(super::users::check_ambiguous(app).await);
    checks
}

/// Collects the input of the checks in `crate::doctor`. Most facts that cannot be read count as empty. `None` if examining the
/// host panics.
async fn gather_facts(app: &AppState) -> Option<Facts> {
    let services = app.handle.services();
    let health = Arc::clone(&services.health);
    let host = tokio::task::spawn_blocking(move || health.host()).await.ok()?;

    let subscriptions = app.handle.ask(Subscriptions).await.unwrap_or_default();
    let expiry = |subscription: &SubscriptionView| {
        let target =
            Target { url: subscription.url.clone(), options: subscription.options.clone() };
        Some((subscription.name.clone(), services.targets.certificate_expires(&target)?))
    };
    let client_certificates = subscriptions.iter().filter_map(expiry).collect();

    let status = app.handle.ask(StatusWithoutConflicts).await.map_err(|error| error.to_string());
    let settings = app.handle.ask(PolicySettings {}).await.ok();
    let retention_rules = status.as_ref().map_or(&[][..], |status| &status.kept);
    let unmatched = unmatched_names(app, &subscriptions, retention_rules).await.unwrap_or_default();

    let is_flagged = |subscription: &&SubscriptionView| {
        let attempts = services.targets.attempts(subscription.id);
        attempts.iter().any(|attempt| attempt.status == AttemptStatus::Flagged && !attempt.resolved)
    };
    let with_read_error = |subscription: SubscriptionView| {
        let error = services.targets.read_problem(subscription.id);
        (subscription, error)
    };
    Some(Facts {
        host,
        background: services.health.background(),
        erasures: app.handle.ask(ErasureBacklog).await.unwrap_or_default(),
        schedule: services.backups.schedule(),
        not_admitted: services.health.not_admitted(),
        own_keys: Vec::from_iter(app.handle.ask(OwnKeys).await.unwrap_or_default()),
        is_catching_up: super::backup::is_catching_up(app).await.unwrap_or(false),
        links: app.handle.ask(Links).await.unwrap_or_default(),
        address_errors: services.peers.errors(),
        status,
        unmatched,
        loops: app.handle.ask(SyncLoops).await.unwrap_or_default(),
        requires_approval: settings.as_ref().is_some_and(|settings| settings.require_approval),
        network_zone: settings.and_then(|settings| Zone::iana(&settings.time_zone)),
        flagged: subscriptions
            .iter()
            .filter(is_flagged)
            .map(|system| system.name.clone())
            .collect(),
        subscriptions: subscriptions.into_iter().map(with_read_error).collect(),
        client_certificates,
        now: Timestamp::now().as_millisecond(),
    })
}

/// Reuses a recent result, but never a failure to read the bookings.
async fn booking_zones(app: &AppState) -> Check {
    let last = app.booking_zones.lock().await.clone();
    if let Some((checked_at, check)) = last
        && checked_at.elapsed() < BOOKING_ZONES_AGE_MAX
    {
        return check;
    }

    match shifted_bookings(app).await {
        Ok(shifted) => {
            let check = doctor::booking_zones(&shifted);
            *app.booking_zones.lock().await = Some((Instant::now(), check.clone()));
            check
        }
        Err(error) => Check::warning(
            "booking_zones",
            format!("The bookings could not be read: {error}."),
            "Run `fasti doctor` again. If this persists, see the node's log.",
        ),
    }
}

/// Asks for one resource at a time, so that writes can run in between.
async fn shifted_bookings(app: &AppState) -> Result<Vec<String>, CommandError> {
    let mut shifted = Vec::new();
    for resource in app.handle.ask(Resources).await? {
        shifted.extend(app.handle.ask(ShiftedBookings { resource: resource.id }).await?);
    }
    Ok(shifted)
}

/// Describes each name in a subscription's filter, a retention period or a legal hold that matches nothing.
async fn unmatched_names(
    app: &AppState,
    subscriptions: &[SubscriptionView],
    rules: &[KeptView],
) -> Result<Vec<String>, Problem> {
    // A name can match another user's private calendar or event.
    let app = &AppState::of_node(ServerState::clone(app));
    let names = FilterNames::load(app).await?;

    let mut found = Vec::new();
    for SubscriptionView { name, filter, .. } in subscriptions {
        let values = names.unmatched(filter).into_iter();
        found.extend(values.map(|(value, _)| format!("{value:?} in the filter of {name}")));
    }

    for rule in rules {
        if let Some(name) = &rule.calendar {
            let ids = names.calendars.held_by(name);
            if !rule.holds.is_empty() && ids.is_empty() {
                found.push(format!("the hold on calendar {name:?}"));
            }
            if rule.months.is_some() && !ids.contains(&name.as_str()) {
                found.push(format!("the period of calendar {name:?}"));
            }
        } else if let Some(policy) = rule.event.clone()
            && let Err(CommandError::UnknownPolicy(name)) = app.handle.ask(Policy { policy }).await
        {
            found.push(format!("the hold on event {name:?}"));
        }
    }
    Ok(found)
}
