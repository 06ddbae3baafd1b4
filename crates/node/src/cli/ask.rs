//! Asks for confirmation before an irreversible action, or a write that the node has refused without one.

use std::io::{self, IsTerminal as _, Write as _};

use anstream::adapter::strip_str;
use anyhow::{Context as _, bail};

use crate::cli::lines::composed;

/// Asks a question on the terminal, and succeeds if the user answers yes.
///
/// # Errors
/// Any other answer, or there is no terminal: scripts must pass `--yes`.
pub(crate) fn confirm(question: &str) -> anyhow::Result<()> {
    confirm_effects("", question)
}

/// Like [`confirm`], and lists the effects before the question, or in the error if there is no terminal.
pub(crate) fn confirm_effects(effects: &str, question: &str) -> anyhow::Result<()> {
    let effects = composed(effects);
    if !has_terminal() {
        let text = format!(
            "this cannot be undone, and there is no terminal to confirm it; add --yes to proceed\n{effects}"
        );
        return Err(clap::Error::raw(clap::error::ErrorKind::MissingRequiredArgument, text).into());
    }
    anstream::eprint!("{effects}{} [y/N] ", composed(&strip_str(question).to_string()));
    io::stderr().flush()?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("cannot read the answer")?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => bail!("canceled; nothing was changed"),
    }
}

/// Whether a user can see a question and answer it.
pub(crate) fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Reads a secret from standard input, because every user of the machine can see a command's arguments.
pub(crate) fn line() -> anyhow::Result<String> {
    let mut line = String::new();
    io::stdin().read_line(&mut line).context("cannot read standard input")?;
    Ok(line)
}
