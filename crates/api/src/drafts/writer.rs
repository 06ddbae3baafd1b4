//! Sends one policy's edit from a draft to the core, and collects its outcomes.

use std::collections::BTreeMap;

use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind};
use fasti_document::draft::{CheckedDraft, PolicyEdit, Secret, Status};
use fasti_model::command::{
    Call, DraftEdit, DraftEntries, DraftSearch, DraftVersion, EditTerms, FindDraftEntries,
    KeptValue, Outcome, Reason, Task, WriteOptions,
};

use super::outcome::{DraftOutcome, Submitted, path_in_payload};
use crate::Client;
use crate::http::problem::Problem;

const REVERTED: &str = "the draft changed this value and changed it back, so nothing was written. If it was submitted to \
    another office in between, submit it again once the offices are in sync";

const OVERTAKEN: &str = "another office may have written an earlier value of this draft, and the merge can keep parts of that. \
    Submit it again once the offices are in sync";

/// Writes the policies of one draft.
pub(super) struct Writer<'a> {
    pub(super) client: &'a Client,
    pub(super) draft: &'a CheckedDraft,
    pub(super) secret: &'a Secret,
    pub(super) reason: Reason,
    /// Whether an earlier submit had the same last change.
    pub(super) is_retry: bool,
}

/// Why one policy was not written.
enum Failure {
    /// The edit is unacceptable, for this reason.
    Refused(String),
    /// The node cannot write now, or needs a confirmation. That fails the whole submit.
    Temporary(CommandError),
}

impl Writer<'_> {
    /// Refuses an unconfirmed draft of several policies before the first is written. A single write refuses by itself.
    pub(super) async fn require_confirmation(
        &self,
        edits: &[PolicyEdit],
        earlier: impl Iterator<Item = &DraftEntries>,
    ) -> Result<(), CommandError> {
        if self.client.is_confirmed || edits.len() < 2 {
            return Ok(());
        }
        let mut tasks = Vec::new();
        for (edit, earlier) in edits.iter().zip(earlier) {
            if edit.is_valid && !edit.is_empty() {
                let request = request(edit, self.draft_edit(edit, earlier), earlier.erasures);
                tasks.push(Task::new(request, WriteOptions::default()));
            }
        }

        let mut effects = Vec::new();
        for reply in self.client.call(Call::dry_run(tasks)).await?.into_predictions()? {
            if let Err(CommandError::NeedsConfirmation(more)) = reply {
                effects.extend(more);
            }
        }
        if effects.is_empty() { Ok(()) } else { Err(CommandError::NeedsConfirmation(effects)) }
    }

    /// Writes one policy's edit, and adds its outcomes to `submitted`. Returns whether it wrote an entry. Fails only if the node
    /// cannot write now, or needs a confirmation.
    pub(super) async fn write(
        &self,
        edit: &PolicyEdit,
        earlier: &DraftEntries,
        submitted: &mut Submitted,
    ) -> Result<bool, CommandError> {
        let policy = edit.policy.as_str();
        let first_outcome = submitted.outcomes.len();
        for refused in &edit.refused {
            let outcome = DraftOutcome::refused(Some(policy), &refused.field, refused.reason);
            submitted.outcomes.push(outcome);
        }

        // Even without new changes, the core compares the policy with the values of earlier submits.
        let has_work = !edit.is_empty() || !earlier.entries.is_empty();
        let is_written = edit.is_valid && has_work && self.send(edit, earlier, submitted).await?;

        if edit.is_valid
            && edit.is_empty()
            && !is_written
            && let Some(entry) = last_entry(earlier)
        {
            submitted.outcomes.insert(first_outcome, DraftOutcome::repeated(policy, entry));
        }

        if earlier.has_other_offices {
            name_reverted(edit, &mut submitted.outcomes, first_outcome);
        }
        Ok(is_written)
    }

    async fn send(
        &self,
        edit: &PolicyEdit,
        earlier: &DraftEntries,
        submitted: &mut Submitted,
    ) -> Result<bool, CommandError> {
        let policy = edit.policy.as_str();
        let draft = self.draft_edit(edit, earlier);

        // The response to a write that changes nothing names the policy's last entry. So the new ones are found by their salts.
        let own_salt = draft.search.salts.last().copied();
        let salts = own_salt.into_iter().chain(draft.kept.iter().map(|kept| kept.salt)).collect();
        let search = DraftSearch { salts, base: draft.search.base.clone() };
        let kept_paths = Vec::from_iter(draft.kept.iter().map(|kept| kept.path.clone()));

        let request = request(edit, draft, earlier.erasures);
        let result = self.client.write(request, self.reason.clone().into()).await;
        let result = result.map_err(Failure::from);
        let mut new =
            self.client.ask(FindDraftEntries { policy: policy.into(), search }).await?.entries;
        new.retain(|(_, entry)| earlier.entries.iter().all(|(_, old)| old != entry));
        let entry_at =
            |position| new.iter().find(|(at, _)| *at == position).map(|(_, entry)| *entry);
        let entry = entry_at(0);

        match (result, entry) {
            (Ok(Outcome { answer, outcomes, .. }), _) => {
                for stated in outcomes {
                    let outcome = match kept_paths.iter().position(|path| *path == stated.field) {
                        Some(nth) => {
                            DraftOutcome::of(policy, stated, entry_at(nth + 1).or(entry), false)
                        }
                        None => DraftOutcome::of(policy, stated, entry, answer.pending),
                    };
                    submitted.outcomes.push(outcome);
                }
                submitted.warnings.extend(answer.warnings);
                return Ok(entry.is_some());
            }
            // A concurrent retry was faster.
            (Err(_), Some(entry)) if !edit.is_empty() => {
                submitted.outcomes.push(DraftOutcome::repeated(policy, entry));
            }
            (Err(Failure::Refused(reason)), _) => {
                for field in edit.changed_fields() {
                    submitted.outcomes.push(DraftOutcome::refused(Some(policy), &field, &reason));
                }
                if edit.is_empty() {
                    submitted.warnings.push(Warning::new(
                        WarningKind::NotApplied,
                        format!("policy {policy:?} was not written: {reason}"),
                    ));
                }
            }
            (Err(Failure::Temporary(error)), _) => return Err(error),
        }
        Ok(false)
    }

    fn draft_edit(&self, edit: &PolicyEdit, earlier: &DraftEntries) -> DraftEdit {
        let kept = edit.kept.iter().map(|kept| KeptValue {
            path: path_in_payload(&kept.field),
            shown: kept.shown.clone(),
            rivals: kept.rivals.clone(),
            salt: self.draft.choice_salt(self.secret, &edit.policy, &kept.field),
        });
        let cloned = edit.cloned.clone().map(|cloned| DraftVersion {
            terms: cloned.terms,
            amendments: cloned.amendments,
            is_canceled: cloned.is_canceled,
        });

        DraftEdit {
            base_amendments: edit.base_amendments.clone(),
            amendments: edit.amendments.clone(),
            cancels: edit.status.map(|status| status == Status::Cancelled),
            is_canceled: edit.is_canceled,
            times: times_in_payload(self.draft.times(&edit.policy)),
            kept: kept.collect(),
            cloned,
            search: search(self.draft, self.secret, &edit.policy),
            entry_count: earlier.entries.len(),
            is_retry: self.is_retry,
        }
    }
}

