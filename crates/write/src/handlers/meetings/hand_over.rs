//! The command that gives a departing user's events to another user, the new organizer.
//!
//! An event can depend on a user in two ways: the user *organizes* it, or owns its private details. The new organizer takes over
//! both. For private events, the request can instead ask to keep or to cancel them. Policies belong to no user.
//!
//! In a [`HandOver`], `from` is the departing user, and `address` is the new organizer's. `author` is the new organizer's name at
//! this office, and is `None` for a user of another office.

use fasti_base::error::{CommandError, Condition};
use fasti_base::names::Names;
use fasti_base::person::User;
use fasti_calendar::ical::participant_id;
use fasti_events::address;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::meeting::Meeting;
use fasti_events::origin::is_external_meeting;
use fasti_events::overrides::OVERRIDES;
use fasti_events::parsed::Event;
use fasti_events::participant::PARTICIPANTS;
use fasti_events::people::Search;
use fasti_events::place::{REMOVED, is_calendar};
use fasti_model::{HandOver, HandOverOutcome, HandedEvent, PrivateHandOver};
use fasti_query::views;
use fasti_state::rules::{meetings, staff};
use serde_json::{Value, json};

use crate::handlers::events;
use crate::interpret::{Change, EditTarget};
use crate::transaction::Transaction;

/// How an event depends on the departing user.
struct Ties {
    is_private: bool,
    /// The user organizes it, or counts as its organizer because it names none. It has not ended.
    organizes: bool,
    /// The user owns its private details.
    owns: bool,
    /// Another user organizes it.
    has_other_organizer: bool,
}

impl Ties {
    /// `None` if the event needs no hand-over.
    fn of(
        tx: &Transaction<'_>,
        request: &HandOver,
        uid: &str,
        user: &User,
        event: &Event,
    ) -> Option<Self> {
        if event.policy().is_some() {
            return None;
        }
        let state = tx.state();
        let people = state.calendars.people().of(uid);
        let meeting = Meeting::of(event.object());

        let is_private = state.calendars.private().contains(uid);
        let is_current = is_ongoing_or_upcoming(tx, uid, event);

        // An event that another user organizes, as after a hand-over, no longer depends on its creator.
        let has_other_organizer =
            meeting.organizer().is_some_and(|address| meetings::is_colleague(state, user, address));

        // An event without a policy's terms can still be a policy's meeting or deadline, or have been proposed for approval.
        let is_policy_related = || staff::is_policy_uid(state, uid);
        let is_own_public_event = is_current
            && !is_private
            && !has_other_organizer
            && !is_policy_related()
            && staff::created_or_organizes(event.object(), &people, user);

        // An event that names no organizer counts as organized by its creator.
        let created_or_made_private = people.belongs_to(user);
        let is_own_meeting = meeting.attendees().next().is_some() && created_or_made_private;
        let is_creator = is_own_public_event || is_own_meeting;
        let is_implied = meeting.organizer().is_none() && is_creator;
        let is_organizer = meeting.is_organized_by(user) || is_implied;
        let is_own_or_invited = people.concerns(user);
        let organizes = is_current && is_own_or_invited && is_organizer;

        // A transfer also covers past private events and private calendars.
        let is_covered = is_current || request.private == PrivateHandOver::Transfer;
        let owns = is_private
            && is_covered
            && people.is_owned_by(user)
            && !event.object().contains_key(REMOVED);

        // The user's public event with an outside organizer cannot be handed over, but the response must list it.
        let is_listed = organizes || owns || is_own_public_event;
        is_listed.then_some(Self { is_private, organizes, owns, has_other_organizer })
    }
}

/// False for a calendar, and for an event that has ended or is canceled.
fn is_ongoing_or_upcoming(tx: &Transaction<'_>, uid: &str, event: &Event) -> bool {
    let end = event.series().ok().and_then(|series| series.last_second());
    let has_ended = end.is_some_and(|end| end < tx.time() / 1000);
    !is_calendar(uid) && !event.is_canceled() && !has_ended
}

/// Hands over all events in one transaction. One that cannot be handed over is kept, and the result says why.
pub fn hand_over(
    tx: &mut Transaction<'_>,
    request: &HandOver,
) -> Result<Vec<HandedEvent>, CommandError> {
    if request.condition != Condition::Always {
        let preview = hand_over_each(tx, &HandOver { dry_run: true, ..request.clone() });
        let etag = HandedEvent::etag(&preview);
        if !request.condition.holds(Some(&etag)) {
            return Err(CommandError::Precondition { now: Some(etag) });
        }
    }
    Ok(hand_over_each(tx, request))
}

fn hand_over_each(tx: &mut Transaction<'_>, request: &HandOver) -> Vec<HandedEvent> {
    request.uids.iter().filter_map(|uid| hand_over_one(tx, request, uid)).collect()
}

