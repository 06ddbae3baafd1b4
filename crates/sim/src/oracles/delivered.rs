//! The final state of external systems (invariant 5). By then, all systems work, and operators have resumed
//! what was paused. No delivery may be outstanding, and each system must have its office's version of every event
//! that it *wants*.
//!
//! Those events are computed from the subscription's filter, the entries on the office's disk, and the replays that its
//! operator requested. A plain subscription's callback gets publications instead of events.
//!
//! The run repeats [`Oracles::undelivered`] until it finds no problem, or time is up. A [`Coverage`] says which events a
//! subscription's system must get. `at` is an office's index.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeId, ResourceId, TicketId};
use fasti_booking::BookingState;
use fasti_model::command::{Answer, BookingView, EventView, PolicyState, PolicyView, ReachView};
use fasti_model::systems::{Delivery, DeliveryState, SubscriptionId};
use fasti_replication::bodies::approval::Approval;
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{Role, Statement};
use serde_json::{Value, json};

use crate::oracles::deliveries::Coverage;
use crate::oracles::event_history::is_draft;
use crate::oracles::views::ViewSection;
use crate::oracles::{Oracles, accepted};
use crate::world::World;
use crate::world::disk::StoredEntry;

/// An office's calendar, collected from several responses.
#[derive(Default)]
pub(crate) struct Calendar {
    pub(crate) events: Option<Vec<EventView>>,
    pub(crate) policies: Option<Vec<PolicyView>>,
    pub(crate) bookings: Option<Vec<BookingView>>,
}

/// The entries about one event, as indexes in the local log.
struct EventEntries {
    /// The last one.
    last: usize,
    /// The last edit, with its author and time.
    last_edit: usize,
    office: OfficeId,
    time: i64,
    /// An approver's last decision, from the first approval on.
    decided: Option<usize>,
}

/// The delivery that a system should have. An empty `event` and an `approval` of `None` are not compared.
struct Expected {
    event: Object,
    states: Vec<DeliveryState>,
    approval: Option<Value>,
}

impl Oracles {
    /// Records an office that does not know yet that all offices have an event, and that their systems have confirmed it.
    pub(crate) fn note_reach(&mut self, world: &World, at: usize, reach: ReachView) {
        let offices = world.offices.len() as u64;
        if (reach.held_by, reach.confirmed_by) != (offices, offices) {
            self.unaware.insert((at, reach.uid));
        }
    }

    /// Offices with systems.
    pub(crate) fn deliverers(&self, world: &World) -> Vec<usize> {
        let delivers = |at: &usize| {
            let office = &world.offices[*at];
            let systems = !office.disk.outbox.subscriptions.is_empty();
            world.is_honest(*at) && office.core.is_some() && !office.retired && systems
        };
        (0..world.offices.len()).filter(delivers).collect()
    }

    /// Records a part of an office's calendar.
    pub(crate) fn note_calendar(&mut self, at: usize, part: ViewSection, answer: Answer) {
        let calendar = self.calendars.entry(at).or_default();
        match (part, answer) {
            (ViewSection::Events, Answer::Events((events, _))) => {
                calendar.events = Some(events.into_iter().map(EventView::read).collect());
            }
            (ViewSection::Policies, Answer::Policies(all)) => calendar.policies = Some(all),
            (ViewSection::Bookings, Answer::Bookings((bookings, _))) => {
                calendar.bookings.get_or_insert_default().extend(bookings);
            }
            _ => {}
        }
    }

