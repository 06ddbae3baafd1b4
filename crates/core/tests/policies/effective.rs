//! The version of a policy that calendars show.
#![allow(clippy::unwrap_used)]

mod labels;
pub(crate) mod offices;
mod series;

use fasti_base::error::{CommandError, Condition};
use fasti_base::person::PersonRole;
use fasti_base::warning::WarningList as _;
use fasti_model::command::{
    AgendaQuery, Approve, DeleteObject, ImportEdit, Patch, PolicyState, Reject, Revoke, Version,
};
use fasti_model::systems::DeliveryState;
use fasti_policy::PolicyEvent;
use fasti_query::{News, Reader};
use fasti_replication::notice::systems::Filter;
use serde_json::json;

use self::offices::{Offices, UID, place};
use crate::common::systems::confirm_all;

const APRIL: &str = "2030-04-01T00:00:00";

#[test]
fn a_published_policy_shows_its_text_and_links() {
    let mut offices = Offices::new();
    let payload = json!({"description": "Fund all clubs.", "form": "https://example.org/apply"});
    offices.publish("policy_update", payload).unwrap();
    let shown = offices.shown();
    assert_eq!(shown["description"], "Fund all clubs.\n\nLink: https://example.org/apply");
    assert_eq!((&shown["title"], &shown["status"]), (&json!("Youth sports"), &json!("confirmed")));
    assert_eq!(offices.working_copy()["description"], "Fund all clubs.");
}

#[test]
fn a_proposal_is_tentative_until_its_proposer_withdraws_it() {
    for (office, role) in
        [(1, PersonRole::Editor), (0, PersonRole::Editor), (0, PersonRole::Approver)]
    {
        let mut offices = Offices::with_author(office, "bob");
        let office = offices.all[office];
        offices.by(office, "bob", role, offices::propose()).unwrap();
        let shown = offices.shown();
        assert_eq!(shown["title"], "[Proposed] Youth sports");
        assert_eq!(shown["status"], "tentative");
        offices.by(office, "bob", role, offices::retract()).unwrap();
        let shown = offices.shown();
        assert_eq!(
            (&shown["title"], &shown["status"]),
            (&json!("Youth sports"), &json!("confirmed"))
        );
    }
}

#[test]
fn a_retraction_never_ends_an_approval() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"title": "Other"})).unwrap();
    let core = offices.all[0];
    offices.by(core, "ann", PersonRole::Approver, offices::propose()).unwrap();
    offices.by(core, "ann", PersonRole::Approver, offices::retract()).unwrap();
    assert_eq!(offices.policy().state, PolicyState::Approved);
    assert_eq!(offices.shown()["status"], "confirmed");
    offices.by(core, "ann", PersonRole::Approver, offices::revoke()).unwrap();
    assert_eq!(offices.shown()["status"], "cancelled");
}

#[test]
fn a_dragged_policy_stays_in_place_until_the_change_is_approved() {
    let mut offices = Offices::approved();
    offices.upload(&[("20300401", "20300901"), ("20300701", "20301201")]).unwrap();
    let shown = offices.shown();
    assert_eq!((&shown["start"], &shown["status"]), (&json!(APRIL), &json!("confirmed")));
    let note = shown["description"].as_str().unwrap();
    assert!(note.contains("A change by bob (Office 2) is pending"), "{note}");
    assert_eq!(offices.policy().changed_by[0].person.as_deref(), Some("bob"));
    assert_eq!(offices.working_copy()["fasti:policy"]["start"], "2030-09-01");

    let reader = offices.reader(2);
    let listed = |month: &str, version| {
        let [from, to] = ["01", "28"].map(|day| format!("2030-{month}-{day}T00:00:00"));
        let query = AgendaQuery { from, to, zone: "UTC".into(), limit: 10, version };
        reader.agenda(&query).unwrap().occurrences.len()
    };
    assert_eq!([listed("04", Version::Effective), listed("09", Version::Effective)], [1, 0]);
    assert_eq!([listed("04", Version::Working), listed("09", Version::Working)], [0, 1]);
    assert!(reader.event(UID).unwrap().unwrap().approval.unwrap().changed);

    offices.approve("YSP", &[]);
    let shown = offices.shown();
    assert_eq!(shown["start"], "2030-09-01T00:00:00");
    assert!(!shown.contains_key("description"));
}

