//! Compares an event with the mail that was sent for it, to find the messages that are due (RFC 5546, section 3.2).
//!
//! The [`SentMail`] records the mail so far: for each guest, a digest of the version that they were last sent. A guest gets a
//! request when the digest changes, and a cancellation when they are no longer invited. A message is about the whole series, or
//! about one occurrence by its recurrence ID (its `scope`). Guests are keyed by their lowercase addresses.
//!
//! For example, Ann is invited to a weekly meeting, and Bob only to March 8. Ann gets a request for the series, and Bob one for
//! that occurrence. If Bob is removed, he gets a cancellation, and Ann gets nothing, because the digest ignores participants.
//!
//! Apps order messages by `SEQUENCE`, and then by `DTSTAMP`. [`MailPlan::advance`] chooses both. An operator's replay sends an event
//! again. An erased event has lost all its content, including its times.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::{Kind, Object};
use fasti_events::origin::{UNMAILED, is_invited_elsewhere};
use fasti_events::policy_terms::Policy;
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_model::systems::{Delivery, DeliveryState, mailed};
use jiff::Timestamp;
use lettre::message::Mailbox;
use serde_json::Value;

use super::RECIPIENTS_MAX;
use super::audience::{Addressees, SERIES, key, overrides};
use super::content::{self, Content};
use super::receipt::{Invited, SentMail, SentSchedule};

/// `SEQUENCE` counts the seconds since this Unix time if no app maintains it, because the event has
/// no organizer, or if a lost receipt may hide a higher number than the event's.
const CLOCK_EPOCH: i64 = 1_767_225_600;

/// What a message asks calendar apps to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    Request,
    Cancel,
}

/// One message.
pub(super) struct Message {
    pub(super) method: Method,
    /// The series or one occurrence. Outlook reads only one occurrence from a message.
    pub(super) scope: String,
    /// The occurrences of the series that the recipients are not invited to.
    pub(super) excluded: Vec<String>,
    /// The recipients may not read the event.
    pub(super) is_redacted: bool,
    pub(super) to: Vec<Mailbox>,
    /// Identifies the invitation's content. Empty for a cancellation.
    digest: String,
}

/// The messages for one delivery.
pub(super) struct MailPlan<'a> {
    pub(super) delivery: &'a Delivery,
    pub(super) audience: Addressees,
    /// The audience from before the subscription was added or restored. No receipt records its invitations.
    pub(super) former_audience: Option<Addressees>,
    pub(super) content: Content,
    pub(super) now: Timestamp,
    /// An event from before this Unix time in milliseconds may have had mail that left no receipt.
    pub(super) receipts_since: Option<i64>,
    /// The Unix time in milliseconds at which the subscription was added. A restore keeps it.
    pub(super) subscribed_at: Option<i64>,
    /// Whether the whole event is in the past, so that only the guests who have an invitation get mail.
    is_over: bool,
}

/// The part of an event that one invitation covers.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Coverage<'a> {
    scope: &'a str,
    /// The occurrences of the series that the recipients are not invited to.
    excluded: Vec<String>,
}

/// The keys of the guests who get each invitation.
type Groups<'a> = BTreeMap<Coverage<'a>, Vec<&'a str>>;

impl Method {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Request => "REQUEST",
            Self::Cancel => "CANCEL",
        }
    }
}

impl Message {
    /// Records that the message was sent, and which addresses the server rejected.
    pub(super) fn record(&self, receipt: &mut SentMail, is_rejected: impl Fn(&str) -> bool) {
        let all = receipt.invited.entry(self.scope.clone()).or_default();
        for address in self.to.iter().map(|mailbox| mailbox.email.to_string()) {
            let key = key(&address);
            if self.method == Method::Cancel {
                all.remove(&key);
                receipt.canceled_at = Some(receipt.sequence);
            } else {
                let digest = self.digest.clone();
                let sequence = receipt.sequence;
                let is_rejected = is_rejected(&address);
                let has_earlier = all.get(&key).is_some_and(Invited::has_message);
                all.insert(key, Invited { address, digest, sequence, is_rejected, has_earlier });
            }
        }
    }

