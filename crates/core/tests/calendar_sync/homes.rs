//! What a synced calendar's item may do, by its event's home.
#![allow(clippy::unwrap_used)]

use fasti_base::error::{Condition, Object};
use fasti_base::person::PersonRole;
use fasti_calendar::ical;
use fasti_model::command::{
    AsOf, CopyOutcome, CopyOwner, Erase, ImportCopy, ImportEdit, Observation, Patch,
    PrivateVisibility, Propose, Provenance, Put, ReadScope, Reject, Revoke, Scheduling,
    SetPrivateVisibility,
};
use fasti_model::systems::{DeliveryState, SubscriptionId};
use fasti_outbox::agreed;
use fasti_policy::Standing;
use fasti_replication::notice::systems::Filter;
use fasti_replication::statement::Remove;
use fasti_reports::planned;
use fasti_state::calendars::copies::edit_notes;
use serde_json::{Value, json};

use crate::common::planned::{disk, plan};
use crate::common::records::{heal, isolate};
use crate::common::systems::confirm_all;
use crate::policies::effective::offices::{Offices, UID};

const ANN: &str = "caldavs://ann.example";
const BOB: &str = "caldavs://bob.example";

fn observation(provenance: Option<Provenance>) -> Observation {
    let mut observed = Observation::default();
    (observed.calendar, observed.provenance) = (Some("calendar".into()), provenance);
    observed.scheduling = Scheduling::Server;
    observed
}

fn import(
    offices: &mut Offices,
    (subscription, uid): (SubscriptionId, &str),
    [before, event]: [Option<&Object>; 2],
    observed: Observation,
) -> CopyOutcome {
    let office = offices.all[1];
    confirm_all(&mut offices.world, office);
    let last = agreed(&*offices.world.offices[&office].disk.0, subscription, uid).unwrap();
    let heads = last.map(|last| last.heads).unwrap_or_default();
    let owner = if observed.invited.is_empty() { CopyOwner::Shared } else { CopyOwner::Organizer };
    let (event, before) = (event.cloned(), before.map(|before| (before.clone(), heads)));
    let (uid, receipt) = (uid.to_owned(), vec![1]);
    let edit = ImportEdit { subscription, uid, event, before, calendar: None, receipt, owner };
    let outcome = offices.world.ask(office, ImportCopy { edit, observed }).unwrap();
    offices.world.settle();
    outcome
}

fn stored(offices: &Offices, uid: &str) -> Value {
    offices.reader(2).event(uid).unwrap().unwrap().event.into()
}

fn copy_of(offices: &Offices, uid: &str) -> Object {
    let mut event = offices.reader(1).item_of(uid).unwrap().unwrap().event;
    event.retain(|name, _| !name.starts_with("fasti:"));
    ical::as_read(&event)
}

/// Today's standing and payload at the first office.
fn terms(offices: &mut Offices, policy: &str) -> (Standing, Value) {
    let office = offices.all[0];
    let plan = plan(&mut offices.world, office, ReadScope::One(policy.into()));
    let terms =
        planned::terms(&plan, &disk(&offices.world, office), None, None, AsOf::Now).unwrap();
    (terms.standing, terms.payload.into())
}

fn revoke(offices: &mut Offices) {
    offices.world.ask(offices.all[0], Revoke { policy: "YSP".into() }).unwrap();
    offices.world.settle();
}

#[test]
fn the_recorded_home_outlasts_the_events_history() {
    let mut offices = Offices::new();
    let [ann, bob] = [ANN, BOB].map(|url| offices.subscribe(1, url, "{}", Filter::default()));
    let lunch =
        json!({"@type": "Event", "uid": "e", "title": "Lunch", "start": "2030-01-02T12:00:00"});
    let lunch = lunch.as_object();
    import(&mut offices, (ann, "e"), [None, lunch], observation(None));
    offices.world.ask(offices.all[0], Erase { uids: ["e".into()].into(), keep: true }).unwrap();
    offices.world.settle();

    import(&mut offices, (bob, "e"), [lunch, None], observation(Some(Provenance::Copy)));
    assert_eq!(stored(&offices, "e")["status"], Value::Null);
    offices.world.restart(offices.all[1]);
    offices.world.settle();
    let notes = edit_notes(&*offices.world.offices[&offices.all[1]].disk.0, BOB).unwrap();
    assert!(notes[0].text.contains("this is a copy"), "{notes:?}");

    // The calendar gets the event's new history before its user deletes the item.
    import(&mut offices, (ann, "e"), [None, lunch], observation(None));
    import(&mut offices, (ann, "e"), [lunch, None], observation(None));
    assert_eq!(stored(&offices, "e")["status"], "cancelled");
}

