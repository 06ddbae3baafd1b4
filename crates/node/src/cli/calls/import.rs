//! `fasti event import` and `fasti policy import`: reads a file and sends its items to the node in batches.

mod reading;

use std::fmt::Write as _;
use std::io::{IsTerminal as _, Read as _, Write as _};
use std::path::Path;
use std::sync::mpsc;
use std::thread;

use anyhow::{Context as _, anyhow, bail};
use fasti_api::path_segment;
use fasti_core::command::ReasonOutcome;
use fasti_core::policy::PolicyEffect;
use fasti_import::{Item, Mapping, Message, Options, Report, Subject};
use serde_json::{Value, json};

use crate::args::{FileFormatArgs, ImportArgs, PolicyImportArgs, SourceArgs, Zone};
use crate::cli::client::{Client, Refused, read};
use crate::cli::print::{self, YELLOW, clean};

/// The largest file, and the most that an archive may unpack to: several hundred thousand events.
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The items in one request.
const BATCH: usize = 200;

const OLDER_NODE: &str = "the node runs an older release, which adds a row again if its UID or ID has changed; upgrade the node";

/// One import.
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
    options.default_zone = Zone::or_here(None).as_str().to_owned();
    let scope = parameter("calendar", args.calendar.as_deref())
        + &parameter("owner", args.owner.as_deref());
    options.overwrites = args.overwrite;
    let parameters = format!("&overwrite={}&move={}", args.overwrite, args.moves);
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
    options.mapping.statuses.extend(args.status.iter().cloned());
    let (scope, parameters) =
        (String::new(), format!("&overwrite={}&amend={}", args.overwrite, args.amend));
    Job {
        file: &args.file,
        options,
        source: &args.source,
        scope,
        parameters,
        reason: args.reason.text.as_deref(),
        dry_run: args.dry_run,
    }
    .run(client, json)
}

