//! Holds an export's events outside memory.
//!
//! No event can be written before all have arrived, because the file's time zones are defined from its earliest event on. A
//! request that fails then leaves no partial file either.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, BufWriter, Seek as _, Write as _};

use fasti_base::error::Object;
use fasti_calendar::ical::Survey;
use serde_json::Value;
use serde_json::value::RawValue;
use tempfile::SpooledTempFile;

/// A smaller export needs no temporary file.
const MEMORY_BYTES_MAX: usize = 1 << 20;

/// The size from which a piece is complete. Each piece costs a system call.
const PIECE_BYTES: usize = 64 << 10;

/// The parts of a file, in order.
pub(super) type Pieces = Box<dyn Iterator<Item = io::Result<Vec<u8>>>>;

/// Events in the order of their arrival.
pub(super) struct Spool {
    pub(super) count: u64,
    survey: Survey,
    /// Their JSON, each on a line. The file has no name, so no other user can read it.
    file: BufWriter<SpooledTempFile>,
}

impl Default for Spool {
    fn default() -> Self {
        let file = BufWriter::with_capacity(PIECE_BYTES, SpooledTempFile::new(MEMORY_BYTES_MAX));
        Self { count: 0, survey: Survey::default(), file }
    }
}

impl Spool {
    pub(super) fn push(&mut self, event: &RawValue) -> io::Result<()> {
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(event.get())?;
        let mut surveyed = Object::new();
        for (name, json) in members.into_iter().filter(|(name, _)| self.survey.reads(name)) {
            surveyed.insert(name, serde_json::from_str(json.get())?);
        }
        self.survey.add(&surveyed);

        self.count += 1;
        // In JSON, a line break can only be whitespace.
        writeln!(self.file, "{}", event.get().replace('\n', " "))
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

        let mut events = read(self.file)?;
        let pieces = std::iter::from_fn(move || {
            let mut text = String::new();
            while text.len() < PIECE_BYTES
                && let Some(event) = events.next()
            {
                match event {
                    Ok(event) => writer.add(&event, &mut text),
                    Err(error) => return Some(Err(error)),
                }
            }
            (!text.is_empty()).then_some(Ok(text))
        });
        let texts = std::iter::once(Ok(start)).chain(pieces).chain([Ok(end)]);
        Ok(Box::new(texts.map(|text| text.map(String::into_bytes))))
    }
}

fn read(file: BufWriter<SpooledTempFile>) -> io::Result<impl Iterator<Item = io::Result<Object>>> {
    let mut file = file.into_inner().map_err(io::IntoInnerError::into_error)?;
    file.rewind()?;
    // Parsing a string takes less than half as long as parsing from a reader.
    let parse = |line: io::Result<String>| -> io::Result<Object> {
        Ok(without_room_mark(serde_json::from_str(&line?)?))
    };
    Ok(BufReader::with_capacity(PIECE_BYTES, file).lines().map(parse))
}

/// In a file, a booked room is an ordinary location. An import recognizes it by its name.
fn without_room_mark(mut event: Object) -> Object {
    let places = event.get_mut("locations").and_then(Value::as_object_mut).into_iter().flatten();
    for place in places.filter_map(|(_, place)| place.as_object_mut()) {
        place.shift_remove("fasti:booked");
    }
    event
}
