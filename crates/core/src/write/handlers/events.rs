//! Commands that write one event or calendar.
//!
//! Each command describes a [`Change`]. The transaction *interprets* it as an edit, and [`apply`] commits that edit and updates
//! the event's bookings. A *publication* is a publisher's payload for a policy. An edit of a policy changes its *working copy*,
//! and is *pending* until it is approved if the policy has a *protected* (adopted) version.

use fasti_base::error::{CommandError, Condition, Object, Written, invalid};
use fasti_events::address;
use fasti_events::edit_note::{EditNote, SUBMITTED_IN_PLACE};
use fasti_events::event::{Flat, Leaf};
use fasti_events::meeting::Meeting;
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, Place};
use fasti_events::privacy::Privacy;
use fasti_policy::fields::{FROM, SUSPENDED};
use fasti_policy::marks::under;
use fasti_policy::write_back::record_of;
use fasti_policy::{
    FieldOutcome, OutcomeKind, PolicyEvent, advice, amendments, dating, name_in_payload, outcomes,
    paths,
};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use serde_json::Value;

use super::adoption::repeats::sent_value;
use super::adoption::{carry, publisher, submission};
use super::ended_conflicts;
use super::rooms::claims;
use crate::model::PolicyStage;
use crate::model::command::{Respond, Save};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{effective, history, holds, meetings, names, office_names, policies};
use crate::write::interpret::{Change, Effect, Interpretation, Reply, STAYS_PRIVATE};
use crate::write::transaction::Transaction;

const STILL_PENDING: &str = "a change to this field still awaits approval";
const REPLACED_PENDING: &str = "took effect in place of a change that awaited approval";

/// Interprets a change and applies it.
pub(crate) fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Written, CommandError> {
    let interpretation = tx.interpret(uid, change, condition)?;
    apply(tx, uid, interpretation)
}

/// Resolves the calendar of an event or a patch in advance, for a command whose response is no [`Written`].
pub(super) fn resolve_calendar(
    tx: &mut Transaction<'_>,
    event: &mut Object,
) -> Result<(), CommandError> {
    let Some(Value::String(name)) = event.get_mut(CALENDAR) else { return Ok(()) };
    let (id, warning) = names::event_calendar(tx.log(), tx.calendars(), tx.actor(), name)?;
    *name = id;
    if let Some(warning) = warning {
        tx.warn(warning);
    }
    Ok(())
}

pub(crate) fn publish(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
) -> Result<Written, CommandError> {
    publish_as(tx, publication, Change::Publish(publication))
}

/// `change` says how to write the publication's fields.
pub(super) fn publish_as(
    tx: &mut Transaction<'_>,
    publication: &PolicyEvent,
    change: Change<'_>,
) -> Result<Written, CommandError> {
    let uid = publication.uid();
    let mut warnings = publication.warnings.clone();
    warnings.extend(office_names::warnings(tx.log(), &publication.terms));
    warnings.extend(advice_before(tx, publication));

    let is_dated = matches!(change, Change::Publish(_))
        && [SUSPENDED, FROM].iter().any(|term| publication.terms.contains_key(term.member));
    let written = match change {
        Change::Publish(fields) if publisher::adopts(tx, publication) => {
            publisher::adopt(tx, publication, || Change::Publish(fields))
        }
        Change::WriteBack(fields) if publisher::adopts(tx, publication) => {
            publisher::adopt(tx, publication, || Change::WriteBack(fields))
        }
        change => write(tx, &uid, change, &publication.condition),
    };
    let written = written.map_err(|error| match error {
        CommandError::Invalid { path, problem } => {
            CommandError::Invalid { path: name_in_payload(&path).unwrap_or(path), problem }
        }
        other => other,
    })?;

    if is_dated && let Ok(after) = tx.event(&uid) {
        warnings.extend(advice::on_stay(publication, after.event.object(), tx.calendars().today()));
        let overridden = advice::on_dated(publication, after.event.object()).into_iter();
        warnings.extend(overridden.filter(|warning| !written.warnings.contains(warning)));
    }
    let pending_fields = still_pending(tx, publication, &written).unwrap_or_default();
    warnings.extend(outcomes::warnings(&pending_fields));

    if dating::is_proposal(publication) {
        submission::submit(tx, &uid, true)?;
    }
    Ok(Written { warnings: [warnings, written.warnings].concat(), ..written })
}

