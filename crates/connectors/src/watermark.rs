//! The watermark on the items that Fasti writes to remote calendars. It lets an office without a record of the write tell a copy
//! from an original, and a shortened or hidden field from an edited one.
//!
//! Microsoft 365 and Google store the watermark, with the seal of Fasti's last write, in extended properties. In iCalendar it
//! takes several lines, whose value is [`Watermark::copy`]:
//!
//! ```text
//! X-FASTI-COPY;X-S=00<a piece of the seal>:<copy>
//! X-FASTI-COPY;X-PART=<partial fields>:<copy>
//! X-FASTI-COPY;X-SEAL=<legacy seal>:<copy>
//! X-FASTI-COPY;X-PART=...;X-SEAL=...;X-WHOLE=<the seal>:<copy>
//! ```
//!
//! `X-PART` lists the fields that the item has only in part, such as a title that the server cut, or the details behind "Busy".
//! The *legacy seal* is the seal in the format of release 0.5. Line folding in iCalendar continues a long line on the next one.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use fasti_base::ids::OfficeId;
use fasti_base::level::Level;
use fasti_core::command::CopyField;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

const PROPERTY: &str = "X-FASTI-COPY";
/// Earlier releases remove the whole line, and ignore its parameters.
const PARTIAL_FIELDS: &str = "X-PART=";
/// It has a line of its own, because earlier releases cannot remove a folded one.
const LEGACY_SEAL: &str = "X-SEAL=";
/// For the same reason, the seal is cut into pieces. Each is a two-digit number followed by the piece's text.
const SEAL_PIECE: &str = "X-S=";
/// The seal in one piece, on the last line, which repeats the rest of the watermark too. Thunderbird saves only one line for
/// each property name.
const WHOLE_SEAL: &str = "X-WHOLE=";
/// From this level on, every office runs release 0.5 or later, which can remove a folded line.
pub(crate) const FOLDING_LEVEL: Level = Level(4);
/// The longest line that servers do not fold.
const LINE_BYTES_MAX: usize = 74;
/// The property's value on an item that is not a copy.
const ORIGINAL: &str = "original";
/// The lengths of the hashes in the watermark's two parts. The iCalendar line stays short enough that servers do not fold it.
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
    /// The seal that release 0.5 reads and writes. Only a copy in iCalendar has it.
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
    /// `may_fold` says whether the network has reached [`FOLDING_LEVEL`].
    pub(crate) fn add_to(&self, text: &str, may_fold: bool) -> String {
        let value = self.copy.as_deref().unwrap_or(ORIGINAL);
        let mut watermark = match &self.partial {
            Some(partial) => format!("{PROPERTY};{PARTIAL_FIELDS}{partial}:{value}\r\n"),
            None if self.copy.is_some() => format!("{PROPERTY}:{value}\r\n"),
            None => String::new(),
        };
        let legacy = self.legacy_seal.iter();
        watermark.extend(legacy.map(|seal| format!("{PROPERTY};{LEGACY_SEAL}{seal}:{value}\r\n")));
        let mut seal = Some(self.seal_lines(value));
        let mut summary = if may_fold { self.summary_line(value) } else { None };

        let mut marked = String::with_capacity(text.len());
        for line in text.split_inclusive('\n') {
            marked.push_str(line);
            if matches!(line.trim_end(), "BEGIN:VEVENT" | "BEGIN:VTODO" | "BEGIN:VJOURNAL") {
                // Release 0.5 takes the partial fields from the last line that has no seal of its own format.
                marked.extend(seal.take());
                marked.push_str(&watermark);
                marked.extend(summary.take());
            }
        }
        marked
    }

    /// The whole watermark in one folded line. Releases 0.5 and 0.6 read it as a repetition of the line before it.
    fn summary_line(&self, value: &str) -> Option<String> {
        let seal = self.seal.as_ref()?;
        let mut line = PROPERTY.to_owned();
        line.extend(self.partial.iter().map(|partial| format!(";{PARTIAL_FIELDS}{partial}")));
        line.extend(self.legacy_seal.iter().map(|legacy| format!(";{LEGACY_SEAL}{legacy}")));
        let line = format!("{line};{WHOLE_SEAL}{seal}:{value}");

        let rows = line.as_bytes().chunks(LINE_BYTES_MAX).map(String::from_utf8_lossy);
        Some(Vec::from_iter(rows).join("\r\n ") + "\r\n")
    }

    /// The seal in numbered pieces, each on a line that is too short to be folded.
    fn seal_lines(&self, value: &str) -> String {
        let line = |number: usize, piece: &str| {
            format!("{PROPERTY};{SEAL_PIECE}{number:02}{piece}:{value}")
        };
        let seal = self.seal.as_deref().unwrap_or_default().as_bytes();
        let pieces = seal.chunks(LINE_BYTES_MAX - line(0, "").len()).map(String::from_utf8_lossy);
        pieces.enumerate().map(|(number, piece)| line(number, &piece) + "\r\n").collect()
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
            legacy_seal: Some("a".repeat(20)),
            ..Watermark::new("a", Some(OfficeId([7; 32])), Some(&partial))
        }
    }

    #[test]
    fn the_last_line_has_the_whole_watermark() {
        let marked = watermark().add_to(EVENT, true);
        let saved = format!("BEGIN:VEVENT\r\n{}", &marked[marked.rfind(PROPERTY).unwrap()..]);
        assert_eq!(Watermark::split(&saved), (EVENT.to_owned(), watermark()));
    }

    #[test]
    fn release_0_4_gets_no_line_that_a_server_would_fold() {
        let marked = watermark().add_to(EVENT, false);
        assert!(marked.lines().all(|line| line.len() <= 75 && !line.starts_with(' ')), "{marked}");
        assert_eq!(Watermark::split(&marked).1, watermark());
    }
}
