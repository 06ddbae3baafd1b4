//! The node as a service of systemd's, which here is played by a socket and a file.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

fn fasti(dir: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fasti"));
    command.env("FASTI_DIR", dir);
    command
}

fn hears(socket: &UnixDatagram) -> String {
    let mut told = [0; 100];
    let length = socket.recv(&mut told).unwrap();
    String::from_utf8_lossy(&told[..length]).into_owned()
}

#[test]
fn systemd_is_told_when_a_node_is_ready_and_how_urgent_its_lines_are() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("denver");
    assert!(fasti(&dir).args(["init", "--office", "Denver"]).status().unwrap().success());

    let address = folder.path().join("notify");
    let systemd = UnixDatagram::bind(&address).unwrap();
    systemd.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let journal = File::create(folder.path().join("journal")).unwrap();
    let stream = journal.metadata().unwrap();
    let mut node = fasti(&dir)
        .arg("run")
        .env("NOTIFY_SOCKET", &address)
        .env("JOURNAL_STREAM", format!("{}:{}", stream.dev(), stream.ino()))
        // It warns that this is in clear.
        .env("FASTI_HTTP", "0.0.0.0:0")
        .env("FASTI_HTTP_BEHIND_PROXY", "true")
        .env("FASTI_LISTEN", "/ip4/127.0.0.1/tcp/0,/ip4/127.0.0.1/tcp/0")
        .env("FASTI_NO_MDNS", "1")
        .stderr(journal)
        .spawn()
        .unwrap();
    assert_eq!(hears(&systemd), "READY=1");
    assert!(fasti(&dir).arg("status").output().unwrap().status.success());
    // Slim containers have only the shell's built-in `kill`.
    let kill = format!("kill -TERM {}", node.id());
    assert!(Command::new("/bin/sh").args(["-c", &kill]).status().unwrap().success());
    assert_eq!(hears(&systemd), "STOPPING=1");
    assert!(node.wait().unwrap().success());

    let lines = fs::read_to_string(folder.path().join("journal")).unwrap();
    let with = |text: &str| lines.lines().find(|line| line.contains(text)).unwrap();
    assert!(with("unencrypted HTTP").starts_with("<4>"), "{lines}");
    assert!(with("ready").starts_with("<6>"), "{lines}");
    assert!(lines.lines().all(|line| line.starts_with('<')), "{lines}");
}
