//! Checks the manual: its generated reference, its links and paths, and the tutorial's commands.
#![allow(clippy::unwrap_used)]

mod links;
mod reference;
mod tutorial;
mod warnings;

fn repository() -> std::path::PathBuf {
    fasti_tests::tests_dir().join("..").canonicalize().unwrap()
}
