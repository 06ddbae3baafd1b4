//! Only someone who saw a conflict ends it. A calendar, a system's record or a file has one value for each field, so an
//! edit from such a copy gets an overwrite mark wherever it would drop another.

use fasti_events::event::{self, FieldEdits, Leaf};
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY};
use fasti_events::{overwrite, undecided};
use fasti_policy::selection::covers;
use fasti_policy::{candidate_id, marks};

use super::NewEdit;
use crate::state::rules::conflicts::{Conflict, nested, outdated, sides};
use crate::write::interpret::Effect;

/// The fields whose edits would end a conflict unseen.
pub(super) fn unseen_fields(
    new: NewEdit<'_>,
    edits: &FieldEdits,
    effect: &Effect,
    conflict: &Conflict,
) -> Vec<String> {
    let calendars = new.scope.calendars;
    let mut paths = match conflict {
        Conflict::Field { uid, path } if nested::is_listed(calendars, uid, path) => {
            let members = edits.keys().filter(|member| covers(path, member));
            return members.filter(|member| !is_marked(edits, member)).cloned().collect();
        }
        Conflict::Field { uid, path } if outdated::is_listed(calendars, uid, path) => Vec::new(),
        Conflict::Field { path, .. } if !marks::is_mark(path) => vec![path.clone()],
        // The conflict continues as one between the values of each day.
        Conflict::Time { id, .. } if id.is_empty() => vec![FIRST_DAY.into(), LAST_DAY.into()],
        _ => Vec::new(),
    };

    paths.retain(|path| match edits.get(path) {
        Some(value) => {
            !is_marked(edits, path) && drops_hidden_value(new, effect, path, value.as_ref())
        }
        None => false,
    });
    paths
}

fn is_marked(edits: &FieldEdits, path: &str) -> bool {
    edits.contains_key(&overwrite::mark(path))
        || undecided::origins::<2>(path, edits.keys()).is_some()
}

/// Whether the edit replaces a value that is neither the shown one nor its own.
fn drops_hidden_value(new: NewEdit<'_>, effect: &Effect, path: &str, value: Option<&Leaf>) -> bool {
    // Removing a guest, a location or an occurrence leaves no place for another value of its fields.
    let removes_member = value.is_none() && path.contains('/') && candidate_id(new.uid).is_none();
    if removes_member {
        return false;
    }

    let (sides, shown) = match new.parents {
        Some(parents) => {
            let sides = sides::under(new.scope, new.uid, path, parents);
            let newest = sides.first().and_then(|(_, leaf)| leaf.clone());
            (sides, newest)
        }
        None => (sides::of(new.scope, new.uid, path), shown_value(effect, path)),
    };
    sides.iter().any(|(_, leaf)| *leaf != shown && leaf.as_ref() != value)
}

fn shown_value(effect: &Effect, path: &str) -> Option<Leaf> {
    event::flatten(effect.before.as_ref()?.object()).ok()?.remove(path)
}
