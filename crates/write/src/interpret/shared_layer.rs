//! Interprets a change to an event's *shared layer*: the fields that are the same for all users, such as its title and time.
//!
//! 1. *Resolve* the change: turn it into edits of fields, for the current version or for an earlier one. Edits of a policy are checked
//!    for mistakes, and carried into its later amendments.
//! 2. Adjust those edits in the ways that are the same for both: the calendar's name, the description's forms, a room's zone.
//! 3. Pass them to [`completion`], which validates them and creates the edit.

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::warning::Warning;
use fasti_events::event::{self, FieldEdits};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_replication::replica::Replica;
use fasti_state::rules::office_names;

use super::calendar_name::{self, Naming};
use super::change::{self, Change, Remarks};
use super::later_amendments::Carrier;
use super::mistakes::Checks;
use super::pending_parts::AsProposal;
use super::target::{EditTarget, Resolved};
use super::{
    Channel, Edit, EditImpact, Interpretation, NewEtag, Request, booking_zone, completion,
    descriptions, others, ownership, privacy,
};

/// `condition` is the request's precondition on the shared layer.
pub(super) fn edit(
    request: Request<'_>,
    target: EditTarget<'_>,
    change: Change<'_>,
    condition: &Condition,
) -> Result<Interpretation, CommandError> {
    let Request { state, actor, channel, .. } = request;
    let fields = target.fields();

    let naming = Naming::of(&change);
    let office_warnings = office_warnings(state.log, &change);
    let checks = Checks::of(&change);
    let carrier = Carrier::of(&change);
    let as_proposal = AsProposal::of(state, &target, &change);
    let (mut resolved, mut remarks) = change::resolve(state, &target, change, condition)?;
    if let (Some(checks), Resolved::Current(edits)) = (checks, &resolved) {
        checks.run(state, &target, edits)?;
    }

    let mut warnings = Vec::new();
    if let (Some(carrier), Resolved::Current(edits)) = (carrier, &mut resolved) {
        let carried = carrier.carry(state, &target, edits)?;
        remarks.carried_proposal = carried.proposed;
        warnings.extend(carried.warnings);
    }
    if let (Some(proposal), Resolved::Current(edits)) = (as_proposal, &resolved) {
        proposal.keep_pending(state, &target, edits, &mut remarks.carried_proposal);
    }
    warnings.extend(calendar_name::resolve(state, actor, naming, fields, &mut resolved)?);
    descriptions::keep_in_step(fields, &mut resolved)?;
    // Other changes restore or choose stored values, which must stay exactly as they were.
    let may_book = !matches!(channel, Channel::Other);
    if may_book {
        warnings.extend(booking_zone::record(request, &target, &mut resolved)?);
    }
    warnings.extend(office_warnings);

    match resolved {
        Resolved::Current(edits) => edit_current_version(request, target, edits, remarks, warnings),
        Resolved::Concurrent { edits, branch, after } => {
            completion::of_earlier_version(request, target, edits, branch, after)
        }
        Resolved::Reclassify => reclassify(request, target),
        Resolved::Absent => Ok(Interpretation::Unchanged(None)),
        Resolved::Outdated(heads) => Ok(Interpretation::Outdated(heads)),
    }
}

/// Warns about the office names in the policy terms of a whole event or a patch.
fn office_warnings(log: &Replica, change: &Change<'_>) -> Vec<Warning> {
    let (Change::Replace(event) | Change::Patch(event)) = change else { return Vec::new() };
    match event.get(Policy::FIELD).and_then(|terms| terms.as_object()) {
        Some(terms) => office_names::warnings(log, terms),
        None => Vec::new(),
    }
}

/// Creates the edit, and attaches the `remarks` and `warnings` from resolving the change.
fn edit_current_version(
    request: Request<'_>,
    target: EditTarget<'_>,
    mut edits: FieldEdits,
    remarks: Remarks,
    warnings: Vec<Warning>,
) -> Result<Interpretation, CommandError> {
    let with_others_responses = apply_meeting_rules(request, &target, &mut edits)?;
    let mut result = completion::of_current_version(request, target, edits)?;

    match &mut result {
        Interpretation::Edit(edit) => {
            let effect = &mut edit.0.effect;
            effect.outcomes = remarks.outcomes;
            effect.merges = remarks.merges;
            effect.carried_proposal = remarks.carried_proposal;
            effect.warnings.extend(warnings);
            if let Some(requested) = &with_others_responses {
                others::report(requested, effect)?;
            }
        }
        // If the user asked only to answer for others, the write fails as such a response would.
        Interpretation::Unchanged(Some(current)) => {
            if let Some(requested) = &with_others_responses
                && let Some(problem) = others::warning(requested, current.event.object())
            {
                return Err(CommandError::NotAllowed(problem));
            }
        }
        Interpretation::Unchanged(None) | Interpretation::Outdated(_) => {}
    }
    Ok(result)
}

/// Takes other users' responses out of a user's API write, and decides whether Fasti mails the meeting's invitations.
///
/// Returns the event as it was requested, if responses were taken out.
fn apply_meeting_rules(
    request: Request<'_>,
    target: &EditTarget<'_>,
    edits: &mut FieldEdits,
) -> Result<Option<Object>, CommandError> {
    let is_from_file = matches!(request.channel, Channel::File);
    if is_from_file || !target.may_have_participants(edits) {
        return Ok(None);
    }

    let requested = match (request.channel, request.user) {
        (Channel::Api, Some(user)) => {
            others::keep_in_edits(request.state, user, target.fields(), edits)?
        }
        _ => None,
    };
    ownership::set_inviter(request, target, edits);
    Ok(requested)
}

/// Divides an unchanged event between the log and the private details again, after its calendar's privacy changed.
fn reclassify(
    request: Request<'_>,
    target: EditTarget<'_>,
) -> Result<Interpretation, CommandError> {
    let (shared, private) = privacy::divide(request, &target, FieldEdits::new())?;

    let uid = target.uid();
    let after = Event::new(event::unflatten(target.fields()));
    let before = target.into_current().map(|current| current.event);
    let effect = EditImpact::new(before, after, NewEtag::Unknown);
    Ok(Edit::of_event(uid, shared, private, None, effect))
}
