//! The external systems that would get a policy if its audience included their node's office.
//!
//! For example, Denver's payroll system is registered at Boston's node. It is then *skipped* by a policy for Denver alone.

use fasti_base::ids::OfficeId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::SkippedSystem;
use fasti_policy::timeline::Timeline;
use fasti_replication::statement::Role;

use crate::concern::Concern;
use crate::notice::{Listing, OfficeStatus, ReportedSystem};
use crate::{Outbox, StepContext, status};

/// The maximum number of systems, and of offices, that a warning names.
const NAMED_MAX: usize = 10;

/// The skipped systems of all offices.
pub fn systems(cx: StepContext<'_>, uid: &str) -> Vec<SkippedSystem> {
    let Some(concern) = Concern::of(cx.state, uid, cx.now.wall) else {
        return Vec::new();
    };

    let mut skipped = Vec::new();
    for (office, member) in
        cx.state.log.roster().members_in_use().filter(|(key, _)| concern.skips(key))
    {
        let mut systems = systems_at(cx, office);
        // A system that has yet to confirm the cancellation is listed as pending instead.
        systems.retain(|system| {
            !concern.uids.iter().any(|uid| matches!(system.listing(uid), Listing::Unconfirmed(_)))
        });
        skipped.extend(interested(&concern, systems).map(|system| SkippedSystem {
            office: *office,
            office_name: member.name.clone(),
            system,
            _non_exhaustive: (),
        }));
    }
    skipped
}

/// Warns if a policy skips a system of this node while an office in its audience has none. That system may be the office's.
pub fn warning(cx: StepContext<'_>, outbox: &Outbox, uid: &str) -> Option<Warning> {
    let StepContext { state, now, .. } = cx;
    let log = state.log;
    // Most publications end here, without the cost of reading the policy's history.
    if outbox.queues.is_empty() {
        return None;
    }

    let timeline = Timeline::of(state.event(uid)?.event.object());
    let is_in_audience = |key: &OfficeId| {
        timeline.covers_nearest(&log.roster().identity(key), state.calendars.today())
    };
    if is_in_audience(&log.admitted_key()) {
        return None;
    }

    let concern = Concern::of(state, uid, now.wall)?;
    let skipped = quoted_list(interested(&concern, status::current(outbox, log).systems))?;
    let unserved = log.roster().members_in_use().filter(|(key, member)| {
        is_in_audience(key)
            && member.roles != [Role::Auditor]
            && !systems_at(cx, key).iter().any(ReportedSystem::gets_policies)
    });
    let unserved = quoted_list(unserved.map(|(_, member)| member.name.clone()))?;

    let own = log.name_of(&log.office());
    Some(Warning::new(
        WarningKind::NotDelivered,
        format!(
            "this audience skips the systems registered at {own:?} ({skipped}), and no system is registered at {unserved}; \
         register each system at its own office's node, or add {own:?} to the audience"
        ),
    ))
}

fn systems_at(cx: StepContext<'_>, office: &OfficeId) -> Vec<ReportedSystem> {
    OfficeStatus::latest(cx.gossip, office).map_or_else(Vec::new, |status| status.systems)
}

/// The names of the systems whose filters select the policy.
fn interested(concern: &Concern<'_>, systems: Vec<ReportedSystem>) -> impl Iterator<Item = String> {
    let selected = systems.into_iter().filter(|system| concern.coverage(system).is_sent());
    selected.map(|system| system.name)
}

/// Joins the first names for a message. `None` if there are none.
fn quoted_list(mut names: impl Iterator<Item = String>) -> Option<String> {
    let first = Vec::from_iter(names.by_ref().take(NAMED_MAX).map(|name| format!("{name:?}")));
    if first.is_empty() {
        return None;
    }
    let more = if names.next().is_some() { " and more" } else { "" };
    Some(first.join(", ") + more)
}
