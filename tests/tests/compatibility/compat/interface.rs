//! Reads the external interface from a binary: HTTP API, command line, configuration keys and metrics.
//! Also reads the Python client's interface from its source.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use fasti_tests::{Cluster, Fasti, System, tests_dir, wait_for};
use serde_json::Value;

/// Facts by subject. A compatible release keeps all facts and may add more.
///
/// For JSON, `name:type` is a field, `name=value` an enum value, `name!` a field that a response always has, and
/// `name?` one that a request may omit.
#[derive(Default)]
pub(super) struct Interface(BTreeMap<String, BTreeSet<String>>);

impl Interface {
    pub(super) fn of(fasti: &Fasti) -> Self {
        let mut interface = Self::default();
        let empty = tempfile::tempdir().unwrap();
        interface.command(fasti, empty.path(), &[]);
        interface.configuration(fasti, empty.path());

        // Some metrics appear only with a peer, a subscription or a finished backup.
        let receiver = System::start(0).unwrap();
        let backups = tempfile::tempdir().unwrap();
        let mut cluster = Cluster::of(fasti, &["Denver", "Boston"]).unwrap();
        let node = &mut cluster.nodes[0];
        node.stop().unwrap();
        node.run_with(&["--http", "127.0.0.1:0", "--backup-dir", backups.path().to_str().unwrap()]);
        node.start().unwrap();
        let webhook = serde_json::json!({ "name": "CRM", "callback_url": receiver.url });
        node.api().send("POST", "/v1/subscriptions", &webhook).unwrap();
        let is_ready = || {
            let status = node.api().get("/v1/status")?;
            Ok(!status["clock"].is_null() && !status["backups"]["last"].is_null())
        };
        wait_for("a peer's clock and a backup", is_ready).unwrap();
        interface.metrics(&node.api().text("/metrics").unwrap());
        interface.routes(&node.api().get("/v1/openapi.json").unwrap());
        interface
    }

    /// Adds the commands that have a new name, as the binary answers to their old one.
    pub(super) fn with_old_names(mut self, fasti: &Fasti) -> Self {
        let empty = tempfile::tempdir().unwrap();
        for (old, new) in [("keep", "retention"), ("system", "subscription")] {
            self.command(fasti, empty.path(), &[old]);
            assert_eq!(self.0[&format!("fasti {old}")], self.0[&format!("fasti {new}")]);
            // Earlier releases list the new name as the alias.
            assert!(self.0["fasti"].contains(&format!("{new}|{old}")));
            self.add("fasti", &format!("{old}|{new}"));
        }
        self
    }

    /// The classes, attributes and arguments of the Python client in a source tree.
    pub(super) fn of_python_client(source: &Path) -> Self {
        let output = Command::new("python3")
            .arg("-B")
            .arg(tests_dir().join("tests/compatibility/compat/python_interface.py"))
            .env("PYTHONPATH", source.join("examples/python"))
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let mut interface = Self::default();
        for line in String::from_utf8(output.stdout).unwrap().lines() {
            let (subject, facts) = line.split_once('\t').unwrap();
            facts.split(' ').for_each(|fact| interface.add(subject, fact));
        }
        interface
    }

    /// One line per subject: the subject, a tab, and its facts.
    pub(super) fn to_text(&self) -> String {
        let line = |(subject, facts): (&String, &BTreeSet<String>)| {
            format!("{subject}\t{}\n", Vec::from_iter(facts.iter().cloned()).join(" "))
        };
        self.0.iter().map(line).collect()
    }

    /// The facts in a recorded text that this interface lacks.
    pub(super) fn missing(&self, recorded: &str) -> Vec<String> {
        let mut missing = Vec::new();
        for line in recorded.lines() {
            let (subject, facts) = line.split_once('\t').unwrap();
            let has = |fact: &str| self.0.get(subject).is_some_and(|facts| facts.contains(fact));
            let lost = facts.split(' ').filter(|fact| !has(fact));
            missing.extend(lost.map(|fact| format!("{subject}: {fact}")));
        }
        missing
    }

    fn add(&mut self, subject: &str, fact: &str) {
        self.0.entry(subject.into()).or_default().insert(fact.replace(' ', "_"));
    }

    /// Parses the short help of a command and of its subcommands.
    fn command(&mut self, fasti: &Fasti, dir: &Path, path: &[&str]) {
        let subject = [&["fasti"], path].concat().join(" ");
        let help = fasti.prints(dir, &[path, &["-h"]].concat());
        // Unwrap continuation lines, which are indented further than any flag.
        let help = help.split_once("Usage:").unwrap().1.replace("\n       ", " ");
        let mut position = 0;
        for line in help.lines().skip(1).filter(|line| line.starts_with("  ")) {
            let words: Vec<&str> = line.split_whitespace().collect();
            let mut name = words[0].to_owned();
            if name.starts_with('-') {
                for flag in words.iter().take_while(|word| word.starts_with('-')) {
                    name = flag.trim_end_matches([',', '.']).into();
                    self.add(&subject, &name);
                }
            } else if name.starts_with(['<', '[']) {
                position += 1;
                name = format!("argument{position}");
                self.add(&subject, &name);
            } else if name != "help" {
                self.command(fasti, dir, &[path, &[words[0]]].concat());
            }
            let line = words.join(" ");
            let after = |start: &str| line.split_once(start)?.1.split([']', '=']).next();
            for value in after("[possible values: ").iter().flat_map(|list| list.split(", ")) {
                self.add(&subject, &format!("{name}={value}"));
            }
            for alias in
                after("[alias: ").or(after("[aliases: ")).iter().flat_map(|list| list.split(", "))
            {
                self.add(&subject, &format!("{name}|{alias}"));
            }
            if let Some(variable) = after("[env: ") {
                self.add("environment", variable);
            }
        }
    }

