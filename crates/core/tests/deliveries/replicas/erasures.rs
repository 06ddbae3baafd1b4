//! Erasure reaches the copies that systems already have as canceled.

use fasti_model::command::Erase;

use super::*;

fn erase(keep: bool) -> Command {
    Erase { uids: ["policy-A".into()].into(), keep }.into()
}

#[test]
fn a_removed_deadline_is_canceled_once_more_after_an_erasure() {
    for keep in [true, false] {
        let mut network = Network::with(CALENDAR, "{}", Filter::default());
        let parts = |all: Vec<Delivery>| {
            let parts = all.into_iter().filter(|delivery| delivery.uid != "policy-A");
            let mut parts = Vec::from_iter(parts.map(|part| (part.state, part.is_erased)));
            // A delivery that is still in flight when the erasure settles is repeated.
            parts.dedup();
            parts
        };
        network.run([publish("policy_start", json!({"fasti:deadlines": {"File": "2090-01-01"}}))]);
        let removed = network.run([update(json!({"fasti:deadlines": {"File": null}}))]);
        assert_eq!(parts(removed), [(DeliveryState::Cancelled, false)]);
        network.world.restart(network.branch);
        assert_eq!(parts(network.run([erase(keep)])), [(DeliveryState::Cancelled, true)]);
        assert_eq!(parts(network.run([publish("policy_start", json!({"budget": 1}))])), []);
    }
}
