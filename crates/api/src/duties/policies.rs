//! This office's open sign-offs and rejected proposals. Finding them reads every policy, so they are cached.

use fasti_core::command::{
    AsOf, Decision, MemberView, PolicyRange, PolicySettings, ReadScope, ReportDetail, WrittenView,
};
use fasti_core::policy::DutyState;
use fasti_core::{CommandError, OfficeId};

use super::item::{Duty, POLICY_PREFIX};
use crate::Client;

/// With more changes than this, reading the policies again is simpler than checking each change.
const CHANGES_MAX: usize = 1000;
/// A future amendment's sign-off is listed from this many days before it is due, when a plain sign-off begins to answer it.
const AHEAD_DAYS: i64 = 30;
/// A rejection is listed for 30 days.
const REJECTION_MS: i64 = 30 * 86_400_000;

/// A duty to revise, and the proposal's authors at this office.
type Revision = (Duty, Vec<Option<String>>);

#[derive(Default)]
pub(super) struct PolicyDuties {
    pub(super) sign_offs: Vec<Duty>,
    pub(super) revisions: Vec<Revision>,
    /// The network's day and the last change that the lists reflect.
    day: String,
    change: u64,
}

impl PolicyDuties {
    /// Brings the lists up to date. Edits of ordinary events do not invalidate them.
    pub(super) async fn refresh(
        &mut self,
        client: &Client,
        own: &MemberView,
    ) -> Result<(), CommandError> {
        let (day, known) = (client.ask(PolicySettings {}).await?.today, self.change);
        let reading = client.read(move |reader| {
            Ok::<_, CommandError>((reader.last_number()?, reader.changes(known, CHANGES_MAX)?))
        });
        let (change, changes) = reading.await?;
        let is_policy = |uid: &String| uid.starts_with(POLICY_PREFIX);
        let is_stale = day != self.day
            || changes.next.is_some()
            // A number without an entry stands for a rebuilt or erased event.
            || known + changes.items.len() as u64 != change
            || changes.items.iter().any(|change| change.uids.iter().any(is_policy));
        if is_stale {
            self.revisions = revisions(client, own).await?;
        }
        // Sign-offs, settings and membership changes name no event.
        if is_stale || changes.items.iter().any(|change| change.uids.is_empty()) {
            self.sign_offs = sign_offs(client, own.office).await?;
        }
        (self.day, self.change) = (day, change);
        Ok(())
    }
}

/// Whether this office signed an entry. The name also matches its earlier keys.
pub(super) fn is_local(own: &MemberView, key: OfficeId, name: &str) -> bool {
    key == own.office || name == own.name
}

fn range(after: String) -> PolicyRange {
    PolicyRange { after, limit: usize::MAX, ..PolicyRange::default() }
}

async fn sign_offs(client: &Client, office: OfficeId) -> Result<Vec<Duty>, CommandError> {
    let (mut duties, mut next) = (Vec::new(), Some(String::new()));
    while let Some(after) = next {
        let reading = client.read_planned(ReadScope::Range(range(after)), |plan, disk| {
            plan.dated_report(disk, AsOf::Now, None, ReportDetail::Overview)
        });
        let batch = reading.await?;
        for (report, compliance) in batch.report.policies.iter().zip(&batch.compliance) {
            let Some(compliance) = compliance else { continue };
            let own = compliance.offices.iter().filter(|other| other.office == office);
            for view in own.flat_map(|own| &own.duties) {
                if matches!(view.state, DutyState::Open | DutyState::Overdue) {
                    let (policy, today) = (&report.policy.policy, &compliance.day);
                    let has_begun = view.request == "original" || view.request <= *today;
                    let duty = Duty::sign_off(policy, &compliance.title, view, today);
                    duties.extend(
                        duty.filter(|duty| has_begun || duty.days_left <= Some(AHEAD_DAYS)),
                    );
                }
            }
        }
        next = batch.report.next;
    }
    Ok(duties)
}

/// Reports omit drafts, so this reads the list of policies.
async fn revisions(client: &Client, own: &MemberView) -> Result<Vec<Revision>, CommandError> {
    let oldest = jiff::Timestamp::now().as_millisecond() - REJECTION_MS;
    let (mut duties, mut next) = (Vec::new(), Some(String::new()));
    while let Some(after) = next {
        let page = client.policies(range(after)).await?;
        for policy in &page.items {
            let Some(rejection) = policy.rejected.last() else { continue };
            let is_revised = policy.changed || !policy.proposed.is_empty();
            if is_revised || rejection.by.time < oldest || !policy.uid.starts_with(POLICY_PREFIX) {
                continue;
            }
            let history = client.read_planned(ReadScope::One(policy.uid.clone()), |plan, disk| {
                plan.history_page(disk, None, usize::MAX)
            });
            let history = history.await?.items;
            let authors: Vec<_> = (rejected_work(&history).into_iter())
                .filter(|edit| is_local(own, edit.by.office, &edit.by.name))
                .map(|edit| edit.by.person.clone())
                .collect();
            if !authors.is_empty() {
                duties.push((Duty::revise(policy, rejection), authors));
            }
        }
        next = page.next;
    }
    Ok(duties)
}

/// The edits and proposals that the last rejection refused. Empty if a later decision or proposal replaced it.
fn rejected_work(history: &[WrittenView]) -> Vec<&WrittenView> {
    let mut earlier = history.iter().rev().skip_while(|edit| edit.decision.is_none());
    let Some(last) = earlier.next().filter(|edit| edit.decision == Some(Decision::Rejected)) else {
        return Vec::new();
    };
    // A rejection restores the adopted text with an edit in the same transaction.
    let is_rejection = |edit: &WrittenView| {
        history.iter().any(|other| {
            other.decision == last.decision
                && (other.by.time, other.by.office) == (edit.by.time, edit.by.office)
                && other.by.person == edit.by.person
        })
    };
    let mut work = Vec::new();
    for edit in earlier {
        match edit.decision {
            Some(Decision::Proposed) => work.push(edit),
            None if !is_rejection(edit) => work.push(edit),
            Some(_) if !work.is_empty() => return work,
            _ => {}
        }
    }
    // Without an earlier decision, the edits include published ones that were not up for review.
    if work.iter().any(|edit| edit.decision.is_some()) {
        work.retain(|edit| edit.decision.is_some());
    }
    work
}
