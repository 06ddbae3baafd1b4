//! Picks the reader for a file by its content: iCalendar, CSV, an xlsx workbook, or a zip archive of iCalendar files.
//!
//! Each reader passes its items and messages to an [`Output`]. One *pass* reads the whole file, and an import can take several,
//! because that needs less memory than keeping the items. The passes share a [`File`], which is decoded once.

use std::collections::BTreeSet;

use fasti_calendar::Object;
use fasti_calendar::encoding::{self, Decoded, EncodingError};
use fasti_calendar::ical::{self, Depth, ReadOptions};
use fasti_calendar::reader::{self, Finding, Parsed};
use serde_json::Value;

use crate::archive::Archive;
use crate::error::Error;
use crate::item::{Item, Subject};
use crate::options::Options;
use crate::output::{Keys, Output};
use crate::report::Message;
use crate::summary::Summary;
use crate::twins::Twins;
use crate::{event_rows, format, policy_rows, spreadsheet, table};

/// The most bytes in a spreadsheet. Its cells take several times as much memory.
const TABLE_BYTES_MAX: u64 = 64 << 20;

const WORKBOOK_BYTES: &str =
    "bytes when unpacked, including formatted empty rows, which saving it as CSV removes";

/// Parsing takes memory for each line, however short. Lines in real calendars average twice this.
const BYTES_PER_LINE: u64 = 16;

/// Passes each item of a file to `take`, until that returns false. Returns the messages about the file.
///
/// # Errors
/// If the file cannot be imported at all. Then `take` was not called.
pub fn read(
    bytes: &[u8],
    options: &Options,
    take: impl FnMut(Item) -> bool,
) -> Result<Vec<Message>, Error> {
    Ok(read_items(&File::open(bytes, options)?, options, take)?.messages)
}

/// A file, as far as it is read without a choice of columns.
pub(crate) enum File<'a> {
    /// A workbook, or an archive of iCalendar files. Only one of those is in memory at a time.
    Zip(&'a [u8]),
    Icalendar(Parsed),
    Csv(Decoded<'a>),
}

impl<'a> File<'a> {
    pub(crate) fn open(bytes: &'a [u8], options: &Options) -> Result<Self, Error> {
        if format::is_zip(bytes) {
            return Ok(Self::Zip(bytes));
        }

        format::check_signature(bytes)?;
        // If decoding fails, a known format such as a web page explains more than the encoding.
        let text = encoding::decode(bytes, options.encoding.as_deref())
            .map_err(|error| format::check_text(bytes).err().unwrap_or(error.into()))?;
        match (format::is_icalendar(&text.bytes), options.subject) {
            (true, Subject::Events) => Ok(Self::Icalendar(parse_icalendar(&text, options)?)),
            (true, Subject::Policies) => Err(Error::Unsupported {
                found: "an iCalendar file",
                remedy: "import it as events",
            }),
            (false, _) => Ok(Self::Csv(text)),
        }
    }
}

/// Like [`read`], with the whole summary.
pub(crate) fn read_items(
    file: &File<'_>,
    options: &Options,
    mut take: impl FnMut(Item) -> bool,
) -> Result<Summary, Error> {
    // Events without a UID get generated keys. If earlier imports had such events, a first pass collects the file's own, so
    // that each can take the key of the earlier one that it resembles.
    let mut earlier = Twins::default();
    for [.., traits] in &options.earlier_rows {
        earlier.add(traits);
    }
    let mut found = Twins::default();
    if !earlier.is_empty() {
        let keys = Keys::Collect(&mut found);
        let (_, result) = read_once(file, options, Depth::Identity, keys, &mut |_| true);
        result?;
    }

    let keys = found.match_with(&earlier);
    let keys = Keys::Replace { keys: &keys, earlier: &earlier };
    let (summary, result) = read_once(file, options, Depth::Whole, keys, &mut take);
    result.map(|()| summary)
}

/// After an error, the summary has the facts that were known by then.
pub(crate) fn read_once<'a>(
    file: &File<'_>,
    options: &Options,
    depth: Depth,
    keys: Keys<'a>,
    take: &'a mut dyn FnMut(Item) -> bool,
) -> (Summary, Result<(), Error>) {
    let mut summary = Summary::default();
    summary.mapping.clone_from(&options.remembered);
    let mut output =
        Output { take, keys, depth, subject: options.subject, summary, is_stopped: false };
    let result = read_any(file, options, &mut output);
    (output.summary, result)
}

fn read_any(file: &File<'_>, options: &Options, output: &mut Output<'_>) -> Result<(), Error> {
    match file {
        File::Zip(bytes) => read_zip(bytes, options, output),
        File::Csv(text) => read_csv(text, options, output),
        File::Icalendar(calendar) => {
            read_icalendar(calendar, None, options, output);
            Ok(())
        }
    }
}

