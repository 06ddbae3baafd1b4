//! Commands that restore an event's earlier state, or undo one user's changes.
//!
//! Both compute the event without some of its edits, and write the difference as a new edit. Later
//! changes by others stay.

mod approvals;

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, Tag, UserRole, is_author};
use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::place::is_calendar;
use fasti_events::status::Status;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_policy::days::{self, Authority};
use fasti_policy::marks;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;

use self::approvals::{Reopening, Reversal};
use super::events::write;
use super::policies::approvals::propose;
use crate::model::command::{OtherEditingOffices, Restore, Undo};
use crate::model::{KeptFieldView, UndoOutcome, UndoneView};
use crate::state::approvals::{Approval, What};
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::documents::keeps_conflict;
use crate::state::rules::{history, staff};
use crate::write::interpret::{Change, Target};
use crate::write::transaction::Transaction;

/// Events per request. Each batch blocks other requests for some milliseconds.
const BATCH: usize = 100;

/// How far the clock may have been set back, in milliseconds. The search stops this long before the range.
const CLOCK_SLACK: i64 = 3600 * 1000;

const PRIVATE: &str = "edits of private events";

/// Restores an event, or some of its fields.
pub(crate) fn restore(
    tx: &mut Transaction<'_>,
    request: &Restore,
) -> Result<Written, CommandError> {
    let Restore { uid, as_of, fields, condition } = request;
    let log = tx.log();
    let calendars = tx.calendars();
    staff::check_target(log, calendars, tx.actor(), uid)?;
    let target = Target::load(log, calendars, uid);
    target.existing(condition)?;
    if calendars.private().contains(uid) {
        return Err(CommandError::NotAllowed(format!(
            "event {uid:?} is private and has no history"
        )));
    }

    let (earlier, _) = history::fields_as_of(log, calendars, uid, as_of)?;
    let is_inside = |path: &str, field: &str| {
        path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    let mut edits = event::replace(target.fields(), &earlier);
    edits.retain(|path, _| !event::is_kept(path));
    if !fields.is_empty() {
        edits.retain(|path, _| fields.iter().any(|field| is_inside(path, field)));
        let has_day = [FIRST_DAY, LAST_DAY].iter().any(|path| edits.contains_key(*path));
        let authority = if has_day { Authority::Terms } else { Authority::Calendar };
        align_days(&target, &mut edits, authority)?;
    }
    write(tx, uid, Change::Undo(edits), condition)
}

/// Keeps a policy's days and its calendar schedule the same when only some of their fields return to earlier values.
fn align_days(
    target: &Target<'_>,
    edits: &mut FieldEdits,
    authority: Authority,
) -> Result<(), CommandError> {
    let uid = target.uid();
    let before = target.fields();
    let after = event::edited(before.clone(), edits);
    // A difference that the policy already has is a conflict, and stays.
    let was_aligned = !days::disagree(uid, &event::unflatten(before));
    let is_aligned = !days::disagree(uid, &event::unflatten(&after));
    if was_aligned && !is_aligned {
        let reversed = || CommandError::NotAllowed("the policy would end before it starts".into());
        *edits =
            event::replace(before, &days::repair(uid, &after, authority).ok_or_else(reversed)?);
    }
    Ok(())
}

/// Undoes one batch of events. Also returns whether there are more.
pub(crate) fn undo(
    tx: &mut Transaction<'_>,
    request: &Undo,
) -> Result<(Vec<UndoOutcome>, bool), CommandError> {
    let account = tx.calendars().people().account(&request.person);
    if tx.actor().name().is_some_and(|name| !account.has_author(name)) {
        tx.actor().require(UserRole::Operator, "undo other users' changes")?;
    }

    let selection = Selection {
        request,
        authors: [account.authors, Person::token_authors(&request.person)].concat(),
        keys: tx.log().roster().keys(&tx.log().origin()),
    };
    let (uids, mut omitted) = selection.events(tx);
    let is_first_batch = request.after.is_empty();
    if is_first_batch && selection.has_private_edit(tx) {
        omitted.insert(PRIVATE);
    }
    if is_first_batch && !omitted.is_empty() {
        tx.warn(format!("these cannot be undone: {}", Vec::from_iter(omitted).join(", ")));
    }

    // The caller continues after the last result, so a batch must not end without one.
    let mut uids = uids.into_iter();
    let undone = uids.by_ref().filter_map(|uid| undo_event(tx, uid, &selection)).take(BATCH);
    let undone = Vec::from_iter(undone);
    Ok((undone, uids.len() > 0))
}

/// The names of the other offices that have entries which an undo there would select.
pub(crate) fn other_offices(log: &Replica, query: &OtherEditingOffices) -> Vec<String> {
    let OtherEditingOffices { person, since, until } = query;
    let graph = log.graph();
    let own = log.roster().keys(&log.origin());
    let authors = [vec![person.clone()], Person::token_authors(person)].concat();
    let is_own = |at: Index| own.contains(&graph.author(at));
    let is_selected = |at: Index| {
        (*since..=*until).contains(&graph.node(at).time)
            && authors.iter().any(|name| is_author(&log.person_of(at).unwrap_or_default(), name))
            && log.is_accepted(at)
            && matches!(log.statement(at), Some(Statement::Edit(_) | Statement::Approval(_)))
    };

    // An entry of the period arrived after this office's earlier entries.
    let earliest = since.saturating_sub(CLOCK_SLACK);
    let recent =
        (0..graph.len()).rev().take_while(|at| !is_own(*at) || graph.node(*at).time >= earliest);
    let mut keys = BTreeSet::new();
    for at in recent.filter(|at| !is_own(*at)) {
        if !keys.contains(&graph.author(at)) && is_selected(at) {
            keys.insert(graph.author(at));
        }
    }
    Vec::from_iter(BTreeSet::from_iter(keys.iter().map(|key| log.current_name(key))))
}

/// The entries to undo.
struct Selection<'a> {
    request: &'a Undo,
    /// The user's current and former author names.
    authors: Vec<String>,
    /// This office's current and former keys.
    keys: BTreeSet<OfficeId>,
}

