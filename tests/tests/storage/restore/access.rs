//! Access that was revoked after a backup ends again once the restored node has caught up.

use fasti_store::Store;
use fasti_tests::{Cluster, Dav, Node, System, fasti, wait_for};
use serde_json::{Value, json};

use super::{back_up, restore, run, start_from_backup, status};
use crate::common::files::copy_dir;
use crate::compatibility::compat::Release;
use crate::compatibility::upgrade::upgrade_to_level_5;

fn json_of(node: &Node, line: &str) -> Value {
    serde_json::from_str(&run(node, &format!("{line} --json"))).unwrap()
}

fn field(node: &Node, line: &str, name: &str) -> String {
    json_of(node, line)[name].as_str().unwrap().to_owned()
}

/// Runs a command, and waits for its log entry.
fn revoke(node: &Node, line: &str) {
    let entries = status(node)["entries"].take();
    run(node, line);
    wait_for(line, || Ok(status(node)["entries"] != entries)).unwrap();
}

fn user(node: &Node, name: &str, password: &str) -> Dav {
    Dav::new(node.api().address().0, name, password)
}

fn signs_in(node: &Node, name: &str, password: &str) -> bool {
    user(node, name, password).request("GET", "/v1/events", &[], "").unwrap().status == 200
}

fn reads(node: &Node, token: &str) -> bool {
    node.api().without_token("/v1/events", Some(&format!("Bearer {token}"))).unwrap().status == 200
}

