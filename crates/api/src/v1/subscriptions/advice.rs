//! Warns of settings with which a system acts on other terms than the adopted ones.

use fasti_core::internal::loses_changes;
use fasti_core::outbox::{Direction, Filter, Subscription, Target};
use fasti_core::policy::{POLICIES, PolicyKind};

const UNAPPROVED: &str = "this system gets changes to policies before they are approved; to send a change only once it is approved, set the option effective=true";
const NO_LONGER_SENT: &str = "this system is no longer sent changes, so it can keep an outdated version; a policy's status then names it as missing, and its deliveries as behind, until you restore its direction and replay them";

/// The warnings for a new subscription.
pub(super) fn warnings(filter: &Filter, target: &Target) -> Vec<String> {
    let unapproved = gets_unapproved(filter, target).then(|| UNAPPROVED.to_owned());
    let outdated = outdated_warning(&left_out(filter, target));
    unapproved.into_iter().chain(outdated).collect()
}

/// The warnings for an edit. It repeats none that the earlier settings had.
pub(super) fn edit_warnings(
    before: &Subscription,
    filter: &Filter,
    target: &Target,
) -> Vec<String> {
    let may_have_copies = gets_copies(&before.filter, &before.target);
    if target.direction() == Direction::Receive {
        let keeps_copies = may_have_copies && target.url == before.target.url;
        return keeps_copies.then(|| NO_LONGER_SENT.to_owned()).into_iter().collect();
    }

    let is_newly_unapproved =
        gets_unapproved(filter, target) && !gets_unapproved(&before.filter, &before.target);
    let unapproved = is_newly_unapproved.then(|| UNAPPROVED.to_owned());

    let known = left_out(&before.filter, &before.target);
    let mut omissions = left_out(filter, target);
    if omissions.iter().all(|omission| known.contains(omission)) {
        omissions.clear();
    }

    // A filter for only events is harmless to a new system, but not to one that has policies already.
    if may_have_copies && loses_changes(&before.filter, filter) {
        omissions.push("changes that the system got until now");
    }
    unapproved.into_iter().chain(outdated_warning(&omissions)).collect()
}

fn gets_unapproved(filter: &Filter, target: &Target) -> bool {
    let takes_calendar = filter.calendars.is_empty() || filter.calendars.contains(POLICIES);
    let gets_policies = target.direction() != Direction::Receive
        && takes_calendar
        && filter.room.is_none()
        && PolicyKind::ALL.iter().any(|kind| filter.accepts(kind.as_str()));
    gets_policies && !filter.approved && !target.shows_effective()
}

fn outdated_warning(omissions: &[&str]) -> Option<String> {
    (!omissions.is_empty()).then(|| {
        format!(
            "this filter leaves out {}, so the system can keep an outdated version; \
             a policy's status then names it as missing, and its deliveries as behind",
            omissions.join(", ")
        )
    })
}

/// The changes that a system is not sent, although it can have a copy that they outdate.
fn left_out(filter: &Filter, target: &Target) -> Vec<&'static str> {
    if !gets_copies(filter, target) {
        return Vec::new();
    }

    let mut omissions = omitted_types(filter);
    if !filter.offices.is_empty() {
        omissions.push("other offices' changes");
    }
    // Users move events between calendars, but a policy is published into its own.
    if filter.calendars.iter().any(|calendar| calendar != POLICIES) {
        omissions.push("changes to an event that moves to another calendar");
    }
    omissions
}

/// Whether a system is sent anything but cancellations.
fn gets_copies(filter: &Filter, target: &Target) -> bool {
    let takes_copies = takes_policies(filter) || filter.accepts("event_update");
    takes_copies && target.direction() != Direction::Receive
}

/// Whether a filter selects a type that gives a system a copy of a policy.
fn takes_policies(filter: &Filter) -> bool {
    let creating = [PolicyKind::Start, PolicyKind::Update, PolicyKind::End];
    creating.iter().any(|kind| filter.accepts(kind.as_str()))
}

/// The types that change a copy which the filter has let through, and that it does not select.
fn omitted_types(filter: &Filter) -> Vec<&'static str> {
    let mut needed = Vec::new();
    if takes_policies(filter) {
        needed.extend(PolicyKind::ALL.map(PolicyKind::as_str));
    }
    if filter.accepts("event_update") {
        needed.push("event_cancel");
    }

    needed.retain(|kind| !filter.accepts(kind));
    needed
}
