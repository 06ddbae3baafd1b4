//! What a schedule or an overview knows about offices' systems, besides the receipts for each policy.
//!
//! The schedule is the report's table of adopted policies. The log shows only that Denver's systems once confirmed a policy, so the
//! present state corrects a row if one of them lacks it today. That state is not signed, and a schedule of the past never uses it.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::{AsOf, CheckReadiness, MissingSystem, PolicyReadiness};

use super::office_notes::OfficeNotes;
use crate::client::Client;

/// The number of policies in one engine command. Writes run in between.
const BATCH: usize = 64;
/// The maximum number of systems that a note names.
const NAMED_MAX: usize = 10;

pub(super) enum Live {
    /// The state of systems and rooms, by the UID of each policy in the current batch.
    Present(BTreeMap<String, PolicyReadiness>),
    /// What the log shows of offices' systems.
    Past {
        /// The keys of the offices that had signed any confirmation by then.
        confirming: BTreeSet<OfficeId>,
        /// The offices that never have. The report names them once.
        never_confirmed: BTreeSet<OfficeId>,
    },
}

/// A report is of the present if it is as of now, and its last day is not over.
pub(super) fn is_past(as_of: &AsOf, are_days_over: bool) -> bool {
    *as_of != AsOf::Now || are_days_over
}

impl Live {
    pub(super) fn of(as_of: &AsOf, are_days_over: bool, notes: &OfficeNotes) -> Self {
        if is_past(as_of, are_days_over) { Self::past(notes) } else { Self::present() }
    }

    /// It has no policies until [`Self::read_policies`].
    pub(super) fn present() -> Self {
        Self::Present(BTreeMap::new())
    }

    pub(super) fn past(OfficeNotes { confirmers, .. }: &OfficeNotes) -> Self {
        Self::Past {
            confirming: confirmers.by_last_day.clone(),
            never_confirmed: confirmers.never.clone(),
        }
    }

    /// Whether the report's header already says that an office's systems have never confirmed a policy.
    pub(super) fn has_never_confirmed(&self, office: &OfficeId) -> bool {
        matches!(self, Self::Past { never_confirmed, .. } if never_confirmed.contains(office))
    }

    pub(super) fn is_past(&self) -> bool {
        matches!(self, Self::Past { .. })
    }

    /// Reads the present state of some policies, in place of an earlier batch's.
    pub(super) async fn read_policies(
        &mut self,
        client: &Client,
        uids: &[String],
    ) -> Result<(), CommandError> {
        let Self::Present(policies) = self else { return Ok(()) };
        policies.clear();
        for batch in uids.chunks(BATCH) {
            let states = client.ask(CheckReadiness { uids: batch.to_vec() }).await?;
            policies.extend(batch.iter().cloned().zip(states));
        }
        Ok(())
    }

    /// Whether an office is known to have a system that could confirm a policy.
    pub(super) fn can_confirm(&self, uid: &str, office: &OfficeId) -> bool {
        match self {
            Self::Present(_) => {
                self.policy(uid).is_some_and(|policy| policy.subscribed.contains(office))
            }
            Self::Past { confirming, .. } => confirming.contains(office),
        }
    }

    /// Whether one of an office's systems lacks a policy, whatever the office has signed earlier.
    pub(super) fn is_behind(&self, uid: &str, office: &OfficeId) -> bool {
        self.policy(uid).is_some_and(|policy| policy.behind.contains(office))
    }

    /// The systems that get a policy only if an operator replays it.
    pub(super) fn missing(&self, uid: &str) -> &[MissingSystem] {
        self.policy(uid).map_or(&[], |policy| &policy.missing)
    }

    /// A row's warnings: a meeting without its room, and the missing systems.
    pub(super) fn notes(&self, uid: &str) -> Vec<String> {
        let Some(policy) = self.policy(uid) else { return Vec::new() };
        let mut notes = Vec::new();
        if policy.lacks_room {
            notes.push("its meeting lacks its room".to_owned());
        }

        let missing = self.missing(uid);
        if !missing.is_empty() {
            let named = missing.iter().take(NAMED_MAX);
            let names = Vec::from_iter(
                named.map(|missing| format!("{} at {}", missing.system, missing.office_name)),
            );
            let more = if missing.len() > NAMED_MAX { " and more" } else { "" };
            notes.push(format!("a replay is needed for {}{more}", names.join(", ")));
        }
        notes
    }

    fn policy(&self, uid: &str) -> Option<&PolicyReadiness> {
        match self {
            Self::Present(policies) => policies.get(uid),
            Self::Past { .. } => None,
        }
    }
}
