//! The checks of `fasti doctor` for the node's disk, backups, certificates and external systems.
//!
//! Each turns facts that the caller has gathered into a [`Check`], with a remedy if it fails. Times are Unix milliseconds.

use fasti_model::command::SubscriptionView;
use fasti_replication::notice::systems::SystemState;
use jiff::Timestamp;

use super::{Check, list};
use crate::services::{BackupRecord, Backups, HostFacts};

const MIB: u64 = 1 << 20;
const DAY_MS: i64 = 86_400_000;

/// With less free space, the next write may fail.
const SPACE_CRITICAL: u64 = 16 * MIB;
/// Free space should also exceed the database's size, because compaction copies it.
const SPACE_LOW: u64 = 256 * MIB;

/// Without a schedule, older backups are not recent. With one, the limit is two intervals.
const BACKUP_AGE_MAX_MS: i64 = 7 * DAY_MS;

/// ACME clients renew earlier than this, so they cause no warning.
const CERTIFICATE_NOTICE_MS: i64 = 21 * DAY_MS;

/// Checks that the data directory's disk takes writes and has room.
pub fn disk(host: &HostFacts) -> Check {
    const ID: &str = "disk";
    const REMEDY: &str = "Free or add space on the data directory's disk.";
    if let Some(error) = &host.write_error {
        return Check::error(
            ID,
            format!("Writes are refused: {error}."),
            "Free space on the data directory's disk, or repair it. The node resumes without a restart.",
        );
    }
    let Some(free) = host.free_bytes else {
        return Check::ok(ID, "Not checked: the free space is unknown.");
    };
    let summary = format!(
        "{} MiB are free, and the database takes {} MiB.",
        free / MIB,
        host.database_bytes.div_ceil(MIB)
    );
    if free < SPACE_CRITICAL {
        Check::error(ID, summary, REMEDY)
    } else if free < SPACE_LOW.max(host.database_bytes) {
        Check::warning(ID, summary, format!("{REMEDY} Compaction needs room for a second copy."))
    } else {
        Check::ok(ID, summary)
    }
}

/// Names the files with edits that were never written. Without any, there is no such check.
pub(super) fn unwritten_edits(host: &HostFacts) -> Option<Check> {
    if host.unwritten_edits.is_empty() {
        return None;
    }
    Some(Check::warning(
        "unwritten_edits",
        format!(
            "Before the upgrade, the node accepted Automerge edits that it may not have written: {}.",
            list(host.unwritten_edits.iter().cloned())
        ),
        "Open each file with `Automerge.load`, have its user repeat the edits that the policies lack, and delete it. Do that \
         soon: the next erasure of a policy or a person deletes these files.",
    ))
}

/// Checks that a recent backup exists, and that one is on another disk. `now` is in Unix milliseconds.
pub fn backups(host: &HostFacts, schedule: Option<&Backups>, now: i64) -> [Check; 2] {
    let age_max = match schedule {
        Some(schedule) => {
            let two_intervals_ms = schedule.every_s.saturating_mul(2 * 1000);
            i64::try_from(two_intervals_ms).unwrap_or(i64::MAX)
        }
        None => BACKUP_AGE_MAX_MS,
    };
    let is_recent = |backup: &BackupRecord| now.saturating_sub(backup.time) <= age_max;

    let newest = host.backups.iter().max_by_key(|backup| backup.time);
    let has_safe_copy =
        host.backups.iter().any(|backup| !backup.is_on_data_disk && is_recent(backup));
    [backup_recency(newest, schedule, is_recent), backup_location(newest, has_safe_copy)]
}

fn backup_recency(
    newest: Option<&BackupRecord>,
    schedule: Option<&Backups>,
    is_recent: impl Fn(&BackupRecord) -> bool,
) -> Check {
    const ID: &str = "backup";
    const REMEDY: &str =
        "Run `fasti backup FILE` now, and schedule backups with `fasti run --backup-dir DIR`.";
    if let Some(problem) = schedule.and_then(|schedule| schedule.problem.as_ref()) {
        return Check::error(
            ID,
            format!("The last scheduled backup failed: {problem}."),
            "Fix the backup directory. The node retries by itself.",
        );
    }
    let Some(newest) = newest else {
        return Check::warning(ID, "No backup with the current key is known.", REMEDY);
    };

    let summary = format!("The last backup was taken on {}.", date(newest.time));
    if is_recent(newest) { Check::ok(ID, summary) } else { Check::warning(ID, summary, REMEDY) }
}

/// `has_safe_copy` says whether a recent backup is outside the data's file system.
fn backup_location(newest: Option<&BackupRecord>, has_safe_copy: bool) -> Check {
    const ID: &str = "backup_location";
    match newest {
        None => Check::ok(ID, "Not checked: no backup is known."),
        Some(newest) if newest.is_on_data_disk && !has_safe_copy => Check::warning(
            ID,
            "The last backup was written to the same file system as the data, so one disk failure would destroy both.",
            "Write backups to another machine's disk, or make sure that they are copied there.",
        ),
        Some(_) => Check::ok(ID, "A backup was written outside the data's file system."),
    }
}

