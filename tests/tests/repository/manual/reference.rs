//! Generates docs/reference from the command-line definitions and the OpenAPI description, and fails if a page is stale.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use clap::{Arg, ArgAction, Command};
use serde_json::Value;

use super::links::anchor;

const REGENERATE: &str = "FASTI_UPDATE_DOCS=1 .ci/test --test manual reference";

/// The limit of most request bodies, which the API reference states once.
const USUAL_BODY_LIMIT: &str = "256 KiB";

/// The sections of the API reference, each with its resources: a path's first segment after any `/v1`.
const AREAS: [(&str, &str); 10] = [
    (
        "Policies and reports",
        "publish policies documents duties policy-settings policy-spans four-eyes report",
    ),
    (
        "Events and calendars",
        "events edits search undo calendars conflicts merge stream changes import export",
    ),
    ("Resources and bookings", "resources bookings availability"),
    ("Subscriptions and deliveries", "subscriptions systems sync-preview deliveries"),
    ("Tokens", "tokens"),
    ("Feeds", "feeds automerge"),
    ("Users and sessions", "users people me privacy passwords credentials session sign-on"),
    ("Offices", "members offices invite tickets successor level"),
    ("Retention and erasure", "retention erasures records"),
    ("Node", "status doctor healthz readyz metrics openapi.json backup restore faults"),
];

#[test]
fn the_reference_is_up_to_date() {
    let mut fasti = fasti_node::args::command().disable_help_subcommand(true);
    fasti.build();
    let pages = [("cli", cli(&fasti)), ("configuration", configuration(&fasti)), ("api", api())];
    for (name, text) in pages {
        let text = format!("<!-- Generated; do not edit. To update: {REGENERATE} -->\n\n{text}");
        let path = super::repository().join(format!("docs/reference/{name}.md"));
        if std::env::var_os("FASTI_UPDATE_DOCS").is_some() {
            fs::write(&path, &text).unwrap();
        }
        let is_current = fs::read_to_string(path).is_ok_and(|page| page == text);
        assert!(is_current, "docs/reference/{name}.md is stale. Run: {REGENERATE}");
    }
}

/// An argument of a command, or a parameter of a route.
struct Input {
    name: String,
    row: String,
    /// Whether the row is printed even if an earlier section has it.
    always_shown: bool,
}

/// The tables of inputs on one page. A row that an earlier section has becomes a link to that section.
struct InputTables {
    header: &'static str,
    anchors_by_row: BTreeMap<String, String>,
}

impl InputTables {
    fn new(header: &'static str) -> Self {
        Self { header, anchors_by_row: BTreeMap::new() }
    }

    /// The table and the links for the section with this heading.
    fn render(&mut self, heading: &str, inputs: impl Iterator<Item = Input>) -> String {
        let mut rows = String::new();
        let mut links = Vec::new();
        let own = anchor(heading);
        for Input { name, row, always_shown } in inputs {
            let first = self.anchors_by_row.entry(row.clone()).or_insert_with(|| own.clone());
            if always_shown || *first == own {
                rows += &row;
            } else {
                links.push(format!("[`{name}`](#{first})"));
            }
        }
        let mut text = String::new();
        if !rows.is_empty() {
            let _ = write!(text, "\n{}\n{rows}", self.header);
        }
        if !links.is_empty() {
            let verb = if rows.is_empty() { "Takes" } else { "Also takes" };
            let _ = writeln!(text, "\n{verb} {}.", links.join(", "));
        }
        text
    }
}

fn cli(fasti: &Command) -> String {
    let mut page = "# Command-line reference\n\n\
        Every command accepts `--help` and the options below. The exit status is 0 on success, 1 on failure and 2 for invalid \
        usage. An argument that several commands share is described under the first one, and the others link to it.\n"
        .to_owned();
    let mut tables = InputTables::new("| Argument | Description |\n|---|---|");
    let global = fasti.get_arguments().filter(|arg| arg.is_global_set());
    page += &tables.render("Command-line reference", global.map(argument));
    let names = fasti.get_subcommands().map(Command::get_name);
    let links: Vec<String> = names.map(|name| format!("[`{name}`](#fasti-{name})")).collect();
    let _ = writeln!(page, "\nCommands: {}.", links.join(", "));
    fasti.get_subcommands().for_each(|command| describe(command, "##", &mut tables, &mut page));
    page
}

