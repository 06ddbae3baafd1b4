//! Commands that invite, admit, edit and remove offices, and change their keys.
//!
//! The roster lists keys ([`OfficeId`]), and one office can have two: after a rotation, its new and its old key are both members
//! until the old one is removed. If an office has lost its key, an admin replaces it instead. [`invite`] records a ticket, and
//! [`admit`] redeems it.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Who, invalid, only};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_model::command::{EditMember, OfficeView, ReplaceKey};
use fasti_query::views;
use fasti_replication::membership::roster::tickets::{TicketFault, is_sound};
use fasti_replication::statement::{
    Admit, Amend, Invite, KEY_REPLACEMENT, Remove, Replace, Role, Succeed, WRITERS,
};
use fasti_state::rules::permissions::check_admin;

use super::found::check_name;
use crate::handlers::namesakes;
use crate::transaction::Transaction;

/// Makes a ticket valid, and returns the network that it is for. Only an admin may.
pub fn invite(tx: &mut Transaction<'_>, invite: Invite) -> Result<NetworkId, CommandError> {
    check_name(&invite.name)?;
    check_admin(tx.log(), "invite")?;
    if !is_sound(&invite) {
        return Err(invalid(
            "roles",
            "roles must be admin, approver, office or auditor, without duplicates",
        ));
    }
    // A stored ticket may have such roles, and its revocation repeats them.
    let is_revocation = invite.expires == Invite::REVOKED;
    let is_contradictory = invite.roles.contains(&Role::Auditor) && invite.roles.len() > 1;
    if is_contradictory && !is_revocation {
        return Err(invalid("roles", "an auditor only reads, so it can have no other role"));
    }
    namesakes::check_office(tx, &invite.name, None)?;
    tx.append(invite)?;
    Ok(tx.log().network())
}

/// Admits the office that presents a ticket. A retry succeeds without writing.
pub fn admit(tx: &mut Transaction<'_>, admit: Admit) -> Result<(), CommandError> {
    let roster = tx.log().roster();
    let context = tx.log().context();
    let is_retry = roster.is_used_by(&admit.ticket, &admit.office)
        && roster.member(&admit.office).is_some()
        && admit.is_proved(context.network, context.verifier);
    if is_retry {
        return Ok(());
    }
    if roster.is_revoked(&admit.ticket) {
        return Err(CommandError::Ticket("it has been revoked"));
    }

    let tips: Vec<_> = context.graph.tips().collect();
    match roster.check_admit(&context, &admit, &tips, tx.time()) {
        Ok(()) => tx.append(admit).map(drop),
        // A member that lost its disk and kept its key needs no new admission.
        Err(TicketFault::Member) => Ok(()),
        Err(fault) => Err(CommandError::Ticket(fault.as_str())),
    }
}

/// Writes one amendment for each of the office's keys that differs from the request.
pub fn edit(tx: &mut Transaction<'_>, edit: EditMember) -> Result<(), CommandError> {
    let log = tx.log();
    let roster = log.roster();
    check_admin(log, "change an office's role or name")?;
    edit.name.as_deref().map(check_name).transpose()?;
    if roster.member(&edit.office).is_none() {
        return Err(CommandError::UnknownMember(edit.office.to_string()));
    }

    let keys = roster.office_keys(&edit.office);
    let mut amendments = Vec::new();
    for (office, member) in keys.iter().filter_map(|key| Some((*key, roster.member(key)?))) {
        let RoleChanges { grant, revoke } = role_changes(&member.roles, &edit)?;
        if keys.contains(&log.office()) && revoke.contains(&Role::Admin) {
            return Err(CommandError::NotAllowed(
                "an admin cannot give up its own admin role, because no admin might remain; \
                 make another office an admin, and have that office change this one's role"
                    .into(),
            ));
        }
        let name = edit.name.clone().filter(|name| *name != member.name);
        amendments.push(Amend { office, name, grant, revoke });
    }

    if let Some(name) = &edit.name {
        namesakes::check_office(tx, name, Some(&edit.office))?;
    }
    amendments.retain(|amend| !amend.is_empty());
    amendments.into_iter().try_for_each(|amend| tx.append(amend).map(drop))
}

#[derive(Default)]
struct RoleChanges {
    grant: Vec<Role>,
    revoke: Vec<Role>,
}

