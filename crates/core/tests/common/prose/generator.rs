//! Writes new sentences, blocks and documents.

use super::{Block, Document, Kind, Label};

pub(super) const WIDTHS: [Option<usize>; 5] = [None, None, None, Some(50), Some(72)];

/// A template's placeholders, with the words that can fill them. A rewording swaps two words of one class.
const CLASSES: [(&str, &str); 9] = [
    ("TOPIC", "Travel Leave Safety Allowed Banned Scope Purchases Privacy Training Appeals Access"),
    ("THING", "Phones Tablets Knives Drones Helmets Hotels Taxis Meals Laptops Ladders Bicycles"),
    ("WHO", "Staff Managers Visitors Interns Drivers Clubs Auditors Suppliers Nurses Tenants"),
    ("VERB", "submit approve review record report sign return order inspect archive cancel share"),
    ("NOUN", "claims receipts badges repairs contracts keys invoices gifts permits tools refunds"),
    ("MONTH", "Jan. Feb. Mar. Apr. Aug. Sept. Oct. Nov. Dec."),
    ("NUMBER", "2 4 6 8 10 12 15 20 25 28 30 31"),
    ("AMOUNT", "50 75 100 150 200 500 1250 1.50 99.95"),
    ("PERIOD", "day week month quarter year trip shift"),
];
const OPENINGS: [&str; 6] = [
    "WHO must VERB NOUN",
    "WHO must not VERB any NOUN",
    "WHO may VERB their own NOUN",
    "WHO should always VERB new NOUN",
    "The front desk will VERB all NOUN",
    "Never VERB NOUN",
];
const ENDINGS: [&str; 12] = [
    "",
    "by MONTH NUMBER",
    "between MONTH NUMBER and MONTH NUMBER",
    "up to AMOUNT U.S. dollars a PERIOD",
    "(e.g. NOUN or NOUN) once per PERIOD",
    "on form No. NUMBER",
    "after NUMBER p.m. in room AMOUNT",
    "unless Dr. Lee objects within NUMBER days",
    "as Sec. NUMBER of this handbook requires",
    "through the U.S. Treasury each PERIOD",
    "before they VERB other NOUN",
    "that cost approx. AMOUNT euros",
];

/// A source of random choices and unique markers.
pub struct Author {
    state: u64,
    last_marker: u32,
    /// The choices that [`Self::deal`] has made since their lists last ran out.
    dealt: Vec<&'static str>,
}

impl Author {
    /// Its markers have the numbers after `last_marker`.
    pub fn new(seed: u64, last_marker: u32) -> Self {
        Self { state: seed, last_marker, dealt: Vec::new() }
    }

    pub fn document(&mut self, sections: usize) -> Document {
        let heading = Kind::Heading { has_hashes: self.one_in(2), is_numbered: self.one_in(3) };
        let mut blocks = Vec::from_iter((0..sections).flat_map(|_| self.section(heading)));
        let width = self.pick(&WIDTHS);
        blocks.iter_mut().for_each(|block| block.wrap(width));
        Document { blocks, has_crlf: false }
    }

    /// SplitMix64, as in the simulator.
    pub fn below(&mut self, bound: usize) -> usize {
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.state ^ (self.state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }

    pub fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    /// A heading, sometimes an introduction, and then paragraphs, a list or a table.
    pub(super) fn section(&mut self, heading: Kind) -> Vec<Block> {
        let label = self.pick(&[Label::Bullet, Label::Bullet, Label::Number, Label::Letter]);
        let (list, sublabel) = (Kind::Item(label), self.pick(&[Label::Bullet, Label::Letter]));
        let body = self.pick(&[Kind::Paragraph, Kind::Paragraph, list, list, list, Kind::Row]);
        let mut kinds = vec![heading];
        kinds.extend(self.one_in(4).then_some(Kind::Paragraph));
        kinds.push(body);
        for _ in 0..self.below(4) {
            kinds.push(if body == list && self.one_in(3) { Kind::Subitem(sublabel) } else { body });
        }
        kinds.into_iter().map(|kind| self.block(kind)).collect()
    }

    pub(super) fn block(&mut self, kind: Kind) -> Block {
        let sentences = match kind {
            Kind::Heading { has_hashes: false, is_numbered: false } if self.one_in(2) => {
                vec![self.fill("TOPIC") + ":"]
            }
            Kind::Heading { .. } => vec![self.fill("TOPIC")],
            Kind::Row => vec![self.fill("THING | AMOUNT U.S. dollars a PERIOD |")],
            Kind::Item(Label::Bullet) | Kind::Subitem(Label::Bullet) if self.one_in(2) => {
                vec![self.fill("THING")]
            }
            _ => (0..self.pick(&[1, 1, 2, 3])).map(|_| self.sentence()).collect(),
        };
        Block::new(kind, sentences)
    }

    pub(super) fn sentence(&mut self) -> String {
        let template = [self.deal(&OPENINGS), self.deal(&ENDINGS)].join(" ");
        self.fill(&template) + "."
    }

    /// Any word of this word's class.
    pub(super) fn alternative(&mut self, word: &str) -> Option<&'static str> {
        let has_word = |class: &&str| class.split(' ').any(|member| member == word);
        CLASSES.into_iter().map(|(_, class)| class).find(has_word).map(|class| self.member(class))
    }

    /// Fills the placeholders, and appends a new marker.
    fn fill(&mut self, template: &str) -> String {
        let words = Vec::from_iter(template.split_whitespace().map(|word| {
            let name = word.trim_end_matches(')');
            match CLASSES.into_iter().find(|(placeholder, _)| *placeholder == name) {
                Some((_, class)) => word.replace(name, self.member(class)),
                None => word.to_owned(),
            }
        }));
        self.last_marker += 1;
        format!("{} zqs{}qz", words.join(" "), self.last_marker)
    }

    fn member(&mut self, class: &'static str) -> &'static str {
        self.deal(&Vec::from_iter(class.split(' ')))
    }

    /// Repeats no choice before all are used. A heading that is replaced by its namesake is the same one to any reader.
    fn deal(&mut self, choices: &[&'static str]) -> &'static str {
        if choices.iter().all(|choice| self.dealt.contains(choice)) {
            self.dealt.retain(|choice| !choices.contains(choice));
        }
        let unused = choices.iter().copied().filter(|choice| !self.dealt.contains(choice));
        let choice = self.pick(&Vec::from_iter(unused));
        self.dealt.push(choice);
        choice
    }
}
