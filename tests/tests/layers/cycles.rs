//! Sibling modules must not import each other, directly or through other siblings, at any depth of any crate.
//!
//! A module counts together with its descendants. Imports between a parent and its children are allowed, but a
//! name that the parent only imports counts as a use of the module that defines it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::{is_for_tests, production_code};

/// A path such as `crate::a::B`, or the names that lead from the crate root to a module.
type Segments = Vec<String>;

/// The paths in one file.
#[derive(Default)]
struct Module {
    paths: Vec<Segments>,
    /// The paths of `use` items, by the name that they introduce.
    imports: BTreeMap<String, Segments>,
}

impl Module {
    fn parse(code: &str) -> Self {
        let tokens = tokens(code);
        let (mut module, mut rest) = (Self::default(), &tokens[..]);
        while let [first, after @ ..] = rest {
            match (*first, after.first()) {
                ("use", Some(_)) => rest = module.parse_tree(Vec::new(), after, true),
                (_, Some(&"::")) => rest = module.parse_tree(Vec::new(), rest, false),
                _ => rest = after,
            }
        }
        module
    }

    /// Parses a path or a `use` tree, and returns the remaining tokens.
    fn parse_tree<'a>(
        &mut self,
        mut path: Segments,
        mut tokens: &'a [&'a str],
        is_import: bool,
    ) -> &'a [&'a str] {
        while let [segment, "::", rest @ ..] = tokens {
            path.push((*segment).to_owned());
            tokens = rest;
        }
        let [last, rest @ ..] = tokens else { return tokens };
        tokens = rest;
        if *last == "{" {
            while let [next, rest @ ..] = tokens {
                match *next {
                    "}" => return rest,
                    "," => tokens = rest,
                    _ => tokens = self.parse_tree(path.clone(), tokens, is_import),
                }
            }
            return tokens;
        }
        if *last != "self" {
            path.push((*last).to_owned());
        }
        if is_import {
            let mut name = path.last().cloned().unwrap_or_default();
            if let ["as", alias, rest @ ..] = tokens {
                (name, tokens) = ((*alias).to_owned(), rest);
            }
            self.imports.insert(name, path.clone());
        }
        self.paths.push(path);
        tokens
    }
}

/// Splits code into words, `::` and single characters.
fn tokens(code: &str) -> Vec<&str> {
    let (mut tokens, mut rest) = (Vec::new(), code.trim_start());
    while let Some(first) = rest.chars().next() {
        let length = match rest.find(|c: char| !c.is_alphanumeric() && c != '_') {
            Some(0) if rest.starts_with("::") => 2,
            Some(0) => first.len_utf8(),
            word => word.unwrap_or(rest.len()),
        };
        tokens.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    tokens
}

/// The modules of one crate.
#[derive(Default)]
struct Crate(BTreeMap<Segments, Module>);

impl Crate {
    /// Bounds a chain of re-exports. An import such as `anyhow::anyhow` looks like an endless one.
    const HOPS_MAX: usize = 8;

    fn read(&mut self, directory: &Path, parent: &[String]) {
        for entry in std::fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_stem().unwrap().to_str().unwrap();
            let mut module = parent.to_vec();
            if !["lib", "mod"].contains(&name) {
                module.push(name.to_owned());
            }
            if path.is_dir() {
                self.read(&path, &module);
            } else if path.extension().is_some_and(|ext| ext == "rs") && !is_for_tests(&path) {
                self.0.insert(module, Module::parse(&production_code(&path)));
            }
        }
    }

    /// The module that defines what `path` names in module `from`.
    fn resolve(&self, from: &[String], path: &[String], hops: usize) -> Segments {
        let mut current = from.to_vec();
        for (index, segment) in path.iter().enumerate() {
            let child = [&current[..], std::slice::from_ref(segment)].concat();
            match segment.as_str() {
                "crate" => current.clear(),
                "super" => drop(current.pop()),
                "self" => {}
                _ if self.0.contains_key(&child) => current = child,
                name => {
                    let import = self.0.get(&current).and_then(|module| module.imports.get(name));
                    let Some(import) = import.filter(|_| hops < Self::HOPS_MAX) else { break };
                    return self.resolve(
                        &current,
                        &[import, &path[index + 1..]].concat(),
                        hops + 1,
                    );
                }
            }
        }
        current
    }

    /// For each module, the siblings that it or its descendants use.
    fn sibling_imports(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut graph = BTreeMap::<_, BTreeSet<_>>::new();
        for (from, module) in &self.0 {
            for path in &module.paths {
                let to = self.resolve(from, path, 0);
                if let Some(depth) = from.iter().zip(&to).position(|(a, b)| a != b) {
                    let siblings = graph.entry(from[..=depth].join("/")).or_default();
                    siblings.insert(to[..=depth].join("/"));
                }
            }
        }
        graph
    }

    /// The groups of siblings in which each reaches all others.
    fn cycles(&self) -> BTreeSet<String> {
        let graph = self.sibling_imports();
        let reachable = |start: &String| {
            let (mut seen, mut queue) = (BTreeSet::new(), vec![start.clone()]);
            while let Some(module) = queue.pop() {
                let imports = graph.get(&module).into_iter().flatten();
                queue.extend(imports.filter(|next| seen.insert(*next)).cloned());
            }
            seen
        };
        let groups = graph.keys().map(|module| {
            let group =
                reachable(module).into_iter().filter(|next| reachable(next).contains(module));
            group.cloned().collect::<Vec<_>>().join(", ")
        });
        groups.filter(|group| !group.is_empty()).collect()
    }
}

#[test]
fn sibling_modules_have_no_import_cycles() {
    let mut cycles = Vec::new();
    for entry in std::fs::read_dir("..").unwrap() {
        let directory = entry.unwrap().path();
        let mut modules = Crate::default();
        modules.read(&directory.join("src"), &[]);
        let name = directory.file_name().unwrap().display();
        cycles.extend(modules.cycles().iter().map(|cycle| format!("{name}: {cycle}")));
    }
    assert!(cycles.is_empty(), "these modules import each other: {cycles:#?}");
}

#[test]
fn finds_cycles_however_the_import_is_written() {
    let cycles = |b: &str| {
        let files = [
            ("", "pub use m::a::Exported;"),
            ("m", "use a::Imported; use anyhow::anyhow; struct Own;"),
            ("m/a", "use super::c::C;"),
            ("m/a/inner", ""),
            ("m/c", "use crate::m::b::B;"),
            ("m/b", b),
        ];
        let segments = |path: &str| path.split_terminator('/').map(str::to_owned).collect();
        let modules = files.map(|(path, code)| (segments(path), Module::parse(code)));
        Crate(modules.into()).cycles().into_iter().collect::<Vec<_>>()
    };
    for code in [
        "use super::a::A;",
        "use super::{Own, a::{self as other}};",
        "use crate::m::a::inner::*;",
        "use crate::Exported;",
        "use super::Imported;",
        "fn f() { super::a::run::<u8>(); }",
        "use crate::m; fn f() { m::a::run(); }",
    ] {
        assert_eq!(cycles(code), ["m/a, m/b, m/c"], "{code}");
    }
    for code in ["", "use super::{Own, anyhow};", "use other::a::A; fn f() { a::run(); }"] {
        assert_eq!(cycles(code), [""; 0], "{code}");
    }
}
