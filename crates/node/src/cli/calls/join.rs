//! `fasti join`: becomes a member.

use std::path::Path;

use anyhow::{Context as _, bail};
use fasti_core::OfficeId;
use fasti_core::entry::Signer;
use fasti_core::join::{JoinAnswer, JoinRequest, JoinRequestV2};
use fasti_core::level::Level;
use fasti_core::statement::Admit;
use fasti_core::ticket::Ticket;
use fasti_store::{Meta, Store};
use jiff::Timestamp;

use crate::folder::{self, keys};

/// Joins the ticket's network: asks the members that the ticket names, and keeps what it answers. The
/// calendar itself comes when the node runs. If anything fails on the way, the same call with the
/// same ticket goes on.
pub(crate) fn join(dir: &Path, ticket: &Ticket) -> anyhow::Result<()> {
    if Timestamp::now().as_millisecond() > ticket.expires {
        bail!("the ticket has expired; ask an admin for a new one");
    }
    folder::refuse_if_taken(dir)?;
    let seed = keys::find_or_draw(dir)?;
    let signer = Signer::from_seed(&seed);
    let admit = Admit::new(&ticket.network, signer.office(), &ticket.signer());
    let fallback = JoinRequest { admit: admit.clone() }.encode();
    let version = env!("CARGO_PKG_VERSION").into();
    let request = JoinRequestV2 { level: Level::NEWEST, version, admit }.encode();
    let addresses: Vec<_> = ticket.addresses.iter().filter_map(|text| text.parse().ok()).collect();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let answer = runtime
        .block_on(fasti_net::join_v2(*ticket.secret(), &addresses, request, fallback))
        .context("the office that invited can't be reached; is its node running?")?;
    let JoinAnswer(answer) = JoinAnswer::decode(&answer)
        .context("the answer can't be read: the other office runs another version of fasti")?;
    let mut bootstrap = match answer {
        Ok(members) => members,
        Err(why) => bail!("refused: {why}"),
    };
    for address in &ticket.addresses {
        if let Some(office) = office_at(address) {
            bootstrap.entry(office).or_default().push(address.clone());
        }
    }
    bootstrap.remove(&signer.office());
    let bootstrap = postcard::to_stdvec(&bootstrap)?;
    let meta = Meta { network: ticket.network, office: signer.office(), name: ticket.name.clone() };
    Store::create(dir, &meta, &[(folder::settings::BOOTSTRAP, &bootstrap)], &[])?;
    Ok(())
}

/// Whose address it is.
fn office_at(address: &str) -> Option<OfficeId> {
    let (_, name) = address.rsplit_once("/p2p/")?;
    fasti_net::key_of(&name.parse().ok()?).map(|key| OfficeId(key.0))
}
