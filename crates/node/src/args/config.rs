//! The configuration file, which has the options of `fasti run` without their dashes. Its settings become arguments for
//! clap, except for the options that are already set.
//!
//! For example, `http = "0.0.0.0:8377"` becomes `--http=0.0.0.0:8377`, and `no-mdns = true` becomes `--no-mdns`. So a new option of
//! `fasti run` is a setting too, and clap validates both in the same way.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::parser::ValueSource;
use clap::{ArgAction, ArgMatches, CommandFactory as _, Parser as _};
use toml::de::{DeTable, DeValue};

use super::{Cli, help};

/// The configuration of this machine's service, which packages install.
const FILE: &str = "/etc/fasti/fasti.toml";

/// The options that `fasti join` and `fasti recover` read from the file too.
const JOIN_OPTIONS: [&str; 2] = ["proxy", "no-proxy"];

/// Parses the command line, with the configuration file's settings for the commands that read it.
///
/// # Errors
/// A mistake in either, or the requested help.
pub(crate) fn parse(args: Vec<OsString>) -> Result<Cli, clap::Error> {
    parse_with(args, Path::new(FILE))
}

/// The data directory that this machine's configuration names, if any.
pub(crate) fn dir() -> Option<PathBuf> {
    let text = fs::read_to_string(FILE).ok()?;
    // Only `fasti run` reports the file's other mistakes.
    let (table, _) = DeTable::parse_recoverable(&text);
    Some(table.get_ref().get("dir")?.get_ref().as_str()?.into())
}

fn parse_with(mut args: Vec<OsString>, default_file: &Path) -> Result<Cli, clap::Error> {
    // This first pass only finds the command and its options. The second reports mistakes, when the file has added its own.
    let first_pass = Cli::command().ignore_errors(true).try_get_matches_from(&args);
    match first_pass.as_ref().ok().and_then(ArgMatches::subcommand) {
        Some(("run", given)) => {
            if let Some(file) = file_for(given, default_file) {
                args.extend(read(file, given, |_| true)?);
            }
        }
        Some(("join" | "recover", given)) => {
            if let Some(file) = file_for(given, default_file) {
                // Joining needs no file, so one that it was not asked to read may be missing or unreadable.
                let is_requested = given.value_source("config") == Some(ValueSource::CommandLine);
                if is_requested || fs::File::open(file).is_ok() {
                    args.extend(read(file, given, |key| JOIN_OPTIONS.contains(&key))?);
                }
            }
        }
        _ => {}
    }
    help::parse(args)
}

/// The file that `--config` names, or else the default one. That belongs to the machine's own node, so `--dir` turns it off.
fn file_for<'a>(given: &'a ArgMatches, default_file: &'a Path) -> Option<&'a Path> {
    if let Some(named) = given.get_one::<PathBuf>("config") {
        return Some(named);
    }
    let uses_default = !is_given(given, "dir") && default_file.exists();
    uses_default.then_some(default_file)
}

/// Whether the command line or the environment sets an option.
fn is_given(given: &ArgMatches, id: &str) -> bool {
    let is_option_of_command = given.try_contains_id(id).is_ok();
    is_option_of_command
        && matches!(
            given.value_source(id),
            Some(ValueSource::CommandLine | ValueSource::EnvVariable)
        )
}

