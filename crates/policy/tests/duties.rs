//! Sign-off requests: `docs/reports.md`.

use fasti_base::error::Object;
use fasti_events::event;
use fasti_policy::DutyState::{Late, Missed, NotRequired, Open, Overdue, Signed};
use fasti_policy::amendments::open_requests;
use fasti_policy::duties::Request;
use fasti_policy::timeline::Timeline;
use serde_json::{Value, json};

use crate::support::{OHIO, TEXAS, day, identity, only, parse, policy, with};

fn due_in_march(terms: &Value) -> Object {
    policy(&with(json!({ "fasti:implement_by": "2024-03-01" }), terms))
}

#[test]
fn the_state_follows_from_the_due_date_the_answer_and_the_standing() {
    for (terms, on, signed, expected) in [
        (json!({}), "2024-03-01", None, Open),
        (json!({}), "2024-03-02", None, Overdue),
        (json!({}), "2024-04-01", Some("2024-03-01"), Signed),
        (json!({}), "2024-04-01", Some("2024-03-02"), Late),
        (json!({ "end_date": "2024-03-15" }), "2024-04-01", None, Missed),
        (json!({ "end_date": "2024-02-15" }), "2024-04-01", None, NotRequired),
        (json!({ "fasti:offices": only(TEXAS) }), "2024-04-01", None, NotRequired),
    ] {
        let policy = due_in_march(&terms);
        let (request, timeline) = (&Request::all(&policy)[0], Timeline::of(&policy));
        let state = request.state(&timeline, &identity(OHIO), day(on), signed.map(day));
        assert_eq!(state, expected, "{terms} on {on}, signed {signed:?}");
    }
}

#[test]
fn an_office_that_joins_later_gets_at_least_30_days() {
    let request = &Request::all(&due_in_march(&json!({})))[0];
    for (joined, due) in [("2024-01-10", "2024-03-01"), ("2024-04-01", "2024-05-01")] {
        assert_eq!(request.extended(Some(day(joined))).due, day(due), "{joined}");
    }
}

#[test]
fn a_stay_that_covers_the_due_date_or_ends_shortly_before_it_gives_30_days() {
    // The days on which Texas's stays begin and are lifted, in turn.
    for (days, due, signed_in_june) in [
        (&["2024-02-07", "2024-05-18"][..], "2024-06-17", Signed),
        (&["2024-03-01", "2024-03-02"], "2024-04-01", Late),
        (&["2024-01-10", "2024-02-20"], "2024-03-21", Late),
        (&["2024-01-10", "2024-01-31"], "2024-03-01", Late),
        (&["2024-03-02", "2024-05-18"], "2024-03-01", Late),
        (&["2024-02-07", "2024-03-10", "2024-04-09", "2024-05-10"], "2024-06-09", Signed),
        (&["2024-02-07", "2024-03-10", "2024-04-10", "2024-05-10"], "2024-04-09", Late),
        (&["2024-02-07"], "2024-03-01", Signed),
        (&["2024-03-02"], "2024-03-01", Late),
    ] {
        let stays = [only(TEXAS), json!(false)].into_iter().cycle();
        let amendments = days
            .iter()
            .zip(stays)
            .map(|(from, stay)| ((*from).to_owned(), json!({ "fasti:suspended": stay })));
        let policy = due_in_march(&json!({ "fasti:amendments": Object::from_iter(amendments) }));
        let (request, timeline) = (&Request::all(&policy)[0], Timeline::of(&policy));
        let [texas, ohio] = [TEXAS, OHIO].map(|office| {
            let own = request.for_office(&timeline, &identity(office), None);
            (
                own.due,
                own.state(&timeline, &identity(office), day("2024-07-01"), Some(day("2024-06-01"))),
            )
        });
        assert_eq!(
            [texas, ohio],
            [(day(due), signed_in_june), (day("2024-03-01"), Late)],
            "{days:?}"
        );
    }
}

#[test]
fn a_sign_off_answers_requests_that_have_begun_or_are_due_within_30_days() {
    for (due, today, answers) in [
        ("2024-12-01", "2024-06-30", false),
        ("2024-12-01", "2024-07-01", true),
        ("2024-07-01", "2024-05-31", false),
        ("2024-07-01", "2024-06-01", true),
    ] {
        let amendments = json!({ "2024-07-01": { "limit": 75, "fasti:implement_by": due } });
        let policy = due_in_march(&json!({ "fasti:amendments": amendments }));
        let requests = Request::all(&policy);
        assert_eq!(Vec::from_iter(requests.iter().map(Request::name)), ["original", "2024-07-01"]);
        let is_current = requests[1].is_current(&Timeline::of(&policy), day(today));
        assert_eq!(is_current, answers, "due {due}, today {today}");
    }
}

#[test]
fn only_a_new_due_date_with_other_changed_terms_opens_a_request() {
    let before = due_in_march(&json!({ "limit": 50 }));
    let fields = event::flatten(&before).unwrap();
    for (update, opens) in [
        (json!({ "fasti:implement_by": "2024-04-01", "limit": 75 }), true),
        (json!({ "fasti:implement_by": "2024-04-01", "start_date": "2024-02-01" }), true),
        (json!({ "fasti:implement_by": "2024-04-01" }), false),
        (json!({ "limit": 75 }), false),
    ] {
        let patch = parse("policy_update", &update).unwrap().patch(Some(&before)).unwrap();
        let mut edits = event::merge_patch(&fields, &patch).unwrap();
        open_requests(&fields, &mut edits);
        let after = event::unflatten(&event::edited(fields.clone(), &edits));
        assert_eq!(Request::all(&after)[0].id != Request::all(&before)[0].id, opens, "{update}");
    }
}
