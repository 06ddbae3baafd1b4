//! `fasti event import` and `fasti policy import`: reads a file and sends its items to the node in batches.
//!
//! The node remembers a file's rows and the meaning of its columns as a source, so that importing it again updates the same events,
//! and finds the rows that are missing.

mod output;
mod reading;

use std::io::{IsTerminal as _, Read as _};
use std::path::Path;
use std::sync::mpsc;
use std::thread;

use anyhow::{Context as _, anyhow, bail};
use fasti_api::path_segment;
use fasti_import::{Item, Mapping, Message, Options, Report, Subject, Summary};
use fasti_model::command::{PolicySettingsView, ReasonOutcome};
use serde::Deserialize;
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};

use crate::args::{FileFormatArgs, ImportArgs, PolicyImportArgs, SourceArgs};
use crate::cli::client::{Client, Problem, Refused, read};
use crate::cli::print::{self, clean};
use crate::cli::{file_format, streams};

/// The largest file, and the most that an archive may unpack to: several hundred thousand events.
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The items in one request.
const BATCH: usize = 200;

/// The keys of missing rows in one request.
const MISSING_AT_ONCE: usize = 1000;

/// A page of the node's records of a source.
#[derive(Deserialize)]
struct SourcePage {
    /// The meanings that earlier imports gave to its columns and sheets.
    mapping: Mapping,
    /// Fingerprints of the imported rows, which only `fasti_import` interprets.
    rows: Vec<[String; 3]>,
    next: Option<String>,
}

/// The part of a batch's response that says whether the node stopped partway.
#[derive(Deserialize)]
struct Completion {
    stopped: Option<Stop>,
}

#[derive(Deserialize)]
struct Stop {
    line: usize,
    problem: Problem,
}

impl Stop {
    fn into_error(self) -> anyhow::Error {
        Refused::new(self.problem.status.unwrap_or(500), self.problem).into()
    }
}

/// An item as it waits for its request. One text takes a fraction of the memory of the item's many values, and is cheaper for
/// another thread to read and free.
struct EncodedItem {
    json: Box<RawValue>,
    line: usize,
    source: Option<String>,
    group_key: String,
}

impl EncodedItem {
    fn new(item: Item, subject: Subject) -> serde_json::Result<Self> {
        Ok(Self {
            json: to_raw_value(&item)?,
            group_key: item.group_key(subject),
            line: item.line,
            source: item.source,
        })
    }
}

/// The error that ended an import, and the line of the file at which it did.
struct Interruption {
    line: usize,
    error: anyhow::Error,
}

/// The node's results, and the messages of the file's reader, which [`Report::finish`] adds.
struct Imported {
    report: Report,
    messages: Vec<Message>,
}

/// One import.
#[derive(Clone)]
struct Job<'a> {
    file: &'a Path,
    options: Options,
    source: &'a SourceArgs,
    /// The query parameters that select the calendar and the owner.
    scope: String,
    /// The query parameters that allow changes.
    parameters: String,
    reason: Option<&'a str>,
    dry_run: bool,
}

pub(crate) fn events(
    client: impl Fn() -> anyhow::Result<Client>,
    args: &ImportArgs,
    json: bool,
) -> anyhow::Result<String> {
    let mut options = options(Subject::Events, &args.format);
    options.zone = args.time_zone.as_ref().map(|zone| zone.as_str().to_owned());
    options.default_zone = super::office_zone::choose_offline(client().ok()).as_str().to_owned();
    let scope = parameter("calendar", args.calendar.as_deref())
        + &parameter("owner", args.owner.as_deref());
    options.overwrites = args.overwrite;
    let parameters = format!("&overwrite={}&move={}", args.overwrite, args.moves)
        + &parameter("whole_office", args.whole_office.then_some("true"));
    Job {
        file: &args.file,
        options,
        source: &args.source,
        scope,
        parameters,
        reason: None,
        dry_run: args.dry_run,
    }
    .run(client, json)
}

pub(crate) fn policies(
    client: impl Fn() -> anyhow::Result<Client>,
    args: &PolicyImportArgs,
    json: bool,
) -> anyhow::Result<String> {
    let mut options = options(Subject::Policies, &args.format);
    options.overwrites = args.overwrite;
    options.mapping.id_prefix.clone_from(&args.id_prefix);
    let parameters = format!("&overwrite={}&amend={}", args.overwrite, args.amend);
    Job {
        file: &args.file,
        options,
        source: &args.source,
        scope: String::new(),
        parameters,
        reason: args.reason.text.as_deref(),
        dry_run: args.dry_run,
    }
    .run(client, json)
}

