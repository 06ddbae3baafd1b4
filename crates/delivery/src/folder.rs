//! Writes one iCalendar file for each event into a directory, for programs that read only files. Each write is atomic,
//! and an older version never replaces a newer one.

use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use fasti_calendar::ical;
use fasti_model::systems::{Attempt, Delivery, Target};
use fasti_outbound::envelope;
use fasti_outbound::error::{DeliveryError, FolderError};
use fasti_outbound::file_access::FileAccess;
use fasti_outbound::outcome::Confirmation;
use fasti_outbound::reach::Reach;
use fasti_outbound::target::example::DIRECTORY as EXAMPLE;
use fasti_outbound::target::{TargetError, Timeout, parse_options};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

/// The longest part of a file's name that comes from the UID. File systems allow 255 bytes for the whole name.
const NAME_BYTES_MAX: usize = 120;
/// The lines at the start of a file that are searched for [`VERSION`] and [`SOURCE`].
const LINES_MAX: usize = 16;
const VERSION: &str = "X-FASTI-VERSION:";
const SOURCE: &str = "X-FASTI-SOURCE:";

pub(crate) struct Folder {
    path: PathBuf,
    files: FileAccess,
}

impl Folder {
    pub(crate) fn new(target: &Target, reach: Reach) -> Result<Self, TargetError> {
        // A directory has no options of its own.
        parse_options::<Map<String, Value>>(target)?;
        if reach == Reach::Public {
            let problem = "this node delivers only to public addresses (its setting public-targets-only), not to directories";
            return Err(TargetError::url(problem));
        }

        let invalid = || TargetError::url(format!("expected a local directory, such as {EXAMPLE}"));
        let (_, rest) = target.url.split_once("://").ok_or_else(invalid)?;
        let path = rest.strip_prefix("localhost").unwrap_or(rest);
        if !path.starts_with('/') || path.contains(['?', '#']) {
            return Err(invalid());
        }
        let path = percent_decode_str(path).decode_utf8().map_err(|_| invalid())?;
        if path.contains('\0') {
            return Err(invalid());
        }
        Ok(Self {
            path: PathBuf::from(&*path),
            files: FileAccess::new(Timeout::default().checked()?),
        })
    }

    pub(crate) async fn deliver(&self, attempt: &Attempt) -> Result<Confirmation, DeliveryError> {
        let path = self.path.clone();
        let delivery = attempt.delivery.clone();
        let version = self.files.run(move || put(&path, &delivery)).await?;
        Ok(Confirmation { applied: Some(version.to_string()), ..Confirmation::default() })
    }

    /// Checks that a file can be written in the directory.
    pub(crate) async fn test(&self) -> Result<String, DeliveryError> {
        let path = self.path.clone();
        self.files
            .run(move || -> Result<String, FolderError> {
                let folder = open(&path)?;
                let name = path.join(".fasti.test");
                write(&name, b"")
                    .and_then(|()| fs::remove_file(&name))
                    .map_err(FolderError::io(&name))?;
                drop(folder);
                Ok(format!("files can be written to {}", path.display()))
            })
            .await
    }
}

/// Opens and locks the directory. Other deliveries to it, from any process, wait until the handle is dropped.
fn open(path: &Path) -> Result<File, FolderError> {
    let folder = File::open(path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => FolderError::Missing(path.to_owned()),
        _ => FolderError::io(path)(error),
    })?;
    if !folder.metadata().map_err(FolderError::io(path))?.is_dir() {
        return Err(FolderError::NotADirectory(path.to_owned()));
    }
    folder.lock().map_err(FolderError::io(path))?;
    Ok(folder)
}

/// Writes an event's file, unless it has a newer version. Returns the version that the file then has.
fn put(path: &Path, delivery: &Delivery) -> Result<u64, FolderError> {
    let folder = open(path)?;
    let name = file_name(&delivery.uid);
    let file = path.join(&name);
    if let Some(existing) = existing(&file).map_err(FolderError::io(&file))? {
        if !existing.source.is_some_and(|source| envelope::is_own_source(delivery, &source)) {
            return Err(FolderError::ForeignFile(file));
        }
        // An equal version is written again, so that a replay repairs an edited file.
        if let Some(version) = existing.version
            && version > delivery.version
        {
            return Ok(version);
        }
    }

    let new = path.join(format!(".{name}.new"));
    write(&new, written(delivery).as_bytes()).map_err(FolderError::io(&new))?;
    fs::rename(&new, &file).map_err(FolderError::io(&file))?;
    // The rename is durable only once the directory is synced.
    folder.sync_all().map_err(FolderError::io(path))?;
    Ok(delivery.version)
}

