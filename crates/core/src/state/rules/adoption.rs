//! The entries that a policy's record covers, and the rules by which their edits and decisions take effect.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_base::person::is_author;
use fasti_events::document::Written;
use fasti_events::event::{self, Flat};
use fasti_policy::days::{self, Authority};
use fasti_policy::{self as policy, TIMELINES};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::{Rejection, Verdict};
use fasti_replication::replica::Replica;
use fasti_replication::statement::annotation::Cause;
use fasti_replication::statement::{EDIT, is_sign_off};
use jiff::civil::Date;

use super::history;
use crate::model::report_rules::ReportRules;
use crate::state::CalendarState;
use crate::state::approvals::{Ignoring, Policy, Quoted, What, is_same_substance};
use crate::state::calendars::dated::Notable;
use crate::state::settings::day_in;

/// The entries that a question about policies covers.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) log: &'a Replica,
    pub(crate) calendars: &'a CalendarState,
    pub(crate) includes: &'a dyn Fn(Index) -> bool,
    /// Whether erased edits and decisions count while their bodies remain. Only a legal hold may bring them back.
    pub(crate) with_erased: bool,
    /// An old bundle keeps the rules of its release.
    pub(crate) rules: ReportRules,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    Approved,
    Published,
    /// Nothing is adopted, and calendars show the working copy as a proposal.
    Proposal,
    /// Nothing is adopted or shown.
    Draft,
}

impl Basis {
    pub(crate) fn is_adopted(self) -> bool {
        matches!(self, Self::Approved | Self::Published)
    }
}

impl<'a> Scope<'a> {
    pub(crate) fn now(log: &'a Replica, calendars: &'a CalendarState) -> Self {
        Self {
            log,
            calendars,
            includes: &|_| true,
            with_erased: false,
            rules: ReportRules::CURRENT,
        }
    }

