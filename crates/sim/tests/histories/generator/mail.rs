//! Adds a list that is mailed invitations, and sometimes mail for the guests of meetings.

use super::Generator;
use crate::histories::step::{Filter, Office, Step};

impl Generator {
    /// The list joins the first webhook. The seed chooses its filter, so that the other steps keep their random numbers.
    pub(super) fn add_mailing_list(&mut self, seed: u64) {
        let first_webhook = self.steps.iter().enumerate().find_map(|(at, step)| match step {
            Step::Webhook(office, ..) => Some((at, *office)),
            _ => None,
        });
        let Some((at, office)) = first_webhook else { return };

        let mut filter = Filter::default();
        match seed % 5 {
            0 => filter.calendars = vec!["policies"],
            1 => filter.types = vec!["policy_start", "policy_end", "event_update"],
            2 => filter.offices = vec![Office::Core, Office::Boston],
            _ => {}
        }
        self.steps.insert(at, Step::MailingList(office, filter));

        if seed % 5 >= 3 {
            self.steps.insert(at, Step::GuestMail(office));
        }
    }
}
