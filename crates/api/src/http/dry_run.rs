//! Refuses a write that asks for a dry run in a place where its route does not read that flag, or that has any other
//! member that it does not read.
//!
//! A client that sends `?dry_run=true` to a route without dry runs would otherwise make a real change. The flag can be in
//! the query, the headers or the body. The parameters that a route reads in each come from the JSON schemas of its
//! handler's signature, so the rule covers every new route.

use std::fmt;
use std::sync::{Arc, OnceLock};

use axum::body::HttpBody as _;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Uri};
use axum::middleware::Next;
use axum::response::Response;
use percent_encoding::percent_decode_str;
use schemars::{Schema, SchemaGenerator};
use serde::Deserializer as _;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::http::operation::{Operation, Schemas};
use crate::http::problem::Problem;
use crate::http::{body, unknown};

const FLAGS: [&str; 2] = ["dry_run", "preview"];

/// The rule for one route.
pub(crate) struct Rule {
    /// The functions that add the handler's signature to an OpenAPI operation.
    describers: Vec<fn(&mut Operation<'_>)>,
    /// Found on first use, because generating all schemas would delay the node's start.
    places: OnceLock<Places>,
}

impl Rule {
    pub(crate) fn new(describers: Vec<fn(&mut Operation<'_>)>) -> Arc<Self> {
        Arc::new(Self { describers, places: OnceLock::new() })
    }

    /// For a handler without a description, which reads its own body and has no dry run.
    pub(crate) fn undescribed() -> Arc<Self> {
        // The schema `true` accepts anything, and names no member.
        let places = Places { query: true.into(), body: true.into() };
        Arc::new(Self { describers: Vec::new(), places: places.into() })
    }

    fn places(&self) -> &Places {
        self.places.get_or_init(|| Places::of(&self.describers))
    }
}

/// Adds the errors of [`guard`].
pub(crate) fn describe(operation: &mut Operation<'_>) {
    operation.errors.extend([400, 408, 413]);
}

/// The middleware for writes.
pub(crate) async fn guard(
    State(rule): State<Arc<Rule>>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    if request.method().is_safe() {
        return Ok(next.run(request).await);
    }
    let places = rule.places();
    let (parts, mut content) = request.into_parts();
    let query = parts.uri.query().unwrap_or_default();
    places.refuse(unread_flag_in_form(query, &places.query), "query")?;
    places.refuse(flag_in_headers(&parts.headers), "headers")?;

    if unknown::is_lenient(&places.query) {
        let mut names: Vec<String> = pairs(query).map(|(name, _)| name).collect();
        // A flag that gets here is off, as in `dry_run=false`. Every route honors that.
        names.retain(|name| !reads(&places.query, name) && !is_flag(name));
        unknown::refuse(&names, "query")?;
    }

    // If the handler reads no body, it is checked here, both as a form and as JSON.
    if places.body.is_null() && !content.is_end_stream() {
        let bytes = body::read(content, body::EVENT_BYTES_MAX).await?;
        places
            .refuse(unread_flag_in_form(&String::from_utf8_lossy(&bytes), &Value::Null), "body")?;
        places.check_json(&bytes)?;
        content = bytes.into();
    }

    // Other bodies are checked when the handler reads them, within its own size limit.
    let check: body::Check = {
        let rule = Arc::clone(&rule);
        Box::new(move |bytes| rule.places().check_json(bytes))
    };
    Ok(body::CHECK.scope(check, next.run(Request::from_parts(parts, content))).await)
}

/// Whether a query asks for a dry run. On a route that reads `dry_run`, [`guard`] has refused every other spelling.
pub(crate) fn is_in_query(uri: &Uri) -> bool {
    unread_flag_in_form(uri.query().unwrap_or_default(), &Value::Null).is_some()
}

/// The schemas of what a route reads. Null if it reads nothing there.
struct Places {
    query: Value,
    body: Value,
}

impl Places {
    fn of(describers: &[fn(&mut Operation<'_>)]) -> Self {
        let mut schemas = Schemas::new();
        let mut operation = Operation::new(&mut schemas);
        describers.iter().for_each(|describe| describe(&mut operation));
        let Operation { query, body, .. } = operation;

        let query = match query {
            Some(schema) => resolve(schema, &schemas.requests),
            None => Value::Null,
        };
        let body = match body {
            Some(body) => {
                let schema = body.content.into_iter().find_map(|(_, schema)| schema);
                resolve(schema.unwrap_or(true.into()), &schemas.requests)
            }
            None => Value::Null,
        };
        Self { query, body }
    }

    /// Refuses a JSON body with a flag or another member that the route does not read.
    fn check_json(&self, bytes: &[u8]) -> Result<(), Problem> {
        let found = serde_json::Deserializer::from_slice(bytes).deserialize_any(InJson(&self.body));
        self.refuse(found.unwrap_or_default(), "body")?;
        if !unknown::is_lenient(&self.body) {
            return Ok(());
        }

        match unknown::members(bytes) {
            Some(mut names) => {
                names.retain(|name| !reads(&self.body, name) && !is_flag(name));
                unknown::refuse(&names, "body")
            }
            None if self.body.is_null() => Err(Problem::malformed("this request takes no body")),
            // The handler reports a malformed body.
            None => Ok(()),
        }
    }

    /// Fails if a misplaced flag was found, and says where the route expects it.
    fn refuse(&self, found: Option<String>, place: &str) -> Result<(), Problem> {
        let Some(name) = found else { return Ok(()) };

        let flag = |schema| FLAGS.into_iter().find(|flag| reads(schema, flag));
        let hint = match (flag(&self.query), flag(&self.body)) {
            (Some(flag), _) => format!("send ?{flag}=true in the query instead"),
            (_, Some(flag)) => format!("send \"{flag}\": true in the body instead"),
            _ => "this route has no dry run".to_owned(),
        };
        Err(Problem::malformed(format!(
            "{name:?} is not supported in the {place} of this request, so nothing was changed; {hint}"
        )))
    }
}

/// Replaces a schema that is a `$ref` with its definition.
fn resolve(schema: Schema, generator: &SchemaGenerator) -> Value {
    let name = schema.get("$ref").and_then(|path| path.as_str()?.rsplit('/').next());
    let definition = name.and_then(|name| generator.definitions().get(name).cloned());
    definition.unwrap_or(schema.into())
}

/// Whether a name is one of [`FLAGS`], in any spelling such as `dryRun` or `dry-run`.
fn is_flag(name: &str) -> bool {
    let letters = name.bytes().filter(|byte| !b"-_".contains(byte));
    let letters = letters.map(|byte| byte.to_ascii_lowercase());
    ["dryrun", "preview"].iter().any(|flag| letters.clone().eq(flag.bytes()))
}

/// Whether a parameter is a flag that is not explicitly off.
fn asks_for_dry_run(name: &str, value: &str) -> bool {
    let value = value.trim().trim_matches('"');
    let is_off = ["false", "0", "null"].iter().any(|word| value.eq_ignore_ascii_case(word));
    is_flag(name) && !is_off
}

/// The first parameter of a query or form that asks for a dry run, and that the schema lacks.
fn unread_flag_in_form(form: &str, schema: &Value) -> Option<String> {
    pairs(form)
        .find(|(name, value)| asks_for_dry_run(name, value) && !reads(schema, name))
        .map(|(name, _)| name)
}

/// The decoded names and raw values in a query or form.
fn pairs(form: &str) -> impl Iterator<Item = (String, &str)> {
    let pairs = form.split_terminator('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
    pairs.map(|(name, value)| (percent_decode_str(name).decode_utf8_lossy().into(), value))
}

/// Whether an object's schema has this member.
fn reads(schema: &Value, name: &str) -> bool {
    schema["properties"].get(name).is_some()
}

/// The first header that asks for a dry run, such as `X-Dry-Run`. No route reads the flag there.
fn flag_in_headers(headers: &HeaderMap) -> Option<String> {
    headers.iter().find_map(|(name, value)| {
        let name = name.as_str();
        let bare = ["x-", "fasti-", "ce-"].into_iter().find_map(|prefix| name.strip_prefix(prefix));
        let value = value.to_str().unwrap_or_default();
        asks_for_dry_run(bare.unwrap_or(name), value).then(|| name.to_owned())
    })
}

/// Finds a flag that this schema lacks in an object or in the items of a batch. Deeper members are content.
struct InJson<'a>(&'a Value);

impl<'de> Visitor<'de> for InJson<'_> {
    type Value = Option<String>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object or an array")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
            // A CloudEvent's data or extensions can have a text with this name.
            let is_content =
                name == "preview" && !["true", "1"].contains(&value.get().trim_matches('"'));
            if asks_for_dry_run(&name, value.get()) && !is_content && !reads(self.0, &name) {
                found = Some(name);
            }
        }
        Ok(found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        while let Some(item) = items.next_element::<&RawValue>()? {
            if found.is_none() && item.get().starts_with('{') {
                let mut item = serde_json::Deserializer::from_str(item.get());
                found = item.deserialize_map(InJson(&Value::Null)).unwrap_or_default();
            }
        }
        Ok(found)
    }
}
