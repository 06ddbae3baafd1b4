//! The one way in: what a requested change to an event means.
//!
//! Every input describes its change as a [`Change`] and calls [`interpret`]. Only that function can
//! create an [`Edit`], and a transaction changes events only from an `Edit`. Erasure and retention
//! bypass it, because they only remove data.

mod change;
mod import;
mod privacy;
mod seen;
mod target;
mod terms;

use std::collections::BTreeSet;

pub(crate) use self::change::Change;
pub(crate) use self::privacy::PrivateUpdate;
use self::target::Resolved;
pub(crate) use self::target::{Target, check_condition, check_not_part, check_uid};
use crate::actor::Actor;
use crate::error::{CommandError, Condition, Object};
use crate::events::event::{self, FieldEdits};
use crate::events::overrides::{self, remove_orphans};
use crate::events::parsed::Event;
use crate::events::place::{REMOVED, is_calendar};
use crate::events::policy::parts;
use crate::events::schedule_input;
use crate::events::series_edit;
use crate::events::status::Status;
use crate::ids::EntryHash;
use crate::person::PersonRole;
use crate::replica::{Branch, Replica};
use crate::rules::conflicts;
use crate::state::CalendarState;
use crate::state::working_copy::{WorkingCopy, add_derived};

/// A requested change.
pub(crate) struct Input<'a> {
    pub(crate) uid: &'a str,
    pub(crate) change: Change<'a>,
    pub(crate) actor: &'a Actor,
    /// The version that the actor saw.
    pub(crate) condition: &'a Condition,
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

/// A validated edit, divided between the log and this office's private details.
pub(crate) struct Edit {
    uid: String,
    shared: FieldEdits,
    private: Option<PrivateUpdate>,
    branch: Option<Branch>,
    effect: Effect,
}

/// What an edit does to the event, for the rules that follow it.
pub(crate) struct Effect {
    pub(crate) before: Option<Event>,
    pub(crate) after: Event,
    /// The new ETag, unless only merging can tell.
    pub(crate) etag: Option<String>,
    pub(crate) warnings: Vec<String>,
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
    let Input { uid, change, actor, condition, time } = input;
    actor.require(PersonRole::Editor, "edit events")?;
    if parts::is_part(uid) && matches!(change, Change::Import { .. }) {
        return Ok(Interpretation::Outdated(Vec::new()));
    }
    check_not_part(calendars, uid)?;
    let target = Target::load(log, calendars, uid);
    match change::resolve(log, calendars, &target, change, condition)? {
        Resolved::Current(edits) => edit_current_version(log, calendars, target, edits, time),
        Resolved::Concurrent { edits, branch, after } => {
            Ok(Edit::with_unknown_result(target, edits, None, Some(branch), after))
        }
        Resolved::Reclassify => {
            let (shared, private) =
                privacy::divide(log, calendars, &target, FieldEdits::new(), time)?;
            let after = event::unflatten(target.fields());
            Ok(Edit::with_unknown_result(target, shared, private, None, after))
        }
        Resolved::Absent => Ok(Interpretation::Unchanged(None)),
        Resolved::Outdated(heads) => Ok(Interpretation::Outdated(heads)),
    }
}

impl Edit {
    pub(crate) fn effect(&self) -> &Effect {
        &self.effect
    }

    /// Whether it is concurrent with edits that its author had not seen.
    pub(crate) fn is_concurrent(&self) -> bool {
        self.branch.is_some()
    }

    /// The UID, shared edits, private update, branch and effect.
    pub(crate) fn into_parts(
        self,
    ) -> (String, FieldEdits, Option<PrivateUpdate>, Option<Branch>, Effect) {
        (self.uid, self.shared, self.private, self.branch, self.effect)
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
        let effect = Effect { before, after: Event::new(after), etag: None, warnings: Vec::new() };
        Interpretation::Edit(Box::new(Self { uid, shared, private, branch, effect }))
    }
}

fn edit_current_version(
    log: &Replica,
    calendars: &CalendarState,
    target: Target<'_>,
    mut edits: FieldEdits,
    time: i64,
) -> Result<Interpretation, CommandError> {
    let uid = target.uid();
    if let Some(problem) = calendars.documents().problem(log.graph(), uid) {
        return Err(CommandError::NotAllowed(format!(
            "this version of the program fails at merging event {uid:?} ({problem}): upgrade this node, then edit it"
        )));
    }
    schedule_input::normalize(target.fields(), &mut edits)?;
    let mut warnings =
        Vec::from_iter(privacy::protect_occurrences(log, calendars, &target, &mut edits)?);
    let mut after = Object::new();
    if target.current().is_none() || !edits.is_empty() {
        after = target.after(&edits)?;
        series_edit::complete(target.fields(), &mut after, &mut edits);
        replace_orphans(log, calendars, &target, &mut edits);
        warnings.extend(schedule_input::warnings(&after, &edits));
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
    let is_predictable =
        edits.values().any(Option::is_some) && !conflicts::has_orphans(calendars, uid);
    let (shared, private) = privacy::divide(log, calendars, &target, edits, time)?;
    if !matches!(&private, Some(PrivateUpdate::Set(overlay)) if overlay.is_secret()) {
        // This edit may itself move the series.
        remove_orphans(&mut after);
    }
    let before = target.into_current().map(|copy| copy.event);
    let created = before.as_ref().and_then(|event| event.object().get("created")).cloned();
    add_derived(&mut after, uid, created, time);
    let etag = is_predictable.then(|| event::etag(&after));
    let effect = Effect { before, after: Event::new(after), etag, warnings };
    let edit = Edit { uid: uid.to_owned(), shared, private, branch: None, effect };
    Ok(Interpretation::Edit(Box::new(edit)))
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
