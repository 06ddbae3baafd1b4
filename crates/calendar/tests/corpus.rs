//! Some 1,250 real files: those that come with the crate `calcard` and with the source packages of Python's
//! `icalendar` and `recurring-ical-events`. They are used where their packages lie. What is read of them is written
//! again, and read again.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use calcard::icalendar::ICalendarComponentType;
use fasti_calendar::{Object, ical};
use serde_json::json;

/// Packages of Python's, which are fetched once.
const SOURCES: [&str; 2] = ["icalendar==7.3.2", "recurring-ical-events==3.8.2"];

pub(crate) fn corpus() -> Vec<PathBuf> {
    let mut files = Vec::new();
    walk(&calcard_folder().join("resources"), &mut files);
    let calcards = files.len();
    for package in SOURCES {
        walk(&source_of(package), &mut files);
    }
    let found = (calcards, files.len() - calcards);
    assert!(found.0 >= 990 && found.1 >= 250, "only {found:?} files");
    files.sort();
    files
}

fn run(command: &mut Command) -> Vec<u8> {
    let shown = format!("{command:?}");
    let output = command.output().unwrap_or_else(|error| panic!("{shown}: {error}"));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{shown}: {said}");
    output.stdout
}

/// Where cargo keeps the sources of the crate.
fn calcard_folder() -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["metadata", "--format-version=1", "--locked", "--manifest-path"]);
    cargo.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"));
    let metadata: serde_json::Value = serde_json::from_slice(&run(&mut cargo)).unwrap();
    let packages = metadata["packages"].as_array().unwrap();
    let calcard = packages.iter().find(|it| it["name"] == "calcard").unwrap();
    Path::new(calcard["manifest_path"].as_str().unwrap()).parent().unwrap().to_owned()
}

fn source_of(package: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(package);
    if !folder.exists() {
        let fetched = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
        let mut pip = Command::new("python3");
        // With `:all:`, pip would also build the package's build tools from source.
        let (name, _) = package.split_once("==").unwrap();
        pip.args(["-m", "pip", "download", "--quiet", "--no-deps", "--no-binary", name, "--dest"]);
        run(pip.arg(fetched.path()).arg(package));
        let archive = std::fs::read_dir(fetched.path()).unwrap().next().unwrap().unwrap().path();
        run(Command::new("tar").arg("xzf").arg(archive).arg("-C").arg(fetched.path()));
        // Whole or not at all; another test may have been faster.
        let _ = std::fs::rename(fetched.keep(), &folder);
    }
    folder
}

fn walk(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            walk(&path, files);
        } else if path.extension().is_some_and(|it| it.eq_ignore_ascii_case("ics")) {
            files.push(path);
        }
    }
}

/// The lines of a file, put together where they were folded. Written apart from the program that is tested.
fn unfolded(bytes: &[u8]) -> Vec<String> {
    let mut lines: Vec<Vec<u8>> = Vec::new();
    let end = if bytes.trim_ascii_end().contains(&b'\n') { b'\n' } else { b'\r' };
    for line in bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes).split(|byte| *byte == end) {
        let line = line.strip_suffix(b"\r").unwrap_or(line);
        match (line.first(), lines.last_mut()) {
            (Some(b' ' | b'\t'), Some(last)) => last.extend_from_slice(&line[1..]),
            _ => lines.push(line.to_vec()),
        }
    }
    let legacy = |bytes: &[u8]| encoding_rs::WINDOWS_1252.decode(bytes).0.into_owned();
    lines
        .into_iter()
        .map(|it| String::from_utf8(it).unwrap_or_else(|e| legacy(e.as_bytes())))
        .collect()
}

/// The lines of each event and task, sorted.
fn components(lines: &[String]) -> Vec<Vec<&str>> {
    let mut found = Vec::new();
    let (mut depth, mut lines_of) = (0, Vec::new());
    for line in lines {
        let upper = line.trim_end().to_ascii_uppercase();
        match depth {
            0 if matches!(&*upper, "BEGIN:VEVENT" | "BEGIN:VTODO" | "BEGIN:VJOURNAL") => depth = 1,
            0 => {}
            1 if upper.starts_with("END:") => {
                depth = 0;
                let mut whole = std::mem::take(&mut lines_of);
                whole.sort_unstable();
                found.push(whole);
            }
            _ => {
                depth += usize::from(upper.starts_with("BEGIN:"));
                depth -= usize::from(upper.starts_with("END:"));
                if !upper.is_empty() {
                    lines_of.push(line.as_str());
                }
            }
        }
    }
    found
}

/// Whether a component has the lines of one that came, and at most what is required besides.
fn has_lines_of(written: &[&str], came: &[Vec<&str>]) -> bool {
    let required = |line: &str| line.starts_with("UID:") || line.starts_with("DTSTAMP:");
    came.iter().any(|came| {
        // Both are sorted, so a comparison ends at the first difference.
        let mut missing = came.iter().peekable();
        written.iter().all(|line| missing.next_if_eq(&line).is_some() || required(line))
            && missing.next().is_none()
    })
}

