//! A user's own events, and when they are busy.

use serde_json::{Value, json};

use super::network::{ANN, BOB, CY, Network, User, case, with};

fn appointment(uid: &str, hour: &str, lines: &str) -> String {
    let text = case("alone").replace("UID:alone", &format!("UID:{uid}"));
    with(&text.replace("T160000Z", &format!("T{hour}0000Z")), lines)
}

#[test]
fn a_user_lists_subscribes_to_and_syncs_only_their_own_events() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    network.denver().api().publish("P-1", "2036-03-01", "Youth sports").unwrap();
    cy.save("hers", &appointment("hers", "09", "X-A:1"));
    bob.save("his", &appointment("his", "10", "X-A:1"));
    network.schedule("room");
    network.schedule("meeting");

    let uids = |page: Value| -> Vec<String> {
        let events = page["events"].as_array().unwrap().iter();
        events.map(|view| view["uid"].as_str().unwrap().to_owned()).collect()
    };
    for query in ["", "&expand=true&from=2036-01-01&to=2036-12-31"] {
        assert_eq!(
            uids(bob.read(&format!("/v1/events?mine=true{query}"))),
            ["his", "meeting", "policy-P-1"]
        );
    }
    assert_eq!(uids(bob.read("/v1/events")).len(), 5);
    assert!(network.boston().api().get("/v1/events?mine=true").is_err());

    let path = bob.api("POST /v1/me/feed", &Value::Null).1["path"].as_str().unwrap().to_owned();
    let feed = || network.boston().api().without_token(&path, None).unwrap();
    let text = network.boston().api().text(&path).unwrap();
    let listed =
        text.split("BEGIN:VEVENT\r\nUID:").skip(1).map(|rest| rest.lines().next().unwrap());
    let listed: Vec<&str> = listed.collect();
    assert_eq!(listed, ["his", "meeting", "policy-P-1"]);

    assert_eq!(bob.api("PATCH /v1/me", &json!({ "sync_only_mine": true })).1["address"], BOB);
    let mut token = String::new();
    assert_eq!(bob.sync(&mut token), [vec!["his", "meeting"], vec![]]);
    assert_eq!(bob.calendar("policies").sync(&mut String::new())[0], ["policy-P-1"]);
    cy.edit("hers", |text| text.replace("Budget", "Lunch"));
    ann.edit("meeting", |text| text.replace(BOB, "eve@example.org"));
    ann.edit("room", |text| with(text, &format!("ATTENDEE:mailto:{BOB}")));
    network.sync();
    assert_eq!(bob.sync(&mut token), [vec!["room"], vec!["meeting"]]);

    network.boston().call(&["user", "remove", BOB]).unwrap();
    assert_eq!(feed().status, 404);
}

#[test]
fn free_busy_has_own_appointments_at_every_office() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let busy = |user: &User, name: &str| -> Vec<Vec<String>> {
        let outbox = user.0.at(&format!("/dav/principals/{name}/outbox/"));
        let answer = outbox.request("POST", "", &[], &case("free-busy")).unwrap();
        // RFC 6638, section 5.
        assert_eq!(answer.count("2.0;Success"), 2, "{answer:?}");
        let hours = |response: &str| {
            response.split("FREEBUSY:20360311T").skip(1).map(|rest| rest[..2].to_owned()).collect()
        };
        answer.body.split("<c:response>").skip(1).map(hours).collect()
    };
    assert_eq!(busy(ann, ANN), [[""; 0]; 2]);

    cy.save("alone", &case("alone"));
    cy.save("secret", &appointment("secret", "08", "CLASS:CONFIDENTIAL"));
    bob.save("doctor", &appointment("doctor", "10", "CLASS:PRIVATE"));
    bob.save("free", &appointment("free", "12", "TRANSP:TRANSPARENT"));
    let invites = format!("ORGANIZER:mailto:{ANN}\nATTENDEE:mailto:{BOB}\nATTENDEE:mailto:{CY}");
    ann.save("talk", &appointment("talk", "14", &invites));
    network.sync();
    assert_eq!(busy(ann, ANN), [["14", "16"], ["10", "14"]]);
    assert_eq!(busy(bob, BOB), busy(ann, ANN));

    cy.edit("talk", |text| with(text, "TRANSP:TRANSPARENT"));
    assert_eq!(bob.delete("talk"), 204);
    network.sync();
    assert_eq!(busy(ann, ANN), [["16"], ["10"]]);
    assert_eq!(busy(cy, "cy")[0], ["08", "16"]);

    // Other offices do not learn whom a private meeting invites.
    ann.save(
        "review",
        &appointment(
            "review",
            "18",
            &format!("CLASS:PRIVATE\nORGANIZER:mailto:{ANN}\nATTENDEE:mailto:{CY}"),
        ),
    );
    network.sync();
    assert_eq!(busy(ann, ANN)[0], ["16", "18"]);
    // Nor do they learn that Cy marked the talk as free.
    assert_eq!(busy(bob, BOB)[0], ["14", "16"]);

    // A later choice for one's own appointment counts at every office, from an app or the API.
    bob.edit("doctor", |text| with(text, "TRANSP:TRANSPARENT"));
    assert_eq!(bob.api("PATCH /v1/events/free", &json!({ "freeBusyStatus": "busy" })).0, 200);
    network.sync();
    assert_eq!(busy(ann, ANN)[1], ["12"]);
}
