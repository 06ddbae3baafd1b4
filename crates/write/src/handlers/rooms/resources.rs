//! Commands that define resources, change or retire them, and reassign them.
//!
//! One office owns each resource, and grants its bookings.

use fasti_base::error::{CommandError, Who, invalid, only};
use fasti_base::ids::{OfficeId, ResourceId, is_name};
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::{NewResource, ResourceEdit};
use fasti_replication::bodies::resource::{
    Assign, BUFFER_MAX, CAPACITY_MAX, Define, Describe, Description, RETIREMENT, Reservation,
    Retire, Terms,
};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::rules::collisions::warnings;
use fasti_state::rules::{bookings, names};

use crate::transaction::Transaction;

/// Adds a resource, which this office owns unless the request names another.
pub fn add(tx: &mut Transaction<'_>, new: NewResource) -> Result<ResourceId, CommandError> {
    let NewResource { description, owner } = new;
    check_description(&description)?;
    let owner = owner.unwrap_or_else(|| tx.log().office());
    check_owner(tx.log(), &owner)?;
    tx.refresh_bookings();
    check_unused(tx, &description.name, None)?;

    let id = ResourceId(tx.append(Reservation::Define(Define { description, owner }))?.0);
    if tx.calendars().bookings().register(&id).is_none() {
        let problem = "this office has reached its resource limit";
        return Err(CommandError::NotAllowed(problem.into()));
    }
    Ok(id)
}

/// Changes the resource with this name, and returns its ID.
pub fn edit(
    tx: &mut Transaction<'_>,
    name: &str,
    edit: ResourceEdit,
) -> Result<ResourceId, CommandError> {
    tx.refresh_bookings();
    let log = tx.log();
    let resource = bookings::find(tx.calendars(), name)?;
    let register = bookings::register(tx.calendars(), &resource)?;

    let old = register.description();
    let description = edited(old, &edit);
    check_description(&description)?;
    if description.name != old.name {
        check_unused(tx, &description.name, Some(&old.name))?;
    }

    let is_smaller = description.terms.capacity < old.terms.capacity;
    let office = log.origin().first_key();
    let owner = register.owner();
    if let Some(new_owner) = &edit.owner {
        check_transfer(tx, &owner, new_owner)?;
    }

    let new_owner = edit.owner.filter(|key| !log.roster().is_same_office(&owner, key));
    let takes_over = new_owner.is_some_and(|key| log.is_own_key(&key));
    let describe = (description != *old).then_some(Describe { resource, description });
    let retire = edit.retired.filter(|is_retired| *is_retired != register.is_retired());
    let changes_resource = describe.is_some() || retire.is_some();
    if changes_resource && owner != office && !takes_over {
        return Err(not_the_owner(log, &owner));
    }
    if retire.is_some() {
        log.levels().require(log.graph(), RETIREMENT)?;
    }

    // A former member grants nothing, so its resources can be assigned without a loss.
    let is_takeover = new_owner.is_some() && owner != office && log.roster().has_member(&owner);
    if is_takeover {
        tx.require_confirmation(vec![takeover(log, &old.name, &owner)])?;
    }

    let assign = new_owner.map(|owner| Assign { resource, owner, after: register.owned_since() });
    let describe = describe.map(Reservation::Describe);
    let assign = assign.map(Reservation::Assign);
    let retire = retire.map(|is_retired| Reservation::Retire(Retire { resource, is_retired }));

    // Only the owner can change a resource: before handing it over, or after taking it over.
    let statements =
        if owner == office { [describe, retire, assign] } else { [assign, describe, retire] };
    for statement in statements.into_iter().flatten() {
        tx.append(statement)?;
    }
    tx.refresh_bookings();

    let register = bookings::register(tx.calendars(), &resource)?;
    if is_smaller && let Some(warning) = warnings::of_capacity(tx.state(), register, tx.time()) {
        tx.warn(warning);
    }
    Ok(resource)
}

fn edited(old: &Description, edit: &ResourceEdit) -> Description {
    Description {
        name: edit.name.as_ref().unwrap_or(&old.name).clone(),
        kind: edit.kind.unwrap_or(old.kind),
        terms: Terms {
            capacity: edit.capacity.unwrap_or(old.terms.capacity),
            before: edit.before.unwrap_or(old.terms.before),
            after: edit.after.unwrap_or(old.terms.after),
        },
    }
}

/// An operator can transfer their office's resource or, at an admin office, any resource.
fn check_transfer(
    tx: &Transaction<'_>,
    owner: &OfficeId,
    new_owner: &OfficeId,
) -> Result<(), CommandError> {
    let log = tx.log();
    tx.actor().require(PersonRole::Operator, "change a resource's owner")?;
    check_owner(log, new_owner)?;

    if *owner != log.origin().first_key() && !log.has_role(Role::Admin) {
        let name = log.current_name(owner);
        let action =
            format!("take over another office's resource; its owner, {name}, can transfer it");
        return Err(only(Who::Admins, &action));
    }
    Ok(())
}

fn takeover(log: &Replica, resource: &str, owner: &OfficeId) -> Warning {
    let owner = log.current_name(owner);
    let text = format!(
        "this takes {resource:?} over from {owner}, and can displace the bookings that this office has not received from there; to keep them all, have {owner} hand it over"
    );
    Warning::new(WarningKind::Takeover, text)
}

fn not_the_owner(log: &Replica, owner: &OfficeId) -> CommandError {
    let name = log.current_name(owner);
    CommandError::NotAllowed(if log.roster().has_member(owner) {
        format!("only its owner, {name}, can change it")
    } else {
        format!(
            "its owner, {name}, is no longer a member; an admin must assign it to another office first"
        )
    })
}

fn check_owner(log: &Replica, office: &OfficeId) -> Result<(), CommandError> {
    match log.roster().member(office) {
        Some(member) if member.roles == [Role::Auditor] => {
            Err(invalid("owner", "an auditor is read-only and cannot grant bookings"))
        }
        Some(_) => Ok(()),
        None => Err(CommandError::UnknownMember(office.to_string())),
    }
}

/// A location names a room in any letter case, so that does not tell two apart. `old_name` is that of a renamed resource.
fn check_unused(
    tx: &Transaction<'_>,
    name: &str,
    old_name: Option<&str>,
) -> Result<(), CommandError> {
    let registers = tx.calendars().bookings().registers();
    let mut taken = registers.map(|register| register.description().name.as_str());
    match taken.find(|other| Some(*other) != old_name && names::is_same_name(other, name)) {
        Some(other) => Err(invalid("name", format!("resource {other:?} already exists"))),
        None => Ok(()),
    }
}

fn check_description(description: &Description) -> Result<(), CommandError> {
    if description.is_sound() {
        return Ok(());
    }
    if !is_name(&description.name) {
        return Err(invalid("name", "a name must be 1 to 200 bytes without control characters"));
    }
    let problem = format!(
        "the capacity must be 1 to {CAPACITY_MAX}, and a buffer at most {BUFFER_MAX} seconds"
    );
    Err(invalid("capacity", problem))
}
