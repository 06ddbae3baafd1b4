//! Formats tables, cards and colors. [`out`] removes the colors if the output is not a terminal or `NO_COLOR` is set.

use std::borrow::Cow;
use std::io::{self, Write as _};

use anstyle::{AnsiColor, Style};
use fasti_base::error::Written;
use fasti_calendar::encoding::{is_direction_control, is_other_line_break, one_line, printable};
use fasti_policy::Effects;
use jiff::Timestamp;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr as _;

use super::client::read;
use super::response::WriteNotes;

pub(crate) const DRY_RUN: &str = "Dry run: nothing was changed.\n";

pub(crate) const PLAIN: Style = Style::new();
pub(crate) const BOLD: Style = Style::new().bold();
pub(crate) const DIM: Style = Style::new().dimmed();
pub(crate) const GREEN: Style = AnsiColor::Green.on_default();
pub(crate) const YELLOW: Style = AnsiColor::Yellow.on_default();
pub(crate) const RED: Style = AnsiColor::Red.on_default();
pub(crate) const BOLD_RED: Style = AnsiColor::Red.on_default().bold();

/// A text in a [`table`] or a [`card`], with its style.
pub(crate) struct Cell {
    text: String,
    style: Style,
}

pub(crate) fn cell(text: impl AsRef<str>) -> Cell {
    styled(text, PLAIN)
}

pub(crate) fn styled(text: impl AsRef<str>, style: Style) -> Cell {
    Cell { text: clean(text.as_ref()), style }
}

/// A text for a [`card`], which keeps its tabs and line breaks.
pub(crate) fn paragraphs(text: &str) -> Cell {
    Cell { text: clean_lines(text), style: PLAIN }
}

/// Prints to standard output. A closed pipe, as after `| head`, is no error.
pub(crate) fn out(text: &str) -> io::Result<()> {
    let mut out = anstream::stdout().lock();
    match out.write_all(escaped(text).as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        done => done,
    }
}

/// Writes direction controls and unusual line breaks as JSON escapes, which programs decode to the same text and terminals do not obey.
pub(crate) fn escaped(text: &str) -> Cow<'_, str> {
    // CSV and iCalendar end their lines with carriage returns.
    let is_unsafe = |c: char| match c {
        '\r' => false,
        _ => is_direction_control(c) || is_other_line_break(c),
    };
    if !text.contains(is_unsafe) {
        return text.into();
    }
    let escape = |c: char| match is_unsafe(c) {
        true => format!("\\u{:04x}", u32::from(c)),
        false => c.to_string(),
    };
    text.chars().map(escape).collect()
}

/// Columns under their names.
pub(crate) fn table<const N: usize>(names: [&str; N], rows: Vec<[Cell; N]>) -> String {
    let rows: Vec<[Cell; N]> =
        std::iter::once(names.map(|name| styled(name, BOLD))).chain(rows).collect();
    let width =
        |column: usize| rows.iter().map(|row| row[column].text.width()).max().unwrap_or_default();
    let widths: [usize; N] = std::array::from_fn(width);
    let mut out = String::new();
    for row in &rows {
        for (column, Cell { text, style }) in row.iter().enumerate() {
            // The padding is outside of the style, and nothing pads the last column.
            let pad = if column + 1 < N { widths[column] - text.width() + 2 } else { 0 };
            out.push_str(&format!("{style}{text}{style:#}{:pad$}", ""));
        }
        out.truncate(out.trim_end_matches(' ').len());
        out.push('\n');
    }
    out
}

/// A title, and facts with their names below it.
pub(crate) fn card(title: &str, facts: Vec<(&str, Cell)>) -> String {
    let width = facts.iter().map(|(name, _)| clean(name).width()).max().unwrap_or_default();
    let mut out = format!("{BOLD}{}{BOLD:#}\n", styled(title, PLAIN).text);
    for (name, Cell { text, style }) in facts {
        let name = clean(name);
        let pad = width - name.width();
        let text = text.replace('\n', &format!("\n  {:width$}  ", ""));
        out.push_str(&format!("  {DIM}{name}{:pad$}{DIM:#}  {style}{text}{style:#}\n", ""));
    }
    out
}

