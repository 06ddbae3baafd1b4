//! Verifies a backup by restoring it into an unnamed file, which disappears even after a crash.

use std::fs::File;
use std::io::{BufReader, Seek as _};
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use fasti_base::disk::Disk;
use fasti_base::ids::{Digest, NetworkId};
use fasti_base::time::{Instant, Now};
use fasti_core::{Config, Core};
use fasti_replication::log::entry::Signer;
use fasti_replication::log::{self, Entries};
use fasti_store::{Contents, Store};
use jiff::Timestamp;

/// Restores a backup in this folder, opens a node's core on it, and reads each of its entries. Returns the temporary store
/// and the digest of its frontier.
pub fn open(
    mut backup: &File,
    contents: &Contents,
    folder: &Path,
) -> anyhow::Result<(Arc<Store>, Digest)> {
    backup.rewind()?;
    let (store, restored) = Store::try_restore(folder, BufReader::new(backup))
        .with_context(|| format!("cannot run a trial restore in {}", folder.display()))?;
    let is_unchanged = restored == *contents;
    let key = if is_unchanged { contents.key } else { None };
    let Some(key) = key else {
        bail!("the backup changed while it was read: try again");
    };
    let store = Arc::new(store);
    let disk = Arc::clone(&store) as Arc<dyn Disk>;
    let frontier = frontier(disk, contents.head.network, &key)?;
    read_entries(&store.snapshot()?, contents.head.entries)?;
    Ok((store, frontier))
}

/// The frontier of a node that starts from this disk: a digest that identifies its set of log entries.
pub fn frontier(disk: Arc<dyn Disk>, network: NetworkId, key: &[u8; 32]) -> anyhow::Result<Digest> {
    Ok(open_core(disk, network, key)?.frontier())
}

/// Opens a core for reading.
pub fn open_core(disk: Arc<dyn Disk>, network: NetworkId, key: &[u8; 32]) -> anyhow::Result<Core> {
    let now = Now { monotonic: Instant::default(), wall: Timestamp::now().as_millisecond() };
    let config = Config::new(network, Signer::from_seed(key), [0; 32]);
    Ok(Core::open(config, disk, now)?)
}

/// Checks the number of entries, and each entry's hash.
fn read_entries(disk: &dyn Disk, expected: u64) -> anyhow::Result<()> {
    let count = log::count(disk)?;
    if u64::from(count) != expected {
        bail!("it contains {count} entries, expected {expected}");
    }
    let mut entries = Entries::new(disk);
    for index in 0..count {
        let row = entries.row(index)?;
        if row.entry.hash() != row.hash {
            bail!(
                "entry {} is damaged; use an earlier backup, and check the node's disk",
                row.hash
            );
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use fasti_base::disk::{Table, Write};
    use fasti_store::Meta;
    use fasti_write::found;

    use super::*;
    use crate::folder::backup;

    const KEY: [u8; 32] = [3; 32];

    fn founded(nonce: u8) -> (NetworkId, Vec<Write>) {
        found(&Signer::from_seed(&KEY), "Denver", [nonce; 16], 0).unwrap()
    }

    /// Takes a backup of a store with these rows and restores it; gives both frontiers.
    fn try_out(network: NetworkId, rows: &[Write]) -> anyhow::Result<(Digest, Digest)> {
        let folder = tempfile::tempdir()?;
        let office = Signer::from_seed(&KEY).office();
        let meta = Meta { network, office, name: "Denver".into() };
        let store = Store::create(folder.path(), &meta, &[], rows)?;
        let file = tempfile::tempfile()?;
        let contents = backup::take_with_key(&store.snapshot()?, &[], KEY, &file)?;
        let restored = open(&file, &contents, folder.path())?.1;
        assert_eq!(std::fs::read_dir(folder.path())?.count(), 1, "something was left there");
        Ok((restored, frontier(Arc::new(store), network, &KEY)?))
    }

    #[test]
    fn what_is_restored_holds_what_the_node_held() {
        let (network, rows) = founded(1);
        let (restored, held) = try_out(network, &rows).unwrap();
        assert_eq!(restored, held);
    }

    #[test]
    fn entries_that_were_changed_before_the_backup_are_noticed() {
        let (network, mut rows) = founded(1);
        let body = |it: &&mut Write| it.table == Table::Young;
        let other = founded(2).1.iter_mut().find(body).unwrap().clone();
        *rows.iter_mut().find(body).unwrap() = other;
        let error = try_out(network, &rows).unwrap_err();
        assert!(error.to_string().contains("is damaged"), "{error:#}");
    }
}
