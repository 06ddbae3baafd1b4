//! `fasti event import` and `fasti policy import`: reads a file and sends its items to the node in batches.

use std::fmt::Write as _;
use std::io::{IsTerminal as _, Read as _};
use std::path::Path;
use std::sync::mpsc;
use std::thread;

use anyhow::{Context as _, anyhow, bail};
use fasti_api::path_segment;
use fasti_import::{Item, Message, Options, Report, Subject};
use serde_json::{Value, json};

use crate::args::{FileFormatArgs, ImportArgs, PolicyImportArgs, Zone};
use crate::cli::client::{Client, Refused, read};
use crate::cli::print::{self, YELLOW, clean};

/// The largest file, and the most that an archive may unpack to: several hundred thousand events.
const FILE_BYTES_MAX: u64 = 256 << 20;

/// The items in one request.
const BATCH: usize = 200;

/// One import.
struct Job<'a> {
    file: &'a Path,
    options: Options,
    /// The request's query parameters, besides the subject and `dry_run`.
    parameters: String,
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
    let calendar = args.calendar.as_deref().map(|name| format!("&calendar={}", path_segment(name)));
    let parameters = format!("&overwrite={}{}", args.overwrite, calendar.unwrap_or_default());
    Job { file: &args.file, options, parameters, dry_run: args.dry_run }.run(client, json)
}

pub(crate) fn policies(
    client: impl Fn() -> anyhow::Result<Client>,
    args: &PolicyImportArgs,
    json: bool,
) -> anyhow::Result<String> {
    let options = options(Subject::Policies, &args.format);
    Job { file: &args.file, options, parameters: String::new(), dry_run: args.dry_run }
        .run(client, json)
}

fn options(subject: Subject, format: &FileFormatArgs) -> Options {
    let mut options = Options::new(subject);
    (options.date_order, options.unpacked_bytes_max) = (format.date_order, FILE_BYTES_MAX);
    options.encoding.clone_from(&format.encoding);
    options
}

impl Job<'_> {
    fn run(
        &self,
        client: impl Fn() -> anyhow::Result<Client>,
        json: bool,
    ) -> anyhow::Result<String> {
        let (name, bytes) = (self.file.display(), read_file(self.file)?);
        let mut report = Report::default();
        let is_offline =
            self.dry_run && client().and_then(|client| client.get("/v1/status")).is_err();
        // Items are written while the file is read, because they may not all fit into memory.
        let (sender, groups) = mpsc::sync_channel(2 * BATCH);
        let messages = thread::scope(|scope| {
            let reading = scope.spawn(|| {
                let sender = sender;
                let send = |group| sender.send(group).is_ok();
                // The node predicts the items about one UID only if they come in one request.
                match self.dry_run && !is_offline {
                    true => fasti_import::read_groups(&bytes, &self.options, send),
                    false => fasti_import::read(&bytes, &self.options, |item| send(vec![item])),
                }
            });
            match is_offline {
                true => report.found = groups.into_iter().count(),
                false => self.send_all(client, groups, &mut report)?,
            }
            reading.join().map_err(|_| anyhow!("cannot read {name}; please report this"))
        })?;
        let flag = |option: &str| format!("--{}", option.replace('_', "-"));
        report.finish(messages.map_err(|error| anyhow!("{name}: {}", error.explain(flag)))?);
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
        while groups.peek().is_some() {
            let mut batch = Vec::new();
            while let Some(group) = groups.next_if(|_| batch.len() < BATCH) {
                batch.extend(group);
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
        let subject = print::word(self.options.subject);
        let path = format!(
            "/v1/import/items?subject={subject}&dry_run={}{}",
            self.dry_run, self.parameters
        );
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
        for list in ["problems", "warnings", "changes"] {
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
        if is_offline {
            anstream::eprintln!(
                "{label}no node is running, so the file was not compared with the calendar"
            );
            return format!("{} can be imported\n", self.counted(report.found));
        }
        let Report { created, updated, changed, skipped, .. } = *report;
        if created + updated + skipped == 0 {
            return String::new();
        }
        let mut text: String =
            report.changes.iter().map(|change| self.located(change, "") + "\n").collect();
        let verb = if self.dry_run { "can be imported" } else { "imported" };
        let _ = write!(
            text,
            "{} {verb}: {created} new, {updated} existing",
            self.counted(created + updated)
        );
        text.extend((changed > 0).then(|| format!(" ({changed} changed)")));
        text.extend((skipped > 0).then(|| format!("; {skipped} skipped")));
        text + "\n"
    }

    fn located(&self, message: &Message, label: &str) -> String {
        let source = message
            .source
            .as_ref()
            .map(|source| format!(" ({})", clean(source)))
            .unwrap_or_default();
        let item = message.item.as_ref().map(|name| format!("{name:?}: ")).unwrap_or_default();
        format!(
            "{}{source}:{}: {label}{item}{}",
            self.file.display(),
            message.line,
            clean(&message.reason)
        )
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
