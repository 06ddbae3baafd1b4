//! A policy's record: its versions, its pending change, and each office's periods, meetings, deadlines and sign-off marks.
//!
//! It is a function of the entries in a scope and of the day. Rules and outputs read it instead of the log. Only the
//! adopted content is selected at once. Every other part is computed on first use.

pub(crate) mod adopted;
pub(crate) mod approval;
mod audience;
pub(crate) mod discards;
pub(crate) mod endings;
pub(crate) mod pending;
pub(crate) mod sign_offs;
mod timelines;
pub(crate) mod versions;

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_calendar::Kind;
use fasti_events::event;
use fasti_events::status::Status;
use fasti_policy::duties::{Request, renews_request};
use fasti_policy::fields::TITLE;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, amendments, parts};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;
use serde_json::json;

use self::adopted::Adopted;
use self::pending::Pending;
use self::sign_offs::Signed;
use self::versions::PolicyVersions;
use super::adoption::{Basis, Scope, approvals_in, last_approval, matching};
use super::{history, policies};
use crate::model::{DutyView, PolicyState, PolicyView};
use crate::state::CalendarState;
use crate::state::approvals::{Policy, What};
use crate::state::calendars::conflicts::Contest;
use crate::state::calendars::dated::Notable;
use crate::state::calendars::working_copy::WorkingCopy;

/// Any event has a record, because any event can be approved.
pub(crate) struct PolicyRecord<'a> {
    pub(crate) scope: Scope<'a>,
    pub(crate) uid: String,
    /// An entry that is dated later applies from this day, because its author's clock is ahead.
    pub(crate) today: Date,
    /// The proposals and decisions.
    pub(crate) statements: Cow<'a, Policy>,
    pub(crate) basis: Basis,
    /// `None` if the working copy is adopted, or nothing is.
    pub(crate) adopted: Option<Object>,
    /// Approvers withdrew it or rejected its first proposal.
    pub(crate) is_revoked: bool,
    /// The edits that took no effect without an approval, even before the first one.
    pub(crate) awaiting: BTreeSet<Index>,
    /// Whether [`Self::versions`] may list only the newest one.
    pub(crate) is_brief: bool,
    has_status_edits: bool,
    /// Whether the scope has all entries, so that the stored working copy applies.
    is_current: bool,
    /// Whether this is the result of [`Self::if_approved`].
    is_assumed: bool,
    cache: Cache,
}

#[derive(Default)]
struct Cache {
    /// With whether the event exists.
    working: OnceCell<(WorkingCopy, bool)>,
    view: OnceCell<PolicyView>,
    pending: OnceCell<Pending>,
    timeline: OnceCell<Timeline>,
    working_timeline: OnceCell<Timeline>,
    proposed_timeline: OnceCell<Timeline>,
    entries: OnceCell<[Vec<Index>; 2]>,
    versions: OnceCell<PolicyVersions>,
    sign_offs: OnceCell<Vec<Signed>>,
    audiences: OnceCell<Vec<audience::Version>>,
}

impl<'a> PolicyRecord<'a> {
    pub(crate) fn at(scope: Scope<'a>, uid: &str, today: Date) -> Self {
        let Scope { log, calendars, .. } = scope;
        let policy = scope.statements(uid);
        let mut notable =
            policy::candidate_id(uid).map(|_| calendars.dated().notable(uid)).unwrap_or_default();
        notable.retain(|at, _| scope.counts(*at));
        let (mut basis, awaiting) = scope.review(uid, &notable);
        let (mut adopted, is_revoked);
        if let Some((_, content)) = last_approval(log, &policy) {
            let withdrawals =
                Vec::from_iter(matching(&policy, |what| matches!(what, What::Withdrawn)));
            is_revoked = approvals_in(&policy).all(|at| log.graph().is_ancestor(at, &withdrawals));
            (basis, adopted) = (Basis::Approved, Some(content.object(log.graph())));
        } else {
            let first_proposals = scope.first_proposals(uid, &policy, &awaiting);
            (adopted, is_revoked) = (None, scope.is_refused(&policy, basis, &first_proposals));
            let is_proposed =
                !first_proposals.is_empty() && (is_revoked || !policy.proposals.is_empty());
            if basis == Basis::Published && is_proposed {
                basis = Basis::Proposal;
            } else if basis == Basis::Published && !awaiting.is_empty() {
                adopted = scope.published(uid, &awaiting).map(|fields| event::unflatten(&fields));
            }
        }
        Self {
            scope,
            uid: uid.to_owned(),
            today,
            statements: policy,
            basis,
            adopted,
            is_revoked,
            awaiting,
            is_brief: false,
            has_status_edits: notable.values().any(|edit| *edit == Notable::Status),
            is_current: false,
            is_assumed: false,
            cache: Cache::default(),
        }
    }

