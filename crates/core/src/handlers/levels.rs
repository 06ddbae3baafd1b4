//! The request that activates a feature level.

use crate::command::ActivateLevel;
use crate::error::CommandError;
use crate::gossip::Gossip;
use crate::ledger::Ledger;
use crate::level::{Activate, Level};
use crate::statement::Statement;
use crate::views;

pub(crate) fn activate(
    ledger: &mut Ledger,
    gossip: &Gossip,
    time: i64,
    ActivateLevel { level, force }: ActivateLevel,
) -> Result<(), CommandError> {
    ledger.check_admin("activate a feature level")?;
    check_supported(level, ledger.supported_level())?;
    let active = ledger.level();
    if level < active {
        let problem = format!("the network is at level {active} and cannot return to {level}");
        return Err(CommandError::Invalid { path: "level".into(), problem });
    }
    if level == active {
        return Ok(());
    }
    let outdated = views::levels::below(ledger, gossip, level);
    if !force && !outdated.is_empty() {
        let offices = outdated.into_iter().map(|office| office.name).collect();
        return Err(CommandError::OfficesOutdated { level, offices });
    }
    ledger.write(&Statement::Activate(Activate { level }), time)?;
    Ok(())
}

pub(super) fn check_supported(level: Level, supported: Level) -> Result<(), CommandError> {
    if (Level::BASE..=supported).contains(&level) {
        return Ok(());
    }
    let problem = format!("this release supports feature levels 1 to {supported}, not {level}");
    Err(CommandError::Invalid { path: "level".into(), problem })
}
