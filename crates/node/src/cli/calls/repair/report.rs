//! The result of `fasti repair`, as text and as JSON: the damage, what was lost, and what the operator should do next.
//!
//! A repair salvages the readable rows of a damaged database. Changes in the log are shared with all offices, so they can be fetched
//! again. Everything else existed only at this office.

use std::collections::BTreeMap;

use fasti_runtime::folder::damaged::{EVENTS, REPORT};
use serde::Serialize;

use crate::cli::print::clean;

/// The names that the terminal shows for one kind of loss.
pub(super) const SHOWN_MAX: usize = 20;
/// The names that the report keeps. The file of events has all.
const NAMES_MAX: usize = 10_000;

#[derive(Default, Serialize)]
pub(super) struct Report {
    pub(super) dry_run: bool,
    /// The first damage that was found in the database.
    pub(super) damage: Option<String>,
    /// The number of files in `documents` that a repair sets aside.
    pub(super) damaged_documents: usize,
    pub(super) corrected_pages: u64,
    /// Whether the calendar was derived from the log again.
    pub(super) rebuilt: bool,
    /// The numbers of log entries that were salvaged, and that were not.
    pub(super) entries: u64,
    pub(super) missing_entries: u64,
    /// The number of other offices that the node knows.
    pub(super) peers: usize,
    pub(super) lost: BTreeMap<Loss, Names>,
    /// The number of lines in the file of events, which is absent if there are none.
    pub(super) saved_events: usize,
    /// The directory with the damaged files.
    pub(super) kept: Option<String>,
}

/// A kind of lost data. [`Loss::describe`] explains each, and the report lists them in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Loss {
    RecentWrites,
    SharedChanges,
    PrivateDetails,
    Owners,
    Settings,
    /// The names are those of the subscriptions that remain.
    #[serde(rename = "subscriptions_except")]
    Subscriptions,
    LocalRecords,
    Documents,
    /// The names begin with the hashes of the rescued documents.
    DocumentPolicies,
}

/// The items of one kind of loss. `count` includes those beyond [`NAMES_MAX`].
#[derive(Default, Serialize)]
pub(super) struct Names {
    count: usize,
    names: Vec<String>,
}

impl Report {
    /// Records a kind of loss, with the name of a lost item if it is known.
    pub(super) fn add(&mut self, loss: Loss, name: Option<String>) {
        let Names { count, names } = self.lost.entry(loss).or_default();
        let Some(name) = name else { return };
        *count += 1;
        if *count <= NAMES_MAX {
            names.push(name);
        }
    }

    pub(super) fn add_all(&mut self, loss: Loss, names: impl IntoIterator<Item = String>) {
        names.into_iter().for_each(|name| self.add(loss, Some(name)));
    }

    /// The report for people, with at most `names_max` names for each kind of loss.
    pub(super) fn text(&self, names_max: usize) -> String {
        let mut lines = match &self.damage {
            Some(damage) => vec![
                format!("damage: {}", clean(damage)),
                format!(
                    "log entries: {} salvaged, {} unusable",
                    self.entries, self.missing_entries
                ),
            ],
            None if self.lost.is_empty() && self.damaged_documents == 0 => {
                return "no damage found; nothing was changed\n".into();
            }
            None => vec!["the database is intact".into()],
        };
        if self.corrected_pages > 0 {
            lines.push(format!("pages with a corrected bit: {}", self.corrected_pages));
        }
        if self.damaged_documents > 0 {
            lines.push(format!("damaged files in documents/: {}", self.damaged_documents));
        }
        lines.extend(self.loss_lines(names_max));
        lines.extend(self.outcome_lines());
        lines.join("\n") + "\n"
    }

    fn loss_lines(&self, names_max: usize) -> Vec<String> {
        let mut lines = Vec::new();
        if self.lost.is_empty() {
            lines.push("no data is lost".into());
        }
        for (loss, Names { count, names }) in &self.lost {
            lines.push(loss.describe(self.peers > 0).into());
            let shown = names.len().min(names_max);
            lines.extend(names[..shown].iter().map(|name| format!("  {}", clean(name))));
            lines.extend((*count > shown).then(|| format!("  and {} more", count - shown)));
            if *loss == Loss::SharedChanges && self.missing_entries > 0 {
                lines.push(
                    "  this list may be incomplete: unusable entries can belong to other events"
                        .into(),
                );
            }
        }
        lines
    }

    /// What was changed, and the next steps.
    fn outcome_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.rebuilt {
            lines.push("as after a restore, the node catches up with any other offices and then replays every subscription".into());
        }
        match &self.kept {
            None if self.dry_run => lines.push("dry run: nothing was changed".into()),
            None if self.damaged_documents == 0 => lines.push("nothing was changed".into()),
            None => lines.push("renamed the damaged files to HASH.damaged; check the disk, start the node, and run `fasti doctor`".into()),
            Some(kept) => {
                lines.push(format!("repaired; the damaged files and {REPORT} are in {kept}"));
                lines.push("unless a legal hold is in force, the node deletes the damaged database there when it next erases, expires or destroys any data".into());
                if self.lost.contains_key(&Loss::DocumentPolicies) {
                    lines.push("documents/ there has the rescued documents, named by their hashes".into());
                }
                if self.saved_events > 0 {
                    lines.push(format!(
                        "{EVENTS} there has the last readable version of each affected event"
                    ));
                }
                lines.push("check the disk, start the node, and run `fasti doctor`".into());
            }
        }
        lines
    }
}

impl Loss {
    fn describe(self, has_peers: bool) -> &'static str {
        match self {
            Self::RecentWrites => {
                "lost: some of the last writes. Shared changes return if another office received them. Repeat recent changes to \
                 private events, subscriptions, users, tokens and feeds, above all deletions; `fasti audit` lists the operators'"
            }
            Self::SharedChanges if has_peers => {
                "to fetch: shared changes. They are lost only if no other office received them"
            }
            Self::SharedChanges => {
                "lost: shared changes, because no other office is known. A backup may have more of them"
            }
            Self::PrivateDetails => "lost: confidential events and the details of private events",
            Self::Owners => {
                "lost: the owners of these private events, who may no longer see them. The node's token still reads them"
            }
            Self::Settings => {
                "lost: settings, if this office had them. Add them again, or restore a backup instead"
            }
            Self::Subscriptions => "lost: all subscriptions except any listed here. Add them again",
            Self::Documents => {
                "missing or damaged: these documents. The node fetches them if another office has them. Otherwise add a copy \
                 with `fasti policy upload FILE`"
            }
            Self::DocumentPolicies => {
                "rescued: these documents, which no remaining policy version has. Attach them again if their policies do not return"
            }
            Self::LocalRecords => {
                "possibly lost: personal reminders, import history, write-back bases, OAuth refresh tokens, and stored \
                 acknowledgments. Private events are now visible per user; see `fasti user privacy`"
            }
        }
    }
}
