//! Reads the changed and deleted occurrences of an Outlook series.
//!
//! The global cloud names them in two members of the series. The schema of the US government clouds has neither
//! (`v1.0-Fairfax.csdl` in microsoftgraph/msgraph-metadata), so there they follow from a list of the series' instances.
//!
//! In Graph's terms, an *instance* is an occurrence that takes place, and an *exception* is one that was changed. Either way, the
//! result is the series' JSON with both members filled in. The seal of Fasti's last write is in an extended property.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use fasti_calendar::{Rule, Zone};
use fasti_outbound::error::{DeliveryError, EventError};
use futures::future::try_join_all;
use hyper::StatusCode;
use jiff::civil::Date;
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

use super::{DaysAround, FIELDS, Microsoft, PROPERTIES, own_properties};
use crate::cloud::api::{list, path_of, text};
use crate::cloud::event::Fields;
use crate::cloud::{Service as _, Stored, remote_conflict};

const EXCEPTIONS: &str = "exceptionOccurrences";
const DELETED: &str = "cancelledOccurrences";

/// How far ahead the instances of a series are compared with its rule.
const YEARS_AHEAD: i32 = 5;
/// The first and the last occurrence can move out of the series' period. They are found within this many days of it.
const MARGIN_DAYS: i32 = 731;
/// One list of instances can span at most five years.
const LIST_DAYS: i32 = 1800;

/// The occurrences of a series that take place.
#[derive(Default)]
struct Instances {
    /// The day that the rule gives each, even if it was moved.
    days: BTreeSet<Date>,
    exception_ids: BTreeSet<String>,
}

impl Microsoft {
    /// Reads an event, with its changed and deleted occurrences if this cloud names them.
    pub(super) async fn read_event(&self, id: &str) -> Result<Option<Value>, DeliveryError> {
        if self.lacks_occurrence_lists.load(Ordering::Relaxed) {
            return self.read_item(id).await;
        }

        let select = format!("{FIELDS},createdDateTime,occurrenceId,{EXCEPTIONS},{DELETED}");
        let expand = format!("{EXCEPTIONS},{}", own_properties());
        let url = self.api.url(&path_of(id), &[("$select", &select), ("$expand", &expand)]);
        match self.api.get(url).await {
            Err(DeliveryError::Status { response, .. })
                if response.status == StatusCode::BAD_REQUEST =>
            {
                // If the request fails without those members as well, they were not the cause.
                let event = self.read_item(id).await?;
                self.lacks_occurrence_lists.store(true, Ordering::Relaxed);
                Ok(event)
            }
            result => result,
        }
    }

    /// Gives the result of [`Self::read_event`] all changed and deleted occurrences, and their seals.
    pub(super) async fn complete_series(&self, event: &mut Value) -> Result<(), DeliveryError> {
        if event["recurrence"].is_null() {
            return Ok(());
        }
        // The caller reports a series that cannot be understood.
        let Some(series) = self.item(event, None).ok().and_then(|item| item.fields) else {
            return Ok(());
        };

        if event[EXCEPTIONS].is_null() && event[DELETED].is_null() {
            return self.derive_occurrences(event, &series).await;
        }
        // An invitee's copy has no seals, because Fasti does not write it.
        if event["isOrganizer"] != false {
            self.add_seals(event, &series).await?;
        }
        Ok(())
    }

    /// Refuses to change an occurrence that later reads would not cover. Its change would then look undone by a user.
    pub(super) fn check_readable(&self, series: &Stored, day: Date) -> Result<(), EventError> {
        let is_too_late = series.event.as_ref().is_some_and(|event| day > horizon(&event.main));
        if is_too_late && self.lacks_occurrence_lists.load(Ordering::Relaxed) {
            return Err(EventError::invalid(format!(
                "this Microsoft cloud cannot sync the changed occurrence on {day}, which is over {YEARS_AHEAD} years away"
            )));
        }
        Ok(())
    }

