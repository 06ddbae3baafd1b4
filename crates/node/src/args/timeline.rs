//! The options that date a publication or submit it for review, and those of `fasti policy terms`.

use clap::Args;
use fasti_base::error::Object;
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use super::{AsOf, day};

/// When a publication takes effect.
#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Amendments, stays and review")]
pub struct TimelineArgs {
    /// Amend the policy from this day on; without it, the fields correct today's terms
    #[arg(long, value_parser = day, value_name = "DATE")]
    from: Option<Date>,
    /// Suspend the policy everywhere, or at these offices (comma-separated) too, from today or --from
    #[arg(long, num_args = 0..=1, require_equals = true, value_delimiter = ',', value_name = "OFFICES")]
    suspend: Option<Vec<String>>,
    /// End the suspension at all offices, from today or --from
    #[arg(long, conflicts_with = "suspend")]
    resume: bool,
    /// Remove the amendment of this day (repeatable)
    #[arg(long, value_parser = day, value_name = "DATE")]
    remove_amendment: Vec<Date>,
    /// Move one meeting, as in 2027-03-08=2027-03-09T10:00; without a start, moves it back (repeatable)
    #[arg(long, value_parser = moved_meeting, value_name = "DATE=START")]
    move_meeting: Vec<(Date, Option<DateTime>)>,
    /// Create a draft, which only editors see until it is approved
    #[arg(long)]
    draft: bool,
    /// Submit the change for approval; the previous terms stay in force
    #[arg(long, conflicts_with = "draft")]
    propose: bool,
}

impl TimelineArgs {
    /// The fields for a publication's payload.
    pub(crate) fn fields(&self) -> Object {
        let mut fields = Object::new();
        if let Some(day) = self.from {
            fields.insert("fasti:from".into(), json!(day.to_string()));
        }
        if let Some(offices) = &self.suspend {
            // `true` suspends the policy everywhere.
            let scope = if offices.is_empty() { json!(true) } else { json!({ "add": offices }) };
            fields.insert("fasti:suspended".into(), scope);
        }
        if self.resume {
            fields.insert("fasti:suspended".into(), json!(false));
        }

        // In both maps, null removes a day's entry.
        if !self.remove_amendment.is_empty() {
            let removed = self.remove_amendment.iter().map(|day| (day.to_string(), Value::Null));
            fields.insert("fasti:amendments".into(), Value::Object(removed.collect()));
        }
        if !self.move_meeting.is_empty() {
            let moved = self.move_meeting.iter().map(|(day, start)| {
                let start = start.map(|start| start.strftime("%Y-%m-%dT%H:%M").to_string());
                (day.to_string(), json!(start))
            });
            fields.insert("fasti:moved_meetings".into(), Value::Object(moved.collect()));
        }

        if self.draft {
            fields.insert("fasti:review".into(), json!("draft"));
        }
        if self.propose {
            fields.insert("fasti:review".into(), json!("proposal"));
        }
        fields
    }
}

/// `fasti policy list`
#[derive(Debug, Default, Args)]
pub struct PolicyListArgs {
    /// In effect on this past or future day, as known now [default: today in the network's time zone]
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub(crate) on: Option<Date>,
    /// An office's name or key [default: this office]
    #[arg(long)]
    pub(crate) office: Option<String>,
}

/// `fasti policy terms`
#[derive(Debug, Args)]
pub struct TermsQueryArgs {
    /// The policy ID, such as YSP-2024
    pub(crate) policy: String,
    /// In effect on this past or future day [default: today in the network's time zone, or the day of --as-of]
    #[arg(long, value_parser = day, value_name = "DATE")]
    pub(crate) on: Option<Date>,
    /// An office's name or key [default: this office]
    #[arg(long)]
    pub(crate) office: Option<String>,
    /// As known then: ignore everything entered after this day in the network's time zone, or this time at the office
    #[arg(long, value_name = "WHEN")]
    pub(crate) as_of: Option<AsOf>,
}

fn moved_meeting(text: &str) -> Result<(Date, Option<DateTime>), String> {
    const EXPECTED: &str = "expected a day and a start in the meeting's time zone, such as 2027-03-08=2027-03-09T10:00";
    let (date, start) = text.split_once('=').ok_or(EXPECTED)?;
    let start = (!start.is_empty()).then(|| DateTime::strptime("%Y-%m-%dT%H:%M", start));
    Ok((day(date)?, start.transpose().map_err(|_| EXPECTED)?))
}
