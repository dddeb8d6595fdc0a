//! Selects the objects of a listing by their prefix and by a range of keys.

/// The objects to list.
#[derive(Clone, Copy, Default)]
pub struct ListQuery<'a> {
    pub prefix: &'a str,
    /// Whether the keys in a subfolder become one entry.
    pub is_one_level: bool,
    /// Selects only the keys that sort after this one.
    pub after: Option<&'a str>,
    /// Selects only the keys that sort before this one.
    pub before: Option<&'a str>,
}

impl<'a> ListQuery<'a> {
    /// Selects all objects whose keys start with `prefix`.
    pub fn below(prefix: &'a str) -> Self {
        Self {
            prefix,
            ..Self::default()
        }
    }

    /// Returns whether the selected range starts after `key`, and so excludes it.
    pub(super) fn starts_after(&self, key: &str) -> bool {
        self.after.is_some_and(|start| key <= start)
    }

    /// Returns whether the selected range ends before `key`, and so excludes it.
    pub(super) fn ends_before(&self, key: &str) -> bool {
        self.before.is_some_and(|end| key >= end)
    }
}
