//! Limits on iCalendar text whose size in bytes says little about the memory that it needs.

/// The greatest [`weight`] of one event. Its 65,536 lines can have seven parameters each.
pub const EVENT_WEIGHT_MAX: u64 = 1 << 19;

/// The longest name of a time zone. Each of an event's times repeats it.
pub const ZONE_NAME_BYTES_MAX: usize = 512;

/// The number of lines before unfolding, whichever way they end.
pub fn line_count(text: &[u8]) -> u64 {
    count(text, b'\n').max(count(text, b'\r'))
}

/// The memory that parsing takes, counted in lines of about 150 bytes each.
///
/// A parameter takes as much as a line, however short, and an item of a list a quarter of that.
pub fn weight(text: &[u8]) -> u64 {
    line_count(text) + count(text, b';') + count(text, b',') / 4
}

fn count(text: &[u8], wanted: u8) -> u64 {
    text.iter().filter(|byte| **byte == wanted).count() as u64
}
