//! The parts of a policy that an approver can accept or reject separately, and the version that has only some of its
//! changes. Each stored field belongs to at most one part, which a key names.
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
    if marks::is_mark(path) {
        return marks::removal(path).map(|day| day.to_string());
    }
    if let Some(rest) = path.strip_prefix(AMENDMENTS) {
        return Some(match Term::at(path) {
            Some(term) => format!("{}/{}", leading_segments(rest, 1), key_of_term(term)),
            None => leading_segments(rest, 2),
        });
    }
    if time_fields::is_of_series(path) {
        return Some(DATES.into());
    }

    let custom = path.strip_prefix(CUSTOM).or_else(|| path.strip_prefix("fasti:policy/verbatim/"));
    if let Some(custom) = custom {
        let name = leading_segments(custom, 1);
        return Some(if name == START.name { DATES.into() } else { name });
    }
    match Term::at(path) {
        Some(term) if matches!(term.kind, Kind::Deadlines | Kind::Moves) => {
            Some(format!("{}{}", term.name, term.rest_of(path)?))
        }
        Some(term) => Some(key_of_term(term).into()),
        None => key_of_event_field(path),
    }
}

/// The internal ID of a sign-off request belongs to the part of its due date.
fn key_of_term(term: &Term) -> &'static str {
    if term.kind == Kind::Internal { DUE.name } else { term.name }
}

/// The part of a field that is neither a term nor a publisher's own.
fn key_of_event_field(path: &str) -> Option<String> {
    let is_bookkeeping = path == Policy::KIND_PATH || path == "sequence" || event::is_kept(path);
    if is_bookkeeping {
        return None;
    }
    let member = leading_segments(path, 1);
    Some(match member.as_str() {
        OVERRIDES => DATES.into(),
        text::FIELD => member,
        _ if Status::FIELDS.contains(&path) || path == REMOVED => STATUS.into(),
        _ => format!("fasti:event/{member}"),
    })
}

fn leading_segments(path: &str, count: usize) -> String {
    Vec::from_iter(path.split('/').take(count)).join("/")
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
    let changes = |day: &str| paths.iter().any(|path| path == day);
    let (name, label) = match (changes(FIRST_DAY), changes(LAST_DAY)) {
        (true, false) => (START.name, START.label.into()),
        (false, true) => (END.name, END.label.into()),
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
    let is_taken = |path: &str| match key_of(path) {
        Some(key) => keys.contains(&key),
        None => has_status && path == Policy::KIND_PATH,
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
