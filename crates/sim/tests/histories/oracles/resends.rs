//! A value that repeats its sender's last one is no edit, so it changes nothing. Any other value applies.
//!
//! For example, a platform publishes a first day, and Boston moves it. The platform's nightly resend leaves Boston's day. If the
//! platform then sends a new day, that applies. A writer who means a repeat confirms it.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, Fields, Office, policy_uid};
use crate::histories::stored::{AMENDMENTS, DAYS, FROM, REVIEW, STATUS, STAY, Terms};
use crate::histories::world::{Response, World, text};

pub(crate) const REVERTED: Fault = Fault(Rule::ResendsAreNoEdits, "a repeat changes a field");
pub(crate) const IGNORED: Fault = Fault(Rule::ResendsAreNoEdits, "an edit counts as a repeat");

/// The fields whose earlier values a policy's history shows in full.
const TRACEABLE: [&str; 4] = ["title", "limit", "start_date", "end_date"];

/// A publication without a base.
pub(crate) struct Publication<'a> {
    pub(crate) by: Actor,
    pub(crate) policy: &'a str,
    pub(crate) kind: &'a str,
    pub(crate) fields: &'a Fields,
    pub(crate) has_time: bool,
}

/// How a value relates to what its sender sent before.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Novelty {
    Repeat,
    Edit,
    /// The node cannot be expected to know, as for a sender without a record who sends an earlier value.
    Unknown,
}

/// The novelty of each of a publication's values, by field.
pub(crate) type Novelties = BTreeMap<String, Novelty>;

/// What each sender last published, by policy and field.
#[derive(Default)]
pub(crate) struct LastSent(BTreeMap<(Actor, String), BTreeMap<String, History>>);

/// One sender's values of one field.
#[derive(Default)]
struct History {
    values: Vec<Value>,
    knowledge: Knowledge,
    /// Whether the node's latest backup has one of them, and the node has lost none since.
    is_backed_up: bool,
}

/// What the node must know of a sender's last word on a field.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Knowledge {
    #[default]
    Nothing,
    /// It was restored since, so it must recognize a repeat, but may take an earlier value of the policy for one too.
    Restored,
    Certain,
}

impl Publication<'_> {
    pub(crate) fn sets_status(&self) -> bool {
        ["policy_start", "policy_cancel"].contains(&self.kind)
    }

    /// Its terms, and its type as the value of `fasti:status`.
    fn values(&self) -> Fields {
        let mut values = self.fields.clone();
        values.retain(|name, _| ![FROM, REVIEW, AMENDMENTS, STATUS].contains(&name.as_str()));
        if self.sets_status() {
            values.insert(STATUS.into(), json!(self.kind));
        }
        values
    }

    /// Whether its values are for the current terms, and rank by their arrival.
    fn is_plain(&self) -> bool {
        !self.has_time && !self.fields.contains_key(FROM)
    }
}

impl LastSent {
    /// Call it before the publication. Empty for an amendment, and for a publication with a time.
    pub(crate) fn novelties(&self, world: &mut World, publication: &Publication<'_>) -> Novelties {
        if !publication.is_plain() {
            return Novelties::new();
        }

        let Publication { by, policy, .. } = *publication;
        let path = format!("/v1/events/{}/history?limit=1000", policy_uid(policy));
        let edits = world.find(by.0.operator(), &path).to_string();
        let own = self.0.get(&(by, policy.to_owned()));

        let mut novelties = Novelties::new();
        for (name, value) in publication.values() {
            let plain_text = value.as_str().map_or_else(|| value.to_string(), String::from);
            let is_traceable = TRACEABLE.contains(&name.as_str()) && !value.is_null();
            let is_new_to_policy = is_traceable && !edits.contains(&plain_text);

            let novelty = match own.and_then(|fields| fields.get(&name)) {
                Some(history) => history.novelty(&value, is_new_to_policy),
                None if is_new_to_policy => Novelty::Edit,
                None => Novelty::Unknown,
            };
            novelties.insert(name, novelty);
        }
        novelties
    }