/// The IDs of a user's credentials of one kind.
fn credentials(node: &Node, name: &str, kind: &str) -> Vec<String> {
    let all = node.api().get(&format!("/v1/users/{name}/credentials")).unwrap();
    let all = all["credentials"].as_array().unwrap().iter().filter(|one| one["kind"] == kind);
    all.map(|one| one["id"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn a_restore_revives_no_credential() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let denver = &cluster.nodes[1];
    let users =
        ["kept", "demoted", "removed", "disabled", "reset", "revoked", "expiring", "chooser"].map(
            |name| (name, field(denver, &format!("user add {name} --role editor"), "password")),
        );
    let choice =
        json!({ "current": users[7].1, "new": "correct horse battery staple" }).to_string();
    let chosen = user(denver, "chooser", &users[7].1).request(
        "PUT",
        "/v1/me/password",
        &[("content-type", "application/json")],
        &choice,
    );
    assert_eq!(chosen.unwrap().status, 204);
    assert_eq!(credentials(denver, "chooser", "web-password").len(), 1);
    let tokens = ["crm", "old"]
        .map(|name| field(denver, &format!("token add {name} --scope integration"), "token"));
    let feeds = ["feed add default", "feed add default", "feed automerge"]
        .map(|line| field(denver, line, "id"));
    run(denver, "user addresses kept --add kept@example.org --add board@example.org");
    run(denver, "user privacy office");
    let file = back_up(denver);
    for line in [
        "user addresses kept --remove board@example.org",
        "user privacy user",
        "user edit demoted --role reader",
        "user remove removed",
        "user disable disabled",
        "user reset-password reset",
        "user expire expiring 2090-01-01",
        &format!("user revoke {}", credentials(denver, "revoked", "password")[0]),
        "user reset-password chooser",
        "token remove old",
        &format!("feed remove {}", feeds[1]),
        &format!("feed remove {}", feeds[2]),
    ] {
        revoke(denver, line);
    }
    cluster.wait_until_equal().unwrap();

    let denver = &mut cluster.nodes[1];
    restore(denver, &file);
    assert_eq!(tokens.map(|token| reads(denver, &token)), [true, false]);
    let working = users[..7].iter().filter(|(name, password)| signs_in(denver, name, password));
    assert_eq!(Vec::from_iter(working.map(|(name, _)| *name)), ["kept", "demoted"]);
    assert_eq!(credentials(denver, "chooser", "web-password"), [""; 0]);
    let listed = run(denver, "user list");
    assert!(
        listed.lines().any(|line| line.contains("demoted") && line.contains("reader")),
        "{listed}"
    );
    assert_eq!(status(denver)["private_visibility"], "user");
    let listed = run(denver, "user addresses kept");
    assert_eq!(
        ["kept@example.org", "board@"].map(|address| listed.contains(address)),
        [true, false]
    );
    let listed = run(denver, "feed list --json");
    assert_eq!(feeds.map(|id| listed.contains(&id)), [true, false, false]);
    assert!(denver.api().text("/v1/doctor").unwrap().contains("revoked after the restored backup"));
    assert!(run(denver, "audit").contains("revocation after the restored backup"));

    // An operator's decision outlasts the next restore.
    run(denver, "user enable disabled");
    let password = field(denver, "user reset-password disabled", "password");
    std::fs::remove_file(file).unwrap();
    let file = back_up(denver);
    restore(denver, &file);
    assert!(signs_in(denver, "disabled", &password));
}

/// The statuses of a user's read, write, calendar sync and login.
fn statuses(node: &Node, name: &str, password: &str) -> [u16; 4] {
    let event = json!({ "title": "Talk", "start": "2090-01-01T09:00:00" }).to_string();
    let login = json!({ "name": name, "password": password }).to_string();
    let headers =
        [("content-type", "application/json"), ("sec-fetch-site", "same-origin"), ("depth", "0")];
    let requests = [
        ("GET", "/v1/events", ""),
        ("POST", "/v1/events", event.as_str()),
        ("PROPFIND", "/dav/", ""),
        ("POST", "/v1/session", login.as_str()),
    ];
    let client = user(node, name, password);
    requests
        .map(|(method, path, body)| client.request(method, path, &headers, body).unwrap().status)
}

const ADMITTED: [u16; 4] = [200, 201, 207, 201];

#[test]
fn a_restored_node_answers_only_its_own_token_until_it_has_caught_up() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let denver = &cluster.nodes[1];
    let [kept, removed] = ["kept", "removed"]
        .map(|name| field(denver, &format!("user add {name} --role editor"), "password"));
    let [crm, prometheus] = ["crm --scope integration", "prometheus --scope metrics"]
        .map(|token| field(denver, &format!("token add {token}"), "token"));
    let feed = field(denver, "feed add default", "path");
    let file = back_up(denver);
    let newer = field(denver, "token add newer --scope metrics", "token");
    revoke(denver, "user remove removed");
    cluster.wait_until_equal().unwrap();

    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    core.stop().unwrap();
    start_from_backup(denver, &file);
    let get = |path: &str, token: Option<&String>| {
        let header = token.map(|token| format!("Bearer {token}"));
        denver.api().without_token(path, header.as_deref()).unwrap()
    };
    for (name, password) in [("kept", &kept), ("removed", &removed), ("unknown", &kept)] {
        assert_eq!(statuses(denver, name, password), [503; 4], "{name}");
    }
    for (path, token) in [
        ("/v1/events", Some(&crm)),
        ("/v1/events", None),
        ("/metrics", Some(&newer)),
        ("/automerge?token=unknown", None),
        (feed.as_str(), None),
    ] {
        let refusal = get(path, token);
        assert_eq!(refusal.status, 503, "{path}");
        assert!(refusal.body.to_string().contains("--skip-catch-up"), "{}", refusal.body);
    }
    for (path, token) in [("/healthz", None), ("/readyz", None), ("/metrics", Some(&prometheus))] {
        assert_eq!(get(path, token).status, 200, "{path}");
    }
    denver.api().publish("A", "2090-04-01", "By the operator").unwrap();

    core.start().unwrap();
    wait_for("the catch-up", || Ok(get("/v1/events", Some(&crm)).status == 200)).unwrap();
    assert_eq!(statuses(denver, "removed", &removed), [401; 4]);
    assert_eq!(statuses(denver, "kept", &kept), ADMITTED);
    assert_eq!(get(&feed, None).status, 200);
}

#[test]
fn a_copied_directory_catches_up_like_a_backup() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let copy = cluster.root().join("copy");
    let denver = &mut cluster.nodes[1];
    let [kept, removed] = ["kept", "removed"]
        .map(|name| field(denver, &format!("user add {name} --role editor"), "password"));
    denver.stop().unwrap();
    copy_dir(denver.dir(), &copy);

    denver.start().unwrap();
    revoke(denver, "user remove removed");
    cluster.wait_until_equal().unwrap();
    let [core, denver] = &mut cluster.nodes[..] else { unreachable!() };
    core.stop().unwrap();

    // A plain restart waits for no peer.
    denver.stop().unwrap();
    denver.start().unwrap();
    assert!(signs_in(denver, "kept", &kept));

    denver.stop().unwrap();
    std::fs::remove_dir_all(denver.dir()).unwrap();
    copy_dir(&copy, denver.dir());
    denver.start().unwrap();
    assert_eq!(statuses(denver, "removed", &removed), [503; 4]);

    core.start().unwrap();
    wait_for("the catch-up", || Ok(signs_in(denver, "kept", &kept))).unwrap();
    assert_eq!(statuses(denver, "removed", &removed), [401; 4]);
}

