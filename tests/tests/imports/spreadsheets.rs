//! Spreadsheets through the command line: two offices, remembered choices and the policy workbook.
#![allow(missing_docs, clippy::unwrap_used)]

use std::io::{Cursor, Write as _};
use std::process::Command;

use fasti_tests::{Cluster, fasti, has, refuses, says, tests_dir, wait_for};
use serde_json::{Value, json};

fn case(name: &str) -> String {
    tests_dir().join("cases/import").join(name).display().to_string()
}

fn path(cluster: &Cluster, name: &str) -> String {
    cluster.root().join(name).display().to_string()
}

/// An office with awkward policies, which it has exported to `policies.xlsx`.
fn exported() -> Cluster {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    says(node.dir(), &["policy", "import", &case("round-trip-1.csv")]);
    let payload = json!({
        "policy_id": "12E3", "title": "=1+1 <&>", "start_date": "2027-06-14", "end_date": "9999-12-31", "fasti:offices": ["Denver"],
        "description": "One\r\n\r\n  Two\n", "budget": 123_456, "costCenter": "0042", "name": "Ann", "open": true, "tags": ["a"],
        "long": "x".repeat(40_000),
        "fasti:amendments": {
            "2027-06-14": { "budget": 654_321, "title": "Amended", "fasti:implement_by": "2027-07-15" },
            "2027-08-01": { "fasti:suspended": ["Denver"], "name": null, "fasti:offices": null },
            "2027-09-01": { "fasti:suspended": true, "description": "Three", "rates": { "day": 1 } },
            "2027-10-01": { "fasti:suspended": false, "fasti:implement_by": null },
        },
    });
    node.api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    says(node.dir(), &["policy", "four-eyes", "off"]);
    for id in ["007", "4.10", "A-1"] {
        says(node.dir(), &["policy", "propose", id]);
        says(node.dir(), &["policy", "approve", id]);
    }
    says(node.dir(), &["policy", "export", "-o", &path(&cluster, "policies.xlsx")]);
    cluster
}

#[track_caller]
fn changes(cluster: &Cluster, name: &str) -> Vec<String> {
    let report =
        says(cluster.nodes[0].dir(), &["policy", "import", &path(cluster, name), "--json"]);
    let report: Value = serde_json::from_str(&report).unwrap();
    // The workbook also has a row for each amendment.
    let rows = if name == "report.csv" { 4 } else { 8 };
    assert_eq!([&report["created"], &report["updated"], &report["kept"]], [0, rows, 0], "{report}");
    report["changes"]
        .as_array()
        .unwrap()
        .iter()
        .map(|change| change["reason"].as_str().unwrap().into())
        .collect()
}

#[test]
fn two_offices_import_a_meeting_with_the_same_title() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    cluster.join("Boston").unwrap();
    for (at, file, count) in [(0, 1, 1), (1, 2, 2), (0, 1, 2)] {
        let file = case(&format!("same-title-{file}.csv"));
        let output = fasti().says(cluster.nodes[at].dir(), &["event", "import", &file]).unwrap();
        assert!(output.status == 0 && !output.out.contains("changed"), "{output:?}");
        let warns = output.err.contains("Denver has an event with the same title and start");
        assert!(if at == 1 { warns } else { output.err.is_empty() }, "{output:?}");
        let other = cluster.nodes[1 - at].api();
        wait_for("the meetings", || {
            Ok(other.get("/v1/events")?["events"].as_array().unwrap().len() == count)
        })
        .unwrap();
    }
}

#[test]
fn a_register_is_mapped_once_and_then_revised() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, file) = (cluster.nodes[0].dir(), path(&cluster, "register.csv"));
    let first = "Ref,Start,Status\nA,14/6/2027,Active\n";
    std::fs::write(&file, format!("{first}B,15/6/2027,Active\n")).unwrap();
    refuses(dir, &["policy", "import", &file], "--column NAME=FIELD");
    let preview = says(dir, &["policy", "import", &file, "--column", "Ref=id", "--dry-run"]);
    for part in ["date order dmy", "C \"Status\": status", "start_date=\"2027-06-14\""] {
        assert!(preview.contains(part), "{preview}");
    }
    says(dir, &["policy", "import", &file, "--column", "Ref=id"]);
    std::fs::write(&file, first).unwrap();
    let output = says(dir, &["policy", "import", &file, "--cancel-missing"]);
    assert!(
        output.contains("\"B\": no longer in the file") && output.contains("1 canceled"),
        "{output}"
    );
}

