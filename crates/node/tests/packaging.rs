//! What the package brings along fits the program: its files are there, systemd takes the unit, and the program takes the
//! arguments that it has.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use clap::Parser as _;
use fasti_node::args::{Call, Cli};

const UNIT: &str = include_str!("../packaging/systemd/fasti.service");
const BACKUP: &str = include_str!("../packaging/systemd/fasti-backup.service");

fn setting(name: &str) -> &'static str {
    let of_it = |line: &'static str| line.strip_prefix(name)?.strip_prefix('=');
    UNIT.lines().find_map(of_it).unwrap_or_else(|| panic!("the unit has no {name}"))
}

#[test]
fn the_program_takes_the_arguments_of_the_unit() {
    let cli = Cli::try_parse_from(setting("ExecStart").split_whitespace()).unwrap();
    let Call::Run(run) = cli.call else { panic!("{:?}", cli.call) };
    assert_eq!(run.config.as_deref(), Some(Path::new("/etc/fasti/fasti.toml")));
}

#[test]
fn the_unit_waits_for_what_init_makes() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("fasti");
    let awaited = Path::new(setting("ConditionPathExists"));
    let awaited = dir.join(awaited.strip_prefix("/var/lib/fasti").unwrap());
    assert!(!awaited.exists());
    let made = Command::new(env!("CARGO_BIN_EXE_fasti"))
        .args(["init", "--office", "Denver", "--dir"])
        .arg(&dir)
        .output()
        .unwrap();
    assert!(made.status.success(), "{made:?}");
    assert!(awaited.exists());
}

#[test]
#[ignore = "needs systemd-analyze"]
fn systemd_takes_the_units() {
    let ask = |args: &[&str]| Command::new("systemd-analyze").args(args).output();
    let folder = tempfile::tempdir().unwrap();
    let timer = include_str!("../packaging/systemd/fasti-backup.timer");
    let units =
        [("fasti.service", UNIT), ("fasti-backup.service", BACKUP), ("fasti-backup.timer", timer)];
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/backup");
    for (name, unit) in units {
        // Programs and manual pages are looked for.
        let here = unit
            .replace("/usr/bin/fasti", env!("CARGO_BIN_EXE_fasti"))
            .replace("/usr/lib/fasti/backup", script)
            .replace("man:fasti-run(1) ", "")
            .replace("man:fasti-backup(1) ", "");
        fs::write(folder.path().join(name), here).unwrap();
    }
    let files = units.map(|(name, _)| folder.path().join(name));
    let files = files.iter().map(|file| file.to_str().unwrap());
    let said = ask(&["verify"].into_iter().chain(files).collect::<Vec<_>>()).unwrap();
    let text = String::from_utf8_lossy(&said.stderr);
    assert!(said.status.success() && text.trim().is_empty(), "{text}");
}

#[test]
#[ignore = "needs find and coreutils"]
fn backups_are_private_and_the_oldest_go() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, backups) = (folder.path().join("denver"), folder.path().join("backups"));
    fs::create_dir(&backups).unwrap();
    let program = Path::new(env!("CARGO_BIN_EXE_fasti"));
    let path = format!("{}:/usr/bin:/bin", program.parent().unwrap().display());
    let call = |program: &Path, args: &[&str]| {
        let done =
            Command::new(program).args(args).env("FASTI_DIR", &dir).env("PATH", &path).output();
        let done = done.unwrap();
        assert!(done.status.success(), "{done:?}");
    };
    call(program, &["init", "--office", "Denver"]);
    for day in 1..=4 {
        fs::write(backups.join(format!("fasti-2024-04-0{day}T000000Z.backup")), "old").unwrap();
    }
    fs::write(backups.join("notes"), "not one of them").unwrap();
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/backup");
    call(&script, &[backups.to_str().unwrap(), "3"]);
    let mut names: Vec<String> = fs::read_dir(&backups)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap())
        .collect();
    names.sort();
    let [third, fourth, new, notes] = &names[..] else { panic!("{names:?}") };
    assert!(third.contains("04-03") && fourth.contains("04-04") && notes == "notes", "{names:?}");
    let new = backups.join(new);
    call(program, &["restore", "--check", new.to_str().unwrap()]);
    assert_eq!(new.metadata().unwrap().permissions().mode() & 0o777, 0o600);
}

/// Where a package's files come from and go to.
fn packed(list: &toml::Value) -> BTreeMap<String, String> {
    let text = |value: &toml::Value| value.as_str().unwrap().trim_start_matches('/').to_owned();
    let assets = list["assets"].as_array().unwrap().iter();
    let pair = |it: &toml::Value| match it.as_array() {
        Some(fields) => (text(&fields[0]), text(&fields[1])),
        None => (text(&it["source"]), text(&it["dest"])),
    };
    assets.map(pair).collect()
}

#[test]
fn both_packages_hold_the_same_and_it_is_there() {
    let manifest: toml::Table = include_str!("../Cargo.toml").parse().unwrap();
    let metadata = &manifest["package"]["metadata"];
    let (deb, rpm) = (packed(&metadata["deb"]), packed(&metadata["generate-rpm"]));
    // The program, without what debuggers read; each distribution's own customs.
    let own = ["fasti", "fasti.zsh", "changelog.Debian.gz", "lintian-overrides", "*", "copyright"];
    let common = |list: &BTreeMap<String, String>| {
        let mut list = list.clone();
        list.retain(|source, _| !own.contains(&source.rsplit('/').next().unwrap()));
        list
    };
    assert!(common(&deb).len() > 8);
    assert_eq!(common(&deb), common(&rpm));
    let scripts = ["deb", "generate-rpm"].map(|it| metadata[it].as_table().unwrap().iter());
    let scripts = scripts
        .into_iter()
        .flatten()
        .filter(|(name, _)| name.contains("install_script") || *name == "maintainer-scripts");
    let scripts = scripts.map(|(_, path)| path.as_str().unwrap().to_owned());
    for source in deb.into_keys().chain(rpm.into_keys()).chain(scripts) {
        // What is built first: see packaging/make.
        if source.starts_with("target/release/") {
            continue;
        }
        let path = source.split('*').next().unwrap();
        assert!(Path::new(env!("CARGO_MANIFEST_DIR")).join(path).exists(), "{source}");
    }
}
