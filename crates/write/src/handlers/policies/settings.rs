//! The command that changes the network's settings for policies.

use fasti_base::error::{CommandError, invalid};
use fasti_calendar::Zone;
use fasti_model::{EditPolicySettings, PolicySettingsView};
use fasti_query::views::terms;
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::bodies::setting::Setting;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::permissions::check_admin;

use crate::transaction::Transaction;

/// Changes the network's settings for policies, and returns them. Only an admin may.
pub fn edit(
    tx: &mut Transaction<'_>,
    edit: EditPolicySettings,
) -> Result<PolicySettingsView, CommandError> {
    check_admin(tx.log(), "change the settings for policies")?;
    let view = |tx: &Transaction<'_>| terms::settings(Scope::now(tx.state()), tx.time());
    let before = view(tx);
    if !edit.condition.holds(Some(&before.etag)) {
        return Err(CommandError::Precondition { now: Some(before.etag) });
    }

    if let Some(name) = edit.time_zone {
        let Some(name) = Zone::canonical_name(&name) else {
            return Err(invalid(
                "time_zone",
                format!("{name:?} is not an IANA time zone such as \"America/Denver\""),
            ));
        };
        if name != before.time_zone {
            tx.append(Setting::TimeZone(name))?;
        }
    }
    if let Some(is_on) = edit.require_approval.filter(|is_on| *is_on != before.require_approval) {
        tx.append(Setting::RequireApproval(is_on))?;
    }
    if let Some(on) = edit.four_eyes.filter(|on| *on != before.four_eyes) {
        tx.append(FourEyes { on })?;
    }
    Ok(view(tx))
}
