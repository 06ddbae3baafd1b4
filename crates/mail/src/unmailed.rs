//! Warns the operator of invited guests who get no updates. The warning is part of the subscription's status until the meeting is over.
//!
//! For example, Denver invited the guests, and Boston then made the meeting private. Only Boston has the details, and it sends no mail.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use fasti_calendar::Object;
use fasti_events::scheduling::UNMAILED;
use fasti_model::systems::{Attempt, DeliveryState};
use jiff::Timestamp;

use super::plan::is_over;
use super::receipt::SentMail;

/// Further meetings are only logged.
const MEETINGS_MAX: usize = 100;
const WARNING: &str = "became private at an office that sends no invitations, so its guests get no updates: add a mail subscription there, or tell them of changes";

/// The stand-ins of those meetings, by UID.
#[derive(Default)]
pub(super) struct Unmailed(Mutex<BTreeMap<String, Object>>);

impl Unmailed {
    /// Warns if guests were invited before the meeting became private at an office that sends no mail ([`UNMAILED`]).
    pub(super) fn note(&self, attempt: &Attempt, receipt: &SentMail) {
        let delivery = &attempt.delivery;
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meetings.remove(&delivery.uid);

        let has_unmailed_guests = delivery.event.contains_key(UNMAILED)
            && delivery.state != DeliveryState::Cancelled
            && receipt.has_recipients();
        if !has_unmailed_guests {
            return;
        }

        let system = &attempt.subscription.name;
        let event = &delivery.uid;
        tracing::warn!(system, event, "a meeting {WARNING}");
        if meetings.len() < MEETINGS_MAX {
            meetings.insert(delivery.uid.clone(), delivery.event.clone());
        }
    }

    /// The warning about the meetings that are not over.
    pub(super) fn warning(&self) -> Option<String> {
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meetings.retain(|_, meeting| !is_over(meeting, Timestamp::now()));

        let mut uids = meetings.keys().map(String::as_str);
        let first = uids.next()?;
        let others = uids.collect::<Vec<_>>().join(", ");
        Some(if others.is_empty() {
            format!("{first} {WARNING}")
        } else {
            format!("{first} {WARNING} (also {others})")
        })
    }
}
