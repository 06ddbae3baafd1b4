//! The one way in: what a requested change to an event means.
//!
//! Every input describes its change as a [`Change`] and calls [`interpret`]. Only that function can
//! create an [`Edit`], and a transaction changes events only from an `Edit`. Erasure and retention
//! bypass it, because they only remove data.

mod attendee;
pub(crate) mod booked_room;
mod booking_zone;
mod calendar_name;
mod change;
mod descriptions;
mod import;
mod invited_rooms;
mod layers;
pub(crate) mod meeting;
mod others;
mod ownership;
mod personal;
mod privacy;
mod publication;
mod seen;
mod target;
mod terms;
mod write_back;

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::EntryHash;
use fasti_base::person::User;
use fasti_events::edit_note::remove_edit_notes;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::origin::INVITE;
use fasti_events::overrides::{self, remove_orphans};
use fasti_events::parsed::Event;
use fasti_events::participant::PARTICIPANTS;
use fasti_events::personal::Personal;
use fasti_events::place::{REMOVED, is_calendar};
use fasti_events::policy_terms::Policy;
use fasti_events::room_label::remove_room_labels;
use fasti_events::schedule_input;
use fasti_events::status::Status;
use fasti_events::{responses, series_edit};
use fasti_policy::effects::Named;
use fasti_policy::{FieldOutcome, advice, marks};
use fasti_replication::replica::{Branch, Replica};
use fasti_replication::statement::annotation::{ANNOTATIONS, Cause, FieldNotes};

pub(crate) use self::attendee::Reply;
use self::booked_room::Source;
use self::calendar_name::Naming;
pub(crate) use self::change::Change;
use self::change::Remarks;
pub(crate) use self::import::Responses;
use self::layers::{Layers, Replicated};
pub(crate) use self::others::remove_responses;
pub(crate) use self::ownership::STAYS_PRIVATE;
pub(crate) use self::personal::is_only_rewritten;
pub(crate) use self::privacy::PrivateUpdate;
use self::target::Resolved;
pub(crate) use self::target::{Target, check_condition, check_not_part, check_uid};
pub(crate) use self::terms::stored_form;
use crate::model::ImportEdit;
use crate::state::CalendarState;
use crate::state::calendars::working_copy::{WorkingCopy, add_derived};
use crate::state::rules::{conflicts, meetings, office_names, staff};

/// The limit on one user's personal data about one event, as JSON.
const PERSONAL_BYTES_MAX: usize = 1 << 20;

/// A requested change.
pub(crate) struct Input<'a> {
    pub(crate) target: Target<'a>,
    pub(crate) change: Change<'a>,
    pub(crate) actor: &'a Actor,
    /// The version that the actor saw.
    pub(crate) condition: &'a Condition,
    /// Whether the node was restored and may still lack later entries.
    pub(crate) is_catching_up: bool,
    /// Unix time in milliseconds.
    pub(crate) time: i64,
}

/// The meaning of a change that is not refused.
pub(crate) enum Interpretation {
    /// The event already is as requested. `None` if it does not exist and is not to be created.
    Unchanged(Option<Box<WorkingCopy>>),
    /// An external system reported a version that adds nothing. It knows the edits up to these.
    Outdated(Vec<EntryHash>),
    Edit(Box<Edit>),
}

/// A validated edit.
pub(crate) struct Edit(Parts);

/// An edit, divided among the log, this office's private details and the actor's personal data.
pub(crate) struct Parts {
    pub(crate) uid: String,
    pub(crate) shared: FieldEdits,
    pub(crate) private: Option<PrivateUpdate>,
    pub(crate) personal: Option<Personal>,
    pub(crate) branch: Option<Branch>,
    pub(crate) effect: Effect,
}

