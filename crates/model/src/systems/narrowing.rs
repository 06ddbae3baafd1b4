//! Decides whether an edit of a subscription takes a right from its system, or names another system.

use std::collections::BTreeSet;

use fasti_replication::notice::systems::Filter;

use super::kind::Direction;
use super::subscription::{Pause, Subscription, Target};

/// The options that, like the URL, decide who gets deliveries.
const RECIPIENT_OPTIONS: [&str; 5] = ["to", "api", "name", "exchange", "routing_key"];
/// The options that name a further recipient, a source of edits, or a manager. Adding one takes nothing away.
const GRANTING_OPTIONS: [&str; 4] = ["notices", "replies", "address", "token"];

/// Whether `old` lets anyone read or write something that `new` does not.
pub fn loses_access(old: &Subscription, new: &Subscription) -> bool {
    let is_paused = !needs_resuming(old) && needs_resuming(new);
    let mut rights = rights(&old.target).into_iter().zip(rights(&new.target));
    is_paused
        || old.secrets.first() != new.secrets.first()
        || rights.any(|(had, has)| had && !has)
        || is_redirected(&old.target, &new.target)
        || is_narrowed(&old.filter, &new.filter)
}

/// Whether deliveries may reach another system than before. A new password does not count.
pub fn has_other_recipient(old: &Target, new: &Target) -> bool {
    recipient(old) != recipient(new)
}

/// Whether a subscription has a pause that a new API token does not end.
fn needs_resuming(subscription: &Subscription) -> bool {
    !matches!(subscription.pause, None | Some(Pause::TokenExpired))
}

/// The parts of a target that select its recipient.
fn recipient(target: &Target) -> impl PartialEq + use<> {
    let query = target.url.split_once('?').map(|(_, query)| query.to_owned());
    let options = RECIPIENT_OPTIONS.map(|name| target.options.non_null(name).cloned());
    (target.shown(), query, options)
}

/// Whether a system may get events, send edits, read private details, read unapproved changes, and read proposals.
fn rights(target: &Target) -> [bool; 5] {
    [
        target.direction() != Direction::Receive,
        target.direction() != Direction::Send,
        target.gets_private_details(),
        !target.shows_effective(),
        !target.omits_proposals(),
    ]
}

fn is_redirected(old: &Target, new: &Target) -> bool {
    let is_changed = |name| old.options.non_null(name) != new.options.non_null(name);
    let granted = GRANTING_OPTIONS.into_iter().filter(|name| old.options.non_null(name).is_some());
    old.url != new.url || granted.chain(RECIPIENT_OPTIONS).any(is_changed)
}

fn is_narrowed(old: &Filter, new: &Filter) -> bool {
    let Filter { types, calendars, offices, approved, room } = new;
    let losses = [
        loses_values(&old.types, types),
        loses_values(&old.calendars, calendars),
        loses_values(&old.offices, offices),
        *approved && !old.approved,
        // A room's calendar can also book that room.
        *room != old.room,
    ];
    losses.contains(&true)
}

/// An empty set selects all values.
fn loses_values<T: Ord>(old: &BTreeSet<T>, new: &BTreeSet<T>) -> bool {
    if new.is_empty() {
        return false;
    }
    old.is_empty() || !old.is_subset(new)
}
