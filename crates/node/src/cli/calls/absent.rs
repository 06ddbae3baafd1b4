//! The error of the commands that a build without the add-ons lacks.

/// `action` completes "cannot", as in "import files".
pub(super) fn error(action: &str) -> anyhow::Error {
    anyhow::anyhow!(
        "this build of fasti cannot {action}; install a package, or build it with the default features"
    )
}