    /// A series comes without the extended properties of its exceptions, so this reads each exception.
    async fn add_seals(&self, event: &mut Value, series: &Fields) -> Result<(), DeliveryError> {
        let ids =
            list(&event[EXCEPTIONS]).iter().map(|exception| text(&exception["id"]).to_owned());
        let with_properties = self.read_exceptions(ids.collect()).await?;

        for (index, mut current) in with_properties.into_iter().enumerate() {
            let earlier = &mut event[EXCEPTIONS][index];
            let fields =
                |exception: &Value| self.item(exception, Some(series)).map(|item| item.fields);
            // A later write's seal would make the version that was read look like a user's edit.
            if fields(earlier) != fields(&current) {
                return Err(remote_conflict());
            }
            earlier[PROPERTIES] = current[PROPERTIES].take();
        }
        Ok(())
    }

    /// An occurrence was deleted if the rule has it and the list of instances does not.
    async fn derive_occurrences(
        &self,
        event: &mut Value,
        series: &Fields,
    ) -> Result<(), DeliveryError> {
        let id = text(&event["id"]).to_owned();
        let planned = planned_days(series);
        let last = planned.last().copied().unwrap_or(series.start.date());
        let instances = self.list_instances(event, series, last).await?;
        let exceptions = self.read_exceptions(Vec::from_iter(instances.exception_ids)).await?;

        // A change between two pages can hide an occurrence, which would count as deleted.
        let current = self.api.get(self.api.url(&path_of(&id), &[("$select", "id")])).await?;
        if current.is_none_or(|current| current["@odata.etag"] != event["@odata.etag"]) {
            return Err(remote_conflict());
        }

        event[EXCEPTIONS] = json!(exceptions);
        event[DELETED] =
            planned.difference(&instances.days).map(|day| format!("OID.{id}.{day}")).collect();
        Ok(())
    }

    /// Lists only IDs and regular days, without any content.
    async fn list_instances(
        &self,
        master: &Value,
        series: &Fields,
        last: Date,
    ) -> Result<Instances, DeliveryError> {
        let path = format!("{}/instances", path_of(text(&master["id"])));
        let end = last.saturating_add(MARGIN_DAYS.days());
        let mut from = series.start.date().saturating_sub(MARGIN_DAYS.days());

        let mut instances = Instances::default();
        while from < end {
            let url = self.url_around(&path, from, DaysAround { before: 1, after: LIST_DAYS });
            let add = |instance: &Value| {
                instances.days.insert(self.regular_day(instance, master, series)?);
                if instance["type"] == "exception" {
                    instances.exception_ids.insert(text(&instance["id"]).to_owned());
                }
                Ok(())
            };
            self.for_each_item(format!("{url}&$select=id,type,originalStart"), add)
                .await?
                .ok_or_else(remote_conflict)?;
            from = from.saturating_add(LIST_DAYS.days());
        }
        Ok(instances)
    }

    async fn read_exceptions(&self, ids: Vec<String>) -> Result<Vec<Value>, DeliveryError> {
        let found = try_join_all(ids.iter().map(|id| self.read_item(id))).await?;
        found.into_iter().map(|exception| exception.ok_or_else(remote_conflict)).collect()
    }

    /// One event or occurrence, with Fasti's extended properties.
    async fn read_item(&self, id: &str) -> Result<Option<Value>, DeliveryError> {
        let select = format!("{FIELDS},createdDateTime");
        let url =
            self.api.url(&path_of(id), &[("$select", &select), ("$expand", &own_properties())]);
        self.api.get(url).await
    }
}

/// The days of a series by its rule, up to its [`horizon`].
pub(super) fn planned_days(series: &Fields) -> BTreeSet<Date> {
    let last = horizon(series);
    let mut planned = BTreeSet::new();
    for rule in series.recurrence.rules.iter().filter_map(|rule| Rule::from_json(rule, "").ok()) {
        let days = rule.occurrences(series.start).map(|start| start.date());
        planned.extend(days.take_while(|day| *day <= last));
    }
    planned
}

/// The last day on which a changed or deleted occurrence is certain to be found in the list of instances.
fn horizon(series: &Fields) -> Date {
    let today = Zone::utc().to_local(Timestamp::now()).date();
    today.max(series.start.date()).saturating_add(YEARS_AHEAD.years())
}
