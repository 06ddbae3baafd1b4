//! Private means the user and their invitees at the same office.

use fasti_tests::mocks::{SmtpSink, WebhookSink};
use fasti_tests::wait_for;
use serde_json::{Value, json};

use super::network::{ANN, BOB, CY, Network, User, answered, case, with};

const WORD: &str = "Dismissal";

/// `meeting.ics`, or `room.ics`, with a revealing title.
fn hidden(name: &str, uid: &str, class: &str) -> String {
    let text =
        case(name).replace("Budget", WORD).replace(&format!("UID:{name}"), &format!("UID:{uid}"));
    with(&text, &format!("CLASS:{class}"))
}

/// Everything that a user can read about events.
fn all_outputs(user: &User) -> String {
    let paths = [
        "/v1/events",
        "/v1/events?expand=true&from=2036-01-01&to=2036-12-31",
        "/v1/search?words=dismissal",
        "/v1/changes",
        "/v1/calendars",
        "/v1/bookings",
        "/v1/conflicts",
        "/v1/deliveries?status=confirmed",
        "/v1/policies/private",
        "/v1/status?policy=private",
        "/v1/events/private",
        "/v1/events/private/history",
        "/v1/deliveries/Trusted/private",
        "/dav/calendars/default/",
        "/dav/calendars/default/private.ics",
    ];
    let get = |path: &str| user.0.at(path).request("GET", "", &[], "").unwrap().body;
    let data = "<d:prop><c:calendar-data/><d:displayname/></d:prop>";
    let query = format!("{data}<c:filter><c:comp-filter name=\"VCALENDAR\"/></c:filter>");
    let report =
        user.0.at("/dav/calendars/").ask("REPORT", "1", "c:calendar-query", &query).unwrap();
    paths.map(get).concat() + &report.body
}

#[test]
fn colleagues_and_subscriptions_see_what_other_offices_see() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let (denver, operator) = (network.denver(), User::add(network.denver(), "dee", "operator"));
    let (plain, trusted, staff) =
        (WebhookSink::start().unwrap(), WebhookSink::start().unwrap(), SmtpSink::start().unwrap());
    for (name, url, options) in [
        ("Plain", plain.url(), "--kind webhook"),
        ("Trusted", trusted.url(), "--kind webhook --option private=true"),
        ("Staff", staff.url(), "--option from=a@example.org --option to=staff@example.org"),
    ] {
        let args = ["system", "add", name, &url].into_iter().chain(options.split(' '));
        denver.call(&args.collect::<Vec<_>>()).unwrap();
    }
    let mut token = String::new();
    operator.sync(&mut token);
    ann.save("private", &hidden("meeting", "private", "PRIVATE"));
    ann.save("top-secret", &hidden("meeting", "top-secret", "CONFIDENTIAL"));
    ann.save("booked", &hidden("room", "booked", "PRIVATE"));
    // Enough for responses of several pieces.
    for nth in 0..40 {
        let uid = format!("long-{nth}");
        ann.save(&uid, &with(&hidden("alone", &uid, "PRIVATE"), &format!("X-NOTE:{WORD}")));
        cy.save(
            &format!("open-{nth}"),
            &with(
                &case("alone").replace("UID:alone", &format!("UID:open-{nth}")),
                &format!("DESCRIPTION:{}", "x".repeat(4000)),
            ),
        );
    }
    network.sync();

    for outsider in [&operator, bob] {
        let seen = all_outputs(outsider);
        assert!(seen.contains("Busy") && !seen.contains(WORD) && !seen.contains("top-secret"));
        assert_eq!(outsider.api("GET /v1/events/top-secret", &Value::Null).0, 404);
    }
    // A match would reveal a title or an attendee, even if the result shows only "Busy".
    for words in [WORD, CY.trim_start_matches("mailto:")] {
        let finds_private = |user: &User| {
            let (status, found) = user.api(&format!("GET /v1/search?words={words}"), &Value::Null);
            assert_eq!(status, 200, "{found}");
            found["events"].as_array().unwrap().iter().any(|event| event["uid"] == "private")
        };
        assert_eq!([ann, &operator, bob].map(finds_private), [true, false, false], "{words}");
    }
    for uid in ["private", "top-secret"] {
        assert!(ann.text(uid).contains(WORD) && cy.text(uid).contains(WORD));
        assert_eq!(denver.api().get(&format!("/v1/events/{uid}")).unwrap()["title"], WORD);
    }
    assert!(cy.text("booked").contains("SUMMARY:Busy"));
    wait_for(
        "the deliveries",
        || Ok(denver.api().get("/v1/status")?["deliveries"]["pending"] == 0),
    )
    .unwrap();
    assert_eq!(plain.latest()["private"]["event"]["title"], "Busy");
    assert!(
        !plain.latest().contains_key("top-secret") && !staff.invitations().concat().contains(WORD)
    );
    assert_eq!(trusted.latest()["top-secret"]["event"]["title"], WORD);

    // The organizer learns that Bob's office gets no details (RFC 6638, section 3.2.9).
    assert!(
        ann.text("private").lines().any(|line| line.ends_with(BOB) && line.contains("STATUS=5.3"))
    );
    let warnings =
        ann.api("PATCH /v1/events/private", &json!({ "description": "More" })).1["warnings"]
            .to_string();
    assert!(warnings.contains(BOB) && !warnings.contains(CY), "{warnings}");

    assert_eq!(ann.delete("top-secret"), 204);
    assert!(!operator.sync(&mut token).concat().contains(&"top-secret".to_owned()));
    assert!(!all_outputs(&operator).contains("top-secret"));
}

