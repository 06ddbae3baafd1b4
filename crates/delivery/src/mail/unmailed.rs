//! Warns of invited guests who get no more updates, because another office made their meeting private.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use fasti_calendar::Object;
use fasti_core::outbox::Attempt;
use fasti_core::scheduling::UNMAILED;
use jiff::Timestamp;

use super::plan::is_over;
use super::receipt::Receipt;

/// Further meetings are only logged.
const MEETINGS_MAX: usize = 100;
const WARNING: &str = "became private at an office that sends no invitations, so its guests get no updates: add a mail subscription there, or tell them of changes";

/// The meetings' placeholders, by UID.
#[derive(Default)]
pub(super) struct Unmailed(Mutex<BTreeMap<String, Object>>);

impl Unmailed {
    pub(super) fn note(&self, Attempt { subscription, delivery, .. }: &Attempt, receipt: &Receipt) {
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meetings.remove(&delivery.uid);
        if delivery.event.contains_key(UNMAILED) && receipt.has_recipients() {
            let (system, event) = (&subscription.name, &delivery.uid);
            tracing::warn!(system, event, "a meeting {WARNING}");
            if meetings.len() < MEETINGS_MAX {
                meetings.insert(delivery.uid.clone(), delivery.event.clone());
            }
        }
    }

    pub(super) fn warning(&self) -> Option<String> {
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meetings.retain(|_, event| !is_over(event, Timestamp::now()));
        meetings.keys().next().map(|uid| format!("{uid} {WARNING}"))
    }
}
