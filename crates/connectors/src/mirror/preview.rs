//! Plans the first sync with a calendar, without writing to it or to Fasti.
//!
//! It reads all remote events, and compares each of Fasti's first deliveries with them. An event that only Fasti has would be
//! created, and one that only the calendar has would be imported.

use std::collections::BTreeMap;

use fasti_calendar::Object;
use fasti_events::status::Status;
use fasti_model::command::{CopyOwner, PlannedAction, PlannedChange, SyncPreview};
use fasti_model::systems::{Delivery, DeliveryState, Direction};
use fasti_outbound::error::{DeliveryError, ImportError};
use serde_json::Value;
use tokio::sync::mpsc;

use super::import::FETCHED_MAX;
use super::{Mirror, check};
use crate::remote::Resource;

/// Events that are listed for each action.
const LISTED_MAX: u64 = 1000;
const TITLE_CHARS_MAX: usize = 200;

/// An event in the remote calendar.
struct Found {
    href: String,
    title: String,
    owner: CopyOwner,
    is_canceled: bool,
}

impl Mirror {
    /// `deliveries` yields the subscription's first deliveries, a page at a time.
    pub async fn preview(
        &self,
        mut deliveries: mpsc::Receiver<Vec<Delivery>>,
    ) -> Result<SyncPreview, DeliveryError> {
        let mut preview = SyncPreview::default();
        self.remote.open(None).await?;
        let mut remote = self.survey(&mut preview).await?;

        let direction = self.options.direction;
        while let Some(page) = deliveries.recv().await {
            if direction != Direction::Receive {
                self.plan_page(&mut preview, &mut remote, page).await?;
            }
        }

        // The remote events that no delivery covers would be imported.
        if direction != Direction::Send {
            for (uid, found) in remote.into_iter().filter(|(_, found)| !found.is_canceled) {
                add(&mut preview, change(PlannedAction::Import, uid, found.title));
            }
        }
        preview.changes.sort_by_key(|change| change.action);
        Ok(preview)
    }

    /// Plans a page of deliveries, and removes the events that they would write from `remote`.
    async fn plan_page(
        &self,
        preview: &mut SyncPreview,
        remote: &mut BTreeMap<String, Found>,
        page: Vec<Delivery>,
    ) -> Result<(), DeliveryError> {
        let common = page.iter().filter_map(|delivery| remote.get(&delivery.uid));
        let hrefs: Vec<String> = common.map(|found| found.href.clone()).collect();
        let mut resources = self.fetch_all(&hrefs).await?;

        for delivery in page {
            let is_writable = match remote.get(&delivery.uid) {
                Some(found) => self.observe_calendar().may_write(&found.owner, &delivery.event),
                None => {
                    delivery.state != DeliveryState::Cancelled
                        && !self.awaits_invitation(&delivery.event)
                }
            };
            if !is_writable {
                continue;
            }

            let found = remote.remove(&delivery.uid);
            let fetched = found.as_ref().and_then(|found| resources.remove(&found.href));
            let resource = fetched.and_then(Result::ok).flatten();
            self.plan_write(preview, &delivery, found.as_ref(), resource.as_ref());
        }
        Ok(())
    }

    /// Adds the change that a delivery would make, if any. `found` and `there` describe the event's remote item.
    fn plan_write(
        &self,
        preview: &mut SyncPreview,
        delivery: &Delivery,
        found: Option<&Found>,
        there: Option<&Resource>,
    ) {
        let is_canceled = delivery.state == DeliveryState::Cancelled;
        let text = self.outgoing(delivery, None).text;
        let (action, problem) = match (self.remote.differs(&text, there), found) {
            (Ok(false), _) => return,
            (Err(error), _) => (PlannedAction::Skip, Some(error.to_string())),
            (Ok(true), None) => (PlannedAction::Create, None),
            (Ok(true), Some(found)) if is_canceled && !found.is_canceled => {
                (PlannedAction::Delete, None)
            }
            (Ok(true), Some(_)) => (PlannedAction::Update, None),
        };

        let title = found.map_or_else(|| title_of(&delivery.event), |found| found.title.clone());
        let has_attendees = found.is_some_and(|found| found.owner == CopyOwner::Organizer);
        let change = change(action, delivery.uid.clone(), title);
        add(preview, PlannedChange { has_attendees, problem, ..change });
    }

