//! The iCalendar lines and the tag that CalDAV scheduling uses (RFC 6638), and the members in which an [`ImportEdit`]
//! carries a connector's facts.
//!
//! The released [`ImportEdit`] cannot get a field for the later [`Observation`]. So an observation travels as members of the
//! event itself, called *extras*, which the two conversions here add and remove.

use fasti_base::error::Object;
pub use fasti_events::scheduling::*;
use serde::{Deserialize, Serialize};
use serde_json::{from_value, json};

use crate::model::{ImportCopy, ImportEdit, Observation, Provenance, Scheduling};

/// Passes [`CopyFacts`] in an import's earlier version, or else in its only one. It is never stored.
pub const ONLY_A_COPY: &str = "fasti:onlyACopy";
/// Passes [`Observation::needs_delivery`] in the same way.
pub const REDELIVER: &str = "fasti:redeliver";
/// Says in the same way that the server may keep responses when a meeting moves.
pub const KEEPS_RESPONSES: &str = "fasti:keepsResponses";
/// Passes [`Observation::unwritten_since`] in the same way.
pub const UNWRITTEN_SINCE: &str = "fasti:unwrittenSince";
/// Passes a whole [`Observation`] in the same way.
const OBSERVED: &str = "fasti:observed";

/// A connector's knowledge of an item that is not known to be its event's original. [`Observation`] replaces it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CopyFacts {
    /// Whether Fasti is known to have created the item.
    pub is_from_fasti: bool,
    /// Ignored: the core derives it.
    pub may_be_original: bool,
    /// Whether another of this office's calendars may have the original.
    pub has_rival: bool,
    /// Ignored: the core derives it.
    pub is_organizers: bool,
    /// The start of the ID of the office that marked the item as a copy.
    pub writer: Option<String>,
}

impl From<ImportCopy> for ImportEdit {
    fn from(ImportCopy { mut edit, observed }: ImportCopy) -> Self {
        if let Some(first) = edit.before.as_mut().map(|(before, _)| before).or(edit.event.as_mut())
        {
            first.insert(OBSERVED.into(), json!(observed));
        }
        edit
    }
}

impl From<ImportEdit> for ImportCopy {
    fn from(mut edit: ImportEdit) -> Self {
        // The extras are removed from both versions. Those of the earlier one count, if there is one.
        let mut extras = Object::new();
        if let Some(event) = &mut edit.event {
            extras = take_extras(event);
        }
        if let Some((before, _)) = &mut edit.before {
            extras = take_extras(before);
        }

        let whole = from_value(extras.get(OBSERVED).cloned().unwrap_or_default());
        let observed = whole.unwrap_or_else(|_| from_separate_extras(&extras, &edit));
        Self { edit, observed }
    }
}

/// Removes the members that carry a connector's facts from an event.
fn take_extras(event: &mut Object) -> Object {
    let names = [ONLY_A_COPY, UNVERIFIED, REDELIVER, KEEPS_RESPONSES, UNWRITTEN_SINCE, OBSERVED];
    names.into_iter().filter_map(|name| event.shift_remove_entry(name)).collect()
}

/// The observation of a connector written for an earlier release, which passes each fact in a member of its own.
fn from_separate_extras(extras: &Object, edit: &ImportEdit) -> Observation {
    let extra = |name: &str| extras.get(name).cloned().unwrap_or_default();
    let facts: Option<CopyFacts> = from_value(extra(ONLY_A_COPY)).ok();
    let source = unverified_sources(extras).next().cloned();
    let provenance = match &facts {
        None => Some(Provenance::Original),
        Some(facts) if facts.is_from_fasti => Some(Provenance::Copy),
        Some(_) => None,
    };

    Observation {
        has_organizer: source.is_some(),
        calendar: source.or_else(|| facts.is_some().then(String::new)),
        scheduling: match extras.contains_key(KEEPS_RESPONSES) {
            true => Scheduling::Server,
            false => Scheduling::Service,
        },
        provenance,
        has_rival: facts.as_ref().is_some_and(|facts| facts.has_rival),
        writer: facts.and_then(|facts| facts.writer),
        needs_delivery: extras.contains_key(REDELIVER),
        unwritten_since: from_value(extra(UNWRITTEN_SINCE)).unwrap_or_default(),
        became_organizer: edit.before.as_ref().is_some_and(|(before, _)| {
            super::domain::is_external_meeting(before) && !before.contains_key("replyTo")
        }),
        ..Observation::default()
    }
}
