//! The list of things that a user must act on. The API, the web UI, the CLI and mail all read it.

mod item;
mod policies;

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_core::command::{
    Act, CONFLICTS_AT_ONCE, ConflictKind, ConflictView, ConflictsQuery, MemberView, Members,
    OwnKeys, POLICIES_AT_ONCE, PersonRole, PolicyRange, ReadScope, Subscriptions,
};
use fasti_core::query::{ListConflicts, Page, Viewer};
use fasti_core::statement::Role;
use fasti_core::{CommandError, OfficeId};
use tokio::sync::{Mutex, MutexGuard};

pub use self::item::{Duty, DutyKind};
use self::policies::PolicyIndex;
use crate::{Client, Handle};

/// The sections of a list, in order. A cursor is a section and a position in it.
const SIGN_OFFS: char = '1';
const REVISIONS: char = '2';
const REPAIRS: char = '3';
const PROPOSALS: char = '4';
const CONFLICTS: char = '5';

/// The user or office whose duties are listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignee {
    pub(crate) viewer: Viewer,
    /// The user's current and former author names.
    pub(crate) authors: Vec<String>,
    /// The author names of all users who can act on duties.
    pub(crate) staff: Arc<BTreeSet<String>>,
    pub(crate) signs_off: bool,
    /// The IDs of dismissed rejections.
    pub(crate) dismissed: Vec<String>,
}

impl Assignee {
    /// The whole office, including conflicts in private events.
    pub fn office() -> Self {
        Self {
            viewer: Viewer::Office,
            authors: Vec::new(),
            staff: Arc::default(),
            signs_off: true,
            dismissed: Vec::new(),
        }
    }

    /// The whole office, without the details of private events.
    pub fn public() -> Self {
        Self { viewer: Viewer::Public(PersonRole::Operator), ..Self::office() }
    }

    /// Whether the assignee answers for edits by these local authors. Operators answer for programs and departed users.
    fn answers_for(&self, authors: &[Option<String>]) -> bool {
        let names = || authors.iter().flatten();
        let Viewer::Person(user) = &self.viewer else { return true };
        names().any(|name| self.authors.contains(name))
            || user.role == PersonRole::Operator && !names().any(|name| self.staff.contains(name))
    }
}

/// Computes duties, and caches the part that requires reading every policy.
#[derive(Default)]
pub struct Duties {
    policies: Mutex<PolicyIndex>,
}

impl Duties {
    /// Up to `limit` duties after a cursor, which is empty for the first page. Sign-offs come first, by due date.
    ///
    /// # Errors
    /// If the node is stopping or cannot read its database.
    pub async fn page(
        &self,
        handle: &Handle,
        assignee: &Assignee,
        after: &str,
        limit: usize,
    ) -> Result<Page<Duty>, CommandError> {
        let mut page = Collector { after, limit: limit.max(1), items: Vec::new() };
        let client = Client::new(handle, assignee.viewer.clone());
        let role = assignee.viewer.role();
        let own_keys = client.ask(OwnKeys).await?;
        let own = client.ask(Members).await?.into_iter().find(|member| member.this);
        let Some(own) = own.filter(|_| role >= PersonRole::Editor) else {
            return Ok(page.finish());
        };
        if page.resume(REVISIONS).is_some() {
            add_indexed(&*self.index(handle).await?, assignee, &own, &own_keys, &mut page);
        }
        if role == PersonRole::Operator {
            for subscription in client.ask(Subscriptions {}).await? {
                let cannot_read = handle.services().targets.read_problem(subscription.id).is_some();
                if let Some(duty) = Duty::repair(&subscription, cannot_read) {
                    page.add(REPAIRS, &subscription.name, duty);
                }
            }
        }
        if role >= PersonRole::Approver && own.roles.contains(&Role::Approver) {
            add_proposals(&client, &mut page).await?;
        }
        let mut next = page.resume(CONFLICTS);
        while let Some(after) = next.filter(|_| page.has_room()) {
            let query = ConflictsQuery { to_decide: Some(true), after };
            let conflicts = client.page(ListConflicts::new(query, CONFLICTS_AT_ONCE)).await?;
            for conflict in conflicts.items {
                if is_assigned(&client, assignee, &own_keys, &conflict).await? {
                    let id = conflict.id.clone();
                    page.add(CONFLICTS, &id, Duty::of_conflict(conflict));
                }
            }
            next = conflicts.next;
        }
        Ok(page.finish())
    }

