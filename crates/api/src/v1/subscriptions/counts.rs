//! Counts the events of a replay, and words the command that starts one.
//!
//! The core counts in batches, and a large count is only a lower bound.

use fasti_model::command::CountReplay;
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

/// Each batch is one short engine command, so writes run in between.
pub(super) async fn replayed(
    app: &AppState,
    system: &str,
    since: i64,
) -> Result<EventCount, Problem> {
    let mut count = 0;
    let mut after = String::new();
    for _ in 0..BATCHES_MAX {
        let batch = app.handle.ask(CountReplay { system: system.to_owned(), since, after }).await?;
        count += batch.count;
        let Some(next) = batch.next else { return Ok(EventCount { count, more: false }) };
        after = next;
    }
    Ok(EventCount { count, more: true })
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
