//! The policy record: a policy's state, worked out from the log for one day. Rules and outputs read it instead of the log.
//!
//! - A draft has no adopted version, and neither has a first proposal.
//! - The pending change is the difference between the adopted version and the working copy.
//! - A [`Scope`] selects the log entries that count, such as those that were known on an earlier day.
//!
//! For example, a budget of 100 is approved, and Dana edits it to 120. The adopted version has 100 and the working copy has 120.
//! An output does not choose between them: it asks [`PolicyRecord::version`].
//!
//! Only the [lifecycle](super::lifecycle) is worked out at once. The submodules compute every other part on first use.

pub mod adopted;
pub mod approval;
mod audience;
pub(crate) mod discards;
pub mod endings;
mod erasure;
pub mod own_changes;
pub mod pending;
pub mod recent;
mod refusals;
pub mod sign_offs;
mod timelines;
pub mod versions;

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_events::event;
use fasti_model::decisions::Policy;
use fasti_model::{DutyView, PolicyStage, PolicyView, StageView};
use fasti_policy::duties::Request;
use fasti_policy::fields::TITLE;
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, amendments};
use fasti_replication::log::graph::Index;
use jiff::civil::Date;

use self::adopted::Adopted;
pub use self::erasure::superseded_by;
use self::pending::Pending;
use self::sign_offs::Signed;
use self::versions::{Listing, PolicyVersions, VersionEntries};
use super::adoption::{Scope, approvals_in};
use super::lifecycle::{Lifecycle, released};
use super::policies;
use crate::calendars::conflicts::Contest;
use crate::calendars::dated::Notable;
use crate::calendars::rows::Effective;
use crate::calendars::working_copy::WorkingCopy;
use crate::present::{Outlet, VersionKind};
use crate::{CalendarState, State};

/// One policy's state, as a function of the entries in a scope and of the day.
///
/// Any event has a record, because any event can be approved.
pub struct PolicyRecord<'a> {
    /// The entries that the record follows from.
    pub scope: Scope<'a>,
    /// The UID of the policy's event, which is not its policy ID.
    pub uid: String,
    /// An entry that is dated later applies from this day, because its author's clock is ahead.
    pub today: Date,
    /// The proposals and decisions in the scope.
    pub statements: Cow<'a, Policy>,
    /// The stage that the edits and statements lead to.
    pub lifecycle: Lifecycle,
    /// The versions that [`Self::versions`] must list. Set it before the first call, whose result is cached.
    pub listing: Listing,
    /// Whether an edit canceled or reinstated the policy. If none did, the timeline need not search the edits for one.
    has_status_edits: bool,
    working_source: WorkingSource,
    /// Whether this is the result of [`Self::if_approved`], and so counts an approval that is not in the log.
    assumes_approval: bool,
    cache: Cache,
}

/// Where a record reads the working copy, unless its caller supplies one.
#[derive(Clone, Copy)]
enum WorkingSource {
    /// The stored event. It has all edits, so it suits only a scope with all entries.
    Stored,
    /// A new merge of the edits in the scope.
    Merged,
}

/// The parts that are computed on first use. A cell never changes once it is filled.
///
/// Many are derived from `working`, so [`PolicyRecord::with_working`] empties all the others.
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
    effective: OnceCell<Effective>,
}

/// The result of reading the working copy.
#[derive(Clone)]
struct Loaded {
    /// An empty event if `exists` is false, so that most rules need no case for a missing one.
    copy: WorkingCopy,
    exists: bool,
}

/// Building a record.
impl<'a> PolicyRecord<'a> {
    /// The record of the entries in a scope, on a day.
    pub fn at(scope: Scope<'a>, uid: &str, today: Date) -> Self {
        let statements = scope.statements(uid);

        // An index has the few edits that save a draft, propose a change or set the status. Only policies have such edits.
        let mut notable = match policy::candidate_id(uid) {
            Some(_) => scope.state.calendars.dated().notable(uid),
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
            working_source: WorkingSource::Merged,
            assumes_approval: false,
            cache: Cache::default(),
        }
    }

