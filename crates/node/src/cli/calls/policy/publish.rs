//! `fasti policy publish`: turns the options into a publication, and names the option in the node's error about a field.
//!
//! Terms that the payload omits, such as the policy's days or its audience, stay as they are.

use anyhow::bail;
use fasti_base::error::Object;
use fasti_policy::{Term, fields};
use jiff::civil::Date;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{meeting, policy_path};
use crate::args::PublishArgs;
use crate::cli::calls::{documents, office_zone};
use crate::cli::client::{Client, Refused, read, write_path};
use crate::cli::print::{warnings, written};

/// The option of `fasti policy publish` that sets each term.
const OPTIONS: &[(Term, &str)] = &[
    (fields::ID, "--policy"),
    (fields::START, "--start"),
    (fields::END, "--end"),
    (fields::TITLE, "--title"),
    (fields::OFFICES, "--offices"),
    (fields::DUE, "--implement-by"),
    (fields::DEADLINES, "--deadline"),
    (fields::MEETING, "--meeting"),
    (fields::MOVES, "--move-meeting"),
    (fields::DOCUMENTS, "--document"),
    (fields::FROM, "--from"),
    (fields::SUSPENDED, "--suspend or --resume"),
    (fields::REVIEW, "--draft or --propose"),
];

/// The parts of terms that have an option of their own.
const PART_OPTIONS: &[(&str, &str)] = &[
    ("fasti:meeting/time", "--meeting-time"),
    ("fasti:meeting/timeZone", "--meeting-zone"),
    ("fasti:meeting/duration", "--meeting-length"),
    ("fasti:meeting/title", "--meeting-title"),
    ("fasti:meeting/room", "--meeting-room"),
    ("fasti:meeting/except", "--meeting-except"),
    ("fasti:documents/remove", "--remove-document"),
];

/// The ETag in a policy, or in the response to a publication.
#[derive(Deserialize, PartialEq)]
struct Version {
    etag: Option<String>,
}

pub(super) fn publish(client: &Client, args: PublishArgs, json: bool) -> anyhow::Result<String> {
    let data = args.data.unwrap_or_default();
    let mut options = args.terms.fields();
    options.extend(args.timeline.fields());
    options.insert("policy_id".into(), json!(args.policy));
    let day = |day: Date| Value::from(day.to_string());
    let named = [
        ("start_date", args.start.map(day)),
        ("end_date", args.end.map(day)),
        ("title", args.title.map(Value::from)),
    ];
    for (field, value) in named {
        if let Some(value) = value {
            options.insert(field.into(), value);
        }
    }
    let mut payload = data.clone();
    add_options(&mut payload, options)?;

    let meeting = meeting::complete(client, &args.policy, &args.terms, &mut payload)?;
    documents::apply(client, &args.documents, &mut payload)?;

    // The response does not say whether anything was written. A token may be unable to read the policy.
    let reports_unchanged = !json && !args.dry_run && payload.contains_key("fasti:amendments");
    let before: Option<Version> =
        if reports_unchanged { client.fetch(&policy_path(&args.policy)).ok() } else { None };

    let event = args.reason.added_to(json!({ "type": args.kind.as_str(), "payload": payload }));
    let path = write_path("/v1/publish", args.dry_run);
    let response = match client.ask("POST", &path, args.if_match.as_deref(), Some(&event)) {
        Ok((response, _)) => response,
        Err(error) if json => return Err(error),
        Err(error) => {
            let refused = error.downcast_ref::<Refused>();
            let message = refused.and_then(|refused| with_option(refused, &data));
            return Err(message.map_or(error, anyhow::Error::msg));
        }
    };
    if let Some(before) = before
        && before == read::<Version>(&response)?
    {
        warnings(&response);
        return Ok(format!("{} is unchanged\n", args.policy));
    }
    Ok(office_zone::with_line(written(&response, json)?, meeting.zone.as_ref(), json))
}

/// Adds the options' fields to those of `--data`. For example, both can name deadlines.
fn add_options(data: &mut Object, options: Object) -> anyhow::Result<()> {
    for (name, option) in options {
        match (data.get_mut(&name), option) {
            (None, option) => {
                data.insert(name, option);
            }
            (Some(Value::Object(members)), Value::Object(option)) => add_options(members, option)?,
            (Some(given), option) if *given == option => {}
            (Some(_), _) => {
                bail!("--data has another value for {name:?} than an option; give only one")
            }
        }
    }
    Ok(())
}

/// Replaces the field at the start of an error message with its option, unless `--data` set the field. For example,
/// `"payload/end_date": PROBLEM` becomes `--end: PROBLEM`.
fn with_option(refused: &Refused, data: &Object) -> Option<String> {
    let path = refused.path.as_deref()?;
    let message = refused.to_string();
    let problem = message.strip_prefix(&format!("{path:?}: "))?;

    let path = path.strip_prefix("payload/").unwrap_or(path);
    let is_in = |field: &str| {
        path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    if data.keys().any(|field| is_in(field)) {
        return None;
    }

    let option = match PART_OPTIONS.iter().find(|(part, _)| is_in(part)) {
        Some((_, option)) => option,
        None => OPTIONS.iter().find_map(|(term, option)| is_in(term.name).then_some(option))?,
    };
    Some(format!("{option}: {problem}"))
}
