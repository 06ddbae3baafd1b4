//! Prints an error on standard error: as a sentence, or as an object with `--json`.

use std::process::ExitCode;

use clap::error::ErrorKind;
use serde_json::{Value, json};

use crate::cli::client::Refused;
use crate::cli::lines::composed;
use crate::cli::print::{BOLD_RED, escaped};

/// Prints the error, and returns the exit status: 2 for a usage error, or else 1.
pub(crate) fn report(error: &anyhow::Error, as_json: bool) -> ExitCode {
    let usage = error.downcast_ref::<clap::Error>();
    match usage {
        // Clap prints its own text. Help and versions are no errors, so they stay text with --json too.
        Some(usage) if !as_json || !usage.use_stderr() => usage.exit(),
        Some(usage) => eprintln!("{}", json!({ "error": without_decoration(usage), "causes": [] })),
        None if as_json => eprintln!("{}", escaped(&object(error).to_string())),
        None => {
            // `:#` appends the causes to the message.
            let text = composed(&format!("{error:#}"));
            anstream::eprintln!("{BOLD_RED}error:{BOLD_RED:#} {text}");
        }
    }
    ExitCode::from(if usage.is_some() { 2 } else { 1 })
}

/// The message, its causes, and, if the node refused the request, the problem type (RFC 9457).
fn object(error: &anyhow::Error) -> Value {
    let causes: Vec<String> = error.chain().skip(1).map(ToString::to_string).collect();
    let mut object = json!({ "error": error.to_string(), "causes": causes });
    if let Some(refused) = error.downcast_ref::<Refused>() {
        object["type"] = json!(refused.kind);
        object["status"] = json!(refused.status);
        if refused.needs_confirmation() {
            object["warnings"] = json!(refused.warnings);
            object["warning_codes"] = json!(refused.warning_codes);
        }
    }
    object
}

/// A usage error's message on one line, without the usage text that follows it.
fn without_decoration(usage: &clap::Error) -> String {
    if usage.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        return "a value is missing; see --help".into();
    }
    let text = usage.to_string();
    let trailers = ["\n\nUsage:", "\n\nFor more information"];
    let end = trailers.iter().filter_map(|trailer| text.find(trailer)).min();
    let text = &text[..end.unwrap_or(text.len())];
    let text = text.strip_prefix("error: ").unwrap_or(text);
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args;

    #[test]
    fn programs_are_told_what_people_are_told() {
        let wrong = |line: &str| without_decoration(&args::parse(line.split(' ')).unwrap_err());
        assert_eq!(
            wrong("fasti event add --title A --start soon"),
            "invalid value 'soon' for '--start <WHEN>': expected a day or a date and time, such as 2024-04-01 or \
             2024-04-01T09:00"
        );
        assert!(wrong("fasti event").contains("--help"));
        let error = anyhow::anyhow!("no disk").context("the file can't be written");
        let expected = json!({ "error": "the file can't be written", "causes": ["no disk"] });
        assert_eq!(object(&error), expected);
    }
}