/// The UID lines of the components that are not standard in a way that reading corrects.
fn nonstandard<'a>(lines: &[String], came: &[Vec<&'a str>]) -> BTreeSet<&'a str> {
    let has_calendar_zone = lines.iter().any(|line| line.starts_with("X-WR-TIMEZONE"));
    let is_nonstandard = |component: &&Vec<&str>| {
        let line = |name: &str| component.iter().find(|line| line.starts_with(name)).copied();
        let is_floating = line("DTSTART").is_some_and(|start| {
            !start.contains("TZID") && start.rsplit(':').next().is_some_and(|time| time.len() == 15)
        });
        let is_all_day = line("DTSTART;VALUE=DATE:").is_some();
        let has_utc_end = line("RRULE").is_some_and(|rule| rule.contains("0000Z"));
        component.iter().any(|line| line.contains("QUOTED-PRINTABLE"))
            || is_floating && (has_calendar_zone || line("DTEND;TZID").is_some())
            || is_all_day && has_utc_end
            || !is_all_day && line("RECURRENCE-ID;VALUE=DATE:").is_some()
            || !is_all_day && line("X-MICROSOFT-CDO-ALLDAYEVENT:TRUE").is_some()
    };
    let lines = came.iter().filter(is_nonstandard).flatten().copied();
    lines.filter(|line| line.starts_with("UID")).collect()
}

fn meaning(event: &Object) -> Object {
    let mut event = event.clone();
    event.shift_remove("fasti:icalendar");
    event
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn every_event_comes_back_with_its_meaning_and_its_lines() {
    let (mut events, mut with_all_lines, mut corrected) = (0, 0, 0);
    for file in corpus() {
        let name = file.display();
        let bytes = std::fs::read(&file).unwrap();
        let decoded = fasti_calendar::encoding::decode(&bytes, None);
        // An earlier conversion replaced bytes inside this file's Japanese characters.
        if file.ends_with("ical/168.ics") {
            assert_eq!(decoded.unwrap_err(), fasti_calendar::encoding::EncodingError::Mixed(21));
            continue;
        }
        let bytes = decoded.unwrap_or_else(|error| panic!("{name}: {error}")).bytes;
        let contents = ical::read(&bytes);
        let lines = unfolded(&bytes);
        let came = components(&lines);
        let nonstandard = nonstandard(&lines, &came);
        for problem in &contents.problems {
            assert!((1..=lines.len() + bytes.len()).contains(&problem.line), "{name}: {problem}");
            assert!(!problem.reason.is_empty());
        }
        for (_, event) in &contents.events {
            let text = ical::write(std::slice::from_ref(event));
            let again = ical::read(text.as_bytes());
            assert_eq!(again.events.len(), 1, "{name}: {text}");
            assert_eq!(meaning(&again.events[0].1), meaning(event), "{name}: {text}");
            let lines = unfolded(text.as_bytes());
            let written = components(&lines);
            events += 1;
            // An event that shared its UID with another one gets a suffix.
            let shared = event["uid"].as_str().and_then(|uid| Some(uid.rsplit_once('-')?.0));
            let has_new_uid =
                || contents.events.iter().any(|(_, other)| other["uid"].as_str() == shared);
            if written.iter().all(|it| has_lines_of(it, &came)) {
                with_all_lines += 1;
            } else if has_new_uid()
                || written.iter().flatten().any(|line| nonstandard.contains(line))
            {
                corrected += 1;
            } else {
                println!("lines differ in {name}: {}", event["uid"]);
            }
            assert_independent_reader_agrees(&text, written.len(), &name.to_string());
        }
    }
    println!("{with_all_lines} of {events} events have all their lines, {corrected} are corrected");
    assert!(events > 13_000, "only {events} events");
    assert!(corrected < 100, "{corrected} events are corrected");
    assert!((with_all_lines + corrected) * 1000 >= events * 998, "{with_all_lines} of {events}");
}

fn assert_independent_reader_agrees(text: &str, components: usize, name: &str) {
    let read = calcard::icalendar::ICalendar::parse(text);
    let read = read.unwrap_or_else(|error| panic!("{name}: {error:?}: {text}"));
    let kinds = [
        ICalendarComponentType::VEvent,
        ICalendarComponentType::VTodo,
        ICalendarComponentType::VJournal,
    ];
    let count = read.components.iter().filter(|it| kinds.contains(&it.component_type)).count();
    assert_eq!(count, components, "{name}: {text}");
}

/// Of whatever shape the event is, its title is a line of its own.
#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn another_title_rewrites_the_title_alone() {
    let mut events = 0;
    for file in corpus() {
        for (_, event) in ical::read(&std::fs::read(&file).unwrap()).events {
            let mut edited = event.clone();
            edited.insert("title".into(), json!("Quite another title"));
            let texts = [event, edited].map(|it| ical::write(&[it]));
            let [mut before, after] = texts.each_ref().map(|it| unfolded(it.as_bytes()));
            // A zone that nothing names but the stamp goes with that.
            let zoned: Vec<_> = before.iter().filter(|it| it.contains(";TZID=")).collect();
            let at = |line| before.iter().position(|it| it == line);
            if matches!(zoned[..], [only] if only.starts_with("DTSTAMP"))
                && let (Some(begin), Some(end)) = (at("BEGIN:VTIMEZONE"), at("END:VTIMEZONE"))
            {
                before.drain(begin..=end);
            }
            let (before, after): (BTreeSet<_>, BTreeSet<_>) =
                (before.into_iter().collect(), after.into_iter().collect());
            let is_expected = |line: &&String| {
                let name = line.split([':', ';']).next().unwrap_or_default().to_ascii_uppercase();
                matches!(&*name, "SUMMARY" | "DTSTAMP" | "LAST-MODIFIED")
            };
            let changed: Vec<_> = before.symmetric_difference(&after).collect();
            let unexpected: Vec<_> = changed.iter().filter(|line| !is_expected(line)).collect();
            assert!(unexpected.is_empty(), "{}: {unexpected:?}", file.display());
            events += 1;
        }
    }
    assert!(events > 13_000, "only {events} events");
}
