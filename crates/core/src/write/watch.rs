//! Finds the effects of a command on policies, whichever handler writes its entries.
//!
//! The transaction calls a `before_*` method ahead of each entry, and the first call for a policy takes a snapshot of it.
//! `Watch::compare` later takes a second snapshot. The *effects* are the terms, standings and duties in which the two
//! differ.
//!
//! A request *names* the days and values that it explicitly changes. An effect beyond those can be *surprising*, and then
//! gets a warning. A request has a *base* if its author has seen the values that it replaces, as an ETag shows.

mod overwrites;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_events::event::FieldEdits;
use fasti_events::parsed::Event;
use fasti_policy::effects::{Effects, Named};
use fasti_policy::{self as policy, FieldOutcome};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;

use self::overwrites::Writer;
use crate::model::command::ReasonOutcome;
use crate::state::CalendarState;
use crate::state::approvals::Approval;
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::derive;
use crate::state::rules::adoption::Scope;
use crate::state::rules::record::PolicyRecord;
use crate::state::snapshot::Snapshot;
use crate::write::interpret::Effect;

/// The maximum number of warnings about one command's effects.
const WARNINGS_MAX: usize = 20;

/// The policies that a command has touched so far.
#[derive(Default)]
pub(crate) struct Watch {
    touched: BTreeMap<String, Touched>,
    /// The effects that [`Self::compare`] has found so far.
    pub(crate) effects: Effects,
    pub(crate) outcomes: Vec<FieldOutcome>,
    /// The handler's own warnings, if its response has no field for them.
    pub(crate) warnings: Vec<String>,
    pub(crate) reason: Option<ReasonOutcome>,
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
    /// The request's author, if the request has no base and so may overwrite another user's change to an existing policy.
    writer: Option<Writer>,
    /// Whether a statement affects this policy indirectly, through a policy that supersedes it. Its effects are listed
    /// last.
    is_predecessor: bool,
}

impl Watch {
    /// Records the policy before an edit. The edit already has the earlier version, so the event is not read again.
    pub(super) fn before_edit(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        actor: &Actor,
        (uid, fields): (&str, &FieldEdits),
        edit: &Effect,
    ) {
        let before =
            || edit.before.clone().and_then(|event| snapshot(log, calendars, uid, Some(event)));
        if let Some(touched) = self.touch(uid, before) {
            touched
                .name(&edit.named, || Writer::new(Scope::now(log, calendars), actor, uid, fields));
        }
    }

    /// Records the policy before a publisher's approval. That approval comes without an edit if the working copy already
    /// has the published values.
    pub(super) fn before_adoption(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        actor: &Actor,
        uid: &str,
        named: &Named,
    ) {
        if let Some(touched) = self.touch(uid, || snapshot(log, calendars, uid, None)) {
            touched.name(named, || {
                Writer::new(Scope::now(log, calendars), actor, uid, &FieldEdits::new())
            });
        }
    }

    pub(super) fn after_edit(&mut self, uid: &str, edit: &Effect) {
        if let Some(touched) = self.touched.get_mut(uid) {
            touched.after = edit.etag.as_ref().map(|_| edit.after.clone());
        }
    }

    /// Records the policies that an approval statement or an erasure is about, and the policies that those supersede.
    pub(super) fn before_statement(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        statement: &Statement,
    ) {
        let (subjects, superseded, named): (BTreeSet<String>, Vec<String>, _) = match statement {
            Statement::Approval(approval) => {
                let (mut uids, is_decision) =
                    (approval.uids().cloned(), !matches!(approval, Approval::Propose(_)));
                (
                    uids.next().into_iter().collect(),
                    uids.collect(),
                    is_decision.then_some(Named::ALL),
                )
            }
            Statement::Erase(erasure) => {
                let histories =
                    erasure.events.iter().map(|about| calendars.documents().past(about));
                let uid = |at| Some(edit_of(log.graph(), at)?.uid);
                (
                    histories.filter_map(|all| all.into_iter().find_map(uid)).collect(),
                    Vec::new(),
                    None,
                )
            }
            _ => return,
        };
        for uid in &subjects {
            if let Some(touched) = self.touch(uid, || snapshot(log, calendars, uid, None)) {
                touched.named.get_or_insert_with(|| named.clone().unwrap_or_default());
                touched.after = None;
            }
        }
        let mut predecessors = BTreeSet::from_iter(superseded);
        predecessors.extend(calendars.approvals().all_predecessors(&(&subjects | &predecessors)));
        for uid in predecessors.difference(&subjects) {
            if let Some(touched) = self.touch(uid, || snapshot(log, calendars, uid, None)) {
                touched.named.get_or_insert(Named::ALL);
                touched.is_predecessor = true;
            }
        }
    }

    /// Adds the effects since the last call, and returns the warnings about them.
    pub(crate) fn compare(
        &mut self,
        log: &mut Replica,
        calendars: &mut CalendarState,
    ) -> Vec<String> {
        // An erasure only queues its events.
        self.touched.keys().for_each(|uid| derive::merge_now(log, calendars, uid));
        let (mut touched, mut warnings) =
            (Vec::from_iter(std::mem::take(&mut self.touched)), std::mem::take(&mut self.warnings));
        touched.sort_by_key(|(_, touched)| touched.is_predecessor);
        for (uid, Touched { before, after, named, writer, .. }) in touched {
            let (after, mut named) =
                (snapshot(log, calendars, &uid, after), named.unwrap_or_default());
            if let (Some(writer), Some(before), Some(after)) = (writer, &before, &after) {
                let found =
                    writer.overwrites(Scope::now(log, calendars), &uid, [before, after], &named);
                warnings.extend(found.warnings);
                named.note_reported(found.parts);
            }
            let (effects, surprises) =
                Snapshot::compare([before.as_ref(), after.as_ref()], &named, calendars.today());
            self.effects.append(effects);
            warnings.extend(surprises);
        }
        if warnings.len() > WARNINGS_MAX {
            let omitted = warnings.drain(WARNINGS_MAX..).count();
            warnings.push(format!("{omitted} more effects are surprising too"));
        }
        warnings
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
            writer: None,
            is_predecessor: false,
        };
        Some(self.touched.entry(uid.to_owned()).or_insert_with(first))
    }
}

impl Touched {
    /// Records the days and values that the request named, and its author. Only the first call has an effect.
    fn name(&mut self, named: &Named, writer: impl FnOnce() -> Writer) {
        if self.named.is_none() {
            self.writer = (self.before.is_some() && !named.has_base()).then(writer);
            self.named = Some(named.clone());
        }
    }
}

/// Takes a snapshot of a policy. `known` is the working copy, if it is already loaded.
///
/// `None` if the event does not exist, is no policy, or is private. A private event has no effects, because the actor may
/// not be allowed to read it.
fn snapshot(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    known: Option<Event>,
) -> Option<Snapshot> {
    if calendars.private().contains(uid) {
        return None;
    }
    let copy = match known {
        Some(event) => WorkingCopy { uid: uid.into(), etag: String::new(), creator: None, event },
        None => calendars.event(log, uid)?,
    };
    Snapshot::of(&PolicyRecord::of(log, calendars, copy))
}
