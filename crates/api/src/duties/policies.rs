//! A cache of the facts about every policy that lists of duties need: its days in force, its open sign-offs and its notices.
//! It rereads only the policies that change.
//!
//! A policy's *outline* is the core's summary of it for this office. The notices tell authors that another user rejected,
//! overruled, retracted or discarded their work.
//!
//! All requests share the index, so its update reads only current states. A policy's history is read later, without the
//! index's lock, and only for the users whom it may concern.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::error::CommandError;
use fasti_model::command::{
    Decision, DutyView, EndedWork, Overruling, PLANNED_POLICIES_MAX, PolicyOutline, PolicySettings,
    ReadScope, SeparateRejection, SignatureView, WrittenView,
};
use fasti_policy::DutyState;
use fasti_reports::planned;
use tokio::sync::OnceCell;

use super::item::{Duty, POLICY_PREFIX};
use crate::Client;

/// A future amendment's sign-off is listed from this many days before it is due, when a plain sign-off begins to answer it.
const AHEAD_DAYS: i64 = 30;
/// A rejection is listed for 30 days.
const REJECTION_MS: i64 = 30 * 86_400_000;

/// The notice of a rejection.
#[derive(Debug)]
pub(super) struct Rejection {
    pub(super) duty: Duty,
    /// The authors of the rejected work who have not submitted new work since.
    pub(super) authors: Vec<SignatureView>,
}

#[derive(Debug, Default)]
pub(crate) struct PolicyIndex {
    /// By policy ID.
    pub(crate) policies: BTreeMap<String, Arc<Indexed>>,
    /// The IDs that remain to be read. A canceled request leaves them to the next one.
    stale: BTreeSet<String>,
    /// The network's day that the index reflects.
    day: String,
    /// The number of the last change that it reflects.
    change: u64,
}

/// One policy in the index. It is replaced when the policy changes.
#[derive(Debug)]
pub(crate) struct Indexed {
    pub(crate) outline: PolicyOutline,
    pub(super) sign_offs: Vec<Duty>,
    notices: OnceCell<Notices>,
}

/// The results of their work that a policy's authors must learn.
#[derive(Debug, Default)]
pub(super) struct Notices {
    pub(super) rejections: Vec<Rejection>,
    pub(super) ended: Vec<EndedWork>,
    pub(super) overruled: Vec<Overruling>,
}

impl Indexed {
    /// Reads the policy's history on first use. Concurrent requests share that read.
    pub(super) async fn notices(
        &self,
        client: &Client,
        id: &str,
    ) -> Result<&Notices, CommandError> {
        let read = || async {
            let Some(outline) = client.policy_outline(id).await? else {
                return Ok(Notices::default());
            };
            let rejections = recent_rejections(client, id, &outline).await?;
            Ok(Notices { rejections, ended: outline.ended, overruled: outline.overruled })
        };
        self.notices.get_or_try_init(read).await
    }
}

impl PolicyIndex {
    /// Rereads the policies that have changed.
    pub(super) async fn refresh(&mut self, client: &Client) -> Result<(), CommandError> {
        self.mark_stale(client).await?;
        while !self.stale.is_empty() {
            let batch = Vec::from_iter(self.stale.iter().take(PLANNED_POLICIES_MAX).cloned());
            for (id, outline) in client.policy_outlines(batch.clone()).await? {
                let Some(outline) = outline else { continue };
                let duty = |view| sign_off(&id, &outline.title, view, &self.day);
                let sign_offs = outline.duties.iter().filter_map(duty).collect();
                let indexed = Indexed { outline, sign_offs, notices: OnceCell::new() };
                self.policies.insert(id, Arc::new(indexed));
            }
            for id in &batch {
                self.stale.remove(id);
            }
        }
        Ok(())
    }

    /// Removes the policies that have changed since the last call, and notes them as stale. On a new day, that is all of them.
    pub(super) async fn mark_stale(&mut self, client: &Client) -> Result<(), CommandError> {
        let day = client.ask(PolicySettings {}).await?.today;
        let known = (day == self.day).then_some(self.change);
        let reading = client.read(move |reader| {
            // `None` means that any policy may have changed.
            let affected = match known {
                Some(known) => reader.policy_ids_affected(known)?,
                None => None,
            };
            let is_all = affected.is_none();
            let ids = match affected {
                Some(ids) => ids,
                None => reader.policy_ids()?,
            };
            Ok::<_, CommandError>((reader.last_number()?, ids, is_all))
        });
        let (change, ids, is_all) = reading.await?;

        if is_all {
            self.policies.clear();
        }
        for id in &ids {
            self.policies.remove(id);
        }
        self.stale.extend(ids);
        self.day = day;
        self.change = change;
        Ok(())
    }
}

