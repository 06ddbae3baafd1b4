//! A calendar on somebody else's CalDAV server, in step with the network in both directions.
#![allow(missing_docs, clippy::unwrap_used)]

use std::path::Path;

use fasti_tests::{Cluster, Node, Radicale, fasti, wait_for};
use serde_json::{Value, json};

/// Two offices; a calendar program's server beside the second.
struct World {
    cluster: Cluster,
    radicale: Radicale,
    _home: tempfile::TempDir,
}

impl World {
    fn new() -> Self {
        Self::of(Cluster::of(&fasti(), &["Core", "Denver"]).unwrap())
    }

    fn of(cluster: Cluster) -> Self {
        let home = tempfile::tempdir().unwrap();
        let radicale =
            Radicale::start(&home.path().join("radicale"), Path::new(env!("CARGO_TARGET_TMPDIR")));
        let radicale = radicale.unwrap();
        Self { cluster, radicale, _home: home }
    }

    fn core(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    fn denver(&self) -> &Node {
        &self.cluster.nodes[1]
    }

    /// Keeps Denver's calendar in step.
    fn subscribe(&self) {
        self.subscribe_at(self.denver());
    }

    fn subscribe_at(&self, node: &Node) {
        let args =
            ["--option", "look_every_s=1", "--option", "calendar=office", "--from", "beginning"];
        let target = self.radicale.target();
        let args = [&["system", "add", "Calendar", &target][..], &args].concat();
        fasti().prints(node.dir(), &args);
    }

    /// Edits an event at the core, and there in other words, or deletes it there, while the node beside the calendar is
    /// away; which hears of the core first.
    fn edit_apart(&mut self, here: &str, name: &str, there: Option<[&str; 2]>) {
        self.cluster.nodes[1].stop().unwrap();
        let uid = name.replace(".ics", "");
        let edited = fasti().says(self.core().dir(), &["event", "edit", &uid, here]).unwrap();
        assert_eq!(edited.status, 0, "{edited:?}");
        match there {
            Some([from, to]) => {
                self.radicale.write(name, &self.there(name).replace(from, to)).unwrap();
            }
            None => self.radicale.delete(name).unwrap(),
        }
        self.radicale.end();
        self.cluster.nodes[1].start().unwrap();
        self.cluster.wait_until_equal().unwrap();
        self.radicale.go_on().unwrap();
    }

    /// The event as the calendar server has it.
    fn there(&self, name: &str) -> String {
        self.radicale.read(name).unwrap().map(|it| it.1).unwrap_or_default()
    }

    fn wait_there(&self, what: &str, name: &str, is_so: impl Fn(&str) -> bool) {
        let waited = wait_for(what, || Ok(is_so(&self.there(name))));
        waited.unwrap_or_else(|error| panic!("{error}: {}{}", self.there(name), self.state()));
    }

    fn wait_for(&self, what: &str, is_so: impl Fn() -> bool) {
        wait_for(what, || Ok(is_so())).unwrap_or_else(|error| panic!("{error}{}", self.state()));
    }

    fn state(&self) -> String {
        let (list, owed) = (["system", "list"], ["system", "deliveries"]);
        let says = |args: &[&str]| fasti().says(self.denver().dir(), args).unwrap().out;
        format!("\n{}\n{}", says(&list), says(&owed))
    }

    /// Nothing goes to and fro any more.
    fn is_quiet(&self, name: &str) {
        let nothing_owed = || {
            let status = fasti().prints(self.denver().dir(), &["status", "--json"]);
            let status: Value = serde_json::from_str(&status).unwrap();
            status["deliveries"] == json!({"pending": 0, "dead": 0})
        };
        self.wait_for("nothing to be owed", nothing_owed);
        let seen = || {
            let uid = name.replace(".ics", "");
            (self.radicale.read(name).unwrap(), event(self.core(), &uid))
        };
        let before = seen();
        // Some looks at it later.
        std::thread::sleep(std::time::Duration::from_millis(3200));
        assert_eq!(seen(), before, "it goes round in circles");
    }
}

fn event(node: &Node, uid: &str) -> Value {
    node.api().event(uid).unwrap().unwrap_or_default()
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_calendar_elsewhere_is_kept_in_step_both_ways() {
    let world = World::new();
    world.core().api().publish("YSP", "2030-04-01", "Youth sports").unwrap();
    world.subscribe();
    let tested = fasti().prints(world.denver().dir(), &["system", "test", "Calendar"]);
    assert!(tested.contains("is a calendar"), "{tested}");
    let (name, uid) = ("policy-YSP.ics", "policy-YSP");
    world.wait_there("the policy", name, |it| it.contains("SUMMARY:Youth sports"));
    world.is_quiet(name);

    // An edit there is Denver's edit, and leaves alone what a calendar program doesn't show.
    let text = world.there(name);
    let edited = text
        .replace("SUMMARY:Youth sports", "SUMMARY:Youth sports funding")
        .replace("END:VEVENT", "X-APP-COLOUR:7\nBEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT15M\nDESCRIPTION:Soon\nEND:VALARM\nEND:VEVENT");
    world.radicale.write(name, &edited).unwrap();
    let arrived = || event(world.core(), uid)["title"] == "Youth sports funding";
    world.wait_for("the edit at another office", arrived);
    let there = event(world.core(), uid);
    assert_eq!(
        (&there["fasti:policy"]["id"], &there["fasti:calendar"]),
        (&json!("YSP"), &json!("policies"))
    );
    assert_eq!(there["alerts"], Value::Null, "a reminder stays in its calendar");
    world.is_quiet(name);

    // An edit here keeps what was added there.
    world.core().api().publish("YSP", "2030-05-01", "Youth sports funding").unwrap();
    world.wait_there("the move", name, |it| it.contains("20300501"));
    for line in ["X-APP-COLOUR:7", "TRIGGER:-PT15M"] {
        assert!(world.there(name).contains(line), "{}", world.there(name));
    }
    world.is_quiet(name);

    // Cancelled here.
    let cancelled = fasti().says(world.core().dir(), &["event", "cancel", uid]).unwrap();
    assert_eq!(cancelled.status, 0, "{cancelled:?}");
    world.wait_there("the cancellation", name, |it| it.contains("STATUS:CANCELLED"));
    world.is_quiet(name);
}

fn of_person(uid: &str, lines: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//A person//EN\nBEGIN:VEVENT\nUID:{uid}\n\
         DTSTAMP:20300101T000000Z\nDTSTART;TZID=America/Denver:20300506T090000\nDURATION:PT1H\n{lines}END:VEVENT\n"
    )
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn what_a_person_makes_moves_and_deletes_there_is_done_here() {
    let world = World::new();
    world.subscribe();
    let weekly =
        of_person("round@example.com", "SUMMARY:Round – Räume\nRRULE:FREQ=WEEKLY;COUNT=4\n");
    world.radicale.write("any-name.ics", &(weekly + "END:VCALENDAR\n")).unwrap();
    let uid = "round@example.com";
    world.wait_for("the event at another office", || event(world.core(), uid)["@type"] == "Event");
    let made = event(world.core(), uid);
    assert_eq!(
        (&made["title"], &made["fasti:calendar"]),
        (&json!("Round – Räume"), &json!("office"))
    );
    assert_eq!(made["recurrenceRules"][0]["count"], 4);
    let (etag, _) = world.radicale.read("any-name.ics").unwrap().unwrap();

    // It moves one of the four, while another office adds a note.
    let note = fasti().says(world.core().dir(), &["event", "edit", uid, "description=in room 1"]);
    assert_eq!(note.unwrap().status, 0);
    world.wait_there("the note", "any-name.ics", |it| it.contains("in room 1"));
    assert_ne!(world.radicale.read("any-name.ics").unwrap().unwrap().0, etag);
    let text = world.there("any-name.ics");
    let end = text.find("END:VEVENT").unwrap() + "END:VEVENT\n".len();
    let moved = "BEGIN:VEVENT\nUID:round@example.com\nDTSTAMP:20300101T000000Z\n\
                 RECURRENCE-ID;TZID=America/Denver:20300513T090000\n\
                 DTSTART;TZID=America/Denver:20300514T100000\nDURATION:PT1H\nSUMMARY:Round – Räume\nEND:VEVENT\n";
    world
        .radicale
        .write("any-name.ics", &format!("{}{moved}{}", &text[..end], &text[end..]))
        .unwrap();
    let is_moved = || {
        event(world.core(), uid)["recurrenceOverrides"]["2030-05-13T09:00:00"]["start"]
            == "2030-05-14T10:00:00"
    };
    world.wait_for("the move of one occurrence", is_moved);
    assert_eq!(event(world.core(), uid)["description"], "in room 1");

    // What can't be kept is left out, said, and keeps nothing else from being read.
    let broken = of_person(&"long".repeat(70), "SUMMARY:Its uid is too long\n");
    world.radicale.write("broken.ics", &(broken + "END:VCALENDAR\n")).unwrap();
    let shown = || fasti().prints(world.denver().dir(), &["system", "show", "Calendar"]);
    world.wait_for("the problem", || shown().contains("broken.ics: "));
    let metrics = world.denver().api().text("/metrics").unwrap();
    assert!(metrics.contains("fasti_system_readable{system=\"Calendar\"} 0"), "{metrics}");
    world.radicale.delete("broken.ics").unwrap();
    world.wait_for("the end of the problem", || !shown().contains("cannot import"));

    // Deleted there is cancelled here; what comes to life again here is there again.
    world.radicale.delete("any-name.ics").unwrap();
    world.wait_for("the cancellation", || event(world.core(), uid)["status"] == "cancelled");
    let back = fasti().says(world.core().dir(), &["event", "edit", uid, "status=confirmed"]);
    assert_eq!(back.unwrap().status, 0);
    world.wait_there("it to be there again", "any-name.ics", |it| it.contains("Round – Räume"));
    world.wait_for("no conflict", || {
        world.core().api().get("/v1/conflicts").unwrap()["conflicts"] == json!([])
    });
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn edits_at_both_sides_at_once_are_merged_or_shown_as_a_conflict() {
    let mut world = World::new();
    world.subscribe();
    let (name, uid) = ("policy-YSP.ics", "policy-YSP");
    world.core().api().publish("YSP", "2030-04-01", "Youth sports").unwrap();
    world.wait_there("the policy", name, |it| it.contains("SUMMARY:Youth sports"));
    world.is_quiet(name);

    let what = |world: &World| event(world.core(), uid);
    let open = |world: &World| {
        let list = world.core().api().get("/v1/conflicts").unwrap();
        list["conflicts"].as_array().unwrap().clone()
    };

    // Different parts: both are kept.
    world.edit_apart(
        "description=For all schools",
        name,
        Some(["END:VEVENT", "LOCATION:Town hall\nEND:VEVENT"]),
    );
    let merged = || !what(&world)["locations"].is_null();
    world.wait_for("the place at the other office", merged);
    assert_eq!(what(&world)["description"], "For all schools");
    world.wait_there("the description there", name, |it| it.contains("For all schools"));
    world.is_quiet(name);
    assert_eq!(open(&world), [] as [Value; 0]);

    // The same part: people decide, and what they decide is there.
    let titles = ["SUMMARY:Youth sports", "SUMMARY:Sports for the young"];
    world.edit_apart("title=Sports funding", name, Some(titles));
    world.wait_for("the conflict at the other office", || open(&world).len() == 1);
    let conflict = open(&world)[0].clone();
    let values = conflict["values"].as_array().unwrap().iter();
    let mut values: Vec<_> =
        values.map(|it| (it["name"].as_str().unwrap(), it["value"].clone())).collect();
    values.sort_by_key(|it| it.0);
    let said = [("Core", json!("Sports funding")), ("Denver", json!("Sports for the young"))];
    assert_eq!(values, said);
    let id = conflict["id"].as_str().unwrap();
    let decided = ["conflicts", "resolve", id, "--keep", "Sports for the young"];
    assert_eq!(fasti().says(world.core().dir(), &decided).unwrap().status, 0);
    world.wait_there("what was decided", name, |it| it.contains("SUMMARY:Sports for the young"));
    world.is_quiet(name);
    assert_eq!(open(&world), [] as [Value; 0]);

    // Deleted there, edited here. A policy's deletion would be held instead.
    let (name, fair) = ("fair.ics", json!({"title": "Fair", "start": "2030-04-01T09:00:00"}));
    world.denver().api().send("PUT", "/v1/events/fair", &fair).unwrap();
    world.cluster.wait_until_equal().unwrap();
    world.wait_there("the event", name, |it| it.contains("SUMMARY:Fair"));
    world.is_quiet(name);
    world.edit_apart("description=In all halls", name, None);
    world.wait_for("the conflict at the other office", || open(&world).len() == 1);
    assert_eq!(open(&world)[0]["kind"], "cancelled");
    let id = open(&world)[0]["id"].as_str().unwrap().to_owned();
    let decided = ["conflicts", "resolve", &id, "--keep", "confirmed"];
    assert_eq!(fasti().says(world.core().dir(), &decided).unwrap().status, 0);
    world.wait_there("it to be there again", name, |it| it.contains("In all halls"));
    world.is_quiet(name);
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_server_that_loses_all_events_cancels_none() {
    let mut world = World::new();
    for at in 0..12 {
        world.core().api().publish(&format!("P{at}"), "2030-04-01", "A policy").unwrap();
    }
    world.subscribe();
    let names: Vec<String> = (0..12).map(|at| format!("policy-P{at}.ics")).collect();
    let all = |world: &World| names.iter().all(|name| world.there(name).contains("A policy"));
    world.wait_for("all events there", || all(&world));
    world.is_quiet(&names[0]);
    world.radicale.end();
    world.radicale.lose_all();
    world.radicale.go_on().unwrap();
    world.radicale.make().unwrap();
    let shown = || fasti().prints(world.denver().dir(), &["system", "show", "Calendar"]);
    world.wait_for("the problem", || {
        shown().contains("12 events were deleted from the remote calendar")
    });
    assert_eq!(event(world.core(), "policy-P3")["status"], "confirmed");
    fasti().prints(world.denver().dir(), &["system", "replay", "Calendar", "--since", "beginning"]);
    world.wait_for("all events there again", || all(&world));
    assert_eq!(event(world.core(), "policy-P3")["status"], "confirmed");
    world.wait_for("the end of the problem", || !shown().contains("were deleted"));
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn two_offices_that_share_one_calendar_make_one_event_of_each() {
    let world = World::new();
    for node in &world.cluster.nodes {
        world.subscribe_at(node);
    }
    let (name, uid) = ("policy-YSP.ics", "policy-YSP");
    world.core().api().publish("YSP", "2030-04-01", "Youth sports").unwrap();
    world.wait_there("the policy", name, |it| it.contains("SUMMARY:Youth sports"));
    world.is_quiet(name);
    let edited = world.there(name).replace("SUMMARY:Youth sports", "SUMMARY:Sports");
    world.radicale.write(name, &edited).unwrap();
    world.wait_for("the edit", || event(world.core(), uid)["title"] == "Sports");
    world.is_quiet(name);
    assert_eq!(world.core().api().get("/v1/conflicts").unwrap()["conflicts"], json!([]));
    for node in &world.cluster.nodes {
        let shown = fasti().prints(node.dir(), &["system", "show", "Calendar"]);
        assert!(!shown.contains("problem"), "{shown}");
    }
}

impl World {
    fn with_policies(count: usize) -> Self {
        let world = Self::new();
        for at in 0..count {
            world.core().api().publish(&format!("P{at}"), "2030-04-01", "Old").unwrap();
        }
        world.subscribe();
        world.wait_until_delivered();
        world
    }

    fn wait_until_delivered(&self) {
        self.cluster.wait_until_equal().unwrap();
        self.wait_for("settled deliveries", || {
            let is_idle = || {
                let system = self.system();
                system["pending"] == 0 && system["backlog"] == false
            };
            let confirmed = || self.denver().api().text("/v1/deliveries?status=confirmed").unwrap();
            // The queue is also empty between a tentative delivery and the settled one.
            is_idle() && !confirmed().contains("tentative") && is_idle()
        });
    }

    fn system(&self) -> Value {
        self.denver().api().get("/v1/subscriptions/Calendar").unwrap()
    }

    fn wait_for_problem(&self, text: &str) {
        self.wait_for(text, || self.system()["problem"].to_string().contains(text));
    }

    fn resolve(&self, keep: &str) {
        self.denver().call(&["system", "resolve", "Calendar", "--keep", keep]).unwrap();
        self.wait_for("the hold to end", || self.system()["problem"].is_null());
        self.wait_until_delivered();
    }

    /// The title of each policy at the other office, or "cancelled".
    fn policies<const N: usize>(&self) -> [Value; N] {
        self.cluster.wait_until_equal().unwrap();
        std::array::from_fn(|at| {
            let event = event(self.core(), &format!("policy-P{at}"));
            event[if event["status"] == "cancelled" { "status" } else { "title" }].clone()
        })
    }

    /// The server is restored to before two edits, a cancellation and a new event.
    fn rolled_back() -> Self {
        let mut world = Self::with_policies(4);
        let folder = world.radicale.folder();
        let file = |at: usize| folder.join(format!("policy-P{at}.ics"));
        let backup = [0, 1, 2].map(|at| (file(at), std::fs::read(file(at)).unwrap()));
        for policy in ["P0", "P1", "P4"] {
            world.core().api().publish(policy, "2030-04-01", "New").unwrap();
        }
        world.core().call(&["event", "cancel", "policy-P2"]).unwrap();
        world.wait_until_delivered();
        world.radicale.end();
        backup.iter().for_each(|(path, bytes)| std::fs::write(path, bytes).unwrap());
        std::fs::remove_file(file(4)).unwrap();
        world.radicale.go_on().unwrap();
        world.wait_for_problem("3 events were reverted");
        world.cluster.nodes[1].stop().unwrap();
        world.cluster.nodes[1].start().unwrap();
        world.wait_for_problem("3 events were reverted");
        let dry_run = ["system", "resolve", "Calendar", "--keep", "remote", "--dry-run"];
        assert!(world.denver().call(&dry_run).unwrap().starts_with("4 events"));
        assert_eq!(world.policies::<5>(), ["New", "New", "cancelled", "Old", "New"]);
        assert!(world.there("policy-P0.ics").contains("SUMMARY:Old"));
        world
    }
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_rollback_is_held_and_can_be_rejected() {
    let world = World::rolled_back();
    // A decision on listed events leaves the other changes held.
    let only_others = json!({ "keep": "remote", "uids": ["policy-P3"] });
    let path = "/v1/subscriptions/Calendar/resolve";
    assert_eq!(world.denver().api().send("POST", path, &only_others).unwrap()["uids"], json!([]));

    world.resolve("fasti");
    for (at, line) in [(0, "SUMMARY:New"), (2, "STATUS:CANCELLED"), (4, "SUMMARY:New")] {
        assert!(world.there(&format!("policy-P{at}.ics")).contains(line), "P{at}");
    }
    assert_eq!(world.policies::<5>(), ["New", "New", "cancelled", "Old", "New"]);

    // One user's edit and undo are not a rollback.
    let original = world.there("policy-P3.ics");
    for title in ["Typo", "Old", "Typo"] {
        let text = original.replace("SUMMARY:Old", &format!("SUMMARY:{title}"));
        world.radicale.write("policy-P3.ics", &text).unwrap();
        world.wait_for(title, || event(world.core(), "policy-P3")["title"] == title);
        world.wait_until_delivered();
    }
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn an_accepted_rollback_names_the_system_in_history() {
    let world = World::rolled_back();
    world.resolve("remote");
    assert_eq!(world.policies::<5>(), ["Old", "Old", "Old", "Old", "cancelled"]);
    let history = world.core().call(&["event", "history", "policy-P0"]).unwrap();
    assert!(history.contains("system:Calendar (Denver)"), "{history}");
    // Undo without a name covers the office's systems.
    world.denver().call(&["undo", "--since", "2020-01-01"]).unwrap();
    assert_eq!(world.policies::<2>(), ["New", "New"]);
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn slow_emptying_is_held_across_a_restart() {
    let mut world = World::new();
    for at in 0..8 {
        let event = json!({"title": "Old", "start": "2030-04-01T09:00:00"});
        world.denver().api().send("PUT", &format!("/v1/events/e{at}"), &event).unwrap();
    }
    world.subscribe();
    world.wait_until_delivered();
    let delete = |world: &World, at: usize| world.radicale.delete(&format!("e{at}.ics")).unwrap();
    let canceled = |world: &World| {
        world.cluster.wait_until_equal().unwrap();
        (0..8).filter(|at| event(world.core(), &format!("e{at}"))["status"] == "cancelled").count()
    };
    for at in 0..4 {
        delete(&world, at);
        world.wait_for("a cancellation", || canceled(&world) == at + 1);
    }
    world.cluster.nodes[1].stop().unwrap();
    world.cluster.nodes[1].start().unwrap();
    for at in 4..8 {
        delete(&world, at);
        world.wait_for_problem(&format!("{} events were deleted", at - 3));
    }
    world.wait_for_problem("4 recent deletions were already applied");
    assert_eq!(canceled(&world), 4);
    world.resolve("fasti");
    // The decision resets the count.
    delete(&world, 4);
    world.wait_for("a cancellation", || canceled(&world) == 5);
    world.denver().call(&["undo", "--person", "system:Calendar", "--since", "2020-01-01"]).unwrap();
    assert_eq!(canceled(&world), 0);
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn steady_emptying_cancels_nothing_at_the_default_polling_interval() {
    let world = World::with_policies(60);
    world.denver().call(&["system", "edit", "Calendar", "--option", "calendar=office"]).unwrap();
    // The first poll after this sees too few deletions for any limit.
    std::thread::sleep(std::time::Duration::from_secs(8));
    for at in 0..60 {
        world.radicale.delete(&format!("policy-P{at}.ics")).unwrap();
        std::thread::sleep(std::time::Duration::from_millis(500));
    }
    world.wait_for_problem("60 events were deleted");
    assert_eq!(world.policies::<60>(), ["Old"; 60]);
    world.resolve("fasti");
    assert!(world.there("policy-P0.ics").contains("SUMMARY:Old"));
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn an_attendees_calendar_only_responds() {
    let world = World::new();
    let (target, options) =
        (world.radicale.target(), ["look_every_s=1", "address=Bob@example.org"]);
    let add =
        ["system", "add", "Calendar", &target, "--option", options[0], "--option", options[1]];
    world.denver().call(&add).unwrap();
    let person = |name: &str, role: &str| json!({ "sendTo": { "imip": format!("mailto:{name}@example.org") }, "roles": { role: true } });
    let meeting = json!({
        "title": "Budget", "start": "2036-03-10T09:00:00", "timeZone": "Etc/UTC", "duration": "PT1H",
        "replyTo": { "imip": "mailto:ann@example.org" },
        "participants": { "ann": person("ann", "owner"), "bob": person("bob", "attendee") },
    });
    world.core().api().send("PUT", "/v1/events/m", &meeting).unwrap();
    world.wait_there("the meeting", "m.ics", |text| text.contains("SUMMARY:Budget"));
    world.wait_until_delivered();
    let response = || event(world.core(), "m")["participants"]["bob"]["participationStatus"].take();

    world.radicale.write("m.ics", &world.there("m.ics").replace("20360310T", "20360311T")).unwrap();
    world.wait_there("the organizer's time", "m.ics", |text| text.contains("20360310T"));
    world.wait_until_delivered();

    let mut uninvited = meeting;
    uninvited["participants"]["bob"] = person("cy", "attendee");
    world.core().api().send("PUT", "/v1/events/u", &uninvited).unwrap();
    world.wait_there("another meeting", "u.ics", |text| text.contains("SUMMARY:Budget"));
    world.wait_until_delivered();
    world.radicale.delete("u.ics").unwrap();
    world.wait_there("its return", "u.ics", |text| text.contains("SUMMARY:Budget"));
    assert!(event(world.denver(), "u")["status"].is_null());

    let edited = world.there("m.ics").replace("SUMMARY:Budget", "SUMMARY:Mine");
    world
        .radicale
        .write("m.ics", &edited.replace("ATTENDEE;", "ATTENDEE;PARTSTAT=ACCEPTED;"))
        .unwrap();
    world.wait_for("the response", || response() == "accepted");
    world.wait_there("the organizer's title", "m.ics", |text| text.contains("SUMMARY:Budget"));
    world.wait_until_delivered();
    world.radicale.delete("m.ics").unwrap();
    world.wait_for("the decline", || response() == "declined");
    world.wait_until_delivered();
    let after = event(world.core(), "m");
    assert_eq!((&after["title"], &after["status"]), (&json!("Budget"), &Value::Null));
    assert_eq!(world.there("m.ics"), "");
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn an_oversized_attachment_costs_neither_the_event_nor_the_original_file() {
    let world = World::new();
    let data = "QUJD".repeat(550_000);
    let text = format!(
        "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:t\nBEGIN:VEVENT\nUID:big\nDTSTAMP:20260101T000000Z\n\
         DTSTART:20360310T090000Z\nSUMMARY:Audit\nATTACH;ENCODING=BASE64;VALUE=BINARY:{data}\nEND:VEVENT\nEND:VCALENDAR\n"
    );
    world.radicale.write("big.ics", &text).unwrap();
    world.subscribe();
    world.wait_for("the event", || event(world.core(), "big")["title"] == "Audit");
    assert!(event(world.core(), "big")["links"].to_string().contains("attachment-too-large.txt"));

    world.core().api().send("PATCH", "/v1/events/big", &json!({ "title": "Review" })).unwrap();
    world.wait_there("the title", "big.ics", |text| text.contains("SUMMARY:Review"));
    let unfolded = world.there("big.ics").replace('\r', "").replace("\n ", "");
    assert!(unfolded.contains(&data) && !unfolded.contains("attachment-too-large"));
}

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn a_large_attachment_costs_neither_the_event_nor_the_original_file() {
    let world = World::of(Cluster::found(&fasti(), "Core").unwrap());
    // An iCalendar line has at most 1 MiB.
    let (fitting, large) = ("QUFB".repeat(2_000), "QkJC".repeat(300_000));
    let write = |title: &str, files: &[&str]| {
        let line = |data| format!("ATTACH;ENCODING=BASE64;VALUE=BINARY:{data}\n");
        let files: String = files.iter().map(line).collect();
        let text = format!(
            "BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:t\nBEGIN:VEVENT\nUID:big\nDTSTAMP:20260101T000000Z\n\
             DTSTART:20360310T090000Z\nSUMMARY:{title}\n{files}END:VEVENT\nEND:VCALENDAR\n"
        );
        world.radicale.write("big.ics", &text).unwrap();
        wait_for(title, || Ok(event(world.core(), "big")["title"] == title)).unwrap();
        let links = event(world.core(), "big")["links"].to_string();
        (links.contains(&fitting), links.contains("attachment-too-large.txt"))
    };
    world.subscribe_at(world.core());
    assert_eq!(write("Audit", &[&fitting]), (true, false));
    assert_eq!(write("Audit again", &[&fitting, &large]), (true, true));

    world.core().api().send("PATCH", "/v1/events/big", &json!({ "title": "Review" })).unwrap();
    wait_for("the title", || Ok(world.there("big.ics").contains("SUMMARY:Review"))).unwrap();
    let unfolded = world.there("big.ics").replace('\r', "").replace("\n ", "");
    assert!(unfolded.contains(&fitting) && unfolded.contains(&large));
    assert_eq!(unfolded.matches("ATTACH").count(), 2);
    assert_eq!(write("Closed", &[&fitting]), (true, false));
}
