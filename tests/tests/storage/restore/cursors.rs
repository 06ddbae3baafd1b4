//! A client that resumes at a restored node misses no change.

use std::collections::BTreeSet;

use fasti_tests::{Cluster, Dav, fasti};
use serde_json::json;

use super::{back_up, restore};

#[test]
fn no_cursor_skips_a_change() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    let ann = denver
        .api()
        .send("POST", "/v1/users", &json!({ "name": "ann", "role": "editor" }))
        .unwrap();
    let sync = |origin: &str, token: &str| {
        let dav = Dav::new(
            &format!("{origin}/dav/calendars/policies/"),
            "ann",
            ann["password"].as_str().unwrap(),
        );
        let request = format!("<d:sync-token>{token}</d:sync-token><d:prop><d:getetag/></d:prop>");
        dav.ask("REPORT", "0", "d:sync-collection", &request).unwrap()
    };
    denver.api().publish("OLD", "2090-04-01", "Old").unwrap();
    let file = back_up(denver);
    // These use up numbers, and no other office can bring them back.
    for _ in 0..5 {
        let event = json!({ "start": "2090-01-03T09:00:00", "privacy": "secret" });
        denver.api().send("POST", "/v1/events", &event).unwrap();
    }
    let last = denver.api().get("/v1/changes").unwrap()["last"].take();
    let listing = sync(denver.api().address().0, "");
    let policies = BTreeSet::from_iter((10..22).map(|number| format!("P{number}")));
    for id in &policies {
        core.api().publish(id, "2090-04-01", "New").unwrap();
    }
    restore(denver, &file);
    let has_all = |text: &str| policies.iter().all(|id| text.contains(&format!("policy-{id}")));

    let page = denver.api().text(&format!("/v1/changes?after={last}")).unwrap();
    assert!(has_all(&page), "{page}");
    let mut stream = denver.api().follow(&format!("?from={last}")).unwrap();
    let mut streamed = String::new();
    denver.api().publish("END", "2090-04-01", "End").unwrap();
    while !streamed.contains("policy-END") {
        streamed += &stream.next_entry().unwrap().to_string();
    }
    assert!(has_all(&streamed), "{streamed}");
    let changed = sync(denver.api().address().0, listing.element("d:sync-token").unwrap()).body;
    assert!(has_all(&changed) || changed.contains("valid-sync-token"), "{changed}");
}
