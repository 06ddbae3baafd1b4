//! Archives, workbooks and unsupported formats.

use std::io::{Cursor, Write as _};

use fasti_import::{Error, Options, Subject};
use serde_json::json;
use zip::write::SimpleFileOptions;

use crate::{read, refusal};

fn zip(entries: &[(&str, &str)]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in entries {
        writer.start_file(*name, SimpleFileOptions::default()).unwrap();
        writer.write_all(content.as_bytes()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

/// A minimal workbook (ECMA-376). Style 1 is the built-in date format, and style 2 a time format.
fn workbook(rows: &str) -> Vec<u8> {
    workbook_with(&format!("<sheetData>{rows}</sheetData>"))
}

fn workbook_with(sheet: &str) -> Vec<u8> {
    let styles = r#"<cellXfs><xf numFmtId="0"/><xf numFmtId="14"/><xf numFmtId="20"/></cellXfs>"#;
    workbook_of(sheet, styles, r#"<sheet name="A" sheetId="1" r:id="r1"/>"#)
}

/// `listed` are the entries in the workbook's list of sheets.
fn workbook_of(sheet: &str, styles: &str, listed: &str) -> Vec<u8> {
    let relation = |kind: &str, target: &str| {
        format!(
            r#"<Relationships><Relationship Id="r1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/{kind}" Target="{target}"/></Relationships>"#
        )
    };
    zip(&[
        ("_rels/.rels", &relation("officeDocument", "xl/workbook.xml")),
        (
            "xl/workbook.xml",
            &format!(r#"<workbook xmlns:r="r"><sheets>{listed}</sheets></workbook>"#),
        ),
        ("xl/_rels/workbook.xml.rels", &relation("worksheet", "worksheets/a.xml")),
        ("xl/styles.xml", &format!("<styleSheet>{styles}</styleSheet>")),
        ("xl/worksheets/a.xml", &format!("<worksheet>{sheet}</worksheet>")),
    ])
}

fn text_cell(reference: &str, text: &str) -> String {
    format!(r#"<c r="{reference}" t="inlineStr"><is><t>{text}</t></is></c>"#)
}

fn calendar(start: &str) -> String {
    format!(
        "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:{start}\r\nDTSTART:{start}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
    )
}

#[test]
fn every_calendar_in_an_archive_is_read_and_messages_name_it() {
    let file = zip(&[
        ("Takeout/archive_browser.html", "<html>"),
        ("Takeout/Calendar/A.ics", &calendar("20270607")),
        ("__MACOSX/Takeout/Calendar/._A.ics", "\0"),
        ("Takeout/Calendar/B.ICS", &calendar("soon")),
    ]);
    let (items, messages) = read(file, &Options::new(Subject::Events)).unwrap();
    let ([item], [message]) = (&items[..], &messages[..]) else { panic!("{items:?} {messages:?}") };
    assert_eq!(item.source.as_deref(), Some("Takeout/Calendar/A.ics"));
    assert_eq!((message.source.as_deref(), message.line), (Some("Takeout/Calendar/B.ICS"), 2));
}

#[test]
fn the_unpacked_size_is_bounded_whatever_the_archive_claims() {
    let mut options = Options::new(Subject::Events);
    options.unpacked_bytes_max = 10_000;
    let padding = " ".repeat(6_000);
    let mut file = zip(&[("a.ics", &padding), ("b.ics", &padding)]);
    assert!(matches!(read(&file, &options), Err(Error::TooLarge { max: 10_000, .. })));
    while let Some(at) = file.windows(4).position(|size| size == 6_000_u32.to_le_bytes()) {
        file[at..at + 4].copy_from_slice(&10_u32.to_le_bytes());
    }
    assert!(matches!(read(&file, &options), Err(Error::TooLarge { .. } | Error::Damaged(_))));
    assert!(matches!(read(workbook(&padding.repeat(2)), &options), Err(Error::TooLarge { .. })));
    let empty_rows = workbook(&r#"<row ht="20"/>"#.repeat(1000));
    assert!(refusal(empty_rows, &options).contains("formatted empty rows"));
    let short_lines = calendar("20270607") + &"A:\n".repeat(1000);
    assert!(matches!(read(short_lines, &options), Err(Error::TooLarge { unit: "lines", .. })));
}

#[test]
fn a_small_workbook_cannot_expand_without_bound() {
    let options = Options::new(Subject::Events);
    let sheet = r#"<sheet name="A" r:id="r1"/>"#;
    let long = "x".repeat(100_000);
    let with_styles = |definitions: &str, count: usize| {
        let styles = r#"<xf fontId="0" numFmtId="164"/>"#.repeat(count);
        workbook_of("<sheetData/>", &format!("{definitions}<cellXfs>{styles}</cellXfs>"), sheet)
    };
    let long_font = format!(r#"<fonts><font><name val="{long}"/></font></fonts>"#);
    let long_format = format!(r#"<numFmts><numFmt numFmtId="164" formatCode="{long}"/></numFmts>"#);
    let empty_styles = format!("<cellXfs>{}</cellXfs>", "<xf/>".repeat(250_001));
    let runs = format!(r#"<row><c t="inlineStr"><is>{}</is></c></row>"#, "<r/>".repeat(500_001));
    let long_name = format!(r#"<sheet name="{long}" r:id="r1"/>"#);

    for (file, reason) in [
        (with_styles(&long_font, 2000), "repeated font names"),
        (with_styles(&long_format, 2000), "repeated font names, formats"),
        (workbook_of("<sheetData/>", &empty_styles, sheet), "250000 styles"),
        (workbook(&runs), "formatted text"),
        (workbook_of("<sheetData/>", "", &sheet.repeat(10_001)), "10000 sheets"),
        (workbook_of("<sheetData/>", "", &long_name), "a sheet's name"),
    ] {
        let error = refusal(file, &options);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn messages_do_not_repeat_long_names() {
    let name = format!("{}.ics", "x".repeat(2000));
    let archive = zip(&[(&name, &calendar("soon"))]);
    assert!(refusal(archive, &Options::new(Subject::Events)).contains("in a file name"));

    let register = format!("Policy ID,Start date,{}\nP-1,2027-06-17,#REF!\n", "x".repeat(100_000));
    let (_, messages) = read(register, &Options::new(Subject::Policies)).unwrap();
    let text = format!("{messages:?}");
    assert!(text.contains("#REF!") && text.len() < 2000, "{text:.2000}");
}

#[test]
fn a_dry_run_holds_back_a_bounded_number_of_bytes() {
    // Each row's item repeats the names of its empty columns.
    let names: String = (0..250).map(|number| format!(",{number:x>500}")).collect();
    let amendments: String = (2030..2630).map(|year| format!("P-1,,{year}-01-01\n")).collect();
    let register =
        format!("Policy ID,Start date,Amended from{names}\nP-1,2027-06-17\n{amendments}");

    let options = Options::new(Subject::Policies);
    let error = fasti_import::read_groups(register.as_bytes(), &options, |_| true).unwrap_err();
    assert!(error.to_string().contains("repeat an ID"), "{error}");
}

#[test]
fn a_workbook_has_typed_cells_and_a_distant_cell_takes_no_memory() {
    let header = [("A2", "Subject"), ("B2", "Start Date"), ("C2", "Start Time")]
        .map(|(at, name)| text_cell(at, name));
    let row = r#"<c r="A3"><v>1042</v></c><c r="B3" s="1"><v>46545</v></c><c r="C3" s="2"><v>0.59027777777777779</v></c>"#;
    let far = text_cell("XFD1048576", "x");
    let file = workbook(&format!(
        r#"<row r="2">{}</row><row r="3">{row}</row><row r="1048576">{far}</row>"#,
        header.concat()
    ));
    let (items, messages) = read(file, &Options::new(Subject::Events)).unwrap();
    assert_eq!(
        [&items[0].content["title"], &items[0].content["start"]],
        [&json!("1042"), &json!("2027-06-07T14:10:00")]
    );
    assert!(messages[0].reason.ends_with("not imported: 1048576 (x)"), "{messages:?}");
}

#[test]
fn an_unsupported_format_gets_one_line_that_names_it() {
    let truncated = zip(&[("a.ics", &calendar("20270607"))])[..60].to_vec();
    for (file, name) in [
        (b"%PDF-1.7\n\xe2\xe3\xcf\xd3".to_vec(), "PDF"),
        (b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1".to_vec(), ".xls"),
        (b"!BDN\0\0".to_vec(), ".pst"),
        (b"\x1f\x8b\x08".to_vec(), "gzip"),
        (b"BEGIN:VCARD\r\nFN:A\r\nEND:VCARD".to_vec(), "vCard"),
        (b"\n<!DOCTYPE html><html>".to_vec(), "HTML"),
        (b"[\n  {\"title\": 1}]".to_vec(), "JSON"),
        (b"\x7f\x01\x02\0\0\xff\xfe\xfd".to_vec(), "binary"),
        (b"\r\n".to_vec(), "empty"),
        (zip(&[("content.xml", "")]), "OpenDocument"),
        (zip(&[("word/document.xml", "")]), "Word"),
        (zip(&[("notes.txt", "")]), "without .ics"),
        (truncated, "damaged"),
    ] {
        let error = refusal(file, &Options::new(Subject::Events));
        assert!(error.contains(name) && !error.contains('\n'), "{name}: {error}");
    }
}

#[test]
fn a_hidden_private_column_applies_and_a_huge_merge_covers_its_values() {
    let row = |number: u8, texts: [&str; 5]| {
        let cells =
            ('A'..).zip(texts).map(|(letter, text)| text_cell(&format!("{letter}{number}"), text));
        format!(r#"<row r="{number}">{}</row>"#, String::from_iter(cells))
    };
    let rows = row(1, ["Subject", "Date", "Private", "Notes", "Location"])
        + &row(2, ["A", "2027-06-14", "yes", "Secret", "Hall"])
        + &row(3, ["B", "2027-06-14", "yes", "Secret", "Covered"]);
    let file = workbook_with(&format!(
        r#"<cols><col min="3" max="4" width="0"/></cols><sheetData>{rows}</sheetData><mergeCells><mergeCell ref="E2:XFD1048576"/></mergeCells>"#
    ));
    let event = json!(read(file, &Options::new(Subject::Events)).unwrap().0[1].content);
    assert_eq!(
        json!([event["privacy"], event["description"], event["locations"]["1"]["name"]]),
        json!(["private", null, "Hall"])
    );
}

/// Runs as in ECMA-376, part 1, section 18.4.4. LibreOffice writes `val` on each property.
#[test]
fn struck_runs_and_footnote_marks_are_left_out() {
    let (struck, live, raised) =
        ("<strike/>", r#"<strike val="false"/>"#, r#"<vertAlign val="superscript"/>"#);
    for (runs, expected, is_told) in [
        (&[(live, "may "), (struck, "not"), (live, " claim")][..], "may claim", true),
        (&[(r#"<strike val="true"/>"#, "50"), (live, " 75_x000D_\n&amp; up")], "75\r\n& up", true),
        (&[(live, "Fee"), (raised, "a, b "), (live, "due")], "Fee due", true),
        (&[(live, "1"), (raised, "st"), (live, " floor")], "1st floor", false),
        (&[(live, "50 m"), (raised, "2")], "50 m²", false),
    ] {
        let runs = runs.iter().map(|(font, text)| {
            format!(r#"<r><rPr>{font}</rPr><t xml:space="preserve">{text}</t></r>"#)
        });
        let (header, id) =
            (text_cell("A1", "ID") + &text_cell("B1", "Title"), text_cell("A2", "A"));
        let file = workbook(&format!(
            r#"<row>{header}</row><row>{id}<c r="B2" t="inlineStr"><is>{}</is></c></row>"#,
            String::from_iter(runs)
        ));
        let (items, messages) = read(file, &Options::new(Subject::Policies)).unwrap();
        assert_eq!(items[0].content["title"], expected);
        assert_eq!(
            messages.iter().any(|message| message.reason.ends_with("B2")),
            is_told,
            "{messages:?}"
        );
    }
}

/// ECMA-376, part 1: `<f>` holds a formula, `<r>` a formatted run, and `_x000D_` is an escape.
#[test]
fn the_policy_workbook_keeps_formulas_and_markup_as_text() {
    let titles = [
        "=1+1",
        "{=SUM(A1:A2)}",
        "@SUM(1)",
        "https://example.org/",
        "<r><t>bold</t></r>",
        "R&amp;D</t></si>",
        "a_x000D_b_x005F_x0041_",
    ];
    let policies = titles.map(|title| {
        json!({ "policy_id": title, "title": title, "start_date": "2027-06-14" })
            .as_object()
            .unwrap()
            .clone()
    });
    let file = fasti_import::policy_workbook(&policies).unwrap();

    let mut archive = zip::ZipArchive::new(Cursor::new(&file)).unwrap();
    let mut part = |name| std::io::read_to_string(archive.by_name(name).unwrap()).unwrap();
    let sheet = part("xl/worksheets/sheet1.xml");
    assert!(!sheet.contains("<f") && !sheet.contains("<hyperlink"), "{sheet}");
    assert!(!part("xl/sharedStrings.xml").contains("<r>"));

    let (items, _) = read(&file, &Options::new(Subject::Policies)).unwrap();
    let read_back: Vec<_> = items.iter().map(|item| &item.content["title"]).collect();
    assert_eq!(json!(read_back), json!(titles));
}
