//! Prints a conflict's choices: the argument that selects each one, its author and its result.
//!
//! The node prepares each conflict for display as a card. A *passage* is a part of a long text in which the choices differ, with
//! the text around it.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use fasti_calendar::Zone;
use fasti_events::merge::Passage;
use fasti_model::command::{CardChoice, CardDays, CardTime, ConflictCard};
use jiff::Timestamp;
use jiff::civil::{Date, DateTime};
use serde::Deserialize;
use serde_json::Value;

use crate::cli::print::{BOLD, DIM, clean, clean_lines, plain, signer};

/// The length up to which a value is short enough to type again.
const TYPED_CHARS_MAX: usize = 60;
/// The hex digits of an entry's hash that name a side.
pub(super) const SIDE_DIGITS: usize = 8;

/// `terms` has further lines for each choice, and `has_sides` tells whether `--side` applies.
///
/// Results are indented, so that a text cannot pose as another choice.
pub(super) fn choices(
    card: &ConflictCard,
    terms: &[String],
    has_sides: bool,
    zone: &Zone,
) -> String {
    let mut out = String::new();
    for (nth, choice) in card.choices.iter().enumerate() {
        let option = clean(&argument(choice, has_sides));
        let heading = format!("  {BOLD}{option}{BOLD:#}  {}", facts(card, choice).join(", "));
        let _ = writeln!(out, "{}", heading.trim_end());

        let terms = terms.get(nth).into_iter().flat_map(|terms| terms.lines());
        let start = meeting_start(card, choice, zone);
        for line in result(card, nth, zone).lines().chain(start.as_deref()).chain(terms) {
            let _ = writeln!(out, "{}", format!("      {line}").trim_end());
        }
    }
    out
}

/// A choice's authors, and the notes that apply to it.
fn facts(card: &ConflictCard, choice: &CardChoice) -> Vec<String> {
    let authors = match choice.keep.as_str() {
        Some("approve") if !card.authors.is_empty() => &card.authors[..],
        _ => choice.by.as_slice(),
    };
    let authors = authors.iter().chain(&choice.continued_by);
    let mut facts =
        Vec::from_iter(authors.map(|by| clean(&signer(&by.name, by.person.as_deref()))));
    facts.extend(choice.from.as_ref().map(|day| format!("from {}", clean(day))));

    for (applies, note) in [
        (choice.shown && !card.awaits_approval, "shown now"),
        (choice.adopted && card.awaits_approval, "adopted"),
        (choice.rejection, "the rejection"),
        (choice.makes_author && !card.may_approve, "counts as writing"),
        (!choice.may, "not yours to choose"),
    ] {
        if applies {
            facts.push(note.into());
        }
    }
    facts
}

/// The day on which a choice starts, as the list shows it.
pub(super) fn first_day(choice: &CardChoice, zone: &Zone) -> Option<Date> {
    match (&choice.days, &choice.time) {
        (Some(days), _) => days.first.parse().ok(),
        (_, Some(time)) => Some(local(time, &time.start, zone)?.date()),
        _ => None,
    }
}

/// The option that selects a choice, quoted for a POSIX shell.
pub(super) fn argument(choice: &CardChoice, has_sides: bool) -> String {
    if let Some(name) = &choice.name {
        return format!("--keep {name}");
    }

    // `--keep` reads JSON if it can, so the text "3" needs its quotes.
    let text = choice.keep.as_str().filter(|text| serde_json::from_str::<Value>(text).is_err());
    let typed = text.map_or_else(|| choice.keep.to_string(), str::to_owned);
    let is_easy =
        typed.chars().count() <= TYPED_CHARS_MAX && clean(&typed) == typed && !typed.contains('\'');
    let is_bare = |letter: char| letter.is_ascii_alphanumeric() || "-_./:".contains(letter);
    match &choice.by {
        Some(by) if has_sides && !is_easy => {
            format!("--side {:.SIDE_DIGITS$}", by.entry.to_string())
        }
        _ if !typed.is_empty() && typed.chars().all(is_bare) => format!("--keep {typed}"),
        _ => format!("--keep '{}'", typed.replace('\'', r"'\''")),
    }
}

