//! Inside a crate dependencies point one way: a folder, or a file beside the folders, uses what stands below it and nothing
//! above. Between crates Cargo sees to that.
#![allow(missing_docs, clippy::unwrap_used)]

mod cycles;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Crates, with their modules from the lowest to the highest; those in one line don't use each other.
const LAYERS: &[(&str, &[&str])] = &[
    (
        "calendar",
        &[
            "object encoding",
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
            "dates error item report",
            "format options table",
            "archive event_rows policy_rows",
            "file",
            "groups",
        ],
    ),
    ("webhook", &["delivery signature", "receiver"]),
    (
        "net",
        &[
            "endpoint proxy",
            "resolve websocket",
            "sockets",
            "key config wire addresses transport redial",
            "identity inbox pending",
            "event",
            "counters outbox",
            "shared lane handle",
            "join admission",
            "handler",
            "links",
            "behaviour",
            "driver",
            "start",
            "contact",
        ],
    ),
    (
        "core",
        &[
            "codec",
            "ids",
            "time mutation person level",
            "disk",
            "error",
            "log",
            "actor events",
            "approvals collection domain receipts",
            "approval booking",
            "retention",
            "statement",
            "membership",
            "replica systems",
            "model",
            "notice present",
            "state",
            "rules",
            "derive interpret policy_versions",
            "transaction",
            "evidence read_plan receipt_proof",
            "command",
            "step",
            "backup",
            "gossip",
            "views",
            "outbox",
            "handlers",
            "idempotency",
            "reader",
            "report",
            "machine",
        ],
    ),
    (
        "store",
        &[
            "error blocks",
            "sealed",
            "tables packed",
            "journal",
            "change snapshot",
            "reopenable",
            "renewal",
            "store",
            "backup scratch",
            "bundle",
        ],
    ),
    (
        "delivery",
        &[
            "target report envelope",
            "error",
            "reach outcome",
            "address tls import proxy",
            "http",
            "oauth",
            "remote",
            "webhook brokers caldav cloud mirror mail published folder",
            "system",
            "deliverer",
        ],
    ),
    (
        "api",
        &[
            "http readers services yielding",
            "node doctor",
            "handle",
            "batches piecewise slices",
            "listing",
            "access",
            "state",
            "guard",
            "v1 caldav page openapi",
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
            "main",
        ],
    ),
    ("node", &["folder", "runtime", "embed", "args", "daemon cli cluster", "demo", "main"]),
];

/// Uses that break the rule, and may only become fewer: from which module, of which.
const EXCEPTIONS: [(&str, &str, &str); 0] = [];

/// Whether a file is declared for tests alone, in the one above it.
fn is_for_tests(path: &Path) -> bool {
    let name = path.file_stem().unwrap().to_str().unwrap();
    let folder = path.parent().unwrap();
    let above = [folder.with_extension("rs"), folder.join("lib.rs")];
    above.iter().filter_map(|it| std::fs::read_to_string(it).ok()).any(|text| {
        let mods = ["mod", "pub(crate) mod"];
        mods.iter().any(|it| text.contains(&format!("#[cfg(test)]\n{it} {name};")))
    })
}

/// A file's source, without comments and tests.
fn production_code(path: &Path) -> String {
    let text = std::fs::read_to_string(path).unwrap();
    let mut lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines();
    let mut code = String::new();
    while let Some(line) = lines.next() {
        match line.trim() {
            "#[cfg(test)]" => drop(lines.next()),
            line => code.extend([line.split("//").next().unwrap(), "\n"]),
        }
    }
    code
}

/// The sources of each top module, without comments and tests.
fn modules(source: &Path) -> BTreeMap<String, String> {
    let mut modules = BTreeMap::new();
    let mut folders = vec![(None::<String>, source.to_owned())];
    while let Some((of, folder)) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
            let module = of.clone().unwrap_or(name);
            if path.is_dir() {
                folders.push((Some(module), path));
            } else if path.extension().is_some_and(|it| it == "rs") && !is_for_tests(&path) {
                let all: &mut String = modules.entry(module).or_default();
                all.push_str(&production_code(&path));
            }
        }
    }
    modules
}

/// What stands right behind each `crate::`.
fn uses(code: &str) -> BTreeSet<String> {
    let word = |text: &str| {
        text.trim_start()
            .split(|it: char| !it.is_alphanumeric() && it != '_')
            .next()
            .unwrap()
            .to_owned()
    };
    let mut found = BTreeSet::new();
    for rest in code.split("crate::").skip(1) {
        let Some(group) = rest.strip_prefix('{') else {
            found.insert(word(rest));
            continue;
        };
        let (mut depth, mut from) = (1, 0);
        for (at, it) in group.char_indices() {
            depth += i32::from(it == '{') - i32::from(it == '}');
            if depth == 0 || depth == 1 && it == ',' {
                found.insert(word(&group[from..at]));
                from = at + 1;
            }
            if depth == 0 {
                break;
            }
        }
    }
    found.remove("");
    found
}

#[test]
fn modules_use_what_stands_below_them() {
    for &(name, layers) in LAYERS {
        let mut modules = modules(&Path::new("..").join(name).join("src"));
        let root = modules.remove("lib").unwrap();
        // What the crate gives to others is named without its module.
        let exported = |module: &str| {
            let lines = root.split(';').filter(|it| it.contains(&format!("pub use {module}::")));
            lines.collect::<String>()
        };
        let height: BTreeMap<&str, usize> = layers
            .iter()
            .enumerate()
            .flat_map(|(at, modules)| modules.split(' ').map(move |it| (it, at)))
            .collect();
        for (module, code) in &modules {
            let own = height.get(&**module);
            let own = own.unwrap_or_else(|| panic!("{name}: {module} has no place in LAYERS"));
            for used in uses(code) {
                let used = match height.get_key_value(&*used) {
                    Some((used, _)) => *used,
                    None => {
                        let mut of = height.keys().filter(|it| exported(it).contains(&*used));
                        of.next().unwrap_or_else(|| panic!("{name}: {module} uses {used}: whose?"))
                    }
                };
                assert!(
                    used == module
                        || height[used] < *own
                        || EXCEPTIONS.contains(&(name, module, used)),
                    "{name}: {module} uses {used}, which does not stand below it"
                );
            }
        }
    }
}

/// `statement` names the calendar's types because it defines the wire format, and these modules see only it.
#[test]
fn replication_knows_nothing_about_calendars() {
    let calendar = ["approvals", "booking", "events", "present", "retention", "rules", "state"];
    let modules = modules(Path::new("../core/src"));
    for module in ["log", "membership", "replica", "gossip"] {
        let (code, used) = (&modules[module], uses(&modules[module]));
        assert!(calendar.iter().all(|name| !used.contains(*name)), "{module} uses {used:?}");
        assert!(!code.contains("fasti_calendar"), "{module} uses fasti_calendar");
    }
}