fn describe(command: &Command, level: &str, tables: &mut InputTables, page: &mut String) {
    let heading = command.get_bin_name().unwrap();
    let _ = writeln!(page, "\n{level} {heading}");
    let about = command.get_long_about().or(command.get_about()).unwrap().to_string();
    for paragraph in about.split("\n\n") {
        let _ = match paragraph.strip_prefix("  ") {
            // A group's examples repeat those of its subcommands and of the guides.
            Some(_) if command.is_subcommand_required_set() => continue,
            Some(examples) => writeln!(page, "\n```text\n{}\n```", examples.replace("\n  ", "\n")),
            None => writeln!(page, "\n{}.", paragraph.trim_end_matches('.')),
        };
    }
    let usage = command.clone().render_usage().to_string();
    let forms: Vec<&str> = usage.trim_start_matches("Usage:").lines().map(str::trim).collect();
    let adds_to_heading = |form: &&str| {
        !matches!(form.trim_start_matches(heading), " [OPTIONS]" | " [OPTIONS] <COMMAND>")
    };
    if forms.iter().any(adds_to_heading) {
        let _ = writeln!(page, "\nUsage: `{}`", forms.join("` or `"));
    }
    for alias in command.get_visible_aliases() {
        let _ = writeln!(page, "\nAlias: `{alias}`");
    }
    if command.get_name() == "run" {
        *page += "\nSee the [configuration reference](configuration.md) for its options.\n";
    } else {
        let is_own = |arg: &&Arg| !arg.is_global_set() && arg.get_id() != "help";
        *page += &tables.render(heading, command.get_arguments().filter(is_own).map(argument));
    }
    command.get_subcommands().for_each(|subcommand| describe(subcommand, "###", tables, page));
}

fn argument(arg: &Arg) -> Input {
    let short = arg.get_short().map(|short| format!("`-{short}`, ")).unwrap_or_default();
    Input {
        name: arg.to_string(),
        row: format!("| {short}`{arg}` | {} |\n", help(arg)),
        always_shown: false,
    }
}

/// An argument's help with its possible and default values, as a table cell.
fn help(arg: &Arg) -> String {
    let mut text = cell(&arg.get_long_help().or(arg.get_help()).unwrap().to_string());
    if !arg.get_action().takes_values() {
        return text;
    }
    let values: Vec<_> =
        arg.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect();
    if !values.is_empty() && !arg.is_hide_possible_values_set() {
        let _ = write!(text, " [values: `{}`]", values.join("`, `"));
    }
    for default in arg.get_default_values().iter().filter(|_| !arg.is_hide_default_value_set()) {
        let _ = write!(text, " [default: `{}`]", default.display());
    }
    text
}

fn cell(text: &str) -> String {
    let paragraphs: Vec<&str> = text.split("\n\n").map(|text| text.trim_end_matches('.')).collect();
    paragraphs.join(". ").replace('\n', " ").replace('|', "\\|")
}

fn configuration(fasti: &Command) -> String {
    let mut page = "# Configuration reference\n\n\
        Each option of `fasti run` can be set in three places, in order of precedence:\n\n\
        1. The command line: `--http 0.0.0.0:8377`.\n\
        2. The environment: `FASTI_HTTP=0.0.0.0:8377`.\n\
        3. The TOML configuration file: `http = \"0.0.0.0:8377\"`.\n\n\
        A key in the file is the option's name without the leading dashes. Switches take `true` or `false`, and repeatable options \
        also take an array. All other values are strings or whole numbers. Unknown keys are errors, and so is `config`. \
        [Configuring a node](../running.md) has examples.\n\n\
        | Option | Environment variable | Description |\n|---|---|---|\n"
        .to_owned();
    for arg in fasti.find_subcommand("run").unwrap().get_arguments() {
        let Some(variable) = arg.get_env() else { continue };
        let list = match (arg.get_action(), arg.get_value_delimiter()) {
            (ArgAction::Append, Some(delimiter)) => format!(", separated by `{delimiter}`"),
            _ => String::new(),
        };
        let _ = writeln!(page, "| `{arg}` | `{}`{list} | {} |", variable.display(), help(arg));
    }
    page
}

