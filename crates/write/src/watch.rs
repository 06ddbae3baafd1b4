//! Finds the effects of a command on policies, whichever handler writes its entries.
//!
//! The transaction calls a `before_*` method ahead of each entry, and the first call for a policy takes a snapshot of it.
//! `Watch::compare` later takes a second snapshot. The effects are the terms, standings and duties in which the two differ.
//!
//! A request names the days and values that it explicitly changes. An effect beyond those is a *surprise*, and most surprises
//! need a confirmation. A request has a base if its author has seen the values that it replaces, as an ETag shows.

mod deadlock;
mod succession;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::parsed::Event;
use fasti_model::command::ReasonOutcome;
use fasti_policy::effects::{Detail, Effects, Facts, Named};
use fasti_policy::{self as policy, FieldOutcome};
use fasti_replication::bodies::approval::Approval;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::calendars::documents::edit_of;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::settings::day_in;
use fasti_state::snapshot::Snapshot;
use fasti_state::{CalendarState, State, derive};

use self::succession::Act;
use crate::interpret::{EditImpact, NewEtag};

/// The maximum number of warnings about one command's effects.
const WARNINGS_MAX: usize = 20;

/// The policies that a command has touched so far.
#[derive(Default)]
pub struct Watch {
    touched: BTreeMap<String, Touched>,
    /// The effects that [`Self::compare`] has found so far.
    pub effects: Effects,
    /// For each requested field, whether it was applied. Handlers add these.
    pub outcomes: Vec<FieldOutcome>,
    /// The handler's own warnings, if its response has no field for them.
    pub warnings: Vec<Warning>,
    /// The changes that the handler has left out, but would make if the command were confirmed.
    pub(crate) if_confirmed: Vec<Warning>,
    /// Whether the command's reason was stored, if it had one.
    pub reason: Option<ReasonOutcome>,
}

/// A policy that the command may have changed.
struct Touched {
    /// The policy before the command. `None` if the event did not exist, was no policy, or was private.
    before: Option<Snapshot>,
    /// The working copy after the last edit. `None` if it must be read again, as when only a merge can tell the result.
    after: Option<Event>,
    /// The days and values that the request named. Only the command's first edit or decision sets this, so that a
    /// publisher's approval names no more than its publication.
    named: Option<Named>,
    /// Whether a statement affects this policy indirectly, through a policy that supersedes it. Its effects are listed
    /// last.
    is_predecessor: bool,
    /// Whether the command approves it.
    is_approved: bool,
    /// Whether the command erases it or its history. An erasure has its own confirmation.
    is_erased: bool,
    /// The user who edits or proposes it in this command.
    contributor: Option<Actor>,
}

/// The policies that an approval statement or an erasure names, by UID.
struct Affected {
    /// The policies that it is about.
    subjects: BTreeSet<String>,
    /// The policies that it makes its subject supersede.
    superseded: BTreeSet<String>,
    /// What it names of its subjects. An approver's decision names everything, and a proposal or an erasure nothing.
    named: Named,
}

impl Watch {
    /// Records the policy before an edit. The edit already has the earlier version, so the event is not read again.
    pub(crate) fn before_edit(
        &mut self,
        state: State<'_>,
        actor: &Actor,
        uid: &str,
        edit: &EditImpact,
    ) {
        let before = || snapshot(state, uid, Some(edit.before.clone()?));
        let Some(touched) = self.touch(uid, before) else { return };

        touched.named.get_or_insert_with(|| edit.named.clone());
        touched.contributor = Some(actor.clone());
    }

    /// Records the policy before a publisher's approval. That approval comes without an edit if the working copy already
    /// has the published values.
    pub(crate) fn before_adoption(&mut self, state: State<'_>, uid: &str, named: &Named) {
        let Some(touched) = self.touch_stored(state, uid) else { return };
        touched.named.get_or_insert_with(|| named.clone());
    }

    /// Keeps an edit's result, so that [`Self::compare`] need not read the event again.
    pub(crate) fn after_edit(&mut self, uid: &str, edit: &EditImpact) {
        let Some(touched) = self.touched.get_mut(uid) else { return };
        let is_result_known = !matches!(edit.etag, NewEtag::Unknown);
        touched.after = is_result_known.then(|| edit.after.clone());
    }

