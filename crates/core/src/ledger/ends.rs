//! Ends that nobody wrote: one office moved an event, or an occurrence, while another changed its duration. These are two fields,
//! so both edits show. But "until noon" meant noon, wherever it begins: so a person decides.

use std::collections::BTreeSet;

use super::Ledger;
use crate::events::event::{FieldEdits, Flat, Leaf};
use crate::ledger::lost::{id_of, path_of};
use crate::log::graph::Index;
use crate::state::documents::Changed;

/// How such a one is marked among an event's conflicts, before the recurrence id. No path of a field begins so.
pub(crate) const MARK: &str = "/time/";

/// The whole time of an event or an occurrence, as somebody saw it.
pub(crate) struct WholeTime {
    pub(crate) start: String,
    pub(crate) duration: String,
    /// What makes it so, over all that was written.
    pub(crate) edits: FieldEdits,
}

impl WholeTime {
    fn of(flat: &Flat, id: &str) -> Self {
        let text = |path: &str| match flat.get(path) {
            Some(Leaf::Text(text)) => Some(text.clone()),
            _ => None,
        };
        let start = text(&path(id, "start")).unwrap_or_else(|| id.to_owned());
        let duration = text(&path(id, "duration")).or_else(|| text("duration"));
        let duration = duration.unwrap_or_else(|| "PT0S".into());
        let mut edits = FieldEdits::new();
        for (name, text) in [("start", &start), ("duration", &duration)] {
            edits.insert(path(id, name), Some(Leaf::Text(text.clone())));
        }
        for name in ["timeZone", "showWithoutTime"] {
            edits.insert(path(id, name), flat.get(&path(id, name)).cloned());
        }
        Self { start, duration, edits }
    }

    /// As an interval of ISO 8601: the name of the choice.
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.start, self.duration)
    }
}

impl Ledger {
    /// Finds anew which ends of an event nobody wrote.
    pub(super) fn find_ends(&mut self, uid: &str, changed: &Changed) {
        let mut ids: BTreeSet<String> = changed.paths.iter().filter_map(|it| timed(it)).collect();
        if changed.anew {
            let paths = self.events.paths(&self.pages, &self.graph, uid);
            ids.extend(paths.iter().filter_map(|it| timed(it)));
            let known = self.conflicts.fields.range((uid.to_owned(), MARK.to_owned())..);
            let known = known.map_while(|it| it.1.strip_prefix(MARK).filter(|_| it.0 == uid));
            ids.extend(known.map(str::to_owned));
        }
        for id in ids {
            let is_open = self.written_apart(uid, &id).is_some();
            self.note_conflict(uid, &format!("{MARK}{id}"), is_open);
        }
    }

    /// The time as each of the two entries meant it, the one that moved first; then as it shows.
    pub(crate) fn whole_times(&self, uid: &str, id: &str) -> Vec<(Option<Index>, WholeTime)> {
        let meant = self.written_apart(uid, id).into_iter().flatten().map(|by| {
            let flat = self.flat_at(uid, |at| self.graph.is_ancestor(at, &[by]));
            (Some(by), WholeTime::of(&flat.unwrap_or_default(), id))
        });
        let all = meant.chain([(None, WholeTime::of(&self.merged(uid), id))]);
        all.filter(|it| !it.1.start.is_empty()).collect()
    }

    /// The entries that wrote the start and the duration, if they are concurrent. A field with two values is a conflict by itself.
    fn written_apart(&self, uid: &str, id: &str) -> Option<[Index; 2]> {
        let writers = |name: &str| -> Option<Vec<Index>> {
            let values = self.events.values(&self.pages, &self.graph, uid, &path(id, name));
            let is_one = values.windows(2).all(|pair| pair[0].leaf == pair[1].leaf);
            let entries = values.iter().filter_map(|it| self.graph.index_by_prefix(&it.by));
            is_one.then(|| entries.collect())
        };
        let (of_start, of_duration) = (writers("start")?, writers("duration")?);
        let shown = [*of_start.last()?, *of_duration.last()?];
        of_start.iter().all(|at| self.is_concurrent(*at, &of_duration)).then_some(shown)
    }
}

/// The path of a member of an occurrence; with an empty id, of the event.
fn path(id: &str, name: &str) -> String {
    if id.is_empty() { name.to_owned() } else { path_of(id) + name }
}

/// The recurrence id whose start or duration a field is.
fn timed(field: &str) -> Option<String> {
    let name = ["start", "duration"].into_iter().find(|it| field.ends_with(it))?;
    let id = id_of(field).unwrap_or_default();
    (field == path(id, name)).then(|| id.to_owned())
}
