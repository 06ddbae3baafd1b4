//! Inside a crate dependencies point one way: a folder, or a file beside the folders, uses what stands below it and nothing
//! above. Between crates Cargo sees to that.
#![allow(missing_docs, clippy::unwrap_used)]

mod center;
mod cycles;
mod imports;
mod web;

use std::collections::BTreeSet;

use imports::Crate;

/// Crates and folders, with their modules from lowest to highest. Modules in one string do not use each other.
/// Other folders have no fixed order, but `cycles` covers them.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "calendar",
        &[
            "object encoding html three_way",
            "patch recurrence",
            "zone",
            "duration normalize",
            "occurrences",
            "agenda split ical",
            "diagnostics merge",
            "reader",
        ],
    ),
    (
        "import",
        &[
            "dates earlier_row item",
            "status",
            "clock mapping reading twins",
            "error options",
            "report",
            "format",
            "archive",
            "table",
            "baseline",
            "summary",
            "output",
            "event_rows policy_rows revision",
            "spreadsheet workbook",
            "file",
            "survey",
            "private_rows",
            "recognition",
            "groups",
        ],
    ),
    (
        "document",
        &[
            "ancestors error json paths",
            "operations unfinished wire",
            "check origin",
            "draft network",
        ],
    ),
    ("webhook", &["delivery signature", "receiver"]),
    (
        "net",
        &[
            "endpoint expected_key proxy",
            "resolve websocket",
            "sockets",
            "key config wire addresses transport redial",
            "identity inbox members_only pending",
            "event",
            "counters outbox",
            "shared lane handle",
            "join admission",
            "handler dial_report",
            "links",
            "behaviour",
            "driver",
            "start",
            "contact",
        ],
    ),
    ("replication", &["log", "bodies notice", "statement", "membership", "replica", "gossip"]),
    (
        "state",
        &[
            "approvals caching retention settings",
            "present",
            "calendars",
            "rules",
            "backup derive snapshot",
        ],
    ),
    (
        "write",
        &["authorship interpret", "open_conflicts reason", "watch", "transaction", "handlers"],
    ),
    (
        "store",
        &[
            "error blocks",
            "checksum condition",
            "pages",
            "tables packed",
            "journal flush young",
            "opening",
            "change snapshot",
            "reopenable",
            "renewal integrity",
            "store",
            "backup scratch salvage",
            "bundle",
        ],
    ),
    (
        "outbound",
        &[
            "digest envelope report target testing",
            "error",
            "dial file_access reach outcome",
            "address tls import proxy attempt_log",
            "http",
            "oauth",
        ],
    ),
    ("connectors", &["resumed watermark", "remote", "caldav cloud mirror published"]),
    ("delivery", &["add_ons webhook brokers folder", "system", "deliverer"]),
    (
        "api",
        &[
            "conflict document files http readers services text_cache yielding",
            "doctor inventory network_document",
            "handle",
            "client token_expiry",
            "duties listing missing_policies network_keeper overdue resources",
            "drafts",
            "access",
            "state",
            "guard stored",
            "v1 caldav absent page openapi demo",
            "routes",
            "server",
            "testing",
        ],
    ),
    (
        "sim",
        &[
            "rng trace entries memo measure scenario mutation",
            "world",
            "oracles",
            "life",
            "run",
            "settling",
            "main",
        ],
    ),
    ("runtime", &["folder", "stored", "runtime", "embed", "program"]),
    ("node", &["args", "daemon cli cluster", "demo", "main"]),
];

#[test]
fn modules_use_only_lower_layers() {
    let mut errors = Vec::new();
    for &(folder, layers) in LAYERS {
        let path: Vec<&str> = folder.split('/').collect();
        let modules = Crate::open(path[0]);
        let imports = modules.sibling_imports();
        let layer = |module: &str| {
            let name = module.rsplit('/').next().unwrap();
            layers.iter().position(|layer| layer.split(' ').any(|listed| listed == name))
        };
        for module in modules.0.keys() {
            if module.split_last().is_none_or(|(_, parent)| *parent != path[1..]) {
                continue;
            }
            let module = module.join("/");
            let Some(own) = layer(&module) else {
                errors.push(format!("{folder}: add {module} to LAYERS"));
                continue;
            };
            let used = imports.get(&module).into_iter().flatten();
            for used in used.filter(|used| layer(used) >= Some(own)) {
                errors.push(format!("{folder}: {module} uses {used}, which is not below it"));
            }
        }
    }
    assert!(errors.is_empty(), "{errors:#?}");
}

/// That module is undocumented, so any release of Automerge may change it.
#[test]
fn only_one_module_of_a_crate_imports_automerges_legacy_types() {
    let mut importers = Vec::new();
    for name in crate_names() {
        for (segments, module) in &Crate::open(&name).0 {
            if module.paths.iter().any(|path| path.join("::").starts_with("automerge::legacy")) {
                importers.push(format!("{name}/{}", segments.join("/")));
            }
        }
    }

    importers.sort();
    assert_eq!(importers, ["document/operations", "events/document", "fuzz/changes"]);
}