    /// Records the policies that an approval statement or an erasure is about, and the policies that those supersede.
    pub(crate) fn before_statement(
        &mut self,
        state: State<'_>,
        actor: &Actor,
        statement: &Statement,
    ) {
        let Some(Affected { subjects, superseded, named }) = Affected::by(state, statement) else {
            return;
        };

        for uid in &subjects {
            let Some(touched) = self.touch_stored(state, uid) else { continue };
            touched.named.get_or_insert_with(|| named.clone());
            touched.after = None;
            touched.is_approved |= matches!(statement, Statement::Approval(Approval::Approve(_)));
            touched.is_erased |= matches!(statement, Statement::Erase(_));

            // The edit that comes with a decision, such as a rejection's revert, contributes nothing.
            let is_proposal = matches!(statement, Statement::Approval(Approval::Propose(_)));
            touched.contributor = is_proposal.then(|| actor.clone());
        }

        let successors = &subjects | &superseded;
        let mut predecessors = superseded;
        predecessors.extend(state.calendars.approvals().all_predecessors(&successors));
        for uid in predecessors.difference(&subjects) {
            let Some(touched) = self.touch_stored(state, uid) else { continue };
            touched.named.get_or_insert(Named::ALL);
            touched.is_predecessor = true;
        }
    }

    /// Adds the effects since the last call, and returns the warnings about them. A confirmed effect needs none.
    pub fn compare(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        is_confirmed: bool,
    ) -> Vec<Warning> {
        let mut surprises = self.find_surprises(log, calendars);
        if is_confirmed {
            surprises.retain(|surprise| !surprise.kind.needs_confirmation());
        }

        let mut warnings = std::mem::take(&mut self.warnings);
        warnings.extend(surprises);
        bounded(warnings)
    }

    /// The command's surprises that need a confirmation, and the `collisions` that it adds. If it has any, the list also has all
    /// else that a confirmation changes.
    pub fn into_effects_to_confirm(
        mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
        collisions: Vec<Warning>,
    ) -> Vec<Warning> {
        let mut surprises = self.find_surprises(log, calendars);
        surprises.retain(|surprise| surprise.kind.needs_confirmation());
        surprises.extend(collisions);
        if surprises.is_empty() {
            return surprises;
        }
        bounded([self.if_confirmed, surprises].concat())
    }

    /// Adds the effects since the last call, and returns the surprises among them.
    fn find_surprises(&mut self, log: &mut Replica, calendars: &mut CalendarState) -> Vec<Warning> {
        // An erasure only queues its events for merging, and the snapshots need the result.
        for uid in self.touched.keys() {
            derive::merge_now(log, calendars, uid);
        }

        let mut policies = Vec::from_iter(std::mem::take(&mut self.touched));
        policies.sort_by_key(|(_, touched)| touched.is_predecessor);

        let mut surprises = Vec::new();
        for (uid, touched) in policies {
            self.effects.append(touched.compare(State::new(log, calendars), &uid, &mut surprises));
        }

        // A start whose reinstatement comes too late has an outcome that says so, and its other fields apply.
        if self.outcomes.iter().any(|outcome| outcome.field == policy::STATUS) {
            surprises.retain(|surprise| surprise.kind != WarningKind::StaysCanceled);
        }
        surprises
    }

    /// Like [`Self::touch`], with a snapshot of the stored policy.
    fn touch_stored(&mut self, state: State<'_>, uid: &str) -> Option<&mut Touched> {
        self.touch(uid, || snapshot(state, uid, None))
    }

    /// Returns the record for a policy, and calls `before` for its snapshot on the first use. `None` if no policy can have
    /// this UID.
    fn touch(
        &mut self,
        uid: &str,
        before: impl FnOnce() -> Option<Snapshot>,
    ) -> Option<&mut Touched> {
        policy::candidate_id(uid)?;
        let first = || Touched {
            before: before(),
            after: None,
            named: None,
            is_predecessor: false,
            is_approved: false,
            is_erased: false,
            contributor: None,
        };
        Some(self.touched.entry(uid.to_owned()).or_insert_with(first))
    }
}

