//! `fasti event import` and `fasti event export`: files. The node speaks JSCalendar alone; iCalendar is read and written by
//! `fasti_calendar`.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Read as _, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;

use anyhow::{Context as _, anyhow, bail};
use fasti_calendar::ical;
use fasti_core::command::Object;
use fasti_core::domain::Policy;
use serde_json::{Value, json};

use super::automerge;
use crate::args::{ExportArgs, ExportFormat, ImportArgs};
use crate::cli::calls::conflicts;
use crate::cli::client::{Client, Refused};
use crate::cli::print;

/// Largest file, in bytes: some hundred thousand events.
const FILE_BYTES_MAX: u64 = 256 << 20;

/// Events that are written together, and how many such batches at a time: the node works on one while others are under way.
const BATCH: usize = 100;
const BATCHES_AT_ONCE: usize = 4;

/// Events, each with the line where it begins.
type Batch = Vec<(usize, Object)>;

/// What became of a file.
#[derive(Default)]
struct Imported {
    found: usize,
    created: usize,
    updated: usize,
    /// What could not be imported: in which line it stands, and why.
    problems: Vec<(usize, String)>,
}

pub(crate) fn import(
    client: impl Fn() -> anyhow::Result<Client>,
    args: &ImportArgs,
    json: bool,
) -> anyhow::Result<String> {
    let name = args.file.display().to_string();
    let file = read_file(&args.file)?;
    let mut done = Imported::default();
    let problems = if args.dry_run {
        read_events(&file, |_, _| {
            done.found += 1;
            true
        })
    } else {
        // Events are written as they are read: there may be more of them than fit into memory.
        let (batches, read) = mpsc::sync_channel(BATCHES_AT_ONCE);
        thread::scope(|scope| {
            let reading = scope.spawn(|| read_in_batches(&file, batches));
            write_all(client, read, args.calendar.as_deref(), &name, &mut done)?;
            reading.join().map_err(|_| anyhow!("{name} can't be read; please report this"))
        })?
    };
    done.problems.extend(problems.into_iter().map(|it| (it.line, it.reason)));
    done.problems.sort();
    let text = if json { facts(&name, &done) } else { told(&name, &done, args.dry_run) };
    if done.problems.is_empty() && done.found > 0 {
        return Ok(text);
    }
    // What was done is said all the same.
    print::out(&text)?;
    if done.found == 0 || !args.dry_run && done.created + done.updated == 0 {
        bail!("{name} has no event or task that could be imported");
    }
    bail!("not all of {name} can be imported: {}", counted(done.problems.len(), "problem"))
}

/// Leaves out the meetings and deadlines of policies, which the node derives from the policy.
fn read_events(file: &[u8], mut take: impl FnMut(usize, Object) -> bool) -> Vec<ical::Problem> {
    let (mut parts, mut policies) = (Vec::new(), BTreeSet::new());
    let mut problems = ical::read_each(file, |line, event| {
        if let Some(link) = event.get("fasti:partOf") {
            parts.push((line, link["policy"].as_str().unwrap_or_default().to_owned()));
            return true;
        }
        policies.extend(Policy::of(&event).and_then(|terms| Some(terms.id()?.to_owned())));
        take(line, event)
    });
    let orphans = parts.into_iter().filter(|(_, policy)| !policies.contains(policy));
    problems.extend(orphans.map(|(line, policy)| ical::Problem {
        line,
        reason: format!(
            "this meeting or deadline is set by policy {policy:?}, which is not in the file"
        ),
    }));
    problems
}

fn read_in_batches(file: &[u8], batches: mpsc::SyncSender<Batch>) -> Vec<ical::Problem> {
    let mut batch = Batch::new();
    let problems = read_events(file, |line, event| {
        batch.push((line, event));
        batch.len() < BATCH || batches.send(std::mem::take(&mut batch)).is_ok()
    });
    if !batch.is_empty() {
        // Who doesn't take it any more has said why.
        let _ = batches.send(batch);
    }
    problems
}

