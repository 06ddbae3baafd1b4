//! Lists confirmed deliveries from a snapshot.

use fasti_base::disk::DiskError;
use fasti_model::lists::Page;
use fasti_model::systems::{Confirmed, SubscriptionId};
use fasti_model::{DeliveriesQuery, DeliveryStatus, DeliveryView, SubscriptionView};
use fasti_query::reader::Reader;

use crate::rows::{confirmed, confirmed_after};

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
    let limit = query.limit.max(1);

    // One item beyond the limit shows that there is a next page.
    let mut items = Vec::new();
    for system in systems {
        let mut after = match &query.after {
            Some((id, _)) if system.id < *id => continue,
            Some((id, uid)) if system.id == *id => uid.clone(),
            _ => String::new(),
        };

        // The reader may hide events, so a page can need several batches.
        while items.len() <= limit {
            let rows = match query.uid.clone() {
                Some(uid) => {
                    Vec::from_iter(confirmed(reader.disk(), system.id, &uid)?.map(|row| (uid, row)))
                }
                None => confirmed_after(reader.disk(), system.id, &after, limit.saturating_add(1))?,
            };
            let next = rows.get(limit).map(|(uid, _)| uid.clone());
            for (uid, row) in rows {
                if uid > after && !reader.hides(&uid)? {
                    items.push(delivery(&system, uid, row));
                }
            }

            let Some(next) = next else { break };
            after = next;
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
