//! Decides which source a file continues: the one with its name, or else one with its columns and rows.

use std::cmp::Reverse;

use crate::error::Error;
use crate::item::{Item, Subject};
use crate::mapping::{Mapping, OtherSource, SKIP, is_same_name, name_key};
use crate::options::Options;
use crate::reading::typed_name;
use crate::report::{Continued, Message};
use crate::summary::{Summary, sheet_and_list};
use crate::survey::{Namesakes, Overlap, Survey};

/// The meanings of columns that keep data from other offices.
const PRIVACY: [&str; 3] = [SKIP, "private", "sensitivity"];
/// Fewer rows that clash with another source's are skipped one by one.
const CLASHES_MIN: usize = 3;
/// The most different choices with which a file is read on trial.
const TRIALS_MAX: usize = 16;

pub(crate) struct Recognition {
    /// With the choices of the source that the file continues.
    pub(crate) options: Options,
    /// See [`Item::list`].
    list: Option<u32>,
    namesakes: Namesakes,
    continues: Option<Continued>,
    sequence: u64,
    warnings: Vec<String>,
}

/// Another source, of which the file has a row or at least half of the columns.
struct Candidate {
    mapping: Mapping,
    has_all_columns: bool,
    overlap: Overlap,
}

/// A source's choice that would change how the file is read.
struct Choice {
    flag: String,
    is_private: bool,
}

pub(crate) fn recognize(bytes: &[u8], options: &Options) -> Result<Recognition, Error> {
    let mut options = options.clone();
    let others = std::mem::take(&mut options.remembered.other_sources);
    let others = Vec::from_iter(others.iter().map(OtherSource::to_mapping));
    let sample = std::mem::take(&mut options.remembered.sample);
    let sequence =
        others.iter().filter_map(|other| other.sequence).max().unwrap_or(0).saturating_add(1);
    let is_known = !(options.earlier_rows.is_empty() && options.remembered.last_read.is_empty());
    let continues =
        is_known.then(|| Continued { source: options.source.clone(), by_content: false });
    let mut found = Recognition {
        options,
        list: None,
        namesakes: Namesakes::default(),
        continues,
        sequence,
        warnings: Vec::new(),
    };
    let mut survey = Survey::take(bytes, &found.options, found.options.remembered.clone());
    let checked =
        found.check_own(&survey, &sample).and_then(|is_certain| match survey.summary.is_export {
            true => Ok(()),
            false => found.check_others(bytes, &survey, &others, is_certain),
        });
    if let Err(problem) = checked {
        return Err(Error::Unsure { problem, sheets: std::mem::take(&mut survey.summary.sheets) });
    }
    let lender = &found.options.remembered.lender;
    let lender = others.iter().find(|other| lender.is_some() && other.name == *lender);
    let has_more = lender.is_some_and(|lender| survey.compare(&lender.sample).absent > 0);
    let is_lent = found.continues.as_ref().is_some_and(|source| source.by_content);
    if found.options.cancels_missing && (is_lent || has_more) {
        let (name, flag) = describe(lender.and_then(|lender| lender.name.as_ref()));
        found.warnings.push(format!("no row of {name} is canceled, because this file has another name; to cancel its missing rows, add {flag}"));
    }
    // The lender's choices can change each row's key, title and start.
    if is_lent && (!survey.summary.sheets.is_empty() || !survey.is_readable) {
        survey = Survey::take(bytes, &found.options, found.options.remembered.clone());
    }
    found.namesakes = survey.namesakes();
    Ok(found)
}

impl Recognition {
    pub(crate) fn mark(&self, item: &mut Item) {
        item.list = self.list;
        item.namesakes = self.namesakes.of(item, self.options.subject);
        item.first_source = self.options.remembered.lender.clone().filter(|_| self.list.is_none());
    }

    /// Equal for the items that can affect each other: those with one key, and those that may be one stored item.
    pub(crate) fn group(&self, item: &Item) -> String {
        let key = item.key(self.options.subject);
        self.namesakes.group(key).map_or_else(|| key.to_owned(), |number| format!("\n{number}"))
    }

    pub(crate) fn complete(self, summary: &mut Summary) {
        (summary.mapping.name, summary.mapping.sequence) =
            (self.options.source, Some(self.sequence));
        (summary.continues, summary.is_same_list) = (self.continues, self.options.is_same_list);
        summary.messages.extend(self.warnings.into_iter().map(Message::about_file));
    }

