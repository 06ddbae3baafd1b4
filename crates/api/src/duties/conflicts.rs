//! Selects the conflicts and pending changes that are an assignee's duties.
//!
//! Many users *may* resolve a conflict, but only a few are asked to. Approvers get the decisions that need an approver. Any other
//! conflict goes to the users at this office who wrote one of its values, or to the operators if none of them can act.
//! `own_keys` are this office's current and former signing keys.

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::person::{Person, PersonRole};
use fasti_model::command::{
    CONFLICTS_AT_ONCE, ConflictCard, ConflictCards, ConflictKind, ConflictView, ConflictsQuery,
    IsDeadlocked, ReadScope, RetractedBy,
};
use fasti_model::lists::ListConflicts;
use fasti_query::Viewer;
use fasti_reports::planned;

use super::collector::{CONFLICTS, Collector};
use super::item::POLICY_PREFIX;
use super::{Assignee, Duty, unless_erased};
use crate::Client;

/// Adds the conflicts and pending changes that the assignee should decide. `approves` says whether they are an approver.
pub(super) async fn add_conflicts(
    client: &Client,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
    approves: bool,
    page: &mut Collector<'_>,
) -> Result<(), CommandError> {
    let mut next = page.resume(CONFLICTS);
    while page.has_room()
        && let Some(after) = next
    {
        let query = ConflictsQuery { to_decide: Some(true), after };
        let conflicts = client.page(ListConflicts::new(query, CONFLICTS_AT_ONCE)).await?;
        for conflict in conflicts.items {
            let id = conflict.id.clone();
            if let Some(duty) = duty_for(client, assignee, own_keys, approves, conflict).await? {
                page.add(CONFLICTS, &id, duty);
            }
        }
        next = conflicts.next;
    }
    Ok(())
}

/// The assignee's duty for a conflict or a pending change, if they have one.
async fn duty_for(
    client: &Client,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
    approves: bool,
    conflict: ConflictView,
) -> Result<Option<Duty>, CommandError> {
    let is_duty = match conflict.kind {
        // Any editor can discard a pending change, but it waits for an approver.
        ConflictKind::Approval if approves => return approval(client, conflict).await,
        ConflictKind::Approval => false,
        ConflictKind::Dispute => approves,
        _ if approves && awaits_approval(client, &conflict).await? => true,
        _ => is_assigned(client, assignee, own_keys, &conflict).await?,
    };
    Ok(is_duty.then(|| Duty::of_conflict(conflict)))
}

/// An approver's duty to decide on a policy's pending changes, if they may approve any of them or no approver may.
///
/// If Dana changes the budget and Maria the title, neither may approve the whole policy. Each is asked about the other's change.
async fn approval(client: &Client, conflict: ConflictView) -> Result<Option<Duty>, CommandError> {
    let may_approve_all =
        conflict.choices.iter().any(|choice| choice.may && choice.keep == "approve");
    let uid = conflict.uid.clone();

    let duty = if may_approve_all {
        Duty::of_conflict(conflict)
    } else if let Some(part) = card(client, &conflict).await?.and_then(|card| card.approvable_part)
    {
        Duty::approve_part(conflict, &part)
    } else {
        let is_deadlocked = unless_erased(client.ask(IsDeadlocked { policy: uid.clone() }).await)?;
        let policy = uid.strip_prefix(POLICY_PREFIX).unwrap_or(&uid);
        return Ok(is_deadlocked.then(|| Duty::send_back(policy, &conflict.title, &conflict.id)));
    };

    Ok(Some(match unless_erased(client.ask(RetractedBy { policy: uid }).await)? {
        Some(by) => duty.retracted_by(&by),
        None => duty,
    }))
}

/// Whether a side of the conflict is a request to the approvers, even one that the working copy does not show.
async fn awaits_approval(client: &Client, conflict: &ConflictView) -> Result<bool, CommandError> {
    if !matches!(conflict.kind, ConflictKind::Field | ConflictKind::Time | ConflictKind::Cancelled)
    {
        return Ok(false);
    }
    Ok(card(client, conflict).await?.is_some_and(|card| card.awaits_approval))
}

/// `None` if the conflict has ended since it was listed.
async fn card(
    client: &Client,
    conflict: &ConflictView,
) -> Result<Option<ConflictCard>, CommandError> {
    let cards = client.ask(ConflictCards { conflicts: vec![conflict.clone()] }).await?;
    Ok(cards.into_iter().flatten().next())
}

/// Whether the assignee should resolve a conflict that they are allowed to resolve.
async fn is_assigned(
    client: &Client,
    assignee: &Assignee,
    own_keys: &BTreeSet<OfficeId>,
    conflict: &ConflictView,
) -> Result<bool, CommandError> {
    let skipped = match conflict.kind {
        // The owner of the booking that kept the room has nothing to do.
        ConflictKind::Booking => conflict.values.len().saturating_sub(1),
        _ => 0,
    };
    let local =
        conflict.values.iter().skip(skipped).filter(|value| own_keys.contains(&value.office));
    let mut authors: Vec<_> = local.map(|value| value.person.clone()).collect();

    // For a moved event, this office's first editor of it answers too.
    if conflict.kind == ConflictKind::Moved && !assignee.answers_for(&authors, PersonRole::Staff) {
        let history = client.read_planned(ReadScope::One(conflict.uid.clone()), |plan, disk| {
            planned::history_page(plan, disk, None, usize::MAX)
        });
        let creation =
            history.await?.items.into_iter().find(|edit| own_keys.contains(&edit.by.office));
        authors.extend(creation.map(|edit| edit.by.person));
    }

    let needed = role_to_resolve(client, assignee, conflict, &authors).await?;
    Ok(assignee.answers_for(&authors, needed))
}

/// The least role with which one of these authors can resolve a conflict. A former editor who is now staff can resolve only the
/// conflicts of their own events.
async fn role_to_resolve(
    client: &Client,
    assignee: &Assignee,
    conflict: &ConflictView,
    authors: &[Option<String>],
) -> Result<PersonRole, CommandError> {
    let mut needed = PersonRole::Editor;
    let is_staff = |name: &&String| assignee.roles.get(*name) == Some(&PersonRole::Staff);
    for name in authors.iter().flatten().filter(is_staff) {
        let person = Person { name: name.clone(), role: PersonRole::Staff };
        let author = Client::new(client, Viewer::Person(person));
        let uid = conflict.uid.clone();
        if author.read(move |reader| reader.owns_event(&uid).map_err(CommandError::from)).await? {
            needed = PersonRole::Staff;
        }
    }
    Ok(needed)
}
