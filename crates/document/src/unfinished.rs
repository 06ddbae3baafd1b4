//! Recognizes a day that is still being typed. A browser's date input reports 0002, 0020 and 0203 on the way to 2039, and
//! each of them is a valid day that would put a future policy in force.
//!
//! So a year below 1000 counts as unfinished. The test also meets free text, such as a meeting's title.

use serde_json::Value;

/// Whether any string in a value is an unfinished [day](is_day).
pub(crate) fn contains_day(value: &Value) -> bool {
    match value {
        Value::String(text) => is_day(text),
        Value::Array(items) => items.iter().any(contains_day),
        Value::Object(members) => members.values().any(contains_day),
        _ => false,
    }
}

/// Whether a text has the whole form of an unfinished day: `0020-07-01` does, and the policy ID `0ABC-01-02` does not.
pub(crate) fn is_day(text: &str) -> bool {
    let has_form = matches!(text.as_bytes(), [b'0', _, _, _, b'-', _, _, b'-', _, _]);
    has_form && text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_digits_form_an_unfinished_day() {
        assert!(is_day("0020-07-01"));
        for text in ["0ABC-01-02", "0020-07-Q1", "0020-A review", "2020-07-01"] {
            assert!(!is_day(text), "{text}");
        }
    }
}
