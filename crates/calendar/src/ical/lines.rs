//! The syntax of content lines and components (RFC 5545, 3.1 and 3.6). Each line keeps its original text.

mod unfolding;

use std::borrow::Cow;
use std::fmt::Write as _;

use vparser::{ContentLine, ParamIter, Parser};

use self::unfolding::{decode, unfolded};

/// How deep components may be nested.
const DEPTH_MAX: usize = 8;
/// The longest content line. It exceeds the limit for events, so that a large attachment is replaced with a note.
const LINE_BYTES_MAX: usize = 32 << 20;

/// An iCalendar content line: a property name, its parameters and its value (RFC 5545, section 3.1).
///
/// Parsing converts property and parameter names to uppercase. The other methods do not, so pass them uppercase names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The whole line, unfolded.
    pub text: String,
    /// The property name, in uppercase.
    pub name: String,
    /// Names in capitals; values without their quotes.
    params: Vec<(String, Vec<String>)>,
    /// The raw value, with its escapes.
    pub value: String,
}

/// An iCalendar component: the lines between a BEGIN and its END (RFC 5545, section 3.6).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Component {
    /// The name in uppercase, such as `VEVENT`.
    pub name: String,
    /// The content lines, without those of nested components.
    pub lines: Vec<Line>,
    /// Its nested components.
    pub components: Vec<Component>,
    /// Where it begins in the file, counted from 1.
    pub(crate) at: usize,
}

/// What is wrong with the syntax, and in which line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BadLine {
    pub(crate) at: usize,
    pub(crate) reason: String,
}

/// Whether a line has a colon outside quoted parameters. The value after it may be empty.
fn has_value(text: &str) -> bool {
    let mut is_quoted = false;
    text.bytes().any(|byte| {
        is_quoted ^= byte == b'"';
        byte == b':' && !is_quoted
    })
}

/// The parts of a line that [`Line::parse`] accepts, as they are written. It copies nothing.
pub(super) fn split(text: &str) -> Option<ContentLine<'_>> {
    let line = Parser::new(text).next()?;
    let name = line.name();
    let is_name = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
    let is_line = has_value(text) && !name.is_empty() && name.bytes().all(is_name);
    is_line.then_some(line)
}

impl Line {
    /// Parses one unfolded line. Returns `None` if it has no valid name, or no colon before its value.
    pub fn parse(text: &str) -> Option<Self> {
        let line = split(text)?;
        let params = line.params();
        let params = ParamIter::new(&params)
            .map(|param| (param.name().to_ascii_uppercase(), values_of(param.value())))
            .collect();
        let (name, value) = (line.name().to_ascii_uppercase(), line.value().into_owned());
        Some(Self { text: text.to_owned(), name, params, value })
    }

