//! The releases that are recorded in `tests/releases`.

use std::fs;
use std::path::PathBuf;

use fasti_tests::Fasti;

use crate::compatibility::upgrade::releases;

/// Builds that precede the released commits. Their fixtures have no subscriptions with a queue.
const PRERELEASES: [&str; 2] = ["0.1.0", "0.2.0"];

/// A release, named by its commit or version.
pub(crate) struct Release(pub(crate) String);

impl Release {
    /// The only release whose nodes and programs must work beside this build, and so the only one with a recorded interface.
    pub(crate) fn previous() -> Self {
        let [name] = names_with(".txt").try_into().unwrap();
        Self(name)
    }

    /// Every release, and each store format whose data was recorded before a release had it. Prints each name, so that a failure
    /// shows its release.
    pub(crate) fn with_data() -> impl Iterator<Item = Self> {
        let mut names = names_with(".tar.gz");
        names.retain(|name| !PRERELEASES.contains(&name.as_str()));
        assert!(names.contains(&Self::first().0), "{names:?}");
        names.into_iter().inspect(|name| println!("release {name}")).map(Self)
    }

    /// Fasti 0.1, the only release without feature level 2 and a journal.
    pub(crate) fn first() -> Self {
        Self("5b6e864".into())
    }

    pub(crate) fn is_first(&self) -> bool {
        self.0 == Self::first().0
    }

    pub(crate) fn fixture(&self, extension: &str) -> PathBuf {
        releases().join(format!("{}.{extension}", self.0))
    }

    pub(crate) fn binary(&self) -> Fasti {
        let variable = format!("FASTI_RELEASE_{}", self.0.replace('.', "_"));
        let path = std::env::var_os(&variable);
        Fasti::new(path.unwrap_or_else(|| panic!("{variable} must name a binary; run .ci/compat")))
    }
}

fn names_with(suffix: &str) -> Vec<String> {
    let files = fs::read_dir(releases()).unwrap().map(|file| file.unwrap().file_name());
    let mut names: Vec<String> =
        files.filter_map(|file| Some(file.to_str()?.strip_suffix(suffix)?.into())).collect();
    names.sort();
    names
}
