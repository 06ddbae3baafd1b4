//! What `docs/upgrading.md` promises. `tests/releases` has what each release wrote: a node's folder, its backup, a report's bundle,
//! and what the node answered. These files are never made anew: a change that fails here needs a way from the old format.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use fasti_tests::{Cluster, Dav, Fasti, Node, System, fasti, says, wait_for};
use serde_json::{Value, json};

use crate::compatibility::compat::Release;
use crate::compatibility::compat::policies::{self, POLICIES};

/// What every member answers alike, and what only the office itself knows.
const OF_THE_NETWORK: [&str; 6] = [
    "/v1/events/round",
    "/v1/events/round/history",
    "/v1/events/policy-YSP",
    "/v1/policies/YSP",
    "/v1/bookings",
    "/v1/conflicts",
];
const WORKING_COPIES: &str = "/v1/events?version=working";
const OF_THE_OFFICE: [&str; 2] = [WORKING_COPIES, "/v1/subscriptions"];
pub(crate) const CONFIRMED: &str = "/v1/deliveries?system=CRM&uid=policy-CONFIRMED";

/// Earlier releases sent working copies. In the adopted terms, one of these is canceled, and the other has a last day.
const CORRECTED: [&str; 2] = ["WITHDRAWN", "SUPERSEDED"];

pub(crate) fn releases() -> PathBuf {
    fasti_tests::tests_dir().join("releases")
}

pub(crate) fn tar(how: &str, archive: &Path, folder: &Path, names: &[&str]) {
    let status =
        Command::new("tar").arg(how).arg(archive).arg("-C").arg(folder).args(names).status();
    assert!(status.unwrap().success());
}

/// A call whose arguments have no spaces in them.
pub(crate) fn does(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap()
}

/// Upgrades all nodes of a network below level 5, and activates that level at the first, so that users can write again.
/// The newest level follows by itself.
pub(crate) fn upgrade_to_level_5(cluster: &mut Cluster) {
    for node in &mut cluster.nodes {
        node.stop().unwrap();
        node.upgrade_to(&fasti());
        node.start().unwrap();
    }
    let level = |node: &Node| node.api().get("/v1/status").unwrap()["level"].take();
    let admin = &cluster.nodes[0];
    wait_for("all advertisements", || Ok(level(admin)["waiting_for"] == json!([]))).unwrap();
    cluster.wait_until_equal().unwrap();

    does(admin, "member activate-level 5");
    let is_active = |node: &Node| level(node)["active"] == level(admin)["supported"];
    wait_for("the activation", || Ok(cluster.nodes.iter().all(is_active))).unwrap();
    cluster.wait_until_equal().unwrap();
}

/// Lets a fixture's network take edits. Its other offices are not running.
pub(crate) fn activate_floor(admin: &Node) {
    does(admin, "member activate-level 5 --force --yes");
}

/// Explanations for people in the fixtures of 0.1, and their current wording.
const REWORDED: [(&str, &str); 8] = [
    (
        "the time was booked before; it gets it if it becomes free",
        "an earlier booking has this time; this one is on the waiting list",
    ),
    ("\"Boston\" shows at every office", "keep \"Boston\" at every office"),
    ("\"Denver\" shows at every office", "keep \"Denver\" at every office"),
    (
        "Boston moves the event there, and books Hall for it (for Boston)",
        "move the event to this time and book Hall (Boston only)",
    ),
    (
        "Hall is given up for this time; the event stays (for Boston, and the owner of Hall)",
        "cancel this booking of Hall and keep the event (Boston or the owner of Hall)",
    ),
    ("holds the time", "has the booking"),
    ("shows until someone decides", "shown until resolved"),
    ("written as well", "concurrent value"),
];

/// A later version may say more than an earlier one, and nothing else.
#[track_caller]
pub(crate) fn still_says(then: &Value, now: &Value, at: &str) {
    match (then, now) {
        (Value::Object(then), Value::Object(_)) => {
            then.iter().for_each(|(name, it)| still_says(it, &now[name], &format!("{at}/{name}")));
        }
        (Value::Array(then), Value::Array(now)) if then.len() == now.len() => {
            then.iter().zip(now).for_each(|(then, now)| still_says(then, now, at));
        }
        // An upgrade may add corrections to an empty queue. The `compat` tests check which.
        (Value::Null, Value::Number(_)) if at.ends_with("/unconfirmed_since") => {}
        // A paused subscription has yet to be reconciled with the schedule.
        (Value::Bool(false), Value::Bool(true)) if at.ends_with("/subscriptions/backlog") => {}
        // The fixtures use the default interval, which is shorter now.
        _ if at.ends_with("/look_every_s") && then == 10 => assert_eq!(now, 2, "{at}"),
        // Up to 0.8, a policy without an approval was a draft, and a predecessor was superseded before its successor started.
        _ if at.ends_with("/state") && then == "draft" && now == "published" => {}
        _ if at.ends_with("/state") && then == "superseded" && now == "approved" => {}
        _ => match REWORDED.iter().find(|(old, _)| then == old) {
            Some((_, new)) => assert_eq!(now, new, "{at}"),
            None => assert_eq!(now, then, "{at}"),
        },
    }
}