    /// These addresses may have the message. They need the next one, whether it invites or cancels.
    pub(super) fn record_uncertain(&self, receipt: &mut SentMail, addresses: &[String]) {
        for address in addresses {
            let invited = Invited {
                address: address.clone(),
                sequence: receipt.sequence,
                ..Invited::default()
            };
            receipt.invited.entry(self.scope.clone()).or_default().insert(key(address), invited);
        }
    }
}

impl<'a> MailPlan<'a> {
    /// `None` if the event gets no mail at this time.
    pub(super) fn new(
        delivery: &'a Delivery,
        audience: Addressees,
        receipt: &SentMail,
        now: Timestamp,
    ) -> Option<Self> {
        let event = &delivery.event;
        let is_over = is_over(event, now);
        let is_policy = Policy::of(event).is_some();
        let has_copy_to_correct =
            receipt.has_recipients() && needs_correction(delivery, receipt, now);

        // Another system that invites the guests neither tells a list of a policy, nor updates a copy that Fasti has mailed it.
        let is_owed_to_list = audience.is_list && (is_policy || receipt.has_recipients());
        // Fasti withdraws its own invitations, even if an import has turned the event's mail off since.
        let is_cancellation_owed =
            delivery.state == DeliveryState::Cancelled && receipt.has_recipients();
        let is_left_to_other_system =
            is_invited_elsewhere(event) && !is_owed_to_list && !is_cancellation_owed;

        let is_silent = is_left_to_other_system
            // The event is delivered again when its room's office has answered.
            || delivery.awaits_booking
            || Kind::of(event) == Kind::Journal
            || (is_over && !has_copy_to_correct);
        if is_silent {
            return None;
        }

        let mut content = Content::of(event);
        if let Some(terms) = event.get(mailed::TERMS).and_then(Value::as_str) {
            content = content.with_terms(terms);
        }
        Some(Self {
            delivery,
            audience,
            former_audience: None,
            content,
            now,
            receipts_since: None,
            subscribed_at: None,
            is_over,
        })
    }

    /// Records that all guests know the event's present end.
    pub(super) fn complete(&self, receipt: &mut SentMail) {
        if !self.is_canceled() {
            receipt.end = mailed::end(&self.delivery.event);
        }
    }

    /// The messages that are due. Updates the receipt, except for what [`Message::record`] adds.
    ///
    /// With `names_organizer`, a first invitation names the event's organizer and not the sender.
    pub(super) fn messages(&self, receipt: &mut SentMail, names_organizer: bool) -> Vec<Message> {
        let has_times = self.delivery.event.contains_key("start");
        if self.is_canceled() && !has_times && !needs_correction(self.delivery, receipt, self.now) {
            // A withheld or discarded event has no times, so only the receipt shows that it is too late to cancel.
            return Vec::new();
        }

        if self.cancels_unrecorded_invitations(receipt) {
            self.record_guests(receipt);
        }
        self.record_former_guests(receipt);

        let groups = if self.is_canceled() { Groups::new() } else { self.groups() };
        self.ask_again(receipt);
        let mut messages = self.cancellations(&groups, receipt);
        messages.extend(self.requests(&groups, receipt));

        // After an erasure, the next message counts as the first again.
        let mut is_first = false;
        if !messages.is_empty() {
            is_first = std::mem::take(&mut receipt.is_erased) || receipt.is_unused();
        }
        if is_first && names_organizer {
            // An app that removes the last guest also removes the organizer.
            let former = self.former_audience.as_ref().and_then(|former| former.organizer.as_ref());
            let organizer = self.audience.organizer.as_ref().or(former);
            receipt.organizer =
                organizer.and_then(|guest| Some(guest.mailbox()?.email.to_string()));
        }
        self.advance(receipt, &messages);
        messages
    }

    /// Makes an invitation due if its reply was reset, even if the meeting has since returned to the time that was sent.
    ///
    /// Ann accepts 9:00, and the meeting moves to 10:00 and back before any mail is sent. The digest is unchanged, but the move
    /// has reset her status, so she must be asked again.
    fn ask_again(&self, receipt: &mut SentMail) {
        let SentMail { answered, invited, .. } = receipt;
        answered.retain(|(scope, key)| {
            let Some(guest) = self.audience.at(scope).get(key) else { return false };
            let status = guest.fields["participationStatus"].as_str();
            let is_reset = status.is_none_or(|status| status == "needs-action");
            if !is_reset {
                return true;
            }

            for scope in [scope.as_str(), SERIES] {
                if let Some(last) = invited.get_mut(scope).and_then(|all| all.get_mut(key)) {
                    last.digest.clear();
                }
            }
            false
        });
    }

