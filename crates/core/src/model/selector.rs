//! Parses `[ROOT:][NAMESPACE/]NAME`, the name of a cluster in flags and in `leeward.yaml`.

/// The parts of `[ROOT:][NAMESPACE/]NAME`, as they are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Selector<'a> {
    pub root: Option<&'a str>,
    pub namespace: Option<&'a str>,
    pub name: &'a str,
    /// `[NAMESPACE/]NAME`.
    pub without_root: &'a str,
}

impl<'a> Selector<'a> {
    /// The root ends at the last colon: a folder can have colons, but a Kubernetes name cannot.
    pub fn new(text: &'a str) -> Self {
        let (root, without_root) = match text.rsplit_once(':') {
            Some((root, rest)) => (Some(root), rest),
            None => (None, text),
        };
        let (namespace, name) = match without_root.split_once('/') {
            Some((namespace, name)) => (Some(namespace), name),
            None => (None, without_root),
        };

        Self {
            root,
            namespace,
            name,
            without_root,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_root_can_have_colons_and_slashes() {
        let selector = Selector::new("arn:aws:eks:eu-west-1:1:cluster/prod:shop/db");

        assert_eq!(selector.root, Some("arn:aws:eks:eu-west-1:1:cluster/prod"));
        assert_eq!(selector.namespace, Some("shop"));
        assert_eq!(selector.name, "db");
    }
}