#[test]
fn only_a_current_members_seal_makes_a_change_no_edit() {
    let mut offices = Offices::new();
    let ann = offices.subscribe(1, ANN, "{}", Filter::default());
    let [other, own, former] = offices.all.map(|office| office.to_string()[..16].to_owned());
    offices.world.ask(offices.all[0], Remove { office: offices.all[2] }).unwrap();
    offices.world.settle();
    for (uid, writer, title) in [
        ("own", own, "Lunch"),
        ("other", other, "Lunch"),
        ("former", former, "Dinner"),
        ("stranger", "0".repeat(16), "Dinner"),
    ] {
        let version = |title: &str, description: &str| json!({"@type": "Event", "uid": uid, "title": title, "description": description, "start": "2030-01-02T12:00:00"});
        let (before, after) = (version("Lunch", "Soup"), version("Dinner", "Salad"));
        import(&mut offices, (ann, uid), [None, before.as_object()], observation(None));
        let mut observed = observation(None);
        observed.sealed_by = Some(writer);
        observed.sealed.insert("title".into());
        import(&mut offices, (ann, uid), [before.as_object(), after.as_object()], observed);
        let event = offices.reader(0).event(uid).unwrap().unwrap().event;
        assert_eq!(json!([event["title"], event["description"]]), json!([title, "Salad"]), "{uid}");
    }
}

#[test]
fn erasing_an_event_removes_the_notes_that_name_it() {
    let mut offices = Offices::new();
    let [ann, bob] = [ANN, BOB].map(|url| offices.subscribe(1, url, "{}", Filter::default()));
    let lunch =
        json!({"@type": "Event", "uid": "e", "title": "Lunch", "start": "2030-01-02T12:00:00"});
    let lunch = lunch.as_object();
    import(&mut offices, (ann, "e"), [None, lunch], observation(None));
    import(&mut offices, (bob, "e"), [lunch, None], observation(Some(Provenance::Copy)));
    let notes = |offices: &Offices| {
        edit_notes(&*offices.world.offices[&offices.all[1]].disk.0, BOB).unwrap().len()
    };
    assert_eq!(notes(&offices), 1);

    offices.world.ask(offices.all[0], Erase { uids: ["e".into()].into(), keep: false }).unwrap();
    offices.world.settle();
    offices.world.pass(60_000);
    assert_eq!(notes(&offices), 0);
}

#[test]
fn canceling_a_policys_copy_is_held_like_deleting_it() {
    for is_deleted in [false, true] {
        let mut offices = Offices::new();
        let item = (offices.subscribe(1, ANN, "{}", Filter::default()), UID);
        let (copy, mut observed) = (copy_of(&offices, UID), observation(Some(Provenance::Copy)));
        import(&mut offices, item, [None, Some(&copy)], observed.clone());
        let mut canceled = copy.clone();
        canceled.insert("status".into(), json!("cancelled"));
        let versions = [Some(&copy), (!is_deleted).then_some(&canceled)];
        assert_eq!(import(&mut offices, item, versions, observed.clone()), CopyOutcome::Held);
        assert_eq!(stored(&offices, UID)["status"], "confirmed");
        observed.is_confirmed = true;
        import(&mut offices, item, versions, observed);
        assert_eq!(stored(&offices, UID)["status"], "cancelled");
    }
}

