//! The prefix, such as `[Room taken]`, in the title of an event that does not have its room.
//!
//! Calendar apps cannot show warnings, so Fasti adds the label to the events that it sends, and removes it from those that
//! it receives.

use fasti_base::error::Object;
use fasti_calendar::ical::KEPT;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::overrides::OVERRIDES;

/// The opening of the label for a room that another booking holds at that time.
pub const TAKEN: &str = "[Room taken";
/// The opening of the label for a booking that was canceled, or is for another time.
pub const UNBOOKED: &str = "[Room not booked";

const DAYS_LISTED: usize = 3;

/// Removes labels such as `[Room taken]` from the titles of an event and its occurrences.
pub fn remove_room_labels(event: &mut Object) {
    let was_empty = event.get("title").is_some_and(|title| title == "");
    retitle(event, &|mut title| {
        while let Some(rest) = without_label(title) {
            title = rest;
        }
        title.to_owned()
    });
    if !was_empty && event.get("title").is_some_and(|title| title == "") {
        event.shift_remove("title");
    }
}

/// A label with a list of days, given [`TAKEN`] or [`UNBOOKED`]. Without days, it applies to all occurrences. It has no
/// character that iCalendar escapes.
pub fn label(opening: &str, days: &[Date]) -> String {
    let mut listed: Vec<String> = days.iter().take(DAYS_LISTED).map(Date::to_string).collect();
    if days.len() > DAYS_LISTED {
        listed.push(format!("{} more", days.len() - DAYS_LISTED));
    }
    let on = if days.is_empty() { "" } else { " on " };
    format!("{opening}{on}{}]", listed.join(" and "))
}

/// The facts in a [`label`], which is also their stored form.
#[derive(Debug, PartialEq, Eq)]
pub struct Decoded {
    /// Whether it opens with [`TAKEN`].
    pub is_taken: bool,
    /// The days that it lists.
    pub days: Vec<Date>,
    /// Whether it counts further days.
    pub has_more: bool,
}

/// The reverse of [`label`].
pub fn decode(label: &str) -> Decoded {
    let words = || label.split([' ', ']']);
    Decoded {
        is_taken: label.starts_with(TAKEN),
        days: words()
            .filter(|word| word.contains('-'))
            .filter_map(|day| day.parse().ok())
            .collect(),
        has_more: words().any(|word| word.parse::<usize>().is_ok()),
    }
}

/// Puts a label before the titles of an event and its occurrences.
pub fn add(event: &mut Object, label: &str) {
    event.entry("title").or_insert(json!(""));
    retitle(event, &|title| {
        if title.is_empty() { label.to_owned() } else { format!("{label} {title}") }
    });
}

fn without_label(title: &str) -> Option<&str> {
    let rest = [TAKEN, UNBOOKED].iter().find_map(|opening| title.strip_prefix(opening))?;
    let (details, rest) = rest.split_once(']')?;
    // A user's own note, such as "[Room taken by HR]", has no date.
    let has_date = details.split([' ', ':']).any(|word| word.parse::<Date>().is_ok());
    (details.is_empty() || has_date).then(|| rest.strip_prefix(' ').unwrap_or(rest))
}

/// Changes every title, including those in preserved iCalendar lines.
fn retitle(event: &mut Object, change: &dyn Fn(&str) -> String) {
    let set = |title: Option<&mut Value>| {
        if let Some(Value::String(title)) = title {
            *title = change(title);
        }
    };
    set(event.get_mut("title"));
    for (_, patch) in event.get_mut(OVERRIDES).and_then(Value::as_object_mut).into_iter().flatten()
    {
        set(patch.get_mut("title"));
    }

    // A group of preserved lines has two versions: as received, and as Fasti generates them.
    let groups = event.get_mut(KEPT).and_then(Value::as_object_mut).into_iter().flatten();
    let titles = groups.filter(|(key, _)| key.ends_with("#SUMMARY") && !key.contains('/'));
    let versions = titles.filter_map(|(_, versions)| versions.as_array_mut()).flatten();
    for line in versions.filter_map(Value::as_array_mut).flatten() {
        if let Some((name, title)) = line.as_str().and_then(split_line) {
            *line = json!(format!("{name}:{}", change(title)));
        }
    }
}

/// Splits an iCalendar line at the colon before its value. A quoted parameter may contain other colons.
fn split_line(line: &str) -> Option<(&str, &str)> {
    let mut is_quoted = false;
    line.split_once(|letter: char| {
        is_quoted ^= letter == '"';
        letter == ':' && !is_quoted
    })
}
