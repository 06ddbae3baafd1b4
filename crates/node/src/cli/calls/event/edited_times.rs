//! Reads the times in `fasti event edit` as `fasti event add` does.
//!
//! A user types `start=10:00`, `end=11:30` or `duration=1h`. JSCalendar needs a full local time and an ISO 8601 duration, and has
//! no end. The missing parts come from the stored event.

use anyhow::{anyhow, bail};
use fasti_base::error::Object;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use crate::args::{Duration, EventTimes, Local, Zone};
use crate::cli::response::EventFields;

/// Rewrites `start`, `due`, `end` and `duration` as JSCalendar has them. Returns the zone of those times, if the edit has any.
///
/// `fetch` returns the event, and `default_zone` the zone for an event without one.
pub(super) fn resolve(
    patch: &mut Object,
    fetch: impl FnOnce() -> anyhow::Result<Value>,
    default_zone: impl FnOnce() -> Zone,
) -> anyhow::Result<Option<Zone>> {
    if let Some(Value::String(text)) = patch.get_mut("duration")
        && !text.starts_with('P')
    {
        *text = text.parse::<Duration>().map_err(|error| anyhow!("duration: {error}"))?.iso();
    }

    let start = typed_time(patch, "start")?;
    let due = typed_time(patch, "due")?;
    let end = typed_time(patch, "end")?;
    if start.is_none() && due.is_none() && end.is_none() {
        return Ok(None);
    }
    if end.is_some() && patch.contains_key("duration") {
        bail!("set either end or duration");
    }

    let stored = fetch()?;
    let stored = EventFields::of(&stored);
    let own_zone = patch.get("timeZone").map_or(stored.time_zone, Value::as_str);
    let own_zone = own_zone.map(str::parse::<Zone>);
    let has_offset = [&start, &due, &end].into_iter().flatten().any(Local::has_offset);
    if has_offset && matches!(own_zone, Some(Err(_))) {
        bail!("the event has no IANA time zone; give the time without an offset");
    }

    let is_floating = own_zone.is_none();
    let zone = own_zone.and_then(Result::ok).unwrap_or_else(default_zone);
    let mut edit = Edit {
        is_all_day: patch.get("showWithoutTime").map_or(stored.is_all_day, |flag| *flag == true),
        is_floating,
        zone: zone.clone(),
        patch: &mut *patch,
    };
    if let Some(start) = start {
        edit.set_time("start", &start, stored.start);
    }
    if let Some(due) = due {
        edit.set_time("due", &due, stored.due);
    }
    if let Some(end) = end {
        edit.set_end(&end, stored.start)?;
    }

    let event_zone = patch.get("timeZone").map_or(stored.time_zone, Value::as_str);
    Ok(event_zone.is_some_and(|name| name.eq_ignore_ascii_case(zone.as_str())).then_some(zone))
}

/// The time in the patch under this name, unless JSCalendar accepts it as it is. An `end` always needs converting.
fn typed_time(patch: &Object, name: &str) -> anyhow::Result<Option<Local>> {
    let Some(text) = patch.get(name).and_then(Value::as_str) else { return Ok(None) };
    let is_exact = text.parse::<DateTime>().is_ok_and(|time| time.to_string() == text);
    if is_exact && name != "end" {
        return Ok(None);
    }
    text.parse().map(Some).map_err(|error| anyhow!("{name}: {error}"))
}

/// The patch, and the event as it is with the patch applied.
struct Edit<'a> {
    patch: &'a mut Object,
    is_all_day: bool,
    /// Whether the event has no time zone.
    is_floating: bool,
    /// The event's zone, or else the command's.
    zone: Zone,
}

impl Edit<'_> {
    /// Sets `start` or `due`. A time alone keeps the stored day, and a day alone keeps the stored time.
    fn set_time(&mut self, name: &str, typed: &Local, stored: Option<&str>) {
        let stored = stored.and_then(|text| text.parse::<DateTime>().ok());
        let local = match stored {
            Some(stored) => typed.on_day(stored.date()),
            None => typed.clone(),
        };
        let local = local.in_zone(&self.zone.rules());
        let text = match stored {
            Some(stored) if local.is_day() && !self.is_all_day => {
                local.day().to_datetime(stored.time()).to_string()
            }
            _ => local.date_time(),
        };
        self.patch.insert(name.into(), json!(text));

        // A time of day turns an all-day event into a timed one.
        let gets_time = self.is_all_day && !local.date_time().ends_with("T00:00:00");
        if gets_time {
            self.patch.entry("showWithoutTime").or_insert(Value::Null);
            self.is_all_day = false;
        }
        let needs_zone = gets_time || typed.has_offset();
        if self.is_floating && needs_zone {
            self.patch.entry("timeZone").or_insert_with(|| json!(self.zone.as_str()));
        }
    }

    /// Replaces `end` with the duration from the start.
    fn set_end(self, end: &Local, stored_start: Option<&str>) -> anyhow::Result<()> {
        let start = self.patch.get("start").map_or(stored_start, Value::as_str);
        let start: Local =
            start.unwrap_or_default().parse().map_err(|_| anyhow!("an end needs a start"))?;
        if self.is_all_day && !end.is_day() {
            bail!("the end has a time, so the start needs one too, such as start=09:00");
        }
        let start = if self.is_all_day { start.day().into() } else { start };

        let duration = EventTimes::new(&start, Some(end), self.zone)?.duration;
        self.patch.shift_remove("end");
        self.patch.insert("duration".into(), json!(duration));
        Ok(())
    }
}
