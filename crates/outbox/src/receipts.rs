//! Stores connectors' receipts, and lets erasure remove their content.
//!
//! A connector's receipt is its own record of the system's copy of an event, such as its location and text. It is stored as an
//! [`Agreed`], and is unrelated to the receipts that offices sign.

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::EntryHash;
use fasti_model::ImportEdit;
use fasti_model::systems::receipt::SplitReceipt;
use fasti_model::systems::{Agreed, SubscriptionId, TargetKind};
use serde_json::Value;

use crate::Outbox;
use crate::origin::{self, CopyOrigin};
use crate::row::key;

impl Outbox {
    /// Records that an event was imported from a system. `heads` are its last entries after the import.
    pub fn imported(&mut self, edit: ImportEdit, heads: Vec<EntryHash>) {
        self.note_read(edit.subscription);
        let agreed = Agreed { heads, receipt: edit.receipt };
        self.agree(edit.subscription, &edit.uid, &agreed, CopyOrigin::Original);
    }

    /// Records up to where a synced calendar's changes were imported.
    pub fn save_sync_token(&mut self, id: SubscriptionId, token: String) {
        self.note_read(id);
        if self.queues.contains_key(&id) {
            crate::progress::SYNC_TOKEN.set(&mut self.pages, id, &token);
        }
    }

    /// Stores a receipt. `origin` counts only for an event's first exchange with a system.
    pub(crate) fn agree(
        &mut self,
        id: SubscriptionId,
        uid: &str,
        agreed: &Agreed,
        origin: CopyOrigin,
    ) {
        origin::record(&mut self.pages, id, uid, origin);
        self.pages.put_as(Table::Agreed, &key(id, uid), agreed);
        self.exchanged.insert((id, uid.to_owned()));
    }

    /// Removes the content of erased events from the receipts that this step touched. Returns whether there was any.
    pub fn erase_content(&mut self, is_erased: impl Fn(&str) -> bool) -> bool {
        let mut has_removed = false;
        for (id, uid) in std::mem::take(&mut self.exchanged) {
            let Some(queue) = self.queues.get(&id) else { continue };
            // A cancellation that is still queued needs the content.
            if queue.slots.contains_key(&uid) {
                continue;
            }

            if let Some(kind) = queue.subscription.target.kind()
                && kind.stores_text()
                && is_erased(&uid)
            {
                has_removed |= remove_content(&mut self.pages, id, &uid, kind);
            }
        }
        has_removed
    }
}

/// Returns whether the receipt had content.
fn remove_content(pages: &mut Pages, id: SubscriptionId, uid: &str, kind: TargetKind) -> bool {
    let key = key(id, uid);
    let Some(mut agreed) = pages.read_as::<Agreed>(Table::Agreed, &key) else {
        return false;
    };
    let Some(mut receipt) = SplitReceipt::<Value, Value>::decode(kind, &agreed.receipt) else {
        return false;
    };
    if receipt.content.take().is_none() {
        return false;
    }

    agreed.receipt = receipt.encode();
    pages.put_as(Table::Agreed, &key, &agreed);
    true
}
