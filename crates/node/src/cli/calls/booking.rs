//! `fasti booking`: books a resource, such as a room, for an event.
//!
//! The office that owns the resource decides each tentative booking, which is then settled, or displaced if another one got the
//! time.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use fasti_api::path_segment;
use fasti_booking::BookingState;
use fasti_model::command::{FreeView, OwnerView, WinnerView};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{office_zone, room_zone};
use crate::args::{BookArgs, BookingCall, BookingsArgs, EventTimes, Local, Zone};
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::{
    BOLD, Cell, GREEN, RED, YELLOW, cell, clean, pretty, styled, table, warnings, word,
};
use crate::cli::response::{Open, Whole};

#[derive(Deserialize)]
struct Bookings {
    bookings: Vec<Whole<Booking>>,
    /// Only a list has it, and not the response to a write.
    #[serde(default)]
    more: bool,
}

#[derive(Deserialize)]
struct Booking {
    /// The resource's ID.
    resource: String,
    resource_name: String,
    uid: String,
    title: String,
    start: String,
    end: String,
    /// The name of the office that booked it.
    name: String,
    state: Open<BookingState>,
    /// The owner that has yet to settle it.
    waits_for: Option<OwnerView>,
    // The rest explains a displaced booking.
    reason: String,
    displaced_by: Vec<WinnerView>,
    next_free: Vec<FreeView>,
}

pub(crate) fn call(client: &Client, call: BookingCall, json: bool) -> anyhow::Result<String> {
    match call {
        BookingCall::Add(args) => add(client, args, json),
        BookingCall::List(args) => list(client, &args, json),
        BookingCall::Cancel { uid } => {
            let path = format!("/v1/bookings/{}", path_segment(&uid));
            let response = client.delete(&path)?;
            booked(client, &response, &office_zone::choose(client, None), json)
        }
    }
}

fn add(client: &Client, args: BookArgs, json: bool) -> anyhow::Result<String> {
    let is_whole_days = args.start.as_ref().is_some_and(Local::is_day);
    let zone = match (&args.time_zone, is_whole_days) {
        (None, true) => room_zone::require(client, &args.resource)?,
        (given, _) => office_zone::choose(client, given.as_ref()),
    };

    let mut body = json!({ "resource": args.resource });
    // Otherwise the node chooses, and an event that is already booked keeps its zone.
    if args.time_zone.is_some() {
        body["zone"] = json!(zone.as_str());
    }
    match (args.event, args.start) {
        (Some(uid), _) => body["uid"] = json!(uid),
        (None, Some(start)) => {
            let period = EventTimes::new(&start, args.end.as_ref(), zone.clone())?;
            let duration = period.duration.unwrap_or_else(|| args.duration.iso());
            body["event"] = json!({ "@type": "Event", "title": args.title, "start": period.start,
                "timeZone": period.zone.as_str(), "duration": duration });
        }
        (None, None) => {}
    }
    let response = client.post("/v1/bookings", &body)?;
    booked(client, &response, &zone, json)
}

fn booked(client: &Client, response: &Value, zone: &Zone, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(response));
    }
    warnings(response);
    let Bookings { bookings, .. } = read(response)?;
    describe(client, &bookings, zone)
}

fn list(client: &Client, args: &BookingsArgs, json: bool) -> anyhow::Result<String> {
    let zone = office_zone::choose(client, args.time_zone.as_ref());
    let from = args.from.as_ref().map(|from| from.start(&zone.rules())).transpose()?;
    let to = args.to.as_ref().map(|to| to.end(&zone.rules())).transpose()?;
    let filters = parameters(&[
        ("resource", args.resource.as_deref()),
        ("state", args.state.as_deref()),
        ("from", from.map(|time| time.to_string()).as_deref()),
        ("to", to.map(|time| time.to_string()).as_deref()),
    ]);
    let path = format!("/v1/bookings?limit=1000{filters}");
    let Bookings { bookings, more } = read(&client.joined(&path, "bookings", false)?)?;
    if json {
        return Ok(pretty(&json!({ "bookings": bookings, "more": more })));
    }

    let mut out = match bookings.is_empty() {
        true => "no bookings\n".into(),
        false => describe(client, &bookings, &zone)?,
    };
    if more {
        out.push_str("more bookings exist; narrow the list with --from and --to\n");
    }
    Ok(out)
}

