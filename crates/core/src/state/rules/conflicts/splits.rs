//! Edits of a series that are concurrent with its split ("this and following").
//!
//! A split ends the series and links it to a continuation, which is a copy. A concurrent edit
//! reaches only the first part, and a concurrent split adds a second continuation.
//!
//! For example, Boston moves a weekly meeting to 10:00 from June on, while Denver renames it. The meetings from June lack the new
//! name. A user chooses Boston's version, Denver's, or both, which renames the continuation too. A *recurrence ID* names an occurrence.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::Rule;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::origin::INVITE;
use fasti_events::place::{KNOWN_AS, NAME};
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED_RULES, RELATIONS, RULES, START, is_split_link};
use fasti_events::{overrides, responses};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;

use super::schedules::{self, WholeTime};
use super::writes;
use crate::state::CalendarState;
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::documents::edits::Writes;

/// The limit on the splits of one event that are examined, and on the parts that a decision changes.
const PARTS_MAX: usize = 16;

/// One way to settle the conflict.
pub(crate) struct Outcome {
    /// The first part's schedule, and all edits of that part.
    pub(crate) time: WholeTime,
    /// The continuations that stay, in order, with their edits.
    pub(crate) kept: Vec<(String, FieldEdits)>,
    /// The continuations that are removed.
    pub(crate) removed: Vec<String>,
    /// The fields that the split missed.
    pub(crate) missed: Vec<String>,
}

/// A split, and the edits that its continuation lacks.
struct Missed {
    /// The path of the field that links the series to its continuation.
    link: String,
    splitter: Index,
    /// The end of the first part, as a recurrence ID.
    until: Option<String>,
    edits: FieldEdits,
    editors: Vec<Index>,
}

pub(super) fn is_open(log: &Replica, calendars: &CalendarState, uid: &str) -> bool {
    !find(log, calendars, uid).is_empty()
}

/// The fields whose edits a continuation lacks.
pub(crate) fn missed_paths(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
) -> BTreeSet<String> {
    find(log, calendars, uid).into_iter().flat_map(|split| split.edits.into_keys()).collect()
}

/// Each office's version of the whole series and, if they can be combined, the split with the edits.
pub(crate) fn choices(log: &Replica, calendars: &CalendarState, uid: &str) -> Vec<Outcome> {
    let splits = find(log, calendars, uid);
    let Some(first) = splits.first() else { return Vec::new() };
    let current = calendars.shared_fields(log.graph(), uid);
    let until = splits.iter().filter_map(|split| split.until.as_deref()).min();
    let involved = splits.iter().flat_map(|split| split.editors.iter().chain([&split.splitter]));
    let missed: Vec<String> = first.edits.keys().cloned().collect();
    let is_affected = |path: &str| {
        time_fields::is_of_series(path) || path.starts_with(RELATIONS) || is_after(path, until)
    };

    let (mut outcomes, mut shared_links) = (Vec::<Outcome>::new(), None::<BTreeSet<String>>);
    let sides: Vec<(Index, Flat)> = calendars
        .documents()
        .rules(log.graph())
        .heads(involved.copied())
        .into_iter()
        .map(|head| (head, writes::side(log, calendars, uid, head)))
        .collect();
    for (_, side) in &sides {
        let parts = BTreeSet::from_iter(parts(log, calendars, uid, side));
        shared_links = Some(shared_links.map_or_else(|| parts.clone(), |all| &all & &parts));
    }
    // Continuations from earlier splits are on every side, and stay as they are.
    let earlier = shared_links.unwrap_or_default();
    let new_parts = |fields: &Flat| {
        let mut parts = parts(log, calendars, uid, fields);
        parts.retain(|part| !earlier.contains(part));
        parts
    };
    let outcome = |writer: Option<Index>, fields: &Flat| {
        let mut time = schedules::of_series(&current, writer, fields);
        // Writing these again records that the decision knew all edits.
        let decided = |path: &str| is_split_link(path) || Status::FIELDS.contains(&path);
        let decided = fields.iter().filter(|(path, _)| decided(path));
        time.edits.extend(decided.map(|(path, leaf)| (path.clone(), Some(leaf.clone()))));
        let kept = new_parts(fields);
        let mut removed = new_parts(&current);
        removed.retain(|part| !kept.contains(part));
        time.name = kept.first().map_or("unsplit".into(), |part| format!("split/{part}"));
        let kept = kept.into_iter().map(|part| (part, FieldEdits::new())).collect();
        Outcome { time, kept, removed, missed: missed.clone() }
    };
    for (head, side) in &sides {
        let mut choice = outcome(Some(*head), &schedules::with_fields(&current, side, is_affected));
        if outcomes.iter().any(|other| other.time.name == choice.time.name) {
            choice.time.name += &format!("/{}", hex::encode(&log.graph().node(*head).hash.0[..3]));
        }
        outcomes.push(choice);
    }

    let moves_series = [START, RULES, EXCLUDED_RULES].iter().any(|p| first.edits.contains_key(*p));
    if splits.len() == 1 && !moves_series && current.contains_key(&first.link) {
        let mut fields = current.clone();
        fields.retain(|path, _| !(is_after(path, until) && first.edits.contains_key(path)));
        let mut both = outcome(None, &fields);
        both.time.name = "both".into();
        distribute(log, calendars, &first.edits, &mut both.kept);
        outcomes.push(both);
    }
    outcomes
}

