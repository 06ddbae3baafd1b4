//! Finds policies by their UIDs, without reading them. The results can include drafts and other events with such UIDs.

use std::collections::BTreeSet;

use fasti_base::disk::{DiskError, Table, key_text, scan};
use fasti_base::ids::NetworkId;
use fasti_policy as policy;
use fasti_replication::bodies::retention::cleanup::Cleanup;
use fasti_replication::log::entry::About;
use fasti_replication::statement::Statement;

use super::Reader;
use super::changes::Change;

impl Reader<'_> {
    /// The IDs of all events that may be policies, regardless of the viewer.
    pub fn policy_ids(&self) -> Result<BTreeSet<String>, DiskError> {
        let mut ids = BTreeSet::new();
        scan(self.disk, Table::Views, policy::uid("").as_bytes(), &[], |id, _| {
            ids.insert(key_text(id));
            Ok(true)
        })?;
        Ok(ids)
    }

    /// The IDs of the policies whose terms, decisions or sign-offs changed after a change number. `None` if any of them
    /// may have, as after a change of membership or settings.
    pub fn policy_ids_affected(&self, after: u64) -> Result<Option<BTreeSet<String>>, DiskError> {
        let mut ids = BTreeSet::new();
        let mut may_affect_all = false;
        self.each_change(after, |change| {
            match affected_events(change) {
                Affected::Events(uids) => ids.extend(policy_ids_among(&uids)),
                Affected::AnyPolicy => may_affect_all = true,
            }
            !may_affect_all
        })?;
        Ok(if may_affect_all { None } else { Some(ids) })
    }

    /// Whether a policy was erased, or a person's erasure was requested, after a change number. The erasure of an ordinary event
    /// does not count.
    pub fn has_erased_policy_or_person(
        &self,
        network: &NetworkId,
        after: u64,
    ) -> Result<bool, DiskError> {
        let mut erased = BTreeSet::new();
        let mut changed_policies = BTreeSet::new();
        let mut has_erased_person = false;
        self.each_change(after, |Change { row, uids, .. }| {
            changed_policies.extend(policy_ids_among(&uids));
            match row.map(|row| Statement::of(&row.entry.link)) {
                Some(Ok(Statement::Erase(erasure))) => erased.extend(erasure.events),
                Some(Ok(Statement::Cleanup(Cleanup::ErasePerson(_)))) => has_erased_person = true,
                _ => {}
            }
            true
        })?;
        if has_erased_person || erased.is_empty() {
            return Ok(has_erased_person);
        }

        // An erasure names digests of UIDs. A policy is still listed until its removal appears among the changes.
        let mut policies = self.policy_ids()?.into_iter().chain(changed_policies);
        Ok(policies.any(|id| erased.contains(&About::event(network, &policy::uid(&id)))))
    }
}

/// How far one change reaches.
enum Affected {
    /// Only the events with these UIDs.
    Events(Vec<String>),
    AnyPolicy,
}

fn affected_events(Change { row, mut uids, .. }: Change) -> Affected {
    let Some(row) = row else {
        // Nothing is known about a change that has neither an entry nor events.
        return if uids.is_empty() { Affected::AnyPolicy } else { Affected::Events(uids) };
    };

    match Statement::of(&row.entry.link) {
        // The change lists all events that these affect.
        Ok(
            Statement::Edit(_)
            | Statement::Receipt(_)
            | Statement::Reservation(_)
            | Statement::Revocations(_),
        ) => {}
        // These concern a policy even if they leave its event as it was.
        Ok(Statement::Approval(approval)) => uids.push(approval.uid().to_owned()),
        Ok(
            Statement::SignOff(sign_off)
            | Statement::SignOffRequests(sign_off, _)
            | Statement::RetractSignOff(sign_off),
        ) => uids.push(sign_off.uid),
        // Membership, settings, erasures, and entries that cannot be read.
        _ => return Affected::AnyPolicy,
    }
    Affected::Events(uids)
}

/// The policy ID in each UID that has the form of a policy's.
fn policy_ids_among(uids: &[String]) -> impl Iterator<Item = String> {
    uids.iter().filter_map(|uid| policy::candidate_id(uid)).map(str::to_owned)
}
