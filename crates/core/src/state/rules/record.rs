//! A policy's record: its versions, its pending change, and each office's periods, meetings, deadlines and sign-off marks.
//!
//! It is a function of the entries in a scope and of the day. Rules and outputs read it instead of the log. Only the
//! [lifecycle](super::lifecycle) is worked out at once. Every other part is computed on first use.
//!
//! The *working copy* has all edits. The *adopted version* is the last one that was published or approved, so a draft or a
//! first proposal has none. The difference between the two is the *pending change*. An output gets its version from
//! [`PolicyRecord::version`].
//!
//! A `Scope` selects the log entries that count, such as those known on an earlier day. *Statements* are the entries that
//! propose, approve, reject, revoke, retract or supersede. In the code, a revocation is also called a *withdrawal*. A
//! *refusal* is a rejection or a revocation. An edit is *held back* if it cannot take effect without an approval.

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
use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::event;
use fasti_events::status::Status;
use fasti_policy::duties::Request;
use fasti_policy::fields::TITLE;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, amendments};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use jiff::civil::Date;

use self::adopted::Adopted;
use self::pending::Pending;
use self::sign_offs::Signed;
use self::versions::{Listing, PolicyVersions, VersionEntries};
use super::adoption::{Scope, approvals_in, withdrawals_in};
use super::lifecycle::{Lifecycle, released};
use super::{history, policies};
use crate::model::{DutyView, PolicyStage, PolicyView, StageView};
use crate::state::CalendarState;
use crate::state::approvals::Policy;
use crate::state::calendars::conflicts::Contest;
use crate::state::calendars::dated::Notable;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::present::{Audience, VersionKind};

/// Any event has a record, because any event can be approved.
pub(crate) struct PolicyRecord<'a> {
    pub(crate) scope: Scope<'a>,
    pub(crate) uid: String,
    /// An entry that is dated later applies from this day, because its author's clock is ahead.
    pub(crate) today: Date,
    /// The proposals and decisions.
    pub(crate) statements: Cow<'a, Policy>,
    pub(crate) lifecycle: Lifecycle,
    /// The versions that [`Self::versions`] must list.
    pub(crate) listing: Listing,
    /// Whether an edit canceled or reinstated the policy.
    has_status_edits: bool,
    /// Whether the scope has all entries, so that the stored working copy applies.
    is_current: bool,
    /// Whether this is the result of [`Self::if_approved`].
    is_assumed: bool,
    cache: Cache,
}

#[derive(Default)]
struct Cache {
    working: OnceCell<Loaded>,
    view: OnceCell<PolicyView>,
    pending: OnceCell<Pending>,
    timeline: OnceCell<Timeline>,
    working_timeline: OnceCell<Timeline>,
    proposed_timeline: OnceCell<Timeline>,
    entries: OnceCell<VersionEntries>,
    versions: OnceCell<PolicyVersions>,
    sign_offs: OnceCell<Vec<Signed>>,
    audiences: OnceCell<Vec<audience::Version>>,
}

#[derive(Clone)]
struct Loaded {
    /// Empty if the event does not exist.
    copy: WorkingCopy,
    exists: bool,
}

