//! Finds the events that release 0.1 imported without a UID.
//!
//! It derived their UIDs from all lines, including the time of the download, so a later file cannot repeat them. Without this
//! search, importing the file again would duplicate each such event. A derived UID is a hash followed by [`NO_UID`], and an
//! item's `former_uid` is the UID under which an earlier import may have stored it.

use std::ops::Range;

use fasti_base::error::CommandError;
use fasti_calendar::Zone;
use fasti_calendar::ical::NO_UID;
use fasti_import::Item;
use fasti_query::Reader;
use jiff::{Timestamp, ToSpan as _};

use crate::state::AppState;

/// The hex digits in such a UID.
const DIGITS: usize = 8;

/// Points each item that had no UID to the stored event with its title and start, if there is one.
pub(crate) async fn find_former_uids(
    app: &AppState,
    mut items: Vec<Item>,
) -> Result<Vec<Item>, CommandError> {
    if items.iter().all(|item| item.former_uid.is_none()) {
        return Ok(items);
    }
    let read = move |reader: Reader<'_>| {
        // Only UIDs leave this function, and a hidden event would be imported twice.
        let reader = reader.with_users_private(true);
        for item in &mut items {
            if let Some(uid) = find(&reader, item)? {
                item.former_uid = Some(uid);
            }
        }
        Ok(items)
    };
    app.handle.read(read).await
}

/// The UID under which release 0.1 stored an item. `None` if there is none, or if the item's own `former_uid` exists.
fn find(reader: &Reader<'_>, item: &Item) -> Result<Option<String>, CommandError> {
    let Some(former) = &item.former_uid else { return Ok(None) };
    let text = |name: &str| item.content.get(name)?.as_str();

    // Further events with the same title and start are numbered, and must not all match one stored event.
    let hash = text("uid").and_then(|uid| uid.strip_suffix(NO_UID));
    let is_first = hash.is_some_and(|hash| !hash.contains('-'));
    let Some(around) = text("start").and_then(day_around) else { return Ok(None) };
    if !is_first || reader.event(former)?.is_some() {
        return Ok(None);
    }

    let mut uids = reader.near(&around)?;
    uids.retain(|uid| uid.strip_suffix(NO_UID).is_some_and(|hash| hash.len() == DIGITS));
    uids.sort();
    for uid in uids {
        let stored = reader.event(&uid)?.map(|view| view.event).unwrap_or_default();
        if ["title", "start"].iter().all(|name| stored.get(*name) == item.content.get(*name)) {
            return Ok(Some(uid));
        }
    }
    Ok(None)
}

/// The 24 hours before and after a local time, which include that time in any zone.
fn day_around(local: &str) -> Option<Range<Timestamp>> {
    let start = Zone::utc().to_timestamp(local.parse().ok()?)?;
    let from = start.checked_sub(24.hours()).ok()?;
    let to = start.checked_add(24.hours()).ok()?;
    Some(from..to)
}