#[test]
fn only_its_owner_changes_or_exposes_a_private_event() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let dee = User::add(network.denver(), "dee", "operator");
    ann.save("private", &hidden("meeting", "private", "PRIVATE"));
    ann.save("secret", &hidden("meeting", "secret", "CONFIDENTIAL"));
    let doctors = json!({ "title": WORD, "privacy": "private" });
    assert_eq!(ann.api("PATCH /v1/calendars/doctors", &doctors).0, 200);
    network.schedule("series");

    for (user, uids) in
        [(&dee, &["private", "secret"][..]), (cy, &["private", "secret"]), (bob, &["private"])]
    {
        for uid in uids {
            let event = json!({ "title": "Mine", "start": "2036-03-10T16:00:00" });
            for (method, body) in
                [("PATCH", json!({ "privacy": "public" })), ("PUT", event), ("DELETE", Value::Null)]
            {
                let (status, _) = user.api(&format!("{method} /v1/events/{uid}"), &body);
                assert!([403, 404].contains(&status), "{method} {uid}: {status}");
            }
        }
    }
    for user in [&dee, bob] {
        assert_eq!(
            (
                user.delete("private"),
                user.put("private", &case("alone").replace("alone", "private"), &[])
            ),
            (403, 403)
        );
    }
    for (uid, query) in [("private", ""), ("secret", ""), ("private", "?overwrite=true")] {
        let import = dee.0.at(&format!("/v1/import/events{query}"));
        let headers = [("content-type", "application/octet-stream")];
        let file = case("alone").replace("alone", uid);
        let report = import.request("POST", "", &headers, &file).unwrap().body;
        assert!(report.contains("private to another user") && !report.contains(WORD), "{report}");
    }
    assert_eq!(dee.api("PATCH /v1/calendars/doctors", &json!({ "privacy": "public" })).0, 403);
    assert!(!dee.read("/v1/calendars").to_string().contains("doctors"));
    assert_eq!(bob.api("PATCH /v1/events/series", &json!({ "privacy": "secret" })).0, 403);

    // An invitee responds, even from an app that drops the class.
    cy.edit("private", |text| answered(text, CY, "ACCEPTED").replace("CLASS:PRIVATE\n", ""));
    assert_eq!(ann.responses("private", CY), ["ACCEPTED"]);
    network.sync();
    assert!(!all_outputs(&dee).contains(WORD) && !all_outputs(bob).contains(WORD));

    // An invitee who is removed loses the event.
    let mut token = String::new();
    cy.sync(&mut token);
    ann.edit("secret", |text| text.replace(CY, "eve@example.org"));
    assert_eq!(cy.sync(&mut token), [vec![], vec!["secret"]]);
}

#[test]
fn an_operator_can_share_private_events_with_the_office() {
    let network = Network::start();
    let (denver, cy) = (network.denver(), &network.cy);
    network.ann.save("secret", &hidden("alone", "secret", "CONFIDENTIAL"));
    let mut token = String::new();
    assert_eq!(cy.sync(&mut token), [[""; 0]; 2]);
    assert!(!denver.call(&["status"]).unwrap().contains("fasti user privacy"));

    denver.call(&["user", "privacy", "office"]).unwrap();
    assert!(cy.text("secret").contains(WORD));
    assert!(denver.call(&["status"]).unwrap().contains("fasti user privacy user"));
    let old = format!("<d:sync-token>{token}</d:sync-token>");
    assert_eq!(
        cy.0.ask("REPORT", "1", "d:sync-collection", &old).unwrap().count("valid-sync-token"),
        1
    );
    denver.call(&["user", "privacy", "user"]).unwrap();
    assert_eq!(cy.get("secret"), None);
}

#[test]
fn only_the_owner_hides_an_appointment_that_is_synced() {
    let network = Network::start();
    let (ann, server) = (&network.ann, fasti_tests::mocks::CalendarServer::start().unwrap());
    server.add("theirs.ics", case("alone").replace("UID:alone", "UID:theirs"));
    let url = server.url();
    let add = ["system", "add", "Team", url.as_str()];
    network.boston().call(&[&add[..], &crate::calendar_sync::OFTEN].concat()).unwrap();
    fasti_tests::wait_for("the import", || Ok(ann.get("theirs").is_some())).unwrap();
    let hide = |text: &str| text.replace("END:VEVENT", "CLASS:PRIVATE\nEND:VEVENT");
    assert_eq!(ann.put("theirs", &hide(&ann.text("theirs")), &[]), 403);

    network.schedule("alone");
    let has = |part: &str| server.resources().concat().contains(part);
    fasti_tests::wait_for("the copy", || Ok(has("UID:alone"))).unwrap();
    crate::calendar_sync::delivers_all(network.boston());
    server.edit("alone.ics", |text| Some(hide(&text.replace('\r', "")))).unwrap();
    fasti_tests::wait_for("the restored copy", || Ok(!has("CLASS:PRIVATE"))).unwrap();
    assert_eq!(network.edits("alone"), 1);
}

