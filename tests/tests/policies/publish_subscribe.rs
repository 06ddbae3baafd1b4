//! The core platform's scenario on real nodes: publishing, subscribing, retries and policy IDs.
#![allow(clippy::unwrap_used)]

use std::fs::{self, File};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use fasti_tests::{Cluster, Dav, Node, fasti, fasti_with_faults, says, tests_dir, wait_for};
use serde_json::{Value, json};

/// Kills a script and everything that it started.
pub(crate) struct ProcessGroup(pub(crate) Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        let _ = Command::new("bash").arg("-c").arg(format!("kill -9 -- -{}", self.0.id())).output();
        let _ = self.0.wait();
    }
}

pub(crate) fn code_blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    let blocks = page.split("```").skip(1).step_by(2);
    blocks.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

/// The source tree whose quick start and tutorial are run. `.ci/compat` names the previous release's.
pub(crate) fn manual_root() -> PathBuf {
    std::env::var_os("FASTI_MANUAL").map_or_else(|| tests_dir().join(".."), PathBuf::from)
}

/// Keeps the developer's own node and LAN out of the test.
pub(crate) fn isolated(command: &mut Command) -> &mut Command {
    command.env("FASTI_NO_MDNS", "1");
    command.env_remove("FASTI_URL").env_remove("FASTI_TOKEN").env_remove("FASTI_DIR")
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_quick_start_prints_what_it_documents() {
    let root = manual_root();
    let scratch = tempfile::tempdir().unwrap();
    let page = fs::read_to_string(root.join("docs/quickstart.md")).unwrap();
    let program = std::env::var("FASTI_INSTALLED").unwrap_or(env!("CARGO_BIN_EXE_fasti").into());
    let binaries = Path::new(&program).parent().unwrap();
    let [log, errors] = ["output", "errors"].map(|name| scratch.path().join(name));
    let script = isolated(&mut Command::new("timeout"))
        .args(["170", "bash", "-ec", &code_blocks(&page, "sh").concat()])
        .env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").unwrap()))
        .env("TMPDIR", scratch.path())
        .current_dir(root)
        .stdout(File::create(&log).unwrap())
        .stderr(File::create(&errors).unwrap())
        .process_group(0)
        .spawn();
    let status = ProcessGroup(script.unwrap()).0.wait().unwrap();
    let (output, expected) =
        (fs::read_to_string(log).unwrap(), code_blocks(&page, "text").concat());
    let errors = fs::read_to_string(errors).unwrap();
    assert!(status.success(), "{status}\n{output}\n{errors}");
    assert!(!page.contains("--yes") && !page.contains("confirm="), "it needs no confirmation");
    for warning in ["PublishWarning", "DeliveryWarning", "warning:"] {
        assert!(!errors.contains(warning), "{errors}");
    }
    assert!(expected.contains("Denver YSP-2024 2024-05-01"));
    assert!(output.ends_with(&expected), "{output}");
}

/// The command that runs one of the Python client's test files.
fn python_test(file: &str) -> Command {
    let package = tests_dir().join("../examples/python");
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join("flask");
    let python = fasti_python::environment(&home, &package.join("tests/requirements.txt"));
    let mut command = Command::new(python.join("bin/python"));
    isolated(&mut command).arg(package.join("tests").join(file)).env("PYTHONPATH", &package);
    command
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_flask_example_follows_the_calendars_at_three_offices() {
    let mut test = python_test("test_office.py");
    let cluster = Cluster::of(&fasti(), &["Core", "Boston", "Denver"]).unwrap();
    let script = test.args(cluster.nodes.iter().map(Node::dir)).process_group(0).spawn();
    assert!(ProcessGroup(script.unwrap()).0.wait().unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_flask_example_syncs_both_ways_through_random_faults() {
    let mut test = python_test("test_two_way.py");
    let cluster = Cluster::of(&fasti_with_faults(), &["Core", "Boston", "Denver"]).unwrap();
    let script = test.args(cluster.nodes.iter().map(Node::dir)).process_group(0).spawn();
    assert!(ProcessGroup(script.unwrap()).0.wait().unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_python_client_passes_its_tests() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    std::os::unix::fs::symlink(cluster.nodes[0].dir(), cluster.root().join("fasti")).unwrap();
    let status = python_test("test_client.py")
        .env("HOME", cluster.root())
        .env("XDG_DATA_HOME", cluster.root())
        .status();
    assert!(status.unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_python_client_amends_stays_and_signs_off() {
    let mut test = python_test("test_timeline.py");
    let cluster = Cluster::of(&fasti(), &["Ohio", "Texas"]).unwrap();
    // One token both writes and approves here.
    cluster.nodes[0].call(&["policy", "four-eyes", "off"]).unwrap();
    assert!(test.env("FASTI_DIR", cluster.nodes[0].dir()).status().unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_python_listener_verifies_and_applies_deliveries() {
    let mut test = python_test("test_listener.py");
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    assert!(test.env("FASTI_DIR", cluster.nodes[0].dir()).status().unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_flask_example_drops_no_edit_of_its_clerk() {
    let mut test = python_test("test_edits.py");
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let script = test.env("FASTI_DIR", cluster.nodes[0].dir()).process_group(0).spawn();
    assert!(ProcessGroup(script.unwrap()).0.wait().unwrap().success());
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn the_python_client_names_an_unreachable_office() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    cluster.nodes[1].stop().unwrap();
    let script = "import sync_engine
engine = sync_engine.SyncEngine()
engine.publish_event('policy_start', {'policy_id': 'P', 'start_date': '2024-04-01'})
engine.wait_for_delivery('P', timeout=0, min_systems=0)";
    let mut python = Command::new("python3");
    isolated(&mut python).args(["-B", "-c", script]).env("FASTI_DIR", cluster.nodes[0].dir());
    python.current_dir(tests_dir().join("../examples/python"));

    wait_for("an error that names Denver", || {
        let output = python.output()?;
        assert!(!output.status.success(), "{output:?}");
        Ok(String::from_utf8(output.stderr)?.contains("office Denver; Denver is unreachable"))
    })
    .unwrap();
}

fn post(node: &Node, path: &str, key: Option<&str>, body: &Value) -> Value {
    let mut headers = vec![("content-type", "application/json")];
    headers.extend(key.map(|key| ("idempotency-key", key)));
    let response = node.api().ask("POST", path, &headers, &body.to_string()).unwrap();
    assert_eq!(response.status, 201, "{}", response.body);
    response.body
}

#[test]
fn a_late_retry_after_a_crash_or_restore_keeps_another_offices_work() {
    let mut cluster = Cluster::of(&fasti(), &["Core", "Boston"]).unwrap();
    let data = json!({"policy_id": "YSP", "start_date": "2024-04-01"});
    let start = json!({"specversion": "1.0", "source": "/core", "id": "e1", "type": "policy_start", "data": data});
    let meeting = json!({"title": "Kickoff", "start": "2024-04-01T09:00:00"});
    post(&cluster.nodes[0], "/v1/publish", None, &start);
    let created = post(&cluster.nodes[0], "/v1/events", Some("k"), &meeting);
    cluster.wait_until_equal().unwrap();
    let cancel = ["policy", "publish", "policy_cancel", "--policy", "YSP", "--start", "2024-06-01"];
    cluster.nodes[1].call(&cancel).unwrap();
    cluster.wait_until_equal().unwrap();
    let retry = |node: &Node| {
        post(node, "/v1/publish", None, &start);
        let policy = node.api().event("policy-YSP").unwrap().unwrap();
        assert_eq!([&policy["status"], &policy["start"]], ["cancelled", "2024-06-01T00:00:00"]);
        assert_eq!(post(node, "/v1/events", Some("k"), &meeting)["uid"], created["uid"]);
    };

    cluster.nodes[0].kill().unwrap();
    cluster.nodes[0].start().unwrap();
    retry(&cluster.nodes[0]);

    let backup = cluster.root().join("backup").display().to_string();
    cluster.nodes[0].call(&["backup", &backup]).unwrap();
    cluster.nodes[0].stop().unwrap();
    fs::remove_dir_all(cluster.nodes[0].dir()).unwrap();
    cluster.nodes[0].call(&["restore", &backup]).unwrap();
    cluster.nodes[0].start().unwrap();
    retry(&cluster.nodes[0]);

    // Keys are per node.
    assert_ne!(post(&cluster.nodes[1], "/v1/events", Some("k"), &meeting)["uid"], created["uid"]);
}

#[test]
fn real_policy_ids_work_at_another_office_in_every_output() {
    const IDS: [&str; 3] = ["HB 1042", "2016/679", "Förder-1"];
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let [core, denver] = &cluster.nodes[..] else { unreachable!() };
    let folder = tempfile::tempdir().unwrap();
    let url = format!("file://{}", folder.path().display());
    says(denver.dir(), &["system", "add", "Files", &url]);
    says(core.dir(), &["policy", "four-eyes", "off"]);
    for id in IDS {
        let args = ["policy", "publish", "policy_start", "--policy", id, "--start", "2024-04-01"];
        says(core.dir(), &args);
        assert!(says(core.dir(), &["policy", "list"]).contains(&format!("\n{id} ")));
        says(core.dir(), &["policy", "propose", id]);
        says(core.dir(), &["policy", "approve", id]);
    }
    says(core.dir(), &["policy", "approve", IDS[1], "--supersedes", IDS[0]]);
    says(core.dir(), &["policy", "revoke", IDS[2]]);
    cluster.wait_until_equal().unwrap();
    let read = |args: &[&str]| -> Value {
        serde_json::from_str(&says(denver.dir(), &[args, &["--json"]].concat())).unwrap()
    };
    assert_eq!(read(&["policy", "show", IDS[0]])["superseded_by"], IDS[1]);

    let dav = Dav::of(denver, "ann").unwrap().at("/dav/calendars/policies/");
    let listing = dav.request("PROPFIND", "", &[("depth", "1")], "").unwrap().body;
    let hrefs = listing.split("/dav/calendars/policies/").filter_map(|rest| rest.split('<').next());
    let names: Vec<&str> = hrefs.filter(|name| name.contains(".ics")).collect();
    assert!(names.len() == 3 && !listing.contains("%2F"), "{listing}");
    for name in names {
        let text = dav.request("GET", name, &[], "").unwrap().body;
        dav.write(name, &text.replace("SUMMARY:", "SUMMARY:Edited ")).unwrap();
    }

    for (index, id) in IDS.into_iter().enumerate() {
        let (uid, title) = (format!("policy-{id}"), format!("Edited {id}"));
        let policy = read(&["policy", "show", id]);
        assert_eq!([&policy["policy"], &policy["title"]], [id, &title]);
        assert!(says(denver.dir(), &["event", "show", &uid]).contains(&title));
        assert!(says(denver.dir(), &["event", "history", &uid]).contains("ann"));
        wait_for("the file", || Ok(read(&["status", "--policy", id])["confirmed_by"] == 1))
            .unwrap();
        // Superseded and withdrawn policies keep their approved titles too.
        assert!(fasti_tests::has(folder.path(), &format!("SUMMARY:{id}\r\n")));
        assert_eq!(read(&["system", "deliveries", "--event", &uid])["deliveries"][0]["uid"], uid);
        let report =
            |format| format!("/v1/report?format={format}&policy={}", fasti_api::path_segment(id));
        for format in ["json", "csv", "html"] {
            assert!(denver.api().text(&report(format)).unwrap().contains(id), "{format}");
        }
        let bundle = cluster.root().join(format!("{index}.bundle"));
        fs::write(&bundle, denver.api().bytes(&report("bundle")).unwrap()).unwrap();
        assert!(says(core.dir(), &["report", "verify", bundle.to_str().unwrap()]).contains(id));
    }
}
