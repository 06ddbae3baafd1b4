//! The calendars that an event is in and has been in, for deciding whether a calendar's legal hold covers it.
//!
//! Moving an event out of a held calendar must not free it. It is free only if it left before the hold began, that is, if the admin's
//! office had already received the move.

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, Flat, Leaf};
use fasti_events::place::{CALENDAR, DEFAULT_CALENDAR, is_name};
use fasti_events::privacy::Privacy;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use crate::State;
use crate::retention::Hold;
use crate::rules::history::{self, surviving_edit};
use crate::rules::record::PolicyRecord;

/// An event's *placements*: the edits that created it, moved it or changed its privacy.
pub(super) struct Placements {
    /// The event's calendar after each. `None` if the event was private, so that the log does not show it.
    calendar_by_edit: BTreeMap<Index, Option<String>>,
}

impl Placements {
    pub(super) fn of(state: State<'_>, uid: &str) -> Self {
        let mut edits = BTreeSet::new();
        for at in history::entries(state.calendars, uid) {
            let Some(edit) = surviving_edit(state.log, at) else { continue };
            let mut paths = edit.fields.iter().map(|(path, _)| path.as_str());

            let is_first = edits.is_empty();
            if is_first || paths.any(|path| ["@type", CALENDAR, Privacy::FIELD].contains(&path)) {
                edits.insert(at);
            }
        }

        let calendar_after = |at: Index| {
            let is_known = |old| edits.contains(&old) && state.log.graph().is_ancestor(old, &[at]);
            let fields = merge(state, uid, is_known)?;
            let shows_calendar = fields.contains_key(CALENDAR) || !is_private(&fields);
            shows_calendar.then(|| calendar_of(&fields))
        };
        Self { calendar_by_edit: edits.iter().map(|at| (*at, calendar_after(*at))).collect() }
    }

    /// Whether the event was put in a calendar, and had not left it before the hold began.
    pub(super) fn was_in_during(&self, log: &Replica, calendar: &str, hold: &Hold) -> bool {
        let mut arrivals =
            self.calendar_by_edit.iter().filter(|(_, id)| id.as_deref() == Some(calendar));
        arrivals.any(|(arrival, _)| !self.is_replaced_before(log, *arrival, hold))
    }

    /// Whether a later placement replaced this one, and all of a hold's entries came after that.
    fn is_replaced_before(&self, log: &Replica, placement: Index, hold: &Hold) -> bool {
        let graph = log.graph();
        self.calendar_by_edit.keys().any(|&later| {
            let replaces = later != placement && graph.is_ancestor(placement, &[later]);
            replaces && hold.entries.iter().all(|at| graph.is_ancestor(later, &[*at]))
        })
    }
}

/// The calendars that an event is in now. A pending edit of a policy, or private details, can give it more than one.
pub(super) fn current_calendars(state: State<'_>, uid: &str) -> Vec<String> {
    let overlay = state.calendars.private().get(uid);
    let private = overlay.map(|overlay| overlay.apply(surviving_fields(state, uid)));

    let record = PolicyRecord::now(state, uid);
    let approved = record.version_to_restore().and_then(|event| event::flatten(event).ok());

    let shared = state.calendars.shared_fields(state.log.graph(), uid);
    let is_public = !shared.is_empty() && !is_private(&shared);
    let public = is_public.then_some(shared);

    approved.iter().chain(&public).chain(&private).map(calendar_of).collect()
}

/// The shared fields, including edits that are erased but not yet destroyed.
pub fn surviving_fields(state: State<'_>, uid: &str) -> Flat {
    merge(state, uid, |at| history::survives(state.log, at)).unwrap_or_default()
}

/// The fields that some edits merge to, whether or not validation accepts them.
fn merge(state: State<'_>, uid: &str, includes: impl Fn(Index) -> bool) -> Option<Flat> {
    let values = state.calendars.documents().fields_of(state.log.graph(), uid, includes)?;
    Some(values.into_iter().map(|(path, value)| (path, value.leaf)).collect())
}

fn is_private(fields: &Flat) -> bool {
    Privacy::is_restricted(fields.get(Privacy::FIELD))
}

pub(super) fn calendar_of(fields: &Flat) -> String {
    let id = fields.get(CALENDAR).and_then(Leaf::as_str).filter(|id| is_name(id));
    id.unwrap_or(DEFAULT_CALENDAR).to_owned()
}