#[test]
fn the_folders_backups_and_proofs_of_all_releases_are_read() {
    let mut all: Vec<_> = fs::read_dir(releases()).unwrap().map(|it| it.unwrap().path()).collect();
    all.retain(|path| path.extension() == Some("gz".as_ref()));
    assert!(!all.is_empty());
    for archive in all {
        println!("{}", archive.display());
        check_archive(&archive);
    }
}

/// A response with users' private events, which the lists of releases up to 0.8 had by default.
fn whole_answer(node: &Node, path: &str) -> Value {
    let query = if path == WORKING_COPIES { "&include_private=true" } else { "" };
    node.api().get(&format!("{path}{query}")).unwrap()
}

/// Opens everything that [`record`] stored.
fn check_archive(archive: &Path) {
    let home = tempfile::tempdir().unwrap();
    let file = |name: &str| home.path().join(name).to_str().unwrap().to_owned();
    crate::common::files::unpack(archive, home.path());
    let then: Value = serde_json::from_slice(&fs::read(file("answers.json")).unwrap()).unwrap();
    let start = |name: &str| {
        let mut node = Node::new(&fasti(), name, &home.path().join(name));
        node.start().unwrap();
        node
    };
    let answers = |node: &Node, paths: &[&str]| {
        for path in paths {
            // Up to 0.8, a list had working copies by default.
            let recorded =
                then.get(path).unwrap_or(&then[path.trim_end_matches("?version=working")]);
            still_says(recorded, &whole_answer(node, path), path);
        }
        for (id, policy) in then["policies"].as_object().into_iter().flatten() {
            still_says(policy, &node.api().get(&format!("/v1/policies/{id}")).unwrap(), id);
        }
    };
    says(home.path(), &["report", "verify", &file("bundle")]);
    says(&home.path().join("restored"), &["restore", &file("backup")]);
    answers(&start("restored"), &[&OF_THE_NETWORK[..], &[WORKING_COPIES]].concat());

    let denver = start("denver");
    answers(&denver, &[&OF_THE_NETWORK[..], &OF_THE_OFFICE].concat());
    let calendar = format!("{}/dav/calendars/default/", denver.api().address().0);
    let ann = Dav::new(&calendar, "ann", then["password"].as_str().unwrap());
    assert!(ann.read("round.ics").unwrap().is_some());

    // A newcomer checks every old signature, and merges every old edit by itself.
    let ticket = does(&denver, "member invite --office Miami");
    says(&home.path().join("miami"), &["join", &ticket]);
    let miami = start("miami");
    activate_floor(&denver);
    denver.api().publish("NEW", "2091-01-01", "After the upgrade").unwrap();
    let has_all = || {
        Ok(miami.api().frontier()? == denver.api().frontier()?
            && miami.api().get("/v1/status")?["merging"] == 0)
    };
    wait_for("the newcomer", has_all).unwrap();
    answers(&miami, &OF_THE_NETWORK);
}

#[test]
fn a_running_network_is_restarted_node_by_node() {
    rolling_upgrade(&fasti(), &[]);
}

#[test]
#[ignore = "needs the previous release; run .ci/compat"]
fn a_network_of_the_previous_release_is_upgraded_node_by_node() {
    rolling_upgrade(&Release::previous().binary(), &CORRECTED);
}