    /// Builds a line from an already escaped value. It omits empty parameters, and the value's control characters
    /// except tabs.
    pub fn new(name: &str, params: &[(&str, &str)], value: &str) -> Self {
        let text = Self::text_of(name, params, value);
        let params: Vec<(String, Vec<String>)> = params
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| ((*name).to_owned(), vec![(*value).to_owned()]))
            .collect();
        Self { text, name: name.to_owned(), params, value: without_controls(value).into_owned() }
    }

    /// The text of the line that [`Self::new`] builds.
    pub(super) fn text_of(name: &str, params: &[(&str, &str)], value: &str) -> String {
        let params = params.iter().filter(|(_, value)| !value.is_empty());
        let params_bytes: usize =
            params.clone().map(|(name, value)| ";=".len() + name.len() + value.len()).sum();
        let mut text = String::with_capacity(name.len() + params_bytes + ":".len() + value.len());

        text.push_str(name);
        for (name, value) in params {
            text.extend([";", *name, "=", &*quoted(value)]);
        }
        text.push(':');
        text + &*without_controls(value)
    }

    /// Sets a parameter, or removes it if `value` is empty. If it already has this value, the line keeps its original
    /// text.
    pub fn set(&mut self, name: &str, value: &str) {
        if self.param(name).unwrap_or_default() == value {
            return;
        }
        self.params.retain(|(own, _)| own != name);
        if !value.is_empty() {
            self.params.push((name.to_owned(), vec![value.to_owned()]));
        }
        self.text.clone_from(&self.name);
        for (name, values) in &self.params {
            let values: Vec<Cow<'_, str>> = values.iter().map(|value| quoted(value)).collect();
            let _ = write!(self.text, ";{name}={}", values.join(","));
        }
        let _ = write!(self.text, ":{}", self.value);
    }

    /// The first value of a parameter.
    pub fn param(&self, name: &str) -> Option<&str> {
        self.params_of(name).next()
    }

    /// The TZID parameter, including any commas that should have been quoted.
    pub(crate) fn tzid(&self) -> Option<String> {
        let name = self.params_of("TZID").collect::<Vec<_>>().join(",");
        (!name.trim().is_empty()).then_some(name)
    }

    /// The values of a parameter.
    pub fn params_of(&self, name: &str) -> impl Iterator<Item = &str> {
        let found = self.params.iter().filter(move |(own, _)| own == name);
        found.flat_map(|(_, values)| values).map(String::as_str)
    }
}

impl Component {
    /// Creates an empty component.
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), lines: Vec::new(), components: Vec::new(), at: 0 }
    }

    /// The first line with this property name, which must be in uppercase.
    pub fn line(&self, name: &str) -> Option<&Line> {
        self.lines_of(name).next()
    }

    /// All lines with this property name, which must be in uppercase.
    pub fn lines_of(&self, name: &str) -> impl Iterator<Item = &Line> {
        self.lines.iter().filter(move |line| line.name == name)
    }

    /// Its SEQUENCE, which is 0 by default.
    pub(crate) fn sequence(&self) -> u64 {
        self.line("SEQUENCE").and_then(|line| line.value.trim().parse().ok()).unwrap_or(0)
    }

    /// Adds a line without parameters. The value must already be escaped.
    pub fn put(&mut self, name: &str, value: &str) {
        self.lines.push(Line::new(name, &[], value));
    }

    /// All its lines, with BEGIN and END.
    pub(crate) fn texts(&self) -> Vec<String> {
        let mut texts = vec![format!("BEGIN:{}", self.name)];
        texts.extend(self.lines.iter().map(|line| line.text.clone()));
        texts.extend(self.components.iter().flat_map(Self::texts));
        texts.push(format!("END:{}", self.name));
        texts
    }

    /// Returns the output of [`Self::write`] as a string.
    pub fn text(&self) -> String {
        let mut text = String::new();
        self.write(&mut text);
        text
    }

    /// Appends the component to `out`, with folded lines and CRLF line endings.
    pub fn write(&self, out: &mut String) {
        fold(&["BEGIN:", &self.name].concat(), out);
        for line in &self.lines {
            fold(&line.text, out);
        }
        for component in &self.components {
            component.write(out);
        }
        fold(&["END:", &self.name].concat(), out);
    }
}

/// A value without its control characters, except tabs.
fn without_controls(value: &str) -> Cow<'_, str> {
    let is_omitted = |c: char| c.is_control() && c != '\t';
    if value.contains(is_omitted) { value.replace(is_omitted, "").into() } else { value.into() }
}

/// Lines longer than 75 bytes go on in the next one, after a space.
fn fold(text: &str, out: &mut String) {
    let mut rest = text;
    let mut room = 75;
    while rest.len() > room {
        let (fitting, remainder) = rest.split_at(rest.floor_char_boundary(room));
        out.extend([fitting, "\r\n "]);
        rest = remainder;
        room = 74;
    }
    out.extend([rest, "\r\n"]);
}