    /// The record of all entries, today.
    pub fn now(state: State<'a>, uid: &str) -> Self {
        let record = Self::at(Scope::now(state), uid, state.calendars.today());
        Self { working_source: WorkingSource::Stored, ..record }
    }

    /// Like [`Self::now`], with the caller's working copy. It may have hidden fields, or an edit that is not written yet.
    pub fn of(state: State<'a>, copy: WorkingCopy) -> Self {
        Self::now(state, &copy.uid).with_working(copy)
    }

    /// Like [`Self::of`], but `None` for an ordinary event without approvals.
    pub fn of_policy(state: State<'a>, copy: &WorkingCopy) -> Option<Self> {
        Self::is_needed(state.calendars, copy).then(|| Self::of(state, copy.clone()))
    }

    /// Whether an event is a policy, or has approvals.
    fn is_needed(calendars: &CalendarState, copy: &WorkingCopy) -> bool {
        let is_policy = copy.event.policy().is_some() || policy::id_of(&copy.uid).is_some();
        is_policy || policies::has_approvals(calendars, &copy.uid)
    }

    /// Replaces the working copy, and drops every cached part.
    pub fn with_working(self, copy: WorkingCopy) -> Self {
        let working = Loaded { copy, exists: true }.into();
        Self { cache: Cache { working, ..Cache::default() }, ..self }
    }

    /// Takes former offices out of the audience from the days on which they closed.
    pub fn with_closures(mut self, closures: &BTreeMap<OfficeIdentity, Date>) -> Self {
        if !closures.is_empty() {
            let mut timeline = timelines::adopted(&self);
            timeline.closures.clone_from(closures);
            self.cache.timeline = timeline.into();
            self.cache.effective.take();
        }
        self
    }

    /// `None` if the event does not exist in the scope.
    pub fn existing(self) -> Option<Self> {
        self.load().exists.then_some(self)
    }

    /// A preview: the terms, periods and duties that approving the working copy today would leave.
    ///
    /// The log has no entry for that approval, so the preview's `view` and `versions` are not those of an approved policy.
    pub fn if_approved(&self) -> Self {
        let content = self.working().event.object();

        // These parts are normally read from the log, which lacks the approval. So they are filled in here.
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
            assumes_approval: true,
            cache,
            ..*self
        }
    }
}

