//! Views: Automerge documents that have the shared document and one branch.
//!
//! A view is as large as the shared document. Only edits and repairs need one, so a few serve any number of editors.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};

use automerge::{Automerge, AutomergeError, Change, ReadDoc as _};

use crate::branch::History;
use crate::error::Error;

/// The number of views that are kept, depending on their size. Each connected editor of a policy needs one when it changes.
const VIEWS_MIN: usize = 2;
const VIEWS_MAX: usize = 32;
/// Beyond the least number, the views' copies of the shared document stay within this size.
const COPIES_BYTES_MAX: usize = 32 << 20;

/// Changes are applied in batches of about this many operations, because Automerge first expands all of them.
const APPLY_OPERATIONS: usize = 200_000;

/// The views that were used last.
#[derive(Default)]
pub(crate) struct Views(VecDeque<View>);

struct View {
    user: String,
    document: Automerge,
    /// How many changes of the shared document and of the branch it has.
    shared: usize,
    branch: usize,
}

impl Views {
    /// Runs `work` on a user's view with the whole history. The caller adds any change that it commits to the branch.
    /// After an error or a panic, the view is discarded.
    pub(crate) fn with<T>(
        &mut self,
        user: &str,
        history: History<'_>,
        work: impl FnOnce(&mut Automerge) -> Result<T, AutomergeError>,
    ) -> Result<T, Error> {
        let cached =
            self.0.iter().position(|view| view.user == user).and_then(|at| self.0.remove(at));
        let fitting = COPIES_BYTES_MAX / history.shared.size.total.max(1);
        self.0.truncate(fitting.clamp(VIEWS_MIN, VIEWS_MAX) - 1);
        let run = || {
            let mut view = cached.unwrap_or_else(|| View {
                user: user.to_owned(),
                document: history.shared.document.clone(),
                shared: history.shared.len(),
                branch: 0,
            });
            view.catch_up(history)?;
            Ok((work(&mut view.document).map_err(|error| Error::View(error.to_string()))?, view))
        };
        let (result, view) = catch_unwind(AssertUnwindSafe(run))
            .unwrap_or_else(|_| Err(Error::View("a panic".into())))?;
        self.0.push_front(view);
        Ok(result)
    }
}

impl View {
    fn catch_up(&mut self, History { shared, branch }: History<'_>) -> Result<(), Error> {
        let changes = shared
            .changes_from(self.shared)
            .into_iter()
            .filter_map(|bytes| Change::from_bytes(bytes).ok());
        let own = branch.changes[self.branch..].iter().map(|link| link.change.clone());
        let mut changes = changes.chain(own).peekable();
        while changes.peek().is_some() {
            let (mut batch, mut operations) = (Vec::new(), 0);
            while let Some(change) = changes.next_if(|_| operations < APPLY_OPERATIONS) {
                operations += change.len();
                batch.push(change);
            }
            self.document.apply_changes(batch).map_err(|error| Error::View(error.to_string()))?;
        }
        (self.shared, self.branch) = (shared.len(), branch.changes.len());
        match self.document.stats().num_changes == (self.shared + self.branch) as u64 {
            true => Ok(()),
            false => Err(Error::View("changes are missing".into())),
        }
    }
}
