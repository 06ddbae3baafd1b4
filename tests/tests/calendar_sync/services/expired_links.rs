//! Graph forgets delta links at any time ("Use delta query to track changes", "Token duration").

use fasti_tests::{Cluster, Service, StandIn, fasti};
use serde_json::json;

use crate::calendar_sync::{OFTEN, becomes, day, tmp};

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn outlooks_changes_arrive_after_a_400_for_an_expired_link() {
    let outlook = StandIn::start(Service::Microsoft, 50, tmp()).unwrap();
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    outlook.add_to(node, &OFTEN).unwrap();
    let arrives = |title: &str| {
        let at =
            |hour: u8| json!({ "dateTime": format!("{}T{hour}:00:00", day(0)), "timeZone": "UTC" });
        outlook
            .ask("POST", "", &json!({ "subject": title, "start": at(10), "end": at(11) }))
            .unwrap();
        becomes(node, || node.api().text("/v1/events").unwrap().contains(title), true);
    };
    arrives("Budget hearing");

    outlook.control(&json!({ "expire_delta": true, "forget_sync": true })).unwrap();
    arrives("Zoning appeal");
}