    /// The calendar's events by UID. Unreadable ones are added to the preview.
    async fn survey(
        &self,
        preview: &mut SyncPreview,
    ) -> Result<BTreeMap<String, Found>, DeliveryError> {
        let mut changes = self.remote.changes(None).await?;
        let hrefs = Vec::from_iter(changes.changed.into_keys());
        let mut all = BTreeMap::new();
        for hrefs in hrefs.chunks(FETCHED_MAX) {
            // The list may already have an item in full.
            let (listed, rest): (Vec<String>, Vec<String>) =
                hrefs.iter().cloned().partition(|href| changes.listed.contains_key(href));
            let mut resources = self.fetch_all(&rest).await?;
            for href in listed {
                let resource = changes.listed.remove(&href);
                resources.insert(href, Ok(resource));
            }

            for (href, resource) in resources {
                let result = match resource {
                    Ok(Some(found)) if !found.identity.is_ignored => {
                        self.identify(&mut all, &href, found)
                    }
                    Ok(_) => continue,
                    Err(error) => Err(error),
                };
                if let Err(error) = result {
                    let skipped = change(PlannedAction::Skip, href, String::new());
                    add(preview, PlannedChange { problem: Some(error.to_string()), ..skipped });
                }
            }
        }
        Ok(all)
    }

    /// Adds an item to `all` under the UID that its import would use.
    fn identify(
        &self,
        all: &mut BTreeMap<String, Found>,
        href: &str,
        resource: Resource,
    ) -> Result<(), DeliveryError> {
        let event = self.remote.event_in(&resource.text)?;
        let own = event.get("uid").and_then(Value::as_str).unwrap_or_default();
        let mut uid = self.established_uid(href, &resource.identity)?.unwrap_or_else(|| own.into());
        if let Some(first) = all.get(&uid) {
            // A second item with this UID is a separate event if it has a UID of its own.
            let duplicate = ImportError::DuplicateUid { href: first.href.clone(), uid };
            uid = resource.identity.uid_if_copied.ok_or(duplicate)?;
        }

        if !uid.starts_with(check::UID_PREFIX) {
            let owner = self.remote.owner_in(&resource.text).unwrap_or(resource.owner);
            let title = title_of(&event);
            let is_canceled = Status::has_cancellation(&event);
            all.insert(uid, Found { href: href.to_owned(), title, owner, is_canceled });
        }
        Ok(())
    }

    /// Fetches again what a rate limit left out, which fails if the limit persists.
    async fn fetch_all(
        &self,
        hrefs: &[String],
    ) -> Result<BTreeMap<String, Result<Option<Resource>, DeliveryError>>, DeliveryError> {
        let mut all = BTreeMap::new();
        let mut rest = hrefs.to_vec();
        while !rest.is_empty() {
            all.extend(self.remote.fetch(&rest).await?);
            rest.retain(|href| !all.contains_key(href));
        }
        Ok(all)
    }
}

fn change(action: PlannedAction, uid: String, title: String) -> PlannedChange {
    PlannedChange { action, uid, title, has_attendees: false, problem: None }
}

fn add(preview: &mut SyncPreview, change: PlannedChange) {
    let count = preview.counts.entry(change.action).or_default();
    *count += 1;
    if *count <= LISTED_MAX {
        preview.changes.push(change);
    }
}

fn title_of(event: &Object) -> String {
    let title = event.get("title").and_then(Value::as_str).unwrap_or_default();
    title.chars().take(TITLE_CHARS_MAX).collect()
}
