//! Turns the meeting options of `fasti policy publish` into a payload's fields.
//!
//! The node keeps the parts of a meeting that a publication omits. This module reads the policy only to give a new meeting its
//! defaults, and to add to the list of skipped days.

use std::collections::BTreeSet;

use anyhow::{anyhow, ensure};
use fasti_base::error::{CommandError, Object};
use fasti_policy::fields::{AMENDMENTS, FROM, MEETING};
use fasti_policy::{current_meeting, parse_day, skip_meetings};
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
    /// The ETag of the version whose skipped days the payload extends.
    pub(super) version: Option<String>,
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
    let skips_days = !args.meeting_except.is_empty();
    if args.meeting_members().is_empty() && !skips_days {
        return Ok(Sources::default());
    }

    // The working copy has the pending days too. A policy that a token may not read counts as new.
    let working: WorkingCopy = match client.fetch(&policy_path(policy)) {
        Err(error) if args.meeting.is_some() && is_unreadable(&error) => WorkingCopy::default(),
        other => other?,
    };
    let from = payload.get(FROM.name).and_then(Value::as_str).and_then(parse_day);
    let today = working.today().and_then(parse_day).unwrap_or(Date::MIN);
    let stored = current_meeting(&working.content, from, today);

    let mut meeting = match payload.shift_remove(MEETING.name) {
        Some(Value::Object(members)) => members,
        _ => Object::new(),
    };
    let mut sources = Sources::default();
    if stored.is_none() && !meeting.is_empty() {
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

    if skips_days {
        ensure!(
            !meeting.contains_key("except"),
            "set the skipped days either with --data or with --meeting-except"
        );
        if args.meeting.is_some() {
            // The days belong to the new rule, so the stored one cannot check them.
            meeting.insert("except".into(), with_days(stored.as_ref(), &args.meeting_except));
        } else {
            let fields = skip_meetings(&working.content, &args.meeting_except, from, today);
            add_skips(fields.map_err(with_option)?, &mut meeting, payload)?;
        }
        let extends_list = stored.is_some() || args.meeting.is_none();
        sources.version = extends_list.then_some(working.etag);
    }

    if !meeting.is_empty() {
        payload.insert(MEETING.name.into(), meeting.into());
    }
    Ok(sources)
}

fn is_unreadable(error: &anyhow::Error) -> bool {
    matches!(Refused::status_of(error), Some(403 | 404))
}

/// A meeting's skipped days, and some more.
fn with_days(meeting: Option<&Object>, days: &[Date]) -> Value {
    let earlier = meeting.and_then(|meeting| meeting.get("except")?.as_array());
    let mut all: BTreeSet<String> = days.iter().map(Date::to_string).collect();
    all.extend(earlier.into_iter().flatten().filter_map(Value::as_str).map(str::to_owned));
    json!(all)
}

/// Moves the result of [`skip_meetings`] into the payload's own `meeting`, and into its amendments for other periods.
fn add_skips(fields: Object, meeting: &mut Object, payload: &mut Object) -> anyhow::Result<()> {
    ensure!(
        !payload.contains_key(AMENDMENTS.name),
        "this command also changes an amendment; give --meeting-except in a separate one"
    );
    for (name, mut value) in fields {
        if name == MEETING.name {
            meeting.insert("except".into(), value["except"].take());
        } else {
            payload.insert(name, value);
        }
    }
    Ok(())
}

fn with_option(error: CommandError) -> anyhow::Error {
    match error {
        CommandError::Invalid { problem, .. } => anyhow!("--meeting-except: {problem}"),
        other => other.into(),
    }
}
