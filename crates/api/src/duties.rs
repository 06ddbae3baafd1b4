//! The list of a user's duties. The API, the web UI, the CLI and mail all read it.
//!
//! The [`Assignee`] is the user or office whose list it is. A list has five sections, in this order:
//!
//! | Section | Duty | Least role |
//! |---|---|---|
//! | Sign-offs | Record that this office has implemented a policy | Editor |
//! | Revisions | Revise own work that another user rejected, overruled, retracted or discarded | Editor |
//! | Repairs | Fix a failing subscription, or replace an API token that expires | Operator |
//! | Proposals | Approve, reject or send back a policy's first proposal | Approver |
//! | Conflicts | Resolve a conflict, or decide on a pending change | Staff |
//!
//! Duties are not stored, but derived for each request. `own_keys` are this office's current and former signing keys, by which
//! its own users' edits are recognized.

mod assignee;
mod collector;
mod conflicts;
mod item;
mod policies;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::person::PersonRole;
use fasti_model::command::{
    Act, IsDeadlocked, MayApprove, Members, OwnKeys, POLICIES_AT_ONCE, PolicyRange, SignatureView,
    Subscriptions,
};
use fasti_model::lists::Page;
use fasti_query::Viewer;
use fasti_replication::statement::Role;
use tokio::sync::{Mutex, MutexGuard};

pub use self::assignee::Assignee;
use self::collector::{Collector, PROPOSALS, REPAIRS, REVISIONS, SIGN_OFFS};
use self::conflicts::add_conflicts;
pub use self::item::{Duty, DutyKind, Ended};
use self::policies::{Indexed, PolicyIndex, Rejection};
use crate::token_expiry::Expiring;
use crate::{Client, Handle};

/// Computes duties, and caches the part that requires reading every policy.
#[derive(Default)]
pub struct Duties {
    policies: Mutex<PolicyIndex>,
}

