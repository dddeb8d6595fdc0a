//! A map whose values are computed once, even if several threads ask at the same time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};

pub struct Memo<K, V>(Mutex<BTreeMap<K, Arc<OnceLock<Arc<V>>>>>);

impl<K, V> Default for Memo<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Ord, V> Memo<K, V> {
    /// Returns the value for `key`. While `init` runs, only callers with the same key wait.
    pub fn get_or_init(&self, key: K, init: impl FnOnce() -> V) -> Arc<V> {
        let mut cells = self.0.lock().expect("an insertion never panics");
        let cell = Arc::clone(cells.entry(key).or_default());
        drop(cells);
        Arc::clone(cell.get_or_init(|| Arc::new(init())))
    }
}
