//! A user's scheduling outbox (RFC 6638, section 5), where apps look up the busy times of invitees.
//!
//! An app posts a VFREEBUSY with a time range and some ATTENDEE lines. The response has one VFREEBUSY for each attendee, who is
//! a user at any office or a bookable resource. Invitations do not pass through here: apps save the event instead.
//!
//! A user's *commitments* are the UIDs of the events that may make them busy: their own appointments, and the meetings that
//! name one of their addresses.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::Response;
use fasti_base::error::CommandError;
use fasti_base::person::{Person, PersonRole};
use fasti_calendar::ical::{self, Component};
use fasti_calendar::{Object, Series, Zone};
use fasti_events::address;
use fasti_events::participant::{self, Participant};
use fasti_model::command::{
    Free, FreeView, MeetingTime, OfficeSchedule, OfficeSchedules, UserAddresses,
};
use fasti_query::{Commitments, Snapshot, Viewer};
use fasti_replication::bodies::resource::SPAN_MAX;
use jiff::Timestamp;

use super::busy::{self, Busy};
use super::filter::TimeRange;
use super::multistatus::xml;
use super::path::DavPath;
use super::request::{Context, Refusal};
use super::view::View;
use super::xml::Xml;

/// The most attendees in one lookup, which is more than fit on a screen.
pub(super) const ATTENDEES_MAX: usize = 100;

/// The lines of a request that the response repeats for each attendee.
const REPEATED: [&str; 2] = ["UID", "ORGANIZER"];
/// The longest of those lines.
const REPEATED_BYTES_MAX: usize = 4096;

/// What the core knows about the user with some address.
pub(super) struct Attendee {
    /// All of their addresses. Empty if there is no such user.
    addresses: Vec<String>,
    /// Empty for a user at this office.
    remote_office: OfficeSchedule,
}

/// Answers a free/busy request for users and bookable resources.
///
/// The password identifies the caller, and the ORGANIZER need not match: nothing is sent in its name, and some apps put
/// their mail account there.
pub(crate) async fn post(context: &Context, body: &[u8]) -> Result<Response, Refusal> {
    let Some((question, range)) = parse_request(body, &context.zone) else {
        let detail = format!(
            "expected a VFREEBUSY with METHOD:REQUEST, for 1 to {ATTENDEES_MAX} attendees and a year at most; to invite, save the event"
        );
        let status = StatusCode::BAD_REQUEST;
        return Err(Refusal::precondition(status, "c:valid-scheduling-message", &detail));
    };
    let mut repeated = REPEATED.into_iter().filter_map(|name| question.line(name));
    if let Some(line) = repeated.find(|line| line.text.len() > REPEATED_BYTES_MAX) {
        let detail = format!("the {} line has more than {REPEATED_BYTES_MAX} bytes", line.name);
        let status = StatusCode::BAD_REQUEST;
        return Err(Refusal::precondition(status, "c:valid-scheduling-message", &detail));
    }
    let addresses: Vec<String> =
        question.lines_of("ATTENDEE").map(|line| address::in_uri(&line.value)).collect();

    let mut busy = BTreeMap::new();
    for resource in
        context.resources.iter().filter(|resource| addresses.contains(&resource.address))
    {
        let request = Free {
            resource: resource.id.to_string(),
            from: range.start.as_second(),
            to: range.end.as_second(),
        };
        let (_, free) = context.handle.ask(request).await?;
        busy.insert(resource.address.clone(), gaps_between(&free, &range));
    }

    let users = attendees(context, &addresses, &range).await?;
    context
        .read(move |view| {
            busy.extend(of_people(view, &addresses, &users, &range, None)?);
            Ok(answer(&question, &range, &busy))
        })
        .await
}

