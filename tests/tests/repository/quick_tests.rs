//! Checks the list of `.ci/test --quick`. The test runner would silently skip a renamed or ignored test.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::process::Command;

/// The names of this binary's tests that the options select.
fn listed_tests(options: &[&str]) -> BTreeSet<String> {
    let this_binary = std::env::current_exe().unwrap();
    let output = Command::new(this_binary).arg("--list").args(options).output().unwrap();
    assert!(output.status.success(), "{output:?}");

    let listing = String::from_utf8(output.stdout).unwrap();
    listing.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect()
}

#[test]
fn each_listed_test_exists_and_is_not_ignored() {
    let runnable = &listed_tests(&[]) - &listed_tests(&["--ignored"]);

    let path = fasti_tests::tests_dir().join("../.ci/quick-tests.txt");
    let list = std::fs::read_to_string(path).unwrap();
    let names = list.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));

    let skipped: Vec<&str> = names.filter(|name| !runnable.contains(*name)).collect();
    assert!(skipped.is_empty(), ".ci/quick-tests.txt names missing or ignored tests: {skipped:#?}");
}
