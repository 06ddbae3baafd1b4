//! Compares the occurrences of the corpus's events with those that `recurring-ical-events` finds.
//!
//! A round trip through Fasti's own reader cannot notice a consistent misread.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use fasti_calendar::{Kind, Series, Zone, ical};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::corpus::corpus;
use crate::oracle;

const DAY: i64 = 86_400;
/// Two years, so that a yearly rule repeats and each zone changes its clocks.
const COMPARED_SECONDS: i64 = 740 * DAY;
/// Denser series take the oracle minutes. `rules.rs` compares those rules with dateutil.
const OCCURRENCES_MAX: usize = 2000;

/// The range in which an event is compared, and its starts and ends in it.
type Expanded = ([i64; 2], Vec<[i64; 2]>);

fn expand(file: &Path) -> BTreeMap<String, Expanded> {
    let events = ical::read(&std::fs::read(file).unwrap()).events.into_iter();
    let expanded =
        events.filter(|(_, event)| Kind::of(event) == Kind::Event).filter_map(|(_, event)| {
            let start =
                Zone::utc().to_timestamp(event["start"].as_str()?.parse().ok()?)?.as_second();
            let [first, last] = [start - 30 * DAY, start + COMPARED_SECONDS];
            let range = Timestamp::from_second(first).ok()?..Timestamp::from_second(last).ok()?;
            let uid = event["uid"].as_str()?.to_owned();
            let found = Series::new(Arc::new(event)).ok()?.occurrences(
                range,
                &Zone::utc(),
                OCCURRENCES_MAX,
            );
            let pairs = found
                .occurrences
                .iter()
                .map(|one| [one.starts_at.as_second(), one.ends_at.as_second()]);
            let mut pairs: Vec<_> = pairs.filter(|[start, _]| *start >= first).collect();
            pairs.sort_unstable();
            (!found.is_partial).then_some((uid, ([first, last], pairs)))
        });
    expanded.collect()
}

/// The first occurrence that only one side has.
fn first_extra(one: &[[i64; 2]], other: &[[i64; 2]]) -> String {
    let extra = one.iter().find(|pair| !other.contains(pair));
    let times =
        extra.map(|pair| pair.map(|second| Timestamp::from_second(second).unwrap().to_string()));
    format!("{} occurrences, alone with {times:?}", one.len())
}

#[test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
fn occurrences_differ_only_where_the_list_gives_a_reason() {
    let files: Vec<_> = corpus().into_iter().map(|file| (expand(&file), file)).collect();
    let requests = files.iter().map(|(events, path)| {
        let ranges: BTreeMap<_, _> = events.iter().map(|(uid, (range, _))| (uid, range)).collect();
        json!({ "path": path, "ranges": ranges })
    });
    let (mut compared, mut different, mut details) = (0, BTreeMap::new(), BTreeMap::new());
    for ((events, path), answer) in files.iter().zip(oracle::ask("corpus.py", requests)) {
        let name = path.file_name().unwrap().to_str().unwrap();
        for (uid, theirs) in answer.as_object().unwrap() {
            let (ours, theirs): (_, Vec<[i64; 2]>) =
                (&events[uid].1, serde_json::from_value(Value::clone(theirs)).unwrap());
            compared += 1;
            if *ours != theirs {
                *different.entry(name.to_owned()).or_insert(0) += 1;
                let detail = format!(
                    "{uid}: Fasti has {}; the oracle {}",
                    first_extra(ours, &theirs),
                    first_extra(&theirs, ours)
                );
                details.entry(name).or_insert(detail);
            }
        }
    }
    println!("{} of {compared} events differ", different.values().sum::<usize>());
    let lines =
        include_str!("oracle/differences.txt").lines().filter(|line| !line.starts_with('#'));
    let listed: BTreeSet<&str> = lines.flat_map(str::split_whitespace).collect();
    let found: BTreeSet<String> =
        different.iter().map(|(name, count)| format!("{name}:{count}")).collect();
    let unlisted = found.iter().filter(|entry| !listed.contains(entry.as_str()));
    let unlisted: Vec<String> = unlisted
        .map(|entry| format!("{entry} {}", details[entry.rsplit_once(':').unwrap().0]))
        .collect();
    assert!(unlisted.is_empty(), "differences without a reason:\n{}", unlisted.join("\n"));
    let stale: Vec<_> = listed.iter().filter(|entry| !found.contains(**entry)).collect();
    assert!(stale.is_empty(), "these no longer differ: {stale:?}");
    assert!(compared > 10_000, "only {compared} events were compared");
}
