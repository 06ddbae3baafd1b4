//! The events that an external system may hold after this node was restored from a backup.
//!
//! The node has no record of deliveries after its backup. For example, a policy is published, delivered and erased after it. The
//! system still needs the cancellation, so this file infers from the log what it may have received. The node fetches the lost
//! entries from other offices while it catches up. Each subscription stores their range as [`CATCH_UP`].

use std::collections::BTreeSet;

use fasti_base::disk::Pages;
use fasti_events::event::unflatten;
use fasti_events::place::{CALENDAR, DEFAULT_CALENDAR};
use fasti_model::systems::subscription::{Facts, Matches as _};
use fasti_model::systems::{Subscription, SubscriptionId};
use fasti_policy::fields::{OFFICES, Term};
use fasti_policy::timeline::Timeline;
use fasti_policy::{self as policy, PolicyKind, parts};
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::systems::Filter;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Statement;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use serde_json::Value;

use crate::current::Current;
use crate::interest::Interest;
use crate::progress::CATCH_UP;
use crate::{Outbox, StepContext};

/// The node keeps its own range under this ID, for the subscriptions that are added later. Real IDs have 48 bits.
pub(crate) const NODE: SubscriptionId = SubscriptionId(2 << 48);

/// Records which entries arrive while the node catches up. At the end, warns of events that it cannot cancel.
pub(crate) fn track_catch_up(outbox: &mut Outbox, cx: StepContext<'_>, is_catching_up: bool) {
    // `subscriptions_changed` stays set from the start until the node has caught up, so other steps read no rows.
    let first_fetched = match outbox.subscriptions_changed {
        true => record_catch_up(outbox, cx.state.log, is_catching_up),
        false => Index::MAX,
    };

    let count = count_erased_since(cx.state, first_fetched);
    if count > 0 {
        outbox.alarms.push(format!(
                "events created and erased after the backup: {count}. This node no longer has their IDs, so its systems may still have them; \
                cancel each with `fasti subscription replay NAME --event UID`"
        ));
    }
}

/// Opens or closes each subscription's range of fetched entries. Returns the first entry of the ranges that it closes,
/// or else [`Index::MAX`].
fn record_catch_up(outbox: &mut Outbox, log: &Replica, is_catching_up: bool) -> Index {
    let mut first_fetched = Index::MAX;
    for id in outbox.queues.keys().chain([&NODE]) {
        let range = match (CATCH_UP.get(&outbox.pages, *id), is_catching_up) {
            // The catch-up begins.
            (None, true) => (outbox.entries, Index::MAX),
            // It has just ended.
            (Some((first, Index::MAX)), false) => {
                if *id != NODE {
                    first_fetched = first_fetched.min(first);
                }
                (first, log.graph().len())
            }
            _ => continue,
        };
        CATCH_UP.set(&mut outbox.pages, *id, &range);
    }
    first_fetched
}

/// Treats a new subscription like one from before this node's restore or recovery, which may have lost it. Its system can
/// then hold a policy that was canceled while the node was down.
pub(crate) fn include_subscription(pages: &mut Pages, id: SubscriptionId) {
    // Until the node has caught up, `record_catch_up` includes every subscription.
    if let Some((_, caught_up_at)) = CATCH_UP.get(pages, NODE)
        && caught_up_at != Index::MAX
    {
        CATCH_UP.set(pages, id, &(caught_up_at, caught_up_at));
    }
}

/// Whether a program may hold a policy that this office confirmed before a restore, so that it must hear of that policy's end.
pub(crate) fn was_confirmed(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
) -> bool {
    let Some((_, caught_up_at)) = CATCH_UP.get(pages, subscription.id) else { return false };
    let state = current.state;
    let source = &current.source;
    let mut receipts = own_receipts(state, history::entries(state.calendars, source));
    !subscription.target.is_calendar() && receipts.any(|at| at < caught_up_at)
}

/// This office's receipts that confirm any of these entries.
fn own_receipts(
    state: State<'_>,
    entries: impl IntoIterator<Item = Index>,
) -> impl Iterator<Item = Index> {
    let receipts =
        entries.into_iter().flat_map(|at| state.calendars.receipts().naming(at, Claim::Confirmed));
    receipts.filter(|at| state.log.is_own_key(&state.log.graph().author(*at)))
}

/// Whether a system may have received, before a restore, a policy that was erased or no longer applies to this office.
pub(crate) fn may_hold(pages: &Pages, subscription: &Subscription, current: &Current<'_>) -> bool {
    let Some((_, caught_up_at)) = CATCH_UP.get(pages, subscription.id) else { return false };
    let state = current.state;
    let parent = policy_of_removed_part(current);
    let uid = parent.as_ref().unwrap_or(&current.source);
    let entries = state.calendars.documents().past(&state.calendars.documents().about(uid));

    let predates_restore = entries.first().is_some_and(|first| *first < caught_up_at);
    if subscription.target.is_mail() || policy::candidate_id(uid).is_none() || !predates_restore {
        return false;
    }

    let facts = current.facts(Interest::anywhere(&subscription.filter));
    let is_part = *uid != current.uid;
    if !may_have_matched(state.log, &subscription.filter, facts, &entries, is_part) {
        return false;
    }

    if facts.gone {
        // Only this office's receipts still tell a delivered policy from a draft.
        return own_receipts(state, entries).next().is_some();
    }
    !state.calendars.projection().is_draft(uid) && ever_covered_this_office(state, uid, &entries)
}

