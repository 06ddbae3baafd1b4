//! Finds the value that a user meant, where their screen showed another.
//!
//! Automerge merges concurrent splices by character, so edits of 100 to 150 and to 200 show as 250. Of two concurrent
//! assignments, it hides one. The *meant* value depends only on the history:
//!
//! - After a change of the node, it is the value that Automerge shows.
//! - At concurrent heads, it is Fasti's merge from their common ancestors, in which the author wins.
//! - After a client's change, it is the result of repeating that edit on the meant value before it.
//!
//! Changes are named by their positions in the [`History`], and a version by its heads.

use std::collections::HashMap;
use std::sync::Arc;

use serde_json::Value;

use super::actors::Author;
use super::history::History;
use super::keystrokes::Caret;
use super::merge::{merge_field, parts};
use super::replay::RepeatedEdit;
use super::update::Strings;
use crate::json;
use crate::paths::{POLICIES, TERMS};

/// The limit on nested merges. Older differences cancel out, because each answer repairs the screen.
const DEPTH_MAX: usize = 32;
/// The limit on the bytes that one batch reads. Beyond it, edits start from the screen, so a mix is a conflict.
const WORK_BYTES_MAX: usize = 1 << 30;
/// Each read counts as this much more.
const READ_BYTES: usize = 8 << 10;
/// Each change that is followed back counts as this much.
const CHANGE_BYTES: usize = 64;
/// The limit on the cached values.
const CACHE_BYTES_MAX: usize = 4 << 20;
/// The number of an author's earlier changes in which their caret is found.
const CARET_CHANGES: usize = 8;

/// A field's value at some heads. Null stands for an absent value, or one that is not JSON.
#[derive(Clone)]
pub(crate) struct Meant {
    pub(crate) value: Arc<Value>,
    /// The node's value from which the author's unanswered edits started.
    pub(crate) origin: Arc<Value>,
    /// The position of the last change whose place in the value was a guess.
    pub(crate) guess: Option<usize>,
    /// Where the last repeated keystroke ended.
    caret: Option<Caret>,
}

/// The meant values that were found last.
#[derive(Default)]
pub(crate) struct Cache {
    values: HashMap<Key, Meant>,
    /// The approximate memory for `values`.
    pub(crate) bytes: usize,
    /// The bytes that were read since [`Self::start_batch`].
    work: usize,
}

#[derive(PartialEq, Eq, Hash)]
struct Key {
    policy: String,
    field: String,
    /// Never empty in the cache. The first one wins clashes.
    heads: Vec<usize>,
}

/// Finds the meant values of the field `name` in one policy.
pub(crate) struct Intent<'a> {
    pub(crate) history: &'a History,
    pub(crate) cache: &'a mut Cache,
    pub(crate) strings: Strings,
    pub(crate) policy: &'a str,
    pub(crate) name: &'a str,
}

impl Cache {
    pub(crate) fn start_batch(&mut self) {
        self.work = 0;
    }

    /// Whether the batch should end, so that the next edits can be read in full.
    pub(crate) fn has_read_enough(&self) -> bool {
        self.work > WORK_BYTES_MAX / 16
    }

    fn insert(&mut self, key: Key, meant: &Meant) {
        let size = |meant: &Meant| (1 << 10) + json::size(&meant.value);
        if self.bytes > CACHE_BYTES_MAX {
            // Keep the later half: the next edits descend from the latest changes.
            let mut positions = Vec::from_iter(self.values.keys().map(|key| key.heads[0]));
            positions.sort_unstable();
            self.values.retain(|key, _| key.heads[0] > positions[positions.len() / 2]);
            self.bytes = self.values.values().map(size).sum();
        }
        self.bytes += size(meant);
        self.values.insert(key, meant.clone());
    }
}

