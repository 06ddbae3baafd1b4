//! Recovers a text's structure. Only a marker ends a sentence within a block.

use super::{Block, Document, Kind, Label, TABLE_HEAD, identity};

/// Accepts any text. A damaged passage becomes a sentence that no author wrote.
pub fn read(text: &str) -> Document {
    let (mut blocks, mut is_open) = (Vec::<Block>::new(), false);
    for line in text.lines() {
        if line.trim().is_empty() || TABLE_HEAD.contains(&line) {
            is_open = false;
            continue;
        }
        let (kind, content) = classify(line);
        match blocks.last_mut().filter(|_| is_open && kind == Kind::Paragraph) {
            Some(block) => {
                block.breaks.push(block.words().count());
                append(block, content);
            }
            None => {
                let mut block = Block::new(kind, vec![String::new()]);
                append(&mut block, content);
                is_open = !block.is_heading();
                blocks.push(block);
            }
        }
    }
    Document { blocks, has_crlf: text.contains('\r') }
}

/// The kind of block that a line would start, and the line without its mark.
fn classify(line: &str) -> (Kind, &str) {
    if let Some(cells) = line.strip_prefix("| ") {
        return (Kind::Row, cells.trim_end_matches(" |"));
    }
    let has_hashes = line.starts_with("## ");
    let (label, content) = split_label(line.trim_start_matches("## ").trim());
    let is_title = identity(content).is_some() && !content.ends_with('.');
    let kind = match label {
        None | Some(Label::Number) if has_hashes || is_title => {
            Kind::Heading { has_hashes, is_numbered: label.is_some() }
        }
        None => Kind::Paragraph,
        Some(label) if line.starts_with(' ') => Kind::Subitem(label),
        Some(label) => Kind::Item(label),
    };
    (kind, content)
}

fn split_label(line: &str) -> (Option<Label>, &str) {
    let (first, rest) = line.split_once(' ').unwrap_or_default();
    match first.as_bytes() {
        b"-" => (Some(Label::Bullet), rest),
        [b'0'..=b'9', .., b'.'] => (Some(Label::Number), rest),
        [b'a'..=b'z', b'.'] => (Some(Label::Letter), rest),
        _ => (None, line),
    }
}

fn append(block: &mut Block, content: &str) {
    let is_complete = |sentence: &str| sentence.ends_with('.') && identity(sentence).is_some();
    for word in content.split_ascii_whitespace() {
        match block.sentences.last_mut().filter(|last| !is_complete(last)) {
            Some(last) if last.is_empty() => *last += word,
            Some(last) => last.extend([" ", word]),
            None => block.sentences.push(word.into()),
        }
    }
}
