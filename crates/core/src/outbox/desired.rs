//! What one system should hold of one event. It follows from the subscription and the event's record alone.

use std::cell::OnceCell;

use fasti_policy::{self as policy, PolicyKind, parts};
use fasti_replication::log::graph::Index;

use super::current::Current;
use super::interest::Interest;
use super::revision::revision;
use super::row::Sent;
use crate::model::systems::subscription::Facts;
use crate::model::systems::subscription::Matches as _;
use crate::model::systems::{Filter, Subscription};
use crate::state::rules::history;

/// Which systems need the event.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Presence {
    /// Those whose filter selects it.
    Live,
    /// Those that may hold a live copy, which they must drop.
    Withheld,
    /// It has no accepted edit. Unless that is announced, only systems that may know its UID need it.
    Gone { is_announced: bool },
    /// None.
    Ignored,
}

pub(super) struct Desired<'a> {
    pub(super) current: &'a Current<'a>,
    pub(super) subscription: &'a Subscription,
    pub(super) interest: Interest<'a>,
    pub(super) facts: Facts<'a>,
    pub(super) presence: Presence,
    /// The type of the newest version.
    pub(super) kind: &'static str,
    revision: OnceCell<Option<[u8; 32]>>,
}

pub(super) fn desired<'a>(subscription: &'a Subscription, current: &'a Current<'a>) -> Desired<'a> {
    let (Subscription { filter, target, .. }, uid) = (subscription, &current.uid);
    let interest = Interest::from(subscription);
    let (facts, mut kind) = (current.facts(interest), current.kind_for(interest));
    // A system that switched to approved versions may still have others.
    let is_unapproved =
        filter.approved && !facts.approved && (current.is_policy() || parts::is_part(uid));
    let has_policy_uid = policy::candidate_id(uid).is_some();
    let presence = match facts.gone {
        _ if is_unapproved || current.is_absent(interest) => Presence::Withheld,
        false if target.is_calendar() && target.is_import_only() => Presence::Ignored,
        false => Presence::Live,
        // Plain callbacks expect only the types they subscribed to.
        true if interest.is_plain => {
            kind = if has_policy_uid { PolicyKind::Cancel.as_str() } else { kind };
            Presence::Gone { is_announced: false }
        }
        true if !filter.matches(&facts) => Presence::Ignored,
        // An erased policy may have been a draft.
        true => Presence::Gone {
            is_announced: !has_policy_uid
                && current.calendars.people().of(uid).is_secret != Some(true),
        },
    };
    Desired { current, subscription, interest, facts, presence, kind, revision: OnceCell::new() }
}

impl Desired<'_> {
    /// Whether the filter would select the newest change under this type.
    pub(super) fn matches(&self, kind: &str) -> bool {
        self.subscription.filter.matches(&Facts { kind, ..self.facts })
    }

    /// Whether the filter selects the event, apart from the type, office and calendar of its changes.
    pub(super) fn is_in_scope(&self) -> bool {
        let Filter { approved, room, .. } = self.subscription.filter;
        Filter { approved, room, ..Filter::default() }.matches(&self.facts)
    }

    /// Whether the event is outside the filter's calendars. A tombstone has no calendar.
    pub(super) fn is_elsewhere(&self) -> bool {
        let (wanted, calendar) = (&self.subscription.filter.calendars, self.facts.calendar);
        !(wanted.is_empty() || calendar.is_empty() || wanted.contains(calendar))
    }

    /// `None` if the system gets every change, even one that leaves the content as it is.
    pub(super) fn revision(&self) -> Option<[u8; 32]> {
        let Self { current, interest, .. } = self;
        let is_compared = interest.is_plain || current.has_versions();
        *self.revision.get_or_init(|| is_compared.then(|| revision(current, *interest, false)))
    }

    /// What may have arrived once this state is queued after another.
    pub(super) fn sent(&self, before: &Sent) -> Sent {
        let Current { log, calendars, uid, source, .. } = self.current;
        let policy = (source != uid).then(|| source.clone()).or_else(|| before.policy.clone());
        let erasures = match self.presence {
            Presence::Withheld => history::erasures(log, calendars, policy.as_ref().unwrap_or(uid)),
            _ => Vec::new(),
        };
        Sent {
            revision: self.revision(),
            decision: self.current.last_decision(),
            history: self.last_entry().map(|last| (last, self.discarded(last))),
            erased_before: erasures.into_iter().max().map_or(0, |last| last + 1),
            policy,
        }
    }

    /// The event's last entry. `None` if the filter selects every change, including the one that a discard causes.
    pub(super) fn last_entry(&self) -> Option<Index> {
        let Filter { types, offices, calendars, .. } = &self.subscription.filter;
        let is_selective = !(types.is_empty() && offices.is_empty() && calendars.is_empty());
        is_selective.then(|| {
            history::entries(self.current.calendars, &self.current.source).into_iter().max()
        })?
    }

    /// Whether an entry behind a sent state has since been discarded, or accepted again.
    pub(super) fn voids(&self, sent: &Sent) -> bool {
        sent.history.is_some_and(|(last, discarded)| self.discarded(last) != discarded)
    }

    fn discarded(&self, last: Index) -> usize {
        let Current { log, calendars, source, .. } = self.current;
        let entries = history::entries(calendars, source).into_iter();
        entries.filter(|at| *at <= last && !log.is_accepted(*at)).count()
    }
}
