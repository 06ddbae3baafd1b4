//! Decodes imported files and feeds, and makes untrusted text safe to display.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// The result of [`decode`].
#[derive(Clone, Debug)]
pub struct Decoded<'a> {
    /// The content in UTF-8, except for lines that have their own `CHARSET` parameter or that [`line()`] reads as
    /// Windows-1252. Line folding may split a character.
    pub bytes: Cow<'a, [u8]>,
    /// The first line that is assumed to be Windows-1252, counted from 1.
    pub guessed_line: Option<usize>,
}

/// Replaces each CRLF, carriage return, vertical tab and form feed with a line feed. Word uses a vertical tab for a
/// manual line break, and a form feed for a page break.
pub fn with_line_feeds(text: &str) -> Cow<'_, str> {
    const BREAKS: [char; 3] = ['\r', '\u{b}', '\u{c}'];
    match text.contains(BREAKS) {
        true => text.replace("\r\n", "\n").replace(BREAKS, "\n").into(),
        false => text.into(),
    }
}

/// Makes untrusted text safe to print. It keeps tabs and line breaks, and replaces other control characters with
/// U+FFFD, because a terminal could interpret them as commands.
///
/// It also replaces direction overrides. Embeddings and isolates are removed instead, because they occur in ordinary
/// pasted text. Right-to-left letters and joiners are kept, so such text remains readable. So is a right-to-left mark
/// after such a word. Elsewhere it is removed, because marks between digits draw 9001 as 1009.
///
/// ```
/// use fasti_calendar::encoding::printable;
///
/// assert_eq!(printable("rules\u{202e}fdp.exe"), "rules\u{fffd}fdp.exe");
/// assert_eq!(printable("\u{2067}שלום\u{2069}\u{200f}!"), "שלום\u{200f}!");
/// assert_eq!(printable("fee: 9\u{200f}0\u{200f}0\u{61c}1"), "fee: 9001");
/// ```
pub fn printable(text: &str) -> String {
    // Reports pass every cell and line through here, and most need no change.
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~' | b'\n')) {
        return text.to_owned();
    }

    let mut shown = String::with_capacity(text.len());
    let mut is_in_right_to_left_word = false;
    for c in with_line_feeds(text).chars() {
        if c.is_alphanumeric() || c.is_whitespace() {
            is_in_right_to_left_word = is_right_to_left_letter(c);
        }
        shown.extend(match c {
            '\n' | '\t' => Some(c),
            '\u{2028}' | '\u{2029}' => Some('\n'),
            '\u{200f}' | '\u{61c}' => is_in_right_to_left_word.then_some(c),
            _ if c.is_control() || is_direction_override(c) => Some('\u{fffd}'),
            _ => Some(c).filter(|c| !is_direction_control(*c)),
        });
    }
    shown
}

/// Whether a letter is in the Unicode blocks from Hebrew to Arabic Extended-A, or among their presentation forms.
fn is_right_to_left_letter(c: char) -> bool {
    c.is_alphabetic()
        && matches!(c, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{feff}')
}

/// Like [`printable`], with a space for each tab and line break, so that a title or name cannot forge a line.
///
/// ```
/// assert_eq!(fasti_calendar::encoding::one_line("a\r\nb\u{2028}c"), "a b c");
/// ```
pub fn one_line(text: &str) -> String {
    printable(text).replace(['\n', '\t'], " ")
}

/// Whether a character other than a line feed makes some programs start a new line (Unicode Standard Annex #14).
pub fn is_other_line_break(c: char) -> bool {
    matches!(c, '\u{b}' | '\u{c}' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}')
}

/// Whether a character forces a direction on the letters that follow it, so that `fdp.exe` can read as `exe.pdf`.
pub fn is_direction_override(c: char) -> bool {
    matches!(c, '\u{202d}' | '\u{202e}')
}

/// Whether a character begins or ends an override, an embedding or an isolate (Unicode Standard Annex #9, section 2).
pub fn is_direction_control(c: char) -> bool {
    matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Replaces each direction control with `_`, so that a file name cannot disguise its extension.
///
/// ```
/// assert_eq!(fasti_calendar::encoding::undisguised("rules\u{202e}fdp.exe"), "rules_fdp.exe");
/// ```
pub fn undisguised(name: &str) -> String {
    name.replace(is_direction_control, "_")
}

/// Why a file cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EncodingError {
    /// The declared encoding is unknown or unsupported.
    #[error("unknown encoding {0:?}; expected a name such as utf-8, windows-1250 or shift_jis")]
    UnknownLabel(String),
    /// The bytes are not valid in the named encoding, which was declared or detected.
    #[error("the text is not valid {0}")]
    Invalid(&'static str),
    /// No encoding other than UTF-8 is declared, and the text is neither UTF-8 nor likely to be Windows-1252. The value
    /// is the first line that is not UTF-8, counted from 1.
    #[error("line {0} is not UTF-8 and does not look like Windows-1252")]
    Undeclared(usize),
}

/// Converts a file to UTF-8. `label` names its declared encoding, such as an HTTP charset.
///
/// UTF-16 is detected from the first bytes. Valid UTF-8 overrides the label, because web servers often declare a
/// default charset. The exception is ISO-2022-JP, whose bytes are all ASCII. Without a label other than UTF-8, invalid
/// lines are left for [`line()`] to read as Windows-1252.
///
/// ```
/// let decoded = fasti_calendar::encoding::decode(b"5 \x80", Some("windows-1252")).unwrap();
/// assert_eq!(&*decoded.bytes, "5 €".as_bytes());
/// ```
///
/// # Errors
/// [`EncodingError`] if the label is unknown, the bytes are invalid in their encoding, or the encoding cannot be
/// guessed.
pub fn decode<'a>(bytes: &'a [u8], label: Option<&str>) -> Result<Decoded<'a>, EncodingError> {
    let find = |label: &str| {
        Encoding::for_label_no_replacement(label.as_bytes())
            .ok_or_else(|| EncodingError::UnknownLabel(label.to_owned()))
    };
    let declared = label.map(find).transpose()?;
    let transcode = |encoding: &'static Encoding| match encoding.decode(bytes) {
        (_, used, true) => Err(EncodingError::Invalid(used.name())),
        (text, ..) => {
            Ok(Decoded { bytes: text.into_owned().into_bytes().into(), guessed_line: None })
        }
    };

    if let Some(encoding) =
        utf16(bytes).or(declared.filter(|known| *known == encoding_rs::ISO_2022_JP))
    {
        return transcode(encoding);
    }

    let text = without_bom(bytes);
    let legacy = LegacyText::find(text);
    match (legacy.first_line, declared) {
        (Some(_), Some(encoding)) if encoding != UTF_8 => transcode(encoding),
        (Some(line), _) if legacy.atypical * 2 > legacy.total => {
            Err(EncodingError::Undeclared(line))
        }
        (guessed_line, _) => Ok(Decoded { bytes: text.into(), guessed_line }),
    }
}