#[test]
fn an_edited_copy_without_a_common_version_does_not_publish_a_proposal() {
    let mut offices = Offices::new();
    let item = (offices.subscribe(1, ANN, "{}", Filter::default()), "policy-B");
    let proposal = json!({"policy_id": "B", "title": "Travel", "start_date": "2023-11-01", "fasti:review": "proposal"});
    offices.publish("policy_start", proposal).unwrap();
    let mut copy = copy_of(&offices, "policy-B");
    copy.insert("description".into(), json!("Edited"));
    import(&mut offices, item, [None, Some(&copy)], observation(Some(Provenance::Copy)));
    assert_eq!(stored(&offices, "policy-B")["description"], "Edited");
    assert_eq!(terms(&mut offices, "B").0, Standing::Draft);

    let update = offices.publish("policy_update", json!({"policy_id": "B", "limit": 9000}));
    assert!(update.unwrap().pending);
    offices
        .world
        .ask(offices.all[0], Propose { policy: "B".into(), condition: Condition::Always })
        .unwrap();
    let reject = Reject { policy: "B".into(), reason: "No".into(), condition: Condition::Always };
    offices.world.ask(offices.all[0], reject).unwrap();
}

#[test]
fn an_edited_copy_without_a_common_version_does_not_change_a_revoked_policys_terms() {
    let mut offices = Offices::new();
    let item = (offices.subscribe(1, ANN, "{}", Filter::default()), UID);
    let mut copy = copy_of(&offices, UID);
    revoke(&mut offices);
    let before = terms(&mut offices, "YSP");
    copy.insert("status".into(), json!("cancelled"));
    copy.insert("description".into(), json!("Edited"));
    import(&mut offices, item, [None, Some(&copy)], observation(Some(Provenance::Copy)));
    assert_eq!(stored(&offices, UID)["description"], "Edited");
    assert_eq!(terms(&mut offices, "YSP"), before);
}

#[test]
fn a_canceled_copy_without_a_common_version_does_not_cancel_a_hidden_policy() {
    for is_draft in [true, false] {
        let mut offices = Offices::new();
        let item = (offices.subscribe(1, ANN, "{}", Filter::default()), UID);
        let (core, mut copy) = (offices.all[0], copy_of(&offices, UID));
        if is_draft {
            revoke(&mut offices);
            offices.world.confirm(core, Erase { uids: [UID.into()].into(), keep: true }).unwrap();
            offices.world.settle();
        } else {
            offices.publish("policy_update", json!({"fasti:offices": ["Core"]})).unwrap();
        }
        let before = terms(&mut offices, "YSP");
        copy.insert("status".into(), json!("cancelled"));
        import(&mut offices, item, [None, Some(&copy)], observation(Some(Provenance::Copy)));
        assert_eq!(terms(&mut offices, "YSP"), before);
        assert_eq!(offices.world.event(core, UID).unwrap().event["status"], "confirmed");
    }
}

/// RFC 8984, section 4.4.6: a server does not mail a participant whose `scheduleAgent` is `client`.
#[test]
fn only_the_guests_that_the_server_invited_are_left_to_it() {
    let mut offices = Offices::new();
    let item = (offices.subscribe(1, ANN, "{}", Filter::default()), "m");
    let guest = |name: &str| json!({"sendTo": {"imip": format!("mailto:{name}@example.org")}, "roles": {"attendee": true}});
    let meeting = json!({
        "title": "Budget", "start": "2030-01-02T12:00:00", "replyTo": {"imip": "mailto:ann@example.org"},
        "participants": {"bob": guest("bob"), "cy": guest("cy")},
    });
    offices.world.put(offices.all[1], "m", meeting);
    let (copy, mut observed) = (copy_of(&offices, "m"), observation(Some(Provenance::Copy)));
    observed.invited.insert("bob@example.org".into());
    import(&mut offices, item, [Some(&copy); 2], observed);
    let guests = &stored(&offices, "m")["participants"];
    let agents = ["bob", "cy"].map(|id| guests[id]["scheduleAgent"].as_str());
    assert_eq!(agents, [Some("client"), None]);
}

