//! `fasti event`: adds, shows, edits and cancels events, which are JSCalendar objects (RFC 8984). The submodules have the other
//! subcommands.

mod automerge;
mod check;
mod edited_times;
mod erase;
mod erase_person;
mod files;
mod history;
mod list;
mod spool;
mod unadopted;

use std::io::Read as _;
use std::path::Path;

use anyhow::Context as _;
use fasti_api::path_segment;
use fasti_base::error::Object;
use fasti_model::command::Version;
use jiff::ToSpan as _;
use jiff::civil::DateTime;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use self::unadopted::Caveat;
use super::office_zone;
use crate::args::{AddArgs, Assignment, Duration, EditArgs, EventCall, EventTimes, Local, Zone};
use crate::cli::client::{Client, explained_path, parameters, write_path};
use crate::cli::print::{
    Cell, GREEN, PLAIN, RED, YELLOW, card, cell, plain, pretty, styled, warning, word, written,
};
use crate::cli::response::EventFields;

/// The most events that the node returns in one response.
const PAGE: usize = 1000;

/// The members that an event's card does not list as they are stored.
const UNLISTED_MEMBERS: [&str; 10] = [
    // The card has these in its title, or in rows of their own.
    "@type",
    "uid",
    "title",
    "start",
    "duration",
    "timeZone",
    "showWithoutTime",
    "status",
    "fasti:calendar",
    // The iCalendar lines that a calendar app stored.
    "fasti:icalendar",
];

/// `client` connects on demand, because a dry run of an import works without a node.
pub(crate) fn call(
    client: impl Fn() -> anyhow::Result<Client>,
    call: EventCall,
    json: bool,
) -> anyhow::Result<String> {
    match call {
        EventCall::Add(args) => {
            let path = write_path("/v1/events", args.dry_run);
            let needs_zone = args.start.as_ref().is_some_and(Local::needs_zone);
            let mut zone = None;
            let event = match &args.json_event {
                Some(file) => read_event(file)?,
                None => {
                    let office = || office_zone::find(&client().ok()?);
                    zone = args.time_zone.clone().or_else(office).or_else(Zone::here);
                    new_event(args, zone.as_ref())?
                }
            };
            let text = written(&client()?.post(&path, &event)?, json)?;
            let used_zone = if needs_zone { zone.as_ref() } else { None };
            Ok(office_zone::with_line(text, used_zone, json))
        }
        EventCall::Show { uid, as_of } => {
            let needs_caveat = as_of.is_none() && !json;
            let query = as_of.map(|point| format!("?as_of={}", path_segment(point.as_str())));
            let path = path(&uid) + &query.unwrap_or_default();
            let (event, etag) = client()?.ask("GET", &path, None, None)?;
            let caveat = if needs_caveat { unadopted::of_event(&client()?, &uid)? } else { None };
            Ok(shown(&uid, &event, &etag, caveat.as_ref(), json))
        }
        EventCall::List { from, to, working_copies } => {
            list::list(&client()?, from, to, version(working_copies), json)
        }
        EventCall::Edit(EditArgs { uid, assignments, merge, if_match, dry_run, reason }) => {
            let mut zone = None;
            let patch = match merge {
                Some(patch) => patch,
                None => {
                    let mut patch = merge_patch(assignments)?;
                    zone = edited_times::resolve(
                        &mut patch,
                        || client()?.get(&path(&uid)),
                        || office_zone::choose_offline(client().ok()),
                    )?;
                    patch
                }
            };
            let patch = Value::Object(patch);
            let (response, _) = client()?.ask(
                "PATCH",
                &explained_path(&path(&uid), dry_run, reason.text.as_deref()),
                if_match.as_deref(),
                Some(&patch),
            )?;
            Ok(office_zone::with_line(written(&response, json)?, zone.as_ref(), json))
        }
        EventCall::Cancel { uid, if_match, dry_run, reason } => {
            let path = explained_path(&path(&uid), dry_run, reason.text.as_deref());
            cancel(&client()?, &uid, &path, if_match.as_deref(), dry_run, json)
        }
        EventCall::Rsvp { uid, response, attendee, occurrence } => {
            let id = occurrence.map(|id| id.to_string());
            let body = json!({ "response": response, "attendee": attendee, "recurrence_id": id });
            written(&client()?.post(&format!("{}/rsvp", path(&uid)), &body)?, json)
        }
        EventCall::History { uid } => history::history(&client()?, &uid, json),
        EventCall::Restore(args) => history::restore(&client()?, &args, json),
        EventCall::Erase { person: Some(person), void_approvals, dry_run, csv, .. } => {
            erase_person::call(
                &client()?,
                &person,
                &void_approvals,
                erase::Options { dry_run, csv, json },
            )
        }
        EventCall::Erase { uids, past, dry_run, csv, .. } => match uids.is_empty() && !csv {
            true => erase::list(&client()?, json),
            false => erase::erase(&client()?, &uids, past, erase::Options { dry_run, csv, json }),
        },
        #[cfg(feature = "add-ons")]
        EventCall::Import(args) => super::import::events(client, &args, json),
        #[cfg(not(feature = "add-ons"))]
        EventCall::Import(_) => Err(super::absent::error("import files")),
        EventCall::Check(args) => check::check(&client()?, &args, json),
        EventCall::Export(args) => files::export(&client()?, &args, json),
    }
}

