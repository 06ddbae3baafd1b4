//! Generates short policies, and the edits of two offices.
//!
//! All policies follow the same few patterns, so a text that replaces another one resembles it.

/// Each subject's heading, verb and noun.
const SUBJECTS: [[&str; 3]; 4] = [
    ["Travel", "submit", "claims"],
    ["Gifts", "report", "gifts"],
    ["Keys", "return", "keys"],
    ["Laptops", "encrypt", "laptops"],
];
/// The merge lists none of these.
const ABBREVIATIONS: [&str; 19] = [
    "Natl.",
    "Calif.",
    "Admin.",
    "Intl.",
    "Govt.",
    "Assn.",
    "Fla.",
    "Atty.",
    "Environ.",
    "Bros.",
    "Natl. Admin.",
    "misc.",
    "govt.",
    "equip.",
    "admin.",
    "monatl.",
    "einschl.",
    "depts.",
    "руб.",
];
/// Nor these, which follow no article.
const BARE_ABBREVIATIONS: [&str; 6] = ["temp.", "info.", "est.", "ref.", "avg.", "misc."];
/// Both an `AMOUNT` and a `PAYEE` can be edited.
const PATTERNS: [&str; 7] = [
    "Staff must VERB all NOUN within AMOUNT days.",
    "Managers VERB any NOUN over AMOUNT dollars.",
    "Pay $AMOUNT to VERB NOUN to the SHORT PAYEE by May.",
    "Interns VERB their AMOUNT oldest NOUN at the SHORT PAYEE on Friday.",
    "Guests VERB AMOUNT NOUN using BARE PAYEE forms instead.",
    "Clubs may VERB up to AMOUNT NOUN at this office:\nPAYEE of the district.",
    "Every AMOUNT weeks, drivers VERB NOUN through the SHORT\nPAYEE in person.",
];
/// The patterns before this one have no line break, and so fit into a table.
const FIRST_WRAPPED_PATTERN: usize = 5;
const PAYEES: [&str; 3] = ["Fund", "Bank", "Trust"];
/// Each side adds its own sentence.
const ADDITIONS: [&str; 2] = ["Keep a copy of NOUN for audits.", "Late NOUN need a signature."];
/// Policies of every subject can end with it.
const BOILERPLATE: &str = "Ask HR with any questions.";
pub(super) const TABLE_HEAD: &str = "| Rule |\n|---|";

/// A source of seeded choices.
pub(super) struct Dice(pub(super) u64);

#[derive(Clone)]
pub(super) struct Policy {
    /// The subject that its heading names, if it has one.
    heading: Option<usize>,
    /// The text before and after a heading's name.
    heading_style: [&'static str; 2],
    layout: Layout,
    rules: Vec<Rule>,
}

#[derive(Clone, Copy, PartialEq)]
enum Layout {
    OneParagraph,
    Paragraphs,
    Lines,
    Bullets,
    Table,
}

/// One sentence.
#[derive(Clone)]
pub(super) struct Rule {
    /// `None` for the boilerplate.
    pub(super) subject: Option<usize>,
    pattern: &'static str,
    amount: usize,
    abbreviation: &'static str,
    payee: &'static str,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    /// Writes a new policy about another subject, in the same style.
    Replace,
    /// Adds or renames the heading.
    Retitle,
    ChangeAmount,
    ChangePayee,
    Add,
    Delete,
}

impl Dice {
    /// SplitMix64.
    fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }

    pub(super) fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }
}

impl Policy {
    /// A policy about the first subject.
    pub(super) fn new(dice: &mut Dice) -> Self {
        use Layout::*;
        let layout = dice.pick(&[OneParagraph, OneParagraph, Paragraphs, Lines, Bullets, Table]);
        let mut rules = new_rules(0, layout, dice);
        if dice.below(3) == 0 {
            rules.push(Rule { subject: None, pattern: BOILERPLATE, ..rules[0].clone() });
        }

        let heading = dice.pick(&[None, Some(0)]);
        let heading_style = dice.pick(&[["# ", ""], ["", ""], ["", ":"], ["1. ", ""]]);
        Self { heading, heading_style, layout, rules }
    }

    /// The version of the first or the second side. Each side chooses other values.
    pub(super) fn edited(&self, edit: Edit, side: usize, dice: &mut Dice) -> Self {
        let mut edited = self.clone();
        let rules = &mut edited.rules;
        let position = dice.below(rules.len());
        let new_subject = 1 + side;
        match edit {
            Edit::Replace => {
                rules.retain(|rule| rule.subject.is_none());
                rules.splice(0..0, new_rules(new_subject, self.layout, dice));
                edited.heading = self.heading.and(Some(new_subject));
            }
            Edit::Retitle => edited.heading = Some(dice.pick(&[new_subject, 3])),
            Edit::ChangeAmount => rules[position].amount += 100 * (1 + side),
            Edit::ChangePayee => rules[position].payee = PAYEES[1 + side],
            Edit::Add => {
                let rule = Rule { pattern: ADDITIONS[side], ..rules[0].clone() };
                rules.insert(position + dice.below(2), rule);
            }
            Edit::Delete if rules.len() > 1 => drop(rules.remove(position)),
            Edit::Delete => {}
        }
        edited
    }

    pub(super) fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Its heading with the blank line after it, or an empty string.
    pub(super) fn heading(&self) -> String {
        let Some(subject) = self.heading else { return String::new() };
        let [before, after] = self.heading_style;
        format!("{before}{}{after}\n\n", SUBJECTS[subject][0])
    }

    pub(super) fn render(&self) -> String {
        let sentences: Vec<String> = self.rules.iter().map(Rule::render).collect();
        let body = match self.layout {
            Layout::OneParagraph => sentences.join(" "),
            Layout::Paragraphs => sentences.join("\n\n"),
            Layout::Lines => sentences.join("\n"),
            Layout::Bullets => format!("- {}", sentences.join("\n- ")),
            Layout::Table => format!("{TABLE_HEAD}\n| {} |", sentences.join(" |\n| ")),
        };
        self.heading() + &body
    }
}

impl Rule {
    pub(super) fn render(&self) -> String {
        let [_, verb, noun] = SUBJECTS[self.subject.unwrap_or_default()];
        self.pattern
            .replace("VERB", verb)
            .replace("NOUN", noun)
            .replace("AMOUNT", &self.amount.to_string())
            .replace("SHORT", self.abbreviation)
            .replace("BARE", self.abbreviation)
            .replace("PAYEE", self.payee)
    }
}

/// One to three rules, each with another pattern.
fn new_rules(subject: usize, layout: Layout, dice: &mut Dice) -> Vec<Rule> {
    let count = if layout == Layout::Table { FIRST_WRAPPED_PATTERN } else { PATTERNS.len() };
    let mut unused = PATTERNS[..count].to_vec();

    let mut rules = Vec::new();
    for _ in 0..=dice.below(3) {
        let pattern = unused.remove(dice.below(unused.len()));
        let abbreviations: &[&'static str] =
            if pattern.contains("BARE") { &BARE_ABBREVIATIONS } else { &ABBREVIATIONS };
        rules.push(Rule {
            subject: Some(subject),
            pattern,
            amount: dice.pick(&[10, 30, 50]),
            abbreviation: dice.pick(abbreviations),
            payee: PAYEES[0],
        });
    }
    rules
}
