//! Remembers that a subscription failed its last test, until the system is shown to work.

use fasti_base::disk::{Disk, DiskError, Table, read};
use fasti_model::SaveTestResult;
use fasti_model::systems::{Direction, SubscriptionId};

use crate::results::shortened;
use crate::{Outbox, progress};

/// Whether a subscription's last test failed, and nothing has succeeded since.
///
/// # Errors
/// [`DiskError`]
pub fn has_failed_test(disk: &dyn Disk, id: SubscriptionId) -> Result<bool, DiskError> {
    Ok(read::<String>(disk, Table::Meta, &progress::FAILED_TEST.key(id))?.is_some())
}

impl Outbox {
    /// Ignores the result if the subscription was removed or got another target during the test.
    pub fn save_test_result(&mut self, result: SaveTestResult) {
        let SaveTestResult { subscription: id, target, problem } = result;
        if self.queues.get(&id).is_some_and(|queue| queue.subscription.target == target) {
            self.set_failed_test(id, problem.map(shortened));
        }
    }

    /// Reading from a system proves that it works only if it gets no deliveries.
    pub(crate) fn note_read(&mut self, id: SubscriptionId) {
        let queue = self.queues.get(&id).filter(|queue| queue.failed_test.is_some());
        if queue.is_some_and(|queue| queue.subscription.target.direction() == Direction::Receive) {
            self.set_failed_test(id, None);
        }
    }

    pub(crate) fn set_failed_test(&mut self, id: SubscriptionId, problem: Option<String>) {
        let Some(queue) = self.queues.get_mut(&id).filter(|queue| queue.failed_test != problem)
        else {
            return;
        };
        match &problem {
            Some(problem) => progress::FAILED_TEST.set(&mut self.pages, id, problem),
            None => progress::FAILED_TEST.remove(&mut self.pages, id),
        }
        queue.failed_test = problem;
        self.status_changed = true;
    }
}
