//! Turns an attendee's reply, save or deletion into edits. They change only that attendee's responses (RFC 6638, section
//! 3.2.2).
//!
//! `shown` is the version that the attendee's calendar app was given, and `copy` is the version that the app saves. An occurrence
//! of a recurring meeting inherits the response to the series unless it has one of its own.

use std::collections::BTreeSet;

use fasti_base::error::{CollectionError, CommandError, Object, invalid};
use fasti_base::person::User;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::meeting::Meeting;
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::participant::{PARTICIPANTS, Participant, Response};
use fasti_events::personal::Personal;
use fasti_events::privacy::Privacy;
use fasti_events::responses::Slot;
use fasti_events::status::Status;
use fasti_events::timing;
use serde_json::Value;

use super::target::EditTarget;

/// One attendee's response to a series or to one occurrence.
pub struct Reply {
    pub(crate) address: String,
    /// The occurrence's recurrence ID. `None` responds to the series, or to a meeting that does not recur.
    pub(crate) occurrence: Option<String>,
    pub(crate) response: Response,
}

/// Collects one attendee's responses as edits of the working copy.
struct Responder<'a> {
    fields: &'a Flat,
    meeting: Meeting,
    address: &'a str,
    edits: FieldEdits,
}

impl<'a> Responder<'a> {
    fn new(target: &'a EditTarget<'_>, address: &'a str) -> Self {
        let meeting = Meeting::of(&event::unflatten(target.fields()));
        Self { fields: target.fields(), meeting, address, edits: FieldEdits::new() }
    }

    /// Sets the response to one occurrence, or to the series for `None`. Returns false if the attendee is not invited to
    /// it.
    fn set(&mut self, occurrence: Option<&str>, response: Response) -> bool {
        let Some(attendee) = self.meeting.find(occurrence, self.address) else { return false };
        // An occurrence inherits the response to the series, which this edit may change.
        let may_inherit_change = occurrence.is_some() && !self.edits.is_empty();
        if attendee.response() != response || may_inherit_change {
            self.edits.extend(Slot::new(occurrence, attendee.id()).set(self.fields, response));
        }
        true
    }

    /// Sets the attendee's response in `new`, if it differs from the one in `old`.
    fn set_if_changed(&mut self, occurrence: Option<&str>, old: &Meeting, new: &Meeting) {
        let Some(answer) = new.find(occurrence, self.address).map(Participant::response) else {
            return;
        };
        let earlier = old.find(occurrence, self.address).map(Participant::response);
        if earlier != Some(answer) {
            self.set(occurrence, answer);
        }
    }

    /// Responds to the series, and to those occurrences with a response of their own that `replaces` selects. Returns false
    /// if the attendee is invited to none of these.
    fn set_all(&mut self, response: Response, replaces: impl Fn(Response) -> bool) -> bool {
        let occurrences = self.meeting.occurrences();
        let replaced = occurrences.filter(|id| self.own_response(id).is_some_and(&replaces));
        let replaced: Vec<String> = replaced.map(Into::into).collect();

        let mut is_invited = self.set(None, response);
        for id in &replaced {
            is_invited |= self.set(Some(id), response);
        }
        is_invited
    }

    /// The response to an occurrence, unless it is inherited from the series.
    fn own_response(&self, id: &str) -> Option<Response> {
        let attendee = self.meeting.find(Some(id), self.address)?;
        let is_in_series = self.meeting.find(None, self.address).is_some();
        let path = Slot::new(Some(id), attendee.id()).path(self.fields);
        (!is_in_series || self.fields.contains_key(&path)).then(|| attendee.response())
    }
}

/// Returns the edits for an explicit reply. A reply to the series also answers its unanswered occurrences. If the attendee
/// is invited only to single occurrences, it answers all of those.
pub(super) fn respond(target: &EditTarget<'_>, reply: &Reply) -> Result<FieldEdits, CommandError> {
    let Reply { address, occurrence, response } = reply;
    let mut responder = Responder::new(target, address);
    let event = event::unflatten(target.fields());
    if responder.meeting.find(occurrence.as_deref(), address).is_some_and(Participant::is_resource)
    {
        return Err(invalid("attendee", "a resource's response follows from its bookings"));
    }

    let is_invited = match occurrence {
        Some(id) if !has_occurrence(&event, id) => {
            return Err(invalid("recurrence_id", format!("the event has no occurrence at {id}")));
        }
        Some(id) => responder.set(Some(id), *response),
        None => {
            let only_occurrences = responder.meeting.find(None, address).is_none();
            responder.set_all(*response, |old| only_occurrences || old == Response::NeedsAction)
        }
    };
    if !is_invited {
        let uid = target.uid();
        let is_contact = |one: &Participant| {
            let has_email = one.email().is_some_and(|email| email.eq_ignore_ascii_case(address));
            has_email && one.address().is_none()
        };
        let problem = if responder.meeting.at(occurrence.as_deref()).iter().any(is_contact) {
            format!("{address} cannot respond to event {uid:?}: the participant has no sendTo")
        } else {
            format!("{address} is not invited to event {uid:?}")
        };
        return Err(CommandError::NotAllowed(problem));
    }
    Ok(responder.edits)
}

