//! Decides which source a file continues: the one with its name, or else one with its columns and rows.
//!
//! A source remembers the user's choices (a [`Mapping`]), such as a column to skip, and a sample of its rows. If `March.xlsx` was
//! imported without its Salary column, `April.xlsx` must not publish that column only because it has another name. So a file that
//! has another source's rows borrows the choices of that source, its *lender*. If the match is doubtful and a choice matters, the
//! import stops and asks.
//!
//! A [`Survey`] is a trial reading, which gives the file's rows and columns. `choices` finds the open choices, which another
//! source has made and this import has not.

mod choices;

use std::cmp::Reverse;

use fasti_calendar::reader::{Advice, Finding, Remedy};

use self::choices::open_choices;
use crate::earlier_row::EarlierRow;
use crate::error::Error;
use crate::file::File;
use crate::item::{Item, Subject};
use crate::mapping::{Mapping, OtherSource, name_key};
use crate::options::Options;
use crate::private_rows::DepartedRows;
use crate::report::{Continued, Message};
use crate::summary::Summary;
use crate::survey::{Namesakes, Overlap, Survey};

/// Fewer rows that clash with another source's are skipped one by one.
const CLASHES_MIN: usize = 3;
/// The most different choices with which a file is read on trial.
const TRIALS_MAX: usize = 16;

/// What a trial reading has shown about a file.
pub(crate) struct Recognition {
    /// With the choices of the source that the file continues.
    pub(crate) options: Options,
    /// See [`Item::list`].
    list: Option<u32>,
    namesakes: Namesakes,
    /// False if each item is alone in its [group](Self::group).
    pub(crate) may_have_groups: bool,
    /// Whether every item [is over](Item::is_over).
    pub(crate) is_all_past: bool,
    departed: DepartedRows,
    continues: Option<Continued>,
    /// Higher than that of every other source. See [`Mapping::sequence`].
    sequence: u64,
    warnings: Vec<Finding>,
}

/// Another source, of which the file has a row or at least half of the columns.
struct Candidate {
    mapping: Mapping,
    has_all_columns: bool,
    overlap: Overlap,
}

/// Reads a file on trial, and finds the source that it continues. Fails if the user must settle a doubt.
pub(crate) fn recognize(file: &File<'_>, options: &Options) -> Result<Recognition, Error> {
    let mut options = options.clone();
    let others = std::mem::take(&mut options.remembered.other_sources);
    let others = Vec::from_iter(others.iter().map(OtherSource::to_mapping));
    let sample = std::mem::take(&mut options.remembered.sample);
    let mut private_rows = std::mem::take(&mut options.remembered.private_rows);
    let sequence =
        others.iter().filter_map(|other| other.sequence).max().unwrap_or(0).saturating_add(1);

    let is_known = !edition_rows(&options).is_empty() || !options.remembered.last_read.is_empty();
    let continues =
        is_known.then(|| Continued { source: options.source.clone(), by_content: false });
    let mut found = Recognition {
        options,
        list: None,
        namesakes: Namesakes::default(),
        may_have_groups: true,
        is_all_past: false,
        departed: DepartedRows::default(),
        continues,
        sequence,
        warnings: Vec::new(),
    };

    let mut survey = Survey::take(file, &found.options, found.options.remembered.clone());
    if let Err(problem) = found.check(file, &survey, &sample, &others) {
        return Err(Error::Unsure {
            problem: Box::new(problem),
            sheets: std::mem::take(&mut survey.summary.sheets),
        });
    }
    found.warn_of_uncanceled_rows(&survey, &others);

    // The lender's choices can change each row's key, title and start.
    let depends_on_choices = !survey.summary.sheets.is_empty() || !survey.is_readable;
    if found.has_borrowed() && depends_on_choices {
        survey = Survey::take(file, &found.options, found.options.remembered.clone());
    }
    found.namesakes = survey.namesakes();
    found.may_have_groups = survey.may_repeat_keys() || !found.namesakes.is_empty();
    found.is_all_past = survey.is_all_past;

    // The list's other editions count too, because a source does not take over the rows that its files lack.
    for other in others {
        if survey.compare(&other.sample).is_same_list() {
            private_rows.extend(other.private_rows);
        }
    }
    found.departed = DepartedRows::new(&private_rows, &found.options.earlier_rows, &survey);
    Ok(found)
}

