//! Only someone who saw a conflict ends it. A calendar, a system's record, a file and the version behind an ETag have one
//! value for each field, so an edit from such a copy gets an overwrite mark wherever it would drop another.
//!
//! A mark keeps the values of one field. A wider conflict therefore continues as one in each field that the edit replaces:
//! if Erie's 10:00 in Denver lost to Waco's 11:00 in Chicago, moving the event leaves a conflict in its start.

use std::collections::BTreeSet;

use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::status::Status;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY, OF_SERIES};
use fasti_events::{overrides, overwrite, responses, undecided};
use fasti_policy::selection::covers;
use fasti_policy::{candidate_id, marks};

use super::NewEdit;
use crate::state::rules::conflicts::{Conflict, nested, outdated, sides, splits};
use crate::state::rules::history;
use crate::write::interpret::Effect;

/// The field of a participant that has their response.
const RESPONSE: &str = "/participationStatus";

/// An edit from a copy.
struct CopyEdit<'a> {
    new: NewEdit<'a>,
    edits: &'a FieldEdits,
    /// The fields that its author saw.
    shown: Flat,
}

/// The fields whose edits would end a conflict unseen.
pub(super) fn unseen_fields(
    new: NewEdit<'_>,
    edits: &FieldEdits,
    effect: &Effect,
    conflict: &Conflict,
) -> Vec<String> {
    let edit = CopyEdit { new, edits, shown: shown_fields(new, effect) };
    let mut paths = edit.ending(conflict);
    paths.retain(|path| !is_marked(edits, path));

    // A conflict must not keep the public values of an event that becomes private.
    if effect.has_private_details {
        paths.retain(|path| is_public_in_any_event(path) && edits[path].is_some());
    }
    paths
}

/// Takes out the writes that only repeat a disputed value. An organizer's copy writes all of its fields, and writing a
/// cancellation again would confirm it. So would a copy that has the current value, but is taken to be based on an
/// earlier version.
pub(super) fn drop_repeats(
    new: NewEdit<'_>,
    edits: &mut FieldEdits,
    effect: &Effect,
    conflict: &Conflict,
) {
    let is_disputed = is_disputed_as_shown(new, conflict);
    if !edits.keys().any(|path| is_disputed(path)) {
        return;
    }

    let versions = [shown_fields(new, effect), current_fields(effect)];
    edits.retain(|path, value| {
        let Some(value) = value else { return true };
        let is_repeat = versions.iter().any(|fields| fields.get(path) == Some(&*value));
        !is_repeat || !is_disputed(path)
    });
}

