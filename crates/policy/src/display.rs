//! A policy's terms as text for people: the labels of fields, and their values.
//!
//! [`super::fields`] has the table of the terms that Fasti interprets.

use std::borrow::Cow;

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_events::event::flatten;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use serde::Deserialize as _;
use serde_json::Value;

use super::amendments::{self, ORIGINAL};
use super::fields::{AMENDMENTS, CUSTOM, Kind, OFFICES, SUSPENDED, Term};
use super::marks;
use super::meeting::Meeting;
use super::{paragraphs, text};

const ABSENT: &str = "none";

/// The paragraphs that only the old text has, and those that only the new one has, each quoted as `[...] Text. [...]`.
/// `None` if neither text has several lines, or no paragraph differs.
pub(super) fn changed_paragraphs(old: &str, new: &str) -> Option<[String; 2]> {
    let has_paragraphs = old.contains('\n') || new.contains('\n');
    let changes = paragraphs::changed(old, new);
    if !has_paragraphs || changes.is_empty() {
        return None;
    }

    let quote = |added: bool| {
        let own = changes.iter().filter(|change| change.added == added);
        own.fold("[...]".to_owned(), |all, change| all + " " + &change.text + " [...]")
    };
    Some([quote(false), quote(true)])
}

/// The fields that an approval covers beside the terms, such as a location or a time of day, by path.
pub(super) fn other_fields(event: &Object) -> Vec<(String, Value)> {
    let is_policy = event.contains_key(Policy::FIELD);
    let schedule = Schedule::of(event);
    let only_shows_days = is_policy && schedule.is_all_day() && !schedule.has_rules();
    let rest = event.iter().filter(|(name, _)| match name.as_str() {
        "status" | "uid" | "created" | "updated" | "fasti:icalendar" | Policy::FIELD => false,
        "title" | text::FIELD => !is_policy,
        "start" | "duration" => !only_shows_days,
        _ => true,
    });
    let rest = Object::from_iter(rest.map(|(name, value)| (name.clone(), value.clone())));

    // The prefix keeps them apart from a publisher's fields.
    let prefix = if is_policy { "Event " } else { "" };
    let fields = flatten(&rest).unwrap_or_default().into_iter();
    fields.map(|(path, leaf)| (format!("{prefix}{path}"), leaf.to_json())).collect()
}

/// One line of text for a policy's meeting, audience, stay or documents, given its field path. `None` for other fields.
pub fn describe_term(event: &Object, path: &str) -> Option<String> {
    let term = Term::at(path).filter(|term| {
        matches!(term.kind, Kind::Meeting | Kind::Offices | Kind::Stay | Kind::Documents)
    })?;
    let (member, rest) = path.split_once('/')?;
    let stored = event.get(member)?.pointer(&format!("/{rest}"))?;
    Some(describe(term.name, term.in_payload(stored)))
}

/// A policy with other names for the offices in its audiences and stays. `name_of` gets an office's first key, and returns
/// `None` to keep the stored name.
pub fn with_office_names(
    policy: &Object,
    name_of: impl Fn(&OfficeId) -> Option<String>,
) -> Cow<'_, Object> {
    let mut shown = Cow::Borrowed(policy);
    for term in [&OFFICES, &SUSPENDED] {
        for (day, list) in amendments::values(policy, term) {
            for (position, office) in list.as_array().into_iter().flatten().enumerate() {
                let key = office["office"].as_str().and_then(|key| key.parse().ok());
                let Some(name) = key.and_then(|key| name_of(&key)) else { continue };
                if office["name"] == name {
                    continue;
                }

                // An amendment stores a term under its name in a payload.
                let pointer = match day {
                    ORIGINAL => format!("/{}/{position}/name", term.member),
                    day => format!("/{}/{day}/{}/{position}/name", AMENDMENTS.member, term.name),
                };
                let terms = shown.to_mut().get_mut(Policy::FIELD);
                if let Some(stored) = terms.and_then(|terms| terms.pointer_mut(&pointer)) {
                    *stored = name.into();
                }
            }
        }
    }
    shown
}

/// The label of a payload field.
pub fn label(name: &str) -> &str {
    match Term::named(name) {
        Some(term) => term.label,
        None if name == text::FIELD => "Text",
        None => name,
    }
}

/// The label of a field path. `None` if it is no term.
#[doc(hidden)]
pub fn path_label(path: &str) -> Option<String> {
    if marks::is_mark(path) {
        return marks::removal(path).map(|day| format!("Removal of the amendment from {day}"));
    }
    let name = match (Term::at(path), amendments::locate(path)) {
        (Some(term), _) if term.kind == Kind::Internal => return None,
        (_, Some((day, name))) if day != ORIGINAL => {
            let label = Term::at(path).map_or_else(|| label(name), |term| term.label);
            return Some(format!("{label} from {day}"));
        }
        (Some(term), _) => term.name,
        _ if path == "status" => "Status",
        _ if path == text::FIELD => path,
        _ => path.strip_prefix(CUSTOM)?,
    };
    Some(label(name).to_owned())
}

/// The value of a payload field.
pub fn describe(name: &str, value: &Value) -> String {
    let plain = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    match (Term::named(name).map(|term| term.kind), value) {
        (Some(Kind::Offices), Value::Null) | (Some(Kind::Stay), Value::Bool(true)) => {
            "all offices".into()
        }
        (_, Value::Null) | (Some(Kind::Stay), Value::Bool(false)) => ABSENT.into(),
        (Some(Kind::Offices | Kind::Stay), Value::Array(offices)) => {
            Vec::from_iter(offices.iter().map(|office| plain(&office["name"]))).join(", ")
        }
        (Some(Kind::Documents), _) => {
            Vec::from_iter(super::documents::listed(value).map(|document| document.to_string()))
                .join(", ")
        }
        (Some(Kind::Meeting), _) => {
            Meeting::deserialize(value).map_or_else(|_| plain(value), |meeting| meeting.to_string())
        }
        (Some(Kind::Deadlines | Kind::Moves), Value::Object(days)) => {
            Vec::from_iter(days.iter().map(|(name, day)| format!("{name}: {}", plain(day))))
                .join("; ")
        }
        _ => plain(value),
    }
}
