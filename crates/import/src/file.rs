//! Picks the reader for a file.

use std::collections::BTreeSet;

use fasti_calendar::encoding::{self, Decoded};
use fasti_calendar::ical::ReadOptions;
use fasti_calendar::reader::{self, FINDINGS_MAX, Finding};
use serde_json::Value;

use crate::archive::Archive;
use crate::error::Error;
use crate::item::{Item, Subject};
use crate::options::Options;
use crate::report::Message;
use crate::table::{self, Layout, Sheet, Table};
use crate::{event_rows, format, policy_rows};

/// The most bytes in a spreadsheet. Its cells take several times as much memory.
const TABLE_BYTES_MAX: u64 = 64 << 20;

/// Parsing takes memory for each line, however short. Lines in real calendars average twice this.
const BYTES_PER_LINE: u64 = 16;

/// Passes each item of a file to `take`, until that returns false. Returns the messages about the file.
///
/// # Errors
/// If the file cannot be imported at all. Then `take` was not called.
pub fn read(
    bytes: &[u8],
    options: &Options,
    mut take: impl FnMut(Item) -> bool,
) -> Result<Vec<Message>, Error> {
    let mut output = Output { take: &mut take, messages: Vec::new(), is_stopped: false };
    if format::is_zip(bytes) {
        let mut archive = Archive::open(bytes)?;
        if archive.is_workbook() {
            archive.entries(|_| true, options.unpacked_bytes_max.min(TABLE_BYTES_MAX))?;
            read_sheets(table::xlsx::sheets(bytes)?, options, &mut output)?;
        } else {
            read_archive(&mut archive, options, &mut output)?;
        }
        return Ok(output.messages);
    }
    format::check_signature(bytes)?;
    let text = encoding::decode(bytes, options.encoding.as_deref())
        .map_err(|error| format::check_text(bytes).err().unwrap_or(error.into()))?;
    match (format::is_icalendar(&text.bytes), options.subject) {
        (true, Subject::Events) => read_icalendar(&text, None, options, &mut output)?,
        (true, Subject::Policies) => {
            return Err(Error::Unsupported {
                found: "an iCalendar file",
                remedy: "import it as events",
            });
        }
        (false, _) => {
            format::check_text(&text.bytes)?;
            if text.bytes.len() as u64 > TABLE_BYTES_MAX {
                return Err(Error::TooLarge { max: TABLE_BYTES_MAX, unit: "bytes" });
            }
            let sheet =
                table::delimited::sheet(&text.bytes, &[&policy_rows::LAYOUT, &event_rows::LAYOUT])?;
            read_sheets(vec![sheet], options, &mut output)?;
            output.report(None, Vec::from_iter(reader::encoding_warning(&text)));
        }
    }
    Ok(output.messages)
}

struct Output<'a> {
    take: &'a mut dyn FnMut(Item) -> bool,
    messages: Vec<Message>,
    is_stopped: bool,
}

impl Output<'_> {
    fn emit(&mut self, source: Option<&str>, item: Item) -> bool {
        self.is_stopped =
            self.is_stopped || !(self.take)(Item { source: source.map(str::to_owned), ..item });
        !self.is_stopped
    }

    fn report(&mut self, source: Option<&str>, mut findings: Vec<Finding>) {
        // Past the limit, one error per source still makes the import fail visibly.
        if self.messages.len() >= FINDINGS_MAX {
            findings = Vec::from_iter(findings.into_iter().find(|finding| finding.is_error));
        }
        self.messages.extend(findings.into_iter().map(|finding| Message::new(source, finding)));
    }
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
        if let Err(error) =
            text.and_then(|text| read_icalendar(&text, Some(&name), options, output))
        {
            let reason = error.explain(|option| format!("the {option} option"));
            output.report(Some(&name), vec![Finding::error(1, reason)]);
        }
        if output.is_stopped {
            break;
        }
    }
    Ok(())
}

/// Leaves out the meetings and deadlines of policies, which the node derives from the policy.
fn read_icalendar(
    text: &Decoded<'_>,
    source: Option<&str>,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let lines_max = options.unpacked_bytes_max / BYTES_PER_LINE;
    let count = |end: u8| text.bytes.iter().filter(|byte| **byte == end).count() as u64;
    if count(b'\n').max(count(b'\r')) > lines_max {
        return Err(Error::TooLarge { max: lines_max, unit: "lines" });
    }
    let (mut parts, mut policies) = (Vec::new(), BTreeSet::new());
    let read_options = ReadOptions { zone: options.zone.as_deref(), messages: true };
    let summary = reader::read(text, &read_options, |entry| {
        let id = |member: &str, name: &str| {
            Some(
                entry
                    .event
                    .get(member)?
                    .get(name)
                    .and_then(Value::as_str)
                    .unwrap_or_default()
                    .to_owned(),
            )
        };
        if let Some(policy) = id("fasti:partOf", "policy") {
            parts.push((entry.line, policy));
            return true;
        }
        policies.extend(id("fasti:policy", "id"));
        let item = Item {
            content: entry.event,
            line: entry.line,
            source: None,
            method: entry.method,
            modified: entry.modified.map(jiff::Timestamp::as_second),
            former_uid: entry.former_uid,
        };
        output.emit(source, item)
    });
    output.report(source, summary.findings);
    let orphans =
        parts.into_iter().filter(|(_, policy)| !policies.contains(policy)).map(|(line, policy)| {
            Finding::error(
                line,
                format!(
                    "this meeting or deadline is set by policy {policy:?}, which is not in the file"
                ),
            )
        });
    output.report(source, reader::limit(orphans.collect()));
    Ok(())
}

fn read_sheets(
    sheets: Vec<Sheet>,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let layout: &Layout = match options.subject {
        Subject::Events => &event_rows::LAYOUT,
        Subject::Policies => &policy_rows::LAYOUT,
    };
    let (mut tables, mut skipped) = (Vec::new(), Vec::new());
    for sheet in sheets.into_iter().filter(|sheet| !sheet.rows.is_empty()) {
        if options.subject == Subject::Events && policy_rows::is_policy_list(&sheet) {
            return Err(Error::Unsupported {
                found: "a list of policies",
                remedy: "use the policy import",
            });
        }
        let name = sheet.name.clone();
        match Table::new(sheet, layout, options.date_order)? {
            Some(table) => tables.push((name, table)),
            None => skipped.push(name),
        }
    }
    if tables.is_empty() {
        return Err(Error::NoHeader(layout.expected));
    }
    for name in skipped {
        output.report(
            name.as_deref(),
            vec![Finding::warning(1, "skipped this sheet, which lacks the required columns")],
        );
    }
    let (mut events, mut policies) =
        (event_rows::Reader::new(options), policy_rows::Reader::default());
    for (name, table) in &tables {
        let mut findings = Vec::from_iter(table.ignored_columns(layout));
        for row in table.rows() {
            let content = row.check().and_then(|()| match options.subject {
                Subject::Events => events.read(&row),
                Subject::Policies => policies.read(&row),
            });
            match content {
                Ok(content) => drop(output.emit(
                    name.as_deref(),
                    Item { content, line: row.number(), ..Item::default() },
                )),
                Err(error) => findings.push(Finding::error(row.number(), error.to_string())),
            }
        }
        output.report(name.as_deref(), reader::limit(findings));
    }
    Ok(())
}
