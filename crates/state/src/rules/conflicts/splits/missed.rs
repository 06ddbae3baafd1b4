//! Finds the edits that a split of a series ("this and following") has missed.
//!
//! A split is one edit that ends a series early and writes a reference to its continuation. The continuation is a copy, so it
//! lacks every edit that is concurrent with the split. Recurrence IDs are original starts, so they sort by time.

use std::collections::BTreeMap;

use fasti_calendar::Rule;
use fasti_events::event::{self, FieldEdits};
use fasti_events::origin::INVITE;
use fasti_events::place::{KNOWN_AS, NAME};
use fasti_events::time_fields::{RELATIONS, RULES, is_split_link};
use fasti_events::{overrides, responses};
use fasti_replication::log::graph::Index;

use crate::State;
use crate::calendars::documents::edit_of;
use crate::calendars::documents::edits::Writes;

/// The limit on the splits of one event that are examined.
const SPLITS_MAX: usize = 16;

/// A split, and the edits that its continuation lacks.
pub(super) struct Missed {
    /// The path of the field that links the series to its continuation.
    pub(super) link: String,
    /// The newest edit that wrote the link.
    pub(super) splitter: Index,
    /// The end that the split gave the original event, as a recurrence ID. `None` if its rules have no end date.
    pub(super) until: Option<String>,
    /// The missed values. Never empty.
    pub(super) edits: FieldEdits,
    /// The edits that wrote them.
    pub(super) editors: Vec<Index>,
}

/// The splits that missed an edit.
pub(super) fn find(state: State<'_>, uid: &str) -> Vec<Missed> {
    let State { log, calendars } = state;

    // The accepted edits that wrote each link to a continuation.
    let mut linkers: BTreeMap<String, Vec<Index>> = BTreeMap::new();
    for (footprint, entries) in calendars.documents().footprints(log.graph(), uid).groups() {
        for link in footprint.paths().filter(|path| is_split_link(path)) {
            for &at in entries.iter().filter(|at| log.is_accepted(**at)) {
                linkers.entry(link.to_owned()).or_default().push(at);
            }
        }
    }

    // A link that was removed since then has no conflict.
    let edits = calendars.documents().edits(log.graph(), uid);
    let latest = edits.latest(|path| is_split_link(path) || is_content(path));
    let is_live = |link: &String| latest[link].iter().any(|write| write.leaf.is_some());
    let live = linkers.iter().filter(|(link, _)| is_live(link)).take(SPLITS_MAX);
    live.filter_map(|(link, linkers)| missed_by(state, link, linkers, &latest)).collect()
}

/// Whether a field belongs to an occurrence after this recurrence ID.
pub(super) fn is_after(path: &str, until: Option<&str>) -> bool {
    overrides::recurrence_id(path).zip(until).is_some_and(|(id, until)| id > until)
}

/// Those of the `latest` writes that are concurrent with one split, and that its continuation needs.
fn missed_by(state: State<'_>, link: &str, linkers: &[Index], latest: &Writes) -> Option<Missed> {
    let rules = state.calendars.documents().rules(state.log.graph());
    let splitter = *rules.heads(linkers.iter().copied()).first()?;

    // A split also rewrites the recurrence rules, to end them. A link without that is no split.
    let fields = edit_of(state.log.graph(), splitter)?.fields;
    let (_, recurrence) = fields.into_iter().find(|(path, _)| path == RULES)?;
    let recurrence = recurrence?.to_json();
    let end_of = |rule| Rule::from_json(rule, "").ok()?.until();
    let last_end = recurrence.as_array()?.iter().filter_map(end_of).max();
    let until = last_end.map(|end| end.to_string());

    let is_missed = |at: &Index| {
        // Two edits from below feature level 2 have no conflict of this kind.
        let has_level_2 = || rules.is_level_2(*at) || rules.is_level_2(splitter);
        state.log.is_concurrent(*at, linkers) && has_level_2()
    };
    let mut edits = FieldEdits::new();
    let mut editors = Vec::new();
    for (path, writes) in latest {
        let is_before_split =
            overrides::recurrence_id(path).is_some() && !is_after(path, until.as_deref());
        if is_before_split || is_split_link(path) {
            continue;
        }
        // Equal values count, because two splits at one occurrence write the same rule.
        for write in writes {
            let missed = Vec::from_iter(write.writers.iter().copied().filter(is_missed));
            if !missed.is_empty() {
                edits.insert(path.clone(), write.leaf.clone());
                editors.extend(missed);
            }
        }
    }

    if edits.is_empty() {
        return None;
    }
    Some(Missed { link: link.to_owned(), splitter, until, edits, editors })
}

/// Whether the continuation needs an edit of this field.
fn is_content(path: &str) -> bool {
    !event::is_kept(path)
        && !path.starts_with(RELATIONS)
        && !responses::is_response(path)
        && !["@type", "sequence", NAME, KNOWN_AS, INVITE].contains(&path)
}