pub(super) fn certificate(host: &HostFacts, now: i64) -> Check {
    const ID: &str = "certificate";
    const REMEDY: &str =
        "Renew it, and replace the files of --tls-cert and --tls-key. The node reloads them.";
    let Some(expires) = host.certificate_expires else {
        return Check::ok(ID, "The node has no HTTPS certificate that expires.");
    };
    if expires <= now {
        return Check::error(
            ID,
            format!("The HTTPS certificate expired on {}.", date(expires)),
            REMEDY,
        );
    }
    let summary = format!("The HTTPS certificate expires on {}.", date(expires));
    if expires - now < CERTIFICATE_NOTICE_MS {
        Check::warning(ID, summary, REMEDY)
    } else {
        Check::ok(ID, summary)
    }
}

/// `expiries` has the name of each subscription with a client certificate, and the time at which that expires.
pub(super) fn client_certificates(expiries: &[(String, i64)], now: i64) -> Check {
    const ID: &str = "client_certificates";
    const REMEDY: &str = "Renew the certificate, then run `fasti subscription edit NAME` with `--client-cert FILE --client-key FILE`. \
                          For OAuth, upload it to the application and use `--oauth FILE`.";
    let soon = || expiries.iter().filter(|(_, expires)| expires - now < CERTIFICATE_NOTICE_MS);
    let systems = list(soon().map(|(name, expires)| format!("{name} ({})", date(*expires))));
    if soon().any(|(_, expires)| *expires <= now) {
        Check::error(
            ID,
            format!("Client certificates have expired or expire soon: {systems}."),
            REMEDY,
        )
    } else if soon().next().is_some() {
        Check::warning(ID, format!("Client certificates expire soon: {systems}."), REMEDY)
    } else {
        Check::ok(ID, "No client certificate expires soon.")
    }
}

/// Each subscription comes with the error of its last read, if any. A *dead* delivery has failed for five days.
pub(super) fn integrations(subscriptions: &[(SubscriptionView, Option<String>)]) -> Check {
    const ID: &str = "integrations";
    const REMEDY: &str = "Run `fasti subscription show NAME` for details. After fixing the system, run `fasti subscription resume NAME` \
                          and `fasti subscription test NAME`.";
    let mut problems = Vec::new();
    let mut is_error = false;
    for (system, read_error) in subscriptions {
        let (problem, is_failure) = match system.state {
            SystemState::Failing => ("failing", true),
            SystemState::Gone => ("gone", true),
            SystemState::Paused => ("paused", false),
            SystemState::Active if read_error.is_some() => ("reports a problem", true),
            SystemState::Active if system.dead > 0 => ("dead deliveries", true),
            SystemState::Active if system.problem.is_some() => ("retrying", false),
            SystemState::Active => continue,
        };
        is_error |= is_failure;
        let cause = read_error.as_ref().or(system.problem.as_ref());
        let cause = cause.map(|cause| format!(" with the error {cause:?}")).unwrap_or_default();
        problems.push(format!("{} ({problem}){cause}", system.name));
    }

    if problems.is_empty() {
        return Check::ok(ID, "No external system of this office is failing.");
    }
    let summary = format!("External systems need attention: {}.", list(problems));
    if is_error { Check::error(ID, summary, REMEDY) } else { Check::warning(ID, summary, REMEDY) }
}

pub(super) fn date(milliseconds: i64) -> String {
    let time = Timestamp::from_millisecond(milliseconds).unwrap_or_default();
    time.strftime("%Y-%m-%d at %H:%M UTC").to_string()
}

#[cfg(test)]
mod tests {
    use super::super::CheckStatus::{Error, Ok, Warning};
    use super::*;

    const NOW: i64 = 100 * DAY_MS;

    #[test]
    fn disk_space_is_compared_with_the_database() {
        let status = |free, database| {
            let (free_bytes, database_bytes) = (Some(free * MIB), database * MIB);
            disk(&HostFacts { free_bytes, database_bytes, ..HostFacts::default() }).status
        };
        assert_eq!(
            [status(1, 1), status(100, 1), status(900, 1000), status(900, 1)],
            [Error, Warning, Warning, Ok]
        );
    }

    #[test]
    fn backups_must_be_recent_and_on_another_disk() {
        let status = |records: &[(i64, bool)], schedule: Option<&Backups>| {
            let record = |&(days, is_on_data_disk): &(i64, bool)| BackupRecord {
                time: NOW - days * DAY_MS,
                is_on_data_disk,
            };
            let host =
                HostFacts { backups: records.iter().map(record).collect(), ..HostFacts::default() };
            backups(&host, schedule, NOW).map(|check| check.status)
        };
        let daily = Backups { every_s: 86_400, ..Backups::default() };
        let failing = Backups { problem: Some("no room".into()), ..daily };
        assert_eq!(status(&[], None), [Warning, Ok]);
        assert_eq!(status(&[(3, false)], None), [Ok, Ok]);
        assert_eq!(status(&[(8, false)], None), [Warning, Ok]);
        assert_eq!(status(&[(3, false)], Some(&daily)), [Warning, Ok]);
        assert_eq!(status(&[(0, false)], Some(&failing)), [Error, Ok]);
        assert_eq!(status(&[(0, true), (1, false)], None), [Ok, Ok]);
        assert_eq!(status(&[(0, true), (30, false)], None), [Ok, Warning]);
    }

    #[test]
    fn a_certificate_is_reported_before_it_expires() {
        let status = |days: i64| {
            let certificate_expires = Some(NOW + days * DAY_MS);
            certificate(&HostFacts { certificate_expires, ..HostFacts::default() }, NOW).status
        };
        assert_eq!([-1, 5, 60].map(status), [Error, Warning, Ok]);
    }
}
