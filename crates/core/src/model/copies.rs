//! What a connector observed in a synced calendar, and what became of it.

use serde_json::{from_value, json};

use super::ImportEdit;
use crate::base::ids::EntryHash;
use crate::events::edit_note::EditNote;
use crate::events::origin::{
    CopyFacts, EXTERNAL, KEEPS_RESPONSES, ONLY_A_COPY, REDELIVER, UNVERIFIED, UNWRITTEN_SINCE,
    is_external_meeting, unverified_sources,
};

requests! {
    /// Decide on a change in a synced calendar.
    ImportCopy {
        /// The item's versions.
        edit: ImportEdit,
        /// What else the connector knows about it.
        observed: Observation,
    } for Office;
}

/// The facts about an item that only its connector knows.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Observation {
    /// Present unless the item is known to be its event's original.
    pub copy: Option<CopyFacts>,
    /// Identifies a calendar that has the meeting, but is not known to be its organizer's.
    pub unverified_source: Option<String>,
    /// Whether the calendar needs the event again, as after a write that took effect late.
    pub needs_delivery: bool,
    /// Whether the server may keep responses when a meeting moves.
    pub keeps_responses: bool,
    /// The item's earlier heads, if the edits since then needed no write.
    pub unwritten_since: Vec<EntryHash>,
    /// Whether the calendar's owner has taken over the meeting since the earlier version.
    pub became_organizer: bool,
    /// Whether an operator accepted the change after it was held.
    pub is_confirmed: bool,
}

impl Observation {
    /// Removes the members in which callers of [`ImportEdit`] pass these facts.
    pub(crate) fn take_marks(edit: &mut ImportEdit) -> Self {
        let before = edit.before.as_ref().map(|(before, _)| before);
        let Some(first) = before.or(edit.event.as_ref()) else { return Self::default() };
        let mark = |name: &str| first.get(name).cloned().unwrap_or_default();
        let observed = Self {
            copy: from_value(mark(ONLY_A_COPY)).ok(),
            unverified_source: unverified_sources(first).next().cloned(),
            needs_delivery: first.contains_key(REDELIVER),
            keeps_responses: first.contains_key(KEEPS_RESPONSES),
            unwritten_since: from_value(mark(UNWRITTEN_SINCE)).unwrap_or_default(),
            became_organizer: before.is_some_and(|before| {
                is_external_meeting(before) && !before.contains_key("replyTo")
            }),
            is_confirmed: false,
        };
        let marks = [ONLY_A_COPY, UNVERIFIED, REDELIVER, KEEPS_RESPONSES, UNWRITTEN_SINCE];
        for version in edit.event.iter_mut().chain(edit.before.iter_mut().map(|(before, _)| before))
        {
            version.retain(|name, _| !marks.contains(&name.as_str()));
        }
        observed
    }
}

/// Passes the observation in the members that [`ImportEdit`] has for it.
impl From<ImportCopy> for ImportEdit {
    fn from(ImportCopy { mut edit, observed }: ImportCopy) -> Self {
        Observation::take_marks(&mut edit);
        let marks = [
            (ONLY_A_COPY, observed.copy.map(|facts| json!(facts))),
            (UNVERIFIED, observed.unverified_source.map(|hash| json!({ hash: true }))),
            (REDELIVER, observed.needs_delivery.then_some(json!(true))),
            (KEEPS_RESPONSES, observed.keeps_responses.then_some(json!(true))),
            (
                UNWRITTEN_SINCE,
                Some(json!(observed.unwritten_since)).filter(|all| !all[0].is_null()),
            ),
            (EXTERNAL, observed.became_organizer.then_some(json!(true))),
        ];
        if let Some(first) = edit.before.as_mut().map(|(before, _)| before).or(edit.event.as_mut())
        {
            first.extend(marks.into_iter().filter_map(|(name, mark)| Some((name.into(), mark?))));
        }
        edit
    }
}

/// The response to [`ImportCopy`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CopyOutcome {
    /// Nothing was recorded, because a delivery is in flight or the node is catching up. Send it again later.
    Deferred,
    /// It was applied, proposed, left in its calendar or undone. The note belongs in the next delivery.
    Decided(Option<EditNote>),
    /// It was dropped, but the item is not restored, because it may be an original that another office imports.
    Ignored,
    /// Nothing was recorded, because it needs an operator's decision.
    Held,
    /// The item became part of a policy's meeting, and must be deleted. Its receipt was not recorded.
    Absorbed {
        /// The UID of the meeting's series, whose earlier note no longer applies.
        series: String,
        /// Its new note.
        note: Option<EditNote>,
    },
}
