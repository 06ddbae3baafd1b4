//! The web UI's files must not import each other in a cycle. An import of types counts, and a lazy `import()` does not.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::imports::cycles_in;

#[test]
fn the_web_ui_has_no_import_cycles() {
    // The English texts define the types of all languages, including the parts that load later.
    const ALLOWED: &str = "texts/en-policies.ts, texts/en-settings.ts, texts/en.ts";

    let root = Path::new("../web/src").canonicalize().unwrap();
    let mut graph = BTreeMap::new();
    let mut paths = vec![root.clone()];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(std::fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|ext| ext == "ts" || ext == "svelte") {
            graph.insert(name_of(&root, &path), imports_of(&root, &path));
        }
    }

    assert_eq!(Vec::from_iter(cycles_in(&graph)), [ALLOWED]);
}

/// The files that a file names in `from './...'` or `from '../...'`.
fn imports_of(root: &Path, file: &Path) -> BTreeSet<String> {
    let code = std::fs::read_to_string(file).unwrap();
    let specifiers = code.split(" from '").skip(1).filter_map(|rest| rest.split('\'').next());

    let mut imports = BTreeSet::new();
    for specifier in specifiers.filter(|specifier| specifier.starts_with('.')) {
        let candidates = [format!("{specifier}.ts"), specifier.to_owned()];
        let found =
            candidates.iter().find_map(|name| file.with_file_name(name).canonicalize().ok());
        imports.extend(found.map(|path| name_of(root, &path)));
    }
    imports
}

fn name_of(root: &Path, file: &Path) -> String {
    file.strip_prefix(root).unwrap_or(file).display().to_string()
}
