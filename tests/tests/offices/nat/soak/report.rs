//! A run's log, and the requirements that it has seen violated.

use std::collections::BTreeSet;
use std::time::Instant;

/// Of the violations that one check finds, the log has this many.
const EXAMPLES_MAX: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Requirement {
    NoLostWrite,
    EqualOffices,
    EqualReceivers,
    OneBookingPerSlot,
    Convergence,
    Monitors,
    Alerts,
    Resources,
    NoCrash,
}

pub(super) struct Report {
    started: Instant,
    /// The fault under way.
    episode: String,
    violations: Vec<(Requirement, String)>,
}

impl Report {
    pub(super) fn new() -> Self {
        Self { started: Instant::now(), episode: "setup".into(), violations: Vec::new() }
    }

    pub(super) fn begin(&mut self, episode: String) {
        self.note(&format!("BEGIN {episode}"));
        self.episode = episode;
    }

    pub(super) fn note(&self, text: &str) {
        println!("{:5} s  {text}", self.started.elapsed().as_secs());
    }

    /// Records each finding as a violation.
    pub(super) fn add(
        &mut self,
        requirement: Requirement,
        findings: impl IntoIterator<Item = String>,
    ) {
        for finding in findings.into_iter().take(EXAMPLES_MAX) {
            let text = format!("{requirement:?} during {}: {finding}", self.episode);
            self.note(&format!("VIOLATED {text}"));
            self.violations.push((requirement, text));
        }
    }

    pub(super) fn violated(&self) -> BTreeSet<Requirement> {
        self.violations.iter().map(|(requirement, _)| *requirement).collect()
    }

    pub(super) fn assert_no_violation(&self) {
        let texts: Vec<&str> = self.violations.iter().map(|(_, text)| text.as_str()).collect();
        assert!(texts.is_empty(), "violated {:?}:\n{}", self.violated(), texts.join("\n"));
    }
}