/// What an edit does to the event, for the rules that follow it.
pub(crate) struct Effect {
    pub(crate) before: Option<Event>,
    pub(crate) after: Event,
    /// The new ETag, unless only merging can tell.
    pub(crate) etag: Option<String>,
    pub(crate) warnings: Vec<String>,
    pub(crate) outcomes: Vec<FieldOutcome>,
    /// Whether it changes at most responses and personal data, which bookings do not follow.
    pub(crate) is_own_part: bool,
    /// The days and values of a policy that the request named.
    pub(crate) named: Named,
    pub(crate) cause: Cause,
    /// Whether its author edited a copy that shows no conflicts, which therefore stay open.
    pub(crate) is_from_copy: bool,
    /// Whether the event's details stay at this office, and so leave the log's current values.
    pub(crate) has_private_details: bool,
    /// The fields whose values are the results of a merge.
    pub(crate) merges: FieldNotes,
}

/// Who makes an edit, and through what.
#[derive(Clone, Copy)]
struct Writer<'a> {
    actor: &'a Actor,
    user: Option<&'a User>,
    is_from_app: bool,
    /// The external system's copy that the edit comes from.
    import: Option<&'a ImportEdit>,
    is_catching_up: bool,
}

/// Decides what a change means, without writing anything.
///
/// # Errors
/// The reason for refusing it.
pub(crate) fn interpret(
    log: &Replica,
    calendars: &CalendarState,
    input: Input<'_>,
) -> Result<Interpretation, CommandError> {
    let Input { target, mut change, actor, condition, time, is_catching_up } = input;
    let source =
        if matches!(change, Change::Upload { .. }) { Source::App(time) } else { Source::Api };
    if let Change::Replace(event)
    | Change::ReplaceFromFile(event)
    | Change::Patch(event)
    | Change::Upload { event, .. } = &mut change
    {
        remove_room_labels(event);
        remove_edit_notes(event);
        booked_room::remove(log, calendars, target.uid(), event, source);
    }
    let (uid, user) = (target.uid(), meetings::user(log, actor));
    let creates =
        matches!(change, Change::Replace(_) | Change::Upload { .. } | Change::Calendar(_));
    staff::check_possible_draft(calendars, actor, uid, target.current().is_some(), creates)?;
    meetings::check_visible(log, calendars, actor, uid)
        .map_err(|error| if creates { meetings::private_to_another_user(uid) } else { error })?;
    let writer = Writer {
        actor,
        user: user.as_ref(),
        is_from_app: matches!(change, Change::Upload { .. }),
        import: if let Change::Import { edit, .. } = change { Some(edit) } else { None },
        is_catching_up,
    };
    let (named, cause) = (change.named(condition, calendars.today()), change.cause());
    let is_from_copy = change.is_from_copy(condition);
    let Layers { replicated, personal } =
        layers::divide(log, calendars, &target, writer.user, change, condition)?;
    let size = personal.as_ref().map_or(0, |data| serde_json::json!(data).to_string().len());
    if size > PERSONAL_BYTES_MAX {
        return Err(CommandError::TooLarge { size, max: PERSONAL_BYTES_MAX });
    }
    let (interpretation, is_own_part) = match replicated {
        Replicated::Responses(edits) if edits.is_empty() => {
            (Interpretation::Unchanged(target.into_current().map(Box::new)), true)
        }
        Replicated::Responses(edits) => {
            check_not_part(calendars, uid)?;
            (edit_current_version(log, calendars, target, writer, edits, time)?, true)
        }
        Replicated::Shared(change, condition) => {
            staff::check_target(log, calendars, actor, uid)?;
            check_not_part(calendars, uid)?;
            meetings::check_editable(log, calendars, actor, uid)?;
            let result =
                edit_shared_layer(log, calendars, target, writer, change, &condition, time)?;
            if let Interpretation::Edit(edit) = &result {
                let Effect { before, after, .. } = edit.effect();
                staff::check_result(log, calendars, actor, before.as_ref(), after.object())?;
            }
            (result, false)
        }
    };
    Ok(match interpretation {
        Interpretation::Edit(mut edit) => {
            (edit.0.personal, edit.0.effect.is_own_part) = (personal, is_own_part);
            (edit.0.effect.named, edit.0.effect.cause) = (named, cause);
            edit.0.effect.is_from_copy = is_from_copy;
            edit.0.effect.has_private_details =
                matches!(edit.0.private, Some(PrivateUpdate::Set(_)));
            Interpretation::Edit(edit)
        }
        Interpretation::Unchanged(copy) if is_own_part || personal.is_some() => {
            Edit::personal_only(uid, copy.map(|copy| *copy), personal)
        }
        other => other,
    })
}

