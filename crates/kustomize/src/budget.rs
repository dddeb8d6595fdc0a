//! Limits the total number of YAML nodes that one build creates, to bound its memory.
//!
//! A limit per document is not enough, because a kustomization can include a small file any number
//! of times. A long string counts as several nodes, because each alias repeats it in the output.

use std::cell::Cell;

use super::error::{Result, over_limit};
use super::options::Limits;

/// A string counts as one more node for each this many bytes.
const BYTES_PER_NODE: usize = 256;

/// The limits of a build and the number of nodes that it has created.
#[derive(Debug)]
pub(super) struct NodeBudget<'a> {
    pub(super) limits: &'a Limits,
    nodes: Cell<usize>,
}

impl<'a> NodeBudget<'a> {
    pub(super) fn new(limits: &'a Limits) -> Self {
        Self {
            limits,
            nodes: Cell::new(0),
        }
    }

    /// Returns the nodes used so far.
    pub(super) fn used(&self) -> usize {
        self.nodes.get()
    }

    /// Counts nodes that are about to be created. Fails if they exceed the limit.
    pub(super) fn take(&self, nodes: usize) -> Result<()> {
        self.nodes.set(self.nodes.get().saturating_add(nodes));
        if self.nodes.get() > self.limits.nodes {
            return Err(over_limit(format!(
                "{} nodes in one build",
                self.limits.nodes
            )));
        }
        Ok(())
    }

    /// Counts the nodes that an object has gained. Shrinking gives nothing back.
    pub(super) fn take_growth(&self, before: usize, after: usize) -> Result<()> {
        self.take(after.saturating_sub(before))
    }
}

/// Returns the number of extra nodes that a string counts as because of its length.
pub(super) fn string_cost(text: &str) -> usize {
    text.len() / BYTES_PER_NODE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fails_as_soon_as_the_limit_is_exceeded() {
        let limits = Limits {
            nodes: 3,
            ..Limits::default()
        };
        let budget = NodeBudget::new(&limits);
        assert_eq!(budget.take(3), Ok(()));
        assert_eq!(budget.take_growth(5, 2), Ok(()));
        assert_eq!(
            budget.take(1),
            Err(over_limit("3 nodes in one build".to_owned()))
        );
        assert_eq!(
            budget.take(usize::MAX),
            Err(over_limit("3 nodes in one build".to_owned()))
        );
    }
}