/// Reads a workbook, or an archive of iCalendar files.
fn read_zip(bytes: &[u8], options: &Options, output: &mut Output<'_>) -> Result<(), Error> {
    let mut archive = Archive::open(bytes)?;
    if !archive.is_workbook() {
        return read_archive(&mut archive, options, output);
    }

    // This only checks the unpacked size.
    let bytes_max = options.unpacked_bytes_max.min(TABLE_BYTES_MAX);
    archive.entries(|_| true, bytes_max).map_err(|error| match error {
        Error::TooLarge { max, .. } => Error::TooLarge { max, unit: WORKBOOK_BYTES },
        other => other,
    })?;
    let sheets = table::xlsx::sheets(bytes, &mut archive, options.include_hidden)?;
    spreadsheet::read(sheets, options, output)
}

fn read_csv(text: &Decoded<'_>, options: &Options, output: &mut Output<'_>) -> Result<(), Error> {
    format::check_text(&text.bytes)?;
    if text.bytes.len() as u64 > TABLE_BYTES_MAX {
        return Err(Error::TooLarge { max: TABLE_BYTES_MAX, unit: "bytes" });
    }

    let content = str::from_utf8(&text.bytes).map_err(|_| EncodingError::Invalid("UTF-8"))?;
    let layouts = [&policy_rows::LAYOUT, &event_rows::LAYOUT];
    let sheet = table::delimited::sheet(content, &layouts, options)?;
    spreadsheet::read(vec![sheet], options, output)?;
    output.report(None, Vec::from_iter(reader::encoding_warning(text)));
    Ok(())
}

fn read_archive(
    archive: &mut Archive<'_>,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    if options.subject == Subject::Policies {
        return Err(Error::Unsupported { found: "a zip archive", remedy: "unpack it first" });
    }
    let is_calendar =
        |name: &str| name.to_lowercase().ends_with(".ics") && !name.starts_with("__MACOSX/");
    let entries = archive.entries(is_calendar, options.unpacked_bytes_max)?;
    if entries.is_empty() {
        return Err(Error::Unsupported {
            found: "a zip archive without .ics files",
            remedy: "unpack it first",
        });
    }

    for (index, name) in entries {
        let bytes = archive.unpack(index)?;
        let text = encoding::decode(&bytes, options.encoding.as_deref()).map_err(Error::from);
        match text.and_then(|text| parse_icalendar(&text, options)) {
            Ok(calendar) => read_icalendar(&calendar, Some(&name), options, output),
            // One unreadable file does not stop the others, but its events must not count as missing.
            Err(error) => {
                let reason = error.explain(|option| format!("the {option} option"));
                output.summary.note_row(None);
                output.report(Some(&name), vec![Finding::error(1, reason)]);
            }
        }
        if output.is_stopped {
            break;
        }
    }
    Ok(())
}

fn parse_icalendar(text: &Decoded<'_>, options: &Options) -> Result<Parsed, Error> {
    check_line_count(&text.bytes, options.unpacked_bytes_max / BYTES_PER_LINE)?;
    Ok(Parsed::new(text))
}

/// Leaves out the meetings and deadlines of policies, which the node derives from the policy.
fn read_icalendar(
    calendar: &Parsed,
    source: Option<&str>,
    options: &Options,
    output: &mut Output<'_>,
) {
    let mut parts = Vec::new();
    let mut policies = BTreeSet::new();
    let read_options = ReadOptions { zone: options.zone.as_deref(), messages: true };
    let summary = calendar.read(output.depth, &read_options, |entry| {
        if let Some(policy) = policy_id(&entry.event, "fasti:partOf", "policy") {
            parts.push((entry.line, policy));
            return true;
        }
        policies.extend(policy_id(&entry.event, "fasti:policy", "id"));
        let item = Item {
            content: entry.event,
            line: entry.line,
            method: entry.method,
            modified: entry.modified.map(jiff::Timestamp::as_second),
            former_uid: entry.former_uid,
            ..Item::default()
        };
        output.emit(source, item)
    });
    if summary.findings.iter().any(|finding| finding.is_error) {
        output.summary.note_row(None);
    }
    output.report(source, summary.findings);

    let mut orphans = Vec::new();
    for (line, policy) in parts.into_iter().filter(|(_, policy)| !policies.contains(policy)) {
        let reason = format!(
            "this meeting or deadline is set by policy {policy:?}, which is not in the file"
        );
        orphans.push(Finding::error(line, reason));
    }
    output.report(source, reader::limit(orphans));
}

fn check_line_count(text: &[u8], lines_max: u64) -> Result<(), Error> {
    if ical::line_count(text) > lines_max {
        return Err(Error::TooLarge { max: lines_max, unit: "lines" });
    }
    if ical::weight(text) > lines_max {
        return Err(Error::TooLarge { max: lines_max, unit: "lines and parameters" });
    }
    Ok(())
}

/// The policy ID under `name` in one of an event's members. `None` if the event lacks that member.
fn policy_id(event: &Object, member: &str, name: &str) -> Option<String> {
    let id = event.get(member)?.get(name).and_then(Value::as_str);
    Some(id.unwrap_or_default().to_owned())
}