    /// The receipt for an attempt with an unknown result. `None` if no message is due.
    pub(super) fn uncertain_receipt(
        &self,
        receipt: &SentMail,
        names_organizer: bool,
    ) -> Option<SentMail> {
        let mut receipt = receipt.clone();
        let messages = self.messages(&mut receipt, names_organizer);
        for message in &messages {
            let to: Vec<String> = message.to.iter().map(|to| to.email.to_string()).collect();
            message.record_uncertain(&mut receipt, &to);
        }
        (!messages.is_empty()).then_some(receipt)
    }

    /// Makes the invitation or cancellation due again for the current guests, once per replay.
    pub(super) fn replay(&self, receipt: &mut SentMail, version: u64) {
        if std::mem::replace(&mut receipt.replay, version) == version {
            return;
        }

        // A cancellation goes only to recorded guests, so they are recorded as invited again. An erased event, which has no
        // `created`, does not show whether it was private, and so who may learn of it.
        if self.is_canceled()
            && receipt.canceled_at.is_some()
            && self.delivery.event.contains_key("created")
        {
            self.record_guests(receipt);
        }

        // An empty digest matches no version, which makes the invitation due.
        for invited in receipt.invited.values_mut().flat_map(BTreeMap::values_mut) {
            invited.digest.clear();
        }
    }

    /// The first message to recipients who have had no mail about the event yet.
    pub(super) fn preview(&self, names_organizer: bool) -> Option<(Message, SentMail)> {
        let mut receipt = SentMail::default();
        if self.is_canceled() {
            self.record_guests(&mut receipt);
        }
        let message = self.messages(&mut receipt, names_organizer).into_iter().next()?;
        Some((message, receipt))
    }

    pub(super) fn is_canceled(&self) -> bool {
        self.delivery.state == DeliveryState::Cancelled
    }

    /// Records the current guests as invited to the present version, without a message.
    pub(super) fn record_guests(&self, receipt: &mut SentMail) {
        for request in self.requests(&self.groups(), receipt) {
            request.record(receipt, |_| false);
        }
    }

    /// Before the first message, records the former guests as invited, so that those who were removed get a cancellation.
    fn record_former_guests(&self, receipt: &mut SentMail) {
        if let Some(former) = &self.former_audience
            && receipt.is_unused()
        {
            receipt.assume_invited(former);
        }
    }

    /// Whether the event is canceled, and its guests may have invitations of which this subscription has no record.
    ///
    /// For example, the subscription that invited them was replaced, or the node was restored. A guest who had no invitation
    /// loses nothing by a cancellation, but one who misses it comes to the meeting.
    fn cancels_unrecorded_invitations(&self, receipt: &SentMail) -> bool {
        if !self.is_canceled() || !receipt.is_unused() {
            return false;
        }
        let was_canceled_earlier = self.is_before("updated", self.subscribed_at);
        if was_canceled_earlier {
            return false;
        }

        if self.audience.is_list {
            self.is_before("created", self.receipts_since)
        } else {
            // The core has found that no other subscription mails this cancellation.
            self.delivery.event.contains_key(UNMAILED)
        }
    }

    /// Whether one of the event's time stamps precedes a Unix time in milliseconds.
    fn is_before(&self, member: &str, limit_ms: Option<i64>) -> bool {
        let time = self.delivery.event.get(member).and_then(Value::as_str);
        let Some(time) = time.and_then(|time| time.parse::<Timestamp>().ok()) else { return false };
        limit_ms.is_some_and(|limit_ms| time.as_second() < limit_ms / 1000)
    }

    /// Groups the recipients that get the same invitation: to the series without some occurrences, or to one occurrence.
    fn groups(&self) -> Groups<'_> {
        let occurrences = || self.audience.guests.iter().filter(|(scope, _)| *scope != SERIES);
        let mut groups = Groups::new();
        for key in self.audience.recipients.keys() {
            if self.audience.at(SERIES).contains_key(key) {
                let absent = occurrences().filter(|(_, guests)| !guests.contains_key(key));
                let excluded = absent.map(|(scope, _)| scope.clone()).collect();
                groups.entry(Coverage { scope: SERIES, excluded }).or_default().push(key);
            } else {
                for (scope, _) in occurrences().filter(|(_, guests)| guests.contains_key(key)) {
                    groups.entry(Coverage { scope, excluded: Vec::new() }).or_default().push(key);
                }
            }
        }