/// The warnings that follow from comparing a publication with the policy that it is about to change.
fn advice_before(tx: &Transaction<'_>, publication: &PolicyEvent) -> Vec<String> {
    if publication.terms.is_empty() && advice::nulls(publication).next().is_none() {
        return Vec::new();
    }
    let uid = publication.uid();
    let Ok(working) = tx.event(&uid) else { return Vec::new() };
    let mut warnings = advice::on_publication(publication, working.event.object());

    // A publisher also changes the adopted version, so a warning must be true of both.
    if !warnings.is_empty()
        && publisher::adopts(tx, publication)
        && let Some(adopted) = tx.policy(&uid).lifecycle.separate_content()
    {
        let on_adopted = advice::on_publication(publication, adopted);
        warnings.retain(|warning| on_adopted.contains(warning));
    }
    warnings
}

/// The fields of an applied publication that still have a pending change. Those that only repeat it did not take effect.
pub(super) fn still_pending(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    written: &Written,
) -> Option<Vec<FieldOutcome>> {
    // Beside a pending change, the response has a warning already.
    if written.pending || written.warnings.is_empty() {
        return None;
    }

    let record = tx.policy(&publication.uid());
    let fields = paths::flatten(publication.fields()).ok()?;
    let day = paths::from_day(&fields).unwrap_or(record.today);
    let terms_on_day = |version: &Object| record_of(&amendments::on(version, day), version);
    let adopted = terms_on_day(record.protected()?);
    let working = terms_on_day(record.working().event.object());

    let differs = |path: &String| adopted.get(path) != working.get(path);
    // Null also removes an object's members.
    let removes_member = |path: &String| {
        fields[path] == amendments::null() && under(&adopted, &format!("{path}/")).any(differs)
    };
    let pending = fields.keys().filter(|path| differs(path) || removes_member(path));

    let outcomes = pending.map(|path| {
        let sent = &fields[path];
        let repeats_pending =
            has_value(tx, &working, path, sent) && !has_value(tx, &adopted, path, sent);
        let kind = if repeats_pending { OutcomeKind::Pending } else { OutcomeKind::Applied };
        kind.of(path, Some(STILL_PENDING))
    });
    Some(outcomes.collect())
}

/// Whether a version has the value that was sent for a field, and no members below it.
fn has_value(tx: &Transaction<'_>, version: &Flat, path: &str, sent: &Leaf) -> bool {
    let stored = version.get(path).and_then(|leaf| sent_value(tx, path, leaf));
    stored == sent_value(tx, path, sent) && under(version, &format!("{path}/")).next().is_none()
}

/// Writes a calendar app's copy, and books the resources that it invites.
pub(crate) fn save(tx: &mut Transaction<'_>, request: Save) -> Result<Written, CommandError> {
    upload(tx, request, false)
}

/// Like [`save`]. With `merges_responses`, the copy does not overwrite other attendees' responses.
pub(super) fn upload(
    tx: &mut Transaction<'_>,
    request: Save,
    merges_responses: bool,
) -> Result<Written, CommandError> {
    let Save { uid, event, place, condition } = request;
    let change = Change::Upload { event, place, merges_responses };
    let interpretation = tx.interpret(&uid, change, &condition)?;
    let (before, after) = match &interpretation {
        Interpretation::Edit(edit) if edit.effect().is_own_part => {
            return apply(tx, &uid, interpretation);
        }
        Interpretation::Edit(edit) => (edit.effect().before.as_ref(), &edit.effect().after),
        Interpretation::Unchanged(Some(copy)) => (Some(&copy.event), &copy.event),
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return apply(tx, &uid, interpretation);
        }
    };

    let is_approved = tx.policy(&uid).protected().is_some();
    if is_approved && matches!(interpretation, Interpretation::Unchanged(_)) {
        // The app may have repeated a pending change, and now shows it.
        tx.resend(&uid);
    }

    let before = before.filter(|event| is_approved || Place::of(&uid, event.object()).is_some());
    let created = before.is_none();
    claims::check_invitations(tx, &uid, before, after)?;
    if matches!(interpretation, Interpretation::Unchanged(_)) {
        // An invited resource may have been added since the last save.
        claims::follow_edit(tx, &uid, before, after)?;
    }

    let written = apply_with_note(tx, &uid, interpretation, is_approved)?;
    Ok(Written { created, ..written })
}

