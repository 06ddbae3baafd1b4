//! Converts Outlook's zone definitions to POSIX rules, so that centuries of changes need no expansion.

use jiff::tz::{Offset, TimeZone};
use serde_json::Value;

use crate::recurrence::local_date_time;

/// A POSIX rule has no first year, so it only stands in for rules that predate every calendar entry.
const FIRST_YEAR_MAX: i16 = 1900;

/// One yearly change, such as on the last Sunday in March.
struct Change {
    from: Offset,
    to: Offset,
    rule: String,
}

/// The zone, if the definition has exactly one yearly change in each direction.
pub(super) fn zone(definition: &Value, offset: fn(&str) -> Option<Offset>) -> Option<TimeZone> {
    let standard = change(definition.get("standard")?, offset)?;
    let daylight = change(definition.get("daylight")?, offset)?;
    if standard.from != daylight.to || daylight.from != standard.to {
        return None;
    }
    if standard.to == daylight.to {
        return Some(TimeZone::fixed(standard.to));
    }
    // POSIX counts westward.
    let west = |offset: Offset| {
        let (sign, seconds) = (if offset.is_negative() { "" } else { "-" }, offset.seconds().abs());
        format!("{sign}{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
    };
    let (winter, summer) = (west(standard.to), west(daylight.to));
    TimeZone::posix(&format!("STD{winter}DST{summer},{},{}", daylight.rule, standard.rule)).ok()
}

fn change(observances: &Value, offset: fn(&str) -> Option<Offset>) -> Option<Change> {
    let observance = only(observances)?;
    let start = local_date_time(observance.get("start")?.as_str()?)?;
    let rule = only(observance.get("recurrenceRules")?)?.as_object()?;
    let is_plain = rule.iter().all(|(name, value)| match name.as_str() {
        "frequency" => value == "yearly",
        "interval" => value == 1,
        name => matches!(name, "@type" | "byMonth" | "byDay" | "firstDayOfWeek"),
    });
    if !is_plain
        || !rule.contains_key("frequency")
        || start.year() > FIRST_YEAR_MAX
        || observance.get("recurrenceOverrides").is_some()
    {
        return None;
    }
    let month: u8 = only(rule.get("byMonth")?)?.as_str()?.parse().ok()?;
    let day = only(rule.get("byDay")?)?;
    let week = match day.get("nthOfPeriod")?.as_i64()? {
        -1 => 5,
        week @ 1..=4 => week,
        _ => return None,
    };
    let weekdays = ["su", "mo", "tu", "we", "th", "fr", "sa"];
    let weekday = weekdays.iter().position(|name| day["day"] == *name)?;
    Some(Change {
        from: offset(observance.get("offsetFrom")?.as_str()?)?,
        to: offset(observance.get("offsetTo")?.as_str()?)?,
        rule: format!("M{month}.{week}.{weekday}/{}", start.strftime("%H:%M:%S")),
    })
}

fn only(list: &Value) -> Option<&Value> {
    match list.as_array()?.as_slice() {
        [item] => Some(item),
        _ => None,
    }
}
