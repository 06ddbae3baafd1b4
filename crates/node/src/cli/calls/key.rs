//! A new key for an office: `fasti key rotate`, and what the node's next start makes of it.
//!
//! 1. The call draws the new key (`office.key.next`) and has the running node write that it succeeds the old one.
//! 2. Once another member holds that entry, the call makes the key ready (`office.key.successor`): before, nobody
//!    would know the new key.
//! 3. The next start puts it in the old one's place, and removes the old one from the network.
//!
//! A crash in between leaves the old key in use, or goes on at the next start.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::bail;
use fasti_core::OfficeId;
use fasti_core::command::{MemberView, StatusView};
use fasti_core::entry::Signer;
use fasti_core::statement::Succeed;
use serde_json::json;

use crate::cli::client::{Client, read};
use crate::cli::print::pretty;
use crate::folder::keys::{self, NEXT, SUCCESSOR};

/// How long the call waits for another member to hold the entry.
const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) fn rotate(dir: &Path, client: &Client, json: bool) -> anyhow::Result<String> {
    if dir.join(SUCCESSOR).exists() {
        bail!("a new key is already prepared; restart the node to use it");
    }
    let seed = keys::find_or_draw_as(dir, NEXT)?;
    let signer = Signer::from_seed(&seed);
    let status = || read::<StatusView>(&client.get("/v1/status")?);
    let StatusView { office: old, network, members, .. } = status()?;
    let new = signer.office();
    if members.iter().all(|it| it.office != new) {
        let proof = hex::encode(Succeed::new(&network, &old, &signer).proof.to_bytes());
        client.post("/v1/successor", &json!({ "office": new, "proof": proof }))?;
    }
    let end = Instant::now() + PATIENCE;
    while !is_held(&status()?.members, new) {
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
             the old key, which members no longer accept\n"
        )
    })
}

/// Whether a member besides this office holds all that it holds, or there is none.
fn is_held(members: &[MemberView], new: OfficeId) -> bool {
    let mut others = members.iter().filter(|it| !it.this && it.office != new).peekable();
    others.peek().is_none() || others.any(|it| it.acknowledged)
}
