//! Each change of an Automerge client gets an answer, with a true outcome for each value that it changed.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, documents};
use crate::histories::client::{Change, Client};
use crate::histories::passages::{self, FIELDS, ORIGINAL, TEXT};
use crate::histories::step::{Actor, Fields, User, policy_uid};
use crate::histories::stored::{self, DAYS, MEETING, STATUS, STAY, Terms, at};
use crate::histories::world::{Response, World, day, items, text};

pub(crate) const INCOMPLETE: Fault = Fault(Rule::WritesReadBack, "an incomplete answer");
pub(crate) const UNTRUE: Fault = Fault(Rule::WritesReadBack, "an answer's outcome");
pub(crate) const UNLISTED: Fault = Fault(Rule::WritesReadBack, "an answer's conflict is unlisted");
pub(crate) const NO_RIVAL: Fault =
    Fault(Rule::WritesReadBack, "an edit meets a change that its user had seen");
pub(crate) const NOT_REFUSED: Fault = Fault(Rule::WritesReadBack, "an edit that must be refused");
pub(crate) const REFUSED: Fault = Fault(Rule::WritesReadBack, "a valid edit is refused");
pub(crate) const AUTHOR: Fault = Fault(Rule::RolesHold, "an edit's author");

pub(crate) const FROM: &str = "fasti:from";
pub(crate) const REVIEW: &str = "fasti:review";
/// The generator's value for a day that is invalid.
pub(crate) const INVALID_DAY: &str = "soon";
const MARKS: [&str; 2] = ["policy_id", STATUS];

/// A policy at an office, as its API shows it.
#[derive(Clone)]
pub(crate) struct Policy {
    /// The working copy, or null.
    pub(crate) event: Value,
    /// The version that binds offices, or null.
    pub(crate) adopted: Value,
    pub(crate) conflicts: Vec<Value>,
    /// The entries of its history.
    pub(crate) entries: Vec<Value>,
}

/// The changes that a client sends at once. They are one write, or change different fields.
#[derive(Clone)]
pub(crate) struct Upload {
    pub(crate) by: Actor,
    pub(crate) policy: &'static str,
    pub(crate) changes: Vec<Change>,
    /// The client's copy after its last sync.
    pub(crate) shown: Value,
    /// The values that the user knows to be their own pending ones, by policy, path and `fasti:from`.
    pub(crate) pending: BTreeMap<[String; 3], Value>,
    pub(crate) is_text: bool,
    pub(crate) has_time: bool,
    pub(crate) is_demoted: bool,
}

/// An upload's result.
#[derive(Clone)]
pub(crate) struct Answered {
    /// The value of `edits[hash]` for each change.
    pub(crate) answers: Vec<Value>,
    pub(crate) before: Policy,
    pub(crate) after: Policy,
    pub(crate) day: Date,
}

impl Policy {
    pub(crate) fn read(world: &mut World, Actor(office, _): Actor, policy: &str) -> Self {
        let (by, uid) = (office.operator(), policy_uid(policy));
        let mut conflicts = items(&world.get(by, "/v1/conflicts")["conflicts"]).to_vec();
        conflicts.retain(|conflict| conflict["uid"] == uid);
        let history = world.find(by, &format!("/v1/events/{uid}/history?limit=1000"));
        let event = world.find(by, &format!("/v1/events/{uid}"));
        let adopted =
            documents::adopted(&world.find(by, &format!("/v1/policies/{policy}"))).clone();
        Self { event, adopted, conflicts, entries: items(&history["edits"]).to_vec() }
    }
}

impl Answered {
    /// Needs the state right after the client's sync.
    pub(crate) fn read(
        world: &mut World,
        upload: &Upload,
        client: &Client,
        before: Policy,
    ) -> Self {
        let answers = upload.changes.iter().map(|made| client.shown["edits"][&made.hash].clone());
        let after = Policy::read(world, upload.by, upload.policy);
        Self { answers: answers.collect(), before, after, day: world.today() }
    }
}

