//! Finds the malformed values that a policy could store, but that would not do what their sender means.
//!
//! Any name can be a custom field. So `endDate` would be stored and end nothing, and `fasti:reveiw` would put a draft in
//! force. Callers check only the values that a write changes, because earlier releases stored such fields.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event::Leaf;
use fasti_events::property::typos;
use jiff::civil::Date;
use serde_json::Value;

use super::fields::{END, MOVES, PREFIX, START, Scope, TITLE, Term, optional};
use super::parts;
use super::{BASE, amendments, paths, text};

/// The terms without a prefix that a custom field can be mistaken for. Every request has the ID.
pub const BASIC_TERMS: [&Term; 3] = [&START, &END, &TITLE];

/// JSON parsers read an integer from 2^63 on as a float, which loses its last digits.
const EXACT_NUMBERS_END: f64 = 9_223_372_036_854_775_808.0;

/// What is wrong with a field's value. `None` if it can be stored.
///
/// `path` is the field's path in a payload or an amendment. `stated` names the [`BASIC_TERMS`] that the request has: beside
/// `end_date`, a field `endDate` is the sender's own.
pub fn find(path: &str, leaf: &Leaf, stated: &[&str]) -> Option<String> {
    let name = paths::name(path);
    if *leaf == amendments::null() || Term::named(&name).is_some() {
        return None;
    }
    let is_whole_value = !path.contains('/');
    let whole_text = if is_whole_value { leaf.as_str() } else { None };

    if name == text::FIELD && whole_text.is_none() {
        return Some("expected a string; put structured data in another field".into());
    }
    if is_reserved(&name) {
        let known = Vec::from_iter(optional().map(|term| term.name)).join(", ");
        return Some(format!(
            "unknown field; expected one of {known}, or a name without \"fasti\""
        ));
    }
    if let Some(term) = whole_text.and_then(|text| meant_term(&name, text))
        && !stated.contains(&term.name)
    {
        return Some(format!(
            "Fasti does not read this field; rename it to {0:?}. To store it as a custom field, send {0:?} too",
            term.name
        ));
    }
    if leaf.as_str().is_none() && has_rounded_number(&leaf.to_json()) {
        return Some("the number is outside of the 64-bit range; send it as a string".into());
    }
    None
}

/// Refuses a new move from a day on which the policy has no meeting, neither `after` the edit nor in its `adopted` version.
pub fn check_moves(
    before: &Object,
    after: &Object,
    adopted: Option<&Object>,
) -> Result<(), CommandError> {
    let old_moves = parts::moves(before);
    let new_moves = parts::moves(after);

    for day in parts::stray_moves(after) {
        let is_new = old_moves.get(&day) != new_moves.get(&day);
        // Calendars show the adopted meetings, even while another rule awaits approval.
        let is_adopted_day = adopted.is_some_and(|adopted| parts::meeting_days(adopted)(day));
        if is_new && !is_adopted_day {
            return Err(invalid(MOVES.name, format!("there is no meeting on {day} to move")));
        }
    }
    Ok(())
}

/// Refuses a cancellation that sets a last day after today.
pub fn check_cancellation(new_last_day: Date, today: Date) -> Result<(), CommandError> {
    if new_last_day <= today {
        return Ok(());
    }
    let problem = format!(
        "a cancellation applies from today, and not after {new_last_day}; to keep the policy until then, publish policy_end"
    );
    Err(invalid(END.name, problem))
}

/// The request that leads to a value of `fasti:status`, which only Fasti sets.
pub fn status_remedy(status: &str) -> &'static str {
    match status {
        "cancelled" | "canceled" => "to cancel the policy, publish policy_cancel",
        "suspended" => "to suspend the policy, set fasti:suspended",
        "superseded" => "to supersede the policy, name it in its successor's fasti:replaces",
        "not_applicable" => "to change the policy's offices, set fasti:offices",
        "proposed" | "draft" => "to ask for approval, set fasti:review",
        _ => "the publication's type starts, ends or cancels a policy",
    }
}

/// Whether a name and its value were evidently meant as one of the fields that Fasti interprets.
pub(crate) fn is_meant_as_term(name: &str, value: &Value) -> bool {
    let is_misspelled = value.as_str().is_some_and(|text| meant_term(name, text).is_some());
    Term::named(name).is_some() || name == text::FIELD || is_reserved(name) || is_misspelled
}

/// Whether an unknown name was meant as a field that controls how the others apply, such as `fasti:from`.
pub(crate) fn is_meant_as_directive(name: &str) -> bool {
    let directives = optional().filter(|term| term.scope == Scope::Directive);
    let mut names = directives.map(|term| term.name).chain([BASE]);
    names.any(|known| is_misspelling(name, known))
}

/// The basic term that a custom field with this text was meant as.
///
/// The value decides too: `end` with a date means the last day, and `end` with "Roof" does not.
pub(crate) fn meant_term(name: &str, text: &str) -> Option<&'static Term> {
    if is_date(text) {
        let is_meant = |term: &&Term| plain(name) == term.member || is_misspelling(name, term.name);
        if let Some(term) = [&START, &END].into_iter().find(is_meant) {
            return Some(term);
        }
    }
    // Any text can be a title, and `tile` and `titles` are words of their own.
    (sorted_letters(name) == sorted_letters(TITLE.name)).then_some(&TITLE)
}

/// Whether a name has Fasti's prefix, or spells an optional term in another way, like `fasti_meeting`.
fn is_reserved(name: &str) -> bool {
    let lowercase = name.to_lowercase();
    if lowercase.starts_with(PREFIX) {
        return true;
    }
    lowercase.starts_with("fasti") && optional().any(|term| is_misspelling(name, term.name))
}

/// Allows another case or punctuation, swapped letters or words, or one typo.
fn is_misspelling(name: &str, known: &str) -> bool {
    let name = plain(name);
    let known = plain(known);
    if name.len().abs_diff(known.len()) > 1 {
        return false;
    }

    // A different first letter makes another word, as in `send_date`.
    let has_typo = name.chars().next() == known.chars().next() && typos(&name, &known) <= 1;
    has_typo || sorted_letters(&name) == sorted_letters(&known)
}

/// Without case and punctuation.
fn plain(name: &str) -> String {
    let mut plain = name.to_lowercase();
    plain.retain(char::is_alphanumeric);
    plain
}

fn sorted_letters(name: &str) -> Vec<char> {
    let mut letters: Vec<char> = plain(name).chars().collect();
    letters.sort_unstable();
    letters
}

/// Whether a text begins with three numbers, one of them a year, as in `2027-06-30T17:00` or `6/30/2027`.
fn is_date(text: &str) -> bool {
    let parts: Vec<&str> = text.split(['-', '/', '.', 'T', ' ']).take(3).collect();
    let are_numbers = parts.iter().all(|part| part.parse::<u16>().is_ok());
    parts.len() == 3 && are_numbers && parts.iter().any(|part| part.len() == 4)
}

fn has_rounded_number(value: &Value) -> bool {
    match value {
        Value::Number(number) if number.is_f64() => {
            number.as_f64().is_some_and(|float| float.abs() >= EXACT_NUMBERS_END)
        }
        Value::Array(items) => items.iter().any(has_rounded_number),
        Value::Object(members) => members.values().any(has_rounded_number),
        _ => false,
    }
}