#[test]
fn unedited_exports_change_nothing() {
    let cluster = exported();
    let report = says(cluster.nodes[0].dir(), &["report", "--format", "csv"]);
    std::fs::write(path(&cluster, "report.csv"), report).unwrap();
    for name in ["policies.xlsx", "report.csv"] {
        assert_eq!(changes(&cluster, name), [""; 0], "{name}");
    }
}

#[test]
#[ignore = "needs LibreOffice"]
fn an_edit_in_libreoffice_changes_one_field() {
    let cluster = exported();
    let convert = |file: &str, format: &str| {
        let mut command = Command::new("soffice");
        command.arg(format!("-env:UserInstallation=file://{}", path(&cluster, "profile")));
        assert!(
            command
                .args(["--headless", "--convert-to", format, file])
                .current_dir(cluster.root())
                .status()
                .unwrap()
                .success()
        );
    };
    convert("policies.xlsx", "fods");
    let text = std::fs::read_to_string(path(&cluster, "policies.fods")).unwrap();
    for (name, budget, amended, expected) in [
        ("same", "123456", "654321", &[][..]),
        ("edited", "9", "654321", &["changes budget"]),
        ("amended", "9", "8", &["changes budget from 2027-06-14"]),
    ] {
        std::fs::write(
            path(&cluster, &format!("{name}.fods")),
            text.replace("123456", budget).replace("654321", amended),
        )
        .unwrap();
        convert(&format!("{name}.fods"), "xlsx");
        assert_eq!(changes(&cluster, &format!("{name}.xlsx")), expected);
    }
    let event = cluster.nodes[0].api().get("/v1/events/policy-12E3").unwrap();
    assert_eq!(event["fasti:policy"]["payload"]["budget"], 9);
    assert_eq!(event["fasti:policy"]["amendments"]["2027-06-14"]["budget"], 8);
    // Only the hidden baseline shows that this cell was edited, and that the policy was too.
    std::fs::write(path(&cluster, "late.fods"), text.replace(">123456<", ">7<")).unwrap();
    convert("late.fods", "xlsx");
    let report =
        says(cluster.nodes[0].dir(), &["policy", "import", &path(&cluster, "late.xlsx"), "--json"]);
    assert!(report.contains("replace later edits of budget"), "{report}");
}

#[test]
fn event_edit_takes_the_times_that_event_add_does() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    node.api()
        .send(
            "POST",
            "/v1/events",
            &json!({ "uid": "a", "start": "2027-06-14T09:00:00", "timeZone": "America/Denver" }),
        )
        .unwrap();
    for (one, other, start, duration) in [
        ("start=15 Jun 2027 2pm", "duration=1h30", "2027-06-15T14:00:00", "PT1H30M"),
        ("start=10:00", "end=12:00", "2027-06-15T10:00:00", "PT2H"),
        ("start=2027-06-16", "title=A", "2027-06-16T10:00:00", "PT2H"),
        ("start=2027-06-17T15:00Z", "duration=PT1H", "2027-06-17T09:00:00", "PT1H"),
    ] {
        says(node.dir(), &["event", "edit", "a", one, other]);
        let event = node.api().get("/v1/events/a").unwrap();
        assert_eq!([&event["start"], &event["duration"]], [start, duration]);
    }
    refuses(node.dir(), &["event", "edit", "a", "start=6/7/2027"], "ambiguous");
}

