//! A bounded cache of decoded rows.

use std::collections::BTreeMap;

/// Two generations of up to `room` values each. A hit moves a value to the recent one.
#[derive(Clone, Debug)]
pub(super) struct Cache<K, V> {
    room: usize,
    recent: BTreeMap<K, V>,
    before: BTreeMap<K, V>,
}

impl<K: Ord, V: Clone> Cache<K, V> {
    pub(super) fn new(room: usize) -> Self {
        Self { room, recent: BTreeMap::new(), before: BTreeMap::new() }
    }

    pub(super) fn get(&mut self, key: K) -> Option<V> {
        if let Some(value) = self.recent.get(&key) {
            return Some(value.clone());
        }
        let value = self.before.remove(&key)?;
        self.put(key, value.clone());
        Some(value)
    }

    pub(super) fn put(&mut self, key: K, value: V) {
        if self.recent.len() >= self.room {
            self.before = std::mem::take(&mut self.recent);
        }
        self.before.remove(&key);
        self.recent.insert(key, value);
    }

    pub(super) fn clear(&mut self) {
        *self = Self::new(self.room);
    }
}
