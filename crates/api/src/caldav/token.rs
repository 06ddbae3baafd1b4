//! Sync tokens (RFC 6578), which name the last change that a client has.

use std::fmt;

use fasti_base::disk::DiskError;
use fasti_query::Reader;

/// A client's position in the node's numbered changes. Its text is `data:,NUMBERING-NUMBER`, optionally with `-AFTER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SyncToken {
    /// Identifies the sequence of change numbers. When it changes, earlier tokens are invalid.
    pub(crate) numbering: u64,
    /// The client has all changes up to this number.
    pub(crate) number: u64,
    /// Set if the initial listing was truncated. The client still lacks the events whose names follow this one.
    pub(crate) after: Option<String>,
}

impl fmt::Display for SyncToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "data:,{:016x}-{}", self.numbering, self.number)?;
        self.after.as_ref().map_or(Ok(()), |name| write!(f, "-{}", hex::encode(name)))
    }
}

impl SyncToken {
    /// The token of a client that is up to date. Changes in other calendars do not affect it, so they cause no needless sync.
    pub(crate) fn now(reader: Reader<'_>, calendar: &str) -> Result<Self, DiskError> {
        let numbering = reader.numbering()?;
        let number = reader.last_number_in(calendar)?;
        Ok(Self { numbering, number, after: None })
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.trim().strip_prefix("data:,")?.split('-');
        let numbering = u64::from_str_radix(parts.next()?, 16).ok()?;
        let number = parts.next()?.parse().ok()?;
        let after = match parts.next() {
            Some(name) => Some(String::from_utf8(hex::decode(name).ok()?).ok()?),
            None => None,
        };
        parts.next().is_none().then_some(Self { numbering, number, after })
    }

    /// Whether this node can have issued the token under its current numbering.
    pub(crate) fn is_good(&self, now: &Self) -> bool {
        self.numbering == now.numbering && self.number <= now.number
    }
}
