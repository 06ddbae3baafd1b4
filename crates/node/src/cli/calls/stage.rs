//! A policy's status in one line.

use fasti_model::command::DatedPolicy;

use crate::cli::print::clean;

/// The stage and this office's standing, for a command that prints no other facts of the policy.
pub(super) fn status_line(dated: &DatedPolicy) -> String {
    let stage = dated.stage_view();
    let Some(terms) = &dated.terms else { return format!("stage: {stage}\n") };
    let standing = terms.standing_words().of(terms.standing);
    format!("stage: {stage}; standing: {standing} at {}\n", clean(&terms.office))
}
