//! Tests the operations that sync needs on a server, with one temporary series. The series has no guests, blocks no
//! time, is not imported by any office, and is deleted afterward.

use std::sync::Arc;
use std::time::Duration;

use fasti_calendar::{Series, Zone, ical};
use fasti_model::systems::Direction;
use fasti_outbound::error::{CalendarError, CheckError, DeliveryError, EventError};
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::Mirror;
use crate::remote::{Remote, Write, Written, event_in};
use crate::watermark::Watermark;

/// The prefix of the test series' UIDs.
pub(super) const UID_PREFIX: &str = "fasti-check-";
/// How long a change may take to appear in the server's list of changes.
const LISTED_WITHIN: Duration = Duration::from_secs(15);
const POLL_PAUSE: Duration = Duration::from_millis(500);

const LISTED: &str = "list events";

/// Each step's description and result.
type CheckResults = Vec<(String, Result<(), DeliveryError>)>;

struct Check<'a> {
    remote: &'a dyn Remote,
    uid: String,
    event: Value,
    /// `None` until the series is created.
    item: Option<StoredItem>,
    /// Where the last list of changes ended.
    token: Option<String>,
}

/// The test series on the server.
#[derive(Clone, Default)]
struct StoredItem {
    href: String,
    etag: String,
}

impl Mirror {
    /// Runs the steps up to the first that fails, and then deletes the series.
    pub async fn check(&self) -> CheckResults {
        if self.options.direction == Direction::Receive {
            return vec![(LISTED.to_owned(), self.remote.changes(None).await.map(drop))];
        }

        let uid = format!("{UID_PREFIX}{}", Timestamp::now().as_microsecond());
        let first = Zone::utc().to_local(Timestamp::now()).date().saturating_add(7.days());
        let event = json!({
            "@type": "Event", "uid": uid, "title": "Fasti test event", "freeBusyStatus": "free",
            "start": at(first, 0, 3), "timeZone": "America/Denver", "duration": "PT30M",
            "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly", "count": 3 }],
        });

        let mut check = Check { remote: &*self.remote, uid, event, item: None, token: None };
        let mut steps = CheckResults::new();
        check.edit(first, &mut steps).await;
        if let Some(StoredItem { href, .. }) = check.item.clone() {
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
    /// Creates the series, whose `first` day is given, and changes it. Returns `None` at the first failure.
    async fn edit(&mut self, first: Date, steps: &mut CheckResults) -> Option<()> {
        let listed = self.remote.changes(None).await.map(|changes| self.token = changes.token);
        note(steps, LISTED, listed)?;
        note(steps, "create a series, read it back and detect the change", self.write().await)?;
        let stale = self.item.clone();

        self.event["title"] = json!("Fasti test event: ñ, ü; 日");
        note(steps, "change its title", self.write().await)?;

        self.event["recurrenceOverrides"][at(first, 1, 3)] = json!({ "start": at(first, 1, 4) });
        note(steps, "move one occurrence", self.write().await)?;

        self.event["recurrenceOverrides"][at(first, 2, 3)] = json!({ "excluded": true });
        note(steps, "exclude another occurrence", self.write().await)?;

        let href = self.item.as_ref()?.href.clone();
        let outcome = match self.remote.write_stale(&href) {
            Some(request) => request.await,
            None => {
                self.item = stale;
                self.event["title"] = json!("Fasti test event, overwritten");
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

    /// Writes the series, reads it back, and waits until the server lists the change.
    async fn write(&mut self) -> Result<(), DeliveryError> {
        let text = ical::write(&[self.event.as_object().cloned().unwrap_or_default()]);
        let href = self.item.as_ref().map(|item| item.href.as_str());
        let etag = self.item.as_ref().map(|item| item.etag.as_str());
        let write = Write {
            uid: &self.uid,
            text: &text,
            href,
            etag,
            expected: None,
            watermark: &Watermark::default(),
            is_mailed: false,
            is_taken: &|_| false,
        };
        let Written::There(href, written) = self.remote.write(write).await? else {
            return Err(CheckError::NotStored.into());
        };
        self.item = Some(StoredItem { href: href.clone(), etag: written.etag.clone() });

        let found = match self.remote.fetch(&[href]).await?.pop() {
            Some((_, found)) => found?,
            None => None,
        };
        let found = found.ok_or(CalendarError::MissingAfterWrite)?;
        let wrote = occurrences(&text)?;
        let read = occurrences(&found.text)?;
        if wrote != read {
            return Err(CheckError::Altered { wrote, read }.into());
        }
        if found.etag != written.etag {
            return Err(CheckError::EtagMismatch.into());
        }
        self.wait_until_listed(false).await
    }

    async fn delete(&mut self, href: &str) -> Result<(), DeliveryError> {
        let title = self.event["title"].as_str().unwrap_or_default().to_owned();
        self.remote
            .delete(href)
            .await
            .map_err(|error| CheckError::NotDeleted { title, error: Box::new(error) })?;
        self.wait_until_listed(true).await
    }

    /// Polls until the list of changes reveals the series' last change, or its deletion.
    async fn wait_until_listed(&mut self, as_deleted: bool) -> Result<(), DeliveryError> {
        let href = self.item.clone().unwrap_or_default().href;
        let until = Instant::now() + LISTED_WITHIN;
        while Instant::now() < until {
            let changes = self.remote.changes(self.token.as_deref()).await?;
            self.token = changes.token;

            // Either makes an importer fetch the item, which shows whether it still exists.
            let is_named = changes.changed.contains_key(&href) || changes.deleted.contains(&href);
            let is_omitted = as_deleted && changes.is_full_list;
            if is_named || is_omitted {
                let found = self.remote.fetch(std::slice::from_ref(&href)).await?.pop();
                if matches!(found, Some((_, Ok(None)))) == as_deleted {
                    return Ok(());
                }
            }
            tokio::time::sleep(POLL_PAUSE).await;
        }
        Err(CheckError::NotListed(LISTED_WITHIN).into())
    }
}

/// The local time at `hour`, some weeks after a day.
fn at(day: Date, weeks: i32, hour: i8) -> String {
    day.saturating_add(weeks.weeks()).at(hour, 0, 0, 0).to_string()
}

/// Records a step. Returns `None` if it failed.
fn note(steps: &mut CheckResults, step: &str, outcome: Result<(), DeliveryError>) -> Option<()> {
    steps.push((step.to_owned(), outcome.clone()));
    outcome.ok()
}

/// The UID, title and times of each occurrence, for comparison.
fn occurrences(text: &str) -> Result<Vec<String>, EventError> {
    let series = Series::new(Arc::new(event_in(text)?)).map_err(EventError::invalid)?;
    let all = series.occurrences(Timestamp::MIN..Timestamp::MAX, &Zone::utc(), 5).occurrences;
    let lines = all.iter().map(|one| {
        let event = Value::Object(series.instance(one.recurrence_id));
        format!("{} {} from {} to {}", event["uid"], event["title"], one.starts_at, one.ends_at)
    });
    Ok(lines.collect())
}
