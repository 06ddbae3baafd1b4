//! Builds the content of a delivery to an external system. Its event, payload and type all come from one version.
//!
//! [`Current`] has the event's versions, and an [`Interest`] chooses the one that a subscription gets. For a policy, `event_for`
//! gives the version with the labels and notes that calendars show, and `terms_for` gives it without them.
//!
//! A queued delivery ([`Owed`]) has only a version number and a type, so [`build`] runs for each attempt.

use fasti_base::actor::Actor;
use fasti_base::error::Object;
use fasti_base::person::{SYSTEM_PREFIX, Tag};
use fasti_events::meeting::Meeting;
use fasti_events::origin::is_invited_elsewhere;
use fasti_events::policy_terms::Policy;
use fasti_events::privacy::Privacy;
use fasti_model::PolicyView;
use fasti_model::systems::{Delivery, DeliveryState, Owed, Subscription, TargetKind};
use fasti_policy::write_back::Delivered;
use fasti_policy::{self as policy, PolicyKind, STATUS, readable, text};
use fasti_query::views;
use fasti_state::State;
use fasti_state::present::RoomNotes;
use fasti_state::rules::{conflicts, invitations, room_status};
use serde_json::{Value, json};

use crate::current::Current;
use crate::interest::Interest;
use crate::plan::accepted_kind;

/// Builds a queued delivery. `selected` is the type that the subscription's filter selects now, if any.
pub(crate) fn build(
    current: &Current<'_>,
    subscription: &Subscription,
    owed: &Owed,
    selected: Option<&str>,
) -> Delivery {
    let state = current.state;
    let uid = &current.uid;
    let log = state.log;
    let interest = Interest::from(subscription);
    let rooms = room_notes(current, interest);
    let event = event(current, subscription, interest, &rooms);
    let kind = selected.unwrap_or_else(|| queued_kind(current, interest, owed));

    let terms = current.terms_for(interest).object();
    let policy = policy_fields(current, interest, kind, policy::published(terms));
    let payload = policy_fields(current, interest, kind, policy::payload(terms));

    Delivery {
        source: (log.network(), log.office()),
        source_keys: Vec::from_iter(log.roster().office_keys(&log.admitted_key())),
        uid: uid.clone(),
        version: owed.version,
        kind: kind.to_owned(),
        state: current.state_for(interest),
        awaits_booking: current.awaits_booking,
        is_mailed: false,
        room_taken: interest
            .filter
            .room
            .and_then(|room| views::bookings::taken(state, uid, &room, owed.made / 1000)),
        booked_room: rooms.booked,
        made: owed.made,
        changed: current.author_time(interest),
        attempt: owed.attempts + 1,
        policy,
        approval: approval(current, subscription),
        payload,
        event,
        conflict: current.has_conflict() || current.reports_missing_room(interest),
        has_rival_edits: conflicts::has_rival_edits(state, uid),
        base: None,
        is_erased: false,
    }
}

/// The JSCalendar object that a system gets.
fn event(
    current: &Current<'_>,
    subscription: &Subscription,
    interest: Interest<'_>,
    rooms: &RoomNotes,
) -> Object {
    let state = current.state;
    let uid = &current.uid;
    let Subscription { filter, target, .. } = subscription;
    let mut event = current.event_for(interest).object().clone();
    let terms = current.terms_for(interest).object();

    if interest.shows_effective && misses_note_changes(current, interest) {
        let text = readable::description(terms, &[]).map(Value::from);
        match text.or_else(|| terms.get("description").cloned()) {
            Some(text) => event.insert("description".into(), text),
            None => event.shift_remove("description"),
        };
    }
    rooms.apply(&mut event);

    // A room's own calendar responds itself.
    if target.kind() == Some(TargetKind::CalDav) && filter.room.is_none() {
        invitations::show_responses(state, uid, current.event_for(interest), &mut event);
    }

    if Privacy::of(&event) == Privacy::Public
        && let Some(overlay) = state.calendars.private().get(uid)
        && needs_privacy_mark(current, subscription)
    {
        event.insert(Privacy::FIELD.into(), json!(overlay.privacy().as_str()));
    }

    text::refresh_copy(&mut event, terms);
    event
}

/// Whether a system must be told that an event is private through its calendar, which the system cannot see.
///
/// For example, Denver sends its private calendar to a server that Boston also syncs. Boston would publish an unmarked copy.
fn needs_privacy_mark(current: &Current<'_>, subscription: &Subscription) -> bool {
    if subscription.target.is_mail() {
        return true;
    }
    let is_tombstone = current.is_absent(subscription.into());
    // An original keeps the setting that its owner gave it.
    subscription.target.is_calendar() && !is_tombstone && !came_from(current, subscription)
}

/// Whether a synced calendar has the event's original.
fn came_from(current: &Current<'_>, subscription: &Subscription) -> bool {
    let sources = current.state.calendars.people().of(&current.uid).sources;
    Actor::system(&subscription.name).name().is_some_and(|name| sources.contains(&Tag::of(name)))
}

/// Whether a system is not sent a change of the description's notes alone. It gets no notes, which would become outdated.
fn misses_note_changes(current: &Current<'_>, interest: Interest<'_>) -> bool {
    if interest.filter.approved {
        return true;
    }
    interest.is_plain && current.is_policy()
}

