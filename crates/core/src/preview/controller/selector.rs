//! Decides which objects a patch or an ignore rule applies to.
//!
//! A selector that leeward cannot evaluate yields `Unsure`, never `No`.

use globset::Glob;
use serde_json::Value;

use crate::model::object::{Object, ObjectId};
use crate::model::yaml::parse_documents;

/// The objects that a controller setting applies to.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum TargetSelector {
    All,
    /// A selector that leeward cannot evaluate.
    Unsure,
    /// The objects that match every field given.
    Fields(Vec<FieldPattern>),
}

/// A part of an object's ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum IdField {
    Group,
    Version,
    Kind,
    Namespace,
    Name,
}

impl IdField {
    fn from_key(key: &str) -> Option<Self> {
        match key {
            "group" => Some(Self::Group),
            "version" => Some(Self::Version),
            "kind" => Some(Self::Kind),
            "namespace" => Some(Self::Namespace),
            "name" => Some(Self::Name),
            _ => None,
        }
    }
}

/// A condition on one part of an object's ID.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FieldPattern {
    field: IdField,
    pattern: Pattern,
}

/// A pattern for a whole value.
#[derive(Debug, Clone, PartialEq)]
enum Pattern {
    Exact(String),
    Glob(String),
    /// A regular expression, or `*`.
    Regex(String),
}

/// Whether a selector matches an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SelectorMatch {
    Yes,
    No,
    Unsure,
}

impl TargetSelector {
    /// Parses a Kustomize-style `target`. A missing or empty one selects every object.
    pub(crate) fn from_target(target: Option<&Value>) -> Self {
        let Some(fields) = target
            .and_then(Value::as_object)
            .filter(|fields| !fields.is_empty())
        else {
            return Self::All;
        };

        let mut patterns = Vec::new();
        for (key, value) in fields {
            match (IdField::from_key(key), value.as_str()) {
                // An empty pattern does not restrict the selection.
                (_, Some("")) => {}
                (Some(field), Some(pattern)) => patterns.push(FieldPattern {
                    field,
                    pattern: Pattern::Regex(pattern.to_owned()),
                }),
                // Label and annotation selectors depend on the results of other patches.
                _ => return Self::Unsure,
            }
        }

        Self::Fields(patterns)
    }

    /// Parses an entry of Argo CD's `ignoreDifferences`.
    ///
    /// Group and kind are globs, and a missing group means the core group. Name and namespace are
    /// optional and exact.
    pub(crate) fn from_ignore_differences(entry: &Value) -> Self {
        let text = |name: &str| entry.get(name).and_then(Value::as_str).unwrap_or_default();
        let mut patterns = Vec::new();
        for (key, field) in [("group", IdField::Group), ("kind", IdField::Kind)] {
            let pattern = Pattern::Glob(text(key).to_owned());
            patterns.push(FieldPattern { field, pattern });
        }

        for (key, field) in [("name", IdField::Name), ("namespace", IdField::Namespace)] {
            if !text(key).is_empty() {
                patterns.push(FieldPattern {
                    field,
                    pattern: Pattern::Exact(text(key).to_owned()),
                });
            }
        }

        Self::Fields(patterns)
    }

    /// Parses an entry of `patches`. Without a `target`, it selects the object that the patch
    /// itself names.
    pub(crate) fn from_patch(entry: &Value) -> Self {
        if entry.get("target").is_some() {
            return Self::from_target(entry.get("target"));
        }

        let text = entry
            .get("patch")
            .and_then(Value::as_str)
            .or(entry.as_str());
        let parsed = text.map(|text| parse_documents(text).unwrap_or_default());
        match parsed.as_deref() {
            // Without a patch text, the entry itself is the patch.
            None => Self::from_patch_body(entry),
            Some([patch]) => Self::from_patch_body(patch),
            // The patch is empty, is malformed or has several documents.
            Some(_) => Self::Unsure,
        }
    }

