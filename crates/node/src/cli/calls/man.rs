//! `fasti completions` and `fasti man`. Both are generated from the definitions in `args`, so they cannot become
//! outdated.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::CommandFactory as _;
use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};

use crate::args::{Cli, ManArgs};
use crate::cli::{print, streams};

/// A shell's script.
pub(crate) fn completions(shell: Shell) -> anyhow::Result<String> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "fasti", &mut script);
    Ok(String::from_utf8(script)?)
}

/// Prints one page, or writes all of them to a directory.
pub(crate) fn man(args: &ManArgs, json: bool) -> anyhow::Result<String> {
    match &args.output {
        None => page(find(&args.call)?),
        Some(folder) if streams::is_standard(folder) => {
            anyhow::bail!("--output takes a directory; to print one page, leave it out")
        }
        Some(folder) => {
            let pages = write_all(folder)
                .with_context(|| format!("cannot write the man pages to {}", folder.display()))?;
            Ok(if json {
                print::pretty(&serde_json::json!({ "pages": pages }))
            } else {
                format!("wrote {} man pages to {}\n", pages.len(), folder.display())
            })
        }
    }
}

/// The main page's sections that clap does not generate: each a heading, and terms with their descriptions.
const MAIN_PAGE_SECTIONS: [(&str, &[(&str, &str)]); 5] = [
    (
        "TIMES",
        &[
            ("30m, 1h30m, 7d", "Durations. PT1H30M, as in ISO 8601, means the same as 1h30m."),
            ("2024-04-01", "A date."),
            (
                "2024-04-01T09:00",
                "A date and time in the zone of --time-zone, or else the office's, or else the shell's. A point in history is in the office's zone, or else in UTC.",
            ),
            ("America/Denver", "A time zone, by its IANA name."),
        ],
    ),
    (
        "ERRORS",
        &[(
            "--json",
            "Prints errors as a JSON object on standard error, with the message (error) and its causes (causes). If the node \
             refused the request, the object also has the problem type (type) and the HTTP status (status).",
        )],
    ),
    (
        "EXIT STATUS",
        &[
            ("0", "Success."),
            ("1", "Failure. The error message gives the reason."),
            ("2", "Invalid usage. Nothing was changed."),
        ],
    ),
    (
        "ENVIRONMENT",
        &[
            ("FASTI_DIR", "The data directory, unless --dir is given."),
            ("FASTI_…", "The options of `fasti run`: FASTI_HTTP for --http, and so on."),
            ("NO_COLOR", "If set, disables colored output."),
        ],
    ),
    (
        "FILES",
        &[
            ("~/.local/share/fasti", "The default data directory on Linux."),
            (
                "/etc/fasti/fasti.toml",
                "The configuration file; its dir key sets the data directory. See fasti-run(1).",
            ),
            ("/var/lib/fasti", "The data directory of a package installation."),
            (
                "office.key",
                "In the data directory: the office's private key. Anyone who has it can act as the office.",
            ),
            (
                "automerge-network.redb",
                "In the data directory: the network's Automerge document, which the node can rebuild.",
            ),
            ("fasti.redb", "In the data directory: the database, with the log and the calendar."),
            (
                "fasti.journal",
                "The latest writes, while the node runs and after a crash. Never delete it.",
            ),
            ("node.json", "In the data directory while the node runs: its address and API token."),
        ],
    ),
];

fn page(call: clap::Command) -> anyhow::Result<String> {
    let is_main_page = call.get_name() == "fasti";
    // The date is blank, so that the same sources give the same page. If it were omitted, the next field would take its place.
    let man = Man::new(call).date(" ").source(concat!("fasti ", env!("CARGO_PKG_VERSION")));
    let man = man.manual("Fasti");
    let mut page = Vec::new();
    man.render(&mut page)?;
    let mut more = Roff::default();
    if is_main_page {
        for (heading, list) in MAIN_PAGE_SECTIONS {
            more.control("SH", [heading]);
            for (name, text) in list {
                more.control("TP", []);
                more.text([bold(*name)]);
                more.text([roman(*text)]);
            }
        }
    } else {
        more.control("SH", ["SEE ALSO"]);
        more.text([bold("fasti"), roman("(1)")]);
    }
    more.to_writer(&mut page)?;
    Ok(String::from_utf8(page)?)
}