impl Recognition {
    /// Adds what the node needs to find an item's earlier import.
    pub(crate) fn mark(&self, item: &mut Item) {
        item.list = self.list;
        item.namesakes = self.namesakes.of(item, self.options.subject);
        item.may_revise = self.departed.resembling(item);
        item.first_source = match self.list {
            None => self.options.remembered.lender.clone(),
            Some(_) => None,
        };
    }

    /// Equal for the items that can affect each other: those with one key, and those that may be one stored item.
    pub(crate) fn group(&self, item: &Item) -> String {
        let subject = self.options.subject;
        match self.namesakes.group(item.key(subject)) {
            // The line break keeps a group's number apart from the keys.
            Some(number) => format!("\n{number}"),
            None => item.group_key(subject),
        }
    }

    /// Adds the result to the summary of the real reading.
    pub(crate) fn complete(self, summary: &mut Summary) {
        summary.mapping.name = self.options.source;
        summary.mapping.sequence = Some(self.sequence);
        summary.continues = self.continues;
        summary.is_same_list = self.options.is_same_list;
        summary
            .messages
            .extend(self.warnings.into_iter().map(|warning| Message::new(None, warning)));
    }

    /// Compares the file with its own source's `sample`, and with the other sources. The error is a doubt for the user.
    fn check(
        &mut self,
        file: &File<'_>,
        survey: &Survey,
        sample: &[String],
        others: &[Mapping],
    ) -> Result<(), Finding> {
        let is_certain = self.check_own(survey, sample)?;
        if survey.summary.is_export {
            return Ok(());
        }
        self.check_others(file, survey, others, is_certain)
    }

    /// Whether this import has borrowed another source's choices.
    fn has_borrowed(&self) -> bool {
        self.continues.as_ref().is_some_and(|source| source.by_content)
    }

    /// Warns that canceling the missing rows does not reach those of the lender.
    fn warn_of_uncanceled_rows(&mut self, survey: &Survey, others: &[Mapping]) {
        let name = &self.options.remembered.lender;
        let lender = others.iter().find(|other| name.is_some() && other.name == *name);
        let lacks_rows = lender.is_some_and(|lender| survey.compare(&lender.sample).absent > 0);
        let may_miss_rows = self.has_borrowed() || lacks_rows;
        if self.options.cancels_missing && may_miss_rows {
            let SourceWords { name, flag } =
                describe(lender.and_then(|lender| lender.name.as_ref()));
            let cause = format!("no row of {name} is canceled, because this file has another name");
            let options = format!("to cancel its missing rows, add {flag}");
            self.warnings.push(Finding::warning(0, cause).advising(Remedy::Source, &options));
        }
    }

    /// Compares the file with the source of its name. Returns whether it continues that one for certain.
    fn check_own(&mut self, survey: &Survey, sample: &[String]) -> Result<bool, Finding> {
        let Options { remembered, mapping, is_same_list, overwrites, .. } = &self.options;
        let earlier_rows = edition_rows(&self.options);
        // The file belongs to the list of a row that it shares. Otherwise it starts the next list, unless the user says that it
        // is the same.
        let earlier = || earlier_rows.iter().map(EarlierRow::new);
        let shared = earlier().find(|row| survey.has(row.key));
        let last = earlier().map(|row| row.list).max();
        let next = last.map(|last| last.saturating_add(u32::from(!is_same_list)));
        self.list = shared.map(|row| row.list).or(next).filter(|list| *list > 0);

        let skips_comparison = *is_same_list || !survey.is_readable;
        if self.continues.is_some() && skips_comparison {
            return Ok(true);
        }

        let overlap = survey.compare(sample);
        let is_table = !survey.summary.sheets.is_empty();
        let reuses_ids = overlap.retitled > overlap.shared && sample.len() > 1;
        if is_table && reuses_ids && !is_same_list && !overwrites {
            let is_policies = self.options.subject == Subject::Policies;
            let prefix_flag = if is_policies { " and --id-prefix TEXT" } else { "" };
            let cause = "the file reuses the IDs of its source's earlier rows for other titles";
            let options = format!(
                "if it is another list, add --source NAME{prefix_flag}; if it replaces those rows, add --same-list"
            );
            return Err(Finding::error(0, cause).advising(Remedy::SameList, &options));
        }

        if !is_table || shared.is_some() {
            return Ok(shared.is_some());
        }

        // The table shares no row. If it also lacks a column that the user once assigned, it is probably another list.
        let is_lost = |name: &&String| {
            !survey.summary.names.contains(&name_key(name)) && mapping.column(name).is_none()
        };
        let Some(name) = remembered.columns.keys().find(is_lost) else { return Ok(false) };
        let cause = format!(
            "the file shares no row with the source of its name, and lacks that source's column {name:?}"
        );
        let options = "if it is another list, add --source NAME; otherwise add --same-list";
        Err(Finding::error(0, cause).advising(Remedy::SameList, options))
    }

