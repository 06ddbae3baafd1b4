//! Attendees follow RFC 6638 and RFC 5546.

use serde_json::{Value, json};

use super::network::{ANN, BOB, CY, Network, User, answered, case, with};

/// An occurrence of `series.ics` as a component of its own.
pub(super) fn with_occurrence(text: &str, day: &str, start: &str) -> String {
    let series = &text[text.find("BEGIN:VEVENT").unwrap()..text.find("END:VEVENT").unwrap()];
    let occurrence = series
        .replace("RRULE:FREQ=WEEKLY", &format!("RECURRENCE-ID:{day}T160000Z"))
        .replace("DTSTART:20360310T160000Z", &format!("DTSTART:{day}T{start}Z"));
    text.replace("END:VCALENDAR", &format!("{occurrence}END:VEVENT\nEND:VCALENDAR"))
}

#[test]
fn deleting_an_invitation_declines_it() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    network.schedule("meeting");
    let mut token = String::new();
    bob.sync(&mut token);

    assert_eq!(bob.delete("meeting"), 204);
    network.sync();
    // RFC 6638, section 3.2.2.4.
    assert_eq!(ann.responses("meeting", BOB), ["DECLINED"]);
    assert_eq!(ann.responses("meeting", CY), ["NEEDS-ACTION"]);
    assert_eq!(bob.get("meeting"), None);
    assert_eq!(bob.sync(&mut token), [vec![], vec!["meeting"]]);

    ann.edit("meeting", |text| text.replace("20360310T", "20360315T"));
    network.sync();
    assert_eq!(bob.sync(&mut token), [vec!["meeting"], vec![]], "a new time invites him again");
    assert_eq!(bob.responses("meeting", BOB), ["NEEDS-ACTION"]);

    // The API's DELETE is an explicit edit, and cancels for everyone.
    assert_eq!(bob.api("DELETE /v1/events/meeting", &Value::Null).1["status"], "cancelled");
    network.sync();
    assert_eq!(network.cy.delete("meeting"), 204);
    assert!(
        network.cy.get("meeting").is_none() && ann.text("meeting").contains("STATUS:CANCELLED")
    );
}

#[test]
fn deleting_one_occurrence_declines_that_occurrence() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    network.schedule("series");
    let stale = ann.0.request("GET", "series.ics", &[], "").unwrap();
    bob.edit("series", |text| with(text, "EXDATE:20360317T160000Z"));
    network.sync();
    // RFC 6638, section 3.2.2.3.
    assert_eq!(ann.responses("series", BOB), ["NEEDS-ACTION", "DECLINED"]);
    assert!(ann.text("series").contains("RECURRENCE-ID:20360317T160000Z"));
    assert!(!ann.text("series").contains("EXDATE"));
    assert!(bob.text("series").contains("EXDATE:20360317T160000Z"));

    // Ann's app has not fetched the response, and must not erase it (section 3.2.10.1).
    let renamed = stale.body.replace("\r\n", "\n").replace("Budget", "Budget review");
    let tag = [("if-schedule-tag-match", stale.header("schedule-tag"))];
    assert_eq!(ann.put("series", &renamed, &tag), 204);
    assert_eq!(ann.responses("series", BOB), ["NEEDS-ACTION", "DECLINED"]);
    assert_eq!(ann.text("series").matches("SUMMARY:Budget review").count(), 2);
    network.sync();

    bob.edit("series", |text| answered(text, BOB, "ACCEPTED"));
    network.sync();
    assert_eq!(ann.responses("series", BOB), ["ACCEPTED", "DECLINED"]);
    bob.edit("series", |text| text.replace("EXDATE:20360317T160000Z\n", ""));
    network.sync();
    assert_eq!(ann.responses("series", BOB), ["ACCEPTED", "ACCEPTED"]);
    network.assert_no_conflicts();
}

