//! The external systems of all offices, each with one word for whether it is up to date.

use axum::Json;
use fasti_base::ids::OfficeId;
use fasti_model::command::{MemberView, StatusView, StatusWithoutConflicts, Subscriptions};
use jiff::Timestamp;
use schemars::JsonSchema;
use serde::Serialize;

use crate::doctor::condition::{Condition, Contact, Signs};
use crate::http::operation::Doc;
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::missing_policies::{Lacks, MissingPolicy};
use crate::state::AppState;

/// An external system, and whether it is up to date.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SystemSummary {
    /// The delivering office.
    office: OfficeId,
    /// That office's name.
    office_name: String,
    /// The system's name.
    name: String,
    condition: Condition,
    /// The number of deliveries that are queued or being retried.
    pending: u64,
    /// The number of deliveries that have failed for five days.
    dead: u64,
    /// The number of policies that it lacks or may lack, and gets only through a replay.
    missing: u64,
    /// The first ten of them.
    missing_policies: Vec<MissingPolicy>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct SystemList {
    /// Sorted by their offices' names, and then by their own.
    systems: Vec<SystemSummary>,
    #[serde(flatten)]
    next: Next,
}

/// A system before its missing policies are known.
struct Found {
    office: OfficeId,
    office_name: String,
    name: String,
    signs: Signs,
}

pub(crate) const LIST: Doc =
    Doc::new("listSystems", "List all offices' external systems, and whether each is up to date")
        .details("With more than 256 policies, the missing ones are counted less often.");

pub(crate) async fn list(app: AppState, paging: Paging) -> Result<Json<SystemList>, Problem> {
    // In the other order, a replay that starts in between would seem to be finished.
    let lacks = app.missing_policies.read(&app.handle).await?;
    let status = app.handle.ask(StatusWithoutConflicts).await?;

    let mut found = of_other_offices(&status);
    for subscription in app.handle.ask(Subscriptions).await? {
        let has_read_error = app.handle.services().targets.read_problem(subscription.id).is_some();
        found.push(Found {
            office: status.office,
            office_name: status.name.clone(),
            signs: Signs::own(&subscription, has_read_error),
            name: subscription.name,
        });
    }

    let key =
        |system: &Found| format!("{}\0{}\0{}", system.office_name, system.name, system.office);
    found.sort_by_cached_key(key);
    let (page, next) = paging.page(found, key)?;
    let systems = page.into_iter().map(|system| summary(system, &lacks)).collect();
    Ok(Json(SystemList { systems, next }))
}

fn of_other_offices(status: &StatusView) -> Vec<Found> {
    let mut found = Vec::new();
    for member in status.members.iter().filter(|member| !member.this && !member.unused_key) {
        for system in status.systems.iter().filter(|system| system.office == member.office) {
            found.push(Found {
                office: system.office,
                office_name: system.office_name.clone(),
                name: system.name.clone(),
                signs: Signs { contact: contact(member), ..Signs::reported(system) },
            });
        }
    }
    found
}

fn contact(member: &MemberView) -> Contact {
    if !member.connected {
        Contact::Lost
    } else if member.behind > 0 {
        Contact::Behind
    } else {
        Contact::Current
    }
}

fn summary(found: Found, lacks: &Lacks) -> SystemSummary {
    let Found { office, office_name, name, signs } = found;
    let lack = lacks.get(&(office, name.clone())).cloned().unwrap_or_default();
    let signs = Signs { gap: lack.gap, ..signs };

    SystemSummary {
        office,
        office_name,
        name,
        condition: Condition::of(&signs, Timestamp::now().as_millisecond()),
        pending: signs.pending,
        dead: signs.dead,
        missing: lack.count,
        missing_policies: lack.examples,
    }
}