/// Like [`apply`], and updates the note in the user's copy. Any edit of an approved policy removes an earlier note.
fn apply_with_note(
    tx: &mut Transaction<'_>,
    uid: &str,
    interpretation: Interpretation,
    is_approved: bool,
) -> Result<Written, CommandError> {
    let edits_approved = is_approved && matches!(interpretation, Interpretation::Edit(_));
    let replaces_pending = match &interpretation {
        Interpretation::Edit(edit) if is_approved => {
            edit.effect().outcomes.iter().any(|field| field.outcome == OutcomeKind::Conflict)
        }
        _ => false,
    };

    let written = apply(tx, uid, interpretation)?;

    let replacement = if written.pending { SUBMITTED_IN_PLACE } else { REPLACED_PENDING };
    let note = replaces_pending.then(|| replacement.to_owned());
    let note = ended_conflicts::added_to(tx, uid, note);
    if edits_approved || note.is_some() {
        note_replacement(tx, &written, note.as_deref());
    }
    Ok(written)
}

/// An app shows no outcomes, so its copy gets a note if the user's last edit replaced a pending change or ended a conflict.
fn note_replacement(tx: &mut Transaction<'_>, written: &Written, text: Option<&str>) {
    let uid = &written.uid;
    let Some(text) = text else { return tx.set_note(uid, None) };
    let Some(event) = effective::scheduled(tx.log(), tx.calendars(), uid) else {
        return tx.set_note(uid, None);
    };

    let mut note = EditNote::new(uid, event.object(), text.into(), tx.time());
    note.is_undone = false;
    note.is_pending = written.pending;
    tx.set_note(uid, Some(&note));

    let record = tx.policy(uid);
    let edit = tx.log().graph().index(&written.entry);
    let changes = record.pending().changes.iter();
    let own = changes.filter(|change| edit.is_some_and(|at| change.edits.contains(&at)));
    let keys = Vec::from_iter(own.map(|change| change.key.clone()));
    tx.await_changes(uid, keys.into_iter());
    show_note(tx, uid);
}

/// Has the user's apps fetch their note. It is read with the user's personal data, which may have no row yet.
pub(super) fn show_note(tx: &mut Transaction<'_>, uid: &str) {
    if let Some(user) = meetings::user(tx.log(), tx.actor()) {
        tx.set_personal(uid, &tx.calendars().people().personal(uid, &user));
    }
}

/// Records an attendee's response. A user responds for themselves, and the node's token for anyone.
pub(crate) fn respond(tx: &mut Transaction<'_>, request: Respond) -> Result<Written, CommandError> {
    let Respond { uid, attendee, recurrence_id, response, condition } = request;
    let attendee = attendee.as_deref().map(address::in_uri);
    let address = match (meetings::user(tx.log(), tx.actor()), attendee) {
        (Some(user), Some(other)) if !user.has_address(&other) => {
            let problem = format!("you can respond only for yourself, as {}", user.address());
            return Err(CommandError::NotAllowed(problem));
        }
        (Some(user), None) => {
            Meeting::of(tx.event(&uid)?.event.object()).address_among(&user.addresses).to_owned()
        }
        (_, Some(address)) => address,
        (None, None) => {
            return Err(invalid(
                "attendee",
                "expected an address, because the token is not a user",
            ));
        }
    };

    let occurrence = recurrence_id.map(|id| id.to_string());
    write(tx, &uid, Change::Respond(Reply { address, occurrence, response }), &condition)
}

/// Changes a calendar's properties, which are stored and merged like an event. `None` deletes it.
pub(crate) fn edit_calendar(
    tx: &mut Transaction<'_>,
    calendar: &str,
    patch: Option<Object>,
) -> Result<Written, CommandError> {
    Place { calendar: calendar.to_owned(), name: "_".into() }.check()?;
    if patch.is_none() {
        holds::check_calendar(&holds::rules(tx.log(), tx.calendars()), calendar)?;
    }

    let sets_privacy = patch.as_ref().is_some_and(|patch| patch.contains_key(Privacy::FIELD));
    let uid = format!("{CALENDAR_UIDS}{calendar}");
    let written = write(tx, &uid, Change::Calendar(patch), &Condition::Always)?;

    if sets_privacy {
        let mut uids = tx.calendars().projection().events_in(calendar, usize::MAX);
        uids.retain(|uid| tx.calendars().private().contains(uid));
        for uid in uids {
            if let Interpretation::Edit(edit) =
                tx.interpret(&uid, Change::Reclassify, &Condition::Always)?
            {
                tx.commit(*edit)?;
            }
        }
    }
    Ok(written)
}

