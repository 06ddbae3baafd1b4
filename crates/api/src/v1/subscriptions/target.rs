//! Builds a subscription's target from the fields of a request that adds or edits one.
//!
//! The core stores a target as a URL and one JSON object of options. The API has separate fields for its format, kind and
//! direction, which are folded into those options here. So is the name of the API token that owns it.

use std::collections::BTreeSet;

use fasti_model::systems::{Direction, Format, Target};
use serde_json::{Map, Value, json};

use super::kind::{self, Kind};
use super::{NO_CHANGES, ownership};
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

/// A target as a request describes it. A `None` adds no option.
pub(super) struct TargetFields {
    pub(super) url: String,
    pub(super) options: Map<String, Value>,
    pub(super) format: Option<Format>,
    pub(super) kind: Option<Kind>,
    pub(super) direction: Option<Direction>,
}

impl TargetFields {
    /// Builds the target. Fails if it is invalid, or the caller may not manage it.
    pub(super) fn into_target(self, app: &AppState) -> Result<Target, Problem> {
        let Self { url, mut options, format, kind, direction } = self;
        if direction.is_some() && !kind::is_synced(&url) {
            return Err(invalid("direction", "only a synced calendar can have a direction"));
        }
        options.extend(direction.map(|direction| ("direction".to_owned(), json!(direction))));

        if options.contains_key("kind") {
            return Err(invalid("options", "kind is not an option: use the kind field, or --kind"));
        }
        if let Some(kind) = kind {
            kind.declare(&url, &mut options)?;
        }

        options.extend(format.map(|format| ("format".to_owned(), json!(format))));
        // Only webhooks have this option, so the default is not stored.
        options.retain(|name, value| name != "format" || *value != json!(Format::default()));

        if let Some(name) = app.token_name() {
            options.entry("token").or_insert_with(|| name.into());
        }

        let target = Target { url, options: options.into() };
        // Validating another kind of target can touch this machine's files.
        ownership::check_kind(app, &target)?;
        app.handle
            .services()
            .targets
            .validate(&target)
            .map_err(|error| invalid(&error.field, error.problem))?;
        ownership::check(app, &target)?;
        Ok(target)
    }
}

/// Whether the target gets no deliveries.
pub(super) fn is_read_only(app: &AppState, target: &Target) -> bool {
    target.direction() == Direction::Receive || app.handle.services().targets.is_read_only(target)
}

/// The types to store in a target's filter. A read-only target gets [`NO_CHANGES`], but a receive-only calendar keeps its types
/// for when it is sent events again.
pub(super) fn stored_types(
    app: &AppState,
    target: &Target,
    types: BTreeSet<String>,
) -> BTreeSet<String> {
    let keeps_types = !types.is_empty() && kind::is_synced(&target.url);
    if is_read_only(app, target) && !keeps_types {
        return BTreeSet::from([NO_CHANGES.to_owned()]);
    }
    types
}
