//! Sends a policy again when its meeting loses its room or gets one.
//!
//! The bookings belong to the meeting, which is an event of its own. Many systems take only policies, and would never learn of them.

use std::collections::BTreeSet;

use fasti_model::Appended;
use fasti_policy::parts;
use fasti_state::State;
use fasti_state::rules::{effective, room_status};

use crate::desired::desired;
use crate::row::Row;
use crate::{Outbox, StepContext};

/// Compares the policies whose meetings changed in this step.
pub(crate) fn follow(outbox: &mut Outbox, cx: StepContext<'_>, appended: &[Appended]) {
    let changed = appended.iter().flat_map(|change| &change.uids);
    let mut meetings = Vec::from_iter(changed.filter(|uid| parts::is_meeting(uid)).cloned());

    // No entry is written when the last day without a room passes.
    let today = Some(cx.state.calendars.today());
    if outbox.rooms_checked_on != today && !outbox.upgrade.is_reviewing() {
        outbox.rooms_checked_on = today;
        meetings.extend(labeled_meetings(cx.state));
    }

    let policies = meetings.iter().map(|uid| effective::source(cx.state.calendars, uid));
    // A removed meeting names no policy, but that policy has changed itself.
    for uid in BTreeSet::from_iter(policies.filter(|uid| !parts::is_part(uid))) {
        update_copies(outbox, cx, &uid);
    }
}

/// Queues a policy for the systems that were sent another revision of it.
fn update_copies(outbox: &mut Outbox, cx: StepContext<'_>, uid: &str) {
    let policy = outbox.watch.current(cx.state, uid);
    for id in outbox.ids(|queue| !queue.subscription.target.is_calendar()) {
        let Some(sent) = Row::load(&outbox.pages, id, uid).sent.revision else { continue };
        if desired(&outbox.queues[&id].subscription, &policy).revision() != Some(sent) {
            outbox.compare(id, &policy, outbox.next_version(cx.now), cx.now);
        }
    }
}

/// The meetings of all policies that lack a room on any day, even a past one.
fn labeled_meetings(state: State<'_>) -> Vec<String> {
    let mut meetings = Vec::new();
    state.calendars.projection().each_uid(parts::UID_PREFIX, |uid| {
        let is_part = parts::is_part(&uid);
        if parts::is_meeting(&uid) {
            meetings.push(uid);
        }
        is_part
    });
    meetings.retain(|uid| room_status::labeled(state, uid).is_some());
    meetings
}
