//! A row of an earlier import, as its source remembers it.
//!
//! The node passes each row as three texts, in [`Options::earlier_rows`](crate::Options::earlier_rows). They hold hashes of
//! texts, called fingerprints in the code.

use fasti_calendar::ical::NO_UID;

#[derive(Clone, Copy)]
pub(crate) struct EarlierRow<'a> {
    /// The fingerprint of its UID or policy ID, with the day if it is an amendment.
    pub(crate) key: &'a String,
    /// The fingerprint of its sheet's name.
    pub(crate) sheet: &'a str,
    /// Tells apart files that share the source's name and no row. 0 for the first.
    pub(crate) list: u32,
    /// See [`Item::traits`](crate::Item::traits). Empty for most rows.
    traits: &'a str,
}

impl<'a> EarlierRow<'a> {
    pub(crate) fn new([key, place, traits]: &'a [String; 3]) -> Self {
        let (sheet, list) = place.split_once(' ').unwrap_or((place, ""));
        Self { key, sheet, list: list.parse().unwrap_or(0), traits }
    }

    /// For an amendment, the key of its policy. The only other rows with traits are events with generated UIDs.
    pub(crate) fn amended_policy(self) -> Option<&'a str> {
        let is_amendment = !self.traits.is_empty() && !self.traits.contains(NO_UID);
        is_amendment.then_some(self.traits)
    }
}
