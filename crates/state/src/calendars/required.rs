//! A cache of the meetings that policies require, by time. With it, a write can check for collisions without expanding every
//! policy's meeting.
//!
//! To *expand* a series is to compute its occurrences. Time is divided into *windows* of 32 days, numbered from 1970, and a
//! window is expanded when a lookup first needs it.
//!
//! The cache is in memory only, and is filled on first use. `rules::collisions` supplies its content.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::ids::OfficeIdentity;
use fasti_booking::Span;
use fasti_calendar::{Series, Zone};
use jiff::Timestamp;
use jiff::civil::Date;

/// Meetings are expanded for 32 days at a time.
const WINDOW_SECONDS: i64 = 32 * 86_400;
/// The limit on cached windows, and on those that one lookup reads.
const WINDOWS_MAX: usize = 48;
/// The limit on one series' occurrences in a window. A meeting is at most daily, and others can be moved there.
const OCCURRENCES_MAX: usize = 1000;
/// The limit on policies that wait to be read again. Beyond it, the whole cache is dropped.
const STALE_MAX: usize = 4096;

/// One series of a policy's meeting.
pub(crate) struct MeetingSeries {
    pub(crate) uid: String,
    pub(crate) policy_id: String,
    /// The offices that must attend. Sorted.
    pub(crate) offices: Vec<OfficeIdentity>,
    pub(crate) series: Series,
    /// False for a first proposal, whose meeting calendars show as tentative.
    pub(crate) is_adopted: bool,
}

/// The inputs that all policies' meetings depend on: the number of entries about members and settings, and the current day. If
/// either changes, every policy is read again.
pub(crate) type Generation = (usize, Date);

/// The cached meetings. Lookups fill it through a shared reference.
#[derive(Clone, Default)]
pub struct RequiredMeetings(RefCell<Cache>);

#[derive(Clone, Default)]
struct Cache {
    /// `None` until the first use.
    generation: Option<Generation>,
    /// The UIDs of the policies to read again.
    stale: BTreeSet<String>,
    /// A dry run clones the state. The `Arc` lets that clone share the index until one side changes it.
    index: Arc<MeetingIndex>,
}

#[derive(Clone, Default)]
struct MeetingIndex {
    /// The series of each policy that has a meeting, by the policy's UID.
    by_policy: BTreeMap<String, Vec<Arc<MeetingSeries>>>,
    /// The occurrences in each expanded window, by window number. They are sorted by the series' UID.
    windows: BTreeMap<i64, Vec<Occurrence>>,
}

#[derive(Clone)]
struct Occurrence {
    time: Span,
    meeting: Arc<MeetingSeries>,
}

impl RequiredMeetings {
    pub(crate) fn is_loaded(&self) -> bool {
        self.0.borrow().generation.is_some()
    }

    pub(crate) fn contains(&self, policy: &str) -> bool {
        self.0.borrow().index.by_policy.contains_key(policy)
    }

    /// Records that a policy's meetings may have changed.
    pub fn invalidate(&mut self, policy: &str) {
        let cache = self.0.get_mut();
        if cache.stale.len() == STALE_MAX {
            *cache = Cache::default();
        }
        cache.stale.insert(policy.to_owned());
    }

    /// Brings the cache up to date, and returns whether it has any meeting.
    ///
    /// `all` lists the UIDs of the policies that may have a meeting, and is called only for a new generation. `load` reads one
    /// policy's series.
    pub(crate) fn refresh(
        &self,
        generation: Generation,
        all: impl FnOnce() -> BTreeSet<String>,
        load: impl Fn(&str) -> Vec<MeetingSeries>,
    ) -> bool {
        let cache = &mut *self.0.borrow_mut();
        if cache.generation.replace(generation) != Some(generation) {
            cache.stale.extend(all());
            cache.stale.extend(cache.index.by_policy.keys().cloned());
            cache.index = Arc::default();
        }

        for policy in std::mem::take(&mut cache.stale) {
            let meetings = load(&policy).into_iter().map(Arc::new).collect();
            Arc::make_mut(&mut cache.index).replace(policy, meetings);
        }
        !cache.index.by_policy.is_empty()
    }

    /// Calls `visit` with the time and the series of each occurrence that overlaps a span, until it returns false. One can be visited
    /// more than once. Only the span's first `WINDOWS_MAX` windows are searched, which is about four years.
    pub(crate) fn each_overlapping(
        &self,
        span: Span,
        mut visit: impl FnMut(Span, &MeetingSeries) -> bool,
    ) {
        let index = &mut self.0.borrow_mut().index;
        let first = span.start.div_euclid(WINDOW_SECONDS);
        let last = (span.end - 1).div_euclid(WINDOW_SECONDS);
        for window in (first..=last).take(WINDOWS_MAX) {
            if !index.windows.contains_key(&window) {
                Arc::make_mut(index).expand(window);
            }
            for Occurrence { time, meeting } in index.windows.get(&window).into_iter().flatten() {
                if time.overlaps(span) && !visit(*time, meeting) {
                    return;
                }
            }
        }
    }
}

impl MeetingIndex {
    /// Replaces a policy's series, and their occurrences in every expanded window.
    fn replace(&mut self, policy: String, meetings: Vec<Arc<MeetingSeries>>) {
        let old = self.by_policy.remove(&policy).unwrap_or_default();
        for (window, occurrences) in &mut self.windows {
            for gone in &old {
                occurrences.retain(|occurrence| !Arc::ptr_eq(&occurrence.meeting, gone));
            }
            for meeting in &meetings {
                let at = occurrences.partition_point(|other| other.meeting.uid <= meeting.uid);
                occurrences.splice(at..at, occurrences_in(*window, meeting));
            }
        }
        if !meetings.is_empty() {
            self.by_policy.insert(policy, meetings);
        }
    }

    fn expand(&mut self, window: i64) {
        if self.windows.len() == WINDOWS_MAX {
            self.windows.clear();
        }
        let meetings = self.by_policy.values().flatten();
        let mut all = Vec::from_iter(meetings.flat_map(|meeting| occurrences_in(window, meeting)));
        all.sort_by(|a, b| a.meeting.uid.cmp(&b.meeting.uid));
        self.windows.insert(window, all);
    }
}

fn occurrences_in(window: i64, meeting: &Arc<MeetingSeries>) -> Vec<Occurrence> {
    let [start, end] = [window, window + 1]
        .map(|number| Timestamp::from_second(number * WINDOW_SECONDS).unwrap_or(Timestamp::MAX));
    let found = meeting.series.occurrences(start..end, &Zone::utc(), OCCURRENCES_MAX).occurrences;
    let spans = found.iter().map(|occurrence| Span {
        start: occurrence.starts_at.as_second(),
        end: occurrence.ends_at.as_second(),
    });
    spans.map(|time| Occurrence { time, meeting: Arc::clone(meeting) }).collect()
}