/// Writes the workbook that [`policies`] reads.
pub(crate) fn export_policies(client: &Client, file: &Path, json: bool) -> anyhow::Result<String> {
    file_format::check(
        file,
        "xlsx",
        ". For CSV, run `fasti report --schedule --format csv > FILE`",
    )?;

    let mut bytes = Vec::new();
    client
        .stream("/v1/export/policies")?
        .context("no node is running; start it with `fasti run`")?
        .read_to_end(&mut bytes)?;
    if streams::is_standard(file) {
        streams::write_binary("a workbook", bytes.as_slice())?;
        return Ok(String::new());
    }
    let name = file.display().to_string();
    std::fs::write(file, bytes).with_context(|| format!("cannot write {name}"))?;
    Ok(if json {
        print::pretty(&json!({ "file": name }))
    } else {
        format!("policies exported to {name}\n")
    })
}

fn parameter(name: &str, value: Option<&str>) -> String {
    value.map(|value| format!("&{name}={}", path_segment(value))).unwrap_or_default()
}

fn options(subject: Subject, format: &FileFormatArgs) -> Options {
    let mut options = Options::new(subject);
    options.date_order = format.date_order;
    options.unpacked_bytes_max = FILE_BYTES_MAX;
    options.encoding.clone_from(&format.encoding);
    options.include_hidden = format.include_hidden;
    options.mapping.header_row = format.header_row;
    options.mapping.columns.extend(format.column.iter().cloned());
    options.mapping.statuses.extend(format.status.iter().cloned());
    for (names, is_read) in [(&format.sheet, true), (&format.skip_sheet, false)] {
        options.mapping.sheets.extend(names.iter().map(|name| (name.clone(), is_read)));
    }
    options
}

/// The command-line spelling of an import option, for error messages.
fn flag(option: &str) -> String {
    match option {
        "column" => "--column NAME=FIELD".into(),
        "header_row" => "--header-row NUMBER or none".into(),
        _ => format!("--{}", option.replace('_', "-")),
    }
}

