//! The edits that users make in a draft.

use serde_json::Value;

use super::Generator;
use crate::histories::passages::{LIST, TEXT};
use crate::histories::step::Operation;

impl Generator {
    pub(super) fn operations(
        &mut self,
        paths: &[&'static str],
        directives: &[Operation],
    ) -> Vec<Operation> {
        paths.iter().map(|path| self.operation(path)).chain(directives.iter().cloned()).collect()
    }

    fn operation(&mut self, path: &'static str) -> Operation {
        match path {
            _ if self.rng.chance(0.12) => Operation::set(path, Value::Null),
            TEXT if self.rng.chance(0.2) => Operation::set(path, self.value(TEXT)),
            TEXT | LIST => Operation::Revise(path, self.revisions(path)),
            _ => Operation::set(path, self.term(path)),
        }
    }

    pub(super) fn term(&mut self, path: &str) -> Value {
        self.value(if path == "limits/meals" { "limit" } else { path })
    }
}
