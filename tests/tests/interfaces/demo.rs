//! `fasti demo` tells its story to the end. The browser tests use its controls.
#![allow(clippy::unwrap_used)]

use fasti_tests::{Cluster, fasti, fasti_with_faults};
use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

const STORY: [&str; 12] = [
    "1. Publish \"Youth Sports Funding\"",
    "confirmed by 4 of 4 systems",
    "Clubs and schools may apply. Grants cover equipment. Austin",
    "Clubs may apply. Grants cover equipment and travel.",
    "✔ every office shows",
    "and \"Clubs and schools may apply. Grants cover equipment and travel.\" from Boston: \"Clubs and schools may apply.\"",
    "✔ every office's Automerge document has the heads",
    "Seattle answers: applied the client at Denver has received the change ✔ every office has a budget of 300000",
    "Denver's workshop settled settled Boston's workshop displaced displaced",
    "✔ 0 acknowledged writes were lost",
    "8. Sign off at Denver",
    "✔ every office signed a receipt for the current version",
];
const END: [&str; 2] = ["✔ all nodes have the same data", "✔ every system has every event"];

/// Returns the output.
fn assert_shows(args: &[&str], lines: &[&str]) -> String {
    let dir = tempfile::tempdir().unwrap();
    let output = fasti().call(dir.path(), args).unwrap();
    let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = words.as_str();
    for expected in [&STORY[..], lines, &END].concat() {
        rest =
            rest.split_once(expected).unwrap_or_else(|| panic!("no {expected:?} in\n{output}")).1;
    }
    output
}

#[test]
fn the_story_has_eight_steps_and_the_readme_quotes_it() {
    let output = assert_shows(&["demo"], &[]);
    assert!(!output.contains("\n9. "), "{output}");
    let readme = include_str!("../../../README.md");
    let excerpt = readme.split("```text\n").find(|block| block.starts_with("3. ")).unwrap();
    for line in excerpt.lines().take_while(|line| *line != "```") {
        let is_shown = output.lines().any(|shown| stable_words(shown) == stable_words(line));
        assert!(is_shown, "no {line:?} in\n{output}");
    }

    // A row of the partition's table has the office, its heads and its date.
    let row_of = |office: &str| {
        let is_row = |line: &&str| line.trim().starts_with(office) && line.contains("may apply");
        output.lines().find(is_row).unwrap().split_whitespace().collect::<Vec<_>>()
    };
    let boston = row_of("Boston");
    let austin = row_of("Austin");
    assert_ne!(boston[1], austin[1]);
    assert_ne!(boston[2], austin[2]);
    assert!(output.contains(&format!("every office shows {}", austin[2])), "{output}");

    let today = TimeZone::UTC.to_datetime(Timestamp::now()).date();
    let start: Date = austin[2].parse().unwrap();
    assert!((today - 1.month()..today).contains(&start), "{start} is not recent");
}

/// Every run has other dates and other hashes, of which the demo shows eight digits.
fn stable_words(line: &str) -> String {
    let is_hash =
        |word: &&str| word.len() == 8 && word.chars().all(|digit| digit.is_ascii_hexdigit());
    let is_date = |word: &&str| word.trim_end_matches('.').parse::<Date>().is_ok();
    let words = line.split_whitespace().filter(|word| !is_hash(word) && !is_date(word));
    words.collect::<Vec<_>>().join(" ")
}

#[test]
fn a_meeting_moves_only_after_approval_and_is_reported() {
    let lines = [
        "✔ the system restarted, and a retry delivered the change",
        "Denver moves the first one to Wednesday",
        "Seattle Wednesday at 11:00 Monday at 09:00 ✔ every calendar follows",
        "✔ every calendar shows Mondays at 09:00",
        "moves the meeting to Thursdays at 14:00",
        "Stage: approved, change pending.",
        "✔ the change is pending, so every calendar keeps Mondays at 09:00",
        "✔ every calendar now shows Thursdays at 14:00",
        "Mondays at 09:00 no 5 of 5 offices -",
        "Thursdays at 14:00 yes 5 of 5 offices Denver",
    ];
    assert_shows(&["demo", "--all"], &lines);
}

#[test]
fn an_ordinary_node_has_no_demo_controls() {
    let cluster = Cluster::found(&fasti_with_faults(), "Core").unwrap();
    let api = cluster.nodes[0].api();
    let json = [("content-type", "application/json")];
    assert_eq!(api.ask("GET", "/demo", &[], "").unwrap().status, 404);
    assert_eq!(api.ask("POST", "/demo", &json, r#"{"action":"publish"}"#).unwrap().status, 404);
    let status = api.get("/v1/status").unwrap();
    assert_eq!((status.get("demo"), status["events"].as_u64()), (None, Some(0)));
}
