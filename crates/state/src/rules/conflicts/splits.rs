//! Edits of a series that are concurrent with its split ("this and following"), and the choices that resolve them.
//!
//! A split makes the series refer to its continuation. A concurrent edit reaches only the original event, and a concurrent split
//! adds a second continuation.
//!
//! For example, Boston moves a weekly meeting to 10:00 from June on, while Denver renames it. The meetings from June lack the new
//! name. A user chooses Boston's version, Denver's, or both, which renames the continuation too.
//!
//! An edit's side is here the whole event without the edits that are concurrent with it. Recurrence IDs are original starts, so
//! they sort by time. `missed` finds the conflicts, and this file computes the choices.

mod missed;

use std::collections::{BTreeMap, BTreeSet};

use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::overrides;
use fasti_events::status::Status;
use fasti_events::time_fields::{self, EXCLUDED_RULES, RELATIONS, RULES, START, is_split_link};
use fasti_replication::log::graph::Index;

use self::missed::{Missed, find, is_after};
use super::schedules::{self, WholeTime};
use super::writes;
use crate::State;

/// The limit on the continuations that a decision changes.
const CONTINUATIONS_MAX: usize = 16;

/// One way to settle the conflict.
pub struct Outcome {
    /// The choice's name, and the schedule and all edits of the original event.
    pub time: WholeTime,
    /// The UIDs of the continuations that stay, in order, each with its edits.
    pub kept: Vec<(String, FieldEdits)>,
    /// The UIDs of the continuations that are removed.
    pub removed: Vec<String>,
    /// The fields that the split missed.
    pub missed: Vec<String>,
}

/// Whether a split of this event has missed an edit.
pub(super) fn is_open(state: State<'_>, uid: &str) -> bool {
    !find(state, uid).is_empty()
}

/// The fields whose edits a continuation lacks.
pub fn missed_paths(state: State<'_>, uid: &str) -> BTreeSet<String> {
    find(state, uid).into_iter().flat_map(|split| split.edits.into_keys()).collect()
}

/// Each office's version of the whole series and, if they can be combined, the split with the edits.
pub fn choices(state: State<'_>, uid: &str) -> Vec<Outcome> {
    let State { log, calendars } = state;
    let splits = find(state, uid);
    let Some(first) = splits.first() else { return Vec::new() };
    let current = calendars.shared_fields(log.graph(), uid);

    // Rebuild the side of each office that split or edited the series.
    let involved = splits.iter().flat_map(|split| split.editors.iter().chain([&split.splitter]));
    let mut sides = Vec::new();
    for head in calendars.documents().rules(log.graph()).heads(involved.copied()) {
        sides.push(Side { head, fields: writes::side(state, uid, head) });
    }
    let series = Series {
        state,
        uid,
        current,
        first_split: first,
        until: splits.iter().filter_map(|split| split.until.as_deref()).min(),
        undisputed: shared_continuations(state, uid, &sides),
    };

    // Offer each side. If two have the same name, the later one also gets the start of its edit's hash.
    let mut outcomes: Vec<Outcome> = Vec::new();
    for side in &sides {
        let mut choice = series.keep_side(side);
        if outcomes.iter().any(|other| other.time.name == choice.time.name) {
            let hash = log.graph().node(side.head).hash;
            choice.time.name += &format!("/{}", hex::encode(&hash.0[..3]));
        }
        outcomes.push(choice);
    }

    // Offer the combination, unless two splits compete or the missed edits change which occurrences there are.
    let moves_series =
        [START, RULES, EXCLUDED_RULES].iter().any(|path| first.edits.contains_key(*path));
    if splits.len() == 1 && !moves_series && series.current.contains_key(&first.link) {
        outcomes.push(series.keep_both());
    }
    outcomes
}

/// The event as one office has it.
struct Side {
    /// That office's last split or edit.
    head: Index,
    fields: Flat,
}

/// A series with a conflict about its split.
struct Series<'a> {
    state: State<'a>,
    uid: &'a str,
    /// The original event's merged fields.
    current: Flat,
    first_split: &'a Missed,
    /// The earliest end that a split gave the original event, as a recurrence ID.
    until: Option<&'a str>,
    /// The continuations from earlier splits. They are on every side, and stay as they are.
    undisputed: BTreeSet<String>,
}