    /// The current index. Concurrent requests share one update.
    pub(crate) async fn index(
        &self,
        handle: &Handle,
    ) -> Result<MutexGuard<'_, PolicyIndex>, CommandError> {
        let mut index = self.policies.lock().await;
        index.refresh(&Client::new(handle, Viewer::Office)).await?;
        Ok(index)
    }
}

fn add_indexed(
    index: &PolicyIndex,
    assignee: &Assignee,
    own: &MemberView,
    own_keys: &BTreeSet<OfficeId>,
    page: &mut Collector<'_>,
) {
    if assignee.signs_off && own.roles != [Role::Auditor] {
        let mut all = Vec::from_iter(index.policies.values().flat_map(|policy| &policy.sign_offs));
        all.sort_by_key(|&duty| (&duty.due, &duty.id));
        for duty in all {
            if page.has_room() {
                let due = duty.due.as_deref().unwrap_or_default();
                page.add(SIGN_OFFS, &format!("{due}{}", duty.id), duty.clone());
            }
        }
    }
    for (duty, authors) in index.policies.values().flat_map(|policy| &policy.revisions) {
        let local = authors.iter().filter(|by| own_keys.contains(&by.office));
        let authors = Vec::from_iter(local.map(|by| by.person.clone()));
        if !authors.is_empty()
            && assignee.answers_for(&authors)
            && !assignee.dismissed.contains(&duty.id)
        {
            page.add(REVISIONS, &duty.id, duty.clone());
        }
    }
}

async fn add_proposals(client: &Client, page: &mut Collector<'_>) -> Result<(), CommandError> {
    let mut next = page.resume(PROPOSALS);
    while let Some(after) = next.filter(|_| page.has_room()) {
        let range = PolicyRange { after, limit: POLICIES_AT_ONCE, proposed: true, approved: false };
        let proposals = client.policies(range).await?;
        // Pending changes and disputes are listed with the conflicts.
        for policy in proposals.items.iter().filter(|policy| !policy.changed && !policy.disputed) {
            if policy.may.as_ref().is_none_or(|may| may.contains(&Act::Approve)) {
                page.add(PROPOSALS, &policy.uid, Duty::approve(policy));
            }
        }
        next = proposals.next;
    }
    Ok(())
}

/// Whether the assignee should resolve a conflict that they are allowed to resolve.
async fn is_assigned(
    client: &Client,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
    conflict: &ConflictView,
) -> Result<bool, CommandError> {
    let skipped = match conflict.kind {
        // Any editor can discard a pending change, but it waits for an approver.
        ConflictKind::Approval => {
            return Ok(conflict
                .choices
                .iter()
                .any(|choice| choice.may && choice.keep == "approve"));
        }
        ConflictKind::Dispute => return Ok(assignee.viewer.role() >= PersonRole::Approver),
        // The owner of the booking that kept the room has nothing to do.
        ConflictKind::Booking => conflict.values.len().saturating_sub(1),
        _ => 0,
    };
    let local =
        conflict.values.iter().skip(skipped).filter(|value| own_keys.contains(&value.office));
    let mut authors: Vec<_> = local.map(|value| value.person.clone()).collect();
    if conflict.kind == ConflictKind::Moved && !assignee.answers_for(&authors) {
        let history = client.read_planned(ReadScope::One(conflict.uid.clone()), |plan, disk| {
            plan.history_page(disk, None, usize::MAX)
        });
        let creation =
            history.await?.items.into_iter().find(|edit| own_keys.contains(&edit.by.office));
        authors.extend(creation.map(|edit| edit.by.person));
    }
    Ok(assignee.answers_for(&authors))
}

/// Collects a page from consecutive sections, so that later ones are read only if there is room.
struct Collector<'a> {
    after: &'a str,
    limit: usize,
    items: Vec<(String, Duty)>,
}

impl Collector<'_> {
    /// The position at which a section continues, or `None` if earlier pages covered it.
    fn resume(&self, section: char) -> Option<String> {
        let is_ahead = self.after.chars().next().is_none_or(|current| current <= section);
        is_ahead.then(|| self.after.strip_prefix(section).unwrap_or_default().to_owned())
    }

    fn has_room(&self) -> bool {
        self.items.len() <= self.limit
    }

    fn add(&mut self, section: char, position: &str, duty: Duty) {
        let cursor = format!("{section}{position}");
        if cursor.as_str() > self.after {
            self.items.push((cursor, duty));
        }
    }

    fn finish(mut self) -> Page<Duty> {
        self.items.sort_by(|a, b| a.0.cmp(&b.0));
        let next = (!self.has_room()).then(|| self.items[self.limit - 1].0.clone());
        Page {
            items: self.items.into_iter().take(self.limit).map(|(_, duty)| duty).collect(),
            next,
        }
    }
}