fn api() -> String {
    let description: Value = serde_json::from_str(fasti_api::openapi_description()).unwrap();
    let mut paths: Vec<_> = description["paths"].as_object().unwrap().iter().collect();
    paths.sort_by_key(|(path, _)| area(path));
    let mut tables = InputTables::new("| Parameter | Description |\n|---|---|");
    let mut sections = AREAS.map(|(title, _)| format!("\n## {title}\n"));
    for (path, methods) in paths {
        for (method, described) in methods.as_object().unwrap() {
            let heading = format!("`{} {path}`", method.to_uppercase());
            sections[area(path)] += &operation(&heading, described, &mut tables);
        }
    }
    format!(
        "# HTTP API reference\n\n{}\n\n\
         A parameter is optional and in the query, unless its row says otherwise. \
         One that several routes share is described under the first one, and the others link to it. \
         A body has at most {USUAL_BODY_LIMIT}, unless its route states another limit.\n\n\
         The description at `/v1/openapi.json` adds the request and response schemas. \
         [HTTP API](../http.md) has examples.\n\n{}\n{}",
        description["info"]["description"].as_str().unwrap(),
        AREAS.map(|(title, _)| format!("- [{title}](#{})", anchor(title))).join("\n"),
        sections.concat()
    )
}

/// The position in `AREAS` of a path's section.
fn area(path: &str) -> usize {
    let resource = path.trim_start_matches("/v1").split('/').nth(1).unwrap();
    let area = AREAS.iter().position(|(_, names)| names.split(' ').any(|name| name == resource));
    area.unwrap_or_else(|| panic!("add {resource:?} to AREAS"))
}

fn operation(heading: &str, operation: &Value, tables: &mut InputTables) -> String {
    let role = operation["security"][1]["password"][0].as_str().unwrap_or("none");
    let summary = operation["summary"].as_str().unwrap();
    let mut text = format!("\n### {heading}\n\n{summary}. Required role: {role}.\n");
    if let Some(details) = operation["description"].as_str() {
        let _ = writeln!(text, "\n{details}");
    }
    let parameters = operation["parameters"].as_array().unwrap();
    text += &tables.render(heading, parameters.iter().filter_map(parameter));
    if let Some(body) = operation.get("requestBody") {
        let _ = writeln!(text, "\n{}", request_body(body));
    }
    text
}

/// Returns `None` for a path parameter without a description, which the heading already shows.
fn parameter(parameter: &Value) -> Option<Input> {
    let name = parameter["name"].as_str().unwrap();
    let location = parameter["in"].as_str().unwrap();
    let description = cell(parameter["description"].as_str().unwrap_or_default());
    if location == "path" && description.is_empty() {
        return None;
    }
    let is_required = parameter["required"] == true;
    let note = match (location, is_required) {
        ("query", false) => String::new(),
        ("query", true) => " (required)".to_owned(),
        ("header", true) => " (required header)".to_owned(),
        _ => format!(" ({location})"),
    };
    Some(Input {
        name: name.to_owned(),
        row: format!("| `{name}`{note} | {description} |\n"),
        always_shown: is_required && location != "path",
    })
}

fn request_body(body: &Value) -> String {
    let label = if body["required"] == true { "Body" } else { "Optional body" };
    let types: Vec<_> = body["content"].as_object().unwrap().keys().cloned().collect();
    let mut text = format!("{label}: `{}`.", types.join("`, `"));
    let description = cell(body["description"].as_str().unwrap());
    if description != format!("At most {USUAL_BODY_LIMIT}") {
        let _ = write!(text, " {description}.");
    }
    text
}
