//! The options of `fasti policy publish` that set a policy's audience, meeting and deadlines.

use clap::Args;
use fasti_base::error::Object;
use fasti_dates::Written;
use jiff::civil::{Date, Time};
use serde_json::{Value, json};

use super::{Duration, Zone, day};

/// A policy's optional terms. Those that are not given stay as they are.
#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Audience, meeting and deadlines")]
pub struct PolicyTermsArgs {
    /// The offices that the policy applies to (comma-separated names or keys)
    #[arg(long, value_delimiter = ',', value_name = "OFFICES")]
    pub offices: Option<Vec<String>>,
    /// Apply the policy to all offices again
    #[arg(long, conflicts_with = "offices")]
    pub all_offices: bool,
    /// The day by which offices must sign off
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub implement_by: Option<Date>,
    /// A named deadline; without a date, removes it (repeatable)
    #[arg(long = "deadline", value_name = "NAME=DATE", value_parser = deadline)]
    pub deadlines: Vec<(String, Option<Date>)>,
    /// The recurring meeting's RRULE, such as "FREQ=WEEKLY;BYDAY=MO". This and the next options keep the meeting's other parts
    #[arg(long, value_name = "RULE")]
    pub meeting: Option<String>,
    /// The meeting's start, such as 09:00; required for a new meeting
    #[arg(long, value_name = "TIME", value_parser = time_of_day, conflicts_with = "no_meeting")]
    pub meeting_time: Option<Time>,
    /// The meeting's time zone [default for a new meeting: the office's time zone]
    #[arg(long, value_name = "ZONE", conflicts_with = "no_meeting")]
    pub meeting_zone: Option<Zone>,
    /// The meeting's length, such as 30m [default for a new meeting: 1h]
    #[arg(long, value_name = "DURATION", conflicts_with = "no_meeting")]
    pub meeting_length: Option<Duration>,
    /// The meeting's title [default: the policy's title]
    #[arg(long, value_name = "TITLE", conflicts_with = "no_meeting")]
    pub meeting_title: Option<String>,
    /// A room to book for the meeting
    #[arg(long, value_name = "NAME", conflicts_with = "no_meeting")]
    pub meeting_room: Option<String>,
    /// Days to skip (comma-separated), in addition to those that are skipped
    #[arg(long, value_delimiter = ',', value_parser = day, value_name = "DATES", conflicts_with = "no_meeting")]
    pub meeting_except: Vec<Date>,
    /// Remove the meeting
    #[arg(long, conflicts_with = "meeting")]
    pub no_meeting: bool,
}

impl PolicyTermsArgs {
    /// The fields for a publication's payload.
    pub fn fields(&self) -> Object {
        // Null removes a term, or one deadline.
        let mut fields = Object::new();
        if let Some(names) = &self.offices {
            fields.insert("fasti:offices".into(), json!(names));
        }
        if self.all_offices {
            fields.insert("fasti:offices".into(), Value::Null);
        }

        if let Some(day) = self.implement_by {
            fields.insert("fasti:implement_by".into(), json!(day.to_string()));
        }
        if !self.deadlines.is_empty() {
            let deadlines = self
                .deadlines
                .iter()
                .map(|(name, day)| (name.clone(), json!(day.map(|day| day.to_string()))));
            fields.insert("fasti:deadlines".into(), Value::Object(deadlines.collect()));
        }

        let mut meeting = self.meeting_members();
        if !self.meeting_except.is_empty() {
            let days: Vec<String> = self.meeting_except.iter().map(Date::to_string).collect();
            meeting.insert("except".into(), json!({ "add": days }));
        }
        if !meeting.is_empty() {
            fields.insert("fasti:meeting".into(), meeting.into());
        }
        if self.no_meeting {
            fields.insert("fasti:meeting".into(), Value::Null);
        }
        fields
    }

    /// The members of the meeting that the options give, besides its skipped days.
    pub(crate) fn meeting_members(&self) -> Object {
        let members = [
            ("rule", self.meeting.clone()),
            ("time", self.meeting_time.map(|time| time.strftime("%H:%M").to_string())),
            ("timeZone", self.meeting_zone.as_ref().map(|zone| zone.as_str().to_owned())),
            ("duration", self.meeting_length.as_ref().map(Duration::iso)),
            ("title", self.meeting_title.clone()),
            ("room", self.meeting_room.clone()),
        ];
        let given = |(name, value): (&str, Option<String>)| Some((name.to_owned(), json!(value?)));
        members.into_iter().filter_map(given).collect()
    }
}

fn time_of_day(text: &str) -> Result<Time, String> {
    let written =
        Written::parse(text).filter(|written| written.day.is_none() && written.offset.is_none());
    let time = written.and_then(|written| written.time).filter(|time| time.second() == 0);
    time.ok_or_else(|| "expected a time such as 9:00, 14:30 or 2pm".into())
}

/// Parses `NAME=DATE`. The date is empty for a deadline to remove.
fn deadline(text: &str) -> Result<(String, Option<Date>), String> {
    let expected =
        || "expected a name and a date, such as \"Applications due=2027-05-01\"".to_owned();
    let (name, date) = text.rsplit_once('=').ok_or_else(expected)?;
    let day = (!date.is_empty()).then(|| day(date)).transpose().map_err(|_| expected())?;
    Ok((name.trim().to_owned(), day))
}
