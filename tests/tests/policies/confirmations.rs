//! The command line's confirmation: a refusal in a script, `--yes`, and a question at a terminal.
#![allow(clippy::unwrap_used)]

use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};

use fasti_tests::{Cluster, Node, fasti, refuses, says};
use serde_json::Value;

use crate::policies::publish_subscribe::isolated;

const APPROVE: [&str; 5] = ["policy", "approve", "NEW", "--supersedes", "OLD"];
const EFFECT: &str = "this cancels the deadline \"Audit\" of \"OLD\"";

/// Runs the command in its arguments at a pseudo-terminal, which gets this script's standard input.
const AT_TERMINAL: &str =
    "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/// OLD has a deadline after the first day of NEW, which lacks it.
fn start() -> Cluster {
    let cluster = Cluster::of(&fasti(), &["Ohio"]).unwrap();
    for command in [
        "policy four-eyes off",
        "policy publish policy_start --policy OLD --start 2020-01-01 --deadline Audit=2090-06-01",
        "policy publish policy_start --policy NEW --start 2090-01-01",
    ] {
        says(cluster.nodes[0].dir(), &command.split(' ').collect::<Vec<_>>());
    }
    cluster
}

fn is_superseded(node: &Node) -> bool {
    let terms = says(node.dir(), &["policy", "terms", "OLD", "--on", "2090-02-01", "--json"]);
    serde_json::from_str::<Value>(&terms).unwrap()["standing"] == "superseded"
}

#[test]
fn a_script_is_refused_until_it_passes_yes() {
    let cluster = start();
    let ohio = &cluster.nodes[0];
    let with = |options: &[&'static str]| [&APPROVE[..], options].concat();

    refuses(ohio.dir(), &APPROVE, EFFECT);
    refuses(ohio.dir(), &with(&["--dry-run"]), "add --yes");
    refuses(ohio.dir(), &with(&["--json"]), "\"warning_codes\":[\"deadline_canceled\"]");
    assert!(says(ohio.dir(), &with(&["--dry-run", "--yes"])).contains("in force -> superseded"));
    assert!(!is_superseded(ohio));

    says(ohio.dir(), &with(&["--yes"]));
    assert!(is_superseded(ohio));
}

#[test]
#[ignore = "needs Python: .ci/test has it"]
fn a_user_at_a_terminal_sees_the_effects_and_decides() {
    let cluster = start();
    let ohio = &cluster.nodes[0];

    for (answer, is_accepted) in [("\n", false), ("y\n", true)] {
        let input = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&input, answer).unwrap();

        let mut python = Command::new("python3");
        isolated(&mut python).args(["-c", AT_TERMINAL, env!("CARGO_BIN_EXE_fasti"), "--dir"]);
        python.arg(ohio.dir()).args(APPROVE).stdin(input.reopen().unwrap());
        let output = python.output().unwrap();

        let screen = String::from_utf8_lossy(&output.stdout);
        assert!(screen.contains(EFFECT) && screen.contains("[y/N]"), "{screen}");
        assert_eq!([output.status.success(), is_superseded(ohio)], [is_accepted; 2], "{screen}");
    }
}

#[test]
#[ignore = "needs Python: .ci/test has it"]
fn a_user_at_a_terminal_approves_only_what_the_question_showed() {
    let cluster = start();
    let ohio = &cluster.nodes[0];
    let set_budget = |budget: u32| {
        let data = format!(r#"{{"budget": {budget}}}"#);
        says(
            ohio.dir(),
            &["policy", "publish", "policy_update", "--policy", "NEW", "--data", &data],
        );
    };
    let is_approved = || ohio.api().get("/v1/policies/NEW").unwrap()["stage"] == "approved";
    set_budget(100);
    refuses(ohio.dir(), &["policy", "approve", "NEW"], "budget: 100");

    for (shown, meanwhile) in [("budget: 100", Some(999_999)), ("budget: 999999", None)] {
        let mut python = Command::new("python3");
        isolated(&mut python).args(["-c", AT_TERMINAL, env!("CARGO_BIN_EXE_fasti"), "--dir"]);
        python.arg(ohio.dir()).args(["policy", "approve", "NEW"]);
        let mut terminal = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();

        let mut screen = Vec::new();
        while !screen.ends_with(b"[y/N]") {
            let mut byte = [0];
            terminal.stdout.as_mut().unwrap().read_exact(&mut byte).unwrap();
            screen.extend(byte);
        }
        let question = String::from_utf8_lossy(&screen);
        assert!(question.contains(shown), "{question}");

        if let Some(budget) = meanwhile {
            set_budget(budget);
        }
        terminal.stdin.as_mut().unwrap().write_all(b"y\n").unwrap();
        let output = terminal.wait_with_output().unwrap();
        assert_eq!(
            [output.status.success(), is_approved()],
            [meanwhile.is_none(); 2],
            "{output:?}"
        );
    }
}