/// A weekly series with a revealing title, whose only guest has this address. `occurrences` has further components.
fn weekly(class: &str, guest: &str, occurrences: &str) -> String {
    let series = hidden("series", "private", class).replace(BOB, guest);
    with(&series, &format!("X-NOTE:{WORD}"))
        .replace("END:VCALENDAR", &format!("{occurrences}END:VCALENDAR"))
}

/// An occurrence of [`weekly`] that has moved to 18:00, and has its own title and guests.
fn occurrence(day: &str, title: &str, guests: &[&str]) -> String {
    let guests: Vec<String> =
        guests.iter().map(|guest| format!("ATTENDEE:mailto:{guest}")).collect();
    format!(
        "BEGIN:VEVENT\nUID:private\nRECURRENCE-ID:{day}T160000Z\nDTSTART:{day}T180000Z\nDURATION:PT1H\n\
         SUMMARY:{title}\nX-NOTE:{title}\nORGANIZER:mailto:{ANN}\n{}\nEND:VEVENT\n",
        guests.join("\n")
    )
}

/// The recurrence IDs in a user's agenda, up to April 8.
fn recurrence_ids(user: &User) -> Vec<Value> {
    let agenda = user.read("/v1/events?expand=true&from=2036-03-01&to=2036-04-08&zone=UTC");
    let occurrences = agenda["occurrences"].as_array().unwrap();
    occurrences.iter().map(|occurrence| occurrence["recurrence_id"].clone()).collect()
}

#[test]
fn a_guest_of_single_occurrences_sees_and_answers_only_those() {
    const KIM: &str = "kim@partner.example";
    let occurrences = [
        occurrence("20360317", WORD, &[KIM]),
        occurrence("20360324", "Lunch", &[CY, BOB]),
        occurrence("20360407", "Walk", &[CY]),
    ]
    .concat();

    for classes in [&["PRIVATE"][..], &["CONFIDENTIAL"], &["PUBLIC", "PRIVATE"]] {
        let network = Network::start();
        let Network { ann, bob, cy, .. } = &network;
        for class in classes {
            ann.save("private", &weekly(class, KIM, &occurrences));
        }
        network.sync();

        let seen = all_outputs(cy);
        assert!(seen.contains("Lunch") && seen.contains("Walk"), "{classes:?}: {seen}");
        assert!(!seen.contains(WORD) && !seen.contains(KIM), "{classes:?}: {seen}");
        assert_eq!(recurrence_ids(cy), ["2036-03-24T16:00:00", "2036-04-07T16:00:00"]);

        // RFC 6638, section 3.2.6: the copy has the two components, and no series.
        let copy = cy.text("private");
        assert_eq!(copy.matches("BEGIN:VEVENT").count(), 2, "{copy}");
        assert_eq!(copy.matches("RECURRENCE-ID").count(), 2, "{copy}");
        assert!(!copy.contains("RRULE"), "{copy}");

        // No details reach a guest at another office.
        let remote = bob.get("private").unwrap_or_default();
        assert!(!remote.contains(WORD) && !remote.contains("Lunch"), "{classes:?}: {remote}");

        cy.edit("private", |text| answered(text, CY, "ACCEPTED"));
        let decline = json!({ "response": "declined", "recurrence_id": "2036-04-07T16:00:00" });
        assert_eq!(cy.api("POST /v1/events/private/rsvp", &decline).0, 200);
        assert_eq!(ann.responses("private", CY), ["ACCEPTED", "DECLINED"]);

        assert_eq!(cy.api("PATCH /v1/events/private", &json!({ "title": "Mine" })).0, 403);
        assert!(ann.text("private").contains("RRULE"));
    }
}

#[test]
fn a_guest_of_a_private_series_does_not_see_an_occurrence_that_omits_them() {
    let network = Network::start();
    let Network { ann, cy, .. } = &network;
    let without_cy = occurrence("20360317", "Salaries", &["kim@partner.example"]);
    ann.save("private", &weekly("PRIVATE", CY, &without_cy));

    let seen = all_outputs(cy);
    assert!(seen.contains(WORD) && !seen.contains("Salaries"), "{seen}");
    assert!(cy.text("private").contains("EXDATE:20360317T160000Z"));

    cy.edit("private", |text| answered(text, CY, "ACCEPTED"));
    assert_eq!(ann.responses("private", CY), ["ACCEPTED"]);
    assert!(ann.text("private").contains("SUMMARY:Salaries"));
}
