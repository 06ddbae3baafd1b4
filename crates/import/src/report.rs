//! The result of an import, or of a dry run.

use std::collections::BTreeMap;

use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::{Advice, FINDINGS_MAX, Finding, Remedy};
use fasti_policy::Effects;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::error::column_list;
use crate::reading::SheetReading;

/// The result of an import. A dry run predicts it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportReport")]
pub struct Report {
    /// The number of items that were read.
    pub found: usize,
    /// New items.
    pub created: usize,
    /// Items that existed before, whether or not they changed.
    pub updated: usize,
    /// Items that existed before and changed.
    pub changed: usize,
    /// Outdated, repeated and expired items, and messages that do not apply.
    pub skipped: usize,
    /// Items whose later edits were kept, and which `overwrite` would replace.
    pub kept: usize,
    /// Data that was left out or has no effect. Each list stops after about 10,000 messages.
    pub problems: Vec<Message>,
    /// Guesses and decisions to check.
    pub warnings: Vec<Message>,
    /// The effects that need a confirmation. A preview counts their items as if they were confirmed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<Message>,
    /// The changed fields of existing items.
    pub changes: Vec<Message>,
    /// The items from the same source that the file no longer has.
    #[serde(default)]
    pub missing: Vec<Message>,
    /// The source's keys of the rows that the file has under other IDs. They are not missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_keys: Vec<String>,
    /// The number of missing items that were canceled.
    #[serde(default)]
    pub canceled: usize,
    /// The number of missing policies whose cancellation awaits approval.
    #[serde(default)]
    pub pending_cancellations: usize,
    /// How each sheet of a spreadsheet was read.
    #[serde(default)]
    pub sheets: Vec<SheetReading>,
    /// The source that the file continues. Absent for a new list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub continues: Option<Continued>,
    /// The number of the file's policies with each standing today, such as `in_force`, after the import.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub standings: BTreeMap<String, usize>,
    /// The number of existing policies that go into force today.
    #[serde(default)]
    pub into_force: usize,
    /// The number of policies that go out of force today.
    #[serde(default)]
    pub out_of_force: usize,
    /// The number of rows whose change awaits approval.
    #[serde(default)]
    pub pending: usize,
    /// The effects on policies.
    #[serde(flatten)]
    pub effects: Effects,
}

/// The source that a file continues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportContinued")]
pub struct Continued {
    /// Its name. Null if the release that last imported it kept no names.
    pub source: Option<String>,
    /// Whether only its columns and rows matched. Then it lends its choices, and none of its rows counts as missing.
    pub by_content: bool,
}

/// A message about a place in a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportMessage")]
pub struct Message {
    /// The file in an archive, or the sheet in a workbook.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The line or row, counted from 1, or 0 for the file as a whole.
    pub line: usize,
    /// The event's title or the policy's ID, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item: Option<String>,
    /// The message.
    pub reason: String,
    /// For a warning: its code, as in `warning_codes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<WarningKind>,
    /// For a problem: the invalid field, if the node names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// Present if `reason` recommends command-line options.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<MessageAdvice>,
    /// Whether it belongs among the problems.
    #[serde(skip)]
    pub is_error: bool,
}

/// A message's problem and remedy, for a program that has its own controls.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ImportAdvice")]
pub struct MessageAdvice {
    /// The message without its remedy.
    pub cause: String,
    /// The choice that settles it: `column`, `forget_column`, `status`, `ignore_status`, `hidden`, `sheet`, `same_list`, `source`,
    /// `id_prefix`, `overwrite`, `calendar`, `amend` or `reinstate`.
    pub remedy: String,
    /// For `forget_column`: the column's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub column: Option<String>,
}

impl From<Advice> for MessageAdvice {
    fn from(Advice { remedy, cause }: Advice) -> Self {
        let code = remedy.code().to_owned();
        let column = match remedy {
            Remedy::ForgetColumn(name) => Some(name),
            _ => None,
        };
        Self { cause, remedy: code, column }
    }
}

impl Message {
    /// A warning about the whole import.
    pub fn warning(warning: Warning) -> Self {
        Self { code: Some(warning.kind), ..Self::about_file(warning.text) }
    }

