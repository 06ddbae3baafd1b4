//! The schedule, file names and retention of backups. All times are Unix seconds.
//!
//! The file names are the record of existing backups, because a file is named only after a test restore.

use std::time::Duration;

use fasti_base::ids::OfficeId;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;

use crate::folder::encryption;
use crate::folder::unfinished::UNFINISHED;

/// The longest pause, because the clock may be set or the machine may sleep.
const PAUSE_MAX: u64 = 3600;

/// The pause after a failure. It doubles each time, up to [`RETRY_MAX`].
const RETRY: u64 = 60;
const RETRY_MAX: u64 = 3600;

const TIME: &str = "%Y-%m-%dT%H%M%SZ";
const BACKUP: &str = ".backup";

/// The interval between backups and their retention period, in seconds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    pub(super) every: u64,
    pub(super) keep: u64,
}

impl Schedule {
    /// The time of the last backup. One that is more than an interval in the future is ignored, because the clock was wrong.
    pub(super) fn last(&self, times: &[i64], now: i64) -> Option<i64> {
        let ahead = now.saturating_add_unsigned(self.every);
        times.iter().copied().filter(|time| *time <= ahead).max()
    }

    /// How long to wait, or `None` if a backup is due.
    pub(super) fn pause(&self, last: Option<i64>, now: i64) -> Option<Duration> {
        let due = last?.saturating_add_unsigned(self.every);
        let seconds = u64::try_from(due.saturating_sub(now)).ok().filter(|seconds| *seconds > 0)?;
        Some(Duration::from_secs(seconds.min(PAUSE_MAX)))
    }

    /// How long to wait after this many consecutive failures.
    pub(super) fn pause_after(&self, failures: u32) -> Duration {
        let doublings = failures.saturating_sub(1).min(16);
        let seconds = RETRY.saturating_mul(1 << doublings);
        Duration::from_secs(seconds.min(RETRY_MAX).min(self.every))
    }

    /// Whether a full retention period's worth of newer backups exists. Unlike age, this count does
    /// not grow when the clock jumps. With daily backups kept for 30 days, a clock that jumps a year ahead expires them all, but each
    /// stays until 30 newer ones exist.
    pub(super) fn is_replaced(&self, time: i64, times: &[i64], last: Option<i64>) -> bool {
        let newer = times.iter().filter(|other| time < **other && Some(**other) <= last);
        newer.count() as u64 >= self.keep / self.every.max(1)
    }

    /// Whether a backup's retention period has passed. The last one is kept regardless.
    pub(super) fn is_expired(&self, time: i64, last: Option<i64>, now: i64) -> bool {
        last.is_some_and(|last| time < last) && time.saturating_add_unsigned(self.keep) <= now
    }
}

/// A name such as `Denver-1f2e3d4c-2026-12-17T000000Z.backup`. It includes the start of the office's key, because several
/// offices may share a directory, and a backup with an earlier key is useless.
pub(super) fn name(office: &OfficeId, office_name: &str, time: i64) -> String {
    let office_name = office_name.replace(|c: char| !c.is_alphanumeric(), "-");
    let at = Timestamp::from_second(time).unwrap_or_default().strftime(TIME);
    format!("{office_name}-{}-{at}{BACKUP}", key(office))
}

/// The time in the name of one of this office's backups. `None` for other files.
pub(super) fn time_of(name: &str, office: &OfficeId) -> Option<i64> {
    let name = name.strip_suffix(encryption::SUFFIX).unwrap_or(name);
    // The office's name can contain anything, so the name is read from its end.
    let time_start = name.len().checked_sub("2026-12-17T000000Z.backup".len())?;
    let (rest, time) = name.strip_suffix(BACKUP)?.split_at_checked(time_start)?;
    if !rest.ends_with(&format!("-{}-", key(office))) {
        return None;
    }
    let time = DateTime::strptime(TIME, time).ok()?;
    Some(TimeZone::UTC.to_timestamp(time).ok()?.as_second())
}

/// Whether this is the hidden file of one of this office's interrupted backups: `.NAME.RANDOM.unfinished`.
pub(super) fn is_left_over(name: &str, office: &OfficeId) -> bool {
    let begun = name.strip_prefix('.').and_then(|rest| rest.strip_suffix(UNFINISHED));
    let begun = begun.and_then(|rest| rest.rsplit_once('.'));
    begun.is_some_and(|(name, _)| time_of(name, office).is_some())
}