fn write_all(
    client: impl Fn() -> anyhow::Result<Client>,
    batches: mpsc::Receiver<Batch>,
    calendar: Option<&str>,
    name: &str,
    done: &mut Imported,
) -> anyhow::Result<()> {
    let mut batches = batches.into_iter().peekable();
    if batches.peek().is_none() {
        return Ok(());
    }
    let client = client()?;
    let batches = Mutex::new(batches);
    let is_over = AtomicBool::new(false);
    let (tell, told) = mpsc::channel();
    let mut progress = Progress::default();
    let mut failed: Option<(usize, anyhow::Error)> = None;
    thread::scope(|scope| {
        for tell in vec![tell; BATCHES_AT_ONCE] {
            scope.spawn(|| {
                let tell = tell;
                while !is_over.load(Relaxed) {
                    let batch = batches.lock().unwrap_or_else(PoisonError::into_inner).next();
                    let Some(batch) = batch else { break };
                    write(&client, batch, calendar, &|line, outcome| {
                        let _ = tell.send((line, outcome));
                    });
                }
            });
        }
        for (line, outcome) in told {
            done.found += 1;
            match outcome {
                Ok(true) => done.created += 1,
                Ok(false) => done.updated += 1,
                Err(error) if is_about_the_event(&error) => {
                    done.problems.push((line, error.to_string()));
                }
                Err(error) => {
                    is_over.store(true, Relaxed);
                    failed = failed.take().filter(|it| it.0 < line).or(Some((line, error)));
                }
            }
            progress.advance();
        }
    });
    let Some((line, error)) = failed else { return Ok(()) };
    let count = counted(done.created + done.updated, "event");
    Err(error.context(format!(
        "stopped at {name}:{line}, after {count}; when that is mended, import the file again"
    )))
}

/// Creates events together, and writes one by one those that are there already. Tells of each whether it is new.
fn write(
    client: &Client,
    batch: Batch,
    calendar: Option<&str>,
    tell: &dyn Fn(usize, anyhow::Result<bool>),
) {
    let (lines, mut events): (Vec<usize>, Vec<Value>) =
        batch.into_iter().map(|(line, event)| (line, Value::Object(event))).unzip();
    if let Some(calendar) = calendar {
        events.iter_mut().for_each(|event| event["fasti:calendar"] = json!(calendar));
    }
    let mut new_events = events.clone();
    new_events.iter_mut().for_each(suppress_invitations);
    let events = Value::Array(events);
    let answers = match client.post("/v1/events", &Value::Array(new_events)) {
        Ok(answers) => answers,
        // Together they are too much.
        Err(error) if is_about_the_event(&error) => Value::Null,
        Err(error) => return tell(lines[0], Err(error)),
    };
    for (at, (line, event)) in
        lines.into_iter().zip(events.as_array().into_iter().flatten()).enumerate()
    {
        let answer = &answers[at];
        tell(
            line,
            match answer["status"].as_u64() {
                Some(201) => Ok(true),
                None | Some(409) => put(client, event.clone()),
                Some(status) => Err(Refused::new(status as u16, answer).into()),
            },
        );
    }
}

/// Whether the next event may fare better: it won't where the node or its disk is the problem.
fn is_about_the_event(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<Refused>()
        .is_some_and(|it| matches!(it.status, 400 | 409 | 412 | 413 | 422))
}

/// How far a long import is, for whoever waits at a terminal.
struct Progress {
    done: usize,
    is_seen: bool,
}

impl Default for Progress {
    fn default() -> Self {
        Self { done: 0, is_seen: std::io::stderr().is_terminal() }
    }
}

impl Progress {
    fn advance(&mut self) {
        self.done += 1;
        if self.is_seen && self.done.is_multiple_of(BATCH) {
            eprint!("\r{} events", self.done);
        }
    }
}

impl Drop for Progress {
    /// What comes next begins on an empty line.
    fn drop(&mut self) {
        if self.is_seen {
            eprint!("\r\x1b[K");
        }
    }
}

fn facts(name: &str, done: &Imported) -> String {
    let problems = done.problems.iter();
    let problems: Vec<Value> = problems
        .map(|(line, reason)| json!({ "file": name, "line": line, "reason": reason }))
        .collect();
    print::pretty(&json!({
        "found": done.found, "created": done.created, "updated": done.updated, "problems": problems,
    }))
}