    pub(crate) fn about_file(reason: String) -> Self {
        Self::new(None, Finding::warning(0, reason))
    }

    /// `source` names the sheet, or the file in an archive.
    pub fn new(source: Option<&str>, finding: Finding) -> Self {
        let Finding { line, title, message, is_error, advice } = finding;
        Self {
            source: source.map(str::to_owned),
            line,
            item: title,
            reason: message,
            code: None,
            path: None,
            advice: advice.map(|advice| (*advice).into()),
            is_error,
        }
    }
}

impl Report {
    /// Adds the result of another batch.
    pub fn add(&mut self, other: Self) {
        self.found += other.found;
        self.created += other.created;
        self.updated += other.updated;
        self.changed += other.changed;
        self.skipped += other.skipped;
        self.kept += other.kept;
        self.canceled += other.canceled;
        self.pending_cancellations += other.pending_cancellations;
        self.into_force += other.into_force;
        self.out_of_force += other.out_of_force;
        self.pending += other.pending;
        for (standing, count) in other.standings {
            *self.standings.entry(standing).or_default() += count;
        }
        self.former_keys.extend(other.former_keys);
        self.effects.append(other.effects);

        append(&mut self.problems, other.problems);
        append(&mut self.warnings, other.warnings);
        append(&mut self.unconfirmed, other.unconfirmed);
        append(&mut self.changes, other.changes);
        append(&mut self.missing, other.missing);
    }

    /// The first effects that need a confirmation, each with its item. The last one counts the others.
    pub fn effects_to_confirm(&self) -> Vec<Warning> {
        const LISTED_MAX: usize = 20;

        let mut effects = Vec::new();
        for Message { item, reason, code, .. } in self.unconfirmed.iter().take(LISTED_MAX) {
            let text = match item {
                Some(item) => format!("{item:?}: {reason}"),
                None => reason.clone(),
            };
            effects.push(Warning::new(code.unwrap_or(WarningKind::Other), text));
        }
        if self.unconfirmed.len() > LISTED_MAX {
            let omitted = self.unconfirmed.len() - LISTED_MAX;
            let text = format!("{omitted} more effects need the confirmation too");
            effects.push(Warning::new(WarningKind::Other, text));
        }
        effects
    }

    /// Adds the messages from [`read`](crate::read), and sorts all messages by their place.
    pub fn finish(&mut self, messages: Vec<Message>) {
        for message in messages {
            if message.is_error {
                self.problems.push(message);
            } else {
                let code = message.code.or(Some(WarningKind::FileReading));
                self.warnings.push(Message { code, ..message });
            }
        }
        for list in [
            &mut self.problems,
            &mut self.warnings,
            &mut self.unconfirmed,
            &mut self.changes,
            &mut self.missing,
        ] {
            list.sort();
        }
        self.former_keys.sort();
        // Each batch repeats the warnings about its parameters.
        self.warnings.dedup();
        self.join_missing_starts();
    }

    /// Replaces the errors of rows without a start by one error about the missing column. Only the node knows that rows are new,
    /// and so need that column.
    fn join_missing_starts(&mut self) {
        let mut sheets = self.sheets.clone();
        sheets.retain(|sheet| {
            sheet.skipped.is_none()
                && sheet.columns.iter().all(|column| column.meaning != "start_date")
        });

        let count = self.problems.len();
        self.problems.retain(|problem| {
            let is_here = |sheet: &SheetReading| {
                problem.source.as_ref().is_none_or(|name| *name == sheet.name)
            };
            let lacks_start = problem.path.as_deref() == Some("start_date");
            let is_explained = lacks_start && sheets.iter().any(is_here);
            !is_explained
        });

        let count = count - self.problems.len();
        if count > 0 {
            let reason = format!(
                "no column was recognized as start_date, which new policies need ({count} rows); the columns are {}",
                column_list(&sheets)
            );
            let error = Finding::error(0, reason)
                .advising(Remedy::Column, "assign it with --column NAME=start_date");
            self.problems.insert(0, Message::new(None, error));
        }
    }
}

/// Adds messages up to the limit.
fn append(list: &mut Vec<Message>, more: Vec<Message>) {
    let room = FINDINGS_MAX.saturating_sub(list.len());
    list.extend(more.into_iter().take(room));
}
