//! Reads an iCalendar file or feed, and collects errors and warnings for the user.

mod advice;

use serde_json::Value;

pub use self::advice::{Advice, Remedy};
use crate::diagnostics::diagnose;
use crate::encoding::{Decoded, Guess};
use crate::ical::{self, Component, Depth, Entry, Problem, ReadOptions};

/// The maximum number of findings that are listed individually. A broken file can have one for each line.
pub const FINDINGS_MAX: usize = 10_000;

/// An error or a warning about a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The line or row, counted from 1.
    pub line: usize,
    /// The title of the affected event, if known.
    pub title: Option<String>,
    /// The message for the user, with the consequence and the remedy if they are known.
    pub message: String,
    /// True for an error: data was skipped or has no effect. False for a warning: the user should check how the data
    /// was interpreted.
    pub is_error: bool,
    /// Present if the message recommends command-line options.
    pub advice: Option<Box<Advice>>,
}

impl Finding {
    /// Creates an error about data that was skipped or has no effect.
    pub fn error(line: usize, message: impl Into<String>) -> Self {
        Self { line, title: None, message: message.into(), is_error: true, advice: None }
    }

    /// Creates a warning about data that was read but needs checking.
    pub fn warning(line: usize, message: impl Into<String>) -> Self {
        Self { is_error: false, ..Self::error(line, message) }
    }

    /// Adds a remedy. `options` says it in the words of the command line, and ends the message.
    #[must_use]
    pub fn advising(self, remedy: Remedy, options: &str) -> Self {
        let message = format!("{}; {options}", self.message);
        let advice = Advice { remedy, cause: self.message };
        Self { message, advice: Some(Box::new(advice)), ..self }
    }
}

/// The result of [`read`], besides the events.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// The errors and warnings, sorted by line. Those beyond [`FINDINGS_MAX`] are replaced by one that states their
    /// count.
    pub findings: Vec<Finding>,
    /// The UIDs of events that are in the file but cannot be read.
    pub unreadable: Vec<String>,
}

/// Reads a decoded iCalendar file, and returns its errors and warnings. Passes each event to `take`, which returns
/// false to stop.
pub fn read(
    file: &Decoded<'_>,
    options: &ReadOptions<'_>,
    take: impl FnMut(Entry) -> bool,
) -> Summary {
    Parsed::new(file).read(Depth::Whole, options, take)
}

/// A file whose syntax is parsed, so that its events can be read several times.
#[doc(hidden)]
#[derive(Debug)]
pub struct Parsed {
    components: Vec<Component>,
    encoding_warning: Option<Finding>,
    /// The first invalid lines, up to one more than can be listed.
    syntax_errors: Vec<Problem>,
    /// The number of further ones.
    unlisted_errors: usize,
}

impl Parsed {
    /// Parses a file's lines and components.
    pub fn new(file: &Decoded<'_>) -> Self {
        let (components, mut syntax_errors) = ical::parse(&file.bytes);

        let found = syntax_errors.len();
        syntax_errors.sort_by_key(|problem| problem.line);
        syntax_errors.truncate(FINDINGS_MAX + 1);
        syntax_errors.shrink_to_fit();
        let unlisted_errors = found - syntax_errors.len();

        Self {
            components,
            encoding_warning: encoding_warning(file),
            syntax_errors,
            unlisted_errors,
        }
    }

    /// Like [`read`]. The findings are complete only for [`Depth::Whole`].
    pub fn read(
        &self,
        depth: Depth,
        options: &ReadOptions<'_>,
        mut take: impl FnMut(Entry) -> bool,
    ) -> Summary {
        let mut findings = Vec::from_iter(self.encoding_warning.clone());

        // The first lines of the events whose RRULE `diagnose` reports. The reader's own message about it is left out.
        let mut diagnosed = std::collections::BTreeSet::new();
        let report = ical::read_entries_to(depth, &self.components, options, |entry| {
            if depth == Depth::Whole {
                findings.extend(findings_about(&entry));
            }
            if ical::dropped::rule(&entry.event).is_some() {
                diagnosed.insert(entry.line);
            }
            take(entry)
        });

        let problems = self.syntax_errors.iter().cloned().chain(report.problems);
        let problems = problems
            .filter(|problem| !(diagnosed.contains(&problem.line) && problem.is_invalid_rule));
        findings.extend(problems.map(|problem| Finding::error(problem.line, problem.reason)));
        Summary {
            findings: limit_with_unlisted(findings, self.unlisted_errors),
            unreadable: report.unreadable,
        }
    }
}

/// An event's warnings, and the errors in its schedule.
fn findings_about(entry: &Entry) -> impl Iterator<Item = Finding> {
    let title = entry.event.get("title").and_then(Value::as_str);
    let about = move |finding| Finding {
        title: title.map(|title| title.chars().take(80).collect()),
        ..finding
    };
    let warnings = entry.warnings.iter().map(move |warning| Finding::warning(entry.line, warning));
    let errors = diagnose(&entry.event)
        .into_iter()
        .map(move |found| Finding::error(entry.line, found.to_string()));
    warnings.chain(errors).map(about)
}

/// The warning for a file whose encoding was guessed.
pub fn encoding_warning(file: &Decoded<'_>) -> Option<Finding> {
    let Guess { encoding, line } = file.guess?;
    let message = format!(
        "the text is not UTF-8 and was read as {encoding}; if letters are wrong, set the encoding option"
    );
    Some(Finding::warning(line, message))
}

/// Sorts findings by line, and replaces those past [`FINDINGS_MAX`] with their count.
pub fn limit(findings: Vec<Finding>) -> Vec<Finding> {
    limit_with_unlisted(findings, 0)
}

/// Like [`limit`], if the list already lacks `unlisted` findings past the limit.
fn limit_with_unlisted(mut findings: Vec<Finding>, unlisted: usize) -> Vec<Finding> {
    findings.sort_by_key(|finding| finding.line);
    if findings.len() > FINDINGS_MAX {
        let rest = findings.split_off(FINDINGS_MAX);
        let is_error = rest.iter().any(|finding| finding.is_error);
        let count = rest.len() + unlisted;
        let message = format!("{count} more messages from here on are not listed");
        findings.push(Finding { is_error, ..Finding::error(rest[0].line, message) });
    }
    findings
}
