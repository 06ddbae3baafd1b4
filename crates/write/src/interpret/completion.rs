//! Turns the requested edits of an event's fields into an [`Edit`]: validates them, and adds the edits that follow from them.
//!
//! For example, a user moves a meeting. The request edits only its start, but the edit also resets the attendees' responses.
//!
//! An attendee at another office may accept the old time concurrently, and no reset can reach that response. So each response has
//! a *stamp*: a hidden field with the meeting time that it was given for. The response shows only while the meeting has that time.
//!
//! The event before the edit has three forms here:
//!
//! - `target.fields()` has the fields that users see.
//! - `target.current()` is the same event as a JSON object, with derived members such as `created`.
//! - `local_fields` also has the hidden fields: stamps, marks, and orphans, which stay because their occurrence may return.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::Warning;
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::origin::INVITE;
use fasti_events::overrides::{self, remove_orphans};
use fasti_events::parsed::Event;
use fasti_events::place::{REMOVED, is_calendar};
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_events::{responses, schedule_input, series_edit};
use fasti_policy::{advice, marks};
use fasti_replication::replica::Branch;
use fasti_state::State;
use fasti_state::calendars::working_copy::add_derived;
use fasti_state::rules::conflicts;

use super::privacy::{self, PrivateUpdate};
use super::target::EditTarget;
use super::{
    Channel, Edit, EditImpact, Interpretation, NewEtag, Request, import, invited_rooms, ownership,
    review, terms,
};

/// The result of completing edits.
struct Completed {
    /// The event with the edits, and without stamps.
    after: Object,
    /// Whether the event exists and may have participants.
    may_have_responses: bool,
    /// The edits of stamps.
    stamps: FieldEdits,
}

/// Completes edits that follow the current version, or create the event.
pub(super) fn of_current_version(
    request: Request<'_>,
    target: EditTarget<'_>,
    mut edits: FieldEdits,
) -> Result<Interpretation, CommandError> {
    let Request { state, time, .. } = request;
    let uid = target.uid();
    let exists = target.current().is_some();
    check_mergeable(request, uid)?;

    // Either step can find that the edits change nothing.
    let mut warnings = prepare(request, &target, &mut edits)?;
    if exists && edits.is_empty() {
        return Ok(Interpretation::Unchanged(target.into_current().map(Box::new)));
    }
    let Completed { mut after, may_have_responses, stamps } =
        complete(request, &target, &mut edits, &mut warnings)?;
    if exists && edits.is_empty() {
        return Ok(Interpretation::Unchanged(target.into_current().map(Box::new)));
    }

    // An event that takes place again returns to its calendar.
    let takes_place = !is_calendar(uid) && Status::of(&after) != Status::Canceled;
    if takes_place && after.shift_remove(REMOVED).is_some() {
        edits.insert(REMOVED.to_owned(), None);
    }

    // In three cases only a merge can tell the ETag: an edit with only removals leaves no value that dates it, an orphan may
    // regain its occurrence, and a response may regain the time in its stamp.
    let writes_value = edits.values().any(Option::is_some);
    let is_predictable = writes_value && !conflicts::has_orphans(state, uid) && !may_have_responses;
    edits.extend(stamps);

    let (shared, private) = privacy::divide(request, &target, edits)?;
    let mut is_secret = false;
    if let Some(PrivateUpdate::Set(overlay)) = &private {
        is_secret = overlay.is_secret();
        if matches!(request.channel, Channel::Api) {
            ownership::check_new_invitees(state, &target, &after)?;
        }
        warnings.extend(ownership::warn_of_remote_invitees(state, &after, is_secret));
    }
    if !is_secret {
        // This edit may itself move the series.
        remove_orphans(&mut after);
    }

    let before = target.into_current().map(|current| current.event);
    let created = before.as_ref().and_then(|event| event.object().get("created")).cloned();
    add_derived(&mut after, uid, created, time);
    let etag = if is_predictable { NewEtag::Predictable } else { NewEtag::Unknown };

    let effect = EditImpact { warnings, ..EditImpact::new(before, Event::new(after), etag) };
    Ok(Edit::of_event(uid, shared, private, None, effect))
}

/// Completes edits of the earlier version at `branch`. `after` is the current version with the edits, before any merge.
pub(super) fn of_earlier_version(
    request: Request<'_>,
    target: EditTarget<'_>,
    mut edits: FieldEdits,
    branch: Branch,
    after: Object,
) -> Result<Interpretation, CommandError> {
    let uid = target.uid();

    // The current version is not this edit's base, so an equal value there does not make the edit needless.
    schedule_input::respell_zones(&event::Flat::new(), &mut edits);
    let stamps = complete_responses(request, &target, &mut edits);
    edits.extend(stamps.unwrap_or_default());
    complete_amendments(request, &target, &mut edits)?;
    if after.contains_key(Policy::FIELD) {
        review::hold_back_branch_if_needed(request.state, uid, &mut edits);
    }

    let before = target.into_current().map(|current| current.event);
    let effect = EditImpact::new(before, Event::new(after), NewEtag::Unknown);
    Ok(Edit::of_event(uid, edits, None, Some(branch), effect))
}

