//! Reads one participant's responses from a copy of a meeting, and writes them to the meeting.
//!
//! A participant responds to the whole series, and can respond differently to an occurrence. That response is in the occurrence's
//! override.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Object};
use fasti_calendar::lost;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::overrides::OVERRIDES;
use fasti_events::participant::{Participant, Response};
use fasti_events::status::Status;
use serde_json::{Value, json};

const FIELD: &str = "participationStatus";

/// A participant's responses to a meeting.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Responses {
    pub(crate) series: Response,
    /// The responses to occurrences that differ from `series`, by recurrence ID.
    occurrences: BTreeMap<String, Response>,
}

impl Responses {
    /// Reads the responses of the participant with this address. A deleted (`None`) or canceled copy counts as declined,
    /// and so does an occurrence that is excluded or does not list the participant.
    pub(crate) fn of(copy: Option<&Object>, address: &str) -> Self {
        let Some(copy) = copy.filter(|copy| !Status::has_cancellation(copy)) else {
            return Self { series: Response::Declined, occurrences: BTreeMap::new() };
        };
        let own = |all: &[Participant]| find(all, address).map(Participant::response);
        let series = own(&Participant::all(copy)).unwrap_or(Response::NeedsAction);

        let changed = Participant::of_overrides(copy).into_iter();
        let mut occurrences: BTreeMap<String, Response> = changed
            .map(|(id, all)| (id.to_owned(), own(&all).unwrap_or(Response::Declined)))
            .collect();
        let overrides = copy.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
        let excluded = overrides.filter(|(_, patch)| patch["excluded"] == true);
        occurrences.extend(excluded.map(|(id, _)| (id.clone(), Response::Declined)));
        occurrences.retain(|_, response| *response != series);
        Self { series, occurrences }
    }

    pub(crate) fn declines(&self, recurrence_id: &str) -> bool {
        *self.occurrences.get(recurrence_id).unwrap_or(&self.series) == Response::Declined
    }

    /// The edits for the responses that changed since `before`. Without an earlier copy, an
    /// unanswered invitation does not replace a response that arrived some other way.
    pub(super) fn edits(
        &self,
        before: Option<&Self>,
        fields: &Flat,
        address: &str,
    ) -> Result<FieldEdits, CommandError> {
        let meeting = event::unflatten(fields);
        let in_series = Participant::all(&meeting);

        let mut patch = Object::new();
        if let Some(participant) = find(&in_series, address)
            && self.series != before.map_or(Response::NeedsAction, |before| before.series)
            && self.series != participant.response()
        {
            let status = json!({ participant.id(): { FIELD: self.series.as_str() } });
            patch.insert("participants".into(), status);
        }

        let mut overrides = self.override_patches(before, &meeting, &in_series, address);

        // A response must not add an occurrence that the meeting does not have. `lost` finds the IDs outside its rules.
        let mut probe = meeting;
        probe.insert(OVERRIDES.into(), Value::Object(overrides.clone()));
        for id in lost(&probe) {
            let prefix = format!("{OVERRIDES}/{id}");
            let has_stored_override = fields.keys().any(|path| path.starts_with(&prefix));
            if !has_stored_override {
                overrides.shift_remove(&id);
            }
        }

        if !overrides.is_empty() {
            patch.insert(OVERRIDES.into(), Value::Object(overrides));
        }
        event::merge_patch(fields, &patch)
    }

    /// Returns a merge patch for each occurrence whose response changed since `before`, by recurrence ID.
    fn override_patches(
        &self,
        before: Option<&Self>,
        meeting: &Object,
        in_series: &[Participant],
        address: &str,
    ) -> Object {
        let by_occurrence = Participant::of_overrides(meeting);
        let no_responses = BTreeMap::new();
        let earlier = before.map_or(&no_responses, |before| &before.occurrences);

        let mut patches = Object::new();
        for id in self.occurrences.keys().chain(earlier.keys()) {
            // `None` removes the occurrence's own response, so that it follows the series again.
            let response = self.occurrences.get(id);
            let stored = meeting.get(OVERRIDES).map_or(&Value::Null, |all| &all[id]);
            let participants = by_occurrence.get(id.as_str()).map_or(in_series, Vec::as_slice);

            if let Some(participant) = find(participants, address)
                && response != earlier.get(id)
                && stored["excluded"] != true
            {
                let status = json!(response.copied().map(Response::as_str));
                patches.insert(id.clone(), override_patch(stored, participant.id(), status));
            }
        }
        patches
    }
}

/// The ID of the participant that a field describes, in the series or in an override.
pub(super) fn participant_of(path: &str) -> Option<String> {
    let mut keys: Vec<String> = event::keys(path).collect();
    if keys.first()? == OVERRIDES {
        // After the recurrence ID comes a key of the override, which is itself a path.
        let inner = keys.drain(..).skip(2).collect::<Vec<_>>().join("/");
        keys = event::keys(&inner).collect();
    }
    match keys.as_slice() {
        [member, id, ..] if member == "participants" => Some(id.clone()),
        _ => None,
    }
}

pub(super) fn find<'a>(all: &'a [Participant], address: &str) -> Option<&'a Participant> {
    all.iter().find(|participant| {
        participant.email().is_some_and(|email| email.eq_ignore_ascii_case(address))
    })
}

/// Returns the patch that sets a participant's response in the `stored` override. The keys of a JSCalendar `PatchObject`
/// must not overlap, so if the override already has a key that contains the response, the patch uses that key.
fn override_patch(stored: &Value, id: &str, status: Value) -> Value {
    let participant = format!("participants/{}", id.replace('~', "~0").replace('/', "~1"));
    if stored.get("participants").is_some() {
        json!({ "participants": { id: { FIELD: status } } })
    } else if stored.get(&participant).is_some() {
        json!({ participant: { FIELD: status } })
    } else {
        json!({ format!("{participant}/{FIELD}"): status })
    }
}
