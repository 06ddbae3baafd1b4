//! A history's outputs as text, which `.ci/compare` compares between two commits.
//!
//! A transcript has every HTTP response, every request to an office's systems, and the content of the network's document.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io::Cursor;
use std::path::Path;
use std::sync::Mutex;

use axum::http::{HeaderMap, Request};
use calamine::{Reader as _, Xlsx};
use jiff::ToSpan as _;
use serde_json::Value;

use super::generator::{CURRENT_SEEDS, DRAFT_SEEDS, REVISION_SEEDS};
use super::node::mutation;
use super::run::run;
use super::step::{Actor, Office, POLICIES, Step, User, policy_uid};
use super::world::{CACHED_OUTPUTS, Response, World};
use super::{history, sample, setting};

const BROKEN_RULE: &str = "A broken rule";
/// Headers that come from the real clock or the system's random numbers. A short response has `vary` only if it was slow
/// enough to be streamed.
const UNREPEATABLE_HEADERS: [&str; 5] =
    ["fasti-document", "if-match", "vary", "webhook-signature", "webhook-timestamp"];
/// Requests whose responses are new secrets.
const UNREPEATABLE_REQUESTS: [&str; 3] =
    ["POST /v1/users", "POST /v1/feeds", "POST /v1/automerge/urls"];
/// The text before each such value in a body or path, and the characters that can end the value.
const UNREPEATABLE_VALUES: [(&str, &str); 6] = [
    ("whsec_", "\""),
    ("automerge:", "\" "),
    ("/feeds/", "\" "),
    ("?token=", "&\" "),
    // A seal has the real time, and a calendar's sync token is a digest of its sealed items.
    ("X-FASTI-COPY;", ":"),
    ("urn:token:", "<"),
];

thread_local! {
    /// Present while this thread records a history.
    static RECORDING: RefCell<Option<Transcript>> = const { RefCell::new(None) };
}

#[derive(Default)]
struct Transcript {
    text: String,
    /// The last output under each heading. A repeated one is left out.
    latest: BTreeMap<String, String>,
}

#[test]
#[ignore = "needs a directory for its results; run .ci/compare"]
fn record_this_commit() {
    let directory = setting("FASTI_TRANSCRIPTS").expect("FASTI_TRANSCRIPTS must name a directory");
    let seeds = Mutex::new(fixed_seeds());
    let next_seed = || seeds.lock().unwrap().next();

    std::thread::scope(|scope| {
        for _ in 0..std::thread::available_parallelism().unwrap().get() {
            scope.spawn(|| {
                while let Some(seed) = next_seed() {
                    let file = Path::new(&directory).join(format!("{seed}.txt"));
                    std::fs::write(file, record(&history(seed))).unwrap();
                }
            });
        }
    });
}

