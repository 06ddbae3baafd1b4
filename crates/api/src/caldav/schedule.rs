//! What an event with attendees means when it is saved (RFC 6638, section 3). People share all calendars, so there is one event
//! and no copies: who is invited has it already, and answers in it. Leaves booking to the core.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use fasti_calendar::{Object, Zone, ical};
use fasti_core::collection::ZONE;
use fasti_core::command::{SubscriptionView, Subscriptions};
use fasti_core::{CommandError, DiskError, address};
use serde_json::{Value, json};

use super::event::Event;
use super::reports::zone_of_calendar;
use super::request::{Asked, Refusal};
use super::rsvp::{self, STATUS, attendees, is_left_to_server, organizer};
use super::view::View;

const TAG: HeaderName = HeaderName::from_static("schedule-tag");

/// An event's schedule tag, as a header.
pub(crate) fn tag_header(event: &Event) -> Option<(HeaderName, HeaderValue)> {
    Some((TAG, event.schedule_tag()?.try_into().ok()?))
}

/// Refuses what comes with an `If-Schedule-Tag-Match` that doesn't hold; says whether there is one.
pub(crate) fn check_tag(headers: &HeaderMap, here: Option<&Event>) -> Result<bool, Refusal> {
    let Some(told) = headers.get("if-schedule-tag-match") else { return Ok(false) };
    match here.and_then(Event::schedule_tag).is_some_and(|it| it.as_bytes() == told.as_bytes()) {
        true => Ok(true),
        false => Err(CommandError::Precondition { now: here.map(|it| it.etag.clone()) }.into()),
    }
}

/// Whether this node mails invitations to the participants of events.
pub(crate) async fn is_mailing(asked: &Asked) -> Result<bool, Refusal> {
    let mails = |it: &SubscriptionView| {
        let options: Value = serde_json::from_str(&it.options).unwrap_or_default();
        it.url.starts_with("smtp") && options.get("to").is_none()
    };
    Ok(asked.handle.ask(Subscriptions).await?.iter().any(mails))
}

/// An event on its way in.
pub(crate) struct Saving<'a> {
    pub(crate) view: &'a View<'a>,
    pub(crate) calendar: &'a str,
    /// What is there before.
    pub(crate) here: Option<&'a Event>,
    /// The app went by the schedule tag: it may not have seen what others answered.
    pub(crate) keeps_answers: bool,
    /// See [`is_mailing`].
    pub(crate) is_mailing: bool,
}

impl Saving<'_> {
    /// What is kept of an event that was read from this text.
    pub(crate) fn event(&self, said: Object, text: &[u8]) -> Result<Object, DiskError> {
        let Some(mut calendar) = ical::components_of(text).pop() else { return Ok(said) };
        let view = self.view;
        let own = view.address(&view.asked.person);
        let people: BTreeSet<String> =
            view.asked.people.iter().map(|it| view.address(it)).collect();
        let about = view.reader.calendar(self.calendar)?.unwrap_or_default();
        let is_public =
            [&said, &about].iter().all(|it| it.get("privacy").is_none_or(|it| it == "public"));
        let is_of_office =
            |address: &str| address.rsplit('@').next() == view.address("_").rsplit('@').next();
        // Section 3.2.9: delivered; nobody; sent; not allowed; pending; there is no way to.
        let status = |address: &String| match address::is_of_network(address) {
            _ if people.contains(address) => "1.2",
            true if is_of_office(address) => "3.7",
            true if is_public => "1.1",
            true => "5.3",
            false if self.is_mailing => "1.0",
            false => "5.2",
        };
        let (answers, mut invites) = (self.answers(&said), false);
        let ids = ical::recurrence_ids(&said, &calendar);
        for (component, id) in calendar.components.iter_mut().zip(ids) {
            let is_organizer = organizer(component).is_some_and(|it| it == own);
            for line in attendees(component) {
                let address = address::in_uri(&line.value);
                if address::is_of_resource(&address) {
                    invites = true;
                    rsvp::take_off(line);
                } else if address != own {
                    if is_organizer && is_left_to_server(line) {
                        line.set(STATUS, status(&address));
                    }
                    if let Some(answer) = answers.get(&(id.clone(), address)) {
                        line.set("PARTSTAT", answer);
                    }
                }
            }
        }
        let mut event = ical::read(calendar.text().as_bytes()).events.pop().map_or(said, |it| it.1);
        let has_zone =
            event.contains_key("timeZone") || self.here.is_some_and(|it| it.member(ZONE).is_some());
        if invites && !has_zone {
            // All offices have to know the zone of a booking by its name.
            let zone = Zone::iana(zone_of_calendar(view, self.calendar)?.name());
            event.entry(ZONE).or_insert(json!(zone.as_ref().unwrap_or(&view.asked.zone).name()));
        }
        Ok(event)
    }

    /// The answers that stay, by recurrence id and address. To another time there are none.
    fn answers(&self, said: &Object) -> BTreeMap<(Option<String>, String), String> {
        let mut answers = BTreeMap::new();
        let here = self
            .here
            .filter(|it| self.keeps_answers && it.object.get("start") == said.get("start"));
        let Some(here) = here else { return answers };
        for calendar in ical::components_of(here.text().as_bytes()) {
            let ids = ical::recurrence_ids(&here.object, &calendar);
            for (component, id) in calendar.components.iter().zip(ids) {
                answers.extend(component.lines_of("ATTENDEE").filter_map(|it| {
                    Some((
                        (id.clone(), address::in_uri(&it.value)),
                        it.param("PARTSTAT")?.to_owned(),
                    ))
                }));
            }
        }
        answers
    }
}