// The public API includes this trait. A panic while reading a policy's notices only leaves their cell empty.
impl std::panic::UnwindSafe for Duties {}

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
        let mut page = Collector::new(after, limit);
        let client = Client::new(handle, assignee.viewer.clone());
        let role = assignee.viewer.role();
        let own_keys = client.ask(OwnKeys).await?;
        let own_office = client.ask(Members).await?.into_iter().find(|member| member.this);
        let Some(own_office) = own_office else { return Ok(page.finish()) };
        if role < PersonRole::Staff {
            return Ok(page.finish());
        }

        // A user's role is limited by the roles of their office.
        let edits_policies = role >= PersonRole::Editor && own_office.roles != [Role::Auditor];
        let approves = client.ask(MayApprove).await?;

        // Only the sections up to the revisions need the index, so later pages skip its update.
        if edits_policies && page.resume(REVISIONS).is_some() {
            let index = self.index(handle).await?;
            add_sign_offs(&index, assignee, &mut page);
            let policies = with_own_work(&index, assignee, &own_keys);
            // All requests share the index's lock, and the revisions can take long: they read histories.
            drop(index);
            add_revisions(handle, &policies, assignee, &own_keys, &mut page).await?;
        }
        if role == PersonRole::Operator {
            add_repairs(handle, &client, &mut page).await?;
        }
        if approves {
            add_proposals(&client, &mut page).await?;
        }
        add_conflicts(&client, assignee, &own_keys, approves, &mut page).await?;
        Ok(page.finish())
    }

    /// Drops the cached policies that have changed, so that an erased text does not wait there for the next request.
    pub(crate) async fn drop_outdated(&self, handle: &Handle) -> Result<(), CommandError> {
        let mut index = self.policies.lock().await;
        if index.policies.is_empty() {
            return Ok(());
        }
        index.mark_stale(&Client::new(handle, Viewer::Office)).await
    }

    /// All of the index as text, so that a test can look for erased content.
    #[cfg(feature = "testing")]
    pub(crate) async fn cached_text(&self) -> String {
        format!("{:?}", self.policies.lock().await)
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

/// Adds the open sign-off requests, by due date.
fn add_sign_offs(index: &PolicyIndex, assignee: &Assignee, page: &mut Collector<'_>) {
    if !assignee.signs_off {
        return;
    }
    let mut all = Vec::from_iter(index.policies.values().flat_map(|policy| &policy.sign_offs));
    all.sort_by_key(|&duty| (&duty.due, &duty.id));
    for duty in all {
        if !page.has_room() {
            break;
        }
        let due = duty.due.as_deref().unwrap_or_default();
        page.add(SIGN_OFFS, &format!("{due}{}", duty.id), duty.clone());
    }
}

/// The policies in which work that the assignee answers for may have been rejected, ended or overruled, by ID.
fn with_own_work(
    index: &PolicyIndex,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
) -> BTreeMap<String, Arc<Indexed>> {
    let is_own = |(office, person): &(OfficeId, Option<String>)| {
        own_keys.contains(office)
            && assignee.answers_for(std::slice::from_ref(person), PersonRole::Editor)
    };
    let own =
        index.policies.iter().filter(|(_, policy)| policy.outline.contributors.iter().any(is_own));
    own.map(|(id, policy)| (id.clone(), Arc::clone(policy))).collect()
}

/// Adds a duty to revise for each piece of the assignee's work that was rejected, ended or overruled.
async fn add_revisions(
    handle: &Handle,
    policies: &BTreeMap<String, Arc<Indexed>>,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
    page: &mut Collector<'_>,
) -> Result<(), CommandError> {
    let office = Client::new(handle, Viewer::Office);
    let mut add_revision = |duty: Duty, authors: &[SignatureView]| {
        if assignee.answers_for_any(authors, own_keys) && !assignee.dismissed.contains(&duty.id) {
            page.add(REVISIONS, &duty.id.clone(), duty);
        }
    };

    for (id, policy) in policies {
        let notices = policy.notices(&office, id).await?;
        for Rejection { duty, authors } in &notices.rejections {
            add_revision(duty.clone(), authors);
        }
        for work in &notices.ended {
            // No user needs a notice of their own act. An operator may have ended a program's work, and a renamed user
            // their own.
            if !assignee.is_signer(&work.by, own_keys) {
                add_revision(Duty::ended(id, &policy.outline.title, work), &work.authors);
            }
        }
        for edit in &notices.overruled {
            let values = assignee.overruled_values(edit, own_keys);
            let authors = Vec::from_iter(values.iter().map(|value| value.by.clone()));
            if let Some(duty) = Duty::overruled(id, &policy.outline.title, edit, values) {
                add_revision(duty, &authors);
            }
        }
    }
    Ok(())
}

/// Adds the failing subscriptions and the expiring API tokens.
async fn add_repairs(
    handle: &Handle,
    client: &Client,
    page: &mut Collector<'_>,
) -> Result<(), CommandError> {
    for subscription in client.ask(Subscriptions {}).await? {
        let cannot_read = handle.services().targets.read_problem(subscription.id).is_some();
        if let Some(duty) = Duty::repair(&subscription, cannot_read) {
            page.add(REPAIRS, &subscription.name, duty);
        }
    }
    for duty in Expiring::all(handle).await?.iter().map(Duty::replace_token) {
        page.add(REPAIRS, &duty.subject.clone(), duty);
    }
    Ok(())
}

/// Adds the first proposals that the user may approve, and those that no approver may.
async fn add_proposals(client: &Client, page: &mut Collector<'_>) -> Result<(), CommandError> {
    let mut next = page.resume(PROPOSALS);
    while page.has_room()
        && let Some(after) = next
    {
        let range = PolicyRange { after, limit: POLICIES_AT_ONCE, proposed: true, approved: false };
        let proposals = client.policies(range).await?;
        // Pending changes and disputes are listed with the conflicts.
        for policy in proposals.items.iter().filter(|policy| !policy.changed && !policy.disputed) {
            let may_approve = policy.may.as_ref().is_none_or(|may| may.contains(&Act::Approve));
            if may_approve {
                page.add(PROPOSALS, &policy.uid, Duty::approve(policy));
                continue;
            }

            if unless_erased(client.ask(IsDeadlocked { policy: policy.uid.clone() }).await)? {
                let duty = Duty::send_back(&policy.policy, &policy.title, &policy.version);
                page.add(PROPOSALS, &policy.uid, duty);
            }
        }
        next = proposals.next;
    }
    Ok(())
}

/// A policy that was erased since it was listed must not fail the whole list.
fn unless_erased<T: Default>(answer: Result<T, CommandError>) -> Result<T, CommandError> {
    match answer {
        Err(CommandError::UnknownPolicy(_)) => Ok(T::default()),
        answer => answer,
    }
}
