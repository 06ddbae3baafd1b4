//! A copy changes only what it can hold.

use fasti_tests::mocks::CalendarServer;
use fasti_tests::{Cluster, Node, Service, StandIn, fasti, fasti_with_faults};
use serde_json::{Value, json};

use super::meetings::{calendars, organize, two_polls_pass, writes};
use super::originals::{connect, has, replace, warns, with_event};
use super::sides::{Edit, Seen, Side, body, instances, text};
use super::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, write};

for_both_services! {
    offices_that_share_a_calendar_keep_long_texts
    slow_copy_from_an_earlier_release_keeps_long_texts
    slow_original_is_shortened_only_while_its_text_is_long
    slow_shared_calendar_keeps_the_booked_room_out_of_the_event
    slow_placeholder_of_another_office_does_not_replace_private_details
}

const UNDONE: &str = "cannot hold the whole";

/// Numbered sentences of about this many characters, after a first word.
fn long(word: &str, chars: usize) -> String {
    let sentences = (0..chars / 20).map(|number| format!(" Rule {number:05} applies."));
    word.to_owned() + &String::from_iter(sentences)
}

/// Creates `e`, whose texts exceed both services' limits.
fn add_long(node: &Node) -> Seen {
    let place = json!({ "1": { "@type": "Location", "name": long("Hall", 1500) } });
    let event = json!({
        "title": long("Budget", 1500), "description": long("Terms", 12_000), "locations": place,
        "start": format!("{}T09:00:00", day(0)), "timeZone": "Etc/UTC", "duration": "PT1H",
    });
    write(node, "PUT", "e", event);
    node.see("e")
}

/// Changes one word in a field that the service limits.
fn corrections(service: Service, copy: &Seen) -> Vec<Edit> {
    let corrected = |text: &str| text.replacen("Rule 00001", "Typo 00001", 1);
    let mut all =
        vec![Edit::Title(corrected(&copy.title)), Edit::Location(corrected(&copy.location))];
    all.extend(
        (service == Service::Google).then(|| Edit::Description(corrected(&copy.description))),
    );
    all
}

fn remove(node: &Node, there: &StandIn) {
    node.call(&["system", "remove", &there.name]).unwrap();
}

#[track_caller]
fn all_have(cluster: &Cluster, full: &Seen) {
    cluster.nodes.iter().for_each(delivers_all);
    cluster.wait_until_equal().unwrap();
    for node in &cluster.nodes {
        assert!(node.see("e") == *full && conflicts(node).is_empty(), "{:?}", conflicts(node));
    }
}

fn offices_that_share_a_calendar_keep_long_texts(service: Service) {
    let (cluster, [team]) =
        (Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap(), calendars(service, ["team"]));
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    cluster.nodes.iter().for_each(|node| team.add_to(node, &OFTEN).unwrap());
    let mut full = add_long(denver);
    becomes(denver, || team.titles().len(), 1);
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    all_have(&cluster, &full);
    let id = team.find("Budget").unwrap();
    let copy = team.see(&id);
    assert!(copy.title.ends_with('…') && copy.location.ends_with('…'), "{copy:?}");
    assert_eq!(
        copy.description.contains("Shortened for this calendar"),
        service == Service::Google
    );

    for edit in corrections(service, &copy) {
        assert!(team.edit(&id, &edit));
        becomes(denver, || format!("{:?}", team.see(&id)).contains("Typo"), false);
        assert!(team.see(&id).description.contains(UNDONE));
        all_have(&cluster, &full);
    }
    assert!(team.edit(&id, &Edit::Move(hour(0, 14))));
    full.starts = [hour(0, 14)].into();
    becomes(boston, || boston.see("e").starts, full.starts.clone());
    all_have(&cluster, &full);

    remove(denver, &team);
    team.add_to(denver, &OFTEN).unwrap();
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    all_have(&cluster, &full);
    let before = writes(&team);
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    assert_eq!(writes(&team), before);
}

