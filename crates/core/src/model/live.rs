//! The results of reading live objects, either from the API server or from files.
//!
//! An object only counts as absent if the API server said so. A failed read is an error, never an
//! absence.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::object::ObjectId;
use crate::suggestion::Hint;

/// The result of reading one object.
#[derive(Debug, Clone, PartialEq)]
pub enum ReadResult {
    /// The object, with `metadata.managedFields` if they were requested.
    Found(Value),
    /// The API server reported that the object does not exist.
    Absent(Absence),
    /// The read failed or was not attempted.
    Unread(RequestError),
}

impl ReadResult {
    /// Returns the object if it was found. Use this only where absence and failure can be treated
    /// alike.
    pub fn found(&self) -> Option<&Value> {
        match self {
            Self::Found(value) => Some(value),
            Self::Absent(_) | Self::Unread(_) => None,
        }
    }
}

/// The reason why an object does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Absence {
    /// Only the object is missing.
    Object,
    /// Its namespace is missing.
    Namespace,
    /// The API server does not serve its kind.
    Kind,
}

/// Whether a kind is namespaced or cluster-scoped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceScope {
    Namespaced,
    Cluster,
}

/// A request that failed, or another reason why a result is unknown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestError {
    pub reason: ErrorReason,
    /// The message, in lower case, with names in backticks and without secrets.
    #[serde(rename = "fact")]
    pub message: String,
    pub hint: Option<Hint>,
    /// The part of `message` that the server has written, if any.
    #[serde(skip)]
    pub quotation: String,
}

impl RequestError {
    /// Returns the hint as it is printed.
    pub fn hint_text(&self) -> Option<String> {
        self.hint.as_ref().map(Hint::to_string)
    }

    pub fn new(reason: ErrorReason, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: message.into(),
            hint: None,
            quotation: String::new(),
        }
    }

    /// Returns the strings of the message and the hint, for redacting them in place.
    pub(crate) fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        std::iter::once(&mut self.message).chain(self.hint.iter_mut().flat_map(Hint::texts_mut))
    }

    #[must_use]
    pub fn hint(mut self, hint: impl Into<Hint>) -> Self {
        self.hint = Some(hint.into());
        self
    }

    /// Sets the hint if there is one.
    #[must_use]
    pub fn optional_hint(self, hint: Option<impl Into<Hint>>) -> Self {
        match hint {
            Some(hint) => self.hint(hint),
            None => self,
        }
    }
}

/// The reason why a result is unknown.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "Reason")]
pub enum ErrorReason {
    /// 403: the role lacks a verb.
    Forbidden,
    /// 401: the token is missing, wrong or expired.
    Unauthorized,
    /// 409: other field managers own what would change.
    Conflict,
    /// 400 or 422: the API server or one of its webhooks refuses the object.
    Rejected,
    /// 404: the API server reports that the object or its kind does not exist.
    Absent,
    /// The connection failed or was interrupted.
    Unreachable,
    /// The server did not respond in time.
    TimedOut,
    /// Any other response, such as 429 or 5xx after all retries, or a body that is not an object.
    CannotTell,
    /// The object was not requested: a Secret without `--secrets`, or an object that is not in the
    /// live files.
    #[serde(rename = "not-asked")]
    NotRequested,
    /// leeward does not model this behaviour of the controller.
    NotModelled,
    /// The result depends on which of two controllers runs first.
    Undecided,
}

impl ErrorReason {
    /// Returns whether the server did not answer, so that further requests would only wait.
    pub fn is_outage(self) -> bool {
        matches!(self, Self::Unreachable | Self::TimedOut)
    }

    /// Returns whether the server has responded with an error of its own, or has broken the connection.
    pub fn is_server_fault(self) -> bool {
        matches!(self, Self::Unreachable | Self::CannotTell)
    }

    /// Returns whether a required request failed, which makes the command fail.
    pub fn is_failure(self) -> bool {
        !matches!(
            self,
            Self::NotRequested | Self::NotModelled | Self::Undecided
        )
    }
}