#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn alarms_and_private_events_of_an_older_release_keep_their_audience() {
    let mut cluster = Cluster::found(&Release::first().binary(), "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    let passwords = ["ann", "cy"].map(|name| {
        let added: Value =
            serde_json::from_str(&does(node, &format!("user add {name} --role editor --json")))
                .unwrap();
        (name, added["password"].as_str().unwrap().to_owned())
    });
    let apps = |node: &Node| {
        let base = format!("{}/dav/calendars/default/", node.api().address().0);
        passwords.each_ref().map(|(name, password)| Dav::new(&base, name, password))
    };
    let alarm =
        "BEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:Soon\nTRIGGER:-PT15M\nEND:VALARM\nEND:VEVENT";
    let event = |uid: &str, class: &str| {
        format!(
            "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:{uid}\nDTSTART:20900401T090000Z\nSUMMARY:Doctor\nCLASS:{class}\n{alarm}\nEND:VCALENDAR\n"
        )
    };
    let [ann, cy] = apps(node);
    ann.write("private.ics", &event("private", "PRIVATE")).unwrap();
    // More than one step of indexing.
    let others =
        (0..1200).map(|nth| json!({ "uid": format!("e{nth}"), "start": "2090-04-02T09:00:00" }));
    for batch in others.collect::<Vec<_>>().chunks(600) {
        node.api().send("POST", "/v1/events", &json!(batch)).unwrap();
    }
    node.api().publish("YSP", "2090-04-01", "Youth sports").unwrap();
    does(node, "policy four-eyes off");
    does(node, "policy approve YSP");
    let policies = cy.at("/dav/calendars/policies/");
    let (_, text) = policies.read("policy-YSP.ics").unwrap().unwrap();
    policies.write("policy-YSP.ics", &text.replace("END:VEVENT", alarm)).unwrap();
    assert_eq!(node.api().get("/v1/policies/YSP").unwrap()["changed"], true);
    let bundle = node.dir().with_file_name("bundle");
    fs::write(&bundle, node.api().bytes("/v1/report?format=bundle").unwrap()).unwrap();

    node.stop().unwrap();
    node.upgrade_to(&fasti());
    node.start().unwrap();
    let [ann, cy] = apps(node);
    let seen = |app: &Dav| app.read("private.ics").unwrap().unwrap().1;
    assert!(seen(&cy).contains("Doctor") && seen(&cy).contains("TRIGGER:-PT15M"));
    assert!(node.api().get("/v1/events/private").unwrap()["alerts"].is_object());
    assert!(does(node, "status").contains("fasti user privacy user"));
    wait_for("the index", || Ok(node.call(&["user", "privacy", "user"]).is_ok())).unwrap();
    assert!(seen(&ann).contains("Doctor") && seen(&cy).contains("SUMMARY:Busy"));

    assert_eq!(node.api().get("/v1/policies/YSP").unwrap()["changed"], false);
    assert_eq!(node.api().get("/v1/conflicts").unwrap()["conflicts"], json!([]));
    node.call(&["report", "verify", bundle.to_str().unwrap()]).unwrap();
}

