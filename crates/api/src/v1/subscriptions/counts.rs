//! Counts the policies that a subscription is missing, and the events of a replay.
//!
//! By default, a new subscription gets only later changes, so it lacks the policies that already apply. A replay sends them.
//! The core counts in batches, and a large count is only a lower bound.

use fasti_core::CommandError;
use fasti_core::command::SubscriptionView;
use fasti_core::internal::{CountMissing, CountReplay, PartialCount};
use schemars::JsonSchema;
use serde::Serialize;

use crate::http::problem::Problem;
use crate::state::AppState;

/// Counting stops after this many batches, which are 12,800 events, so that a large calendar does not delay the response.
const BATCHES_MAX: usize = 100;

/// A number of events.
#[derive(Serialize, JsonSchema)]
pub(crate) struct EventCount {
    count: u64,
    /// Whether there may be more, because the node stopped counting.
    more: bool,
}

/// The policies that are in force or upcoming at this office, and that a subscription selects but is not sent.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MissingPolicies {
    #[serde(flatten)]
    policies: EventCount,
    /// States their number, and how to send them.
    message: String,
}

/// `None` if no policy is missing.
pub(super) async fn missing(
    app: &AppState,
    subscription: &SubscriptionView,
) -> Result<Option<MissingPolicies>, Problem> {
    let system = subscription.id.to_string();
    let policies =
        sum(|after| app.handle.ask(CountMissing { system: system.clone(), after })).await?;

    let amount = match policies {
        EventCount { count: 0, .. } => return Ok(None),
        EventCount { count, more: true } => format!("{count} or more policies that are"),
        EventCount { count: 1, .. } => "1 policy that is".to_owned(),
        EventCount { count, .. } => format!("{count} policies that are"),
    };
    let name = &subscription.name;
    let message = format!(
        "{name} will not get {amount} already in force or upcoming; to send everything, run: {}",
        replay_command(name, None)
    );
    Ok(Some(MissingPolicies { policies, message }))
}

pub(super) async fn replayed(
    app: &AppState,
    system: &str,
    since: i64,
) -> Result<EventCount, Problem> {
    sum(|after| app.handle.ask(CountReplay { system: system.to_owned(), since, after })).await
}

/// The shell command that sends a system one event, or else everything.
pub(crate) fn replay_command(name: &str, event: Option<&str>) -> String {
    let selection = match event {
        Some(uid) if uid.starts_with('-') => format!("--event={}", shell_word(uid)),
        Some(uid) => format!("--event {}", shell_word(uid)),
        None => "--since beginning".to_owned(),
    };

    let word = shell_word(name);
    match name.starts_with('-') {
        true => format!("fasti subscription replay {selection} -- {word}"),
        false => format!("fasti subscription replay {word} {selection}"),
    }
}

/// Another office can choose a name or a UID, so it is quoted.
fn shell_word(text: &str) -> String {
    let is_plain =
        text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_.".contains(letter));
    match is_plain {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// Adds up batches. Each is one short engine command, so writes run in between.
async fn sum<F>(count_after: impl Fn(String) -> F) -> Result<EventCount, Problem>
where
    F: Future<Output = Result<PartialCount, CommandError>>,
{
    let mut count = 0;
    let mut after = String::new();
    for _ in 0..BATCHES_MAX {
        let batch = count_after(after).await?;
        count += batch.count;
        let Some(next) = batch.next else { return Ok(EventCount { count, more: false }) };
        after = next;
    }
    Ok(EventCount { count, more: true })
}
