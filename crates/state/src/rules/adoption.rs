//! [`Scope`]: the part of the log that a question about policies covers, with methods to read a policy's entries from it.
//!
//! A scope can leave entries out, so the same rules answer "what is the policy now?", "what was known in March?" and "what if this
//! edit were undone?". [`super::lifecycle`] then decides which entries adopt a version.
//!
//! - Besides edits, a policy has [statements] that propose, approve, reject, revoke or supersede it.
//! - Long histories store footprints, so that most entries need not be read.

mod statements;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::document::Written;
use fasti_events::event::Flat;
use fasti_model::decisions::Policy;
use fasti_model::report_rules::ReportRules;
use fasti_policy::{self as policy, TIMELINES};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::statement::EDIT;
use fasti_replication::statement::annotation::Cause;
use jiff::civil::Date;

pub use self::statements::{approvals_in, last_approval, matching};
pub(crate) use self::statements::{decisions_in, proposals_in, rejections_in, withdrawals_in};
use super::history;
use crate::State;
use crate::caching::is_caching;
use crate::calendars::documents::footprints::{Footprint, Footprints};
use crate::settings::day_in;

/// The entries that a question about policies covers.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    /// It has all entries, including those that the scope leaves out.
    pub state: State<'a>,
    /// Selects the entries. It need not check their validity, which [`Self::counts`] does.
    pub includes: &'a dyn Fn(Index) -> bool,
    /// Whether erased edits and decisions count while their bodies remain. Only a legal hold may bring them back.
    pub with_erased: bool,
    /// This release's rules, unless a report that an earlier release exported is being verified.
    pub rules: ReportRules,
}

impl<'a> Scope<'a> {
    /// All entries, under this release's rules.
    pub fn now(state: State<'a>) -> Self {
        Self { state, includes: &|_| true, with_erased: false, rules: ReportRules::CURRENT }
    }

    /// A policy with each listed office under its current name, for display. Digests and payloads need the stored content.
    pub fn displayed(self, content: &Object) -> Cow<'_, Object> {
        if !self.rules.has_current_names {
            return Cow::Borrowed(content);
        }
        policy::display::with_office_names(content, |key| {
            Some(self.state.log.current_name(key)).filter(|name| !name.is_empty())
        })
    }

    /// Whether an entry is in the scope and valid.
    pub fn counts(self, at: Index) -> bool {
        if !(self.includes)(at) {
            return false;
        }
        if self.state.log.is_accepted(at) {
            return true;
        }
        self.with_erased
            && self.state.log.graph().node(at).verdict == Verdict::Rejected(Rejection::Erased)
    }

    /// The fields that some of the edits merge to, as users saw them. `None` if `selects` accepts none.
    pub fn fields(self, uid: &str, selects: impl Fn(Index) -> bool) -> Option<Flat> {
        self.values(uid, selects).map(history::visible)
    }

    /// Like [`Self::fields`], as they are stored and with their writers.
    pub(crate) fn values(
        self,
        uid: &str,
        selects: impl Fn(Index) -> bool,
    ) -> Option<BTreeMap<String, Written>> {
        self.state
            .calendars
            .documents()
            .fields_of(self.state.log.graph(), uid, |at| selects(at) && self.counts(at))
    }

    /// The proposals and decisions in the scope.
    pub fn statements(self, uid: &str) -> Cow<'a, Policy> {
        let Some(stored) = self.state.calendars.approvals().policy(uid) else {
            return Cow::default();
        };

        // Two shortcuts, which start from the accepted statements. Tests turn caching off to compare with the full replay.
        if !self.with_erased {
            let includes_all = stored.accepted.keys().rev().all(|at| (self.includes)(*at));
            if includes_all {
                return Cow::Borrowed(stored);
            }
            if is_caching() {
                return Cow::Owned(stored.only(self.state.log.graph(), self.includes));
            }
        }

        let mut policy = Policy::default();
        for (at, statement) in stored.all.iter().filter(|(at, _)| self.counts(**at)) {
            policy.add(self.state.log.graph(), statement.clone(), *at);
        }
        Cow::Owned(policy)
    }
}

/// When entries were written, and in which order.
impl Scope<'_> {
    /// Whether an entry was written at feature level 3 or above, which has timelines. Older ones keep their old meaning.
    pub(crate) fn has_timelines(self, at: Index) -> bool {
        self.state.log.levels().at(self.state.log.graph(), &[at]) >= TIMELINES.level
    }

    /// Whether the first entry is the second, or one of its ancestors.
    pub fn precedes(self, first: Index, second: Index) -> bool {
        self.state.log.graph().is_ancestor(first, &[second])
    }

    /// The day of a Unix time in milliseconds, in the network's zone.
    pub fn day_at(self, time: i64) -> Date {
        day_in(&self.state.calendars.settings().zone(self.state.log.graph(), self.includes), time)
    }

    /// The day of an entry, by its author's clock.
    pub fn day_of(self, at: Index) -> Date {
        self.day_at(self.state.log.graph().node(at).time)
    }

    /// Sorts ancestors first, in the same order on every node.
    pub(crate) fn rank(self, at: Index) -> impl Ord + use<> {
        let node = self.state.log.graph().node(at);
        (node.depth, node.hash)
    }

    /// Sorts entries by their authors' clocks, in the same order on every node.
    pub fn time_order(self, at: Index) -> impl Ord + use<> {
        let node = self.state.log.graph().node(at);
        (node.time, node.hash)
    }
}

