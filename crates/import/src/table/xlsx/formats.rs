//! Applies number formats (ECMA-376, part 1, section 18.8.31) and the workbook's date system.
//!
//! A format's *code*, such as `#,##0;(#,##0)`, has up to four sections: for positive numbers, negative numbers, zero and
//! text. A date or time is stored as a *serial* number of days.
//!
//! Calamine's styles have format codes too, but give a dollar sign to currency formats whose symbol the workbook does not name.

use std::collections::BTreeMap;
use std::panic::catch_unwind;

use calamine::DataRef;
use jiff::ToSpan as _;
use jiff::civil::{Time, date};
use ssfmt::ast::{DatePart, FormatPart};
use ssfmt::{DateSystem, FormatOptions, NumberFormat};

use super::xml::{self, Node};
use crate::archive::Archive;
use crate::dates::{SERIAL_DAYS, SERIAL_EPOCH};
use crate::error::Error;
use crate::table::sheet::{Content, Details};

/// Excel allows 255 characters.
const CODE_BYTES_MAX: usize = 1024;
/// Excel allows about 250.
const FORMATS_MAX: usize = 4096;
/// The serial number of the day after 9999-12-31.
const SERIAL_END: f64 = 2_958_466.0;

/// The positions of a code's sections.
const POSITIVE: usize = 0;
const NEGATIVE: usize = 1;
const ZERO: usize = 2;
const TEXT: usize = 3;

/// Stands for `General` inside a code, which the library drops after a literal.
const GENERAL: &str = "\u{e000}";

pub(super) struct Formats {
    by_id: BTreeMap<u32, Format>,
    /// The format ID of each cell style.
    styles: Vec<u32>,
    options: FormatOptions,
}

struct Format {
    parsed: NumberFormat,
    /// Whether each section shows nothing.
    is_blank: [bool; 4],
    /// Whether it is a built-in format whose currency symbol depends on the computer's region.
    lacks_currency: bool,
}

impl Formats {
    pub(super) fn read(archive: &mut Archive<'_>, is_1904: bool) -> Result<Self, Error> {
        let built_in = (1..49).filter_map(|id| {
            let lacks_currency = matches!(id, 5..=8 | 42 | 44);
            Some((id, Format { lacks_currency, ..Format::new(built_in(id)?)? }))
        });
        let mut by_id = BTreeMap::from_iter(built_in);

        let mut styles = Vec::new();
        // The element that encloses the current one.
        let mut list = String::new();
        xml::walk(archive, "xl/styles.xml", |node| match node {
            Node::Open(name @ ("numFmts" | "cellXfs"), _) => list = name.into(),
            Node::Close("numFmts" | "cellXfs", _) => list.clear(),
            Node::Open("numFmt", tag) if list == "numFmts" && by_id.len() < FORMATS_MAX => {
                let format = tag.get("formatCode").and_then(|code| Format::new(&code));
                by_id.extend(tag.number::<u32>("numFmtId").zip(format));
            }
            Node::Open("xf", tag) if list == "cellXfs" => {
                styles.push(tag.number("numFmtId").unwrap_or(0));
            }
            _ => {}
        })?;

        let date_system = if is_1904 { DateSystem::Date1904 } else { DateSystem::Date1900 };
        Ok(Self {
            by_id,
            styles,
            options: FormatOptions { date_system, ..FormatOptions::default() },
        })
    }

    /// A value as a cell with this style shows it.
    pub(super) fn display(&self, value: &DataRef<'_>, style: usize) -> Content {
        let format = self.styles.get(style).and_then(|id| self.by_id.get(id));
        let plain = |text: &str| Content::new(text, Details::default());
        let text = |text: &str| match format.and_then(|format| format.text(text)) {
            Some(shown) => {
                Content::new(&shown, Details { raw: Some(text.into()), ..Details::default() })
            }
            None => plain(text),
        };
        match value {
            DataRef::Empty => plain(""),
            DataRef::String(value) => text(value),
            DataRef::SharedString(value) => text(value),
            DataRef::DateTimeIso(value) | DataRef::DurationIso(value) => plain(value),
            DataRef::Bool(flag) => plain(&flag.to_string()),
            DataRef::Error(error) => plain(&error.to_string()),
            DataRef::Int(number) => self.number(*number as f64, format),
            DataRef::Float(number) => self.number(*number, format),
            DataRef::DateTime(value) => self.number(value.as_f64(), format),
        }
    }

    /// A number's text, and the date or time that it may stand for.
    fn number(&self, exact: f64, format: Option<&Format>) -> Content {
        // Excel shows 15 digits, which hides binary rounding errors.
        let number = format!("{exact:.14e}").parse().unwrap_or(exact);
        let is_date = format.is_some_and(|format| format.parsed.is_date_format());
        let shows_time =
            format.is_some_and(|format| format.has(&[DatePart::Hour, DatePart::Hour2]));

        // A plain number may be a date too, if its column turns out to hold dates.
        let is_moment = is_date || SERIAL_DAYS.contains(&(number as i32));
        let moment = if is_moment { self.moment(number) } else { None };
        let without_midnight =
            moment.as_ref().map(|moment| moment.trim_end_matches("T00:00:00").to_owned());

        // The text without the format.
        let raw = match &without_midnight {
            Some(moment) if is_date => moment.clone(),
            _ => number.to_string(),
        };
        let is_invalid_date = is_date && moment.is_none();
        let text = match format {
            Some(format) if !is_invalid_date => format.number(number, &self.options),
            _ => None,
        };

        let moment = if shows_time { moment } else { without_midnight };
        let lacks_currency = format.is_some_and(|format| format.lacks_currency);
        let shows_day =
            || format.is_some_and(|format| format.has(&[DatePart::Day, DatePart::Day2]));
        let hides_day = is_date && !shows_time && !shows_day();
        Content::new(
            text.as_ref().unwrap_or(&raw),
            Details {
                moment,
                raw: Some(raw.clone()),
                lacks_currency,
                hides_day,
                may_be_year: is_date && (1900.0..=2100.0).contains(&number),
                ..Details::default()
            },
        )
    }

