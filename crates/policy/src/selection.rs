//! The parts of a policy that can be decided separately, and the version that has only some of its changes.
//!
//! | Part | Key |
//! |---|---|
//! | A field of the original terms | Its name in a payload, such as `limit` |
//! | A field of an amendment | `2027-07-01/limit` |
//! | A deadline or a moved meeting | `fasti:deadlines/NAME` |
//! | The first and last day, and the event's schedule | `fasti:dates` |
//! | A cancellation or its reversal | `fasti:status` |
//! | Another member of the event | `fasti:event/locations` |

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Object};
use fasti_events::event::{self, AMENDMENTS, Flat, Leaf};
use fasti_events::overrides::OVERRIDES;
use fasti_events::place::REMOVED;
use fasti_events::policy_terms::{Policy, PolicyKind};
use fasti_events::status::Status;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};

use super::fields::{CUSTOM, DUE, END, Kind, START, Term};
use super::{STATUS, display, marks, text};

const DATES: &str = "fasti:dates";

/// The part that a field path belongs to. The removal of an amendment has its day, and bookkeeping has none.
pub fn key_of(path: &str) -> Option<String> {
    let segments = |path: &str, count| Vec::from_iter(path.split('/').take(count)).join("/");
    let term = Term::at(path);
    let name = term.map(|term| if term.kind == Kind::Internal { DUE.name } else { term.name });
    if marks::is_mark(path) {
        return marks::removal(path).map(|day| day.to_string());
    }
    if let Some(rest) = path.strip_prefix(AMENDMENTS) {
        let day = segments(rest, 1);
        return Some(name.map_or_else(|| segments(rest, 2), |name| format!("{day}/{name}")));
    }
    let custom = path.strip_prefix(CUSTOM).or_else(|| path.strip_prefix("fasti:policy/verbatim/"));
    let member = segments(custom.unwrap_or(path), 1);
    Some(match (term, member.as_str()) {
        _ if time_fields::is_of_series(path) => DATES.into(),
        _ if custom.is_some() => {
            if member == START.name {
                DATES.into()
            } else {
                member
            }
        }
        (Some(term), _) if matches!(term.kind, Kind::Deadlines | Kind::Moves) => {
            format!("{}{}", term.name, term.rest_of(path)?)
        }
        (Some(_), _) => name?.into(),
        _ if path == Policy::KIND_PATH || path == "sequence" || event::is_kept(path) => {
            return None;
        }
        (_, OVERRIDES) => DATES.into(),
        (_, text::FIELD) => member,
        _ if Status::FIELDS.contains(&path) || path == REMOVED => STATUS.into(),
        _ => format!("fasti:event/{member}"),
    })
}

/// Whether a name is that of a part, or of the amendment or list that has it.
pub fn covers(name: &str, part: &str) -> bool {
    part.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The paths in which two versions differ, by part.
pub fn differences(old: &Flat, new: &Flat) -> BTreeMap<String, Vec<String>> {
    let mut parts: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for path in event::replace(old, new).into_keys() {
        if let Some(key) = key_of(&path) {
            parts.entry(key).or_default().push(path);
        }
    }
    parts
}

/// The name and the label that users see for a change to these paths of a part.
pub fn describe(key: &str, paths: &[String]) -> (String, String) {
    let days = [FIRST_DAY, LAST_DAY].map(|day| paths.iter().any(|path| path == day));
    let (name, label) = match days {
        [true, false] => (START.name, START.label.into()),
        [false, true] => (END.name, END.label.into()),
        _ if key == DATES => (key, "Dates".into()),
        _ => (key, paths.iter().find_map(|path| display::path_label(path)).unwrap_or(key.into())),
    };
    (name.into(), label)
}

/// `base` with some parts of `other`.
pub fn combine(
    base: &Object,
    other: &Object,
    keys: &BTreeSet<String>,
) -> Result<Object, CommandError> {
    // The type of the last publication must agree with the status.
    let has_status = keys.contains(STATUS);
    let is_taken = |path: &str| {
        key_of(path).map_or(has_status && path == Policy::KIND_PATH, |key| keys.contains(&key))
    };
    let mut fields = event::flatten(base)?;
    fields.retain(|path, _| !is_taken(path));
    fields.extend(event::flatten(other)?.into_iter().filter(|(path, _)| is_taken(path)));
    if !has_status
        && !Status::has_cancellation(base)
        && let Some(kind) = fields.get_mut(Policy::KIND_PATH)
    {
        *kind = Leaf::Text(PolicyKind::Update.as_str().into());
    }
    Ok(event::unflatten(&fields))
}
