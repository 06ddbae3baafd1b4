//! Hides other people's names in a report about one person.

use fasti_base::names::Names;
use serde_json::Value;

/// Replaces another person's name.
pub(super) const REDACTED: &str = "█████";

/// Redacts `names` in all strings of a JSON value, except within the subject's names in `own`. A key that contains a name is
/// replaced whole, and gets its position as a suffix so that the keys stay distinct.
pub(super) fn redact(value: &mut Value, names: &Names, own: &Names) {
    match value {
        Value::String(text) => *text = redact_text(text, names, own),
        Value::Array(items) => items.iter_mut().for_each(|item| redact(item, names, own)),
        Value::Object(object) => {
            for (index, (key, mut inner)) in std::mem::take(object).into_iter().enumerate() {
                redact(&mut inner, names, own);
                // Participant IDs and keywords can be addresses or names.
                let is_name = key.contains(['@', ' ']) && redact_text(&key, names, own) != key;
                object.insert(if is_name { format!("{REDACTED}{index}") } else { key }, inner);
            }
        }
        _ => {}
    }
}

/// Replaces each of `names` in a text with `REDACTED`, except where it is part of a name in `own`.
fn redact_text(text: &str, names: &Names, own: &Names) -> String {
    let mut out = String::new();
    // The end of the text that was copied or replaced. Overlapping names become one replacement.
    let mut copied = 0;
    for range in names.find(text, own) {
        if range.start >= copied {
            out.push_str(&text[copied..range.start]);
            out.push_str(REDACTED);
        }
        copied = copied.max(range.end);
    }
    out + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_are_redacted() {
        assert_eq!(
            redact_text("Ann, Anna and Ann", &Names::new(["Ann"]), &Names::default()),
            format!("{REDACTED}, Anna and {REDACTED}")
        );
        assert_eq!(redact_text("Joann", &Names::new(["ann"]), &Names::default()), "Joann");
    }
}
