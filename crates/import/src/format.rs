//! Recognizes file formats by their content, because names and media types are often wrong.

use crate::error::Error;

const CONVERT: &str = "export the data as iCalendar (.ics), CSV or xlsx";
const UNPACK: &str = "unpack it first";
pub(crate) const SAVE_AS_XLSX: &str = "save it as CSV or xlsx, without a password";

const SIGNATURES: [(&[u8], &str, &str); 9] = [
    (
        b"\xd0\xcf\x11\xe0",
        "an Excel 97-2003 workbook (.xls), an Outlook message or an encrypted Office file",
        CONVERT,
    ),
    (b"!BDN", "an Outlook data file (.pst or .ost)", CONVERT),
    (b"%PDF", "a PDF document", CONVERT),
    (b"{\\rtf", "an RTF document", CONVERT),
    (b"\x89PNG", "a PNG image", CONVERT),
    (b"\xff\xd8\xff", "a JPEG image", CONVERT),
    (b"\x1f\x8b", "a gzip archive", UNPACK),
    (b"7z\xbc\xaf", "a 7-Zip archive", UNPACK),
    (b"Rar!", "a RAR archive", UNPACK),
];

/// Lowercase beginnings of text files.
const PREFIXES: [(&str, &str); 7] = [
    ("begin:vcard", "a vCard file of contacts"),
    ("<!doctype html", "a web page (HTML)"),
    ("<html", "a web page (HTML)"),
    ("<?xml", "an XML document"),
    ("{", "a JSON document"),
    ("[{", "a JSON document"),
    ("[\"", "a JSON document"),
];

pub(crate) fn is_zip(bytes: &[u8]) -> bool {
    bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"PK\x05\x06")
}

/// Refuses the binary formats that have a signature.
pub(crate) fn check_signature(bytes: &[u8]) -> Result<(), Error> {
    match SIGNATURES.into_iter().find(|(signature, ..)| bytes.starts_with(signature)) {
        Some((_, found, remedy)) => Err(Error::Unsupported { found, remedy }),
        None => Ok(()),
    }
}

pub(crate) fn is_icalendar(text: &[u8]) -> bool {
    let starts = ["BEGIN:VCALENDAR", "BEGIN:VEVENT", "BEGIN:VTODO", "BEGIN:VJOURNAL"];
    let mut lines = text.split(|byte| matches!(byte, b'\r' | b'\n')).map(<[u8]>::trim_ascii);
    lines.any(|line| starts.iter().any(|start| line.eq_ignore_ascii_case(start.as_bytes())))
}

/// Refuses text that cannot be a table.
pub(crate) fn check_text(text: &[u8]) -> Result<(), Error> {
    let start = text.iter().take(1024).filter(|byte| !matches!(byte, b'\r' | b'\n' | b'\t'));
    let start = String::from_utf8_lossy(&start.copied().collect::<Vec<_>>()).to_lowercase();
    let compact = start.replace(' ', "");
    let has_prefix = |prefix: &str| compact.starts_with(&prefix.replace(' ', ""));
    let found = match PREFIXES.into_iter().find(|(prefix, _)| has_prefix(prefix)) {
        Some((_, found)) => found,
        None if start.contains('\0') => "a binary file of an unknown format",
        None if text.trim_ascii().is_empty() => return Err(Error::Empty),
        None => return Ok(()),
    };
    Err(Error::Unsupported { found, remedy: CONVERT })
}
