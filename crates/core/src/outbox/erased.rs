//! Removes erased events' text and addresses from the state of synced calendars, feeds and mail.
//!
//! The rest of the state stays, so that an item that remains at its source is not imported again.

use fasti_calendar::ical::{NO_UID, fingerprint};
use serde_json::{Value, json};

use super::Outbox;
use super::keys::key;
use super::rows::Row;
use crate::base::disk::{Pages, Table, key_text};
use crate::base::error::Object;
use crate::events::place::KNOWN_AS;
use crate::model::systems::{Agreed, SubscriptionId, TargetKind};
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::rules::history;

/// Marks the [receipt](Agreed::receipt) of a feed's or a mailed event that was erased.
pub const ERASED: &str = "fasti:erased";

/// The member of a synced calendar's receipt that has the event.
const TEXT: &str = "text";
/// The members of a mail receipt that order later messages about the same UID.
const MAIL_COUNTERS: [&str; 4] = ["sequence", "stamp", "canceled_at", "replay"];
/// Stands for the title and times in the receipt of a feed's erased event without a UID.
const IDENTITY: &str = "fasti:identity";

/// In [`Table::Meta`]: the receipts that older releases left have been checked.
const SCANNED: &[u8] = b"erased-receipts-scanned";
const ROWS_PER_STEP: usize = 256;

/// Identifies a feed's event that has no UID, given the event or its receipt.
pub fn feed_identity(event: &Object) -> String {
    let text = |name: &str| event.get(name).and_then(Value::as_str);
    text(IDENTITY).map_or_else(
        || fingerprint(&["title", "start", "due"].map(|name| text(name).unwrap_or_default())),
        str::to_owned,
    )
}

/// Whether a subscription's state has events' text or addresses.
pub(super) fn stores_text(kind: TargetKind) -> bool {
    kind == TargetKind::Feed || kind.capabilities().is_calendar
}

/// The first key to check for older releases' receipts. `None` if that is done.
pub(super) fn scan_start(pages: &Pages) -> Option<Vec<u8>> {
    pages.read(Table::Meta, SCANNED).is_none().then(Vec::new)
}

impl Outbox {
    /// Checks the events whose delivery or import ended in this step. Returns whether anything was removed.
    pub(crate) fn forget_erased(&mut self, log: &Replica, calendars: &CalendarState) -> bool {
        let older = self.scan_receipts();
        let older = older.iter().map(|(id, uid)| (*id, uid, None));
        // The last row about an event wins, and one that is yet to be saved is newer than the stored one.
        let stored = self.writes.iter().filter_map(|row| match row {
            Row::Owed(id, uid, None) => Some((*id, uid, None)),
            _ => None,
        });
        let unsaved = self.writes.iter().filter_map(|row| match row {
            Row::Agreed(id, uid, agreed) => Some((*id, uid, Some(agreed))),
            _ => None,
        });
        let mut redacted = Vec::new();
        for (id, uid, unsaved) in older.chain(stored).chain(unsaved) {
            // A cancellation that is still queued needs the receipt.
            if let Some(line) = self.lines.get(&id).filter(|line| !line.slots.contains_key(uid))
                && let Some(kind) = line.subscription.target.kind()
                && stores_text(kind)
                && (history::was_erased(log, calendars, uid)
                    || history::has_expired(log, calendars, uid))
                && calendars.event(log, uid).is_none()
            {
                let agreed =
                    unsaved.cloned().or_else(|| self.pages.read_as(Table::Agreed, &key(id, uid)));
                let row = agreed.and_then(|agreed| redact(kind, agreed));
                redacted.extend(row.map(|row| Row::Agreed(id, uid.clone(), row)));
            }
        }
        let has_removed = std::mem::take(&mut self.has_dropped_text) || !redacted.is_empty();
        self.writes.extend(redacted);
        has_removed
    }

    /// The next receipts that an older release may have left whole.
    fn scan_receipts(&mut self) -> Vec<(SubscriptionId, String)> {
        let mut found = Vec::new();
        let Some(from) = self.receipt_scan.take() else { return found };
        self.pages.each(Table::Agreed, &from, |key, _| {
            if found.len() == ROWS_PER_STEP {
                self.receipt_scan = Some(key.to_vec());
            } else if let Some((id, uid)) = key.split_first_chunk() {
                found.push((SubscriptionId(u64::from_be_bytes(*id)), key_text(uid)));
            }
            self.receipt_scan.is_none()
        });
        if self.receipt_scan.is_none() && !found.is_empty() {
            self.pages.put_as(Table::Meta, SCANNED, &true);
        }
        found
    }
}

/// `None` if there is nothing to remove.
fn redact(kind: TargetKind, agreed: Agreed) -> Option<Agreed> {
    let whole: Object = serde_json::from_slice(&agreed.receipt).ok()?;
    let mut receipt = whole.clone();
    match kind {
        TargetKind::Mail => {
            receipt.retain(|name, _| MAIL_COUNTERS.contains(&name.as_str()));
            receipt.insert(ERASED.into(), json!(true));
        }
        TargetKind::Feed => {
            let is_generated = |uid: &Value| uid.as_str().is_some_and(|uid| uid.ends_with(NO_UID));
            receipt.retain(|name, uid| name == KNOWN_AS && is_generated(uid));
            if !receipt.is_empty() {
                receipt.insert(IDENTITY.into(), json!(feed_identity(&whole)));
            }
            receipt.insert(ERASED.into(), json!(true));
        }
        _ => *receipt.get_mut(TEXT)? = json!(""),
    }
    (receipt != whole).then_some(Agreed { receipt: serde_json::to_vec(&receipt).ok()?, ..agreed })
}
