//! The checks of `fasti doctor` for work that no request waits for, so that its failure would otherwise go unnoticed: integrity
//! checks, compaction, the journal, logging, repairs and erasures.

use fasti_model::command::AwaitedOffice;

use super::host::date;
use super::{Check, list};
use crate::services::{BackgroundFacts, RepairRecord};

pub(crate) fn database(facts: &BackgroundFacts) -> Check {
    const ID: &str = "database";
    const REPAIR: &str =
        "Stop the node, check its disk, and run `fasti repair --dry-run`, then `fasti repair`.";
    if let Some(time) = facts.stalled {
        Check::error(
            ID,
            format!("A write has waited {} seconds for the disk.", time.as_secs()),
            "Check the disk or its mount. The node resumes when the write returns.",
        )
    } else if facts.is_deleted {
        Check::error(
            ID,
            "Writes are refused: fasti.redb or fasti.journal was deleted, moved or replaced.",
            "Do not stop the node yet. Move the file back, or run `fasti backup FILE` now and restore that in a new directory.",
        )
    } else if let Some(damage) = &facts.damage {
        Check::error(ID, format!("The database is damaged: {damage}."), REPAIR)
    } else if let Some(error) = &facts.check_error {
        Check::error(ID, format!("The integrity check could not finish: {error}."), REPAIR)
    } else if let Some(time) = facts.checked {
        Check::ok(ID, format!("The database passed its integrity check on {}.", date(time)))
    } else {
        Check::ok(ID, "Not checked: the first integrity check has not finished.")
    }
}

pub(super) fn compaction(facts: &BackgroundFacts) -> Check {
    const ID: &str = "compaction";
    match &facts.compaction_error {
        None => Check::ok(ID, "No compaction is failing."),
        Some(error) => Check::error(
            ID,
            format!(
                "Erased and deleted text stays on this disk, because compaction fails: {error}."
            ),
            "See the database and disk checks. The node retries by itself.",
        ),
    }
}

pub(super) fn journal(facts: &BackgroundFacts) -> Check {
    const ID: &str = "journal";
    if facts.torn_records == 0 {
        return Check::ok(ID, "No journal record was discarded since startup.");
    }
    Check::warning(
        ID,
        "The journal's last record was incomplete, and was discarded.",
        "This is expected after a power failure during a write. Otherwise check the disk. A restart clears this warning.",
    )
}

pub(super) fn log(facts: &BackgroundFacts) -> Check {
    const ID: &str = "log";
    match facts.dropped_log_lines {
        0 => Check::ok(ID, "No log line was dropped since startup."),
        count => Check::warning(
            ID,
            format!("Log lines that standard error did not accept: {count}."),
            "Check the program or disk that takes the node's log. A restart clears this warning.",
        ),
    }
}

pub(super) fn repairs(records: &[RepairRecord]) -> Check {
    const ID: &str = "repair";
    if records.is_empty() {
        return Check::ok(ID, "No files remain from a repair.");
    }
    let describe = |RepairRecord { directory, absent_events }: &RepairRecord| match absent_events {
        0 => directory.clone(),
        count => {
            format!("{directory} (events in events.jsonl that this node still lacks: {count})")
        }
    };
    Check::warning(
        ID,
        format!(
            "The data directory has files from a repair: {}.",
            list(records.iter().map(describe))
        ),
        "Once the node has caught up, read report.txt there, enter lost data again, and take a backup. Then delete that \
         directory.",
    )
}

/// `is_absent` says whether an office is unreachable. The others acknowledge by themselves.
pub(super) fn erasures(awaited: &[AwaitedOffice], is_absent: impl Fn(&str) -> bool) -> Check {
    const ID: &str = "erasures";
    let absent = awaited.iter().filter(|office| is_absent(&office.name));
    let offices = list(absent.map(|office| format!("{} ({})", office.name, office.erasures)));
    if offices.is_empty() {
        return Check::ok(ID, "No erasure waits for an absent office.");
    }

    let revoked = list(awaited.iter().filter(|office| office.is_revoked).map(|key| &key.name));
    if !revoked.is_empty() {
        return Check::warning(
            ID,
            format!("Erased text stays on every disk while erasures wait for {revoked}."),
            "Wait until that day. A junior admin revoked the key, so it could still overturn the erasures. Removing offices \
             does not shorten this wait. `fasti event erase` lists any other awaited offices.",
        );
    }
    Check::warning(
        ID,
        format!(
            "Erased text stays on every disk until these offices acknowledge the erasures: {offices}."
        ),
        "Start their nodes, or remove offices that will not return. Making an office an auditor does not end the wait, and a \
         removed admin is awaited for up to 30 days.",
    )
}
