//! Replays the histories that releases have recorded in `tests/releases/histories`.
//!
//! A stored entry keeps its results, and a bundle its report. **If a replay differs, fix the product. Never record a release again.**

mod partitions;
mod recorder;
mod results;

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use self::results::IDENTITY;
use super::node::mutation::{self, Mutation};
use super::node::{Bundle, Log};
use super::step::Office;
use super::world::World;

/// The office whose log and results are recorded. It has no private events, whose details are not in the log.
const OBSERVER: Office = Office::Denver;

/// One history. A release's file is a list of these, in postcard's encoding and compressed with gzip.
#[derive(Serialize, Deserialize)]
struct Recording {
    name: String,
    log: Log,
    /// The JSON of [`results::read`], from the running office.
    results: String,
    bundles: Vec<Bundle>,
}

#[test]
fn recorded_histories_keep_their_results_and_reports() {
    let recordings = recordings();
    assert!(recordings.len() >= 100, "only {} recordings", recordings.len());

    let differences: Vec<String> = recordings.iter().filter_map(Recording::difference).collect();
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.join("\n"));
}

#[test]
fn a_replay_finds_each_stubbed_rule_of_an_older_level() {
    let recordings = recordings();
    // Each fault, with the levels of the histories that must show it.
    let faults = [
        (Mutation::SkipLineMerge, "levels 2 to"),
        (Mutation::MergeSentencesByBlock, "levels 4 to"),
        (Mutation::JoinSentencesWithSpaces, "levels 4 to"),
        (Mutation::OldProposalsAreChanges, "levels 2 to"),
        (Mutation::OldRetractionsRevoke, "levels 1 to"),
        (Mutation::BackdateRulesOf(2), "levels 1 to"),
        (Mutation::BackdateRulesOf(3), "levels 2 to"),
        (Mutation::BackdateRulesOf(4), "levels 3 to"),
        (Mutation::RankByArrival, "levels 4 to"),
        (Mutation::MergeNewestOnly, "levels 5 to"),
    ];

    let mut unnoticed = Vec::new();
    for (fault, levels) in faults {
        mutation::make(Some(fault));
        let mut candidates = recordings.iter().filter(|recording| recording.name.contains(levels));
        if !candidates.any(|recording| recording.difference().is_some()) {
            unnoticed.push(fault);
        }
    }
    mutation::make(None);
    assert_eq!(unnoticed, []);
}

impl Recording {
    /// The first difference between the recording and its replay.
    fn difference(&self) -> Option<String> {
        let mut recorded: Value = serde_json::from_str(&self.results).unwrap();
        let replayed = results::read(&mut World::replay(&self.log, OBSERVER));
        if recorded[IDENTITY]["format"] != replayed[IDENTITY]["format"] {
            recorded[IDENTITY] = replayed[IDENTITY].clone();
        }

        results::difference(&self.name, &recorded, &replayed).or_else(|| {
            let error = self.bundles.iter().find_map(|bundle| bundle.verify().err())?;
            Some(format!("{}: a bundle: {error}", self.name))
        })
    }
}

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases/histories")
}

/// Those of all releases.
fn recordings() -> Vec<Recording> {
    let mut all = Vec::new();
    for file in std::fs::read_dir(directory()).unwrap() {
        let file = File::open(file.unwrap().path()).unwrap();
        let mut bytes = Vec::new();
        GzDecoder::new(file).read_to_end(&mut bytes).unwrap();
        all.extend(postcard::from_bytes::<Vec<Recording>>(&bytes).unwrap());
    }
    all
}
