//! The mark on the copies that Fasti creates in remote calendars. It lets an office without a record of the
//! write tell a copy from an original.

use data_encoding::HEXLOWER;
use fasti_core::OfficeId;
use sha2::{Digest as _, Sha256};

const PROPERTY: &str = "X-FASTI-COPY";
/// The length of each half. The iCalendar line stays short enough that servers do not fold it.
const DIGITS: usize = 16;

/// `EVENT-OFFICE`: the start of the UID's hash, and of the writing office's ID.
#[derive(Clone, Debug)]
pub(crate) struct CopyMark(pub(crate) String);

impl CopyMark {
    pub(crate) fn new(uid: &str, office: OfficeId) -> Self {
        let office: String = office.to_string().chars().take(DIGITS).collect();
        Self(format!("{}-{office}", hash(uid)))
    }

    /// The start of the writer's ID. `None` for another UID: a user's duplicate inherits the mark, but is an original.
    pub(crate) fn writer(&self, uid: &str) -> Option<&str> {
        let (event, office) = self.0.split_once('-')?;
        (event == hash(uid) && office.len() == DIGITS).then_some(office)
    }

    /// Separates an iCalendar text from its mark, which must never become part of the event.
    pub(crate) fn split(text: &str) -> (String, Option<Self>) {
        let (mut rest, mut mark) = (String::with_capacity(text.len()), None);
        for line in text.split_inclusive('\n') {
            match line.strip_prefix(PROPERTY).filter(|tail| tail.starts_with([':', ';'])) {
                Some(tail) => mark = tail.rsplit(':').next().map(|value| Self(value.trim().into())),
                None => rest.push_str(line),
            }
        }
        (rest, mark)
    }

    /// Adds the mark to each component of an iCalendar text.
    pub(crate) fn add_to(&self, text: &str) -> String {
        let mut marked = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            marked.push_str(line);
            if matches!(line.trim_end(), "BEGIN:VEVENT" | "BEGIN:VTODO" | "BEGIN:VJOURNAL") {
                marked.extend([PROPERTY, ":", &self.0, "\r\n"]);
            }
        }
        marked
    }
}

fn hash(uid: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(uid)[..DIGITS / 2])
}
