//! Reads the text of a formatted description, and adds or removes a note without touching the rest.

/// The most brackets that are tried as the start of a note.
const CANDIDATES_MAX: usize = 200;
/// The longest name of an entity.
const ENTITY_BYTES_MAX: usize = 32;
/// The elements that begin and end a line.
const BLOCKS: [&str; 14] =
    ["blockquote", "br", "div", "h1", "h2", "h3", "h4", "h5", "h6", "li", "p", "pre", "td", "tr"];

/// Writes a text so that it is not markup.
pub fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// The offset after the `body` tag. A fragment has none.
pub fn body_start(html: &str) -> Option<usize> {
    let tag = html.to_ascii_lowercase().find("<body")?;
    Some(tag + html[tag..].find('>')? + 1)
}

/// Adds a note as the first paragraph.
pub fn with_note(html: &str, note: &str) -> String {
    let (head, body) = html.split_at(body_start(html).unwrap_or(0));
    format!("{head}<p>{}</p>{body}", escaped(note))
}

/// Removes a note, the line breaks after it, and its paragraph if that has nothing else.
/// `None` if the HTML lacks the note, which must begin with a bracket.
pub fn without_note(html: &str, note: &str) -> Option<String> {
    let mut candidates = html.match_indices('[').take(CANDIDATES_MAX);
    let (before, (tags, mut after)) =
        candidates.find_map(|(at, _)| Some((&html[..at], strip_text(&html[at..], note)?)))?;
    while let Some(rest) = after.trim_start().strip_prefix("<br>") {
        after = rest;
    }
    Some(match before.strip_suffix("<p>").zip(after.strip_prefix("</p>")) {
        Some((before, after)) if tags.is_empty() => format!("{before}{after}"),
        _ => format!("{before}{tags}{after}"),
    })
}

/// The visible text, with a line for each paragraph. An entity with an uncommon name becomes U+FFFD.
pub fn text(html: &str) -> String {
    let mut rest = &html[body_start(html).unwrap_or(0)..];
    let mut text = String::new();
    while let Some(letter) = rest.chars().next() {
        rest = &rest[letter.len_utf8()..];
        if letter == '<' {
            let name = tag_name(rest);
            if BLOCKS.contains(&name.trim_matches('/')) {
                text.push('\n');
            }
            rest = after_tag(rest, &name);
        } else if letter == '&'
            && let Some((decoded, after)) = entity(rest)
        {
            text.push(decoded);
            rest = after;
        } else {
            text.push(if letter.is_whitespace() { ' ' } else { letter });
        }
    }

    let lines = text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
    Vec::from_iter(lines.filter(|line| !line.is_empty())).join("\n")
}

/// `tag` begins after the `<`.
fn tag_name(tag: &str) -> String {
    let end = tag.find(|letter: char| letter == '>' || letter.is_whitespace());
    tag[..end.unwrap_or(tag.len())].to_ascii_lowercase()
}

/// Skips a tag, and the content of a comment, a style sheet or a script.
fn after_tag<'a>(tag: &'a str, name: &str) -> &'a str {
    let end: &[u8] = match name {
        "style" => b"</style>",
        "script" => b"</script>",
        _ if name.starts_with("!--") => b"-->",
        _ => b">",
    };
    let found = tag.as_bytes().windows(end.len()).position(|bytes| bytes.eq_ignore_ascii_case(end));
    found.map_or("", |at| &tag[at + end.len()..])
}

/// The character of the entity after a `&`, and the HTML after it.
fn entity(html: &str) -> Option<(char, &str)> {
    let length = html.bytes().take(ENTITY_BYTES_MAX).position(|byte| byte == b';')?;
    let letter = match &html[..length] {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        "nbsp" => ' ',
        name if name.bytes().all(|byte| byte.is_ascii_alphanumeric()) => {
            char::REPLACEMENT_CHARACTER
        }
        name => {
            let number = name.strip_prefix('#')?;
            let code = match number.strip_prefix(['x', 'X']) {
                Some(digits) => u32::from_str_radix(digits, 16),
                None => number.parse(),
            };
            char::from_u32(code.ok()?)?
        }
    };
    Some((letter, &html[length + 1..]))
}

/// If the HTML begins with this text: the tags within the text, and the HTML after it. An editor may have wrapped lines,
/// added tags, or replaced any character with an entity.
fn strip_text<'a>(mut html: &'a str, text: &str) -> Option<(String, &'a str)> {
    let mut tags = String::new();
    for letter in text.chars().filter(|letter| !letter.is_whitespace()) {
        loop {
            html = html.trim_start();
            if let Some(rest) = html.strip_prefix("&nbsp;") {
                html = rest;
            } else if html.starts_with('<') {
                let (tag, rest) = html.split_at(html.find('>')? + 1);
                tags.push_str(tag);
                html = rest;
            } else {
                break;
            }
        }
        html = match html.strip_prefix('&').and_then(entity) {
            Some((_, rest)) => rest,
            None => html.strip_prefix(letter)?,
        };
    }
    Some((tags, html))
}
