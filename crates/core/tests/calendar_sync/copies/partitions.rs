//! Two offices import the copies of one meeting in any order, while they may be disconnected.

use fasti_base::error::Object;
use fasti_booking::BookingState;
use fasti_events::participant::Response;
use fasti_model::command::{BookRequest, BookingsQuery, NewResource};
use fasti_replication::bodies::resource::{Description, ResourceKind, Terms};
use serde_json::Value;

use super::{Offices, UID, copy, owner};
use crate::common::mallory::Rng;
use crate::common::records::{heal, isolate};

const USERS: [&str; 2] = ["ann", "bob"];

#[derive(Clone, Copy, Debug)]
enum Step {
    Move,
    Respond(Response),
    /// Bob deletes the invitation and sends no reply.
    Delete,
    /// An office reads this user's calendar.
    Sync(usize),
    Disconnect,
    Reconnect,
}

/// Like Exchange, it updates both copies at once, asks again after a move, and deletes a declined invitation.
struct Server {
    minute: u8,
    response: Response,
    is_deleted: bool,
}

impl Server {
    fn copy_of(&self, user: &str) -> Option<Object> {
        let start = format!("T16{:02}", self.minute);
        let bob = match self.response {
            _ if self.is_deleted && user == "bob" => return None,
            Response::NeedsAction => "CN=Bob".to_owned(),
            Response::Declined if user == "bob" => return None,
            response => format!("CN=Bob;PARTSTAT={}", response.as_str().to_uppercase()),
        };
        Some(copy(&[("T1600", &start), ("CN=Bob", &bob)]))
    }
}

/// Returns Bob's response in Fasti and on the server.
fn run(steps: &[Step]) -> (Response, Response) {
    let mut offices = Offices::new();
    offices.world.settle();
    let (mut server, mut synced) =
        (Server { minute: 0, response: Response::NeedsAction, is_deleted: false }, [None, None]);
    let both = [Step::Sync(0), Step::Sync(1)];
    for step in [&both[..], steps, &both, &[Step::Reconnect]].concat() {
        offices.world.pass(1000);
        match step {
            Step::Move => {
                server = Server {
                    minute: server.minute + 1,
                    response: Response::NeedsAction,
                    is_deleted: false,
                };
            }
            Step::Respond(_) if server.response == Response::Declined => {}
            Step::Respond(response) => server.response = response,
            Step::Delete => server.is_deleted = true,
            Step::Sync(index) => {
                let (user, item) = (USERS[index], server.copy_of(USERS[index]));
                if synced[index] != item {
                    synced[index].clone_from(&item);
                    offices.import(user, owner(user), item);
                }
            }
            Step::Disconnect => isolate(&mut offices.world, offices.boston),
            Step::Reconnect => heal(&mut offices.world),
        }
    }
    offices.assert_no_conflicts();
    (offices.response("Bob").unwrap(), server.response)
}

#[test]
fn a_response_counts_if_its_office_has_not_heard_of_the_move() {
    for response in [Response::Tentative, Response::Declined] {
        for first in [0, 1] {
            let steps = [Step::Disconnect, Step::Move, Step::Respond(response), Step::Sync(first)];
            assert_eq!(run(&steps).0, response, "{steps:?}");
        }
    }
}

#[test]
fn a_deletion_without_a_reply_replaces_an_earlier_acceptance() {
    use Step::{Delete, Disconnect, Sync};
    let accept = Step::Respond(Response::Accepted);
    for steps in [
        [accept, Delete, Sync(0), Sync(1)],
        [accept, Delete, Sync(1), Sync(0)],
        [accept, Sync(0), Disconnect, Delete],
    ] {
        assert_eq!(run(&steps).0, Response::Declined, "{steps:?}");
    }
}

/// `FASTI_SEEDS=1000` tries more orders.
#[test]
fn every_order_of_imports_ends_with_the_servers_response() {
    use Step::{Disconnect, Move, Reconnect, Respond, Sync};
    let choices = [
        Move,
        Respond(Response::Accepted),
        Respond(Response::Tentative),
        Respond(Response::Declined),
        Sync(0),
        Sync(1),
        Disconnect,
        Reconnect,
    ];
    let fails = |steps: &[Step]| {
        let (shown, expected) = run(steps);
        shown != expected
    };
    let mut failures = Vec::new();
    for seed in 0..std::env::var("FASTI_SEEDS").map_or(60, |count| count.parse().unwrap()) {
        let mut rng = Rng(seed);
        let mut steps: Vec<Step> = (0..16).map(|_| choices[rng.roll(choices.len())]).collect();
        if fails(&steps) {
            for index in (0..steps.len()).rev() {
                let shorter = [&steps[..index], &steps[index + 1..]].concat();
                if fails(&shorter) {
                    steps = shorter;
                }
            }
            failures.push(format!("seed {seed}: {steps:?} gives {:?}", run(&steps)));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_guests_deletion_frees_no_room_whose_copy_another_office_has() {
    let mut offices = Offices::new();
    let (boston, invited) = (offices.boston, ("CN=Cy:mailto:cy", "CN=Dee:mailto:dee"));
    let terms = Terms { capacity: 1, before: 0, after: 0 };
    let description = Description { name: "Hall".into(), kind: ResourceKind::Room, terms };
    offices.world.ask(boston, NewResource { description, owner: None }).unwrap();
    let single = ("RRULE:FREQ=WEEKLY;COUNT=4\n", "");
    isolate(&mut offices.world, boston);
    offices.has("room", &[invited, single]);
    let (resource, uid) = ("Hall".into(), UID.into());
    let request = BookRequest { resource, uid, event: None, slots: Vec::new(), zone: None };
    offices.world.ask(boston, request).unwrap();
    offices.has("dee", &[invited, single]);
    offices.deletes("dee");
    assert_eq!(offices.field("status"), "cancelled");

    heal(&mut offices.world);
    offices.world.settle_for(60);
    assert_eq!(offices.field("status"), Value::Null);
    let query = BookingsQuery { uid: Some(UID.into()), limit: 10, ..BookingsQuery::default() };
    let bookings = offices.world.ask(offices.denver, query).unwrap().0;
    assert_eq!(Vec::from_iter(bookings.iter().map(|one| one.state)), [BookingState::Settled]);
    offices.assert_no_conflicts();

    offices.deletes("room");
    offices.world.settle_for(60);
    assert_eq!(offices.field("status"), "cancelled");
}
