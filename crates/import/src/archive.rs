//! Zip archives, which include xlsx workbooks, with a bound on their unpacked size.

use std::borrow::Cow;
use std::io::{self, Cursor, Read};

use zip::ZipArchive;

use crate::error::Error;
use crate::format::SAVE_AS_XLSX;

const ENTRIES_MAX: usize = 100_000;

/// The files that identify other formats based on zip.
const OTHER_FORMATS: [(&str, &str); 4] = [
    ("xl/workbook.bin", "a binary Excel workbook (.xlsb)"),
    ("content.xml", "an OpenDocument file (.ods or .odt)"),
    ("word/document.xml", "a Word document"),
    ("Index/Document.iwa", "an Apple Numbers or Pages document"),
];

pub(crate) struct Archive<'a>(ZipArchive<Cursor<&'a [u8]>>);

impl<'a> Archive<'a> {
    pub(crate) fn open(bytes: &'a [u8]) -> Result<Self, Error> {
        let archive = ZipArchive::new(Cursor::new(bytes)).map_err(Error::damaged)?;
        if archive.len() > ENTRIES_MAX {
            return Err(Error::TooLarge { max: ENTRIES_MAX as u64, unit: "entries" });
        }
        match OTHER_FORMATS.into_iter().find(|(name, _)| archive.index_for_name(name).is_some()) {
            Some((_, found)) => Err(Error::Unsupported { found, remedy: SAVE_AS_XLSX }),
            None => Ok(Self(archive)),
        }
    }

    pub(crate) fn is_workbook(&self) -> bool {
        self.0.index_for_name("xl/workbook.xml").is_some()
    }

    /// The indexes and names of the selected entries, after checking their unpacked size.
    ///
    /// The entries are unpacked to measure them, because the sizes in an archive can be false.
    pub(crate) fn entries(
        &mut self,
        select: fn(&str) -> bool,
        bytes_max: u64,
    ) -> Result<Vec<(usize, String)>, Error> {
        let names = self.0.file_names().map(|name| name.map(String::from).map_err(Error::damaged));
        let mut entries: Vec<_> =
            names.collect::<Result<Vec<_>, _>>()?.into_iter().enumerate().collect();
        entries.retain(|(_, name)| select(name));

        let mut left = bytes_max;
        for (index, _) in &entries {
            let entry = self.0.by_index(*index).map_err(Error::damaged)?;
            let size =
                io::copy(&mut entry.take(left + 1), &mut io::sink()).map_err(Error::damaged)?;
            left = left
                .checked_sub(size)
                .ok_or(Error::TooLarge { max: bytes_max, unit: "bytes when unpacked" })?;
        }
        Ok(entries)
    }

    /// A part of a workbook. Part names ignore case.
    pub(crate) fn part(&mut self, path: &str) -> Result<Option<impl Read>, Error> {
        let index = self.0.index_for_name(path).or_else(|| {
            self.0.file_names().position(|name| {
                name.is_ok_and(|name| name.replace('\\', "/").eq_ignore_ascii_case(path))
            })
        });
        index.map(|index| self.0.by_index(index).map_err(Error::damaged)).transpose()
    }

    /// Unpacks one of the [`entries`](Self::entries).
    pub(crate) fn unpack(&mut self, index: usize) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        self.0
            .by_index(index)
            .map_err(Error::damaged)?
            .read_to_end(&mut bytes)
            .map_err(Error::damaged)?;
        Ok(bytes)
    }
}

/// Copies each entry's time from the central directory to its local header (APPNOTE.TXT, sections 4.3.7 and 4.3.12).
///
/// Some programs write two different times. Excel accepts that, and the zip library does not.
pub(crate) fn with_consistent_times(bytes: &[u8]) -> Cow<'_, [u8]> {
    let end = bytes.windows(4).rposition(|signature| signature == b"PK\x05\x06");
    // The end record has the position of the central directory's first entry.
    let mut next = end.and_then(|end| number(bytes, end + 16, 4));

    let mut repaired = Cow::Borrowed(bytes);
    while let Some(at) = next {
        next = repair_entry(bytes, at, &mut repaired);
    }
    repaired
}

/// Repairs the entry at this position of the central directory, and returns the position of the next.
fn repair_entry(bytes: &[u8], at: usize, repaired: &mut Cow<'_, [u8]>) -> Option<usize> {
    const FIXED_BYTES: usize = 46;

    let time = &header(bytes, at, b"PK\x01\x02")?[12..];
    let local = number(bytes, at + 42, 4)?;
    let local_time = &header(bytes, local, b"PK\x03\x04")?[10..14];
    if local_time != time {
        repaired.to_mut()[local + 10..local + 14].copy_from_slice(time);
    }

    let name_bytes = number(bytes, at + 28, 2)?;
    let extra_bytes = number(bytes, at + 30, 2)?;
    let comment_bytes = number(bytes, at + 32, 2)?;
    Some(at + FIXED_BYTES + name_bytes + extra_bytes + comment_bytes)
}

/// The first 16 bytes of a header, if it has this signature.
fn header<'a>(bytes: &'a [u8], at: usize, signature: &[u8]) -> Option<&'a [u8]> {
    bytes.get(at..)?.get(..16).filter(|header| header.starts_with(signature))
}

/// A little-endian number of `size` bytes.
fn number(bytes: &[u8], at: usize, size: usize) -> Option<usize> {
    let digits = bytes.get(at..)?.get(..size)?;
    Some(digits.iter().rfold(0, |sum, byte| sum << 8 | usize::from(*byte)))
}