    /// Compares the file with the source of its name. Returns whether it continues that one for certain.
    fn check_own(&mut self, survey: &Survey, sample: &[String]) -> Result<bool, String> {
        let Options { earlier_rows, remembered, mapping, is_same_list, overwrites, .. } =
            &self.options;
        let shared = earlier_rows.iter().find(|[key, ..]| survey.has(key));
        let last = earlier_rows.iter().map(|row| sheet_and_list(row).1).max();
        let next = last.map(|last| last.saturating_add(u32::from(!is_same_list)));
        self.list = shared.map(|row| sheet_and_list(row).1).or(next).filter(|list| *list > 0);
        if *is_same_list && self.continues.is_some()
            || self.continues.is_some() && !survey.is_readable
        {
            return Ok(true);
        }
        let (Overlap { shared: same, retitled, .. }, is_table) =
            (survey.compare(sample), !survey.summary.sheets.is_empty());
        if is_table && retitled > same && sample.len() > 1 && !(*is_same_list || *overwrites) {
            return Err(format!(
                "the file reuses the IDs of its source's earlier rows for other titles; if it is another list, add --source NAME{}; if it replaces those rows, add --same-list",
                if self.options.subject == Subject::Policies {
                    " and --id-prefix TEXT"
                } else {
                    ""
                }
            ));
        }
        let is_lost = |name: &&String| {
            !survey.summary.names.contains(&name_key(name)) && mapping.column(name).is_none()
        };
        match remembered.columns.keys().find(is_lost).filter(|_| is_table && shared.is_none()) {
            Some(name) => Err(format!(
                "the file shares no row with the source of its name, and lacks that source's column {name:?}; if it is another list, add --source NAME; otherwise add --same-list"
            )),
            None => Ok(shared.is_some()),
        }
    }

    /// Borrows the choices of a source that the file continues, and stops at those of one that it may continue.
    fn check_others(
        &mut self,
        bytes: &[u8],
        survey: &Survey,
        others: &[Mapping],
        is_certain: bool,
    ) -> Result<(), String> {
        // A file that continues its own source can still have a column that another edition keeps private.
        let matters = |other: &&Mapping| {
            let open = || open_choices(other, true, &self.options, &survey.summary);
            !is_certain || open().iter().any(|choice| choice.is_private)
        };
        let mut candidates =
            candidates(bytes, &self.options, survey, others.iter().filter(matters));
        candidates.retain(|other| !is_certain || other.overlap.shared > 0);
        let lender = candidates.iter().position(|other| other.overlap.is_same_list());
        if let Some(at) = lender.filter(|_| self.continues.is_none()) {
            let Candidate { mut mapping, overlap, .. } = candidates.remove(at);
            // Known rows keep their privacy, so only new ones depend on the columns that the source had.
            if overlap.shared == survey.len()
                && mapping.columns.is_empty()
                && mapping.sheets.is_empty()
            {
                mapping.last_read.clear();
            }
            self.continues = Some(Continued { source: mapping.name.clone(), by_content: true });
            let first =
                mapping.lender.take().filter(|name| !name.is_empty()).or(mapping.name.clone());
            self.options.remembered =
                Mapping { lender: Some(first.unwrap_or_default()), sample: Vec::new(), ..mapping };
        }
        let is_certain =
            is_certain || self.continues.as_ref().is_some_and(|source| source.by_content);
        let mut doubt = None;
        for Candidate { mapping, has_all_columns, overlap } in &candidates {
            let (name, source_flag) = describe(mapping.name.as_ref());
            let mut open =
                open_choices(mapping, overlap.shared > 0, &self.options, &survey.summary);
            open.retain(|choice| choice.is_private || !is_certain);
            let flags = Vec::from_iter(open.iter().map(|choice| &*choice.flag)).join(" ");
            let problem = format!(
                "the file may continue {name}, whose choices would mean {flags}; if it does, add {source_flag}; if it is another list, add those flags or your own choices (such as --column NAME=auto or --sheet NAME)"
            );
            if open.iter().any(|choice| choice.is_private || overlap.shared > 0) {
                return Err(problem);
            }
            doubt = doubt.or((!open.is_empty() && *has_all_columns).then_some(problem));
        }
        self.warnings.extend(doubt);
        let can_clash =
            self.options.subject == Subject::Policies && !(is_certain || self.options.overwrites);
        let clashes = |other: &&Mapping| {
            let overlap = survey.compare(&other.sample);
            can_clash && overlap.retitled >= CLASHES_MIN.max(overlap.shared + 1)
        };
        others.iter().find(clashes).map_or(Ok(()), |other| {
            Err(format!(
                "{} uses the same IDs for other policies; keep both lists with --id-prefix TEXT, or replace those policies with --overwrite",
                describe(other.name.as_ref()).0
            ))
        })
    }
}

