//! Sign-offs, audiences and due dates.

use super::*;
use fasti_base::error::Condition;

#[test]
fn only_the_audience_is_counted_and_is_overdue_after_the_due_day() {
    let (mut world, [core, second, third]) = network();
    world.publish(core, "A", "2023-12-01");
    let offices = [second, third].map(|office| json!({ "office": office, "name": "" }));
    let terms = json!({ "offices": offices, "implementBy": "2023-11-20" });
    world.patch(core, UID, json!({ "fasti:policy": terms }));
    let version = approve(&mut world, core);
    world.settle();
    let may_sign_off = |world: &mut World, at, role| {
        let Ok(Answer::Policy(policy)) = as_user(world, at, role, Policy { policy: "A".into() })
        else {
            panic!()
        };
        policy.may.unwrap().contains(&Act::SignOff)
    };
    assert!(may_sign_off(&mut world, second, PersonRole::Editor));
    assert!(!may_sign_off(&mut world, second, PersonRole::Reader));
    assert!(!may_sign_off(&mut world, core, PersonRole::Editor));
    assert!(
        sign_off(&mut world, core, None, "").unwrap_err().to_string().contains("does not apply")
    );
    let request = SignOff { policy: "A".into(), version: Some(version), note: " Posted ".into() };
    assert!(as_user(&mut world, second, PersonRole::Reader, request.clone()).is_err());
    as_user(&mut world, second, PersonRole::Editor, request).unwrap();
    world.settle();
    world.sleep(30 * DAY);
    sign_off(&mut world, third, None, "").unwrap();
    world.settle();

    // 2023-11-21T00:00:00Z
    let midnight = 1_700_524_800_000;
    for (as_of, signed_off, overdue) in
        [(AsOf::Time(midnight - 1), 1, 0), (AsOf::Time(midnight), 1, 1), (AsOf::Now, 2, 0)]
    {
        let mut report = report(&mut world, core, as_of);
        let version = report.versions.pop().unwrap();
        let totals = version.totals;
        assert_eq!((report.holders.len(), totals.offices, totals.received), (2, 2, 2));
        assert_eq!((totals.signed_off, totals.overdue), (signed_off, overdue));
        let evidence = row(&version, second).signed_off.clone().unwrap();
        assert_eq!(
            (evidence.person.as_deref(), evidence.note.as_deref()),
            (Some("ann"), Some("Posted"))
        );
        assert_eq!(
            report.versions[0].totals.offices, 3,
            "the first version applied to all offices"
        );
    }
}