    /// Borrows the choices of a source that the file continues, and stops at those of one that it may continue. `is_certain` is the
    /// result of [`Self::check_own`].
    fn check_others(
        &mut self,
        file: &File<'_>,
        survey: &Survey,
        others: &[Mapping],
        is_certain: bool,
    ) -> Result<(), Finding> {
        // A file that continues its own source can still have a column that another edition keeps private.
        let matters = |other: &&Mapping| {
            let open = || open_choices(other, true, &self.options, &survey.summary);
            !is_certain || open().iter().any(|choice| choice.is_private)
        };
        let mut candidates = candidates(file, &self.options, survey, others.iter().filter(matters));
        candidates.retain(|other| !is_certain || other.overlap.shared > 0);

        if self.continues.is_none()
            && let Some(at) = candidates.iter().position(|other| other.overlap.is_same_list())
        {
            self.borrow_choices(candidates.remove(at), survey);
        }

        let is_certain = is_certain || self.has_borrowed();
        self.check_choices(&candidates, survey, is_certain)?;
        if is_certain { Ok(()) } else { self.check_clashes(survey, others) }
    }

    /// Makes the file continue another source, with that source's choices.
    fn borrow_choices(&mut self, lender: Candidate, survey: &Survey) {
        let Candidate { mut mapping, overlap, .. } = lender;
        // Known rows keep their privacy, so only new ones depend on the columns that the source had.
        let has_only_known_rows = overlap.shared == survey.len();
        if has_only_known_rows && mapping.columns.is_empty() && mapping.sheets.is_empty() {
            mapping.last_read.clear();
        }

        self.continues = Some(Continued { source: mapping.name.clone(), by_content: true });
        // The lender may have borrowed from an earlier source itself.
        let first = mapping.lender.take().filter(|name| !name.is_empty()).or(mapping.name.clone());
        self.options.remembered = Mapping {
            lender: Some(first.unwrap_or_default()),
            sample: Vec::new(),
            private_rows: Vec::new(),
            ..mapping
        };
    }

    /// Stops if a similar source has a choice that this import lacks, and that is private or comes with shared rows. Any other
    /// such choice gives a warning, if the file has all of that source's columns.
    fn check_choices(
        &mut self,
        candidates: &[Candidate],
        survey: &Survey,
        is_certain: bool,
    ) -> Result<(), Finding> {
        let mut doubt = None;
        for Candidate { mapping, has_all_columns, overlap } in candidates {
            let SourceWords { name, flag: source_flag } = describe(mapping.name.as_ref());
            let mut open =
                open_choices(mapping, overlap.shared > 0, &self.options, &survey.summary);
            open.retain(|choice| choice.is_private || !is_certain);

            let flags = Vec::from_iter(open.iter().map(|choice| &*choice.flag)).join(" ");
            let message = format!(
                "the file may continue {name}, whose choices would mean {flags}; if it does, add {source_flag}; if it is another list, add those flags or your own choices (such as --column NAME=auto or --sheet NAME)"
            );
            let subjects: Vec<&str> = open.iter().map(|choice| &*choice.subject).collect();
            let cause = format!(
                "the file may continue {name}, which has another choice for {}",
                subjects.join(", ")
            );
            let advice = Some(Box::new(Advice { remedy: Remedy::Source, cause }));
            let problem = Finding { advice, ..Finding::warning(0, message) };

            if open.iter().any(|choice| choice.is_private || overlap.shared > 0) {
                return Err(Finding { is_error: true, ..problem });
            }
            if doubt.is_none() && !open.is_empty() && *has_all_columns {
                doubt = Some(problem);
            }
        }
        self.warnings.extend(doubt);
        Ok(())
    }

