//! Makes output that already has its lines safe for a terminal.

use fasti_calendar::encoding::{is_other_line_break, printable};

/// Removes control characters. Only line feeds end a line.
pub(crate) fn composed(text: &str) -> String {
    printable(&text.replace("\r\n", "\n").replace(is_other_line_break, " "))
}
