//! Lists confirmed deliveries from a snapshot.

use fasti_base::disk::DiskError;

use super::rows::{confirmed, confirmed_after};
use super::{Confirmed, SubscriptionId};
use crate::model::lists::Page;
use crate::model::{DeliveriesQuery, DeliveryStatus, DeliveryView, SubscriptionView};
use crate::query::reader::Reader;

/// A page of the deliveries that these systems confirmed, by subscription and event. Ignores the query's `system` and `status`.
///
/// # Errors
/// [`DiskError`]
pub fn confirmed_deliveries(
    reader: Reader<'_>,
    mut systems: Vec<SubscriptionView>,
    query: &DeliveriesQuery,
) -> Result<Page<DeliveryView, (SubscriptionId, String)>, DiskError> {
    systems.sort_by_key(|system| system.id);
    let (disk, limit, mut items) = (reader.disk(), query.limit.max(1), Vec::new());
    let batch = limit.saturating_add(1);
    for system in systems {
        let mut next = match &query.after {
            Some((id, _)) if system.id < *id => None,
            Some((id, uid)) if system.id == *id => Some(uid.clone()),
            _ => Some(String::new()),
        };
        while let Some(after) = next.filter(|_| items.len() <= limit) {
            let rows = match query.uid.clone() {
                Some(uid) => {
                    Vec::from_iter(confirmed(disk, system.id, &uid)?.map(|row| (uid, row)))
                }
                None => confirmed_after(disk, system.id, &after, batch)?,
            };
            next = rows.get(limit).map(|(uid, _)| uid.clone());
            for (uid, row) in rows {
                if uid > after && !reader.hides(&uid)? {
                    items.push(delivery(&system, uid, row));
                }
            }
        }
    }
    Ok(Page::cut(items, limit, |last| (last.subscription, last.uid.clone())))
}

fn delivery(system: &SubscriptionView, uid: String, row: Confirmed) -> DeliveryView {
    DeliveryView {
        subscription: system.id,
        system: system.name.clone(),
        uid,
        version: row.version,
        kind: row.kind,
        status: DeliveryStatus::Confirmed,
        state: row.state,
        attempts: row.attempts,
        since: None,
        next: None,
        confirmed_at: Some(row.at),
        applied: row.applied,
        problem: None,
    }
}
