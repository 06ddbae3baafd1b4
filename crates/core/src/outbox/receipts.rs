//! Stores connectors' receipts, and lets erasure remove their content.

use fasti_base::disk::Table;
use fasti_base::ids::EntryHash;
use serde_json::Value;

use super::Outbox;
use super::origin::{self, Origin};
use super::row::key;
use crate::model::ImportEdit;
use crate::model::systems::receipt::SplitReceipt;
use crate::model::systems::{Agreed, SubscriptionId};

impl Outbox {
    pub(crate) fn imported(&mut self, edit: ImportEdit, heads: Vec<EntryHash>) {
        self.note_read(edit.subscription);
        let agreed = Agreed { heads, receipt: edit.receipt };
        self.agree(edit.subscription, &edit.uid, &agreed, Origin::Original);
    }

    pub(crate) fn save_sync_token(&mut self, id: SubscriptionId, token: String) {
        self.note_read(id);
        if self.lines.contains_key(&id) {
            super::progress::SYNC_TOKEN.set(&mut self.pages, id, &token);
        }
    }

    /// `origin` counts only for an event's first exchange with a system.
    pub(super) fn agree(&mut self, id: SubscriptionId, uid: &str, agreed: &Agreed, origin: Origin) {
        origin::record(&mut self.pages, id, uid, origin);
        self.pages.put_as(Table::Agreed, &key(id, uid), agreed);
        self.exchanged.insert((id, uid.to_owned()));
    }

    /// Removes the content of erased events from the receipts that this step touched. Returns whether there was any.
    pub(crate) fn erase_content(&mut self, is_erased: impl Fn(&str) -> bool) -> bool {
        let mut has_removed = false;
        for (id, uid) in std::mem::take(&mut self.exchanged) {
            // A cancellation that is still queued needs the content.
            if let Some(line) = self.lines.get(&id).filter(|line| !line.slots.contains_key(&uid))
                && let Some(kind) =
                    line.subscription.target.kind().filter(|kind| kind.stores_text())
                && is_erased(&uid)
                && let Some(mut agreed) =
                    self.pages.read_as::<Agreed>(Table::Agreed, &key(id, &uid))
                && let Some(mut receipt) =
                    SplitReceipt::<Value, Value>::decode(kind, &agreed.receipt)
                && receipt.content.take().is_some()
            {
                agreed.receipt = receipt.encode();
                self.pages.put_as(Table::Agreed, &key(id, &uid), &agreed);
                has_removed = true;
            }
        }
        has_removed
    }
}
