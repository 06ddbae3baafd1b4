//! Finds the modules that each module of a crate uses, by reading its source.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// A path such as `crate::a::B`, or the names that lead from the crate root to a module.
type Segments = Vec<String>;

/// The paths in one file.
#[derive(Default)]
pub(super) struct Module {
    pub(super) paths: Vec<Segments>,
    /// The paths of `use` items, by the name that they introduce.
    imports: BTreeMap<String, Segments>,
    /// The names of the items that it defines.
    items: BTreeSet<String>,
}

impl Module {
    pub(super) fn parse(code: &str) -> Self {
        let tokens = tokens(code);
        let (mut module, mut rest) = (Self::default(), &tokens[..]);
        while let [first, after @ ..] = rest {
            match (*first, after.first()) {
                ("use", Some(_)) => rest = module.parse_tree(Vec::new(), after, true),
                ("struct" | "enum" | "trait" | "type" | "const" | "fn", Some(name)) => {
                    module.items.insert((*name).to_owned());
                    rest = after;
                }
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
pub(super) struct Crate(pub(super) BTreeMap<Segments, Module>);

impl Crate {
    /// Bounds a chain of re-exports. An import such as `anyhow::anyhow` looks like an endless one.
    const HOPS_MAX: usize = 8;

    pub(super) fn open(name: &str) -> Self {
        let mut modules = Self::default();
        modules.read(&Path::new("..").join(name).join("src"), &[]);
        modules
    }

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

    /// The last module that `path` spells out, which may only re-export the item.
    pub(super) fn named(&self, from: &[String], path: &[String]) -> Segments {
        self.resolve(from, path, Self::HOPS_MAX)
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
                    let Some(module) = self.0.get(&current).filter(|_| hops < Self::HOPS_MAX)
                    else {
                        break;
                    };
                    let Some(import) = module.imports.get(name) else {
                        let globs = module
                            .paths
                            .iter()
                            .filter(|path| path.last().is_some_and(|last| last == "*"));
                        let mut sources = globs.map(|glob| self.named(&current, glob));
                        let defines = |source: &Segments| {
                            self.0.get(source).is_some_and(|module| module.items.contains(name))
                        };
                        return sources.find(defines).unwrap_or(current.clone());
                    };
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
    pub(super) fn sibling_imports(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut graph = BTreeMap::<_, BTreeSet<_>>::new();
        for (from, module) in &self.0 {
            let paths = module.paths.iter();
            for to in paths.flat_map(|path| [self.named(from, path), self.resolve(from, path, 0)]) {
                if let Some(depth) = from.iter().zip(&to).position(|(a, b)| a != b) {
                    let siblings = graph.entry(from[..=depth].join("/")).or_default();
                    siblings.insert(to[..=depth].join("/"));
                }
            }
        }
        graph
    }

    /// The groups of siblings in which each reaches all others.
    pub(super) fn cycles(&self) -> BTreeSet<String> {
        cycles_in(&self.sibling_imports())
    }
}

/// The groups in which each module reaches all others. `graph` has each module's imports.
pub(super) fn cycles_in(graph: &BTreeMap<String, BTreeSet<String>>) -> BTreeSet<String> {
    let reachable = |start: &String| {
        let (mut seen, mut queue) = (BTreeSet::new(), vec![start.clone()]);
        while let Some(module) = queue.pop() {
            let imports = graph.get(&module).into_iter().flatten();
            queue.extend(imports.filter(|next| seen.insert(*next)).cloned());
        }
        seen
    };
    let groups = graph.keys().map(|module| {
        let group = reachable(module).into_iter().filter(|next| reachable(next).contains(module));
        group.cloned().collect::<Vec<_>>().join(", ")
    });
    groups.filter(|group| !group.is_empty()).collect()
}

/// Whether a file is declared for tests alone, in the one above it.
fn is_for_tests(path: &Path) -> bool {
    let name = path.file_stem().unwrap().to_str().unwrap();
    let folder = path.parent().unwrap();
    let above = [folder.with_extension("rs"), folder.join("lib.rs")];
    above.iter().filter_map(|it| std::fs::read_to_string(it).ok()).any(|text| {
        let declarations = [
            "#[cfg(test)]\nmod",
            "#[cfg(test)]\npub(crate) mod",
            "#[cfg(any(test, feature = \"testing\"))]\npub mod",
        ];
        declarations.iter().any(|it| text.contains(&format!("{it} {name};")))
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