impl Selection<'_> {
    fn contains(&self, log: &Replica, at: Index) -> bool {
        self.keys.contains(&log.graph().author(at))
            && (self.request.since..=self.request.until).contains(&log.graph().node(at).time)
            && self
                .authors
                .iter()
                .any(|name| is_author(&log.person_of(at).unwrap_or_default(), name))
    }

    /// Whether the user may have edited private details in the period. They have no entries, and only their last time.
    fn has_private_edit(&self, tx: &Transaction<'_>) -> bool {
        let Undo { since, until, person, .. } = self.request;
        let calendars = tx.calendars();
        calendars.private().uids_after("", usize::MAX).iter().any(|uid| {
            let people = calendars.people().of(uid);
            let is_own = |name: &String| people.owner == Some(Tag::of(name));
            let is_tokens = person.is_empty() && people.author.is_none();
            let is_selected = is_tokens || self.authors.iter().any(is_own);
            is_selected
                && calendars.private().get(uid).is_some_and(|details| {
                    details.created() <= *until && details.updated() >= *since
                })
        })
    }

    /// The events that the entries are about, after the request's cursor, and the kinds of entries that an undo omits.
    fn events(&self, tx: &Transaction<'_>) -> (BTreeSet<String>, BTreeSet<&'static str>) {
        let log = tx.log();
        let graph = log.graph();
        let earliest = self.request.since.saturating_sub(CLOCK_SLACK);
        let local = (0..graph.len()).rev().filter(|at| self.keys.contains(&graph.author(*at)));
        let selected = local
            .take_while(|at| graph.node(*at).time >= earliest)
            .filter(|at| self.contains(log, *at) && log.is_accepted(*at));

        let mut uids = BTreeSet::new();
        let mut omitted = BTreeSet::new();
        for (at, statement) in selected.filter_map(|at| Some((at, log.statement(at)?))) {
            omitted.extend(omitted_kind(tx, at, &statement));
            match statement {
                Statement::Edit(edit) if !is_calendar(&edit.uid) => {
                    uids.insert(edit.uid);
                }
                Statement::Approval(approval) => uids.extend(approval.uids().cloned()),
                _ => {}
            }
        }

        // A former editor must neither end a proposal nor read a draft's title in the response.
        let is_refused = |uid: &String| {
            !tx.actor().has_role(UserRole::Editor) && staff::is_policy(tx.calendars(), uid)
        };
        if uids.iter().any(is_refused) {
            omitted.insert("changes to policies");
        }
        uids.retain(|uid| *uid > self.request.after && !is_refused(uid));
        (uids, omitted)
    }
}

