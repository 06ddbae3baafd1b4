//! A policy's *reach*: the offices and external systems that have its current version, and the systems that lack it.

use fasti_base::ids::OfficeId;
use fasti_model::command::{
    AwaitsApproval, DeadSystems, MissingSystem, MissingSystems, Reach, ReachView, SkippedSystem,
    SkippedSystems, StatusView, SystemStatus,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::subscriptions::counts::replay_command;
use crate::http::problem::Problem;
use crate::state::AppState;

/// The offices and external systems that have the current version of a policy.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Reach")]
pub(super) struct PolicyReach {
    #[serde(flatten)]
    pub(super) view: ReachView,
    /// Whether a change, a draft or a first proposal awaits approval. A system can then have confirmed without having those terms.
    awaits_approval: bool,
    /// The unconfirmed systems whose delivery of the policy, its meeting or a deadline is or may be dead: it has failed for five
    /// days, and is still retried.
    dead: Vec<DeadSystem>,
    /// The systems that are not sent the policy, because they are registered at an office outside its audience. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    skipped: Vec<SkippedSystem>,
    /// The systems that should have the policy, and need a replay to get it. They count in no total. Absent if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    missing: Vec<SystemToReplay>,
}

/// A system that is missing a policy.
#[derive(Serialize, JsonSchema)]
struct SystemToReplay {
    #[serde(flatten)]
    system: MissingSystem,
    /// The command to run at the system's office.
    remedy: String,
}

/// A system with a dead delivery.
#[derive(Serialize, JsonSchema)]
struct DeadSystem {
    /// Its office's public key.
    office: OfficeId,
    /// The system's name.
    system: String,
    /// False if the dead delivery may be another event's, because other offices report only counts.
    certain: bool,
}

pub(super) async fn read(
    app: &AppState,
    policy: String,
    status: &StatusView,
) -> Result<PolicyReach, Problem> {
    // In the other order, an approval in between would seem to be confirmed.
    let awaits_approval = app.handle.ask(AwaitsApproval { policy: policy.clone() }).await?;
    let view = app.handle.ask(Reach { policy }).await?;
    let dead_here = app.handle.ask(DeadSystems { uid: view.uid.clone() }).await?;
    let dead = dead_systems(&view, status, |name| dead_here.contains(name));

    let skipped = app.handle.ask(SkippedSystems { uid: view.uid.clone() }).await?;
    let missing = app.handle.ask(MissingSystems { uid: view.uid.clone() }).await?;
    let missing = missing.into_iter().map(|system| {
        let remedy = replay_command(&system.system, system.outdated.as_deref());
        SystemToReplay { system, remedy }
    });

    Ok(PolicyReach { view, awaits_approval, dead, skipped, missing: missing.collect() })
}

/// The unconfirmed systems that have, or may have, a dead delivery of the policy.
fn dead_systems(
    view: &ReachView,
    status: &StatusView,
    is_dead_here: impl Fn(&String) -> bool,
) -> Vec<DeadSystem> {
    let mut dead = Vec::new();
    for reach in &view.offices {
        let office = reach.office;
        let is_own = office == status.office;
        for system in reach.systems.iter().filter(|system| system.status != SystemStatus::Confirmed)
        {
            // Another office reports only how many of a system's deliveries are dead, not which.
            let may_be_dead = if is_own {
                is_dead_here(&system.name)
            } else {
                let mut failing = status.systems.iter().filter(|counts| counts.dead > 0);
                failing.any(|counts| counts.office == office && counts.name == system.name)
            };
            if may_be_dead {
                dead.push(DeadSystem { office, system: system.name.clone(), certain: is_own });
            }
        }
    }
    dead
}