impl Upload {
    /// The changes have no time, and their user is an editor.
    pub(crate) fn new(
        by: Actor,
        policy: &'static str,
        client: &Client,
        changes: Vec<Change>,
    ) -> Self {
        let (shown, pending) = (client.shown.clone(), client.pending.clone());
        Self {
            by,
            policy,
            changes,
            shown,
            pending,
            is_text: client.is_text,
            has_time: false,
            is_demoted: false,
        }
    }

    /// The terms that the user edited.
    pub(crate) fn base(&self) -> &Value {
        &self.changes[0].terms[0]
    }

    pub(crate) fn terms(&self) -> &Value {
        &self.changes.last().unwrap().terms[1]
    }

    /// The changed fields and the directives, as a publication would have them.
    pub(crate) fn fields(&self) -> Fields {
        let mut fields = json!({});
        let directives = [FROM, REVIEW].into_iter().filter(|name| !self.terms()[name].is_null());
        for path in self.paths().into_iter().chain(directives.map(String::from)) {
            *path.split('/').fold(&mut fields, |map, key| &mut map[key]) =
                at(self.terms(), &path).clone();
        }
        let mut fields = fields.as_object().unwrap().clone();
        fields.retain(|name, _| !MARKS.contains(&name.as_str()));
        fields
    }

    /// The day of the client's copy.
    pub(crate) fn today(&self) -> Date {
        day(&self.shown["today"]).unwrap()
    }

    /// Whether the node's document lacked the policy, as far as the client knows.
    pub(crate) fn is_new(&self) -> bool {
        self.shown["policies"][self.policy].is_null()
    }

    /// The periods of the client's timeline that begin with an amendment.
    pub(crate) fn amendments(&self) -> impl Iterator<Item = &Value> {
        let periods = items(&self.shown["policies"][self.policy]["timeline"]).iter();
        periods.filter(|period| !items(&period["amendments"]).is_empty())
    }

    /// The period of the client's timeline that has the amendment which the edit names.
    pub(crate) fn named_amendment(&self) -> Option<&Value> {
        self.amendments().find(|period| items(&period["amendments"]).contains(&self.terms()[FROM]))
    }

    /// Whether the user had seen the value that the edit replaces.
    pub(crate) fn has_seen(&self, answered: &Answered, path: &str) -> bool {
        let [current, _] = self.values(answered, path);
        let shown = at(&self.shown["policies"][self.policy]["terms"], path);
        let own = self.pending.iter().filter(|(key, _)| key[..2] == [self.policy, path]);
        let own = own.map(|(_, value)| value);
        let is_same = |seen: &Value| match FIELDS.contains(&path) && path != TEXT {
            // An empty list is a value, and two new lists clash.
            true => {
                seen.is_null() == current.is_null()
                    && passages::split(seen) == passages::split(&current)
            }
            false => *seen == current,
        };
        let mut listed = self.named_amendment().into_iter().flat_map(|one| items(&one["changes"]));
        [at(self.base(), path), shown].into_iter().chain(own).any(is_same)
            || listed.any(|change| change["name"] == path && change["text"] == current)
    }

    /// Whether a text only combines the user's pending one for this period with an amendment that their timeline showed.
    pub(crate) fn is_own_merge(&self, path: &str, current: &Value) -> bool {
        let key = [self.policy, path, text(&self.terms()[FROM])].map(String::from);
        let Some(own) = self.pending.get(&key).map(passages::split) else { return false };
        let current = passages::split(current);
        let listed = self.amendments().flat_map(|period| items(&period["changes"]));
        listed.filter(|change| change["name"] == path).any(|change| {
            let shown = passages::split(&change["text"]);
            current.iter().all(|passage| own.contains(passage) || shown.contains(passage))
        })
    }

    /// The working copy's value before and after the edit. A correction goes to the adopted period that supplies the field.
    pub(crate) fn values(
        &self,
        Answered { before, after, .. }: &Answered,
        path: &str,
    ) -> [Value; 2] {
        let terms =
            Terms::of(if before.adopted.is_null() { &before.event } else { &before.adopted });
        let today = self.today().max(terms.first_day().unwrap_or(Date::MIN));
        let periods = terms.values(path.split('/').next().unwrap()).into_iter();
        let corrected = periods.map(|(day, _)| day).rfind(|day| *day <= today).unwrap_or(ORIGINAL);
        let period = day(&self.terms()[FROM]).unwrap_or(corrected);
        [before, after].map(|policy| Terms::of(&policy.event).on(period, path))
    }

