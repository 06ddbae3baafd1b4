//! Above 30 offices, each office links only with a few others.

use fasti_core::OfficeId;
use fasti_core::overlay::Overlay;
use serde_json::json;

use crate::common::World;

fn network() -> (World, Vec<OfficeId>) {
    let (mut world, founder) = World::new();
    let mut offices = vec![founder];
    offices.extend((2..=32).map(|seed| world.join(founder, seed, &format!("Office {seed}"))));
    for office in &offices[1..] {
        world.link(founder, *office);
        world.deliver();
        world.cut(founder, *office);
    }
    for office in &offices {
        for neighbor in Overlay::new(offices.iter(), office).neighbours {
            world.link(*office, neighbor);
        }
    }
    world.settle();
    (world, offices)
}

fn away(world: &mut World, at: OfficeId) -> Vec<OfficeId> {
    let members = world.status(at).members.into_iter();
    members.filter(|member| !member.connected).map(|member| member.office).collect()
}

#[test]
fn only_an_office_that_is_cut_off_shows_as_away() {
    let (mut world, offices) = network();
    let (observer, neighbors) = (offices[1], Overlay::new(offices.iter(), &offices[1]).neighbours);
    assert_eq!(away(&mut world, observer), []);
    world.restart(observer);
    neighbors.iter().for_each(|neighbor| world.link(observer, *neighbor));
    world.settle();
    assert_eq!(away(&mut world, observer), []);

    let near = *neighbors.first().unwrap();
    let far = *offices[2..].iter().find(|office| !neighbors.contains(office)).unwrap();
    for office in &offices {
        world.cut(near, *office);
        world.cut(far, *office);
    }
    assert_eq!(away(&mut world, observer), [near]);
    world.put(observer, "call", json!({"title": "Call", "start": "2030-01-01T09:00:00"}));
    world.settle();
    world.sleep(180);
    assert_eq!(away(&mut world, observer), [near.min(far), near.max(far)]);
}
