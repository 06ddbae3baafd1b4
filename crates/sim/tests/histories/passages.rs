//! Reads and edits values that have parts. A passage is a sentence of a text, an item of a list, or an office in an audience.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Deref;

use jiff::civil::Date;
use serde_json::{Value, json};

use super::prose::{self, Author};
use super::step::{Office, POLICIES, Revision, policy_uid};
use super::world::{World, items, text};

pub(crate) const TEXT: &str = "description";
pub(crate) const LIST: &str = "steps";
pub(crate) const AUDIENCE: &str = "fasti:offices";
pub(crate) const FIELDS: [&str; 3] = [TEXT, LIST, AUDIENCE];
/// The first day of the original terms.
pub(crate) const ORIGINAL: Date = Date::ZERO;

/// An office's working copies and conflicts at one moment.
#[derive(Debug, PartialEq)]
pub(crate) struct WorkingCopies(BTreeMap<(&'static str, &'static str), Field>);

/// One field of one policy.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Field {
    /// The passages of the original terms, and of each amendment that sets the field.
    pub(crate) periods: BTreeMap<Date, Passages>,
    /// The conflicts over the field, and over the removal of an amendment.
    pub(crate) conflicts: Vec<Value>,
}

/// The passages of one value.
#[derive(Clone, PartialEq)]
pub(crate) struct Passages {
    list: Vec<String>,
    /// The text, if it is a generated document. Its structure can change while its sentences stay.
    pub(crate) document: Option<String>,
}

impl WorkingCopies {
    pub(crate) fn read(world: &mut World, office: Office) -> Self {
        let (conflicts, mut all) = (world.get(office.operator(), "/v1/conflicts"), BTreeMap::new());
        for policy in POLICIES {
            let event =
                world.find(office.operator(), &format!("/v1/events/{}", policy_uid(policy)));
            for name in FIELDS {
                let is_related = |conflict: &&Value| {
                    let member = text(&conflict["path"]).rsplit(['/', ':']).next().unwrap();
                    conflict["uid"] == policy_uid(policy)
                        && [name.trim_start_matches("fasti:"), "removed"].contains(&member)
                };
                let conflicts = items(&conflicts["conflicts"]).iter().filter(is_related);
                let (periods, conflicts) = (periods(&event, name), conflicts.cloned().collect());
                all.insert((policy, name), Field { periods, conflicts });
            }
        }
        Self(all)
    }

    pub(crate) fn field<'a>(&'a self, policy: &'a str, name: &'a str) -> &'a Field {
        self.fields().find(|(key, _)| *key == (policy, name)).unwrap().1
    }

    /// By policy and name.
    pub(crate) fn fields(&self) -> impl Iterator<Item = ((&'static str, &'static str), &Field)> {
        self.0.iter().map(|(key, field)| (*key, field))
    }
}

impl Field {
    pub(crate) fn on(&self, day: Date) -> &Passages {
        self.periods.range(..=day).next_back().unwrap().1
    }

    /// The passages of the period before a day.
    pub(crate) fn before(&self, day: Date) -> &[String] {
        self.periods.range(..day).next_back().map_or(&[], |(_, passages)| &passages.list)
    }

    /// The passages of all periods.
    pub(crate) fn all(&self) -> BTreeSet<&String> {
        self.periods.values().flat_map(|passages| &passages.list).collect()
    }

    /// The values that the conflicts list. The sides of a removal are decisions, not values.
    pub(crate) fn rivals(&self) -> impl Iterator<Item = Passages> {
        let is_removal = |conflict: &&Value| text(&conflict["path"]).ends_with("removed");
        let conflicts = self.conflicts.iter().filter(move |conflict| !is_removal(conflict));
        let values = conflicts.flat_map(|conflict| items(&conflict["values"]));
        values.map(|side| split(&side["value"]))
    }
}

