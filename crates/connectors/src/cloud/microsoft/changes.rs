//! Finds the events that have changed in an Outlook calendar since the last poll.
//!
//! Graph's *delta query* lists the changes since a link that it returned earlier. It omits extended properties and covers
//! only a time window, so all events are also listed once a day. If the query repeats its pages, every poll of that day lists
//! the IDs and ETags of all events instead. Each poll leaves a sync token for the next, which says which way is in use:
//!
//! | Token | The next poll |
//! |---|---|
//! | `2027-03-01https://graph...` | Follows the delta link |
//! | `2027-03-01list:HASH` | Compares all IDs and ETags with the last list, which has this hash |
//! | None, or of an earlier day | Starts a delta query, and lists all events |

use std::collections::BTreeMap;
use std::sync::PoisonError;

use fasti_calendar::Zone;
use fasti_outbound::digest::hashed;
use fasti_outbound::error::{CalendarError, DeliveryError};
use jiff::Timestamp;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{DaysAround, FIELDS, Microsoft, PROPERTIES, own_properties};
use crate::cloud::api::{list, no_calendar, text};
use crate::cloud::{Item, Service as _};
use crate::remote::{ANSWER_BYTES_MAX, Changes};

/// The days before and after today that the delta query covers. Its first response lists every occurrence in them.
const WINDOW: DaysAround = DaysAround { before: 31, after: 731 };
/// Stands for the link in a token while the delta query is unusable. The hash of the last list follows.
pub(super) const LISTING: &str = "list:";
/// Exchange cuts a longer property in a list, but not when the item is read by its ID.
const LISTED_PROPERTY_CHARS_MAX: usize = 255;

/// Graph's ETag of each event, by ID.
type Etags = BTreeMap<String, String>;

/// The latest list of all events, while the delta query is unusable.
#[derive(Clone, Default)]
pub(super) struct LastList {
    hash: String,
    etags: Etags,
}

impl Microsoft {
    /// The changes since the poll that returned `token`, or else all events.
    pub(super) async fn list_changes(&self, token: Option<&str>) -> Result<Changes, DeliveryError> {
        let today = Zone::utc().to_local(Timestamp::now()).date();
        let link = token.and_then(|token| token.strip_prefix(&today.to_string()));
        if let Some(previous) = link.and_then(|link| link.strip_prefix(LISTING)) {
            return self.changes_by_list(today, previous).await;
        }

        if let Some(link) = link {
            let mut changes = Changes::default();
            match self
                .for_each_item(link.to_owned(), |item| self.note_changed(&mut changes, item))
                .await
            {
                Ok(Some(last)) => {
                    return Ok(Changes { token: delta_token(today, &last), ..changes });
                }
                // The link has expired.
                Ok(None) => {}
                Err(error) if is_loop(&error) => return self.changes_by_list(today, "").await,
                Err(error) => return Err(error),
            }
        }

        // Start over. The token comes first, so that no change falls between it and the list.
        let delta = self.url_around("/calendarView/delta", today, WINDOW);
        let last = match self.for_each_item(delta, |_| Ok(())).await {
            Err(error) if is_loop(&error) => return self.changes_by_list(today, "").await,
            last => last?.ok_or_else(no_calendar)?,
        };
        let (changes, _) = self.list_all().await?;
        Ok(Changes { token: delta_token(today, &last), ..changes })
    }

    /// All events, and the service's ETag of each.
    async fn list_all(&self) -> Result<(Changes, Etags), DeliveryError> {
        let mut changes = Changes { is_full_list: true, ..Changes::default() };
        let mut etags = BTreeMap::new();
        let mut bytes = 0;
        let note = |item: &Value| {
            etags.insert(text(&item["id"]).to_owned(), text(&item["@odata.etag"]).to_owned());
            self.note_changed(&mut changes, item)?;
            // The list has a single event in full, which saves fetching it.
            if item["type"] == "singleInstance"
                && bytes < ANSWER_BYTES_MAX
                && !may_have_cut_property(item)
                && let Some(resource) = self.stored(item).ok().and_then(|stored| stored.resource())
            {
                bytes += resource.text.len();
                changes.listed.insert(text(&item["id"]).to_owned(), resource);
            }
            Ok(())
        };

        let select = format!("{FIELDS},createdDateTime");
        let size = self.api.page_size().to_string();
        let all = self.api.url(
            "/events",
            &[("$select", &select), ("$expand", &own_properties()), ("$top", &size)],
        );
        self.for_each_item(all, note).await?.ok_or_else(no_calendar)?;
        Ok((changes, etags))
    }

    /// Compares the list with the previous one, so that unchanged series are not fetched on every poll.
    /// `previous` is that list's hash from the token, or empty if there is none.
    async fn changes_by_list(&self, today: Date, previous: &str) -> Result<Changes, DeliveryError> {
        let last_list = || self.last_list.lock().unwrap_or_else(PoisonError::into_inner);
        let LastList { hash: last_hash, etags: before } = last_list().clone();
        let (mut changes, etags) = if previous.is_empty() || last_hash != previous {
            tracing::warn!(
                "Outlook's list of changes repeats its pages, so each poll lists all event IDs today"
            );
            self.list_all().await?
        } else {
            self.list_changed_ids(before).await?
        };

        let hash = hashed(&json!(etags).to_string());
        changes.token = Some(format!("{today}{LISTING}{hash}"));
        *last_list() = LastList { hash, etags };
        Ok(changes)
    }

    /// The events whose ETags differ from those `before`, and the service's current ETag of each event.
    async fn list_changed_ids(&self, before: Etags) -> Result<(Changes, Etags), DeliveryError> {
        let mut changes = Changes::default();
        let mut etags = BTreeMap::new();
        let note = |item: &Value| {
            let id = text(&item["id"]).to_owned();
            let etag = text(&item["@odata.etag"]).to_owned();
            if before.get(&id) != Some(&etag) {
                changes.note(id.clone(), Some(String::new()))?;
            }
            etags.insert(id, etag);
            Ok(())
        };

        let size = (2 * self.api.page_size()).to_string();
        let ids = self.api.url("/events", &[("$select", "id"), ("$top", &size)]);
        self.for_each_item(ids, note).await?.ok_or_else(no_calendar)?;
        changes.deleted.extend(before.into_keys().filter(|id| !etags.contains_key(id)));
        Ok((changes, etags))
    }

    /// Records a listed item as changed. Anything but a single event gets an empty ETag, so that it is fetched. That includes
    /// a `@removed` item, which may only have left the window, or never have been in it.
    fn note_changed(&self, changes: &mut Changes, item: &Value) -> Result<(), DeliveryError> {
        let id = item["seriesMasterId"].as_str().unwrap_or(text(&item["id"]));
        let single = if item["type"] == "singleInstance" {
            self.item(item, None).ok().and_then(Item::into_event)
        } else {
            None
        };
        changes.note(id.to_owned(), Some(single.map(|event| event.tag()).unwrap_or_default()))
    }
}

/// The token that continues a delta query after its last page.
fn delta_token(today: Date, last_page: &Value) -> Option<String> {
    let link = last_page["@odata.deltaLink"].as_str()?;
    Some(format!("{today}{link}"))
}

/// Whether a list failed because it never ends.
fn is_loop(error: &DeliveryError) -> bool {
    matches!(
        error,
        DeliveryError::Calendar(CalendarError::RepeatedPage | CalendarError::EndlessList)
    )
}

fn may_have_cut_property(listed: &Value) -> bool {
    list(&listed[PROPERTIES])
        .iter()
        .any(|one| text(&one["value"]).len() >= LISTED_PROPERTY_CHARS_MAX)
}