#[test]
fn a_stand_in_that_a_restored_node_finds_gives_its_calendar_no_private_details() {
    for provenance in [Some(Provenance::Copy), None] {
        let mut offices = Offices::new();
        let (office, visibility) = (offices.all[1], PrivateVisibility::User);
        offices.world.ask(office, SetPrivateVisibility { visibility }).unwrap();
        let item = (offices.subscribe(1, BOB, "{}", Filter::default()), "e");
        let backup = offices.world.offices[&office].disk.restored();
        let event =
            json!({"title": "Doctor", "start": "2030-01-02T12:00:00", "privacy": "private"});
        let event = event.as_object().unwrap().clone();
        let put = Put { uid: "e".into(), event, condition: Condition::Always };
        offices.by(office, "ann", PersonRole::Editor, put.into()).unwrap();
        confirm_all(&mut offices.world, office);

        offices.world.restore(office, backup);
        offices.world.settle();
        let busy = copy_of(&offices, "e");
        let outcome = import(&mut offices, item, [None, Some(&busy)], observation(provenance));
        assert_ne!(outcome, CopyOutcome::Deferred);

        let patch = json!({"title": "Biopsy", "start": "2030-01-03T12:00:00"});
        let patch = patch.as_object().unwrap().clone();
        let patch = Patch { uid: "e".into(), patch, condition: Condition::Always };
        offices.by(office, "ann", PersonRole::Editor, patch.into()).unwrap();
        let attempts = confirm_all(&mut offices.world, office);
        let last = attempts.iter().rfind(|attempt| attempt.delivery.uid == "e").unwrap();
        assert_eq!(last.delivery.event["start"], "2030-01-03T12:00:00");
        assert_eq!(last.delivery.event["title"], "Busy", "{provenance:?}");
    }
}

/// A connector confirms a cancellation without a request if it has no receipt, as after a restore.
#[test]
fn a_removed_deadline_is_canceled_when_its_own_offices_copy_is_found() {
    for writer in [1, 2] {
        let mut offices = Offices::new();
        let (office, id) = (offices.all[1], offices.subscribe(1, ANN, "{}", Filter::default()));
        offices
            .publish("policy_update", json!({"fasti:deadlines": {"Due": "2030-05-15"}}))
            .unwrap();
        let attempts = confirm_all(&mut offices.world, office).into_iter();
        let uid = attempts.map(|attempt| attempt.delivery.uid).find(|uid| uid != UID).unwrap();
        let copy = copy_of(&offices, &uid);
        offices.publish("policy_update", json!({"fasti:deadlines": null})).unwrap();

        let mut observed = observation(Some(Provenance::Copy));
        observed.writer = Some(offices.all[writer].to_string());
        import(&mut offices, (id, &uid), [None, Some(&copy)], observed);
        let is_canceled = confirm_all(&mut offices.world, office).iter().any(|attempt| {
            attempt.delivery.uid == uid && attempt.delivery.state == DeliveryState::Cancelled
        });
        assert_eq!(is_canceled, offices.all[writer] == office);
    }
}

#[test]
fn an_imported_edit_ends_a_conflict_only_with_the_other_value_and_then_gets_a_note() {
    let mut offices = Offices::new();
    let (item, office) =
        ((offices.subscribe(1, ANN, "{}", Filter::default()), "e"), offices.all[1]);
    let mut lunch =
        json!({"@type": "Event", "uid": "e", "title": "Lunch", "start": "2030-01-02T12:00:00"});
    import(&mut offices, item, [None, lunch.as_object()], observation(None));
    isolate(&mut offices.world, offices.all[2]);
    offices.world.patch(offices.all[0], "e", json!({"title": "Brunch"}));
    offices.world.patch(offices.all[2], "e", json!({"title": "Picnic"}));
    heal(&mut offices.world);
    // The calendar gets the title that shows.
    lunch["title"] = stored(&offices, "e")["title"].take();
    import(&mut offices, item, [None, lunch.as_object()], observation(None));

    let hidden = offices.world.conflicts(office)[0].values[1].value.clone();
    for (field, ends) in [("description", false), ("title", true)] {
        let before = lunch.clone();
        lunch[field] = hidden.clone();
        import(&mut offices, item, [before.as_object(), lunch.as_object()], observation(None));
        assert_eq!(offices.world.conflicts(office).is_empty(), ends);
        let notes = edit_notes(&*offices.world.offices[&office].disk.0, ANN).unwrap();
        assert_eq!(notes.len(), usize::from(ends), "{notes:?}");
        // The calendar may refuse the write that has the note.
        assert_eq!(offices.world.alarms(office).concat().contains("ended a conflict"), ends);
        assert!(
            notes.iter().all(|note| note.text.starts_with("ended a conflict") && !note.is_undone)
        );
    }
}
