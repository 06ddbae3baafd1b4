//! An office that has lost everything but its key.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use fasti_base::error::CommandError;
use fasti_core::Input;
use fasti_replication::statement::Remove;
use serde_json::json;

use crate::common::World;

#[test]
fn the_founder_recovers_through_an_office_that_joined_late() {
    let (mut world, founder) = World::new();
    // Several chunks precede the peer's admission, so the founder is the only known member for a while.
    for number in 0..12 {
        let event = json!({ "start": "2024-04-01T09:00:00", "description": "x".repeat(60_000) });
        world.put(founder, &format!("event-{number}"), event);
    }
    let peer = world.join(founder, 2, "Boston");
    world.link(founder, peer);
    world.settle();
    let old_logs: BTreeSet<_> =
        world.offices[&peer].disk.rows().iter().map(|row| row.entry.log).collect();
    world.cut(founder, peer);

    world.recover(1, peer);
    world.link(founder, peer);
    let mut was_alone = false;
    while world.deliver_one() {
        assert!(world.offices[&founder].admits.contains(&peer), "the peer was dropped");
        if world.status(founder).members.len() == 1 {
            was_alone = true;
            world.input(founder, Input::Tick);
            let refused = world.ask(founder, Remove { office: peer });
            assert!(matches!(refused, Err(CommandError::Unavailable(_))), "{refused:?}");
        }
    }
    assert!(was_alone);
    world.settle();
    world.publish(founder, "A", "2024-04-01");
    world.settle();
    world.assert_agreed();
    assert_eq!(world.status(peer).forks, 0);
    assert!(!old_logs.contains(&world.offices[&peer].disk.rows().last().unwrap().entry.log));
}