#[test]
fn users_return_if_the_office_is_the_only_one_or_skips_the_catch_up() {
    for offices in [&["Denver"][..], &["Denver", "Boston"]] {
        let mut cluster = Cluster::of(&fasti(), offices).unwrap();
        cluster.nodes[1..].iter_mut().for_each(|peer| peer.stop().unwrap());
        let denver = &mut cluster.nodes[0];
        let password = field(denver, "user add ann --role editor", "password");
        let file = back_up(denver);
        denver.stop().unwrap();
        std::fs::remove_dir_all(denver.dir()).unwrap();

        let output = denver.call(&["restore", &file]).unwrap();
        let has_peer = offices.len() > 1;
        assert!(output.contains("ann (editor)"), "{output}");
        assert_eq!(output.contains("--skip-catch-up"), has_peer, "{output}");

        denver.start().unwrap();
        if has_peer {
            assert_eq!(statuses(denver, "ann", &password), [503; 4]);
            run(denver, "restore --skip-catch-up");
        }
        assert_eq!(statuses(denver, "ann", &password), ADMITTED);
    }
}

#[test]
fn a_restore_delivers_nothing_to_a_former_recipient() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [kept, former] = [(); 2].map(|()| System::start(0).unwrap());
    let denver = &cluster.nodes[1];
    let narrowings = [
        ("Types", "--types policy_end"),
        ("Calendars", "--calendars default"),
        ("Offices", "--offices Denver"),
        ("Effective", "--option effective=true"),
    ];
    let names =
        ["Removed", "Moved", "Held", "Rotated"].into_iter().chain(narrowings.map(|(name, _)| name));
    for (name, system) in names.map(|name| (name, &former)).chain([("Kept", &kept)]) {
        run(
            denver,
            &format!(
                "system add {name} {}?{name} --kind webhook --option effective=false --secret {}",
                system.url,
                system.secret()
            ),
        );
    }
    revoke(denver, "system edit Kept --calendars policies");
    let file = back_up(denver);
    run(denver, "system edit Kept --calendars policies,default");
    for (name, narrowing) in narrowings {
        revoke(denver, &format!("system edit {name} {narrowing}"));
    }
    for line in ["system remove Removed", "system pause Held", "system rotate Rotated"] {
        revoke(denver, line);
    }
    revoke(denver, &format!("system edit Moved --url {}?Moved --kind webhook", kept.url));
    cluster.wait_until_equal().unwrap();
    restore(&mut cluster.nodes[1], &file);
    cluster.nodes[0].api().publish("NEW", "2090-04-01", "New").unwrap();
    wait_for("the delivery", || Ok(kept.has("policy-NEW"))).unwrap();
    let doctor = cluster.nodes[1].api().text("/v1/doctor").unwrap();
    assert!(doctor.contains("paused subscription \\\""), "{doctor}");
    let listed = run(&cluster.nodes[1], "system list");
    assert_eq!(listed.matches("paused").count(), 8, "{listed}");
    assert!(!former.has("policy-NEW"));
}