    /// Describes an outstanding delivery, or a system that lacks something.
    pub(crate) fn undelivered(&self, world: &World) -> Option<String> {
        self.deliverers(world).into_iter().find_map(|at| {
            let outbox = &world.offices[at].disk.outbox;
            if let Some(((id, uid), owed)) = outbox.owed.first_key_value() {
                return Some(format!("office {at} owes {id} the event {uid}: {owed:?}"));
            }
            if let Some(subscription) =
                outbox.subscriptions.values().find(|subscription| subscription.backlog.is_some())
            {
                return Some(format!("office {at} has not looked at all for {}", subscription.id));
            }
            let entries = entries_by_event(&world.offices[at].disk.rows);
            let events = self.calendars.get(&at).and_then(|calendar| calendar.events.as_ref());
            let is_canceled = |uid: &str| {
                events
                    .into_iter()
                    .flatten()
                    .any(|view| view.uid == uid && is_cancelled(&view.event))
            };
            let mut known = self.deliveries.known.iter().filter(|(_, known)| known.at == at);
            known.find_map(|(id, known)| {
                let lost = self.publications.lost(world, *id, known, is_canceled);
                lost.or_else(|| self.difference(world, at, *id, known, &entries))
            })
        })
    }

    /// Describes how a system's copies differ from its office's calendar.
    fn difference(
        &self,
        world: &World,
        at: usize,
        id: SubscriptionId,
        known: &Coverage,
        entries: &BTreeMap<String, EventEntries>,
    ) -> Option<String> {
        let Some(Calendar {
            events: Some(events),
            policies: Some(policies),
            bookings: Some(bookings),
        }) = self.calendars.get(&at)
        else {
            return Some(format!("office {at} doesn't answer"));
        };
        let Some(system) = world.systems.all.get(&id) else {
            // No delivery to it was ever attempted.
            return None;
        };
        // A system that confirmed a delivery and forgot it counts as having it.
        let copy_of = |uid: &str| {
            let attempt = match world.systems.forgetful.contains(&id) {
                true => system.newest_confirmed(uid),
                false => system.copies.get(uid),
            };
            attempt.map(|attempt| &attempt.delivery)
        };

        if world.scenario.systems.plain {
            let subscription = world.offices[at].disk.outbox.subscriptions.get(&id)?;
            return policies.iter().find_map(|policy| {
                let is_revoked = is_revoked(world, at, &policy.uid);
                accepted::outdated(subscription, policies, policy, copy_of(&policy.uid), is_revoked)
            });
        }

        let is_draft = |uid: &str| is_draft(&world.offices[at].disk.rows, uid);
        for view in events.iter().filter(|view| !is_draft(&view.uid)) {
            let policy = policies.iter().find(|policy| policy.uid == view.uid);
            let Some(entries) = entries.get(&view.uid) else { continue };
            if !wants(known, view, entries) {
                continue;
            }

            let mut expected = match known.filter.approved {
                true => expected_approved(view, policy),
                false => self.expected(world, view, policy, bookings),
            };
            // A room's calendar has only the events that book this room.
            if let Some(room) = known.filter.room {
                let states = booking_states(bookings, &view.uid, room);
                if states.is_empty() {
                    continue;
                } else if states == [BookingState::Cancelled].into() {
                    expected.states = vec![DeliveryState::Cancelled];
                }
                let is_lost = states.contains(&BookingState::Displaced);
                if copy_of(&view.uid)
                    .is_some_and(|delivery| delivery.room_taken.is_some() != is_lost)
                {
                    return Some(format!(
                        "{id} of office {at} is wrong about who has the room: {} is {states:?}",
                        view.uid
                    ));
                }
            }

            let Some(copy) = copy_of(&view.uid) else {
                let EventEntries { last, .. } = entries;
                return Some(format!(
                    "{id} of office {at} was never told of {}, last changed by entry {last}, from {}, since {:?}",
                    view.uid, known.from, known.since
                ));
            };
            if known.filter.approved
                && let Some(policy) = policy
                && is_explained_by_successor(policies, policy, copy, |uid| {
                    is_revoked(world, at, uid)
                })
            {
                continue;
            }
            if let Some(what) = expected.differing_part(copy) {
                return Some(format!(
                    "{id} of office {at} has another {what} of {}: {copy:?}, not {:?} {:?} {:?}",
                    view.uid, expected.event, expected.states, expected.approval
                ));
            }
        }

        // An event that the office no longer shows must be canceled in the system.
        let shown = |uid: &str| events.iter().any(|view| view.uid == uid) && !is_draft(uid);
        let gone = |delivery: &Delivery| delivery.state == DeliveryState::Cancelled;
        let mut left =
            system.copies.keys().filter(|uid| !shown(uid) && !copy_of(uid).is_some_and(gone));
        left.next().map(|uid| format!("{id} of office {at} still has {uid}, which is gone"))
    }