    /// A serial number in ISO 8601. Below one day, it is only a time.
    fn moment(&self, serial: f64) -> Option<String> {
        let epoch = match self.options.date_system {
            DateSystem::Date1904 => date(1904, 1, 1),
            // Serial 60 is Excel's February 29, 1900, so the days before it are not shifted.
            DateSystem::Date1900 if serial < 60.0 => date(1899, 12, 31),
            DateSystem::Date1900 => SERIAL_EPOCH,
        };
        if !(0.0..SERIAL_END).contains(&serial) {
            return None;
        }

        let seconds = (serial * 86_400.0).round() as i64;
        let day = epoch.checked_add((seconds / 86_400).days()).ok()?;
        let local = day.to_datetime(Time::midnight().wrapping_add((seconds % 86_400).seconds()));
        Some(match seconds {
            ..86_400 => local.time().to_string(),
            86_400 => "24:00".into(),
            _ => local.to_string(),
        })
    }
}

impl Format {
    /// `None` for the general format, whose digits depend on the column's width.
    fn new(code: &str) -> Option<Self> {
        if code.len() > CODE_BYTES_MAX
            || code.eq_ignore_ascii_case("general")
            || ["", "@"].contains(&code)
        {
            return None;
        }

        // A missing section for numbers is like the first one.
        let blanks: Vec<bool> =
            code.split(';').map(|section| ["", "\"\""].contains(&section)).collect();
        let is_blank = std::array::from_fn(|at| {
            blanks.get(at).copied().unwrap_or(at != TEXT && blanks[POSITIVE])
        });

        // Every other piece is outside the quotation marks.
        let pieces = code.split('"').enumerate().map(|(at, piece)| match at % 2 {
            0 => piece.replace("General", &format!("\"{GENERAL}\"")),
            _ => piece.into(),
        });
        let code = &Vec::from_iter(pieces).join("\"");
        // The library does not promise to handle every code without a panic.
        let parsed =
            catch_unwind(|| NumberFormat::parse(code).or_else(|_| NumberFormat::parse("General")));
        Some(Self { parsed: parsed.ok()?.ok()?, is_blank, lacks_currency: false })
    }

    /// `None` for a whole date. It stays in ISO 8601, because its display depends on the computer's region.
    fn number(&self, number: f64, options: &FormatOptions) -> Option<String> {
        let section = if number == 0.0 {
            ZERO
        } else if number < 0.0 {
            NEGATIVE
        } else {
            POSITIVE
        };
        if self.is_blank[section] {
            return Some(String::new());
        }
        if self.has(&[DatePart::Day, DatePart::Day2])
            && self.has(&[DatePart::Year2, DatePart::Year4])
        {
            return None;
        }

        let format = |number: f64| catch_unwind(|| self.parsed.format(number, options)).ok();
        // Spreadsheets round 1.005 up, although its binary value is slightly less.
        let text =
            format(if number.fract() == 0.0 { number } else { number * (1.0 + f64::EPSILON) })?;
        if text.contains(GENERAL) {
            let sign = if number < 0.0 && self.parsed.sections().len() == 1 { "-" } else { "" };
            return Some(format!("{sign}{}", text.replace(GENERAL, &number.abs().to_string())));
        }

        let mut parts = self.parsed.sections().iter().flat_map(|section| &section.parts);
        match text.parse() {
            // Rounding can leave 10.00E+02.
            Ok(rounded) if parts.any(|part| matches!(part, FormatPart::Scientific { .. })) => {
                format(rounded)
            }
            _ => Some(text),
        }
    }

    /// A text as the format shows it. `None` if the format has no section for text.
    fn text(&self, text: &str) -> Option<String> {
        if self.is_blank[TEXT] || text.is_empty() {
            return Some(String::new());
        }
        let section =
            self.parsed.sections().last().filter(|section| section.has_text_placeholder())?;
        let mut text = Some(text);
        let pieces = section.parts.iter().filter_map(|part| match part {
            FormatPart::TextPlaceholder => text.take(),
            FormatPart::Literal(literal) | FormatPart::EscapedLiteral(literal) => {
                Some(literal.as_str())
            }
            _ => None,
        });
        Some(pieces.collect())
    }

    fn has(&self, wanted: &[DatePart]) -> bool {
        let mut parts = self.parsed.sections().iter().flat_map(|section| &section.parts);
        parts.any(|part| matches!(part, FormatPart::DatePart(part) if wanted.contains(part)))
    }
}

/// Currency symbols are left out where the workbook does not name them.
fn built_in(id: u32) -> Option<&'static str> {
    ssfmt::format_code_from_id(match id {
        5 | 6 | 41 | 42 => 37,
        7 | 8 | 43 | 44 => 39,
        other => other,
    })
}