/// The names of the offices that own other offices' resources, by resource ID.
fn other_owners(client: &Client) -> anyhow::Result<BTreeMap<String, String>> {
    let mut resources = room_zone::all(client)?;
    resources.retain(|resource| !resource.local);
    Ok(resources.into_iter().map(|resource| (resource.id, resource.owner.name)).collect())
}

/// A table of the bookings, and an explanation of each displaced one.
fn describe(client: &Client, bookings: &[Whole<Booking>], zone: &Zone) -> anyhow::Result<String> {
    let rules = zone.rules();
    let owners = other_owners(client)?;
    let bookings = bookings.iter().map(|booking| &booking.fields);

    let rows = bookings.clone().map(|booking| {
        let resource = match owners.get(&booking.resource) {
            Some(office) => cell(format!("{} ({office})", booking.resource_name)),
            None => cell(&booking.resource_name),
        };
        [
            resource,
            cell(span(&booking.start, &booking.end, &rules)),
            cell(&booking.title),
            cell(&booking.name),
            state(booking),
            cell(&booking.uid),
        ]
    });
    let mut out = table(["RESOURCE", "WHEN", "TITLE", "OFFICE", "STATE", "EVENT"], rows.collect());

    for booking in bookings.filter(|booking| booking.state.is(BookingState::Displaced)) {
        out += &displacement(booking, &rules);
    }
    Ok(out + &office_zone::line(zone))
}

/// Why a booking is displaced, who has the time, and when the resource is free.
fn displacement(booking: &Booking, zone: &TimeZone) -> String {
    let title = clean(&booking.title);
    let when = span(&booking.start, &booking.end, zone);
    let mut out = format!("\n{BOLD}{title}{BOLD:#} ({when}): {}\n", clean(&booking.reason));
    for winner in &booking.displaced_by {
        let when = span(&winner.start, &winner.end, zone);
        let _ = writeln!(out, "  booked by {} for {when}", clean(&winner.name));
    }
    for free in &booking.next_free {
        let _ = writeln!(out, "  {GREEN}free{GREEN:#} {}", span(&free.start, &free.end, zone));
    }
    out
}

fn state(booking: &Booking) -> Cell {
    match (booking.state.known(), &booking.waits_for) {
        (Some(BookingState::Settled), _) => styled("settled", GREEN),
        (Some(BookingState::Displaced), _) => styled("displaced", RED),
        (Some(BookingState::Tentative), None) => styled("tentative", YELLOW),
        (Some(BookingState::Tentative), Some(owner)) => {
            let gone = if owner.member { "" } else { ", which is no longer a member" };
            styled(format!("tentative, waiting for {}{gone}", clean(&owner.name)), YELLOW)
        }
        (Some(BookingState::Cancelled) | None, _) => cell(word(&booking.state)),
    }
}

/// Two RFC 3339 times as a period in a zone, such as `2024-04-01 09:00 - 10:00`.
pub(super) fn span(start: &str, end: &str, zone: &TimeZone) -> String {
    let local = |text: &str| text.parse::<Timestamp>().ok().map(|time| zone.to_datetime(time));
    let (Some(start), Some(end)) = (local(start), local(end)) else { return "?".into() };
    let start_text = start.strftime("%Y-%m-%d %H:%M");
    match start.date() == end.date() {
        true => format!("{start_text} - {}", end.strftime("%H:%M")),
        false => format!("{start_text} - {}", end.strftime("%Y-%m-%d %H:%M")),
    }
}
