//! The meeting options without `--meeting`, which skip days of a policy's meeting or change one of its details.
//!
//! `fasti policy publish` calls this while it builds its payload. A publication replaces the whole meeting, so this reads the current
//! one, and sends it back with those changes.

use anyhow::{Context as _, anyhow, ensure};
use fasti_api::path_segment;
use fasti_base::error::{CommandError, Object};
use fasti_policy::{current_meeting, skip_meetings};
use jiff::civil::Date;
use serde_json::Value;

use crate::args::PolicyTermsArgs;
use crate::cli::client::Client;
use crate::cli::response::WorkingCopy;

/// Adds the meeting with its new details and skipped days to a payload. Returns the ETag of the version whose meeting it edited.
pub(super) fn apply(
    client: &Client,
    policy: &str,
    args: &PolicyTermsArgs,
    payload: &mut Object,
) -> anyhow::Result<Option<String>> {
    let details = args.meeting_details();
    let changes_nothing = details.is_empty() && args.meeting_except.is_empty();
    if changes_nothing || args.meeting.is_some() {
        return Ok(None);
    }
    ensure!(
        ["fasti:meeting", "fasti:amendments"].iter().all(|field| !payload.contains_key(*field)),
        "this command also changes the meeting or an amendment; give --meeting-except and the other meeting options in a separate one"
    );

    // The working copy has the pending days too.
    let current: WorkingCopy = client.fetch(&format!("/v1/policies/{}", path_segment(policy)))?;
    let day = |text: &str| text.parse::<Date>().ok();
    let from = payload.get("fasti:from").and_then(Value::as_str).and_then(day);
    let today = current.today().and_then(day).unwrap_or(Date::MIN);

    let fields = skip_meetings(&current.content, &args.meeting_except, from, today);
    payload.extend(fields.map_err(|error| match error {
        CommandError::Invalid { problem, .. } => anyhow!("--meeting-except: {problem}"),
        other => other.into(),
    })?);

    if !details.is_empty() {
        let with_skips = payload.get("fasti:meeting").and_then(Value::as_object).cloned();
        let meeting = with_skips.or_else(|| current_meeting(&current.content, from, today));
        let mut meeting =
            meeting.context("this policy has no meeting to change; add one with --meeting")?;
        meeting.extend(details);
        payload.insert("fasti:meeting".into(), meeting.into());
    }
    Ok(Some(current.etag))
}