/// Fasti 0.4 sent the whole texts, and the service cut them.
fn slow_copy_from_an_earlier_release_keeps_long_texts(service: Service) {
    let (cluster, [team]) =
        (Cluster::found(&fasti(), "Denver").unwrap(), calendars(service, ["team"]));
    let node = &cluster.nodes[0];
    let full = add_long(node);
    let mut old = body(service, &full.title, hour(0, 9), false);
    let uid = "String {6f1d3c52-8b0e-4a7c-9d45-fa571ca1e9d2} Name FastiUid";
    match service {
        Service::Google => old["iCalUID"] = json!("e"),
        Service::Microsoft => {
            old["singleValueExtendedProperties"] = json!([{ "id": uid, "value": "e" }]);
        }
    }
    let (id, _) = organize(&team, &old);
    assert!(team.edit(&id, &Edit::Description(full.description.clone())));
    assert!(team.edit(&id, &Edit::Location(full.location.clone())));

    // Nothing is written, so the copy stays without a mark.
    team.add_to(node, &[&OFTEN[..], &["--direction", "receive"]].concat()).unwrap();
    two_polls_pass(node, &team);
    all_have(&cluster, &full);
    for edit in corrections(service, &team.see(&id)) {
        assert!(team.edit(&id, &edit));
        two_polls_pass(node, &team);
        all_have(&cluster, &full);
    }
}

fn slow_original_is_shortened_only_while_its_text_is_long(service: Service) {
    let (cluster, [team]) =
        (Cluster::found(&fasti(), "Denver").unwrap(), calendars(service, ["team"]));
    let node = &cluster.nodes[0];
    let (id, uid) = organize(&team, &body(service, "Course", hour(0, 9), true));
    team.add_to(node, &OFTEN).unwrap();
    becomes(node, || node.titles().len(), 1);
    let second = format!("{}T09:00:00", day(1));
    let title = || event(node, &uid)["recurrenceOverrides"][&second]["title"].clone();
    let occurrence = || instances(&team, &id).remove(1).1;
    let rename = |title: &str| {
        write(
            node,
            "PATCH",
            &uid,
            json!({ "recurrenceOverrides": { &second: { "title": title } } }),
        );
        becomes(node, || team.see(&occurrence()).title.starts_with(&title[..4]), true);
        delivers_all(node);
    };

    rename(&long("Exam", 1500));
    assert!(team.edit(&occurrence(), &Edit::Title("Mine".into())));
    becomes(node, || team.see(&occurrence()).title.starts_with("Exam"), true);
    assert_eq!(title(), long("Exam", 1500));

    rename("Quiz");
    assert!(team.edit(&occurrence(), &Edit::Title("Mine".into())));
    becomes(node, title, "Mine");
}

fn slow_placeholder_of_another_office_does_not_replace_private_details(service: Service) {
    let (cluster, [team]) =
        (Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap(), calendars(service, ["team"]));
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let options = [OFTEN, ["--option", "private=true"]].concat();
    team.add_to(boston, &options).unwrap();
    denver.add("e", hour(0, 9), false);
    becomes(boston, || team.titles().len(), 1);
    team.add_to(denver, &options).unwrap();
    two_polls_pass(denver, &team);

    denver.call(&["system", "pause", &team.name]).unwrap();
    write(denver, "PATCH", "e", json!({ "title": "Dentist", "privacy": "private" }));
    becomes(boston, || team.find("Busy").is_some(), true);
    denver.call(&["system", "resume", &team.name]).unwrap();
    becomes(denver, || team.find("Dentist").is_some(), true);

    denver.edit("e", &Edit::Move(hour(0, 14)));
    cluster.wait_until_equal().unwrap();
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    assert!(team.see(&team.find("Dentist").unwrap()).starts.contains(&hour(0, 14)));
    assert_eq!([denver, boston].map(|node| node.see("e").title), ["Dentist", "Busy"]);
}

