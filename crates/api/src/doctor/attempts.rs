//! The check of `fasti doctor` for *flagged* deliveries: a webhook responded with 2xx, but its body suggests a failure.

use super::{Check, list};

pub(super) fn flagged(subscriptions: &[String]) -> Check {
    const ID: &str = "flagged_deliveries";
    const REMEDY: &str = "Run `fasti subscription attempts NAME --errors` for the events. Make the receiver respond with 4xx or 5xx when \
                          it fails, then run `fasti subscription replay NAME --since beginning`.";
    if subscriptions.is_empty() {
        return Check::ok(
            ID,
            "No delivery since startup is flagged for an error in a 2xx response.",
        );
    }
    let summary = format!(
        "These webhooks have the option accept_errors, and returned an error, a web page or a feed in a 2xx response, so they may lack changes that count as confirmed: {}.",
        list(subscriptions)
    );
    Check::warning(ID, summary, REMEDY)
}