    /// Notes a publication that succeeded. `before` is the policy's resource before it.
    pub(crate) fn add(&mut self, publication: &Publication<'_>, before: &Value) {
        let key = (publication.by, publication.policy.to_owned());
        let fields = self.0.entry(key).or_default();

        // An erased policy starts over, and an update says nothing about a status.
        for (name, history) in fields.iter_mut() {
            if before.is_null() || name == STATUS {
                history.doubt();
            }
        }
        for (name, value) in publication.values() {
            let history = fields.entry(name).or_default();
            history.values.push(value);
            if publication.is_plain() {
                history.knowledge = Knowledge::Certain;
            } else {
                history.doubt();
            }
        }
    }

    /// These senders have written in another way, or an erasure may have destroyed their records.
    pub(crate) fn doubt(&mut self, is_affected: impl Fn(Actor) -> bool) {
        for (_, history) in self.histories(is_affected) {
            history.doubt();
        }
    }

    pub(crate) fn back_up(&mut self, office: Office) {
        for (_, history) in self.histories(|sender| sender.0 == office) {
            history.is_backed_up = history.knowledge != Knowledge::Nothing;
        }
    }

    /// A restored node has the records in its backup, and finds the later values in the policy's history.
    pub(crate) fn restore(&mut self, office: Office) {
        for (name, history) in self.histories(|sender| sender.0 == office) {
            if history.is_backed_up && TRACEABLE.contains(&name.as_str()) {
                history.knowledge = Knowledge::Restored;
            } else {
                history.doubt();
            }
        }
    }

    /// The selected senders' histories, each with the name of its field.
    fn histories(
        &mut self,
        is_selected: impl Fn(Actor) -> bool,
    ) -> impl Iterator<Item = (&String, &mut History)> {
        let selected = self.0.iter_mut().filter(move |((sender, _), _)| is_selected(*sender));
        selected.flat_map(|(_, fields)| fields.iter_mut())
    }
}

impl History {
    fn doubt(&mut self) {
        self.knowledge = Knowledge::Nothing;
        self.is_backed_up = false;
    }

    fn novelty(&self, value: &Value, is_new_to_policy: bool) -> Novelty {
        // A list has several spellings, and each member of an object has a record of its own.
        let is_single = !value.is_array() && !value.is_object();
        match self.values.last() {
            Some(last) if self.knowledge != Knowledge::Nothing && last == value => Novelty::Repeat,
            Some(_) if self.knowledge == Knowledge::Certain && is_single => Novelty::Edit,
            _ if is_new_to_policy && !self.values.contains(value) => Novelty::Edit,
            _ => Novelty::Unknown,
        }
    }
}

/// Checks a publication that succeeded, given the policy's resource before and after it.
pub(crate) fn check(
    novelties: &Novelties,
    [before, after]: [&Value; 2],
    response: &Response,
    findings: &mut Findings,
) {
    let changed = Terms::of(&before["content"]).differences(&Terms::of(&after["content"]));
    let is_adopted = ["published", "approved"].contains(&text(&before["stage"]));
    let is_deliberate = response.has_confirmed("resend");

    for (name, novelty) in novelties {
        // A new day is left out too if it would cross the other day, which stays.
        let follows_other_day = DAYS.contains(&name.as_str())
            && DAYS.iter().all(|day| response.outcome(day) == "not_applied");
        let is_left_out = response.outcome(name) == "not_applied" && !follows_other_day;
        let may_change = match name.as_str() {
            _ if before.is_null() || is_deliberate => true,
            // An undated stay is stored under today's date, and any edit resumes the work on a canceled draft.
            STAY => true,
            STATUS => !is_adopted,
            _ => false,
        };

        match novelty {
            Novelty::Repeat if changed.contains(name) && !may_change => {
                let [old, new] = [before, after].map(|policy| Terms::of(&policy["content"]));
                let values = [old.values(name), new.values(name)];
                findings.add(REVERTED, format!("{name}: {:?} -> {:?}", values[0], values[1]));
            }
            Novelty::Edit if is_left_out => {
                findings.add(IGNORED, format!("{name}: {}", response.json));
            }
            _ => {}
        }
    }
}