fn publish(node: &Node, payload: Value) {
    let message = json!({ "type": "policy_start", "payload": payload });
    node.api().send("POST", "/v1/publish", &message).unwrap();
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn slow_edit_in_google_proposes_no_cut_of_an_approved_policy() {
    let (cluster, [team]) =
        (Cluster::found(&fasti(), "Denver").unwrap(), calendars(Service::Google, ["team"]));
    let (node, terms) = (&cluster.nodes[0], long("Terms", 12_000));
    publish(
        node,
        json!({ "policy_id": "A", "title": "Lease", "start_date": day(0).to_string(), "description": terms }),
    );
    node.call(&["policy", "four-eyes", "off"]).unwrap();
    node.call(&["policy", "approve", "A"]).unwrap();
    team.add_to(node, &OFTEN).unwrap();
    becomes(node, || team.titles().len(), 1);
    delivers_all(node);
    let id = team.find("Lease").unwrap();
    assert!(team.edit(&id, &Edit::Description(team.see(&id).description.replace("Terms", "Typo"))));
    becomes(node, || team.see(&id).description.contains(UNDONE), true);
    assert_eq!(event(node, "policy-A")["description"], terms);
    assert_eq!(node.api().get("/v1/policies/A").unwrap()["changed"], false);
}

#[test]
#[ignore = "needs packages from PyPI: .ci/test has them"]
fn a_long_policy_reaches_outlook_without_a_reminder() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let (node, [team]) = (&cluster.nodes[0], calendars(Service::Microsoft, ["team"]));
    cluster.nodes.iter().for_each(|node| team.add_to(node, &OFTEN).unwrap());
    let [first, last] = [0, 3652].map(|after| day(after).to_string());
    publish(
        node,
        json!({
            "policy_id": "A", "title": "Lease", "start_date": first, "end_date": last, "description": "Pay rent.",
            "fasti:deadlines": { "Due": day(3).to_string() },
        }),
    );
    node.add("Lunch", hour(0, 12), false);
    becomes(node, || team.titles().len(), 3);
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    let item =
        |word| team.ask("GET", &format!("/{}", team.find(word).unwrap()), &Value::Null).unwrap();
    assert_eq!(
        ["Lease", "Due:", "Lunch"].map(|word| item(word)["isReminderOn"].take()),
        [false, false, true]
    );
    let id = team.find("Lease").unwrap();
    assert!(team.see(&id).description.contains(&format!("The last day is {last}.")));
    let terms =
        || ["start", "duration", "description"].map(|name| text(&event(node, "policy-A")[name]));
    let [start, duration, _] = terms();
    assert_eq!(duration, "P3653D");

    // The text is whole, so it can be edited.
    assert!(team.edit(&id, &Edit::Description(team.see(&id).description.replace("rent", "more"))));
    becomes(node, terms, [start.as_str(), "P3653D", "Pay more."]);
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    let midnight =
        |after| json!({ "dateTime": format!("{}T00:00:00", day(after)), "timeZone": "UTC" });
    team.ask("PATCH", &format!("/{id}"), &json!({ "start": midnight(1), "end": midnight(2) }))
        .unwrap();
    becomes(node, || team.see(&id).description.contains(UNDONE), true);
    cluster.nodes.iter().for_each(|node| two_polls_pass(node, &team));
    assert!(team.see(&id).starts.contains(&hour(0, 0)) && conflicts(node).is_empty());
    assert_eq!(terms(), [start.as_str(), "P3653D", "Pay more."]);
}

/// A CalDAV server keeps only the beginning of one property, whether or not `options` say so.
fn caldav_keeps_the_full_text(property: &'static str, chars: usize, options: &[&str]) {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let shared = CalendarServer::start().unwrap();
    shared.limit(property, chars);
    connect(denver, "Team", &shared, options);
    let full = add_long(denver);
    becomes(denver, || shared.resources().len(), 1);
    all_have(&cluster, &full);
    connect(boston, "Team", &shared, options);
    all_have(&cluster, &full);

    match chars {
        0 => replace(&shared, "END:VEVENT", &format!("{property}:Typo\r\nEND:VEVENT")),
        _ => replace(&shared, &format!("\n{property}:"), &format!("\n{property}:Typo ")),
    }
    becomes(denver, || has(&shared, "Typo"), false);
    all_have(&cluster, &full);

    // Undoing that edit takes several requests, and the next edit must come after them.
    boston.call(&["system", "pause", "Team"]).unwrap();
    let polls = shared.traffic().polls;
    becomes(denver, || shared.traffic().polls >= polls + 3, true);
    delivers_all(denver);

    // An app drops the mark with its edit.
    let edit = |text: &str| {
        let text = text.replace("\r\n ", "").replace("\n ", "");
        let lines = text.split_inclusive('\n');
        let kept =
            lines.filter(|line| !line.starts_with("X-FASTI-COPY") && !line.starts_with(property));
        Some(
            String::from_iter(kept)
                .replace("END:VEVENT", &format!("{property}:Typo\r\nEND:VEVENT")),
        )
    };
    shared.edit("e.ics", edit).unwrap();
    becomes(denver, || has(&shared, "Typo"), false);
    warns(denver, "Team", UNDONE, true);
    all_have(&cluster, &full);
}