/// Writes the workbook that [`policies`] reads.
pub(crate) fn export_policies(client: &Client, file: &Path, json: bool) -> anyhow::Result<String> {
    let mut bytes = Vec::new();
    client
        .stream("/v1/export/policies")?
        .context("no node is running; start it with `fasti run`")?
        .read_to_end(&mut bytes)?;
    if file == Path::new("-") {
        let mut output = std::io::stdout().lock();
        if output.is_terminal() {
            bail!(
                "a workbook is binary; redirect standard output, or choose a file with --output FILE"
            );
        }
        output.write_all(&bytes)?;
        output.flush()?;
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
    (options.date_order, options.unpacked_bytes_max) = (format.date_order, FILE_BYTES_MAX);
    options.encoding.clone_from(&format.encoding);
    (options.include_hidden, options.mapping.header_row) =
        (format.include_hidden, format.header_row);
    options.mapping.columns.extend(format.column.iter().cloned());
    for (names, is_read) in [(&format.sheet, true), (&format.skip_sheet, false)] {
        options.mapping.sheets.extend(names.iter().map(|name| (name.clone(), is_read)));
    }
    options
}

impl Job<'_> {
    fn run(
        mut self,
        client: impl Fn() -> anyhow::Result<Client>,
        json: bool,
    ) -> anyhow::Result<String> {
        let (name, bytes) = (self.file.display(), read_file(self.file)?);
        let mut report = Report::default();
        let is_offline =
            self.dry_run && client().and_then(|client| client.get("/v1/status")).is_err();
        let has_source = self.source_name().is_some();
        if self.source.cancel_missing && !has_source {
            bail!("--cancel-missing needs --source when the file is standard input");
        }
        // Without its remembered choices, an import could publish a skipped column.
        let node = if is_offline { None } else { Some(client()?) };
        self.options.source = self.source_name();
        (self.options.is_same_list, self.options.cancels_missing) =
            (self.source.same_list, self.source.cancel_missing);
        if let Some(client) = &node {
            self.load_source(client)?;
        }
        // Items are written while the file is read, because they may not all fit into memory.
        let (sender, groups) = mpsc::sync_channel(2 * BATCH);
        let summary = thread::scope(|scope| {
            let reading = scope.spawn(|| {
                let sender = sender;
                let send = |group| sender.send(group).is_ok();
                // The node predicts the items about one UID only if they come in one request.
                fasti_import::read_file(&bytes, &self.options, self.dry_run && !is_offline, send)
            });
            match is_offline {
                true => report.found = groups.into_iter().count(),
                false => self.send_all(client, groups, &mut report)?,
            }
            reading.join().map_err(|_| anyhow!("cannot read {name}; please report this"))
        })?;
        let flag = |option: &str| match option {
            "column" => "--column NAME=FIELD".into(),
            "header_row" => "--header-row NUMBER or none".into(),
            _ => format!("--{}", option.replace('_', "-")),
        };
        let mut summary =
            summary.map_err(|error| anyhow!("{name}: {}", clean(&error.explain(flag))))?;
        report.skipped += summary.skipped;
        if let Some(client) = node.filter(|_| has_source) {
            let missing = summary.missing(&self.options.earlier_rows, &report);
            self.finish(&client, &summary.mapping, &missing, &mut report).context(
                "the rows were imported, but missing ones were not checked; import the file again",
            )?;
        }
        (report.sheets, report.continues) = (summary.sheets, summary.continues);
        // The node sees only one batch at a time.
        let is_unchanged =
            report.created + report.changed + report.canceled + report.pending_cancellations == 0;
        if let Some(reason) = ReasonOutcome::Unchanged.warning()
            && self.reason.is_some()
            && is_unchanged
            && !is_offline
        {
            report.warnings.push(Message {
                source: None,
                line: 0,
                item: None,
                reason,
                is_error: false,
            });
        }
        report.finish(summary.messages);
        let text = if json { self.as_json(&report) } else { self.as_text(&report, is_offline) };
        if report.problems.is_empty() && report.found > 0 {
            return Ok(text);
        }
        print::out(&text)?;
        if report.found == 0 || !is_offline && report.created + report.updated + report.skipped == 0
        {
            let missing =
                if self.options.subject == Subject::Events { "event or task" } else { "policy" };
            bail!("{name} has no {missing} that could be imported");
        }
        let count = report.problems.len();
        bail!("{name} has {count} problem{}, listed above", if count == 1 { "" } else { "s" })
    }

    fn source_name(&self) -> Option<String> {
        let file = self
            .file
            .file_name()
            .filter(|_| self.file.is_file() && self.file != Path::new("/dev/stdin"));
        self.source.source.clone().or(file.map(|name| name.to_string_lossy().into_owned()))
    }

    /// The path of a request about this source.
    fn source_path(&self, route: &str) -> String {
        let subject = print::word(self.options.subject);
        let source = parameter("source", Some(&self.source_name().unwrap_or_default()));
        format!("/v1/import/{route}?subject={subject}{source}{}", self.scope)
    }

    fn write_path(&self, route: &str) -> String {
        let (path, ids) =
            (self.source_path(route), parameter("changed_ids", self.source.changed_ids.as_deref()));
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
            let page =
                client.get(&(self.source_path("source") + &parameter("after", Some(&after))))?;
            if after.is_empty() {
                self.options.remembered = read(&page["mapping"])?;
            }
            self.options.earlier_rows.append(&mut read(&page["rows"])?);
            next = read(&page["next"])?;
        }
        Ok(())
    }

    fn finish(
        &self,
        client: &Client,
        mapping: &Mapping,
        missing: &[String],
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let missing = missing.chunks(BATCH).map(|keys| json!({ "missing": keys }));
        for body in [json!({ "mapping": mapping })].into_iter().chain(missing) {
            let answer = client.scan("POST", &self.write_path("finish"), &body)?;
            report.add(read(&answer)?);
            if let Some(stop) = answer.get("stopped") {
                return Err(
                    Refused::new(read(&stop["problem"]["status"])?, &stop["problem"]).into()
                );
            }
        }
        Ok(())
    }

    fn send_all(
        &self,
        client: impl Fn() -> anyhow::Result<Client>,
        groups: mpsc::Receiver<Vec<Item>>,
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let mut groups = groups.into_iter().peekable();
        if groups.peek().is_none() {
            return Ok(());
        }
        let (client, progress) = (client()?, Progress::start());
        // Release 0.4 refuses the field `namesakes`.
        let level = client.get("/v1/status")?["level"]["supported"].as_u64();
        let is_older_node = level.is_none_or(|level| level < 4);
        if is_older_node {
            let reason = OLDER_NODE.into();
            report.warnings.push(Message {
                source: None,
                line: 0,
                item: None,
                reason,
                is_error: false,
            });
        }
        while groups.peek().is_some() {
            let mut batch = Vec::new();
            while let Some(group) = groups.next_if(|_| batch.len() < BATCH) {
                batch.extend(group);
            }
            if is_older_node {
                batch.iter_mut().for_each(|item| item.namesakes = None);
            }
            self.send(&client, &batch, report).map_err(|(line, error)| {
                let (name, count) = (self.file.display(), self.counted(report.created + report.updated));
                error.context(format!(
                    "stopped at {name}:{line}, after {count}; fix the error, then import the file again"
                ))
            })?;
            progress.show(&self.counted(report.found));
        }
        Ok(())
    }

    /// An error comes with the line at which the import stopped.
    fn send(
        &self,
        client: &Client,
        batch: &[Item],
        report: &mut Report,
    ) -> Result<(), (usize, anyhow::Error)> {
        let path = self.write_path("items");
        let first = &batch[0];
        let answer = match client.scan("POST", &path, &json!(batch)) {
            Ok(answer) => answer,
            Err(error)
                if error.downcast_ref::<Refused>().is_none_or(|refused| refused.status != 413) =>
            {
                return Err((first.line, error));
            }
            Err(error) if batch.len() == 1 => {
                let (source, reason) = (first.source.clone(), error.to_string());
                report.found += 1;
                report.problems.push(Message {
                    source,
                    line: first.line,
                    item: None,
                    reason,
                    is_error: true,
                });
                return Ok(());
            }
            Err(_) => {
                let (front, back) = batch.split_at(self.middle(batch));
                return self
                    .send(client, front, report)
                    .and_then(|()| self.send(client, back, report));
            }
        };
        report.add(read(&answer).map_err(|error| (first.line, error))?);
        let Some(stop) = answer.get("stopped") else { return Ok(()) };
        let status = read(&stop["problem"]["status"]).unwrap_or(500);
        Err((
            read(&stop["line"]).unwrap_or(first.line),
            Refused::new(status, &stop["problem"]).into(),
        ))
    }

    /// Where to split a batch of several items, if possible without separating those about one UID.
    fn middle(&self, batch: &[Item]) -> usize {
        let (half, key) = (batch.len() / 2, |at: usize| batch[at].key(self.options.subject));
        let boundaries = (1..batch.len()).filter(|at| key(at - 1) != key(*at));
        boundaries.min_by_key(|at| at.abs_diff(half)).unwrap_or(half)
    }

    fn as_json(&self, report: &Report) -> String {
        let mut facts = json!(report);
        for list in ["problems", "warnings", "changes", "missing"] {
            for message in facts[list].as_array_mut().into_iter().flatten() {
                message["file"] = Value::from(self.file.display().to_string());
            }
        }
        print::pretty(&facts)
    }

    /// Problems and warnings go to standard error, as a compiler's do.
    fn as_text(&self, report: &Report, is_offline: bool) -> String {
        for message in &report.problems {
            anstream::eprintln!("{}", self.located(message, ""));
        }
        let label = format!("{YELLOW}warning:{YELLOW:#} ");
        for message in &report.warnings {
            anstream::eprintln!("{}", self.located(message, &label));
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
        let mut text = reading::source(report);
        text.extend(report.sheets.iter().map(|sheet| reading::describe(sheet, self.dry_run)));
        if is_offline {
            anstream::eprintln!(
                "{label}no node is running, so the file was not compared with the calendar"
            );
            return format!("{text}{} can be imported\n", self.counted(report.found));
        }
        let Report { created, updated, changed, skipped, .. } = *report;
        if created + updated + skipped == 0 {
            return text;
        }
        text.extend(
            report
                .changes
                .iter()
                .chain(&report.missing)
                .map(|change| self.located(change, "") + "\n"),
        );
        // The summary counts the new policies.
        let is_creation = |it: &&PolicyEffect| it.field == "start_date" && it.before.is_none();
        let new = Vec::from_iter(report.effects.effects.iter().filter(is_creation));
        let mut effects = report.effects.clone();
        effects.effects.retain(|effect| new.iter().all(|new| new.policy != effect.policy));
        text.extend((!effects.effects.is_empty()).then(|| print::effect_list(&effects)));
        text += &reading::effect(report);
        let mut columns = report.sheets.iter().flat_map(|sheet| &sheet.columns);
        let counted =
            match (columns.any(|column| column.meaning == "fasti:from"), created + updated) {
                (true, count @ 2..) => format!("{count} policies and amendments"),
                (_, count) => self.counted(count),
            };
        let verb = if self.dry_run { "can be imported" } else { "imported" };
        let _ = write!(text, "{counted} {verb}: {created} new, {updated} existing");
        text.extend((changed > 0).then(|| format!(" ({changed} changed)")));
        text.extend((skipped > 0).then(|| format!("; {skipped} skipped")));
        let canceled = if self.dry_run { "to cancel" } else { "canceled" };
        text.extend((report.canceled > 0).then(|| format!("; {} {canceled}", report.canceled)));
        let pending = report.pending_cancellations;
        text.extend((pending > 0).then(|| format!("; {pending} to cancel after approval")));
        text + "\n"
    }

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
    let read = if file == Path::new("-") {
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
