//! Sends the request of a writer who reads no warnings. If the node asks for a confirmation, the step has her answer.

use serde_json::Value;

use super::Run;
use crate::histories::oracles::conflicts::Open;
use crate::histories::oracles::refusals::{self, Untouched};
use crate::histories::oracles::{effects, ordinary};
use crate::histories::step::{Actor, Answer};
use crate::histories::world::{Response, items, with_parameter};

impl Run {
    /// Sends a JSON request after its dry run.
    pub(super) fn write(&mut self, by: Actor, line: &str, body: &Value) -> Response {
        let etag = self.etag.take();
        let open = Open::before(&mut self.world, by.0, line);

        let response = self.send_and_answer(by, line, |run, line| {
            let etag = etag.as_deref();
            let predicted =
                effects::dry_run(&mut run.world, by, line, body, etag, &mut run.findings);
            let response = run.world.send_if_match(by, line, body, etag);
            if let Some(predicted) = predicted {
                effects::prediction(&predicted, &response, &mut run.findings);
            }
            response
        });

        open.check(&mut self.world, by.0, body, &response, &mut self.findings);
        self.record(response)
    }

    /// Calls `send` with a request line, and again with a confirmation if the node asks for one and the writer gives it.
    pub(super) fn send_and_answer(
        &mut self,
        by: Actor,
        line: &str,
        mut send: impl FnMut(&mut Self, &str) -> Response,
    ) -> Response {
        if !line.contains("/v1/publish") {
            self.last_sent.doubt(|sender| sender == by);
        }

        let before = Untouched::read(&mut self.world, by, line);
        let first = send(self, line);
        before.check(&mut self.world, &first, &mut self.findings);
        if !first.is_question() {
            return first;
        }

        refusals::check_question(&first, self.world.today(), &mut self.findings);
        match self.answer {
            Some(Answer::Confirm) => {}
            Some(Answer::GiveUp) => return first,
            None => {
                self.findings.add(ordinary::REFUSED, format!("{line}: {}", first.text()));
                return first;
            }
        }

        let mut second = send(self, &with_parameter(line, "confirm=true"));
        before.check(&mut self.world, &second, &mut self.findings);
        refusals::check_confirmed(&second, &mut self.findings);
        second.confirmed = first.warning_codes().into_iter().map(String::from).collect();
        second
    }

    /// Keeps a response for a failure's description.
    pub(super) fn record(&mut self, response: Response) -> Response {
        self.has_needed_approval |= response.is_pending();

        let mut notes = Vec::from_iter(response.is_pending().then(|| "pending".to_owned()));
        notes.extend(response.confirmed.iter().map(|code| format!("confirmed {code}")));
        notes.extend(response.json["detail"].as_str().map(String::from));
        let lists = ["warnings", "problems"].map(|name| items(&response.json[name]));
        notes.extend(lists.into_iter().flatten().map(Value::to_string));

        *self.responses.last_mut().unwrap() = Some((response.status, notes.join("; ")));
        response
    }
}