/// The charset in a `Content-Type` header, if it names a known encoding.
pub fn charset(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').filter_map(|part| part.split_once('='));
    let (_, value) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    let label = value.trim().trim_matches('"');
    Encoding::for_label_no_replacement(label.as_bytes()).map(|_| label)
}

/// Reads one line as UTF-8 or, if that fails, as Windows-1252.
pub fn line(bytes: &[u8]) -> Cow<'_, str> {
    line_in(bytes, None)
}

/// Like [`line()`], with another fallback if `label` names one.
pub(crate) fn line_in<'a>(bytes: &'a [u8], label: Option<&str>) -> Cow<'a, str> {
    str::from_utf8(bytes).map(Cow::Borrowed).unwrap_or_else(|_| {
        let declared = label.and_then(|label| Encoding::for_label(label.as_bytes()));
        let fallback = declared.filter(|known| *known != UTF_8).unwrap_or(WINDOWS_1252);
        fallback.decode_without_bom_handling(bytes).0
    })
}

/// Converts UTF-16 to UTF-8, and removes a byte order mark.
pub(crate) fn narrow(bytes: &[u8]) -> Cow<'_, [u8]> {
    match utf16(bytes) {
        Some(encoding) => encoding.decode(bytes).0.into_owned().into_bytes().into(),
        None => without_bom(bytes).into(),
    }
}

fn without_bom(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)
}

/// Detects UTF-16 from its byte order mark, or from the zero bytes in the first two characters.
fn utf16(bytes: &[u8]) -> Option<&'static Encoding> {
    match bytes {
        [0xff, 0xfe, ..] | [b' '..=b'~', 0, 1..=255, 0, ..] => Some(UTF_16LE),
        [0xfe, 0xff, ..] | [0, b' '..=b'~', 0, 1..=255, ..] => Some(UTF_16BE),
        _ => None,
    }
}

/// Statistics about the lines that are not UTF-8.
#[derive(Default)]
struct LegacyText {
    first_line: Option<usize>,
    /// Non-ASCII bytes.
    total: usize,
    /// Those in runs of three or more, or unassigned in Windows-1252. Western European text has few.
    atypical: usize,
}

impl LegacyText {
    fn find(text: &[u8]) -> Self {
        let mut found = Self::default();
        if str::from_utf8(text).is_ok() {
            return found;
        }
        let (mut unfolded, mut start) = (Vec::new(), 1);
        for (index, line) in text.split(|byte| *byte == b'\n').enumerate() {
            let line = line.strip_suffix(b"\r").unwrap_or(line);
            if let [b' ' | b'\t', rest @ ..] = line {
                unfolded.extend_from_slice(rest);
            } else {
                found.add(&unfolded, start);
                (unfolded, start) = (line.to_vec(), index + 1);
            }
        }
        found.add(&unfolded, start);
        found
    }

    fn add(&mut self, line: &[u8], number: usize) {
        let has_charset = || line.windows(9).any(|part| part.eq_ignore_ascii_case(b";CHARSET="));
        if str::from_utf8(line).is_ok() || has_charset() {
            return;
        }
        self.first_line.get_or_insert(number);
        for run in line.split(u8::is_ascii) {
            let is_unassigned = |byte: &u8| matches!(byte, 0x81 | 0x8d | 0x8f | 0x90 | 0x9d);
            self.total += run.len();
            if run.len() >= 3 || run.iter().any(is_unassigned) {
                self.atypical += run.len();
            }
        }
    }
}