    /// Stops a list of policies that would overwrite another source's policies with the same IDs.
    fn check_clashes(&self, survey: &Survey, others: &[Mapping]) -> Result<(), Finding> {
        if self.options.subject != Subject::Policies || self.options.overwrites {
            return Ok(());
        }

        let clashes = |other: &&Mapping| {
            let overlap = survey.compare(&other.sample);
            overlap.retitled >= CLASHES_MIN && overlap.retitled > overlap.shared
        };
        let Some(other) = others.iter().find(clashes) else { return Ok(()) };
        let name = describe(other.name.as_ref()).name;
        let cause = format!("{name} uses the same IDs for other policies");
        let options =
            "keep both lists with --id-prefix TEXT, or replace those policies with --overwrite";
        Err(Finding::error(0, cause).advising(Remedy::IdPrefix, options))
    }
}

/// The rows of the source's earlier editions. A file without a source is no edition of the other such files.
fn edition_rows(options: &Options) -> &[[String; 3]] {
    if options.source.is_some() { &options.earlier_rows } else { &[] }
}

/// The sources that the file resembles, starting with the latest.
fn candidates<'a>(
    file: &File<'_>,
    options: &Options,
    survey: &Survey,
    others: impl Iterator<Item = &'a Mapping>,
) -> Vec<Candidate> {
    let names = &survey.summary.names;
    let similar = others.filter_map(|other| {
        let own = other.names();
        let overlap = survey.compare(&other.sample);
        let present = own.intersection(names).count();
        // An iCalendar file has no columns, and resembles only sources without any.
        let is_same_kind = own.is_empty() == names.is_empty();
        let has_much_in_common = present * 2 >= own.len() || overlap.shared > 0;
        let is_similar = is_same_kind && has_much_in_common;
        is_similar.then(|| Candidate {
            mapping: other.clone(),
            has_all_columns: present == own.len(),
            overlap,
        })
    });
    let mut candidates = Vec::from_iter(similar);
    candidates.sort_by_key(|other| {
        Reverse((other.mapping.sequence, other.has_all_columns, other.overlap.shared))
    });

    compare_on_trial(file, options, &mut candidates);
    candidates
}

/// Reads the file with each candidate's own choices, which can change its rows, and updates that candidate's overlap.
fn compare_on_trial(file: &File<'_>, options: &Options, candidates: &mut [Candidate]) {
    let surveyed = options.remembered.choices();
    let mut distinct = Vec::new();
    for choices in candidates.iter().map(|other| other.mapping.choices()) {
        if choices != surveyed && !distinct.contains(&choices) {
            distinct.push(choices);
        }
    }

    for choices in distinct.into_iter().take(TRIALS_MAX) {
        let trial = Survey::take(file, options, choices.clone());
        if !trial.is_readable {
            continue;
        }
        for other in candidates.iter_mut().filter(|other| other.mapping.choices() == choices) {
            other.overlap = trial.compare(&other.mapping.sample);
        }
    }
}

/// The ways in which a message refers to a source.
struct SourceWords {
    name: String,
    /// The flag that continues it.
    flag: String,
}

/// A source has no name if the release that last imported it kept none.
fn describe(name: Option<&String>) -> SourceWords {
    match name {
        Some(name) => {
            SourceWords { name: format!("the source {name:?}"), flag: format!("--source {name:?}") }
        }
        None => SourceWords {
            name: "an earlier source".into(),
            flag: "--source with the earlier file's name".into(),
        },
    }
}