    /// The delivery for an event's current state, once every office has every entry.
    fn expected(
        &self,
        world: &World,
        view: &EventView,
        policy: Option<&PolicyView>,
        bookings: &[BookingView],
    ) -> Expected {
        let faults = &world.scenario.faults;
        let booked =
            bookings.iter().filter(|booking| booking.uid == view.uid).map(|booking| booking.state);
        let booked: Vec<BookingState> =
            booked.filter(|state| *state != BookingState::Cancelled).collect();
        // Liars do not acknowledge truthfully, and after removals not all offices can reach each other.
        let all_acknowledge = faults.liars == 0 && !faults.removes();
        let states = if is_cancelled(&view.event) {
            vec![DeliveryState::Cancelled]
        } else if booked.contains(&BookingState::Displaced) {
            vec![DeliveryState::Displaced]
        } else if booked.contains(&BookingState::Tentative) {
            vec![DeliveryState::Tentative]
        } else if all_acknowledge || !booked.is_empty() {
            vec![DeliveryState::Settled]
        } else {
            vec![DeliveryState::Settled, DeliveryState::Tentative]
        };
        let approval = policy.filter(|policy| policy.state != PolicyState::Draft).map(|policy| {
            let mut approval = json!({ "state": policy.state, "changed": policy.changed });
            if policy.disputed {
                approval["disputed"] = json!(true);
            }
            if let Some(by) = &policy.superseded_by {
                approval["superseded_by"] = json!(by);
            }
            approval
        });
        Expected {
            event: view.event.clone(),
            states,
            approval: Some(approval.unwrap_or(Value::Null)),
        }
    }
}

impl Expected {
    /// The name of the part in which a delivery differs.
    fn differing_part(&self, copy: &Delivery) -> Option<&'static str> {
        let approval = copy.approval.clone().unwrap_or(Value::Null);
        // A published policy has an `approval` only from the first statement about it, such as a proposal that was retracted.
        let plainly_published = json!({ "state": "published", "changed": false });
        let is_expected = |expected: &Value| {
            *expected == approval || (approval.is_null() && *expected == plainly_published)
        };
        if !self.event.is_empty()
            && without_publication(&copy.event) != without_publication(&self.event)
        {
            Some("content")
        } else if !self.states.contains(&copy.state) {
            Some("state")
        } else if self.approval.as_ref().is_some_and(|expected| !is_expected(expected)) {
            Some("approval")
        } else {
            None
        }
    }
}

/// The states of an event's bookings of one room.
fn booking_states(bookings: &[BookingView], uid: &str, room: ResourceId) -> BTreeSet<BookingState> {
    let booked = bookings.iter().filter(|booking| booking.uid == uid && booking.resource == room);
    booked.map(|booking| booking.state).collect()
}

/// Whether a successor explains why a system's copy differs from the policy's approved version.
fn is_explained_by_successor(
    all: &[PolicyView],
    policy: &PolicyView,
    copy: &Delivery,
    is_revoked: impl Fn(&str) -> bool,
) -> bool {
    let successor = all.iter().find(|other| policy.superseded_by.as_ref() == Some(&other.policy));
    let is_called_off = successor.is_some_and(|successor| {
        let is_canceled = successor.approved.iter().any(|version| is_cancelled(&version.content));
        is_canceled || is_revoked(&successor.uid)
    });
    runs_until_successor(policy, copy, is_called_off) || is_replaced_in_dispute(policy, copy)
}