    /// The answers as the response to a write-back, for the oracles of writes.
    pub(crate) fn response(&self, answered: &Answered) -> Response {
        let outcomes = Vec::from_iter(self.outcomes(answered));
        let warnings = answered.answers.iter().flat_map(|answer| items(&answer["warnings"]));
        let refused = outcomes.iter().filter(|outcome| outcome["outcome"] == "not_applied");
        let reasons =
            refused.map(|outcome| json!(format!("{}: {}", outcome["field"], outcome["reason"])));
        let is_refused =
            outcomes.iter().all(|one| one["outcome"] == "not_applied" && !is_outdated(one));
        // A write that takes effect can also repeat a pending value, which stays pending.
        let [old, new] = [&answered.before, &answered.after].map(|policy| Terms::of(&policy.event));
        let is_repeat = |path: &str| {
            outcomes.iter().any(|one| one["outcome"] == "applied")
                && old.values(path) == new.values(path)
        };
        let mut json = json!({
            "outcomes": outcomes,
            "pending": outcomes.iter().any(|one| one["pending"] == true && !is_repeat(text(&one["field"]))),
            "warnings": Vec::from_iter(warnings.cloned().chain(reasons)),
        });
        // Answers list no effects, and a refusal must have none.
        if !is_refused {
            json["omitted_effects"] = json!(true);
        }
        let (status, bytes) = (if is_refused { 422 } else { 200 }, json.to_string().into());
        Response { status, headers: Default::default(), bytes, json }
    }

