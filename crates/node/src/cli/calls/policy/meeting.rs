//! Gives a new meeting of `fasti policy publish` its defaults. The node keeps the parts of a stored one that a publication omits.

use anyhow::ensure;
use fasti_base::error::Object;
use fasti_policy::fields::{FROM, MEETING};
use fasti_policy::{current_meeting, parse_day};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::policy_path;
use crate::args::{PolicyTermsArgs, Zone};
use crate::cli::calls::office_zone;
use crate::cli::client::{Client, Refused};
use crate::cli::response::WorkingCopy;

/// What the meeting options took from elsewhere.
#[derive(Default)]
pub(super) struct Sources {
    /// The time zone of a new meeting whose options name none.
    pub(super) zone: Option<Zone>,
}

/// Completes the meeting in a payload that already has the options' own values.
pub(super) fn complete(
    client: &Client,
    policy: &str,
    args: &PolicyTermsArgs,
    payload: &mut Object,
) -> anyhow::Result<Sources> {
    if args.meeting_members().is_empty() {
        return Ok(Sources::default());
    }

    // A policy that a token may not read counts as new.
    let working: WorkingCopy = match client.fetch(&policy_path(policy)) {
        Err(error) if args.meeting.is_some() && is_unreadable(&error) => WorkingCopy::default(),
        other => other?,
    };
    let from = payload.get(FROM.name).and_then(Value::as_str).and_then(parse_day);
    let today = working.today().and_then(parse_day).unwrap_or(Date::MIN);
    // A meeting whose removal is pending still has its zone and length.
    let is_new = working.versions().all(|version| current_meeting(version, from, today).is_none());

    let mut sources = Sources::default();
    if is_new && let Some(Value::Object(meeting)) = payload.get_mut(MEETING.name) {
        ensure!(
            meeting.contains_key("rule"),
            "this policy has no meeting to change; add one with --meeting"
        );
        ensure!(meeting.contains_key("time"), "a new meeting needs --meeting-time");
        if !meeting.contains_key("timeZone") {
            let zone = sources.zone.insert(office_zone::choose(client, None));
            meeting.insert("timeZone".into(), json!(zone.as_str()));
        }
        meeting.entry("duration").or_insert_with(|| json!("PT1H"));
    }
    Ok(sources)
}

fn is_unreadable(error: &anyhow::Error) -> bool {
    matches!(Refused::status_of(error), Some(403 | 404))
}
