//! Edits, pauses or resumes a subscription. Absent fields keep their values.
//!
//! The core replaces a target or a filter as a whole, so this module merges the request into the stored ones.

use std::collections::BTreeSet;

use axum::{Extension, Json};
use fasti_base::ids::OfficeId;
use fasti_model::command::{self, EditSubscription, SeenFields};
use fasti_model::systems::{Direction, Format, SubscriptionEdit, Target};
use fasti_replication::notice::systems::Filter;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::filter::{FilterNames, with_implied_calendar};
use super::kind::{self, Kind};
use super::target::{TargetFields, is_read_only, stored_types};
use super::{NAME, NO_CHANGES, Subscription, destination, find, ownership, parse_start, shown};
use crate::guard::audit::{self, Did};
use crate::http::conditions;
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
    /// Changes these options and keeps the others, also within `headers`. Null removes an option or a header.
    options: Option<Map<String, Value>>,
    /// Like `options`, but a key can be a path such as `oauth/client_secret`, and a value for `headers` replaces all of them.
    set_options: Option<Map<String, Value>>,
    types: Option<BTreeSet<String>>,
    calendars: Option<BTreeSet<String>>,
    offices: Option<BTreeSet<OfficeId>>,
    approved: Option<bool>,
    format: Option<Format>,
    /// The existing events to deliver, if the edit has another recipient, filter or version of policies.
    start: Option<String>,
    /// Changes stay queued while delivery is paused.
    paused: Option<bool>,
    /// A precondition on the subscription's fields as a `GET` returns them, and on `paused`.
    #[serde(default)]
    seen: SeenFields,
}

/// A new value for one option. Null removes it.
struct OptionChange<'a> {
    /// The request's field that has it.
    field: &'static str,
    /// `NAME` or `NAME/KEY`.
    path: String,
    value: &'a Value,
}

const KIND_NEEDED: &str = "this URL could be a webhook or a feed. Set the kind to \"webhook\" to send this office's events to it \
                           (--kind webhook), or to \"feed\" to import its events (--kind feed)";

pub(crate) const EDIT: Doc = Doc::new("editSubscription", "Edit, pause or resume a subscription")
    .path(NAME)
    .errors(&[404, 412]);

pub(crate) async fn edit(
    app: AppState,
    Id(system): Id,
    JsonObject(body): JsonObject<EditSubscriptionBody>,
) -> Result<(Extension<Did>, Json<Subscription>), Problem> {
    let system = ownership::managed(&app, system).await?;
    let _only_edit = app.subscription_edits.lock().await;
    let before = app.handle.ask(command::Target { system: system.clone() }).await?;
    if !body.seen.is_empty() {
        let mut current = json!(shown(&app, find(&app, system.clone()).await?).await?);
        current["paused"] = json!(before.pause.is_some());
        body.seen.check(&current).map_err(conditions::of_seen)?;
    }

    let mut new_target = if body.changes_target() {
        Some(edited_target(&app, &before.target, &body)?)
    } else {
        None
    };
    let filter = edited_filter(&app, &before, new_target.as_ref().unwrap_or(&before.target), &body);

    let names = FilterNames::load(&app).await?;
    let filter = names.resolve(filter, &before.filter)?;
    let name = body.name.as_ref().unwrap_or(&before.name);
    if let Some(target) = &mut new_target {
        names.resolve_option(target, name, Some(&before.target))?;
    }

    let warnings = names.warnings(&filter, new_target.as_ref().unwrap_or(&before.target), name);

    let sets_target = new_target.is_some();
    // A renamed feed keeps its calendar, on which its events' UIDs depend.
    if *name != before.name {
        let target = new_target.as_ref().unwrap_or(&before.target);
        new_target = with_implied_calendar(target, &before).or(new_target);
    }

    let edit = SubscriptionEdit {
        name: body.name,
        target: new_target,
        filter: Some(filter),
        paused: body.paused,
        start: parse_start(&app.zone, body.start.as_deref())?,
        ..SubscriptionEdit::default()
    };
    let done = audit::did(describe_edit(&before, &edit));
    let view = app.handle.ask(EditSubscription { system, edit }).await?;

    if sets_target {
        app.people.note_set_up(app.handle.viewer.name(), view.id.to_string()).await;
    }
    Ok((done, Json(Subscription { warnings, ..shown(&app, view).await? })))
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

    fn option_changes(&self) -> Vec<OptionChange<'_>> {
        let mut changes = Vec::new();
        for (name, value) in self.options.iter().flatten() {
            let change = |path, value| OptionChange { field: "options", path, value };
            match value {
                // Each header is an option of its own. The members of `oauth` belong together.
                Value::Object(headers) if name == "headers" => changes.extend(
                    headers.iter().map(|(key, value)| change(format!("headers/{key}"), value)),
                ),
                _ => changes.push(change(name.clone(), value)),
            }
        }
        for (path, value) in self.set_options.iter().flatten() {
            changes.push(OptionChange { field: "set_options", path: path.clone(), value });
        }
        changes
    }
}

