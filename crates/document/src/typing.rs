//! Follows a user's successive edits of a field while their answers travel.
//!
//! Automerge shows only one of two concurrent assignments, so another writer's can hide the user's last keys. The next
//! keys are then typed on a screen without them, and are repeated on the user's own value.
//!
//! This state is not stored. Without it, an edit starts from the screen, and conflicts with hidden keys in its sentence.

use std::collections::VecDeque;

use automerge::{ActorId, Change, ChangeHash};
use serde_json::Value;

use crate::json;
use crate::keystrokes::{Caret, Keystroke};
use crate::versions::{Edit, Versions};

/// The limit on the fields that are followed for one user.
const FIELDS_MAX: usize = 8;
/// The limit on a followed value. No policy can have a larger one.
const VALUE_BYTES_MAX: usize = 256 << 10;
/// The limit on one field's earlier values.
const EARLIER_BYTES_MAX: usize = 4 << 10;
/// The limit on the keystrokes that are repeated in one write.
const KEYSTROKES_MAX: usize = 128;

/// The fields that a user edited last, the latest first.
#[derive(Clone, Default)]
pub(crate) struct Typing(VecDeque<Field>);

#[derive(Clone)]
struct Field {
    policy: String,
    name: String,
    actor: ActorId,
    /// The last change that edited it.
    change: ChangeHash,
    /// The value that was written for that change.
    value: Value,
    /// `None` if that change was no keystroke.
    caret: Option<Caret>,
    /// The values that led to it, the latest first. The policy still has one of them if the later ones were refused.
    earlier: Vec<Value>,
    /// The node's value before the first of those edits.
    origin: Value,
}

impl Typing {
    /// Forgets a policy whose terms the user has replaced.
    pub(crate) fn forget(&mut self, policy: &str) {
        self.0.retain(|field| field.policy != policy);
    }

    /// Makes a field of an edit continue the user's previous edit of it. `changes` are the ones that touch the field.
    /// `is_awaited` tells whether their author had an earlier change, but not its answer.
    pub(crate) fn follow(
        &mut self,
        versions: &Versions<'_>,
        edit: &mut Edit,
        name: &str,
        changes: &[&Change],
        is_awaited: impl Fn(&ChangeHash) -> bool,
    ) {
        let Some(last) = changes.last() else { return };
        let (policy, actor) = (edit.policy.clone(), last.actor_id().clone());
        let previous = self.take(&actor, |field| {
            field.policy == policy && field.name == name && is_awaited(&field.change)
        });
        let keystroke = |change: &&Change| {
            let read = |heads: &[ChangeHash]| versions.field(&policy, name, heads);
            Keystroke::between(&read(change.deps())?, &read(&[change.hash()])?)
        };
        let mut caret = keystroke(last).map(Keystroke::caret);
        let continued = previous.filter(|previous| {
            if *edit.base.get(name).unwrap_or(&Value::Null) == previous.value {
                return true;
            }
            let Some((value, moved)) = previous.repeat(changes.iter().map(keystroke)) else {
                return previous.is_extended_by(edit.terms.get(name));
            };
            edit.terms.insert(name.to_owned(), value);
            edit.base.insert(name.to_owned(), previous.value.clone());
            caret = Some(moved);
            true
        });
        let path = json::escape(name);
        let (earlier, origin) = match continued {
            Some(previous) => {
                // The author's own values may have hidden the node's later ones.
                edit.seen.retain(|(other, _)| *other != path);
                let seen = [&previous.origin, &previous.value].into_iter().chain(&previous.earlier);
                edit.seen.extend(seen.map(|value| (path.clone(), value.clone())));
                (previous.latest_values(), previous.origin)
            }
            None => (Vec::new(), versions.field(&policy, name, versions.node).unwrap_or_default()),
        };
        if let Some(value) = edit.value(&path).filter(|value| json::size(value) <= VALUE_BYTES_MAX)
        {
            let (name, change) = (name.to_owned(), last.hash());
            self.0.push_front(Field { policy, name, actor, change, value, caret, earlier, origin });
            self.0.truncate(FIELDS_MAX);
        }
    }

    /// Removes the latest field that passes a test. The actor's own comes before that of another device.
    fn take(&mut self, actor: &ActorId, test: impl Fn(&Field) -> bool) -> Option<Field> {
        let candidates = self.0.iter().enumerate().filter(|(_, field)| test(field));
        let (at, _) = candidates.min_by_key(|(_, field)| field.actor != *actor)?;
        self.0.remove(at)
    }
}

impl Field {
    /// Its value and caret after more edits, if all are keystrokes at the caret.
    fn repeat(
        &self,
        edits: impl ExactSizeIterator<Item = Option<Keystroke>>,
    ) -> Option<(Value, Caret)> {
        if edits.len() > KEYSTROKES_MAX {
            return None;
        }
        let (mut value, mut caret) = (self.value.clone(), self.caret.clone()?);
        for keystroke in edits {
            caret = keystroke?.repeat(&mut value, &caret)?;
        }
        Some((value, caret))
    }

    /// Whether a value only adds to its text, like the save of an input that keeps its text outside the document.
    fn is_extended_by(&self, value: Option<&Value>) -> bool {
        value
            .and_then(|value| Keystroke::between(&self.value, value))
            .is_some_and(|key| key.inserts())
    }

    /// Its value and the earlier ones, within their limit.
    fn latest_values(&self) -> Vec<Value> {
        let mut bytes = 0;
        let fits = |value: &&Value| {
            bytes += json::size(value);
            bytes <= EARLIER_BYTES_MAX
        };
        [&self.value].into_iter().chain(&self.earlier).take_while(fits).cloned().collect()
    }
}