#[test]
fn an_outdated_workbook_keeps_a_later_audience() {
    let mut cluster = exported();
    cluster.join("Boston").unwrap();
    let node = &cluster.nodes[0];
    let payload = json!({ "policy_id": "12E3", "fasti:offices": ["Boston"] });
    node.api()
        .send("POST", "/v1/publish", &json!({ "type": "policy_update", "payload": payload }))
        .unwrap();
    let said =
        fasti().says(node.dir(), &["policy", "import", &path(&cluster, "policies.xlsx")]).unwrap();
    assert!(
        said.err.contains("kept later edits of fasti:offices") && !said.out.contains("changed"),
        "{said:?}"
    );
}

/// Cancels a policy at the first office, without an import.
fn cancel(cluster: &Cluster, id: &str) {
    let publication = json!({ "type": "policy_cancel", "payload": { "policy_id": id } });
    cluster.nodes[0].api().send("POST", "/v1/publish", &publication).unwrap();
}

/// Imports a revision of `list.csv` at one office, and returns the report.
fn revise(cluster: &Cluster, office: usize, subject: &str, text: &str, flags: &[&str]) -> Value {
    let file = path(cluster, "list.csv");
    std::fs::write(&file, text).unwrap();
    let args = [&[subject, "import", &file, "--json", "--cancel-missing"], flags].concat();
    serde_json::from_str(&says(cluster.nodes[office].dir(), &args)).unwrap()
}

#[test]
fn a_second_office_recognizes_a_list_with_short_uids() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let list = "UID,Title,Date\nMTG-1,Council,2031-01-15\n2,Board,2031-01-16";
    revise(&cluster, 0, "event", list, &["--calendar", "town"]);
    cluster.wait_until_equal().unwrap();
    assert_eq!(revise(&cluster, 1, "event", list, &["--calendar", "Town"])["updated"], 2);
    assert_eq!(
        revise(&cluster, 1, "event", &list.replace("-01-", "-02-"), &["--overwrite"])["changed"],
        2
    );
}

#[test]
fn the_cancellation_of_an_approved_policy_counts_as_pending() {
    let cluster = exported();
    revise(&cluster, 0, "policy", "ID,Title\n007,\nA-1,", &[]);
    let report = revise(&cluster, 0, "policy", "ID,Title\n007,", &[]);
    assert_eq!([&report["canceled"], &report["pending_cancellations"]], [0, 1]);
}

#[test]
fn importing_the_same_file_does_not_undo_an_erasure() {
    let policies = "ID,Title,Start\nPAST,Zanzibar,2020-01-06\nNEXT,Zanzibar 2,2091-01-08\nKEPT,Parks,2020-01-06";
    let events = "UID,Title,Date\ntrip-1,Zanzibar,2091-01-16\n,Zanzibar 2,2091-01-17\nvote-1,Vote,2091-01-18";
    for (subject, list) in [("policy", policies), ("event", events)] {
        let cluster = Cluster::found(&fasti(), "Denver").unwrap();
        let node = &cluster.nodes[0];
        let listed = || node.api().get("/v1/events").unwrap()["events"].take();
        assert_eq!(revise(&cluster, 0, subject, list, &[])["created"], 3);
        for view in listed().as_array().unwrap() {
            if view["event"]["title"].as_str().unwrap().contains("Zanzibar") {
                node.call(&["event", "erase", view["uid"].as_str().unwrap(), "--yes"]).unwrap();
            }
        }

        let report = revise(&cluster, 0, subject, list, &[]);
        assert_eq!([&report["created"], &report["canceled"]], [0, 0], "{report}");
        assert_eq!(report.to_string().matches("skipped: it was erased").count(), 2, "{report}");
        assert!(!listed().to_string().contains("Zanzibar"));

        assert_eq!(revise(&cluster, 0, subject, list, &["--overwrite", "--yes"])["created"], 2);
    }
}

