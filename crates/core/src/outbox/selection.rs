//! Whether a subscription gets an event, and under which type.

use std::cell::OnceCell;

use super::delivery::Current;
use super::finality;
use super::progress::Progress;
use super::transitions::{self, Transition};
use crate::events::policy::{self, PolicyKind};
use crate::ledger::Ledger;
use crate::log::graph::Index;
use crate::mutation::{Mutation, is};
use crate::systems::subscription::Facts;
use crate::systems::{DeliveryState, Filter, Format, Subscription, System};

/// Matches one event against subscriptions. Reads the event's history at most once.
pub(super) struct Selector<'a> {
    current: &'a Current,
    /// Whether subscriptions to approved versions are affected.
    decided: bool,
    edits: OnceCell<Vec<Transition>>,
    decisions: OnceCell<Vec<Transition>>,
}

impl<'a> Selector<'a> {
    pub(super) fn new(current: &'a Current, decided: bool) -> Self {
        Self { current, decided, edits: OnceCell::new(), decisions: OnceCell::new() }
    }

    /// The type to deliver, given what the subscription has confirmed; `None` to deliver nothing.
    pub(super) fn select(
        &self,
        ledger: &Ledger,
        subscription: &Subscription,
    ) -> Option<&'static str> {
        let cursor = || Progress(subscription.id).cursor(&ledger.pages, &self.current.uid);
        self.select_from(ledger, subscription, cursor)
    }

    /// Like [`Self::select`], for the transitions from `cursor` on.
    pub(super) fn select_from(
        &self,
        ledger: &Ledger,
        subscription: &Subscription,
        cursor: impl FnOnce() -> Index,
    ) -> Option<&'static str> {
        let (filter, uid) = (&subscription.filter, &self.current.uid);
        let facts = self.current.facts(filter, self.decided);
        let newest = self.current.kind_for(filter);
        let is_plain = subscription.target.format() == Format::Plain;
        if is_plain && facts.gone {
            // Plain callbacks expect only the types they subscribed to.
            Progress(subscription.id).revision(&ledger.pages, uid)?;
            return Some(policy::candidate_id(uid).map_or(newest, |_| PolicyKind::Cancel.as_str()));
        }
        // Plain callbacks dispatch on the type, so an update must not replace an undelivered start.
        let may_hide = is_plain && newest == PolicyKind::Update.as_str();
        let matched = filter.matches(&facts).then_some(newest);
        if matched.is_some() && !may_hide
            || !self.current.tracks_history(filter)
            || is(Mutation::LastTypeOnly)
        {
            return matched;
        }
        // A withdrawal reaches every CloudEvents subscription that wanted an approved version.
        let cursor =
            if filter.approved && !is_plain && !self.current.is_approved() { 0 } else { cursor() };
        let open = self.matching(ledger, filter).filter(|transition| transition.at >= cursor);
        // An end that was moved or removed since must not end the policy at the receiver.
        let end = transitions::end_of(self.current.event_for(filter));
        let is_boundary = |found: &Transition| {
            found.kind == PolicyKind::Start || found.kind == PolicyKind::End && found.end == end
        };
        let best = open
            .max_by_key(|found| (is_boundary(found), found.kind != PolicyKind::Cancel, found.at));
        let Some(best) = best else { return matched };
        let accepts_newest = filter.types.is_empty() || filter.types.contains(newest);
        Some(if !accepts_newest || may_hide && is_boundary(best) {
            best.kind.as_str()
        } else {
            newest
        })
    }

    /// The type of the next attempt. A plain callback gets an undelivered start before an end;
    /// then the second value is the cursor from which the end is still to be delivered.
    pub(super) fn next(
        &self,
        ledger: &Ledger,
        subscription: &Subscription,
    ) -> (Option<&'static str>, Option<Index>) {
        let selected = self.select(ledger, subscription);
        if selected != Some(PolicyKind::End.as_str())
            || subscription.target.format() != Format::Plain
        {
            return (selected, None);
        }
        let cursor = Progress(subscription.id).cursor(&ledger.pages, &self.current.uid);
        let open = self.matching(ledger, &subscription.filter).filter(|found| found.at >= cursor);
        match open.filter(|found| found.kind == PolicyKind::Start).map(|start| start.at).max() {
            Some(start) => (Some(PolicyKind::Start.as_str()), Some(start + 1)),
            None => (selected, None),
        }
    }

    fn matching(&self, ledger: &Ledger, filter: &Filter) -> impl Iterator<Item = &Transition> {
        let uid = &self.current.uid;
        let mut all = self.edits.get_or_init(|| transitions::of_edits(ledger, uid));
        if filter.approved {
            all = self.decisions.get_or_init(|| transitions::of_decisions(ledger, uid, all));
        }
        let facts = self.current.facts(filter, self.decided);
        all.iter().filter(move |found| {
            filter.matches(&Facts { kind: found.kind.as_str(), office: found.office, ..facts })
        })
    }
}

/// The cursor that selects an event's entries from this time on, by their authors' clocks.
pub(super) fn cursor_at(ledger: &Ledger, uid: &str, time: i64) -> Index {
    let mut entries = ledger.events.past(&ledger.pages, &ledger.events.about(uid)).into_iter();
    entries.find(|at| ledger.graph.node(*at).time >= time).unwrap_or_else(|| ledger.graph.len())
}

/// Which subscriptions of any office an event affects.
pub(crate) struct Concern {
    /// The last entry that changed the event or decided on it.
    pub(crate) entry: Index,
    current: Current,
}

impl Concern {
    /// `None` if the event does not exist.
    pub(crate) fn of(ledger: &Ledger, uid: &str) -> Option<Self> {
        let entry = finality::last(ledger, uid)?;
        Some(Self { entry, current: Current::of(ledger, uid, DeliveryState::Tentative) })
    }

    /// Whether the system subscribes to the newest version or to an earlier transition.
    pub(crate) fn is_of(&self, ledger: &Ledger, system: &System) -> bool {
        let (current, filter) = (&self.current, &system.filter);
        current.changed_at(ledger, filter) >= system.since
            && filter.matches(&current.facts(filter, true))
            || current.tracks_history(filter)
                && Selector::new(current, true)
                    .matching(ledger, filter)
                    .any(|transition| ledger.graph.node(transition.at).time >= system.since)
    }
}
