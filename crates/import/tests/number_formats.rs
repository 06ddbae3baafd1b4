//! Number formats, with LibreOffice's CSV export as the oracle.

use std::io::{Cursor, Write as _};
use std::process::Command;

use fasti_import::{Options, Subject};
use quick_xml::escape::escape;

use crate::read;

#[rustfmt::skip]
const CODES: &[&str] = &[
    "General", "0", "0.00", "0.0#", "0000", "#,##0", "#,##0.00", "0%", "0.0%", "0.00E+00", "\"HR-\"000", "\\P\\-0000", "0000\\-00",
    "000\\.00", "\"§ \"0.0", "\"$\"#,##0.00", "#,##0.00\\ [$€-407]", "#,##0_);[Red](#,##0)", "0\" days\"", "0.0,\"k\"", "0;-0;;@", ";;;",
    "_(\"$\"* #,##0.00_);_(\"$\"* \\(#,##0.00\\);_(\"$\"* \"-\"??_);_(@_)", "\"No. \"General", "\"Yes\";\"Yes\";\"No\"", "@",
];
const NUMBERS: &[f64] = &[0.0, 7.0, 4.1, 0.075, 2.5, 1.005, -1234.5, 202_714.0, 999.999];
const DATES: &[&str] = &["mmmm yyyy", "d-mmm", "h:mm AM/PM", "hh:mm", "dddd", "yyyy-mm-dd"];

/// Without it, a row whose number is hidden would have one cell, which makes it a heading.
const START: &str = r#"<c t="inlineStr"><is><t>2027-06-14</t></is></c>"#;

/// The empty policy workbook, with one row for each code and number.
fn workbook(cases: &[(&str, f64)]) -> Vec<u8> {
    let (mut codes, mut styles, mut rows) = (String::new(), String::new(), String::new());
    for ((code, number), row) in cases.iter().zip(2..) {
        codes += &format!(r#"<numFmt numFmtId="{}" formatCode="{}"/>"#, row + 200, escape(*code));
        styles += &format!(r#"<xf numFmtId="{}" xfId="0" applyNumberFormat="1"/>"#, row + 200);
        rows += &format!(
            r#"<row r="{row}"><c r="A{row}"><v>{row}</v></c><c r="C{row}" s="{}"><v>{number}</v></c>{START}</row>"#,
            row + 2
        );
    }
    let mut template =
        zip::ZipArchive::new(Cursor::new(fasti_import::policy_workbook(&[]).unwrap())).unwrap();
    let names = Vec::from_iter(template.file_names().map(|name| name.unwrap().to_string()));
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for name in names {
        let mut xml = std::io::read_to_string(template.by_name(&name).unwrap()).unwrap();
        for (more, end) in
            [(&codes, "</numFmts>"), (&styles, "</cellXfs>"), (&rows, "</sheetData>")]
        {
            xml = xml.replace(end, &format!("{more}{end}"));
        }
        writer.start_file(name, zip::write::SimpleFileOptions::default()).unwrap();
        writer.write_all(xml.as_bytes()).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

#[test]
#[ignore = "needs LibreOffice"]
fn cells_read_as_libreoffice_displays_them() {
    let numbers = CODES.iter().flat_map(|code| NUMBERS.iter().map(|number| (*code, *number)));
    // LibreOffice rounds 100.5% down, because of a binary error in its multiplication.
    let numbers = numbers.filter(|case| *case != ("0%", 1.005));
    let cases = Vec::from_iter(numbers.chain(DATES.iter().map(|code| (*code, 46_552.0))));
    let (file, dir) = (workbook(&cases), tempfile::tempdir().unwrap());
    std::fs::write(dir.path().join("a.xlsx"), &file).unwrap();
    let mut command = Command::new("soffice");
    command.arg(format!("-env:UserInstallation=file://{}", dir.path().display()));
    command.args([
        "--headless",
        "--convert-to",
        "csv:Text - txt - csv (StarCalc):44,34,76",
        "a.xlsx",
    ]);
    assert!(command.current_dir(&dir).env("LC_ALL", "C.UTF-8").status().unwrap().success());
    let [ours, theirs] = [file, std::fs::read(dir.path().join("a.csv")).unwrap()].map(|file| {
        let (items, _) = read(file, &Options::new(Subject::Policies)).unwrap();
        assert_eq!(items.len(), cases.len());
        items.into_iter().map(|mut item| item.content.shift_remove("title"))
    });
    assert_eq!(
        Vec::from_iter(ours.zip(theirs).zip(cases).filter(|((ours, theirs), _)| ours != theirs)),
        []
    );
}
