//! What a subscription remembers about the mail for one event.
//!
//! Mail is recorded for the whole series, or for one occurrence by its recurrence ID (a `scope`). The stored form has two
//! parts: the whole `SentMail`, which the core removes when the event is erased, and a few numbers that outlast an erasure.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::command::SaveMailReceipt;
use fasti_model::systems::receipt::SplitReceipt;
use fasti_model::systems::{Attempt, TargetKind};
use fasti_outbound::error::{DeliveryError, ImportError};
use fasti_outbound::report::Report;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};

use super::audience::{Addressees, SERIES, key};

/// Stored as JSON with the last confirmed delivery, and with an incomplete one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct SentMail {
    /// The `SEQUENCE` of the last message.
    pub(super) sequence: i64,
    /// The `DTSTAMP` of the last message, in Unix seconds.
    pub(super) stamp: i64,
    /// The `SEQUENCE` of the last cancellation.
    pub(super) canceled_at: Option<i64>,
    /// The `ORGANIZER`, if it is not the sender. It never changes, because apps reject updates
    /// from another organizer.
    pub(super) organizer: Option<String>,
    /// The invitations that are not canceled, by scope and lowercase address.
    pub(super) invited: BTreeMap<String, BTreeMap<String, Invited>>,
    /// By scope.
    pub(super) schedules: BTreeMap<String, SentSchedule>,
    /// The `DTSTAMP` of the last reply that was applied, by lowercase address and scope.
    pub(super) replies: BTreeMap<String, BTreeMap<String, i64>>,
    /// The scope and lowercase address of each reply that has not been reset.
    pub(super) answered: BTreeSet<(String, String)>,
    /// Fasti 0.1 may have applied replies before this Unix time without recording them.
    pub(super) unrecorded_until: i64,
    /// The version of the last replay, so that its retries send only the rest.
    pub(super) replay: u64,
    /// The end of the event as its guests know it, in Unix seconds. An erased event has no times.
    pub(super) end: Option<i64>,
    /// The event was erased, with its organizer's address, and has had no message since.
    #[serde(rename = "fasti:erased", skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_erased: bool,
    /// The invited addresses in a receipt of Fasti 0.1.
    #[serde(skip_serializing)]
    to: Option<Vec<String>>,
}

/// The last invitation to one address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Invited {
    pub(super) address: String,
    /// Identifies the version that was sent. Empty if the guest needs the next invitation in any case.
    pub(super) digest: String,
    pub(super) sequence: i64,
    /// The server rejected the address permanently.
    pub(super) is_rejected: bool,
    /// The server accepted an earlier invitation.
    #[serde(default)]
    pub(super) has_earlier: bool,
}

impl Invited {
    /// Whether the guest may have any invitation, and so needs a cancellation.
    pub(super) fn has_message(&self) -> bool {
        !self.is_rejected || self.has_earlier
    }
}

/// The times of a series or an occurrence, as last sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SentSchedule {
    pub(super) digest: String,
    /// Replies to a lower `SEQUENCE` concern other times.
    pub(super) since: i64,
}

impl SentMail {
    pub(super) fn decode(bytes: &[u8]) -> Self {
        let split = SplitReceipt::<Self, Self>::decode(TargetKind::Mail, bytes);
        let mut receipt =
            split.map(|split| split.content.unwrap_or(split.state)).unwrap_or_default();

        receipt.upgrade_from_0_1();
        receipt
    }

    /// Converts a receipt of Fasti 0.1, which has only a list of the invited addresses, and no record of replies.
    fn upgrade_from_0_1(&mut self) {
        let Some(addresses) = self.to.take() else { return };
        let sequence = self.sequence;
        let invited =
            |address: String| (key(&address), Invited { address, sequence, ..Invited::default() });
        self.invited.insert(SERIES.into(), addresses.into_iter().map(invited).collect());
        self.unrecorded_until = i64::MAX;
    }

    /// Empty if no message was sent and no reply was applied.
    pub(super) fn encode(&self) -> Vec<u8> {
        // These order later messages about the same UID.
        let Self { sequence, stamp, canceled_at, replay, .. } = *self;
        let state =
            Self { sequence, stamp, canceled_at, replay, is_erased: true, ..Self::default() };
        if self.is_unused() && self.replies.is_empty() {
            Vec::new()
        } else {
            SplitReceipt { state, content: Some(self) }.encode()
        }
    }

    /// Stores the receipt of an incomplete delivery, and waits until it is durable.
    pub(super) async fn save(
        &self,
        attempt: &Attempt,
        reports: &mpsc::UnboundedSender<Report>,
    ) -> Result<(), DeliveryError> {
        let subscription = attempt.subscription.id;
        let uid = attempt.delivery.uid.clone();
        let request = SaveMailReceipt { subscription, uid, receipt: self.encode() };
        let (reply, saved) = oneshot::channel();
        reports.send(Report::Mailing(request, reply)).map_err(|_| ImportError::NotReady)?;
        let result = saved.await.map_err(|_| ImportError::NotReady)?;
        result.map(drop).map_err(|error| ImportError::Rejected(Box::new(error)).into())
    }

    /// Records an audience as invited, by mail that left no receipt.
    pub(super) fn assume_invited(&mut self, audience: &Addressees) {
        for (key, mailbox) in &audience.recipients {
            // A guest of the series has no separate invitations to its occurrences.
            let has_series = audience.at(SERIES).contains_key(key);
            for (scope, guests) in &audience.guests {
                let has_invitation =
                    if has_series { scope == SERIES } else { guests.contains_key(key) };
                if has_invitation {
                    let invited =
                        Invited { address: mailbox.email.to_string(), ..Invited::default() };
                    let recorded = self.invited.entry(scope.clone()).or_default();
                    recorded.entry(key.clone()).or_insert(invited);
                }
            }
        }
    }

    /// Whether no message was sent.
    pub(super) fn is_unused(&self) -> bool {
        self.stamp == 0 && self.sequence == 0
    }

    /// Whether the event is over, as its guests know it.
    pub(super) fn has_ended(&self, now: Timestamp) -> bool {
        self.end.is_some_and(|end| end < now.as_second())
    }

    pub(super) fn invitation(&self, scope: &str, key: &str) -> Option<&Invited> {
        self.invited.get(scope)?.get(key)
    }

    /// Whether any invitation stands that the server did not reject.
    pub(super) fn has_recipients(&self) -> bool {
        self.invited.values().flat_map(BTreeMap::values).any(|invited| !invited.is_rejected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_receipt_of_release_0_1_keeps_its_guests_and_sequence() {
        let old = br#"{"sequence":30966789,"to":["Kim@example.org"],"digest":"ab"}"#;
        let receipt = SentMail::decode(&SentMail::decode(old).encode());
        let invited = receipt.invitation(SERIES, "kim@example.org").unwrap();
        assert_eq!((&*invited.address, receipt.sequence), ("Kim@example.org", 30_966_789));
    }
}