/// Commits an edit, if there is one, and makes the event's bookings follow it.
pub(super) fn apply(
    tx: &mut Transaction<'_>,
    uid: &str,
    interpretation: Interpretation,
) -> Result<Written, CommandError> {
    let edit = match interpretation {
        Interpretation::Edit(edit) => edit,
        Interpretation::Unchanged(Some(copy)) => {
            let entry = history::last_entry(tx.log(), tx.calendars(), uid);
            let written = Written::new(uid, entry, own_etag(tx, uid, copy.etag), false);
            return Ok(note_pending(tx, written, None));
        }
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }
    };

    let (entry, Effect { before, after, etag, warnings, outcomes, is_own_part, cause, .. }) =
        carry::commit(tx, *edit)?;
    if !is_own_part {
        claims::follow_edit(tx, uid, before.as_ref(), &after)?;
        if cause != Cause::Chosen {
            submission::submit_if_required(tx, uid);
        }
    }

    let etag = etag.or_else(|| Some(tx.event(uid).ok()?.etag)).unwrap_or_default();
    let is_new = before.is_none();
    let mut written = Written::new(uid, entry, own_etag(tx, uid, etag), is_new);
    if !is_own_part {
        let edit = tx.log().graph().index(&entry);
        let edit = edit.filter(|at| is_new || !history::only_sets_type(tx.log(), *at));
        written = note_pending(tx, Written { warnings, ..written }, edit);
    }
    tx.report(outcomes, written.pending, &mut written.warnings);
    Ok(written)
}

/// Logs the schedule values that have no effect, for an input that cannot show a warning.
pub(super) fn log_diagnostics(tx: &mut Transaction<'_>, written: &Written) {
    if written.warnings.is_empty() {
        return;
    }
    if written.warnings.iter().any(|warning| warning == STAYS_PRIVATE) {
        tx.alarm(format!("event {:?}: {STAYS_PRIVATE}", written.uid));
    }

    let Ok(copy) = tx.event(&written.uid) else { return };
    for diagnostic in fasti_calendar::diagnose(copy.event.object()) {
        tx.alarm(format!("event {:?}: {diagnostic}; see `fasti event check`", written.uid));
    }
}

/// The ETag that the actor gets with the event.
pub(super) fn own_etag(tx: &Transaction<'_>, uid: &str, shared: String) -> String {
    match meetings::user(tx.log(), tx.actor()) {
        Some(user) => tx.calendars().people().personal(uid, &user).etag(&shared),
        None => shared,
    }
}

/// Tells the writer if a change does not take effect. `edit` is its entry, unless it repeats the working copy.
fn note_pending(tx: &Transaction<'_>, mut written: Written, edit: Option<Index>) -> Written {
    let record = tx.policy(&written.uid);
    let Some(effect) = pending_effect(&record) else { return written };
    let id = policies::label(tx.log(), tx.calendars(), &written.uid);
    let is_published = record.stage() == PolicyStage::Published;
    written.pending = !is_published || edit.is_none_or(|at| record.lifecycle.holds_back(at));
    written.warnings.push(match written.pending {
        true => format!("this change to {id:?} is pending; {effect} until it is approved"),
        false => format!("this change applies; other changes to {id:?} still await approval"),
    });
    written
}

/// What holds until the working copy is approved. `None` if it is in effect.
fn pending_effect(record: &PolicyRecord<'_>) -> Option<&'static str> {
    let lifecycle = &record.lifecycle;
    if lifecycle.is_hidden() {
        return Some("the policy is a draft, which reaches no calendar or subscriber");
    }
    if lifecycle.is_refused() {
        return Some("an approver has revoked or rejected the policy, so it binds no office");
    }

    match record.stage() {
        PolicyStage::Draft | PolicyStage::Proposed if !lifecycle.held_back().is_empty() => {
            Some("calendars show the policy as a proposal")
        }
        PolicyStage::Approved if record.awaits_approval() => {
            Some("calendars show the approved version")
        }
        PolicyStage::Published if record.awaits_approval() => {
            Some("calendars show the published version")
        }
        _ => None,
    }
}
