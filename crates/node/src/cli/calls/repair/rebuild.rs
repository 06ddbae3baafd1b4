//! Builds a database from an incomplete salvage, and records the losses.
//!
//! The salvaged store has the rows that were still readable. The calendar is derived again from the log entries among them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Table};
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_base::time::{Instant, Now};
use fasti_core::Config;
use fasti_core::repair::Repair;
use fasti_replication::log;
use fasti_replication::log::entry::Signer;
use fasti_runtime::folder::documents::Verified;
use fasti_runtime::folder::{self, damaged, settings};
use fasti_store::{Meta, Salvaged, Store};
use jiff::Timestamp;

use super::report::{Loss, Report};

/// Creates the store in `target`, and saves the affected events in `kept`. Returns false if no node could run on it.
pub(super) fn rebuild(
    salvaged: &Salvaged,
    documents: &Verified,
    key: &[u8; 32],
    target: &Path,
    kept: &Path,
    report: &mut Report,
) -> anyhow::Result<bool> {
    let old = &salvaged.store;
    let signer = Signer::from_seed(key);
    let meta = if salvaged.lost_meta {
        // A network's ID is the hash of its first entry.
        let Ok(founding) = log::row(old, 0) else { return Ok(false) };
        let network = NetworkId(founding.hash.0);
        Meta { network, office: signer.office(), name: folder::UNKNOWN_NAME.into() }
    } else {
        old.meta().clone()
    };

    let store = Arc::new(Store::create(target, &meta, &[], &[])?);
    for (name, value) in old.settings()? {
        if !settings::OF_THIS_MACHINE.contains(&name.as_str()) {
            store.set(&name, &value)?;
        }
    }

    // The peers that the node dials until its log names the members.
    let bootstrap = old.setting(settings::BOOTSTRAP)?.unwrap_or_default();
    let mut bootstrap: BTreeMap<OfficeId, Vec<String>> =
        postcard::from_bytes(&bootstrap).unwrap_or_default();
    let mut seed = [0; 32];
    getrandom::fill(&mut seed).map_err(std::io::Error::from)?;
    let config = || {
        let mut config = Config::new(meta.network, signer.clone(), seed);
        config.bootstrap.clone_from(&bootstrap);
        config
    };
    let repair = Repair {
        salvaged: old,
        lacks_values: salvaged.lost_commits || salvaged.damaged_tables.contains(&Table::Meta),
        target: store.clone(),
        commit: &|writes| store.commit(writes).map_err(|error| DiskError(Arc::new(error))),
    };
    let now = Now { monotonic: Instant::default(), wall: Timestamp::now().as_millisecond() };
    let rebuilt = repair.rebuild(config, now)?;

    // A part of the log may not name the other offices yet.
    for peer in &rebuilt.peers {
        bootstrap.entry(*peer).or_default();
    }
    store.set(settings::BOOTSTRAP, &postcard::to_vec(&bootstrap)?)?;

    report.rebuilt = true;
    report.entries = rebuilt.entries;
    report.missing_entries = rebuilt.missing_entries;
    report.peers = rebuilt.peers.len();
    report.add_all(Loss::Owners, rebuilt.ownerless);
    report.add_all(Loss::Documents, documents.lacking(&*store)?);
    report.add_all(Loss::DocumentPolicies, documents.orphans(old, &*store)?);
    note_local_losses(salvaged, report)?;
    save_affected(&repair, &kept.join(damaged::EVENTS), report)?;
    Ok(rebuilt.entries > 0 || report.peers > 0)
}

/// Reports the kinds of data that the damaged tables and settings held.
fn note_local_losses(salvaged: &Salvaged, report: &mut Report) -> anyhow::Result<()> {
    let is_damaged = |table| salvaged.damaged_tables.contains(&table);
    let log = [Table::Entries, Table::Bodies, Table::Young, Table::Branches];
    for (is_lost, loss) in [
        (salvaged.lost_commits, Loss::RecentWrites),
        (report.missing_entries > 0 || log.into_iter().any(is_damaged), Loss::SharedChanges),
        (is_damaged(Table::Own), Loss::PrivateDetails),
        (is_damaged(Table::Meta), Loss::LocalRecords),
    ] {
        if is_lost {
            report.add(loss, None);
        }
    }
    if is_damaged(Table::Subscriptions) {
        report.add(Loss::Subscriptions, None);
        let remaining = fasti_outbox::subscriptions(&salvaged.store)?.into_iter();
        report.add_all(Loss::Subscriptions, remaining.map(|subscription| subscription.name));
    }
    if salvaged.lost_settings {
        report.add(Loss::Settings, None);
        for name in [settings::USERS, settings::TOKENS, settings::FEEDS, settings::PEER_ADDRESSES] {
            if salvaged.store.setting(name)?.is_none() {
                report.add(Loss::Settings, Some(name.into()));
            }
        }
    }
    Ok(())
}

/// Writes the last readable version of each event that lost something to a file, and names it in the report.
fn save_affected(repair: &Repair<'_>, path: &Path, report: &mut Report) -> anyhow::Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    // The callback can only stop the iteration, so its error is kept here.
    let mut written = Ok(());
    repair.each_affected(|event| {
        let loss =
            if event.lost_private_details { Loss::PrivateDetails } else { Loss::SharedChanges };
        report.add(loss, Some(event.uid.into()));
        report.saved_events += 1;
        written = writeln!(file, "{}", event.text);
        written.is_ok()
    })?;
    written?;
    if report.saved_events == 0 {
        return Ok(fs::remove_file(path)?);
    }
    file.flush()?;
    Ok(file.get_ref().sync_all()?)
}
