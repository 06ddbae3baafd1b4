//! The center builds without the add-ons, so only a few listed modules may use one.

use super::imports::{Crate, Module};

const ADD_ON_CRATES: [&str; 3] = ["connectors", "import", "mail"];

/// The add-ons inside of other crates, with their descendants.
const ADD_ON_MODULES: [&str; 9] = [
    "api/caldav",
    "api/routes/calendar_apps",
    "api/stored",
    "api/v1/export",
    "api/v1/import",
    "delivery/add_ons/notices",
    "delivery/add_ons/present",
    "node/cli/calls/import",
    "runtime/runtime/notices",
];

/// The center's modules that use an add-on, behind the feature `add-ons`.
const GATES: [&str; 6] = [
    "api/routes",
    "delivery/add_ons",
    "node/args/import",
    "node/cli/calls/event",
    "node/cli/calls/policy",
    "runtime/runtime/node",
];

fn is_add_on(module: &str) -> bool {
    let mut add_ons = ADD_ON_CRATES.iter().chain(&ADD_ON_MODULES);
    add_ons.any(|add_on| format!("{module}/").starts_with(&format!("{add_on}/")))
}

fn full_name(crate_name: &str, module: &[String]) -> String {
    [&[crate_name.to_owned()], module].concat().join("/")
}

/// The modules of a crate that belong to the center, and use an add-on.
fn users_of_add_ons(crate_name: &str, modules: &Crate) -> Vec<String> {
    let mut users = Vec::new();
    for (name, module) in &modules.0 {
        let names_add_on = |path: &Vec<String>| match path[0].strip_prefix("fasti_") {
            Some(other_crate) => is_add_on(other_crate),
            None => is_add_on(&full_name(crate_name, &modules.named(name, path))),
        };
        let user = full_name(crate_name, name);
        if !is_add_on(&user) && module.paths.iter().any(names_add_on) {
            users.push(user);
        }
    }
    users
}

#[test]
fn only_the_gates_use_an_add_on() {
    let mut users: Vec<String> = super::crate_names()
        .flat_map(|name| users_of_add_ons(&name, &Crate::open(&name)))
        .collect();
    users.sort();
    assert_eq!(users, GATES, "the center must build without the add-ons");
}

#[test]
fn finds_a_new_import_of_an_add_on() {
    let users = |code: &str| {
        let files = [("", ""), ("caldav", "use fasti_import::Item;"), ("duties", code)];
        let segments = |path: &str| path.split_terminator('/').map(str::to_owned).collect();
        let modules = files.map(|(path, code)| (segments(path), Module::parse(code)));
        users_of_add_ons("api", &Crate(modules.into()))
    };
    for code in
        ["use fasti_mail::Mail;", "use crate::caldav::View;", "fn f() { super::caldav::serve(); }"]
    {
        assert_eq!(users(code), ["api/duties"], "{code}");
    }
    assert_eq!(users("use fasti_model::command::ItemImport;"), [""; 0]);
}

#[test]
fn the_center_has_add_on_crates_only_as_optional_dependencies() {
    for name in super::crate_names().filter(|name| name != "web" && !is_add_on(name)) {
        let manifest = std::fs::read_to_string(format!("../{name}/Cargo.toml")).unwrap();
        for line in manifest.lines() {
            let dependency =
                line.strip_prefix("fasti-").and_then(|rest| rest.split(['.', ' ']).next());
            if dependency.is_some_and(is_add_on) {
                assert!(line.contains("optional = true"), "{name}: {line}");
            }
        }
    }
}