/// A command's output: the whole response with `--json`, or else the text for the type that is read from it.
pub(crate) fn render<T: DeserializeOwned>(
    response: &Value,
    json: bool,
    text: impl FnOnce(T) -> String,
) -> anyhow::Result<String> {
    Ok(if json { pretty(response) } else { text(read(response)?) })
}

/// Like [`render`], and prints the response's warnings with the text.
pub(crate) fn render_write<T: DeserializeOwned>(
    response: &Value,
    json: bool,
    text: impl FnOnce(T) -> String,
) -> anyhow::Result<String> {
    if !json {
        warnings(response);
    }
    render(response, json, text)
}

/// Indented JSON.
pub(crate) fn pretty(value: &Value) -> String {
    format!("{value:#}\n")
}

/// Prints `{"NAME": [...]}` as [`pretty`] would, one item at a time.
pub(crate) struct JsonList {
    /// The text before the first item. `None` once that is printed.
    opening: Option<String>,
}

impl JsonList {
    pub(crate) fn new(name: &str) -> Self {
        Self { opening: Some(format!("{{\n  \"{name}\": [")) }
    }

    /// `item` is indented JSON.
    pub(crate) fn add(&mut self, item: &str) -> io::Result<()> {
        let before = self.opening.take().unwrap_or_else(|| ",".into());
        out(&format!("{before}\n    {}", item.replace('\n', "\n    ")))
    }

    pub(crate) fn end(self) -> io::Result<()> {
        let before = self.opening.unwrap_or_else(|| "\n  ".into());
        out(&format!("{before}]\n}}\n"))
    }
}

/// One fact: alone on its line, or as JSON under its name.
pub(crate) fn fact(name: &str, value: &str, json: bool) -> String {
    if json { pretty(&json!({ name: value })) } else { format!("{value}\n") }
}

/// A value for people: strings without quotes.
pub(crate) fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A value of an enum, in the API's word for it.
pub(crate) fn word(value: impl Serialize) -> String {
    plain(&json!(value))
}

/// An entry's author, such as `Ana (Denver)`.
pub(crate) fn signer(office: &str, person: Option<&str>) -> String {
    match person {
        Some(person) => format!("{person} ({office})"),
        None => office.to_owned(),
    }
}

/// Prints a response's `warnings` to standard error.
pub(crate) fn warnings(response: &Value) {
    // The write has happened, so unreadable warnings must not hide its result.
    let notes: WriteNotes = read(response).unwrap_or_default();
    for text in &notes.warnings {
        warning(text);
    }
}

pub(crate) fn warning(text: &str) {
    anstream::eprintln!("{YELLOW}warning:{YELLOW:#} {}", clean(text));
}

/// The result of writing an event or a policy.
pub(crate) fn written(response: &Value, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(response));
    }
    let Written { uid, entry, .. } = read(response)?;
    let WriteNotes { dry_run, .. } = read(response)?;
    warnings(response);

    let effects = effects(response)?;
    if dry_run {
        return Ok(effects + DRY_RUN);
    }
    let uid = clean(&uid);
    let has_no_entry = entry.0 == [0; 32];
    Ok(match has_no_entry {
        true => format!("{uid} written at this office only\n{effects}"),
        false => format!("{uid} written in entry {entry}\n{effects}"),
    })
}

/// The `effects` of a response: what the write changes about each policy.
pub(crate) fn effects(response: &Value) -> anyhow::Result<String> {
    Ok(effect_list(&read(response)?))
}

/// The effects, under the ID of each policy.
pub(crate) fn effect_list(list: &Effects) -> String {
    let mut out = String::new();
    let mut previous = None;
    for (at, line) in list.lines().iter().enumerate() {
        // A last line may count the omitted effects, and belongs to no policy.
        let policy = list.effects.get(at).map(|effect| &effect.policy);
        if let Some(id) = policy
            && policy != previous
        {
            out.push_str(&format!("{BOLD}Effects on {}{BOLD:#}\n", clean(id)));
        }
        previous = policy;
        out.push_str(&format!("  {}\n", clean(line)));
    }
    out
}