/// The result of the `nth` choice: its days and times, its passages, its marked text, or else the node's description.
fn result(card: &ConflictCard, nth: usize, zone: &Zone) -> String {
    let choice = &card.choices[nth];
    let mut when = Vec::from_iter(choice.days.as_ref().map(days));
    when.extend(choice.time.as_ref().and_then(|own| time(own, zone)));
    if !when.is_empty() {
        return clean(&when.join(", "));
    }

    // Words can be compared only if every choice is a text.
    let texts: Option<Vec<&str>> =
        card.choices.iter().map(|choice| choice.value.as_ref()?.as_str()).collect();
    let mut lines = if !card.passages.is_empty() {
        Vec::from_iter(card.passages.iter().map(|found| passage(found, nth)))
    } else if let Some(texts) = texts {
        vec![marked(&texts, nth)]
    } else {
        return clean_lines(&choice.text);
    };
    // Keeping or removing an amendment has more effects than its text.
    if choice.value.as_ref().and_then(Value::as_str).is_some_and(|text| text != choice.text) {
        lines.insert(0, clean(&choice.text));
    }
    lines.join("\n")
}

/// The members of a policy's `fasti:meeting` that give its start.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct MeetingTime {
    time: String,
    time_zone: String,
}

/// A meeting's rule is stated in its own zone. This is its start in the reader's, today or on the amendment's first day.
fn meeting_start(card: &ConflictCard, choice: &CardChoice, reader: &Zone) -> Option<String> {
    if card.field.as_deref() != Some("fasti:meeting") {
        return None;
    }
    let value = choice.value.as_ref()?;
    // Of a list, the first meeting counts.
    let meeting = MeetingTime::deserialize(value.get(0).unwrap_or(value)).ok()?;
    if meeting.time_zone == reader.name() {
        return None;
    }

    let own = Zone::iana(&meeting.time_zone)?;
    let day: Date = match &card.amendment {
        Some(day) => day.parse().ok()?,
        None => own.to_local(Timestamp::now()).date(),
    };
    let start = own.to_timestamp(day.to_datetime(meeting.time.parse().ok()?))?;
    Some(format!("your time: {} ({})", reader.to_local(start).strftime("%R"), reader.name()))
}

fn passage(Passage { before, after, values, .. }: &Passage, nth: usize) -> String {
    let text = |value: &Value| match value {
        Value::Array(items) => Vec::from_iter(items.iter().map(plain)).join("; "),
        other => plain(other),
    };
    let texts = Vec::from_iter(values.iter().map(text));
    let own = marked(&Vec::from_iter(texts.iter().map(String::as_str)), nth);
    let context = |text: &str| (!text.is_empty()).then(|| format!("{DIM}{}{DIM:#}", clean(text)));
    let separator = if values.iter().any(Value::is_array) { "; " } else { " " };
    Vec::from_iter([context(before), Some(own), context(after)].into_iter().flatten())
        .join(separator)
}

/// One of several texts, with brackets around the words that differ. They also show without color.
pub(super) fn marked(texts: &[&str], nth: usize) -> String {
    let texts = Vec::from_iter(texts.iter().map(|text| clean_lines(text)));
    // Each word keeps the space that follows it.
    let words: Vec<Vec<&str>> =
        texts.iter().map(|text| text.split_inclusive(char::is_whitespace).collect()).collect();
    let Some(own) = words.get(nth).filter(|own| !own.is_empty()) else { return "[nothing]".into() };
    let trimmed: Vec<Vec<&str>> =
        words.iter().map(|all| all.iter().map(|word| word.trim()).collect()).collect();
    let flagged = Vec::from_iter(own.iter().copied().zip(differing(&trimmed, nth)));

    // Neighbors that all differ share one pair of brackets.
    let mut out = String::new();
    for run in flagged.chunk_by(|(_, first), (_, second)| first == second) {
        let (_, differs) = run[0];
        let text = String::from_iter(run.iter().map(|(word, _)| *word));
        let (words, space) = text.split_at(text.trim_end().len());
        if differs && !words.is_empty() {
            let _ = write!(out, "{BOLD}[{words}]{BOLD:#}{space}");
        } else {
            out += &text;
        }
    }
    out
}

