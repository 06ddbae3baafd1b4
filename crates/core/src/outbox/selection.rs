//! Whether a subscription gets an event, and under which type.

use std::cell::OnceCell;

use super::delivery::{Current, Interest};
use super::holding::{Ruling, Standing};
use super::keys::key;
use super::progress::Progress;
use super::transitions::{self, Transition};
use super::{discarded, origin, restored};
use crate::base::disk::{Pages, Table};
use crate::base::mutation::{Mutation, is};
use crate::events::policy_terms::Policy;
use crate::model::systems::subscription::Facts;
use crate::model::systems::{Confirmed, DeliveryState, Filter, Format, Subscription};
use crate::policy::{self, PolicyKind, parts};
use crate::replication::log::graph::Index;
use crate::state::rules::history::only_sets_type;

/// Matches one event against subscriptions. Reads the event's history at most once.
pub(super) struct Selector<'a> {
    current: &'a Current<'a>,
    /// Whether subscriptions to approved versions are affected.
    decided: bool,
    edits: OnceCell<Vec<Transition>>,
    decisions: OnceCell<Vec<Transition>>,
    effective: OnceCell<Vec<Transition>>,
}

impl<'a> Selector<'a> {
    pub(super) fn new(current: &'a Current<'a>, decided: bool) -> Self {
        Self {
            current,
            decided,
            edits: OnceCell::new(),
            decisions: OnceCell::new(),
            effective: OnceCell::new(),
        }
    }

