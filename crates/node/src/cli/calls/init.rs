//! `fasti init`: founds a network.

use std::path::Path;

use fasti_core::NetworkId;
use fasti_core::entry::Signer;
use fasti_core::level::Level;
use fasti_store::{Meta, Store};
use jiff::Timestamp;

use crate::folder::{self, keys};

/// Makes this office the first member of a new network.
pub(crate) fn init(dir: &Path, office: &str, level: Level) -> anyhow::Result<NetworkId> {
    fasti_core::check_name(office)?;
    folder::refuse_if_taken(dir)?;
    let seed = keys::find_or_draw(dir)?;
    let signer = Signer::from_seed(&seed);
    let mut nonce = [0; 16];
    getrandom::fill(&mut nonce)?;
    let wall = Timestamp::now().as_millisecond();
    let (network, writes) = fasti_core::found_at_level(&signer, office, nonce, wall, level)?;
    let meta = Meta { network, office: signer.office(), name: office.to_owned() };
    Store::create(dir, &meta, &[], &writes)?;
    Ok(network)
}
