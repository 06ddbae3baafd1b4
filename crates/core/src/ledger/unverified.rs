//! Events that a newcomer shows as a peer has them, until the log has come that proves them. They are rows for readers and
//! nothing else: nothing is merged with them, and nobody can edit them, as whoever is new isn't a member yet. Each goes when
//! its own entries are folded, and those of which there are none when all have come.

use super::Ledger;
use crate::disk::Table;
use crate::events::event;
use crate::model::EventView;
use crate::state::rows::{EVENT_COUNT, show};

/// Most of them: a peer may tell of any number.
const EVENTS_MAX: u64 = 100_000;

impl Ledger {
    pub(crate) fn show_unverified(&mut self, events: Vec<(String, String)>) {
        let (number, mut shown) = (self.changes.last + 1, Vec::new());
        for (uid, text) in events {
            let is_known = || self.pages.read(Table::Views, uid.as_bytes()).is_some();
            if self.unverified >= EVENTS_MAX || !event::is_uid(&uid) || is_known() {
                continue;
            }
            // Only what an edit could say as well.
            let read = serde_json::from_str(&text).ok();
            let Some(flat) = read.and_then(|it| event::flatten(&it).ok()) else { continue };
            let event = event::unflatten(&flat);
            let view =
                EventView { uid: uid.clone(), etag: event::etag(&event), office: None, event };
            show(&mut self.pages, &uid, number, Some(view), Vec::new());
            self.pages.put(Table::Unverified, uid.as_bytes(), Vec::new());
            self.unverified += 1;
            self.events.count += 1;
            shown.push(uid);
        }
        self.changes.tell(&mut self.pages, shown);
        self.pages.put_as(Table::Meta, EVENT_COUNT.as_bytes(), &self.events.count);
    }

    /// Whether an event is shown on a peer's word though this office is a member, and can edit it.
    pub(super) fn is_outdated(&self, uid: &str) -> bool {
        self.unverified > 0
            && !self.is_newcomer()
            && self.pages.read(Table::Unverified, uid.as_bytes()).is_some()
    }

    /// An event was made of its entries.
    pub(super) fn verified(&mut self, uid: &str) {
        if self.unverified > 0 && self.pages.read(Table::Unverified, uid.as_bytes()).is_some() {
            self.pages.remove(Table::Unverified, uid.as_bytes());
            self.unverified -= 1;
        }
    }

    /// Once all entries have come that there were, what is left has none.
    pub(crate) fn drop_unverified(&mut self) {
        if self.unverified == 0 || self.is_newcomer() || self.refolds {
            return;
        }
        let mut uids = Vec::new();
        self.pages.each(Table::Unverified, &[], |uid, _| {
            uids.push(String::from_utf8_lossy(uid).into_owned());
            true
        });
        let last = self.graph.len().saturating_sub(1);
        for uid in uids {
            self.verified(&uid);
            self.refold(&uid, last);
        }
        self.unverified = 0;
    }
}
