//! Tests the connection to an external system.
//!
//! A webhook gets a test message, which is about no event. A listener that reads `payload["policy_id"]` fails on that, although
//! it works. If a webhook rejects the message, a real delivery therefore decides. That one goes through the outbox as a replay, so
//! it has the event's current state, and cannot overtake another attempt.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use fasti_model::command::{
    self, DeliveriesQuery, DeliveryStatus, DeliveryView, Replay, Replayed, SaveTestResult,
};
use fasti_model::lists::ListDeliveries;
use fasti_model::systems::attempt::{AttemptRecord, AttemptStatus};
use fasti_model::systems::{DeliveryState, Subscription, TargetKind};
use fasti_outbox::confirmed_deliveries;
use fasti_query::Reader;
use schemars::JsonSchema;
use serde::Serialize;

use super::{NAME, find, ownership};
use crate::http::extract::Id;
use crate::http::operation::Doc;
use crate::http::problem::Problem;
use crate::services::RejectedTest;
use crate::state::AppState;

/// How many deliveries are considered for a repeat.
const CANDIDATES_MAX: usize = 100;
/// Longer than a webhook's default timeout, and shorter than the command line's.
const REPEAT_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Serialize, JsonSchema)]
pub(crate) struct TestResult {
    /// Whether the test passed.
    delivered: bool,
    /// The system's response, if it did.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    answer: Option<String>,
    /// The error, if it did not.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    problem: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CheckResult {
    /// Whether every step succeeded.
    passed: bool,
    steps: Vec<CheckStep>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CheckStep {
    step: String,
    /// The error. Null if the step succeeded.
    problem: Option<String>,
}

/// The system's response, or the error.
type Verdict = Result<String, String>;

pub(crate) const TEST: Doc = Doc::new("testSubscription", "Send a test message")
    .details(
        "The message has the type `fasti_test`. If a webhook rejects it, the node repeats a real delivery, which decides. A failure \
         makes the subscription `failing` until a test or a delivery succeeds.",
    )
    .path(NAME)
    .errors(&[404]);

pub(crate) async fn test(app: AppState, Id(system): Id) -> Result<Json<TestResult>, Problem> {
    let system = ownership::managed(&app, system).await?;
    let subscription = app.handle.ask(command::Target { system }).await?;

    let verdict = run_test(&app, &subscription).await?;
    let problem = verdict.clone().err();
    save_result(&app, &subscription, problem.clone()).await;
    Ok(Json(TestResult { delivered: verdict.is_ok(), answer: verdict.ok(), problem }))
}

pub(crate) const CHECK: Doc =
    Doc::new("checkSubscription", "Check every operation that a subscription needs")
        .details("For a synced calendar, this creates test events there and deletes them again.")
        .path(NAME)
        .errors(&[404]);

pub(crate) async fn check(app: AppState, Id(system): Id) -> Result<Json<CheckResult>, Problem> {
    let system = ownership::managed(&app, system).await?;
    let subscription = app.handle.ask(command::Target { system }).await?;

    let steps = if subscription.target.kind() == Some(TargetKind::Webhook) {
        let step = "it is reachable and accepts this node's credentials".to_owned();
        vec![CheckStep { step, problem: run_test(&app, &subscription).await?.err() }]
    } else {
        let results = app.handle.services().targets.check(Arc::clone(&subscription)).await;
        let steps = results.into_iter().map(|(step, result)| CheckStep {
            step,
            problem: result.err().map(|error| error.to_string()),
        });
        steps.collect()
    };

    let failure = steps.iter().find_map(|step| step.problem.clone());
    let passed = failure.is_none();
    save_result(&app, &subscription, failure).await;
    Ok(Json(CheckResult { passed, steps }))
}

async fn run_test(app: &AppState, subscription: &Arc<Subscription>) -> Result<Verdict, Problem> {
    let targets = &app.handle.services().targets;
    let rejection = match targets.test(Arc::clone(subscription)).await {
        Ok(answer) => return Ok(Ok(answer)),
        Err(error) if error.is::<RejectedTest>() => error.to_string(),
        Err(error) => return Ok(Err(error.to_string())),
    };

    let last_attempt = targets.attempts(subscription.id).first().map_or(0, |last| last.sequence);
    let Some(uid) = repeat_delivery(app, subscription).await? else {
        // The system is reachable, and nothing shows that it would reject an event.
        return Ok(Ok(format!(
            "{rejection}; the test message has no policy, and no real delivery can be tried yet"
        )));
    };

    let attempt = deciding_attempt(app, subscription, &uid, last_attempt);
    let Ok(attempt) = tokio::time::timeout(REPEAT_TIMEOUT, attempt).await else {
        return Ok(Err(format!("{rejection}; a real delivery got no response")));
    };
    Ok(match attempt.status {
        AttemptStatus::Confirmed | AttemptStatus::Flagged => {
            Ok("a confirmation of a real delivery".to_owned())
        }
        AttemptStatus::Failed => {
            let error = attempt.error.unwrap_or_default();
            Err(format!("{rejection}; a real delivery failed too: {error}"))
        }
    })
}

/// Replays one event, and returns its UID. A confirmed one is the better test, because the system has accepted it before.
async fn repeat_delivery(
    app: &AppState,
    subscription: &Subscription,
) -> Result<Option<String>, Problem> {
    if subscription.pause.is_some() {
        return Ok(None);
    }
    let system = subscription.id.to_string();
    let query = |status| DeliveriesQuery {
        system: Some(system.clone()),
        status: Some(status),
        limit: CANDIDATES_MAX,
        ..DeliveriesQuery::default()
    };

    // The queue is read first, because an attempt in flight can move its event from there to the confirmed ones.
    let mut queued = Vec::new();
    for status in [DeliveryStatus::Pending, DeliveryStatus::Dead] {
        queued.extend(app.handle.ask(ListDeliveries { query: query(status) }).await?.items);
    }
    let systems = vec![find(app, system.clone()).await?];
    let confirmed = query(DeliveryStatus::Confirmed);
    let read = move |reader: Reader<'_>| {
        Ok::<_, Problem>(confirmed_deliveries(reader, systems, &confirmed)?.items)
    };