/// How the core finds a draft's entries for a policy.
pub(super) fn search(draft: &CheckedDraft, secret: &Secret, policy: &str) -> DraftSearch {
    let base = draft.base_entries().iter().copied().map(EntryHash).collect();
    DraftSearch { salts: draft.salts(secret, policy), base }
}

/// Converts times by paths in the policy to times by paths in a payload.
fn times_in_payload(times: BTreeMap<String, i64>) -> BTreeMap<String, i64> {
    let mut converted = BTreeMap::new();
    for (field, time) in times {
        // The terms are the payload's root.
        let is_root = ["", "terms"].contains(&field.as_str());
        let path = if is_root { String::new() } else { path_in_payload(&field) };
        let latest = converted.entry(path).or_insert(time);
        *latest = time.max(*latest);
    }
    converted
}

/// The entry of the draft's last written change. Of several, every office names the one with the lowest hash.
fn last_entry(earlier: &DraftEntries) -> Option<EntryHash> {
    let (last, _) = earlier.entries.last()?;
    earlier.entries.iter().find(|(position, _)| position == last).map(|(_, entry)| *entry)
}

/// Names the fields whose earlier values another office may have written. The policy's outcomes begin at `first`.
fn name_reverted(edit: &PolicyEdit, outcomes: &mut Vec<DraftOutcome>, first: usize) {
    let is_kept = |field: &String| edit.kept.iter().any(|kept| kept.field == *field);
    for field in edit.reverted.iter().filter(|field| !is_kept(field)) {
        match outcomes[first..].iter_mut().find(|outcome| outcome.field.as_ref() == Some(field)) {
            Some(outcome) if outcome.reason.is_none() => outcome.reason = Some(OVERTAKEN.into()),
            Some(_) => {}
            None => outcomes.push(DraftOutcome::refused(Some(&edit.policy), field, REVERTED)),
        }
    }
}

fn request(edit: &PolicyEdit, draft: DraftEdit, erasures: u64) -> EditTerms {
    EditTerms {
        policy: edit.policy.clone(),
        base: edit.base_terms.clone(),
        terms: edit.terms.clone(),
        is_new: edit.is_new,
        erasures,
        draft: Box::new(draft),
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Self {
        let detail = problem.detail().to_owned();
        if problem.is_temporary() {
            return Self::Temporary(CommandError::Unavailable(detail));
        }
        Self::Refused(detail)
    }
}

impl From<CommandError> for Failure {
    fn from(error: CommandError) -> Self {
        if matches!(error, CommandError::AlreadyProcessed) {
            let detail = "another version of this draft was submitted at the same time; retry";
            return Self::Temporary(CommandError::Unavailable(detail.into()));
        }

        if matches!(error, CommandError::NeedsConfirmation(_)) {
            return Self::Temporary(error);
        }

        // The problem tells the two kinds apart. A temporary failure keeps its original error.
        match Self::from(Problem::from(error.clone())) {
            Self::Temporary(_) => Self::Temporary(error),
            refused => refused,
        }
    }
}