impl Touched {
    /// Returns the command's effects on this policy, and adds the warnings about them.
    fn compare(self, state: State<'_>, uid: &str, warnings: &mut Vec<Warning>) -> Effects {
        let before = self.before;
        let record = record(state, uid, self.after);
        let after = record.as_ref().and_then(Snapshot::of);
        let named = self.named.unwrap_or_default();

        let sides = [before.as_ref(), after.as_ref()];
        let today = state.calendars.today();
        let (effects, surprises) =
            Snapshot::compare(Detail::Text, sides, &named, today, || yesterday(state, uid));
        if self.is_erased {
            return effects;
        }
        warnings.extend(surprises);

        if let (Some(before), Some(after)) = (&before, &after) {
            let act = Act {
                state,
                uid,
                before,
                after,
                is_approval: self.is_approved,
                is_predecessor: self.is_predecessor,
            };
            warnings.extend(act.warnings());
        }
        if let (Some(record), Some(actor)) = (&record, &self.contributor) {
            warnings.extend(deadlock::warning(record, actor));
        }
        effects
    }
}

impl Affected {
    /// `None` for any other statement.
    fn by(state: State<'_>, statement: &Statement) -> Option<Self> {
        match statement {
            Statement::Approval(approval) => {
                let mut uids = approval.uids().cloned();
                let subjects = BTreeSet::from_iter(uids.next());
                let is_proposal = matches!(approval, Approval::Propose(_));
                let named = if is_proposal { Named::default() } else { Named::ALL };
                Some(Self { subjects, superseded: uids.collect(), named })
            }
            Statement::Erase(erasure) => {
                // An erasure does not contain UIDs, so each comes from an edit of its event.
                let mut subjects = BTreeSet::new();
                for event in &erasure.events {
                    let mut entries = state.calendars.documents().past(event).into_iter();
                    let edit = entries.find_map(|at| edit_of(state.log.graph(), at));
                    subjects.extend(edit.map(|edit| edit.uid));
                }
                Some(Self { subjects, superseded: BTreeSet::new(), named: Named::default() })
            }
            _ => None,
        }
    }
}

/// Takes a snapshot of a policy. `known` is the working copy, if it is already loaded.
///
/// `None` if the event does not exist, is no policy, or is private. A private event has no effects, because the actor may
/// not be allowed to read it.
fn snapshot(state: State<'_>, uid: &str, known: Option<Event>) -> Option<Snapshot> {
    Snapshot::of(&record(state, uid, known)?)
}

/// A policy's adopted state by the entries of earlier days. `None` if it was created today.
fn yesterday(state: State<'_>, uid: &str) -> Option<Facts> {
    let graph = state.log.graph();
    let today = state.calendars.today();
    let zone = state.calendars.settings().zone(graph, &|_| true);
    let is_earlier = |at| day_in(&zone, graph.node(at).time) < today;

    let scope = Scope { includes: &is_earlier, ..Scope::now(state) };
    let record = PolicyRecord::at(scope, uid, today).existing()?;
    Some(Snapshot::of(&record)?.adopted)
}

/// Replaces the warnings beyond [`WARNINGS_MAX`] with their number.
fn bounded(mut warnings: Vec<Warning>) -> Vec<Warning> {
    if warnings.len() > WARNINGS_MAX {
        let omitted = warnings.drain(WARNINGS_MAX..).count();
        let text = format!("{omitted} more effects are surprising too");
        warnings.push(Warning::new(WarningKind::Other, text));
    }
    warnings
}

/// The record from which [`snapshot`] reads.
fn record<'a>(state: State<'a>, uid: &str, known: Option<Event>) -> Option<PolicyRecord<'a>> {
    if state.calendars.private().contains(uid) {
        return None;
    }
    let copy = match known {
        Some(event) => WorkingCopy { uid: uid.into(), etag: String::new(), creator: None, event },
        None => state.event(uid)?,
    };
    Some(PolicyRecord::of(state, copy))
}
