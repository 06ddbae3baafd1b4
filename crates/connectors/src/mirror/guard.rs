//! Tells a rolled-back or emptied remote calendar from ordinary edits. The importer holds such changes, so Fasti's events
//! stay as they are until an operator decides.
//!
//! The guard's state, a [`Trail`], is part of each event's sync record. It is therefore saved with
//! the import, and survives restarts.
//!
//! A *rollback*, such as a restored backup, shows as several events that are back at earlier versions. The trail recognizes
//! those by short hashes, their fingerprints. *Emptying* shows as deletions beyond the [`LIMITS`].

use std::collections::BTreeSet;
use std::time::Duration;

use fasti_calendar::{Object, ical};
use fasti_outbound::digest::hashed;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::Instant;

use crate::remote::{Resource, event_in};

/// Two for each version.
const FINGERPRINTS_MAX: usize = 64;
/// Hex digits. Records outlive erased text, so they keep no full hash of it.
const FINGERPRINT_LENGTH: usize = 8;
pub(super) const DAY_MS: i64 = 86_400_000;
pub(super) const LONGEST_WINDOW_MS: i64 = 7 * DAY_MS;

/// The longest that deletions wait for a pause between them.
const BURST_MAX: Duration = Duration::from_secs(600);

/// Deletions are held once a window has `count` of them and they exceed `percent` of the calendar.
struct Limit {
    window_ms: i64,
    count: usize,
    percent: usize,
}

const LIMITS: [Limit; 3] = [
    // No earlier deletion is within this window, so it covers only those that are being imported.
    Limit { window_ms: 0, count: 3, percent: 50 },
    Limit { window_ms: DAY_MS, count: 10, percent: 20 },
    Limit { window_ms: LONGEST_WINDOW_MS, count: 5, percent: 50 },
];

/// What the guard remembers about one event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Trail {
    /// Fingerprints of the server's earlier versions, oldest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    versions: Vec<String>,
    /// The server has another version than the record's text, such as an older one, and that change awaits a decision.
    #[serde(rename = "reverted", skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_change_held: bool,
    /// The item's deletion or cancellation awaits a decision because of what the item is. That holds no other change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_held_alone: bool,
    /// Set if a remote deletion canceled the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) deletion: Option<Deletion>,
    /// When a hold on the event last ended. Earlier deletions no longer count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) resolved_at: Option<i64>,
}

/// An imported deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Deletion {
    pub(super) at: i64,
    /// The number of remote events before it.
    pub(super) size: usize,
}

impl Trail {
    /// The trail of the version that replaces the one with these [`fingerprints`].
    pub(super) fn after(&self, newest: Vec<String>, was_held: bool) -> Self {
        let mut versions = self.versions.clone();
        versions.retain(|version| !newest.contains(version));
        versions.extend(newest);
        versions.drain(..versions.len().saturating_sub(FINGERPRINTS_MAX));

        let resolved_at = if was_held { Some(now()) } else { self.resolved_at };
        Self { versions, resolved_at, ..Self::default() }
    }

    /// Whether the server had this version before.
    pub(super) fn contains(&self, found: &Resource) -> bool {
        fingerprints(&found.text, Some(&found.etag), found.identity.revision.as_deref())
            .iter()
            .any(|print| self.versions.contains(print))
    }
}

/// Deletions that wait until no more follow, so that the limits judge them together.
#[derive(Default)]
pub(super) struct Burst {
    pub(super) hrefs: BTreeSet<String>,
    /// When the first and the latest of them were seen.
    span: Option<(Instant, Instant)>,
}

impl Burst {
    /// Takes the deletions that are not applied yet, and returns whether they have to wait. They wait until no new one has
    /// appeared for `quiet`, but at most for [`BURST_MAX`].
    pub(super) fn continues(
        &mut self,
        hrefs: BTreeSet<String>,
        quiet: Duration,
        now: Instant,
    ) -> bool {
        let (first, mut latest) = self.span.unwrap_or((now, now));
        if !hrefs.is_subset(&self.hrefs) {
            latest = now;
        }
        self.span = (!hrefs.is_empty()).then_some((first, latest));
        self.hrefs = hrefs;
        self.span.is_some() && now - latest < quiet && now - first < BURST_MAX
    }
}

/// Whether two versions differ in more than their attendees, who may change their minds at any time.
pub(super) fn differs_beyond_attendees(one: &str, other: &str) -> bool {
    !one.contains("ATTENDEE") || without_attendees(one) != without_attendees(other)
}

