//! Shrunk histories that once broke a rule.

use serde_json::json;

use super::passages::{LIST, TEXT};
use super::run::{ANSWERED, run};
use super::sample::{approve, bob, confirmed, decide, publish, replace, start, update, webhook};
use super::step::Office::{self, Boston, Core, Denver};
use super::step::{
    Actor, AuditStep, BookingRoute, Channel, Connection, Crash, DayBooking, DraftStep, Edit,
    Fidelity, Filter, Format, Invitation, Item, OccupancyStep, Operation, Place, ROOM,
    ROOM_ADDRESS, Race, Revision, SUITE, Step, TimedWrite, User, Version, Writer, ZONE, policy_uid,
};
use super::{long_text, prose};

#[test]
fn choosing_the_earlier_passages_reaches_later_amendments() {
    let by = Actor(Denver, User::Ann);
    assert_passes(&[
        start(),
        replace(Writer::Proposal(bob(Boston)), TEXT, 0, Some(7)),
        Step::Revise {
            by: Writer::Proposal(bob(Core)),
            policy: "A",
            field: TEXT,
            from: Some("2090-04-03".parse().unwrap()),
            revisions: vec![Revision::Move(0, 2)],
        },
        replace(Writer::Proposal(bob(Core)), TEXT, 0, Some(21)),
        Step::DecideOne { by, policy: "A", approves: false, choice: 0 },
        Step::Resolve { by, choice: 1 },
        approve(),
    ]);
}

#[test]
fn booking_a_room_that_a_policys_successor_holds_needs_a_confirmation() {
    let send = |user, line: &str, body| {
        let request = OccupancyStep::Request { by: Actor(Core, user), line: line.into(), body };
        confirmed(Step::Occupy(request))
    };
    let meeting = json!({ "time": "13:00", "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=TH" });
    let old = json!({ "policy_id": "R", "start_date": "2090-03-30", "fasti:meeting": meeting, "fasti:review": "proposal" });
    let mut new = old.clone();
    new["policy_id"] = json!("S");
    new["start_date"] = json!("2090-03-23");
    new["fasti:offices"] = json!(["Denver", "Boston"]);
    new["fasti:meeting"]["room"] = json!(SUITE);

    assert_passes(&[
        Step::Occupy(OccupancyStep::AddSuite { owner: Denver, capacity: 1 }),
        send(User::Bob, "POST /v1/publish", json!({ "type": "policy_start", "payload": old })),
        send(User::Bob, "POST /v1/publish", json!({ "type": "policy_start", "payload": new })),
        send(User::Ann, "POST /v1/policies/S/approve", json!({ "supersedes": ["R"] })),
        send(User::Bob, "POST /v1/bookings", json!({ "resource": SUITE, "uid": "R" })),
    ]);
}

#[test]
fn a_request_goes_to_another_office_if_four_eyes_bars_the_local_approvers() {
    assert_passes(&[
        start(),
        approve(),
        edit_by(Actor(Denver, User::Ann), json!({ "title": "Tours" })),
        edit_by(Denver.operator(), json!({ "title": "Visits" })),
        edit_by(bob(Boston), json!({ "title": "Trips" })),
    ]);
}

#[test]
fn a_request_reaches_approvers_who_all_wrote_other_changes() {
    assert_passes(&[
        start(),
        approve(),
        edit_by(Actor(Denver, User::Ann), json!({ "limit": 2 })),
        edit_by(Denver.operator(), json!({ "end_date": "2090-06-01" })),
        edit_by(Actor(Core, User::Ann), json!({ "limit": 3 })),
        edit_by(Core.operator(), json!({ "end_date": "2090-06-02" })),
        edit_by(bob(Boston), json!({ "title": "Trips" })),
    ]);
}

#[test]
fn every_route_books_the_day_of_the_rooms_office() {
    // Sydney's clocks go back on this day, so it has 25 hours.
    let day = "2090-04-02".parse().unwrap();
    let bookings = BookingRoute::ALL
        .map(|route| Step::BookDay(DayBooking { owner: Core, booker: Boston, route, day }));
    assert_passes(&[&[Step::SyncCalendar(Boston)][..], &bookings].concat());
}

#[test]
fn an_amendment_from_an_outdated_record_keeps_the_changes_that_it_lacks() {
    assert_passes(&[
        webhook(),
        start(),
        replace(Writer::Publication(bob(Denver)), TEXT, 0, None),
        replace(Writer::WriteBack(Core, 1), TEXT, 2, Some(7)),
    ]);
}

