//! Bounds the inputs that share a step.
//!
//! A step keeps its entries and their merged events in memory until it ends. It writes most of their rows only then, so the
//! buffered rows alone do not show its size. A larger step would save little disk time per entry.
//!
//! An input is never split, so a step can exceed a bound by its last input.

const ENTRIES_PER_STEP: u32 = 3000;
const ROWS_PER_STEP: usize = 3000;
const FRAME_BYTES_PER_STEP: usize = 4 << 20;

/// The size of the inputs since the last step.
#[derive(Default)]
pub(crate) struct Intake {
    /// The entries that they added to the log, from any office.
    pub(crate) entries: u32,
    /// The size of the peers' frames among them.
    pub(crate) frame_bytes: usize,
}

impl Intake {
    /// Whether these inputs, or the rows that they have buffered, reach a bound.
    pub(crate) fn fills_step(&self, buffered_rows: usize) -> bool {
        self.entries >= ENTRIES_PER_STEP
            || self.frame_bytes >= FRAME_BYTES_PER_STEP
            || buffered_rows >= ROWS_PER_STEP
    }
}
