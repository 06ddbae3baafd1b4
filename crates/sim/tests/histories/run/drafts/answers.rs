//! The rules for the answer to a submitted draft: the policy has each value that the user changed, or the answer names the field.

use std::collections::{BTreeMap, BTreeSet};

use automerge::ChangeHash;
use serde_json::Value;

use super::{RETRY, Run, Submit};
use crate::histories::client::Content;
use crate::histories::oracles::merges::Save;
use crate::histories::oracles::{Fault, Findings, Rule};
use crate::histories::passages::{self, FIELDS, ORIGINAL, TEXT, WorkingCopies};
use crate::histories::step::{Actor, Fields, policy_uid};
use crate::histories::stored::{REVIEW, Terms, at, conflict_fields};
use crate::histories::world::{items, text};

const INPUT: &str = "a draft";
const OUTCOMES: Fault = Fault(Rule::WritesReadBack, "a draft's outcomes");
const UNNAMED: Fault = Fault(Rule::WritesReadBack, "a draft's value is lost, and not named");
const EXTRA: Fault = Fault(Rule::WritesReadBack, "a draft's new policy has other values");
const CHOICE: Fault = Fault(Rule::WritesReadBack, "a draft's choice in a conflict");
const HEADS: Fault = Fault(Rule::WritesReadBack, "the heads in a draft's answer");

/// One policy of a draft, at the office that is about to get it.
pub(super) struct Part {
    pub(super) policy: &'static str,
    /// Its terms at the fork, and after each change of the draft.
    pub(super) versions: Vec<Value>,
    /// The earlier submits whose entries this office has.
    pub(super) arrived: Vec<Submit>,
    /// The other earlier submits.
    pub(super) elsewhere: Vec<Submit>,
    /// The paths whose shown values the user has kept, each with the index of the version that does so.
    pub(super) kept: BTreeMap<&'static str, usize>,
    pub(super) has_pending: bool,
}

impl Part {
    /// The terms that the user sees.
    pub(super) fn terms(&self) -> &Value {
        self.versions.last().unwrap()
    }

    /// The terms that had another value in any version.
    pub(super) fn ever_changed(&self) -> BTreeSet<&str> {
        self.versions.iter().flat_map(|version| self.changed_since(version)).collect()
    }

    pub(super) fn is_retry(&self) -> bool {
        self.arrived.iter().any(|submit| submit.version + 1 == self.versions.len())
    }

    pub(super) fn was_partitioned(&self) -> bool {
        self.arrived.iter().any(|submit| submit.is_partitioned)
    }

    /// The index of the version of the last submit that this office has, or else of the fork.
    fn written_version(&self) -> usize {
        self.arrived.iter().map(|submit| submit.version).max().unwrap_or(0)
    }

    fn written_terms(&self) -> &Value {
        &self.versions[self.written_version()]
    }

    /// Whether an earlier submit's value may have to be written again: it can be rejected, or its revert was overlooked.
    fn may_rewrite(&self) -> bool {
        self.was_partitioned() || self.arrived.iter().any(|submit| submit.is_pending)
    }

    fn changed_since<'a>(&'a self, version: &'a Value) -> BTreeSet<&'a str> {
        let all = [version, self.terms()].into_iter().filter_map(Value::as_object);
        let names = all.flat_map(Fields::keys).map(String::as_str);
        names
            .filter(|name| *name != REVIEW && stated(version, name) != stated(self.terms(), name))
            .collect()
    }

    /// The kept paths that no submit has written, and that still have the kept value.
    fn choices(&self) -> impl Iterator<Item = &'static str> {
        let is_open = |(path, version): &(&&str, &usize)| {
            let later = &self.versions[**version..];
            **version > self.written_version()
                && later.iter().all(|terms| at(terms, path) == at(self.written_terms(), path))
        };
        self.kept.iter().filter(is_open).map(|(path, _)| *path)
    }
}

impl Run {
    /// A retry overrides no decision that was made since the first attempt.
    pub(super) fn check_retry(&mut self, parts: &[Part], outcomes: &[Value]) {
        for part in parts.iter().filter(|part| part.changed_since(part.written_terms()).is_empty())
        {
            let own = outcomes.iter().filter(|outcome| outcome["policy"] == part.policy);
            let mut written =
                own.filter(|outcome| outcome["field"].is_string() && outcome["entry"].is_string());
            if part.choices().next().is_none() {
                self.findings.compare(RETRY, "The written value", None, written.next());
            }
        }
    }

