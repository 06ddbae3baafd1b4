//! One office moved an event or an occurrence while another changed its duration.
//!
//! These are two fields, so both edits apply, and the result has an end that neither office chose.
//! "Until noon" meant noon, whatever the start, so a user decides.

use crate::events::event::{FieldEdits, Flat, Leaf};
use crate::events::overrides;
use crate::log::graph::Index;
use crate::replica::Replica;
use crate::rules::history;
use crate::state::CalendarState;

const START: &str = "start";
const DURATION: &str = "duration";

/// The whole time of an event or an occurrence, as one office saw it.
pub(crate) struct WholeTime {
    pub(crate) start: String,
    pub(crate) duration: String,
    /// The edits that restore it over all concurrent values.
    pub(crate) edits: FieldEdits,
}

impl WholeTime {
    /// As an ISO 8601 interval, which names the choice.
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.start, self.duration)
    }

    fn of(fields: &Flat, id: &str) -> Self {
        let text = |path: &str| fields.get(path).and_then(Leaf::as_str);
        let start = text(&path(id, START)).unwrap_or(id).to_owned();
        let duration =
            text(&path(id, DURATION)).or_else(|| text(DURATION)).unwrap_or("PT0S").to_owned();
        let mut edits = FieldEdits::new();
        for (name, text) in [(START, &start), (DURATION, &duration)] {
            edits.insert(path(id, name), Some(Leaf::Text(text.clone())));
        }
        for name in ["timeZone", "showWithoutTime"] {
            edits.insert(path(id, name), fields.get(&path(id, name)).cloned());
        }
        Self { start, duration, edits }
    }
}

/// The time as the move intended it, as the change of duration intended it, and as merged.
pub(crate) fn choices(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    id: &str,
) -> Vec<(Option<Index>, WholeTime)> {
    let intended =
        concurrent_writers(log, calendars, uid, id).into_iter().flatten().map(|writer| {
            let fields = history::fields_at(log, calendars, uid, |at| {
                log.graph().is_ancestor(at, &[writer])
            });
            (Some(writer), WholeTime::of(&fields.unwrap_or_default(), id))
        });
    let merged = WholeTime::of(&calendars.shared_fields(log.graph(), uid), id);
    intended.chain([(None, merged)]).filter(|(_, time)| !time.start.is_empty()).collect()
}

/// The entries that wrote the start and the duration, if they are concurrent. A field with two
/// values is a conflict of its own.
pub(super) fn concurrent_writers(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    id: &str,
) -> Option<[Index; 2]> {
    let writers = |name: &str| -> Option<Vec<Index>> {
        let values = calendars.documents().values(log.graph(), uid, &path(id, name));
        let agree = values.windows(2).all(|pair| pair[0].leaf == pair[1].leaf);
        agree.then(|| {
            values.iter().filter_map(|value| log.graph().index_by_prefix(&value.by)).collect()
        })
    };
    let (of_start, of_duration) = (writers(START)?, writers(DURATION)?);
    let winners = [*of_start.last()?, *of_duration.last()?];
    of_start.iter().all(|at| log.is_concurrent(*at, &of_duration)).then_some(winners)
}

/// The recurrence ID whose start or duration this field is. Empty for the event's own.
pub(super) fn occurrence_of(field: &str) -> Option<String> {
    let name = [START, DURATION].into_iter().find(|name| field.ends_with(name))?;
    let id = overrides::recurrence_id(field).unwrap_or_default();
    (field == path(id, name)).then(|| id.to_owned())
}

fn path(id: &str, name: &str) -> String {
    if id.is_empty() { name.to_owned() } else { overrides::prefix(id) + name }
}
