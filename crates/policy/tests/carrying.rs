//! Carrying a correction into a later amendment: `docs/timelines.md`.

use std::collections::BTreeSet;

use fasti_base::level::Level;
use fasti_events::event::{FieldEdits, Flat, Leaf};
use fasti_policy::amendments::path_in;
use fasti_policy::carry::forward::Edit;

use crate::support::day;

const RULE_COUNT: usize = 5;

/// The paragraphs of the original text.
fn rules() -> Vec<String> {
    (0..RULE_COUNT).map(|number| format!("Rule {number}")).collect()
}

/// Every version of the rules in which an author has deleted, rewritten or inserted one paragraph.
fn versions(author: &str) -> Vec<Vec<String>> {
    let mut versions = Vec::new();
    for position in 0..RULE_COUNT {
        let [mut deleted, mut rewritten, mut inserted] = [rules(), rules(), rules()];
        deleted.remove(position);
        rewritten[position] = format!("Rule {position} by {author}");
        inserted.insert(position, format!("Note by {author}"));
        versions.extend([deleted, rewritten, inserted]);
    }
    versions
}

fn text(paragraphs: &[String]) -> Leaf {
    Leaf::Text(paragraphs.join("\n\n"))
}

/// Whether `result` has the paragraphs that a version adds to the rules, and lacks those that it removes.
fn has_change(result: &BTreeSet<String>, version: &[String]) -> bool {
    let original = BTreeSet::from_iter(rules());
    let version: BTreeSet<String> = version.iter().cloned().collect();
    (&version - &original).is_subset(result) && (&original - &version).is_disjoint(result)
}

#[test]
fn an_amendment_keeps_its_own_change_and_gets_the_correction_or_reports_it() {
    let mut complete_count = 0;
    for amended in versions("Maria") {
        for corrected in versions("Dana") {
            let before = Flat::from([
                ("description".to_owned(), text(&rules())),
                (path_in(day("2024-07-01"), "description"), text(&amended)),
            ]);
            let edits = FieldEdits::from([("description".to_owned(), Some(text(&corrected)))]);
            let edit = Edit {
                level: Level::NEWEST,
                before: &before,
                edits: &edits,
                adopted: &before,
                is_stated: &|_, _| false,
            };

            let heir = edit.heirs().remove(0);

            let value = heir.value.unwrap_or_else(|| text(&amended));
            let result: BTreeSet<String> =
                value.as_str().unwrap().split("\n\n").map(str::to_owned).collect();
            let case = format!("{amended:?} and {corrected:?} gave {result:?}");
            assert!(has_change(&result, &amended), "{case}");
            assert!(heir.overrides || has_change(&result, &corrected), "{case}");
            complete_count += usize::from(!heir.overrides);
        }
    }

    // The 12 ordered pairs of paragraphs that are not neighbors each give 9 cases, most of which cannot clash.
    assert!(complete_count >= 50, "{complete_count}");
}