/// `path` is the event's, with the query for a dry run and a reason.
fn cancel(
    client: &Client,
    uid: &str,
    path: &str,
    if_match: Option<&str>,
    dry_run: bool,
    json: bool,
) -> anyhow::Result<String> {
    let canceled = client.cancel(path, if_match)?;
    if dry_run {
        return written(&canceled.body, json);
    }
    if let Some(text) = &canceled.warning {
        warning(text);
    }
    if json {
        return Ok(shown(uid, &canceled.body, &canceled.etag, None, true));
    }

    let caveat = unadopted::of_event(client, uid)?;
    let mut text = shown(uid, &canceled.body, &canceled.etag, caveat.as_ref(), false);
    text.extend(canceled.effects.map(|effects| format!("Effects: {effects}\n")));
    Ok(text)
}

/// The version of policies that `--working-copies` selects.
fn version(working_copies: bool) -> Version {
    if working_copies { Version::Working } else { Version::Effective }
}

/// Visits all events in a period, with one page in memory at a time.
fn each<T: DeserializeOwned>(
    client: &Client,
    from: Option<&Local>,
    to: Option<&Local>,
    version: Version,
    visit: impl FnMut(T) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let range = parameters(&[("from", from.map(Local::as_str)), ("to", to.map(Local::as_str))]);
    let path = format!("/v1/events?limit={PAGE}&version={}{range}", word(version));
    client.each(&path, "events", visit)
}

/// An event's card. `caveat` says why the event, as a policy, does not apply.
fn shown(uid: &str, event: &Value, etag: &str, caveat: Option<&Caveat>, json: bool) -> String {
    if json {
        return pretty(&json!({ "uid": uid, "etag": etag, "event": event }));
    }
    let fields = EventFields::of(event);
    let mut facts = vec![("when", cell(when(event))), ("status", status(fields.status, caveat))];
    if let Some(calendar) = fields.calendar {
        facts.push(("calendar", cell(calendar)));
    }
    for (name, value) in event.as_object().into_iter().flatten() {
        if !UNLISTED_MEMBERS.contains(&name.as_str()) {
            facts.push((name.as_str(), cell(plain(value))));
        }
    }
    facts.push(("uid", cell(uid)));
    facts.push(("etag", cell(etag)));
    card(fields.title.unwrap_or("(no title)"), facts)
}

/// Such as `2024-04-01 to 2024-04-30`, or `2024-04-01 09:00 for 1h (America/Denver)`.
fn when(event: &Value) -> String {
    let event = EventFields::of(event);
    let start = start_text(event.start, event.is_all_day);
    if event.is_all_day {
        return match last_day(&event) {
            Some(last) if last != start => format!("{start} to {last}"),
            _ => start,
        };
    }

    let duration = event.duration.map_or_else(String::new, |iso| match iso.parse::<Duration>() {
        Ok(short) => format!(" for {short}"),
        Err(_) => format!(" for {iso}"),
    });
    format!("{start}{duration} ({})", event.time_zone.unwrap_or("floating local time"))
}

fn last_day(event: &EventFields<'_>) -> Option<String> {
    let start: DateTime = event.start?.parse().ok()?;
    let duration: jiff::Span = event.duration?.parse().ok()?;
    let last = start.checked_add(duration).ok()?.checked_sub(1.second()).ok()?;
    Some(last.date().to_string())
}

/// The day, and the time of day if it matters.
fn start_text(start: Option<&str>, is_all_day: bool) -> String {
    let start = start.unwrap_or("?");
    match start.split_once('T') {
        Some((day, _)) if is_all_day => day.into(),
        Some((day, time)) => format!("{day} {}", time.strip_suffix(":00").unwrap_or(time)),
        None => start.into(),
    }
}