    /// Returns the selector of a patch that names the object it changes.
    fn from_patch_body(patch: &Value) -> Self {
        let id = Object::new(patch.clone()).id;
        if id.kind.is_empty() || id.name.is_empty() {
            return Self::Unsure;
        }

        let mut fields = vec![(IdField::Kind, id.kind), (IdField::Name, id.name)];
        // Where a patch leaves out its version or namespace, it may mean any.
        if !id.version.is_empty() {
            fields.extend([(IdField::Group, id.group), (IdField::Version, id.version)]);
        }

        fields.extend(
            id.namespace
                .map(|namespace| (IdField::Namespace, namespace)),
        );
        Self::Fields(
            fields
                .into_iter()
                .map(|(field, text)| FieldPattern {
                    field,
                    pattern: Pattern::Exact(text),
                })
                .collect(),
        )
    }

    pub(crate) fn matches(&self, id: &ObjectId) -> SelectorMatch {
        let patterns = match self {
            Self::All => return SelectorMatch::Yes,
            Self::Unsure => return SelectorMatch::Unsure,
            Self::Fields(patterns) => patterns,
        };
        let results: Vec<SelectorMatch> = patterns
            .iter()
            .map(|pattern| match_field(pattern, id))
            .collect();

        if results.contains(&SelectorMatch::No) {
            SelectorMatch::No
        } else if results.contains(&SelectorMatch::Unsure) {
            SelectorMatch::Unsure
        } else {
            SelectorMatch::Yes
        }
    }
}

/// Matches the whole of `text` against a glob of Argo CD, whose wildcards also match `/`.
pub(crate) fn match_glob(pattern: &str, text: &str) -> SelectorMatch {
    // Argo CD's library agrees with globset only on `*` and `?`.
    if pattern.contains(['[', '{', '\\', '!']) {
        return SelectorMatch::Unsure;
    }

    match Glob::new(&pattern.replace("**", "*")) {
        Ok(glob) if glob.compile_matcher().is_match(text) => SelectorMatch::Yes,
        Ok(_) => SelectorMatch::No,
        Err(_) => SelectorMatch::Unsure,
    }
}

fn match_field(FieldPattern { field, pattern }: &FieldPattern, id: &ObjectId) -> SelectorMatch {
    let value = match *field {
        IdField::Group => id.group.as_str(),
        IdField::Version => id.version.as_str(),
        IdField::Kind => id.kind.as_str(),
        IdField::Namespace => id.namespace.as_deref().unwrap_or_default(),
        IdField::Name => id.name.as_str(),
    };

    match pattern {
        Pattern::Exact(text) if text == value => SelectorMatch::Yes,
        Pattern::Exact(_) => SelectorMatch::No,
        Pattern::Glob(glob) => match_glob(glob, value),
        Pattern::Regex(regex) if regex == "*" => SelectorMatch::Yes,
        Pattern::Regex(regex) => match_regex(regex, value),
    }
}