/// Returns the edits that decline the series and every occurrence, for each of the user's addresses.
pub(super) fn decline_all(target: &EditTarget<'_>, user: &User) -> FieldEdits {
    let mut responder = Responder::new(target, user.address());
    for address in &user.addresses {
        responder.address = address;
        responder.set_all(Response::Declined, |_| true);
    }
    responder.edits
}

/// The responses in an attendee's copy. `shown` is the version that their app was given, without personal data.
///
/// # Errors
/// If the copy has another time or room, or visible changes and no new response. The app would show them until it syncs.
pub(super) fn upload(
    target: &EditTarget<'_>,
    user: &User,
    shown: &Object,
    copy: &Object,
    personal: &mut Personal,
) -> Result<FieldEdits, CommandError> {
    let old = Meeting::of(shown);
    let new = Meeting::of(copy);
    if !new.resources().is_subset(&old.resources()) {
        return Err(CollectionError::OrganizerOnly("add a room").into());
    }

    let mut responder = Responder::new(target, answering_address(user, &old, &new));
    personal.is_deleted = false;

    if let Some(id) = copy.get("recurrenceId").and_then(Value::as_str)
        && !shown.contains_key("recurrenceId")
    {
        answer_occurrences(&mut responder, shown, copy, id, personal)?;
        return Ok(responder.edits);
    }

    if !timing::is_same_time(shown, copy, None) || !timing::has_same_occurrences(shown, copy) {
        return Err(rescheduled());
    }
    responder.set_if_changed(None, &old, &new);

    // An occurrence that the attendee deleted earlier may be back in this copy, without an override.
    let was_deleted = std::mem::take(&mut personal.deleted_occurrences);
    let ids: BTreeSet<&String> =
        overrides::all(copy).map(|(id, _)| id).chain(&was_deleted).collect();
    let existing = occurrences_among(shown, &ids);
    for id in ids.into_iter().filter(|id| existing.contains(*id)) {
        match copy.get(OVERRIDES).and_then(|all| all.get(id)) {
            // An attendee who deletes an occurrence declines it.
            Some(patch) if overrides::is_excluded(patch) => {
                let is_invited = responder.set(Some(id), Response::Declined);
                if is_invited {
                    personal.deleted_occurrences.insert(id.clone());
                }
            }
            Some(_) if !timing::is_same_time(shown, copy, Some(id)) => return Err(rescheduled()),
            _ => responder.set_if_changed(Some(id), &old, &new),
        }
    }

    let changes_details = || Details::of(shown) != Details::of(copy) || adds_attendee(&old, &new);
    if responder.edits.is_empty() && changes_details() {
        return Err(CollectionError::OrganizerOnly("change its details").into());
    }
    Ok(responder.edits)
}

/// The organizer does not count as a new attendee.
fn adds_attendee(old: &Meeting, new: &Meeting) -> bool {
    let is_known =
        |address| old.organizer() == Some(address) || old.attendees().any(|other| other == address);
    !new.attendees().all(is_known)
}

/// Returns the address for which the app answered. A meeting can invite a user at several addresses, so this prefers the
/// one whose response changed.
fn answering_address<'a>(user: &'a User, old: &'a Meeting, new: &Meeting) -> &'a str {
    let answered = user.addresses.iter().find(|address| {
        let versions = old.find(None, address).zip(new.find(None, address));
        versions.is_some_and(|(old, new)| old.response() != new.response())
    });
    answered.map_or_else(|| old.address_among(&user.addresses), String::as_str)
}

/// Reads the responses in a mailed invitation to single occurrences of a series. Such a `copy` has only those occurrences:
/// the one with `first_id` is its top-level event, and the others are its overrides.
fn answer_occurrences(
    responder: &mut Responder<'_>,
    shown: &Object,
    copy: &Object,
    first_id: &str,
    personal: &mut Personal,
) -> Result<(), CommandError> {
    let answers = Meeting::of(copy);
    if !has_occurrence(shown, first_id) || !timing::is_time_of_occurrence(shown, first_id, copy) {
        return Err(rescheduled());
    }
    personal.deleted_occurrences.remove(first_id);
    if let Some(attendee) = answers.find(None, responder.address) {
        responder.set(Some(first_id), attendee.response());
    }

    for (id, _) in overrides::all(copy) {
        if !has_occurrence(shown, id) || !timing::is_same_time(shown, copy, Some(id)) {
            return Err(rescheduled());
        }
        personal.deleted_occurrences.remove(id);
        if let Some(attendee) = answers.find(Some(id), responder.address) {
            responder.set(Some(id), attendee.response());
        }
    }
    Ok(())
}

fn rescheduled() -> CommandError {
    CollectionError::OrganizerOnly("change its time").into()
}

