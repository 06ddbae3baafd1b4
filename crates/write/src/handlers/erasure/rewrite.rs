//! Writes an event again after its history was erased, without putting any terms in force.
//!
//! An erasure voids all decisions and the days of cancellations, so the working copy (the latest edit) alone would apply on every day.
//! For example, a policy was canceled in March and reinstated in June. Published again, it would seem to have applied in April.
//!
//! | Before | Written again |
//! |---|---|
//! | Adopted | The adopted version, and then any pending change as a proposal |
//! | Adopted, but approval is required, or it was canceled on past days | The same versions as a draft |
//! | Revoked, rejected or never adopted | The working copy as a draft |
//!
//! Ordinary events, and policies below the level of timelines, can have neither a draft nor a change that awaits its
//! first approval. They become first proposals instead of drafts, and lose their pending change.

use std::collections::BTreeSet;

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeIdentity;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, Flat, Leaf, LeafExt as _};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_model::report_rules::Ignoring;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, amendments, carry, marks};
use fasti_replication::bodies::approval::{Approval, Propose, content};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::ERASED_MAX;
use fasti_state::State;
use fasti_state::approvals::is_same_substance;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{conflicts, four_eyes, history, holds};

use crate::transaction::Transaction;

/// The edits that write one event again. They are prepared before the erasure.
#[derive(Default)]
pub(super) struct Rewrite {
    /// Oldest first.
    pub(super) versions: Vec<Flat>,
    pub(super) warnings: Vec<Warning>,
    /// The paths of the amendments' values that a conflict keeps from being approved.
    blocked: Vec<String>,
    /// Whether the versions are written as a draft, so that none takes effect.
    is_draft: bool,
    /// Whether the last version is then put before the approvers.
    is_proposed: bool,
}

impl Rewrite {
    /// The rewrite that must follow the actor's erasure of the event's history.
    pub(super) fn before_erasure(state: State<'_>, actor: &Actor, uid: &str) -> Self {
        let record = PolicyRecord::now(state, uid);
        let mut rewrite = Self::of(&record, state.calendars.shared_fields(state.log.graph(), uid));
        if conflicts::has_conflicting_edits(state, uid) {
            rewrite.warnings.push(Warning::new(WarningKind::ChangeDiscarded, format!(
                "the erasure discards the other values in the conflicts of {uid:?}; resolve them first to choose"
            )));
        }

        let awaits_approval = rewrite.is_proposed || rewrite.is_draft;
        if awaits_approval && has_other_authors(&record, actor) {
            rewrite.warnings.push(Warning::new(WarningKind::AuthorsErased, format!(
                "the erasure destroys the names of the authors of {uid:?}, who can then approve their own changes; approve or reject those first"
            )));
        }
        rewrite
    }

    /// The rewrite of an erased event whose entries a legal hold has preserved.
    pub(super) fn after_erasure(state: State<'_>, uid: &str) -> Self {
        let outdated = removed_by_earlier_erasures(state, uid);
        let includes = |at| !outdated.contains(&at);
        let scope = Scope { includes: &includes, with_erased: true, ..Scope::now(state) };
        let record = PolicyRecord::at(scope, uid, state.calendars.today());
        Self::of(&record, holds::surviving_fields(state, uid))
    }

    pub(super) fn write(self, tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
        let mut previous = Flat::new();
        for fields in self.versions {
            let is_second_version = !previous.is_empty();
            let review = match (self.is_draft, is_second_version) {
                (true, _) => Some(marks::DRAFT),
                (false, true) => Some(marks::PROPOSAL),
                (false, false) => None,
            };

            // A version that awaits approval keeps its conflicts.
            let blocked = if review.is_some() { &self.blocked[..] } else { &[] };
            let rivals = blocked
                .iter()
                .filter_map(|path| Some((path.clone(), rival(&fields, path)?)))
                .collect();
            tx.rewrite(uid, event::replace(&previous, &fields), &rivals, review)?;
            previous = fields;
        }

        if self.is_proposed {
            let content = content(&event::unflatten(&previous));
            // An error must not keep the erasure's other events from being written.
            if let Err(error) = tx.append(Approval::Propose(Propose { uid: uid.into(), content })) {
                let problem = format!("{uid:?} could not be proposed after its erasure: {error}");
                tx.warn(Warning::new(WarningKind::Remainder, &problem));
                tx.alarm(problem);
            }
        }
        Ok(())
    }

