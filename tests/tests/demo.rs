//! `fasti demo` runs to its end and shows a meeting policy's approvals and evidence.

use fasti_tests::fasti;

#[test]
fn a_meeting_moves_only_after_approval_and_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    let output = fasti().call(dir.path(), &["demo"]).unwrap();
    let words = output.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = words.as_str();
    for expected in [
        "Denver moves the first one to Wednesday",
        "Seattle Wednesday at 11:00 Monday at 09:00 ✔ every calendar follows",
        "✔ every calendar shows Mondays at 09:00",
        "moves the meeting to Thursdays at 14:00",
        "✔ the change is pending, so every calendar keeps Mondays at 09:00",
        "✔ every calendar now shows Thursdays at 14:00",
        "Mondays at 09:00 no 5 of 5 offices -",
        "Thursdays at 14:00 yes 5 of 5 offices Denver",
        "✔ all nodes have the same data",
        "✔ every system has every event",
    ] {
        rest =
            rest.split_once(expected).unwrap_or_else(|| panic!("no {expected:?} in\n{output}")).1;
    }
}