#[test]
fn an_auditors_revocation_outlasts_a_restore() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let ticket = run(&cluster.nodes[0], "member invite --office Audit --role auditor");
    let dir = cluster.folder_of("Audit");
    cluster.fasti().call(&dir, &["join", &ticket]).unwrap();
    let mut audit = Node::new(cluster.fasti(), "Audit", &dir);
    audit.start().unwrap();
    cluster.nodes.push(audit);
    cluster.wait_until_equal().unwrap();
    let password = field(&cluster.nodes[1], "user add ann --role editor", "password");
    let file = back_up(&cluster.nodes[1]);
    revoke(&cluster.nodes[1], "user remove ann");
    cluster.wait_until_equal().unwrap();
    restore(&mut cluster.nodes[1], &file);
    assert!(!signs_in(&cluster.nodes[1], "ann", &password));
}

#[test]
fn a_revocation_while_catching_up_hides_no_lost_one_and_is_logged() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let system = System::start(0).unwrap();
    let (denver, url, secret) = (&cluster.nodes[1], &system.url, system.secret());
    for name in ["Removed", "Kept"] {
        run(denver, &format!("system add {name} {url}?{name} --kind webhook --secret {secret}"));
    }
    let file = back_up(denver);
    revoke(denver, "system remove Removed");
    cluster.wait_until_equal().unwrap();
    let entries = status(&cluster.nodes[0])["entries"].take();
    cluster.nodes[0].stop().unwrap();

    let denver = &mut cluster.nodes[1];
    start_from_backup(denver, &file);
    for name in ["Removed", "Kept"] {
        run(denver, &format!("system edit {name} --calendars policies"));
    }
    denver.stop().unwrap();
    denver.start().unwrap();
    cluster.nodes[0].start().unwrap();
    wait_for("the catch-up", || Ok(status(&cluster.nodes[1])["catching_up"] == false)).unwrap();
    let paused = |node: &Node| run(node, "system list").matches("paused").count();
    assert_eq!(paused(&cluster.nodes[1]), 1);

    wait_for("the new entry", || Ok(status(&cluster.nodes[0])["entries"] != entries)).unwrap();
    cluster.wait_until_equal().unwrap();
    restore(&mut cluster.nodes[1], &file);
    assert_eq!(paused(&cluster.nodes[1]), 2);
}

/// A backup of 0.5.0 has no access IDs or counters. Of each pair below, the second item is revoked.
#[test]
#[ignore = "needs older releases; run .ci/compat data"]
fn a_backup_of_an_older_release_revives_no_access() {
    let release = Release("c7d52bc9".into()).binary();
    let mut cluster = Cluster::of(&release, &["Core", "Denver"]).unwrap();
    let denver = &cluster.nodes[1];
    let users = ["ann", "bob"]
        .map(|name| (name, field(denver, &format!("user add {name} --role editor"), "password")));
    let tokens = ["board", "old"]
        .map(|name| field(denver, &format!("token add {name} --scope read"), "token"));
    let feeds = [(); 2].map(|()| json_of(denver, "feed add default"));
    let [kept, former] = ["Kept", "Former"].map(|name| {
        let system = System::start(0).unwrap();
        let (url, secret) = (&system.url, system.secret());
        run(denver, &format!("system add {name} {url} --kind webhook --secret {secret}"));
        system
    });
    let working = |node: &Node| {
        let serves = |path: &str| node.api().without_token(path, None).unwrap().status == 200;
        [
            users.each_ref().map(|(name, password)| signs_in(node, name, password)),
            tokens.each_ref().map(|token| reads(node, token)),
            feeds.each_ref().map(|feed| serves(feed["path"].as_str().unwrap())),
        ]
    };
    let file = back_up(denver);

    upgrade_to_level_5(&mut cluster);
    let denver = &cluster.nodes[1];
    assert_eq!(working(denver), [[true, true]; 3]);
    revoke(denver, "user remove bob");
    revoke(denver, "token remove old");
    revoke(denver, &format!("feed remove {}", feeds[1]["id"].as_str().unwrap()));
    revoke(denver, "system remove Former");
    cluster.nodes[0].api().publish("MISSED", "2090-04-01", "Arrives with the catch-up").unwrap();
    cluster.wait_until_equal().unwrap();

    restore(&mut cluster.nodes[1], &file);
    assert_eq!(working(&cluster.nodes[1]), [[true, false]; 3]);
    cluster.nodes[0].api().publish("NEW", "2090-04-01", "New").unwrap();
    wait_for("the delivery", || Ok(kept.has("policy-NEW"))).unwrap();
    let listed = run(&cluster.nodes[1], "system list");
    assert_eq!(listed.matches("paused").count(), 1, "{listed}");
    assert_eq!(former.taken().requests, 0);
}