impl Edit {
    pub(crate) fn uid(&self) -> &str {
        &self.0.uid
    }

    pub(crate) fn effect(&self) -> &Effect {
        &self.0.effect
    }

    /// Whether it is concurrent with edits that its author had not seen.
    pub(crate) fn is_concurrent(&self) -> bool {
        self.0.branch.is_some()
    }

    pub(crate) fn into_parts(self) -> Parts {
        self.0
    }

    fn with_unknown_result(
        target: Target<'_>,
        shared: FieldEdits,
        private: Option<PrivateUpdate>,
        branch: Option<Branch>,
        after: Object,
    ) -> Interpretation {
        let uid = target.uid().to_owned();
        let before = target.into_current().map(|copy| copy.event);
        let effect = Effect::new(before, Event::new(after), None);
        let parts = Parts { uid, shared, private, personal: None, branch, effect };
        Interpretation::Edit(Box::new(Self(parts)))
    }

    /// `copy` is `None` for a calendar without shared properties.
    fn personal_only(
        uid: &str,
        copy: Option<WorkingCopy>,
        personal: Option<Personal>,
    ) -> Interpretation {
        let (event, etag) = copy.map_or_else(
            || (Event::new(Object::new()), String::new()),
            |copy| (copy.event, copy.etag),
        );
        let effect =
            Effect { is_own_part: true, ..Effect::new(Some(event.clone()), event, Some(etag)) };
        let (uid, shared) = (uid.to_owned(), FieldEdits::new());
        let parts = Parts { uid, shared, private: None, personal, branch: None, effect };
        Interpretation::Edit(Box::new(Self(parts)))
    }
}

impl Effect {
    fn new(before: Option<Event>, after: Event, etag: Option<String>) -> Self {
        Self {
            before,
            after,
            etag,
            warnings: Vec::new(),
            outcomes: Vec::new(),
            is_own_part: false,
            named: Named::default(),
            cause: Cause::Authored,
            is_from_copy: false,
            has_private_details: false,
            merges: FieldNotes::new(),
        }
    }
}