/// Splits a parameter's values at the commas outside quotes.
fn values_of(text: &str) -> Vec<String> {
    if !text.contains(['"', ',']) {
        return vec![unescaped(text.to_owned())];
    }
    let mut in_quotes = false;
    let is_separator = |c: char| {
        in_quotes ^= c == '"';
        c == ',' && !in_quotes
    };
    text.split(is_separator).map(|value| unescaped(value.replace('"', ""))).collect()
}

/// Decodes the escapes `^n`, `^^` and `^'` in a parameter's value (RFC 6868).
fn unescaped(value: String) -> String {
    if !value.contains('^') {
        return value;
    }
    let mut plain = String::new();
    let mut chars = value.chars().peekable();
    while let Some(c) = chars.next() {
        let known = match (c, chars.peek()) {
            ('^', Some('n' | 'N')) => Some('\n'),
            ('^', Some('^')) => Some('^'),
            ('^', Some('\'')) => Some('"'),
            _ => None,
        };
        plain.push(known.unwrap_or(c));
        if known.is_some() {
            chars.next();
        }
    }
    plain
}

/// A parameter's value as it is written: RFC 6868, and quotes where they are needed.
fn quoted(value: &str) -> Cow<'_, str> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b" -./@_".contains(&byte);
    if value.bytes().all(is_plain) {
        return value.into();
    }
    let mut text = String::with_capacity(value.len());
    for c in value.chars() {
        match c {
            '^' => text.push_str("^^"),
            '\n' => text.push_str("^n"),
            '"' => text.push_str("^'"),
            c if c.is_control() => {}
            c => text.push(c),
        }
    }
    if text.contains([',', ';', ':']) { format!("\"{text}\"").into() } else { text.into() }
}

/// Parses a file. Returns its top-level components and its syntax errors.
pub(crate) fn components(bytes: &[u8]) -> (Vec<Component>, Vec<BadLine>) {
    let mut done = Vec::new();
    let mut bad = Vec::new();
    let mut open: Vec<Component> = Vec::new();
    for (at, undecoded) in unfolded(bytes) {
        let line = match decode(&undecoded) {
            Ok(text) if text.trim().is_empty() => continue,
            Ok(text) => Line::parse(&text).ok_or_else(|| syntax_error(&text)),
            Err(unreadable) => Err(unreadable.to_string()),
        };
        let line = match line {
            Ok(line) => line,
            Err(reason) => {
                bad.push(BadLine { at, reason });
                continue;
            }
        };
        match &*line.name {
            "BEGIN" if open.len() >= DEPTH_MAX => {
                bad.push(BadLine {
                    at,
                    reason: format!("components nested deeper than {DEPTH_MAX}"),
                });
            }
            "BEGIN" => {
                let name = line.value.trim().to_ascii_uppercase();
                open.push(Component { at, ..Component::new(&name) });
            }
            "END" => {
                let name = line.value.trim().to_ascii_uppercase();
                let Some(place) = open.iter().rposition(|component| component.name == name) else {
                    bad.push(BadLine { at, reason: format!("END:{name} has no matching BEGIN") });
                    continue;
                };
                bad.extend(open.drain(place + 1..).map(|unfinished| missing_end(&unfinished)));
                let Some(finished) = open.pop() else { continue };
                match open.last_mut() {
                    Some(parent) => parent.components.push(finished),
                    None => done.push(finished),
                }
            }
            _ => match open.last_mut() {
                Some(component) => component.lines.push(line),
                None => {
                    bad.push(BadLine {
                        at,
                        reason: "the line is outside any BEGIN and END".into(),
                    });
                }
            },
        }
    }
    for unfinished in open {
        bad.push(missing_end(&unfinished));
        // The complete components of a truncated file still count.
        done.extend(unfinished.components);
    }
    (done, bad)
}

fn missing_end(component: &Component) -> BadLine {
    BadLine { at: component.at, reason: format!("BEGIN:{} has no matching END", component.name) }
}

fn syntax_error(text: &str) -> String {
    let start: String = text.chars().take(40).collect();
    format!("expected NAME:VALUE, found {start:?}")
}
