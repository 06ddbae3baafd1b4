//! Reads what one external system should hold of one event, as plain values for `plan`. It follows from the subscription and
//! the event's record alone.
//!
//! [`Sent`] is the newest state that was queued for the system before.
//!
//! [`Presence`] says which systems need the event at all. The event is `Live` for one that may have it, `Withheld` from one that
//! may not, as a draft is, and `Gone` if it has no accepted edit. An entry is *discarded* if validation no longer accepts it.

use std::cell::OnceCell;

use fasti_events::policy_terms::Policy;
use fasti_model::systems::Subscription;
use fasti_model::systems::subscription::{Facts, Matches as _};
use fasti_policy::{self as policy, PolicyKind, parts};
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;
use fasti_state::State;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::history;
use fasti_state::rules::succession::all_successors;

use crate::current::Current;
use crate::interest::Interest;
use crate::plan::{Digests, Presence, Selection, System, Version};
use crate::revision;
use crate::row::{Row, Sent};

/// One event, as one subscription should have it.
pub(crate) struct Desired<'a> {
    pub(crate) current: &'a Current<'a>,
    subscription: &'a Subscription,
    pub(crate) interest: Interest<'a>,
    facts: Facts<'a>,
    pub(crate) presence: Presence,
    /// The type of the newest version.
    pub(crate) kind: &'static str,
    digests: OnceCell<Option<Digests>>,
}

pub(crate) fn desired<'a>(subscription: &'a Subscription, current: &'a Current<'a>) -> Desired<'a> {
    let interest = Interest::from(subscription);
    let facts = current.facts(interest);
    let mut kind = current.kind_for(interest);
    let presence = presence(subscription, current, interest, &facts);

    // Plain callbacks expect only the types they subscribed to, but a policy without edits has an ordinary event's type.
    let is_gone = matches!(presence, Presence::Gone { .. });
    if is_gone && interest.is_plain && policy::candidate_id(&current.uid).is_some() {
        kind = PolicyKind::Cancel.as_str();
    }
    Desired { current, subscription, interest, facts, presence, kind, digests: OnceCell::new() }
}

/// Whether the system may have the event, or at most needs its cancellation.
fn presence(
    subscription: &Subscription,
    current: &Current<'_>,
    interest: Interest<'_>,
    facts: &Facts<'_>,
) -> Presence {
    let Subscription { filter, target, .. } = subscription;
    // A system that switched to approved versions may still have others.
    let is_unapproved = filter.approved && lacks_approval(current, facts);
    if is_unapproved || current.is_absent(interest) {
        return Presence::Withheld;
    }

    if !facts.gone {
        return if target.is_receive_only_calendar() { Presence::Ignored } else { Presence::Live };
    }

    // The event has no accepted edit: it was erased, or its author was removed.
    if interest.is_plain {
        return Presence::Gone { is_announced: false };
    }
    if !filter.matches(facts) {
        return Presence::Ignored;
    }
    // An erased policy may have been a draft.
    let may_be_policy = policy::candidate_id(&current.uid).is_some();
    let is_announced =
        !may_be_policy && current.state.calendars.people().of(&current.uid).is_secret != Some(true);
    Presence::Gone { is_announced }
}

/// Whether the event is a policy, or a part of one, that was never approved.
fn lacks_approval(current: &Current<'_>, facts: &Facts<'_>) -> bool {
    if !parts::is_part(&current.uid) {
        return !facts.approved && current.is_policy();
    }
    if !facts.approved {
        return true;
    }
    // The facts also count an approval that is void now.
    let has_policy = current.source != current.uid;
    has_policy && !current.has_approval()
}

