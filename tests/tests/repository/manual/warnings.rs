//! Compares the manual's table of warning codes with the one in the code.

use std::collections::BTreeSet;

use fasti_base::warning::WarningKind;

#[test]
fn the_manual_lists_every_warning_code_with_its_type() {
    let path = super::repository().join("docs/effects.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (_, table) = page.split_once("## Warning codes").unwrap();

    let mut listed = BTreeSet::new();
    for row in table.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.split('|').map(str::trim).collect();
        let needs_confirmation = cells[2] == "confirm";
        listed
            .extend(cells[1].split(", ").map(|code| (code.trim_matches('`'), needs_confirmation)));
    }

    let kinds = WarningKind::ALL.iter().map(|kind| (kind.code(), kind.needs_confirmation()));
    assert_eq!(listed, kinds.collect::<BTreeSet<_>>());
}