/// Listing an event's edits.
impl Scope<'_> {
    /// The edits that [count](Self::counts), by [`Self::rank`].
    pub fn edits(self, uid: &str) -> Vec<Index> {
        let listing = self.state.calendars.documents().listing(self.state.log.graph(), uid);
        if !self.with_erased {
            let mut edits = listing.by_kind(self.state.log.graph()).ranked_edits.clone();
            edits.retain(|at| (self.includes)(*at));
            return edits;
        }

        let mut edits = listing.entries.to_vec();
        edits.retain(|at| self.state.log.graph().node(*at).kind == EDIT && self.counts(*at));
        edits.sort_by_cached_key(|at| self.rank(*at));
        edits
    }

    /// The edits that pass a test such as "the approval had not received it", by [`Self::rank`].
    ///
    /// If an edit passes the test, so must its descendants. That allows a binary search.
    pub fn late_edits(self, uid: &str, is_late: impl Fn(Index) -> bool) -> Vec<Index> {
        self.edits_in_chains(uid, |chain| &chain[chain.partition_point(|at| !is_late(*at))..])
    }

    /// The counterpart of [`Self::late_edits`]: if an edit passes the test, so must its ancestors.
    pub(crate) fn early_edits(self, uid: &str, is_early: impl Fn(Index) -> bool) -> Vec<Index> {
        self.edits_in_chains(uid, |chain| &chain[..chain.partition_point(|at| is_early(*at))])
    }

    /// Divides the edits into chains, in which each descends from the previous one, and takes a part of each.
    fn edits_in_chains(self, uid: &str, part: impl Fn(&[Index]) -> &[Index]) -> Vec<Index> {
        let Some(footprints) =
            self.state.calendars.documents().stored_footprints(self.state.log.graph(), uid)
        else {
            // Without stored footprints, as in a short history, each edit is a chain of its own.
            return self.edits(uid).chunks(1).flat_map(part).copied().collect();
        };
        let chains = footprints.groups().filter(|(entry, _)| entry.is_edit);
        self.counted_by_rank(chains.flat_map(|(_, chain)| part(chain)).copied().collect())
    }

    fn counted_by_rank(self, mut entries: Vec<Index>) -> Vec<Index> {
        entries.retain(|at| self.counts(*at));
        entries.sort_by_cached_key(|at| self.rank(*at));
        entries
    }

    /// A quick test for whether an entry may have a selected footprint. The caller must still read those that pass.
    ///
    /// A short history stores no footprints, so every entry passes.
    pub(crate) fn prefilter(
        self,
        uid: &str,
        selects: fn(&Footprint) -> bool,
    ) -> impl Fn(Index) -> bool + use<> {
        let footprints =
            self.state.calendars.documents().stored_footprints(self.state.log.graph(), uid);
        let selected = footprints.map(|footprints| footprints.matching(selects));
        move |at| selected.as_ref().is_none_or(|selected| selected.binary_search(&at).is_ok())
    }

    /// The footprints of all entries about an event, even outside the scope.
    pub fn footprints(self, uid: &str) -> Arc<Footprints> {
        self.state.calendars.documents().footprints(self.state.log.graph(), uid)
    }

    /// All edits with a selected footprint, by [`Self::rank`].
    pub fn edits_matching(self, uid: &str, selects: impl Fn(&Footprint) -> bool) -> Vec<Index> {
        self.edits_after(uid, &[], selects)
    }

    /// The edits with a selected footprint, without the `known` entries and their ancestors, by [`Self::rank`].
    pub fn edits_after(
        self,
        uid: &str,
        known: &[Index],
        selects: impl Fn(&Footprint) -> bool,
    ) -> Vec<Index> {
        let is_selected = |entry: &Footprint| entry.is_edit && selects(entry);
        let edits = self.footprints(uid).matching_after(self.state.log.graph(), known, is_selected);
        self.counted_by_rank(edits)
    }

    /// The office that wrote the first edit.
    pub fn creator(self, uid: &str) -> Option<OfficeIdentity> {
        self.edits(uid).first().map(|at| self.state.log.origin_of(*at))
    }
}

/// Edits that only restate other users' work. They must not make their own user an author, who could then not approve the change.
impl Scope<'_> {
    /// Whether an edit was written in one transaction with a decision, just before it.
    ///
    /// For example, rejecting a change first writes an edit that reverts it.
    pub fn is_written_with(self, edit: Index, decision: Index) -> bool {
        let graph = self.state.log.graph();
        if !graph.is_same_transaction(edit, decision) {
            return false;
        }

        // The edit that carries a revert into later amendments stands between the revert and its rejection.
        let parents = &graph.node(decision).parents;
        let carries_edit =
            |at: &Index| self.is_carried(*at) && graph.node(*at).parents.contains(&edit);
        parents.contains(&edit) || parents.iter().any(carries_edit)
    }

    /// Whether an edit only *carries* the removal of a change into later amendments, which had repeated that change.
    pub fn is_carried(self, at: Index) -> bool {
        self.state.calendars.documents().rules(self.state.log.graph()).authorship(at).cause
            == Cause::Carried
    }

    /// Whether an edit only resolves a conflict by keeping one of its values.
    ///
    /// If a decision is concurrent with it, the edit counts as writing: that decision may have reviewed the value's authors.
    pub(crate) fn is_choice(self, uid: &str, at: Index) -> bool {
        let cause =
            self.state.calendars.documents().rules(self.state.log.graph()).authorship(at).cause;
        if cause != Cause::Chosen {
            return false;
        }

        let statements = self.statements(uid);
        decisions_in(&statements).all(|decision| !self.state.log.is_concurrent(decision, &[at]))
    }

    /// Whether an edit has only content that other edits wrote.
    pub fn has_no_author(self, uid: &str, at: Index) -> bool {
        self.is_carried(at) || self.is_choice(uid, at)
    }
}
