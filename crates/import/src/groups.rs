//! Brings together the items about one event or policy, because a dry run predicts each from the one before.
//!
//! A policy and its amendments share one row key, although their rows can be far apart. Before any item is passed on, [`recognize`]
//! finds the earlier import that the file continues, whose choices then apply.

use std::collections::BTreeMap;

use crate::error::Error;
use crate::file::{File, read_items};
use crate::item::Item;
use crate::options::Options;
use crate::recognition::{Recognition, recognize};
use crate::report::Message;
use crate::summary::Summary;

/// The most JSON in the items that wait for their group. Each repeats its columns' names, so they can far exceed the file.
const WAITING_BYTES_MAX: usize = 64 << 20;

/// Like [`read`](crate::read), but passes all items with the same [`Item::key`] at once, in the order of the file.
/// Items with one title and start come together too.
///
/// A file that repeats keys is read twice, so that only the items with such a key wait in memory.
///
/// # Errors
/// Those of [`read`](crate::read).
pub fn read_groups(
    bytes: &[u8],
    options: &Options,
    take: impl FnMut(Vec<Item>) -> bool,
) -> Result<Vec<Message>, Error> {
    Ok(read_file(bytes, options, true, take)?.messages)
}

/// Passes the items to `take` as [`read_groups`] does if `is_grouped`, and otherwise one at a time.
/// First it compares the file with the sources in [`Options::remembered`].
///
/// # Errors
/// Those of [`read`](crate::read).
pub fn read_file(
    bytes: &[u8],
    options: &Options,
    is_grouped: bool,
    mut take: impl FnMut(Vec<Item>) -> bool,
) -> Result<Summary, Error> {
    let file = File::open(bytes, options)?;
    let recognition = recognize(&file, options)?;
    if options.omits_past_events && recognition.is_all_past {
        return Ok(Summary::default());
    }

    let mut summary = read_grouped(&file, &recognition, is_grouped, |mut items| {
        if options.omits_past_events && items.iter().all(Item::is_over) {
            return true;
        }
        items.iter_mut().for_each(|item| recognition.mark(item));
        take(items)
    })?;
    recognition.complete(&mut summary);
    Ok(summary)
}

fn read_grouped(
    file: &File<'_>,
    recognition: &Recognition,
    is_grouped: bool,
    mut take: impl FnMut(Vec<Item>) -> bool,
) -> Result<Summary, Error> {
    let options = &recognition.options;
    if !is_grouped || !recognition.may_have_groups {
        return read_items(file, options, |item| take(vec![item]));
    }

    // The first pass finds the keys that repeat.
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let mut waiting_bytes = 0;
    read_items(file, options, |item| {
        let count = counts.entry(recognition.group(&item)).or_default();
        *count += 1;
        if *count > 1 {
            waiting_bytes += serde_json::to_vec(&item).map_or(0, |json| json.len());
        }
        waiting_bytes <= WAITING_BYTES_MAX
    })?;
    if waiting_bytes > WAITING_BYTES_MAX {
        let unit = "bytes in items that repeat an ID";
        return Err(Error::TooLarge { max: WAITING_BYTES_MAX as u64, unit });
    }
    counts.retain(|_, count| *count > 1);

    // The second holds back their items until the last one. JSON text takes a fraction of an item's memory.
    let mut waiting: BTreeMap<String, Vec<Vec<u8>>> = BTreeMap::new();
    read_items(file, options, |item| {
        let key = recognition.group(&item);
        let Some(count) = counts.get(&key) else { return take(vec![item]) };
        let mut earlier = waiting.remove(&key).unwrap_or_default();
        if earlier.len() + 1 < *count {
            earlier.push(serde_json::to_vec(&item).unwrap_or_default());
            waiting.insert(key, earlier);
            return true;
        }
        let earlier = earlier.iter().filter_map(|json| serde_json::from_slice(json).ok());
        take(earlier.chain([item]).collect())
    })
}