/// Gives each continuation the edits of the whole series, and those of its own occurrences.
fn distribute(
    log: &Replica,
    calendars: &CalendarState,
    edits: &FieldEdits,
    parts: &mut [(String, FieldEdits)],
) {
    let mut remaining = edits.clone();
    for (uid, own) in parts.iter_mut().rev() {
        let fields = calendars.visible_fields(log.graph(), uid);
        let series = fields.iter().filter(|(path, _)| time_fields::is_of_series(path));
        let series = event::unflatten(series);
        let first_day = fields.get(START).and_then(Leaf::as_str).and_then(|start| start.get(..10));

        // An occurrence's edits go to the last part that starts by then, under its nearest occurrence.
        let mut nearest: BTreeMap<String, Option<String>> = BTreeMap::new();
        remaining.retain(|path, leaf| {
            let Some(id) = overrides::recurrence_id(path) else {
                own.insert(path.clone(), leaf.clone());
                return true;
            };
            if first_day.is_some_and(|day| id < day) {
                return true;
            }
            let new_id = nearest.entry(id.to_owned()).or_insert_with(|| {
                fasti_calendar::nearest(&series, id).map(|start| start.to_string())
            });
            own.extend(new_id.as_ref().map(|new_id| (path.replacen(id, new_id, 1), leaf.clone())));
            false
        });
        *own = event::carried_over(&fields, own);
    }
}

/// The continuations that these fields link to, directly or through each other.
fn parts(log: &Replica, calendars: &CalendarState, uid: &str, fields: &Flat) -> Vec<String> {
    let mut parts = Vec::new();
    let mut unvisited = linked(fields);
    while parts.len() < PARTS_MAX
        && let Some(part) = unvisited.pop()
    {
        if part == uid || parts.contains(&part) {
            continue;
        }

        // Any editor can write a link, so a decision changes only events that link back.
        let fields = calendars.visible_fields(log.graph(), &part);
        let links_back =
            |path: &String| path.starts_with(RELATIONS) && path.ends_with("/relation/first");
        if fields.is_empty() || fields.keys().any(links_back) {
            unvisited.extend(linked(&fields));
            parts.push(part);
        }
    }
    parts
}

/// The UIDs of the continuations that these fields link to directly.
fn linked(fields: &Flat) -> Vec<String> {
    let links = fields.keys().filter(|path| is_split_link(path));
    links.filter_map(|path| event::keys(path).nth(1)).collect()
}

/// The splits that missed an edit.
fn find(log: &Replica, calendars: &CalendarState, uid: &str) -> Vec<Missed> {
    // The accepted edits that wrote each link to a continuation.
    let mut linkers: BTreeMap<String, Vec<Index>> = BTreeMap::new();
    for (footprint, entries) in calendars.documents().footprints(log.graph(), uid).groups() {
        for link in footprint.paths().filter(|path| is_split_link(path)) {
            for &at in entries.iter().filter(|at| log.is_accepted(**at)) {
                linkers.entry(link.to_owned()).or_default().push(at);
            }
        }
    }

    let edits = calendars.documents().edits(log.graph(), uid);
    let latest = edits.latest(|path| is_split_link(path) || is_content(path));
    let is_live = |link: &String| latest[link].iter().any(|write| write.leaf.is_some());
    let live = linkers.iter().filter(|(link, _)| is_live(link)).take(PARTS_MAX);
    live.filter_map(|(link, linkers)| missed_by(log, calendars, link, linkers, &latest)).collect()
}

/// Those of the `latest` writes that are concurrent with one split, and that its continuation needs.
fn missed_by(
    log: &Replica,
    calendars: &CalendarState,
    link: &str,
    linkers: &[Index],
    latest: &Writes,
) -> Option<Missed> {
    let rules = calendars.documents().rules(log.graph());
    let splitter = *rules.heads(linkers.iter().copied()).first()?;

    // The split ended the series' recurrence rules.
    let fields = edit_of(log.graph(), splitter)?.fields;
    let (_, recurrence) = fields.into_iter().find(|(path, _)| path == RULES)?;
    let recurrence = recurrence?.to_json();
    let ends =
        recurrence.as_array()?.iter().filter_map(|rule| Rule::from_json(rule, "").ok()?.until());
    let until = ends.max().map(|until| until.to_string());

    let is_missed = |at: &Index| {
        let has_level_2 = || rules.is_level_2(*at) || rules.is_level_2(splitter);
        log.is_concurrent(*at, linkers) && has_level_2()
    };
    let mut edits = FieldEdits::new();
    let mut editors = Vec::new();
    for (path, writes) in latest {
        let is_in_first_part =
            overrides::recurrence_id(path).is_some() && !is_after(path, until.as_deref());
        if is_in_first_part || is_split_link(path) {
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

    (!edits.is_empty()).then(|| Missed { link: link.to_owned(), splitter, until, edits, editors })
}

/// Whether the continuation needs an edit of this field.
fn is_content(path: &str) -> bool {
    !event::is_kept(path)
        && !path.starts_with(RELATIONS)
        && !responses::is_response(path)
        && !["@type", "sequence", NAME, KNOWN_AS, INVITE].contains(&path)
}

/// Whether a field belongs to an occurrence after this recurrence ID.
fn is_after(path: &str, until: Option<&str>) -> bool {
    overrides::recurrence_id(path).zip(until).is_some_and(|(id, until)| id > until)
}