/// Marks a stopped node's user as disabled and does nothing else, as release 0.8 or a crash does.
fn disable_on_disk(node: &Node, name: &str) {
    let store = Store::open(node.dir(), 1 << 20).unwrap();
    let stored = store.setting("users").unwrap().unwrap();
    let mut users: Value = serde_json::from_slice(&stored).unwrap();
    users["fasti:users"][name]["disabled"] = json!(1);
    store.set("users", users.to_string().as_bytes()).unwrap();
    store.close();
}

#[test]
fn a_start_stops_the_programs_of_a_user_who_left_earlier() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let system = System::start(0).unwrap();
    let core = &mut cluster.nodes[0];
    let tokens = ["dana", "olga"].map(|name| {
        let password = field(core, &format!("user add {name} --role operator"), "password");
        let post = |path: &str, body: Value| {
            let headers = [("content-type", "application/json")];
            let operator = user(core, name, &password);
            let answer = operator.request("POST", path, &headers, &body.to_string()).unwrap();
            assert!(answer.status < 300, "{}", answer.body);
            serde_json::from_str::<Value>(&answer.body).unwrap()
        };
        let url = format!("{}?{name}", system.url);
        post("/v1/subscriptions", json!({ "name": name, "kind": "webhook", "callback_url": url }));
        let added = post("/v1/tokens", json!({ "name": format!("of-{name}"), "scope": "read" }));
        added["token"].as_str().unwrap().to_owned()
    });
    let is_paused = |node: &Node, name: &str| {
        node.api().get(&format!("/v1/subscriptions/{name}")).unwrap()["state"] == "paused"
    };

    core.stop().unwrap();
    disable_on_disk(core, "dana");
    core.start().unwrap();
    assert_eq!(["dana", "olga"].map(|name| is_paused(core, name)), [true, false]);
    assert_eq!(tokens.map(|token| reads(core, &token)), [false, true]);

    // An operator has checked the subscription, so the next start leaves it running.
    run(core, "subscription resume dana");
    core.stop().unwrap();
    core.start().unwrap();
    assert!(!is_paused(core, "dana"));
}

#[test]
fn a_restore_revives_no_erased_account() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let core = &cluster.nodes[0];
    for name in ["kimberly", "leonard", "olga"] {
        let password = field(core, &format!("user add {name} --role editor"), "password");
        let visit =
            json!({ "title": "Dentist", "start": "2090-01-01T09:00:00", "privacy": "secret" });
        let path = format!("/v1/events/visit-{}", &name[..1]);
        let headers = [("content-type", "application/json")];
        let answer =
            user(core, name, &password).request("PUT", &path, &headers, &visit.to_string());
        assert!(answer.unwrap().status < 300);
    }

    // The backup has one of them as a removed user, and the other as a current one.
    revoke(core, "user remove kimberly");
    let file = back_up(core);
    revoke(core, "user remove leonard");
    for name in ["kimberly", "leonard"] {
        run(core, &format!("event erase --person {name} --yes"));
    }
    // Revocations are logged in order, so the log has the erasures once it has this one.
    revoke(core, "user edit olga --role reader");
    cluster.wait_until_equal().unwrap();

    let core = &mut cluster.nodes[0];
    restore(core, &file);
    let is_listed = |name: &str| {
        ["user list", "user removed"].iter().any(|line| run(core, line).contains(name))
    };
    wait_for("the deletions", || Ok(!is_listed("kimberly") && !is_listed("leonard"))).unwrap();
    assert!(is_listed("olga"));
    let has_visit = |uid: &str| core.api().get(&format!("/v1/events/{uid}")).is_ok();
    assert_eq!(["visit-k", "visit-l", "visit-o"].map(has_visit), [false, false, true]);
}
