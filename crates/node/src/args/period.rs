//! Combines `--start`, `--end` and `--time-zone` into an event's times.

use clap::error::ErrorKind;
use jiff::Unit;

use super::times::{Local, Zone};

/// An event's start and length, as JSCalendar writes them.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventTimes {
    pub(crate) start: String,
    pub(crate) zone: Zone,
    /// `None` without an end.
    pub(crate) duration: Option<String>,
}

impl EventTimes {
    /// An end that is a date is the last day. An end that is a time is on the start's day.
    pub(crate) fn new(start: &Local, end: Option<&Local>, mut zone: Zone) -> anyhow::Result<Self> {
        let rules = zone.rules();
        let start = start.truncated();
        let begins = start.start(&rules)?;
        let mut local = start.in_zone(&rules);

        let duration = match end.map(|end| end.truncated().on_day(local.day())) {
            None => None,
            Some(end) if end.is_day() && !start.is_day() => {
                return Err(usage("--start has a time, so --end needs one too, such as 17:00"));
            }
            Some(end) if end.end(&rules)? <= begins => {
                return Err(usage(
                    "--end must be after --start; to end on a later day, give its date too",
                ));
            }
            Some(end) if end.is_day() => {
                Some(format!("P{}D", local.day().until(end.in_zone(&rules).day())?.get_days() + 1))
            }
            Some(end) => Some(begins.until((Unit::Hour, end.end(&rules)?))?.to_string()),
        };

        // A local time cannot name the second of two equal hours when clocks go back.
        if local.start(&rules)? != begins {
            zone = "UTC".parse().map_err(anyhow::Error::msg)?;
            local = start.in_zone(&zone.rules());
        }
        Ok(Self { start: local.date_time(), zone, duration })
    }
}

fn usage(message: &str) -> anyhow::Error {
    clap::Error::raw(ErrorKind::ValueValidation, format!("{message}\n")).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn period(start: &str, end: Option<&str>, zone: &str) -> anyhow::Result<String> {
        let end = end.map(|end| end.parse().unwrap());
        let EventTimes { start, zone, duration } =
            EventTimes::new(&start.parse().unwrap(), end.as_ref(), zone.parse().unwrap())?;
        Ok(format!("{start} {} {}", zone.as_str(), duration.unwrap_or_default()))
    }

    #[test]
    fn an_offset_is_applied() {
        let start = |text, zone| period(text, None, zone).unwrap();
        assert_eq!(start("2027-06-07T09:00-06:00", "UTC"), "2027-06-07T15:00:00 UTC ");
        assert_eq!(
            start("2027-06-07T09:00Z", "Europe/Berlin"),
            "2027-06-07T11:00:00 Europe/Berlin "
        );
        assert_eq!(start("2027-06-07T09:00[America/Denver]", "UTC"), "2027-06-07T15:00:00 UTC ");
        assert_eq!(start("2027-10-31T02:30+01:00", "Europe/Berlin"), "2027-10-31T01:30:00 UTC ");
    }

    #[test]
    fn an_end_is_a_time_a_date_and_time_or_the_last_day() {
        let length = |start, end| {
            period(start, Some(end), "Europe/Berlin")
                .map(|text| text.rsplit(' ').next().unwrap().to_owned())
        };
        assert_eq!(length("7 Jun 2027 2pm", "3:30pm").unwrap(), "PT1H30M");
        assert_eq!(length("2027-03-27 22:00", "2027-03-28 06:00").unwrap(), "PT7H");
        assert_eq!(length("2027-06-07", "2027-06-09").unwrap(), "P3D");
        assert_eq!(length("2027-06-07", "2027-06-07").unwrap(), "P1D");
        assert!(
            length("2027-06-07 22:00", "02:00").unwrap_err().to_string().contains("after --start")
        );
        assert!(
            length("2027-06-07 22:00", "2027-06-08")
                .unwrap_err()
                .to_string()
                .contains("needs one too")
        );
    }
}
