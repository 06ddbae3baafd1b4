//! Refuses a workbook whose few bytes would take much memory, before Calamine opens it.
//!
//! Calamine gives each style a copy of its font's name and its format code, and each sheet a copy of its path. The workbook says which
//! of its parts have those, so all parts are measured.

use std::io::{BufReader, Read};

use quick_xml::events::{BytesStart, Event};

use crate::archive::Archive;
use crate::error::Error;

/// The most styles, fonts, fills, borders and number formats together. Excel allows 65,490 cell styles.
const STYLES_MAX: u64 = 250_000;
/// The most parts of strings that have their own font.
const RUNS_MAX: u64 = 500_000;
const SHEETS_MAX: u64 = 10_000;
/// Each message about a sheet repeats its name, of which Excel allows 31 characters.
const SHEET_TAG_BYTES_MAX: u64 = 1024;
/// The most bytes in the copies, if each were of the longest text.
const COPIED_BYTES_MAX: u64 = 128 << 20;

/// Numbers of elements, and the lengths of their longest tags.
#[derive(Default)]
struct Census {
    styles: u64,
    runs: u64,
    sheets: u64,
    /// Of a font's name or a number format.
    style_bytes: u64,
    sheet_bytes: u64,
    relationship_bytes: u64,
}

pub(super) fn check(archive: &mut Archive<'_>) -> Result<(), Error> {
    let mut census = Census::default();
    for index in 0..archive.entry_count() {
        census.add_part(archive.entry(index)?);
    }

    let copied = census.styles * census.style_bytes + census.sheets * census.relationship_bytes;
    let limits = [
        (census.styles, STYLES_MAX, "styles, which saving it as CSV removes"),
        (census.runs, RUNS_MAX, "pieces of formatted text"),
        (census.sheets, SHEETS_MAX, "sheets"),
        (census.sheet_bytes, SHEET_TAG_BYTES_MAX, "bytes in a sheet's name"),
        (copied, COPIED_BYTES_MAX, "bytes of repeated font names, formats and paths"),
    ];
    match limits.into_iter().find(|(found, max, _)| found > max) {
        Some((_, max, unit)) => Err(Error::TooLarge { max, unit }),
        None => Ok(()),
    }
}

impl Census {
    /// Reads a part as far as Calamine could. One that is not XML, such as a picture, ends with an early error.
    fn add_part(&mut self, part: impl Read) {
        let mut reader = quick_xml::Reader::from_reader(BufReader::new(part));
        reader.config_mut().check_end_names = false;

        let mut buffer = Vec::new();
        loop {
            match reader.read_event_into(&mut buffer) {
                Ok(Event::Start(tag) | Event::Empty(tag)) => self.add(&tag),
                Ok(Event::Eof) | Err(_) => return,
                Ok(_) => {}
            }
            buffer.clear();
        }
    }

    fn add(&mut self, tag: &BytesStart<'_>) {
        let bytes = tag.len() as u64;
        let local_name = tag.local_name();
        let name: &str = local_name.as_ref();
        match name {
            "xf" | "font" | "fill" | "border" => self.styles += 1,
            "numFmt" => {
                self.styles += 1;
                self.style_bytes = self.style_bytes.max(bytes);
            }
            "name" => self.style_bytes = self.style_bytes.max(bytes),
            "r" => self.runs += 1,
            "sheet" => {
                self.sheets += 1;
                self.sheet_bytes = self.sheet_bytes.max(bytes);
            }
            "Relationship" => self.relationship_bytes = self.relationship_bytes.max(bytes),
            _ => {}
        }
    }
}
