//! Writes a document as Markdown or plain text.

use super::{Document, Kind, Label, TABLE_HEAD};

pub fn render(document: &Document) -> String {
    let (mut text, mut counters) = (String::new(), Counters::default());
    for (at, block) in document.blocks.iter().enumerate() {
        let previous = document.blocks[..at].last();
        let follows_row = previous.is_some_and(|previous| previous.kind == Kind::Row);
        text += match previous {
            None => "",
            Some(previous) if previous.is_listed() && block.is_listed() => "\n",
            Some(_) if follows_row && block.kind == Kind::Row => "\n",
            Some(_) => "\n\n",
        };
        if block.kind == Kind::Row && !follows_row {
            text.extend(TABLE_HEAD.into_iter().flat_map(|line| [line, "\n"]));
        }
        let mark = counters.mark(block.kind);
        let wrap = format!("\n{}", " ".repeat(mark.len()));
        for (position, word) in block.words().enumerate() {
            text += match position {
                0 => &mark,
                _ if block.breaks.contains(&position) => &wrap,
                _ => " ",
            };
            text += word;
        }
        if block.kind == Kind::Row {
            text += " |";
        }
    }
    if document.has_crlf { text.replace('\n', "\r\n") } else { text }
}

/// The last label of each rank.
#[derive(Default)]
struct Counters {
    heading: u8,
    item: u8,
    subitem: u8,
}

impl Counters {
    /// The indentation, bullet and label of the next block.
    fn mark(&mut self, kind: Kind) -> String {
        match kind {
            Kind::Heading { has_hashes, is_numbered } => {
                (self.item, self.subitem) = (0, 0);
                let number = is_numbered.then(|| next(Label::Number, &mut self.heading));
                format!("{}{}", if has_hashes { "## " } else { "" }, number.unwrap_or_default())
            }
            Kind::Paragraph => String::new(),
            Kind::Item(label) => {
                self.subitem = 0;
                next(label, &mut self.item)
            }
            Kind::Subitem(label) => format!("   {}", next(label, &mut self.subitem)),
            Kind::Row => "| ".into(),
        }
    }
}

fn next(label: Label, counter: &mut u8) -> String {
    *counter += u8::from(label != Label::Bullet);
    match label {
        Label::Bullet => "- ".into(),
        Label::Number => format!("{counter}. "),
        Label::Letter => format!("{}. ", char::from(b'a' + (*counter - 1) % 26)),
    }
}
