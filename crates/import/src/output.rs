//! Collects a file's items and messages, and notes in the summary which rows the file has.
//!
//! The row keys later show which of an earlier import's rows are missing. So the readers also note the rows that they
//! do not import, such as hidden ones, which must not count as missing.

use std::collections::BTreeMap;

use fasti_calendar::ical::Depth;
use fasti_calendar::reader::{FINDINGS_MAX, Finding};

use crate::item::{Item, Subject};
use crate::report::Message;
use crate::summary::Summary;
use crate::twins::Twins;

pub(crate) struct Output<'a> {
    /// Gets each item, and returns false to stop.
    pub(crate) take: &'a mut dyn FnMut(Item) -> bool,
    pub(crate) subject: Subject,
    pub(crate) summary: Summary,
    /// Whether `take` has returned false.
    pub(crate) is_stopped: bool,
    pub(crate) keys: Keys<'a>,
    /// A pass that only compares rows needs no whole events.
    pub(crate) depth: Depth,
}

/// How one pass over a file treats the keys that are generated for events without a UID. See [`Twins`].
pub(crate) enum Keys<'a> {
    /// Records them, to match them with those of earlier imports.
    Collect(&'a mut Twins),
    /// Replaces each with its match in `keys`.
    Replace { keys: &'a BTreeMap<String, String>, earlier: &'a Twins },
}

impl Output<'_> {
    /// Notes a hidden row. `None` if it cannot be identified.
    pub(crate) fn note_hidden(&mut self, item: Option<Item>) {
        let item = item.map(|item| self.identify(item));
        self.summary.note_row(item.map(|item| item.row_key(self.subject)).as_deref());
    }

    /// Notes a row of a skipped sheet. It may be an old copy, so it takes no other row's key.
    pub(crate) fn note_skipped(&mut self, item: Option<Item>) {
        let Some(item) = item else { return self.summary.note_skipped(None) };
        // The pass that only collects keys has no use for its summary.
        let Keys::Replace { earlier, .. } = self.keys else { return };
        let similar = item.traits().and_then(|traits| earlier.resembling(&traits));
        for key in similar.unwrap_or_else(|| vec![item.row_key(self.subject)]) {
            self.summary.note_skipped(Some(&key));
        }
    }

    /// Passes on an item. Returns whether to continue.
    pub(crate) fn emit(&mut self, source: Option<&str>, item: Item) -> bool {
        let item = self.identify(item);
        // A scheduling message is not a list of events.
        let is_listed =
            item.method.as_ref().is_none_or(|name| name.eq_ignore_ascii_case("PUBLISH"));
        self.summary.note_row(is_listed.then(|| item.row_key(self.subject)).as_deref());

        if !self.is_stopped {
            let wants_more = (self.take)(Item { source: source.map(str::to_owned), ..item });
            self.is_stopped = !wants_more;
        }
        !self.is_stopped
    }

    /// Adds messages. `source` names their sheet, or their file in an archive.
    pub(crate) fn report(&mut self, source: Option<&str>, mut findings: Vec<Finding>) {
        let messages = &mut self.summary.messages;
        // Past the limit, one error per source still makes the import fail visibly.
        if messages.len() >= FINDINGS_MAX {
            findings = Vec::from_iter(findings.into_iter().find(|finding| finding.is_error));
        }
        messages.extend(findings.into_iter().map(|finding| Message::new(source, finding)));
    }

    /// Collects or replaces an item's generated key.
    fn identify(&mut self, mut item: Item) -> Item {
        match (&mut self.keys, item.traits()) {
            (_, None) => {}
            (Keys::Collect(twins), Some(traits)) => twins.add(&traits),
            (Keys::Replace { keys, .. }, Some(_)) => {
                if let Some(key) = keys.get(item.key(self.subject)) {
                    item.content.insert("uid".into(), key.as_str().into());
                }
            }
        }
        item
    }
}