/// Returns a request's VFREEBUSY and its range. `None` if the request is malformed or exceeds a limit.
fn parse_request(body: &[u8], zone: &Zone) -> Option<(Component, TimeRange)> {
    let mut calendar = ical::components_of(body).pop()?;
    if !calendar.line("METHOD")?.value.trim().eq_ignore_ascii_case("REQUEST") {
        return None;
    }

    // The times should be in UTC, but not every app complies. To resolve their zones, the VFREEBUSY is replaced with a VEVENT
    // that has the same start and end, and the calendar is parsed as usual.
    let position =
        calendar.components.iter().position(|component| component.name == "VFREEBUSY")?;
    let question = calendar.components.remove(position);
    let mut stand_in = Component::new("VEVENT");
    stand_in.lines = vec![question.line("DTSTART")?.clone(), question.line("DTEND")?.clone()];
    calendar.components.retain(|component| component.name == "VTIMEZONE");
    calendar.components.push(stand_in);

    let (_, event) = ical::read(calendar.text().as_bytes()).events.pop()?;
    let series = Series::new(event.into()).ok()?;
    let time = series.occurrences(Timestamp::MIN..Timestamp::MAX, zone, 1).occurrences.pop()?;

    let seconds = time.ends_at.as_second() - time.starts_at.as_second();
    let attendees = question.lines_of("ATTENDEE").count();
    if !(1..=SPAN_MAX).contains(&seconds) || !(1..=ATTENDEES_MAX).contains(&attendees) {
        return None;
    }
    Some((question, time.starts_at..time.ends_at))
}

/// A resource is busy between its free periods, where no further booking fits. So its capacity and its buffers count.
fn gaps_between(free: &[FreeView], range: &TimeRange) -> Vec<Busy> {
    let free_ends = free.iter().filter_map(|period| period.end.parse().ok());
    let free_starts = free.iter().filter_map(|period| period.start.parse().ok());
    let gap_starts = std::iter::once(range.start).chain(free_ends);
    let gap_ends = free_starts.chain([range.end]);

    let gaps = gap_starts.zip(gap_ends).filter(|(start, end)| start < end);
    gaps.map(|(start, end)| Busy { is_tentative: false, start, end }).collect()
}

/// One item for each address.
pub(super) async fn attendees(
    context: &Context,
    addresses: &[String],
    range: &TimeRange,
) -> Result<Vec<Attendee>, CommandError> {
    let users = context.handle.ask(UserAddresses { addresses: addresses.to_vec() }).await?;
    let request = OfficeSchedules {
        addresses: addresses.to_vec(),
        from: range.start.as_second(),
        to: range.end.as_second(),
    };
    let offices = context.handle.ask(request).await?;

    let pairs = users.into_iter().zip(offices);
    Ok(pairs.map(|(addresses, remote_office)| Attendee { addresses, remote_office }).collect())
}