#[test]
fn an_attendees_copy_changes_only_their_response() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    network.schedule("meeting");
    let before = network.denver().api().get("/v1/events/meeting").unwrap();

    for line in ["TRANSP:TRANSPARENT", "CLASS:PRIVATE", "CLASS:CONFIDENTIAL", "CATEGORIES:Mine"] {
        bob.save("meeting", &with(&case("meeting"), line));
        assert!(bob.text("meeting").contains(line), "{line}");
        assert_eq!(network.edits("meeting"), 1, "{line}");
    }
    // RFC 6638, section 3.2.2.1.
    for (old, new) in [("20360310T", "20360311T"), ("Budget", "Party"), ("out@", "other@")] {
        assert_eq!(bob.put("meeting", &case("meeting").replace(old, new), &[]), 403, "{new}");
    }

    // The mailed copy has another organizer, fewer attendees and a high sequence number.
    bob.save("meeting", &case("accepted-from-mail"));
    network.sync();
    let mut expected = before;
    let after = network.denver().api().get("/v1/events/meeting").unwrap();
    let mut participants = expected["participants"].as_object_mut().unwrap().values_mut();
    let his = participants.find(|one| one["sendTo"]["imip"] == format!("mailto:{BOB}")).unwrap();
    his["participationStatus"] = json!("accepted");
    expected["updated"] = after["updated"].clone();
    assert_eq!(after, expected);

    // An app may save it under a name of its own.
    bob.save("from-mail", &answered(&case("accepted-from-mail"), BOB, "TENTATIVE"));
    network.sync();
    assert_eq!(ann.responses("meeting", BOB), ["TENTATIVE"]);
    assert_eq!(ann.read("/v1/events")["events"].as_array().unwrap().len(), 1);
}

#[test]
fn an_uninvited_editor_changes_a_meeting_only_through_the_api() {
    let network = Network::start();
    let Network { ann, cy, .. } = &network;
    network.schedule("series");
    assert_eq!(cy.delete("series"), 403);
    assert_eq!(cy.put("series", &with(&case("series"), "CLASS:PRIVATE"), &[]), 403);
    assert_eq!(cy.put("series", &case("series").replace("Old hall", "New hall"), &[]), 403);
    let patch = json!({ "locations": { "1": { "name": "New hall" } } });
    assert_eq!(cy.api("PATCH /v1/events/series", &patch).0, 200);
    assert!(ann.text("series").contains("LOCATION:New hall"));

    cy.save("alone", &case("alone"));
    ann.edit("alone", |text| text.replace("Budget", "Shared"));
    assert!(cy.text("alone").contains("SUMMARY:Shared"));
    assert_eq!(ann.delete("alone"), 204);
    assert_eq!(cy.get("alone"), None);
}

#[test]
fn concurrent_responses_both_count() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    network.schedule("meeting");
    let fetched = cy.0.request("GET", "meeting.ics", &[], "").unwrap();
    bob.edit("meeting", |text| with(&answered(text, BOB, "ACCEPTED"), "X-MOZ-GENERATION:1"));
    network.sync();
    // RFC 6638, section 3.2.10.
    let tag = [("if-schedule-tag-match", fetched.header("schedule-tag"))];
    assert_eq!(cy.put("meeting", &answered(&case("meeting"), CY, "ACCEPTED"), &tag), 204);
    assert_eq!([BOB, CY].map(|who| ann.responses("meeting", who).concat()), ["ACCEPTED"; 2]);

    network.apart(|| {
        bob.edit("meeting", |text| answered(text, BOB, "TENTATIVE"));
        assert_eq!(cy.delete("meeting"), 204);
    });
    assert_eq!(
        [BOB, CY].map(|who| ann.responses("meeting", who).concat()),
        ["TENTATIVE", "DECLINED"]
    );

    network.apart(|| {
        bob.edit("meeting", |text| answered(text, BOB, "ACCEPTED"));
        assert_eq!(ann.delete("meeting"), 204);
    });
    assert_eq!(bob.get("meeting"), None);
    network.assert_no_conflicts();
}