/// Whether a system has a superseded policy with a last day, and was told that before its successor could have started.
/// A successor that is called off by then, with a cancellation or a revocation, sets no last day.
fn runs_until_successor(policy: &PolicyView, copy: &Delivery, is_called_off: bool) -> bool {
    /// Simulated policies start in April 2024 at the latest.
    const MAY_2024: i64 = 1_714_521_600_000;
    let has_end = json!(copy.payload)["end_date"].as_str().is_some_and(|last| last < "2024-05");
    let is_contested = policy.disputed && policy.state != PolicyState::Superseded;
    policy.superseded_by.is_some()
        && !is_contested
        && json!(copy.approval)["superseded_by"].is_string()
        && (has_end || is_called_off)
        && copy.made < MAY_2024
}

/// A policy that was approved and superseded concurrently stays `approved`, but its successor still replaces it.
fn is_replaced_in_dispute(policy: &PolicyView, copy: &Delivery) -> bool {
    policy.disputed
        && policy.superseded_by.is_some()
        && copy.state == DeliveryState::Cancelled
        && json!(copy.payload)["fasti:status"] == "superseded"
}

/// A publication that changes no field is not delivered, although it changes these.
fn without_publication(event: &Object) -> Object {
    let mut event = event.clone();
    if let Some(Value::Object(policy)) = event.get_mut("fasti:policy") {
        policy.shift_remove("type");
        event.shift_remove("updated");
    }
    event
}

/// The delivery for a system that gets only approved versions.
fn expected_approved(view: &EventView, policy: Option<&PolicyView>) -> Expected {
    let approved = policy.filter(|policy| policy.state == PolicyState::Approved);
    match approved.and_then(|policy| policy.approved.first()) {
        Some(approved) => {
            let mut event = approved.content.clone();
            event.insert("uid".into(), json!(view.uid));
            let states = match is_cancelled(&event) {
                true => vec![DeliveryState::Cancelled],
                false => {
                    vec![DeliveryState::Settled, DeliveryState::Tentative, DeliveryState::Displaced]
                }
            };
            Expected { event, states, approval: None }
        }
        None => Expected {
            event: Object::new(),
            states: vec![DeliveryState::Cancelled],
            approval: None,
        },
    }
}

/// Whether a system must have an event's newest state. The event must match its filter, and must either have changed since
/// the subscription began or be covered by a replay. `published` checks the publications that later ones replaced.
fn wants(known: &Coverage, view: &EventView, entries: &EventEntries) -> bool {
    let Coverage { filter, from, since, events, .. } = known;
    let text = |value: Option<&Value>| value.and_then(Value::as_str).unwrap_or_default().to_owned();
    let policy = view.event.get("fasti:policy").and_then(Value::as_object);
    let kind = match (is_cancelled(&view.event), policy) {
        (true, Some(_)) => "policy_cancel".to_owned(),
        (true, None) => "event_cancel".to_owned(),
        (false, Some(policy)) => text(policy.get("type")),
        (false, None) => "event_update".to_owned(),
    };
    let has_type = filter.types.is_empty() || filter.types.contains(&kind);
    let has_calendar = filter.calendars.is_empty()
        || filter.calendars.contains(&text(view.event.get("fasti:calendar")));
    let has_office = filter.offices.is_empty() || filter.offices.contains(&entries.office);
    let matches_filter = has_type && has_calendar && has_office;
    if !matches_filter {
        return false;
    }

    // The index of the last entry that makes a delivery due.
    let cause = if filter.approved { entries.decided } else { Some(entries.last) };
    let Some(cause) = cause else { return false };
    // A replay compares times when it runs. A later, unapproved edit does not concern a system for approved versions.
    let was_compared =
        |since: i64| since == i64::MIN || !filter.approved || entries.last_edit < *from;
    let is_in_period = since.is_some_and(|since| entries.time >= since && was_compared(since));
    cause >= *from || events.contains(&view.uid) || is_in_period
}