/// The busy periods of each address that belongs to a user. A user is busy with their own appointments, their office's
/// policy meetings, and the meetings that they have not declined.
///
/// `users` are the [`attendees`] for `addresses`. The event with the UID `except` is ignored.
pub(super) fn of_people(
    view: &View<'_>,
    addresses: &[String],
    users: &[Attendee],
    range: &TimeRange,
    except: Option<&str>,
) -> Result<Vec<(String, Vec<Busy>)>, Refusal> {
    let all_addresses: Vec<&str> =
        users.iter().flat_map(|user| &user.addresses).map(String::as_str).collect();
    if all_addresses.is_empty() {
        return Ok(Vec::new());
    }
    let mut local_names = BTreeMap::new();
    for name in view.context.people.iter() {
        local_names.extend(view.addresses(name).into_iter().map(|address| (address, name)));
    }

    // One item for each of `all_addresses`, in order.
    let mut commitments = view.reader.commitments(range, &all_addresses)?.into_iter();
    let policy_meetings = view.reader.policy_meetings(range)?;

    let mut found = Vec::new();
    for (address, user) in addresses.iter().zip(users) {
        let own_addresses = &user.addresses;
        if own_addresses.is_empty() {
            continue;
        }
        let local_name = local_names.get(address);

        let mut own = combine(commitments.by_ref().take(own_addresses.len()));
        // Audiences, stays and successors give each office its own meetings. A local user may have marked some as free.
        if local_name.is_some() {
            own.appointments.extend_from_slice(&policy_meetings);
        }
        own.meetings.retain(|uid| Some(uid.as_str()) != except);
        own.appointments.retain(|uid| Some(uid.as_str()) != except);

        // Only times leave this function, so it can read a local user's own settings and private events.
        let viewer = local_name.map_or(Viewer::Office, |name| {
            let name = view.context.accounts.author_of(name);
            Viewer::Person(Person { name, role: PersonRole::Reader })
        });
        let snapshot = Snapshot::new(view.reader.disk(), &viewer)?;
        let their_view = View::new(snapshot.reader(), view.context)?;

        // A day off in Sydney is Sydney's day, also to a colleague in New York.
        let remote_zone = user.remote_office.zone.as_deref().and_then(Zone::iana);
        let zone = remote_zone.as_ref().unwrap_or(&view.context.zone);

        let attends = |event: &Object| takes_part(event, own_addresses);
        let mut busy =
            busy::periods(&their_view, &DavPath::Home, own.meetings, range, zone, attends)?;
        busy.extend(busy::periods(
            &their_view,
            &DavPath::Home,
            own.appointments,
            range,
            zone,
            |_| true,
        )?);

        let meetings = user.remote_office.meetings.iter().filter(|time| Some(&*time.uid) != except);
        busy.extend(meetings.filter_map(|time| busy_during(time, range)));
        found.push((address.clone(), busy));
    }
    Ok(found)
}

fn busy_during(meeting: &MeetingTime, range: &TimeRange) -> Option<Busy> {
    let start = Timestamp::from_second(meeting.start).ok()?.max(range.start);
    let end = Timestamp::from_second(meeting.end).ok()?.min(range.end);
    Some(Busy { is_tentative: meeting.is_tentative, start, end })
}

/// Combines the commitments of one user's addresses.
fn combine(of_addresses: impl Iterator<Item = Commitments>) -> Commitments {
    let mut all = Commitments::default();
    for commitments in of_addresses {
        all.meetings.extend(commitments.meetings);
        all.appointments.extend(commitments.appointments);
    }
    all.meetings.sort();
    all.meetings.dedup();
    all
}

/// Whether the user with these addresses is a participant who has not declined, or an organizer who is not listed as one.
fn takes_part(event: &Object, addresses: &[String]) -> bool {
    let mut listed = Participant::all(event);
    listed.retain(|one| addresses.iter().any(|address| one.address() == Some(address.as_str())));

    if listed.is_empty() {
        let organizer = event.get("replyTo").and_then(|uris| uris["imip"].as_str());
        return organizer.is_some_and(|uri| addresses.contains(&address::in_uri(uri)));
    }
    listed.iter().all(|one| one.response() != participant::Response::Declined)
}

fn answer(question: &Component, range: &TimeRange, busy: &BTreeMap<String, Vec<Busy>>) -> Response {
    let mut document = Xml::document("c:schedule-response");
    for attendee in question.lines_of("ATTENDEE") {
        document.open("c:response");
        document.open("c:recipient");
        document.leaf("d:href", attendee.value.trim());
        document.close("c:recipient");
        if let Some(busy) = busy.get(&address::in_uri(&attendee.value)) {
            let repeated = REPEATED.into_iter().filter_map(|name| question.line(name));
            let lines = repeated.chain([attendee]).cloned().collect();
            document.leaf("c:request-status", "2.0;Success");
            document.leaf("c:calendar-data", &busy::to_icalendar(range, busy.clone(), Some(lines)));
        } else {
            document.leaf("c:request-status", "3.7;Invalid calendar user");
        }
        document.close("c:response");
    }
    document.close("c:schedule-response");
    xml(StatusCode::OK, document)
}