impl Passages {
    /// The value of a field with these passages.
    pub(crate) fn value(&self, name: &str) -> Value {
        self.document.as_ref().map_or_else(|| join(name, self), |text| json!(text))
    }

    pub(crate) fn revised(&self, revisions: &[Revision]) -> Self {
        revisions.iter().fold(self.clone(), |old, revision| {
            let &Revision::Prose { operation, seed, last_marker } = revision else {
                return Self::from_iter(revise(old.list, revision));
            };
            let mut document = prose::read(text(&old.value(TEXT)));
            operation.apply(&mut document, &mut Author::new(seed, last_marker));
            split(&prose::render(&document).into())
        })
    }
}

impl Deref for Passages {
    type Target = [String];

    fn deref(&self) -> &[String] {
        &self.list
    }
}

impl FromIterator<String> for Passages {
    fn from_iter<I: IntoIterator<Item = String>>(passages: I) -> Self {
        Self { list: Vec::from_iter(passages), document: None }
    }
}

impl fmt::Debug for Passages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.document {
            Some(text) => text.fmt(f),
            None => self.list.fmt(f),
        }
    }
}

/// Without the notes that calendars add to a text. A document's sentences end with their markers. Other texts have no
/// abbreviations or wrapped lines, so their sentences end with a period or a line.
pub(crate) fn split(value: &Value) -> Passages {
    let lines = Vec::from_iter(text(value).lines().filter(|line| !line.starts_with("[Fasti]")));
    if lines.iter().copied().any(prose::is_in) {
        let text = lines.join("\n").trim_matches('\n').to_owned();
        let list = prose::read(&text).sentences().cloned().collect();
        return Passages { list, document: Some(text) };
    }
    let sentences = lines.iter().flat_map(|line| line.split_inclusive(". ")).map(str::trim);
    let listed = items(value).iter().map(|item| text(item.get("name").unwrap_or(item)));
    sentences.chain(listed).filter(|passage| !passage.is_empty()).map(String::from).collect()
}

/// The value of a field with these passages. A text has paragraphs of up to three sentences.
pub(crate) fn join(name: &str, passages: &[String]) -> Value {
    if name != TEXT {
        return json!(passages);
    }
    let mut joined = String::new();
    for (index, sentence) in passages.iter().enumerate() {
        joined += sentence;
        joined.push(if sentence.ends_with('.') && index % 3 < 2 { ' ' } else { '\n' });
    }
    json!(joined.trim_end())
}

/// At least one passage remains.
fn revise(mut passages: Vec<String>, revision: &Revision) -> Vec<String> {
    let count = passages.len();
    match revision {
        Revision::Insert(at, new) => passages.insert(at % (count + 1), new.clone()),
        Revision::Replace(_, new) if count == 0 => passages.push(new.clone()),
        Revision::Replace(at, new) => passages[at % count].clone_from(new),
        Revision::Toggle(office) if !passages.contains(&office.to_string()) => {
            passages.push(office.to_string());
        }
        _ if count < 2 => {}
        Revision::Toggle(office) => passages.retain(|name| *name != office.to_string()),
        Revision::Delete(at) => drop(passages.remove(at % count)),
        Revision::Move(from, to) => {
            let moved = passages.remove(from % count);
            passages.insert(to % count, moved);
        }
        Revision::Prose { .. } => unreachable!("a document is not edited as a list"),
    }
    passages
}

fn periods(event: &Value, name: &str) -> BTreeMap<Date, Passages> {
    let terms = &event["fasti:policy"];
    let original = match name {
        TEXT => &event[TEXT],
        AUDIENCE => &terms["offices"],
        _ => &terms["payload"][name],
    };
    let amendments = terms["amendments"].as_object().into_iter().flatten();
    let amended =
        amendments.filter_map(|(day, fields)| Some((day.parse().ok()?, fields.get(name)?)));
    amended.chain([(ORIGINAL, original)]).map(|(day, value)| (day, split(value))).collect()
}
