//! Blocking access to a Maildir. Mail programs move messages from `new` to `cur`, and append flags to their names.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use fasti_outbound::error::{Cause, MailError};

pub(super) struct Message {
    pub(super) file: PathBuf,
    pub(super) is_read: bool,
}

/// The unread messages, and the read ones up to an age, by their names without flags.
pub(super) fn list(
    maildir: &Path,
    age_max: Duration,
) -> Result<BTreeMap<String, Message>, MailError> {
    let is_recent = |file: &fs::DirEntry| {
        let modified = file.metadata().and_then(|metadata| metadata.modified());
        modified.is_ok_and(|time| time.elapsed().unwrap_or_default() < age_max)
    };
    let mut messages = BTreeMap::new();
    for (directory, is_read) in [(maildir.join("new"), false), (maildir.join("cur"), true)] {
        let files = fs::read_dir(&directory).map_err(failed(&directory))?.flatten();
        for file in files.filter(|file| !is_read || is_recent(file)) {
            let name = file.file_name().to_string_lossy().into_owned();
            let name = name.split(':').next().unwrap_or_default().to_owned();
            messages.insert(name, Message { file: file.path(), is_read });
        }
    }
    Ok(messages)
}

/// The start of a message. `None` if a mail program has renamed it.
pub(super) fn read(file: &Path, bytes_max: u64) -> Result<Option<Vec<u8>>, MailError> {
    let mut message = Vec::new();
    match fs::File::open(file).and_then(|open| open.take(bytes_max).read_to_end(&mut message)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(|_| Some(message)).map_err(failed(file)),
    }
}

pub(super) fn mark_read(maildir: &Path, name: &str, file: &Path) -> Result<(), MailError> {
    let read = maildir.join("cur").join(format!("{name}:2,S"));
    fs::rename(file, &read).map_err(failed(&read))
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> MailError {
    |error| MailError::Maildir { path: path.to_owned(), cause: Cause::of(&error) }
}