/// An office has one zone, and every part has the same rules for it.
#[test]
fn only_listed_modules_read_the_machines_time_zones() {
    const READS_ZONE: [&str; 3] = ["TimeZone::system", "TimeZone::try_system", "Zoned::now"];
    const READS_DATABASE: [&str; 4] =
        ["TimeZone::get(", ".in_tz(", "tz::db", "TimeZoneDatabase::from_"];
    const MAY_READ_ZONE: [&str; 3] = [
        // The default of the office's zone.
        "runtime/src/runtime/office_zone.rs",
        // The zone of the command line's user.
        "node/src/args/times.rs",
        // A syslog header has no zone, and the machine's daemon reads it in its own.
        "runtime/src/folder/audit.rs",
    ];

    let crates = std::fs::read_dir("..").unwrap().map(|entry| entry.unwrap().path().join("src"));
    let mut paths: Vec<_> = crates.collect();
    let mut readers = Vec::new();
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let code = std::fs::read_to_string(&path).unwrap();
            let database = READS_DATABASE.iter().find(|call| code.contains(**call));
            assert_eq!(database, None, "{} must use the bundled database", path.display());
            if READS_ZONE.iter().any(|call| code.contains(call)) {
                readers.push(path);
            }
        }
    }

    let is_listed = |path: &std::path::PathBuf| MAY_READ_ZONE.iter().any(|end| path.ends_with(end));
    assert!(readers.iter().all(is_listed), "use the office's zone: {readers:#?}");
    assert_eq!(readers.len(), MAY_READ_ZONE.len(), "{readers:#?}");
}

/// Only `statement` and `bodies` name the calendar's types, because they define the wire format.
#[test]
fn replication_knows_nothing_about_calendars() {
    let replication = Crate::open("replication");
    for (name, module) in &replication.0 {
        if name.first().is_none_or(|part| part == "statement" || part == "bodies") {
            continue;
        }
        for path in &module.paths {
            let is_body =
                replication.named(name, path).first().is_some_and(|used| used == "bodies");
            let is_field = path.join("::").starts_with("fasti_base::field");
            assert!(!is_body && !is_field, "{name:?} uses {path:?}");
        }
    }
}

#[test]
fn the_lower_crates_depend_only_on_what_their_design_allows() {
    for (name, ours, uses_automerge) in [
        ("base", &[][..], false),
        ("replication", &["base"], false),
        ("booking", &["base", "replication"], false),
        ("events", &["base", "calendar"], true),
        ("policy", &["base", "calendar", "events"], false),
        ("document", &["events"], true),
    ] {
        let names = dependencies(name);
        let found = Vec::from_iter(names.iter().filter_map(|name| name.strip_prefix("fasti-")));
        let has_automerge = names.iter().any(|name| name == "automerge");
        assert_eq!((&found[..], has_automerge), (ours, uses_automerge), "{name}");
    }
}

/// Cargo refuses only a cycle, so it would let one of `outbox`, `reports` and `write` use another.
#[test]
fn the_cores_crates_depend_only_on_lower_layers() {
    const FOUNDATIONS: &[&str] =
        &["base", "booking", "calendar", "events", "policy", "replication"];
    const CORE_LAYERS: [&[&str]; 5] =
        [&["model"], &["state"], &["query"], &["outbox", "reports", "write"], &["core"]];

    let mut allowed = FOUNDATIONS.to_vec();
    for layer in CORE_LAYERS {
        for name in layer {
            for used in reachable_crates(name) {
                assert!(allowed.contains(&used.as_str()), "{name} depends on {used}");
            }
        }
        allowed.extend(layer);
    }
}

/// The API sends requests to the engine. It must be unable to name a handler, whatever its features.
#[test]
fn the_api_depends_on_neither_the_machine_nor_the_handlers() {
    let used = reachable_crates("api");
    assert!(used.contains("model"), "{used:?}");
    assert!(!used.contains("core") && !used.contains("write"), "{used:?}");
}

/// The names in a crate's `[dependencies]`, including the optional ones.
fn dependencies(name: &str) -> Vec<String> {
    let manifest = fasti_tests::tests_dir().join(format!("../crates/{name}/Cargo.toml"));
    let manifest = std::fs::read_to_string(manifest).unwrap();
    let section = manifest.split("\n[").find(|section| section.starts_with("dependencies]"));

    let lines = section.unwrap_or_default().lines();
    lines.filter_map(|line| line.split(['.', ' ']).next()).map(str::to_owned).collect()
}

/// Fasti's crates that a crate depends on, directly or through others.
fn reachable_crates(name: &str) -> BTreeSet<String> {
    let mut reached = BTreeSet::new();
    for dependency in dependencies(name) {
        if let Some(ours) = dependency.strip_prefix("fasti-") {
            reached.insert(ours.to_owned());
            reached.extend(reachable_crates(ours));
        }
    }
    reached
}

/// The names of the folders in `crates`.
fn crate_names() -> impl Iterator<Item = String> {
    let entries = std::fs::read_dir("..").unwrap().map(Result::unwrap);
    let folders = entries.filter(|entry| entry.path().is_dir());
    folders.map(|folder| folder.file_name().into_string().unwrap())
}
