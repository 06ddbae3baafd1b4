//! Tests the operations that sync needs on a server, with one temporary series. The series has no guests, blocks no
//! time, is not imported by any office, and is deleted afterward.

use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::{Series, Zone, ical};
use fasti_core::outbox::Direction;
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::Mirror;
use crate::copy_mark::CopyMark;
use crate::error::{CalendarError, CheckError, DeliveryError, EventError};
use crate::remote::{Remote, Write, Written, event_in};

/// How the uids of such events begin.
pub(super) const UIDS: &str = "fasti-check-";
/// How long a change may take to come into the server's list.
const LISTED_WITHIN: Duration = Duration::from_secs(15);
const LOOK_PAUSE: Duration = Duration::from_millis(500);

const LISTED: &str = "list events";

type Steps = Vec<(String, Result<(), DeliveryError>)>;

struct Check<'a> {
    remote: &'a dyn Remote,
    uid: String,
    event: Value,
    /// Where it is, and its etag.
    there: Option<(String, String)>,
    token: Option<String>,
}

impl Mirror {
    /// Each step and what came of it, up to the first that fails.
    pub(crate) async fn check(&self) -> Steps {
        if self.options.direction == Direction::Receive {
            return vec![(LISTED.to_owned(), self.remote.changes(None).await.map(drop))];
        }
        let uid = format!("{UIDS}{}", Timestamp::now().as_microsecond());
        let first = Zone::utc().to_local(Timestamp::now()).date().saturating_add(7.days());
        let event = json!({
            "@type": "Event", "uid": uid, "title": "Fasti test event", "freeBusyStatus": "free",
            "start": at(first, 0, 3), "timeZone": "America/Denver", "duration": "PT30M",
            "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 3 }],
        });
        let mut check = Check { remote: &*self.remote, uid, event, there: None, token: None };
        let mut steps = Steps::new();
        check.edit(first, &mut steps).await;
        if let Some((href, _)) = check.there.clone() {
            note(
                &mut steps,
                "delete the series and detect the deletion",
                check.delete(&href).await,
            );
        }
        steps
    }
}

impl Check<'_> {
    async fn edit(&mut self, first: Date, steps: &mut Steps) -> Option<()> {
        let listed = self.remote.changes(None).await.map(|it| self.token = it.token);
        note(steps, LISTED, listed)?;
        note(steps, "create a series, read it back and detect the change", self.write().await)?;
        let stale = self.there.clone();
        self.event["title"] = json!("Fasti test event: ñ, ü; 日");
        note(steps, "change its title", self.write().await)?;
        self.event["recurrenceOverrides"][at(first, 1, 3)] = json!({ "start": at(first, 1, 4) });
        note(steps, "move one occurrence", self.write().await)?;
        self.event["recurrenceOverrides"][at(first, 2, 3)] = json!({ "excluded": true });
        note(steps, "exclude another occurrence", self.write().await)?;
        let (href, _) = self.there.clone()?;
        let outcome = match self.remote.write_stale(&href) {
            Some(request) => request.await,
            None => {
                (self.there, self.event["title"]) = (stale, json!("Fasti test event, overwritten"));
                self.write().await
            }
        };
        let refused = match outcome {
            Err(DeliveryError::Conflict(_)) => Ok(()),
            Err(failure) => Err(failure),
            Ok(()) => Err(CheckError::StaleWriteAccepted.into()),
        };
        note(steps, "refuse a write with an outdated ETag", refused)
    }

    async fn write(&mut self) -> Result<(), DeliveryError> {
        let text = ical::write(&[self.event.as_object().cloned().unwrap_or_default()]);
        let (href, etag) = self.there.as_ref().map(|it| (it.0.as_str(), it.1.as_str())).unzip();
        let write = Write {
            uid: &self.uid,
            text: &text,
            href,
            etag,
            expected: None,
            mark: &CopyMark::default(),
            may_fold_mark: false,
            is_mailed: false,
            is_taken: &|_| false,
        };
        let Written::There(href, written) = self.remote.write(write).await? else {
            return Err(CheckError::NotStored.into());
        };
        self.there = Some((href.clone(), written.etag.clone()));
        let found = self.remote.fetch(&[href]).await?.pop().map_or(Ok(None), |it| it.1)?;
        let found = found.ok_or(CalendarError::MissingAfterWrite)?;
        let (wrote, read) = (occurrences(&text)?, occurrences(&found.text)?);
        if wrote != read {
            return Err(CheckError::Altered { wrote, read }.into());
        }
        if found.etag != written.etag {
            return Err(CheckError::EtagMismatch.into());
        }
        self.listed(false).await
    }

    async fn delete(&mut self, href: &str) -> Result<(), DeliveryError> {
        let title = self.event["title"].as_str().unwrap_or_default().to_owned();
        self.remote
            .delete(href)
            .await
            .map_err(|error| CheckError::NotDeleted { title, error: Box::new(error) })?;
        self.listed(true).await
    }

    async fn listed(&mut self, as_deleted: bool) -> Result<(), DeliveryError> {
        let (href, _) = self.there.clone().unwrap_or_default();
        let until = Instant::now() + LISTED_WITHIN;
        while Instant::now() < until {
            let it = self.remote.changes(self.token.as_deref()).await?;
            self.token = it.token;
            // Either has it fetched, which tells the rest.
            let is_named = it.changed.contains_key(&href) || it.deleted.contains(&href);
            if is_named || as_deleted && it.whole {
                let found = self.remote.fetch(std::slice::from_ref(&href)).await?.pop();
                if matches!(found, Some((_, Ok(None)))) == as_deleted {
                    return Ok(());
                }
            }
            tokio::time::sleep(LOOK_PAUSE).await;
        }
        Err(CheckError::NotListed(LISTED_WITHIN).into())
    }
}

/// An hour, some weeks after a day.
fn at(day: Date, weeks: i32, hour: i8) -> String {
    day.saturating_add(weeks.weeks()).at(hour, 0, 0, 0).to_string()
}

fn note(steps: &mut Steps, step: &str, outcome: Result<(), DeliveryError>) -> Option<()> {
    steps.push((step.to_owned(), outcome.clone()));
    outcome.ok()
}

/// What people see of an event.
fn occurrences(text: &str) -> Result<Vec<String>, EventError> {
    let series = Series::new(Arc::new(event_in(text)?)).map_err(EventError::invalid)?;
    let all = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), 5).occurrences;
    let said = all.iter().map(|it| {
        let event = Value::Object(series.instance(it.recurrence_id));
        format!("{} {} from {} to {}", event["uid"], event["title"], it.starts_at, it.ends_at)
    });
    Ok(said.collect())
}
