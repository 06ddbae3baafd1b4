//! A clerk's imports on the command line, as another office sees them.
#![allow(missing_docs, clippy::unwrap_used)]

use fasti_tests::{Cluster, fasti, refuses, says, tests_dir};

fn case(name: &str) -> String {
    tests_dir().join("cases/registers").join(name).display().to_string()
}

#[test]
fn a_renamed_list_says_which_source_it_continues_and_stays_private() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let (dir, [jan, feb]) =
        (cluster.nodes[0].dir(), ["1-hearings-jan.csv", "1-hearings-feb.csv"].map(case));
    says(
        dir,
        &[
            "event",
            "import",
            &jan,
            "--whole-office",
            "--time-zone=America/New_York",
            "--column=Confidential=private",
        ],
    );
    let output = says(dir, &["event", "import", &feb, "--whole-office"]);
    assert!(output.starts_with("continues the source \"1-hearings-jan.csv\""), "{output}");
    assert!(output.ends_with("3 events imported: 1 new, 2 existing\n"), "{output}");
    let march = cluster.root().join("march.csv");
    std::fs::write(&march, "Meeting,Date,Time,Confidential\nAppeal C,2027-03-17,10:00,Yes")
        .unwrap();
    refuses(dir, &["event", "import", march.to_str().unwrap()], "--source \"1-hearings-feb.csv\"");
    cluster.wait_until_equal().unwrap();
    let seen = cluster.nodes[1].api().get("/v1/events").unwrap().to_string();
    assert!(seen.contains("Board") && !seen.contains("Appeal"), "{seen}");
}

#[test]
fn each_run_states_its_effect_and_the_flags_settle_its_doubts() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let import = |name: &str, flags: &[&str], expected: &str| {
        let output =
            says(cluster.nodes[0].dir(), &[&["policy", "import", &case(name)], flags].concat());
        assert!(output.contains(expected), "{output}");
    };
    import("3-status.csv", &["--dry-run"], "effect: 1 in force, 1 ended, 1 not adopted\n");
    import("3-status.csv", &["--status=draft=skip"], "effect: 1 in force, 1 ended\n");
    import("3-status.csv", &["--header-row=1"], "continues the source \"3-status.csv\"\n");
    import("2-finance.csv", &[], "effect: 2 in force\n");
    import("2-systems.csv", &["--id-prefix=IT-"], "2 new");
    import("3-version-1.csv", &["--source=meals"], "1 new");
    import("3-version-2.csv", &["--source=meals", "--amend"], "changes limit from 2037-07-01");
    import("1-finance/policies.csv", &[], "2 new");
    import(
        "1-systems/policies.csv",
        &["--cancel-missing", "--same-list", "--yes"],
        "1 in force, 2 go out of force\n",
    );
}

#[test]
fn text_from_word_keeps_its_tabs_and_line_breaks() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, body) = (&cluster.nodes[0], std::fs::read(case("8-word.json")).unwrap());
    node.api().send("POST", "/v1/publish", &serde_json::from_slice(&body).unwrap()).unwrap();
    let shown = says(node.dir(), &["policy", "show", "W-1"]);
    assert!(
        !shown.contains('\u{fffd}')
            && shown.contains("1.\tPurpose\n")
            && shown.contains("meals.\n"),
        "{shown}"
    );
    assert!(
        says(node.dir(), &["event", "export", "--working-copies"])
            .replace("\r\n ", "")
            .contains("meals.\\nKeep")
    );
}

#[test]
fn a_truncated_register_is_imported_only_with_a_confirmation() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let file = cluster.root().join("register.csv");
    let write = |rows: u32, title: &str| {
        let rows: String =
            (1..=rows).map(|row| format!("P-{row},{title} {row},2090-01-01\n")).collect();
        std::fs::write(&file, format!("ID,Title,Start\n{rows}")).unwrap();
    };
    let import = |flags: &[&str]| {
        let command = ["policy", "import", file.to_str().unwrap(), "--cancel-missing"];
        fasti().says(node.dir(), &[&command[..], flags].concat()).unwrap()
    };
    let policies = || node.api().text("/v1/events").unwrap();
    write(20, "Policy");
    assert_eq!(import(&[]).status, 0);
    let before = policies();

    write(5, "Revised policy");
    let preview = import(&["--dry-run", "--same-list"]);
    assert!(preview.out.contains("15 to cancel") && preview.err.contains("--yes"), "{preview:?}");
    let refused = import(&["--same-list"]);
    assert!(refused.status != 0 && refused.err.contains("15 of the list's 20"), "{refused:?}");
    assert_eq!(policies(), before);

    let confirmed = import(&["--same-list", "--yes"]);
    assert!(confirmed.out.contains("(5 changed); 15 canceled"), "{confirmed:?}");
}

#[test]
fn numbered_policies_are_listed_in_numeric_order() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let dir = cluster.nodes[0].dir();
    // So many take several batches.
    let ids: Vec<_> = (2..=600).map(|number| format!("2.{number}")).collect();
    let rows: String = ids.iter().map(|id| format!("{id},Rule,2020-01-06\n")).collect();
    let file = cluster.root().join("register.csv");
    std::fs::write(&file, format!("ID,Title,Start\n{rows}")).unwrap();
    says(dir, &["policy", "import", file.to_str().unwrap()]);

    for command in [
        "policy list",
        "report --schedule",
        "report --schedule --format csv",
        "report --format csv",
    ] {
        let output = says(dir, &command.split(' ').collect::<Vec<_>>());
        let first_cells = output.lines().filter_map(|line| line.split([' ', ',']).next());
        let mut listed: Vec<_> = first_cells.filter(|cell| cell.starts_with("2.")).collect();
        listed.dedup();
        assert_eq!(listed, ids, "{command}");
    }
}

#[test]
fn unclear_statuses_are_refused_until_they_are_chosen_and_days_are_the_networks() {
    let cluster = Cluster::found(&fasti(), "Berlin").unwrap();
    let node = &cluster.nodes[0];
    says(node.dir(), &["policy", "time-zone", "Europe/Berlin"]);
    let import = |subject: &str, text: &str, unclear: &str, choice: &str| {
        let file = cluster.root().join(format!("{subject}.csv"));
        std::fs::write(&file, text).unwrap();
        let command = [subject, "import", file.to_str().unwrap()];
        let refused = fasti().says(node.dir(), &command).unwrap();
        let remedy = format!("--status \"{unclear}=");
        assert!(refused.status == 1 && refused.err.contains(&remedy), "{refused:?}");
        says(node.dir(), &[&command[..], &["--status", &format!("{unclear}={choice}")]].concat());
    };

    import(
        "policy",
        "ID,Start,Status\nA,2090-06-30T22:00:00Z,Under review",
        "Under review",
        "current",
    );
    assert_eq!(
        node.api().get("/v1/events/policy-A").unwrap()["fasti:policy"]["start"],
        "2090-07-01"
    );

    import(
        "event",
        "UID,Title,Date,Status\nparks,Parks,2090-06-14,Postponed",
        "Postponed",
        "tentative",
    );
    assert_eq!(node.api().get("/v1/events/parks").unwrap()["status"], "tentative");
}
