//! Refuses an import as a whole if a part of it needs a confirmation.
//!
//! Items are written in batches, so a dry run must find those effects before the first batch. The core knows the effects of one
//! item. Only the import knows whether it cancels so many that its file may have been cut off.

use fasti_base::error::CommandError;
use fasti_base::warning::{Warning, WarningKind};
use fasti_import::{Message, Report};

use crate::http::problem::Problem;

/// The most items that any list loses without a confirmation.
const UNCONFIRMED_MAX: usize = 25;

/// The number of canceled items that a confirmation names.
const EXAMPLES: usize = 5;

/// Fails if a dry run's report has effects that need a confirmation.
pub(super) fn require(dry_run: &Report) -> Result<(), Problem> {
    if dry_run.unconfirmed.is_empty() {
        return Ok(());
    }
    Err(CommandError::NeedsConfirmation(dry_run.effects_to_confirm()).into())
}

/// The effect of canceling a large part of a list, whose file still has `found` items.
///
/// One cancellation is free, and one more for each five items of the list. So a list of 10 may lose 3, and one of 100 may lose 21.
pub(super) fn of_cancellations(report: &Report, found: usize) -> Option<Message> {
    let canceled = report.canceled + report.pending_cancellations;
    let listed = found.saturating_add(canceled);
    if canceled <= UNCONFIRMED_MAX.min(1 + listed / 5) {
        return None;
    }

    let names = report.missing.iter().filter_map(|missing| missing.item.as_ref());
    let examples: Vec<String> = names.take(EXAMPLES).map(|name| format!("{name:?}")).collect();
    let text = format!(
        "this cancels {canceled} of the list's {listed} items, including {}; check that the file is complete",
        examples.join(", ")
    );
    Some(Message::warning(Warning::new(WarningKind::CancelsMany, text)))
}
