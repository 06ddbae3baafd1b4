//! `fasti doctor`: the node's diagnostic checks, or those of its directory if it does not respond.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::bail;
use fasti_api::doctor::{self, Check, CheckStatus};
use fasti_replication::log::entry::Signer;
use fasti_runtime::folder::documents::{self, Verified};
use fasti_runtime::folder::{self, host, keys};
use fasti_store::{CACHE_BYTES, OpenError, Store};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::json;

use crate::cli::client::{Client, NotRunning, read};
use crate::cli::print::{self, GREEN, RED, YELLOW, clean, word};

#[derive(Deserialize)]
struct Checks {
    checks: Vec<Check>,
}

/// Prints the checks, and fails if any of them is an error.
pub(crate) fn doctor(dir: &Path, json: bool) -> anyhow::Result<String> {
    let checks: Vec<Check> = match Client::open(dir).and_then(|client| client.get("/v1/doctor")) {
        Ok(response) => read::<Checks>(&response)?.checks,
        Err(error) => offline(dir, &error),
    };
    print::out(&if json { print::pretty(&json!({ "checks": checks })) } else { report(&checks) })?;
    let failed = checks.iter().filter(|check| check.status == CheckStatus::Error);
    let failed: Vec<&str> = failed.map(|check| check.id.as_str()).collect();
    if !failed.is_empty() {
        bail!("failed checks: {}", failed.join(", "));
    }
    Ok(String::new())
}

/// The checks that need no running node. `error` is why the node did not run its own.
fn offline(dir: &Path, error: &anyhow::Error) -> Vec<Check> {
    if let Err(error) = folder::require_node(dir) {
        return vec![Check::error(
            "node",
            format!("{error}."),
            "If the data was lost, use `fasti restore` with a backup, or `fasti recover` with a saved office.key.",
        )];
    }

    let seed = keys::read(dir);
    let office = seed.as_ref().ok().map(|seed| Signer::from_seed(seed).office());
    let mut checks = match error.downcast_ref() {
        Some(NotRunning::Stopped(_)) => {
            let node = Check::error(
                "node",
                "The node is not running, so peers, clock, versions and external systems were not checked.",
                format!("Start its service, or run `fasti run --dir {}`.", dir.display()),
            );
            let store = Store::open_verified(dir, CACHE_BYTES);
            let documents = store.as_ref().ok().map(|store| check_documents(dir, store));
            [node, database(store)].into_iter().chain(documents).collect()
        }
        Some(NotRunning::Starting(_)) => vec![Check::error(
            "node",
            "The node is starting. After a crash it first checks the whole database.",
            "Wait, and run `fasti doctor` again.",
        )],
        None => vec![Check::error(
            "node",
            format!("The node did not run the checks: {error:#}."),
            "See the node's log. If Fasti was upgraded, restart the node.",
        )],
    };
    checks.push(match seed {
        Ok(_) => Check::ok("key", "The office key is readable."),
        Err(error) => Check::error(
            "key",
            format!("{:#}.", anyhow::Error::from(error)),
            "Run this command as the node's user, or put a saved office.key back.",
        ),
    });
    let host = host::facts(dir, office);
    checks.push(doctor::disk(&host));
    checks.extend(doctor::backups(&host, None, Timestamp::now().as_millisecond()));
    checks
}

fn check_documents(dir: &Path, store: &Store) -> Check {
    const ID: &str = "documents";
    match Verified::of_directory(dir).and_then(|found| found.lacking(store)) {
        Ok(names) if names.is_empty() => Check::ok(ID, "No policy document is missing or damaged."),
        Ok(names) => Check::warning(
            ID,
            format!("Missing or damaged documents: {}.", documents::list(names)),
            "Run `fasti repair`, and start the node. If no other office has them, add a copy with `fasti policy upload FILE`.",
        ),
        Err(error) => Check::error(
            ID,
            format!("The documents were not checked: {error:#}."),
            "See the database check, and the permissions of `documents` in the data directory.",
        ),
    }
}

/// The result of opening the stopped node's database, and of its integrity check.
fn database(opened: Result<Store, OpenError>) -> Check {
    const ID: &str = "database";
    const REMEDY: &str =
        "If it is damaged, check the disk, and run `fasti repair --dry-run`, then `fasti repair`.";
    match opened {
        Ok(store) => match store.check() {
            Err(error) => Check::error(ID, format!("{:#}.", anyhow::Error::from(error)), REMEDY),
            Ok(()) if store.condition().torn_records() > 0 => Check::warning(
                ID,
                "The database is intact. The journal's last record was incomplete, and was discarded.",
                "This is expected after a power failure during a write. Otherwise check the disk.",
            ),
            Ok(()) => Check::ok(ID, "The database passed its integrity check."),
        },
        Err(OpenError::InUse { .. }) => Check::warning(
            ID,
            "Another process has the database open.",
            "Wait for a stopping node or a backup to finish. An embedded node needs HTTP to be checked.",
        ),
        Err(error) => Check::error(ID, format!("{:#}.", anyhow::Error::from(error)), REMEDY),
    }
}

fn report(checks: &[Check]) -> String {
    let width = checks.iter().map(|check| check.id.len()).max().unwrap_or_default();
    let mut text = String::new();
    for Check { id, status, summary, remedy } in checks {
        let style = match status {
            CheckStatus::Ok => GREEN,
            CheckStatus::Warning => YELLOW,
            CheckStatus::Error => RED,
        };
        let _ =
            writeln!(text, "{style}{:7}{style:#}  {id:width$}  {}", word(status), clean(summary));
        if let Some(remedy) = remedy {
            let _ = writeln!(text, "{:7}  {:width$}  Remedy: {}", "", "", clean(remedy));
        }
    }
    text
}
