//! Edits, pauses or resumes a subscription. Absent fields keep their values.
//!
//! The core replaces a target or a filter as a whole, so this module merges the request into the stored ones. An HTTP target is
//! a webhook or a feed, so a probe fetches its URL to see whether it serves a calendar. The target's kind stays *unchecked* if
//! the URL did not answer.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_core::OfficeId;
use fasti_core::command::{self, EditSubscription};
use fasti_core::outbox::{self, Direction, Filter, Format, SubscriptionEdit, Target};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::filter::FilterNames;
use super::kind::{self, Kind};
use super::target::{TargetFields, is_read_only, stored_types};
use super::{NAME, NO_CHANGES, Subscription, advice, counts, destination, ownership, shown};
use crate::guard::audit::{self, Did};
use crate::http::extract::Id;
use crate::http::json::JsonObject;
use crate::http::operation::Doc;
use crate::http::problem::{Problem, invalid};
use crate::state::AppState;

/// Changes to a subscription. Absent fields keep their values. See `NewSubscription` for their meanings.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EditSubscriptionBody {
    name: Option<String>,
    callback_url: Option<String>,
    kind: Option<Kind>,
    direction: Option<Direction>,
    /// Replaces all options.
    options: Option<Map<String, Value>>,
    /// Changes these options and keeps the others. A key is a name or a path such as `headers/X-Key`. Null removes the option.
    set_options: Option<Map<String, Value>>,
    types: Option<BTreeSet<String>>,
    calendars: Option<BTreeSet<String>>,
    offices: Option<BTreeSet<OfficeId>>,
    approved: Option<bool>,
    format: Option<Format>,
    /// Changes stay queued while delivery is paused.
    paused: Option<bool>,
}

const NEW_VERSION: &str = "the subscription now gets other versions of policies, but the system keeps those that it has; send the new ones with `fasti subscription replay NAME --since beginning`";

pub(crate) const EDIT: Doc =
    Doc::new("editSubscription", "Edit, pause or resume a subscription").path(NAME).errors(&[404]);

pub(crate) async fn edit(
    app: AppState,
    Id(system): Id,
    JsonObject(body): JsonObject<EditSubscriptionBody>,
) -> Result<(Extension<Did>, Json<Subscription>), Problem> {
    let system = ownership::managed(&app, system).await?;
    let before = app.handle.ask(command::Target { system: system.clone() }).await?;

    let mut new_target = if body.changes_target() {
        Some(edited_target(&app, &before.target, &body).await?)
    } else {
        None
    };
    let filter = edited_filter(&app, &before, new_target.as_ref().unwrap_or(&before.target), &body);

    let names = FilterNames::load(&app).await?;
    let filter = names.resolve(filter, &before.filter);
    let name = body.name.as_ref().unwrap_or(&before.name);
    if let Some(target) = &mut new_target {
        names.resolve_option(target, name, Some(&before.target))?;
    }

    let target = new_target.as_ref().unwrap_or(&before.target).clone();
    let mut warnings = names.warnings(&filter, &target, name);
    warnings.extend(edit_warnings(&before, &target, &filter, body.options.is_some()));

    let sets_target = new_target.is_some();
    let may_miss_policies = sets_target || filter != before.filter;
    let edit = SubscriptionEdit {
        name: body.name,
        target: new_target,
        filter: Some(filter),
        paused: body.paused,
        ..SubscriptionEdit::default()
    };
    let done = audit::did(describe_edit(&before, &edit));
    let view = app.handle.ask(EditSubscription { system, edit }).await?;
    // The stored filter has the types that its format implies.
    warnings.extend(advice::edit_warnings(&before, &view.filter, &target));

    if sets_target {
        app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;
    }
    let missing = if may_miss_policies { counts::missing(&app, &view).await? } else { None };
    Ok((done, Json(Subscription { warnings, missing, ..shown(&app, view).await? })))
}

impl EditSubscriptionBody {
    fn changes_target(&self) -> bool {
        self.callback_url.is_some()
            || self.options.is_some()
            || self.set_options.is_some()
            || self.kind.is_some()
            || self.direction.is_some()
            || self.format.is_some()
    }
}

async fn edited_target(
    app: &AppState,
    old: &Target,
    body: &EditSubscriptionBody,
) -> Result<Target, Problem> {
    let url = body.callback_url.clone().unwrap_or_else(|| old.url.clone());
    let is_same_url = url == old.url;
    let options = edited_options(old, &url, body)?;

    // A feed that moves stays a feed. Any other new URL is treated as in `add`.
    let old_kind = Kind::of(old);
    let stays_feed = old_kind == Some(Kind::Feed) && kind::is_http(&url);
    let inherited_kind = if is_same_url || stays_feed { old_kind } else { None };
    let kind = body.kind.or(inherited_kind);

    // A stored URL stays valid, even if an `@` in its path now looks like the end of a password.
    let url_to_check = if is_same_url { with_encoded_path(&url) } else { url.clone() };
    let fields = TargetFields {
        url: url_to_check,
        options,
        format: body.format,
        kind,
        direction: body.direction,
    };
    let mut target = Target { url, ..fields.into_target(app)? };

    if kind.is_none() {
        kind::probe(app, &mut target).await?;
    } else if body.kind.is_none() && old.is_unchecked() {
        kind::mark_unchecked(&mut target);
    }
    Ok(target)
}

