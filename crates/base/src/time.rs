//! Time and randomness as arguments, which keeps the core deterministic.

/// A time on the node's monotonic clock, in microseconds since an arbitrary origin. All deadlines use this clock, so
/// jumps of the wall clock do not affect them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Instant(pub u64);

impl Instant {
    /// The instant `micros` later, saturating at the maximum.
    pub fn after(self, micros: u64) -> Self {
        Self(self.0.saturating_add(micros))
    }
}

/// One second in the unit of [`Instant`].
pub const SECOND: u64 = 1_000_000;
/// One millisecond in the unit of [`Instant`].
pub const MILLISECOND: u64 = 1_000;

/// The readings of both clocks at the time of an input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// For deadlines.
    pub monotonic: Instant,
    /// Unix time in milliseconds, for display and for the expiry of tickets.
    pub wall: i64,
}

/// A small deterministic generator, for jitter and for choices that an adversary gains nothing by predicting.
///
/// The algorithm is SplitMix64 (Steele, Lea and Flood, "Fast splittable pseudorandom number generators", 2014).
#[derive(Clone, Debug)]
pub struct Rng(pub u64);

impl Rng {
    /// The next 64 random bits.
    #[expect(clippy::should_implement_trait, reason = "the sequence never ends")]
    pub fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number below `bound`, or 0 if `bound` is 0.
    pub fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound.max(1)
    }
}
