//! Converts Outlook's six recurrence patterns to JSCalendar rules (RFC 8984, 4.3.3), and back if an equivalent pattern
//! exists.
//!
//! A pattern is `daily`, `weekly`, or one day of a month or year. That day is *absolute* (the 15th) or *relative* (the second
//! Tuesday). Graph's `patternedRecurrence` combines a pattern with a `range`, which says when the series ends.
//!
//! For example, `FREQ=MONTHLY;BYDAY=2TU` is `{"type": "relativeMonthly", "daysOfWeek": ["tuesday"], "index": "second"}`.

use fasti_calendar::Rule;
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use super::api::{list, text};

const DAYS: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const INDEXES: [(&str, i64); 5] =
    [("first", 1), ("second", 2), ("third", 3), ("fourth", 4), ("last", -1)];
/// The last day that every month has. In a month without a later day, Outlook takes the last one, and a rule takes none.
const LAST_COMMON_DAY: i64 = 28;

/// The rule that a `patternedRecurrence` means.
pub(super) fn rule(recurrence: &Value, start: DateTime) -> Option<Value> {
    let pattern = &recurrence["pattern"];
    let range = &recurrence["range"];
    let kind = text(&pattern["type"]).to_ascii_lowercase();
    let frequency =
        ["daily", "weekly", "monthly", "yearly"].into_iter().find(|name| kind.ends_with(name))?;
    let mut rule = json!({ "@type": "RecurrenceRule", "frequency": frequency });

    let days = list(&pattern["daysOfWeek"]).iter();
    let mut days: Vec<Value> =
        days.map(|day| json!({ "@type": "NDay", "day": text(day).get(..2) })).collect();
    if kind.starts_with("relative") {
        let (_, index) = INDEXES.iter().find(|(name, _)| pattern["index"] == *name)?;
        match &mut days[..] {
            [day] => day["nthOfPeriod"] = json!(index),
            _ => rule["bySetPosition"] = json!([index]),
        }
    }
    if kind.starts_with("absolute") {
        let day = pattern["dayOfMonth"].as_i64().filter(|day| (1..=31).contains(day))?;
        // Outlook's 30th becomes "the last of the 28th, 29th and 30th".
        rule["byMonthDay"] = (day.min(LAST_COMMON_DAY)..=day).collect();
        if day > LAST_COMMON_DAY {
            rule["bySetPosition"] = json!([-1]);
        }
    } else if frequency != "daily" {
        rule["byDay"] = json!(days);
    }
    if frequency == "yearly" {
        rule["byMonth"] = json!([pattern["month"].as_u64()?.to_string()]);
    }

    if let Some(interval @ 2..) = pattern["interval"].as_u64() {
        rule["interval"] = json!(interval);
        if frequency == "weekly" {
            rule["firstDayOfWeek"] =
                json!(text(&pattern["firstDayOfWeek"]).get(..2).unwrap_or("su"));
        }
    }

    match text(&range["type"]) {
        "numbered" => rule["count"] = json!(range["numberOfOccurrences"].as_u64()?),
        "endDate" => {
            let last: Date = text(&range["endDate"]).parse().ok()?;
            rule["until"] = json!(last.to_datetime(start.time()).to_string());
        }
        _ => {}
    }
    Some(rule)
}

/// The `patternedRecurrence` of a rule.
pub(super) fn of(rule: &Value, start: DateTime, zone: &str) -> Option<Value> {
    let mut range = json!({ "type": "noEnd", "startDate": start.date().to_string(), "recurrenceTimeZone": zone });
    if let Some(count) = rule["count"].as_u64() {
        range["type"] = json!("numbered");
        range["numberOfOccurrences"] = json!(count);
    } else if let Ok(until) = text(&rule["until"]).parse::<DateTime>() {
        // Outlook's last day is inclusive, and `until` may come before that day's occurrence.
        let last =
            if until.time() < start.time() { until.date().yesterday().ok()? } else { until.date() };
        range["type"] = json!("endDate");
        range["endDate"] = json!(last.max(start.date()).to_string());
    }
    Some(json!({ "pattern": pattern(rule, start)?, "range": range }))
}

/// Whether the start fits the rule. Otherwise RFC 8984 still counts it as an occurrence, whereas Outlook omits it and
/// counts intervals from the first day that fits.
pub(super) fn includes(rule: &Value, start: DateTime) -> bool {
    let mut endless = rule.clone();
    if let Some(rule) = endless.as_object_mut() {
        rule.remove("until");
    }
    // Unlike `occurrences`, this does not add the start.
    Rule::from_json(&endless, "").is_ok_and(|rule| rule.exclusions(start).next() == Some(start))
}