/// The duty for a sign-off request, unless it is answered or too far ahead.
fn sign_off(id: &str, title: &str, view: &DutyView, today: &str) -> Option<Duty> {
    if !matches!(view.state, DutyState::Open | DutyState::Overdue) {
        return None;
    }
    let duty = Duty::sign_off(id, title, view, today)?;

    // Any request but the original one is named by its amendment's day.
    let has_begun = view.request == "original" || view.request.as_str() <= today;
    let is_due_soon = duty.days_left <= Some(AHEAD_DAYS);
    (has_begun || is_due_soon).then_some(duty)
}

/// The notices of the last rejection, and of the *separate* ones: earlier rejections that left other changes pending.
async fn recent_rejections(
    client: &Client,
    id: &str,
    outline: &PolicyOutline,
) -> Result<Vec<Rejection>, CommandError> {
    let oldest = jiff::Timestamp::now().as_millisecond() - REJECTION_MS;
    let last = outline.rejection.as_ref().filter(|(by, _)| by.time >= oldest);
    let separate = outline.separate_rejections.iter();
    let separate = Vec::from_iter(separate.filter(|rejection| rejection.by.time >= oldest));
    if last.is_none() && separate.is_empty() {
        return Ok(Vec::new());
    }

    let history = client
        .read_planned(ReadScope::One(format!("{POLICY_PREFIX}{id}")), |plan, disk| {
            planned::history_page(plan, disk, None, usize::MAX)
        });
    let history = history.await?.items;

    let mut all = Vec::new();
    if let Some((by, reason)) = last
        && let Some(at) = history.iter().position(|edit| edit.by.entry == by.entry)
    {
        let (until_rejection, later) = history.split_at(at + 1);
        let authors = authors_of_last_rejection(outline, until_rejection, later);
        all.push(Rejection { duty: Duty::rejected(id, &outline.title, by, reason), authors });
    }
    for SeparateRejection { by, reason, authors, .. } in separate {
        let later = history.iter().skip_while(|edit| edit.by.entry != by.entry).skip(1);
        let mut authors = authors.clone();
        authors.retain(|author| !later.clone().any(|edit| is_same_user(&edit.by, author)));
        all.push(Rejection { duty: Duty::rejected(id, &outline.title, by, reason), authors });
    }
    Ok(all)
}

/// The authors whose work the last rejection refused, except those who have submitted work in the `later` history.
fn authors_of_last_rejection(
    outline: &PolicyOutline,
    until_rejection: &[WrittenView],
    later: &[WrittenView],
) -> Vec<SignatureView> {
    // The outline names no authors if the whole policy was rejected.
    let mut authors = outline.rejected_authors.clone();
    if authors.is_empty() {
        authors.extend(rejected_work(until_rejection).into_iter().map(|edit| edit.by.clone()));
    }

    // An approver who sends a policy back is one of its authors, and now waits for the others.
    if let Some(rejection) = until_rejection.last()
        && authors.iter().any(|author| !is_same_user(author, &rejection.by))
    {
        authors.retain(|author| !is_same_user(author, &rejection.by));
    }

    // A plain edit counts only while a change awaits approval.
    let is_submission = |edit: &WrittenView| outline.changed || edit.decision.is_some();
    let has_resubmitted = |author: &SignatureView| {
        later.iter().any(|edit| is_submission(edit) && is_same_user(&edit.by, author))
    };
    authors.retain(|author| !has_resubmitted(author));
    authors
}

/// The edits and proposals that the rejection at the end of a history refused, newest first.
///
/// For example, Ana edits, Ben approves, Cy edits, Cy proposes and Ben rejects. The result is Cy's proposal and edit.
fn rejected_work(history: &[WrittenView]) -> Vec<&WrittenView> {
    let mut earlier = history.iter().rev().skip_while(|edit| edit.decision.is_none());
    let Some(rejection) = earlier.next().filter(|last| last.decision == Some(Decision::Rejected))
    else {
        return Vec::new();
    };

    // Go back to the decision before that work.
    let mut work = Vec::new();
    for edit in earlier {
        match edit.decision {
            Some(Decision::Proposed) => work.push(edit),
            None if !is_part_of_rejection(edit, history) => work.push(edit),
            Some(_) if !work.is_empty() => return work,
            _ => {}
        }
    }

    // Without an earlier decision, the edits include published ones that were not up for review. But an approver who rejects
    // their own proposal sends it back to those who wrote it.
    if work.iter().any(|edit| edit.decision.is_some() && !is_same_user(&edit.by, &rejection.by)) {
        work.retain(|edit| edit.decision.is_some());
    }
    work
}

/// A rejection restores the adopted text with an edit in the same transaction, which has the same time and user.
fn is_part_of_rejection(edit: &WrittenView, history: &[WrittenView]) -> bool {
    let mut rejections = history.iter().filter(|other| other.decision == Some(Decision::Rejected));
    rejections.any(|other| other.by.time == edit.by.time && is_same_user(&other.by, &edit.by))
}

fn is_same_user(a: &SignatureView, b: &SignatureView) -> bool {
    a.office == b.office && a.person == b.person
}
