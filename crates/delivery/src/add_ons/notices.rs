//! Sends notices through a mail subscription.

use std::sync::Arc;

use fasti_mail::Mail;
use fasti_model::systems::SubscriptionId;
use fasti_outbound::error::DeliveryError;

use super::present::AddOn;

/// A sender of email notices about items that await a decision. Get one from [`Deliverer::notified`](crate::Deliverer::notified) or
/// [`Deliverer::user_notices`](crate::Deliverer::user_notices).
pub struct Notified {
    /// The mail subscription that sends the notices.
    pub system: SubscriptionId,
    mail: Arc<Mail>,
    /// A user's address, instead of the subscription's `notices`.
    address: Option<String>,
}

impl Notified {
    /// The sender for a mail subscription's own recipients, if it has any.
    pub(crate) fn of_decisions(system: SubscriptionId, add_on: &AddOn) -> Option<Self> {
        Self::new(system, add_on).filter(|sender| sender.mail.notifies_of_decisions())
    }

    /// The sender for users, if the subscription mails them their duties.
    pub(crate) fn of_duties(system: SubscriptionId, add_on: &AddOn) -> Option<Self> {
        Self::new(system, add_on).filter(|sender| sender.mail.notifies_users())
    }

    fn new(system: SubscriptionId, add_on: &AddOn) -> Option<Self> {
        let AddOn::Mail(mail) = add_on else { return None };
        Some(Self { system, mail: Arc::clone(mail), address: None })
    }

    /// Whether the recipients get a daily digest instead of immediate notices.
    pub fn is_daily(&self) -> bool {
        self.mail.notifies_daily()
    }

    /// Returns a sender that mails `address` instead of the recipients in the subscription's `notices` option.
    #[must_use]
    pub fn to(&self, address: String) -> Self {
        Self { system: self.system, mail: Arc::clone(&self.mail), address: Some(address) }
    }

    /// Sends a notice to the recipients.
    ///
    /// # Errors
    /// If the mail server accepts the notice for no recipient. A partial failure is not an error, because a retry would
    /// repeat the notice for the other recipients.
    pub async fn send(&self, subject: &str, text: String) -> Result<(), DeliveryError> {
        self.mail.notify(self.address.as_deref(), subject, text).await
    }
}
