//! Keeps the fields that a copy has only in part from replacing their full values.
//!
//! For example, a calendar may hold only the start of a long description. Importing that as an edit would delete the rest. A
//! series' overrides are under [`OVERRIDES`], by their recurrence IDs.

use fasti_base::error::Object;
use fasti_calendar::ical;
use fasti_events::overrides::OVERRIDES;
use fasti_events::privacy::Privacy;
use fasti_model::{CopyField, ImportEdit, Observation};
use fasti_state::rules::effective;
use serde_json::{Value, json};

use crate::transaction::Transaction;

/// Gives the item's old and new version the event's full values of the partial fields, so that those do not count as an
/// edit. If a user did edit such a field, returns the reason for undoing that.
pub fn keep_whole(
    tx: &Transaction<'_>,
    edit: &mut ImportEdit,
    observed: &Observation,
) -> Option<&'static str> {
    if observed.partial.is_empty() {
        return None;
    }

    let mut fields = observed.partial.clone();
    let whole = effective::scheduled(tx.state(), &edit.uid)?;
    // Fasti's own version of another office's private event has no more details than the item.
    if whole.privacy() != Privacy::Public && !tx.calendars().private().contains(&edit.uid) {
        fields.remove(&CopyField::Details);
    }

    // The fields are sorted, and the last one hides the most.
    let reason = match fields.last()? {
        CopyField::Details => "this copy hides the event's details; edit them in Fasti",
        CopyField::Period => "this calendar cannot hold the whole event; edit it in Fasti",
        _ => "this calendar cannot hold the whole text; edit it in Fasti",
    };

    let whole = ical::as_read(whole.object());
    let is_first = edit.before.is_none();
    for version in edit.event.iter_mut().chain(edit.before.iter_mut().map(|(before, _)| before)) {
        for field in &fields {
            complete(version, &whole, *field, is_first);
        }
    }
    observed.is_partial_edited.then_some(reason)
}

/// Replaces one partial field in `version` and its occurrences with the values from `whole`, the event in Fasti.
///
/// `is_first` means that the item has no earlier version, so it is compared with `whole` itself. It then also gets the
/// changed occurrences that it lacks.
fn complete(version: &mut Object, whole: &Object, field: CopyField, is_first: bool) {
    replace(version, Some(whole), &|member| field.covers(member, member));

    let of_occurrence = |member: &str| {
        field != CopyField::Period && field.covers(member, &format!("{OVERRIDES}/-/{member}"))
    };
    let whole_patches = whole.get(OVERRIDES).and_then(Value::as_object);
    if is_first && let Some(whole_patches) = whole_patches {
        add_missing_patches(version, whole_patches, &of_occurrence);
    }

    let Some(Value::Object(patches)) = version.get_mut(OVERRIDES) else { return };
    for (id, patch) in patches {
        let Value::Object(patch) = patch else { continue };
        if !patch.contains_key("excluded") {
            let whole_patch = whole_patches.and_then(|all| all.get(id)?.as_object());
            replace(patch, whole_patch, &of_occurrence);
        }
    }
}

/// Gives `version` an empty patch for each occurrence that it lacks, and whose patch in Fasti changes a covered member.
fn add_missing_patches(
    version: &mut Object,
    whole_patches: &Object,
    is_covered: &dyn Fn(&str) -> bool,
) {
    for (id, patch) in whole_patches {
        let Value::Object(patch) = patch else { continue };
        if patch.keys().any(|path| is_covered(member_of(path)))
            && let Value::Object(patches) = version.entry(OVERRIDES).or_insert(json!({}))
        {
            patches.entry(id).or_insert(json!({}));
        }
    }
}

/// Replaces the covered members of a series or a patch with those of `whole`.
fn replace(part: &mut Object, whole: Option<&Object>, is_covered: &dyn Fn(&str) -> bool) {
    part.retain(|path, _| !is_covered(member_of(path)));
    let covered = whole.into_iter().flatten().filter(|(path, _)| is_covered(member_of(path)));
    part.extend(covered.map(|(path, value)| (path.clone(), value.clone())));
}

/// An occurrence's keys are paths, such as `locations/1/name`.
fn member_of(path: &str) -> &str {
    path.split('/').next().unwrap_or(path)
}