#[test]
fn an_amendment_that_hides_a_pending_item_is_a_conflict() {
    let revise = |by, from: Option<&str>, revisions| Step::Revise {
        by,
        policy: "A",
        field: LIST,
        from: from.map(|day| day.parse().unwrap()),
        revisions,
    };
    let step = |position, marker: u32| Revision::Replace(position, format!("Step zq{marker}qz"));
    let first = json!({ "start_date": "2090-03-13", LIST: ["Step zq8qz", "Step zq9qz"] });
    let history = [
        Step::Webhook(Core, Version::Effective, Format::Plain),
        publish("policy_start", &first),
        approve(),
        revise(Writer::Publication(bob(Boston)), None, vec![step(1, 10), step(0, 11)]),
        confirmed(Step::Erase { uid: policy_uid("A"), only_history: true }),
        revise(Writer::WriteBack(Core, 0), Some("2090-04-03"), vec![step(0, 16)]),
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn the_newest_timed_change_of_a_first_proposal_wins() {
    let write = |by, offset, title: &str| TimedWrite {
        by,
        channel: Channel::Publication,
        offset,
        value: json!(title),
    };
    let writes = vec![
        write(Actor(Core, User::Ann), 240, "Title zq19qz"),
        write(Denver.operator(), -191, "Title zq20qz"),
        write(Core.operator(), -238, "Title zq21qz"),
        write(bob(Denver), 147, "Title zq22qz"),
    ];
    let offline = vec![Denver, Boston];
    assert_passes(&[
        publish("policy_start", &json!({ "start_date": "2090-03-13" })),
        decide(bob(Core), "propose"),
        Step::Race(Race { policy: "A", field: "title", writes, offline, offline_writes: 2 }),
    ]);
}

#[test]
fn an_app_is_told_that_its_save_replaced_a_pending_passage() {
    let edit = Edit::Revise(vec![Revision::Replace(0, "Mine.".into())]);
    assert_passes(&[
        start(),
        approve(),
        replace(Writer::Proposal(bob(Denver)), TEXT, 0, None),
        Step::EditCalendar { place: Place::App(bob(Boston)), item: Item::Policy("A"), edit },
    ]);
}

#[test]
fn an_edit_in_a_synced_calendar_keeps_pending_passages() {
    let edit = |position| Step::EditCalendar {
        place: Place::Synced(Boston),
        item: Item::Policy("A"),
        edit: Edit::Revise(vec![Revision::Replace(position, format!("Mine {position}."))]),
    };
    let pending = replace(Writer::Proposal(bob(Denver)), TEXT, 0, None);
    assert_passes(&[Step::SyncCalendar(Boston), start(), approve(), pending, edit(2), edit(0)]);
}

#[test]
fn a_synced_edit_clashes_with_an_amendment_while_two_periods_have_conflicts() {
    let propose = |office, days| replace(Writer::Proposal(bob(office)), TEXT, 0, days);
    let edit = Edit::Revise(vec![Revision::Replace(2, "Mine.".into())]);
    let history = [
        Step::SyncCalendar(Boston),
        start(),
        approve(),
        Step::Isolate(Denver),
        Step::Isolate(Boston),
        propose(Core, None),
        propose(Denver, None),
        propose(Boston, Some(0)),
        Step::Reconnect,
        Step::EditCalendar { place: Place::Synced(Boston), item: Item::Policy("A"), edit },
    ];
    assert_eq!(run(&history, None).findings.found, []);
}

#[test]
fn a_series_in_the_room_can_be_duplicated_or_split() {
    let room = json!({ "sendTo": { "imip": format!("mailto:{ROOM_ADDRESS}") }, "roles": { "attendee": true } });
    let typed = json!({ "1": { "@type": "Location", "name": ROOM } });
    let series = [
        ("booked", "priority", json!(5)),
        ("invited", "participants", json!({ "1": room })),
        ("typed", "locations", typed),
    ];
    for place in [Place::Synced(Boston), Place::App(bob(Core))] {
        for splits in [false, true] {
            let mut steps = vec![Step::SyncCalendar(Boston), Step::AddRoom(Core)];
            for (uid, name, value) in series.clone() {
                let day = if uid == "invited" { 22 } else { 21 };
                let event = json!({
                    "title": uid, "start": format!("2090-03-{day}T09:00:00"), "timeZone": ZONE, "duration": "PT1H",
                    "recurrenceRules": [{ "frequency": "weekly", "count": 4 }], name: value,
                });
                let new = format!("{uid}-2");
                let edit = if splits { Edit::Split(1, 11, new) } else { Edit::Duplicate(9, new) };
                let create = Step::CreateEvent { by: bob(Core), uid, event };
                // The typed series has the hour of the booked one.
                steps.push(if uid == "typed" { confirmed(create) } else { create });
                steps.extend((uid == "booked").then_some(Step::Book { by: bob(Denver), uid }));
                steps.push(Step::EditCalendar { place, item: Item::Event(uid), edit });
            }
            let found = run(&steps, None).findings.found;
            assert_eq!(found, [], "{place:?}, split: {splits}");
        }
    }
}

#[test]
fn a_publication_names_the_field_that_only_repeats_a_pending_change() {
    assert_passes(&[
        start(),
        update(&json!({ "limit": 2, "fasti:review": "proposal" })),
        update(&json!({ "limit": 2, "title": "New" })),
    ]);
}

#[test]
fn the_delivery_after_a_pending_write_back_has_a_type_that_the_filter_accepts() {
    let filter = Filter { types: vec!["policy_start"], ..Filter::default() };
    assert_passes(&[
        Step::Webhook(Core, Version::Effective, Format::Plain),
        Step::FilteredWebhook(Core, Version::Effective, Format::Plain, filter),
        start(),
        update(&json!({ "limit": 2 })),
        approve(),
        replace(Writer::WriteBack(Core, 0), TEXT, 0, None),
    ]);
}

#[test]
fn a_retried_meeting_has_no_time_of_a_pending_change() {
    assert_passes(&[
        Step::Webhook(Core, Version::Working, Format::CloudEvents),
        Step::Outage(Core),
        start(),
        approve(),
        Step::Wait { days: 1 },
        update(&json!({ "limit": 2 })),
    ]);
}

#[test]
fn a_calendar_can_move_a_meeting_whose_removal_is_pending() {
    let edit = |hour| Step::EditCalendar {
        place: Place::Synced(Boston),
        item: Item::MeetingOf("A"),
        edit: Edit::Reschedule(hour),
    };
    let removal = update(&json!({ "fasti:meeting": null }));
    assert_passes(&[Step::SyncCalendar(Boston), start(), approve(), removal, edit(11), edit(12)]);
}

#[test]
fn a_move_reaches_the_calendar_that_invited_only_a_room() {
    let invitation = Invitation {
        title: "Workshop".into(),
        start: "2090-03-28T13:00".parse().unwrap(),
        organizer: Core.address(),
        attendees: vec![ROOM_ADDRESS.into()],
    };
    let edit = |host, edit| Step::EditCalendar {
        place: Place::Synced(host),
        item: Item::Event("workshop"),
        edit,
    };
    assert_passes(&[
        Step::SyncCalendar(Core),
        Step::SyncCalendar(Boston),
        Step::AddRoom(Core),
        edit(Core, Edit::Invite(invitation)),
        edit(Boston, Edit::Postpone(7)),
    ]);
}

#[test]
fn cut_and_paste_creates_no_required_meeting() {
    let (place, item) = (Place::Synced(Boston), Item::MeetingOf("A"));
    for pause_seconds in [0, 5] {
        let edit = Edit::CutAndPaste { nth: 1, uid: "pasted".into(), pause_seconds };
        let paste = Step::EditCalendar { place, item: item.clone(), edit };
        assert_passes(&[Step::SyncCalendar(Boston), start(), approve(), paste]);
    }
}

#[test]
fn a_postponed_meeting_ends_with_its_policy() {
    let by = Actor(Denver, User::Ann);
    assert_passes(&[
        start(),
        update(&json!({ "fasti:moved_meetings": { "2090-03-14": "2090-03-22T15:00" } })),
        approve(),
        Step::Decide { by, policy: "A", action: "revoke", body: json!({}) },
    ]);
}

#[test]
fn an_edit_of_a_shortened_copy_leaves_the_text_whole() {
    let edit = Edit::Revise(vec![Revision::Replace(0, "Mine.".into())]);
    assert_passes(&[
        Step::Connect(Connection { fidelity: Fidelity::ShortensText, ..Connection::new(Boston) }),
        start(),
        update(&json!({ TEXT: long_text::sentence("Preamble. Procedure") })),
        Step::EditCalendar { place: Place::Synced(Boston), item: Item::Policy("A"), edit },
    ]);
}

#[test]
fn two_offices_that_share_a_shortened_copy_leave_the_text_whole() {
    let own = Connection { fidelity: Fidelity::ShortensText, ..Connection::new(Boston) };
    assert_passes(&[
        Step::Connect(own),
        Step::Connect(Connection { office: Denver, ..own }),
        start(),
        update(&json!({ TEXT: long_text::sentence("Preamble. Procedure") })),
    ]);
}

#[test]
fn a_crash_during_an_import_loses_no_move() {
    let (place, item) = (Place::Synced(Boston), Item::MeetingOf("A"));
    let mut history = vec![Step::SyncCalendar(Boston), Step::SyncCalendar(Core), start()];
    let points = [(Boston, 0, false), (Boston, 0, true), (Core, 0, true), (Core, 1, false)];
    history.extend(points.map(|(office, commits, is_durable)| {
        let step = Step::EditCalendar { place, item: item.clone(), edit: Edit::MoveOne(0) };
        Step::Crash(Crash { office, commits, is_durable }, Box::new(step))
    }));
    let outcome = run(&history, None);
    assert_eq!((outcome.findings.found, outcome.crashes), (vec![], points.len()));
}

#[test]
fn a_later_booker_at_another_office_is_warned_of_a_typed_room() {
    let event = json!({
        "title": "Briefing", "start": "2090-03-28T13:00:00", "timeZone": ZONE, "duration": "PT1H",
        "locations": { "1": { "@type": "Location", "name": ROOM } },
    });
    let edit = Edit::Invite(Invitation {
        title: "Workshop".into(),
        start: "2090-03-28T13:00".parse().unwrap(),
        organizer: Boston.address(),
        attendees: vec![ROOM_ADDRESS.into()],
    });
    assert_passes(&[
        Step::SyncCalendar(Boston),
        Step::AddRoom(Core),
        Step::CreateEvent { by: bob(Core), uid: "briefing", event },
        Step::EditCalendar { place: Place::Synced(Boston), item: Item::Event("workshop"), edit },
    ]);
}

#[test]
fn a_cancellation_does_not_wait_for_its_booking() {
    let invitation = Invitation {
        title: "Workshop".into(),
        start: "2090-03-28T13:00".parse().unwrap(),
        organizer: Core.address(),
        attendees: vec![ROOM_ADDRESS.into()],
    };
    let edit = |place, edit| Step::EditCalendar { place, item: Item::Event("workshop"), edit };
    assert_passes(&[
        Step::SyncCalendar(Core),
        Step::AddRoom(Core),
        edit(Place::Synced(Core), Edit::Invite(invitation)),
        edit(Place::App(bob(Boston)), Edit::Delete),
    ]);
}

#[test]
fn another_offices_write_to_a_shared_calendar_undoes_no_edit() {
    let edit = Edit::Revise(vec![Revision::Replace(0, "Mine.".into())]);
    assert_passes(&[
        Step::SyncCalendar(Core),
        Step::Connect(Connection { office: Denver, ..Connection::new(Core) }),
        start(),
        Step::Isolate(Core),
        approve(),
        Step::EditCalendar { place: Place::App(bob(Core)), item: Item::Policy("A"), edit },
    ]);
}

#[test]
fn another_offices_write_to_a_shared_calendar_removes_no_note() {
    let own = Connection { fidelity: Fidelity::ShortensText, ..Connection::new(Denver) };
    let edit = Edit::Revise(vec![Revision::Replace(0, "Mine.".into())]);
    assert_passes(&[
        Step::Connect(own),
        Step::Connect(Connection { office: Core, ..own }),
        start(),
        Step::Isolate(Denver),
        update(&json!({ TEXT: long_text::sentence("Preamble. Procedure") })),
        Step::EditCalendar { place: Place::Synced(Denver), item: Item::Policy("A"), edit },
    ]);
}

#[test]
fn a_filter_by_calendar_hides_no_removal_of_an_approved_meeting() {
    let filter = Filter { calendars: vec!["policies"], ..Filter::default() };
    assert_passes(&[
        Step::FilteredWebhook(Boston, Version::Approved, Format::CloudEvents, filter),
        Step::Webhook(Boston, Version::Approved, Format::CloudEvents),
        start(),
        approve(),
        decide(Actor(Denver, User::Ann), "revoke"),
        update(&json!({ "fasti:review": "proposal" })),
    ]);
}

#[test]
fn resolving_an_amendments_clash_loses_no_earlier_change() {
    let amend = |office, position, days| {
        replace(Writer::Publication(bob(office)), TEXT, position, Some(days))
    };
    assert_passes(&[
        start(),
        approve(),
        Step::Isolate(Denver),
        Step::Isolate(Boston),
        amend(Denver, 0, 20),
        amend(Boston, 0, 20),
        amend(Core, 2, 14),
        Step::Reconnect,
        Step::Resolve { by: bob(Core), choice: 0 },
    ]);
}

#[test]
fn a_smaller_audience_names_a_passed_deadline_before_the_first_day() {
    assert_passes(&[
        start(),
        update(
            &json!({ "start_date": "2090-03-27", "fasti:deadlines": { "Due one": "2090-03-06" } }),
        ),
        update(&json!({ "fasti:offices": ["Denver", "Boston"] })),
        update(&json!({ "fasti:offices": null })),
    ]);
}

#[test]
fn a_write_before_a_crash_undoes_no_pending_change() {
    let edit = Edit::Revise(vec![Revision::Delete(0)]);
    assert_survives_crashes(
        Core,
        &[
            Step::SyncCalendar(Core),
            Step::Connect(Connection { office: Denver, ..Connection::new(Core) }),
            start(),
            approve(),
            update(&json!({ TEXT: "Four. Five." })),
            Step::EditCalendar { place: Place::Synced(Core), item: Item::Policy("A"), edit },
        ],
    );
}

#[test]
fn a_write_before_a_crash_keeps_its_note_on_a_server_that_drops_fields() {
    let invitation = Invitation {
        title: "Briefing".into(),
        start: "2090-03-21T09:00".parse().unwrap(),
        organizer: "bob@boston.fasti.invalid".into(),
        attendees: vec![Boston.address(), ROOM_ADDRESS.into()],
    };
    let edit = |place, edit| Step::EditCalendar { place, item: Item::Event("briefing"), edit };
    assert_survives_crashes(
        Boston,
        &[
            Step::Connect(Connection {
                fidelity: Fidelity::DropsFields,
                ..Connection::new(Boston)
            }),
            Step::AddRoom(Denver),
            edit(Place::App(bob(Boston)), Edit::Invite(invitation)),
            edit(Place::Synced(Boston), Edit::Reschedule(11)),
        ],
    );
}

#[test]
fn another_spelling_of_a_concurrent_value_is_no_conflict() {
    assert_passes(&[
        webhook(),
        start(),
        update(&json!({ "fasti:offices": ["Boston", "Denver"] })),
        write_back(1, &json!({ "fasti:offices": ["Denver", "Boston"] })),
    ]);
}

#[test]
fn a_policy_can_end_after_the_compared_days() {
    assert_passes(&[start(), update(&json!({ "end_date": "2091-06-30" }))]);
}

#[test]
fn a_system_ends_the_stay_that_an_upcoming_policys_record_shows() {
    for from in ["2090-03-20", "2090-03-27"] {
        let history = [
            webhook(),
            start(),
            update(&json!({ "start_date": "2090-03-27" })),
            update(&json!({ "fasti:suspended": ["Boston"], "fasti:from": from })),
            write_back(0, &json!({ "fasti:suspended": null })),
        ];
        let outcome = run(&history, None);
        assert_eq!(outcome.findings.found, []);
        assert_eq!(outcome.responses[history.len() - 1], Some((201, String::new())));
    }
}

#[test]
fn a_revoked_policy_shows_a_pending_end_of_a_stay() {
    assert_passes(&[
        start(),
        decide(Actor(Denver, User::Ann), "revoke"),
        update(&json!({ "fasti:suspended": false })),
    ]);
}

#[test]
fn a_copy_that_outlasts_a_policys_meetings_is_not_required() {
    let edit = Edit::CutAndPaste { nth: 1, uid: "pasted".into(), pause_seconds: 5 };
    assert_passes(&[
        Step::SyncCalendar(Boston),
        start(),
        Step::Outage(Boston),
        Step::EditCalendar { place: Place::Synced(Boston), item: Item::MeetingOf("A"), edit },
        update(&json!({ "fasti:meeting": null })),
    ]);
}

#[test]
fn canceling_another_offices_booking_leaves_the_owners_conflict_open() {
    let connect =
        |office| Step::Connect(Connection { office, has_address: true, ..Connection::new(Core) });
    let edit = Edit::Invite(Invitation {
        title: "Workshop".into(),
        start: "2090-03-28T09:00".parse().unwrap(),
        organizer: Core.address(),
        attendees: vec![ROOM_ADDRESS.into()],
    });
    let patch = json!({ "start": "2090-03-21T09:00:00" }).as_object().unwrap().clone();
    assert_passes(&[
        connect(Core),
        connect(Boston),
        Step::AddRoom(Core),
        Step::EditCalendar { place: Place::Synced(Core), item: Item::Event("workshop"), edit },
        Step::EditEvent { by: bob(Denver), uid: "workshop".into(), patch, is_whole: false },
        Step::Resolve { by: Actor(Core, User::Ann), choice: 1 },
    ]);
}

#[test]
fn repeating_the_pending_removal_of_an_object_gets_a_warning() {
    for field in ["fasti:deadlines", "dates"] {
        let history = [
            start(),
            update(&json!({ field: { "Due one": "2090-04-24" } })),
            update(&json!({ field: null, "fasti:review": "proposal" })),
            update(&json!({ field: null, "limit": 2 })),
        ];
        let outcome = run(&history, None);
        assert_eq!(outcome.findings.found, []);
        let (_, notes) = outcome.responses[history.len() - 1].clone().unwrap();
        assert!(notes.contains(field), "{notes}");
    }
}

#[test]
fn a_copy_of_a_meeting_whose_policy_became_a_draft_is_not_required() {
    let edit = Edit::CutAndPaste { nth: 1, uid: "pasted".into(), pause_seconds: 5 };
    assert_passes(&[
        Step::RequireApproval(true),
        Step::SyncCalendar(Boston),
        start(),
        Step::Outage(Boston),
        Step::EditCalendar { place: Place::Synced(Boston), item: Item::MeetingOf("A"), edit },
        confirmed(Step::Erase { uid: "policy-A".into(), only_history: true }),
    ]);
}

#[test]
fn a_pending_cancellation_hides_no_update_from_a_type_filter() {
    let (version, format) = (Version::Effective, Format::CloudEvents);
    let updates = Filter { types: vec!["policy_update"], ..Filter::default() };
    assert_passes(&[
        Step::FilteredWebhook(Core, version, format, updates),
        Step::Webhook(Core, version, format),
        publish("policy_start", &json!({ "start_date": "2090-03-13" })),
        approve(),
        publish("policy_cancel", &json!({})),
        update(&json!({})),
        // The erasure leaves a published policy, whose cancellation is still pending.
        confirmed(Step::Erase { uid: "policy-A".into(), only_history: true }),
        update(&json!({ "fasti:implement_by": "2090-03-20" })),
    ]);
}

#[test]
fn a_meeting_is_rescheduled_twice_while_a_later_first_day_is_pending() {
    let reschedule = |hour| Step::EditCalendar {
        place: Place::Synced(Core),
        item: Item::MeetingOf("A"),
        edit: Edit::Reschedule(hour),
    };
    assert_passes(&[
        Step::SyncCalendar(Core),
        start(),
        update(&json!({ "title": "Trips", "fasti:from": "2090-03-21" })),
        approve(),
        update(&json!({ "start_date": "2090-04-02" })),
        reschedule(14),
        reschedule(15),
    ]);
}

const READ_REPORTS: Step = Step::Audit(AuditStep::ReadReports);

fn effective_webhook(office: Office) -> Step {
    Step::Webhook(office, Version::Effective, Format::Plain)
}

#[test]
fn reports_of_the_past_outlast_an_office_whose_systems_never_confirmed() {
    // Boston's only system wants approved versions, and gets none.
    let unserved = Step::Webhook(Boston, Version::Approved, Format::Plain);
    assert_passes(&[effective_webhook(Core), unserved, start(), Step::CloseOffice(Boston)]);
}

#[test]
fn reports_of_the_past_outlast_an_office_that_confirmed_no_approval() {
    assert_passes(&[
        effective_webhook(Core),
        Step::Webhook(Boston, Version::Working, Format::Plain),
        start(),
        Step::Outage(Boston),
        update(&json!({ "limit": 2 })),
        approve(),
        update(&json!({ "limit": 3 })),
        decide(Actor(Denver, User::Ann), "revoke"),
        Step::CloseOffice(Boston),
    ]);
}

#[test]
fn reports_of_the_past_ignore_later_subscriptions() {
    assert_passes(&[
        effective_webhook(Core),
        Step::Audit(AuditStep::AddTrial { office: Boston, is_failing: true }),
        start(),
        READ_REPORTS,
        Step::Audit(AuditStep::RemoveTrials),
        READ_REPORTS,
        Step::Audit(AuditStep::AddTrial { office: Denver, is_failing: false }),
        READ_REPORTS,
    ]);
}

#[test]
fn reports_of_a_past_day_count_no_later_receipt() {
    assert_passes(&[
        effective_webhook(Boston),
        Step::Isolate(Boston),
        start(),
        approve(),
        Step::Wait { days: 2 },
        Step::Reconnect,
        READ_REPORTS,
    ]);
}

#[test]
fn reports_count_no_system_that_missed_an_amendment() {
    assert_passes(&[
        effective_webhook(Core),
        effective_webhook(Boston),
        start(),
        update(&json!({ "limit": 75, "fasti:from": "2090-03-21" })),
        approve(),
        Step::Outage(Boston),
        Step::Wait { days: 1 },
        READ_REPORTS,
        Step::Wait { days: 1 },
        Step::Check,
        READ_REPORTS,
    ]);
}

#[test]
fn reports_count_the_systems_that_dropped_a_revoked_policy() {
    assert_passes(&[
        effective_webhook(Core),
        effective_webhook(Boston),
        start(),
        approve(),
        Step::Outage(Boston),
        decide(Actor(Denver, User::Ann), "revoke"),
        READ_REPORTS,
    ]);
}

#[test]
fn reports_name_old_sign_offs_and_unapproved_values() {
    assert_passes(&[
        webhook(),
        start(),
        approve(),
        decide(bob(Boston), "sign-off"),
        update(&json!({ "limit": 10 })),
        approve(),
        update(&json!({ "limit": 20 })),
        READ_REPORTS,
    ]);
}

#[test]
fn reports_name_an_open_conflict() {
    assert_passes(&[
        start(),
        Step::Isolate(Boston),
        edit_by(bob(Boston), json!({ "title": "Trips" })),
        edit_by(bob(Core), json!({ "title": "Tours" })),
        Step::Reconnect,
        READ_REPORTS,
    ]);
}

/// Repeats a history with a crash before each of the office's commits in the last step.
#[track_caller]
fn assert_survives_crashes(office: Office, steps: &[Step]) {
    let (last, earlier) = steps.split_last().unwrap();
    for commits in 0.. {
        let crash = Crash { office, commits, is_durable: false };
        let last = Step::Crash(crash, Box::new(last.clone()));
        let outcome = run(&[earlier, &[last]].concat(), None);
        assert_eq!(outcome.findings.found, [], "{crash}");
        if outcome.crashes == 0 {
            return assert!(commits > 2, "the step has only {commits} commits");
        }
    }
}

#[test]
fn a_revert_at_a_partitioned_office_is_named_and_written_by_the_next_submit() {
    let user = User::Bob;
    let edit = |path, value: i64| {
        let operations = vec![Operation::set(path, value)];
        Step::Draft(DraftStep::Edit { user, policy: "A", operations })
    };
    let submit = |office| Step::Draft(DraftStep::Submit(bob(office)));

    let answers = draft_answers(&[
        Step::Isolate(Denver),
        edit("limit", 200),
        submit(Denver),
        edit("limit", 1),
        edit("limits/meals", 5),
        submit(Boston),
        Step::Check,
        submit(Core),
        submit(Denver),
    ]);
    assert_eq!(answers, ["applied", "applied, not_applied", "applied", "already_written"]);
}

#[test]
fn a_passage_that_returns_after_a_partition_is_named() {
    let edit = |text: &str| {
        let operations = vec![Operation::set(TEXT, text)];
        Step::Draft(DraftStep::Edit { user: User::Bob, policy: "A", operations })
    };
    let submit = |office| Step::Draft(DraftStep::Submit(bob(office)));

    let answers = draft_answers(&[
        Step::Isolate(Denver),
        edit("Introduction. Procedure. Exceptions."),
        submit(Denver),
        edit("Preamble. Procedure. Appendices."),
        submit(Boston),
        Step::Check,
        submit(Core),
    ]);
    assert_eq!(answers, ["applied", "applied", "already_written, not_applied"]);
}

#[test]
fn a_draft_settles_two_offices_days_by_keeping_both() {
    let fork = Step::Draft(DraftStep::Fork(bob(Core)));
    let keep = |path| Step::Draft(DraftStep::Keep { user: User::Bob, policy: "A", path });
    let submit = Step::Draft(DraftStep::Submit(bob(Boston)));

    let answers = draft_answers(&[
        Step::Isolate(Denver),
        edit_by(bob(Denver), json!({ "start_date": "2090-03-02", "end_date": "2090-06-02" })),
        edit_by(bob(Boston), json!({ "start_date": "2090-03-03", "end_date": "2090-06-03" })),
        Step::Check,
        fork.clone(),
        keep("start_date"),
        submit.clone(),
        keep("end_date"),
        submit.clone(),
        Step::Check,
        // No conflict is left to keep.
        fork,
        keep("start_date"),
        keep("end_date"),
        submit,
    ]);
    assert_eq!(answers, ["not_applied", "applied, applied", ""]);
}

#[test]
fn moving_a_displaced_occurrence_ends_its_conflict_at_once() {
    let hall = json!({ "sendTo": { "imip": format!("mailto:{ROOM_ADDRESS}") }, "roles": { "attendee": true } });
    let mut single = hour("2090-03-21T09:00:00");
    single["participants"] = json!({ "1": hall });
    let mut series = single.clone();
    series["recurrenceRules"] = json!([{ "frequency": "weekly", "count": 4 }]);
    assert_passes(&[
        Step::AddRoom(Denver),
        Step::CreateEvent { by: bob(Denver), uid: "briefing", event: single },
        confirmed(Step::CreateEvent { by: bob(Core), uid: "course", event: series }),
        Step::Resolve { by: Actor(Core, User::Ann), choice: 2 },
    ]);
}

#[test]
fn a_booking_that_arrives_after_its_day_labels_a_rival_in_every_output() {
    let mut event = hour("2090-03-21T13:00:00");
    event["locations"] = json!({ "1": { "@type": "Location", "name": ROOM } });
    let edit = Edit::Invite(Invitation {
        title: "Interview".into(),
        start: "2090-03-28T13:00".parse().unwrap(),
        organizer: "bob@core.fasti.invalid".into(),
        attendees: vec![Boston.address(), ROOM_ADDRESS.into()],
    });
    let (place, item) = (Place::Synced(Boston), Item::Event("workshop"));
    assert_passes(&[
        Step::SyncCalendar(Boston),
        Step::AddRoom(Boston),
        Step::Isolate(Core),
        Step::CreateEvent { by: bob(Boston), uid: "workshop", event },
        Step::EditCalendar { place: Place::App(bob(Core)), item: Item::Event("interview"), edit },
        Step::EditCalendar { place, item, edit: Edit::Postpone(7) },
        Step::Wait { days: 30 },
    ]);
}

#[test]
fn cut_and_paste_in_a_shared_calendar_survives_an_approval_that_one_office_lacks() {
    let connect =
        |office| Step::Connect(Connection { office, has_address: true, ..Connection::new(Core) });
    let edit = Edit::CutAndPaste { nth: 2, uid: "pasted".into(), pause_seconds: 0 };
    assert_passes(&[
        Step::RequireApproval(true),
        connect(Core),
        connect(Denver),
        start(),
        Step::Isolate(Denver),
        approve(),
        Step::EditCalendar { place: Place::Synced(Core), item: Item::MeetingOf("A"), edit },
    ]);
}

#[test]
fn cut_and_paste_in_a_shared_calendar_is_submitted_by_the_office_whose_meeting_it_shows() {
    let connect =
        |office| Step::Connect(Connection { office, has_address: true, ..Connection::new(Core) });
    let mondays = json!({ "time": "09:00", "timeZone": ZONE, "duration": "PT1H", "rule": "FREQ=WEEKLY;BYDAY=MO" });
    let edit = Edit::CutAndPaste { nth: 2, uid: "pasted".into(), pause_seconds: 0 };
    assert_passes(&[
        connect(Core),
        connect(Denver),
        start(),
        Step::Isolate(Denver),
        update(&json!({ "fasti:meeting": mondays })),
        approve(),
        Step::EditCalendar { place: Place::Synced(Core), item: Item::MeetingOf("A"), edit },
    ]);
}

/// A successor's approval ends its predecessor's first proposal, so the predecessor is published again until the successor starts.
#[test]
fn the_document_has_a_predecessor_whose_first_proposal_has_ended() {
    let proposal = [
        Step::FourEyes(false),
        publish("policy_start", &json!({ "start_date": "2090-03-06" })),
        decide(bob(Core), "propose"),
    ];
    let [successor, approval] = succession();
    assert_passes(&[&proposal[..], &[successor, confirmed(approval)]].concat());
}

/// Core's approval ends with the supersession, so Denver's applies. Each limit is on each side once, because digests break ties.
#[test]
fn the_document_has_the_approval_that_is_concurrent_with_a_supersession() {
    for [at_core, at_denver] in [[2, 3], [3, 2]] {
        let approvals = [
            start(),
            Step::Isolate(Denver),
            update(&json!({ "limit": at_core })),
            Step::AfterReading(Box::new(decide(Actor(Core, User::Ann), "approve"))),
            edit_by(bob(Denver), json!({ "limit": at_denver })),
            approve(),
        ];
        assert_passes(&[&[Step::FourEyes(false)], &approvals[..], &succession()].concat());
    }
}

/// Ann at Core publishes policy B, and approves it in place of A.
fn succession() -> [Step; 2] {
    let by = Actor(Core, User::Ann);
    let fields = json!({ "start_date": "2090-04-22" }).as_object().unwrap().clone();
    [
        Step::Publish { by, policy: "B", kind: "policy_start", fields },
        Step::Decide { by, policy: "B", action: "approve", body: json!({ "supersedes": ["A"] }) },
    ]
}

/// The old and the new paragraph share 1,400 words of padding, so one looks like an edit of the other.
#[test]
fn a_sentence_stays_out_of_a_new_text_with_the_same_padding() {
    let approved = "Appeals zqs1101qz:\n\n\
        Suppliers should always share new repairs as Sec.\n28 of this handbook requires zqs1102qz.\n\n\
        Interns must not return any badges unless Dr. Lee\nobjects within 25 days zqs1103qz.";
    let pending = "## Travel zqs2501qz\n\n\
        Never inspect gifts that cost approx. 100 euros zqs2502qz. The front desk will record all tools by Mar. 10 zqs2503qz.";
    assert_texts_stay_apart(
        &long_text::lengthen(approved, "zqs1102qz"),
        &long_text::lengthen(pending, "zqs2503qz"),
        Revision::Prose {
            operation: prose::Operation::InsertSentence,
            seed: 225_671,
            last_marker: 2700,
        },
    );
}

/// Both texts have a table with the same header, so the new row looks like an edit of the old one.
#[test]
fn a_new_texts_row_stays_out_of_an_old_table_with_the_same_header() {
    let approved = "## 1. Leave zqs701qz\n\n\
        Suppliers must inspect permits on form No. 4\nzqs702qz.\n\n\
        a. Never report contracts after 10 p.m. in room 200\n   zqs703qz.\n   \
        a. The front desk will submit all tools that cost\n      approx. 100 euros zqs704qz.\n   \
        b. Nurses may approve their own badges zqs705qz.\n   \
        c. Clubs must not sign any refunds on form No. 4 zqs1601qz. \
        The front desk will return all tools unless Dr. Lee objects within 12 days zqs1602qz.\n\
        b. Interns must not share any keys through the U.S.\n   Treasury each shift zqs706qz.\n\n\
        ## 2. Allowed zqs707qz\n\n\
        | Item | Limit | Code |\n|---|---|---|\n| Laptops | 99.95 U.S. dollars a month | zqs709qz |\n\n\
        Visitors may report their own invoices that cost approx. 50 euros zqs1501qz.";
    let pending = "Privacy zqs1701qz:\n\n\
        | Item | Limit | Code |\n|---|---|---|\n| Taxis | 500 U.S. dollars a month | zqs1702qz |";
    assert_texts_stay_apart(
        approved,
        &long_text::lengthen(pending, "zqs1701qz"),
        Revision::Prose {
            operation: prose::Operation::InsertBlock,
            seed: 738_959,
            last_marker: 1800,
        },
    );
}

/// One user proposes a whole new text, while another edits the approved one in a calendar.
#[track_caller]
fn assert_texts_stay_apart(approved: &str, pending: &str, revision: Revision) {
    let place = Place::Synced(Core);
    assert_passes(&[
        Step::SyncCalendar(Core),
        publish("policy_start", &json!({ "start_date": "2090-03-13", TEXT: approved })),
        approve(),
        update(&json!({ TEXT: pending })),
        Step::EditCalendar { place, item: Item::Policy("A"), edit: Edit::Revise(vec![revision]) },
    ]);
}

fn hour(start: &str) -> serde_json::Value {
    json!({ "title": "Event", "start": start, "timeZone": ZONE, "duration": "PT1H" })
}

/// The outcomes of each submit of Bob's draft of a published policy. The history must pass.
#[track_caller]
fn draft_answers(steps: &[Step]) -> Vec<String> {
    let fork = Step::Draft(DraftStep::Fork(bob(Denver)));
    let result = run(&[&[start(), Step::Check, fork], steps].concat(), None);
    assert_eq!(result.findings.found, []);

    let notes = result.responses.iter().flatten().map(|(_, notes)| notes);
    notes.filter_map(|notes| Some(notes.split_once(ANSWERED)?.1.trim().to_owned())).collect()
}

/// Core's system edits the record that it received `age` deliveries ago.
fn write_back(age: usize, fields: &serde_json::Value) -> Step {
    Step::WriteBack { office: Core, policy: "A", age, fields: fields.as_object().unwrap().clone() }
}

fn edit_by(by: Actor, fields: serde_json::Value) -> Step {
    let fields = fields.as_object().unwrap().clone();
    Step::Publish { by, policy: "A", kind: "policy_update", fields }
}

#[track_caller]
fn assert_passes(steps: &[Step]) {
    assert_eq!(run(steps, None).findings.found, []);
}
