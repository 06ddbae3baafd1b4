//! The part of a series to which one guest is invited (RFC 6638, section 3.2.6).
//!
//! | The guest is invited to | They get |
//! |---|---|
//! | The series, but not to some occurrences | The series, with those occurrences excluded |
//! | Single occurrences only | Those occurrences, without the series |
//!
//! Occurrences without their series have the form of a mailed invitation to them. The first one is the top-level event, with a
//! `recurrenceId`, and the others are its overrides.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::ical::{KEPT, occurrence_of_lines};
use fasti_calendar::{Series, local_date_time};
use serde_json::{Value, json};

use crate::meeting::Meeting;
use crate::overrides::{self, OVERRIDES};
use crate::participant::Participant;

/// The occurrences that invite a guest, by recurrence ID.
#[derive(Debug, PartialEq, Eq)]
pub enum GuestPart {
    /// The series without these occurrences.
    Except(BTreeSet<String>),
    /// These occurrences alone.
    Only(BTreeSet<String>),
}

impl GuestPart {
    /// The part for the guest with these addresses. `None` if they organize the event, or are invited to all of it.
    pub fn of(event: &Object, addresses: &[String]) -> Option<Self> {
        let meeting = Meeting::of(event);
        let is_own = |address: &str| addresses.iter().any(|own| own == address);
        let lists_guest =
            |all: &[Participant]| all.iter().filter_map(Participant::address).any(is_own);
        if meeting.occurrences().next().is_none() || meeting.organizer().is_some_and(is_own) {
            return None;
        }

        if lists_guest(meeting.at(None)) {
            let omitted = meeting.occurrences().filter(|id| !lists_guest(meeting.at(Some(id))));
            let omitted: BTreeSet<String> = omitted.map(str::to_owned).collect();
            return (!omitted.is_empty()).then_some(Self::Except(omitted));
        }

        // An invalid override is ignored entirely, so only the finished occurrence tells whom it invites.
        let series = Series::new(Arc::new(event.clone())).ok();
        let invites_guest = |id: &&str| {
            let found = series.as_ref().and_then(|series| occurrence(series, id));
            found.is_some_and(|found| lists_guest(&Participant::all(&found)))
        };
        let listing = meeting.occurrences().filter(|id| lists_guest(meeting.at(Some(id))));
        Some(Self::Only(listing.filter(invites_guest).map(str::to_owned).collect()))
    }

    /// Reduces a version of the event to this part. `None` if no occurrence is left.
    pub fn reduce(&self, event: Object) -> Option<Object> {
        match self {
            Self::Except(ids) => Some(without_occurrences(event, ids)),
            Self::Only(ids) => only_occurrences(event, ids),
        }
    }
}

fn without_occurrences(mut event: Object, ids: &BTreeSet<String>) -> Object {
    if let Value::Object(patches) = event.entry(OVERRIDES).or_insert_with(|| json!({})) {
        patches.extend(ids.iter().map(|id| (id.clone(), json!({ "excluded": true }))));
    }
    if let Some(Value::Object(lines)) = event.get_mut(KEPT) {
        lines.retain(|key, _| occurrence_of_lines(key).is_none_or(|id| !ids.contains(id)));
    }
    event
}

fn only_occurrences(event: Object, ids: &BTreeSet<String>) -> Option<Object> {
    let series = Series::new(Arc::new(event)).ok()?;
    let takes_place = |id: &&String| {
        let patch = series.event().get(OVERRIDES).and_then(|all| all.get(id.as_str()));
        !patch.is_some_and(overrides::is_excluded)
    };
    let mut found =
        ids.iter().filter(takes_place).filter_map(|id| Some((id, occurrence(&series, id)?)));

    let (_, mut first) = found.next()?;
    let others: Object = found.map(|(id, other)| (id.clone(), patch(&first, &other))).collect();
    if !others.is_empty() {
        first.insert(OVERRIDES.into(), Value::Object(others));
    }
    Some(first)
}

/// One occurrence, without the members that describe its series.
fn occurrence(series: &Series, id: &str) -> Option<Object> {
    let mut occurrence = series.instance(local_date_time(id)?);
    // The preserved lines can have the series' text, even if the occurrence has its own.
    occurrence.shift_remove(KEPT);
    occurrence.shift_remove("relatedTo");
    Some(occurrence)
}

/// The override that turns the first occurrence into another.
fn patch(first: &Object, other: &Object) -> Value {
    let mut patch = Object::new();
    for name in first.keys().chain(other.keys()).filter(|name| *name != "recurrenceId") {
        if first.get(name) != other.get(name) {
            patch.insert(name.clone(), other.get(name).cloned().unwrap_or_default());
        }
    }
    // An override inherits no start: without one, it would start at its recurrence ID.
    patch.extend(other.get("start").map(|start| ("start".to_owned(), start.clone())));
    Value::Object(patch)
}