#[test]
fn saving_the_approved_version_keeps_the_pending_change() {
    let mut offices = Offices::approved();
    offices
        .publish("policy_update", json!({"start_date": "2030-05-01", "description": "New"}))
        .unwrap();
    let pending = offices.working_copy();
    offices.upload(&[]).unwrap();
    assert_eq!(offices.working_copy(), pending);
    offices.upload(&[("SUMMARY:Youth sports", "SUMMARY:Sports")]).unwrap();
    let copy = offices.working_copy();
    assert_eq!((&copy["title"], &copy["start"]), (&json!("Sports"), &pending["start"]));
    assert_eq!(copy["description"], "New");
    // The app shows 91 days, so that is the length that the user drags.
    offices.upload(&[("20300401", "20300408"), ("20300701", "20300708")]).unwrap();
    let terms = &offices.working_copy()["fasti:policy"];
    assert_eq!((&terms["start"], &terms["end"]), (&json!("2030-04-08"), &json!("2030-07-07")));
}

#[test]
fn changing_one_day_in_an_app_keeps_a_pending_change_of_the_other() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"start_date": "2030-03-14"})).unwrap();
    offices.upload(&[("20300701", "20300721")]).unwrap();
    let terms = &offices.working_copy()["fasti:policy"];
    assert_eq!([&terms["start"], &terms["end"]], ["2030-03-14", "2030-07-20"]);
}

#[test]
fn moving_an_open_ended_policy_in_an_app_keeps_a_pending_last_day() {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({"end_date": ""})).unwrap();
    offices.approve("YSP", &[]);
    assert_eq!(offices.shown()["duration"], "P1D");
    offices.publish("policy_update", json!({"end_date": "2030-08-31"})).unwrap();
    offices.upload(&[("20300401", "20300320"), ("20300402", "20300321")]).unwrap();
    let terms = &offices.working_copy()["fasti:policy"];
    assert_eq!([&terms["start"], &terms["end"]], ["2030-03-20", "2030-08-31"]);
}

#[test]
fn newly_published_text_replaces_text_that_was_edited_in_an_app() {
    let mut offices = Offices::new();
    offices.publish("policy_update", json!({"description": "First"})).unwrap();
    offices.upload(&[("DESCRIPTION:First", "DESCRIPTION:Second")]).unwrap();
    assert_eq!(offices.shown()["description"], "Second");

    // The publisher means to return to its text.
    let payload = json!({"policy_id": "YSP", "description": "First"});
    let revert = PolicyEvent::from_json(json!({"type": "policy_update", "payload": payload}));
    offices.world.confirm(offices.all[1], revert.unwrap()).unwrap();
    offices.world.settle();
    assert_eq!(offices.shown()["description"], "First");
}

#[test]
fn a_withdrawal_stays_one_beside_the_rejection_of_a_change() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"title": "Other"})).unwrap();
    let [core, denver, boston] = offices.all;
    offices.world.cut(boston, core);
    offices.world.cut(boston, denver);
    offices.by(core, "ann", PersonRole::Approver, offices::revoke()).unwrap();
    offices.by(boston, "cy", PersonRole::Approver, offices::reject("No")).unwrap();
    offices.world.link(boston, core);
    assert_eq!(offices.shown()["description"], "[Fasti] Revoked by an approver.");
    assert_eq!(offices.policy().state, PolicyState::Withdrawn);
}

