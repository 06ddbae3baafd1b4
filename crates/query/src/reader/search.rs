//! Finds events by words.
//!
//! An event passes three tests, from the cheapest to the exact one:
//!
//! 1. `index` has a small filter of each event's words in memory, and yields the candidates in the order of the results.
//! 2. `prefilter` looks for the words in a candidate's stored JSON, without parsing it.
//! 3. `text` searches the event as the viewer sees it, so another user's private details never match.

mod index;
mod next_occurrence;
mod prefilter;
mod signature;
mod text;

use fasti_base::disk::{DiskError, Table, decoded};
use fasti_events::privacy::BUSY;
use fasti_model::lists::Page;
use fasti_model::{EventText, EventView, Version};
use fasti_state::calendars::projection::is_event;
use fasti_state::calendars::rows::{EffectiveRow, Stored, effective_key};

use self::index::Candidate;
pub use self::index::SearchIndex;
pub use self::next_occurrence::next_occurrence;
use self::prefilter::Prefilter;
pub use self::text::plain;
use self::text::{Match, Searchable};
use super::Reader;

/// One page of a search.
#[derive(Clone, Copy, Debug)]
pub struct SearchQuery<'a> {
    /// Each word must be part of a word in the event, ignoring case, punctuation and Latin accents.
    pub words: &'a str,
    /// A local date-time. Later and recurring events come before earlier ones.
    pub now: &'a str,
    /// The number of best matches to skip.
    pub skip: usize,
    /// The maximum number of events.
    pub limit: usize,
    /// The version of policies.
    pub version: Version,
}

impl Reader<'_> {
    /// A page of matches. Its cursor is the next `skip`. Updates the index first, which all users can share.
    pub fn search(
        &self,
        index: &mut SearchIndex,
        SearchQuery { words, now, skip, limit, version }: SearchQuery<'_>,
    ) -> Result<Page<EventView<EventText>, usize>, DiskError> {
        let words: Vec<String> =
            words.split_whitespace().map(plain).filter(|word| !word.is_empty()).collect();
        if words.is_empty() {
            return Ok(Page { items: Vec::new(), next: None });
        }
        index.update(Reader::office(self.disk))?;

        // A private event can show as "Busy", a title that its row lacks. So only the exact test may require such a word.
        let stand_in_title = plain(BUSY);
        let stored_words = || words.iter().filter(|word| !stand_in_title.contains(*word));
        let mut filter = Prefilter::new(stored_words());
        let mut results = Results::new(skip, limit);

        // Matches in the title come first.
        let mut outside_title = Vec::new();
        for Candidate { uid, may_be_in_title } in index.candidates(stored_words(), now, version) {
            if !may_be_in_title {
                outside_title.push(uid);
                continue;
            }
            let Some(view) = self.candidate_view(uid, version, &mut filter)? else { continue };
            match Searchable::parse(&view.event.0).find(&words) {
                Some(Match::InTitle) => results.add(view),
                Some(Match::Elsewhere) => outside_title.push(uid),
                None => {}
            }
            if results.has_more() {
                return Ok(results.into_page());
            }
        }

        for uid in outside_title {
            let Some(view) = self.candidate_view(uid, version, &mut filter)? else { continue };
            if Searchable::parse(&view.event.0).find(&words).is_some() {
                results.add(view);
            }
            if results.has_more() {
                break;
            }
        }
        Ok(results.into_page())
    }

    /// The event as this reader sees it, unless its rows lack a word.
    fn candidate_view(
        &self,
        uid: &str,
        version: Version,
        filter: &mut Prefilter<'_>,
    ) -> Result<Option<EventView<EventText>>, DiskError> {
        if !is_event(uid) {
            return Ok(None);
        }
        let Some(row) = self.disk.get(Table::Views, uid.as_bytes())? else { return Ok(None) };

        let effective = match version {
            Version::Working => None,
            Version::Effective => self.disk.get(Table::Meta, &effective_key(uid))?,
        };
        let effective_text = effective.as_deref().and_then(EffectiveRow::text_in);
        let text = effective_text.or_else(|| Stored::text_in(&row));
        // A word may be in the name of a booked room, which the text lacks.
        if text.is_some_and(|text| !filter.may_match(text)) && Stored::rooms_in(&row).is_none() {
            return Ok(None);
        }
        self.view(uid, decoded(Table::Views, &row)?, version)
    }
}

/// Counts all matches, and keeps those that are on the requested page.
struct Results {
    items: Vec<EventView<EventText>>,
    count: usize,
    /// The number of matches before the page.
    skip: usize,
    /// The number of matches up to the end of the page.
    end: usize,
}

impl Results {
    fn new(skip: usize, limit: usize) -> Self {
        Self { items: Vec::new(), count: 0, skip, end: skip.saturating_add(limit) }
    }

    fn add(&mut self, view: EventView<EventText>) {
        self.count += 1;
        if self.skip < self.count && self.count <= self.end {
            self.items.push(view);
        }
    }

    /// Whether a match beyond the page was found, which shows that another page follows.
    fn has_more(&self) -> bool {
        self.count > self.end
    }

    fn into_page(self) -> Page<EventView<EventText>, usize> {
        Page { next: self.has_more().then_some(self.end), items: self.items }
    }
}
