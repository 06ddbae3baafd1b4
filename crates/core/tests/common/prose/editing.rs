//! The edits that people make to a document.

use std::ops::Range;

use self::Operation::*;
use super::generator::WIDTHS;
use super::{Author, BOILERPLATE, Block, Document, Kind, Label};

/// The number of random places at which an operation is tried.
const ATTEMPTS: usize = 20;
/// The width at which an editor fills a wrapped block again.
const REFILL_WIDTH: usize = 60;

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Operation {
    /// Changes one word of a sentence, heading or row.
    Reword,
    /// Adds or removes the "not" after a section's first "must". Doing it twice restores the text.
    Negate,
    InsertSentence,
    DeleteSentence,
    MoveSentence,
    InsertBlock,
    InsertBoilerplate,
    DeleteBlock,
    MoveBlock,
    MoveAndReword,
    SplitBlock,
    JoinBlocks,
    /// Turns an item into a subitem, or back.
    Indent,
    /// Puts the rest of a section under a new heading.
    InsertHeading,
    InsertSection,
    DeleteSection,
    MoveSection,
    Rewrap,
    SwitchLineEndings,
}

impl Operation {
    /// The most common edits, by weight. Each stays within one section.
    pub const ORDINARY: &[Self] =
        &[Reword, Reword, Reword, Negate, InsertSentence, InsertBlock, DeleteSentence, DeleteBlock];
    pub const STRUCTURAL: &[Self] = &[
        MoveSentence,
        InsertBlock,
        InsertBoilerplate,
        MoveBlock,
        MoveAndReword,
        SplitBlock,
        JoinBlocks,
        Indent,
        InsertHeading,
        InsertSection,
        DeleteSection,
        MoveSection,
        Rewrap,
    ];

    pub fn any(author: &mut Author) -> Self {
        match author.below(40) {
            0 => SwitchLineEndings,
            1..20 => author.pick(Self::STRUCTURAL),
            _ => author.pick(Self::ORDINARY),
        }
    }

    /// Edits a random place. If the operation fits nowhere, it appends a paragraph, so the document always changes.
    pub fn apply(self, document: &mut Document, author: &mut Author) {
        self.apply_within(0..document.blocks.len(), document, author);
    }

    /// Like [`Self::apply`], for a place in the section with this index.
    pub fn apply_in_section(self, section: usize, document: &mut Document, author: &mut Author) {
        self.apply_within(document.sections().swap_remove(section), document, author);
    }

    fn apply_within(self, range: Range<usize>, document: &mut Document, author: &mut Author) {
        for _ in (0..ATTEMPTS).filter(|_| !range.is_empty()) {
            let (mut edited, at) = (document.clone(), range.start + author.below(range.len()));
            let fits = Editor { document: &mut edited, author, at }.perform(self).is_some();
            if fits && edited != *document && is_well_formed(&edited) {
                *document = edited;
                return;
            }
        }
        document.blocks.insert(range.end, author.block(Kind::Paragraph));
    }
}

/// An author's cursor in a draft. The methods return `None` if the edit does not fit there.
struct Editor<'a> {
    document: &'a mut Document,
    author: &'a mut Author,
    at: usize,
}

