//! Remembers which events have a held change, so that a poll need not read all sync records.

use std::collections::BTreeSet;

use fasti_model::systems::SubscriptionId;

use crate::mirror::{Mirror, SyncRecord};

/// The UIDs of events whose remote change awaits a decision.
#[derive(Default)]
pub(super) struct HeldUids(BTreeSet<String>);

impl HeldUids {
    pub(super) fn of(uids: BTreeSet<String>) -> Self {
        Self(uids)
    }

    /// Adds the event at this href.
    pub(super) fn add(&mut self, mirror: &Mirror, href: &str) {
        self.0.extend(mirror.known().get(href).map(|item| item.uid.clone()));
    }

    /// Forgets holds that have ended, and returns the records of the others.
    pub(super) fn refresh(
        &mut self,
        mirror: &Mirror,
        subscription: SubscriptionId,
    ) -> Vec<SyncRecord> {
        let mut records = Vec::new();
        self.0.retain(|uid| match mirror.last_record(subscription, uid) {
            Ok(Some(record)) if record.is_held() => {
                records.push(record);
                true
            }
            Ok(_) => false,
            Err(_) => true,
        });
        records
    }

    pub(super) fn uids(&self) -> impl Iterator<Item = &String> {
        self.0.iter()
    }
}
