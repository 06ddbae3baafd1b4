//! Divides a publication into a correction and amendments.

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
        let (from, listed, review) = (take(&FROM), take(&AMENDMENTS), take(&REVIEW));
        let review = match review {
            None => None,
            Some(value) if value == DRAFT => Some(DRAFT),
            Some(value) if value == PROPOSAL => Some(PROPOSAL),
            Some(value) => {
                return Err(invalid(
                    REVIEW.name,
                    format!("expected \"draft\" or \"proposal\", found {value}"),
                ));
            }
        };
        let mut amendments = listed.map_or_else(|| Ok(BTreeMap::new()), parse_list)?;
        if let Some(from) = from {
            let from = day(FROM.name, &from)?;
            let mut fields = take_dated(&mut correction, present)?;
            let before = present.map(|event| amendments::on(event, from));
            if before.as_ref().and_then(|event| DUE.value(event))
                == fields.get(DUE.name).filter(|due| !due.is_null())
            {
                fields.shift_remove(DUE.name);
            }
            let amendment = amendments.entry(from).or_insert_with(|| Some(Object::new())).as_mut();
            amendment
                .ok_or_else(|| invalid(FROM.name, "the publication also removes this amendment"))?
                .extend(fields);
        }
        let stay = correction.terms.shift_remove(SUSPENDED.member);
        Ok(Self { correction, amendments, stay, review })
    }
}

/// Whether a publication asks for approval in the same request.
pub fn is_proposal(publication: &PolicyEvent) -> bool {
    publication.terms.get(REVIEW.member).is_some_and(|review| review == PROPOSAL)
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
    let mut fields: Object;
    (publication.data, fields) = std::mem::take(&mut publication.data)
        .into_iter()
        .partition(|(name, _)| Term::named(name).is_some());
    publication
        .verbatim
        .retain(|name, _| Term::named(name).is_some_and(|term| term.scope == Scope::Undated));
    fields.extend(publication.title.take().map(|title| ("title".to_owned(), title.into())));
    for term in TERMS.iter().filter(|term| term.scope == Scope::Dated) {
        fields.extend(
            publication.terms.shift_remove(term.member).map(|value| (term.name.to_owned(), value)),
        );
    }
    Ok(fields)
}

fn parse_list(list: Value) -> Result<BTreeMap<Date, Option<Object>>, CommandError> {
    let expected = || {
        invalid(AMENDMENTS.name, "expected fields or null by day, such as {\"2027-07-01\": null}")
    };
    let stored = |(name, value): (String, Value)| match Term::named(&name) {
        Some(term) if term.kind == Kind::Internal => None,
        Some(term) => Some((name, term.stored(value))),
        None => Some((name, value)),
    };
    let Value::Object(list) = list else { return Err(expected()) };
    let parse = |(from, fields): (String, Value)| {
        let fields = match fields {
            Value::Null => None,
            Value::Object(fields) => Some(fields.into_iter().filter_map(stored).collect()),
            _ => return Err(expected()),
        };
        Ok((day(AMENDMENTS.name, &from.into())?, fields))
    };
    list.into_iter().map(parse).collect()
}

/// Reads a day. `path` names it in the error.
pub fn day(path: &str, value: &Value) -> Result<Date, CommandError> {
    let day = value.as_str().and_then(parse_day);
    day.ok_or_else(|| invalid(path, format!("{value} is not a day such as \"2027-05-01\"")))
}
