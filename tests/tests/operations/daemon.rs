//! `fasti run` as a daemon: signals, log filters, `--check`, failed starts, and a full disk.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use fasti_node::NodeFile;
use fasti_tests::{Cluster, Node, fasti, refuses, says, wait_for, warns};

use crate::common::files::unpack;
use crate::compatibility::upgrade::releases;
use crate::operations::health::{Process, readiness};

const HTTP: &str = "--http=127.0.0.1:0";
const LISTEN: &str = "--listen=/ip4/127.0.0.1/tcp/0";

/// Uses the shell's built-in command, because slim containers have no `kill` program.
fn signal(name: &str, pid: u32) {
    let status = Command::new("/bin/sh").args(["-c", &format!("kill {name} {pid}")]).status();
    assert!(status.unwrap().success());
}

fn wait_for_log(node: &Node, words: &str) {
    wait_for(words, || Ok(fs::read_to_string(node.log())?.contains(words))).unwrap();
}

/// The regular files of a directory, with their content.
fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    paths
        .filter(|path| path.is_file())
        .map(|path| (path.clone(), fs::read(path).unwrap()))
        .collect()
}

#[test]
fn a_node_survives_sighup() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &mut cluster.nodes[0];
    signal("-HUP", node.pid().unwrap());
    wait_for_log(node, "ignoring SIGHUP");
    node.api().publish("A", "2090-04-01", "Still running").unwrap();
    node.stop().unwrap();
}

#[test]
fn a_mistyped_or_narrow_log_filter_hides_no_error() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let missing = format!("--backup-dir={}", cluster.root().join("missing").display());
    let node = &mut cluster.nodes[0];
    for (filter, is_doubtful) in [("--log=warning", true), ("--log=fasti_net=debug", false)] {
        node.stop().unwrap();
        fs::remove_file(node.log()).unwrap();
        node.run_with(&[HTTP, filter, &missing]);
        node.start().unwrap();
        wait_for_log(node, "the backup failed");
        assert_eq!(fs::read_to_string(node.log()).unwrap().contains("the levels are"), is_doubtful);
    }
}

#[test]
fn a_log_filter_selects_crates_and_modules() {
    let mut cluster = Cluster::found(&fasti(), "Core").unwrap();
    let node = &mut cluster.nodes[0];
    node.stop().unwrap();
    for (filter, is_logged) in [
        ("--log=warn,fasti=info", true),
        ("--log=fasti_runtime=debug", true),
        ("--log=fasti_runtime::runtime", true),
        ("--log=info,fasti_runtime::runtime::node=warn", false),
    ] {
        fs::remove_file(node.log()).unwrap();
        node.run_with(&[HTTP, filter]);
        node.start().unwrap();
        node.stop().unwrap();
        let log = fs::read_to_string(node.log()).unwrap();
        assert_eq!(
            log.contains("fasti_runtime::runtime::node: stopped"),
            is_logged,
            "{filter}: {log}"
        );
    }
}

/// The directories are from the previous release, which must still be able to run them.
#[test]
fn neither_a_check_nor_a_start_that_fails_on_its_configuration_changes_a_file() {
    let home = tempfile::tempdir().unwrap();
    unpack(&releases().join("0.4.0.tar.gz"), home.path());
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, free) = (taken.local_addr().unwrap().port(), fasti_tests::free_port().unwrap());
    let missing = home.path().join("missing").display().to_string();
    let recipient_error =
        if cfg!(feature = "full") { "invalid backup recipient" } else { "--features full" };
    let faults = [
        (format!("{HTTP} {LISTEN} --tls-cert={missing} --tls-key={missing}"), "the certificate"),
        (format!("--http=127.0.0.1:{port} {LISTEN}"), "cannot listen for HTTP"),
        (format!("{HTTP} --listen=/ip4/127.0.0.1/tcp/{port}"), "is in use"),
        (format!("--http=127.0.0.1:{free} --listen=/ip4/127.0.0.1/tcp/{free}"), "is in use"),
        (format!("{HTTP} --listen=/ip4/127.0.0.1/udp/0"), "cannot listen on"),
        (format!("{HTTP} {LISTEN} --sign-on-proxy={missing}"), "cannot read the secret"),
        (format!("{HTTP} {LISTEN} --backup-recipient=nonsense"), recipient_error),
    ];
    for dir in ["denver", "crashed"].map(|name| home.path().join(name)) {
        let before = files(&dir);
        for (options, error) in &faults {
            for command in ["run", "run --check"] {
                refuses(&dir, &Vec::from_iter(format!("{command} {options}").split(' ')), error);
            }
        }
        for option in ["backup-dir", "audit-syslog"] {
            refuses(
                &dir,
                &["run", "--check", HTTP, LISTEN, &format!("--{option}={missing}")],
                option,
            );
        }
        // A start with these options would create a certificate.
        let valid = ["run", "--check", "--http=0.0.0.0:0", LISTEN];
        assert_eq!(says(&dir, &valid), "the configuration is valid\n");
        warns(&dir, &["run", "--check", HTTP, LISTEN, "--log=warning"], "the levels are");
        assert!(files(&dir) == before, "{} has changed", dir.display());
    }
}

