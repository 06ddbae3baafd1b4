//! The web page, in a real browser against real nodes: the stories themselves are in crates/web/tests. And that
//! what is in the binary is what its sources make.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use fasti_tests::{Cluster, Node, Radicale, Service, StandIn, fasti, fasti_with_faults};
use serde_json::{Value, json};

fn page() -> PathBuf {
    fasti_tests::tests_dir().join("../crates/web")
}

/// A tool of the page's, with what it needs installed as the lock file says.
fn tool(name: &str, args: &[&str]) -> Command {
    let lock = File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join("npm.lock")).unwrap();
    lock.lock().unwrap();
    let wanted = fs::read_to_string(page().join("package-lock.json")).unwrap();
    let mark = page().join("node_modules/installed");
    if !fs::read_to_string(&mark).is_ok_and(|text| text == wanted) {
        run(Command::new("npm")
            .args(["ci", "--no-audit", "--no-fund"])
            .env("PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD", "1")
            .current_dir(page()));
        // Last: what was installed halfway is begun anew.
        fs::write(mark, wanted).unwrap();
    }
    let mut command = Command::new(page().join("node_modules/.bin").join(name));
    command.args(args).current_dir(page());
    command
}

#[track_caller]
fn run(command: &mut Command) {
    let status = command.status();
    assert!(
        status.as_ref().is_ok_and(std::process::ExitStatus::success),
        "{command:?} gave {status:?}. These tests need Node.js 26 with npm, a registry that it reaches, chromium-headless-shell and \
         firefox-esr; .ci/test installs them."
    );
}

/// Runs one file of stories in this browser, with these offices' nodes.
fn tell(browser: &str, stories: &str, offices: &[&str]) {
    run_with_nodes(tests(stories).env("FASTI_PAGE_BROWSER", browser), offices);
}

/// The tests of one file that are not tagged `@slow`, with one accessibility scan of each view. The slow suite runs the
/// whole file, with all scans.
fn fast_tests(file: &str) -> Command {
    let mut command = tests(file);
    command.args(["--grep-invert", "@slow"]).env("FASTI_PAGE_ONE_SCAN", "1");
    command
}

fn run_fast_tests(file: &str, offices: &[&str]) {
    run_with_nodes(&mut fast_tests(file), offices);
}

fn run_with_nodes(playwright: &mut Command, offices: &[&str]) {
    let fasti = fasti_with_faults();
    let cluster = Cluster::of(&fasti, offices).unwrap();
    run_against(playwright, &cluster.nodes);
}

fn run_against(playwright: &mut Command, nodes: &[Node]) {
    let nodes: Vec<Value> = nodes
        .iter()
        .map(|node| {
            let (http, token) = node.api().address();
            let (name, office, dir) = (&node.name, &node.office, node.dir());
            json!({ "name": name, "http": http, "token": token, "office": office, "dir": dir })
        })
        .collect();
    run(playwright.env("FASTI_NODES", json!(nodes).to_string()));
}

