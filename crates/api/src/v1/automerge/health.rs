//! Reports failed updates of the Automerge document. Both functions return `None` if it is disabled.

use crate::doctor::Check;
use crate::services::Metric;
use crate::state::AppState;

pub(crate) fn check(app: &AppState) -> Option<Check> {
    const ID: &str = "automerge";
    Some(match &*app.node.document().ok()?.error.borrow() {
        None => Check::ok(ID, "No update of the Automerge document is failing."),
        Some(error) => Check::warning(
            ID,
            format!("The last update failed: {error}."),
            "The node retries by itself. If this lasts, check the disk and delete automerge.redb, which the node rebuilds.",
        ),
    })
}

pub(crate) fn metric(app: &AppState) -> Option<Metric> {
    let is_failing = app.node.document().ok()?.error.borrow().is_some();
    let help = "1 if the last update of the Automerge document failed.";
    Some(Metric::gauge("fasti_automerge_failing", help, f64::from(u8::from(is_failing))))
}