/// The root command, built so that each subcommand knows its full name.
fn program() -> clap::Command {
    let mut program = Cli::command().disable_help_subcommand(true);
    program.build();
    program
}

fn find(call: &[String]) -> anyhow::Result<clap::Command> {
    let mut found = program();
    for name in call {
        found = match found.find_subcommand(name) {
            Some(call) => call.clone(),
            None => bail!(
                "unknown command `fasti {}`; see `fasti --help`",
                print::clean(&call.join(" "))
            ),
        };
    }
    Ok(found)
}

/// The root command and its subcommands at every depth.
fn all() -> Vec<clap::Command> {
    let mut all = vec![program()];
    let mut next = 0;
    while let Some(call) = all.get(next) {
        let below: Vec<_> = call.get_subcommands().cloned().collect();
        all.extend(below);
        next += 1;
    }
    all
}

fn write_all(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    fs::create_dir_all(folder)?;
    let write = |call: clap::Command| {
        let file = folder.join(Man::new(call.clone()).get_filename());
        fs::write(&file, page(call)?)?;
        Ok(file)
    };
    all().into_iter().map(write).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// `fasti`, `fasti init`, …, `fasti event add`, …
    fn names() -> Vec<String> {
        all().iter().map(name_of).collect()
    }

    fn name_of(call: &clap::Command) -> String {
        call.get_bin_name().unwrap_or_else(|| call.get_name()).to_owned()
    }

    #[test]
    fn every_call_has_a_page_that_names_its_options() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path().join("not/there/yet");
        let args = ManArgs { call: Vec::new(), output: Some(folder.clone()) };
        let said = man(&args, false).unwrap();
        assert!(said.starts_with(&format!("wrote {} man pages", names().len())), "{said}");
        let written: BTreeSet<String> = fs::read_dir(&folder)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        let expected: BTreeSet<String> =
            names().iter().map(|name| format!("{}.1", name.replace(' ', "-"))).collect();
        assert_eq!(written, expected);
        for call in all() {
            let name = name_of(&call);
            let text = fs::read_to_string(folder.join(format!("{}.1", name.replace(' ', "-"))));
            let text = text.unwrap().replace("\\-", "-");
            assert!(text.contains(".SH DESCRIPTION"), "{text}");
            let shown = call.get_arguments().filter(|argument| !argument.is_hide_set());
            for option in shown.filter_map(|argument| argument.get_long()) {
                assert!(text.contains(&format!("--{option}")), "{name} --{option}");
            }
        }
    }

    #[test]
    fn one_page_is_found_by_the_name_of_its_call() {
        let of = |line: &str| {
            let call = line.split_whitespace().map(String::from).collect();
            man(&ManArgs { call, output: None }, false)
        };
        assert!(of("").unwrap().contains("EXIT STATUS"));
        assert!(of("event add").unwrap().contains("fasti\\-event\\-add"));
        let wrong = of("event frob").unwrap_err().to_string();
        assert!(wrong.contains("unknown command `fasti event frob`"), "{wrong}");
    }

    #[test]
    fn completions_of_every_shell_know_every_call() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish, Shell::Elvish, Shell::PowerShell] {
            let script = completions(shell).unwrap();
            for name in names() {
                for word in name.split(' ') {
                    assert!(script.contains(word), "{shell}: {name}");
                }
            }
            for option in ["listen", "http-behind-proxy", "log-format", "json"] {
                assert!(script.contains(option), "{shell}: --{option}");
            }
        }
    }
}