fn tests(stories: &str) -> Command {
    let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("page").join(stories);
    let mut command = tool("playwright", &["test", &format!("tests/{stories}.spec.ts")]);
    command
        .env("FASTI_CLOSED_ORIGIN", fasti_tests::closed_origin())
        .env("FASTI_PROGRAM", env!("CARGO_BIN_EXE_fasti"))
        .env("FASTI_PAGE_RESULTS", out.join("results"));
    command
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn people_use_the_page_at_two_offices() {
    run_fast_tests("stories", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_at_two_offices() {
    tell("chromium", "stories", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn policies_are_scheduled_decided_and_signed_off() {
    run_fast_tests("policies", &["Core", "Denver", "Boston"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_policies() {
    tell("chromium", "policies", &["Core", "Denver", "Boston"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_user_is_added_invited_and_responds() {
    tell("chromium", "tour", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn policies_show_their_stage_and_standing() {
    run_fast_tests("lifecycle", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_room_is_booked_for_its_own_day() {
    let in_brisbane = fasti_with_faults().with_env("FASTI_TIME_ZONE", "Australia/Brisbane");
    let cluster = Cluster::of(&in_brisbane, &["Brisbane"]).unwrap();
    run_against(&mut fast_tests("room-days"), &cluster.nodes);
}

#[test]
#[ignore = "needs Node.js, Chromium and the build without add-ons: .ci/center has them"]
fn the_center_build_hides_the_add_ons() {
    let cluster = Cluster::of(&crate::compatibility::center_build::center(), &["Core"]).unwrap();
    run_against(&mut tests("center"), &cluster.nodes);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn an_integration_lists_its_attempts() {
    tell("chromium", "attempts", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn an_office_manages_its_rooms_integrations_and_links() {
    run_fast_tests("offices", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_rooms_integrations_and_links() {
    tell("chromium", "offices", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn the_network_view_shows_links_and_outages() {
    let offices = ["Core", "Denver", "Boston"];
    run_with_nodes(tests("network").args(["--grep-invert", "100 offices"]), &offices);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_a_map_of_100_offices() {
    run_with_nodes(tests("network").args(["--grep", "100 offices"]), &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn conflicts_are_shown_and_forms_merged() {
    run_fast_tests("conflicts", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn an_approver_settles_conflicts() {
    run_fast_tests("settling", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_that_settle_conflicts() {
    tell("chromium", "settling", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_conflicts() {
    tell("chromium", "conflicts", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn long_policies_are_found_read_and_signed_off() {
    run_fast_tests("reading", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_long_policies() {
    tell("chromium", "reading", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_names_and_labels() {
    tell("chromium", "labels", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_of_policy_authors() {
    tell("chromium", "authoring", &["Core", "Denver", "Boston"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn reasons_and_clashing_passages_are_shown() {
    run_fast_tests("reasons", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_reasons_and_passages() {
    tell("chromium", "reasons", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn changes_are_reviewed_and_meetings_moved() {
    run_fast_tests("review", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_change_reads_as_its_author_meant_it() {
    run_fast_tests("wording", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_request_is_sent_back_or_withdrawn() {
    run_fast_tests("send-back", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_interrupted_policy_acts() {
    tell("chromium", "policy-acts", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_policy_is_changed_approved_and_reverted() {
    run_fast_tests("change", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_changes_and_reverts() {
    tell("chromium", "change", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_of_reviewers() {
    tell("chromium", "review", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_of_a_compliance_officer() {
    tell("chromium", "overview", &["Core", "Denver", "Boston"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_5000_policies_and_40_offices() {
    tell("chromium", "large-network", &["Core"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and libfaketime: .ci/test installs them"]
fn tasks_about_a_past_day() {
    tell_from_the_past("past-day", &["Core", "Denver", "Boston"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and libfaketime: .ci/test installs them"]
fn tasks_that_need_a_confirmation() {
    tell_from_the_past("confirmations", &["Core"]);
}

#[test]
#[ignore = "needs Node.js, Chromium and libfaketime: .ci/test installs them"]
fn tasks_that_compare_views_with_the_api() {
    tell_from_the_past("agreement", &["Core", "Denver", "Boston", "Austin"]);
}

/// Runs a file's tests with nodes whose clocks are two days behind, until a test changes the file `FASTI_CLOCK`.
fn tell_from_the_past(file: &str, offices: &[&str]) {
    let home = tempfile::tempdir().unwrap();
    let offset = home.path().join("offset");
    fs::write(&offset, "-2d").unwrap();
    let fasti = fasti_with_faults()
        .with_env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .with_env("FAKETIME_TIMESTAMP_FILE", offset.to_str().unwrap())
        .with_env("FAKETIME_CACHE_DURATION", "1")
        .with_env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    let cluster = Cluster::of(&fasti, offices).unwrap();
    run_against(tests(file).env("FASTI_CLOCK", &offset), &cluster.nodes);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_policy_documents() {
    tell("chromium", "documents", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_of_organizers_and_attendees() {
    tell("chromium", "meetings", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn users_learn_their_duties() {
    run_fast_tests("duties", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_duties() {
    tell("chromium", "duties", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_seeded_session_matches_a_fresh_load() {
    tell("chromium", "seeded", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_in_longer_seeded_sessions() {
    run_with_nodes(
        tests("seeded").env("FASTI_PAGE_SEEDS", "2,3,4").env("FASTI_PAGE_ROUNDS", "3"),
        &["Core"],
    );
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_explicit_saves_and_many_tabs() {
    tell("chromium", "saving", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_mail_tokens_holds_and_rules() {
    tell("chromium", "administration", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_in_the_calendar() {
    tell("chromium", "calendar", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_save_spares_a_colleagues_change() {
    run_fast_tests("overtaken", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn a_series_is_edited_in_one_request() {
    run_fast_tests("series", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_series() {
    tell("chromium", "series", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn policy_dates_are_shown_for_the_readers_office() {
    run_fast_tests("dates", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_crowded_days() {
    tell("chromium", "dates", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_of_an_administrator() {
    tell("chromium", "settings", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js, Python and Chromium: .ci/test installs them"]
fn tasks_that_connect_other_calendars() {
    let tmp = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let [microsoft, google] = [Service::Microsoft, Service::Google]
        .map(|service| StandIn::start(service, 50, tmp).unwrap());
    let home = tempfile::tempdir().unwrap();
    let radicale = Radicale::start(home.path(), tmp).unwrap();
    let servers = json!({ "microsoft": microsoft.origin, "google": google.origin, "caldav": radicale.target() });
    run_with_nodes(tests("integrations").env("FASTI_SERVERS", servers.to_string()), &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn people_sign_on_with_identity_providers() {
    run(tests("sign-on").args(["--grep-invert", "Canaille"]));
}

#[test]
#[ignore = "needs Node.js, Python and Chromium: .ci/test installs them"]
fn people_sign_on_with_canaille() {
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join("canaille");
    let python = fasti_python::environment(&home, &page().join("tests/canaille.txt"));
    run(tests("sign-on")
        .args(["--grep", "Canaille"])
        .env("FASTI_CANAILLE", python.join("bin/canaille")));
}

#[test]
#[ignore = "needs Node.js and Firefox: .ci/test installs them"]
fn people_use_the_page_in_firefox() {
    tell("firefox", "stories", &["Core", "Denver"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn mishaps_lose_nothing() {
    run_fast_tests("mishaps", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_with_mishaps() {
    tell("chromium", "mishaps", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Firefox: .ci/test installs them"]
fn mishaps_lose_nothing_in_firefox() {
    tell("firefox", "mishaps", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn everyone_can_use_it() {
    run_fast_tests("access", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_on_every_screen_and_in_both_schemes() {
    tell("chromium", "access", &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn it_can_be_used_soon_with_many_events() {
    tell("chromium", "speed", &["Core"]);
}

#[test]
#[ignore = "benchmark"]
fn measure_time_to_use_the_page_with_many_events() {
    run_with_nodes(tests("speed").env("FASTI_PAGE_BENCHMARK", "1"), &["Core"]);
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn the_demo_has_a_week_to_look_at() {
    run(&mut fast_tests("picture"));
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn tasks_in_the_demo() {
    run(&mut tests("picture"));
}

#[test]
#[ignore = "needs Node.js and Chromium: .ci/test installs them"]
fn the_committed_build_and_types_match_their_sources() {
    let folder = tempfile::tempdir().unwrap();
    let answers = folder.path().join("answers.ts");
    run(Command::new("node")
        .arg("types.js")
        .arg(&answers)
        .env("FASTI_BIN", env!("CARGO_BIN_EXE_fasti"))
        .current_dir(page()));
    assert!(
        fs::read(answers).unwrap() == fs::read(page().join("src/lib/answers.ts")).unwrap(),
        "answers.ts is not what the API's description makes: npm run types in crates/web, and commit it"
    );
    let dist = folder.path().join("dist");
    run(tool("vite", &["build", "--logLevel", "warn"]).env("FASTI_PAGE_OUT", &dist));
    let (built, kept) = (files(&dist), files(&page().join("dist")));
    assert_eq!(built.keys().collect::<Vec<_>>(), kept.keys().collect::<Vec<_>>());
    for (name, bytes) in built {
        assert!(
            kept[&name] == bytes,
            "{name} is not what the sources make: npm run build in crates/web, and commit dist"
        );
    }
}

#[test]
fn a_link_into_the_page_is_printed() {
    let fasti = fasti();
    let cluster = Cluster::found(&fasti, "Core").unwrap();
    let node = &cluster.nodes[0];
    let link = fasti.prints(node.dir(), &["login"]);
    let (http, _) = node.api().address();
    let code = link.trim().strip_prefix(&format!("{http}/#/login/")).unwrap();
    let log_in = || {
        let body = json!({ "code": code }).to_string();
        let headers = [("content-type", "application/json")];
        node.api().ask("POST", "/v1/session", &headers, &body).unwrap()
    };
    let begun = log_in();
    assert_eq!((begun.status, &begun.body["role"]), (201, &json!("operator")));
    assert_eq!(log_in().status, 401, "it is good once");
    let json: Value =
        serde_json::from_str(&fasti.prints(node.dir(), &["login", "--json"])).unwrap();
    assert!(json["link"].as_str().unwrap().contains("/#/login/"), "{json}");
}

#[test]
fn the_policies_of_a_range_include_earlier_ones_without_an_end() {
    let fasti = fasti();
    let cluster = Cluster::found(&fasti, "Core").unwrap();
    let api = cluster.nodes[0].api();
    for (policy, start) in [("APRIL", "2030-04-30"), ("MAY", "2030-05-01")] {
        api.publish(policy, start, policy).unwrap();
    }
    let event = json!({"@type": "Event", "title": "None", "start": "2030-04-30T09:00:00"});
    api.send("POST", "/v1/events", &event).unwrap();
    let in_range = |query: &str| -> Vec<String> {
        let answer = api.get(&format!("/v1/policies?{query}")).unwrap();
        assert_eq!(answer["more"], json!(false));
        let policies = answer["policies"].as_array().unwrap().iter();
        policies.map(|it| it["policy"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(in_range("from=2030-04-01&to=2030-04-30&zone=America/Denver"), ["APRIL"]);
    assert_eq!(in_range("from=2030-05-01T00:00:00&to=2030-06-01T00:00:00"), ["APRIL", "MAY"]);
    assert_eq!(in_range("from=2030-01-01&to=2030-12-31").len(), 2);
    for wrong in ["from=2030-04-01", "zone=UTC", "from=x&to=y"] {
        let answer = api.ask("GET", &format!("/v1/policies?{wrong}"), &[], "").unwrap();
        assert_eq!(answer.status, 400, "{wrong}");
    }
}

/// All files beneath a folder, by their names.
fn files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut found = BTreeMap::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.push(path);
            } else {
                let name = path.strip_prefix(folder).unwrap().to_str().unwrap().to_owned();
                found.insert(name, fs::read(path).unwrap());
            }
        }
    }
    found
}
