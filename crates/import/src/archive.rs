//! Zip archives, which include xlsx workbooks, with a bound on their unpacked size.

use std::io::{self, Cursor, Read};

use zip::ZipArchive;

use crate::error::Error;
use crate::format::SAVE_AS_XLSX;

const ENTRIES_MAX: usize = 100_000;
/// Each message about an entry repeats its name.
const NAME_BYTES_MAX: usize = 1024;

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
        if entries.iter().any(|(_, name)| name.len() > NAME_BYTES_MAX) {
            return Err(Error::TooLarge {
                max: NAME_BYTES_MAX as u64,
                unit: "bytes in a file name",
            });
        }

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

    pub(crate) fn entry_count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn entry(&mut self, index: usize) -> Result<impl Read, Error> {
        self.0.by_index(index).map_err(Error::damaged)
    }

    /// Unpacks one of the [`entries`](Self::entries).
    pub(crate) fn unpack(&mut self, index: usize) -> Result<Vec<u8>, Error> {
        let mut bytes = Vec::new();
        self.entry(index)?.read_to_end(&mut bytes).map_err(Error::damaged)?;
        Ok(bytes)
    }
}
