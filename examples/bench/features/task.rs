//! The types of `tasks.toml`, whose header explains their fields.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context as _, ensure};
use serde::Deserialize;

/// A task that does not grow is too short for one run to be exact.
const SHORT_TASK_RUNS: usize = 5;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Task {
    pub(super) name: String,
    #[serde(default)]
    pub(super) grows: bool,
    #[serde(default)]
    pub(super) setup: bool,
    runs: Option<usize>,
    #[serde(default)]
    pub(super) before: Vec<Step>,
    pub(super) via: Vec<Step>,
    #[serde(default)]
    pub(super) then: Vec<Step>,
    #[serde(default)]
    pub(super) after: Vec<Step>,
    pub(super) baseline: Option<Step>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Step {
    #[serde(rename = "do")]
    action: String,
    pub(super) at: Option<String>,
    pub(super) body: Option<String>,
    pub(super) file: Option<String>,
    #[serde(default)]
    pub(super) headers: BTreeMap<String, String>,
    pub(super) each: Option<String>,
    #[serde(default)]
    pub(super) retry: bool,
    pub(super) has: Option<String>,
    pub(super) lacks: Option<String>,
    pub(super) every: Option<String>,
    #[serde(default)]
    pub(super) save: BTreeMap<String, String>,
    pub(super) keep: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    task: Vec<Task>,
}

pub(super) fn load(path: &Path) -> anyhow::Result<Vec<Task>> {
    let text = std::fs::read_to_string(path).with_context(|| path.display().to_string())?;
    let file: File = toml::from_str(&text)?;

    for task in &file.task {
        let is_checked_later = task.then.iter().chain(&task.after).any(Step::has_check);
        let is_checked = is_checked_later || task.via.iter().all(Step::has_check);
        ensure!(is_checked, "{:?} does not check its result", task.name);
        ensure!(task.runs() > 0, "{:?} has no runs", task.name);
    }
    Ok(file.task)
}

impl Task {
    pub(super) fn runs(&self) -> usize {
        self.runs.unwrap_or(if self.grows { 1 } else { SHORT_TASK_RUNS })
    }
}

impl Step {
    /// The first word of `do`, and the rest.
    pub(super) fn action(&self) -> (&str, &str) {
        let action = self.action.trim();
        action.split_once(char::is_whitespace).unwrap_or((action, ""))
    }

    pub(super) fn is_caldav(&self) -> bool {
        self.action().1.starts_with("/dav/")
    }

    pub(super) fn interface(&self) -> &'static str {
        match self.action().0 {
            "fasti" | "start" => "CLI",
            "python" => "Python",
            "node" => "JavaScript",
            _ if self.is_caldav() => "CalDAV",
            _ => "HTTP",
        }
    }

    fn has_check(&self) -> bool {
        self.has.is_some() || self.lacks.is_some() || self.every.is_some()
    }
}
