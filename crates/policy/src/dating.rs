//! Divides a publication into a correction and amendments.
//!
//! A publication can list amendments in `fasti:amendments`, or date its own fields with `fasti:from`.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Object, invalid};
use jiff::civil::Date;
use serde_json::Value;

use super::fields::{AMENDMENTS, DUE, FROM, Kind, REVIEW, SUSPENDED, Scope, TERMS, Term};
use super::marks::{DRAFT, PROPOSAL};
use super::{PolicyEvent, PolicyKind, amendments, parse_day};

/// A publication, by period.
pub struct Dated {
    /// The fields without a date.
    pub correction: PolicyEvent,
    /// The fields of each amendment, before names are resolved. `None` removes it.
    pub amendments: BTreeMap<Date, Option<Object>>,
    /// A stay without a date, which begins today unless a whole record only repeats it.
    pub stay: Option<Value>,
    /// Why the edit awaits approval.
    pub review: Option<&'static str>,
}

impl Dated {
    /// Divides a publication. `present` is the policy before it.
    pub fn of(publication: &PolicyEvent, present: Option<&Object>) -> Result<Self, CommandError> {
        let mut correction = publication.clone();
        let mut take = |term: &Term| {
            correction.terms.shift_remove(term.member).filter(|value| !value.is_null())
        };
        let from = take(&FROM);
        let listed = take(&AMENDMENTS);
        let review = take(&REVIEW).map(|value| parse_review(&value)).transpose()?;

        let mut amendments = match listed {
            Some(list) => parse_list(list)?,
            None => BTreeMap::new(),
        };
        if let Some(from) = from {
            let from = day(FROM.name, &from)?;
            let mut fields = take_dated(&mut correction, present)?;
            drop_repeated_due_date(&mut fields, present, from);
            let Some(amendment) = amendments.entry(from).or_insert_with(|| Some(Object::new()))
            else {
                return Err(invalid(FROM.name, "the publication also removes this amendment"));
            };
            amendment.extend(fields);
        }

        let stay = correction.terms.shift_remove(SUSPENDED.member);
        Ok(Self { correction, amendments, stay, review })
    }
}

/// Whether a publication is marked as a draft or a proposal.
pub fn asks_for_review(publication: &PolicyEvent) -> bool {
    publication.terms.get(REVIEW.member).is_some_and(|review| !review.is_null())
}

/// Whether a publication asks for approval in the same request.
pub fn is_proposal(publication: &PolicyEvent) -> bool {
    publication.terms.get(REVIEW.member).is_some_and(|review| review == PROPOSAL)
}

/// Refuses a `fasti:from` that dates no field, beside the removal of an amendment.
///
/// Its author may mean to postpone that amendment, or to end it on that day. The publication would only remove it, for all days.
pub(crate) fn check_from(publication: &PolicyEvent) -> Result<(), CommandError> {
    let terms = &publication.terms;
    let has_from = terms.get(FROM.member).is_some_and(|from| !from.is_null());
    let listed = terms.get(AMENDMENTS.member).and_then(Value::as_object);
    let removes_amendment = listed.is_some_and(|listed| listed.values().any(Value::is_null));
    if !has_from || !removes_amendment {
        return Ok(());
    }

    let is_dated = |name: &String| Term::named(name).is_none_or(|term| term.scope == Scope::Dated);
    if publication.fields().keys().any(is_dated) {
        return Ok(());
    }
    let problem = "an amendment is removed for all days; to move it, also give its fields, and to end it, publish the earlier values from that day";
    Err(invalid(FROM.name, problem))
}

fn parse_review(value: &Value) -> Result<&'static str, CommandError> {
    match value.as_str() {
        Some(DRAFT) => Ok(DRAFT),
        Some(PROPOSAL) => Ok(PROPOSAL),
        _ => {
            Err(invalid(REVIEW.name, format!("expected \"draft\" or \"proposal\", found {value}")))
        }
    }
}

/// Removes a sign-off due date that already applies on the amendment's day, so that it opens no new request.
fn drop_repeated_due_date(fields: &mut Object, present: Option<&Object>, from: Date) {
    let terms = present.map(|event| amendments::on(event, from));
    let current = terms.as_ref().and_then(|event| DUE.value(event));
    let given = fields.get(DUE.name).filter(|due| !due.is_null());
    if given == current {
        fields.shift_remove(DUE.name);
    }
}

/// Moves the fields that can be dated out of a publication.
fn take_dated(
    publication: &mut PolicyEvent,
    present: Option<&Object>,
) -> Result<Object, CommandError> {
    if publication.kind == PolicyKind::Cancel {
        let problem =
            "a cancellation applies from today; for another day, use policy_end or fasti:suspended";
        return Err(invalid(FROM.name, problem));
    }
    if present.is_none() && publication.kind == PolicyKind::Start {
        return Err(invalid(FROM.name, "publish the policy's original terms before an amendment"));
    }

    // Custom fields are dated. Those with the name of one of Fasti's terms stay.
    let data = std::mem::take(&mut publication.data);
    let (undated, mut fields): (Object, Object) =
        data.into_iter().partition(|(name, _)| Term::named(name).is_some());
    publication.data = undated;
    publication
        .verbatim
        .retain(|name, _| Term::named(name).is_some_and(|term| term.scope == Scope::Undated));

    if let Some(title) = publication.title.take() {
        fields.insert("title".to_owned(), title.into());
    }
    for term in TERMS.iter().filter(|term| term.scope == Scope::Dated) {
        if let Some(value) = publication.terms.shift_remove(term.member) {
            fields.insert(term.name.to_owned(), value);
        }
    }
    Ok(fields)
}

/// Parses the value of `fasti:amendments`.
fn parse_list(list: Value) -> Result<BTreeMap<Date, Option<Object>>, CommandError> {
    let expected = || {
        invalid(AMENDMENTS.name, "expected fields or null by day, such as {\"2027-07-01\": null}")
    };
    let Value::Object(list) = list else { return Err(expected()) };

    let mut amendments = BTreeMap::new();
    for (from, fields) in list {
        let fields = match fields {
            Value::Null => None,
            Value::Object(fields) => Some(fields.into_iter().filter_map(stored_field).collect()),
            _ => return Err(expected()),
        };
        amendments.insert(day(AMENDMENTS.name, &from.into())?, fields);
    }
    Ok(amendments)
}

/// An amendment's field in its stored form. `None` for one that only Fasti sets.
fn stored_field((name, value): (String, Value)) -> Option<(String, Value)> {
    match Term::named(&name) {
        Some(term) if term.kind == Kind::Internal => None,
        Some(term) => Some((name, term.stored(value))),
        None => Some((name, value)),
    }
}

/// Reads a day. `path` names it in the error.
pub fn day(path: &str, value: &Value) -> Result<Date, CommandError> {
    let day = value.as_str().and_then(parse_day);
    day.ok_or_else(|| invalid(path, format!("{value} is not a day such as \"2027-05-01\"")))
}