fn edit_shared_layer(
    log: &Replica,
    calendars: &CalendarState,
    target: Target<'_>,
    writer: Writer<'_>,
    change: Change<'_>,
    condition: &Condition,
    time: i64,
) -> Result<Interpretation, CommandError> {
    let is_from_file = matches!(change, Change::ReplaceFromFile(_));
    let is_from_api = matches!(change, Change::Replace(_) | Change::Patch(_));
    // Other changes restore or choose stored values, which must stay exactly as they were.
    let may_book = is_from_api || is_from_file || writer.is_from_app || writer.import.is_some();
    let naming = Naming::of(&change);
    let terms = match &change {
        Change::Replace(event) | Change::Patch(event) => event.get(Policy::FIELD),
        _ => None,
    };
    let office_warnings =
        terms.and_then(|terms| Some(office_names::warnings(log, terms.as_object()?)));
    let (mut resolved, Remarks { outcomes, merges }) =
        change::resolve(log, calendars, &target, change, condition)?;
    let name_warning = calendar_name::resolve(
        log,
        calendars,
        writer.actor,
        naming,
        target.fields(),
        &mut resolved,
    )?;
    descriptions::keep_in_step(target.fields(), &mut resolved)?;
    let zone_warning = if may_book {
        booking_zone::record(calendars, &target, &mut resolved, writer.is_from_app, time)
    } else {
        None
    };
    match resolved {
        Resolved::Current(mut edits) => {
            let mut requested = None;
            if !is_from_file && may_have_participants(target.fields(), &edits) {
                if let Some(user) = writer.user.filter(|_| is_from_api) {
                    requested =
                        others::keep_in_edits(calendars, user, target.fields(), &mut edits)?;
                }
                let by = (writer.user, writer.is_from_app);
                ownership::set_inviter(log, calendars, &target, by, &mut edits);
            }
            let mut result = edit_current_version(log, calendars, target, writer, edits, time)?;
            match (&mut result, requested) {
                (Interpretation::Edit(edit), requested) => {
                    let effect = &mut edit.0.effect;
                    (effect.outcomes, effect.merges) = (outcomes, merges);
                    effect.warnings.extend(name_warning);
                    effect.warnings.extend(zone_warning);
                    effect.warnings.extend(office_warnings.unwrap_or_default());
                    if let Some(requested) = requested {
                        others::report(&requested, effect)?;
                    }
                }
                (Interpretation::Unchanged(Some(copy)), Some(requested)) => {
                    // Nothing else was requested, so the write fails as a response would.
                    if let Some(problem) = others::warning(&requested, copy.event.object()) {
                        return Err(CommandError::NotAllowed(problem));
                    }
                }
                _ => {}
            }
            Ok(result)
        }
        Resolved::Concurrent { mut edits, branch, after } => {
            let stamps = complete_responses(log, calendars, &target, writer, &mut edits);
            edits.extend(stamps.unwrap_or_default());
            mark_amendments(log, calendars, &target, &mut edits)?;
            if after.contains_key(Policy::FIELD) {
                terms::keep_branch_pending(log, calendars, target.uid(), &mut edits);
            }
            Ok(Edit::with_unknown_result(target, edits, None, Some(branch), after))
        }
        Resolved::Reclassify => {
            let (shared, private) = privacy::divide(
                log,
                calendars,
                &target,
                FieldEdits::new(),
                time,
                writer.is_catching_up,
            )?;
            let after = event::unflatten(target.fields());
            Ok(Edit::with_unknown_result(target, shared, private, None, after))
        }
        Resolved::Absent => Ok(Interpretation::Unchanged(None)),
        Resolved::Outdated(heads) => Ok(Interpretation::Outdated(heads)),
    }
}

fn edit_current_version(
    log: &Replica,
    calendars: &CalendarState,
    target: Target<'_>,
    writer: Writer<'_>,
    mut edits: FieldEdits,
    time: i64,
) -> Result<Interpretation, CommandError> {
    let uid = target.uid();
    if let Some(problem) = calendars.documents().problem(log.graph(), uid) {
        return Err(CommandError::NotAllowed(format!(
            "this version of Fasti cannot merge event {uid:?} ({problem}): upgrade this node, then edit it"
        )));
    }
    schedule_input::normalize(target.fields(), &mut edits)?;
    invited_rooms::relocate(calendars, &target, &mut edits)?;
    if writer.is_from_app {
        responses::follow_series(target.fields(), &mut edits);
    }
    let mut warnings =
        Vec::from_iter(privacy::protect_occurrences(log, calendars, &target, &mut edits)?);
    if let Some(user) = writer.user {
        ownership::check(log, calendars, &target, user, &edits)?;
    }
    warnings.extend(ownership::warn_of_private_version(log, calendars, uid, &edits));
    let (mut after, mut stamps) = (Object::new(), None);
    if target.current().is_none() || !edits.is_empty() {
        after = target.after(&edits)?;
        series_edit::complete(target.fields(), &mut after, &mut edits);
        stamps = complete_responses(log, calendars, &target, writer, &mut edits);
        if stamps.is_some() {
            after = target.after(&edits)?;
        }
        replace_orphans(log, calendars, &target, &mut edits);
        warnings.extend(schedule_input::warnings(&after, &edits));
        warnings.extend(series_edit::warn_of_orphans(target.fields(), &edits));
        if let Some(copy) = target.current().filter(|copy| copy.event.policy().is_some()) {
            warnings.extend(advice::on_edit(copy.event.object(), &after, &edits));
            if log.levels().active() < ANNOTATIONS.level {
                warnings.extend(advice::on_removal(copy.event.object(), &after));
            }
            terms::keep_revoked_past(log, calendars, uid, &mut edits);
        }
        mark_amendments(log, calendars, &target, &mut edits)?;
    }
    if target.current().is_some() && edits.is_empty() {
        return Ok(Interpretation::Unchanged(target.into_current().map(Box::new)));
    }
    // An event that takes place again returns to its calendar.
    let takes_place = !is_calendar(uid) && Status::of(&after) != Status::Canceled;
    if takes_place && after.shift_remove(REMOVED).is_some() {
        edits.insert(REMOVED.to_owned(), None);
    }
    // Removals leave no value that dates them, and an orphan may regain its occurrence.
    // Likewise, a response may regain its time.
    let is_predictable = edits.values().any(Option::is_some)
        && !conflicts::has_orphans(calendars, uid)
        && stamps.is_none();
    edits.extend(stamps.unwrap_or_default());
    let (shared, private) =
        privacy::divide(log, calendars, &target, edits, time, writer.is_catching_up)?;
    if let Some(PrivateUpdate::Set(overlay)) = &private {
        let is_secret = overlay.is_secret();
        warnings.extend(ownership::warn_of_remote_invitees(log, calendars, &after, is_secret));
    }
    if !matches!(&private, Some(PrivateUpdate::Set(overlay)) if overlay.is_secret()) {
        // This edit may itself move the series.
        remove_orphans(&mut after);
    }
    let before = target.into_current().map(|copy| copy.event);
    let created = before.as_ref().and_then(|event| event.object().get("created")).cloned();
    add_derived(&mut after, uid, created, time);
    let etag = is_predictable.then(|| event::etag(&after));
    let effect = Effect { warnings, ..Effect::new(before, Event::new(after), etag) };
    let parts =
        Parts { uid: uid.to_owned(), shared, private, personal: None, branch: None, effect };
    Ok(Interpretation::Edit(Box::new(Edit(parts))))
}