    /// A policy with each listed office under its current name, for display. Digests and payloads need the stored content.
    pub(crate) fn displayed(self, content: &Object) -> Cow<'_, Object> {
        if !self.rules.has_current_names {
            return Cow::Borrowed(content);
        }
        policy::display::with_office_names(content, |key| {
            Some(self.log.current_name(key)).filter(|name| !name.is_empty())
        })
    }

    /// Whether an entry is in the scope and valid.
    pub(crate) fn counts(self, at: Index) -> bool {
        let is_erased =
            || self.log.graph().node(at).verdict == Verdict::Rejected(Rejection::Erased);
        (self.includes)(at) && (self.log.is_accepted(at) || self.with_erased && is_erased())
    }

    /// The fields that some of the edits merge to, as users saw them. `None` if `selects` accepts none.
    pub(crate) fn fields(self, uid: &str, selects: impl Fn(Index) -> bool) -> Option<Flat> {
        self.values(uid, selects).map(history::visible)
    }

    /// Like [`Self::fields`], as they are stored and with their writers.
    pub(crate) fn values(
        self,
        uid: &str,
        selects: impl Fn(Index) -> bool,
    ) -> Option<BTreeMap<String, Written>> {
        let read =
            |at| (selects(at) && self.counts(at)).then(|| history::surviving_edit(self.log, at))?;
        self.calendars.documents().fields_of(self.log.graph(), uid, read)
    }

    /// The fields of a published policy, without the edits that await approval.
    ///
    /// An edit derives the schedule from the working copy's days, which may be pending, so the terms decide it here.
    /// A difference that the working copy has too is a conflict, and stays.
    pub(super) fn published(self, uid: &str, awaiting: &BTreeSet<Index>) -> Option<Flat> {
        let fields = self.fields(uid, |at| !awaiting.contains(&at))?;
        let disagrees = |fields: &Flat| days::disagree(uid, &event::unflatten(fields));
        if !disagrees(&fields) || disagrees(&self.fields(uid, |_| true)?) {
            return Some(fields);
        }
        days::repair(uid, &fields, Authority::Terms).or(Some(fields))
    }

    /// The day of a Unix time in milliseconds, in the network's zone.
    pub(crate) fn day_at(self, time: i64) -> Date {
        day_in(&self.calendars.settings().zone(self.log.graph(), self.includes), time)
    }

    /// The day of an entry, by its author's clock.
    pub(crate) fn day_of(self, at: Index) -> Date {
        self.day_at(self.log.graph().node(at).time)
    }

    /// Sorts ancestors first, in the same order on every node.
    pub(crate) fn rank(self, at: Index) -> impl Ord + use<> {
        let node = self.log.graph().node(at);
        (node.depth, node.hash)
    }

    /// The accepted edits, by [`Self::rank`].
    pub(crate) fn edits(self, uid: &str) -> Vec<Index> {
        let mut edits = history::entries(self.calendars, uid);
        edits.retain(|at| self.log.graph().node(*at).kind == EDIT && self.counts(*at));
        edits.sort_by_cached_key(|at| self.rank(*at));
        edits
    }

    /// The office that wrote the first edit.
    pub(crate) fn creator(self, uid: &str) -> Option<OfficeIdentity> {
        self.edits(uid).first().map(|at| self.log.origin_of(*at))
    }

    /// The proposals and decisions.
    pub(crate) fn statements(self, uid: &str) -> Cow<'a, Policy> {
        let Some(all) = self.calendars.approvals().policy(uid) else { return Cow::default() };
        if !self.with_erased && all.said.keys().all(|at| (self.includes)(*at)) {
            return Cow::Borrowed(all);
        }
        let mut policy = Policy::default();
        for (at, statement) in all.all.iter().filter(|(at, _)| self.counts(**at)) {
            policy.add(self.log.graph(), statement.clone(), *at);
        }
        Cow::Owned(policy)
    }

    /// Whether approvers withdrew a policy that was never approved, or rejected it as a whole.
    pub(super) fn is_refused(
        self,
        policy: &Policy,
        basis: Basis,
        first_proposals: &[Index],
    ) -> bool {
        let ends_policy = |rejection: Index| {
            basis != Basis::Published
                || !self.has_timelines(rejection)
                || first_proposals.iter().any(|proposal| self.precedes(*proposal, rejection))
        };
        matching(policy, |what| matches!(what, What::Rejected { .. })).any(ends_policy)
            || matching(policy, |what| matches!(what, What::Withdrawn))
                .any(|at| !self.is_by_proposer(policy, at))
    }

    /// The UIDs of the policies that were approved to supersede this one, oldest first.
    ///
    /// Approving a correction keeps them. Approving the superseded version again ends the supersession.
    pub(crate) fn successors(self, uid: &str) -> Vec<String> {
        let policy = &*self.statements(uid);
        let ends = |link: Index, successor: &str, approval: Index| {
            let earlier =
                approvals_in(policy).filter(|at| *at != approval && self.precedes(*at, approval));
            let previous = earlier.max_by_key(|at| self.rank(*at));
            let is_repeat = previous.is_some_and(|previous| {
                matches!((&policy.said[&previous].what, &policy.said[&approval].what),
                    (What::Approved(old), What::Approved(new))
                        if is_same_substance(&old.bytes(self.log.graph()), &new.bytes(self.log.graph()), Ignoring::ResponsesAndForm))
            });
            let later = self.statements(successor);
            let is_withdrawn = matching(&later, |what| matches!(what, What::Withdrawn))
                .any(|at| self.precedes(at, approval));
            // A second signature on a correction is a repetition too.
            let is_first = previous.is_none_or(|previous| !self.precedes(link, previous));
            let is_reversal = later.said.contains_key(&approval);
            !self.has_timelines(approval) || is_reversal || is_repeat && (is_first || is_withdrawn)
        };
        let mut found = Vec::new();
        for (&link, statement) in &policy.said {
            if let What::Superseded(successor) = &statement.what
                && !approvals_in(policy)
                    .any(|at| self.precedes(link, at) && ends(link, successor, at))
            {
                let node = self.log.graph().node(link);
                found.push((node.time, node.hash, successor.clone()));
            }
        }
        found.sort();
        found.into_iter().map(|(.., successor)| successor).collect()
    }

    /// The successors, their successors, and so on.
    pub(crate) fn all_successors(self, uid: &str) -> BTreeSet<String> {
        let (mut found, mut pending) = (BTreeSet::new(), self.successors(uid));
        while let Some(next) = pending.pop() {
            if next != uid && !found.contains(&next) {
                pending.extend(self.successors(&next));
                found.insert(next);
            }
        }
        found
    }

    /// The open or refused proposals that put the whole policy up for approval. Only its author can do that, and only until
    /// an office has signed it off or an approver has revoked it.
    pub(crate) fn first_proposals(
        self,
        uid: &str,
        policy: &Policy,
        awaiting: &BTreeSet<Index>,
    ) -> Vec<Index> {
        let log = self.log;
        let is_retracted = |proposal: Index| {
            let mut retractions = matching(policy, |what| matches!(what, What::TakenBack));
            retractions.any(|at| {
                policy.said[&at].acts_for(&policy.said[&proposal])
                    && self.precedes(proposal, at)
                    && !matching(policy, |what| {
                        matches!(what, What::Rejected { .. } | What::Withdrawn)
                    })
                    .any(|refusal| self.precedes(proposal, refusal) && !self.precedes(at, refusal))
            })
        };
        let is_first = |proposal: Index| {
            let person = |at| log.person_of(at).unwrap_or_default();
            let is_own = |at: &Index| {
                log.origin_of(*at) == log.origin_of(proposal)
                    && is_author(&person(*at), &person(proposal))
            };
            let entries = history::entries(self.calendars, uid).into_iter();
            let sign_offs = entries.filter(|at| is_sign_off(log.graph().node(*at).kind));
            let revocations = matching(policy, |what| matches!(what, What::Withdrawn));
            let revocations = revocations.filter(|_| self.rules.has_selections);
            let mut obstacles = sign_offs.chain(revocations).chain(awaiting.iter().copied());
            self.edits(uid).first().is_some_and(is_own)
                && !obstacles.any(|at| self.precedes(at, proposal))
                && !self.requires_approval(proposal)
        };
        let proposals = matching(policy, |what| matches!(what, What::Proposed(_)));
        let is_event = policy::candidate_id(uid).is_none();
        proposals
            .filter(|at| {
                !is_retracted(*at) && (is_event || !self.has_timelines(*at) || is_first(*at))
            })
            .collect()
    }

    /// Whether an entry was written at the feature level of timelines. Earlier ones keep their meaning.
    pub(crate) fn has_timelines(self, at: Index) -> bool {
        self.log.levels().at(self.log.graph(), &[at]) >= TIMELINES.level
    }

    /// Whether the first entry is the second, or one of its ancestors.
    pub(crate) fn precedes(self, first: Index, second: Index) -> bool {
        self.log.graph().is_ancestor(first, &[second])
    }

    /// Whether an edit was written in one transaction with a decision, just before it.
    pub(crate) fn is_written_with(self, edit: Index, decision: Index) -> bool {
        let graph = self.log.graph();
        let follows = |at: &Index| {
            *at == edit || self.is_carried(*at) && graph.node(*at).parents.contains(&edit)
        };
        graph.is_same_transaction(edit, decision)
            && graph.node(decision).parents.iter().any(follows)
    }

    /// Whether an edit only takes a withdrawn change out of later amendments. It makes no one an author.
    pub(crate) fn is_carried(self, at: Index) -> bool {
        self.calendars.documents().rules(self.log.graph()).authorship(at).cause == Cause::Carried
    }

    /// Whether an edit only keeps a value that a conflict offered. A concurrent decision may have reviewed that value's
    /// authors, so the edit then counts as writing.
    pub(crate) fn is_choice(self, uid: &str, at: Index) -> bool {
        self.calendars.documents().rules(self.log.graph()).authorship(at).cause == Cause::Chosen
            && decisions_in(&self.statements(uid))
                .all(|other| !self.log.is_concurrent(other, &[at]))
    }

    /// Whether an edit has only content that other edits wrote.
    pub(crate) fn has_no_author(self, uid: &str, at: Index) -> bool {
        self.is_carried(at) || self.is_choice(uid, at)
    }

    /// The basis without any approval, and the edits that await one.
    pub(super) fn review(
        self,
        uid: &str,
        notable: &BTreeMap<Index, Notable>,
    ) -> (Basis, BTreeSet<Index>) {
        let is_marked = |at: &Index| notable.get(at).is_some_and(|edit| *edit != Notable::Status);
        let was_required = self.calendars.settings().requirements().next().is_some();
        if policy::candidate_id(uid).is_none() || !was_required && !notable.keys().any(is_marked) {
            return (Basis::Published, BTreeSet::new());
        }
        let (edits, mut published) = (self.edits(uid), Vec::new());
        if !history::declares_policy(self.log, uid, &edits) {
            return (Basis::Published, BTreeSet::new());
        }
        let mut awaiting = BTreeSet::new();
        for at in edits {
            // An edit of a draft or a first proposal belongs to it.
            let is_unfounded = !published.iter().any(|old| self.precedes(*old, at))
                && awaiting.iter().any(|old| self.precedes(*old, at));
            if is_marked(&at) || is_unfounded || self.requires_approval(at) {
                awaiting.insert(at);
            } else {
                published.push(at);
            }
        }
        let basis = match notable.values().any(|edit| *edit == Notable::Draft) {
            _ if !published.is_empty() || awaiting.is_empty() => Basis::Published,
            true => Basis::Draft,
            false => Basis::Proposal,
        };
        (basis, awaiting)
    }

    fn requires_approval(self, at: Index) -> bool {
        self.calendars
            .settings()
            .requires_approval(self.log.graph(), &|setting| self.precedes(setting, at))
    }

    /// At level 1, a proposer at an approving office can only write a plain withdrawal.
    fn is_by_proposer(self, policy: &Policy, withdrawal: Index) -> bool {
        let author = |at: Index| (self.log.graph().author(at), self.log.person_of(at));
        let proposals = matching(policy, |what| matches!(what, What::Proposed(_)));
        let mut proposals = proposals.filter(|at| self.precedes(*at, withdrawal)).peekable();
        !self.has_timelines(withdrawal)
            && proposals.peek().is_some()
            && proposals.all(|proposal| author(proposal) == author(withdrawal))
    }
}