impl<'a> PolicyRecord<'a> {
    /// The record of the entries in a scope, on a day.
    pub(crate) fn at(scope: Scope<'a>, uid: &str, today: Date) -> Self {
        let statements = scope.statements(uid);
        let mut notable = match policy::candidate_id(uid) {
            Some(_) => scope.calendars.dated().notable(uid),
            None => BTreeMap::new(),
        };
        notable.retain(|at, _| scope.counts(*at));

        Self {
            scope,
            uid: uid.to_owned(),
            today,
            lifecycle: Lifecycle::of(scope, uid, &statements, &notable),
            statements,
            listing: Listing::All,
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
        let has_record = is_policy || policies::has_approvals(calendars, &copy.uid);
        has_record.then(|| Self::of(log, calendars, copy.clone()))
    }

    pub(crate) fn with_working(self, copy: WorkingCopy) -> Self {
        let working = Loaded { copy, exists: true }.into();
        Self { cache: Cache { working, ..Cache::default() }, ..self }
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
        self.load().exists.then_some(self)
    }

    /// The terms, periods and duties that approving the working copy today would leave. It has no entry for that
    /// approval, so its `view` and `versions` are not those of an approved policy.
    pub(crate) fn if_approved(&self) -> Self {
        let content = self.working().event.object();
        let cache = Cache {
            working: self.cache.working.clone(),
            timeline: timelines::after_approval(self).into(),
            sign_offs: sign_offs::after_approval(self).into(),
            ..Cache::default()
        };

        Self {
            uid: self.uid.clone(),
            statements: self.statements.clone(),
            lifecycle: self.lifecycle.after_approval(content.clone()),
            is_assumed: true,
            cache,
            ..*self
        }
    }

    /// What approvers have decided.
    pub(crate) fn stage(&self) -> PolicyStage {
        released::stage(&self.lifecycle)
    }

    /// The stage, and the decisions that the policy still needs.
    pub(crate) fn stage_view(&self) -> StageView {
        let view = self.reviewed();
        let is_changed = view.is_some_and(|view| view.changed);
        StageView {
            stage: self.stage(),
            pending: is_changed || self.lifecycle.awaits_readoption(),
            disputed: view.is_some_and(|view| view.disputed),
        }
    }

    /// The content that an audience gets, before amendments, labels and a revocation are applied. `None` if it gets nothing.
    pub(crate) fn version(&self, audience: Audience) -> Option<&Object> {
        match audience.version() {
            VersionKind::Working => Some(self.working().event.object()),
            VersionKind::Effective => match self.adopted() {
                Some(adopted) => Some(adopted.content()),
                None if self.lifecycle.is_hidden() => None,
                // Calendars show a first proposal, labeled as one.
                None => Some(self.working().event.object()),
            },
            VersionKind::Approved if self.lifecycle.was_approved() => {
                self.adopted().map(Adopted::content)
            }
            VersionKind::Approved => None,
        }
    }

    /// The version with all edits. It is empty if the event does not exist.
    pub(crate) fn working(&self) -> &WorkingCopy {
        &self.load().copy
    }

    fn load(&self) -> &Loaded {
        self.cache.working.get_or_init(|| match self.read_working_copy() {
            Some(copy) => Loaded { copy, exists: true },
            None => {
                Loaded { copy: WorkingCopy::new(&self.uid, None, Object::new()), exists: false }
            }
        })
    }

    fn read_working_copy(&self) -> Option<WorkingCopy> {
        if self.is_current {
            return self.scope.calendars.event(self.scope.log, &self.uid);
        }
        let fields = self.scope.fields(&self.uid, |_| true)?;
        Some(WorkingCopy::new(&self.uid, None, event::unflatten(&fields)))
    }

    /// The adopted version, even if it is superseded or revoked. `None` for a draft or a first proposal.
    pub(crate) fn adopted(&self) -> Option<Adopted<'_, 'a>> {
        self.lifecycle.was_adopted().then_some(Adopted { record: self })
    }

    /// The adopted version, if only an approval can replace it with the working copy. A rejection or a discard restores it.
    ///
    /// `None` if the policy was never adopted or is revoked, or if every edit took effect at once.
    pub(crate) fn protected(&self) -> Option<&Object> {
        if self.stage().is_adopted() { self.lifecycle.separate_content() } else { None }
    }

    /// Whether the working copy's terms differ from the adopted ones, even after a revocation.
    pub(crate) fn is_edited(&self) -> bool {
        let Some(adopted) = self.lifecycle.separate_content() else { return false };
        policy::effects::differs(adopted, self.working().event.object())
    }

    /// Whether a plain edit takes effect without an approval.
    pub(crate) fn applies_edits_at_once(&self) -> bool {
        let Scope { log, calendars, .. } = self.scope;
        self.stage() == PolicyStage::Published
            && !calendars.settings().requires_approval(log.graph(), &|_| true)
    }

    /// A version's title on a day. Before the policy starts, it has the title of its first day.
    pub(crate) fn title_in<'c>(&self, content: &'c Object, day: Date) -> Option<&'c str> {
        let day = day.max(self.timeline().first);
        let begun = amendments::values(content, &TITLE).filter(|(from, _)| *from <= day);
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

    /// Like [`Self::view`], but `None` if the policy was simply published: it has no statement and no edit that is held
    /// back.
    pub(crate) fn reviewed(&self) -> Option<&PolicyView> {
        let is_simply_published =
            self.statements.said.is_empty() && self.lifecycle.held_back().is_empty();
        if is_simply_published { None } else { Some(self.view()) }
    }

    /// The withdrawals that ended the last version, oldest first. Empty unless it is revoked.
    pub(crate) fn revocations(&self) -> Vec<Index> {
        if !self.lifecycle.shows_revocation() {
            return Vec::new();
        }

        let mut withdrawals = Vec::from_iter(withdrawals_in(&self.statements));
        if let Some(approval) = self.adopted().and_then(Adopted::approval) {
            withdrawals.retain(|at| self.scope.precedes(approval, *at));
        }
        withdrawals.sort_by_key(|at| (self.scope.log.graph().node(*at).time, self.scope.rank(*at)));
        withdrawals
    }

