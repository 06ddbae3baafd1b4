//! The rule of feature level 6 for a field that one edit cleared and a concurrent one set: the newer edit wins, and the other
//! stays on offer.
//!
//! For example, Denver rewords an event's description, and Boston, unaware, clears it a minute later. The event has no
//! description, and a conflict offers Denver's.
//!
//! Below level 6, the value wins without a conflict, except in a policy's terms and in a schedule.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, Leaf};
use fasti_events::place::{CALENDAR, DEFAULT_CALENDAR, REMOVED};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED, RULES, START};
use fasti_events::{overrides, responses};
use fasti_policy::selection::covers;
use fasti_policy::{marks, text};
use fasti_replication::log::graph::Index;

use super::{Edits, Side, Write, Writes};

/// The extension properties that users set. Fasti writes the others.
const USERS_EXTENSIONS: [&str; 2] = [CALENDAR, "fasti:order"];
/// The members of a policy that only describe its publications.
const PUBLICATION_RECORDS: [&str; 3] = ["id", "type", "verbatim"];

/// False for responses, `sequence`, preserved iCalendar lines and Fasti's own marks, which have their own rules.
pub(crate) fn is_edited_by_users(path: &str) -> bool {
    if let Some(member) = path.strip_prefix("fasti:policy/") {
        let is_record = PUBLICATION_RECORDS.iter().any(|record| covers(record, member));
        return !is_record && !marks::is_mark(path) && !marks::is_bookkeeping(path);
    }

    let name = overrides::field_of(path).unwrap_or(path);
    if name.starts_with("fasti:") {
        return USERS_EXTENSIONS.contains(&name);
    }
    name != "sequence" && !responses::is_response(path) && !time_fields::is_split_link(path)
}

/// Whether users have both removed and set a field, at any level.
pub(crate) fn is_removed_and_set(path: &str, writes: &[Write]) -> bool {
    writes.len() > 1 && writes.iter().any(|write| write.leaf.is_none()) && is_edited_by_users(path)
}

/// The fields whose newest write is a clear that hides concurrent values.
pub(crate) fn cleared(edits: &Edits<'_>, latest: &Writes) -> BTreeSet<String> {
    let is_cleared = |path: &str, writes: &[Write]| {
        let [newest, older @ ..] = writes else { return false };
        let hides = |write: &Write| {
            let Some(value) = &write.leaf else { return false };
            write.writers.iter().all(|at| competes(edits, path, newest.writers[0], (*at, value)))
        };
        is_removed_and_set(path, writes) && newest.leaf.is_none() && older.iter().all(hides)
    };
    let cleared = latest.iter().filter(|(path, writes)| is_cleared(path, writes));
    cleared.map(|(path, _)| path.clone()).collect()
}

/// Whether a user must choose between a removal of a field and another edit's value.
pub(crate) fn conflicts(
    edits: &Edits<'_>,
    path: &str,
    removal: Index,
    (writer, value): (Index, &Leaf),
) -> bool {
    !is_default(path, value) && competes(edits, path, removal, (writer, value))
}

/// The edit that cleared an object, if a write-back that had not seen this has set a plain value there. `open` has the open writes.
///
/// That clear removed only members, such as `budget/amount`, but it counts as a removal of `budget`.
pub(super) fn of_overwritten_object(
    edits: &Edits<'_>,
    open: &BTreeMap<String, Vec<Side>>,
    path: &str,
) -> Option<Index> {
    let &(writer, Some(_)) = open.get(path)?.first()? else { return None };
    if !edits.rules.is_level_6(writer) || !edits.has_overwrite_mark(writer, path) {
        return None;
    }

    let prefix = format!("{path}/");
    let members = open.range(prefix.clone()..).take_while(|(other, _)| other.starts_with(&prefix));
    let mut removals = Vec::new();
    for (at, leaf) in members.flat_map(|(_, writes)| writes) {
        if leaf.is_some() || *at == writer {
            return None;
        }
        if edits.rules.graph.is_ancestor(*at, &[writer]) {
            removals.push(*at);
        }
    }
    edits.rules.heads(removals).first().copied()
}

/// Whether a removal is the clear of a plain value, which a write-back has made an object unseen. `open` has the path's open writes.
pub(crate) fn is_overwritten_by_object(
    edits: &Edits<'_>,
    path: &str,
    removal: Index,
    open: &[Side],
) -> bool {
    // An edit that sets a member removes the path itself, and only a mark leaves the earlier removal open.
    let sets_object = |(at, leaf): &Side| {
        leaf.is_none()
            && edits.rules.is_level_6(*at)
            && edits.rules.graph.is_ancestor(removal, &[*at])
            && !is_clear(edits, *at, path)
    };
    open.len() > 1 && is_clear(edits, removal, path) && open.iter().any(sets_object)
}

/// Whether this rule applies to a removal of a field and another edit's value.
fn competes(
    edits: &Edits<'_>,
    path: &str,
    removal: Index,
    (writer, value): (Index, &Leaf),
) -> bool {
    edits.rules.is_level_6(removal)
        && edits.rules.is_level_6(writer)
        && !has_own_rule(edits, path, value)
        && is_clear(edits, removal, path)
}

/// Whether a value means the same as none (RFC 8984, sections 4 and 5.1.3). Some calendar apps write it, and others omit it.
fn is_default(path: &str, value: &Leaf) -> bool {
    let default = match path {
        "title" | "description" => "",
        "status" => "confirmed",
        "freeBusyStatus" => "busy",
        "priority" => return *value == Leaf::Int(0),
        Privacy::FIELD => Privacy::Public.as_str(),
        CALENDAR => DEFAULT_CALENDAR,
        _ => return false,
    };
    value.as_str() == Some(default)
}

fn has_own_rule(edits: &Edits<'_>, path: &str, value: &Leaf) -> bool {
    let is_schedule = time_fields::is_of_series(path) || time_fields::is_exception(path);
    let has_path_of_term = marks::is_clearable(path) || path == text::COPY_PATH;
    let is_term = edits.is_policy && has_path_of_term;
    let name = overrides::field_of(path).unwrap_or(path);
    let cancels = Status::FIELDS.contains(&name) && value.as_str() == Some(Status::CANCELED);
    let makes_private = path == Privacy::FIELD && Privacy::is_restricted(Some(value));
    let is_type = event::keys(path).next_back().is_some_and(|key| key == "@type");

    is_schedule || is_term || cancels || makes_private || is_type || !is_edited_by_users(path)
}

/// Whether an edit that removed the value at a path meant to clear it.
///
/// An edit also removes values when it replaces one with an object, or deletes a calendar. Moving a series, or excluding an
/// occurrence, removes the fields of overrides. Each of those has its own kind of conflict.
pub(crate) fn is_clear(edits: &Edits<'_>, removal: Index, path: &str) -> bool {
    let Some(edit) = edits.set.read(removal) else { return false };
    let exclusion = overrides::recurrence_id(path).map(|id| time_fields::path(id, EXCLUDED));

    let is_other_act = |(other, leaf): &(String, Option<Leaf>)| {
        let is_set = leaf.is_some();
        let replaces = is_set && covers(path, other);
        let deletes = is_set && other == REMOVED;
        let excludes = is_set && exclusion.as_ref() == Some(other);
        let moves_series = exclusion.is_some() && [START, RULES].contains(&other.as_str());
        replaces || deletes || excludes || moves_series
    };
    !edit.fields.iter().any(is_other_act)
}
