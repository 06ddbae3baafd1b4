//! Marks the policies whose working copy does not apply, for the event commands that show working copies.
//!
//! A policy is an event, but its working copy applies only once it is adopted.

use std::collections::BTreeMap;

use fasti_api::path_segment;
use fasti_model::command::{DatedPolicy, PolicyStage};
use fasti_policy::Standing;

use crate::cli::calls::policy_lines::each_line;
use crate::cli::client::{Client, Refused, read};

/// Why a policy's working copy does not apply.
pub(super) struct Caveat {
    /// Such as `draft, not adopted`.
    pub(super) words: String,
}

/// The caveats of all policies, by UID. Only an event with an `approval` member can have one.
pub(super) fn all(client: &Client) -> anyhow::Result<BTreeMap<String, Caveat>> {
    let mut caveats = BTreeMap::new();
    each_line(client, "", |dated| {
        caveats.extend(caveat(&dated).map(|caveat| (dated.policy.uid, caveat)));
    })?;
    Ok(caveats)
}

/// The caveat of one event.
pub(super) fn of_event(client: &Client, uid: &str) -> anyhow::Result<Option<Caveat>> {
    match client.get(&format!("/v1/policies/{}", path_segment(uid))) {
        Ok(response) => {
            let dated: DatedPolicy = read(&response)?;
            // The route prefers a policy whose ID equals this UID.
            Ok(if dated.policy.uid == uid { caveat(&dated) } else { None })
        }
        // Some events cannot be read as policies, such as a policy's meeting.
        Err(error) if error.is::<Refused>() => Ok(None),
        Err(error) => Err(error),
    }
}

fn caveat(dated: &DatedPolicy) -> Option<Caveat> {
    let view = dated.stage_view();
    let standing = dated.terms.as_ref().map(|terms| terms.standing);
    let words = match view.stage {
        PolicyStage::Revoked | PolicyStage::Rejected => view.to_string(),
        stage if !stage.is_adopted() => format!("{view}, not adopted"),
        // "Approved" would stand beside the pending title and date.
        _ if view.pending => "change pending, not adopted".into(),
        _ if view.disputed => view.to_string(),
        _ if standing == Some(Standing::Superseded) => Standing::Superseded.to_string(),
        _ => return None,
    };
    Some(Caveat { words })
}
