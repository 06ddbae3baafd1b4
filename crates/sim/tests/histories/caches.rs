//! The caches that the erasure oracle inspects do hold users' text, so that its check means something.

use serde_json::json;

use super::step::Office::{Boston, Core};
use super::step::{Office, policy_uid};
use super::world::World;

const TITLE: &str = "Grievance of a clerk";

#[test]
fn an_erased_title_leaves_the_index_of_duties_without_a_request() {
    let mut world = World::new();
    let payload = json!({ "policy_id": "A", "title": TITLE, "start_date": "2090-03-01" });
    let publication = json!({ "type": "policy_start", "payload": payload });
    world.expect(Core.operator(), "POST /v1/publish", &publication);
    world.settle();
    for office in [Core, Boston] {
        world.get(office.operator(), "/v1/duties");
        assert!(cached_duties(&mut world, office).contains(TITLE));
    }

    world.expect(Core.operator(), "POST /v1/erasures", &json!({ "events": [policy_uid("A")] }));
    world.settle();

    for office in [Core, Boston] {
        assert!(!cached_duties(&mut world, office).contains(TITLE));
    }
}

#[test]
fn an_erased_title_leaves_the_cache_of_recent_policies() {
    let mut world = World::new();
    let has_title = |world: &World, office| {
        world.network.nodes[&office].core.recent_policy_texts().concat().contains(TITLE)
    };
    let payload = json!({ "policy_id": "A", "title": TITLE, "start_date": "2090-03-01" });
    let publication = json!({ "type": "policy_start", "payload": payload });
    world.expect(Core.operator(), "POST /v1/publish", &publication);
    world.settle();
    assert!(has_title(&world, Core) && has_title(&world, Boston));

    world.expect(Core.operator(), "POST /v1/erasures", &json!({ "events": [policy_uid("A")] }));
    world.settle();

    assert!(!has_title(&world, Core) && !has_title(&world, Boston));
}

fn cached_duties(world: &mut World, office: Office) -> String {
    world.serve(office, async |server| server.cached_duties().await).unwrap()
}
