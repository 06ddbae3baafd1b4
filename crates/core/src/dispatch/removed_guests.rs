//! Tells the author of a command which of the guests that it removed get no mail about that.
//!
//! A CalDAV inbox does not count as a notice, because the guest may use no app that reads it.

use std::collections::BTreeMap;

use fasti_base::actor::Actor;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::address;
use fasti_outbox::mailer;
use fasti_state::rules::removed_guests::{Inviter, RemovedGuests};
use fasti_write::handlers::events;

use super::Dispatcher;

/// The most addresses that one warning lists.
const LISTED_MAX: usize = 10;

impl Dispatcher<'_> {
    /// Returns a warning for each event in `removals` that needs one. An app shows no warnings, so its copy also gets a note.
    pub(super) fn report_removed_guests(
        &mut self,
        actor: &Actor,
        removals: BTreeMap<String, RemovedGuests>,
        is_from_app: bool,
    ) -> Vec<Warning> {
        let mut warnings = Vec::new();
        for (uid, guests) in removals {
            let has_mail = mailer::mails_attendees(self.outbox, self.step_context(), &uid);
            let is_told = |address: &str, inviter: Inviter| match inviter {
                Inviter::Fasti => has_mail && !address::is_of_network(address),
                Inviter::Other => is_from_app,
            };
            let untold = guests.iter().filter(|(address, inviter)| !is_told(address, **inviter));
            let untold: Vec<&str> = untold.map(|(address, _)| address.as_str()).collect();
            if untold.is_empty() {
                continue;
            }

            let warning = describe(&untold);
            if is_from_app {
                events::warn_app(&mut self.transaction(actor), &uid, &warning);
            }
            warnings.push(Warning::new(WarningKind::NotDelivered, warning));
        }
        warnings
    }
}

fn describe(addresses: &[&str]) -> String {
    let (listed, others) = addresses.split_at(addresses.len().min(LISTED_MAX));
    let more =
        if others.is_empty() { String::new() } else { format!(" and {} more", others.len()) };
    format!("these removed guests get no mail, so tell them yourself: {}{more}", listed.join(", "))
}