/// The stored options with a request's changes. They lack the kind, which [`TargetFields::into_target`] adds again.
fn edited_options(
    old: &Target,
    url: &str,
    body: &EditSubscriptionBody,
) -> Result<Map<String, Value>, Problem> {
    let mut options: Map<String, Value> = serde_json::from_str(&old.options).unwrap_or_default();
    options.shift_remove("kind");
    if !kind::is_synced(url) {
        options.shift_remove("direction");
    }

    if let Some(replacement) = &body.options {
        // New options must not silently change the format or the owner, or make a one-way sync two-way.
        options.retain(|name, _| matches!(name.as_str(), "format" | "direction" | "token"));
        options.extend(replacement.clone());
    }
    for (path, value) in body.set_options.iter().flatten() {
        set_option(&mut options, path, value.clone())?;
    }
    Ok(options)
}

/// The filter after an edit, for the subscription's new `target`.
fn edited_filter(
    app: &AppState,
    before: &outbox::Subscription,
    target: &Target,
    body: &EditSubscriptionBody,
) -> Filter {
    let old = &before.filter;
    let mut types = body.types.as_ref().unwrap_or(&old.types).clone();
    // `stored_types` adds this again if the target stays read-only.
    if is_read_only(app, &before.target) {
        types.remove(NO_CHANGES);
    }

    Filter {
        types: stored_types(app, target, types),
        calendars: body.calendars.as_ref().unwrap_or(&old.calendars).clone(),
        offices: body.offices.as_ref().unwrap_or(&old.offices).clone(),
        approved: body.approved.unwrap_or(old.approved),
        room: old.room,
    }
}

/// Warns of a new URL whose kind is unknown, of lost options, and of a switch to other versions of policies.
fn edit_warnings(
    before: &outbox::Subscription,
    target: &Target,
    filter: &Filter,
    replaces_options: bool,
) -> Vec<String> {
    let mut warnings = Vec::new();
    if target.url != before.target.url {
        warnings.extend(kind::warning(target));
    }

    let old: Value = serde_json::from_str(&before.target.options).unwrap_or_default();
    let new: Value = serde_json::from_str(&target.options).unwrap_or_default();
    let is_lost = |name: &&str| !old[*name].is_null() && new[*name].is_null();
    let lost = Vec::from_iter(["effective", "proposals", "two_way"].into_iter().filter(is_lost));
    if replaces_options && !lost.is_empty() {
        warnings.push(format!(
            "the new options removed {}; to keep other options, use --keep-options or set_options",
            lost.join(", ")
        ));
    }

    // These two options, and the filter's `approved`, select the version of a policy that is delivered.
    let version = |options: &Value| (options["effective"] == true, options["proposals"] == false);
    if version(&old) != version(&new) || filter.approved != before.filter.approved {
        warnings.push(NEW_VERSION.into());
    }
    warnings
}

/// An edit's action for the audit log.
fn describe_edit(before: &outbox::Subscription, edit: &SubscriptionEdit) -> String {
    let mut text = format!("edited system {:?}", before.name);
    if let Some(target) = &edit.target {
        let subject = if target.url == before.target.url { "options" } else { "URL" };
        text.push_str(&format!("; new {subject} ({})", destination(target)));
    }
    if let Some(name) = &edit.name {
        text.push_str(&format!("; new name {name:?}"));
    }
    if edit.filter.as_ref().is_some_and(|filter| *filter != before.filter) {
        text.push_str("; new filter");
    }
    if let Some(paused) = edit.paused {
        text.push_str(&format!("; paused={paused}"));
    }
    text
}

/// The URL with each `@` after its host as `%40`.
fn with_encoded_path(url: &str) -> String {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    let tail = rest.find(['/', '?', '#']).map_or("", |start| &rest[start..]);
    url[..url.len() - tail.len()].to_owned() + &tail.replace('@', "%40")
}

/// Sets `NAME` or `NAME/KEY`, or removes it if the value is null.
fn set_option(options: &mut Map<String, Value>, path: &str, value: Value) -> Result<(), Problem> {
    let (options, name) = match path.split_once('/') {
        Some((parent, key)) => (options.entry(parent).or_insert(json!({})).as_object_mut(), key),
        None => (Some(options), path),
    };

    let missing = || invalid("set_options", format!("the subscription has no option {path:?}"));
    let options = options.ok_or_else(missing)?;
    if value.is_null() {
        // A misspelled name must not pass for a removal.
        return options.shift_remove(name).map(drop).ok_or_else(missing);
    }
    options.insert(name.to_owned(), value);
    Ok(())
}
