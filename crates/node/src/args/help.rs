//! The top-level help, which lists all commands on one screen, and the suggestions for a mistyped command.

use std::ffi::OsString;
use std::fmt::Write as _;

use anstyle::Style;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, CommandFactory as _, FromArgMatches as _};

use super::Cli;

/// All commands under their headings, the everyday ones first.
const HEADINGS: [(&str, &[&str]); 3] = [
    (
        "Calendar",
        &[
            "status",
            "agenda",
            "duties",
            "conflicts",
            "undo",
            "policy",
            "event",
            "calendar",
            "booking",
            "resource",
            "report",
        ],
    ),
    ("Users and integrations", &["login", "user", "token", "audit", "feed", "subscription"]),
    (
        "Network and node",
        &[
            "init",
            "join",
            "member",
            "retention",
            "key",
            "run",
            "doctor",
            "backup",
            "restore",
            "recover",
            "repair",
            "demo",
            "completions",
            "man",
        ],
    ),
];

/// Words that users try as commands, each with the command to suggest.
const OTHER_WORDS: [(&str, &str); 4] = [
    ("book", "fasti booking add"),
    ("rotate-key", "fasti key rotate"),
    ("subscribe", "fasti subscription add"),
    ("subscriptions", "fasti subscription list"),
];

/// Builds the clap command, whose top-level help groups the subcommands under headings.
pub fn command() -> Command {
    let command = Cli::command();
    let heading = Style::new().bold().underline();
    let bold = Style::new().bold();
    let mut calls = String::new();
    for (name, names) in HEADINGS {
        let _ = writeln!(calls, "{heading}{name}:{heading:#}");
        for call in names {
            let Some(subcommand) = command.find_subcommand(call) else { continue };
            let mut about = subcommand.get_about().map(ToString::to_string).unwrap_or_default();
            for alias in subcommand.get_visible_aliases() {
                let _ = write!(about, " [alias: {alias}]");
            }
            let _ = writeln!(calls, "  {bold}{call:<12}{bold:#}  {about}");
        }
    }
    command.help_template(format!(
        "{{about}}\n{{usage-heading}} {{usage}}\n\n{calls}{heading}Options:{heading:#}\n{{options}}\n\
         Get started: {bold}fasti demo{bold:#}, or {bold}fasti init --office NAME && fasti run{bold:#}"
    ))
}

/// Reads a command line.
///
/// # Errors
/// A usage error, or the requested help.
pub fn parse(
    args: impl IntoIterator<Item = impl Into<OsString> + Clone>,
) -> Result<Cli, clap::Error> {
    let matches = command().try_get_matches_from(args).map_err(with_suggestions)?;
    Cli::from_arg_matches(&matches)
}

/// Adds suggestions to the error for an unknown command, such as `fasti event import` for `fasti import`.
fn with_suggestions(mut error: clap::Error) -> clap::Error {
    let tried = match (error.kind(), error.get(ContextKind::InvalidSubcommand)) {
        (ErrorKind::InvalidSubcommand, Some(ContextValue::String(tried))) => tried.clone(),
        _ => return error,
    };
    let mut meant: Vec<String> = Vec::new();
    for call in Cli::command().get_subcommands() {
        if call.find_subcommand(&tried).is_some() {
            meant.push(format!("fasti {} {tried}", call.get_name()));
        }
    }
    meant.extend(
        OTHER_WORDS.iter().filter(|(word, _)| *word == tried).map(|(_, call)| (*call).into()),
    );
    if !meant.is_empty() {
        error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(meant));
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrong(line: &str) -> String {
        parse(line.split(' ')).unwrap_err().to_string()
    }

    #[test]
    fn the_first_help_fits_on_a_screen_and_has_all_calls() {
        let help = wrong("fasti --help");
        assert!(help.lines().count() <= 44, "{help}");
        assert!(help.lines().all(|line| line.chars().count() <= 80), "{help}");
        for call in Cli::command().get_subcommands() {
            let name = format!("  {} ", call.get_name());
            assert_eq!(help.matches(&name).count(), 1, "{name}: {help}");
        }
    }

    #[test]
    fn whoever_types_another_call_is_told_the_right_one() {
        for (tried, meant) in [
            ("import", "'fasti event import'"),
            ("invite", "'fasti member invite'"),
            ("publish", "'fasti policy publish'"),
            ("remove", "'fasti member remove'"),
            ("rotate-key", "'fasti key rotate'"),
            ("members", "'member'"),
            ("policies", "'policy'"),
            ("bookings", "'booking'"),
            ("agneda", "'agenda'"),
        ] {
            let said = wrong(&format!("fasti {tried}"));
            assert!(said.contains(meant), "{tried}: {said}");
        }
    }
}
