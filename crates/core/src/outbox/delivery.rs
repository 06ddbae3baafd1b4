//! What a system is told: an event as it stands, what kind of change that is, and how final it is.

use serde_json::{Value, json};

use super::finality;
use crate::error::Object;
use crate::events::policy;
use crate::ids::{OfficeId, ResourceId};
use crate::ledger::Ledger;
use crate::log::graph::Index;
use crate::model::PolicyState;
use crate::systems::subscription::Facts;
use crate::systems::{Delivery, DeliveryState, Owed, Subscription, System};
use crate::views;

/// Whom an event concerns, as it stands.
pub(crate) struct Concern {
    /// The last entry that changed it, or decided on it.
    pub(crate) entry: Index,
    current: Current,
}

impl Concern {
    /// None if there is no such event.
    pub(crate) fn of(ledger: &Ledger, uid: &str) -> Option<Self> {
        let entry = finality::last(ledger, uid)?;
        Some(Self { entry, current: Current::of(ledger, uid, DeliveryState::Tentative) })
    }

    pub(crate) fn is_of(&self, system: &System) -> bool {
        self.current.changed >= system.since && system.filter.matches(&self.current.facts(true))
    }
}

/// An event as it is to be told, before it is known to whom.
pub(super) struct Current {
    pub(super) event: Object,
    pub(super) kind: String,
    pub(super) state: DeliveryState,
    /// How final it is, cancelled or not.
    finality: DeliveryState,
    awaits_booking: bool,
    /// What it books, or did; and which of these it has given up.
    rooms: Vec<ResourceId>,
    rooms_left: Vec<ResourceId>,
    /// Nobody who counts has changed it.
    gone: bool,
    /// Who changed it last.
    office: OfficeId,
    /// When it was changed last, by that office's clock.
    pub(super) changed: i64,
    policy: Option<Object>,
    approval: Option<Value>,
    /// The version that was approved: for those who want nothing else.
    approved: Option<Object>,
}

impl Current {
    /// As it stands; so final it is unless it is cancelled. An event that was there and is not, as those who wrote it did not count, is cancelled.
    pub(super) fn of(ledger: &Ledger, uid: &str, finality: DeliveryState) -> Self {
        let gone = || {
            let gone = json!({ "@type": "Event", "uid": uid, "status": "cancelled" });
            gone.as_object().cloned().unwrap_or_default()
        };
        let event = ledger.event(uid).map_or_else(gone, |it| it.event);
        let last = ledger.events.latest(&ledger.pages, &ledger.graph, uid).pop();
        let (office, changed) = last.map_or((ledger.office(), 0), |at| {
            (ledger.graph.author(at), ledger.graph.node(at).time)
        });
        let gone = last.is_none();
        let policy = event.get("fasti:policy").and_then(Value::as_object);
        let kind = match (is_cancelled(&event), policy) {
            (true, Some(_)) => "policy_cancel",
            (true, None) => "event_cancel",
            (false, Some(policy)) => text(policy, "type").unwrap_or("policy_update"),
            (false, None) => "event_update",
        };
        let kind = kind.to_owned();
        let policy = policy.map(|it| policy::published(it, &event));
        let (approval, approved) = approval(ledger, uid);
        let state = match is_cancelled(&event) {
            true => DeliveryState::Cancelled,
            false => finality,
        };
        let awaits_booking =
            state == DeliveryState::Tentative && finality::awaits_booking(ledger, uid);
        let rooms: Vec<ResourceId> = ledger.bookings.of_event(uid).collect();
        let rooms_left =
            rooms.iter().copied().filter(|it| !ledger.bookings.is_booked(it, uid)).collect();
        Self {
            rooms,
            rooms_left,
            event,
            kind,
            state,
            finality,
            awaits_booking,
            gone,
            office,
            changed,
            policy,
            approval,
            approved,
        }
    }

    pub(super) fn facts(&self, decided: bool) -> Facts<'_> {
        let calendar = text(&self.event, "fasti:calendar").unwrap_or_default();
        let decided = decided && self.approval.is_some();
        let Self { kind, office, gone, rooms, .. } = self;
        Facts { kind, calendar, office: *office, approved: decided, gone: *gone, rooms }
    }

    /// How final it is for one system: who wants what is approved is told that something is cancelled where that was
    /// approved, or nothing is; the calendar of a room where the event takes place without it.
    pub(super) fn state_for(&self, subscription: &Subscription) -> DeliveryState {
        let has_left = subscription.filter.room.is_some_and(|it| self.rooms_left.contains(&it));
        match &self.approved {
            _ if has_left => DeliveryState::Cancelled,
            _ if !subscription.filter.approved => self.state,
            Some(approved) if !is_cancelled(approved) => self.finality,
            _ => DeliveryState::Cancelled,
        }
    }

    /// Whether what was approved is what stands.
    pub(super) fn is_approved_as_is(&self) -> bool {
        self.approval.as_ref().is_some_and(|it| it["changed"] == json!(false))
    }

    /// For one system.
    pub(super) fn delivery(
        &self,
        ledger: &Ledger,
        subscription: &Subscription,
        uid: &str,
        owed: &Owed,
    ) -> Delivery {
        let mut event = self.event.clone();
        if let (true, Some(approved)) = (subscription.filter.approved, &self.approved) {
            event = approved.clone();
            event.insert("uid".into(), json!(uid));
        }
        Delivery {
            source: (ledger.network, ledger.office()),
            uid: uid.to_owned(),
            version: owed.version,
            kind: owed.kind.clone(),
            state: self.state_for(subscription),
            awaits_booking: self.awaits_booking,
            room_taken: subscription
                .filter
                .room
                .and_then(|it| views::bookings::taken(ledger, uid, &it, owed.made / 1000)),
            made: owed.made,
            attempt: owed.attempts + 1,
            event,
            policy: self.policy.clone(),
            approval: self.approval.clone(),
        }
    }
}

fn text<'a>(object: &'a Object, name: &str) -> Option<&'a str> {
    object.get(name)?.as_str()
}

fn is_cancelled(event: &Object) -> bool {
    // Tasks have a progress instead of a status (RFC 8984, 5.2.5).
    text(event, "status") == Some("cancelled") || text(event, "progress") == Some("cancelled")
}

fn approval(ledger: &Ledger, uid: &str) -> (Option<Value>, Option<Object>) {
    // What a removal cut off was never said.
    if ledger.approvals.last(uid).is_none() {
        return (None, None);
    }
    let view = ledger.policy_now(uid).filter(|it| it.state != PolicyState::Draft);
    let Some(view) = view else { return (None, None) };
    let mut approval = json!({ "state": view.state, "changed": view.changed });
    if view.disputed {
        approval["disputed"] = json!(true);
    }
    if let Some(by) = &view.superseded_by {
        approval["superseded_by"] = json!(by);
    }
    let stands = view.state == PolicyState::Approved;
    let approved = view.approved.into_iter().next().filter(|_| stands).map(|it| it.content);
    (Some(approval), approved)
}
