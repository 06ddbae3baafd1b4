//! The content of a delivery. Its event, payload and type all come from one version.

use fasti_base::actor::Actor;
use fasti_base::error::Object;
use fasti_base::person::{SYSTEM_PREFIX, Tag};
use fasti_events::meeting::Meeting;
use fasti_events::origin::is_invited_elsewhere;
use fasti_events::privacy::Privacy;
use fasti_policy::write_back::Delivered;
use fasti_policy::{self as policy, PolicyKind, STATUS, readable, text};
use serde_json::{Value, json};

use super::current::Current;
use super::interest::Interest;
use super::plan::accepted_kind;
use crate::model::PolicyView;
use crate::model::systems::{Delivery, DeliveryState, Owed, Subscription, TargetKind};
use crate::query::views;
use crate::state::present::RoomNotes;
use crate::state::rules::{conflicts, invitations, room_status};

/// `selected` is the type that the subscription's filter selects now, if any.
pub(super) fn build(
    current: &Current<'_>,
    subscription: &Subscription,
    owed: &Owed,
    selected: Option<&str>,
) -> Delivery {
    let (filter, uid) = (&subscription.filter, &current.uid);
    let (Current { log, calendars, .. }, interest) = (current, Interest::from(subscription));
    let mut event = current.event_for(interest).object().clone();
    let terms = current.terms_for(interest).object();
    // These systems are not sent a change of the notes alone, so notes would become outdated.
    if interest.shows_effective && (filter.approved || interest.is_plain && current.is_policy()) {
        let text = readable::description(terms, &[]).map(Value::from);
        match text.or_else(|| terms.get("description").cloned()) {
            Some(text) => event.insert("description".into(), text),
            None => event.shift_remove("description"),
        };
    }
    let rooms = room_notes(current, interest);
    rooms.apply(&mut event);
    // A room's own calendar responds itself.
    if subscription.target.kind() == Some(TargetKind::CalDav) && filter.room.is_none() {
        invitations::show_responses(calendars, uid, current.event_for(interest), &mut event);
    }
    // An event can be private through its calendar alone, which the mail code cannot see.
    if subscription.target.is_mail()
        && Privacy::of(&event) == Privacy::Public
        && let Some(overlay) = calendars.private().get(uid)
    {
        event.insert(Privacy::FIELD.into(), json!(overlay.privacy().as_str()));
    }
    // The queued type may predate the filter, and so may be unapproved.
    let is_outdated = filter.approved || current.is_ended(interest) || !filter.accepts(&owed.kind);
    let kind = selected.unwrap_or_else(|| match is_outdated {
        false => &owed.kind,
        true if current.is_ended(interest) || !current.is_policy() => current.kind_for(interest),
        true => accepted_kind(filter, interest.is_plain, current.kind_for(interest)),
    });
    let id_only = || {
        let id = policy::candidate_id(uid).filter(|_| kind == PolicyKind::Cancel.as_str())?;
        Some(Object::from_iter([("policy_id".to_owned(), json!(id))]))
    };
    text::refresh_copy(&mut event, terms);
    let [policy, payload] = [policy::published(terms), policy::payload(terms)].map(|fields| {
        let mut fields = fields.or_else(id_only)?;
        fields.extend(current.standing(interest).map(|status| (STATUS.into(), json!(status))));
        Some(fields)
    });
    Delivery {
        source: (log.network(), log.office()),
        source_keys: Vec::from_iter(log.roster().office_keys(&log.admitted_key())),
        uid: uid.clone(),
        version: owed.version,
        kind: kind.to_owned(),
        state: current.state_for(interest),
        awaits_booking: current.awaits_booking,
        is_mailed: false,
        room_taken: filter
            .room
            .and_then(|room| views::bookings::taken(calendars, uid, &room, owed.made / 1000)),
        booked_room: rooms.booked,
        made: owed.made,
        changed: current.author_time(interest),
        attempt: owed.attempts + 1,
        policy,
        approval: approval(current, subscription),
        payload,
        event,
        conflict: current.has_conflict() || current.reports_missing_room(interest),
        has_rival_edits: conflicts::has_rival_edits(log, calendars, uid),
        base: None,
        is_erased: false,
    }
}

/// What a system's write-backs are compared with, after a delivery of this type.
pub(super) fn delivered<'b>(
    current: &'b Current<'_>,
    interest: Interest<'_>,
    kind: &'b str,
) -> Delivered<'b> {
    let terms = current.terms_for(interest);
    let cutoff = current.cutoff(interest);
    let is_cut = cutoff.is_some() && cutoff == terms.policy().and_then(|policy| policy.end());
    Delivered {
        terms: terms.object(),
        day: current.calendars.today(),
        kind,
        is_ended: current.state_for(interest) == DeliveryState::Cancelled,
        uncut: is_cut.then(|| current.event.object()),
    }
}

pub(super) fn room_notes(current: &Current<'_>, interest: Interest<'_>) -> RoomNotes {
    if !interest.shows_effective || current.state_for(interest) == DeliveryState::Cancelled {
        return RoomNotes::default();
    }
    let (event, room) = (current.event_for(interest), interest.filter.room);
    let mut notes = room_status::notes(current.log, current.calendars, &current.uid, event, room);
    // Another event's booking sends no mail or webhook about this one, so their label would become outdated.
    let shows_typed =
        |Subscription { target, .. }: &Subscription| target.is_calendar() && !target.is_mail();
    if notes.is_typed && !interest.subscription.is_some_and(shows_typed) {
        notes = notes.without_label();
    }
    let is_shown = |_: &String| {
        interest
            .subscription
            .is_some_and(|target| gets_booked_room(current, target, event.object()))
    };
    RoomNotes { booked: notes.booked.filter(is_shown), ..notes }
}

/// Calendars get the booked room, unless they would announce it to guests as a change of location.
fn gets_booked_room(current: &Current<'_>, subscription: &Subscription, event: &Object) -> bool {
    match subscription.target.kind() {
        Some(TargetKind::Directory) => true,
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
    let Current { log, calendars, uid, .. } = current;
    let (bookings, sources) = (calendars.bookings(), calendars.people().of(uid).sources);
    let rooms = bookings.of_event(uid).filter_map(|id| bookings.register(&id));
    let mut authors =
        rooms.flat_map(|room| room.live(uid, |_| true)).filter_map(|key| log.person_of(key.book));
    Actor::system(&subscription.name).name().is_some_and(|name| sources.contains(&Tag::of(name)))
        && authors.any(|author| author.starts_with(SYSTEM_PREFIX))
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
pub(super) fn summary(view: &PolicyView, changed: bool) -> Value {
    let mut summary = json!({ "state": view.state, "changed": changed });
    if view.disputed {
        summary["disputed"] = json!(true);
    }
    if let Some(by) = &view.superseded_by {
        summary["superseded_by"] = json!(by);
    }
    summary
}