/// Founds a network with `original`, and upgrades it to this build while it is in use.
/// Each system gets the `corrected` policies once more.
fn rolling_upgrade(original: &Fasti, corrected: &[&str]) {
    let mut cluster = Cluster::of(original, &["Denver", "Boston", "Austin"]).unwrap();
    does(&cluster.nodes[0], "resource add Hall");
    // Austin has no system, so it signs only that it stored each policy.
    let sinks: Vec<_> = cluster.nodes[..2].iter().map(policies::subscribe).collect();
    let count_deliveries = |cluster: &Cluster| {
        Vec::from_iter(cluster.nodes.iter().zip(&sinks).map(|(node, sink)| {
            policies::wait_until_delivered(node, sink);
            POLICIES.map(|(id, _)| (id, sink.requests(&format!("policy-{id}"))))
        }))
    };
    policies::publish_and_decide(&cluster);
    let mut delivered = count_deliveries(&cluster);
    assert!(delivered.iter().flatten().all(|(_, count)| *count > 0), "{delivered:?}");
    cluster.wait_until_equal().unwrap();
    let events = cluster.nodes[0].api().get("/v1/status").unwrap()["events"].as_u64().unwrap();
    let mut days = 0;
    let mut all_work = |cluster: &Cluster| {
        for node in cluster.nodes.iter().filter(|it| it.pid().is_some()) {
            days += 1;
            node.api().publish(&format!("P{days}"), "2090-04-01", "A policy").unwrap();
            does(
                node,
                &format!(
                    "booking add Hall --start 2090-05-{days:02}T09:00 --duration PT1H --title Round"
                ),
            );
        }
        days
    };
    let level = |node: &Node| node.api().get("/v1/status").unwrap()["level"].take();
    let original_level = level(&cluster.nodes[0])["active"].take();
    for at in [1, 0, 2] {
        // An office that has not upgraded holds the level back.
        for node in &cluster.nodes {
            assert_eq!(level(node)["active"], original_level, "at {}", node.name);
        }
        cluster.nodes[at].stop().unwrap();
        all_work(&cluster);
        cluster.nodes[at].upgrade_to(&fasti());
        cluster.nodes[at].start().unwrap();
        let count = all_work(&cluster);
        for node in &cluster.nodes {
            let has_all = || {
                let settled = node.api().get("/v1/bookings?state=settled")?["bookings"].take();
                Ok(settled.as_array().map(Vec::len) == Some(count)
                    && node.api().get("/v1/status")?["events"] == events + 2 * count as u64)
            };
            wait_for("all that old and new nodes wrote", has_all).unwrap();
        }
    }
    let admin = &cluster.nodes[0];
    wait_for("all advertisements", || Ok(level(admin)["waiting_for"] == json!([]))).unwrap();
    let is_at_newest_level = |node: &Node| level(node)["active"] == level(admin)["supported"];
    wait_for("the newest level", || Ok(cluster.nodes.iter().all(is_at_newest_level))).unwrap();
    cluster.wait_until_equal().unwrap();
    for (id, count) in delivered.iter_mut().flatten() {
        *count += usize::from(corrected.contains(id));
    }
    assert_eq!(count_deliveries(&cluster), delivered, "an unchanged policy was sent again");
    for id in ["PUBLISHED", "APPROVED", "SUCCESSOR"] {
        let evidence = || policies::evidence(admin, id);
        let complete = wait_for("receipts", || Ok(evidence() == [3, 2, 0]));
        assert!(complete.is_ok(), "{id} received, confirmed, signed off: {:?}", evidence());
        // The report also counts any later entry as a receipt. The proof has only signed ones.
        let file = cluster.root().join("receipts");
        let is_proven = || {
            fs::write(
                &file,
                admin.api().bytes(&format!("/v1/report?policy={id}&format=receipts"))?,
            )?;
            let text = admin.call(&["report", "verify", file.to_str().unwrap()])?;
            let text = Vec::from_iter(text.split_whitespace()).join(" ");
            let claims = ["confirmed by Denver", "confirmed by Boston", "received by Austin"];
            Ok(claims.iter().all(|claim| text.contains(claim)))
        };
        wait_for(&format!("signed receipts for {id}"), is_proven).unwrap();
    }
}