/// The type of a delivery of which the filter selects no change now.
fn queued_kind<'a>(current: &Current<'_>, interest: Interest<'_>, owed: &'a Owed) -> &'a str {
    let filter = interest.filter;
    let newest = current.kind_for(interest);
    if !current.is_policy() {
        return newest;
    }

    let has_last_day = current.terms_for(interest).policy().and_then(Policy::end).is_some();
    let is_still_true = match owed.kind.parse() {
        Ok(PolicyKind::Start | PolicyKind::Update) => newest != PolicyKind::Cancel.as_str(),
        Ok(PolicyKind::End) => newest != PolicyKind::Cancel.as_str() && has_last_day,
        _ => owed.kind == newest,
    };
    // The queued type may predate the filter, and so may be unapproved.
    let is_selected = !filter.approved && filter.accepts(&owed.kind);
    if is_still_true && is_selected { &owed.kind } else { accepted_kind(filter, newest) }
}

/// Adds the status to a policy's published fields. A cancellation without fields still gets the policy's ID.
fn policy_fields(
    current: &Current<'_>,
    interest: Interest<'_>,
    kind: &str,
    published: Option<Object>,
) -> Option<Object> {
    let mut fields = match published {
        Some(fields) => fields,
        None if kind == PolicyKind::Cancel.as_str() => {
            let id = policy::candidate_id(&current.uid)?;
            Object::from_iter([("policy_id".to_owned(), json!(id))])
        }
        None => return None,
    };

    if let Some(status) = current.standing(interest).or_else(|| current.overruling(interest)) {
        fields.insert(STATUS.into(), json!(status));
    }
    Some(fields)
}

/// The record with which a system's write-backs are compared, after a delivery of this type.
pub(crate) fn delivered<'b>(
    current: &'b Current<'_>,
    interest: Interest<'_>,
    kind: &'b str,
) -> Delivered<'b> {
    let terms = current.terms_for(interest);
    let cutoff = current.cutoff(interest);
    // A successor has shortened the delivered end date.
    let is_cut = cutoff.is_some() && cutoff == terms.policy().and_then(|policy| policy.end());
    Delivered {
        terms: terms.object(),
        day: current.state.calendars.today(),
        kind,
        is_ended: current.state_for(interest) == DeliveryState::Cancelled,
        uncut: is_cut.then(|| current.working_copy.object()),
    }
}

/// What a system's copy says about the event's rooms: the booked one, and a label if one is unavailable.
pub(crate) fn room_notes(current: &Current<'_>, interest: Interest<'_>) -> RoomNotes {
    if !interest.shows_effective || current.state_for(interest) == DeliveryState::Cancelled {
        return RoomNotes::default();
    }
    let state = current.state;
    let uid = &current.uid;
    let event = current.event_for(interest);
    let mut notes = room_status::notes(state, uid, event, interest.filter.room);

    // A room that is only typed as the location is labeled when another event books it. That booking sends no mail or webhook
    // about this event, so their label would become outdated.
    let is_synced_calendar =
        |Subscription { target, .. }: &Subscription| target.is_calendar() && !target.is_mail();
    if notes.is_typed && !interest.subscription.is_some_and(is_synced_calendar) {
        notes = notes.without_label();
    }

    let shows_booked = notes.booked.is_some()
        && interest
            .subscription
            .is_some_and(|subscription| gets_booked_room(current, subscription, event.object()));
    if !shows_booked {
        notes.booked = None;
    }
    notes
}

/// Invitations and calendars get the booked room, unless a calendar would announce it to guests as a change of location.
fn gets_booked_room(current: &Current<'_>, subscription: &Subscription, event: &Object) -> bool {
    match subscription.target.kind() {
        Some(TargetKind::Directory | TargetKind::Mail) => true,
        Some(TargetKind::CalDav) => {
            !is_invited_elsewhere(event) || Meeting::of(event).attendees().next().is_none()
        }
        // These services also notify rooms.
        Some(TargetKind::Microsoft | TargetKind::Google) => {
            !is_invited_elsewhere(event) && !has_invited_room(current, subscription)
        }
        _ => false,
    }
}

/// Whether an event came from this calendar, and a synced calendar booked for it. That booking outlasts the invitation
/// until the room's calendar is read.
fn has_invited_room(current: &Current<'_>, subscription: &Subscription) -> bool {
    let uid = &current.uid;
    let State { log, calendars } = current.state;

    let bookings = calendars.bookings();
    let rooms = bookings.of_event(uid).filter_map(|id| bookings.register(&id));
    let live_bookings = rooms.flat_map(|room| room.live(uid, |_| true));
    let mut bookers = live_bookings.filter_map(|key| log.person_of(key.book));
    came_from(current, subscription) && bookers.any(|booker| booker.starts_with(SYSTEM_PREFIX))
}

/// A delivery's `approval` member. Mail also gets the policy's `stage`, which its subject names.
fn approval(current: &Current<'_>, subscription: &Subscription) -> Option<Value> {
    let view = current.review()?;
    let mut approval = summary(view, view.changed);
    if subscription.target.is_mail()
        && let Some(record) = current.own_record()
    {
        approval["stage"] = json!(record.stage());
    }
    Some(approval)
}

/// The members of `approval` that every system gets.
pub(crate) fn summary(view: &PolicyView, changed: bool) -> Value {
    let mut summary = json!({ "state": view.state, "changed": changed });
    if view.disputed {
        summary["disputed"] = json!(true);
    }
    if let Some(by) = &view.superseded_by {
        summary["superseded_by"] = json!(by);
    }
    summary
}
