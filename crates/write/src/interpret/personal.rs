//! Separates a user's personal data, such as their reminders, from the shared fields of an event that they submit.
//!
//! An *aspect* is one kind of personal value. The shared event's value is its *default*, and a user's own value is stored only if
//! it differs from that. An override can have personal values too.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object};
use fasti_calendar::ical::{self, KEPT};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::personal::{self, Aspect, CALENDAR_SETTINGS, Personal};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_events::time_fields::DURATION;
use fasti_events::{event, timing};
use serde_json::Value;

/// A whole event without its personal data.
pub(super) struct WithoutPersonalData {
    /// The event, with the defaults in place of the user's values.
    pub(super) shared: Object,
    /// Whether the user changed a personal value. An app's bookkeeping does not count.
    pub(super) has_personal_change: bool,
}

/// Moves those of the `aspects` that differ from the defaults in `current` into `personal`.
pub(super) fn split(
    mut event: Object,
    current: Option<&Object>,
    aspects: &[Aspect],
    personal: &mut Personal,
) -> WithoutPersonalData {
    let old = personal.aspects.clone();
    let empty = Object::new();
    let mut occurrences = BTreeSet::new();
    for &aspect in aspects {
        split_aspect(aspect, &mut event, current.unwrap_or(&empty), personal);
        occurrences
            .extend(personal.aspects.get(&aspect).into_iter().flat_map(personal::occurrences_in));
    }

    // An override that the app added only for a personal value is now empty, and must not be shared.
    for (id, _) in current.into_iter().flat_map(overrides::all) {
        occurrences.remove(id);
    }
    personal::remove_empty_overrides(&mut event, &occurrences);

    let is_changed = |aspect: Aspect| old.get(&aspect) != personal.aspects.get(&aspect);
    let has_personal_change =
        [Aspect::Reminders, Aspect::Availability, Aspect::Color].into_iter().any(is_changed);
    WithoutPersonalData { shared: event, has_personal_change }
}

/// Replaces one aspect of an event with its default from `current`, and keeps the user's value if that differs.
pub(super) fn split_aspect(
    aspect: Aspect,
    event: &mut Object,
    current: &Object,
    personal: &mut Personal,
) {
    let own = aspect.take(event);
    let default = aspect.take(&mut current.clone());
    personal::put(event, &default);
    if own == default {
        personal.aspects.remove(&aspect);
    } else {
        personal.aspects.insert(aspect, own);
    }
}

/// Applies the personal part of a merge patch to `personal`, and returns the rest.
pub(super) fn split_patch(
    mut patch: Object,
    current: &Object,
    aspects: &[Aspect],
    personal: &mut Personal,
) -> Result<Object, CommandError> {
    let whole = patch.clone();
    let parts: Vec<Object> = aspects.iter().map(|aspect| aspect.take(&mut patch)).collect();
    if parts.iter().all(Object::is_empty) {
        return Ok(patch);
    }

    let mut shown = current.clone();
    personal.apply(&mut shown);
    let after = patched(&shown, &whole)?;
    event::validate(&after, Some(&shown))?;
    split(after, Some(current), aspects, personal);

    // Remove the objects that held only personal values.
    let emptied: BTreeSet<String> = parts.iter().flat_map(personal::occurrences_in).collect();
    let is_empty = |value: &Value| value.as_object().is_some_and(Object::is_empty);
    if let Some(Value::Object(patches)) = patch.get_mut(OVERRIDES) {
        patches.retain(|id, rest| !(emptied.contains(id) && is_empty(rest)));
    }
    patch.retain(|name, rest| !([OVERRIDES, KEPT].contains(&name.as_str()) && is_empty(rest)));
    Ok(patch)
}

/// Moves the personal members of a calendar's merge patch into `personal`. Returns whether it had any.
pub(super) fn split_settings(
    patch: &mut Object,
    current: Option<&Object>,
    personal: &mut Personal,
) -> Result<bool, CommandError> {
    let mut shown = current.cloned().unwrap_or_default();
    personal.apply(&mut shown);
    let after = patched(&shown, patch)?;

    let members = patch.len();
    for name in CALENDAR_SETTINGS {
        if patch.shift_remove(name).is_some() {
            personal.settings.insert(name.into(), after.get(name).cloned().unwrap_or_default());
        }
    }
    Ok(patch.len() < members)
}

/// Whether `saved` differs from `shown` only in how the app writes the same values, such as CRLF for LF in the description.
/// Saving it is then no edit of the shared fields.
///
/// This is checked only if the user changed a personal value (`has_personal_change`), or the event is a policy or an approved
/// event (`is_official`). Otherwise the result is false.
pub(crate) fn is_only_rewritten(
    shown: &Object,
    saved: &Object,
    has_personal_change: bool,
    is_official: bool,
) -> bool {
    if !has_personal_change && !is_official {
        return false;
    }

    let text = |event: &Object, name: &str| {
        let text = event.get(name).and_then(Value::as_str).unwrap_or_default();
        text.trim_end().replace("\r\n", "\n")
    };
    // RFC 5545, section 3.8.1.9: 0 is undefined and 5 is normal.
    let priority = |event: &Object| {
        event.get("priority").and_then(Value::as_i64).filter(|value| ![0, 5].contains(value))
    };
    let is_equivalent = |name: &&str| match *name {
        "sequence" => true,
        KEPT => is_official || personal::custom_lines(shown) == personal::custom_lines(saved),
        "privacy" => Privacy::of(shown) == Privacy::of(saved),
        "description" => text(shown, name) == text(saved, name),
        DURATION => timing::is_same_time(shown, saved, None),
        "status" => is_official && Status::of(shown) == Status::of(saved),
        "priority" => is_official && priority(shown) == priority(saved),
        _ => false,
    };

    let changed = ical::changed(shown, saved);
    if changed.is_empty() { has_personal_change } else { changed.iter().all(is_equivalent) }
}

fn patched(object: &Object, patch: &Object) -> Result<Object, CommandError> {
    let fields = event::flatten(object)?;
    let edits = event::merge_patch(&fields, patch)?;
    Ok(event::unflatten(&event::edited(fields, &edits)))
}