/// The content: working copy, adopted version and earlier versions.
impl<'a> PolicyRecord<'a> {
    /// The content that an outlet, such as calendars or a subscribed system, gets. `None` if it gets nothing.
    ///
    /// Amendments, labels and a revocation are not applied yet.
    pub fn version(&self, outlet: Outlet) -> Option<&Object> {
        match outlet.version() {
            VersionKind::Working => Some(self.working().event.object()),
            VersionKind::Effective => match self.adopted() {
                Some(adopted) => Some(adopted.content()),
                // A policy that began as a draft stays out of calendars until it is approved.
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
    pub fn working(&self) -> &WorkingCopy {
        &self.load().copy
    }

    /// The adopted version, even if it is superseded or revoked. `None` for a draft or a first proposal.
    pub fn adopted(&self) -> Option<Adopted<'_, 'a>> {
        self.lifecycle.was_adopted().then_some(Adopted { record: self })
    }

    /// The content that rejecting or discarding a pending change restores. Only an approval can replace it with the working copy.
    ///
    /// `None` if the policy was never adopted. Unlike [`Self::adopted`], it is also `None` if the policy is revoked, or if every
    /// edit took effect at once.
    pub fn version_to_restore(&self) -> Option<&Object> {
        if self.stage().is_adopted() { self.lifecycle.separate_content() } else { None }
    }

    /// Whether the working copy's terms differ from the adopted ones, even after a revocation.
    pub fn is_edited(&self) -> bool {
        let Some(adopted) = self.lifecycle.separate_content() else { return false };
        policy::effects::differs(adopted, self.working().event.object())
    }

    /// The edits that took effect without an approval, ancestors first. After an approval, no edit does.
    pub fn published_edits(&self) -> Vec<Index> {
        let approvals = Vec::from_iter(approvals_in(&self.statements));
        let follows_approval =
            |edit: Index| approvals.iter().any(|approval| self.scope.precedes(*approval, edit));

        let mut edits = self.scope.early_edits(&self.uid, |edit| !follows_approval(edit));
        edits.retain(|edit| !self.lifecycle.holds_back(*edit));
        edits
    }

    /// The version that this office's calendars show. `derive` computes it on first use.
    pub(super) fn effective(&self, derive: fn(&Self) -> Effective) -> &Effective {
        self.cache.effective.get_or_init(|| derive(self))
    }

    /// The versions that offices can receive and sign off.
    pub fn versions(&self) -> &PolicyVersions {
        self.cache.versions.get_or_init(|| PolicyVersions::of(self))
    }

    /// The log entries by which a subscribed system confirms the version that it has received.
    pub fn entries(&self) -> &VersionEntries {
        self.cache.entries.get_or_init(|| VersionEntries::of(self))
    }

    /// A version's title on a day, which an amendment can change. Before the policy starts, it has the title of its first day.
    pub fn title_in<'c>(&self, content: &'c Object, day: Date) -> Option<&'c str> {
        let day = day.max(self.timeline().first);
        let titles_so_far = amendments::values(content, &TITLE).filter(|(from, _)| *from <= day);
        titles_so_far.filter_map(|(_, title)| title.as_str()).last()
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
        match self.working_source {
            WorkingSource::Stored => self.scope.state.event(&self.uid),
            WorkingSource::Merged => {
                let fields = self.scope.fields(&self.uid, |_| true)?;
                Some(WorkingCopy::new(&self.uid, None, event::unflatten(&fields)))
            }
        }
    }
}

/// Approval: the decisions so far, and those that are still needed.
impl PolicyRecord<'_> {
    /// What approvers have decided.
    pub fn stage(&self) -> PolicyStage {
        released::stage(&self.lifecycle)
    }

    /// The stage, and the decisions that the policy still needs.
    pub fn stage_view(&self) -> StageView {
        let view = self.reviewed();
        let is_changed = view.is_some_and(|view| view.changed);
        StageView {
            stage: self.stage(),
            pending: is_changed || self.lifecycle.awaits_readoption(),
            disputed: view.is_some_and(|view| view.disputed),
        }
    }

    /// The approval state, with the approved and proposed versions and the authors of the pending change.
    pub fn view(&self) -> &PolicyView {
        self.cache.view.get_or_init(|| approval::describe(self))
    }

    /// Like [`Self::view`], without cloning it.
    pub fn into_view(mut self) -> PolicyView {
        self.cache.view.take().unwrap_or_else(|| approval::describe(&self))
    }

    /// Like [`Self::view`], but `None` if approvers have never been involved.
    ///
    /// Such a policy was simply published: it has no statement, and all its edits took effect at once.
    pub fn reviewed(&self) -> Option<&PolicyView> {
        let is_simply_published =
            self.statements.accepted.is_empty() && self.lifecycle.held_back().is_empty();
        if is_simply_published { None } else { Some(self.view()) }
    }

    /// Whether an approver has named a successor, even if it has not started. One that is contested does not count.
    pub fn has_successor(&self) -> bool {
        approval::has_successor(self)
    }

    /// The pending changes, and the edits that await a decision.
    pub fn pending(&self) -> &Pending {
        self.cache.pending.get_or_init(|| Pending::of(self))
    }

    /// Whether the working copy has terms that only an approval can put in force.
    pub fn awaits_approval(&self) -> bool {
        match self.stage() {
            PolicyStage::Published | PolicyStage::Approved => {
                self.version_to_restore().is_some() && self.view().changed
            }
            PolicyStage::Draft | PolicyStage::Proposed => !discards::is_all_canceled(self),
            PolicyStage::Rejected | PolicyStage::Revoked => {
                refusals::has_later_work(self) && !discards::is_all_canceled(self)
            }
        }
    }

    /// Whether an open proposal has the working copy's version.
    pub fn is_working_copy_proposed(&self) -> bool {
        let view = self.view();
        view.proposed.iter().any(|proposal| proposal.version == view.version)
    }