impl Intent<'_> {
    /// The value at some heads. `author` is the number of the actor whose changes win clashes. Without such changes, the
    /// latest ones of a client win.
    pub(crate) fn at(&mut self, heads: &[usize], author: Option<usize>) -> Meant {
        self.meant(heads, author, 0)
    }

    /// [`Self::at`], within `depth` nested merges.
    fn meant(&mut self, heads: &[usize], author: Option<usize>, depth: usize) -> Meant {
        let links = &self.history.links;
        let mut heads = self.history.heads(&self.history.ancestors(heads));
        // The first head wins clashes: the author's, or else a client's.
        heads.sort_by_key(|at| {
            (Some(links[*at].actor) != author, links[*at].author != Author::Client)
        });
        if let Some(meant) = self.cache.values.get(&self.key(&heads)) {
            return meant.clone();
        }

        let is_over_limit = depth > DEPTH_MAX || self.cache.work > WORK_BYTES_MAX;
        if heads.is_empty() || is_over_limit {
            return self.as_shown(&heads);
        }
        let meant = match heads[..] {
            [head] => match links[head].author {
                Author::Node => self.as_shown(&heads),
                // The node's preparations for an answer are no edits.
                Author::Low => self.meant(&links[head].parents, author, depth + 1),
                Author::Client => self.after(head, depth + 1),
            },
            _ => self.merged(&heads, author, depth + 1),
        };
        self.cache.insert(self.key(&heads), &meant);
        meant
    }

    /// The value at concurrent heads: a three-way merge of the first with the rest.
    fn merged(&mut self, heads: &[usize], author: Option<usize>, depth: usize) -> Meant {
        let history = self.history;
        let (first, rest) = heads.split_at(1);
        let own = self.meant(first, author, depth);
        let shown = self.shown(heads);

        // The author has not seen a change of the node that their own assignment hides.
        let rest_is_from_node = rest.iter().all(|at| history.links[*at].author != Author::Client);
        if rest_is_from_node && shown == self.shown(first) {
            let other_devices =
                history.client_heads(&history.ancestors(rest).without(&history.ancestors(first)));
            return self.meant(&[first, &other_devices].concat(), author, depth);
        }

        let common =
            history.heads(&history.ancestors(first).intersection(&history.ancestors(rest)));
        let base = self.meant(&common, author, depth);
        let other = self.meant(rest, author, depth);
        let value = merge_field(self.name, &base.value, &own.value, &other.value);

        // Additions at one place may be in either order.
        let is_reordered = value != shown
            && json::size(&value) == json::size(&shown)
            && parts(&value) == parts(&shown);
        let value = Arc::new(if is_reordered { shown } else { value });

        // The origin and the guess come from the first head, unless it has not changed the field.
        if own.value == base.value {
            Meant { value, caret: own.caret, ..other }
        } else {
            Meant { value, ..own }
        }
    }

    /// The value after a client's change. It follows a chain of such changes in a loop, and not by recursion, because an
    /// offline user's chain can be long.
    fn after(&mut self, last: usize, depth: usize) -> Meant {
        let links = &self.history.links;

        // Go back to a merge, a change of the node or a cached value.
        let mut chain = vec![last];
        let mut first = last;
        while let [parent] = links[first].parents[..]
            && links[parent].author == Author::Client
            && !self.cache.values.contains_key(&self.key(&[parent]))
        {
            chain.push(parent);
            first = parent;
        }
        self.cache.work += chain.len() * CHANGE_BYTES;

        // Repeat each edit on the meant value, until the screen agrees with it.
        let mut meant = self.meant(&links[first].parents, Some(links[first].actor), depth);
        let mut shown = self.shown(&links[first].parents);
        for at in chain.into_iter().rev() {
            let agrees = shown == *meant.value;
            if agrees || self.cache.work > WORK_BYTES_MAX {
                let guess = if agrees { meant.guess } else { Some(last) };
                return Meant { value: Arc::new(self.shown(&[last])), caret: None, guess, ..meant };
            }

            let after = self.shown(&[at]);
            if after != shown {
                let caret = meant.caret.take().or_else(|| self.caret_before(at, depth));
                let mut replay = RepeatedEdit { strings: self.strings, caret, is_guess: false };
                meant.value = Arc::new(replay.repeat(&shown, &after, &meant.value));
                meant.caret = replay.caret;
                if replay.is_guess {
                    meant.guess = Some(at);
                }
                self.cache.insert(self.key(&[at]), &meant);
            }
            shown = after;
        }
        meant
    }

    /// The end of the author's previous edit of the field.
    fn caret_before(&mut self, change: usize, depth: usize) -> Option<Caret> {
        let links = &self.history.links;
        let earlier = std::iter::successors(links[change].previous, |at| links[*at].previous);
        let changes_field = |at: &usize| self.shown(&links[*at].parents) != self.shown(&[*at]);
        let last_edit = earlier.take(CARET_CHANGES).find(changes_field)?;

        let before = self.meant(&links[last_edit].parents, Some(links[last_edit].actor), depth);
        let after = self.meant(&[last_edit], None, depth);
        Caret::after_edit(&before.value, &after.value)
    }

    fn as_shown(&mut self, heads: &[usize]) -> Meant {
        let value = Arc::new(self.shown(heads));
        Meant { origin: Arc::clone(&value), value, guess: None, caret: None }
    }

    /// Automerge's value at some heads. Counts the read as work.
    fn shown(&mut self, heads: &[usize]) -> Value {
        let path = [POLICIES, self.policy, TERMS, self.name];
        let value = json::read(&self.history.document, &path, &self.history.hashes(heads));
        let value = value.and_then(Result::ok).unwrap_or_default();
        self.cache.work += READ_BYTES + json::size(&value);
        value
    }

    fn key(&self, heads: &[usize]) -> Key {
        Key { policy: self.policy.to_owned(), field: self.name.to_owned(), heads: heads.to_vec() }
    }
}