fn is_cancelled(event: &Object) -> bool {
    ["status", "progress"].iter().any(|name| event.get(*name) == Some(&json!("cancelled")))
}

/// The offices that may decide on policies, found by reading a log in order.
#[derive(Default)]
struct Approvers {
    tickets: BTreeSet<TicketId>,
    keys: BTreeSet<OfficeId>,
}

impl Approvers {
    /// Reads the next accepted entry. The founder is an approver, and a rotated key inherits the role.
    fn read(&mut self, by: OfficeId, statement: Option<&Statement>) {
        match statement {
            Some(Statement::Found(_)) => self.keys.extend([by]),
            Some(Statement::Invite(invite)) if invite.roles.contains(&Role::Approver) => {
                self.tickets.insert(invite.ticket);
            }
            Some(Statement::Admit(admit)) if self.tickets.contains(&admit.ticket) => {
                self.keys.insert(admit.office);
            }
            Some(Statement::Succeed(succeed)) if self.keys.contains(&by) => {
                self.keys.insert(succeed.office);
            }
            _ => {}
        }
    }
}

/// Whether a policy was approved, and an approver's withdrawal follows each of its approvals.
fn is_revoked(world: &World, at: usize, uid: &str) -> bool {
    let mut approvers = Approvers::default();
    let mut approvals = Vec::new();
    let mut withdrawals = Vec::new();
    for row in world.offices[at].disk.rows.iter().filter(|row| row.verdict == Verdict::Accepted) {
        let office = row.entry.log.author;
        approvers.read(office, (*row.statement).as_ref());
        if approves(row, uid) {
            approvals.push(row.number);
        } else if withdraws(row, uid) && approvers.keys.contains(&office) {
            withdrawals.push(world.entry_index.ancestors(row.number));
        }
    }
    let is_withdrawn =
        |approval: &u32| withdrawals.iter().any(|ancestors| ancestors.has(*approval));
    !approvals.is_empty() && approvals.iter().all(is_withdrawn)
}

fn withdraws(row: &StoredEntry, uid: &str) -> bool {
    matches!(&*row.statement, Some(Statement::Approval(Approval::Withdraw(withdrawal))) if withdrawal.uid == uid)
}

fn approves(row: &StoredEntry, uid: &str) -> bool {
    matches!(&*row.statement, Some(Statement::Approval(Approval::Approve(approval))) if approval.uid == uid)
}

/// Summarizes the accepted entries of a log, by event.
fn entries_by_event(rows: &[Rc<StoredEntry>]) -> BTreeMap<String, EventEntries> {
    let mut all: BTreeMap<String, EventEntries> = BTreeMap::new();
    let mut approvers = Approvers::default();
    for (at, row) in rows.iter().enumerate().filter(|(_, row)| row.verdict == Verdict::Accepted) {
        let office = row.entry.log.author;
        let time = row.entry.link.time;
        approvers.read(office, (*row.statement).as_ref());
        let uids: Vec<&String> = match &*row.statement {
            Some(Statement::Edit(edit)) => vec![&edit.uid],
            Some(Statement::Approval(approval)) => approval.uids().collect(),
            Some(Statement::Reservation(Reservation::Book(book))) => vec![&book.uid],
            _ => continue,
        };
        let edits = matches!(&*row.statement, Some(Statement::Edit(_)));
        let decides = match &*row.statement {
            Some(Statement::Approval(Approval::Propose(_))) => false,
            // Any other office can only retract its own proposal.
            Some(Statement::Approval(_)) => approvers.keys.contains(&office),
            _ => false,
        };

        for uid in uids {
            let new = EventEntries { last: at, last_edit: at, office, time, decided: None };
            let event = all.entry(uid.clone()).or_insert(new);
            event.last = at;
            if edits {
                event.last_edit = at;
                event.office = office;
                event.time = time;
            }
            let was_approved = event.decided.is_some() || approves(row, uid);
            if decides && was_approved {
                event.decided = Some(at);
            }
        }
    }
    all
}
