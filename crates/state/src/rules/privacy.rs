//! Which events are private, and to which offices.
//!
//! The details of a private or secret (confidential) event are in an overlay, which stays at its own office. A calendar's
//! properties are stored like an event, under a UID of their own.

use std::collections::BTreeSet;

use fasti_base::ids::OfficeIdentity;
use fasti_events::event::{FieldEdits, Flat, Leaf};
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, is_calendar};
use fasti_events::privacy::Privacy;
use fasti_policy as policy;

use super::history::{self, surviving_edit};
use crate::State;

/// The fields that [`effective`] reads.
const DECIDING_FIELDS: [&str; 2] = [Privacy::FIELD, CALENDAR];

/// The stricter of an event's own setting and its calendar's at this office.
pub fn effective(state: State<'_>, uid: &str, fields: &Flat) -> Privacy {
    let own = Privacy::of_fields(fields);
    if is_calendar(uid) {
        // A calendar's name and color can reveal as much as an event.
        return if own == Privacy::Public { own } else { Privacy::Secret };
    }
    let Some(calendar) = fields.get(CALENDAR).and_then(Leaf::as_str) else { return own };
    let overlay = state.calendars.private().get(&format!("{CALENDAR_UIDS}{calendar}"));
    overlay.map_or(own, |overlay| own.max(Privacy::of_fields(&overlay.apply(Flat::new()))))
}

/// Whether an edit has details that must stay out of the log.
pub fn has_private_part(state: State<'_>, uid: &str, before: &Flat, edits: &FieldEdits) -> bool {
    if state.calendars.private().contains(uid) {
        return true;
    }
    // Existing calendars and policies stay shared, whatever another office writes into them.
    let is_ordinary = !is_calendar(uid) && !policy::is_policy(uid, before);
    let can_be_private = is_ordinary || before.is_empty() || changes_privacy(edits);
    if !can_be_private {
        return false;
    }

    let after_edits = |path: &str| {
        let leaf = edits.get(path).map_or(before.get(path), Option::as_ref)?;
        Some((path.to_owned(), leaf.clone()))
    };
    let fields: Flat = DECIDING_FIELDS.into_iter().filter_map(after_edits).collect();
    effective(state, uid, &fields) != Privacy::Public
}

/// Whether an edit sets one of the fields that [`effective`] reads.
pub fn changes_privacy(edits: &FieldEdits) -> bool {
    DECIDING_FIELDS.iter().any(|path| edits.contains_key(*path))
}

/// The offices that made an event private and have not made it public again.
pub fn owners(state: State<'_>, uid: &str) -> BTreeSet<OfficeIdentity> {
    let State { log, calendars } = state;
    let graph = log.graph();
    let entries = history::entries(calendars, uid);
    let footprints = calendars.documents().footprints(graph, uid);

    let mut owners = BTreeSet::new();
    for at in footprints.matching(|edit| edit.writes(Privacy::FIELD)) {
        let Some(edit) = surviving_edit(log, at) else { continue };
        let Some((_, value)) = edit.fields.iter().find(|(path, _)| path == Privacy::FIELD) else {
            continue;
        };

        let office = log.origin_of(at);
        if !Privacy::is_restricted(value.as_ref()) {
            owners.remove(&office);
            continue;
        }

        // An admin that erases the history rewrites the event without becoming its owner.
        let is_rewrite = history::erasures(state, uid)
            .into_iter()
            .any(|erasure| graph.is_same_transaction(erasure, at));
        owners.insert(if is_rewrite { log.origin_of(entries[0]) } else { office });
    }
    owners
}

/// The owners whose private details, including the calendar, this node does not have.
pub fn other_owners(state: State<'_>, uid: &str) -> BTreeSet<OfficeIdentity> {
    let mut owners = owners(state, uid);
    if state.calendars.private().contains(uid) {
        owners.remove(&state.log.origin());
    }
    owners
}
