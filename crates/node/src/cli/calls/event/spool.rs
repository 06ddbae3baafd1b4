//! Holds an export's events outside memory.
//!
//! No event can be written before all have arrived, because the file's time zones are defined from its earliest event on. A
//! request that fails then leaves no partial file either.

use std::io::{self, BufRead as _, BufReader, Seek as _, Write as _};

use fasti_base::error::Object;
use fasti_calendar::ical::Survey;
use tempfile::SpooledTempFile;

/// A smaller export needs no temporary file.
const MEMORY_BYTES_MAX: usize = 1 << 20;

/// The parts of a file, in order.
pub(super) type Pieces = Box<dyn Iterator<Item = io::Result<Vec<u8>>>>;

/// Events in the order of their arrival.
pub(super) struct Spool {
    pub(super) count: u64,
    survey: Survey,
    /// Their JSON, each on a line. The file has no name, so no other user can read it.
    file: SpooledTempFile,
}

impl Default for Spool {
    fn default() -> Self {
        Self { count: 0, survey: Survey::default(), file: SpooledTempFile::new(MEMORY_BYTES_MAX) }
    }
}

impl Spool {
    pub(super) fn push(&mut self, event: &Object) -> io::Result<()> {
        self.count += 1;
        self.survey.add(event);
        let mut line = serde_json::to_vec(event)?;
        line.push(b'\n');
        self.file.write_all(&line)
    }

    pub(super) fn into_objects(self) -> io::Result<Vec<Object>> {
        read(self.file)?.collect()
    }

    /// Converts one event at a time.
    pub(super) fn into_icalendar(self) -> io::Result<Pieces> {
        let mut start = String::new();
        let mut writer = self.survey.begin(&mut start);
        let mut end = String::new();
        writer.end(&mut end);

        let events = read(self.file)?.map(move |event| -> io::Result<String> {
            let mut text = String::new();
            writer.add(&event?, &mut text);
            Ok(text)
        });
        let texts = std::iter::once(Ok(start)).chain(events).chain([Ok(end)]);
        Ok(Box::new(texts.map(|text| text.map(String::into_bytes))))
    }
}

fn read(mut file: SpooledTempFile) -> io::Result<impl Iterator<Item = io::Result<Object>>> {
    file.rewind()?;
    // Parsing a string takes less than half as long as parsing from a reader.
    let parse =
        |line: io::Result<String>| -> io::Result<Object> { Ok(serde_json::from_str(&line?)?) };
    Ok(BufReader::new(file).lines().map(parse))
}
