//! Decodes imported files and feeds, and makes untrusted text safe to display.

use std::borrow::Cow;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{Encoding, ISO_2022_JP, UTF_8, UTF_16BE, UTF_16LE};

/// The most bytes from which an encoding is guessed. The detector is slow, and more text does not improve its guess.
const GUESSED_BYTES_MAX: usize = 256 << 10;

/// The result of [`decode`].
#[derive(Clone, Debug)]
pub struct Decoded<'a> {
    /// The content in UTF-8, except for lines that have their own `CHARSET` parameter. Line folding may split a
    /// character.
    pub bytes: Cow<'a, [u8]>,
    /// Set if the encoding was neither declared nor Unicode.
    pub guess: Option<Guess>,
}

/// A guessed encoding, which can be wrong.
#[derive(Clone, Copy, Debug)]
pub struct Guess {
    /// The encoding's name.
    pub encoding: &'static str,
    /// The first line that is not UTF-8, counted from 1.
    pub line: usize,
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
    /// The text is mostly UTF-8, so any other encoding would garble it. The value is the first line that is not UTF-8,
    /// counted from 1.
    #[error("line {0} is not UTF-8, unlike other text in the file")]
    Mixed(usize),
}

/// Converts a file to UTF-8. `label` names its declared encoding, such as an HTTP charset.
///
/// UTF-16 is detected from the first bytes. Valid UTF-8 overrides the label, because web servers often declare a
/// default charset. The exception is ISO-2022-JP, whose bytes are all ASCII. Without a label other than UTF-8, the
/// encoding is guessed.
///
/// ```
/// let decoded = fasti_calendar::encoding::decode(b"5 \x80", Some("windows-1252")).unwrap();
/// assert_eq!(&*decoded.bytes, "5 €".as_bytes());
/// ```
///
/// # Errors
/// [`EncodingError`] if the label is unknown, or the bytes are invalid in their encoding.
pub fn decode<'a>(bytes: &'a [u8], label: Option<&str>) -> Result<Decoded<'a>, EncodingError> {
    let declared = label.map(by_label).transpose()?;
    let transcode = |encoding, guess| {
        Ok(Decoded { bytes: decode_as(bytes, encoding)?.into_bytes().into(), guess })
    };
    if let Some(encoding) = utf16(bytes).or(declared.filter(|known| *known == ISO_2022_JP)) {
        return transcode(encoding, None);
    }

    let unchanged = Decoded { bytes: without_bom(bytes).into(), guess: None };
    let Err(error) = str::from_utf8(bytes) else { return Ok(unchanged) };
    let sample = sample(bytes);
    if str::from_utf8(&sample).is_ok() {
        return Ok(unchanged);
    }
    if let Some(encoding) = declared.filter(|known| *known != UTF_8) {
        return transcode(encoding, None);
    }

    let line = bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count();
    if is_mostly_utf8(&sample) {
        return Err(EncodingError::Mixed(line));
    }
    let encoding = guess(sample);
    transcode(encoding, Some(Guess { encoding: encoding.name(), line }))
}

/// The charset in a `Content-Type` header, if it names a known encoding.
pub fn charset(content_type: &str) -> Option<&str> {
    let mut parameters = content_type.split(';').filter_map(|part| part.split_once('='));
    let (_, value) = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"))?;
    let label = value.trim().trim_matches('"');
    Encoding::for_label_no_replacement(label.as_bytes()).map(|_| label)
}

pub(crate) fn by_label(label: &str) -> Result<&'static Encoding, EncodingError> {
    Encoding::for_label_no_replacement(label.as_bytes())
        .ok_or_else(|| EncodingError::UnknownLabel(label.to_owned()))
}

/// A byte order mark overrides `encoding`.
pub(crate) fn decode_as(
    bytes: &[u8],
    encoding: &'static Encoding,
) -> Result<String, EncodingError> {
    let (text, used, has_errors) = encoding.decode(bytes);
    if has_errors { Err(EncodingError::Invalid(used.name())) } else { Ok(text.into_owned()) }
}

pub(crate) fn without_bom(bytes: &[u8]) -> &[u8] {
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

/// The text that shows a file's encoding. It is unfolded, because a fold may split a character, and it lacks the lines
/// that name their own charset.
fn sample(bytes: &[u8]) -> Vec<u8> {
    let mut sample = Vec::new();
    let mut has_charset = false;
    for line in bytes.split(|byte| matches!(byte, b'\r' | b'\n')) {
        if let [b' ' | b'\t', continuation @ ..] = line {
            sample.extend(if has_charset { &[] } else { continuation });
        } else if !line.is_empty() {
            has_charset = line.windows(9).any(|part| part.eq_ignore_ascii_case(b";CHARSET="));
            sample.push(b'\n');
            sample.extend(if has_charset { &[] } else { line });
        }
    }
    sample.push(b'\n');
    sample
}

/// Whether at least half of the characters beyond ASCII are valid UTF-8.
fn is_mostly_utf8(sample: &[u8]) -> bool {
    let valid = sample.utf8_chunks().flat_map(|chunk| chunk.valid().chars());
    let invalid = sample.utf8_chunks().filter(|chunk| !chunk.invalid().is_empty());
    valid.filter(|c| !c.is_ascii()).count() >= invalid.count()
}

fn guess(mut sample: Vec<u8>) -> &'static Encoding {
    // The detector takes the pound sign in `£5` for the Polish `Ł`, however long a list of fees is.
    let is_outside_words = |byte: u8| byte.is_ascii() && !byte.is_ascii_alphabetic();
    for at in 1..sample.len() - 1 {
        if sample[at] == 0xa3
            && is_outside_words(sample[at - 1])
            && is_outside_words(sample[at + 1])
        {
            sample[at] = b'$';
        }
    }

    let lines = sample.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.is_ascii());
    let text: Vec<u8> = lines.flatten().copied().take(GUESSED_BYTES_MAX).collect();
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&text, false);
    detector.guess(None, Utf8Detection::Deny)
}
