//! The OpenAPI description, as third-party tools use it against a real node.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::Path;
use std::process::Command;

use fasti_tests::{Cluster, System, fasti, tests_dir};
use serde_json::json;

#[test]
#[ignore = "needs openapi-python-client: .ci/test installs it"]
fn a_generated_python_client_publishes_lists_and_edits() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let api = cluster.nodes[0].api();
    let scratch = tempfile::tempdir().unwrap();
    let description = api.get("/v1/openapi.json").unwrap();
    fs::write(scratch.path().join("openapi.json"), description.to_string()).unwrap();
    run(tool("openapi-python-client", scratch.path())
        .args(["generate", "--path", "openapi.json"])
        .args(["--meta", "none", "--output-path", "fasti_client"]));

    // The generator skips operations that it cannot handle, with only a warning.
    let paths = description["paths"].as_object().unwrap().values();
    let operations: usize = paths.map(|path| path.as_object().unwrap().len()).sum();
    let modules = fs::read_dir(scratch.path().join("fasti_client/api/default")).unwrap();
    let modules = modules.filter(|file| file.as_ref().unwrap().file_name() != "__init__.py");
    assert_eq!(modules.count(), operations);

    let (url, token) = api.address();
    let output = run(tool("python", scratch.path())
        .arg(tests_dir().join("openapi/use_client.py"))
        .envs([("FASTI_URL", url), ("FASTI_TOKEN", token), ("PYTHONPATH", ".")]));
    assert_eq!(output, "ok\n");
    assert_eq!(api.event("planning").unwrap().unwrap()["title"], "Budget planning");
}

#[test]
#[ignore = "needs schemathesis: .ci/test installs it"]
fn schemathesis_finds_no_response_that_contradicts_the_description() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let api = cluster.nodes[0].api();
    let receiver = System::start(0).unwrap();
    // hooks.py sends requests to these objects. They also keep lists from being empty.
    api.publish("YSP-2024", "2024-04-01", "Youth sports").unwrap();
    let event = json!({ "uid": "meeting", "start": "2124-04-01T09:00:00", "timeZone": "UTC", "duration": "PT1H" });
    for (path, body) in [
        ("/v1/resources", json!({ "name": "Hall" })),
        ("/v1/bookings", json!({ "resource": "Hall", "event": event })),
        ("/v1/users", json!({ "name": "ann", "role": "editor" })),
        ("/v1/subscriptions", json!({ "name": "HR", "callback_url": receiver.url })),
    ] {
        api.send("POST", path, &body).unwrap();
    }

    let scratch = tempfile::tempdir().unwrap();
    let (url, token) = api.address();
    let checks = "not_a_server_error,status_code_conformance,content_type_conformance,\
                  response_headers_conformance,response_schema_conformance";
    let output = run(tool("schemathesis", scratch.path())
        .env("SCHEMATHESIS_HOOKS", tests_dir().join("openapi/hooks.py"))
        .env("RECEIVER_URL", &receiver.url)
        .args(["run", &format!("{url}/v1/openapi.json"), "--url", url])
        .args(["--header", &format!("Authorization: Bearer {token}"), "--checks", checks])
        .args(["--phases", "examples,coverage,fuzzing", "--max-examples", "20", "--seed", "1"])
        // The stream never ends.
        .args(["--exclude-operation-id", "followEvents"])
        .args(["--suppress-health-check", "all", "--continue-on-failure", "--no-color"]));
    println!("{output}");

    let targets = fs::read_to_string(scratch.path().join("targets.txt"));
    for target in targets.expect("schemathesis created a subscription").lines() {
        assert_eq!(target, receiver.url, "hooks.py did not replace the URL");
    }
}

/// A program from tests/openapi/requirements.txt.
fn tool(name: &str, dir: &Path) -> Command {
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join("openapi");
    let requirements = tests_dir().join("openapi/requirements.txt");
    let programs = fasti_python::environment(&home, &requirements).join("bin");
    let mut command = Command::new(programs.join(name));
    // The generator formats its output with the Ruff that is installed beside it.
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    command.current_dir(dir).env("PATH", path);
    command
}

/// Returns the standard output of a command that must succeed.
#[track_caller]
fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    stdout
}
