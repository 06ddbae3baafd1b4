//! Completes the key change that `fasti key rotate` or `fasti key replace` began.
//!
//! The new key waits in a file until the next start. The node then records the old key as its predecessor, and removes
//! that from the network.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use fasti_api::Client;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_model::command::Members;
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::Remove;
use fasti_store::Store;

use super::error::StartError;
use crate::folder::keys::{self, SUCCESSOR};
use crate::folder::replacement;
use crate::folder::settings::PREDECESSOR;

/// Switches to the successor key, if there is one. It runs when the node starts.
pub(crate) fn use_successor(store: &mut Store, dir: &Path) -> Result<(), StartError> {
    if !dir.join(SUCCESSOR).exists() {
        return Ok(());
    }
    let seed = keys::read_as(dir, SUCCESSOR)?;
    let new = Signer::from_seed(&seed).office();
    let old = store.meta().office;
    if new != old {
        store.commit(&[fasti_state::backup::remember_key(old)])?;
        store.succeed(new, &[(PREDECESSOR, &old.0)])?;
        tracing::warn!(
            office = %new, predecessor = %old,
            "this office now uses a new key; take a new backup, because earlier ones contain the old key, which members no \
             longer accept"
        );
    }
    Ok(keys::replace(dir, SUCCESSOR)?)
}

/// Removes the key that this office used before, as soon as this node can write. `old` is the stored setting, which is empty once
/// that is done.
pub(crate) async fn remove_predecessor(old: Vec<u8>, handle: Client, store: Arc<Store>) {
    let Ok(old) = <[u8; 32]>::try_from(old) else { return };
    loop {
        match handle.ask(Remove { office: OfficeId(old) }).await {
            Ok(_) => tracing::info!("the old key is no longer valid"),
            // Another office has already removed it. While members refuse this node, these errors prove nothing.
            Err(
                CommandError::Only { .. }
                | CommandError::NotAllowed(_)
                | CommandError::UnknownMember(_),
            ) if handle.services().health.not_admitted().is_none() => {}
            Err(error) => {
                tracing::debug!(%error, "cannot remove the old key yet");
                tokio::time::sleep(Duration::from_secs(1)).await;
                continue;
            }
        }
        if let Err(error) = store.set(PREDECESSOR, &[]) {
            tracing::warn!(%error, "cannot write to the database");
        }
        return;
    }
}

/// Deletes the request for a key replacement, and the old key, when the node runs with the new key as a member.
pub(crate) async fn finish_replacement(dir: PathBuf, handle: Client) {
    while let Some(request) = replacement::pending(&dir) {
        let members = handle.ask(Members).await.unwrap_or_default();
        if members.iter().any(|member| member.this && member.office == request.key) {
            if let Err(error) = replacement::finish(&dir) {
                tracing::warn!(%error, "cannot delete the replaced key");
            }
            return;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
