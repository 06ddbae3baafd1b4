//! A new key for an office: `fasti key replace` and `fasti key rotate`. A rotation has three steps:
//!
//! 1. The command creates the new key (`office.key.next`) and has the running node record that it succeeds the old one.
//! 2. Once another member holds that entry, the command renames the key to `office.key.successor`. Until then, no
//!    peer would accept it.
//! 3. The next start puts it in the old one's place, and removes the old one from the network.
//!
//! After a crash, either the old key stays in use or the next start completes the rotation.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use fasti_base::ids::OfficeId;
use fasti_model::command::{MemberView, StatusView};
use fasti_replication::log::entry::Signer;
use fasti_replication::statement::{KeyRequest, Succeed};
use fasti_runtime::folder::keys::{self, NEXT, SUCCESSOR};
use fasti_runtime::folder::{self, replacement};
use fasti_store::Store;
use serde_json::json;

use crate::args::KeyReplaceArgs;
use crate::cli::client::Client;
use crate::cli::print::{fact, pretty};

/// How long the command waits for another member to hold the entry.
const SYNC_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn rotate(dir: &Path, client: &Client, json: bool) -> anyhow::Result<String> {
    if dir.join(SUCCESSOR).exists() {
        bail!("a new key is already prepared; restart the node to use it");
    }
    let seed = keys::find_or_draw_as(dir, NEXT)?;
    let signer = Signer::from_seed(&seed);
    let status = || client.fetch::<StatusView>("/v1/status");
    let StatusView { office: old, network, members, .. } = status()?;
    let new = signer.office();
    // A repeated command finds the new key recorded already.
    if members.iter().all(|member| member.office != new) {
        let proof = hex::encode(Succeed::new(&network, &old, &signer).proof.to_bytes());
        client.post("/v1/successor", &json!({ "office": new, "proof": proof }))?;
    }

    let end = Instant::now() + SYNC_TIMEOUT;
    while !has_reached_peer(&status()?.members, new) {
        if Instant::now() > end {
            bail!(
                "no other member has received the new key yet; check that this node is connected (fasti status), then repeat \
                 this command; the old key stays in use until then"
            );
        }
        std::thread::sleep(Duration::from_millis(100));
    }

    fs::rename(dir.join(NEXT), dir.join(SUCCESSOR))?;
    Ok(if json {
        pretty(&json!({ "office": new, "predecessor": old }))
    } else {
        format!(
            "the new key is ready; restart the node to use it\noffice  {new}\nthen take a new backup: earlier backups contain \
             the old key, which members no longer accept\nunused tickets of this office become invalid at the restart\n"
        )
    })
}

/// Prepares a new key for an office whose key was lost or stolen, and prints the request that an admin must accept.
pub(crate) fn replace(dir: &Path, args: &KeyReplaceArgs, json: bool) -> anyhow::Result<String> {
    let pending = replacement::pending(dir);
    if args.cancel {
        let request = pending.context("no key replacement is pending")?;
        return cancel_replacement(dir, request, json);
    }

    // The only copy of the old key waits in the file that a request would overwrite.
    if pending.is_none() && replacement::is_canceled(dir) && dir.join(SUCCESSOR).exists() {
        bail!("the node changes its key at the next start; restart it, then repeat this command");
    }
    if args.resume && pending.is_none() && !replacement::is_canceled(dir) {
        bail!("no key replacement was canceled; start one with `fasti key replace`");
    }

    // Repeating the command prints the same request, unless `--office` names another office.
    let request = match pending {
        Some(request) if args.office.is_none_or(|office| office == request.previous) => request,
        _ => replacement::prepare(dir, args.office.map_or_else(|| own_key(dir), Ok)?, args.resume)?,
    };
    if json {
        return Ok(pretty(
            &json!({ "request": request.to_text(), "key": request.key, "previous": request.previous }),
        ));
    }

    let next =
        if folder::has_node(dir) { "restart this node" } else { "run `fasti recover ADDRESS`" };
    let unless = if args.resume { "unless it was already accepted, " } else { "" };
    anstream::eprintln!(
        "the new key is {}\n{unless}have an admin at another office run `fasti member replace-key OFFICE REQUEST` with the request below\nthen {next}, and take a new backup",
        request.key
    );
    if folder::has_node(dir) {
        anstream::eprintln!(
            "warning: until its restart the node writes with the old key, and changes that have not reached the admin are discarded; \
             restart it now to pause writes"
        );
    }
    Ok(fact("request", &request.to_text(), false))
}

fn cancel_replacement(dir: &Path, request: KeyRequest, json: bool) -> anyhow::Result<String> {
    let has_old_key = replacement::cancel(dir, &request)?;
    anstream::eprintln!(
        "if an admin has already accepted the request, the old key stays revoked: run `fasti key replace --resume`"
    );
    Ok(match has_old_key {
        _ if json => pretty(&json!({ "canceled": request.key })),
        true => "canceled; the node uses the old key from its next start\n".into(),
        false => "canceled; the old key is still missing\n".into(),
    })
}

/// The public key that the directory was last used with.
fn own_key(dir: &Path) -> anyhow::Result<OfficeId> {
    const CACHE_BYTES: usize = 1 << 20;
    const HINT: &str = "cannot tell which office this is; add --office with its ID from `fasti member list` at another office";
    match keys::read(dir) {
        Ok(seed) => Ok(Signer::from_seed(&seed).office()),
        Err(_) if folder::has_node(dir) => {
            Ok(Store::open(dir, CACHE_BYTES).context(HINT)?.meta().office)
        }
        Err(_) => bail!(HINT),
    }
}

/// Whether another member has acknowledged all of this node's entries, or there is no other member.
fn has_reached_peer(members: &[MemberView], new: OfficeId) -> bool {
    let mut others =
        members.iter().filter(|member| !member.this && member.office != new).peekable();
    others.peek().is_none() || others.any(|member| member.acknowledged)
}
