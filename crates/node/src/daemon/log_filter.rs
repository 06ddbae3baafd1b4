//! Keeps a mistyped or narrow `--log` from hiding errors. The filter's syntax reads any unknown word as a module name.

use tracing_subscriber::filter::{LevelFilter, Targets};

/// Modules that the filter does not name log their warnings and errors, unless it has a level for them.
pub(super) fn with_warnings(filter: &Targets) -> Targets {
    filter.clone().with_default(filter.default_level().unwrap_or(LevelFilter::WARN))
}

/// The words that are probably mistyped levels. Earlier releases accept them, so they are not errors.
pub(super) fn doubtful_words(filter: &Targets) -> impl Iterator<Item = &str> {
    let is_word = |name: &str| !name.starts_with("fasti") && name.chars().all(char::is_alphabetic);
    // A name without a level gets the highest.
    let bare = filter.iter().filter(|(_, level)| *level == LevelFilter::TRACE);
    bare.map(|(name, _)| name).filter(move |name| is_word(name))
}