    /// The record of all entries, today.
    pub(crate) fn now(log: &'a Replica, calendars: &'a CalendarState, uid: &str) -> Self {
        Self { is_current: true, ..Self::at(Scope::now(log, calendars), uid, calendars.today()) }
    }

    /// Like [`Self::now`], with a working copy that is already loaded, masked or predicted.
    pub(crate) fn of(log: &'a Replica, calendars: &'a CalendarState, copy: WorkingCopy) -> Self {
        Self::now(log, calendars, &copy.uid).with_working(copy)
    }

    /// Like [`Self::of`], but `None` for an ordinary event without approvals.
    pub(crate) fn of_policy(
        log: &'a Replica,
        calendars: &'a CalendarState,
        copy: &WorkingCopy,
    ) -> Option<Self> {
        let is_policy = copy.event.policy().is_some() || policy::id_of(&copy.uid).is_some();
        (is_policy || policies::has_approvals(calendars, &copy.uid))
            .then(|| Self::of(log, calendars, copy.clone()))
    }

    pub(crate) fn with_working(self, copy: WorkingCopy) -> Self {
        Self { cache: Cache { working: (copy, true).into(), ..Cache::default() }, ..self }
    }

    /// Takes former offices out of the audience from the days on which they closed.
    pub(crate) fn with_closures(mut self, closures: &BTreeMap<OfficeIdentity, Date>) -> Self {
        if !closures.is_empty() {
            let mut timeline = timelines::adopted(&self);
            timeline.closures.clone_from(closures);
            self.cache.timeline = timeline.into();
        }
        self
    }

    /// `None` if the event does not exist in the scope.
    pub(crate) fn existing(self) -> Option<Self> {
        Some(self).filter(|record| record.load().1)
    }

    /// The terms, periods and duties that approving the working copy today would leave. It has no entry for that
    /// approval, so its `view` and `versions` are not those of an approved policy.
    pub(crate) fn if_approved(&self) -> Self {
        let (content, old) = (self.working().event.object(), self.timeline());
        let mut timeline = self.working_timeline().clone();
        timeline.successors.clone_from(&old.successors);
        timeline.has_stay_grace = old.has_stay_grace;
        if self.basis.is_adopted() {
            timeline.cancellations.clone_from(&old.cancellations);
        }
        if timeline.is_canceled(self.today) != Status::has_cancellation(content) {
            timeline.cancellations.insert(self.today, Status::has_cancellation(content));
        }
        let mut sign_offs = self.all_sign_offs().to_vec();
        for signed in sign_offs.iter_mut().filter(|signed| signed.requests.is_none()) {
            let mut requests = Request::all(content);
            let is_renewed = renews_request(self.content(), content);
            requests.retain(|request| !is_renewed && self.answers(signed, request));
            signed.requests = Some(requests.into_iter().map(|request| request.id).collect());
        }
        Self {
            uid: self.uid.clone(),
            statements: self.statements.clone(),
            basis: Basis::Approved,
            adopted: Some(content.clone()),
            is_revoked: false,
            awaiting: self.awaiting.clone(),
            is_assumed: true,
            cache: Cache {
                working: self.cache.working.clone(),
                timeline: timeline.into(),
                sign_offs: sign_offs.into(),
                ..Cache::default()
            },
            ..*self
        }
    }

    /// The version with all edits. It is empty if the event does not exist.
    pub(crate) fn working(&self) -> &WorkingCopy {
        &self.load().0
    }

    fn load(&self) -> &(WorkingCopy, bool) {
        let (Scope { log, calendars, .. }, uid) = (self.scope, &self.uid);
        let copy = |event| WorkingCopy::new(uid, None, event);
        self.cache.working.get_or_init(|| {
            let found = match self.is_current {
                true => calendars.event(log, uid),
                false => {
                    self.scope.fields(uid, |_| true).map(|fields| copy(event::unflatten(&fields)))
                }
            };
            found.map_or_else(|| (copy(Object::new()), false), |found| (found, true))
        })
    }

    /// The adopted version, or the working copy if nothing is adopted.
    pub(crate) fn content(&self) -> &Object {
        self.adopted.as_ref().unwrap_or_else(|| self.working().event.object())
    }

    /// The adopted version, if only an approval can replace it with the working copy.
    pub(crate) fn protected(&self) -> Option<&Object> {
        self.adopted.as_ref().filter(|_| !self.is_revoked)
    }

    /// Whether the working copy's terms differ from the adopted ones, even after a revocation.
    pub(crate) fn is_edited(&self) -> bool {
        let differs =
            |adopted: &Object| policy::effects::differs(adopted, self.working().event.object());
        self.adopted.as_ref().is_some_and(differs)
    }

