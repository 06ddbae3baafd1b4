//! Converts every form of a CloudEvent to the one that the core reads: version 1.0, a bare type, and an object in `data`.

use axum::http::{HeaderMap, HeaderValue};
use data_encoding::BASE64_MIME;
use fasti_base::error::{CommandError, Object};
use fasti_policy::PolicyKind;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::http::body::ParseBudget;
use crate::http::problem::{Problem, invalid};

/// The event of a request in binary mode, whose attributes are `ce-` headers and whose body is `data`.
pub(super) fn from_binary_mode(headers: &HeaderMap, data: Value) -> Result<Value, Problem> {
    let mut event = Object::new();
    for attribute in ["specversion", "id", "source", "type", "time", "base", "reason"] {
        if let Some(value) = headers.get(format!("ce-{attribute}")) {
            event.insert(attribute.into(), decode_header(attribute, value)?.into());
        }
    }
    event.insert("data".into(), data);
    Ok(Value::Object(event))
}

/// Removes the quoting, and then one round of percent-encoding (HTTP Protocol Binding, section 3.1.3.2).
fn decode_header(attribute: &str, value: &HeaderValue) -> Result<String, Problem> {
    // Older SDKs send raw UTF-8 or Latin-1.
    let text = String::from_utf8(value.as_bytes().to_vec())
        .unwrap_or_else(|_| value.as_bytes().iter().copied().map(char::from).collect());
    let text = unquoted(&text).unwrap_or(text);

    let decoded = percent_decode_str(&text).decode_utf8().map_err(|_| {
        let problem = format!(
            "the percent-encoded bytes in ce-{attribute} are not UTF-8; write a percent sign as %25"
        );
        invalid(attribute, problem)
    })?;
    Ok(decoded.into_owned())
}

/// Replaces each quoted string with its content (RFC 9110, section 5.6.4). `None` if a quotation mark is never closed, as in `12" pipes`.
fn unquoted(text: &str) -> Option<String> {
    let mut content = String::new();
    let mut is_quoted = false;
    let mut chars = text.chars();
    while let Some(next) = chars.next() {
        match next {
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => content.push(chars.next()?),
            other => content.push(other),
        }
    }
    (!is_quoted).then_some(content)
}

/// Leaves other publications unchanged.
pub(super) fn normalize(publication: &mut Value, budget: &mut ParseBudget) -> Result<(), Problem> {
    let Value::Object(event) = publication else { return Ok(()) };
    let Some(version) = event.get_mut("specversion") else { return Ok(()) };
    if *version != "1.0" && *version != "0.3" {
        return Err(invalid("specversion", "expected \"1.0\" or \"0.3\""));
    }

    *version = "1.0".into();
    if let Some(Value::String(name)) = event.get_mut("type")
        && name.contains('.')
    {
        *name = qualified_kind(name)?.as_str().to_owned();
    }
    if let Some((field, json)) = encoded_data(event)? {
        budget.reserve(&json)?;
        let data = serde_json::from_slice(&json).map_err(|error| {
            invalid(field, format!("expected the payload as a JSON object: {error}"))
        })?;
        event.insert("data".into(), data);
    }
    Ok(())
}

/// Reads a reverse-DNS type, such as `gov.example.policy_start` or `gov.example.policy.start.v2`.
fn qualified_kind(name: &str) -> Result<PolicyKind, Problem> {
    let unversioned = match name.rsplit_once(".v") {
        Some((rest, number)) if number.parse::<u32>().is_ok() => rest,
        _ => name,
    };

    let mut segments = unversioned.rsplit('.');
    let last = segments.next().unwrap_or_default();
    let last_two = format!("{}_{last}", segments.next().unwrap_or_default());
    last.parse().or_else(|_| last_two.parse()).map_err(|_: CommandError| {
        let expected = ".policy_start, .policy_update, .policy_end or .policy_cancel";
        invalid("type", format!("{name:?} does not end in {expected}"))
    })
}

/// The field and JSON text of a payload that the sender passed to its SDK as a string or as bytes.
fn encoded_data(event: &Object) -> Result<Option<(&'static str, Vec<u8>)>, Problem> {
    let text = |name: &str| event.get(name).and_then(Value::as_str);
    // Version 0.3 has this attribute in place of `data_base64`.
    let is_base64 =
        text("datacontentencoding").is_some_and(|name| name.eq_ignore_ascii_case("base64"));
    let (field, base64) = match (event.get("data"), text("data_base64")) {
        (None | Some(Value::Null), Some(base64)) => ("data_base64", base64),
        (Some(Value::String(base64)), _) if is_base64 => ("data", base64.as_str()),
        (Some(Value::String(json)), _) => return Ok(Some(("data", json.clone().into_bytes()))),
        _ => return Ok(None),
    };
    let json = BASE64_MIME.decode(base64.as_bytes());
    Ok(Some((field, json.map_err(|error| invalid(field, format!("expected Base64: {error}")))?)))
}