/// Refuses the changes of an uninvited user that [`upload`] would take for an attendee's own.
pub(super) fn check_uninvited(shown: &Object, copy: &Object) -> Result<(), CollectionError> {
    let old = Meeting::of(shown);
    let new = Meeting::of(copy);
    let addresses = |meeting: &Meeting| -> BTreeSet<String> {
        let all = meeting.at(None).iter().filter_map(Participant::address);
        all.chain(meeting.organizer()).map(str::to_owned).collect()
    };
    let is_detail_changed = |(id, patch): (&String, &Value)| {
        let old = shown.get(OVERRIDES).and_then(|all| all.get(id)?.as_object());
        !overrides::is_excluded(patch)
            && patch.as_object().map(Details::of).unwrap_or_default()
                != old.map(Details::of).unwrap_or_default()
    };

    let action = if old.organizer() != new.organizer() {
        "replace its organizer"
    } else if addresses(&old) != addresses(&new) {
        "change its attendees"
    } else if overrides::dropped(shown) != overrides::dropped(copy)
        || Status::has_cancellation(shown) != Status::has_cancellation(copy)
    {
        "cancel or restore it"
    } else if Privacy::of(shown) != Privacy::of(copy) || overrides::all(copy).any(is_detail_changed)
    {
        "change its details"
    } else {
        return Ok(());
    };
    Err(CollectionError::OrganizerOnly(action))
}

/// Copies the participants that `is_wanted` selects by address into a version that lacks them.
pub(super) fn add_missing(from: &Object, to: &mut Object, is_wanted: impl Fn(&str) -> bool) {
    let known = Meeting::of(to);
    for participant in Participant::all(from) {
        let Some(address) = participant.address() else { continue };
        if !is_wanted(address) || known.find(None, address).is_some() {
            continue;
        }
        if let Value::Object(all) = to.entry(PARTICIPANTS).or_insert(Object::new().into()) {
            all.entry(participant.id()).or_insert(from[PARTICIPANTS][participant.id()].clone());
        }
    }
}

/// Whether an attendee's copy is a later revision from the same organizer (RFC 5546, section 2.1.5). Outlook also
/// raises the sequence number when an attendee saves a note, so the number alone does not count.
pub(super) fn is_organizers_update(shown: &Object, copy: &Object) -> bool {
    let is_revised = || {
        timing::is_moved(shown, copy)
            || shown.get("title") != copy.get("title")
            || Status::has_cancellation(shown) != Status::has_cancellation(copy)
            || overrides::dropped(shown) != overrides::dropped(copy)
    };

    Revision::of(copy) > Revision::of(shown)
        && is_revised()
        && copy.contains_key("recurrenceId") == shown.contains_key("recurrenceId")
        && Meeting::of(copy).organizer() == Meeting::of(shown).organizer()
}

/// The sequence numbers by which an organizer orders a meeting's versions. The series' own number is compared first.
#[derive(PartialEq, PartialOrd)]
struct Revision {
    of_series: i64,
    sum_of_occurrences: i64,
}

impl Revision {
    fn of(event: &Object) -> Self {
        let of_occurrences =
            overrides::all(event).filter_map(|(_, patch)| patch["sequence"].as_i64());
        Self {
            of_series: event.get("sequence").and_then(Value::as_i64).unwrap_or(0),
            sum_of_occurrences: of_occurrences.sum(),
        }
    }
}

fn has_occurrence(event: &Object, id: &str) -> bool {
    !occurrences_among(event, &BTreeSet::from([&id.to_owned()])).is_empty()
}

/// Those of these recurrence IDs at which a series takes place.
pub(super) fn occurrences_among(event: &Object, ids: &BTreeSet<&String>) -> BTreeSet<String> {
    let unknown = overrides::not_in_rules(event, ids.iter().map(|id| id.as_str()));

    let mut existing = BTreeSet::new();
    for &id in ids {
        let takes_place = match event.get(OVERRIDES).and_then(|all| all.get(id)) {
            Some(patch) => !overrides::is_excluded(patch),
            None => event.contains_key("recurrenceRules") && !unknown.contains(id),
        };
        if takes_place {
            existing.insert(id.clone());
        }
    }
    existing
}

/// The details that every app shows.
#[derive(Default, PartialEq)]
struct Details<'a> {
    /// The words of the title, description and locations. Comparing words ignores differences in white space.
    words: Vec<&'a str>,
    is_canceled: bool,
}

impl<'a> Details<'a> {
    fn of(event: &'a Object) -> Self {
        let texts = ["title", "description"].into_iter().filter_map(|name| event.get(name));
        let places = event.get("locations").and_then(Value::as_object).into_iter().flatten();
        let place_names = places.map(|(_, place)| &place["name"]);

        let all = texts.chain(place_names).filter_map(Value::as_str);
        Self {
            words: all.flat_map(str::split_whitespace).collect(),
            is_canceled: Status::of(event) == Status::Canceled,
        }
    }
}
