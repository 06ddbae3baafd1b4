//! Turns a file's bytes into whole content lines in UTF-8, which `lines` then parses.
//!
//! Line folding continues a long line on lines that begin with a space or tab (RFC 5545, section 3.1). The older
//! vCalendar 1.0 also has quoted-printable values and a charset for each line, as in
//! `SUMMARY;CHARSET=ISO-8859-1;ENCODING=QUOTED-PRINTABLE:B=FCro`, which becomes `SUMMARY:Büro`.

use std::borrow::Cow;

use encoding_rs::UTF_8;
use quoted_printable::ParseMode;

use super::LINE_BYTES_MAX;
use crate::encoding::{self, EncodingError};

/// The charset of a quoted-printable value that names none and is not UTF-8. Outlook writes such values.
const QUOTED_PRINTABLE_CHARSET: &str = "windows-1252";

/// Why a line has no text.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unreadable {
    #[error("the line is longer than {LINE_BYTES_MAX} bytes")]
    TooLong,
    #[error(transparent)]
    Encoding(#[from] EncodingError),
}

/// A file's unfolded lines, each with its line number.
///
/// A fold may split a character's bytes, so unfolding comes before [`decode`].
pub(super) fn unfolded(bytes: &[u8]) -> Vec<(usize, Cow<'_, [u8]>)> {
    let bytes = encoding::without_bom(bytes);
    let end = line_end(bytes);
    let mut lines: Vec<(usize, Cow<'_, [u8]>)> = Vec::new();
    // A quoted-printable line that ends with `=` continues without a leading space.
    let mut is_soft_break = false;
    for (at, mut line) in bytes.split(|byte| *byte == end).enumerate() {
        while let [rest @ .., b'\r' | b'\n'] | [b'\n', rest @ ..] = line {
            line = rest;
        }

        let continuation = match line {
            // A stray `=` must not swallow the end of the component.
            _ if is_soft_break && !line.starts_with(b"END:V") => Some(line),
            [b' ' | b'\t', rest @ ..] => Some(rest),
            _ => None,
        };
        match (continuation, lines.last_mut()) {
            (Some(rest), Some((_, last))) => {
                if last.len() <= LINE_BYTES_MAX {
                    let last = last.to_mut();
                    // The `=` of a soft break is not part of the value.
                    last.truncate(last.len() - usize::from(is_soft_break));
                    last.extend_from_slice(rest);
                }
            }
            _ => lines.push((at + 1, Cow::Borrowed(line))),
        }
        is_soft_break =
            line.ends_with(b"=") && lines.last().is_some_and(|(_, last)| is_quoted_printable(last));
    }
    lines
}

/// The byte that ends most lines. Classic Mac OS uses a carriage return alone.
fn line_end(bytes: &[u8]) -> u8 {
    let sample = &bytes[..bytes.len().min(4096)];
    let returns =
        sample.windows(2).filter(|pair| pair[0] == b'\r' && !matches!(pair[1], b'\r' | b'\n'));
    let feeds = sample.iter().filter(|byte| **byte == b'\n');
    if returns.count() > feeds.count() { b'\r' } else { b'\n' }
}

fn is_quoted_printable(line: &[u8]) -> bool {
    const NAME: &[u8] = b"QUOTED-PRINTABLE";
    let head = line[..line.len().min(256)].split(|byte| *byte == b':').next().unwrap_or_default();
    head.windows(NAME.len()).any(|part| part.eq_ignore_ascii_case(NAME))
}

fn decode_quoted_printable(value: &[u8]) -> Option<Vec<u8>> {
    // The decoder would drop raw non-ASCII bytes.
    let escape =
        |byte: &u8| if byte.is_ascii() { vec![*byte] } else { format!("={byte:02X}").into_bytes() };
    let escaped: Vec<u8> = value.iter().flat_map(escape).collect();
    quoted_printable::decode(escaped, ParseMode::Robust).ok()
}

/// Decodes a line, including the CHARSET and ENCODING parameters that vCalendar 1.0 has.
pub(super) fn decode(line: &[u8]) -> Result<Cow<'_, str>, Unreadable> {
    if line.len() > LINE_BYTES_MAX {
        return Err(Unreadable::TooLong);
    }
    let is_encoded = is_quoted_printable(line);
    if !is_encoded && let Ok(text) = str::from_utf8(line) {
        return Ok(Cow::Borrowed(text));
    }

    // The head has the name and the parameters. The value includes its colon.
    let colon = line.iter().position(|byte| *byte == b':').unwrap_or(line.len());
    let (head, value) = line.split_at(colon);
    let head = encoding::decode_as(head, UTF_8)?;
    let is_charset =
        |part: &str| part.get(..8).is_some_and(|name| name.eq_ignore_ascii_case("CHARSET="));
    let charset =
        head.split(';').find(|part| is_charset(part)).map(|part| part[8..].trim_matches('"'));
    let charset = charset.unwrap_or(if is_encoded { QUOTED_PRINTABLE_CHARSET } else { "utf-8" });

    let decoded = if is_encoded { decode_quoted_printable(value) } else { None };
    let value = decoded.as_deref().unwrap_or(value);
    let is_utf8 = str::from_utf8(value).is_ok();
    let value =
        encoding::decode_as(value, if is_utf8 { UTF_8 } else { encoding::by_label(charset)? })?;

    // Both parameters are applied, so they are removed.
    let head =
        head.split(';').filter(|part| !is_charset(part) && !is_quoted_printable(part.as_bytes()));
    let value = value.replace("\r\n", "\n").replace(['\r', '\n'], "\\n");
    Ok(Cow::Owned(head.collect::<Vec<_>>().join(";") + &value))
}