#[test]
fn rescheduling_resets_responses() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    let inbox = bob.0.at(&format!("/dav/principals/{BOB}/inbox/"));
    let invitations =
        || inbox.request("PROPFIND", "", &[("depth", "1")], "").unwrap().count(".ics<");
    let accept = |uid| {
        bob.edit(uid, |text| answered(text, BOB, "ACCEPTED"));
        network.sync();
    };
    network.schedule("meeting");
    accept("meeting");
    ann.edit("meeting", |text| text.replace("Budget", "Budget review"));
    network.sync();
    assert_eq!((bob.responses("meeting", BOB).concat(), invitations()), ("ACCEPTED".into(), 0));

    // RFC 6638, section 3.2.8. The app itself leaves the response as it was.
    ann.edit("meeting", |text| text.replace("20360310T", "20360315T"));
    network.sync();
    assert_eq!((bob.responses("meeting", BOB).concat(), invitations()), ("NEEDS-ACTION".into(), 1));
    accept("meeting");
    network.denver().call(&["event", "edit", "meeting", "duration=PT2H"]).unwrap();
    assert_eq!(ann.responses("meeting", BOB), ["NEEDS-ACTION"]);

    network.schedule("series");
    accept("series");
    ann.edit("series", |text| with_occurrence(text, "20360317", "180000"));
    assert_eq!(ann.responses("series", BOB), ["ACCEPTED", "NEEDS-ACTION"]);
    ann.edit("series", |text| text.replace("WEEKLY", "WEEKLY;COUNT=8"));
    assert_eq!(ann.responses("series", BOB)[0], "ACCEPTED", "an earlier end adds no time");
    let body = json!({ "recurrence_id": "2036-03-31T16:00:00", "uid": "later", "patch": { "duration": "PT3H" } });
    assert_eq!(ann.api("POST /v1/events/series/split", &body).0, 201);
    assert_eq!(ann.responses("later", BOB), ["NEEDS-ACTION"]);
    assert_eq!(ann.responses("series", BOB)[0], "ACCEPTED");
}

#[test]
fn a_response_does_not_hold_for_a_time_that_the_attendee_never_saw() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    let accept = |uid| bob.edit(uid, |text| answered(text, BOB, "ACCEPTED"));
    network.schedule("meeting");
    network.schedule("series");
    network.apart(|| {
        accept("meeting");
        accept("series");
        ann.edit("meeting", |text| text.replace("20360310T", "20360315T"));
        ann.edit("series", |text| with_occurrence(text, "20360317", "180000"));
    });
    for user in [ann, bob] {
        // RFC 5546, section 2.1.5.
        assert_eq!(user.responses("meeting", BOB), ["NEEDS-ACTION"]);
        assert_eq!(user.responses("series", BOB), ["ACCEPTED", "NEEDS-ACTION"]);
        assert!(!user.text("meeting").contains("fasti:responses"));
    }
    accept("meeting");
    assert_eq!(bob.api("POST /v1/events/series/rsvp", &json!({ "response": "accepted" })).0, 200);
    network.sync();
    assert_eq!(ann.responses("meeting", BOB), ["ACCEPTED"]);
    assert_eq!(ann.responses("series", BOB), ["ACCEPTED"; 2]);

    network.apart(|| {
        bob.edit("series", |text| with(text, "EXDATE:20360324T160000Z"));
        network
            .denver()
            .call(&[
                "event",
                "edit",
                "series",
                "start=2036-03-11T16:00:00",
                "recurrenceOverrides=null",
            ])
            .unwrap();
    });
    assert_eq!(ann.responses("series", BOB), ["NEEDS-ACTION"]);
    network.assert_no_conflicts();
}

