//! The watermark on the items that Fasti writes to remote calendars. It lets an office without a record of the write tell a copy
//! from an original, and a shortened or hidden field from an edited one.
//!
//! Microsoft 365 and Google store the watermark, with the seal of Fasti's last write, in extended properties. In iCalendar it
//! is one line in each component, because Thunderbird saves only one line for each property name. Only the first has the seal:
//!
//! ```text
//! X-FASTI-COPY;X-PART=<partial fields>;X-WHOLE=<seal>:<copy>
//! ```
//!
//! `X-PART` lists the fields that the item has only in part, such as a title that the server cut, or the details behind "Busy".
//! An item that release 0.8 or an earlier one wrote has further lines, with [`SEAL_PIECE`] and [`LEGACY_SEAL`].

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use fasti_base::ids::OfficeId;
use fasti_model::command::CopyField;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

const PROPERTY: &str = "X-FASTI-COPY";
const PARTIAL_FIELDS: &str = "X-PART=";
const WHOLE_SEAL: &str = "X-WHOLE=";
/// Only read: a piece of the seal, after a two-digit number.
const SEAL_PIECE: &str = "X-S=";
/// Only read: the seal in the format of release 0.5.
const LEGACY_SEAL: &str = "X-SEAL=";
/// A longer line continues on the next one, after a space (RFC 5545, 3.1).
const LINE_BYTES_MAX: usize = 74;
/// The property's value on an item that is not a copy.
const ORIGINAL: &str = "original";
/// The lengths of the hashes in the watermark's two parts.
const DIGITS: usize = 16;
const PARTIAL_DIGITS: usize = 6;
const ROOM_DIGITS: usize = 5;
/// The letter for each partial field.
const LETTERS: [(CopyField, char); 5] = [
    (CopyField::Title, 't'),
    (CopyField::Location, 'l'),
    (CopyField::Description, 'd'),
    (CopyField::Period, 'p'),
    (CopyField::Details, 'h'),
];

/// Fasti's own properties in an item.
///
/// `copy` and `partial` begin with a hash of the UID, because a user's duplicate inherits the watermark but is an original.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Watermark {
    /// `EVENT-OFFICE` on Fasti's copy: the start of the UID's hash, and of the writing office's ID.
    pub(crate) copy: Option<String>,
    /// `EVENT-FIELDS-DIGESTS`: a [`Partial`]. Once an item has it, it stays, even without fields.
    pub(crate) partial: Option<String>,
    /// Identifies Fasti's last write to the item, and the value of each part.
    pub(crate) seal: Option<String>,
    /// The seal in the format of release 0.5, on a copy in iCalendar that an earlier release wrote.
    pub(crate) legacy_seal: Option<String>,
}

/// The fields that an item has only in part, and the location that Fasti added.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Partial {
    pub(crate) fields: BTreeSet<CopyField>,
    /// Tells the values that Fasti wrote from a user's.
    digest: String,
    /// The digest of the booked room, if that is the item's location.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    room: String,
}

impl Partial {
    /// `values` stands for the item's values of the fields.
    pub(crate) fn new(fields: BTreeSet<CopyField>, values: &str) -> Self {
        let digest = if fields.is_empty() { String::new() } else { hash(values, PARTIAL_DIGITS) };
        Self { fields, digest, room: String::new() }
    }

    pub(crate) fn with_room(self, name: Option<&str>) -> Self {
        Self { room: name.map(room_digest).unwrap_or_default(), ..self }
    }

    pub(crate) fn with_room_of(self, other: Option<&Self>) -> Self {
        Self { room: other.map(|other| other.room.clone()).unwrap_or_default(), ..self }
    }

    pub(crate) fn has_room(&self) -> bool {
        !self.room.is_empty()
    }

    pub(crate) fn is_room(&self, location: &str) -> bool {
        self.room == room_digest(location)
    }
}