/// An auditor only reads, and all other roles write. The edit's `role` decides whether the office is an admin. It leaves the
/// approver role as it is, unless it is that role or `approver` is set.
fn role_changes(current: &[Role], edit: &EditMember) -> Result<RoleChanges, CommandError> {
    let writes = current != [Role::Auditor];
    let will_write = edit.role.map_or(writes, |role| role != Role::Auditor);
    let approver = match (edit.role, edit.approver) {
        (_, Some(true)) if !will_write => {
            return Err(invalid("approver", "an auditor cannot approve; set the role to office"));
        }
        (Some(Role::Approver), Some(false)) => {
            return Err(invalid("approver", "false contradicts the role approver; use office"));
        }
        (Some(Role::Approver), _) => Some(true),
        (_, approver) => approver,
    };

    let mut changes = RoleChanges::default();
    if !will_write {
        if writes {
            changes.revoke = WRITERS.to_vec();
        }
        return Ok(changes);
    }

    // `None` leaves a role as it is.
    let admin = edit.role.map(|role| role == Role::Admin);
    for (role, wanted) in [(Role::Admin, admin), (Role::Approver, approver)] {
        match (current.contains(&role), wanted) {
            (false, Some(true)) => changes.grant.push(role),
            (true, Some(false)) => changes.revoke.push(role),
            _ => {}
        }
    }
    if !writes {
        changes.grant.push(Role::Office);
    }
    Ok(changes)
}

/// Removes a member from the network.
pub fn remove(tx: &mut Transaction<'_>, office: OfficeId) -> Result<(), CommandError> {
    let log = tx.log();
    let roster = log.roster();
    if let Some(removed) = roster.removed().get(&office) {
        let how = views::was_removed(log, removed);
        return Err(CommandError::NotAllowed(format!("there is nothing to do: {how}")));
    }
    if roster.member(&office).is_none() {
        return Err(CommandError::UnknownMember(office.to_string()));
    }

    let own = log.office();
    let is_admin = log.has_role(Role::Admin);
    let is_own_key = |key: &OfficeId| *key == own || roster.succeeds(&own, key);
    if !is_admin && !is_own_key(&office) {
        return Err(only(Who::Admins, "remove other offices"));
    }
    if is_admin && office == own {
        return Err(CommandError::NotAllowed(
            "an admin cannot remove its own office, because the network could be left without an admin; ask another admin, or \
             invite one"
                .into(),
        ));
    }

    let mut keys = BTreeSet::from([office]);
    // Removing an office removes all its keys. After a rotation, an office removes only its old key.
    if !roster.succeeds(&own, &office) {
        let others = roster.office_keys(&office).into_iter();
        keys.extend(others.filter(|key| *key != own && roster.member(key).is_some()));
    }
    if !is_admin && !keys.iter().all(is_own_key) {
        return Err(only(Who::Admins, "remove an office that has more than one key"));
    }
    keys.into_iter().try_for_each(|office| tx.append(Remove { office }).map(drop))
}

/// Names the key that succeeds this office's own.
pub fn rotate_key(tx: &mut Transaction<'_>, succeed: Succeed) -> Result<(), CommandError> {
    let own = tx.log().office();
    let roster = tx.log().roster();
    let context = tx.log().context();
    let tips: Vec<_> = context.graph.tips().collect();
    if roster.has_successor(context.graph, &own, &tips) {
        return Err(CommandError::Ticket(
            "this office already has a new key; restart its node to use it",
        ));
    }
    let is_in_use = roster.known(&succeed.office).is_some();
    if is_in_use || !succeed.is_proved(context.network, &own, context.verifier) {
        return Err(invalid(
            "office",
            "the new key is already in use, or its signature is invalid",
        ));
    }

    // An office can have two keys at a time, so the one before the current one goes first.
    for office in roster.old_keys(&own) {
        tx.append(Remove { office })?;
    }
    tx.append(succeed).map(drop)
}

/// Gives another office the new key that it has requested. Only an admin may.
pub fn replace_key(
    tx: &mut Transaction<'_>,
    ReplaceKey { office, request }: ReplaceKey,
) -> Result<OfficeView, CommandError> {
    let log = tx.log();
    let roster = log.roster();
    check_admin(log, "replace an office's key")?;
    log.levels().require(log.graph(), KEY_REPLACEMENT)?;
    if !roster.is_admitted(&office) {
        return Err(CommandError::UnknownMember(office.to_string()));
    }
    if log.is_own_key(&office) {
        return Err(CommandError::NotAllowed(
            "an admin cannot replace its own key; ask another admin, or use `fasti key rotate`"
                .into(),
        ));
    }

    let office = roster.current_key(&office);
    if !roster.is_same_office(&request.previous, &office) {
        let found = log.label(&request.previous);
        let expected = log.label(&office);
        return Err(invalid("request", format!("it is for {found}, not for {expected}")));
    }

    let is_retry = office == request.key && roster.member(&office).is_some();
    if !is_retry {
        if roster.known(&request.key).is_some() || !request.is_proved(log.context().verifier) {
            return Err(invalid(
                "request",
                "its key has been used before, or its signature is invalid",
            ));
        }
        tx.append(Replace { office, request })?;
    }
    Ok(views::offices::one(tx.log(), &office))
}