impl Series<'_> {
    /// The choice of one side's schedule, links and later occurrences. All other fields stay merged.
    fn keep_side(&self, side: &Side) -> Outcome {
        let is_affected = |path: &str| {
            time_fields::is_of_series(path)
                || path.starts_with(RELATIONS)
                || is_after(path, self.until)
        };
        let fields = schedules::with_fields(&self.current, &side.fields, is_affected);
        self.outcome(Some(side.head), &fields)
    }

    /// The choice that keeps the split, and passes the missed edits on to the continuations.
    fn keep_both(&self) -> Outcome {
        let missed = &self.first_split.edits;
        let mut fields = self.current.clone();
        fields.retain(|path, _| {
            let moves_to_continuation = is_after(path, self.until) && missed.contains_key(path);
            !moves_to_continuation
        });

        let mut both = self.outcome(None, &fields);
        both.time.name = "both".into();
        distribute(self.state, missed, &mut both.kept);
        both
    }

    /// The choice that gives the original event these fields, and keeps only the continuations that they link to.
    fn outcome(&self, writer: Option<Index>, fields: &Flat) -> Outcome {
        let mut time = schedules::of_series(&self.current, writer, fields);
        // Writing these again records that the decision knew all edits.
        for (path, leaf) in fields {
            if is_split_link(path) || Status::FIELDS.contains(&path.as_str()) {
                time.edits.insert(path.clone(), Some(leaf.clone()));
            }
        }

        let kept = self.disputed_continuations(fields);
        let mut removed = self.disputed_continuations(&self.current);
        removed.retain(|uid| !kept.contains(uid));
        time.name = kept.first().map_or("unsplit".into(), |uid| format!("split/{uid}"));

        Outcome {
            time,
            kept: kept.into_iter().map(|uid| (uid, FieldEdits::new())).collect(),
            removed,
            missed: self.first_split.edits.keys().cloned().collect(),
        }
    }

    fn disputed_continuations(&self, fields: &Flat) -> Vec<String> {
        let mut uids = continuations(self.state, self.uid, fields);
        uids.retain(|uid| !self.undisputed.contains(uid));
        uids
    }
}

/// The continuations that every side has.
fn shared_continuations(state: State<'_>, uid: &str, sides: &[Side]) -> BTreeSet<String> {
    let of_side = |side: &Side| BTreeSet::from_iter(continuations(state, uid, &side.fields));
    sides.iter().map(of_side).reduce(|shared, next| &shared & &next).unwrap_or_default()
}

/// Gives each continuation the edits of the whole series, and those of its own occurrences.
fn distribute(state: State<'_>, edits: &FieldEdits, continuations: &mut [(String, FieldEdits)]) {
    // An occurrence's edits go to the last continuation that starts by then, so the last one takes its edits first.
    let mut remaining = edits.clone();
    for (uid, own_edits) in continuations.iter_mut().rev() {
        let fields = state.calendars.visible_fields(state.log.graph(), uid);
        let taken = take_edits(&fields, &mut remaining);
        *own_edits = event::carried_over(&fields, &taken);
    }
}

/// The edits for the continuation with these fields. Those of its occurrences are removed from `remaining`.
///
/// The continuation may have another time, so an occurrence's edits go to its nearest occurrence. If Denver renamed the meeting
/// on June 7 at 9:00 and the continuation meets at 10:00, the meeting on June 7 at 10:00 gets the name.
fn take_edits(fields: &Flat, remaining: &mut FieldEdits) -> FieldEdits {
    let schedule =
        event::unflatten(fields.iter().filter(|(path, _)| time_fields::is_of_series(path)));
    let start = fields.get(START).and_then(Leaf::as_str);
    let first_day = start.and_then(|start| start.get(.."YYYY-MM-DD".len()));

    let mut taken = FieldEdits::new();
    // The continuation's recurrence ID for each original one, computed once.
    let mut new_ids: BTreeMap<String, Option<String>> = BTreeMap::new();
    remaining.retain(|path, leaf| {
        let Some(id) = overrides::recurrence_id(path) else {
            // Every continuation needs an edit of the whole series.
            taken.insert(path.clone(), leaf.clone());
            return true;
        };
        if first_day.is_some_and(|day| id < day) {
            return true;
        }

        let new_id = new_ids.entry(id.to_owned()).or_insert_with(|| {
            fasti_calendar::nearest(&schedule, id).map(|start| start.to_string())
        });
        if let Some(new_id) = new_id {
            taken.insert(path.replacen(id, new_id, 1), leaf.clone());
        }
        false
    });
    taken
}

/// The UIDs of the continuations that an event's fields link to, directly or through each other.
fn continuations(state: State<'_>, uid: &str, fields: &Flat) -> Vec<String> {
    let mut found = Vec::new();
    let mut unvisited = linked(fields);
    while found.len() < CONTINUATIONS_MAX
        && let Some(next) = unvisited.pop()
    {
        if next == uid || found.contains(&next) {
            continue;
        }

        // Any editor can write a link, so a decision changes only events that link back, or that do not exist.
        let fields = state.calendars.visible_fields(state.log.graph(), &next);
        let links_back =
            |path: &String| path.starts_with(RELATIONS) && path.ends_with("/relation/first");
        if fields.is_empty() || fields.keys().any(links_back) {
            unvisited.extend(linked(&fields));
            found.push(next);
        }
    }
    found
}

/// The UIDs of the continuations that these fields link to directly.
fn linked(fields: &Flat) -> Vec<String> {
    let links = fields.keys().filter(|path| is_split_link(path));
    // A link's path is `relatedTo/UID/relation/next`.
    links.filter_map(|path| event::keys(path).nth(1)).collect()
}
