//! Runs the commands of docs/tutorial.md and checks the results that its text promises.

use std::fs::{self, File};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use crate::policies::publish_subscribe::{ProcessGroup, code_blocks, isolated, manual_root};

const SEPARATOR: &str = "--- end of block ---";

/// Replaces the reader's pause between blocks: waits until the running nodes answer and have each other's entries and receipts.
const SETTLE: &str = r#"
settle() {
  local running=() office
  for office in denver boston; do
    if kill -0 "${!office:-none}" 2>/dev/null; then running+=("$office"); fi
  done
  for office in "${running[@]}"; do
    until fasti --dir "$office" member list --json 2>/dev/null |
      jq -se "[.[].members[] | select(.connected and .acknowledged)] | length >= ${#running[@]}" >/dev/null
    do sleep 0.1; done
    until fasti --dir "$office" report --json |
      jq -e "all(.policies[]; [.holders[] | select(.since)] | length >= ${#running[@]})" >/dev/null
    do sleep 0.1; done
  done
}
"#;

#[test]
#[ignore = "needs jq: .ci/test has it"]
fn the_tutorial_does_what_it_says() {
    let mut page = fs::read_to_string(manual_root().join("docs/tutorial.md")).unwrap();
    // Fixed ports, unlike port 0, let the restarted nodes find each other.
    let ports = ["18377", "18378", "28377", "28378"];
    let free = std::iter::repeat_with(|| fasti_tests::free_port().unwrap().to_string())
        .filter(|free| !ports.contains(&free.as_str()));
    for (port, free) in ports.into_iter().zip(free) {
        assert!(page.contains(port), "the tutorial no longer uses port {port}");
        page = page.replace(port, &free);
    }
    let blocks = code_blocks(&page, "sh");
    let script =
        SETTLE.to_owned() + &blocks.join(&format!("echo '{SEPARATOR}'; settle\n")) + "wait";

    let scratch = tempfile::tempdir().unwrap();
    // A release also runs this with the installed package.
    let binary = std::env::var("FASTI_INSTALLED").unwrap_or(env!("CARGO_BIN_EXE_fasti").into());
    let binaries = Path::new(&binary).parent().unwrap();
    let log = File::create(scratch.path().join("output")).unwrap();
    let shell = isolated(&mut Command::new("timeout"))
        .args(["170", "bash", "-eo", "pipefail", "-c", &script])
        .env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").unwrap()))
        .current_dir(scratch.path())
        .stderr(log.try_clone().unwrap())
        .stdout(log)
        .process_group(0)
        .spawn();
    let status = ProcessGroup(shell.unwrap()).0.wait().unwrap();
    let output = fs::read_to_string(scratch.path().join("output")).unwrap();
    assert!(status.success(), "{status}\n{output}");
    // Without a terminal, a command that needs a confirmation fails.
    assert!(!script.contains("--yes") && !output.contains("warning"), "{output}");

    for (command, expected) in [
        ("member list", &["Boston", "connected"][..]),
        ("denver agenda", &["Youth sports"]),
        ("report verify", &["approved", "2 of 2 offices"]),
        ("event show", &["Bring figures", "Library", "Spring review", "Annual review"]),
        ("boston agenda", &["Spring review", "http://127.0.0.1:"]),
    ] {
        let index = blocks.iter().position(|block| block.contains(command)).unwrap();
        let printed = output.split(SEPARATOR).nth(index).unwrap();
        for text in expected {
            assert!(printed.contains(text), "`{command}` should print {text:?}:\n{printed}");
        }
    }
}
