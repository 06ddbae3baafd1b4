//! The facts about an event on which the outbox and the mail connector must agree.

use std::sync::Arc;

use fasti_base::error::Object;
use fasti_calendar::Series;
use fasti_events::policy_terms::Policy;
use jiff::tz::TimeZone;

/// In a list's delivery of a policy, this member of the event has the terms that a calendar does not show, one in a line.
pub const TERMS: &str = "fasti:mailedTerms";
/// In such a delivery, this member says that the subscription has already confirmed these terms.
pub const UNCHANGED: &str = "fasti:unchangedTerms";
/// In a delivery to attendees, this member has the event as it was before the subscription was added or restored.
pub const FORMER: &str = "fasti:formerVersion";

/// A day has ended in every time zone this long after it began in UTC.
const DAY_SECONDS_MAX: i64 = 36 * 3600;

/// The Unix second after which an event is in the past. `None` if it never is.
///
/// Calendars show a policy without a last day only on its first day, but it stays in force.
pub fn end(event: &Object) -> Option<i64> {
    let shown_until = Series::new(Arc::new(event.clone())).ok()?.last_second()?;
    let Some(policy) = Policy::of(event) else { return Some(shown_until) };

    let last_day = TimeZone::UTC.to_timestamp(policy.end()?.into()).ok()?;
    Some(shown_until.max(last_day.as_second() + DAY_SECONDS_MAX))
}

/// Whether an event is in the past at a Unix second.
pub fn is_over(event: &Object, now: i64) -> bool {
    end(event).is_some_and(|end| end < now)
}
