//! Limits the event that shows a policy in calendars to the days on which it is in force at an office.
//!
//! These can be fewer than its own terms state, for example if a successor replaces it.

use fasti_base::error::Object;
use fasti_events::overrides::OVERRIDES;
use fasti_events::policy_terms::Policy;
use fasti_events::schedule::Schedule;
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::days::schedule_patch;
use super::timeline::{Period, Standing};

/// Makes an event span the first to the last day on which it is in force. It is canceled if there is none.
pub fn fit_span(event: &mut Object, periods: &[Period]) {
    let is_in_force = |period: &&Period| period.standing == Standing::InForce;
    let Some((first, last)) =
        periods.iter().find(is_in_force).zip(periods.iter().rfind(is_in_force))
    else {
        // A policy that ends before it starts is a conflict, and stays visible.
        if periods[0].standing != Standing::Ended {
            Status::cancel(event);
        }
        return;
    };

    let end = Policy::of(event).and_then(|terms| terms.end());
    if let Some(last) = last.until.filter(|last| Some(*last) != end) {
        end_by(event, last);
    }
    if first.from > periods[0].from && !Schedule::of(event).has_rules() {
        event.extend(schedule_patch(event, Some(first.from), last.until, None));
    }
}

/// Ends an event by this day. It is canceled if it would start later.
pub fn end_by(event: &mut Object, last: Date) {
    let terms = Policy::of(event);
    let schedule = Schedule::of(event);
    let first = terms.as_ref().and_then(Policy::start);
    let first = first.or_else(|| Some(schedule.local_span()?.0.date()));
    let starts_later = schedule.local_span().is_some_and(|(start, _)| start.date() > last);
    if starts_later || first.is_none_or(|first| first > last) {
        return Status::cancel(event);
    }

    match terms {
        Some(terms) if terms.end().is_some_and(|end| end <= last) => return,
        Some(_) => event[Policy::FIELD]["end"] = json!(last.to_string()),
        None if schedule.has_rules() => {}
        None => return,
    }
    event.extend(schedule_patch(event, None, Some(last), None));
    // An override after the rule's end would count as an added occurrence.
    if let Some(Value::Object(overrides)) = event.get_mut(OVERRIDES) {
        overrides.retain(|id, _| id.parse::<Date>().is_ok_and(|day| day <= last));
    }
}
