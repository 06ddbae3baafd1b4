//! Tells the driver when the core next has work without an input.
//!
//! Work that cannot run must have no deadline, or the driver would tick in a busy loop. Four conditions suspend work:
//!
//! - The node is catching up after a restore. It delivers nothing, and does no background writes.
//! - The write *gate* is closed. That is so after a start, until the node knows which log to append to.
//! - The node's clock disagrees with its peers', which stops writes.
//! - The network is below the feature level at which users write. That stops grants, rebooking and retention.

use fasti_base::time::Instant;

use crate::{Core, upkeep};

/// A time, and the work that is due then. The text is for diagnosis.
type Deadline = (Instant, &'static str);

/// A time that has always passed.
const AT_ONCE: Instant = Instant(0);

impl Core {
    /// When to give [`Input::Tick`](crate::Input::Tick) at the latest, and why.
    pub fn next_due(&self) -> (Instant, &'static str) {
        let is_active = !self.recovery.is_catching_up();
        let may_write = self.gate.is_open() && upkeep::may_write(&self.log, &self.gossip);
        let earliest_write = if self.gate.is_open() { AT_ONCE } else { self.gate.deadline() };

        let calendars = &self.calendars;
        let deadlines = [
            self.gate_deadline(),
            self.recovery_deadline(),
            self.are_revocations_due().then_some((earliest_write, "log revocations")),
            if is_active { self.outbox.next_due() } else { None },
            self.announcer.next_due(),
            self.audit.next_due(),
            self.receipt_due().map(|due| (due.max(earliest_write), "write a receipt")),
            self.activation_due().map(|due| (due, "activate a feature level")),
            // These long tasks advance by one batch at a time.
            calendars.merge_queue().is_pending().then_some((AT_ONCE, "merge the queued events")),
            calendars.people().backfill().map(|_| (AT_ONCE, "index older events")),
            calendars.imports().is_indexing().then_some((AT_ONCE, "index older imports")),
            self.has_unprojected().then_some((AT_ONCE, "project salvaged private events")),
            self.upkeep.next_due(calendars, is_active, may_write),
        ];
        deadlines.into_iter().flatten().fold(self.gossip.next_due(), Ord::min)
    }

    /// When the gate stops waiting for a peer, if a request or a grant of another office's booking needs it to open.
    fn gate_deadline(&self) -> Option<Deadline> {
        let has_waiting_grants = !self.gate.is_open()
            && !self.recovery.is_catching_up()
            && self.upkeep.has_booking_requests(self.state());
        let has_waiting_writes = !self.parked.is_empty() || has_waiting_grants;
        has_waiting_writes.then(|| (self.gate.deadline(), "nobody knows of our log"))
    }

    fn recovery_deadline(&self) -> Option<Deadline> {
        // The catch-up cannot end before the API server has suspended revoked access, and it reports that in a request.
        if self.recovery.is_catching_up() && self.revocations.awaits_server() {
            return None;
        }
        self.recovery.next_due()
    }
}