impl Editor<'_> {
    fn perform(&mut self, operation: Operation) -> Option<()> {
        let sections = self.document.sections();
        let section = sections.into_iter().find(|section| section.contains(&self.at))?;
        match operation {
            Reword => self.reword()?,
            Negate => self.negate(section)?,
            InsertSentence => {
                let sentence = self.author.sentence();
                self.put_sentence(sentence)?;
            }
            DeleteSentence => drop(self.take_sentence()?),
            MoveSentence => {
                let sentence = self.take_sentence()?;
                self.jump()?;
                self.put_sentence(sentence)?;
            }
            InsertBlock => {
                let kind = self.body()?.kind;
                let block = self.author.block(kind);
                self.put_block(block);
            }
            InsertBoilerplate => {
                let (kind, text) = (self.prose()?.kind, self.author.pick(&BOILERPLATE));
                self.put_block(Block::new(kind, vec![text.into()]));
            }
            DeleteBlock => drop(self.take_block()?),
            MoveBlock => self.move_block()?,
            MoveAndReword => self.move_block().and_then(|()| self.reword())?,
            SplitBlock => self.split()?,
            JoinBlocks => self.join()?,
            Indent => self.indent(section)?,
            InsertHeading => self.insert_heading(section)?,
            InsertSection => {
                let blocks = self.author.section(self.heading_kind());
                self.put_section(blocks);
            }
            DeleteSection => drop(self.document.blocks.drain(section)),
            MoveSection => {
                let blocks = Vec::from_iter(self.document.blocks.drain(section));
                blocks[0].is_heading().then(|| self.put_section(blocks))?;
            }
            Rewrap => {
                let width = self.author.pick(&WIDTHS);
                self.document.blocks.iter_mut().for_each(|block| block.wrap(width));
            }
            SwitchLineEndings => self.document.has_crlf ^= true,
        }
        Some(())
    }

    fn reword(&mut self) -> Option<()> {
        let sentences = &mut self.document.blocks[self.at].sentences;
        let index = self.author.below(sentences.len());
        let mut words = Vec::from_iter(sentences[index].split(' '));
        let position = self.author.below(words.len());
        words[position] = self.author.alternative(words[position])?;
        sentences[index] = words.join(" ");
        Some(())
    }

    fn negate(&mut self, section: Range<usize>) -> Option<()> {
        self.document.blocks[section].iter_mut().find_map(|block| {
            let sentence = block.sentences.iter_mut().find(|text| text.contains(" must "))?;
            *sentence = sentence.replace(" must ", " must not ").replace(" not not ", " ");
            refill(block);
            Some(())
        })
    }

    fn take_sentence(&mut self) -> Option<String> {
        let count = Some(self.prose()?.sentences.len()).filter(|count| *count > 1)?;
        let (index, block) = (self.author.below(count), self.prose()?);
        let sentence = block.sentences.remove(index);
        refill(block);
        Some(sentence)
    }

    fn put_sentence(&mut self, sentence: String) -> Option<()> {
        let count = self.prose()?.sentences.len();
        let (index, block) = (self.author.below(count + 1), self.prose()?);
        block.sentences.insert(index, sentence);
        refill(block);
        Some(())
    }

    fn take_block(&mut self) -> Option<Block> {
        self.body()?;
        Some(self.document.blocks.remove(self.at))
    }

    /// Before or after the cursor, which moves to it.
    fn put_block(&mut self, block: Block) {
        self.at += self.author.below(2);
        self.document.blocks.insert(self.at, block);
    }

    /// Prose takes the form of its new neighbor. Boilerplate stays, because its heading identifies it.
    fn move_block(&mut self) -> Option<()> {
        let mut block = self.take_block().filter(|block| !block.is_boilerplate())?;
        self.jump()?;
        if block.kind != self.body()?.kind {
            block.kind = self.prose().filter(|_| block.is_prose())?.kind;
        }
        self.put_block(block);
        Some(())
    }

    fn split(&mut self) -> Option<()> {
        let count = Some(self.prose()?.sentences.len()).filter(|count| *count > 1)?;
        let (index, first) = (1 + self.author.below(count - 1), self.prose()?);
        let mut second = Block { sentences: first.sentences.split_off(index), ..first.clone() };
        refill(first);
        refill(&mut second);
        self.document.blocks.insert(self.at + 1, second);
        Some(())
    }

    fn join(&mut self) -> Option<()> {
        let second = self.take_block().filter(Block::is_prose)?;
        self.at = self.at.checked_sub(1)?;
        let first = self.prose()?;
        first.sentences.extend(second.sentences);
        refill(first);
        Some(())
    }

    fn indent(&mut self, section: Range<usize>) -> Option<()> {
        let list = self.document.blocks[section].iter().find(|block| block.is_listed())?.kind;
        let block = self.body()?;
        block.kind = match block.kind {
            Kind::Item(_) => Kind::Subitem(Label::Bullet),
            Kind::Subitem(_) if block.is_prose() || list == Kind::Item(Label::Bullet) => list,
            _ => return None,
        };
        Some(())
    }

    fn insert_heading(&mut self, section: Range<usize>) -> Option<()> {
        self.body()?;
        let (heading, blocks) = (self.author.block(self.heading_kind()), &mut self.document.blocks);
        let takes_boilerplate = blocks[self.at..section.end].iter().any(Block::is_boilerplate);
        let fits = self.at > section.start + 1 && !takes_boilerplate;
        fits.then(|| blocks.insert(self.at, heading))
    }

    fn put_section(&mut self, section: Vec<Block>) {
        let blocks = &mut self.document.blocks;
        let places = (0..=blocks.len()).filter(|at| blocks.get(*at).is_none_or(Block::is_heading));
        let at = self.author.pick(&Vec::from_iter(places));
        blocks.splice(at..at, section);
    }

    fn jump(&mut self) -> Option<()> {
        let count = self.document.blocks.len();
        (count > 0).then(|| self.at = self.author.below(count))
    }

    fn heading_kind(&self) -> Kind {
        let first = self.document.blocks.iter().find(|block| block.is_heading());
        first.map_or(Kind::Heading { has_hashes: true, is_numbered: false }, |block| block.kind)
    }

    fn body(&mut self) -> Option<&mut Block> {
        Some(&mut self.document.blocks[self.at]).filter(|block| !block.is_heading())
    }

    fn prose(&mut self) -> Option<&mut Block> {
        self.body().filter(|block| block.is_prose())
    }
}

fn refill(block: &mut Block) {
    block.wrap((!block.breaks.is_empty()).then_some(REFILL_WIDTH));
}

/// Whether a sentence remains, and every subitem is in a list.
fn is_well_formed(document: &Document) -> bool {
    let mut runs = document.blocks.chunk_by(|one, next| one.is_listed() && next.is_listed());
    document.sentences().next().is_some()
        && !runs.any(|run| matches!(run[0].kind, Kind::Subitem(_)))
}