fn write(file: &Path, bytes: &[u8]) -> io::Result<()> {
    // Remove a crash's leftover, or a symbolic link that would redirect the write.
    match fs::remove_file(file) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let mut new = OpenOptions::new().write(true).create_new(true).open(file)?;
    new.write_all(bytes)?;
    new.sync_all()
}

/// The file's content: the event in iCalendar, with lines that name the delivery.
pub(crate) fn written(delivery: &Delivery) -> String {
    let source = envelope::source(delivery);
    let text = ical::write(&[envelope::for_calendars(delivery)]);
    let version = delivery.version;
    let state = delivery.state.as_str();
    let id = envelope::id(delivery);
    let ours = format!(
        "{VERSION}{version}\r\n{}X-FASTI-STATE:{state}\r\nX-FASTI-ID:{id}\r\n",
        folded(&format!("{SOURCE}{source}"))
    );
    // After the first line, BEGIN:VCALENDAR, so that little has to be read to find them.
    match text.split_once("\r\n") {
        Some((first, rest)) => format!("{first}\r\n{ours}{rest}"),
        None => text,
    }
}

/// A line of ASCII in pieces of 75 bytes (RFC 5545, 3.1).
fn folded(line: &str) -> String {
    let mut folded = String::new();
    for (index, byte) in line.chars().enumerate() {
        if index > 0 && index % 74 == 0 {
            folded.push_str("\r\n ");
        }
        folded.push(byte);
    }
    folded + "\r\n"
}

struct Existing {
    version: Option<u64>,
    source: Option<String>,
}

/// Reads Fasti's own lines from a file. `None` if the file does not exist.
fn existing(file: &Path) -> io::Result<Option<Existing>> {
    let file = match File::open(file) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let mut lines: Vec<String> = Vec::new();
    for line in BufReader::new(io::Read::take(file, 4096)).lines().take(LINES_MAX) {
        // Another program's file may not be UTF-8.
        let Ok(line) = line else { break };
        match (line.strip_prefix(' '), lines.last_mut()) {
            (Some(more), Some(last)) => last.push_str(more),
            _ => lines.push(line),
        }
    }
    let find = |name: &str| lines.iter().find_map(|line| line.strip_prefix(name));
    let version = find(VERSION).and_then(|text| text.parse().ok());
    Ok(Some(Existing { version, source: find(SOURCE).map(str::to_owned) }))
}

/// The characters that are percent-encoded in a file's name.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'@');

/// The name of an event's file. It is stable and unique, and cannot lead out of the directory.
fn file_name(uid: &str) -> String {
    let is_plain =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_.@".contains(&byte);
    if (1..=NAME_BYTES_MAX).contains(&uid.len())
        && uid.bytes().all(is_plain)
        && !uid.starts_with(['.', '-'])
    {
        return format!("{uid}.ics");
    }

    // Some file systems ignore letter case, and all limit a name's length. The hash keeps such names distinct.
    let mut name = String::new();
    for piece in utf8_percent_encode(uid, ESCAPED) {
        // An escape such as `%2F` is never cut. Other text can be cut after any character.
        for part in piece.split_inclusive(|c: char| !piece.starts_with('%') && c.is_ascii()) {
            if name.len() + part.len() > NAME_BYTES_MAX {
                break;
            }
            name.push_str(part);
        }
    }
    let name = name.trim_start_matches(['.', '-']);
    let hash = HEXLOWER.encode(&Sha256::digest(uid.as_bytes())[..16]);
    format!("{name}~{hash}.ics")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_safe_and_tell_events_apart() {
        assert_eq!(file_name("0a1b-c_d.e@x"), "0a1b-c_d.e@x.ics");
        let long = "x".repeat(5000);
        let umlauts = "ä".repeat(200);
        let odd = [
            "",
            ".",
            "..",
            "../../etc/passwd",
            "/etc/passwd",
            "a/b",
            "a\\b",
            "a\0b",
            "A",
            "a",
            ".a",
            "-rf",
            "a%2Fb",
            "con:",
            "a~b",
            "a\nb",
            "Ä",
            &long,
            &umlauts,
            &long[1..],
        ];
        let names: BTreeSet<String> =
            odd.iter().map(|uid| file_name(uid).to_ascii_lowercase()).collect();
        assert_eq!(names.len(), odd.len());
        for name in names {
            assert!(name.len() <= 200 && name.ends_with(".ics"), "{name}");
            assert!(!name.starts_with(['.', '-']) && !name.contains(['/', '\\', '\0']), "{name}");
            assert!(name.chars().all(|it| it.is_ascii_graphic()), "{name}");
        }
    }
}
