//! Describes resources, such as rooms: each one's owner, its address for invitations, and the actions that the user can take.
//!
//! A resource's description and owner come from its register ([`ResourceBookings`]).

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_base::ids::ResourceId;
use fasti_base::person::PersonRole;
use fasti_booking::ResourceBookings;
use fasti_events::address;
use fasti_model::{Act, ResourceView};
use fasti_replication::statement::Role;
use fasti_state::State;
use fasti_state::rules::{bookings, permissions};

use super::owner;
use crate::viewer::Context;

/// Describes one resource, or fails if it is unknown.
pub fn resource(cx: Context<'_>, id: &ResourceId) -> Result<ResourceView, CommandError> {
    let register = bookings::register(cx.state.calendars, id)?;
    Ok(resource_view(cx, register, &shared_addresses(cx.state)))
}

/// All resources, by name.
pub fn resources(cx: Context<'_>) -> Vec<ResourceView> {
    let shared = shared_addresses(cx.state);
    let registers = cx.state.calendars.bookings().registers();
    let mut all: Vec<_> = registers.map(|register| resource_view(cx, register, &shared)).collect();
    all.sort_by(|a, b| (&a.description.name, a.id).cmp(&(&b.description.name, b.id)));
    all
}

/// Addresses that follow from the names of several resources.
fn shared_addresses(state: State<'_>) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let registers = state.calendars.bookings().registers();
    let all = registers.map(|register| address::of_resource(&register.description().name, None));
    all.filter(|address| !seen.insert(address.clone())).collect()
}

fn resource_view(
    cx: Context<'_>,
    register: ResourceBookings<'_>,
    shared: &BTreeSet<String>,
) -> ResourceView {
    let actor = cx.actor;
    let log = cx.state.log;
    let id = register.id;
    let description = register.description().clone();
    let is_own = register.owner() == log.origin().first_key();
    let may = permissions::actions(
        log,
        actor,
        [
            (Act::Edit, PersonRole::Editor, is_own),
            (Act::Assign, PersonRole::Operator, is_own || log.has_role(Role::Admin)),
            (Act::Book, PersonRole::Staff, !register.is_retired()),
        ],
    );

    // If Denver and Boston both have a "Board Room", each address also has its resource's ID.
    let is_shared = shared.contains(&address::of_resource(&description.name, None));
    let address = address::of_resource(&description.name, is_shared.then_some(&id));
    let owner = owner(log, &register.owner());
    ResourceView { id, description, address, owner, retired: register.is_retired(), may }
}