/// The sources that the file resembles, starting with the latest.
fn candidates<'a>(
    bytes: &[u8],
    options: &Options,
    survey: &Survey,
    others: impl Iterator<Item = &'a Mapping>,
) -> Vec<Candidate> {
    let names = &survey.summary.names;
    let similar = others.filter_map(|other| {
        let (own, overlap) = (other.names(), survey.compare(&other.sample));
        let present = own.intersection(names).count();
        let is_similar =
            own.is_empty() == names.is_empty() && (present * 2 >= own.len() || overlap.shared > 0);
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
    let mut choices = Vec::new();
    for other in candidates.iter().map(|other| other.mapping.choices()) {
        choices.extend((!choices.contains(&other)).then_some(other));
    }
    choices.retain(|choices| *choices != options.remembered.choices());
    for choices in choices.into_iter().take(TRIALS_MAX) {
        let trial = Survey::take(bytes, options, choices.clone());
        for other in candidates
            .iter_mut()
            .filter(|other| trial.is_readable && other.mapping.choices() == choices)
        {
            other.overlap = trial.compare(&other.mapping.sample);
        }
    }
    candidates
}

/// A source's choices about this file's columns and sheets that the import has not made for itself.
fn open_choices(
    other: &Mapping,
    shares_rows: bool,
    options: &Options,
    file: &Summary,
) -> Vec<Choice> {
    let (chosen, known) = (&options.mapping, &options.remembered);
    let (settled, others_names) = (&chosen.names() | &known.names(), other.names());
    // A list that has lost such a column may have it under a new name.
    let lost =
        other.columns.iter().chain(other.last_read.values().flatten()).find(|(name, meaning)| {
            shares_rows
                && PRIVACY.contains(&meaning.as_str())
                && !file.names.contains(&name_key(name))
        });
    let columns = file.sheets.iter().flat_map(|sheet| &sheet.columns).filter_map(|column| {
        let name = name_key(&column.name);
        let renamed =
            lost.filter(|_| !others_names.contains(&name)).map(|(_, meaning)| meaning.as_str());
        // A renamed private column is no longer recognized, unlike a new one such as Notes.
        let renamed = renamed.filter(|meaning| *meaning == SKIP || column.meaning == SKIP);
        let meaning = other.column(&column.name).or(renamed)?;
        let is_made = column.meaning == meaning
            || settled.contains(&name)
            || chosen.column(&column.letter).is_some();
        let flag = format!("--column \"{}={}\"", column.name, typed_name(meaning));
        (!is_made).then(|| Choice { flag, is_private: PRIVACY.contains(&meaning) })
    });
    let has_sheets = other.sheets.keys().any(|name| file.names.contains(&name_key(name)));
    let sheets = file.sheets.iter().filter(|sheet| {
        let is_chosen = |own: &Mapping| {
            own.selects_sheets() || own.sheets.keys().any(|own| is_same_name(own, &sheet.name))
        };
        has_sheets
            && sheet.skipped.is_none()
            && !other.reads_sheet(&sheet.name)
            && !is_chosen(chosen)
            && !is_chosen(known)
    });
    let sheets = sheets
        .map(|sheet| Choice { flag: format!("--skip-sheet {:?}", sheet.name), is_private: true });
    let has_zone =
        options.zone.is_some() || chosen.time_zone.is_some() || known.time_zone.is_some();
    let zone = other.time_zone.iter().filter(|zone| !has_zone && **zone != options.default_zone);
    let zone = zone.map(|zone| Choice { flag: format!("--time-zone {zone}"), is_private: false });
    let has_prefix = chosen.id_prefix.is_some() || known.id_prefix.is_some();
    let prefix = other.id_prefix.iter().filter(|_| shares_rows && !has_prefix);
    let prefix =
        prefix.map(|text| Choice { flag: format!("--id-prefix {text:?}"), is_private: false });
    columns.chain(sheets).chain(zone).chain(prefix).collect()
}

/// A source in a message, and the flag that continues it.
fn describe(name: Option<&String>) -> (String, String) {
    match name {
        Some(name) => (format!("the source {name:?}"), format!("--source {name:?}")),
        None => ("an earlier source".into(), "--source with the earlier file's name".into()),
    }
}
