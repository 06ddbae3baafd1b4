//! The web UI words the node's questions by their codes, which its compiler cannot check.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeSet;

use fasti_base::warning::WarningKind;

#[test]
fn each_language_has_every_effect_that_needs_a_confirmation() {
    let kinds = WarningKind::ALL.iter().filter(|kind| kind.needs_confirmation());
    let codes: BTreeSet<&str> = kinds.map(|kind| kind.code()).collect();

    for language in ["de", "es", "fr"] {
        let path = fasti_tests::tests_dir().join(format!("../crates/web/src/texts/{language}.ts"));
        let texts = std::fs::read_to_string(path).unwrap();
        let (_, table) = texts.split_once("\n  effects: {\n").unwrap();
        let rows = table.lines().take_while(|line| *line != "  },");
        let translated: BTreeSet<&str> =
            rows.map(|row| row.trim_start().split_once(':').unwrap().0).collect();
        assert_eq!(translated, codes, "{language}");
    }
}
