//! Reads only those members of a stored event that determine its occurrences and their collisions.

use std::fmt;

use fasti_base::error::Object;
use fasti_events::overrides::OVERRIDES;
use fasti_model::EventText;
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// An override may patch any member, so an event that has one is read whole.
pub(super) fn times_of(event: &EventText) -> Object {
    let Times(times) = serde_json::from_str(&event.0).unwrap_or_default();
    if times.contains_key(OVERRIDES) { event.object() } else { times }
}

/// Long members that do not affect an event's times. Skipping them cuts the time for parsing to a third.
const TIMELESS: [&str; 5] =
    ["alerts", "description", "fasti:icalendar", "keywords", "participants"];

/// An event without those.
#[derive(Default)]
struct Times(Object);

impl<'de> Deserialize<'de> for Times {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_map(Members)
    }
}

struct Members;

impl<'de> Visitor<'de> for Members {
    type Value = Times;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an event")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Times, A::Error> {
        let mut event = Object::new();
        while let Some(name) = members.next_key::<String>()? {
            if TIMELESS.contains(&&*name) {
                members.next_value::<IgnoredAny>()?;
            } else {
                event.insert(name, members.next_value()?);
            }
        }
        Ok(Times(event))
    }
}
