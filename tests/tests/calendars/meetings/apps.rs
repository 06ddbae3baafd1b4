//! Round trips through apps that rebuild events, like Outlook, or that stop at most refusals, like DAVx5.

use serde_json::json;

use super::network::{ANN, BOB, CY, Network, User, answered, case, with};
use super::responses::with_occurrence;

const UNTIL: &str = "FREQ=WEEKLY;UNTIL=20360331T235959Z";
const REMINDER: &str = "BEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:Soon\nTRIGGER:-PT5M\nEND:VALARM";

/// Outlook drops the properties that it does not know, and words the rule in its own way.
fn rebuilt(text: &str) -> String {
    let known: String =
        text.split_inclusive('\n').filter(|line| !line.starts_with("URL")).collect();
    with(&known, "SEQUENCE:1\nCLASS:PUBLIC\nPRIORITY:5")
        .replace(UNTIL, "FREQ=WEEKLY;COUNT=4;BYDAY=MO")
        .replace("ATTENDEE;", "ATTENDEE;SCHEDULE-AGENT=CLIENT;")
}

/// DAVx5 continues only after `need-privileges`, and then fetches only the events that the sync report lists.
#[track_caller]
fn assert_recovers(user: &User, method: &str, text: &str) {
    let mut token = String::new();
    user.sync(&mut token);
    let refusal = user.0.request(method, "series.ics", &[], text).unwrap();
    assert!(refusal.status == 403 && refusal.body.contains("need-privileges"), "{refusal:?}");
    assert_eq!(user.sync(&mut token)[0], ["series"]);
}

#[test]
fn only_the_organizer_changes_a_meeting() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let series =
        with(&case("series"), "URL:https://example.org/agenda").replace("FREQ=WEEKLY", UNTIL);
    ann.save("series", &series);
    network.sync();
    bob.edit("series", |text| rebuilt(&answered(text, BOB, "ACCEPTED")));
    network.sync();
    let before = ann.text("series");
    cy.edit("series", |text| with(&rebuilt(text), REMINDER));
    assert!(cy.text("series").contains("TRIGGER"));
    for line in ["EXDATE:20360317T160000Z", "STATUS:CANCELLED"] {
        assert_recovers(cy, "PUT", &with(&series, line));
    }
    assert_recovers(cy, "DELETE", "");
    assert_recovers(bob, "PUT", &with(&bob.text("series"), "DESCRIPTION:My note"));
    assert_recovers(bob, "PUT", &rebuilt(&series).replace("COUNT=4", "COUNT=2"));
    assert!(ann.text("series") == before && before.contains("URL"));

    ann.edit("series", |text| rebuilt(text).replace("COUNT=4", "COUNT=3"));
    assert!(ann.text("series").contains("COUNT=3"));
    assert_eq!(ann.responses("series", BOB), ["ACCEPTED"]);

    assert_eq!(ann.delete("series"), 204);
    network.sync();
    for name in ["series", "from-mail"] {
        assert_eq!(bob.put(name, &answered(&series, BOB, "ACCEPTED"), &[]), 403);
    }
    assert_eq!(ann.put("series", &series, &[]), 201);
}

#[test]
fn responses_to_occurrences_keep_all_attendees() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    let line = |address: &str| {
        format!(
            "ATTENDEE;CUTYPE=INDIVIDUAL;ROLE=REQ-PARTICIPANT;PARTSTAT=NEEDS-ACTION:mailto:{address}\n"
        )
    };
    let original = format!("ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:{BOB}\n");
    let text = with_occurrence(
        &with_occurrence(&case("series"), "20360317", "160000"),
        "20360324",
        "160000",
    )
    .replacen(&original, &[ANN, CY].map(line).concat(), 1)
    .replace(&original, &[ANN, BOB, CY].map(line).concat());
    ann.save("series", &text);
    let accepted = |text: &str, who: &str| {
        text.replace(&format!("NEEDS-ACTION:mailto:{who}"), &format!("ACCEPTED:mailto:{who}"))
    };
    cy.save("series", &accepted(&text, CY));
    network.sync();
    assert_eq!(ann.responses("series", CY), ["ACCEPTED"; 3]);
    assert_eq!(ann.responses("series", BOB), ["NEEDS-ACTION"; 2]);
    let mut components: Vec<&str> = text.split("BEGIN:VEVENT").collect();
    components.remove(1);
    bob.save("from-mail", &accepted(&components.join("BEGIN:VEVENT"), BOB));
    assert_eq!(bob.responses("series", BOB), ["ACCEPTED"; 2]);
}

