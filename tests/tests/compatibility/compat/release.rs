//! The releases that are recorded in `tests/releases`.

use std::fs;
use std::path::PathBuf;

use fasti_tests::Fasti;

use crate::compatibility::upgrade::releases;

/// A release, named by its commit or version.
pub(crate) struct Release(pub(crate) String);

impl Release {
    /// Every release with a recorded interface. Prints each name, so that a failure shows its release.
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        let files = fs::read_dir(releases()).unwrap().map(|file| file.unwrap().file_name());
        let mut names: Vec<String> =
            files.filter_map(|file| Some(file.to_str()?.strip_suffix(".txt")?.into())).collect();
        assert!(names.contains(&Self::first().0), "{names:?}");
        names.sort();
        names.into_iter().inspect(|name| println!("release {name}")).map(Self)
    }

    /// Every release, and each store format whose data was recorded before a release had it.
    pub(crate) fn with_data() -> impl Iterator<Item = Self> {
        let files = fs::read_dir(releases()).unwrap().map(|file| file.unwrap().file_name());
        let names =
            files.filter_map(|file| Some(file.to_str()?.strip_suffix(".tar.gz")?.to_owned()));
        Self::all().chain(names.filter(|name| name.starts_with("format-")).map(Self))
    }

    /// Fasti 0.1, the only release without feature level 2, a journal and a Python client.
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
