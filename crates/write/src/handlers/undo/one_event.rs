//! Undoes one user's changes to one event. The *selected* entries are that user's, within the request's period.
//!
//! For example, Ana changes a meeting's title and time, and Bo then changes its time again. Undoing Ana's changes restores the
//! title, and reports that the time was kept because of Bo's edit. An event that Ana created is canceled, unless others have edited
//! it since.
//!
//! An [`EventUndo`] has up to three writes: an edit, a statement that takes back the user's proposal or approval, and a new proposal
//! of work that the user had ended. A preview reports the plan without writing it.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition};
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::status::Status;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_model::{KeptFieldView, UndoOutcome, UndoneView};
use fasti_policy::days::Authority;
use fasti_policy::marks;
use fasti_query::views;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::calendars::documents::{edit_of, keeps_conflict};
use fasti_state::rules::history;

use super::Selection;
use super::approvals::{self, Reopening, Reversal};
use super::restore::{align_days, reversed_days};
use crate::handlers::events::write;
use crate::handlers::policies::approvals::propose;
use crate::interpret::{Change, EditTarget};
use crate::transaction::Transaction;

/// What undoing the selection does to one event.
struct EventUndo {
    title: String,
    /// Empty if there is a `problem`.
    edits: FieldEdits,
    /// Whether the edits cancel an event that the user created.
    cancels_event: bool,
    /// The statement that takes back the user's proposal or decision, or the reason why none can. `None` if none is needed.
    reversal: Option<Result<Reversal, CommandError>>,
    reopening: Reopening,
    /// The fields that stay because of other users' edits.
    kept: Vec<KeptFieldView>,
    /// Why the edits cannot be undone.
    problem: Option<String>,
}

/// Undoes the selected edits and decisions about one event. `None` if there is nothing to undo or report.
pub(super) fn undo_event(
    tx: &mut Transaction<'_>,
    uid: String,
    selection: &Selection<'_>,
) -> Option<UndoOutcome> {
    if tx.calendars().private().contains(&uid) {
        // Private details have no history.
        return None;
    }

    let plan = plan_event(tx, &uid, selection)?;
    let is_empty = plan.edits.is_empty()
        && plan.kept.is_empty()
        && plan.reversal.is_none()
        && !plan.reopening.needs_proposal
        && plan.problem.is_none();
    if is_empty {
        return None;
    }
    Some(carry_out(tx, uid, plan, selection.request.preview))
}

/// `None` if the event does not exist.
fn plan_event(tx: &Transaction<'_>, uid: &str, selection: &Selection<'_>) -> Option<EventUndo> {
    let state = tx.state();
    let log = state.log;
    let is_selected = |at: Index| selection.contains(log, at);

    // `later` has the other edits that the selected ones had not seen.
    let (selected, remaining): (Vec<Index>, Vec<Index>) =
        history::edits(state, uid).into_iter().partition(|at| is_selected(*at));
    let mut later = remaining.clone();
    later.retain(|at| !log.graph().is_ancestor(*at, &selected));
    let target = EditTarget::load(state, uid);
    let event = &target.current()?.event;

    // Plan the edit.
    let without = history::fields_at(state, uid, |at| !selected.contains(&at)).unwrap_or_default();
    // Without the selected edits, an event that the user created does not exist.
    let existed = event::is_created(&without);
    let mut edits = if existed {
        event::replace(target.fields(), &without)
    } else if later.is_empty() && !selected.is_empty() {
        // The user created the event, and no one else has edited it.
        event::merge_patch(target.fields(), &Status::cancellation(event.kind())).unwrap_or_default()
    } else {
        FieldEdits::new()
    };
    let moves_days = [FIRST_DAY, LAST_DAY].iter().any(|path| edits.contains_key(*path));
    let aligned = if moves_days && !later.is_empty() && has_reversed_days(log, &remaining, &without)
    {
        Err(reversed_days())
    } else {
        align_days(&target, &mut edits, Authority::Terms)
    };
    let problem = aligned.err().map(|error| error.to_string());
    if problem.is_some() {
        edits.clear();
    }

    // Plan the changes to proposals and approvals.
    let cancels_event = !existed && !edits.is_empty();
    let reversal = approvals::plan(tx, uid, &is_selected).transpose();
    let mut reopening = approvals::reopening(tx, uid, &selected, &is_selected);
    if cancels_event {
        reopening.needs_proposal = false;
    }

    let kept = kept_fields(log, &selected, &later, &edits, existed);
    let title = views::title(tx.state(), tx.actor(), uid);
    Some(EventUndo { title, edits, cancels_event, reversal, reopening, kept, problem })
}