#[test]
fn a_source_survives_a_restore_and_keeps_nothing_of_erased_rows() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (dir, backup) = (cluster.nodes[0].dir().to_owned(), path(&cluster, "backup"));
    let policies = "Ref,Start,Title,Notes\nA,1/2/2091,Parks,Counsel\n";
    let events = "Title,Date,Location,UID\nVote,2091-01-15,North,\nVote,2091-01-15,South,\n";
    let flags = ["--column=Ref=id", "--column=Notes=skip", "--date-order=dmy"];
    revise(
        &cluster,
        0,
        "policy",
        &format!("{policies}B,1/2/2091,Pools,\nC,1/2/2091,Zanzibar,"),
        &flags,
    );
    revise(&cluster, 0, "event", &format!("{events}Zanzibar,2091-01-16,Zanzibar,trip-1"), &[]);
    assert!(has(&dir, "Zanzibar"));
    for uid in ["policy-C", "trip-1"] {
        cluster.nodes[0].call(&["event", "erase", uid, "--yes"]).unwrap();
    }
    let node = &mut cluster.nodes[0];
    node.call(&["backup", &backup]).unwrap();
    node.stop().unwrap();
    std::fs::remove_dir_all(&dir).unwrap();
    node.call(&["restore", &backup]).unwrap();
    node.start().unwrap();
    for subject in ["events", "policies"] {
        let source = node
            .api()
            .get(&format!("/v1/import/source?subject={subject}&source=list.csv"))
            .unwrap();
        assert_eq!(source["rows"].as_array().unwrap().len(), 2, "{source}");
    }
    for (subject, text) in
        [("policy", policies), ("event", &events.replace("Vote,2091-01-15,North,\n", ""))]
    {
        let report = revise(&cluster, 0, subject, text, &[]);
        assert_eq!(
            [&report["created"], &report["changed"], &report["canceled"]],
            [0, 0, 1],
            "{report}"
        );
    }
    assert!(has(&dir, "Parks") && !has(&dir, "Zanzibar") && !has(&dir, "Counsel"));
}

fn export(cluster: &Cluster, office: usize) -> Vec<u8> {
    cluster.wait_until_equal().unwrap();
    let file = path(cluster, "export.xlsx");
    says(cluster.nodes[office].dir(), &["policy", "export", "-o", &file]);
    let bytes = std::fs::read(&file).unwrap();
    std::fs::remove_file(file).unwrap();
    bytes
}

