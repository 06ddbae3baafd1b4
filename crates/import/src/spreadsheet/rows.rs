//! Turns the rows of a file's tables into items, with the reader for events or for policies.
//!
//! A later step treats the row keys of earlier imports that the file lacks as missing, and may cancel them. So this also notes
//! the key of each row that it does not import, such as a hidden one.

use std::collections::BTreeSet;

use fasti_calendar::Object;
use fasti_calendar::reader::Finding;

use crate::item::{Item, Subject};
use crate::mapping::Mapping;
use crate::output::Output;
use crate::policy_rows::is_amendment;
use crate::reading::SheetReading;
use crate::table::{Row, Table};
use crate::{event_rows, policy_rows};

pub(super) struct RowReader<'a> {
    subject: Subject,
    /// The zone of events that name none, or else that of policies' days.
    zone: &'a str,
    mapping: &'a Mapping,
    events: event_rows::EventRowReader<'a>,
    policies: policy_rows::PolicyRowReader<'a>,
    /// The texts of all key cells in the sheets that are read.
    keys: BTreeSet<&'a str>,
}

impl<'a> RowReader<'a> {
    /// `rows` are those of all imported sheets. `is_export` says whether Fasti exported the workbook.
    pub(super) fn new(
        subject: Subject,
        zone: &'a str,
        mapping: &'a Mapping,
        is_export: bool,
        rows: impl Iterator<Item = Row<'a>> + Clone,
    ) -> Self {
        Self {
            subject,
            zone,
            mapping,
            events: event_rows::EventRowReader::new(zone, mapping),
            policies: policy_rows::PolicyRowReader::new(zone, mapping, is_export, rows.clone()),
            keys: rows.filter_map(|row| Some(row.get(key_field(subject))?.text)).collect(),
        }
    }

    /// Notes the keys of a skipped sheet. Its events get a reader of their own, so that they change no imported row's UID.
    pub(super) fn note_skipped(&mut self, table: &Table, output: &mut Output<'_>) {
        let imported = std::mem::replace(
            &mut self.events,
            event_rows::EventRowReader::new(self.zone, self.mapping),
        );
        for row in table.rows() {
            output.note_skipped(self.identify(row));
        }
        self.events = imported;
    }

    /// Emits a table's items, with its amendments last. `source` names the sheet in messages.
    pub(super) fn read_table(
        &mut self,
        table: &'a Table,
        reading: &mut SheetReading,
        source: Option<&str>,
        findings: &mut Vec<Finding>,
        output: &mut Output<'_>,
    ) {
        if self.subject == Subject::Events {
            reading.time_zone = Some(self.events.zone_of(table).name().to_owned());
        }
        // A record that has lost all cells but its key is not missing.
        for item in table.remarks().filter_map(|row| self.identify(row)) {
            output.note_hidden(Some(item));
        }

        let (amendments, others): (Vec<_>, Vec<_>) = table.rows().partition(is_amendment);
        for row in others.into_iter().chain(amendments) {
            if row.is_hidden() {
                output.note_hidden(self.identify(row));
                continue;
            }
            let item = row.check().and_then(|()| match self.subject {
                Subject::Events => self.events.read(&row, findings),
                Subject::Policies => self.policies.read(&row, findings),
            });
            match item {
                Ok(Some(item)) => {
                    reading.add_preview(&item.content);
                    let former_id = self.former_id(row);
                    let exported = output.summary.baseline.of(&item.content);
                    output.emit(source, Item { line: row.number(), former_id, exported, ..item });
                }
                // The row is left out on purpose, and is not missing.
                Ok(None) => {
                    output.summary.skipped += 1;
                    if let Some(item) = self.identify(row) {
                        output.note_hidden(Some(item));
                    }
                }
                Err(error) => {
                    output.summary.note_row(None);
                    findings.push(error.to_finding());
                    if let Some(choice) = error.choice {
                        reading.ask_for(choice);
                    }
                }
            }
        }
    }

    /// Enough of a row that is not imported to give its key. `None` if the row is invalid.
    fn identify(&mut self, row: Row<'_>) -> Option<Item> {
        row.check().ok()?;
        let key = key_field(self.subject);
        let content = match (self.subject, row.get(key)) {
            (Subject::Events, None) => return self.events.read_silently(&row).ok(),
            (Subject::Events, Some(cell)) => {
                Object::from_iter([(key.to_owned(), cell.text.into())])
            }
            (Subject::Policies, _) => self.policies.identity(&row).ok()?,
        };
        Some(Item { content, ..Item::default() })
    }

    /// The row's key without its cell's number format, such as `7` for `007`, unless another row has that key. Release 0.2
    /// ignored formats, and stored the row under that one.
    fn former_id(&self, row: Row<'_>) -> Option<String> {
        let id = row.get(key_field(self.subject))?.raw()?;
        let is_usable =
            self.mapping.id_prefix.is_none() && !id.is_empty() && !self.keys.contains(id);
        is_usable.then(|| id.to_owned())
    }
}

fn key_field(subject: Subject) -> &'static str {
    match subject {
        Subject::Events => "uid",
        Subject::Policies => "policy_id",
    }
}