    /// Whether the working copy has terms that only an approval can put in force.
    pub(crate) fn awaits_approval(&self) -> bool {
        let has_open_work = match self.stage() {
            PolicyStage::Published | PolicyStage::Approved => {
                return self.protected().is_some() && self.view().changed;
            }
            PolicyStage::Draft | PolicyStage::Proposed => true,
            PolicyStage::Rejected | PolicyStage::Revoked => self.has_work_since_refusal(),
        };

        // An author discards a draft by canceling it.
        has_open_work && !Status::has_cancellation(self.working().event.object())
    }

    /// Whether a proposal is open, or an edit exists that no current decision or rejection has seen.
    fn has_work_since_refusal(&self) -> bool {
        let Policy { proposals, decisions, rejections, .. } = &*self.statements;
        let refusals = Vec::from_iter(decisions | rejections);
        let is_later = |at: &Index| !self.scope.log.graph().is_ancestor(*at, &refusals);
        !proposals.is_empty() || self.scope.edits(&self.uid).iter().any(is_later)
    }

    /// `None` unless approvers disagree, or a change is pending.
    pub(crate) fn contest(self) -> Option<Contest> {
        let PolicyView { version, changed, disputed, .. } = self.existing()?.into_view();
        (changed || disputed).then_some(Contest { version, is_disputed: disputed })
    }

    /// The edits that took effect without an approval.
    pub(crate) fn published_edits(&self) -> Vec<Index> {
        let approvals = Vec::from_iter(approvals_in(&self.statements));
        let follows_approval =
            |edit: Index| approvals.iter().any(|approval| self.scope.precedes(*approval, edit));

        let mut edits = self.scope.early_edits(&self.uid, |edit| !follows_approval(edit));
        edits.retain(|edit| !self.lifecycle.holds_back(*edit));
        edits
    }

    /// The entries that a system's confirmation names.
    pub(crate) fn entries(&self) -> &VersionEntries {
        self.cache.entries.get_or_init(|| versions::entries(self))
    }

    /// The versions that offices can receive and sign off.
    pub(crate) fn versions(&self) -> &PolicyVersions {
        self.cache.versions.get_or_init(|| PolicyVersions::of(self))
    }

    /// The policy's standing at each office on each day. Unless a version was adopted, it binds on no day.
    pub(crate) fn timeline(&self) -> &Timeline {
        self.cache.timeline.get_or_init(|| timelines::adopted(self))
    }

    /// The working copy's timeline, without cancellations and successors.
    pub(crate) fn working_timeline(&self) -> &Timeline {
        self.cache.working_timeline.get_or_init(|| Timeline::of(self.working().event.object()))
    }

    /// The effective version's timeline. For a first proposal, it has the days on which the policy would bind.
    pub(crate) fn shown_timeline(&self) -> &Timeline {
        if !self.lifecycle.shows_proposal() {
            return self.timeline();
        }
        self.cache.proposed_timeline.get_or_init(|| timelines::proposed(self))
    }

    /// Oldest first, including those that no longer count because their office was removed from the network.
    pub(crate) fn all_sign_offs(&self) -> &[Signed] {
        self.cache.sign_offs.get_or_init(|| sign_offs::all(self.scope, &self.uid))
    }

    /// An office's sign-offs up to a day, oldest first, including retracted ones.
    pub(crate) fn sign_offs(
        &self,
        office: OfficeIdentity,
        day: Date,
    ) -> impl Iterator<Item = &Signed> {
        // A sign-off from an office whose clock is ahead counts from today.
        let is_known =
            move |signed: &&Signed| day >= self.today || self.scope.day_of(signed.at) <= day;
        self.all_sign_offs()
            .iter()
            .filter(move |signed| signed.office == Some(office))
            .filter(is_known)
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
        let versions = self.cache.audiences.get_or_init(|| audience::versions(self));
        audience::added(self, versions, office)
    }

    /// Where an office stands with a sign-off request on a day: its due date, its state, and the day of its sign-off.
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
    let mut predecessors = calendars.approvals().all_predecessors(&[uid.to_owned()].into());
    predecessors.remove(uid);
    predecessors.into_iter().find(|predecessor| returns_without(log, calendars, predecessor, uid))
}

/// Whether a policy would bind on more days without its successor's entries.
fn returns_without(log: &Replica, calendars: &CalendarState, uid: &str, successor: &str) -> bool {
    let Some(before) = PolicyRecord::now(log, calendars, uid).existing() else { return false };

    let erased = history::entries(calendars, successor);
    let scope = Scope { includes: &|at| !erased.contains(&at), ..Scope::now(log, calendars) };
    let after = PolicyRecord::at(scope, uid, calendars.today());

    after.timeline().exceeds(before.timeline(), &log.roster().identities())
}