#[test]
fn readers_and_programs_respond() {
    let network = Network::start();
    let dee = User::add(network.boston(), "dee@boston.example", "reader");
    let address = "dee@boston.example";
    network.ann.save("series", &with(&case("series"), &format!("ATTENDEE:mailto:{address}")));
    network.sync();

    dee.edit("series", |text| answered(text, address, "ACCEPTED"));
    let day = json!({ "response": "declined", "recurrence_id": "2036-03-17T16:00:00" });
    assert_eq!(dee.api("POST /v1/events/series/rsvp", &day).0, 200);
    network.boston().call(&["event", "rsvp", "series", "tentative", "--attendee", BOB]).unwrap();
    network.sync();
    assert_eq!(network.ann.responses("series", address), ["ACCEPTED", "DECLINED"]);
    assert_eq!(network.ann.responses("series", BOB), ["TENTATIVE"; 2]);

    for (user, body, status) in [
        (&dee, json!({ "response": "declined", "attendee": BOB }), 403),
        (&dee, json!({ "response": "declined", "recurrence_id": "2036-03-18T16:00:00" }), 422),
        (&network.cy, json!({ "response": "accepted" }), 403),
    ] {
        assert_eq!(user.api("POST /v1/events/series/rsvp", &body).0, status, "{body}");
    }
    let color =
        "<d:set><d:prop><ical:calendar-color>#112233</ical:calendar-color></d:prop></d:set>";
    assert_eq!(dee.0.ask("PROPPATCH", "0", "d:propertyupdate", color).unwrap().count("200 OK"), 1);
    // RFC 3744, section 7.1.1.
    for refused in [
        dee.0.request("PUT", "alone.ics", &[], &case("alone")),
        dee.calendar("new").0.request("MKCALENDAR", "", &[], ""),
    ] {
        let refused = refused.unwrap();
        assert!(refused.status == 403 && refused.body.contains("need-privileges"), "{refused:?}");
    }
    assert_eq!(dee.0.request("DELETE", "", &[], "").unwrap().status, 204);
    assert!(dee.get("series").is_none() && network.bob.get("series").is_some());
}

#[test]
fn attendees_copies_update_an_outsiders_meeting_by_sequence() {
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    let invitation = with(&case("strangers-meeting"), &format!("ATTENDEE:mailto:{BOB}"));
    ann.save("strangers", &invitation);
    network.sync();
    let moved = invitation.replace("20360310T", "20360315T");
    assert_eq!(bob.put("strangers", &moved, &[]), 403);
    bob.save("strangers", &answered(&with(&moved, "SEQUENCE:1"), BOB, "ACCEPTED"));
    network.sync();
    assert!(ann.text("strangers").contains("DTSTART:20360315T"));
    assert_eq!(
        [ANN, BOB].map(|who| ann.responses("strangers", who).concat()),
        ["NEEDS-ACTION", "ACCEPTED"]
    );
    assert_eq!(ann.put("strangers", &invitation, &[]), 403, "an earlier revision");
    assert_eq!(ann.delete("strangers"), 204);
    network.sync();
    assert_eq!(bob.responses("strangers", ANN), ["DECLINED"]);

    // Without colleagues, the copy is her own.
    ann.save("own", &case("strangers-meeting").replace("UID:strangers", "UID:own"));
    assert_eq!(ann.delete("own"), 204);
    assert_eq!(network.cy.get("own"), None);
}