/// The XML of a workbook's first sheet, with each shared string written into its cells (ECMA-376, part 1, section 18.4).
fn first_sheet(workbook: &[u8]) -> String {
    let mut archive = zip::ZipArchive::new(Cursor::new(workbook)).unwrap();
    let mut part = |name| std::io::read_to_string(archive.by_name(name).unwrap()).unwrap();
    let mut sheet = part("xl/worksheets/sheet1.xml");
    for (index, item) in part("xl/sharedStrings.xml").split("<si>").skip(1).enumerate() {
        let (text, _) = item.split_once("</si>").unwrap();
        let inline = format!(r#"t="inlineStr"><is>{text}</is>"#);
        sheet = sheet.replace(&format!(r#"t="s"><v>{index}</v>"#), &inline);
    }
    sheet
}

/// Edits the XML of a workbook's visible sheet, imports it, and returns the report.
fn import_edited(
    cluster: &Cluster,
    office: usize,
    workbook: &[u8],
    edit: impl Fn(&str) -> String,
) -> Value {
    let file = path(cluster, "edited.xlsx");
    let mut archive = zip::ZipArchive::new(Cursor::new(workbook)).unwrap();
    let names = Vec::from_iter(archive.file_names().map(|name| name.unwrap().to_string()));
    let mut writer = zip::ZipWriter::new(std::fs::File::create(&file).unwrap());
    for name in names {
        let xml = std::io::read_to_string(archive.by_name(&name).unwrap()).unwrap();
        let xml =
            if name == "xl/worksheets/sheet1.xml" { edit(&first_sheet(workbook)) } else { xml };
        writer.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        writer.write_all(xml.as_bytes()).unwrap();
    }
    writer.finish().unwrap();
    cluster.wait_until_equal().unwrap();
    let args = ["policy", "import", &file, "--json", "--cancel-missing"];
    serde_json::from_str(&says(cluster.nodes[office].dir(), &args)).unwrap()
}

#[test]
fn an_edited_export_is_compared_with_the_values_that_it_was_exported_with() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let publish = |limit: u8| {
        revise(&cluster, 0, "policy", &format!("ID,Start,Limit\nA,2031-01-01,{limit}"), &[]);
    };
    let set = |workbook: &[u8], limit: &str| {
        let report =
            import_edited(&cluster, 1, workbook, |xml| xml.replace(">50<", &format!(">{limit}<")));
        assert_eq!(report["changed"], 1, "{report}");
        report["warnings"].to_string()
    };
    publish(60);
    publish(50);
    let workbook = export(&cluster, 1);
    for limit in ["60", "70", "", "50"] {
        assert_eq!(set(&workbook, limit), "[]", "{limit}");
    }
    let workbook = export(&cluster, 1);
    publish(30);
    assert!(set(&workbook, "40").contains("replace later edits of limit"));
}

#[test]
fn rows_deleted_from_an_export_are_missing_and_later_policies_are_not() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let list = "ID,Amended from,Start,Title\nQ,,2031-01-01,Gone\nT,,2031-01-01,Travel\nT,2031-09-01,,Gone\nV,,2031-01-01,Vans\nW,,2031-01-01,Water";
    revise(&cluster, 0, "policy", list, &[]);
    let workbook = export(&cluster, 0);
    revise(&cluster, 0, "policy", &format!("{list}\nU,,2031-01-01,Later"), &[]);
    for canceled in [2, 0] {
        let report = import_edited(&cluster, 0, &workbook, |xml| {
            xml.split_inclusive("</row>").filter(|row| !row.contains("Gone")).collect()
        });
        assert_eq!(report["canceled"], canceled, "{report}");
    }
    assert_eq!(cluster.nodes[0].api().get("/v1/events/policy-Q").unwrap()["status"], "cancelled");
    assert_eq!(import_edited(&cluster, 0, &workbook, str::to_owned)["created"], 1);
}

#[test]
fn a_register_changes_another_offices_policy_only_on_request() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    revise(&cluster, 0, "policy", "ID,Start,Title\n2,2031-01-01,Zoning", &[]);
    cluster.wait_until_equal().unwrap();
    let list = "ID,Amended from,Start,Title\n2,,2031-05-01,Parking\n2,2031-09-01,,Meters";
    for _ in 0..2 {
        let report = revise(&cluster, 1, "policy", list, &[]);
        assert_eq!(report["skipped"], 2, "{report}");
        assert!(report["warnings"].to_string().contains("belongs to Denver"));
    }
    let report = revise(&cluster, 1, "policy", list, &["--overwrite"]);
    assert_eq!([&report["changed"], &report["created"]], [1, 1]);
}

#[test]
fn an_older_export_cancels_nothing_that_it_never_had_and_an_emptied_title_warns() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    revise(&cluster, 0, "policy", "ID,Start,Title\nT,2031-01-01,Travel", &[]);
    let older = export(&cluster, 0);
    let report =
        revise(&cluster, 0, "policy", "ID,Start,Title\nT,2031-01-01,\nW,2031-01-01,Water", &[]);
    assert!(report["warnings"].to_string().contains("title keeps its value"), "{report}");
    import_edited(&cluster, 0, &export(&cluster, 0), str::to_owned);
    let report = import_edited(&cluster, 0, &older, str::to_owned);
    assert_eq!(report["canceled"], 0, "{report}");
}

#[test]
fn a_deleted_row_of_another_offices_event_is_reported_and_not_canceled() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let list = "UID,Title,Date\nMTG-1,Council,2091-01-15";
    for office in [0, 1] {
        revise(&cluster, office, "event", &format!("{list}\n2,Board,2091-01-16"), &[]);
        cluster.wait_until_equal().unwrap();
    }
    let report = revise(&cluster, 1, "event", list, &[]);
    assert!(
        report["canceled"] == 0 && report.to_string().contains("because Denver created it"),
        "{report}"
    );
}