        // Guests of a canceled occurrence are no longer invited, and so get a cancellation.
        groups.retain(|Coverage { scope, .. }, _| {
            *scope == SERIES || Status::of(&self.content.occurrence(scope)) != Status::Canceled
        });
        groups
    }

    /// The cancellations for recorded guests who are not in `groups`. Also removes the invitations that end without a message.
    fn cancellations(&self, groups: &Groups<'_>, receipt: &mut SentMail) -> Vec<Message> {
        let wanted: BTreeSet<(&str, &str)> = groups
            .iter()
            .flat_map(|(coverage, keys)| keys.iter().map(|key| (coverage.scope, *key)))
            .collect();
        let is_private = Privacy::of(&self.delivery.event) != Privacy::Public;

        let mut messages = Vec::new();
        for (scope, all) in &mut receipt.invited {
            let is_over = scope != SERIES && is_over(&self.content.occurrence(scope), self.now);
            // The recipients, by whether their message is redacted.
            let mut due: BTreeMap<bool, Vec<Mailbox>> = BTreeMap::new();
            all.retain(|key, invited| {
                if wanted.contains(&(scope.as_str(), key.as_str())) {
                    return true;
                }
                let is_silent = is_over
                    || !invited.has_message()
                    || self.audience.exempt.contains(key)
                    // An invitation to the series replaces the one to an occurrence.
                    || wanted.contains(&(SERIES, key.as_str()));
                if is_silent {
                    return false;
                }
                let Ok(mailbox) = invited.address.parse() else { return false };

                // A guest who was removed from a private event must not learn its current details.
                let may_read = self.audience.recipients.contains_key(key)
                    && self.audience.at(scope).contains_key(key);
                due.entry(is_private && !may_read).or_default().push(mailbox);
                true
            });

            for (is_redacted, to) in due {
                messages.extend(to.chunks(RECIPIENTS_MAX).map(|to| Message {
                    method: Method::Cancel,
                    scope: scope.clone(),
                    excluded: Vec::new(),
                    is_redacted,
                    to: to.to_vec(),
                    digest: String::new(),
                }));
            }
        }
        receipt.invited.retain(|_, all| !all.is_empty());
        messages
    }

    /// The invitations for the guests in `groups` who lack the current version.
    fn requests(&self, groups: &Groups<'_>, receipt: &SentMail) -> Vec<Message> {
        let mut messages = Vec::new();
        for (Coverage { scope, excluded }, keys) in groups {
            let shown = match *scope {
                SERIES => self.content.series(excluded),
                id => self.content.occurrence(id),
            };
            // `shown` no longer says whether it is a policy, which lasts longer than its calendar entry.
            let is_whole = *scope == SERIES && excluded.is_empty();
            if !is_whole && is_over(&shown, self.now) {
                continue;
            }

            let digest = content::digest(&shown, self.delivery.state == DeliveryState::Displaced);
            let old_digest = self.digest_without_terms(excluded);
            let is_due = |key: &&&str| match receipt.invitation(scope, key) {
                Some(last) => last.digest != digest && Some(&last.digest) != old_digest.as_ref(),
                None => !self.is_over,
            };
            let due = keys.iter().filter(is_due);
            let to: Vec<Mailbox> = due.map(|key| self.audience.recipients[*key].clone()).collect();
            messages.extend(to.chunks(RECIPIENTS_MAX).map(|to| Message {
                method: Method::Request,
                scope: (*scope).to_owned(),
                excluded: excluded.clone(),
                is_redacted: false,
                to: to.to_vec(),
                digest: digest.clone(),
            }));
        }
        messages
    }

    /// Releases up to 0.7.0 mailed a policy without its terms. While those stay unchanged, such an invitation is still current.
    fn digest_without_terms(&self, excluded: &[String]) -> Option<String> {
        let Delivery { event, state, .. } = self.delivery;
        event.contains_key(mailed::UNCHANGED).then(|| {
            let series = Content::of(event).series(excluded);
            content::digest(&series, *state == DeliveryState::Displaced)
        })
    }

    /// Sets the `SEQUENCE` and `DTSTAMP` of these messages, and records new times.
    fn advance(&self, receipt: &mut SentMail, messages: &[Message]) {
        let schedules = self.changed_schedules(receipt);
        let has_no_schedule = receipt.schedules.is_empty();

        // Replies count for the new times from this `SEQUENCE` on.
        let mut since = receipt.sequence.saturating_add(1);
        if !messages.is_empty() {
            receipt.sequence = self.sequence(receipt, messages, !schedules.is_empty());
            // Of two messages with one SEQUENCE, the later DTSTAMP wins (RFC 5546, section 2.1.5).
            receipt.stamp = self.now.as_second().max(receipt.stamp + 1);
            receipt.unrecorded_until = receipt.unrecorded_until.min(receipt.stamp);
            since = receipt.sequence;
        }

        // Some apps omit SEQUENCE from replies, which is harmless until the times change.
        let since = if has_no_schedule && receipt.unrecorded_until == 0 { 0 } else { since };
        let sent = |(scope, digest)| (scope, SentSchedule { digest, since });
        receipt.schedules.extend(schedules.into_iter().map(sent));
    }

    /// The digests of the times that differ from those last sent, by scope.
    fn changed_schedules(&self, receipt: &SentMail) -> BTreeMap<String, String> {
        let mut schedules = self.content.schedules();
        for scope in receipt.schedules.keys() {
            // An occurrence that moves back to its regular time also moves.
            schedules.entry(scope.clone()).or_default();
        }
        schedules.retain(|scope, digest| {
            receipt.schedules.get(scope).is_none_or(|sent| sent.digest != *digest)
        });
        schedules
    }

    /// Whether the event may have had mail although its receipt shows none.
    fn may_have_lost_receipt(&self, receipt: &SentMail) -> bool {
        if self.cancels_unrecorded_invitations(receipt) {
            return true;
        }
        let predates_receipts =
            self.former_audience.is_some() || self.is_before("created", self.receipts_since);
        receipt.is_unused() && predates_receipts
    }

    /// The event's own `SEQUENCE`, unless RFC 5546 (section 2.1.4) requires a higher one.
    fn sequence(&self, receipt: &SentMail, messages: &[Message], is_rescheduled: bool) -> i64 {
        let next = receipt.sequence.saturating_add(1);
        if self.audience.organizer.is_none() || self.may_have_lost_receipt(receipt) {
            return next.max(self.now.as_second() - CLOCK_EPOCH);
        }

        let event = &self.delivery.event;
        let parts = overrides(event).map(|(_, patch)| patch).chain([event]);
        let own = parts.filter_map(|part| part.get("sequence")?.as_i64()).max().unwrap_or(0);
        let is_significant =
            is_rescheduled || messages.iter().any(|message| needs_new_sequence(message, receipt));
        let needs_next = !receipt.is_unused() && is_significant;
        own.max(if needs_next { next } else { receipt.sequence })
    }
}