#[test]
fn labels_notes_and_links_never_become_content() {
    let mut offices = Offices::with_author(1, "bob");
    offices
        .publish("policy_update", json!({"description": "Old", "url": "https://a.example"}))
        .unwrap();
    offices.by(offices.all[1], "bob", PersonRole::Editor, offices::propose()).unwrap();
    offices.upload(&[("Youth sports", "Sports"), ("\\nOld\\n", "\\nNew\\n")]).unwrap();
    let copy = offices.working_copy();
    assert_eq!(
        [&copy["title"], &copy["description"], &copy["status"]],
        ["Sports", "New", "confirmed"]
    );

    let seen = offices.reader(1).event_in(UID, Version::Effective).unwrap().unwrap();
    let patch = json!({"title": "[Proposed] Games"}).as_object().unwrap().clone();
    let request = Patch { uid: UID.into(), patch, condition: Condition::Matches(vec![seen.etag]) };
    offices.world.ask(offices.all[1], request).unwrap();
    let copy = offices.working_copy();
    assert_eq!(copy["title"], "Games");

    let exported = offices.reader(1).event_in(UID, Version::Effective).unwrap().unwrap().event;
    offices.world.put(offices.all[1], UID, exported.into());
    assert_eq!(offices.working_copy(), copy);
}

#[test]
fn an_upload_of_a_version_that_is_no_longer_shown_is_refused() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"start_date": "2030-05-01"})).unwrap();
    let stale = offices.put_request(UID, &[("Youth sports", "Sports")]);
    offices.approve("YSP", &[]);
    let refusal = offices.world.ask(offices.all[1], stale).unwrap_err();
    assert!(matches!(refusal, CommandError::Precondition { .. }), "{refusal}");
}

#[test]
fn a_deleted_policy_stays_and_returns_to_each_app_that_deleted_it() {
    let mut offices = Offices::approved();
    for _ in 0..2 {
        let token = offices.reader(1).last_number().unwrap();
        let request =
            DeleteObject { place: place(UID), condition: Condition::Always, schedule_tag: None };
        assert!(offices.world.ask(offices.all[1], request).unwrap().pending);
        let reader = offices.reader(1);
        let (news, _) = reader.news("policies", token, reader.last_number().unwrap(), 100).unwrap();
        assert!(matches!(&news[..], [(_, News::Changed(head))] if head.uid == UID), "{news:?}");
    }
    assert!(offices.shown()["description"].as_str().unwrap().contains("A cancellation by"));
    offices.upload(&[]).unwrap();
    offices.approve("YSP", &[]);
    assert_eq!(offices.reader(2).item_of(UID).unwrap(), None);
}

#[test]
fn ending_or_canceling_an_approved_policy_is_pending_and_says_so() {
    for (kind, payload) in
        [("policy_end", json!({"end_date": "2030-04-30"})), ("policy_cancel", json!({}))]
    {
        let mut offices = Offices::approved();
        let written = offices.publish(kind, payload).unwrap();
        assert!(written.pending && written.warnings.texts()[0].contains("pending"), "{written:?}");
        let shown = offices.shown();
        assert_eq!([&shown["duration"], &shown["status"]], ["P91D", "confirmed"]);
    }
}

#[test]
fn a_rejected_change_is_reverted_and_its_rejecter_can_approve_the_next() {
    let mut offices = Offices::approved();
    let (core, denver, before) = (offices.all[0], offices.all[1], offices.shown());
    let refused = offices.by(core, "ann", PersonRole::Approver, offices::reject("No"));
    assert!(refused.unwrap_err().to_string().contains("no proposal or pending change"));
    offices.publish("policy_update", json!({"start_date": "2030-05-01"})).unwrap();
    offices.by(denver, "bob", PersonRole::Approver, offices::reject("No")).unwrap_err();
    offices.by(core, "ann", PersonRole::Approver, offices::reject(" ")).unwrap_err();
    offices.by(core, "ann", PersonRole::Approver, offices::reject("Too late")).unwrap();

    let policy = offices.policy();
    assert_eq!(
        (policy.state, policy.changed, policy.disputed),
        (PolicyState::Approved, false, false)
    );
    assert_eq!(policy.rejected[0].reason, "Too late");
    assert_eq!(policy.rejected[0].content["fasti:policy"]["start"], "2030-05-01");
    let shown = offices.shown();
    assert_eq!((&shown["start"], shown.get("description")), (&before["start"], None));
    assert_eq!(offices.world.conflicts(denver), []);

    offices.publish("policy_update", json!({"start_date": "2030-04-15"})).unwrap();
    assert_eq!(offices.policy().changed_by.len(), 1);
    offices.approve("YSP", &[]);
    assert_eq!(offices.policy().rejected, []);
}

