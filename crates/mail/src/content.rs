//! The part of an event that guests see, and digests that show when it changes.
//!
//! Each digest covers a `scope`: the whole series, or one occurrence by its recurrence ID. An occurrence's `patch` is
//! its override.

use std::collections::BTreeMap;

use fasti_calendar::{ADDED, Object, apply_patch};
use fasti_events::event::canonical;
use fasti_outbound::envelope;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::audience::{OVERRIDES, PARTICIPANTS, SERIES, is_excluded, member_of, overrides};

/// The members that say when an event or an occurrence takes place.
const TIMES: [&str; 7] =
    ["due", "duration", "excluded", "fasti:range", "showWithoutTime", "start", "timeZone"];
const RULES: [&str; 2] = ["excludedRecurrenceRules", "recurrenceRules"];
/// The other members whose changes are worth a message.
const DETAILS: [&str; 7] =
    ["description", "links", "locations", "progress", "status", "title", "virtualLocations"];
/// Members that are personal, or that are generated for each message.
const OMITTED: [&str; 5] = ["alerts", PARTICIPANTS, "replyTo", "sequence", "useDefaultAlerts"];

/// An event without participants, alarms and Fasti's own members.
pub(super) struct Content(Object);

impl Content {
    pub(super) fn of(event: &Object) -> Self {
        let is_shown = |name: &str| !name.starts_with("fasti:") && !OMITTED.contains(&name);
        let mut shown = select(event, |name| name != OVERRIDES);
        envelope::mark_free(&mut shown);
        shown.retain(|name, _| is_shown(name));
        let patches =
            select_patches(event, |name| is_shown(name) || name == ADDED || TIMES.contains(&name));
        if !patches.is_empty() {
            shown.insert(OVERRIDES.into(), Value::Object(patches));
        }
        Self(shown)
    }

    /// Ends the description with a policy's terms, one in a line.
    pub(super) fn with_terms(mut self, terms: &str) -> Self {
        let text = self.0.get("description").and_then(Value::as_str).unwrap_or_default();
        let description = format!("{text}\n\n[Fasti] Terms\n{terms}");
        self.0.insert("description".into(), json!(description.trim_start()));
        self
    }

    /// Only the times, for recipients that may not read a private event.
    pub(super) fn redacted(&self) -> Self {
        let is_kept =
            |name: &str| TIMES.contains(&name) || ["@type", "timeZones", "uid"].contains(&name);
        let mut event = select(&self.0, is_kept);
        event.insert("title".into(), json!("Private event"));
        Self(event)
    }

    /// The series without the occurrences in `excluded`.
    pub(super) fn series(&self, excluded: &[String]) -> Object {
        let mut event = self.0.clone();
        for id in excluded {
            *patch_mut(&mut event, id) = json!({ "excluded": true });
        }
        event
    }

    /// The series with only one override, which is never an exclusion.
    pub(super) fn with_only(&self, id: &str) -> Object {
        let mut event = select(&self.0, |name| name != OVERRIDES);
        *patch_mut(&mut event, id) = Value::Object(self.patch(id));
        event
    }

    /// One occurrence as an event of its own.
    pub(super) fn occurrence(&self, id: &str) -> Object {
        let mut event = select(&self.0, |name| name != OVERRIDES && !RULES.contains(&name));
        event.insert("start".into(), json!(id));
        // Calendars also ignore a patch that does not fit.
        let _ = apply_patch(&mut event, &self.patch(id));
        event
    }

    /// A digest of the times of the series and of each occurrence that has its own, by scope.
    pub(super) fn schedules(&self) -> BTreeMap<String, String> {
        let series = select(&self.0, |name| TIMES.contains(&name) || RULES.contains(&name));
        let patches = select_patches(&self.0, |name| TIMES.contains(&name));
        let all = [(SERIES.to_owned(), Value::Object(series))].into_iter().chain(patches);
        all.map(|(scope, times)| (scope, hash(&canonical(&times)))).collect()
    }

    fn patch(&self, id: &str) -> Object {
        let patch = self.0.get(OVERRIDES).and_then(|all| all.get(id)?.as_object());
        patch.filter(|patch| !is_excluded(patch)).cloned().unwrap_or_default()
    }
}

/// Changes exactly when guests need a new message.
pub(super) fn digest(event: &Object, is_displaced: bool) -> String {
    let matters = |name: &str| [&TIMES[..], &RULES, &DETAILS].iter().any(|all| all.contains(&name));
    let mut series = select(event, matters);
    // Apps add the default status when they save.
    series.retain(|name, value| name != "status" || value != "confirmed");
    hash(&canonical(&json!([series, select_patches(event, matters), is_displaced])))
}

pub(super) fn hash(bytes: &[u8]) -> String {
    data_encoding::HEXLOWER.encode(&Sha256::digest(bytes)[..16])
}

/// The patch of an occurrence, which is created if it is missing.
pub(super) fn patch_mut<'a>(event: &'a mut Object, id: &str) -> &'a mut Value {
    object_at(&mut object_at(event.entry(OVERRIDES).or_insert(Value::Null))[id])
}

/// Makes a value an object, unless it is one.
pub(super) fn object_at(value: &mut Value) -> &mut Value {
    if !value.is_object() {
        *value = json!({});
    }
    value
}

/// The members of an event, or the paths of a patch, whose top-level name is wanted.
fn select(object: &Object, is_wanted: impl Fn(&str) -> bool) -> Object {
    let wanted = object.iter().filter(|(path, _)| is_wanted(member_of(path)));
    wanted.map(|(path, value)| (path.clone(), value.clone())).collect()
}

/// Omits the patches that become empty, unless they add an occurrence.
fn select_patches(event: &Object, is_wanted: impl Fn(&str) -> bool) -> Object {
    let selected = |(id, patch): (&String, &Object)| {
        let wanted = select(patch, &is_wanted);
        let is_added = patch.is_empty() || patch.contains_key(ADDED);
        (is_added || !wanted.is_empty()).then(|| (id.clone(), Value::Object(wanted)))
    };
    overrides(event).filter_map(selected).collect()
}