    let mut chosen = None;
    for delivery in app.handle.read(read).await? {
        if is_current_copy(app, subscription, &delivery).await? {
            chosen = Some(delivery);
            break;
        }
    }
    let Some(DeliveryView { uid, .. }) = chosen.or(queued.into_iter().next()) else {
        return Ok(None);
    };

    let replayed = app.handle.ask(Replay { system, what: Replayed::Event(uid.clone()) }).await?;
    Ok((replayed > 0).then_some(uid))
}

/// Whether a replay tells the system nothing new. It would also send a change that the subscription's filter left out.
async fn is_current_copy(
    app: &AppState,
    subscription: &Subscription,
    confirmed: &DeliveryView,
) -> Result<bool, Problem> {
    let is_selected = subscription.filter.accepts(&confirmed.kind);
    if !is_selected || confirmed.state == DeliveryState::Cancelled {
        return Ok(false);
    }
    let query = DeliveriesQuery {
        system: Some(subscription.id.to_string()),
        uid: Some(confirmed.uid.clone()),
        limit: 1,
        ..DeliveriesQuery::default()
    };
    Ok(app.handle.ask(ListDeliveries { query }).await?.items.is_empty())
}

/// Waits for the end of an attempt after number `last`: any that succeeds, or one of this event that fails.
async fn deciding_attempt(
    app: &AppState,
    subscription: &Subscription,
    uid: &str,
    last: u64,
) -> AttemptRecord {
    loop {
        let mut attempts = app.handle.services().targets.attempts(subscription.id);
        attempts.retain(|attempt| attempt.sequence > last);

        let success = attempts.iter().find(|attempt| attempt.status != AttemptStatus::Failed);
        if let Some(attempt) = success.or(attempts.iter().find(|attempt| attempt.uid == uid)) {
            return attempt.clone();
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The caller gets the result even if the node cannot store it, as with a full disk.
async fn save_result(app: &AppState, tested: &Subscription, problem: Option<String>) {
    let result = SaveTestResult { subscription: tested.id, target: tested.target.clone(), problem };
    if let Err(error) = app.handle.ask(result).await {
        tracing::warn!(%error, "the result of a subscription's test was not stored");
    }
}