/// Stores a clean and a crashed data directory, a backup, report bundles and API responses written by this program.
pub(crate) fn record(program: Fasti, archive: &Path) {
    assert!(!archive.exists(), "what a release wrote is kept as it is");
    let (program, receiver) = (program.with_env("FASTI_FAULTS", "1"), System::start(0).unwrap());
    let mut cluster = Cluster::of(&program, &["Denver", "Boston", "Austin"]).unwrap();
    let (denver, boston) = (&cluster.nodes[0], &cluster.nodes[1]);
    let ann: Value =
        serde_json::from_str(&does(denver, "user add ann --role editor --json")).unwrap();
    does(denver, "resource add Hall");
    let calendar = receiver.url.replace("http:", "caldav:");
    does(denver, &format!("system add Hall {calendar}/hall/ --room Hall --option zone=UTC"));
    does(denver, "system pause Hall");
    boston.api().publish("YSP", "2090-04-01", "Youth sports").unwrap();
    // Long bodies are stored compressed, and a policy with several edits has an index of them.
    for fee in 1..=5 {
        let text =
            format!("The fee is {fee} dollars. {}", "Coaches attend every game. ".repeat(700));
        boston
            .api()
            .send("PATCH", "/v1/events/policy-YSP", &json!({ "description": text }))
            .unwrap();
    }
    for (uid, privacy) in [("round", "public"), ("doctor", "private"), ("erased", "public")] {
        let event = json!({
            "title": uid, "start": "2090-05-01T09:00:00", "timeZone": "America/Denver", "privacy": privacy,
            "recurrenceRules": [{ "frequency": "weekly" }],
        });
        denver.api().send("PUT", &format!("/v1/events/{uid}"), &event).unwrap();
    }
    // More than a block of the log holds.
    (0..70).for_each(|it| drop(does(denver, &format!("event edit round description=v{it}"))));
    cluster.wait_until_equal().unwrap();
    denver.api().send("POST", "/v1/policies/YSP/approve?confirm=true", &json!({})).unwrap();
    does(denver, "event erase erased --yes");
    cluster.divide(&[&[0], &[1, 2]]).unwrap();
    for node in [denver, boston] {
        does(node, &format!("event edit round title={}", node.name));
        does(node, "booking add Hall --start 2090-05-02T09:00 --duration PT1H --title Visit");
    }
    cluster.divide(&[&[0, 1, 2]]).unwrap();
    let conflicts =
        || Ok(denver.api().get("/v1/conflicts")?["conflicts"].as_array().map(Vec::len) == Some(2));
    wait_for("a conflict of each kind", conflicts).unwrap();
    does(denver, "member remove Austin --yes");
    cluster.nodes.truncate(2);
    policies::write_records(&cluster);
    let denver = &cluster.nodes[0];

    let webhook =
        json!({ "name": "CRM", "callback_url": receiver.url, "secret": receiver.secret() });
    denver.api().send("POST", "/v1/subscriptions", &webhook).unwrap();
    denver.api().publish("CONFIRMED", "2090-06-01", "Delivered").unwrap();
    let is_confirmed = || {
        let delivery = denver.api().get(CONFIRMED)?["deliveries"][0].take();
        Ok(delivery["status"] == "confirmed" && delivery["state"] == "settled")
    };
    wait_for("a confirmed delivery", is_confirmed).unwrap();
    does(denver, "system pause CRM");
    denver.api().publish("PENDING", "2090-07-01", "Queued").unwrap();

    let (root, mut answers) = (cluster.root().to_owned(), json!({ "password": ann["password"] }));
    for path in OF_THE_NETWORK.into_iter().chain(OF_THE_OFFICE).chain([CONFIRMED]) {
        answers[path] = whole_answer(denver, path);
        forget_what_passes(&mut answers[path]);
    }
    for (id, _) in POLICIES {
        answers["policies"][id] = denver.api().get(&format!("/v1/policies/{id}")).unwrap();
        forget_what_passes(&mut answers["policies"][id]);
    }
    for format in ["bundle", "receipts"] {
        let proof = denver.api().bytes(&format!("/v1/report?policy=APPROVED&format={format}"));
        fs::write(root.join(format!("policy-{format}")), proof.unwrap()).unwrap();
    }
    fs::write(root.join("answers.json"), answers.to_string()).unwrap();
    fs::write(root.join("bundle"), denver.api().bytes("/v1/report?format=bundle").unwrap())
        .unwrap();
    denver.call(&["backup", root.join("backup").to_str().unwrap()]).unwrap();
    cluster.nodes.iter_mut().for_each(|node| node.stop().unwrap());

    // Only a crash leaves a journal behind.
    let copied = Command::new("cp").args(["-a", "denver", "crashed"]).current_dir(&root).status();
    assert!(copied.unwrap().success());
    // With its stamp, the copy would wait to catch up.
    let _ = fs::remove_file(root.join("crashed/fasti.stamp"));
    let mut crashed = Node::new(&program, "Denver", &root.join("crashed"));
    crashed.start().unwrap();
    crashed.api().publish("JOURNALED", "2090-08-01", "Not checkpointed").unwrap();
    crashed.kill().unwrap();
    let has_policy = |file| {
        String::from_utf8_lossy(&fs::read(crashed.dir().join(file)).unwrap()).contains("JOURNALED")
    };
    assert!(has_policy("fasti.journal") && !has_policy("fasti.redb"));
    fs::remove_file(crashed.dir().join("node.json")).unwrap();

    let names = "denver crashed backup bundle policy-bundle policy-receipts answers.json";
    tar("-czf", archive, &root, &Vec::from_iter(names.split(' ')));
}

/// What depends on who asks, or on the day: what is owed is given up after five days.
pub(crate) fn forget_what_passes(answer: &mut Value) {
    match answer {
        Value::Object(all) => {
            all.retain(|name, _| {
                !["may", "may_approve", "pending", "dead", "problem"].contains(&name.as_str())
            });
            // Attempt counters start at zero after a restart.
            all.retain(|name, _| !["confirmed", "failed"].contains(&name.as_str()));
            // A policy's terms name the office that asked and today's date.
            if let Some(Value::Object(terms)) = all.get_mut("terms") {
                terms.retain(|name, _| !["office", "on"].contains(&name.as_str()));
            }
            all.values_mut().for_each(forget_what_passes);
        }
        Value::Array(all) => all.iter_mut().for_each(forget_what_passes),
        _ => {}
    }
}
