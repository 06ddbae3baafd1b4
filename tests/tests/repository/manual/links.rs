//! Checks that the relative links, anchors and repository paths in the manual exist.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

#[test]
fn links_anchors_and_paths_exist() {
    let root = super::repository();
    let mut pages = ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", "crates/GLOSSARY.md"]
        .map(|name| root.join(name))
        .to_vec();
    pages.extend(markdown_files(&root.join("docs")));
    assert!(pages.contains(&root.join("docs/reference/cli.md")));
    let mut report = Vec::new();
    for page in pages {
        let name = page.strip_prefix(&root).unwrap().display();
        report.extend(broken(&root, &page).iter().map(|target| format!("{name}: {target}")));
    }
    assert!(report.is_empty(), "these targets do not exist:\n{}", report.join("\n"));
}

#[test]
fn broken_targets_are_found() {
    let scratch = tempfile::tempdir().unwrap();
    let (root, page) = (scratch.path(), scratch.path().join("page.md"));
    fs::create_dir_all(root.join("crates/core/src")).unwrap();
    let text = "# A `b`, c\n# A b c\n<a id=\"old\"></a>\n\
        [1](#a-b-c) [2](page.md#a-b-c-1) [3](#old) [4](https://example.org) `core/src/` `application/json`\n\
        [5](gone.md) [6](page.md#comment) `core/src/gone.rs`\n\
        ```sh\n# comment\ncat crates/gone\n```\n";
    fs::write(&page, text).unwrap();
    assert_eq!(
        broken(root, &page),
        ["gone.md", "page.md#comment", "core/src/gone.rs", "crates/gone"]
    );
}

fn markdown_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files.extend(markdown_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            files.push(path);
        }
    }
    files
}

/// The page's links and repository paths that lead nowhere.
fn broken(root: &Path, page: &Path) -> Vec<String> {
    let (prose, blocks) = prose_and_code_blocks(page);
    let links = prose.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let spans = prose.split('`').skip(1).step_by(2);
    let words = spans.chain([blocks.as_str()]).flat_map(str::split_whitespace);
    let paths = words.filter(|word| repository_path(root, word).is_some_and(|path| !path.exists()));
    links.filter(|link| !resolves(page, link)).chain(paths).map(String::from).collect()
}

fn prose_and_code_blocks(page: &Path) -> (String, String) {
    let text = fs::read_to_string(page).unwrap();
    let parts = text.split("```");
    (parts.clone().step_by(2).collect(), parts.skip(1).step_by(2).collect())
}

fn resolves(page: &Path, link: &str) -> bool {
    if link.contains("://") || link.starts_with("mailto:") {
        return true;
    }
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { page.into() } else { page.parent().unwrap().join(file) };
    target.exists() && (anchor.is_empty() || anchors(&target).contains(anchor))
}

/// Explicit anchors, and those that GitHub derives from headings.
fn anchors(page: &Path) -> BTreeSet<String> {
    let (prose, _) = prose_and_code_blocks(page);
    let explicit = prose.split("<a id=\"").skip(1).filter_map(|rest| rest.split('"').next());
    let mut anchors: BTreeSet<String> = explicit.map(String::from).collect();
    for heading in prose.lines().filter(|line| line.starts_with('#')) {
        let slug = anchor(heading.trim_start_matches('#').trim());
        let (mut anchor, mut repeats) = (slug.clone(), 0);
        while !anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{slug}-{repeats}");
        }
    }
    anchors
}

/// The anchor that GitHub derives from a heading's text.
pub(super) fn anchor(heading: &str) -> String {
    let mut slug = heading.to_lowercase().replace(' ', "-");
    slug.retain(|c| c.is_alphanumeric() || "-_".contains(c));
    slug
}

/// The file that a word names, if it is a path from the root, from `crates/` or from the web UI's sources.
fn repository_path(root: &Path, word: &str) -> Option<PathBuf> {
    let is_pattern = word.contains(['*', '…', '<', '{', '$']) || word.contains("NAME");
    if is_pattern || word.contains("node_modules") {
        return None;
    }
    let word = word.trim_matches(['"', '\'', '(', ')', ',', ';']);
    let (first, rest) = word.split_once('/')?;
    let is_web_ui = matches!(rest.rsplit('.').next()?, "ts" | "svelte");
    let base = match (first, rest.split('/').next()?) {
        (".ci" | ".config" | "crates" | "docs" | "examples" | "tests", _) => "",
        ("" | "." | ".." | "~" | "target", _) => return None,
        (_, "src" | "tests" | "page" | "packaging") => "crates",
        ("src", _) if is_web_ui => "crates/web",
        _ if is_web_ui => "crates/web/src",
        _ => return None,
    };
    Some(root.join(base).join(word))
}