    /// The outcomes of the values in the terms that no later change replaced.
    pub(crate) fn outcomes<'a>(
        &'a self,
        answered: &'a Answered,
    ) -> impl Iterator<Item = &'a Value> {
        let answers = self.changes.iter().zip(&answered.answers);
        answers.flat_map(|(change, answer)| {
            items(&answer["outcomes"]).iter().filter(|outcome| {
                outcome["folded_into"].is_null()
                    && !change.read_only.iter().any(|path| outcome["field"] == *path)
            })
        })
    }

    pub(crate) fn check(&self, answered: &Answered, findings: &mut Findings) {
        let mut add = |fault, problem: String| {
            let Answered { answers, before, after, .. } = answered;
            let [before, after] = [before, after].map(|policy| Terms::of(&policy.event));
            let evidence = format!(
                "{problem}\n  base    {}\n  answers {}\n  before  {before:?}\n  after   {after:?}",
                self.base(),
                json!(answers),
            );
            findings.add(fault, evidence);
        };
        for (change, answer) in self.changes.iter().zip(&answered.answers) {
            self.omission(change, answer, answered)
                .into_iter()
                .for_each(|lack| add(INCOMPLETE, lack));
            for outcome in items(&answer["outcomes"]) {
                let path = text(&outcome["field"]);
                let is_read_only = MARKS.contains(&path) || change.read_only.contains(&path.into());
                if is_read_only && outcome["outcome"] != "not_applied" {
                    add(NOT_REFUSED, format!("{path} is read-only"));
                }
            }
        }
        for outcome in self.outcomes(answered) {
            self.fault(outcome, answered).into_iter().for_each(|one| add(one, outcome.to_string()));
        }
        let Answered { answers, before, after, .. } = answered;
        let mut warnings = answers.iter().flat_map(|answer| items(&answer["warnings"]));
        // A merge keeps an open conflict open, and has the same warning.
        let (fields, mut open) =
            (self.fields(), before.conflicts.iter().flat_map(stored::conflict_fields));
        if warnings.any(|warning| text(warning).contains("is listed as a conflict"))
            && !open.any(|name| fields.contains_key(name))
            && self.outcomes(answered).all(|outcome| outcome["outcome"] != "conflict")
        {
            add(UNTRUE, "Only a warning states a conflict".into());
        }
        let is_old =
            |entry: &&Value| before.entries.iter().any(|old| old["entry"] == entry["entry"]);
        let new = Vec::from_iter(after.entries.iter().filter(|entry| !is_old(entry)));
        if let Some(entry) = new.iter().find(|entry| !self.is_author(entry)) {
            add(AUTHOR, format!("{} wrote {entry}", self.by));
        }
        if let Some(cause) = self.cause_to_refuse(before)
            && (!new.is_empty()
                || self.outcomes(answered).any(|one| one["outcome"] != "not_applied"))
        {
            add(NOT_REFUSED, cause.into());
        }
    }

    /// `publication` is the dry run of the same fields, after the edit was refused.
    pub(crate) fn check_refusal(
        &self,
        answered: &Answered,
        publication: &Response,
        findings: &mut Findings,
    ) {
        let is_taken = self.is_new() && !answered.before.event.is_null();
        let is_excused = |outcome: &&Value| {
            let path = text(&outcome["field"]);
            [MARKS, [FROM, REVIEW]].as_flattened().contains(&path)
                || publication.warnings().contains(&format!("\"{path}\""))
                // An empty object is another spelling of an absent field.
                || outcome["value"] == json!({}) && at(self.base(), path).is_null()
        };
        if let Some(outcome) = self.outcomes(answered).find(|outcome| !is_excused(outcome))
            && publication.is_success()
            && !is_taken
        {
            findings.add(REFUSED, format!("{outcome}\n  a publication gets {}", publication.json));
        }
    }

    /// The paths of the changed values in the terms.
    fn paths(&self) -> BTreeSet<String> {
        changed_paths(self.base(), self.terms())
    }

    fn cause_to_refuse(&self, before: &Policy) -> Option<&'static str> {
        let is_stranger = !before.entries.iter().any(|entry| self.is_author(entry));
        let is_invalid = |change: &Change| {
            let [old, new] = &change.terms;
            changed_paths(old, new).iter().any(|path| at(new, path) == INVALID_DAY)
        };
        let causes = [
            (self.is_demoted, "The user is a reader"),
            (self.changes.iter().all(is_invalid), "Each change has an invalid field"),
            (self.is_new() && !before.event.is_null() && is_stranger, "The ID is another user's"),
            (!self.is_new() && before.event.is_null(), "The policy was erased"),
        ];
        causes.into_iter().find_map(|(applies, cause)| applies.then_some(cause))
    }

    fn is_author(&self, entry: &Value) -> bool {
        let Actor(office, user) = self.by;
        let name = if user == User::Operator { String::new() } else { user.name() };
        entry["name"] == office.to_string() && text(&entry["person"]) == name
    }

    /// The first thing that an answer lacks.
    fn omission(&self, change: &Change, answer: &Value, answered: &Answered) -> Option<String> {
        // On a text URL, only the last change of a field has its outcome.
        let later = &answered.answers[change.number - self.changes[0].number + 1..];
        let later = if self.is_text { later } else { &[] };
        let is_folded = answer.is_null() && !later.is_empty();
        if !is_folded && (answer["number"] != change.number || !answer["warnings"].is_array()) {
            return Some(format!("Change {} has the answer {answer}", change.number));
        }
        let outcomes = items(&answer["outcomes"]);
        let is_later = |hash: &Value| {
            self.changes.iter().any(|later| later.number > change.number && *hash == later.hash)
        };
        let is_malformed = |outcome: &&Value| match outcome.get("folded_into") {
            Some(hash) => self.is_text || !is_later(hash),
            None => outcome["outcome"] == "not_applied" && text(&outcome["reason"]).is_empty(),
        };
        if let Some(outcome) = outcomes.iter().find(is_malformed) {
            return Some(format!("{outcome} lacks its reason or its later change"));
        }
        // An outcome can be about a whole object, or about each of its keys.
        let is_stated = |path: &&String| {
            let all = outcomes.iter().chain(later.iter().flat_map(|one| items(&one["outcomes"])));
            let mut stated = all.map(|one| format!("{}/", text(&one["field"])));
            let path = format!("{path}/");
            stated.any(|field| field.starts_with(&path) || path.starts_with(&field))
        };
        // A value that a later change restores is no part of the write.
        let paths = &changed_paths(&change.terms[0], &change.terms[1]) & &self.paths();
        let silent = paths.iter().chain(&change.read_only).find(|path| !is_stated(path));
        silent.map(|path| format!("{path} has no outcome"))
    }

    fn fault(&self, outcome: &Value, answered: &Answered) -> Option<Fault> {
        let Answered { before, after, .. } = answered;
        let (path, kind) = (text(&outcome["field"]), text(&outcome["outcome"]));
        let (name, sent) = (path.split('/').next().unwrap(), at(self.terms(), path));
        let [old, new] = [before, after].map(|policy| Terms::of(&policy.event));
        let (is_kept, has_parts) = (old.values(path) == new.values(path), FIELDS.contains(&path));
        let is_pending = outcome["pending"] == true;
        // A proposal that returns to the adopted value leaves nothing to approve.
        let is_edited_back = !before.adopted.is_null()
            && Terms::of(&before.adopted).values(path) == new.values(path);
        let is_right = match kind {
            "not_applied" => !is_pending && (is_kept || has_parts && is_outdated(outcome)),
            "applied" => {
                !is_pending && (is_kept || is_edited_back || self.terms()[REVIEW].is_null())
            }
            "pending" => is_pending,
            "conflict" => true,
            _ => false,
        };
        // Other oracles read values with parts and meetings. A new first day can select another period.
        let is_comparable = kind != "not_applied"
            && !has_parts
            && name != MEETING
            && (DAYS.contains(&name) || old.first_day() == new.first_day());
        let is_hidden = kind == "not_applied" || is_pending && !self.terms()[FROM].is_null();
        let value = if self.is_text && !is_hidden { &Value::Null } else { sent };
        let is_repeated = outcome["policy"] == self.policy
            && outcome["value"] == *value
            && outcome["from"] == self.terms()[FROM];
        let from = day(&self.terms()[FROM]);
        let is_stored = match path {
            // A stay ends on a day, and is never corrected.
            STAY if sent.is_null() => {
                matches!(
                    new.on(from.unwrap_or(answered.day), path),
                    Value::Null | Value::Bool(false)
                )
            }
            _ => self.values(answered, path)[1] == *sent,
        };
        if !is_right || !is_repeated || is_comparable && !is_stored {
            return Some(UNTRUE);
        }
        if kind != "conflict" && !is_outdated(outcome) {
            return None;
        }
        // A day also meets a change to the other day, and an amendment meets its removal.
        let is_new_in_amendment = from.is_some_and(|from| old.amended(from, path).is_none());
        let rivals = if DAYS.contains(&name) { &DAYS[..] } else { &[path] };
        let has_rival = rivals.iter().any(|path| !self.has_seen(answered, path))
            || is_new_in_amendment && self.named_amendment().is_some();
        if !has_rival || kind != "conflict" && !self.has_time {
            return Some(NO_RIVAL);
        }
        // A new amendment that undoes earlier passages leaves them in their period, so it has only a warning.
        let mut listed = after.conflicts.iter().flat_map(stored::conflict_fields);
        let is_listed = listed.any(|field| field == name) || is_new_in_amendment && has_parts;
        (kind == "conflict" && !is_listed).then_some(UNLISTED)
    }
}

/// Whether a value lost to a newer one.
fn is_outdated(outcome: &Value) -> bool {
    outcome["outcome"] == "not_applied" && text(&outcome["reason"]).contains("newer")
}

/// Without directives. An object changes by its keys, unless it is a meeting or is removed. A deleted policy has none.
fn changed_paths(old: &Value, new: &Value) -> BTreeSet<String> {
    let keys = |old: &Value, new: &Value| {
        let all = [old, new].into_iter().filter_map(Value::as_object).flat_map(Fields::keys);
        Vec::from_iter(all.filter(|key| old[key] != new[key]).cloned())
    };
    let mut paths = BTreeSet::new();
    for name in keys(old, new).into_iter().filter(|_| !new.is_null()) {
        if new[&name].is_object() && name != MEETING {
            paths.extend(keys(&old[&name], &new[&name]).iter().map(|key| format!("{name}/{key}")));
        } else if ![FROM, REVIEW].contains(&name.as_str()) {
            paths.insert(name);
        }
    }
    paths
}