impl Watermark {
    /// `writer` is present if the item is Fasti's copy.
    pub(crate) fn new(uid: &str, writer: Option<OfficeId>, partial: Option<&Partial>) -> Self {
        let copy = writer.map(|office| {
            let office: String = office.to_string().chars().take(DIGITS).collect();
            format!("{}-{office}", hash(uid, DIGITS))
        });
        let partial = partial.map(|Partial { fields, digest, room }| {
            let letters = LETTERS.iter().filter(|(field, _)| fields.contains(field));
            let letters: String = letters.map(|(_, letter)| letter).collect();
            format!("{}-{letters}-{digest}{room}", hash(uid, PARTIAL_DIGITS))
        });
        Self { copy, partial, ..Self::default() }
    }

    /// The start of the writer's ID. `None` for another UID.
    pub(crate) fn writer(&self, uid: &str) -> Option<&str> {
        let (event, office) = self.copy.as_ref()?.split_once('-')?;
        (event == hash(uid, DIGITS) && office.len() == DIGITS).then_some(office)
    }

    /// `None` for another UID, or if the watermark does not say.
    pub(crate) fn partial(&self, uid: &str) -> Option<Partial> {
        let rest = self.partial.as_ref()?.strip_prefix(&hash(uid, PARTIAL_DIGITS))?;
        let (letters, digests) = rest.strip_prefix('-')?.split_once('-')?;
        let fields = LETTERS.iter().filter(|(_, letter)| letters.contains(*letter));
        let fields = fields.map(|(field, _)| *field).collect();

        // The digest of the fields is absent if there are none. That of the room follows it.
        let mut digits = digests.chars();
        let length = if letters.is_empty() { 0 } else { PARTIAL_DIGITS };
        let digest = digits.by_ref().take(length).collect();
        Some(Partial { fields, digest, room: digits.take(ROOM_DIGITS).collect() })
    }

    /// The watermark that results from writing this one over an item's `old` watermark. `None` if the old one needs no change.
    pub(crate) fn over(&self, old: &Self, uid: &str, changes_content: bool) -> Option<Self> {
        let partial = match &self.partial {
            Some(partial) => Some(partial.clone()),
            // The new content is complete. A patch cannot remove the old record, so an empty one replaces it.
            None if changes_content && old.partial.is_some() => {
                Self::new(uid, None, Some(&Partial::default())).partial
            }
            None => old.partial.clone(),
        };
        // The watermark names the office that last changed the partial fields.
        let copy = match &self.copy {
            Some(copy) if partial != old.partial => Some(copy.clone()),
            _ => old.copy.clone(),
        };
        // A write that changes no value leaves the seal of the one that did.
        let seal = match &self.seal {
            Some(seal) if changes_content => Some(seal.clone()),
            _ => old.seal.clone(),
        };

        let new = Self { copy, partial, seal, legacy_seal: None };
        (new != *old).then_some(new)
    }

    /// Separates an iCalendar text from its watermark, which must never become part of the event.
    pub(crate) fn split(text: &str) -> (String, Self) {
        let mut rest = String::with_capacity(text.len());
        let mut watermark = Self::default();
        let mut pieces = BTreeMap::new();
        let mut whole_seal = None;
        let mut lines = text.split_inclusive('\n').peekable();
        while let Some(line) = lines.next() {
            let Some(tail) =
                line.strip_prefix(PROPERTY).filter(|tail| tail.starts_with([':', ';']))
            else {
                rest.push_str(line);
                continue;
            };
            let mut tail = tail.trim_end().to_owned();
            while let Some(folded) = lines.next_if(|next| next.starts_with([' ', '\t'])) {
                tail.push_str(folded.trim());
            }

            let (parameters, value) = tail.rsplit_once(':').unwrap_or_default();
            let parameter = |name: &str| {
                let found = parameters.split(';').find_map(|one| one.strip_prefix(name));
                found.map(|text| text.trim_matches('"').to_owned())
            };
            watermark.copy = Some(value.trim().to_owned()).filter(|value| value != ORIGINAL);
            if let Some(piece) = parameter(SEAL_PIECE) {
                let numbered = piece.split_at_checked(2);
                pieces.extend(numbered.map(|(number, text)| (number.to_owned(), text.to_owned())));
            }
            // An app may have gathered the parameters of all lines in one.
            whole_seal = parameter(WHOLE_SEAL).or(whole_seal);
            watermark.legacy_seal = parameter(LEGACY_SEAL).or(watermark.legacy_seal);
            watermark.partial = parameter(PARTIAL_FIELDS).or(watermark.partial);
        }

        // An app can drop pieces, and a server can cut a long parameter. The longer form is the intact one.
        let joined_seal = (!pieces.is_empty()).then(|| pieces.into_values().collect());
        watermark.seal = whole_seal.into_iter().chain(joined_seal).max_by_key(String::len);
        (rest, watermark)
    }