#[test]
fn an_export_marks_a_canceled_policy_and_warns_only_if_its_row_is_edited() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    // The export resembles this source and lacks its skipped column, but has only published ones.
    let list = "Policy ID,Start date,Title,Notes\nT,2031-01-01,Travel,";
    revise(&cluster, 0, "policy", &format!("{list}\nW,2031-01-01,Water,"), &["--column=D=skip"]);
    revise(&cluster, 0, "policy", list, &[]);
    let workbook = export(&cluster, 0);
    let report = import_edited(&cluster, 0, &workbook, |xml| {
        assert!(xml.contains(">Canceled (read-only)<"));
        assert!(xml.split("</row>").all(|row| row.contains(">Yes<") == row.contains(">Water<")));
        xml.to_owned()
    });
    assert!(report["changed"] == 0 && report["warnings"] == json!([]), "{report}");
    let report = import_edited(&cluster, 0, &workbook, |xml| xml.replace(">Water<", ">Sewers<"));
    assert!(report["warnings"].to_string().contains("is canceled"), "{report}");
}

#[test]
fn imports_and_exports_call_a_change_pending_only_while_it_is() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let list = "Policy ID,Start date,Title\nT,2031-01-01,Travel";
    let warnings = |title: &str| {
        revise(&cluster, 0, "policy", &format!("{list}\nW,2031-01-01,{title}"), &[])["warnings"]
            .to_string()
    };
    let approve = || says(cluster.nodes[0].dir(), &["policy", "approve", "W"]);
    let assert_marked = |mark: &str| {
        import_edited(&cluster, 0, &export(&cluster, 0), |xml| {
            assert!(xml.contains(mark), "{xml}");
            xml.to_owned()
        });
    };
    says(cluster.nodes[0].dir(), &["policy", "four-eyes", "off"]);
    warnings("Water");
    approve();
    assert!(warnings("Sewers").contains("is pending"));
    assert_eq!(warnings("Water"), "[]");
    cancel(&cluster, "W");
    assert!(warnings("Water").contains("cancellation is pending"));
    assert_marked(">Pending<");
    approve();
    assert!(warnings("Water").contains("is canceled"));
    assert_marked(">Yes<");
}

#[test]
fn text_fields_from_release_0_2_follow_their_columns() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let api = cluster.nodes[0].api();
    let payload = json!({
        "policy_id": "OLD", "start_date": "2031-01-01", "name": "Custom",
        "offices": "Denver", "expiry": "1/31/2032", "implement_by": "2031-02-01",
    });
    api.send("POST", "/v1/publish", &json!({ "type": "policy_start", "payload": payload }))
        .unwrap();
    let fields = |uid: &str| {
        let event = api.event(uid).unwrap().unwrap();
        ["name", "offices", "expiry", "implement_by"]
            .map(|name| {
                event["fasti:policy"]["payload"][name].as_str().unwrap_or_default().to_owned()
            })
            .join(",")
    };
    for cells in [
        "Denver,1/31/2032,2031-02-01",
        "All,1/31/2033,2031-09-01",
        ",,",
        "Denver,1/31/2034,2031-10-01",
    ] {
        let list = format!(
            "ID,Start,Name,Offices,Expiry,Implement by\nOLD,2031-01-01,Old,{cells}\nNEW,2031-01-01,New,{cells}"
        );
        let report = revise(&cluster, 0, "policy", &list, &[]);
        assert!(!report.to_string().contains("keeps its text"), "{report}");
        assert_eq!(fields("policy-OLD"), format!("Custom,{cells}"));
        assert_eq!(fields("policy-NEW"), ",,,");
        assert_eq!(revise(&cluster, 0, "policy", &list, &[])["changed"], 0);
    }
    let report = revise(&cluster, 0, "policy", "ID,Last day\nOLD,2035-01-31\nNEW,2035-01-31", &[]);
    assert_eq!(report["warnings"].to_string().matches("expiry keeps its text").count(), 1);
}