fn key(office: &OfficeId) -> String {
    hex::encode(&office.0[..4])
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400;
    const DAILY: Schedule = Schedule { every: 86_400, keep: 3 * 86_400 };
    const DENVER: OfficeId = OfficeId([0x1f; 32]);

    #[test]
    fn the_last_good_one_says_when_the_next_is_due() {
        let pause = |times: &[i64], now| DAILY.pause(DAILY.last(times, now), now);
        assert_eq!(pause(&[], 10 * DAY), None);
        assert_eq!(pause(&[8 * DAY, 9 * DAY], 10 * DAY), None);
        assert_eq!(pause(&[9 * DAY + 60, 8 * DAY], 10 * DAY), Some(Duration::from_secs(60)));
        // It is looked again before: the clock may be set meanwhile.
        assert_eq!(pause(&[10 * DAY], 10 * DAY), Some(Duration::from_secs(3600)));
        // A clock that was set back a little, and one that was wrong by years.
        assert!(pause(&[10 * DAY + 5], 10 * DAY).is_some());
        assert_eq!(pause(&[9000 * DAY], 10 * DAY), None);
        assert_eq!(pause(&[9000 * DAY, 9 * DAY + 60], 10 * DAY), Some(Duration::from_secs(60)));
    }

    #[test]
    fn a_failed_one_is_tried_again_soon_and_then_less_often() {
        let pauses = [1, 2, 3, 6, 7, 99].map(|it| DAILY.pause_after(it).as_secs());
        assert_eq!(pauses, [60, 120, 240, 1920, 3600, 3600]);
        assert_eq!(Schedule { every: 5, keep: 5 }.pause_after(3).as_secs(), 5);
    }

    #[test]
    fn what_has_had_its_time_goes_and_the_last_good_one_never() {
        let left = |times: &[i64], now| {
            let last = DAILY.last(times, now);
            let stays = |time: &i64| !DAILY.is_expired(*time, last, now);
            times.iter().copied().filter(stays).map(|time| time / DAY).collect::<Vec<_>>()
        };
        assert_eq!(left(&[DAY, 2 * DAY, 3 * DAY, 4 * DAY], 4 * DAY), [2, 3, 4]);
        assert_eq!(left(&[DAY, 2 * DAY], 90 * DAY), [2]);
        assert_eq!(left(&[DAY], 90 * DAY), [1]);
        // What a wrong clock dated is no reason to remove what is older.
        assert_eq!(left(&[DAY, 9000 * DAY], 90 * DAY), [1, 9000]);
        // Even if it is kept for less time than it takes until the next.
        let hasty = Schedule { every: 86_400, keep: 60 };
        assert!(
            !hasty.is_expired(DAY, Some(DAY), 2 * DAY)
                && hasty.is_expired(DAY, Some(2 * DAY), 2 * DAY)
        );
    }

    #[test]
    fn names_say_whose_they_are_and_when_and_sort() {
        let time = 1_797_465_600;
        let of_denver = name(&DENVER, "Denver", time);
        assert_eq!(of_denver, "Denver-1f1f1f1f-2026-12-17T000000Z.backup");
        assert!(of_denver < name(&DENVER, "Denver", time + 1));
        for called in ["Denver", "Zürich / 2", "-", "..", "2026-12-17T000000Z.backup"] {
            let name = name(&DENVER, called, time);
            assert_eq!(time_of(&name, &DENVER), Some(time), "{name}");
            assert!(!name.contains('/') && !name.starts_with('.'), "{name}");
            assert_eq!(time_of(&name, &OfficeId([2; 32])), None);
            assert!(is_left_over(&format!(".{name}.AbC123.unfinished"), &DENVER));
            assert!(!is_left_over(&name, &DENVER));
        }
        for other in [
            "",
            "notes",
            "é.backup",
            "2026-12-17T000000Z.backup",
            "fasti-2026-12-17T000000Z.backup",
            "Denver-1f1f1f1f-2026-13-17T000000Z.backup",
            "Denver-1f1f1f1f-2026-12-17T000000Z.backup.old",
            "Denver-1f1f1f1f.backup",
        ] {
            assert_eq!(time_of(other, &DENVER), None, "{other}");
            assert!(!is_left_over(&format!(".{other}.AbC123.unfinished"), &DENVER), "{other}");
        }
    }
}
