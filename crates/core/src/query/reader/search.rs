//! Finding events by words. An index yields candidates in order, and each is checked as the reader sees it.

mod index;
mod prefilter;
mod signature;
mod text;

use std::ops::ControlFlow;

use fasti_base::disk::{DiskError, Table, decoded};
use fasti_events::privacy::BUSY;

use self::index::Candidate;
pub use self::index::SearchIndex;
use self::prefilter::Prefilter;
use self::text::Searchable;
pub use self::text::plain;
use super::Reader;
use crate::model::lists::Page;
use crate::model::{EventText, EventView, Version};
use crate::state::calendars::projection::is_event;
use crate::state::calendars::rows::{EffectiveRow, Stored, effective_key};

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

        // A private event can show under a title that its row lacks.
        let stand_in = plain(BUSY);
        let stored_words = || words.iter().filter(|word| !stand_in.contains(*word));
        let mut filter = Prefilter::new(stored_words());
        let mut check = |uid: &str| {
            let view = self.candidate_view(uid, version, &mut filter)?;
            Ok::<_, DiskError>(view.and_then(|view| {
                let in_title = Searchable::parse(&view.event.0).has_in_title(&words)?;
                Some((view, in_title))
            }))
        };

        // Matches in the title come first. One match beyond the page shows that another page follows.
        let end = skip.saturating_add(limit);
        let mut items = Vec::new();
        let mut found = 0;
        let mut add_match = |view| {
            found += 1;
            if found > end {
                return ControlFlow::Break(());
            }
            if found > skip {
                items.push(view);
            }
            ControlFlow::Continue(())
        };

        let mut outside_title = Vec::new();
        for Candidate { uid, may_be_in_title } in index.candidates(stored_words(), now, version) {
            if !may_be_in_title {
                outside_title.push(uid);
                continue;
            }
            let Some((view, in_title)) = check(uid)? else { continue };
            if !in_title {
                outside_title.push(uid);
            } else if add_match(view).is_break() {
                return Ok(Page { items, next: Some(end) });
            }
        }

        for uid in outside_title {
            if let Some((view, _)) = check(uid)?
                && add_match(view).is_break()
            {
                return Ok(Page { items, next: Some(end) });
            }
        }
        Ok(Page { items, next: None })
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
        let text = effective.as_deref().and_then(EffectiveRow::text_in);
        if text.or_else(|| Stored::text_in(&row)).is_some_and(|text| !filter.may_match(text)) {
            return Ok(None);
        }
        self.view(uid, decoded(Table::Views, &row)?, version)
    }
}