/// One line without control characters: titles come from other offices, and must not steer the terminal or forge lines.
pub(crate) fn clean(text: &str) -> String {
    one_line(text)
}

/// Like [`clean`], for a user's text that is meant to have several lines. The caller indents them.
pub(crate) fn clean_lines(text: &str) -> String {
    printable(text)
}

/// A time (milliseconds since 1970) in UTC.
pub(crate) fn time(milliseconds: i64) -> String {
    Timestamp::from_millisecond(milliseconds)
        .map_or_else(|_| "?".into(), |time| time.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
}

/// Like [`time`], and empty without a time.
pub(crate) fn optional_time(milliseconds: Option<i64>) -> String {
    milliseconds.map(time).unwrap_or_default()
}

/// How long ago a time (milliseconds since 1970) was, in its largest unit.
pub(crate) fn ago(milliseconds: i64, now: Timestamp) -> String {
    let Ok(then) = Timestamp::from_millisecond(milliseconds) else { return "?".into() };
    let seconds = now.duration_since(then).as_secs().max(0);
    let (count, unit) = match seconds {
        ..60 => (seconds, "s"),
        60..3600 => (seconds / 60, "m"),
        3600..86_400 => (seconds / 3600, "h"),
        86_400.. => (seconds / 86_400, "d"),
    };
    format!("{count}{unit} ago")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tables_are_aligned_and_cannot_steer_the_terminal() {
        let rows = vec![
            [cell("Zürich"), styled("ok", GREEN), cell("1")],
            [cell("A\u{1b}[2J\nB"), cell(""), cell("")],
        ];
        let text = anstream::adapter::strip_str(&table(["NAME", "STATE", "N"], rows)).to_string();
        assert_eq!(text, "NAME     STATE  N\nZürich   ok     1\nA\u{fffd}[2J B\n");
    }

    /// Unicode Standard Annex #11: an ideograph takes two columns, and a combining accent none.
    #[test]
    fn wide_and_combining_characters_keep_columns_aligned() {
        let plain = |text: String| anstream::adapter::strip_str(&text).to_string();
        let rows = vec![[cell("予算会議"), cell("1")], [cell("Cafe\u{301}"), cell("2")]];
        assert_eq!(
            plain(table(["TITLE", "N"], rows)),
            "TITLE     N\n予算会議  1\nCafe\u{301}      2\n"
        );

        let facts = vec![("予算", cell("1")), ("fee", cell("2"))];
        assert_eq!(plain(card("A", facts)), "A\n  予算  1\n  fee   2\n");
    }

    #[test]
    fn titles_cannot_reverse_or_forge_lines_and_right_to_left_text_stays() {
        assert_eq!(clean("a\u{202e}b\r\nc\u{2028}d\u{2067}e"), "a\u{fffd}b c de");
        for text in ["ישיבת צוות\u{200f} 2", "می\u{200c}خواهم", "اِجْتِمَاع"]
        {
            assert_eq!((&*clean(text), &*escaped(text)), (text, text));
        }
        let value = json!({ "title": "\\\u{202e}b\u{2066}" });
        let printed = escaped(&pretty(&value)).into_owned();
        assert!(printed.is_ascii(), "{printed}");
        assert_eq!(serde_json::from_str::<Value>(&printed).unwrap(), value);
    }

    #[test]
    fn times_are_told_in_their_largest_unit() {
        let now = Timestamp::from_second(1_000_000).unwrap();
        let ago = |seconds: i64| ago((1_000_000 - seconds) * 1000, now);
        assert_eq!(ago(-5), "0s ago");
        assert_eq!(ago(59), "59s ago");
        assert_eq!(ago(3600), "1h ago");
        assert_eq!(ago(200_000), "2d ago");
        assert_eq!(time(1_711_929_600_000), "2024-04-01 00:00:00Z");
    }
}
