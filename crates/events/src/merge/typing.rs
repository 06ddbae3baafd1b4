//! Prepares texts that people are still typing for a merge. This is no part of the protocol.
//!
//! A line without a period or another stop reads like a heading, so a half-typed one would clash with every change
//! below it. Such a line gets a provisional stop for the duration of the merge.

use std::collections::BTreeSet;

use serde_json::Value;

/// A character for private use, and a stop.
const PROVISIONAL_STOP: &str = "\u{e000}.";

/// Runs `merge` on a base and two sides. If texts clash whole, it tries again with a stop after each changed line that
/// lacks one.
pub fn while_typing(
    versions: [&Value; 3],
    merge: impl Fn([&Value; 3]) -> Option<Vec<Value>>,
) -> Option<Vec<Value>> {
    if let Some(variants) = merge(versions) {
        return Some(variants);
    }

    let [base, first, second] = versions;
    let texts = [unmarked_text(base)?, unmarked_text(first)?, unmarked_text(second)?];
    let line_sets = texts.map(|text| BTreeSet::from_iter(text.lines().map(str::trim_end)));
    let is_changed = |line: &str| !line_sets.iter().all(|lines| lines.contains(line));
    let completed = texts.map(|text| Value::from(with_stops(text, is_changed)));

    let variants = merge(completed.each_ref())?;
    variants.iter().map(without_stops).collect()
}

/// `None` unless the value is a text in which no [`PROVISIONAL_STOP`] occurs yet.
fn unmarked_text(value: &Value) -> Option<&str> {
    value.as_str().filter(|text| !text.contains(PROVISIONAL_STOP))
}

/// Adds a provisional stop to each changed line that is unfinished, unless its sentence may continue on the next line.
fn with_stops(text: &str, is_changed: impl Fn(&str) -> bool) -> String {
    let mut result = String::new();
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        let (words, whitespace) = line.split_at(line.trim_end().len());
        let is_unfinished = words.ends_with(|last| !".?!:|".contains(last));
        let may_wrap =
            lines.peek().is_some_and(|next| next.trim_start().starts_with(char::is_lowercase));

        result.push_str(words);
        if is_unfinished && !may_wrap && is_changed(words) {
            result.push_str(PROVISIONAL_STOP);
        }
        result.push_str(whitespace);
    }
    result
}

fn without_stops(text: &Value) -> Option<Value> {
    Some(text.as_str()?.replace(PROVISIONAL_STOP, "").into())
}