/// Resets the responses to an existing meeting that an edit reschedules. Returns the changes to their stamps.
fn complete_responses(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    writer: Writer<'_>,
    edits: &mut FieldEdits,
) -> Option<FieldEdits> {
    let before = target.fields();
    if before.is_empty() || !may_have_participants(before, edits) {
        return None;
    }
    // A system that sends the invitations also collects the responses.
    if !(writer.import.is_some() && before.get(INVITE) == Some(&Leaf::Bool(false))) {
        responses::reset(before, edits, writer.user, !writer.is_from_app);
    }
    let stored = calendars.local_fields(log.graph(), target.uid());
    let after = event::edited(before.clone(), edits);
    let level = log.levels().active();
    Some(match writer.import {
        Some(copy) => import::stamps(copy, &stored, after, edits, level),
        None => responses::stamps(&stored, &after, edits, level),
    })
}

/// Checks the right to change a stay, and gives edits of amendments their stored form.
fn mark_amendments(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    edits: &mut FieldEdits,
) -> Result<(), CommandError> {
    if edits.keys().any(|path| path.starts_with(event::AMENDMENTS)) {
        terms::check_stay(log, calendars, target, edits)?;
        marks::store(&calendars.local_fields(log.graph(), target.uid()), edits);
    }
    Ok(())
}

/// A quick test that may also be true for other events.
fn may_have_participants(fields: &Flat, edits: &FieldEdits) -> bool {
    fields.keys().chain(edits.keys()).any(|path| path.contains(PARTICIPANTS))
}

/// A new override replaces a hidden orphan with the same recurrence ID, which its author never saw.
fn replace_orphans(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    edits: &mut FieldEdits,
) {
    let written = edits.iter().filter(|(_, value)| value.is_some());
    let ids: BTreeSet<String> =
        written.filter_map(|(path, _)| Some(overrides::recurrence_id(path)?.to_owned())).collect();
    if ids.is_empty() {
        return;
    }
    let is_hidden = |path: &String| {
        !target.fields().contains_key(path)
            && overrides::recurrence_id(path).is_some_and(|id| ids.contains(id))
    };
    for path in calendars.local_fields(log.graph(), target.uid()).into_keys().filter(is_hidden) {
        edits.entry(path).or_insert(None);
    }
}