impl Job<'_> {
    /// Reads the file, sends its items, and reports the result. `client` connects on demand.
    fn run(
        mut self,
        client: impl Fn() -> anyhow::Result<Client>,
        json: bool,
    ) -> anyhow::Result<String> {
        let bytes = read_file(self.file)?;
        // Without a node, a dry run still checks the file.
        let is_offline =
            self.dry_run && client().and_then(|client| client.get("/v1/status")).is_err();
        let has_source = self.source_name().is_some();
        if self.source.cancel_missing && !has_source {
            bail!("--cancel-missing needs --source when the file is standard input");
        }

        // Without its remembered choices, an import could publish a skipped column.
        let mut node = if is_offline { None } else { Some(client()?) };
        self.options.source = self.source_name();
        self.options.is_same_list = self.source.same_list;
        self.options.cancels_missing = self.source.cancel_missing;
        if let Some(client) = &mut node {
            let settings: PolicySettingsView = client.fetch("/v1/policy-settings")?;
            self.options.network_zone = settings.time_zone;
            self.load_source(client)?;
            self.ask_if_needed(&bytes, client)?;
        }

        let Imported { mut report, messages } = self.import(&bytes, node.as_ref())?;
        // A reason is recorded only with a change. The node cannot warn of that, because it sees one batch at a time.
        let is_unchanged =
            report.created + report.changed + report.canceled + report.pending_cancellations == 0;
        if let Some(warning) = ReasonOutcome::Unchanged.warning()
            && self.reason.is_some()
            && is_unchanged
            && !is_offline
        {
            report.warnings.push(Message::warning(warning));
        }
        report.finish(messages);
        self.conclude(&report, is_offline, json)
    }

    /// Finds the effects that need a confirmation before anything is written. If the user accepts them, `client` confirms its writes.
    fn ask_if_needed(&self, bytes: &[u8], client: &mut Client) -> anyhow::Result<()> {
        if self.dry_run || client.is_confirmed() {
            return Ok(());
        }
        let has_resources = !super::room_zone::all(client)?.is_empty();
        let Some(options) = self.options.for_screening(has_resources) else { return Ok(()) };

        let dry_run = Self { options, dry_run: true, ..self.clone() };
        let effects = dry_run.import(bytes, Some(&*client))?.report.effects_to_confirm();
        if !effects.is_empty() {
            Refused::unconfirmed(effects).ask()?;
            *client = client.confirmed();
        }
        Ok(())
    }

    /// Sends the file's items, and then its missing rows. Without a node, it only counts the items.
    fn import(&self, bytes: &[u8], node: Option<&Client>) -> anyhow::Result<Imported> {
        let mut report = Report::default();
        let mut summary = self.read_and_send(bytes, node, &mut report)?;
        report.skipped += summary.skipped;

        if self.options.source.is_some()
            && let Some(client) = node
        {
            let missing = summary.missing(&self.options.earlier_rows, &report);
            let finished = self.finish(client, &summary.mapping, &missing, &mut report);
            finished.context(match self.dry_run {
                true => "the missing rows could not be checked",
                false => "the rows were imported, but missing ones were not checked; import the file again",
            })?;
        }

        report.sheets = summary.sheets;
        report.continues = summary.continues;
        Ok(Imported { report, messages: summary.messages })
    }

    /// Parses the file on another thread, and meanwhile sends its items, because they may not all fit into memory. Offline, it only
    /// counts them. The parser yields *groups*: items that must go into one request.
    fn read_and_send(
        &self,
        bytes: &[u8],
        node: Option<&Client>,
        report: &mut Report,
    ) -> anyhow::Result<Summary> {
        let name = self.file.display();
        // The node predicts the items about one UID only if they come in one request.
        let groups_by_uid = self.dry_run && node.is_some();
        let (sender, groups) = mpsc::sync_channel(2 * BATCH);
        let summary = thread::scope(|scope| {
            let reading = scope.spawn(|| {
                // The thread owns the sender, so the channel closes when the file ends.
                let sender = sender;
                let send = |group: Vec<Item>| {
                    let encode = |item| EncodedItem::new(item, self.options.subject);
                    let group: serde_json::Result<Vec<_>> = group.into_iter().map(encode).collect();
                    sender.send(group).is_ok()
                };
                fasti_import::read_file(bytes, &self.options, groups_by_uid, send)
            });
            match node {
                Some(client) => self.send_all(client, groups, report)?,
                None => report.found = groups.into_iter().count(),
            }
            reading.join().map_err(|_| anyhow!("cannot read {name}; please report this"))
        })?;
        summary.map_err(|error| anyhow!("{name}: {}", clean(&error.explain(flag))))
    }

    /// Returns the report. If the file has problems or nothing to import, prints the report and fails.
    fn conclude(&self, report: &Report, is_offline: bool, json: bool) -> anyhow::Result<String> {
        let text = if json { self.as_json(report) } else { self.as_text(report, is_offline) };
        if report.problems.is_empty() && report.found > 0 {
            return Ok(text);
        }
        print::out(&text)?;

        let name = self.file.display();
        let node_took_none = !is_offline && report.created + report.updated + report.skipped == 0;
        if report.found == 0 || node_took_none {
            let missing =
                if self.options.subject == Subject::Events { "event or task" } else { "policy" };
            bail!("{name} has no {missing} that could be imported");
        }
        let count = report.problems.len();
        bail!("{name} has {count} problem{}, listed above", if count == 1 { "" } else { "s" })
    }

    /// The name from `--source`, or else that of the file, if it is a regular one.
    fn source_name(&self) -> Option<String> {
        if let Some(name) = &self.source.source {
            return Some(name.clone());
        }
        if !self.file.is_file() || self.file == Path::new("/dev/stdin") {
            return None;
        }
        self.file.file_name().map(|name| name.to_string_lossy().into_owned())
    }

    /// The path of a request about this source.
    fn source_path(&self, route: &str) -> String {
        let subject = print::word(self.options.subject);
        let source = parameter("source", Some(&self.source_name().unwrap_or_default()));
        format!("/v1/import/{route}?subject={subject}{source}{}", self.scope)
    }

    fn write_path(&self, route: &str) -> String {
        let path = self.source_path(route);
        let ids = parameter("changed_ids", self.source.changed_ids.as_deref());
        format!(
            "{path}&dry_run={}&cancel_missing={}{ids}{}{}",
            self.dry_run,
            self.source.cancel_missing,
            self.parameters,
            parameter("reason", self.reason)
        )
    }

    /// Adopts the remembered choices and the rows of earlier imports.
    fn load_source(&mut self, client: &Client) -> anyhow::Result<()> {
        let mut next = Some(String::new());
        while let Some(after) = next {
            let path = self.source_path("source") + &parameter("after", Some(&after));
            let mut page: SourcePage = client.fetch(&path)?;
            if after.is_empty() {
                self.options.remembered = page.mapping;
            }
            self.options.earlier_rows.append(&mut page.rows);
            next = page.next;
        }
        Ok(())
    }

    /// Saves the columns' meanings, and sends the keys of the rows that the file no longer has.
    fn finish(
        &self,
        client: &Client,
        mapping: &Mapping,
        missing: &[String],
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let found = report.found;
        let missing =
            missing.chunks(MISSING_AT_ONCE).map(|keys| json!({ "missing": keys, "found": found }));
        for body in [json!({ "mapping": mapping })].into_iter().chain(missing) {
            let response = client.scan("POST", &self.write_path("finish"), &body)?;
            report.add(read(&response)?);
            let Completion { stopped } = read(&response)?;
            if let Some(stop) = stopped {
                return Err(stop.into_error());
            }
        }
        Ok(())
    }

    fn send_all(
        &self,
        client: &Client,
        groups: mpsc::Receiver<serde_json::Result<Vec<EncodedItem>>>,
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let mut groups = groups.into_iter().peekable();
        let progress = Progress::start();

        while groups.peek().is_some() {
            let mut batch = Vec::new();
            // A group is never split here, so the last one can take a batch beyond its size.
            while let Some(group) = groups.next_if(|_| batch.len() < BATCH) {
                batch.extend(group?);
            }
            self.send(client, &batch, report).map_err(|Interruption { line, error }| {
                let name = self.file.display();
                let count = self.counted(report.created + report.updated);
                error.context(format!(
                    "stopped at {name}:{line}, after {count}; fix the error, then import the file again"
                ))
            })?;
            progress.show(&self.counted(report.found));
        }
        Ok(())
    }

    /// Sends a batch, and splits it if the node finds it too large (413). A single item that is too large is a problem in the report.
    fn send(
        &self,
        client: &Client,
        batch: &[EncodedItem],
        report: &mut Report,
    ) -> Result<(), Interruption> {
        let path = self.write_path("items");
        let first = &batch[0];
        let body: Vec<&RawValue> = batch.iter().map(|item| &*item.json).collect();
        let response = match client.scan("POST", &path, &body) {
            Ok(response) => response,
            Err(error) if Refused::status_of(&error) != Some(413) => {
                return Err(Interruption { line: first.line, error });
            }
            Err(error) if batch.len() == 1 => {
                report.found += 1;
                report.problems.push(Message {
                    source: first.source.clone(),
                    line: first.line,
                    item: None,
                    reason: error.to_string(),
                    code: None,
                    path: None,
                    advice: None,
                    is_error: true,
                });
                return Ok(());
            }
            Err(_) => {
                let (front, back) = batch.split_at(middle(batch));
                return self
                    .send(client, front, report)
                    .and_then(|()| self.send(client, back, report));
            }
        };

        let at_first_line = |error| Interruption { line: first.line, error };
        report.add(read(&response).map_err(at_first_line)?);
        let Completion { stopped } = read(&response).map_err(at_first_line)?;
        match stopped {
            Some(stop) => Err(Interruption { line: stop.line, error: stop.into_error() }),
            None => Ok(()),
        }
    }

    fn counted(&self, count: usize) -> String {
        let noun = match (self.options.subject, count) {
            (Subject::Events, 1) => "event",
            (Subject::Events, _) => "events",
            (Subject::Policies, 1) => "policy",
            (Subject::Policies, _) => "policies",
        };
        format!("{count} {noun}")
    }
}

/// Where to split a batch of several items, if possible without separating those about one UID.
fn middle(batch: &[EncodedItem]) -> usize {
    let half = batch.len() / 2;
    let boundaries = (1..batch.len()).filter(|at| batch[at - 1].group_key != batch[*at].group_key);
    boundaries.min_by_key(|at| at.abs_diff(half)).unwrap_or(half)
}

/// A running count on a terminal.
struct Progress {
    is_visible: bool,
}

impl Progress {
    fn start() -> Self {
        Self { is_visible: std::io::stderr().is_terminal() }
    }

    fn show(&self, count: &str) {
        if self.is_visible {
            eprint!("\r{count} so far");
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_visible {
            eprint!("\r\x1b[K");
        }
    }
}

fn read_file(file: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = if streams::is_standard(file) {
        std::io::stdin().take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)
    } else {
        let open = std::fs::File::open(file);
        open.and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
    };
    read.with_context(|| format!("cannot read {}", file.display()))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        bail!("{} is larger than {FILE_BYTES_MAX} bytes: import it in parts", file.display());
    }
    Ok(bytes)
}
