//! A refused write changes nothing, also if the node only asks for a confirmation. A malformed publication is refused.

use jiff::civil::Date;
use serde_json::Value;

use super::resends::Publication;
use super::{Fault, Findings, Rule, ordinary};
use crate::histories::passages::ORIGINAL;
use crate::histories::step::{Actor, FIRST_DAY};
use crate::histories::stored::Terms;
use crate::histories::world::{Response, World, items};

pub(crate) const CHANGED: Fault = Fault(Rule::RefusalsChangeNothing, "a refused write");
pub(crate) const ACCEPTED: Fault = Fault(Rule::WritesReadBack, "a malformed publication");
const UNEXPLAINED: Fault = Fault(Rule::RefusalsChangeNothing, "a question without its effects");
const ASKED_AGAIN: Fault = Fault(Rule::RefusalsChangeNothing, "a second question");

/// The state before a request.
pub(crate) struct Untouched {
    by: Actor,
    line: String,
    entries: u64,
    /// The event that the request names. Its private details are in no entry.
    event: Value,
}

impl Untouched {
    pub(crate) fn read(world: &mut World, by: Actor, line: &str) -> Self {
        let (_, path) = line.split_once(' ').unwrap();
        let is_event = path.starts_with("/v1/events/");
        let event = if is_event { world.find(by, path) } else { Value::Null };
        Self { by, line: line.to_owned(), entries: world.network.entries(), event }
    }

    /// Needs the state right after the response.
    pub(crate) fn check(&self, world: &mut World, response: &Response, findings: &mut Findings) {
        if response.is_success() {
            return;
        }

        let after = Self::read(world, self.by, &self.line);
        let subject = format!("{} got {}", self.line, response.text());
        findings.compare(CHANGED, &subject, self.entries, after.entries);
        findings.compare(CHANGED, &subject, &self.event, &after.event);
    }
}

/// A question lists the effects, each with a code. On the network's first day, there is no past to ask about.
pub(crate) fn check_question(question: &Response, today: Date, findings: &mut Findings) {
    if today == FIRST_DAY && question.warning_codes().contains(&"duty_cleared") {
        findings.add(ordinary::REFUSED, question.text());
    }

    let effects = items(&question.json["warnings"]);
    if effects.is_empty() || effects.len() != question.warning_codes().len() {
        findings.add(UNEXPLAINED, question.text());
    }
}

/// One confirmation is enough.
pub(crate) fn check_confirmed(response: &Response, findings: &mut Findings) {
    if response.is_question() {
        findings.add(ASKED_AGAIN, response.text());
    }
}

/// A publication with a misspelled last day would leave the real one as it was. `before` is the policy's resource.
pub(crate) fn check_malformed(
    publication: &Publication<'_>,
    before: &Value,
    response: &Response,
    findings: &mut Findings,
) {
    let Some(sent) = publication.fields.get("endDate") else { return };
    let is_stored = Terms::of(&before["content"]).on(ORIGINAL, "endDate") == *sent;
    let is_let_through = response.is_success() || response.is_question();
    if is_let_through && !is_stored {
        findings.add(ACCEPTED, response.text());
    }
}