/// The file's wanted settings as arguments, without the options that are already given.
fn read(
    file: &Path,
    given: &ArgMatches,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<OsString>, clap::Error> {
    let wrong = |problem: String| {
        clap::Error::raw(ErrorKind::ValueValidation, format!("{}{problem}\n", file.display()))
    };
    let text =
        fs::read_to_string(file).map_err(|error| wrong(format!(" cannot be read: {error}")))?;
    let table = DeTable::parse(&text).map_err(|error| {
        wrong(format!("{} {}", line(&text, error.span().map_or(0, |at| at.start)), error.message()))
    })?;

    let mut args = Vec::new();
    for (key, value) in table.get_ref().iter().filter(|(key, _)| is_wanted(key.get_ref())) {
        let at = |problem: String| wrong(format!("{} {problem}", line(&text, key.span().start)));
        let Setting { id, arguments } = convert(key.get_ref(), value.get_ref()).map_err(at)?;
        if !is_given(given, &id) {
            // Earlier releases accept this, so it is not an error.
            if id == "listen" && arguments.is_empty() {
                anstream::eprintln!(
                    "warning: {}{} `listen = []` has no effect, so the node listens on all IPv4 interfaces; to accept no \
                     connections from other machines, set listen = [\"/ip4/127.0.0.1/tcp/8378\"]",
                    file.display(),
                    line(&text, key.span().start)
                );
            }
            args.extend(arguments.into_iter().map(OsString::from));
        }
    }
    Ok(args)
}

/// The place of a byte offset for an error message, such as `, line 3:`.
fn line(text: &str, at: usize) -> String {
    format!(", line {}:", text.bytes().take(at).filter(|&byte| byte == b'\n').count() + 1)
}

/// One of the file's settings, as the command line would give it.
struct Setting {
    /// Clap's ID of its option.
    id: String,
    /// One for each value. Empty for a flag that is off.
    arguments: Vec<String>,
}

/// Converts one setting. An error is the problem, without its place in the file.
fn convert(key: &str, value: &DeValue<'_>) -> Result<Setting, String> {
    let mut program = Cli::command();
    program.build();
    let run =
        program.find_subcommand("run").ok_or("internal error: the run command is not defined")?;
    let known = run.get_arguments().find(|option| option.get_long() == Some(key));
    let Some(option) = known.filter(|option| is_setting(option)) else {
        return Err(match suggestion(key) {
            Some(meant) => format!("unknown setting {key:?}; did you mean {meant:?}?"),
            None => format!("unknown setting {key:?}; see `fasti run --help`"),
        });
    };

    let id = option.get_id().to_string();
    if let ArgAction::SetTrue = option.get_action() {
        let DeValue::Boolean(is_on) = value else {
            return Err(format!("{key} must be true or false"));
        };
        let flag = is_on.then(|| format!("--{key}"));
        return Ok(Setting { id, arguments: Vec::from_iter(flag) });
    }
    let texts = match value {
        DeValue::String(text) => vec![text.to_string()],
        DeValue::Integer(number) if number.radix() == 10 => vec![number.as_str().to_owned()],
        DeValue::Array(all) if matches!(option.get_action(), ArgAction::Append) => all
            .iter()
            .map(|item| item.get_ref().as_str().map(String::from))
            .collect::<Option<_>>()
            .ok_or_else(|| format!("{key} must be a list of strings, such as [\"…\", \"…\"]"))?,
        _ => return Err(format!("{key} must be a string, such as {key} = \"…\"")),
    };
    let args: Vec<String> = texts.iter().map(|text| format!("--{key}={text}")).collect();
    check(&args)?;
    Ok(Setting { id, arguments: args })
}

/// Whether the file may set an option. These ones concern a single invocation, or name the file itself.
fn is_setting(option: &clap::Arg) -> bool {
    !matches!(option.get_id().as_str(), "config" | "check" | "json" | "yes" | "help" | "version")
}

/// Validates one option's values. Other options that it requires are checked later, with the whole command line.
fn check(args: &[String]) -> Result<(), String> {
    let line = ["fasti", "run"].into_iter().chain(args.iter().map(String::as_str));
    match Cli::try_parse_from(line) {
        // The environment may have its own mistakes.
        Err(error)
            if matches!(error.kind(), ErrorKind::InvalidValue | ErrorKind::ValueValidation)
                && is_about(&error, args) =>
        {
            let text = error.to_string();
            let message = text.strip_prefix("error: ").unwrap_or(&text);
            let first_paragraph = message.split("\n\n").next().unwrap_or_default();
            Err(first_paragraph.split_whitespace().collect::<Vec<_>>().join(" "))
        }
        _ => Ok(()),
    }
}

/// Whether an error concerns one of these arguments. One that names no option is assumed to.
fn is_about(error: &clap::Error, args: &[String]) -> bool {
    let Some(ContextValue::String(option)) = error.get(ContextKind::InvalidArg) else {
        return true;
    };
    let name = option.split(' ').next();
    args.iter().any(|arg| arg.split('=').next() == name)
}

/// Clap's suggestion for a misspelled setting.
fn suggestion(key: &str) -> Option<String> {
    let error = Cli::try_parse_from(["fasti", "run", &format!("--{key}")]).err()?;
    match error.get(ContextKind::SuggestedArg)? {
        ContextValue::String(option) => Some(option.trim_start_matches('-').to_owned()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::args::{Call, LogFormat, RunArgs};

    /// What a file and a command line say together.
    fn parse(text: &str, line: &str) -> Result<Cli, String> {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("fasti.toml");
        fs::write(&file, text).unwrap();
        let args = ["fasti"].into_iter().chain(line.split_whitespace()).map(OsString::from);
        parse_with(args.collect(), &file).map_err(|error| error.to_string())
    }

    fn run(text: &str, line: &str) -> RunArgs {
        match parse(text, line).unwrap().call {
            Call::Run(run) => *run,
            other => panic!("{other:?}"),
        }
    }

    /// What may stand in the file.
    fn options() -> Vec<clap::Arg> {
        let mut program = Cli::command();
        program.build();
        let run = program.find_subcommand("run").unwrap();
        run.get_arguments().filter(|option| is_setting(option)).cloned().collect()
    }

    #[test]
    fn the_command_line_comes_before_the_file_and_the_file_before_defaults() {
        let text = "http = '0.0.0.0:1'\nlisten = ['/ip4/0.0.0.0/tcp/1', '/ip6/::/tcp/1']\nno-mdns = true\n\
                    log-format = 'json'\ndir = '/srv/fasti'";
        let of_file = run(text, "run");
        assert_eq!((of_file.http.port(), of_file.listen.len(), of_file.no_mdns), (1, 2, true));
        assert_eq!(of_file.log_format, LogFormat::Json);
        assert_eq!(parse(text, "run").unwrap().dir, Some("/srv/fasti".into()));
        let given = run(text, "run --http 127.0.0.1:2 --listen /ip4/127.0.0.1/tcp/2");
        assert_eq!((given.http.port(), given.listen.len(), given.no_mdns), (2, 1, true));
        assert_eq!(run("", "run").http.port(), 8377);
        assert!(!run("no-mdns = false", "run").no_mdns);
    }

    #[test]
    fn joining_reads_only_the_proxy_options() {
        let text = "proxy = 'http://proxy:3128'\nno-proxy = ['example.org']\nhttp = 'invalid'";
        let proxy = |line| match parse(text, line).unwrap().call {
            Call::Join { proxy, .. } => format!("{:?} {:?}", proxy.proxy, proxy.no_proxy),
            other => panic!("{other:?}"),
        };
        let from_file = proxy("join TICKET");
        assert!(from_file.contains("proxy:3128") && from_file.contains("example.org"));
        assert!(proxy("join TICKET --proxy other:1").contains("other:1"));
        assert!(!proxy("join TICKET --dir elsewhere").contains("proxy:3128"));
    }

    #[test]
    fn an_invalid_proxy_is_not_repeated() {
        let in_file = parse("\nproxy = 'socks5://ann:hunter2@proxy:1'", "run").unwrap_err();
        assert!(in_file.contains("line 2") && in_file.contains("only http://"), "{in_file}");
        let as_flag = parse("", "run --proxy http://ann:hunter2/@proxy:1").unwrap_err();
        assert!(as_flag.contains("percent-encoded"), "{as_flag}");
        assert!(!in_file.contains("hunter2") && !as_flag.contains("hunter2"));
    }

    #[test]
    fn numbers_need_no_quotes() {
        assert_eq!(run("cache-mb = 64", "run").cache_mb, 64);
        assert_eq!(run("cache-mb = 1_024", "run").cache_mb, 1024);
    }

    #[test]
    fn a_node_elsewhere_is_not_run_by_the_file_of_this_machine_unless_told() {
        let text = "http = '0.0.0.0:1'";
        assert_eq!(run(text, "run --dir elsewhere").http.port(), 8377);
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("other.toml");
        fs::write(&file, "http = '127.0.0.1:3'").unwrap();
        let line = format!("run --dir elsewhere --config {}", file.display());
        assert_eq!(run(text, &line).http.port(), 3);
    }

    #[test]
    fn what_belongs_together_may_be_said_in_two_places() {
        let run = run("tls-key = 'key.pem'", "run --tls-cert cert.pem");
        assert_eq!((run.tls_cert, run.tls_key), (Some("cert.pem".into()), Some("key.pem".into())));
        assert!(parse("tls-key = 'key.pem'", "run").unwrap_err().contains("--tls-cert"));
    }

    #[test]
    fn what_is_wrong_is_said_with_its_line_and_what_is_right() {
        for (text, expected) in [
            ("\nhtp = ''", "line 2: unknown setting \"htp\"; did you mean \"http\"?"),
            (
                "http_name = ['a']",
                "line 1: unknown setting \"http_name\"; did you mean \"http-name\"?",
            ),
            ("colour = 'red'", "unknown setting \"colour\"; see `fasti run --help`"),
            ("[run]\nhttp = ''", "unknown setting \"run\""),
            ("check = true", "unknown setting \"check\""),
            ("config = 'x'", "unknown setting \"config\""),
            ("no-mdns = 'yes'", "no-mdns must be true or false"),
            ("http = true", "http must be a string, such as http = \"…\""),
            ("http = 8377", "line 1: invalid value '8377' for '--http <ADDR>'"),
            ("http = '8377'", "line 1: invalid value '8377' for '--http <ADDR>'"),
            ("listen = ['0.0.0.0:8378']", "expected a multiaddress such as /ip4/0.0.0.0/tcp/8378"),
            ("peer-address = ['hub']", "expected HOST:PORT"),
            ("peer-address = ['Hub=hub']", "expected HOST:PORT"),
            ("listen = [1]", "listen must be a list of strings"),
            ("log-format = 'xml'", "[possible values: human, json]"),
            ("no-mdns = true\nhttp = ", "line 2: "),
        ] {
            let said = parse(text, "run").unwrap_err();
            assert!(said.contains(expected), "{text}: {said}");
            assert!(said.contains("fasti.toml"), "{said}");
        }
        let said = parse("", "run --config nowhere.toml").unwrap_err();
        assert!(said.contains("nowhere.toml cannot be read"), "{said}");
    }

    #[test]
    fn every_option_has_its_variable_and_its_line_in_the_packaged_file() {
        const PACKAGED: &str = include_str!("../../packaging/fasti.toml");
        let mut lines = BTreeSet::new();
        for line in PACKAGED.lines() {
            let line = line.strip_prefix('#').unwrap_or(line);
            let Some((key, _)) = line.split_once(" = ").filter(|(key, _)| !key.contains(' '))
            else {
                continue;
            };
            // Each by itself, as some exclude others.
            let table = DeTable::parse(line).unwrap_or_else(|error| panic!("{line}: {error}"));
            convert(key, table.get_ref()[key].get_ref()).unwrap_or_else(|error| panic!("{error}"));
            assert!(lines.insert(key.to_owned()), "{key} is there twice");
        }
        for option in options() {
            let name = option.get_long().unwrap();
            assert!(lines.remove(name), "{name} has no line");
            let variable = format!("FASTI_{}", name.to_uppercase().replace('-', "_"));
            assert_eq!(option.get_env(), Some(variable.as_ref()), "{name}");
        }
        assert!(lines.is_empty(), "{lines:?}");
        let run = run(PACKAGED, "run");
        assert_eq!(run.http.port(), 8377);
    }
}
