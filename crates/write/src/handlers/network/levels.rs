//! The command that activates a feature level.

use fasti_base::error::{CommandError, invalid};
use fasti_base::level::{Activate, Level};
use fasti_model::command::ActivateLevel;
use fasti_query::views;
use fasti_replication::gossip::Gossip;
use fasti_state::rules::permissions::check_admin;

use crate::transaction::Transaction;

/// Raises the network's feature level. Only an admin may.
pub fn activate(
    tx: &mut Transaction<'_>,
    gossip: &Gossip,
    ActivateLevel { level, force }: ActivateLevel,
) -> Result<(), CommandError> {
    check_admin(tx.log(), "activate a feature level")?;
    check_supported(level, tx.log().levels().supported())?;

    let active = tx.log().levels().active();
    if level < active {
        let problem = format!("the network is at level {active} and cannot return to {level}");
        return Err(invalid("level", problem));
    }
    if level == active {
        return Ok(());
    }

    let outdated = views::levels::below(tx.log(), gossip, level);
    if !force && !outdated.is_empty() {
        let offices = outdated.into_iter().map(|office| office.name).collect();
        return Err(CommandError::OfficesOutdated { level, offices });
    }
    tx.append(Activate { level }).map(drop)
}

pub(super) fn check_supported(level: Level, supported: Level) -> Result<(), CommandError> {
    if (Level::BASE..=supported).contains(&level) {
        return Ok(());
    }
    let problem = format!("this release supports feature levels 1 to {supported}, not {level}");
    Err(invalid("level", problem))
}