#[test]
fn a_transcript_is_repeatable_and_has_reports_and_deliveries() {
    let history = [sample::webhook(), sample::start(), sample::approve()];
    let first = record(&history);
    let second = record(&history);

    let difference = first.lines().zip(second.lines()).find(|(one, other)| one != other);
    assert_eq!(difference, None);
    for heading in
        ["GET /v1/report?format=html", "GET /v1/export/policies", "POST http://webhook-0"]
    {
        let output = first.split("\n## ").find(|output| output.starts_with(heading)).unwrap();
        assert!(output.contains("Travel"), "{output}");
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_caches_change_no_output() {
    assert_same_without_caches(CURRENT_SEEDS);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn the_caches_change_no_output_after_any_disruption() {
    let disruptions: [fn(&Step) -> bool; 5] = [
        |step| matches!(step, Step::Isolate(_)),
        |step| matches!(step, Step::CloseOffice(_)),
        |step| matches!(step.act(), Step::Erase { .. }),
        |step| matches!(step, Step::RestoreNode(_)),
        |step| matches!(step, Step::Wait { days: 1.. }),
    ];

    // Each disruption gets two histories of its own.
    let mut seeds = CURRENT_SEEDS + 1..;
    for is_disruption in disruptions {
        let has_disruption = |seed: &u64| history(*seed).iter().any(is_disruption);
        seeds.by_ref().filter(has_disruption).take(2).for_each(assert_same_without_caches);
    }
}

fn assert_same_without_caches(seed: u64) {
    let [plain, cached] = [false, true].map(|is_caching| {
        mutation::set_caching(is_caching);
        record(&history(seed))
    });

    let difference = plain.lines().zip(cached.lines()).find(|(one, other)| one != other);
    assert_eq!(difference, None, "seed {seed}");
    assert_eq!(plain.len(), cached.len(), "seed {seed}");
    // A panic would end both transcripts early, and leave them equal.
    let broken = plain.split("\n## ").find(|output| output.starts_with(BROKEN_RULE));
    assert_eq!(broken, None, "seed {seed}");
}

pub(crate) fn add_response(by: Actor, line: &str, response: &Response) {
    if !is_recording() || UNREPEATABLE_REQUESTS.iter().any(|start| line.starts_with(start)) {
        return;
    }
    let headers = header_lines(&response.headers);
    let body = readable_body(line, response);
    add(&format!("{line} by {by}"), &format!("{}\n{headers}{body}", response.status));
}

pub(crate) fn add_delivery(request: &Request<String>) {
    if is_recording() {
        let heading = format!("{} {}", request.method(), request.uri());
        add(&heading, &(header_lines(request.headers()) + request.body()));
    }
}

pub(crate) fn add_document(office: Office, content: &Value) {
    if is_recording() {
        add(&format!("The network's document at {office}"), &content.to_string());
    }
}

/// While recording, requests the outputs that nodes cache, so that every step can leave an outdated text behind.
pub(crate) fn read_cached_outputs(world: &mut World) {
    if !is_recording() {
        return;
    }
    for by in [Office::Core.operator(), Actor(Office::Denver, User::Ann)] {
        for path in CACHED_OUTPUTS {
            world.find(by, path);
        }
    }
}

/// While recording, requests the outputs that the oracles read rarely or never.
pub(crate) fn read_remaining_outputs(world: &mut World) {
    if !is_recording() {
        return;
    }
    let last_week = world.today() - 7.days();
    let mut paths = vec![
        "report?format=text".to_owned(),
        "report?format=html".to_owned(),
        "report?format=text&schedule=true".to_owned(),
        format!("report?format=csv&schedule=true&on={last_week}"),
        format!("policy-spans?from={last_week}&to={}", last_week + 40.days()),
        format!("report?as_of={last_week}"),
    ];
    let lists = ["report/overview", "policies", "duties", "conflicts", "bookings"];
    paths.extend(lists.map(String::from));
    paths.extend(["changes", "events", "search?words=policy"].map(String::from));
    for policy in POLICIES {
        paths.push(format!("policies/{policy}"));
        paths.push(format!("policies/{policy}/review"));
        paths.push(format!("policies/{policy}/versions/1"));
        paths.push(format!("report?format=receipts&policy={policy}"));
        paths.push(format!("events/{}/history", policy_uid(policy)));
    }

    for path in paths {
        world.find(Actor(Office::Denver, User::Ann), &format!("/v1/{path}"));
    }
}

/// Histories with each set of inputs, most of them with all.
fn fixed_seeds() -> impl Iterator<Item = u64> {
    let basic = 0..10;
    let revisions = REVISION_SEEDS..REVISION_SEEDS + 15;
    let drafts = DRAFT_SEEDS..DRAFT_SEEDS + 10;
    let every_input = CURRENT_SEEDS..CURRENT_SEEDS + 65;
    every_input.chain(drafts).chain(revisions).chain(basic)
}

fn record(history: &[Step]) -> String {
    RECORDING.set(Some(Transcript::default()));
    for finding in run(history, None).findings.found {
        add(BROKEN_RULE, &finding.fault.to_string());
    }
    RECORDING.take().unwrap().text
}

fn is_recording() -> bool {
    RECORDING.with_borrow(Option::is_some)
}

fn add(heading: &str, output: &str) {
    let heading = without_random_values(heading);
    let output = without_random_values(output);
    RECORDING.with_borrow_mut(|transcript| {
        let transcript = transcript.as_mut().unwrap();
        if transcript.latest.get(&heading) != Some(&output) {
            writeln!(transcript.text, "## {heading}\n{output}").unwrap();
            transcript.latest.insert(heading, output);
        }
    });
}

fn header_lines(headers: &HeaderMap) -> String {
    let mut lines = String::new();
    for (name, value) in headers {
        // The length follows from the body.
        if name != "content-length" && !UNREPEATABLE_HEADERS.contains(&name.as_str()) {
            writeln!(lines, "{name}: {value:?}").unwrap();
        }
    }
    lines
}

/// A workbook's bytes have the time of the export, so it is decoded.
fn readable_body(line: &str, response: &Response) -> String {
    match line {
        "GET /v1/export/policies" if response.is_success() => {
            let mut workbook = Xlsx::new(Cursor::new(&response.bytes)).unwrap();
            let sheet = workbook.worksheet_range_at(0).unwrap().unwrap();
            Vec::from_iter(sheet.rows().map(|row| format!("{row:?}"))).join("\n")
        }
        _ => match str::from_utf8(&response.bytes) {
            Ok(text) => text.to_owned(),
            Err(_) => hex::encode(&response.bytes),
        },
    }
}

fn without_random_values(text: &str) -> String {
    let mut text = text.to_owned();
    for (start, ends) in UNREPEATABLE_VALUES {
        let mut pieces = text.split(start);
        let mut kept = pieces.next().unwrap().to_owned();
        for piece in pieces {
            kept += start;
            kept += piece.trim_start_matches(|c| !ends.contains(c));
        }
        text = kept;
    }
    text
}