fn check_mergeable(request: Request<'_>, uid: &str) -> Result<(), CommandError> {
    match request.state.calendars.documents().problem(request.state.log.graph(), uid) {
        Some(problem) => Err(CommandError::NotAllowed(format!(
            "this version of Fasti cannot merge event {uid:?} ({problem}): upgrade this node, then edit it"
        ))),
        None => Ok(()),
    }
}

/// Normalizes the requested edits, and applies the rules of privacy and ownership. Returns their warnings.
fn prepare(
    request: Request<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<Vec<Warning>, CommandError> {
    let Request { state, user, channel, .. } = request;

    schedule_input::normalize(target.fields(), edits)?;
    invited_rooms::update_location(state, target, edits)?;
    if channel.is_app() {
        responses::follow_series(target.fields(), edits);
    }

    let mut warnings = Vec::new();
    warnings.extend(privacy::protect_occurrences(state, target, edits)?);
    if let Some(user) = user {
        ownership::check(state, target, user, edits)?;
    }
    warnings.extend(ownership::warn_of_private_version(state, target.uid(), edits));
    Ok(warnings)
}

/// Validates the edited event, and adds the edits that follow for its occurrences, responses and amendments.
fn complete(
    request: Request<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
    warnings: &mut Vec<Warning>,
) -> Result<Completed, CommandError> {
    // Each step reads the edits that the earlier ones added. Overrides follow a moved series before their responses are reset.
    let mut after = target.after(edits)?;
    series_edit::complete(target.fields(), &mut after, edits);
    let stamps = complete_responses(request, target, edits);
    let may_have_responses = stamps.is_some();
    if may_have_responses {
        // Some may have been reset.
        after = target.after(edits)?;
    }
    replace_orphans(request, target, edits);

    warnings.extend(schedule_input::warnings(&after, edits));
    warnings.extend(series_edit::warn_of_orphans(target.fields(), edits));

    if let Some(policy) = target.current().filter(|current| current.event.policy().is_some()) {
        let before = policy.event.object();
        warnings.extend(advice::on_edit(before, &after, edits));
        review::hold_back_if_revoked(request.state, target.uid(), edits);
    }

    // This comes last, because the steps above read the edits of amendments as they were requested.
    complete_amendments(request, target, edits)?;
    Ok(Completed { after, may_have_responses, stamps: stamps.unwrap_or_default() })
}

/// Resets the responses to an existing meeting that an edit reschedules. Returns the changes to their stamps, or `None` if the
/// event is new or is no meeting.
fn complete_responses(
    request: Request<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Option<FieldEdits> {
    let Request { user, channel, .. } = request;
    let State { log, calendars } = request.state;
    let before = target.fields();
    if before.is_empty() || !target.may_have_participants(edits) {
        return None;
    }

    // A system that sends the invitations also collects the responses.
    let is_from_inviting_system =
        matches!(channel, Channel::Sync(_)) && before.get(INVITE) == Some(&Leaf::Bool(false));
    if !is_from_inviting_system {
        let keeps_written_responses = !channel.is_app();
        responses::reset(before, edits, user, keeps_written_responses);
    }

    let stored = calendars.local_fields(log.graph(), target.uid());
    let after = event::edited(before.clone(), edits);
    let mut stamps = match channel {
        Channel::Sync(copy) => import::stamps(copy, &stored, after, edits),
        _ => responses::stamps(&stored, &after, edits),
    };

    // Ann accepts an approved meeting at 10:00 while a move to 11:00 awaits approval. Her response counts only for 10:00.
    if let Some(Ok(answered)) = request.answered.map(|event| event::flatten(event.object())) {
        let answered = event::edited(answered, edits);
        stamps.extend(responses::stamps(&event::Flat::new(), &answered, edits));
    }
    Some(stamps)
}

/// Checks the right to change a stay, and gives edits of amendments their stored form.
fn complete_amendments(
    request: Request<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<(), CommandError> {
    let state = request.state;
    if edits.keys().any(|path| path.starts_with(event::AMENDMENTS)) {
        terms::check_stay(state, target, edits)?;
        marks::store(&state.calendars.local_fields(state.log.graph(), target.uid()), edits);
    }
    Ok(())
}

/// Removes the hidden fields of each occurrence that the edits write. A new override replaces an orphan with the same
/// recurrence ID, which its author never saw.
fn replace_orphans(request: Request<'_>, target: &EditTarget<'_>, edits: &mut FieldEdits) {
    let written = edits.iter().filter(|(_, value)| value.is_some());
    let written_ids: BTreeSet<String> =
        written.filter_map(|(path, _)| overrides::recurrence_id(path)).map(str::to_owned).collect();
    if written_ids.is_empty() {
        return;
    }

    let stored = request.state.calendars.local_fields(request.state.log.graph(), target.uid());
    for path in stored.into_keys() {
        let is_hidden = !target.fields().contains_key(&path);
        if is_hidden && overrides::recurrence_id(&path).is_some_and(|id| written_ids.contains(id)) {
            edits.entry(path).or_insert(None);
        }
    }
}