#[test]
fn no_user_sets_or_drops_another_users_response() {
    let network = Network::start();
    let Network { ann, bob, cy, .. } = &network;
    network.schedule("meeting");
    bob.edit("meeting", |text| answered(text, BOB, "DECLINED"));
    network.sync();
    let event = ann.read("/v1/events/meeting");
    let mut all = event["participants"].as_object().unwrap().iter();
    let (id, his) = all.find(|(_, one)| one["participationStatus"] == "declined").unwrap();
    let mut forged = his.clone();
    forged["participationStatus"] = json!("accepted");
    let mut stale = event.clone();
    stale["participants"][id]["participationStatus"] = json!("needs-action");

    for user in [ann, cy] {
        for (method, body) in [
            ("PATCH", json!({ "participants": { id: { "participationStatus": "accepted" } } })),
            ("PATCH", json!({ "participants": { id: { "participationStatus": null } } })),
            ("PUT", stale.clone()),
        ] {
            let (status, problem) = user.api(&format!("{method} /v1/events/meeting"), &body);
            assert_eq!(status, 403, "{body}: {problem}");
        }
        // RFC 5545, section 3.2.18: an assistant answers on the attendee's behalf.
        let sent =
            answered(&user.text("meeting"), BOB, "ACCEPTED;SENT-BY=\"mailto:aide@denver.example\"");
        assert_eq!(user.put("meeting", &sent, &[]), 403);
        let (etag, _) = user.0.read("meeting.ics").unwrap().unwrap();
        let accepted = answered(&user.text("meeting"), BOB, "ACCEPTED");
        assert_eq!(user.put("meeting", &accepted, &[("if-match", &etag)]), 403);
    }
    let assert_warned = |method: &str, path: &str, body: &Value| {
        let result = ann.api(&format!("{method} {path}"), body).1;
        assert!(result["warnings"].to_string().contains("only for yourself"), "{result}");
        result
    };
    // The rest of an edit applies, with a warning. Another ID does not make another attendee.
    let patch = json!({ "title": "Review", "participants": { id: null, "again": forged } });
    let result = assert_warned("PATCH", "/v1/events/meeting", &patch);
    let unset =
        json!({ "field": "participants/again/participationStatus", "outcome": "not_applied" });
    assert!(result["outcomes"].as_array().unwrap().contains(&unset), "{result}");
    network.sync();
    assert!(bob.text("meeting").contains("SUMMARY:Review"));
    assert_eq!(bob.responses("meeting", BOB), ["DECLINED"]);

    // Nor does a user's new meeting come with a colleague's response.
    let mut copy = json!({ "title": "Party", "start": "2036-03-12T09:00:00", "participants": { "1": forged } });
    copy["replyTo"] = event["replyTo"].clone();
    assert_warned("PUT", "/v1/events/party", &copy);
    assert_eq!(ann.responses("party", BOB), ["NEEDS-ACTION"]);
}

#[test]
fn an_apps_new_meeting_keeps_only_the_responses_that_were_given_for_its_time() {
    let network = Network::start();
    let Network { ann, cy, .. } = &network;
    let weekly = |uid: &str, day: &str, count: u32, response: &str| {
        format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:{uid}\nSUMMARY:Review\nDTSTART:2036{day}0000Z\nDURATION:PT1H\n\
             RRULE:FREQ=WEEKLY;COUNT={count}\nORGANIZER:mailto:{ANN}\nATTENDEE;PARTSTAT={response}:mailto:{CY}\nEND:VEVENT\nEND:VCALENDAR\n"
        )
    };
    for (uid, hour, is_ended_first) in [("a", "09", true), ("b", "13", false)] {
        ann.save(uid, &weekly(uid, &format!("0303T{hour}"), 6, "ACCEPTED"));
        assert_eq!(ann.responses(uid, CY), ["NEEDS-ACTION"]);
        cy.edit(uid, |text| answered(text, CY, "DECLINED"));

        let (next, end) = (format!("{uid}-next"), |text: &str| text.replace("COUNT=6", "COUNT=2"));
        if is_ended_first {
            ann.edit(uid, end);
        }
        ann.save(&next, &weekly(&next, &format!("0317T{hour}"), 4, "DECLINED"));
        if !is_ended_first {
            ann.edit(uid, end);
        }
        assert_eq!(ann.responses(&next, CY), ["DECLINED"], "{uid}");
    }
    for (uid, day, response) in
        [("later", "0304T09", "DECLINED"), ("changed", "0303T09", "ACCEPTED")]
    {
        ann.save(uid, &weekly(uid, day, 2, response));
        assert_eq!(ann.responses(uid, CY), ["NEEDS-ACTION"], "{uid}");
    }
}