/// The live data that a preview is computed from.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LiveData {
    /// The objects, by the id that they have in Git.
    pub objects: BTreeMap<ObjectId, ReadResult>,
    /// The responses to the server-side dry runs that were requested.
    pub dry_runs: BTreeMap<ObjectId, Result<Value, RequestError>>,
    /// OpenAPI v3 documents by `group/version` (`v1` for the core group), as `/openapi/v3` serves
    /// them.
    pub openapi_documents: BTreeMap<String, Value>,
}

/// The namespaces to search for an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NamespaceSearch {
    /// Only the namespace of the id. An id without one matches only objects without one.
    Exact,
    Any,
}

impl LiveData {
    /// Returns the errors of all reads and dry runs.
    pub(crate) fn errors(&self) -> impl Iterator<Item = &RequestError> {
        let of_reads = self.objects.values().filter_map(|result| match result {
            ReadResult::Unread(error) => Some(error),
            ReadResult::Found(_) | ReadResult::Absent(_) => None,
        });
        let dry_runs = self.dry_runs.values();
        of_reads.chain(dry_runs.filter_map(|result| result.as_ref().err()))
    }

    /// Returns the results for an object under all API versions, sorted by id.
    pub(crate) fn find_in_any_version(
        &self,
        id: &ObjectId,
        search: NamespaceSearch,
    ) -> Vec<(&ObjectId, &ReadResult)> {
        // Ids sort by group, kind, namespace, name and version, so the candidates are a contiguous
        // range. Clearing the fields that may vary gives the lowest id in that range.
        let mut range_start = ObjectId {
            version: String::new(),
            ..id.clone()
        };
        if search == NamespaceSearch::Any {
            range_start.namespace = None;
            range_start.name.clear();
        }

        let is_in_range = |other: &ObjectId| match search {
            NamespaceSearch::Exact => other.key() == id.key(),
            NamespaceSearch::Any => (&other.group, &other.kind) == (&id.group, &id.kind),
        };
        let candidates = self
            .objects
            .range(range_start..)
            .take_while(|(other, _)| is_in_range(other));

        candidates
            .filter(|(other, _)| other.name == id.name)
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_found_in_every_version_in_its_namespace_or_in_all() {
        let id = |version: &str, namespace: Option<&str>, name: &str| ObjectId {
            group: "g".to_owned(),
            version: version.to_owned(),
            kind: "K".to_owned(),
            namespace: namespace.map(str::to_owned),
            name: name.to_owned(),
        };
        let cluster_scoped = id("v1", None, "x");
        let in_a = id("v1", Some("a"), "x");
        let beta_in_a = id("v1beta1", Some("a"), "x");
        let in_b = id("v1", Some("b"), "x");
        let everywhere = [&cluster_scoped, &in_a, &beta_in_a, &in_b].map(Clone::clone);

        let other_name = id("v1", Some("b"), "y");
        let other_kind = ObjectId {
            kind: "L".to_owned(),
            ..in_a.clone()
        };
        let other_group = ObjectId {
            group: "h".to_owned(),
            ..in_a.clone()
        };
        let absent = |id: ObjectId| (id, ReadResult::Absent(Absence::Object));
        let objects = everywhere
            .iter()
            .cloned()
            .chain([other_name, other_kind, other_group])
            .map(absent)
            .collect();

        let live = LiveData {
            objects,
            ..LiveData::default()
        };
        let found = |id: &ObjectId, search| {
            live.find_in_any_version(id, search)
                .into_iter()
                .map(|(id, _)| id.clone())
                .collect::<Vec<_>>()
        };

        assert_eq!(
            found(&id("v2", Some("a"), "x"), NamespaceSearch::Exact),
            [in_a, beta_in_a]
        );
        assert_eq!(
            found(&id("v2", Some("c"), "x"), NamespaceSearch::Any),
            everywhere
        );
        assert_eq!(
            found(&id("v2", None, "x"), NamespaceSearch::Exact),
            vec![cluster_scoped.clone()]
        );
        assert_eq!(found(&id("v1", Some("c"), "x"), NamespaceSearch::Exact), []);
        assert_eq!(
            found(
                &ObjectId {
                    group: "i".to_owned(),
                    ..cluster_scoped
                },
                NamespaceSearch::Any
            ),
            []
        );
    }
}
