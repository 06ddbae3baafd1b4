//! Recognizes the recurrence rules that Outlook can import.
//!
//! Outlook has only the patterns of its own dialog: every N days, some weekdays of every N weeks,
//! and one day of every N months or years.

use fasti_calendar::Object;
use serde_json::Value;

pub(super) fn supports_rules(event: &Object) -> bool {
    let rules = |name: &str| list(event.get(name));
    if !rules("excludedRecurrenceRules").is_empty() {
        return false;
    }
    match rules("recurrenceRules") {
        [] => true,
        [rule] => supports_rule(rule),
        _ => false,
    }
}

fn supports_rule(rule: &Value) -> bool {
    let part = |name: &str| list(rule.get(name));
    let is_ordinal = |value: &Value| matches!(value.as_i64(), Some(-1 | 1..=4));
    let days = part("byDay");
    let month_days = part("byMonthDay");
    let positions = part("bySetPosition");

    let has_plain_days = days.iter().all(|day| day["nthOfPeriod"].is_null());
    let is_one_day_of_month = match (days, month_days, positions) {
        // The day of the start.
        ([], [], []) => true,
        // The 15th, or the last day.
        ([], [day], []) => matches!(day.as_i64(), Some(-1 | 1..)),
        // The second Tuesday.
        ([day], [], []) => is_ordinal(&day["nthOfPeriod"]),
        // The first of several weekdays.
        ([_, ..], [], [position]) => has_plain_days && is_ordinal(position),
        _ => false,
    };

    let months = part("byMonth").len();
    let fits_frequency = match rule["frequency"].as_str() {
        Some("daily" | "weekly") => {
            has_plain_days && month_days.is_empty() && positions.is_empty() && months == 0
        }
        Some("monthly") => is_one_day_of_month && months == 0,
        // Without a month, a yearly rule's weekdays would count through the whole year.
        Some("yearly") if months == 0 => is_one_day_of_month && days.is_empty(),
        Some("yearly") => is_one_day_of_month && months == 1,
        _ => false,
    };
    fits_frequency
        && ["byYearDay", "byWeekNo"].iter().all(|name| part(name).is_empty())
        && ["byHour", "byMinute", "bySecond"].iter().all(|name| part(name).len() <= 1)
}

fn list(value: Option<&Value>) -> &[Value] {
    value.and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

#[cfg(test)]
mod tests {
    use fasti_calendar::ical;

    use super::*;

    #[test]
    fn only_the_patterns_of_outlooks_dialog_are_supported() {
        for (rule, expected) in [
            ("DAILY;INTERVAL=3", true),
            ("WEEKLY;BYDAY=MO,WE", true),
            ("MONTHLY;BYMONTHDAY=15", true),
            ("MONTHLY;BYDAY=-1FR", true),
            ("MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=1", true),
            ("YEARLY;BYMONTH=11;BYDAY=4TH", true),
            ("MONTHLY;BYMONTHDAY=2,15", false),
            ("MONTHLY;BYDAY=1MO,3MO", false),
            ("YEARLY;BYMONTH=3,9", false),
            ("HOURLY", false),
        ] {
            let text = format!(
                "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\nDTSTART:20360302T090000Z\n\
                 RRULE:FREQ={rule}\nEND:VEVENT\nEND:VCALENDAR\n"
            );
            let (_, event) = ical::read(text.as_bytes()).events.remove(0);
            assert_eq!(supports_rules(&event), expected, "{rule}");
        }
    }
}
