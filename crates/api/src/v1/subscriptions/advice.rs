//! Warns of settings with which a system acts on other terms than the adopted ones.

use fasti_core::outbox::{Direction, Filter, Target};
use fasti_core::policy::{POLICIES, PolicyKind};

const UNAPPROVED: &str = "this system gets changes to policies before they are approved; to send a change only once it is approved, set the option effective=true";

/// The warnings for a subscription's settings.
pub(super) fn warnings(filter: &Filter, target: &Target) -> Vec<String> {
    if target.direction() == Direction::Receive {
        return Vec::new();
    }
    let mut warnings = Vec::new();

    let takes_calendar = filter.calendars.is_empty() || filter.calendars.contains(POLICIES);
    let gets_policies = takes_calendar
        && filter.room.is_none()
        && PolicyKind::ALL.iter().any(|kind| filter.accepts(kind.as_str()));
    if gets_policies && !filter.approved && !target.shows_effective() {
        warnings.push(UNAPPROVED.to_owned());
    }

    let mut left_out = omitted_types(filter);
    if !filter.offices.is_empty() {
        left_out.push("other offices' changes");
    }
    if !left_out.is_empty() {
        warnings.push(format!(
            "this filter leaves out {}, so the system can keep an outdated version; \
             a policy's status then names it as missing, and its deliveries as behind",
            left_out.join(", ")
        ));
    }
    warnings
}

/// The types that change a copy which the filter has let through, and that it does not select.
fn omitted_types(filter: &Filter) -> Vec<&'static str> {
    let mut needed = Vec::new();
    let creating = [PolicyKind::Start, PolicyKind::Update, PolicyKind::End];
    if creating.iter().any(|kind| filter.accepts(kind.as_str())) {
        needed.extend(PolicyKind::ALL.map(PolicyKind::as_str));
    }
    if filter.accepts("event_update") {
        needed.push("event_cancel");
    }

    needed.retain(|kind| !filter.accepts(kind));
    needed
}