/// `None` if Outlook has no equivalent of the rule.
fn pattern(rule: &Value, start: DateTime) -> Option<Value> {
    let has = |names: &[&str]| names.iter().any(|name| !rule[name].is_null());
    if has(&["byYearDay", "byWeekNo", "byHour", "byMinute", "bySecond", "rscale", "skip"]) {
        return None;
    }

    let interval = rule["interval"].as_u64().unwrap_or(1);
    let is_plain =
        !has(&["byMonth", "byMonthDay", "bySetPosition"]) && are_plain(list(&rule["byDay"]));
    let mut pattern = match text(&rule["frequency"]) {
        "daily" if is_plain && !has(&["byDay"]) => json!({ "type": "daily" }),
        // "Every day that is a Monday or a Friday" is a weekly pattern.
        "daily" if is_plain && interval == 1 => weekly(rule, start, interval)?,
        "weekly" if is_plain => weekly(rule, start, interval)?,
        "monthly" if !has(&["byMonth"]) => in_month(rule, start, "Monthly", LAST_COMMON_DAY)?,
        "yearly" => {
            let month: i8 = match list(&rule["byMonth"]) {
                [] if !has(&["byDay"]) => start.month(),
                [month] => text(month).parse().ok()?,
                _ => return None,
            };
            // 2001 is not a leap year, so February has its shortest length.
            let days_min = Date::new(2001, month, 1).ok()?.days_in_month();
            let mut pattern = in_month(rule, start, "Yearly", days_min.into())?;
            pattern["month"] = json!(month);
            pattern
        }
        _ => return None,
    };
    pattern["interval"] = json!(interval);
    Some(pattern)
}

fn weekly(rule: &Value, start: DateTime, interval: u64) -> Option<Value> {
    let mut days = days(rule);
    if days.is_empty() {
        days.push(DAYS[usize::try_from(start.weekday().to_monday_zero_offset()).ok()?]);
    }

    // The start of the week matters only if weeks are skipped.
    let first = match rule["firstDayOfWeek"].as_str() {
        Some(day) if interval > 1 => day,
        _ => "mo",
    };
    let first = DAYS.iter().find(|day| day.starts_with(first))?;
    Some(json!({ "type": "weekly", "daysOfWeek": days, "firstDayOfWeek": first }))
}

/// The pattern for one day of a month. `period` is `Monthly` or `Yearly`, and the month always has `days_min` days.
fn in_month(rule: &Value, start: DateTime, period: &str, days_min: i64) -> Option<Value> {
    let numbers =
        |name: &str| list(&rule[name]).iter().filter_map(Value::as_i64).collect::<Vec<_>>();
    let month_days = numbers("byMonthDay");
    let positions = numbers("bySetPosition");
    let start_day = i64::from(start.day());

    let absolute =
        |day: i64| Some(json!({ "type": format!("absolute{period}"), "dayOfMonth": day }));
    let relative = |position: i64| {
        let (index, _) = INDEXES.iter().find(|(_, number)| *number == position)?;
        Some(
            json!({ "type": format!("relative{period}"), "daysOfWeek": days(rule), "index": index }),
        )
    };
    match (list(&rule["byDay"]), &month_days[..], &positions[..]) {
        ([], [], []) if start_day <= days_min => absolute(start_day),
        // The last day of the month.
        ([], [-1], []) => absolute(31),
        ([], [day], []) if (1..=days_min).contains(day) => absolute(*day),
        // The last of the 28th, 29th and 30th is Outlook's 30th.
        ([], all @ [.., last], [-1]) if all.iter().copied().eq(LAST_COMMON_DAY..=*last) => {
            absolute(*last)
        }
        // The second Tuesday.
        ([day], [], []) => relative(day["nthOfPeriod"].as_i64()?),
        // The first of several weekdays.
        (weekdays @ [_, ..], [], [position]) if are_plain(weekdays) => relative(*position),
        _ => None,
    }
}

/// Whether none of these weekdays has a number, as in "the second Tuesday".
fn are_plain(weekdays: &[Value]) -> bool {
    weekdays.iter().all(|day| day["nthOfPeriod"].is_null())
}

/// The rule's weekdays, by Outlook's names.
fn days(rule: &Value) -> Vec<&'static str> {
    DAYS.into_iter()
        .filter(|day| list(&rule["byDay"]).iter().any(|weekday| weekday["day"] == day[..2]))
        .collect()
}