#[test]
fn a_caldav_server_that_cuts_a_text_is_noticed() {
    caldav_keeps_the_full_text("DESCRIPTION", 500, &[]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_caldav_server_that_drops_a_field_is_noticed() {
    caldav_keeps_the_full_text("LOCATION", 0, &[]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_caldav_limits_can_be_configured() {
    caldav_keeps_the_full_text("SUMMARY", 60, &["--option", "max_title_chars=60"]);
    caldav_keeps_the_full_text("DESCRIPTION", 0, &["--option", "max_description_chars=0"]);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_office_that_lacks_the_long_text_does_not_revert_it() {
    let cluster = Cluster::of(&fasti_with_faults(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let (shared, terms) = (with_event("DESCRIPTION:Short\n"), long("Terms", 1000));
    for node in [denver, boston] {
        connect(node, "Team", &shared, &["--option", "max_description_chars=300"]);
        cluster.wait_until_equal().unwrap();
    }
    cluster.divide(&[&[0], &[1]]).unwrap();
    denver.edit("e", &Edit::Description(terms.clone()));
    becomes(denver, || has(&shared, "Terms"), true);
    boston.edit("e", &Edit::Title("Audit".into()));
    becomes(boston, || has(&shared, "Audit"), true);
    // Denver has read Boston's write once it has a user's later edit.
    replace(&shared, "END:VEVENT", "LOCATION:Attic\r\nEND:VEVENT");
    becomes(denver, || denver.see("e").location, "Attic");
    cluster.divide(&[&[0, 1]]).unwrap();
    all_have(&cluster, &Seen { title: "Audit".into(), description: terms, ..denver.see("e") });
    becomes(denver, || has(&shared, "Terms"), true);
}

#[test]
fn a_private_original_can_be_renamed_busy_on_either_side() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, ann) = (&cluster.nodes[0], with_event("CLASS:PRIVATE\n"));
    connect(node, "Ann", &ann, &["--option", "address=ann@example.org"]);
    for title in ["Busy", "Dentist"] {
        replace(&ann, &node.see("e").title, title);
        becomes(node, || node.see("e").title, title);
        delivers_all(node);
    }
    node.edit("e", &Edit::Title("Busy".into()));
    becomes(node, || has(&ann, "SUMMARY:Busy"), true);
    delivers_all(node);
    replace(&ann, "Busy", "Lunch");
    becomes(node, || node.see("e").title, "Lunch");
}

fn an_office_that_lacks_the_booking_imports_no_room(add: &dyn Fn(&Node), rename: &dyn Fn()) {
    let cluster = Cluster::of(&fasti_with_faults(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    denver.call(&["resource", "add", "Hall"]).unwrap();
    denver.add("e", hour(0, 9), false);
    for node in [denver, boston] {
        cluster.wait_until_equal().unwrap();
        add(node);
        delivers_all(node);
    }
    cluster.divide(&[&[0], &[1]]).unwrap();
    denver.call(&["booking", "add", "Hall", "--event", "e"]).unwrap();
    delivers_all(denver);
    // Boston has read the room once it has the title, which a user writes after it.
    rename();
    becomes(boston, || boston.see("e").title, "Audit");
    assert_eq!(event(boston, "e")["locations"], Value::Null);
    cluster.divide(&[&[0, 1]]).unwrap();
    cluster.wait_until_equal().unwrap();
    cluster.nodes.iter().for_each(delivers_all);
    assert_eq!(event(denver, "e")["locations"], Value::Null);
}

#[test]
fn a_shared_calendar_does_not_turn_the_booked_room_into_a_location() {
    let shared = CalendarServer::start().unwrap();
    an_office_that_lacks_the_booking_imports_no_room(
        &|node| connect(node, "Team", &shared, &[]),
        &|| replace(&shared, "SUMMARY:e", "SUMMARY:Audit"),
    );
    assert!(has(&shared, "LOCATION:Hall"), "{:?}", shared.resources());
}

fn slow_shared_calendar_keeps_the_booked_room_out_of_the_event(service: Service) {
    let [team] = calendars(service, ["team"]);
    an_office_that_lacks_the_booking_imports_no_room(
        &|node| {
            team.add_to(node, &OFTEN).unwrap();
            two_polls_pass(node, &team);
        },
        &|| assert!(team.edit(&team.find("e").unwrap(), &Edit::Title("Audit".into()))),
    );
    assert_eq!(team.see(&team.find("Audit").unwrap()).location, "Hall");
}

#[test]
fn a_shared_calendar_does_not_turn_a_label_into_a_title() {
    let cluster = Cluster::found(&fasti(), "Boston").unwrap();
    let (boston, shared) = (&cluster.nodes[0], CalendarServer::start().unwrap());
    connect(boston, "Team", &shared, &[]);
    publish(boston, json!({ "policy_id": "p", "title": "Parking", "start_date": "2036-03-01" }));
    becomes(boston, || has(&shared, ":Parking"), true);
    delivers_all(boston);
    // Another office writes this once it knows that the renamed policy needs approval.
    let edit = |text: &str| Some(text.replace(":Parking", ":[Proposed] Parking rules"));
    shared.edit("policy-p.ics", edit).unwrap();
    becomes(boston, || event(boston, "policy-p")["title"].take(), "Parking rules");
}