#[test]
fn a_rejected_first_proposal_is_canceled_until_it_is_proposed_again() {
    let mut offices = Offices::with_author(1, "bob");
    let (core, denver) = (offices.all[0], offices.all[1]);
    offices.by(denver, "bob", PersonRole::Editor, offices::propose()).unwrap();
    offices.by(core, "ann", PersonRole::Approver, offices::reject("No\nfunds")).unwrap();
    assert_eq!(offices.policy().state, PolicyState::Rejected);
    let shown = offices.shown();
    assert_eq!(
        [&shown["status"], &shown["description"]],
        ["cancelled", "[Fasti] Rejected by ann (Core): No funds"]
    );
    offices.by(denver, "bob", PersonRole::Editor, offices::propose()).unwrap();
    assert_eq!(offices.shown()["status"], "tentative");
    offices.by(denver, "bob", PersonRole::Editor, offices::retract()).unwrap();
    assert_eq!(offices.shown()["status"], "cancelled");
}

#[test]
fn concurrent_approval_and_rejection_is_a_labeled_dispute() {
    let mut offices = Offices::approved();
    offices.publish("policy_update", json!({"title": "Other"})).unwrap();
    let [core, denver, boston] = offices.all;
    offices.world.cut(boston, core);
    offices.world.cut(boston, denver);
    offices.approve("YSP", &[]);
    let reject = Reject { policy: "YSP".into(), reason: "No".into(), condition: Condition::Always };
    offices.world.ask(boston, reject).unwrap();
    offices.world.link(boston, core);
    assert_eq!(offices.shown()["title"], "[Disputed] Other");
}

#[test]
fn a_disputed_policy_that_is_superseded_ends_as_it_was_approved() {
    for decision in [offices::reject("No"), offices::revoke()] {
        let mut offices = Offices::new();
        let [core, denver, boston] = offices.all;
        offices.by(denver, "bob", PersonRole::Editor, offices::propose()).unwrap();
        offices.world.cut(boston, core);
        offices.world.cut(boston, denver);
        offices.approve("YSP", &[]);
        offices.by(boston, "cy", PersonRole::Approver, decision).unwrap();
        offices.world.link(boston, core);
        offices.publish("policy_update", json!({"title": "Unapproved"})).unwrap();
        let successor = json!({"policy_id": "NEW", "start_date": "2030-05-01"});
        offices.publish("policy_start", successor).unwrap();
        offices.approve("NEW", &["YSP"]);
        let shown = offices.shown();
        let found = [&shown["title"], &shown["status"], &shown["duration"]];
        assert_eq!(found, ["Youth sports", "confirmed", "P30D"]);
    }
}

#[test]
fn a_superseded_policy_ends_when_its_successor_starts() {
    let mut offices = Offices::approved();
    let successor = |day: &str| json!({"policy_id": "NEW", "title": "Sports 2", "start_date": day});
    offices.publish("policy_start", successor("2030-06-01")).unwrap();
    offices.approve("NEW", &["YSP"]);
    let shown = offices.shown();
    assert_eq!(
        [&shown["duration"], &shown["fasti:policy"]["end"], &shown["status"]],
        ["P61D", "2030-05-31", "confirmed"]
    );
    assert_eq!(shown["description"], "[Fasti] Superseded by Sports 2 (NEW) from 2030-06-01.");

    offices.publish("policy_update", successor("2030-04-01")).unwrap();
    assert_eq!(offices.shown()["duration"], "P61D");
    offices.approve("NEW", &[]);
    assert_eq!(offices.shown()["status"], "cancelled");
}