#[test]
fn a_check_accepts_only_the_running_nodes_own_ports() {
    let cluster = Cluster::found(&fasti(), "Core").unwrap();
    let (node, config) = (&cluster.nodes[0], cluster.root().join("fasti.toml"));
    let NodeFile { http, listen, .. } = NodeFile::read(node.dir()).unwrap();
    let (http, listen) =
        (http.trim_start_matches("http://"), listen[0].split("/p2p/").next().unwrap());
    fs::write(&config, format!("http = '{http}'\nlisten = ['{listen}']")).unwrap();
    let check = ["run", "--check", "--config", config.to_str().unwrap()];
    assert!(says(node.dir(), &[&check[..], &["--json"]].concat()).contains("\"valid\": true"));
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let moved = format!("--http={}", taken.local_addr().unwrap());
    refuses(node.dir(), &[&check[..], &[&moved]].concat(), "cannot listen for HTTP");
    assert!(says(node.dir(), &["status"]).contains("Core"));
}

/// A file system that is mounted only for one process, and disappears with it. It needs root.
pub(super) struct SmallDisk {
    pub(super) path: PathBuf,
    _holder: Process,
    _mount_point: tempfile::TempDir,
}

impl SmallDisk {
    pub(super) fn mount(megabytes: u32) -> Self {
        let mount_point = tempfile::tempdir().unwrap();
        let script = format!(
            r#"mount -t tmpfs -o size={megabytes}m tmpfs "$0" && echo mounted && exec cat"#
        );
        let mut holder = Command::new("unshare");
        holder.args(["--mount", "sh", "-c", &script]).arg(mount_point.path());
        let mut holder =
            Process(holder.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap());
        let mounted = BufReader::new(holder.0.stdout.take().unwrap()).lines().next();
        assert!(mounted.is_some(), "cannot mount a tmpfs, which needs root");

        let path = format!("/proc/{}/root{}", holder.0.id(), mount_point.path().display());
        Self { path: path.into(), _holder: holder, _mount_point: mount_point }
    }
}

#[test]
#[ignore = "needs root, unshare and mount"]
fn a_node_starts_on_a_full_disk_and_resumes_when_there_is_room() {
    let disk = SmallDisk::mount(16);
    let (dir, filler) = (&disk.path.join("core"), disk.path.join("filler"));
    says(dir, &["init", "--office", "Core"]);
    for (policy, is_crash) in [("STOPPED", false), ("KILLED", true)] {
        let mut node = Node::new(&fasti(), "Core", dir);
        node.start().unwrap();
        node.api().publish(policy, "2090-04-01", "Readable").unwrap();
        if is_crash { node.kill() } else { node.stop() }.unwrap();
        let mut file = File::create(&filler).unwrap();
        while file.write_all(&[1; 4096]).is_ok() {}

        let mut run = fasti().command(dir, &["run", HTTP, LISTEN]);
        let mut process = Process(run.stderr(Stdio::null()).spawn().unwrap());
        wait_for("a read", || Ok(fasti().says(dir, &["policy", "list"])?.out.contains(policy)))
            .unwrap();
        crate::operations::doctor::assert_check(dir, "disk", "error", "");

        file.set_len(0).unwrap();
        wait_for("node.json", || Ok(NodeFile::read(dir).is_ok())).unwrap();
        let api = fasti_tests::Api::new(&NodeFile::read(dir).unwrap()).unwrap();
        wait_for("readiness", || Ok(readiness(&api) == 200)).unwrap();
        api.publish(&format!("{policy}-2"), "2090-04-01", "Writable").unwrap();
        signal("-TERM", process.0.id());
        assert!(process.0.wait().unwrap().success());
    }
}

#[test]
fn an_interrupted_backup_leaves_no_file() {
    let home = tempfile::tempdir().unwrap();
    let (dir, backups) = (&home.path().join("core"), home.path().join("backups"));
    says(dir, &["init", "--office", "Core"]);
    fs::create_dir(&backups).unwrap();
    let target = backups.join("monday").display().to_string();
    // A node that never responds keeps the backup waiting.
    let socket = home.path().join("socket");
    let silent = UnixListener::bind(&socket).unwrap();
    let node =
        serde_json::json!({ "http": "", "socket": socket, "token": "", "listen": [], "pid": 1 });
    fs::write(dir.join("node.json"), node.to_string()).unwrap();
    for name in ["-TERM", "-KILL"] {
        let mut backup = Process(fasti().command(dir, &["backup", &target]).spawn().unwrap());
        let _request = silent.accept().unwrap();
        signal(name, backup.0.id());
        assert!(!backup.0.wait().unwrap().success());
        assert_eq!(fs::read_dir(&backups).unwrap().count(), 0, "{name}");
    }

    // A file system without unnamed files has hidden ones. The locked one belongs to a running backup.
    let [abandoned, running] =
        [".sunday.AbCdEf.unfinished", ".other.AbCdEf.unfinished"].map(|name| backups.join(name));
    for path in [&abandoned, &running] {
        fs::write(path, "part of a backup").unwrap();
    }
    let lock = File::open(&running).unwrap();
    lock.lock().unwrap();
    fs::remove_file(dir.join("node.json")).unwrap();
    says(dir, &["backup", &target]);
    assert_eq!(Vec::from_iter(files(&backups).into_keys()), [running, target.into()]);
}

#[test]
fn an_unknown_redb_file_format_is_neither_run_nor_repaired() {
    let home = tempfile::tempdir().unwrap();
    let dir = &home.path().join("core");
    says(dir, &["init", "--office", "Core"]);
    let mut bytes = fs::read(dir.join("fasti.redb")).unwrap();
    // The version bytes of the two commit slots, as in redb's design document.
    (bytes[64], bytes[192]) = (4, 4);
    fs::write(dir.join("fasti.redb"), bytes).unwrap();
    let before = files(dir);
    for command in [&["repair"][..], &["repair", "--dry-run"], &["run", HTTP, LISTEN]] {
        refuses(dir, command, "redb file format that this program does not support: upgrade");
    }
    assert!(files(dir) == before);
}