    /// A copy with the answer's heads shows the applied values. Only an office that holds changes back names no heads.
    pub(super) fn check_heads(&mut self, by: Actor, answer: &Value, parts: &[Part]) {
        let Some(heads) = answer["heads"].as_array() else {
            let state = self.world.get(by, "/v1/status")["automerge"]["state"].take();
            return self.findings.compare(HEADS, "The state", "held_back", text(&state));
        };
        let heads: Vec<ChangeHash> = heads.iter().map(|head| text(head).parse().unwrap()).collect();
        let (_, mut served) = self.download_for_draft(by).unwrap();
        let Ok(copy) = served.fork_at(&heads) else {
            return self.findings.add(HEADS, format!("The office does not serve {heads:?}"));
        };
        let shown = Content::of(&copy).json["policies"].take();

        for outcome in items(&answer["outcomes"]) {
            if outcome["outcome"] == "applied"
                && let Some(path) = text(&outcome["field"]).strip_prefix("terms/")
                && !FIELDS.contains(&path)
                && let Some(part) = parts.iter().find(|part| outcome["policy"] == part.policy)
            {
                let found = at(&shown[part.policy]["terms"], path);
                self.findings.compare(HEADS, path, at(part.terms(), path), found);
            }
        }
    }

    /// `outcomes` are those of the part's policy, and `before` has the working copies before the submit.
    pub(super) fn check_answer(
        &mut self,
        by: Actor,
        part: &Part,
        outcomes: &[&Value],
        before: &WorkingCopies,
    ) {
        let event = self.world.find(by, &format!("/v1/events/{}", policy_uid(part.policy)));
        let stored = Terms::of(&event);
        let after = WorkingCopies::read(&mut self.world, by.0);
        self.written.check(&after, &mut self.findings);

        self.check_named_fields(part, outcomes, &stored);
        self.check_unnamed_fields(part, outcomes, &stored);
        self.check_choices(by, part, outcomes);
        for outcome in outcomes.iter().filter(|outcome| is_written(outcome)) {
            self.check_written(part, outcome, &stored, [before, &after]);
        }
    }

    /// All unwritten fields have outcomes, and no field that the user left alone.
    fn check_named_fields(&mut self, part: &Part, outcomes: &[&Value], stored: &Terms) {
        let named = named_terms(outcomes);
        let mut changed = part.changed_since(part.written_terms());
        // A user who takes back a rejected value has nothing to write, because the policy already has the earlier one.
        changed.retain(|name| {
            let has_value =
                has_change(name, part.written_terms(), part.terms(), &stored.on(ORIGINAL, name));
            named.contains(name) || !part.may_rewrite() || !has_value
        });
        let has_written = outcomes.iter().any(|outcome| is_written(outcome));

        let is_unchanged = changed.is_empty()
            && part.choices().next().is_none()
            && part.written_terms()[REVIEW] == part.terms()[REVIEW];
        let is_repeat = outcomes.iter().any(|outcome| outcome["outcome"] == "already_written");
        let is_rewritten = has_written && part.may_rewrite();
        if !is_rewritten {
            let expected = is_unchanged && !part.arrived.is_empty();
            self.findings.compare(OUTCOMES, "already_written", expected, is_repeat);
        }

        // A refusal of the whole policy may name only its cause.
        if has_written {
            let mut touched = part.ever_changed();
            touched.extend(part.kept.keys().map(|path| term_of(path)));
            // A new policy can replace an earlier attempt, whose fields the user cannot see.
            let is_new = part.versions[0].is_null();
            let allowed = named.iter().copied().filter(|name| is_new || touched.contains(name));

            let expected = changed.into_iter().chain(allowed).collect();
            self.findings.compare_sets(OUTCOMES, "The fields", &expected, &named);
        }
    }

    /// The working copy has each of the user's changes that has no outcome, and no other office has written another value.
    fn check_unnamed_fields(&mut self, part: &Part, outcomes: &[&Value], stored: &Terms) {
        let is_refused = !outcomes.is_empty()
            && outcomes.iter().all(|outcome| outcome["outcome"] == "not_applied");
        if is_refused && !part.changed_since(part.written_terms()).is_empty() {
            return;
        }
        let named = named_terms(outcomes);
        let forked = &part.versions[0];

        for name in part.changed_since(forked).difference(&named) {
            if !has_change(name, forked, part.terms(), &stored.on(ORIGINAL, name)) {
                let found = stored.on(ORIGINAL, name);
                self.findings
                    .add(UNNAMED, format!("{name} is {found}, and not {}", part.terms()[name]));
            }
        }

        // A revert leaves no difference from the fork.
        for submit in part.arrived.iter().chain(&part.elsewhere) {
            let submitted = &part.versions[submit.version];
            for name in part.changed_since(submitted).difference(&named) {
                let is_users_value = stated(submitted, name) != stated(forked, name);
                let is_on_its_way = submit.version > part.written_version();
                let is_stored = stored.on(ORIGINAL, name) == stated(submitted, name);
                let remains = is_on_its_way || is_stored;
                if is_users_value && remains {
                    self.findings.add(UNNAMED, format!("{name} will be {}", submitted[name]));
                }
            }
        }

        if forked.is_null() && part.arrived.is_empty() && !outcomes.is_empty() {
            for name in ["limit", "limits", TEXT, "fasti:implement_by"] {
                if !named.contains(name) {
                    self.findings.compare(
                        EXTRA,
                        name,
                        stated(part.terms(), name),
                        stored.on(ORIGINAL, name),
                    );
                }
            }
        }
    }

