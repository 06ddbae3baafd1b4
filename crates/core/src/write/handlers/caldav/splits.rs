//! Links the two series that an app saves for "this and following", in either order.
//!
//! Most apps do not link them. Without the link, a concurrent edit would silently miss the continuation.

use std::collections::BTreeMap;

use serde_json::json;

use crate::base::error::{CommandError, Condition, Object};
use crate::events::event;
use crate::events::parsed::Event;
use crate::events::time_fields::RULES;
use crate::events::timing;
use crate::state::calendars::recent::Half;
use crate::state::rules::policies;
use crate::write::handlers::{claims, events};
use crate::write::interpret::{Change, Target};
use crate::write::transaction::Transaction;

/// Call after an upload. `before` is the event that it replaced.
pub(super) fn link_halves(tx: &mut Transaction<'_>, uid: &str, before: Option<&Object>) {
    let Some(event) = series(tx, uid) else { return };
    let end = |event: &Object| timing::last_second(event).unwrap_or(i64::MAX);
    let (half, other) = match before {
        None => (Half::Created, Half::Shortened),
        Some(old)
            if old.get(RULES) != event.object().get(RULES) && end(event.object()) < end(old) =>
        {
            (Half::Shortened, Half::Created)
        }
        Some(_) => return,
    };
    if let Some(other) = tx.recent_upload(&other) {
        let [first, next] = if half == Half::Created { [&*other, uid] } else { [uid, &*other] };
        // The uploads stand, even if the actor may not link them.
        if is_continuation(tx, first, next) && link(tx, first, next).is_ok() {
            return;
        }
    }
    tx.note_upload(uid, half);
}

/// A series whose edits take effect at once.
fn series(tx: &Transaction<'_>, uid: &str) -> Option<Event> {
    let calendars = tx.calendars();
    let event = tx.event(uid).ok()?.event;
    let is_special = event.policy().is_some() || policies::has_approvals(calendars, uid);
    (event.schedule().has_rules() && !event.is_canceled() && !is_special).then_some(event)
}

/// Whether a new series starts after another one ends, and resembles it.
fn is_continuation(tx: &Transaction<'_>, first: &str, next: &str) -> bool {
    let Some((first, next_event)) = series(tx, first).zip(series(tx, next)) else { return false };
    let (old, new) = (first.object(), next_event.object());
    let is_linked = old.get("relatedTo").is_some_and(|related| related.get(next).is_some());
    !is_linked
        && first.calendar() == next_event.calendar()
        && timing::follows(old, new)
        && (first.title() == next_event.title() || timing::pattern(old) == timing::pattern(new))
}

fn link(tx: &mut Transaction<'_>, first: &str, next: &str) -> Result<(), CommandError> {
    let mut resources = claims::followed(tx, first);
    resources.retain(|resource| claims::check_caught_up(tx, resource).is_ok());
    claims::continue_series(tx, [first, next], &resources)?;
    // Private details have no concurrent edits.
    if [first, next].iter().any(|uid| tx.calendars().private().contains(uid)) {
        return Ok(());
    }
    for (uid, other, relation) in [(next, first, "first"), (first, next, "next")] {
        let target = Target::load(tx.log(), tx.calendars(), uid);
        let related =
            json!({ "@type": "Relation", "relation": BTreeMap::from([(relation, true)]) });
        let patch = Object::from_iter([("relatedTo".into(), json!({ other: related }))]);
        let mut edits = event::merge_patch(target.fields(), &patch)?;
        if uid == first {
            // The edit that links a split also states where the series ends.
            edits.insert(RULES.into(), target.fields().get(RULES).cloned());
        }
        events::write(tx, uid, Change::Fields(edits), &Condition::Always)?;
    }
    Ok(())
}