#[test]
fn each_kind_of_subscription_gets_one_version_throughout() {
    let mut offices = Offices::approved();
    let boston = offices.all[2];
    offices.subscribe(2, "caldavs://calendar.example", "{}", Filter::default());
    offices.subscribe(2, "smtps://mail.example", "{}", Filter::default());
    offices.subscribe(2, "https://effective.example", "{}", Filter::default());
    offices.subscribe(2, "https://working.example", r#"{"effective":false}"#, Filter::default());
    offices.publish("policy_cancel", json!({"start_date": "2030-05-01"})).unwrap();
    let attempts = confirm_all(&mut offices.world, boston);
    assert!(attempts.len() >= 4);
    for attempt in attempts {
        let (delivery, is_working) =
            (attempt.delivery, attempt.subscription.target.url.contains("working"));
        let (day, kind) = if is_working {
            ("2030-05-01", "policy_cancel")
        } else {
            ("2030-04-01", "policy_start")
        };
        assert_eq!(delivery.event["start"], format!("{day}T00:00:00"));
        assert_eq!((&delivery.policy.unwrap()["start_date"], &*delivery.kind), (&json!(day), kind));
        assert_eq!(delivery.state == DeliveryState::Cancelled, is_working);
    }
}

#[test]
fn a_synced_calendar_gets_the_approved_version_back_after_each_move() {
    let mut offices = Offices::approved();
    let denver = offices.all[1];
    let subscription = offices.subscribe(1, "caldavs://calendar.example", "{}", Filter::default());
    offices.publish("policy_update", json!({"title": "Pending"})).unwrap();
    let mut last = confirm_all(&mut offices.world, denver).pop().unwrap();
    for _ in 0..2 {
        let mut before = last.delivery.event;
        before.retain(|name, _| !name.starts_with("fasti:"));
        let mut event = before.clone();
        event["start"] = json!("2030-04-08T00:00:00");
        let (before, event) = (Some((before, last.heads)), Some(event));
        let edit = ImportEdit {
            subscription,
            uid: UID.into(),
            event,
            before,
            calendar: None,
            receipt: vec![1],
            owner: Default::default(),
        };
        assert!(offices.world.ask(denver, edit).unwrap());
        last = confirm_all(&mut offices.world, denver).pop().unwrap();
        assert_eq!(last.delivery.event["start"], APRIL);
        let copy = offices.working_copy();
        assert_eq!([&copy["title"], &copy["fasti:policy"]["start"]], ["Pending", "2030-04-08"]);
        assert!(!copy.contains_key("description"));
    }
}

#[test]
fn a_store_without_effective_versions_gets_them_without_delivering_published_policies() {
    let mut offices = Offices::new();
    let boston = offices.all[2];
    offices.publish("policy_update", json!({"form": "https://a.example"})).unwrap();
    offices.subscribe(2, "https://crm.example", "{}", Filter::default());
    let disk = offices.world.offices[&boston].disk.0.clone();
    for row in ["effective versions", "effective/policy-YSP"] {
        offices.world.offices[&boston].disk.forget(row);
    }
    assert!(
        !Reader::office(&*disk).item_of(UID).unwrap().unwrap().event.contains_key("description")
    );
    offices.world.restart(boston);
    assert_eq!(offices.shown()["description"], "Link: https://a.example");
    assert!(confirm_all(&mut offices.world, boston).is_empty());
}

#[test]
fn a_superseded_policy_ends_by_the_successor_that_calendars_show() {
    for (shown, withdrawn, end) in
        [("2030-05-01", "2030-06-01", "2030-04-30"), ("2030-06-01", "2030-05-01", "2030-05-31")]
    {
        let mut offices = Offices::approved();
        let [core, denver, boston] = offices.all;
        let successor = |day: &str| json!({"policy_id": "NEW", "start_date": day});
        offices.publish("policy_start", successor(withdrawn)).unwrap();
        offices.world.cut(boston, core);
        offices.world.cut(boston, denver);
        let (supersedes, condition) = (Vec::new(), Condition::Always);
        offices.world.ask(boston, Approve { policy: "NEW".into(), supersedes, condition }).unwrap();
        offices.world.ask(boston, Revoke { policy: "NEW".into() }).unwrap();
        offices.publish("policy_start", successor(shown)).unwrap();
        offices.approve("NEW", &["YSP"]);
        offices.world.link(boston, core);
        assert_eq!(offices.shown()["fasti:policy"]["end"], end);
    }
}
