//! Makes long reads yield their processor to writes.
//!
//! Linux often queues a waking thread behind a running reader until the next timer tick, about
//! 4 ms later, even while another processor is idle. A low priority does not prevent that, and would starve readers on a
//! machine that other programs keep busy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use fasti_base::disk::{Disk, DiskError, Each, Table};

const INTERVAL_MICROS: u64 = 200;

/// On a saturated machine, each yield forfeits a time slice, so the next interval grows with the time that a yield took.
/// It is divided by at least the number of readers per processor. Otherwise they would lengthen each other's intervals.
const BACKOFF_DIVISOR: u64 = 8;

/// A snapshot whose reader yields between rows.
pub(crate) struct YieldingDisk {
    snapshot: Arc<dyn Disk>,
    created: Instant,
    /// In microseconds since `created`.
    next_yield: AtomicU64,
}

impl YieldingDisk {
    pub(crate) fn new(snapshot: Arc<dyn Disk>) -> Self {
        Self { snapshot, created: Instant::now(), next_yield: AtomicU64::new(INTERVAL_MICROS) }
    }

    fn yield_if_due(&self) {
        let now = || self.created.elapsed().as_micros() as u64;
        let before = now();
        if before >= self.next_yield.load(Ordering::Relaxed) {
            std::thread::yield_now();
            let after = now();
            let interval = INTERVAL_MICROS.max((after - before) / BACKOFF_DIVISOR);
            self.next_yield.store(after + interval, Ordering::Relaxed);
        }
    }
}

impl Disk for YieldingDisk {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        self.yield_if_due();
        self.snapshot.get(table, key)
    }

    fn range(&self, table: Table, from: &[u8], each: &mut Each<'_>) -> Result<(), DiskError> {
        self.snapshot.range(table, from, &mut |key, value| {
            self.yield_if_due();
            each(key, value)
        })
    }
}