    /// Applies the table at the top of this file. `stored` is the working copy.
    fn of(record: &PolicyRecord<'_>, stored: Flat) -> Self {
        let log = record.scope.state.log;
        let uid = &record.uid;
        // Removed amendments are history.
        let mut working = marks::visible(stored);
        let is_policy = policy::is_policy(uid, &working);
        // An approved version would disclose an event that has become private.
        let is_private = Privacy::is_restricted(working.get(Privacy::FIELD));
        let keeps_approvals = !record.statements.accepted.is_empty() && !is_private;
        let has_versions = is_policy || keeps_approvals;
        if working.is_empty() || !has_versions {
            return Self { versions: vec![working], ..Self::default() };
        }

        // Compare the days on which it applies now with those after a plain rewrite. A timeline *exceeds* another if it has more.
        let offices = log.roster().identities();
        let before = record.timeline();
        let is_canceled = before.is_canceled(record.today);
        let mut after = after_rewrite(record, is_canceled);
        let draft_reason = reason_for_draft(record, is_policy, &after, &offices);
        let is_draft = draft_reason.is_some();
        after.is_draft = is_draft;

        let name = policy::candidate_id(uid).unwrap_or(uid);
        let mut warnings = Vec::new();
        if is_policy && before.exceeds(&after, &offices) {
            let reason = draft_reason.unwrap_or("the erasure restores its supersession");
            warnings.push(Warning::new(WarningKind::OutOfForce, format!(
                "policy {name:?} goes out of force, also on past days, until it is approved again: {reason}"
            )));
        }

        // A policy can get both versions back.
        let adopted = adopted_fields(record, &working);
        if is_policy {
            let was_running = record.lifecycle.was_adopted() && !is_canceled;
            let needs_new_approval = is_draft && was_running;
            let is_proposed = adopted.is_some() || needs_new_approval;
            let versions = adopted.into_iter().chain([working]).collect();
            let blocked = conflicts::outdated::paths(record.scope, uid);
            return Self { versions, warnings, blocked, is_draft, is_proposed };
        }

        // An ordinary event gets only one version, and that cannot be a draft.
        if let Some(adopted) = adopted {
            warnings.push(Warning::new(WarningKind::ChangeDiscarded, format!(
                "the erasure discards the pending change to {name:?}; approve it first to keep it"
            )));
            working = adopted;
        }
        if is_canceled {
            let kind = fasti_calendar::Kind::of(&event::unflatten(&working));
            working.extend(event::flatten(&Status::cancellation(kind)).unwrap_or_default());
        }
        let is_canceled_event = is_canceled && !is_policy;
        let is_proposed = is_draft && !is_canceled_event;
        Self { versions: vec![working], warnings, is_proposed, ..Self::default() }
    }
}

/// The warnings for an erasure of these events' history.
pub fn warnings(state: State<'_>, actor: &Actor, uids: &BTreeSet<String>) -> Vec<Warning> {
    let uids = uids.iter().take(ERASED_MAX);
    uids.flat_map(|uid| Rewrite::before_erasure(state, actor, uid).warnings).collect()
}

/// Whether the four-eyes rule bars anyone but the actor, who stays barred as the author of the rewrite.
fn has_other_authors(record: &PolicyRecord<'_>, actor: &Actor) -> bool {
    let is_actor = |author| four_eyes::is_among(record.scope, actor, &BTreeSet::from([author]));
    !four_eyes::barred(record).into_iter().all(is_actor)
}

/// The event's entries that an erasure had already removed before the latest one. The hold does not bring those back.
fn removed_by_earlier_erasures(state: State<'_>, uid: &str) -> Vec<Index> {
    let precedes = |earlier: Index, later: Index| state.log.graph().is_ancestor(earlier, &[later]);
    let erasures = history::erasures(state, uid);
    let has_successor =
        |at: Index| erasures.iter().any(|&other| other != at && precedes(at, other));
    let earlier_erasures = Vec::from_iter(erasures.iter().copied().filter(|at| has_successor(*at)));

    // An erasure removes every entry that does not follow it.
    let mut entries = history::entries(state.calendars, uid);
    entries.retain(|at| earlier_erasures.iter().any(|erasure| !precedes(*erasure, *at)));
    entries
}

/// Why an event must not be in force once it is written again. `after` is the timeline that it would otherwise have.
fn reason_for_draft(
    record: &PolicyRecord<'_>,
    is_policy: bool,
    after: &Timeline,
    offices: &[OfficeIdentity],
) -> Option<&'static str> {
    let State { log, calendars } = record.scope.state;
    if !record.stage().is_adopted() {
        Some("the erasure voids its revocation")
    } else if !is_policy {
        None
    } else if calendars.settings().requires_approval(log.graph(), &|_| true) {
        Some("the network requires approval")
    } else if after.exceeds(record.timeline(), offices) {
        Some("the erasure removes the days on which it was canceled")
    } else {
        None
    }
}

/// The other value of an amendment's conflict: the preceding period's, because any other could have erased text.
fn rival(fields: &Flat, path: &str) -> Option<Leaf> {
    let (day, name) = amendments::locate(path)?;
    let preceding = carry::preceding(&carry::periods(fields, name), day);
    let rival = Leaf::of(&preceding).unwrap_or_else(amendments::null);
    (*fields.get(path)? != rival).then_some(rival)
}

/// The timeline that the adopted version would have if it were published again today, without its entries.
fn after_rewrite(record: &PolicyRecord<'_>, is_canceled: bool) -> Timeline {
    let erased = history::entries(record.scope.state.calendars, &record.uid);
    let includes = |at| !erased.contains(&at);
    let scope = Scope { includes: &includes, with_erased: false, ..record.scope };
    let rest = PolicyRecord::at(scope, &record.uid, record.today);

    let mut timeline = match record.adopted() {
        Some(adopted) => Timeline::of(adopted.content()),
        None => record.working_timeline().clone(),
    };
    timeline.successors.clone_from(&rest.timeline().successors);
    if is_canceled {
        timeline.cancellations.insert(record.today, true);
    }
    timeline
}

/// The adopted version, if a change to it is pending.
fn adopted_fields(record: &PolicyRecord<'_>, working: &Flat) -> Option<Flat> {
    let adopted = record.version_to_restore()?;
    let old = content(adopted);
    let new = content(&event::unflatten(working));

    let mut fields = event::flatten(adopted).ok()?;
    // Approvals omit the preserved iCalendar lines.
    let preserved = working.iter().filter(|(path, _)| event::is_kept(path));
    fields.extend(preserved.map(|(path, leaf)| (path.clone(), leaf.clone())));
    (!is_same_substance(&old, &new, Ignoring::ResponsesAndForm)).then_some(fields)
}
