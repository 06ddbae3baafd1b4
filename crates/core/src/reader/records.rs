//! What is held of a person: all that somebody said in which the name occurs, and all that the person asked for. For requests
//! by law, so other people's names are blacked out. Reads the whole log, twice.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use serde_json::{Value, json};

use super::Reader;
use crate::approvals::{Approval, object};
use crate::booking::resource::Reservation;
use crate::disk::DiskError;
use crate::error::Object;
use crate::events::event;
use crate::log::entry::{Body, Link};
use crate::log::row::Row;
use crate::log::{self, Entries};
use crate::model::RecordView;
use crate::statement::Statement;

/// Most records in an answer.
pub const RECORDS_MAX: usize = 10_000;

/// Who takes part in an event (RFC 8984, 4.4.6).
const PARTICIPANTS: &str = "participants";

/// In place of somebody else's name.
const BLACK: &str = "█████";

/// What stands for a person there.
const NAMES: [&str; 2] = ["name", "email"];

impl Reader<'_> {
    /// What was written of a person in these milliseconds since 1970; and whether there is more than fits.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn records_of(
        &self,
        person: &str,
        time: &RangeInclusive<i64>,
    ) -> Result<(Vec<RecordView>, bool), DiskError> {
        let (mut own, mut others) = (BTreeSet::from([person.to_lowercase()]), BTreeSet::new());
        self.each_body(|row, body| {
            if !others.contains(&*body.person) {
                others.insert(body.person.to_string());
            }
            // Of millions of entries few name anybody.
            if !String::from_utf8_lossy(&body.statement).contains(PARTICIPANTS) {
                return true;
            }
            for participant in participants(&said(&row.entry.link)) {
                let names = NAMES.iter().filter_map(|name| participant.get(*name)?.as_str());
                let names: Vec<&str> = names.collect();
                match names.iter().any(|it| it.eq_ignore_ascii_case(person)) {
                    true => own.extend(names.iter().map(|it| it.to_lowercase())),
                    false => others.extend(names.iter().map(|it| (*it).to_owned())),
                }
            }
            true
        })?;
        others.retain(|it| !it.trim().is_empty() && !own.contains(&it.to_lowercase()));
        // A name may be part of a longer one.
        let mut others: Vec<String> = others.into_iter().collect();
        others.sort_by_key(|it| std::cmp::Reverse(it.len()));
        let (mut records, mut more) = (Vec::new(), false);
        self.each_body(|row, body| {
            let (link, by) = (&row.entry.link, &*body.person);
            let is_own = own.contains(&by.to_lowercase());
            let is_of_them = || {
                let text = String::from_utf8_lossy(&body.statement).to_lowercase();
                own.iter().any(|it| text.contains(it))
            };
            if !time.contains(&link.time) || !is_own && !is_of_them() {
                return true;
            }
            let mut said = said(link);
            if said.is_null() {
                return true;
            }
            more = records.len() == RECORDS_MAX;
            if !more {
                black_out(&mut said, &others);
                let event = said["event"].as_str().map(str::to_owned);
                let by = if is_own || by.is_empty() { by } else { BLACK };
                let (office, person) = (row.entry.log.author, by.to_owned());
                records.push(RecordView { time: link.time, office, person, event, said });
            }
            !more
        })?;
        records.sort_by_key(|it| it.time);
        Ok((records, more))
    }

    /// Gives each entry that was not erased, until `each` has enough.
    fn each_body(&self, mut each: impl FnMut(&Row, &Body) -> bool) -> Result<(), DiskError> {
        let mut entries = Entries::new(self.0);
        for at in 0..log::count(self.0)? {
            let row = entries.row(at)?;
            if let Ok(body) = &row.entry.link.body
                && !each(&row, body)
            {
                break;
            }
        }
        Ok(())
    }
}

/// What was said, for people; null if this version can't read it.
fn said(link: &Link) -> Value {
    Statement::of(link).map_or(Value::Null, |it| words(&it))
}

fn words(statement: &Statement) -> Value {
    match statement {
        Statement::Edit(edit) => {
            let set = edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
            let removed = edit.fields.iter().filter(|it| it.1.is_none());
            let removed: Vec<&String> = removed.map(|it| &it.0).collect();
            json!({ "event": edit.uid, "set": event::unflatten(set), "removed": removed })
        }
        Statement::Approval(it) => match it {
            Approval::Propose(it) => json!({ "event": it.uid, "proposed": object(&it.content) }),
            Approval::Approve(it) => json!({ "event": it.uid, "approved": object(&it.content) }),
            Approval::Withdraw(it) => json!({ "event": it.uid, "withdrawn": true }),
        },
        Statement::Reservation(Reservation::Book(it)) => {
            let times = it.claims.iter().map(|it| json!({ "start": it.start, "end": it.end }));
            json!({ "event": it.uid, "booked": times.collect::<Vec<_>>() })
        }
        Statement::Reservation(_) => json!({ "about": "resources" }),
        Statement::Invite(it) => json!({ "about": "members", "invited": it.name }),
        Statement::Keep(it) => json!({ "about": "retention", "hold": it.hold }),
        Statement::FourEyes(_) => json!({ "about": "approval" }),
        Statement::Activate(activate) => json!({ "about": "members", "level": activate.level }),
        _ => json!({ "about": "members" }),
    }
}

/// Those of an event that were written at once.
fn participants(said: &Value) -> impl Iterator<Item = &Object> {
    let events = ["set", "proposed", "approved"].into_iter();
    let all = events.filter_map(|name| said.get(name)?.get(PARTICIPANTS)?.as_object());
    all.flat_map(|all| all.values().filter_map(Value::as_object))
}

fn black_out(value: &mut Value, names: &[String]) {
    match value {
        Value::String(text) => {
            for name in names {
                *text = without(text, name);
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|it| black_out(it, names)),
        Value::Object(object) => object.values_mut().for_each(|it| black_out(it, names)),
        _ => {}
    }
}

/// A text without a name, where that stands by itself.
fn without(text: &str, name: &str) -> String {
    let (mut out, mut rest) = (String::new(), text);
    while let Some(at) = rest.find(name) {
        let (before, after) = (&rest[..at], &rest[at + name.len()..]);
        let is_word = |it: Option<char>| it.is_some_and(char::is_alphanumeric);
        out.push_str(before);
        // What is copied already is what stands before.
        let stands_alone = !is_word(out.chars().next_back()) && !is_word(after.chars().next());
        out.push_str(if stands_alone { BLACK } else { name });
        rest = after;
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_blacked_out_where_they_stand_by_themselves() {
        assert_eq!(without("Ann, Anna and Ann", "Ann"), format!("{BLACK}, Anna and {BLACK}"));
        assert_eq!(without("Joann", "ann"), "Joann");
    }
}