#[test]
fn each_recipient_keeps_their_own_copy_of_an_outsiders_invitation() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    let copy = |address: &str| {
        with(
            &case("strangers-meeting").replace(ANN, address),
            &format!("URL:https://example.org/{address}"),
        )
    };
    for (user, address) in [(ann, ANN), (bob, BOB)] {
        assert_eq!(user.put("strangers", &copy(address), &[("if-none-match", "*")]), 201);
        network.sync();
    }
    bob.edit("strangers", |text| with(text, "SEQUENCE:1\nDESCRIPTION:My note"));
    network.sync();
    assert!(
        bob.text("strangers").contains("My note") && !ann.text("strangers").contains("My note")
    );
    bob.save("strangers", &with(&copy(BOB), "SEQUENCE:1").replace("20360310T", "20360315T"));
    network.sync();
    for (user, address) in [(ann, ANN), (bob, BOB)] {
        let text = user.text("strangers");
        assert!(
            text.contains(&format!("example.org/{address}")) && text.contains("20360315T"),
            "{text}"
        );
        assert_eq!(user.responses("strangers", address).len(), 1);
    }
}

#[test]
fn a_policys_meeting_is_busy_time_and_a_pending_change_is_fetched_again() {
    let network = Network::start();
    let meeting =
        json!({ "time": "09:00", "timeZone": "Etc/UTC", "duration": "PT1H", "rule": "FREQ=DAILY" });
    let payload = json!({ "policy_id": "P", "title": "Rule", "start_date": "2036-03-01", "fasti:meeting": meeting });
    network
        .denver()
        .api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    network.denver().call(&["policy", "four-eyes", "off"]).unwrap();
    network.denver().call(&["policy", "approve", "P"]).unwrap();
    let outbox = network.ann.0.at(&format!("/dav/principals/{ANN}/outbox/"));
    let answer = outbox.request("POST", "", &[], &case("free-busy")).unwrap();
    assert_eq!(answer.count("FREEBUSY:20360311T090000Z/20360311T100000Z"), 2, "{answer:?}");

    let policies = network.ann.calendar("policies");
    let renamed = policies.text("policy-P").replace("SUMMARY:Rule", "SUMMARY:Mine");
    let saved = policies.0.request("PUT", "policy-P.ics", &[], &renamed).unwrap();
    let fetched = policies
        .0
        .request("GET", "policy-P.ics", &[("if-none-match", saved.header("etag"))], "")
        .unwrap();
    assert!(
        !saved.header("etag").is_empty() && fetched.body.contains("SUMMARY:Rule"),
        "{fetched:?}"
    );

    let has_room =
        || policies.0.request("GET", "", &[], "").unwrap().body.contains("LOCATION:Room 1");
    network.denver().call(&["booking", "add", "Room 1", "--policy", "P"]).unwrap();
    assert!(has_room());
    network.denver().call(&["booking", "cancel", "P"]).unwrap();
    assert!(!has_room());
}

#[test]
fn a_declined_day_follows_its_series() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    ann.save("series", &case("series"));
    network.sync();
    bob.edit("series", |text| with(text, "EXDATE:20360317T160000Z"));
    network.sync();
    ann.edit("series", |text| text.replacen("SUMMARY:", "LOCATION:Attic\nSUMMARY:New ", 1));
    let text = ann.text("series");
    assert_eq!(
        ["SUMMARY:New", "Attic", "DECLINED"].map(|part| text.matches(part).count()),
        [2, 2, 1],
        "{text}"
    );
    // Thunderbird moves the exception's ID, but not its time.
    ann.edit("series", |text| {
        text.replace("20360310T16", "20360310T06")
            .replace("20360310T17", "20360310T07")
            .replace("ID:20360317T16", "ID:20360317T06")
    });
    let text = ann.text("series");
    assert!(!text.contains("20360317T16") && !text.contains("DECLINED"), "{text}");
}

#[test]
fn a_removed_guest_cannot_read_a_private_series_through_an_answered_or_moved_day() {
    let network = Network::start();
    let Network { ann, cy, .. } = &network;
    let series = with(&case("series").replace(BOB, CY), "CLASS:PRIVATE");
    ann.save("series", &with_occurrence(&series, "20360324", "180000"));
    cy.edit("series", |text| with(text, "EXDATE:20360317T160000Z"));
    assert_eq!(ann.responses("series", CY).len(), 3);
    ann.edit("series", |text| {
        let guest = text.lines().find(|line| line.ends_with(CY)).unwrap();
        text.replacen(&format!("{guest}\n"), "", 1)
    });
    assert!(ann.text("series").contains(&format!("tell them yourself: {CY}")));

    // That note is in the description, so Ann types above it.
    ann.edit("series", |text| text.replacen("DESCRIPTION:", r"DESCRIPTION:Salaries\n\n", 1));
    let (own, seen) = (ann.text("series"), cy.text("series"));
    assert!(own.contains("20360324T18") && own.contains("Salaries"), "{own}");
    assert!(!own.contains(&format!("mailto:{CY}")), "{own}");
    assert!(seen.contains("Busy") && !seen.contains("Salaries"), "{seen}");
}