impl CopyEdit<'_> {
    /// The edited fields in which one side of a conflict would be lost.
    fn ending(&self, conflict: &Conflict) -> Vec<String> {
        let NewEdit { scope, uid, .. } = self.new;
        let calendars = scope.calendars;
        let is_in = |id: &str, path: &str| overrides::recurrence_id(path) == Some(id);

        match conflict {
            Conflict::Field { path, .. } if nested::is_listed(calendars, uid, path) => {
                self.edits.keys().filter(|member| covers(path, member)).cloned().collect()
            }
            // The other value is in an earlier period, which no mark on this field can name.
            Conflict::Field { path, .. } if outdated::is_listed(calendars, uid, path) => Vec::new(),
            Conflict::Field { path, .. } if !marks::is_mark(path) && self.drops_side(path) => {
                vec![path.clone()]
            }
            // The rest of a policy's schedule follows from its days.
            Conflict::Time { id, .. } if id.is_empty() && candidate_id(uid).is_some() => {
                self.over_hidden(|path| [FIRST_DAY, LAST_DAY].contains(&path))
            }
            Conflict::Time { id, .. } if id.is_empty() => self.over_hidden(is_in_series),
            Conflict::Time { id, .. } => {
                self.over_hidden(|path| is_in(id, path) && time_fields::is_exception(path))
            }
            Conflict::Orphan { id, .. } => self.over_hidden(|path| is_in(id, path)),
            Conflict::Guest { path: guest, .. } => self.over_hidden(|path| covers(guest, path)),
            Conflict::Canceled { .. } | Conflict::Dropped { .. } => {
                self.over_any(is_disputed_as_shown(self.new, conflict))
            }
            Conflict::Split { .. } => {
                let is_missed = is_disputed_as_shown(self.new, conflict);
                let mut paths = self.over_any(&is_missed);
                paths.extend(self.over_hidden(|path| is_in_series(path) && !is_missed(path)));
                paths
            }
            _ => Vec::new(),
        }
    }

    /// Whether it replaces a side of a field's conflict that is neither the shown one nor its own.
    fn drops_side(&self, path: &str) -> bool {
        let NewEdit { scope, uid, parents, .. } = self.new;
        let Some(value) = self.edits.get(path) else { return false };

        let (sides, shown) = match parents {
            Some(parents) => {
                let sides = sides::under(scope, uid, path, parents);
                let newest = sides.first().and_then(|(_, leaf)| leaf.clone());
                (sides, newest)
            }
            None => (sides::of(scope, uid, path), self.shown.get(path).cloned()),
        };
        sides.iter().any(|(_, leaf)| *leaf != shown && leaf != value)
    }

    /// The selected fields in which it replaces a value or a removal that did not show.
    fn over_hidden(&self, selects: impl Fn(&str) -> bool) -> Vec<String> {
        self.replacing(|path, old| selects(path) && old != self.shown.get(path))
    }

    /// The selected fields in which it replaces any value.
    fn over_any(&self, selects: impl Fn(&str) -> bool) -> Vec<String> {
        self.replacing(|path, old| selects(path) && old.is_some())
    }

    /// The fields in which it replaces a write that `is_lost` accepts with another value.
    fn replacing(&self, is_lost: impl Fn(&str, Option<&Leaf>) -> bool) -> Vec<String> {
        let NewEdit { scope, uid, parents, .. } = self.new;
        let graph = scope.log.graph();
        let mut known = scope.calendars.documents().edits(graph, uid);
        if let Some(parents) = parents {
            known = known.only(move |at| graph.is_ancestor(at, parents));
        }

        let mut paths = Vec::new();
        for (path, writes) in known.open_writes() {
            let Some(value) = self.edits.get(&path) else { continue };
            let loses_write =
                writes.iter().any(|(_, old)| old != value && is_lost(&path, old.as_ref()));
            if loses_write && is_users_value(&path) {
                paths.push(path);
            }
        }
        paths
    }
}

/// Selects the fields whose shown values are themselves one side of a conflict, which any write of them would decide.
fn is_disputed_as_shown(new: NewEdit<'_>, conflict: &Conflict) -> impl Fn(&str) -> bool {
    let missed = match conflict {
        Conflict::Split { uid } => splits::missed_paths(new.scope.log, new.scope.calendars, uid),
        _ => BTreeSet::new(),
    };
    move |path| match conflict {
        Conflict::Canceled { .. } => Status::FIELDS.contains(&path),
        Conflict::Dropped { id, .. } => overrides::recurrence_id(path) == Some(id),
        _ => missed.contains(path),
    }
}

fn shown_fields(NewEdit { scope, uid, parents, .. }: NewEdit<'_>, effect: &Effect) -> Flat {
    let Some(parents) = parents else { return current_fields(effect) };
    let is_seen = |at| scope.log.graph().is_ancestor(at, parents);
    history::fields_at(scope.log, scope.calendars, uid, is_seen).unwrap_or_default()
}

fn current_fields(effect: &Effect) -> Flat {
    let fields = effect.before.as_ref().and_then(|event| event::flatten(event.object()).ok());
    fields.unwrap_or_default()
}

fn is_marked(edits: &FieldEdits, path: &str) -> bool {
    edits.contains_key(&overwrite::mark(path))
        || undecided::origins::<2>(path, edits.keys()).is_some()
}

/// The conflicts within single occurrences wait for the one about their series.
fn is_in_series(path: &str) -> bool {
    OF_SERIES.contains(&path) || overrides::recurrence_id(path).is_some()
}

/// False for formatting, and for the bookkeeping around a response.
fn is_users_value(path: &str) -> bool {
    if responses::is_response(path) { path.ends_with(RESPONSE) } else { !event::is_kept(path) }
}

/// Whether all offices see a field of a confidential event.
fn is_public_in_any_event(path: &str) -> bool {
    OF_SERIES.contains(&path) || time_fields::is_exception(path) || Status::FIELDS.contains(&path)
}