#[test]
fn a_sign_off_is_for_one_version_and_the_first_one_stands() {
    let (mut world, [core, second, third]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    let first = sign_off(&mut world, second, None, "First").unwrap();
    world.settle();
    assert_eq!(approve(&mut world, core), first.version);
    world.settle();
    let again = sign_off(&mut world, second, None, "Second").unwrap();
    assert_eq!(again, SignOffView { repeated: true, ..first.clone() });

    let pending = {
        world.patch(core, UID, json!({ "title": "B" }));
        world.settle();
        world.ask(core, Policy { policy: "A".into() }).unwrap().version
    };
    for (version, note) in [(&*pending, ""), ("nonsense", ""), (&first.version, &"x".repeat(2001))]
    {
        let refused = sign_off(&mut world, third, Some(version), note).unwrap_err();
        assert!(matches!(refused, CommandError::Invalid { .. }), "{refused}");
    }
    approve(&mut world, core);
    world.settle();
    sign_off(&mut world, third, Some(&first.version), "").unwrap();
    world.settle();
    let versions = report(&mut world, core, AsOf::Now).versions;
    assert_eq!(Vec::from_iter(versions.iter().map(|version| version.totals.signed_off)), [2, 0]);

    world.ask(core, Revoke { policy: "A".into() }).unwrap();
    assert!(
        sign_off(&mut world, core, None, "")
            .unwrap_err()
            .to_string()
            .contains("no version in effect")
    );
    assert!(report(&mut world, core, AsOf::Now).versions.iter().all(|version| !version.current));
}

#[test]
fn proposals_and_ordinary_events_cannot_be_signed_off() {
    let (mut world, [core, ..]) = network();
    world.publish(core, "A", "2024-04-01");
    world.ask(core, Propose { policy: "A".into(), condition: Condition::Always }).unwrap();
    assert!(
        sign_off(&mut world, core, None, "")
            .unwrap_err()
            .to_string()
            .contains("no version in effect")
    );
    lunch(&mut world, core);
    let request = SignOff { policy: "lunch".into(), version: None, note: String::new() };
    assert_eq!(world.ask(core, request), Err(CommandError::UnknownPolicy("lunch".into())));
}

#[test]
fn erasing_a_policy_destroys_the_notes_and_refuses_bundles_from_before() {
    let (mut world, [core, second, _]) = network();
    publish_and_approve(&mut world, core);
    world.settle();
    let entry = sign_off(&mut world, second, None, "Ask Kim Lee").unwrap().by.entry;
    world.settle();
    let then = AsOf::Time(world.wall());
    world.sleep(60);
    world.ask(core, Erase { uids: [UID.into()].into(), keep: false }).unwrap();
    world.settle();
    for office in world.offices.values() {
        let rows = office.disk.rows();
        assert!(rows.iter().find(|row| row.hash == entry).unwrap().entry.link.body.is_err());
    }
    let refused = world.ask(core, EvidenceQuery { policy: None, as_of: then }).unwrap_err();
    assert!(refused.to_string().contains("erased after that point"), "{refused}");
    assert_eq!(from_bundle(&mut world, core, None, AsOf::Now).policies, []);
}

#[test]
fn erasing_a_person_reaches_sign_off_notes() {
    let (mut world, [core, second, _]) = network();
    world.publish(core, "A", "2024-04-01");
    world.settle();
    sign_off(&mut world, second, None, "Ask Kim Lee").unwrap();
    world.settle();
    let found = Reader::office(&*world.offices[&core].disk.0)
        .find_person(&mut RecordsIndex::default(), &Subject::named("Kim Lee"))
        .unwrap();
    let request = ErasePerson {
        names: found.names,
        uids: found.uids,
        void_approvals: Default::default(),
        dry_run: false,
    };
    let plan = world.ask(core, request.clone()).unwrap();
    world.settle();
    assert_eq!(plan.kept[&fasti_model::command::KeepReason::Approved].count, 1);
    assert!(stores(&world, second, "Kim Lee"));
    world.ask(core, ErasePerson { void_approvals: [UID.to_owned()].into(), ..request }).unwrap();
    world.settle();
    assert!(!stores(&world, second, "Kim Lee"));
    assert!(world.event(second, UID).is_some());
}

#[test]
fn an_approved_cancellation_leaves_no_version_to_sign_off() {
    let (mut world, [core, denver, _]) = network();
    publish_and_approve(&mut world, core);
    world.patch(core, UID, json!({ "status": "cancelled" }));
    world.settle();
    sign_off(&mut world, denver, None, "").unwrap();
    approve(&mut world, core);
    world.settle();
    assert!(report(&mut world, denver, AsOf::Now).versions.iter().all(|version| !version.current));
    let refusal = sign_off(&mut world, denver, None, "").unwrap_err().to_string();
    assert!(refusal.contains("no version in effect"), "{refusal}");
}

#[test]
fn a_late_concurrent_edit_takes_no_sign_off_from_the_approved_version() {
    let (mut world, [core, denver, boston]) = network();
    world.publish(denver, "A", "2024-04-01");
    world.settle();
    isolate(&mut world, boston);
    world.patch(boston, UID, json!({ "title": "Elsewhere" }));
    sign_off(&mut world, denver, None, "").unwrap();
    world.settle();
    approve(&mut world, core);
    heal(&mut world);
    let versions = report(&mut world, core, AsOf::Now).versions;
    assert_eq!(versions.iter().find(|version| version.current).unwrap().totals.signed_off, 1);
}
