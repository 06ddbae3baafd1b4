//! Refuses a program's write that asks for the response of a guest who cannot give one.
//!
//! A participant's `email` is contact information, and `sendTo` is the address for scheduling (RFC 8984, section 4.4.6). Calendar
//! apps, exports and responses know a guest only by the latter.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::participant::{PARTICIPANTS, Participant};
use serde_json::json;

/// Fails for a guest with `expectReply` and no address, unless the event already had that guest without one.
pub(super) fn check_addresses(before: Option<&Object>, after: &Object) -> Result<(), CommandError> {
    let lacking = without_address(after);
    if lacking.is_empty() {
        return Ok(());
    }

    let stored = before.map(without_address).unwrap_or_default();
    let is_new = |guest: &&Participant| stored.iter().all(|old| old.id() != guest.id());
    let Some(guest) = lacking.iter().find(is_new) else { return Ok(()) };

    let send_to = json!({ "imip": format!("mailto:{}", guest.email().unwrap_or("ADDRESS")) });
    Err(invalid(
        &format!("{PARTICIPANTS}/{}/sendTo", guest.id()),
        format!("a guest with expectReply needs an address for scheduling; set it to {send_to}"),
    ))
}

/// The guests of the series or of any occurrence that are expected to respond, but have no address.
fn without_address(event: &Object) -> Vec<Participant> {
    let of_occurrences = Participant::of_overrides(event).into_values().flatten();
    let all = Participant::all(event).into_iter().chain(of_occurrences);
    all.filter(|guest| guest.expects_reply() && guest.address().is_none()).collect()
}