    /// Tries each flag of `fasti run` as a key. The value has the wrong type, so no node starts.
    fn configuration(&mut self, fasti: &Fasti, dir: &Path) {
        let (file, flags) = (dir.join("fasti.toml"), self.0["fasti run"].clone());
        for key in flags.iter().filter_map(|flag| flag.strip_prefix("--")) {
            fs::write(&file, format!("{key:?} = {{}}")).unwrap();
            let output = fasti.says(dir, &["run", "--config", file.to_str().unwrap()]).unwrap();
            if ["takes", "must be"].iter().any(|verb| output.err.contains(&format!("{key} {verb}")))
            {
                self.add("configuration", key);
            }
        }
    }

    fn metrics(&mut self, text: &str) {
        for line in text.lines().filter(|line| !line.starts_with("# HELP")) {
            if let Some(declaration) = line.strip_prefix("# TYPE ") {
                let (name, kind) = declaration.split_once(' ').unwrap();
                self.add(&format!("metric {name}"), kind);
            } else if let Some((name, labels)) = line.split_once('{') {
                for (label, _) in labels.split(',').filter_map(|pair| pair.split_once('=')) {
                    self.add(&format!("metric {name}"), &format!("label:{label}"));
                }
            }
        }
    }

    /// The API's own tests check that its routes and responses match this OpenAPI document.
    fn routes(&mut self, root: &Value) {
        let mut walk = Walk { interface: self, root, is_request: false, stack: Vec::new() };
        walk.schema("error", "body", &root["components"]["schemas"]["Problem"]);
        for (path, item) in members(&root["paths"]) {
            for (method, operation) in members(item).filter(|(key, _)| *key != "parameters") {
                let route = format!("{} {path}", method.to_uppercase());
                walk.is_request = true;
                for parameter in items(&item["parameters"]).chain(items(&operation["parameters"])) {
                    let parameter = resolve(root, parameter);
                    walk.schema(&route, parameter["name"].as_str().unwrap(), &parameter["schema"]);
                }
                walk.body(&route, "request", &operation["requestBody"]);
                walk.is_request = false;
                for (status, response) in members(&operation["responses"]) {
                    if status.as_str() < "400" {
                        walk.interface.add(&route, status);
                        walk.body(&route, status, response);
                    }
                }
            }
        }
    }
}

/// Flattens JSON schemas, so that renaming or regrouping them changes no fact.
struct Walk<'a> {
    interface: &'a mut Interface,
    root: &'a Value,
    is_request: bool,
    /// The references being expanded, to stop at recursive schemas.
    stack: Vec<&'a str>,
}

impl<'a> Walk<'a> {
    fn body(&mut self, route: &str, name: &str, body: &'a Value) {
        for (media_type, content) in members(&resolve(self.root, body)["content"]) {
            self.interface.add(route, &format!("{name}:{media_type}"));
            self.schema(route, name, &content["schema"]);
        }
    }

    fn schema(&mut self, subject: &str, name: &str, schema: &'a Value) {
        if let Some(reference) = schema["$ref"].as_str().filter(|path| !self.stack.contains(path)) {
            self.stack.push(reference);
            self.schema(subject, name, resolve(self.root, schema));
            self.stack.pop();
        }
        for part in ["allOf", "anyOf", "oneOf"].iter().flat_map(|key| items(&schema[key])) {
            self.schema(subject, name, part);
        }
        for kind in items(&schema["type"]).chain([&schema["type"]]).filter_map(Value::as_str) {
            self.interface.add(subject, &format!("{name}:{kind}"));
        }
        for value in items(&schema["enum"]).chain([&schema["const"]]).filter_map(Value::as_str) {
            self.interface.add(subject, &format!("{name}={value}"));
        }
        for element in ["items", "additionalProperties"].iter().filter_map(|key| schema.get(key)) {
            self.schema(subject, &format!("{name}[]"), element);
        }
        let subject = format!("{subject} {name}");
        for (field, property) in members(&schema["properties"]) {
            match (self.is_request, items(&schema["required"]).any(|name| name == field)) {
                (true, false) => self.interface.add(&subject, &format!("{field}?")),
                (false, true) => self.interface.add(&subject, &format!("{field}!")),
                _ => {}
            }
            self.schema(&subject, field, property);
        }
    }
}

fn resolve<'a>(root: &'a Value, value: &'a Value) -> &'a Value {
    value["$ref"].as_str().map_or(value, |path| root.pointer(&path[1..]).unwrap())
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}