fn status(status: Option<&str>, caveat: Option<&Caveat>) -> Cell {
    if let Some(Caveat { words, .. }) = caveat {
        return match status {
            Some("cancelled") => styled(format!("cancelled ({words})"), YELLOW),
            _ => styled(words, YELLOW),
        };
    }
    match status {
        Some("cancelled") => styled("cancelled", RED),
        Some("tentative") => styled("tentative", YELLOW),
        // RFC 8984, section 5.1.3: confirmed is the default.
        None | Some("confirmed") => styled("confirmed", GREEN),
        Some(other) => styled(other, PLAIN),
    }
}

/// The event that the options of `fasti event add` describe. Days without times make an all-day event.
///
/// `chosen` is the command's time zone. Without one, a time floats.
fn new_event(args: AddArgs, chosen: Option<&Zone>) -> anyhow::Result<Value> {
    let mut event = json!({ "@type": "Event", "title": args.title });
    let mut duration = args.duration.map(|duration| duration.iso());
    let mut zone = args.time_zone;
    if let Some(start) = args.start {
        let period = EventTimes::new(&start, args.end.as_ref(), Zone::or_here(chosen))?;
        event["start"] = json!(period.start);
        duration = period.duration.or(duration);
        if start.is_day() && args.end.as_ref().is_none_or(Local::is_day) {
            event["showWithoutTime"] = json!(true);
            duration = duration.or_else(|| Some("P1D".into()));
        } else if chosen.is_some() || start.has_offset() {
            zone = Some(period.zone);
        }
    }

    let zone = zone.map(|zone| zone.as_str().to_owned());
    let named = [("duration", duration), ("timeZone", zone), ("fasti:calendar", args.calendar)];
    for (field, value) in named {
        if let Some(value) = value {
            event[field] = json!(value);
        }
    }
    Ok(event)
}

fn read_event(file: &Path) -> anyhow::Result<Value> {
    let mut text = String::new();
    let read = if file == Path::new("-") {
        std::io::stdin().read_to_string(&mut text)
    } else {
        std::fs::File::open(file).and_then(|mut file| file.read_to_string(&mut text))
    };
    read.with_context(|| format!("cannot read {}", file.display()))?;
    serde_json::from_str(&text).with_context(|| format!("{} is not valid JSON", file.display()))
}

/// Paths and values as one JSON Merge Patch.
fn merge_patch(assignments: Vec<Assignment>) -> Result<Object, clap::Error> {
    let mut patch = Object::new();
    for Assignment { path, value } in assignments {
        let mut object = &mut patch;
        let Some((field, parents)) = path.split_last() else { continue };
        for key in parents {
            let slot = object.entry(key).or_insert_with(|| json!({}));
            object = slot.as_object_mut().ok_or_else(|| set_twice(&path))?;
        }
        if object.insert(field.clone(), value).is_some() {
            return Err(set_twice(&path));
        }
    }
    Ok(patch)
}

fn set_twice(path: &[String]) -> clap::Error {
    let message = format!("{} is set twice, or together with its parent\n", path.join("/"));
    clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, message)
}

pub(crate) fn path(uid: &str) -> String {
    format!("/v1/events/{}", path_segment(uid))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_become_one_patch() {
        let set = |path: &str, value: Value| Assignment {
            path: path.split('/').map(str::to_owned).collect(),
            value,
        };
        let patch = merge_patch(vec![
            set("title", json!("A")),
            set("locations/1/name", json!("Room 2")),
            set("locations/2", Value::Null),
        ]);
        let expected =
            json!({ "title": "A", "locations": { "1": { "name": "Room 2" }, "2": null } });
        assert_eq!(Value::Object(patch.unwrap()), expected);
        for [first, second] in [["a", "a"], ["a", "a/b"], ["a/b", "a"]] {
            let twice = vec![set(first, json!(1)), set(second, json!(2))];
            assert_eq!(merge_patch(twice).unwrap_err().exit_code(), 2);
        }
    }

    #[test]
    fn times_are_told_as_people_say_them() {
        let days = |duration| json!({ "start": "2024-04-01T00:00:00", "duration": duration, "showWithoutTime": true });
        assert_eq!(when(&days("P1D")), "2024-04-01");
        assert_eq!(when(&days("P30D")), "2024-04-01 to 2024-04-30");
        let mut call = json!({ "start": "2024-04-01T09:00:00", "duration": "PT1H", "timeZone": "America/Denver" });
        assert_eq!(when(&call), "2024-04-01 09:00 for 1h (America/Denver)");
        call["timeZone"] = Value::Null;
        assert_eq!(when(&call), "2024-04-01 09:00 for 1h (floating local time)");
        assert_eq!(when(&json!({})), "? (floating local time)");
    }
}
