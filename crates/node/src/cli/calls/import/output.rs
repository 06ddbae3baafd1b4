//! Prints the report of an import: problems with their place in the file, the changes, and the totals.
//!
//! The [`Job`] has the file's name and the options. Its [`Report`] sums up the node's responses to all batches.

use std::fmt::Write as _;

use fasti_import::{Message, Report};
use fasti_policy::PolicyEffect;
use serde_json::{Value, json};

use super::{Job, reading};
use crate::cli::print::{self, YELLOW, clean};

impl Job<'_> {
    /// The report for `--json`, with the file's name in each message.
    pub(super) fn as_json(&self, report: &Report) -> String {
        let mut facts = json!(report);
        for list in ["problems", "warnings", "unconfirmed", "changes", "missing"] {
            for message in facts.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
                message["file"] = Value::from(self.file.display().to_string());
            }
        }
        print::pretty(&facts)
    }

    /// Problems, warnings and advice go to standard error, as a compiler's do.
    fn print_messages(&self, report: &Report) {
        for message in &report.problems {
            anstream::eprintln!("{}", self.located(message, ""));
        }
        let label = format!("{YELLOW}warning:{YELLOW:#} ");
        for message in &report.warnings {
            anstream::eprintln!("{}", self.located(message, &label));
        }
        // In a real import, each of these is among the problems.
        if self.dry_run {
            for message in &report.unconfirmed {
                anstream::eprintln!("{}", self.located(message, "needs a confirmation: "));
            }
        }
        if !report.unconfirmed.is_empty() {
            anstream::eprintln!("to accept the effects that need a confirmation, add --yes");
        }
        if report.kept > 0 {
            anstream::eprintln!("to replace later edits with the file's version, add --overwrite");
        }
        if !report.missing.is_empty() && !self.source.cancel_missing {
            anstream::eprintln!(
                "to cancel the items that are no longer in the file, add --cancel-missing"
            );
        }
        if report.pending > 0 {
            anstream::eprintln!(
                "to put a pending change into force, run `fasti policy approve ID`"
            );
        }
    }

    /// Prints the problems and warnings, and returns the rest of the report. `is_offline` means a dry run without a node.
    pub(super) fn as_text(&self, report: &Report, is_offline: bool) -> String {
        self.print_messages(report);

        let mut text = reading::source(report);
        text.extend(report.sheets.iter().map(|sheet| reading::describe(sheet, self.dry_run)));
        if is_offline {
            anstream::eprintln!(
                "{YELLOW}warning:{YELLOW:#} no node is running, so the file was not compared with the calendar"
            );
            return format!("{text}{} can be imported\n", self.counted(report.found));
        }
        if report.created + report.updated + report.skipped == 0 {
            return text;
        }

        for change in report.changes.iter().chain(&report.missing) {
            let _ = writeln!(text, "{}", self.located(change, ""));
        }
        // The totals count the new policies, so their effects are left out.
        let is_creation =
            |effect: &&PolicyEffect| effect.field == "start_date" && effect.before.is_none();
        let new = Vec::from_iter(report.effects.effects.iter().filter(is_creation));
        let mut effects = report.effects.clone();
        effects.effects.retain(|effect| new.iter().all(|new| new.policy != effect.policy));
        if !effects.effects.is_empty() {
            text += &print::effect_list(&effects);
        }
        text + &reading::effect(report) + &self.totals(report)
    }

    /// Such as `5 events imported: 3 new, 2 existing (1 changed); 1 skipped`.
    fn totals(&self, report: &Report) -> String {
        let Report { created, updated, changed, skipped, canceled, pending_cancellations, .. } =
            *report;
        let mut columns = report.sheets.iter().flat_map(|sheet| &sheet.columns);
        let has_amendments = columns.any(|column| column.meaning == "fasti:from");
        let items = match created + updated {
            count @ 2.. if has_amendments => format!("{count} policies and amendments"),
            count => self.counted(count),
        };
        let verb = if self.dry_run { "can be imported" } else { "imported" };

        let mut text = format!("{items} {verb}: {created} new, {updated} existing");
        if changed > 0 {
            let _ = write!(text, " ({changed} changed)");
        }
        for (count, outcome) in [
            (skipped, "skipped"),
            (canceled, if self.dry_run { "to cancel" } else { "canceled" }),
            (pending_cancellations, "to cancel after approval"),
        ] {
            if count > 0 {
                let _ = write!(text, "; {count} {outcome}");
            }
        }
        text + "\n"
    }

    /// A message with its place in the file, such as `plan.xlsx (Sheet1):12: warning: "Retreat": ...`.
    fn located(&self, message: &Message, label: &str) -> String {
        let source = message
            .source
            .as_ref()
            .map(|source| format!(" ({})", clean(source)))
            .unwrap_or_default();
        let item = message.item.as_ref().map(|name| format!("{name:?}: ")).unwrap_or_default();
        let line = if message.line > 0 { format!(":{}", message.line) } else { String::new() };
        format!("{}{source}{line}: {label}{item}{}", self.file.display(), clean(&message.reason))
    }
}
