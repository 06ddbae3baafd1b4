//! `fasti booking`

use std::collections::BTreeMap;
use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_core::command::{BookingState, BookingView};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::{Value, json};

use crate::args::{BookArgs, BookingCall, BookingsArgs, Local, Period, Zone};
use crate::cli::client::{Client, read};
use crate::cli::print::{
    BOLD, Cell, DIM, GREEN, RED, YELLOW, cell, clean, pretty, styled, table, warnings,
};

pub(crate) fn call(client: &Client, call: BookingCall, json: bool) -> anyhow::Result<String> {
    match call {
        BookingCall::Add(args) => add(client, args, json),
        BookingCall::List(args) => list(client, &args, json),
        BookingCall::Cancel { uid } => {
            let path = format!("/v1/bookings/{}", path_segment(&uid));
            let (answer, _) = client.ask("DELETE", &path, None, None)?;
            booked(client, &answer, &Zone::or_here(None), json)
        }
    }
}

fn add(client: &Client, args: BookArgs, json: bool) -> anyhow::Result<String> {
    let room_zone = super::room_zone::find(client, &args.resource)?;
    let is_whole_days = args.start.as_ref().is_some_and(Local::is_day);
    let zone = match (&args.time_zone, &room_zone) {
        (None, Some(zone)) if is_whole_days => zone.clone(),
        (given, _) => Zone::or_here(given.as_ref()),
    };

    let mut body = json!({ "resource": args.resource });
    // Otherwise the node chooses, and an event that is already booked keeps its zone.
    if args.time_zone.is_some() || room_zone.is_none() {
        body["zone"] = json!(zone.as_str());
    }
    match (args.event, args.start) {
        (Some(uid), _) => body["uid"] = json!(uid),
        (None, Some(start)) => {
            let period = Period::new(&start, args.end.as_ref(), zone.clone())?;
            let duration = period.duration.unwrap_or_else(|| args.duration.iso());
            body["event"] = json!({ "@type": "Event", "title": args.title, "start": period.start,
                "timeZone": period.zone.as_str(), "duration": duration });
        }
        (None, None) => {}
    }
    let answer = client.post("/v1/bookings", &body)?;
    booked(client, &answer, &zone, json)
}

fn booked(client: &Client, answer: &Value, zone: &Zone, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(answer));
    }
    warnings(answer);
    bookings(client, &read::<Vec<_>>(&answer["bookings"])?, zone)
}

fn list(client: &Client, args: &BookingsArgs, json: bool) -> anyhow::Result<String> {
    let zone = Zone::or_here(args.time_zone.as_ref());
    let from = args.from.as_ref().map(|from| from.start(&zone.rules())).transpose()?;
    let to = args.to.as_ref().map(|to| to.end(&zone.rules())).transpose()?;
    let [from, to] = [from, to].map(|time| time.map(|time| time.to_string()));
    let mut path = String::from("/v1/bookings?limit=1000");
    let filters =
        [("resource", &args.resource), ("state", &args.state), ("from", &from), ("to", &to)];
    for (name, value) in filters {
        if let Some(value) = value {
            let _ = write!(path, "&{name}={}", path_segment(value));
        }
    }
    let page = client.joined(&path, "bookings", false)?;
    let all: Vec<BookingView> = read(&page["bookings"])?;
    if json {
        return Ok(pretty(&json!({ "bookings": all, "more": page["more"] })));
    }
    let mut out =
        if all.is_empty() { "no bookings\n".into() } else { bookings(client, &all, &zone)? };
    // A node that runs release 0.1 has no further pages.
    if page["more"] == true {
        out.push_str("more bookings exist; narrow the list with --from and --to\n");
    }
    Ok(out)
}

/// The names of the offices that own other offices' resources, by resource ID.
fn other_owners(client: &Client) -> anyhow::Result<BTreeMap<String, String>> {
    let list = client.get("/v1/resources")?;
    let all = list["resources"].as_array().into_iter().flatten();
    let owner = |resource: &Value| {
        Some((resource["id"].as_str()?.to_owned(), resource["owner"]["name"].as_str()?.to_owned()))
    };
    Ok(all.filter(|resource| resource["local"] == false).filter_map(owner).collect())
}

/// Bookings, and what is to be known of those that don't hold.
fn bookings(client: &Client, all: &[BookingView], zone: &Zone) -> anyhow::Result<String> {
    let (here, owners) = (zone.rules(), other_owners(client)?);
    let row = |it: &BookingView| {
        [
            match owners.get(&it.resource.to_string()) {
                Some(office) => cell(format!("{} ({office})", it.resource_name)),
                None => cell(&it.resource_name),
            },
            cell(span(&it.start, &it.end, &here)),
            cell(&it.title),
            cell(&it.name),
            state(it),
            cell(&it.uid),
        ]
    };
    let names = ["RESOURCE", "WHEN", "TITLE", "OFFICE", "STATE", "EVENT"];
    let mut out = table(names, all.iter().map(row).collect());
    for it in all.iter().filter(|it| it.state == BookingState::Displaced) {
        let when = span(&it.start, &it.end, &here);
        let (title, reason) = (clean(&it.title), clean(&it.reason));
        let _ = writeln!(out, "\n{BOLD}{title}{BOLD:#} ({when}): {reason}");
        for winner in &it.displaced_by {
            let when = span(&winner.start, &winner.end, &here);
            let _ = writeln!(out, "  booked by {} for {when}", clean(&winner.name));
        }
        for free in &it.next_free {
            let when = span(&free.start, &free.end, &here);
            let _ = writeln!(out, "  {GREEN}free{GREEN:#} {when}");
        }
    }
    let _ = writeln!(out, "{DIM}times in {}{DIM:#}", zone.as_str());
    Ok(out)
}

fn state(it: &BookingView) -> Cell {
    match (it.state, &it.waits_for) {
        (BookingState::Settled, _) => styled("settled", GREEN),
        (BookingState::Displaced, _) => styled("displaced", RED),
        (BookingState::Cancelled, _) => cell("cancelled"),
        (BookingState::Tentative, None) => styled("tentative", YELLOW),
        (BookingState::Tentative, Some(owner)) => {
            let gone = if owner.member { "" } else { ", which is no longer a member" };
            styled(format!("tentative, waiting for {}{gone}", clean(&owner.name)), YELLOW)
        }
    }
}

/// From when to when, in a zone.
pub(super) fn span(start: &str, end: &str, zone: &TimeZone) -> String {
    let local = |text: &str| text.parse::<Timestamp>().ok().map(|it| zone.to_datetime(it));
    let (Some(start), Some(end)) = (local(start), local(end)) else { return "?".into() };
    let start_text = start.strftime("%Y-%m-%d %H:%M");
    match start.date() == end.date() {
        true => format!("{start_text} - {}", end.strftime("%H:%M")),
        false => format!("{start_text} - {}", end.strftime("%Y-%m-%d %H:%M")),
    }
}
