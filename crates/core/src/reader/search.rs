//! Finding events by words. Every event's text is scanned, and only possible matches are parsed.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use super::Reader;
use super::prefilter::Prefilter;
use crate::disk::{DiskError, Table};
use crate::events::privacy::BUSY;
use crate::model::{EventText, EventView, Version};
use crate::state::rows::{EffectiveRow, Stored, effective_key};

/// Matches that cannot reach the page are dropped whenever this many have accumulated.
const SORT_EVERY: usize = 1024;

/// What people call an event by.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Told {
    title: String,
    description: String,
    locations: BTreeMap<String, Named>,
    #[serde(rename = "fasti:policy")]
    policy: Named,
    start: String,
    #[serde(rename = "recurrenceRules")]
    rules: Vec<serde::de::IgnoredAny>,
    #[serde(rename = "recurrenceOverrides")]
    overrides: Option<BTreeMap<String, Value>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Named {
    name: String,
    id: String,
    payload: Value,
}

impl Told {
    /// All that it says besides its title.
    fn texts(&self) -> impl Iterator<Item = &str> {
        let places = self.locations.values().map(|it| &*it.name);
        let payload = self.policy.payload.as_object().into_iter().flat_map(|it| it.values());
        let overrides = self.overrides.iter().flat_map(BTreeMap::values);
        let own = overrides.flat_map(|it| [&it["title"], &it["description"]]);
        let more = payload.chain(own).filter_map(Value::as_str);
        [&*self.policy.id, &self.description].into_iter().chain(places).chain(more)
    }
}

/// An event that was found.
struct Found {
    in_title: bool,
    is_past: bool,
    start: String,
    uid: String,
}

impl Found {
    /// First what has all words in its title, then what is to come, then what is nearest.
    fn order(&self, other: &Self) -> Ordering {
        let group = |it: &Self| (!it.in_title, it.is_past);
        let by_time = self.start.cmp(&other.start);
        let by_time = if self.is_past { by_time.reverse() } else { by_time };
        group(self).cmp(&group(other)).then(by_time).then_with(|| self.uid.cmp(&other.uid))
    }
}

impl Reader<'_> {
    /// Events that say all of these words: in title or notes (of single occurrences too), places, or a policy's number and
    /// payload. `now` is a local date-time.
    pub fn search(
        &self,
        words: &str,
        now: &str,
        limit: usize,
    ) -> Result<Vec<EventView<EventText>>, DiskError> {
        self.search_in(words, now, limit, Version::Working)
    }

    /// Like [`Self::search`], in a chosen version.
    pub fn search_in(
        &self,
        words: &str,
        now: &str,
        limit: usize,
        version: Version,
    ) -> Result<Vec<EventView<EventText>>, DiskError> {
        Ok(self.page_of_matches(words, now, 0, limit, version)?.0)
    }

    /// Like [`Self::search_in`], after skipping the best matches. Also returns whether there are more.
    pub fn page_of_matches(
        &self,
        words: &str,
        now: &str,
        skip: usize,
        limit: usize,
        version: Version,
    ) -> Result<(Vec<EventView<EventText>>, bool), DiskError> {
        let words: Vec<String> =
            words.split_whitespace().map(plain).filter(|it| !it.is_empty()).collect();
        if words.is_empty() {
            return Ok((Vec::new(), false));
        }
        // A private event can show under a title that its row lacks.
        let stand_in = plain(BUSY);
        let mut filter = Prefilter::new(words.iter().filter(|word| !stand_in.contains(*word)));
        let mut effective = BTreeSet::new();
        if version == Version::Effective {
            let prefix = effective_key("");
            self.0.range(Table::Meta, &prefix, &mut |key, row| {
                let Some(uid) = key.strip_prefix(&prefix[..]) else { return false };
                if EffectiveRow::text_in(row).is_some_and(|text| filter.may_match(text)) {
                    effective.insert(uid.to_vec());
                }
                true
            })?;
        }
        let wanted = |uid: &[u8], row: &[u8]| {
            Stored::text_in(row).is_none_or(|text| filter.may_match(text))
                || effective.contains(uid)
        };
        let (mut all, end) = (Vec::new(), skip.saturating_add(limit));
        self.each_view_where("", version, wanted, |view| {
            let told: Told = serde_json::from_str(&view.event.0).unwrap_or_default();
            let title = plain(&told.title);
            let in_title = words.iter().all(|word| title.contains(word));
            let has = |word: &String| {
                title.contains(word) || told.texts().any(|it| plain(it).contains(word))
            };
            if in_title || words.iter().all(has) {
                let is_past = told.rules.is_empty() && *told.start < *now;
                all.push(Found { in_title, is_past, start: told.start, uid: view.uid });
            }
            if all.len() > end.saturating_add(SORT_EVERY) {
                all.sort_by(Found::order);
                all.truncate(end + 1);
            }
            true
        })?;
        all.sort_by(Found::order);
        let (mut events, more) = (Vec::new(), all.len() > end);
        for found in all.into_iter().skip(skip).take(limit) {
            events.extend(self.text_view(&found.uid, version)?);
        }
        Ok((events, more))
    }
}

/// Whoever looks for "standup" means "Stand-up" too.
fn plain(text: &str) -> String {
    let letters = text.chars().filter(|it| it.is_alphanumeric() || it.is_whitespace());
    letters.flat_map(char::to_lowercase).collect()
}
