//! `fasti demo` runs to its end and shows a meeting policy's approvals and evidence. The browser tests use its controls.

use fasti_tests::{Cluster, fasti, fasti_with_faults};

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
        "Boston's is tentative until Denver responds",
        "Denver's workshop settled settled Boston's workshop displaced displaced",
        "policies[\"YSP-2024\"].terms.budget is 250000",
        "✔ policies[\"YSP-2024\"].terms.budget is 300000",
        "✔ all nodes have the same data",
        "✔ every system has every event",
    ] {
        rest =
            rest.split_once(expected).unwrap_or_else(|| panic!("no {expected:?} in\n{output}")).1;
    }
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