#[test]
fn a_canceled_policy_for_another_office_stays_canceled_with_a_pending_edit() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let dir = cluster.nodes[0].dir();
    let import = |row: &str| {
        revise(
            &cluster,
            0,
            "policy",
            &format!("ID,Start,Title,Offices\nT,2031-01-01,Travel,\n{row}"),
            &[],
        )
    };
    let assert_marked = |mark: &str| {
        for office in 0..2 {
            let xml = first_sheet(&export(&cluster, office));
            assert!(xml.contains(mark), "office {office}: {xml}");
        }
    };
    says(dir, &["policy", "four-eyes", "off"]);
    import("W,2031-01-01,Water,Boston");
    says(dir, &["policy", "approve", "W"]);
    cancel(&cluster, "W");
    assert_marked(">Pending<");
    says(dir, &["policy", "approve", "W"]);
    assert!(import("W,2031-01-01,Sewers,Boston").to_string().contains("change is pending"));
    assert_marked(">Yes<");
}

#[test]
fn a_dash_exports_the_workbook_to_standard_output() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let output =
        fasti().command(cluster.nodes[0].dir(), &["policy", "export", "-o", "-"]).output().unwrap();
    assert!(output.status.success());
    zip::ZipArchive::new(Cursor::new(output.stdout)).unwrap().by_name("xl/workbook.xml").unwrap();
}

#[test]
fn no_command_writes_a_file_that_is_named_for_another_format() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let dir = cluster.nodes[0].dir();

    for (command, name, advice) in [
        (&["policy", "export", "-o"][..], "register.csv", "fasti report --schedule --format csv"),
        (&["event", "export", "-o"], "events.xlsx", "end its name in .ics"),
        (&["event", "export", "-o"], "events.automerge", "--format automerge"),
        (&["event", "export", "--format", "automerge", "-o"], "events.ics", "--format ics"),
        (&["backup"], "denver.zip", "end its name in .backup"),
        (&["backup"], "denver.backup.age", "--recipient"),
    ] {
        let file = path(&cluster, name);
        refuses(dir, &[command, &[file.as_str()]].concat(), advice);
        assert!(!cluster.root().join(name).exists(), "{name}");
    }
}

/// Excel's format 43 has no symbol, and this workbook defines its own format 5.
#[test]
fn a_built_in_currency_format_warns_once_per_column() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let mut template = zip::ZipArchive::new(Cursor::new(export(&cluster, 0))).unwrap();
    let names = Vec::from_iter(template.file_names().map(|name| name.unwrap().to_string()));
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let styles =
        r#"<xf numFmtId="7"/><xf numFmtId="44"/><xf numFmtId="43"/><xf numFmtId="5"/></cellXfs>"#;
    let named = r#"<numFmt numFmtId="5" formatCode="\$0"/></numFmts>"#;
    for name in names {
        let xml = std::io::read_to_string(template.by_name(&name).unwrap()).unwrap();
        writer.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        writer
            .write_all(xml.replace("</cellXfs>", styles).replace("</numFmts>", named).as_bytes())
            .unwrap();
    }
    let text = |text: &str| format!(r#"<c t="inlineStr"><is><t>{text}</t></is></c>"#);
    let header = ["ID", "Start", "Fee", "Fine", "Count", "Named"].map(text).concat();
    let amounts = [4, 5, 6, 7].map(|style| format!(r#"<c s="{style}"><v>50</v></c>"#)).concat();
    let rows = ["A", "B"]
        .map(|id| format!("<row>{}{}{amounts}</row>", text(id), text("2031-01-01")))
        .concat();
    let report = import_edited(&cluster, 0, &writer.finish().unwrap().into_inner(), |_| {
        format!("<worksheet><sheetData><row>{header}</row>{rows}</sheetData></worksheet>")
    });
    let warnings = report["warnings"].to_string();
    assert_eq!(report["created"], 2);
    assert_eq!(warnings.matches("no currency symbol").count(), 2, "{report}");
    assert!(warnings.contains("(Fee)") && warnings.contains("(Fine)"), "{report}");
}
