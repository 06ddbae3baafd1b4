//! Writes CSV (RFC 4180) in which users' text stays text in spreadsheets.

use fasti_calendar::encoding::printable;

/// One line, with its ending.
pub(crate) fn row(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    Vec::from_iter(cells.into_iter().map(|cell| quoted(cell.as_ref()))).join(",") + "\r\n"
}

/// Escapes a cell. One that a spreadsheet would run as a formula gets a leading apostrophe, because names and titles come
/// from other offices.
fn quoted(cell: &str) -> String {
    let cell = printable(cell);
    let cell =
        if cell.trim_start().starts_with(['=', '+', '-', '@']) { format!("'{cell}") } else { cell };
    match cell.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => cell,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_and_formulas_become_text() {
        assert_eq!(quoted("=HYPERLINK(\"x\")"), "\"'=HYPERLINK(\"\"x\"\")\"");
        assert_eq!(quoted("a,b\"c"), "\"a,b\"\"c\"");
        assert_eq!(quoted("\t=1+1"), "'\t=1+1");
        assert_eq!(quoted("\u{2066}=1+1"), "'=1+1");
        assert_eq!(quoted("plain"), "plain");
    }
}
