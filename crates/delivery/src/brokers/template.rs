//! Templates for broker destinations, which each delivery fills in.

use fasti_model::systems::Delivery;
use fasti_outbound::target::TargetError;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// The characters that are percent-encoded in a placeholder's value. `.`, `*`, `#` and `>` are special in brokers' names.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'@');

/// A routing key or subject with the placeholders `{uid}`, `{type}` and `{calendar}`.
#[derive(Debug)]
pub(crate) struct Template(String);

impl Template {
    pub(crate) fn new(field: &str, text: &str) -> Result<Self, TargetError> {
        let known = ["{uid}", "{type}", "{calendar}"];
        let rest = known.iter().fold(text.to_owned(), |rest, name| rest.replace(name, ""));
        if rest.contains(['{', '}']) {
            let problem = format!("expected no placeholders other than {}", known.join(", "));
            return Err(TargetError::new(field, problem));
        }
        if rest.chars().any(|c| c.is_control() || c.is_whitespace()) {
            return Err(TargetError::new(field, "expected no spaces and no control characters"));
        }
        Ok(Self(text.to_owned()))
    }

    pub(crate) fn text(&self) -> &str {
        &self.0
    }

    /// The text, if it has no placeholders.
    pub(crate) fn fixed(&self) -> Option<&str> {
        (!self.0.contains('{')).then_some(&self.0)
    }

    pub(crate) fn fill(&self, delivery: &Delivery) -> String {
        let calendar = delivery.event.get("fasti:calendar").and_then(|name| name.as_str());
        self.filled(&delivery.uid, &delivery.kind, calendar.unwrap_or("none"))
    }

    /// A possible result, for testing whether the broker would accept it.
    pub(crate) fn sample(&self) -> String {
        self.filled("test", "event_update", "test")
    }

    fn filled(&self, uid: &str, kind: &str, calendar: &str) -> String {
        // One pass, because a value may itself look like a placeholder.
        let mut filled = String::new();
        let mut rest = &*self.0;
        while let Some((before, after)) = rest.split_once('{') {
            let (name, after) = after.split_once('}').unwrap_or((after, ""));
            let value = match name {
                "uid" => uid,
                "type" => kind,
                _ => calendar,
            };
            filled.push_str(before);
            filled.extend(utf8_percent_encode(value, ESCAPED));
            rest = after;
        }
        filled + rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_filled_in_without_new_parts() {
        let template = Template::new("routing_key", "fasti.{calendar}.{type}.{uid}.x").unwrap();
        let filled = template.filled("a.b *{type}", "policy_start", "Ämter");
        assert_eq!(filled, "fasti.%C3%84mter.policy_start.a%2Eb%20%2A%7Btype%7D.x");
        assert_eq!(template.fixed(), None);
        for wrong in ["{id}", "a}b", "a b", "{", "a\nb"] {
            assert!(Template::new("routing_key", wrong).is_err(), "{wrong}");
        }
    }
}
