//! Warns the operator of invited guests who get no mail. The warning is part of the subscription's status until the meeting is over.
//!
//! There are two causes:
//!
//! - Denver invited the guests, and Boston then made the meeting private. Only Boston has the details, and it sends no mail.
//! - A meeting was canceled, but its [`SentMail`], which records who was invited, is gone. Cancellations go only to recorded guests.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use fasti_calendar::Object;
use fasti_events::scheduling::UNMAILED;
use fasti_model::systems::{Attempt, DeliveryState};
use jiff::Timestamp;

use super::plan::{MailPlan, is_over};
use super::receipt::SentMail;

/// Further meetings are only logged.
const MEETINGS_MAX: usize = 100;
const UNCANCELED: &str = "was canceled without mail, because this subscription has no record of inviting its guests: tell them if they were invited";
const PRIVATE: &str = "became private at an office that sends no invitations, so its guests get no updates: add a mail subscription there, or tell them of changes";

/// The members that tell when a meeting is over.
const SCHEDULE: [&str; 5] = ["@type", "start", "duration", "timeZone", "recurrenceRules"];

/// The current warnings, by their meetings' UIDs.
#[derive(Default)]
pub(super) struct Unmailed(Mutex<BTreeMap<String, Warning>>);

struct Warning {
    /// Without details. It only shows when the warning ends.
    meeting: Object,
    /// Follows the meeting's UID.
    text: &'static str,
}

impl Unmailed {
    /// Warns if guests were invited before the meeting became private at an office that sends no mail ([`UNMAILED`]).
    pub(super) fn note(&self, attempt: &Attempt, receipt: &SentMail) {
        let event = &attempt.delivery.event;
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&attempt.delivery.uid);
        if event.contains_key(UNMAILED)
            && attempt.delivery.state != DeliveryState::Cancelled
            && receipt.has_recipients()
        {
            self.warn(attempt, event.clone(), PRIVATE);
        }
    }

    /// Warns if a canceled meeting's guests may have invitations of which this subscription has no record.
    /// `has_list` says whether it has a `to` option.
    pub(super) fn note_cancellation(
        &self,
        attempt: &Attempt,
        plan: &MailPlan<'_>,
        receipt: &SentMail,
        has_list: bool,
    ) {
        if !plan.is_canceled() || !receipt.is_unused() || plan.audience.recipients.is_empty() {
            return;
        }

        let event = &attempt.delivery.event;
        // Whether a time stamp precedes this subscription's receipts.
        let is_old = |name: &str| {
            let time = event.get(name).and_then(|time| time.as_str()?.parse::<Timestamp>().ok());
            time.zip(plan.receipts_since)
                .is_some_and(|(time, since)| time.as_second() < since / 1000)
        };
        let was_listed_earlier = has_list && is_old("created");
        let is_responsible = event.contains_key(UNMAILED) || was_listed_earlier;
        // An earlier subscription has mailed an old cancellation.
        if is_responsible && !is_old("updated") {
            let mut schedule = event.clone();
            schedule.retain(|name, _| SCHEDULE.contains(&name.as_str()));
            self.warn(attempt, schedule, UNCANCELED);
        }
    }

    /// The first warning about a meeting that is not over, with the other meetings that have the same one.
    pub(super) fn warning(&self) -> Option<String> {
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        meetings.retain(|_, warning| !is_over(&warning.meeting, Timestamp::now()));

        let warning = meetings.values().next()?.text;
        let with_same_warning = meetings.iter().filter(|(_, other)| other.text == warning);
        let mut uids = with_same_warning.map(|(uid, _)| uid.as_str());
        let first = uids.next()?;
        let others = uids.collect::<Vec<_>>().join(", ");
        Some(if others.is_empty() {
            format!("{first} {warning}")
        } else {
            format!("{first} {warning} (also {others})")
        })
    }

    fn warn(&self, attempt: &Attempt, meeting: Object, warning: &'static str) {
        let system = &attempt.subscription.name;
        let event = &attempt.delivery.uid;

        tracing::warn!(system, event, "a meeting {warning}");
        let mut meetings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if meetings.len() < MEETINGS_MAX {
            meetings.insert(event.clone(), Warning { meeting, text: warning });
        }
    }
}