/// All approvals, including those that have ended.
pub(crate) fn approvals_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |what| matches!(what, What::Approved(_)))
}

/// All decisions by approvers, including those that have ended.
pub(crate) fn decisions_in(policy: &Policy) -> impl Iterator<Item = Index> {
    matching(policy, |what| !matches!(what, What::Proposed(_) | What::TakenBack))
}

/// The latest approval, even if it has ended. Every node picks the same one.
pub(crate) fn last_approval<'a>(log: &Replica, policy: &'a Policy) -> Option<(Index, &'a Quoted)> {
    let mut latest: Vec<(Index, &Quoted)> = Vec::new();
    for (at, said) in &policy.said {
        if let What::Approved(content) = &said.what {
            latest.retain(|(old, _)| !log.graph().is_ancestor(*old, &[*at]));
            latest.push((*at, content));
        }
    }
    let withdrawals = Vec::from_iter(matching(policy, |what| matches!(what, What::Withdrawn)));
    // Among concurrent approvals, the one that calendars show, or showed last, comes first.
    let rank = |(at, content): &(Index, &Quoted)| {
        let (node, is_withdrawn) =
            (log.graph().node(*at), log.graph().is_ancestor(*at, &withdrawals));
        (!policy.decisions.contains(at), is_withdrawn, content.version(), node.time, node.hash)
    };
    latest.into_iter().min_by_key(rank)
}

pub(crate) fn matching(policy: &Policy, test: fn(&What) -> bool) -> impl Iterator<Item = Index> {
    policy.said.iter().filter(move |(_, said)| test(&said.what)).map(|(at, _)| *at)
}