/// For people; the problems go to standard error, as a compiler's do.
fn told(name: &str, done: &Imported, dry_run: bool) -> String {
    for (line, reason) in &done.problems {
        anstream::eprintln!("{name}:{line}: {}", print::clean(reason));
    }
    let Imported { created, updated, .. } = done;
    match (dry_run, created + updated) {
        (true, _) => format!("{} can be imported\n", counted(done.found, "event")),
        (false, 0) => String::new(),
        (false, all) => {
            format!("{} imported: {created} new, {updated} known before\n", counted(all, "event"))
        }
    }
}

fn counted(count: usize, what: &str) -> String {
    if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") }
}

/// Writes an event; whether it is new. What only Fasti knows of it stays.
fn put(client: &Client, mut event: Value) -> anyhow::Result<bool> {
    let path = super::path(event["uid"].as_str().unwrap_or_default());
    let mut is_new = false;
    match client.get(&path) {
        Ok(Value::Object(present)) => {
            for (name, value) in present.iter().filter(|(name, _)| name.starts_with("fasti:")) {
                if event.get(name).is_none() {
                    event[name] = value.clone();
                }
            }
            if event.as_object().is_none_or(|event| differs(event, &present)) {
                suppress_invitations(&mut event);
            }
        }
        Ok(_) => {}
        Err(error) if error.downcast_ref::<Refused>().is_some_and(|it| it.status == 404) => {
            is_new = true;
            suppress_invitations(&mut event);
        }
        Err(error) => return Err(error),
    }
    client.ask("PUT", &path, None, Some(&event))?;
    Ok(is_new)
}

/// Tells the mail code not to invite the participants: the program that wrote the file already did.
fn suppress_invitations(event: &mut Value) {
    let overrides = event["recurrenceOverrides"].as_object().into_iter().flatten();
    let mut patched = overrides.filter_map(|(_, patch)| patch.as_object()).flat_map(Object::keys);
    if event.get("participants").is_some() || patched.any(|path| path.starts_with("participants")) {
        event["fasti:invite"] = json!(false);
    }
}

/// Whether two events differ in more than their timestamps and preserved iCalendar lines.
fn differs(one: &Object, other: &Object) -> bool {
    let ignored = ["created", "updated", ical::KEPT];
    let mut names = one.keys().chain(other.keys()).filter(|name| !ignored.contains(&name.as_str()));
    names.any(|name| one.get(name) != other.get(name))
}

fn read_file(file: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = if file == Path::new("-") {
        std::io::stdin().take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)
    } else {
        let open = std::fs::File::open(file);
        open.and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
    };
    read.with_context(|| format!("{} can't be read", file.display()))?;
    if bytes.len() as u64 > FILE_BYTES_MAX {
        bail!("{} is larger than {FILE_BYTES_MAX} bytes: import it in parts", file.display());
    }
    Ok(bytes)
}

pub(crate) fn export(client: &Client, args: &ExportArgs, json: bool) -> anyhow::Result<String> {
    let is_wanted = |event: &Object| {
        let calendar = event.get("fasti:calendar").and_then(Value::as_str);
        args.calendar.is_none() || calendar == args.calendar.as_deref()
    };
    let all = super::all(client, None, None)?.into_iter();
    let events: Vec<Object> = all
        .filter_map(|mut view| match view["event"].take() {
            Value::Object(event) if is_wanted(&event) => Some(event),
            _ => None,
        })
        .collect();
    let bytes = match args.format {
        ExportFormat::Ics => ical::write(&events).into_bytes(),
        ExportFormat::Automerge => automerge::document(&events, &conflicts::all(client)?)?,
    };
    let Some(file) = &args.output else {
        if args.format == ExportFormat::Automerge && std::io::stdout().is_terminal() {
            bail!("an Automerge document is nothing to read: say where it goes with --output FILE");
        }
        std::io::stdout().write_all(&bytes)?;
        return Ok(String::new());
    };
    std::fs::write(file, &bytes).with_context(|| format!("{} can't be written", file.display()))?;
    let (count, file) = (events.len(), file.display().to_string());
    Ok(match json {
        true => print::pretty(&json!({ "exported": count, "file": file })),
        false => format!("{} exported to {file}\n", counted(count, "event")),
    })
}