/// The name of an entry's kind, if an undo cannot reverse it.
fn omitted_kind(tx: &Transaction<'_>, at: Index, statement: &Statement) -> Option<&'static str> {
    // A withdrawal by an office that does not approve is a retraction.
    let is_revocation = |uid: &str| {
        let counted = tx.calendars().approvals().policy(uid).and_then(|all| all.said.get(&at));
        counted.is_some_and(|counted| matches!(counted.what, What::Withdrawn))
    };
    match statement {
        Statement::Edit(edit) if is_calendar(&edit.uid) => Some("changes to calendars"),
        Statement::Edit(edit) if tx.calendars().private().contains(&edit.uid) => Some(PRIVATE),
        Statement::Approval(Approval::Reject(_)) => Some("rejections"),
        Statement::Approval(Approval::Withdraw(ended)) if is_revocation(&ended.uid) => {
            Some("revocations")
        }
        Statement::SignOff(_) | Statement::SignOffRequests(..) => Some("sign-offs"),
        Statement::Erase(_) => Some("erasures"),
        _ => None,
    }
}

/// What undoing the selection does to one event.
struct Plan {
    title: String,
    /// Empty if there is a `problem`.
    edits: FieldEdits,
    /// Whether the edits cancel an event that the user created.
    cancels_event: bool,
    /// The statement that takes back the user's proposal or decision, or the reason why none can.
    reversal: Option<Result<Reversal, CommandError>>,
    reopening: Reopening,
    kept: Vec<KeptFieldView>,
    problem: Option<String>,
}

/// Undoes the selected edits and decisions about one event. `None` if there is nothing to undo or report.
fn undo_event(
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
fn plan_event(tx: &Transaction<'_>, uid: &str, selection: &Selection<'_>) -> Option<Plan> {
    let log = tx.log();
    let calendars = tx.calendars();
    let is_selected = |at: Index| selection.contains(log, at);

    // `later` has the other edits that the selected ones had not seen.
    let (selected, mut later): (Vec<Index>, Vec<Index>) =
        history::edits(log, calendars, uid).into_iter().partition(|at| is_selected(*at));
    later.retain(|at| !log.graph().is_ancestor(*at, &selected));
    let target = Target::load(log, calendars, uid);
    let event = &target.current()?.event;

    // Plan the edit.
    let without =
        history::fields_at(log, calendars, uid, |at| !selected.contains(&at)).unwrap_or_default();
    let existed = event::is_created(&without);
    let mut edits = if existed {
        event::replace(target.fields(), &without)
    } else if later.is_empty() && !selected.is_empty() {
        // The user created the event, and no one else has edited it.
        event::merge_patch(target.fields(), &Status::cancellation(event.kind())).unwrap_or_default()
    } else {
        FieldEdits::new()
    };
    let problem =
        align_days(&target, &mut edits, Authority::Terms).err().map(|error| error.to_string());
    if problem.is_some() {
        edits.clear();
    }

    // Plan the changes to proposals and approvals.
    let cancels_event = !existed && !edits.is_empty();
    let reversal = approvals::plan(tx, uid, &is_selected, cancels_event).transpose();
    let mut reopening = approvals::reopening(tx, uid, &selected, &is_selected);
    if cancels_event {
        reopening.needs_proposal = false;
    }

    let kept = kept_fields(log, &selected, &later, &edits, existed);
    let title = event.title().to_owned();
    Some(Plan { title, edits, cancels_event, reversal, reopening, kept, problem })
}

/// Writes nothing for a preview. A failure is reported for this event, and does not end the batch.
fn carry_out(tx: &mut Transaction<'_>, uid: String, plan: Plan, is_preview: bool) -> UndoOutcome {
    let Plan { title, mut edits, cancels_event, reversal, reopening, kept, mut problem } = plan;
    let Reopening { needs_review, needs_proposal } = reopening;

    // Write the edit.
    let mut fields = Vec::from_iter(edits.keys().cloned());
    let is_reopened = needs_review && !edits.is_empty();
    if is_reopened {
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
        let result = reversal.and_then(|Reversal { statement, effect }| {
            if is_preview { Ok(effect) } else { tx.append(statement).map(|_| effect) }
        });
        match result {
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

    let made = cancels_event && !fields.is_empty();
    let event = UndoneView { uid, title, fields, made, withdrawn, kept, problem };
    UndoOutcome { event, effect }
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