    /// Adds the watermark to each component of an iCalendar text, and the seal to the first.
    pub(crate) fn add_to(&self, text: &str) -> String {
        let mut seal = self.seal.as_deref();
        let mut marked = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            marked.push_str(line);
            if matches!(line.trim_end(), "BEGIN:VEVENT" | "BEGIN:VTODO" | "BEGIN:VJOURNAL") {
                marked.extend(self.line(seal.take()));
            }
        }
        marked
    }

    /// A component's folded line. `None` if it would say nothing.
    fn line(&self, seal: Option<&str>) -> Option<String> {
        let mut parameters = String::new();
        parameters.extend(self.partial.iter().map(|partial| format!(";{PARTIAL_FIELDS}{partial}")));
        parameters.extend(seal.map(|seal| format!(";{WHOLE_SEAL}{seal}")));
        if parameters.is_empty() && self.copy.is_none() {
            return None;
        }

        let value = self.copy.as_deref().unwrap_or(ORIGINAL);
        let line = format!("{PROPERTY}{parameters}:{value}");
        let rows: Vec<_> =
            line.as_bytes().chunks(LINE_BYTES_MAX).map(String::from_utf8_lossy).collect();
        Some(rows.join("\r\n ") + "\r\n")
    }
}

fn room_digest(name: &str) -> String {
    hash(name.trim(), PARTIAL_DIGITS).chars().take(ROOM_DIGITS).collect()
}

fn hash(text: &str, digits: usize) -> String {
    HEXLOWER.encode(&Sha256::digest(text)[..digits / 2])
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVENT: &str = "BEGIN:VEVENT\r\nUID:a\r\nEND:VEVENT\r\n";

    fn watermark() -> Watermark {
        let partial = Partial::default().with_room(Some("Hall"));
        Watermark {
            seal: Some("0123456789".repeat(30)),
            ..Watermark::new("a", Some(OfficeId([7; 32])), Some(&partial))
        }
    }

    #[test]
    fn one_folded_line_has_the_whole_watermark() {
        let marked = watermark().add_to(EVENT);

        assert_eq!(marked.matches(PROPERTY).count(), 1);
        assert!(marked.lines().all(|line| line.len() <= 75), "{marked}");
        assert_eq!(Watermark::split(&marked), (EVENT.to_owned(), watermark()));
    }

    /// Releases 0.6 to 0.8 wrote no folded line below feature level 4.
    #[test]
    fn the_separate_lines_of_an_earlier_release_are_read() {
        let marked = "BEGIN:VEVENT\r\n\
            X-FASTI-COPY;X-S=00first:event-office\r\n\
            X-FASTI-COPY;X-S=01second:event-office\r\n\
            X-FASTI-COPY;X-PART=fields:event-office\r\n\
            X-FASTI-COPY;X-SEAL=legacy:event-office\r\n\
            UID:a\r\nEND:VEVENT\r\n";
        let expected = Watermark {
            copy: Some("event-office".into()),
            partial: Some("fields".into()),
            seal: Some("firstsecond".into()),
            legacy_seal: Some("legacy".into()),
        };

        assert_eq!(Watermark::split(marked), (EVENT.to_owned(), expected));
    }
}