/// Matches the whole of `text` against a regular expression.
pub(crate) fn match_regex(pattern: &str, text: &str) -> SelectorMatch {
    // A literal name matches itself, even if it has characters that are special in a pattern.
    if pattern == text {
        return SelectorMatch::Yes;
    }

    match regex::Regex::new(&format!("^(?:{pattern})$")) {
        Ok(regex) if regex.is_match(text) => SelectorMatch::Yes,
        Ok(_) => SelectorMatch::No,
        Err(_) => SelectorMatch::Unsure,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn matches_by_pattern_and_stays_unsure_about_labels() {
        let id = Object::new(
            json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys-a"}}),
        )
        .id;
        let match_target = |target: Value| TargetSelector::from_target(Some(&target)).matches(&id);
        assert_eq!(
            match_target(json!({"kind": "Secret", "name": "keys-.*"})),
            SelectorMatch::Yes
        );
        assert_eq!(
            match_target(json!({"kind": "Secret", "name": "keys"})),
            SelectorMatch::No
        );
        assert_eq!(
            match_target(json!({"labelSelector": "a=b"})),
            SelectorMatch::Unsure
        );

        let patch = json!({"patch": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: x\n"});
        assert_eq!(
            TargetSelector::from_patch(&patch).matches(&id),
            SelectorMatch::No
        );
        assert_eq!(
            TargetSelector::from_patch(&json!({"patch": "- op: add"})).matches(&id),
            SelectorMatch::Unsure
        );
    }

    #[test]
    fn patch_without_a_target_selects_the_object_that_it_names() {
        let id = |version: &str, namespace: &str| {
            let metadata = json!({"name": "x.y", "namespace": namespace});
            Object::new(json!({"apiVersion": version, "kind": "Thing", "metadata": metadata})).id
        };
        let selector = |patch: &str| TargetSelector::from_patch(&json!({"patch": patch}));
        let named = selector(
            "# first a remark\nmetadata: {namespace: pxc, name: x.y}\nkind: 'Thing'\napiVersion: a.org/v1\n",
        );

        assert_eq!(named.matches(&id("a.org/v1", "pxc")), SelectorMatch::Yes);
        for (version, namespace) in [
            ("a.org/v2", "pxc"),
            ("b.org/v1", "pxc"),
            ("a.org/v1", "other"),
        ] {
            assert_eq!(
                named.matches(&id(version, namespace)),
                SelectorMatch::No,
                "{version} {namespace}"
            );
        }

        let indented = selector(
            "apiVersion: a.org/v1\nkind: Thing\nmetadata:\n    labels: {a: b}\n    name: x.y # here\n",
        );
        assert_eq!(indented.matches(&id("a.org/v1", "pxc")), SelectorMatch::Yes);
        assert_eq!(
            indented.matches(&ObjectId {
                name: "xzy".into(),
                ..id("a.org/v1", "pxc")
            }),
            SelectorMatch::No
        );

        let several =
            selector("kind: Thing\nmetadata: {name: a}\n---\nkind: Thing\nmetadata: {name: b}\n");
        assert_eq!(
            several.matches(&id("a.org/v1", "pxc")),
            SelectorMatch::Unsure
        );
        assert_eq!(
            selector("kind: [").matches(&id("a.org/v1", "pxc")),
            SelectorMatch::Unsure
        );
    }

    #[test]
    fn ignored_differences_are_matched_as_argo_cd_does() {
        let id = |version: &str, kind: &str| {
            Object::new(json!({"apiVersion": version, "kind": kind, "metadata": {"name": "x.y", "namespace": "pxc"}}))
                .id
        };
        let selector = |entry: Value| TargetSelector::from_ignore_differences(&entry);
        let core = selector(json!({"kind": "Secret"}));

        assert_eq!(core.matches(&id("v1", "Secret")), SelectorMatch::Yes);
        assert_eq!(core.matches(&id("a.org/v1", "Secret")), SelectorMatch::No);
        let glob = selector(json!({"group": "*.percona.com", "kind": "*"}));
        assert_eq!(
            glob.matches(&id("pxc.percona.com/v1", "PerconaXtraDBCluster")),
            SelectorMatch::Yes
        );
        assert_eq!(
            glob.matches(&id("pxcXpercona.com/v1", "PerconaXtraDBCluster")),
            SelectorMatch::No
        );

        let named = |name: &str| {
            selector(json!({"group": "*", "kind": "Secret", "name": name, "namespace": ""}))
        };
        assert_eq!(
            named("x.y").matches(&id("v1", "Secret")),
            SelectorMatch::Yes
        );
        assert_eq!(named("x.*").matches(&id("v1", "Secret")), SelectorMatch::No);
        assert_eq!(
            selector(json!({"group": "{a,b}", "kind": "*"})).matches(&id("v1", "Secret")),
            SelectorMatch::Unsure
        );
    }
}
