//! Pages a list of duties, whose sections come from different sources.
//!
//! A duty's paging cursor is its section's digit, followed by a text that sorts it within the section. For example,
//! `4policy-YSP` is the proposal of the policy YSP. Cursors sort as text, and a page has the duties after a given one.

use fasti_model::lists::Page;

use super::Duty;

pub(super) const SIGN_OFFS: char = '1';
pub(super) const REVISIONS: char = '2';
pub(super) const REPAIRS: char = '3';
pub(super) const PROPOSALS: char = '4';
pub(super) const CONFLICTS: char = '5';

/// Collects a page from consecutive sections, so that later ones are read only if there is room.
pub(super) struct Collector<'a> {
    /// The cursor at which the previous page ended. Empty for the first page.
    after: &'a str,
    limit: usize,
    /// Each duty with its cursor. An item beyond the limit shows that there is a next page.
    items: Vec<(String, Duty)>,
}

impl<'a> Collector<'a> {
    pub(super) fn new(after: &'a str, limit: usize) -> Self {
        Self { after, limit: limit.max(1), items: Vec::new() }
    }

    /// The position at which a section continues, or `None` if earlier pages covered it.
    pub(super) fn resume(&self, section: char) -> Option<String> {
        let is_ahead = self.after.chars().next().is_none_or(|current| current <= section);
        is_ahead.then(|| self.after.strip_prefix(section).unwrap_or_default().to_owned())
    }

    /// Still true at the limit, because the page collects one more duty.
    pub(super) fn has_room(&self) -> bool {
        self.items.len() <= self.limit
    }

    /// Adds a duty, unless an earlier page had it.
    pub(super) fn add(&mut self, section: char, position: &str, duty: Duty) {
        let cursor = format!("{section}{position}");
        if cursor.as_str() > self.after {
            self.items.push((cursor, duty));
        }
    }

    pub(super) fn finish(mut self) -> Page<Duty> {
        self.items.sort_by(|a, b| a.0.cmp(&b.0));
        let next = (!self.has_room()).then(|| self.items[self.limit - 1].0.clone());
        Page {
            items: self.items.into_iter().take(self.limit).map(|(_, duty)| duty).collect(),
            next,
        }
    }
}