/// An event's content for comparison, with each remaining occurrence's patch as a top-level member.
fn without_attendees(text: &str) -> Option<Object> {
    let mut event = event_in(text).ok()?;
    event.retain(|name, _| !["participants", "updated", ical::KEPT].contains(&name.as_str()));

    if let Some(Value::Object(mut overrides)) = event.shift_remove("recurrenceOverrides") {
        overrides.retain(|_, patch| match patch.as_object_mut() {
            Some(patch) if !patch.is_empty() => {
                patch.retain(|path, _| !path.starts_with("participants"));
                !patch.is_empty()
            }
            // A patch that was already empty adds an occurrence.
            _ => true,
        });
        event.extend(overrides);
    }
    Some(event)
}

/// Whether one poll looks like a rollback. A lone reverted event is a user's undo, and deleted
/// events that return without any reverted one came out of the trash.
pub(super) fn is_rollback(reverted: usize, deleted_or_revived: usize) -> bool {
    reverted > 0 && reverted + deleted_or_revived > 1
}

/// Whether deleting `gone` of `size` events exceeds a limit. New events offset earlier deletions.
pub(super) fn is_emptying(earlier: &[Deletion], gone: usize, size: usize, now: i64) -> bool {
    LIMITS.iter().any(|limit| {
        let recent = earlier.iter().filter(|deletion| (now - deletion.at).abs() < limit.window_ms);
        let peak = recent.clone().map(|deletion| deletion.size).fold(size, usize::max);
        // A calendar that had 30 events and now has 28 has lost two, however many were deleted in between.
        let lost_earlier = recent.count().min(peak - size);
        let lost = gone + lost_earlier;
        lost >= limit.count && lost * 100 > peak * limit.percent
    })
}

/// Milliseconds since 1970.
pub(super) fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

/// Identifies a version by its ETag, and by its content and time stamps. Either may change in a
/// restore. The raw text is no use, because servers reformat what they store.
/// A `revision` replaces both, because such a server's text has no time stamps.
pub(super) fn fingerprints(text: &str, etag: Option<&str>, revision: Option<&str>) -> Vec<String> {
    if let Some(revision) = revision {
        return vec![hashed(revision)[..FINGERPRINT_LENGTH].to_owned()];
    }

    let content = event_in(text).ok().map(|mut event| {
        event.retain(|name, _| name != ical::KEPT && name != "prodId");
        let mut event = Value::Object(event);
        event.sort_all_objects();
        let stamps: String = text.lines().filter(|line| line.starts_with("DTSTAMP")).collect();
        format!("{event}{stamps}")
    });
    let parts = content.as_deref().into_iter().chain(etag.filter(|etag| !etag.is_empty()));
    parts.map(|part| hashed(part)[..FINGERPRINT_LENGTH].to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// How many single deletions pass before one is held.
    fn passed(sizes: impl Iterator<Item = usize>, every_ms: i64) -> usize {
        let mut earlier = Vec::new();
        for size in sizes {
            let at = earlier.len() as i64 * every_ms;
            if is_emptying(&earlier, 1, size, at) {
                break;
            }
            earlier.push(Deletion { at, size });
        }
        earlier.len()
    }

    #[test]
    fn gradual_deletion_is_held() {
        assert_eq!(passed((1..=60).rev(), 60_000), 12);
        assert_eq!(passed((1..=8).rev(), DAY_MS), 4);
    }

    #[test]
    fn deletions_wait_until_they_stop() {
        let (mut burst, start) = (Burst::default(), Instant::now());
        let mut poll = |second: u64, count: u64| {
            let hrefs = (0..count).map(|number| number.to_string()).collect();
            burst.continues(hrefs, Duration::from_secs(10), start + Duration::from_secs(second))
        };
        assert_eq!([poll(0, 1), poll(10, 5), poll(11, 5), poll(20, 5)], [true, true, true, false]);
        assert!(!poll(30, 0));
        let endless = (1..).find(|count| !poll(30 + 10 * count, *count));
        assert_eq!(endless, Some(61), "ten minutes after the first");
    }

    #[test]
    fn ordinary_deletion_passes() {
        assert_eq!(passed(std::iter::repeat_n(8, 100), 60_000), 100, "events are replaced");
        assert_eq!(passed((451..=500).rev(), 1000), 50, "a small cleanup");
        assert_eq!(passed((1..=60).rev(), 3 * DAY_MS), 60, "over half a year");
    }
}