    /// Whether a plain edit takes effect without an approval.
    pub(crate) fn applies_edits_at_once(&self) -> bool {
        let Scope { log, calendars, .. } = self.scope;
        self.basis == Basis::Published
            && !self.is_revoked
            && !calendars.settings().requires_approval(log.graph(), &|_| true)
    }

    /// The version that calendars show, before dates, labels and notes are applied. See [`super::effective`].
    pub(crate) fn shown(&self) -> Cow<'_, Object> {
        let working = &self.working().event;
        let mut shown = Cow::Borrowed(working.object());
        if let Some(adopted) = Adopted::of(self) {
            // An unchanged working copy also has the attendees' latest responses.
            let differs = |view: &PolicyView| {
                view.changed
                    || view.approved.first().is_some_and(|first| first.version != view.version)
            };
            if self.is_revoked || self.reviewed().is_some_and(differs) {
                shown = Cow::Owned(adopted.event());
            }
        } else if self.is_proposal() {
            if !working.is_canceled() && working.kind() == Kind::Event {
                shown.to_mut().insert("status".into(), json!("tentative"));
            }
        } else if self.is_revoked {
            Status::cancel(shown.to_mut());
        }
        shown
    }

    /// The adopted title on a day.
    pub(crate) fn title(&self, day: Date) -> Option<&str> {
        let titles = amendments::values(self.content(), &TITLE);
        let begun = titles.filter(|(from, _)| *from <= day.max(self.timeline().first));
        begun.filter_map(|(_, title)| title.as_str()).last()
    }

    /// The approval state, with the approved and proposed versions and the authors of the pending change.
    pub(crate) fn view(&self) -> &PolicyView {
        self.cache.view.get_or_init(|| approval::describe(self))
    }

    /// Whether an open proposal has the working copy's version.
    pub(crate) fn is_working_copy_proposed(&self) -> bool {
        let view = self.view();
        view.proposed.iter().any(|proposal| proposal.version == view.version)
    }

    /// The pending changes, and the edits that await a decision.
    pub(crate) fn pending(&self) -> &Pending {
        self.cache.pending.get_or_init(|| Pending::of(self))
    }

    pub(crate) fn into_view(mut self) -> PolicyView {
        self.cache.view.take().unwrap_or_else(|| approval::describe(&self))
    }

    /// Like [`Self::view`], but `None` if the policy was simply published.
    pub(crate) fn reviewed(&self) -> Option<&PolicyView> {
        (!self.statements.said.is_empty() || !self.awaiting.is_empty()).then(|| self.view())
    }

    /// Whether calendars show the working copy as a proposal.
    pub(crate) fn is_proposal(&self) -> bool {
        self.basis == Basis::Proposal && !self.is_withdrawn()
    }

    /// Whether it is revoked, and has not been proposed again.
    pub(crate) fn is_withdrawn(&self) -> bool {
        self.is_revoked
            && (self.basis == Basis::Draft || self.view().state != PolicyState::Proposed)
    }

    /// Whether calendars show it as revoked. If it was adopted, only an approval ends that.
    pub(crate) fn shows_revocation(&self) -> bool {
        self.is_revoked && !self.is_proposal()
    }

    /// The withdrawals that ended the last version, oldest first. Empty unless it is revoked.
    pub(crate) fn revocations(&self) -> Vec<Index> {
        if !self.shows_revocation() {
            return Vec::new();
        }
        let approval = Adopted::of(self).and_then(Adopted::approval);
        let mut all =
            Vec::from_iter(matching(&self.statements, |what| matches!(what, What::Withdrawn)));
        all.retain(|at| approval.is_none_or(|approval| self.scope.precedes(approval, *at)));
        all.sort_by_key(|at| (self.scope.log.graph().node(*at).time, self.scope.rank(*at)));
        all
    }

    /// Whether the working copy has terms that only an approval can put in force.
    pub(crate) fn awaits_approval(&self) -> bool {
        if self.protected().is_some() {
            return self.view().changed;
        }
        let Policy { proposals, decisions, rejections, .. } = &*self.statements;
        let refusals = Vec::from_iter(decisions | rejections);
        let is_later = |at: &Index| !self.scope.log.graph().is_ancestor(*at, &refusals);
        let is_open = match self.is_revoked {
            true => !proposals.is_empty() || self.scope.edits(&self.uid).iter().any(is_later),
            false => !self.basis.is_adopted(),
        };
        is_open && !Status::has_cancellation(self.working().event.object())
    }

    /// `None` unless approvers disagree, or a change is pending.
    pub(crate) fn contest(self) -> Option<Contest> {
        let PolicyView { version, changed, disputed, .. } = self.existing()?.into_view();
        (changed || disputed).then_some(Contest { version, is_disputed: disputed })
    }

    /// The edits that took effect without an approval.
    pub(crate) fn published_edits(&self) -> Vec<Index> {
        let (scope, approvals) = (self.scope, Vec::from_iter(approvals_in(&self.statements)));
        let mut edits = scope.edits(&self.uid);
        edits.retain(|at| {
            !self.awaiting.contains(at) && !approvals.iter().any(|old| scope.precedes(*old, *at))
        });
        edits
    }

    /// The approvals or last edits of the protected version, and those entries that have the working copy's content.
    pub(crate) fn entries(&self) -> &[Vec<Index>; 2] {
        self.cache.entries.get_or_init(|| versions::entries(self))
    }

    pub(crate) fn versions(&self) -> &PolicyVersions {
        self.cache.versions.get_or_init(|| PolicyVersions::of(self))
    }

    /// The adopted version's periods at each office.
    pub(crate) fn timeline(&self) -> &Timeline {
        self.cache.timeline.get_or_init(|| timelines::adopted(self))
    }

    /// The working copy's, without cancellations and successors.
    pub(crate) fn working_timeline(&self) -> &Timeline {
        self.cache.working_timeline.get_or_init(|| Timeline::of(self.working().event.object()))
    }

    /// That of [`Self::shown`].
    pub(crate) fn shown_timeline(&self) -> &Timeline {
        if !self.is_proposal() {
            return self.timeline();
        }
        self.cache.proposed_timeline.get_or_init(|| {
            let (mut timeline, working) = (self.working_timeline().clone(), &self.working().event);
            timeline.cancellations.extend(working.is_canceled().then_some((Date::MIN, true)));
            timeline
        })
    }

    /// An office's meetings, deadlines and markers, as events by UID.
    pub(crate) fn parts(&self, office: &OfficeIdentity) -> Vec<(String, Object)> {
        let mut content = self.shown();
        if policy::id_in(&self.uid, &content).is_none() {
            return Vec::new();
        }
        // Past meetings keep the terms that were adopted.
        if self.shows_revocation() {
            content = Cow::Owned(self.working().with_content(self.content()));
        }
        parts::of(&self.uid, &content, self.shown_timeline(), office)
    }

    /// Oldest first, including those that a removal cut off.
    pub(crate) fn all_sign_offs(&self) -> &[Signed] {
        self.cache.sign_offs.get_or_init(|| sign_offs::all(self.scope, &self.uid))
    }

    /// An office's sign-offs up to a day, oldest first, including retracted ones.
    pub(crate) fn sign_offs(
        &self,
        office: OfficeIdentity,
        day: Date,
    ) -> impl Iterator<Item = &Signed> {
        self.all_sign_offs().iter().filter(move |signed| {
            signed.office == Some(office)
                && (day >= self.today || self.scope.day_of(signed.at) <= day)
        })
    }

    /// Whether a sign-off answers a request, even if it was retracted.
    pub(crate) fn answers(&self, signed: &Signed, request: &Request) -> bool {
        match &signed.requests {
            Some(ids) => ids.contains(&request.id),
            None => self.versions().implies(signed, request),
        }
    }

    /// The day on which an office first joined or entered the audience, if that was after the first publication.
    pub(crate) fn added(&self, office: &OfficeIdentity) -> Option<Date> {
        audience::added(self, self.cache.audiences.get_or_init(|| audience::versions(self)), office)
    }

    /// An office's mark for a sign-off request on a day.
    pub(crate) fn duty(&self, office: OfficeIdentity, request: &Request, day: Date) -> DutyView {
        let signed = self
            .sign_offs(office, day)
            .find(|signed| signed.retraction.is_none() && self.answers(signed, request))
            .map(|signed| self.scope.day_of(signed.at));
        let request = request.for_office(self.timeline(), &office, self.added(&office));
        DutyView {
            request: request.name(),
            due: request.due.to_string(),
            state: request.state(self.timeline(), &office, day, signed),
            signed: signed.map(|day| day.to_string()),
        }
    }
}

/// A predecessor that erasing this policy would put in force on some day, past or future.
pub(crate) fn superseded_by(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<String> {
    let would_return = |old: &String| {
        let erased = history::entries(calendars, uid);
        let scope = Scope { includes: &|at| !erased.contains(&at), ..Scope::now(log, calendars) };
        let after = PolicyRecord::at(scope, old, calendars.today());
        PolicyRecord::now(log, calendars, old).existing().is_some_and(|before| {
            after.timeline().exceeds(before.timeline(), &log.roster().identities())
        })
    };
    let predecessors = calendars.approvals().all_predecessors(&[uid.to_owned()].into());
    predecessors.into_iter().filter(|old| old != uid).find(would_return)
}