    /// A kept value has an outcome. If that is `applied`, the conflict is settled.
    fn check_choices(&mut self, by: Actor, part: &Part, outcomes: &[&Value]) {
        for path in part.choices() {
            let field = format!("terms/{path}");
            let Some(outcome) = outcomes.iter().find(|outcome| outcome["field"] == field) else {
                if outcomes.iter().all(|outcome| outcome["outcome"] != "not_applied") {
                    self.findings.add(CHOICE, format!("{path} has no outcome"));
                }
                continue;
            };

            let conflicts = self.world.get(by, "/v1/conflicts");
            let is_open = items(&conflicts["conflicts"]).iter().any(|conflict| {
                conflict["uid"] == policy_uid(part.policy)
                    && conflict_fields(conflict).contains(&term_of(path))
                    && !text(&conflict["path"]).contains("amendments")
                    && text(&conflict["path"]).ends_with(path)
            });
            if is_open && outcome["outcome"] == "applied" {
                self.findings.add(CHOICE, format!("{path} still has a conflict"));
            }
        }
    }

    /// The working copy has a value that was written.
    fn check_written(
        &mut self,
        part: &Part,
        outcome: &Value,
        stored: &Terms,
        copies: [&WorkingCopies; 2],
    ) {
        let Some(path) = text(&outcome["field"]).strip_prefix("terms/") else { return };
        let is_whole = part.versions[0].is_null()
            && part.arrived.is_empty()
            && outcome["outcome"] != "conflict";
        let is_choice = part.choices().any(|kept| kept == path);
        let with_parts = FIELDS.into_iter().find(|name| *name == path);
        let Some(name) = with_parts.filter(|_| !is_whole && !is_choice) else {
            let fault = Fault(Rule::WritesReadBack, INPUT);
            let expected = if path == TEXT {
                stated(part.terms(), path)
            } else {
                at(part.terms(), path).clone()
            };
            return self.findings.compare(fault, path, expected, stored.on(ORIGINAL, path));
        };

        let check_from = |version: usize, findings: &mut Findings| {
            let save = Save {
                input: INPUT,
                name,
                base: &passages::split(&part.versions[version][name]),
                sent: &passages::split(&part.terms()[name]),
                outcome: text(&outcome["outcome"]),
                // A change that takes effect at once must not put a pending passage in force.
                merges: outcome["pending"] == true || !part.has_pending,
                knows_rival: false,
            };
            save.check(copies.map(|copies| copies.field(part.policy, name)), findings);
        };

        // A value that is written again starts from the fork or from an earlier submit.
        let mut earlier = part.arrived.iter().map(|submit| submit.version).chain([0]);
        let is_rewritten = part.may_rewrite()
            && earlier.any(|version| {
                let mut findings = Findings::default();
                check_from(version, &mut findings);
                findings.found.is_empty()
            });
        if !is_rewritten {
            check_from(part.written_version(), &mut self.findings);
        }
    }
}

fn is_written(outcome: &Value) -> bool {
    outcome["field"].is_string() && outcome["outcome"] != "not_applied"
}

/// The terms that outcomes name, without the directive.
fn named_terms<'a>(outcomes: &[&'a Value]) -> BTreeSet<&'a str> {
    let paths =
        outcomes.iter().filter_map(|outcome| text(&outcome["field"]).strip_prefix("terms/"));
    paths.map(term_of).filter(|name| *name != REVIEW).collect()
}

fn term_of(path: &str) -> &str {
    path.split('/').next().unwrap()
}

/// A term's value. The document has an empty description in place of none.
fn stated(terms: &Value, name: &str) -> Value {
    match &terms[name] {
        value if name == TEXT && value == "" => Value::Null,
        value => value.clone(),
    }
}

/// Whether a stored value has the members and passages that the user added or changed, and lacks those that they removed.
fn has_change(name: &str, forked: &Value, wanted: &Value, stored: &Value) -> bool {
    let old = stated(forked, name);
    let new = stated(wanted, name);

    if FIELDS.contains(&name) {
        let [old, new, stored] = [&old, &new, stored].map(passages::split);
        let mut all = old.iter().chain(new.iter());
        return all.all(|passage| {
            let is_wanted = new.contains(passage);
            old.contains(passage) == is_wanted || stored.contains(passage) == is_wanted
        });
    }
    if old.is_object() || new.is_object() {
        let mut keys = [&old, &new].into_iter().filter_map(Value::as_object).flat_map(Fields::keys);
        return keys.all(|key| old[key] == new[key] || stored[key] == new[key]);
    }
    *stored == new
}