fn edited_target(
    app: &AppState,
    old: &Target,
    body: &EditSubscriptionBody,
) -> Result<Target, Problem> {
    let url = body.callback_url.clone().unwrap_or_else(|| old.url.clone());
    let is_same_url = url == old.url;
    let options = edited_options(app, old, &url, body)?;
    let kind = edited_kind(old, &url, body)?;

    // A stored URL stays valid, even if an `@` in its path now looks like the end of a password.
    let url_to_check = if is_same_url { with_encoded_path(&url) } else { url.clone() };
    let fields = TargetFields {
        url: url_to_check,
        options,
        format: body.format,
        kind,
        direction: body.direction,
    };
    Ok(Target { url, ..fields.into_target(app)? })
}

/// The kind after an edit. A new URL alone never makes a webhook of another target, because it may be a feed's.
fn edited_kind(
    old: &Target,
    url: &str,
    body: &EditSubscriptionBody,
) -> Result<Option<Kind>, Problem> {
    if body.kind.is_some() || !kind::is_http(url) {
        return Ok(body.kind);
    }

    let is_same_url = url == old.url;
    let is_feed_url = Kind::of_url(url) == Some(Kind::Feed);
    let kind = match Kind::of(old) {
        Some(kind) if is_same_url => kind,
        Some(Kind::Feed) => Kind::Feed,
        _ if is_feed_url => Kind::Feed,
        Some(Kind::Webhook) => Kind::Webhook,
        // The old target was no HTTP URL, or an unchecked one. Only webhooks have a format.
        None if body.format.is_some() => Kind::Webhook,
        None => return Err(invalid("kind", KIND_NEEDED)),
    };
    Ok(Some(kind))
}

/// The stored options with a request's changes. The [`Kind`] is not among them: see [`edited_kind`].
fn edited_options(
    app: &AppState,
    old: &Target,
    url: &str,
    body: &EditSubscriptionBody,
) -> Result<Map<String, Value>, Problem> {
    let mut options = old.options.to_editable();
    if !kind::is_synced(url) {
        options.shift_remove("direction");
    }

    for OptionChange { field, path, value } in body.option_changes() {
        let is_applied = match value {
            // A misspelled name must not pass for a removal.
            Value::Null => remove_option(&mut options, &path) || is_option_of(app, old, &path),
            value => set_option(&mut options, &path, value.clone()),
        };
        if !is_applied {
            return Err(invalid(field, format!("the subscription has no option {path:?}")));
        }
    }
    Ok(options)
}

/// Whether the target takes this option, even if it is not set.
fn is_option_of(app: &AppState, target: &Target, name: &str) -> bool {
    let is_common = target.kind().is_some_and(|kind| kind.capabilities().options.contains(&name));
    is_common || app.handle.services().targets.describe(target).get(name).is_some()
}

/// The filter after an edit, for the subscription's new `target`.
fn edited_filter(
    app: &AppState,
    before: &fasti_model::systems::Subscription,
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

/// An edit's action for the audit log.
fn describe_edit(before: &fasti_model::systems::Subscription, edit: &SubscriptionEdit) -> String {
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

/// Sets `NAME` or `NAME/KEY`. Returns false if `NAME` cannot have keys.
fn set_option(options: &mut Map<String, Value>, path: &str, value: Value) -> bool {
    let (parent, name) = match path.split_once('/') {
        Some((parent, key)) => (options.entry(parent).or_insert(json!({})).as_object_mut(), key),
        None => (Some(options), path),
    };
    let Some(parent) = parent else { return false };
    parent.insert(name.to_owned(), value);
    true
}

/// Removes `NAME` or `NAME/KEY`. Returns whether it was set.
fn remove_option(options: &mut Map<String, Value>, path: &str) -> bool {
    let (parent, name) = match path.split_once('/') {
        Some((parent, key)) => (options.get_mut(parent).and_then(Value::as_object_mut), key),
        None => (Some(options), path),
    };
    parent.and_then(|parent| parent.shift_remove(name)).is_some()
}