/// Whether a system may have received, before a restore, an earlier version of an event whose newest its filter leaves out.
///
/// For example, a filter selects Boston's changes. After the backup, Boston creates an event, which is delivered, and Denver moves
/// it. The restored node has no record of that copy. Policies need no such guess, because their earlier changes are sent again.
pub(crate) fn may_hold_earlier(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
) -> bool {
    let Subscription { id, filter, target, .. } = subscription;
    if current.is_policy() || target.mails_attendees() {
        return false;
    }
    let Some((first, caught_up_at)) = CATCH_UP.get(pages, *id) else { return false };

    let state = current.state;
    let source = &current.source;
    let facts = current.facts(subscription.into());
    let was_selected = |edit: Index| {
        let office = state.log.graph().author(edit);
        filter.matches(&Facts { kind: "event_update", office, ..facts })
    };

    let mut earlier = history::edits(state, source);
    earlier.pop();
    earlier.into_iter().filter(|edit| (first..caught_up_at).contains(edit)).any(was_selected)
}

/// Whether an event that is outside a filter's calendars was in one of them before a restore, so that the system may hold it.
pub(crate) fn was_in_calendars(
    pages: &Pages,
    subscription: &Subscription,
    current: &Current<'_>,
) -> bool {
    let Some((_, caught_up_at)) = CATCH_UP.get(pages, subscription.id) else { return false };
    let source = &current.source;
    let State { log, calendars } = current.state;
    let footprints = calendars.documents().footprints(log.graph(), source);
    let first_edit = footprints.matching(|entry| entry.is_edit).into_iter().next();
    let moves = footprints.matching(|edit| edit.writes(CALENDAR));

    let mut placements = first_edit.into_iter().chain(moves).filter(|edit| *edit < caught_up_at);
    placements.any(|edit| subscription.filter.calendars.contains(&calendar_after(current, edit)))
}

/// The calendar that an event was in after one of its edits.
fn calendar_after(current: &Current<'_>, edit: Index) -> String {
    let state = current.state;
    let source = &current.source;
    let fields = history::fields_at(state, source, |at| state.log.graph().is_ancestor(at, &[edit]));
    let event = unflatten(&fields.unwrap_or_default());
    event.get(CALENDAR).and_then(Value::as_str).unwrap_or(DEFAULT_CALENDAR).to_owned()
}

/// Finds the policy of a removed meeting, deadline or marker by the prefix of its UID. Only a delivery's row names that policy,
/// and a restore loses the rows.
fn policy_of_removed_part(current: &Current<'_>) -> Option<String> {
    if !parts::is_part(&current.source) {
        return None;
    }
    let family = parts::family(&current.source);
    current
        .state
        .calendars
        .projection()
        .policy_uids()
        .into_iter()
        .find(|uid| parts::family(uid) == family)
}

/// Whether a filter may have selected any of a policy's entries. Their types are taken as unknown, and an erased policy as
/// approved and in the calendar of policies.
fn may_have_matched(
    log: &Replica,
    filter: &Filter,
    facts: Facts<'_>,
    entries: &[Index],
    is_part: bool,
) -> bool {
    let kinds = match is_part {
        true => vec!["event_update"],
        false => PolicyKind::ALL.map(PolicyKind::as_str).to_vec(),
    };
    let calendar = if facts.calendar.is_empty() { policy::POLICIES } else { facts.calendar };
    let earlier = Facts { calendar, approved: facts.approved || facts.gone, gone: false, ..facts };

    entries.iter().any(|at| {
        let office = log.graph().author(*at);
        kinds.iter().any(|kind| filter.matches(&Facts { kind, office, ..earlier }))
    })
}

/// Whether this office was in the audience of a policy's first version, or of one that changed the audience.
fn ever_covered_this_office(state: State<'_>, uid: &str, entries: &[Index]) -> bool {
    let graph = state.log.graph();
    let sets_audience = |at: Index| {
        let mut fields = edit_of(graph, at).into_iter().flat_map(|edit| edit.fields);
        fields.any(|(path, _)| Term::at(&path).is_some_and(|term| term.name == OFFICES.name))
    };

    let mut versions = entries.iter().filter(|at| **at == entries[0] || sets_audience(**at));
    versions.any(|version| {
        let fields = history::fields_at(state, uid, |at| graph.is_ancestor(at, &[*version]));
        fields.is_some_and(|fields| {
            Timeline::of(&unflatten(&fields)).ever_covers(&state.log.origin())
        })
    })
}

/// Counts the events whose entries all lie at or after `first`, and have lost their content.
fn count_erased_since(state: State<'_>, first: Index) -> usize {
    let log = state.log;
    let mut subjects = BTreeSet::new();
    for at in log.erasures().all().range(first..).filter(|at| log.is_accepted(**at)) {
        if let Some(Statement::Erase(erase)) = log.statement(*at) {
            subjects.extend(erase.events);
        }
    }

    let is_lost = |at: Index| at >= first && log.graph().body(at).is_none();
    subjects
        .iter()
        .filter(|about| state.calendars.documents().past(about).into_iter().all(is_lost))
        .count()
}