/// Whether each word of one text differs. A text's *middle* is the part between the start and the end that all texts share. A word
/// differs if it is in the middle, and another text's middle lacks it.
///
/// If the middles have the same words in another order, as in "Ana or Ben" and "Ben or Ana", the whole middle differs. So does a
/// rewritten one, which would otherwise be chopped at each "the" that both happen to have.
fn differing(texts: &[Vec<&str>], nth: usize) -> Vec<bool> {
    let own = &texts[nth];
    let shortest = texts.iter().map(Vec::len).min().unwrap_or_default();
    let is_shared_from_start = |at: &usize| texts.iter().all(|text| text[*at] == own[*at]);
    let is_shared_from_end =
        |back: &usize| texts.iter().all(|text| text[text.len() - back] == own[own.len() - back]);
    let prefix = (0..shortest).take_while(is_shared_from_start).count();
    let suffix = (1..=shortest - prefix).take_while(is_shared_from_end).count();

    let middles: Vec<BTreeSet<_>> =
        texts.iter().map(|text| text[prefix..text.len() - suffix].iter().collect()).collect();
    let is_reordered = middles.iter().all(|words| *words == middles[nth]);

    let mut differs = vec![false; own.len()];
    let middle = prefix..own.len() - suffix;
    for at in middle.clone() {
        differs[at] = middles.iter().any(|words| !words.contains(&own[at]));
    }
    if is_reordered || is_rewritten(&differs[middle.clone()]) {
        differs[middle].fill(true);
    }
    differs
}

/// Whether most of these words differ, in more than two separate places.
fn is_rewritten(differs: &[bool]) -> bool {
    let words = differs.iter().filter(|differs| **differs).count();
    let places = differs.chunk_by(|first, second| first == second).filter(|run| run[0]).count();
    places > 2 && 2 * words > differs.len()
}

fn days(CardDays { first, last, .. }: &CardDays) -> String {
    last.as_ref().map_or_else(|| format!("from {first}"), |last| format!("{first} through {last}"))
}

fn time(time: &CardTime, zone: &Zone) -> Option<String> {
    let start = local(time, &time.start, zone)?;
    let end = time.end.as_ref().and_then(|end| local(time, end, zone));
    let text = match &time.zone {
        _ if time.all_day => {
            let last =
                end.and_then(|end| end.date().yesterday().ok()).filter(|last| *last > start.date());
            format!(
                "{}{}, all day",
                start.date(),
                last.map(|last| format!(" through {last}")).unwrap_or_default()
            )
        }
        None => span(start, end) + " (local time)",
        // Rules and exceptions keep the event's own zone.
        Some(own) if own != zone.name() && own != "UTC" => {
            format!("{} ({}; scheduled in {own})", span(start, end), zone.name())
        }
        Some(_) => format!("{} ({})", span(start, end), zone.name()),
    };
    Some(if time.note.is_empty() { text } else { format!("{text}, {}", time.note) })
}

pub(super) fn span(start: DateTime, end: Option<DateTime>) -> String {
    let format = |end: DateTime| if end.date() == start.date() { " - %R" } else { " - %F %R" };
    let end = end.map(|end| end.strftime(format(end)).to_string());
    format!("{}{}", start.strftime("%F %R"), end.unwrap_or_default())
}

/// A start or end in the reader's zone. All-day and floating times stay as they are.
fn local(time: &CardTime, text: &str, reader: &Zone) -> Option<DateTime> {
    let own = text.parse().ok()?;
    match &time.zone {
        Some(zone) => Some(reader.to_local(Zone::iana(zone)?.to_timestamp(own)?)),
        None => Some(own),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn brackets(texts: [&str; 2]) -> String {
        marked(&texts, 0).replace(&format!("{BOLD}"), "").replace(&format!("{BOLD:#}"), "")
    }

    #[test]
    fn small_edits_are_marked_by_word_and_a_rewrite_whole() {
        let edits = ["Pay 20 dollars within 5 days.", "Pay 30 dollars within 9 days."];
        assert_eq!(brackets(edits), "Pay [20] dollars within [5] days.");

        let rewrite =
            ["Take the train wherever the journey is short.", "Rent a car at the airport."];
        assert_eq!(brackets(rewrite), "[Take the train wherever the journey is short.]");
    }
}