#[test]
fn a_rejection_keeps_each_guests_last_response_to_the_approved_time() {
    const SECOND: &str = "2090-01-13T10:00:00";
    let network = Network::start();
    let Network { ann, bob, .. } = &network;
    let approver = network.denver().api();
    let send = |user: &User, request: &str, body: &Value| {
        let (status, answer) = user.api(request, body);
        assert!(status < 300, "{request} {body}: {answer}");
        network.sync();
    };
    let series = json!({
        "title": "Talk", "start": "2090-01-06T10:00:00", "duration": "PT1H", "timeZone": "America/Denver",
        "recurrenceRules": [{ "frequency": "weekly", "count": 4 }],
        "replyTo": { "imip": format!("mailto:{ANN}") },
        "participants": { "bob": { "sendTo": { "imip": format!("mailto:{BOB}") }, "roles": { "attendee": true } } },
    });

    let rename = (ann, "PATCH", "", json!({ "title": "Walk" }));
    let move_all =
        (ann, "PATCH", "", json!({ "start": "2090-01-07T10:00:00", "recurrenceOverrides": null }));
    let later = json!({ "recurrenceOverrides": { SECOND: { "start": "2090-01-13T15:00:00" } } });
    let move_second = (ann, "PATCH", "", later);
    let to_all = |response: &str| (bob, "POST", "/rsvp", json!({ "response": response }));
    let to_second = |response: &str| {
        (bob, "POST", "/rsvp", json!({ "response": response, "recurrence_id": SECOND }))
    };

    // Bob, in Boston, has accepted before the approval. The later steps, and then his responses to the series and its second date.
    let cases = [
        (vec![move_all.clone()], ["accepted", "accepted"]),
        (vec![to_all("declined"), move_all.clone()], ["declined", "declined"]),
        (vec![to_all("declined"), move_all.clone(), to_all("tentative")], ["declined", "declined"]),
        (vec![to_all("declined"), to_all("needs-action"), rename.clone()], ["needs-action"; 2]),
        (vec![rename, to_second("declined")], ["accepted", "declined"]),
        (vec![to_second("declined"), move_all], ["accepted", "declined"]),
        (vec![to_second("declined"), move_second.clone()], ["accepted", "declined"]),
        (vec![move_second, to_second("declined")], ["accepted", "accepted"]),
    ];
    for (number, (steps, expected)) in cases.into_iter().enumerate() {
        let event = format!("/v1/events/talk-{number}");
        let decide = |decision: &str, body: Value| {
            let path = format!("/v1/policies/talk-{number}/{decision}?confirm=true");
            approver.send("POST", &path, &body).unwrap();
            network.sync();
        };
        send(ann, &format!("PUT {event}"), &series);
        send(bob, &format!("POST {event}/rsvp"), &json!({ "response": "accepted" }));
        send(ann, &format!("POST /v1/policies/talk-{number}/propose"), &json!({}));
        decide("approve", json!({}));
        for (user, method, route, body) in steps {
            send(user, &format!("{method} {event}{route}?confirm=true"), &body);
        }
        decide("reject", json!({ "reason": "It stays" }));

        for user in [ann, bob] {
            let shown = user.read(&format!("{event}?version=effective"));
            let to_series = &shown["participants"]["bob"]["participationStatus"];
            let own =
                shown["recurrenceOverrides"][SECOND].get("participants/bob/participationStatus");
            assert_eq!([to_series, own.unwrap_or(to_series)], expected, "case {number}: {shown}");
        }
        let policy = approver.get(&format!("/v1/policies/talk-{number}")).unwrap();
        assert_eq!(policy["changed"], false, "case {number}");
    }
}