/// `None` if the event is not the user's, or needs no hand-over.
fn hand_over_one(tx: &mut Transaction<'_>, request: &HandOver, uid: &str) -> Option<HandedEvent> {
    let log = tx.log();
    let user = address::user(&request.from, &log.address_name_of(&log.office()));
    let event = tx.working_copy(uid)?;
    let Ties { is_private, organizes, owns, has_other_organizer } =
        Ties::of(tx, request, uid, &user, &event)?;
    let title = views::title(tx.state(), tx.actor(), uid);

    let refusal = |reason: &str| Err(CommandError::NotAllowed(reason.into()));
    // The history names the operator, who acts with the user's access.
    let actor = tx.actor().clone().with_account(request.from.clone());
    let tx = &mut tx.acting_as(actor);
    // The request's choice for private events. `None` for a public one.
    let private_choice = is_private.then_some(request.private);
    let result = match private_choice {
        _ if is_external_meeting(event.object()) => {
            refusal("it is organized in another calendar system")
        }
        None if !organizes => {
            refusal("its organizer is not a user; an editor can change or cancel it")
        }
        Some(PrivateHandOver::Cancel) if has_other_organizer => {
            refusal("another user organizes it")
        }
        Some(PrivateHandOver::Cancel) => {
            write(tx, request, uid, Change::Cancel).map(|()| HandOverOutcome::Canceled)
        }
        Some(PrivateHandOver::Transfer) if request.author.is_none() => {
            refusal("a private event cannot leave its office")
        }
        Some(PrivateHandOver::Transfer) | None => {
            transfer(tx, request, uid, organizes.then_some(&user), owns)
                .map(|()| HandOverOutcome::Transferred)
        }
        // `PrivateHandOver::Keep`, the default.
        Some(_) => refusal("it is private"),
    };

    let reason = result.as_ref().err().map(ToString::to_string);
    Some(HandedEvent {
        uid: uid.to_owned(),
        title,
        outcome: result.unwrap_or(HandOverOutcome::Kept),
        reason,
        _non_exhaustive: (),
    })
}

/// Replaces the departing `organizer`, if given. With `owns`, also transfers the private details.
fn transfer(
    tx: &mut Transaction<'_>,
    request: &HandOver,
    uid: &str,
    organizer: Option<&User>,
    owns: bool,
) -> Result<(), CommandError> {
    if let Some(organizer) = organizer {
        let target = EditTarget::load(tx.state(), uid);
        let mut successor = vec![request.address.clone()];
        successor.extend_from_slice(tx.calendars().directory().addresses_of(&request.address));
        let edits = replace_organizer(target.fields(), organizer, &successor)?;
        write(tx, request, uid, Change::Fields(edits))?;
    }
    if owns
        && !request.dry_run
        && let Some(author) = &request.author
    {
        tx.set_owner(uid, author);
    }
    Ok(())
}

/// A dry run only checks the change.
fn write(
    tx: &mut Transaction<'_>,
    request: &HandOver,
    uid: &str,
    change: Change<'_>,
) -> Result<(), CommandError> {
    let interpretation = tx.interpret(uid, change, &Condition::Exists)?;
    if !request.dry_run {
        events::apply(tx, uid, interpretation)?;
    }
    Ok(())
}

/// Removes the organizer from the series and its occurrences, and makes the successor its accepted organizer.
///
/// `successor` has all of that user's addresses. If one is already a participant, that participant is promoted.
fn replace_organizer(
    fields: &Flat,
    organizer: &User,
    successor: &[String],
) -> Result<FieldEdits, CommandError> {
    let names = Names::new(&organizer.addresses);
    let meeting = Meeting::of(&event::unflatten(fields));
    let address = meeting.address_among(successor);
    let uri = format!("mailto:{address}");
    let id = meeting
        .find(None, address)
        .map_or_else(|| participant_id(&uri), |known| known.id().to_owned());

    let promote = |participants: &mut Value| {
        let Some(all) = participants.as_object_mut() else { return };
        if let Value::Object(own) = all.entry(&id).or_insert(json!({ "@type": "Participant" })) {
            own.insert("sendTo".into(), json!({ "imip": uri }));
            own.insert("roles".into(), json!({ "owner": true, "attendee": true }));
            own.insert("participationStatus".into(), json!("accepted"));
            own.shift_remove("expectReply");
        }
    };

    // Without the event, the search knows only the addresses, and spares lines that mention the name.
    let mut after = event::unflatten(&Search::without_event(&names).remove(fields)?);
    promote(after.entry(PARTICIPANTS).or_insert(json!({})));
    after.insert("replyTo".into(), json!({ "imip": uri }));

    // A new organizer raises the sequence number (RFC 5546, section 3.2.2.4).
    let raise =
        |sequence: &mut Value| *sequence = json!(sequence.as_u64().unwrap_or(0).saturating_add(1));
    raise(after.entry("sequence").or_insert(Value::Null));
    let patches = after.get_mut(OVERRIDES).and_then(Value::as_object_mut);
    for patch in patches.into_iter().flat_map(|all| all.values_mut()) {
        patch.get_mut(PARTICIPANTS).into_iter().for_each(promote);
        patch.get_mut("sequence").into_iter().for_each(raise);
    }
    Ok(event::replace(fields, &event::flatten(&after)?))
}