/// Whether these edits give a policy a last day before its first. Their `merged` fields hide that, because they end it on its first day.
///
/// For example, Ana moves the start from April 1 to January 1, and Bo then sets the end to February 1. Without Ana's edit, the
/// policy would end on April 1, which no one wrote.
fn has_reversed_days(log: &Replica, edits: &[Index], merged: &Flat) -> bool {
    let Some(Leaf::Text(first_day)) = merged.get(FIRST_DAY) else { return false };
    if merged.get(LAST_DAY) != merged.get(FIRST_DAY) {
        return false;
    }

    let last_day_of = |at: &Index| {
        let edit = edit_of(log.graph(), *at)?;
        let (_, day) = edit.fields.into_iter().find(|(path, _)| path == LAST_DAY)?;
        Some((*at, day))
    };
    let newest = edits.iter().filter_map(last_day_of).max_by_key(|(at, _)| *at);
    // ISO dates sort like their texts.
    matches!(newest, Some((_, Some(Leaf::Text(last_day)))) if last_day < *first_day)
}

/// Writes nothing for a preview. A failure is reported for this event, and does not end the batch.
fn carry_out(
    tx: &mut Transaction<'_>,
    uid: String,
    plan: EventUndo,
    is_preview: bool,
) -> UndoOutcome {
    let EventUndo { title, mut edits, cancels_event, reversal, reopening, kept, mut problem } =
        plan;
    let Reopening { needs_review, needs_proposal } = reopening;

    // Write the edit.
    let mut fields = Vec::from_iter(edits.keys().cloned());
    let is_reopened = needs_review && !edits.is_empty();
    if is_reopened {
        // Without this mark, an edit of a published policy takes effect at once.
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    }
    if !edits.is_empty()
        && !is_preview
        && let Err(error) = write(tx, &uid, Change::Undo(edits), &Condition::Always)
    {
        problem = Some(error.to_string());
        fields.clear();
    }

    // Take back the proposal or decision.
    let mut effect = None;
    if let Some(reversal) = reversal {
        match reversal.and_then(|reversal| take_back(tx, reversal, is_preview)) {
            Ok(description) => effect = Some(description),
            Err(error) => problem = Some(error.to_string()),
        }
    }
    let withdrawn = effect.is_some();

    // Propose the work again.
    if needs_proposal
        && !is_preview
        && problem.is_none()
        && !tx.policy(&uid).is_working_copy_proposed()
    {
        problem = propose(tx, &uid, &Condition::Always).err().map(|error| error.to_string());
    }
    let awaits_approval = is_reopened || needs_proposal;
    if awaits_approval && problem.is_none() && !withdrawn {
        effect = Some("the work awaits approval again".into());
    }

    // The response says that the user made the event only if the undo cancels it.
    let made = cancels_event && !fields.is_empty();
    let event = UndoneView { uid, title, fields, made, withdrawn, kept, problem };
    UndoOutcome { event, effect }
}

/// Returns the reversal's effect in words.
fn take_back(
    tx: &mut Transaction<'_>,
    Reversal { statement, effect }: Reversal,
    is_preview: bool,
) -> Result<String, CommandError> {
    if !is_preview {
        tx.append(statement)?;
    }
    Ok(effect)
}

/// The fields that `undo_edits` leave alone because of `later` edits. If the event `existed` without the selected edits,
/// only the fields that those wrote count.
fn kept_fields(
    log: &Replica,
    selected: &[Index],
    later: &[Index],
    undo_edits: &FieldEdits,
    existed: bool,
) -> Vec<KeptFieldView> {
    // Marks that only keep a conflict open are not fields.
    let paths_of = |at: &Index| {
        let fields = edit_of(log.graph(), *at).into_iter().flat_map(|edit| edit.fields);
        fields.map(|(path, _)| path).filter(|path| !keeps_conflict(path))
    };
    let selected_paths: BTreeSet<String> = selected.iter().flat_map(paths_of).collect();

    let mut kept = Vec::new();
    for at in later {
        let paths = paths_of(at).filter(|path| !existed || selected_paths.contains(path));
        let paths = paths.filter(|path| !undo_edits.contains_key(path));
        kept.extend(paths.map(|field| KeptFieldView { field, by: history::signature(log, *at) }));
    }
    kept
}