    /// Whether an edit that is not marked as a draft or proposal takes effect without an approval.
    pub fn applies_edits_at_once(&self) -> bool {
        let State { log, calendars } = self.scope.state;
        self.stage() == PolicyStage::Published
            && !calendars.settings().requires_approval(log.graph(), &|_| true)
    }

    /// The revocations that ended the last version, oldest first. Empty unless the policy is revoked.
    pub fn revocations(&self) -> Vec<Index> {
        refusals::revocations(self)
    }

    /// The policy as an item in the list of conflicts. `None` unless approvers disagree, or a change is pending.
    pub(crate) fn contest(&self) -> Option<Contest> {
        let view = self.reviewed().filter(|view| view.changed || view.disputed)?;
        self.load()
            .exists
            .then(|| Contest { version: view.version.clone(), is_disputed: view.disputed })
    }
}

/// Timelines: where and when the policy binds.
impl PolicyRecord<'_> {
    /// The policy's standing, such as "in force" or "suspended", at each office on each day.
    ///
    /// Unless a version was adopted, it binds on no day.
    pub fn timeline(&self) -> &Timeline {
        self.cache.timeline.get_or_init(|| timelines::adopted(self))
    }

    /// The working copy's timeline, without cancellations and successors.
    pub fn working_timeline(&self) -> &Timeline {
        self.cache.working_timeline.get_or_init(|| Timeline::of(self.working().event.object()))
    }

    /// The timeline that calendars show. For a first proposal, it has the days on which the policy would bind.
    pub fn shown_timeline(&self) -> &Timeline {
        if !self.lifecycle.shows_proposal() {
            return self.timeline();
        }
        self.cache.proposed_timeline.get_or_init(|| timelines::proposed(self))
    }
}

/// Sign-offs: an office's record that it has implemented the policy, in answer to a request with a due date.
impl PolicyRecord<'_> {
    /// All offices' sign-offs, oldest first, including those that no longer count because their office was removed.
    pub fn all_sign_offs(&self) -> &[Signed] {
        self.cache.sign_offs.get_or_init(|| sign_offs::all(self.scope, &self.uid))
    }

    /// An office's sign-offs up to a day, oldest first, including retracted ones.
    pub fn sign_offs(&self, office: OfficeIdentity, day: Date) -> impl Iterator<Item = &Signed> {
        // A sign-off from an office whose clock is ahead counts from today.
        let is_known =
            move |signed: &&Signed| day >= self.today || self.scope.day_of(signed.at) <= day;
        self.all_sign_offs()
            .iter()
            .filter(move |signed| signed.office == Some(office))
            .filter(is_known)
    }

    /// Whether a sign-off answers a request, even if it was retracted.
    pub fn answers(&self, signed: &Signed, request: &Request) -> bool {
        match &signed.requests {
            Some(ids) => ids.contains(&request.id),
            // Below feature level 3, a sign-off names no requests.
            None => self.versions().implies(signed, request),
        }
    }

    /// The day on which an office first joined or entered the audience, if that was after the first publication.
    pub(crate) fn added(&self, office: &OfficeIdentity) -> Option<Date> {
        let versions = self.cache.audiences.get_or_init(|| audience::versions(self));
        audience::added(self, versions, office)
    }

    /// Where an office stands with a sign-off request on a day: its due date, its state, and the day of its sign-off.
    pub fn duty(&self, office: OfficeIdentity, request: &Request, day: Date) -> DutyView {
        let answer = self
            .sign_offs(office, day)
            .find(|signed| signed.retraction.is_none() && self.answers(signed, request));
        let signed_on = answer.map(|signed| self.scope.day_of(signed.at));

        // An office that was added late has a later due date.
        let request = request.for_office(self.timeline(), &office, self.added(&office));

        DutyView {
            request: request.name(),
            due: request.due.to_string(),
            state: request.state(self.timeline(), &office, day, signed_on),
            signed: signed_on.map(|day| day.to_string()),
        }
    }
}
