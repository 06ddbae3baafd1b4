//! Writes one policy's part of an Automerge draft, so that the policy has what its user sees, or the response names the field.
//!
//! An app can submit such a draft many times. Each of its changes has a 16-byte *salt*, and the entry that applies the change
//! uses that as its own salt. A *retry* is a submit whose last change is already written.
//!
//! | Module | Job |
//! |---|---|
//! | [`entries`] | Finds the draft's earlier entries, and the values in them that no longer count as written |
//! | [`replacement`] | Gives a new policy that was never adopted exactly the draft's values |
//! | [`choices`] | Settles the conflicts whose shown values the draft keeps |
//! | [`differences`] | Names the draft's values that the policy still lacks |

mod choices;
mod differences;
pub mod entries;
mod replacement;

use fasti_base::error::{CommandError, Written};
use fasti_model::EditTerms;
use fasti_policy as policy;
use fasti_state::rules::adoption::Scope;

use self::choices::Choices;
use self::differences::Differences;
use self::entries::Entries;
use super::term_edits::{self, Saved};
use crate::authorship::{AuthorTime, ValueTimes};
use crate::transaction::Transaction;

/// Applies an edit, and reports the outcome of each field.
pub fn submit(tx: &mut Transaction<'_>, mut request: EditTerms) -> Result<Written, CommandError> {
    let draft = &*request.draft.clone();
    term_edits::check(tx, &request)?;
    let uid = policy::uid(&request.policy);
    let entries = Entries::find(Scope::now(tx.state()), &uid, &draft.search);
    if entries.count() != draft.entry_count {
        return Err(CommandError::AlreadyProcessed);
    }

    // These depend on the policy before the write.
    let is_ended = replacement::is_ended(tx, &uid, draft, &entries);
    let replaces = replacement::applies(tx, &request, draft, is_ended);
    let choices = Choices::check(tx, &uid, &draft.kept);
    let differences = Differences::expect(tx, &request, draft, &entries, is_ended && !replaces);

    // The first entry gets the salt by which every office recognizes a draft that is submitted again.
    tx.set_next_salt(draft.search.salts.last().copied());
    tx.set_author_time(AuthorTime::ByValue(ValueTimes(draft.times.clone())));
    restore_carriage_returns(tx, &mut request);
    let Saved { mut written, mut outcomes } = if replaces {
        replacement::write(tx, &request, draft)?
    } else {
        term_edits::save(tx, &request)?
    };

    let chosen = choices.write(tx, &uid);
    if let Some(differences) = differences {
        differences.report(tx, &uid, draft, &mut outcomes);
    }
    tx.report(outcomes, written.pending, &mut written.warnings);
    tx.report(chosen, false, &mut written.warnings);
    Ok(written)
}

/// A draft shows a lone CR as LF. Gives its edited base values their stored line ends, or each would be a colleague's change.
fn restore_carriage_returns(tx: &Transaction<'_>, request: &mut EditTerms) {
    let Some(event) = tx.working_copy(&policy::uid(&request.policy)) else { return };

    for (name, stored) in policy::published(event.object()).unwrap_or_default() {
        let Some(base) = request.base.get_mut(&name) else { continue };
        let is_edited = request.terms.get(&name) != Some(&*base);
        let is_shown_as_base = stored.as_str().is_some_and(|text| *base == with_line_feeds(text));
        if is_edited && is_shown_as_base {
            *base = stored;
        }
    }
}

fn with_line_feeds(text: &str) -> String {
    text.replace("\r\n", "\n").replace('\r', "\n")
}