    /// The type to deliver, given what the subscription has confirmed; `None` to deliver nothing.
    pub(super) fn select(
        &self,
        pages: &Pages,
        subscription: &Subscription,
    ) -> Option<&'static str> {
        let cursor = || Progress(subscription.id).cursor(pages, &self.current.uid);
        self.select_from(pages, subscription, cursor)
    }

    /// Like [`Self::select`], for the transitions from `cursor` on.
    pub(super) fn select_from(
        &self,
        pages: &Pages,
        subscription: &Subscription,
        cursor: impl Fn() -> Index,
    ) -> Option<&'static str> {
        let (current, filter) = (self.current, &subscription.filter);
        let interest = Interest::from(subscription);
        if discarded::needs_recall(pages, subscription, current) {
            let last =
                pages.read_as::<Confirmed>(Table::Confirmed, &key(subscription.id, &current.uid));
            let kind =
                if current.is_policy() { PolicyKind::Cancel.as_str() } else { "event_cancel" };
            return last.is_none_or(|last| last.state != DeliveryState::Cancelled).then_some(kind);
        }
        let filtered = self.filtered(pages, subscription, &cursor);
        if !current.has_versions() || current.is_absent(interest) {
            return filtered;
        }
        let (facts, newest) = (current.facts(interest, true), current.kind_for(interest));
        if facts.gone || filter.approved && !facts.approved {
            return filtered;
        }
        let known = self.known_ruling(pages, subscription);
        let [start, update] = [PolicyKind::Start, PolicyKind::Update].map(PolicyKind::as_str);
        let is_first =
            known.is_none() && newest == update && filter.matches(&Facts { kind: start, ..facts });
        if is_first && current.arrives_late(interest) {
            return Some(start);
        }
        let kind = filtered.or_else(|| {
            known.as_ref().filter(|known| **known != current.ruling(interest))?;
            let wanted = [newest, update, start].into_iter().find(|kind| filter.accepts(kind));
            Some(wanted.filter(|_| current.is_policy()).unwrap_or(newest))
        })?;
        let is_plain = subscription.target.format() == Format::Plain;
        if !current.is_policy() || newest == PolicyKind::Cancel.as_str() {
            // Plain callbacks dispatch on the type, and ignore the state.
            return Some(if is_plain && current.is_ended(interest) { newest } else { kind });
        }
        if self.is_reinstated(pages, subscription) {
            // `next` sends the start before an end.
            return Some(if is_plain && kind == PolicyKind::End.as_str() { kind } else { start });
        }
        // A decision alone must not look like a second start.
        let is_repeat = is_plain && known.is_some() && kind == start && !current.is_retyped() && {
            let cursor = cursor();
            !self.matching(interest).any(|found| found.at >= cursor && found.kind.as_str() == kind)
        };
        Some(if is_repeat && filter.accepts(update) { update } else { kind })
    }

    /// What the system last learned of the policy. `None` if it never accepted it.
    fn known_ruling(&self, pages: &Pages, subscription: &Subscription) -> Option<Ruling> {
        let (id, uid) = (subscription.id, &self.current.uid);
        match Progress(id).holding(pages, &parts::family(uid)) {
            Some(holding) => Some(holding.ruling),
            // Releases 0.1 and 0.2 stored only this row.
            None => pages.read(Table::Confirmed, &key(id, uid)).map(|_| Ruling::default()),
        }
    }

    /// Whether the system takes starts, and was last told to drop the policy.
    fn is_reinstated(&self, pages: &Pages, subscription: &Subscription) -> bool {
        let (id, uid) = (subscription.id, &self.current.uid);
        let was_dropped = match Progress(id).holding(pages, &parts::family(uid)) {
            Some(holding) => holding.ruling.status.is_some_and(Standing::is_ended),
            // Releases 0.1 and 0.2 stored only this row.
            None => pages
                .read_as::<Confirmed>(Table::Confirmed, &key(id, uid))
                .is_some_and(|last| last.kind == PolicyKind::Cancel.as_str()),
        };
        was_dropped && subscription.filter.accepts(PolicyKind::Start.as_str())
    }

    /// Whether a canceled event has left the filter's calendars since Fasti copied it to a synced calendar.
    pub(super) fn cancels_stray_copy(&self, pages: &Pages, subscription: &Subscription) -> bool {
        let (current, calendars) = (self.current, &subscription.filter.calendars);
        !calendars.is_empty()
            && !subscription.target.is_mail()
            && !current.has_versions()
            && current.state_for(subscription.into()) == DeliveryState::Cancelled
            && !calendars.contains(current.facts(subscription, true).calendar)
            && origin::is_exported(pages, subscription.id, &current.uid)
    }

    /// Warns if a delivered event is now outside the filter's calendars. A cancellation would tell the system's users
    /// that the event does not take place, and an update would disclose another calendar.
    pub(super) fn stale_copy_warning(
        &self,
        pages: &Pages,
        subscription: &Subscription,
    ) -> Option<String> {
        let (Subscription { id, name, filter, .. }, uid) = (subscription, &self.current.uid);
        if filter.calendars.is_empty() || parts::is_part(uid) {
            return None;
        }
        let calendar = self.current.facts(subscription, true).calendar;
        if calendar.is_empty() || filter.calendars.contains(calendar) {
            return None;
        }
        let last = pages.read_as::<Confirmed>(Table::Confirmed, &key(*id, uid))?;
        (last.state != DeliveryState::Cancelled).then(|| {
            format!("event {uid:?} is no longer in the calendars of subscription {name:?}, which keeps an outdated copy")
        })
    }

    /// The type that corrects a discarded change, whatever the types, offices and calendar of the remaining ones.
    fn correction(&self, pages: &Pages, subscription: &Subscription) -> Option<&'static str> {
        let (current, filter) = (self.current, &subscription.filter);
        if !discarded::needs_correction(pages, subscription, current) {
            return None;
        }
        let newest = current.kind_for(subscription.into());
        let is_live_policy = current.is_policy() && newest != PolicyKind::Cancel.as_str();
        let kinds = [newest, PolicyKind::Update.as_str(), PolicyKind::Start.as_str()];
        let wanted = kinds.into_iter().find(|kind| is_live_policy && filter.accepts(kind));
        let scope = Filter { approved: filter.approved, room: filter.room, ..Filter::default() };
        scope
            .matches(&current.facts(subscription, self.decided))
            .then_some(wanted.unwrap_or(newest))
    }

    /// The type that the filter alone selects.
    fn filtered(
        &self,
        pages: &Pages,
        subscription: &Subscription,
        cursor: impl FnOnce() -> Index,
    ) -> Option<&'static str> {
        let (filter, uid) = (&subscription.filter, &self.current.uid);
        let interest = Interest::from(subscription);
        let facts = self.current.facts(interest, self.decided);
        let newest = self.current.kind_for(interest);
        // A system that switched to approved versions may still have others.
        let is_unapproved = filter.approved
            && (self.current.is_policy() || parts::is_part(uid))
            && !self.current.facts(interest, true).approved;
        if is_unapproved || self.current.is_absent(interest) {
            let has_it =
                match pages.read_as::<Confirmed>(Table::Confirmed, &key(subscription.id, uid)) {
                    Some(confirmed) => confirmed.state != DeliveryState::Cancelled,
                    None => restored::may_hold(pages, subscription, self.current),
                };
            return has_it.then_some(newest);
        }
        if self.cancels_stray_copy(pages, subscription) {
            return Some(newest);
        }
        // The UID of a deleted confidential event, or of an erased policy, which may have been a draft, goes only to
        // systems that may have the event.
        let is_guarded = || {
            policy::candidate_id(uid).is_some()
                || self.current.calendars.people().of(uid).is_secret == Some(true)
        };
        let may_hold = facts.gone && restored::may_hold(pages, subscription, self.current);
        let is_plain = subscription.target.format() == Format::Plain;
        // For the plain format, the revision row below is that evidence.
        if facts.gone && !may_hold && !is_plain && is_guarded() {
            let tables = [Table::Confirmed, Table::Owed, Table::Agreed];
            tables.into_iter().find_map(|table| pages.read(table, &key(subscription.id, uid)))?;
        }
        if !facts.gone && subscription.target.is_calendar() && subscription.target.is_import_only()
        {
            return None;
        }
        if is_plain && facts.gone {
            // Plain callbacks expect only the types they subscribed to.
            if !may_hold {
                Progress(subscription.id).revision(pages, uid)?;
            }
            return Some(policy::candidate_id(uid).map_or(newest, |_| PolicyKind::Cancel.as_str()));
        }
        // Plain callbacks dispatch on the type, so an update must not replace an undelivered start.
        let may_hide = is_plain && newest == PolicyKind::Update.as_str();
        let matched = filter
            .matches(&facts)
            .then_some(newest)
            .or_else(|| self.correction(pages, subscription));
        if matched.is_some() && !may_hide
            || !self.current.tracks_history(filter)
            || is(Mutation::LastTypeOnly)
        {
            return matched;
        }
        let cursor = cursor();
        let open = self.matching(interest).filter(|transition| transition.at >= cursor);
        // An end that was moved or removed since must not end the policy at the receiver.
        let end = self.current.event_for(interest).policy().and_then(Policy::end);
        let is_boundary = |found: &Transition| {
            found.kind == PolicyKind::Start || found.kind == PolicyKind::End && found.end == end
        };
        let best = open
            .max_by_key(|found| (is_boundary(found), found.kind != PolicyKind::Cancel, found.at));
        let Some(best) = best else { return matched };
        Some(if !filter.accepts(newest) || may_hide && is_boundary(best) {
            best.kind.as_str()
        } else {
            newest
        })
    }

    /// The type of the next attempt. A plain callback gets an undelivered start before an end;
    /// then the second value is the cursor from which the end is still to be delivered.
    pub(super) fn next(
        &self,
        pages: &Pages,
        subscription: &Subscription,
    ) -> (Option<&'static str>, Option<Index>) {
        let selected = self.select(pages, subscription);
        if selected != Some(PolicyKind::End.as_str())
            || subscription.target.format() != Format::Plain
        {
            return (selected, None);
        }
        let cursor = Progress(subscription.id).cursor(pages, &self.current.uid);
        let open = self.matching(subscription.into()).filter(|found| found.at >= cursor);
        match open.filter(|found| found.kind == PolicyKind::Start).map(|start| start.at).max() {
            Some(start) => (Some(PolicyKind::Start.as_str()), Some(start + 1)),
            None if self.is_reinstated(pages, subscription) => {
                (Some(PolicyKind::Start.as_str()), Some(cursor))
            }
            None => (selected, None),
        }
    }

    pub(super) fn matching(&self, interest: Interest<'_>) -> impl Iterator<Item = &Transition> {
        let filter = interest.filter;
        let Current { log, calendars, uid, record, .. } = self.current;
        let mut all = self.edits.get_or_init(|| transitions::of_edits(log, calendars, uid));
        match record {
            Some(record) if filter.approved => {
                all = self.decisions.get_or_init(|| transitions::of_decisions(record, all));
            }
            Some(record) if interest.shows_effective => {
                all = self.effective.get_or_init(|| transitions::of_effective(record, all));
            }
            _ => {}
        }
        let facts = self.current.facts(interest, self.decided);
        all.iter().filter(move |found| {
            let approved = facts.approved
                || filter.approved
                    && found.kind == PolicyKind::End
                    && only_sets_type(log, found.at);
            filter.matches(&Facts {
                kind: found.kind.as_str(),
                office: found.office,
                approved,
                ..facts
            })
        })
    }
}
