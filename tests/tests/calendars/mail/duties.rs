//! Mail and the CLI tell users about their own duties.

use fasti_tests::{Dav, closed_origin, fasti, wait_for};
use serde_json::json;

use super::{MARIA, World, meeting, notices_with, text_in, tomorrow};

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn users_are_mailed_their_own_duties_once_across_a_restart() {
    let mut world = World::at(0, &["duties=true"]);
    let publish = |world: &World, id: &str, due: &str| {
        let payload = json!({ "policy_id": id, "title": id, "start_date": "2020-01-01", "fasti:implement_by": due });
        let publication = json!({ "type": "policy_start", "payload": payload });
        world.core().api().send("POST", "/v1/publish", &publication).unwrap();
    };
    let to_maria = |world: &World, text: &str| {
        let all =
            || world.mail.messages("maria").iter().map(|mail| text_in(mail)).collect::<String>();
        wait_for(text, || Ok(all().contains(text))).unwrap();
        all()
    };
    let (api, dir) = (world.core().api(), world.core().dir());
    for (name, role, address) in
        [("maria", "editor", MARIA), ("tom", "operator", "tom@denver.example.org")]
    {
        let user = json!({ "name": name, "role": role, "addresses": [address] });
        api.send("POST", "/v1/users", &user).unwrap();
    }
    fasti().prints(dir, &["user", "responsible", "maria"]);
    let webhook = json!({ "name": "Payroll", "kind": "webhook", "callback_url": closed_origin() });
    api.send("POST", "/v1/subscriptions", &webhook).unwrap();
    publish(&world, "MEALS", "2020-02-01");
    for id in ["A", "B", "C", "D", "E"] {
        api.publish(id, "2020-01-01", id).unwrap();
    }
    assert!(to_maria(&world, "/#/policies/MEALS").contains("overdue. It was due on 2020-02-01"));
    assert!(notices_with(&world, "Payroll").contains("/#/systems"));
    let listed = fasti().prints(dir, &["duties", "--user", "maria"]);
    assert!(listed.contains("MEALS") && !listed.contains("Payroll"), "{listed}");
    assert!(fasti().prints(dir, &["duties"]).contains("Payroll"));

    world.cluster.nodes[0].stop().unwrap();
    world.cluster.nodes[0].start().unwrap();
    publish(&world, "TRAVEL", "2090-02-01");
    world.core().api().send("POST", "/v1/policies/A/propose", &json!({})).unwrap();
    let maria = to_maria(&world, "is due on 2090-02-01");
    let tom = notices_with(&world, "requests your approval");
    let counts = |mail: &str| {
        ["policies/MEALS", "Payroll", "approval"].map(|text| mail.matches(text).count())
    };
    assert_eq!([counts(&maria), counts(&tom)], [[1, 0, 0], [0, 1, 1]], "{maria}{tom}");
}

#[test]
#[ignore = "needs Postfix and Dovecot: .ci/test has them"]
fn a_users_mail_omits_the_details_of_private_events() {
    let world = World::at(0, &["duties=true"]);
    let api = world.core().api();
    api.send("POST", "/v1/resources", &json!({ "name": "Hall" })).unwrap();
    for (name, bookings) in [
        ("dana", &[("Interview", "private")][..]),
        ("tom", &[("Dentist", "private"), ("Review", "public")]),
    ] {
        let user = json!({ "name": name, "role": "operator", "addresses": [format!("{name}@denver.example.org")] });
        let added = api.send("POST", "/v1/users", &user).unwrap();
        let user = Dav::new(api.address().0, name, added["password"].as_str().unwrap());
        for (title, privacy) in bookings {
            let mut event = meeting(title);
            (event["start"], event["privacy"]) = (tomorrow(), json!(privacy));
            let body = json!({ "resource": "Hall", "event": event }).to_string();
            let headers = [("content-type", "application/json")];
            // The first one has the room, and the others wait.
            let path = format!("/v1/bookings?confirm={}", name != "dana");
            assert_eq!(user.request("POST", &path, &headers, &body).unwrap().status, 201);
        }
    }
    let notices = notices_with(&world, "tom (Core): Review");
    assert_eq!(notices.matches("/#/today/").count(), 2, "{notices}");
    // The raw messages include the subjects.
    let all = notices + &*String::from_utf8_lossy(&world.mail.messages("tom").concat());
    for secret in ["Interview", "dana", "Dentist"] {
        assert!(!all.contains(secret), "{secret} is in {all}");
    }
}