impl<'a> Desired<'a> {
    pub(crate) fn system(&self) -> System<'a> {
        let Subscription { filter, target, .. } = self.subscription;
        System {
            filter,
            is_plain: self.interest.is_plain,
            is_mail: target.is_mail(),
            keeps_copies: target.mails_attendees() || target.is_import_only(),
        }
    }

    /// The version for a system that was last sent `sent`.
    pub(crate) fn version(&self, sent: &Sent) -> Version {
        let Self { current, interest, presence, kind, .. } = *self;
        let is_policy = current.is_policy();
        let has_versions = current.has_versions();
        let is_ordinary = !is_policy && !has_versions;
        let selection = self.selection();

        // Reading the history is costly, and most systems need only the newest change.
        let may_select_earlier = selection.tracks_history && !selection.is_selected;
        let is_first_approved = interest.filter.approved && sent.revision.is_none();
        let needs_history = interest.is_plain || may_select_earlier || is_first_approved;

        Version {
            presence,
            kind,
            state: current.state_for(interest),
            selection,
            is_policy,
            arrives_late: kind == PolicyKind::Update.as_str() && current.arrives_late(interest),
            is_retyped: !is_ordinary && current.is_retyped(),
            is_approved_as_is: current.is_approved_as_is(),
            ruling: has_versions.then(|| revision::ruling(current, interest)),
            last_decision: current.last_decision(),
            end: current.event_for(interest).policy().and_then(Policy::end),
            erased_before: self.erased_before(sent),
            transitions: match needs_history && !is_ordinary {
                true => current.transitions(interest).copied().collect(),
                false => Vec::new(),
            },
        }
    }

    fn selection(&self) -> Selection {
        let filter = &self.subscription.filter;
        let scope = Filter { approved: filter.approved, room: filter.room, ..Filter::default() };
        let selects = |kind| filter.matches(&Facts { kind, ..self.facts });
        Selection {
            is_selected: selects(self.kind),
            is_selected_as_start: selects(PolicyKind::Start.as_str()),
            is_in_scope: scope.matches(&self.facts),
            is_outside_calendars: self.is_outside_calendars(),
            tracks_history: self.current.tracks_history(filter),
        }
    }

    /// Whether the system is not sent the event only because it is a receive-only calendar.
    pub(crate) fn is_left_out_by_direction(&self) -> bool {
        self.presence == Presence::Ignored && !self.facts.gone
    }

    /// Whether the event is outside the filter's calendars. A tombstone has no calendar.
    pub(crate) fn is_outside_calendars(&self) -> bool {
        let wanted = &self.subscription.filter.calendars;
        let calendar = self.facts.calendar;
        !wanted.is_empty() && !calendar.is_empty() && !wanted.contains(calendar)
    }

    /// The digests that show whether the system has this state already. `None` if it gets every change, even one that leaves
    /// the content as it is.
    pub(crate) fn digests(&self) -> Option<Digests> {
        let Self { current, interest, .. } = self;
        let is_compared = interest.is_plain || current.has_versions();
        *self.digests.get_or_init(|| is_compared.then(|| revision::digests(current, *interest)))
    }

    pub(crate) fn revision(&self) -> Option<[u8; 32]> {
        self.digests().map(|digests| digests.revision)
    }

    /// Records in the row that this state may arrive. Returns whether that changed it.
    pub(crate) fn note_sent(&self, row: &mut Row) -> bool {
        let sent = Sent {
            revision: self.revision(),
            decision: self.current.last_decision(),
            history: self.last_entry().map(|last| (last, self.count_discarded(last))),
            erased_before: self.erased_before(&row.sent),
            policy: self.policy(&row.sent).cloned(),
        };
        let is_changed = row.sent != sent;
        row.sent = sent;
        is_changed
    }

    /// For a part, its policy's UID. Once the part is removed, only the sent state has it.
    fn policy<'b>(&'b self, sent: &'b Sent) -> Option<&'b String> {
        let Current { uid, source, .. } = self.current;
        if source == uid { sent.policy.as_ref() } else { Some(source) }
    }

    /// For a withheld event: the entry after its last erasure. Otherwise 0.
    fn erased_before(&self, sent: &Sent) -> Index {
        if self.presence != Presence::Withheld {
            return 0;
        }
        let state = self.current.state;
        let uid = &self.current.uid;
        let erasures = history::erasures(state, self.policy(sent).unwrap_or(uid));
        erasures.into_iter().max().map_or(0, |last| last + 1)
    }

    /// The event's last entry. `None` if the filter selects every change, including the one that a discard causes.
    pub(crate) fn last_entry(&self) -> Option<Index> {
        let Filter { types, offices, calendars, .. } = &self.subscription.filter;
        if types.is_empty() && offices.is_empty() && calendars.is_empty() {
            return None;
        }
        let state = self.current.state;
        let Current { uid, source, .. } = self.current;
        let mut entries = history::entries(state.calendars, source);

        // A successor cancels a meeting or a deadline without any entry about their policy.
        if uid != source {
            let scope = Scope::now(state);
            for successor in all_successors(scope, source) {
                entries.extend(scope.statements(&successor).accepted.keys());
            }
        }
        entries.into_iter().max()
    }

    /// Whether an entry behind a sent state has since been discarded, or accepted again.
    pub(crate) fn has_other_history_than(&self, sent: &Sent) -> bool {
        sent.history.is_some_and(|(last, discarded)| self.count_discarded(last) != discarded)
    }

    /// The number of the event's entries up to `last` that validation does not accept, as after their author's removal.
    fn count_discarded(&self, last: Index) -> usize {
        let source = &self.current.source;
        let State { log, calendars } = self.current.state;
        // Most logs have no such entry, which spares reading a long history for each edit.
        if log.graph().rejected == 0 && log.graph().deferred.is_empty() {
            return 0;
        }

        let entries = history::entries(calendars, source).into_iter();
        entries.filter(|at| *at <= last && !log.is_accepted(*at)).count()
    }
}
