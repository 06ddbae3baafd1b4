//! A policy's versions for today, and the decisions about it, in the form that deliveries need.

use jiff::civil::Date;
use serde_json::{Value, json};

use crate::base::error::Object;
use crate::events::parsed::Event;
use crate::model::{PolicyState, PolicyView};
use crate::policy::timeline::Timeline;
use crate::policy::{self, Standing, amendments};
use crate::replication::log::graph::Index;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::policy_versions::heads;
use crate::state::rules::adoption::{Basis, Scope, last_approval};
use crate::state::rules::effective::Choice;

pub(super) struct Decisions {
    pub(super) state: PolicyState,
    /// A delivery's `approval` member. `None` if the policy was simply published.
    pub(super) summary: Option<Value>,
    pub(super) is_disputed: bool,
    /// Approvers withdrew it or rejected its first proposal.
    pub(super) is_revoked: bool,
    pub(super) is_proposal: bool,
    /// The effective version, without labels and notes.
    pub(super) effective: Version,
    /// The last approved version, even if it was withdrawn.
    pub(super) approved: Option<Version>,
    /// The working copy's, without cancellations and successors.
    pub(super) working_timeline: Timeline,
    /// The time of the last rejection that no later decision has replaced.
    pub(super) rejected: Option<i64>,
    /// The approvals or last edits of the adopted version. Empty if that is simply the working copy.
    pub(super) in_force: Vec<Index>,
    /// Those entries that have the working copy's content. In a dispute, they may be any of the approvals.
    pub(super) of_working_copy: Vec<Index>,
}

/// One version at this office.
pub(super) struct Version {
    /// With today's terms, and ending before a successor starts.
    pub(super) event: Event,
    pub(super) timeline: Timeline,
    pub(super) standing: Standing,
    /// The last day before a successor starts.
    pub(super) cutoff: Option<Date>,
}

impl Decisions {
    /// `None` for an ordinary event without approvals.
    pub(super) fn of(log: &Replica, calendars: &CalendarState, copy: &WorkingCopy) -> Option<Self> {
        let Choice { event, adopted, timeline, is_proposal, view } =
            Choice::of(log, calendars, copy)?;
        let (scope, office, today) = (Scope::now(log, calendars), log.origin(), calendars.today());
        let version = |content: &Object, timeline: Timeline| {
            let mut event = amendments::on(content, today);
            let cutoff =
                timeline.superseded_from(&office, today).and_then(|from| from.yesterday().ok());
            cutoff.into_iter().for_each(|last| policy::end_by(&mut event, last));
            Version {
                event: Event::new(event),
                standing: timeline.nearest_standing(&office, today),
                timeline,
                cutoff,
            }
        };
        let (adoption, view) = (&adopted.adoption, view.as_ref());
        let approvals = view.map_or(&[][..], |view| &view.approved);
        let same = approvals
            .iter()
            .find(|approval| Some(&approval.version) == view.map(|view| &view.version));
        let [mut in_force, mut of_working_copy] = [approvals.first(), same].map(|approval| {
            let signatures = approval.into_iter().flat_map(|approval| &approval.by);
            Vec::from_iter(signatures.filter_map(|by| log.graph().index(&by.entry)))
        });
        if approvals.is_empty() && adoption.content.is_some() && !adoption.is_revoked {
            in_force = match last_approval(log, &scope.statements(&copy.uid)) {
                Some((at, _)) => vec![at],
                None => heads(log.graph(), &scope.published_edits(&copy.uid, adoption)),
            };
            if view.is_some_and(|view| !view.changed) {
                of_working_copy.clone_from(&in_force);
            }
        }
        Some(Self {
            state: view.map_or(PolicyState::Draft, |view| view.state),
            summary: view.map(summary),
            is_disputed: view.is_some_and(|view| view.disputed),
            is_revoked: adoption.is_revoked && !is_proposal,
            is_proposal,
            effective: version(&event, timeline),
            approved: (adoption.basis == Basis::Approved)
                .then(|| version(adopted.content(), adopted.timeline.clone())),
            working_timeline: Timeline::of(copy.event.object()),
            rejected: view.and_then(|view| view.rejected.last()).map(|rejection| rejection.by.time),
            in_force,
            of_working_copy,
        })
    }

    /// Whether the working copy is the approved version in force.
    pub(super) fn is_approved_as_is(&self) -> bool {
        self.approved.is_some()
            && !self.in_force.is_empty()
            && self.in_force == self.of_working_copy
    }
}

fn summary(view: &PolicyView) -> Value {
    let mut summary = json!({ "state": view.state, "changed": view.changed });
    if view.disputed {
        summary["disputed"] = json!(true);
    }
    if let Some(by) = &view.superseded_by {
        summary["superseded_by"] = json!(by);
    }
    summary
}