/// Whether a message needs a higher `SEQUENCE` even if the times are unchanged.
fn needs_new_sequence(message: &Message, receipt: &SentMail) -> bool {
    if message.method == Method::Cancel {
        return true;
    }
    // A guest who is invited again may hold a cancellation with the current number.
    let is_new = |mailbox: &Mailbox| {
        receipt.invitation(&message.scope, &key(mailbox.email.as_ref())).is_none()
    };
    receipt.canceled_at == Some(receipt.sequence) && message.to.iter().any(is_new)
}

/// Whether recipients who have an invitation get a change, even if the event is now in the past or has no times.
///
/// A weekly meeting that is ended as of last week is over, but its guests' calendars still have next week. A policy's past days
/// stay current too, because they say what was in force. An erasure reaches every copy, however old.
fn needs_correction(delivery: &Delivery, receipt: &SentMail, now: Timestamp) -> bool {
    // The cancellation of a withheld policy has nothing but its ID.
    let is_policy = Policy::of(&delivery.event).is_some() || delivery.policy.is_some();
    // An event that lost only its history still has its times.
    let is_erased = delivery.is_erased && !delivery.event.contains_key("start");
    is_policy || is_erased || !receipt.has_ended(now)
}

pub(super) fn is_over(event: &Object, now: Timestamp) -> bool {
    mailed::is_over(event, now.as_second())
}
