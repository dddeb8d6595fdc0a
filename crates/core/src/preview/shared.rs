//! Data that is computed once for all roots (deployed folders) of a preview: schemas, and the
//! secrets to redact.

use std::collections::BTreeMap;

use serde_json::Value;

use super::redaction::PreviewRedactor;
use super::schema::KindSchema;
use super::{PreviewOptions, RootChange, RootController};
use crate::model::live::{LiveData, ReadResult};
use crate::model::object::ObjectId;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SchemaKey {
    api_version: String,
    kind: String,
}

/// A root and the controller that applies it.
#[derive(Clone, Copy)]
pub(crate) struct ControlledRoot<'a> {
    pub(crate) root: &'a RootChange,
    pub(crate) controller: &'a RootController,
}

/// The data that all roots of a preview share.
pub struct SharedPreviewData<'a> {
    schemas: BTreeMap<SchemaKey, KindSchema>,
    /// Knows the secrets of all roots, because an object in one root can repeat a secret from
    /// another.
    pub(crate) redactor: PreviewRedactor,
    pub(crate) roots: Vec<ControlledRoot<'a>>,
}

impl<'a> SharedPreviewData<'a> {
    pub(crate) fn new(
        roots: &[(&'a RootChange, &'a RootController)],
        live: &LiveData,
        options: &PreviewOptions,
    ) -> Self {
        Self::with_helm_values(roots, &[], live, options)
    }

    /// Like [`Self::new`], but also redacts the secrets in the merged values of Helm releases.
    pub fn with_helm_values(
        roots: &[(&'a RootChange, &'a RootController)],
        helm_values: &[&Value],
        live: &LiveData,
        options: &PreviewOptions,
    ) -> Self {
        let dry_run_results = live
            .dry_runs
            .values()
            .filter_map(|answer| answer.as_ref().ok());
        let live_objects = live.objects.values().filter_map(ReadResult::found);
        let in_git = || {
            roots
                .iter()
                .flat_map(|(root, _)| root.before.iter().chain(&root.after))
        };
        let substituted: Vec<Value> = roots
            .iter()
            .flat_map(|(root, controller)| substitute_variables(root, controller))
            .collect();
        let values = in_git().map(|object| &object.value);
        let redactor = PreviewRedactor::from_objects(
            values
                .chain(&substituted)
                .chain(helm_values.iter().copied())
                .chain(live_objects)
                .chain(dry_run_results),
            &options.secrets,
        )
        .with_quotations(live.errors());

        let mut schemas: BTreeMap<SchemaKey, KindSchema> = BTreeMap::new();
        for id in in_git().map(|object| &object.id).chain(live.objects.keys()) {
            schemas
                .entry(schema_key(id))
                .or_insert_with(|| load_schema(id, live, options));
        }

        let roots = roots
            .iter()
            .map(|&(root, controller)| ControlledRoot { root, controller })
            .collect();
        Self {
            schemas,
            redactor,
            roots,
        }
    }

    /// Returns the schema of an object's kind.
    pub(crate) fn schema(&self, id: &ObjectId) -> KindSchema {
        self.schemas
            .get(&schema_key(id))
            .cloned()
            .unwrap_or_else(KindSchema::unknown)
    }
}

/// Returns the objects of both commits with the values of their variables, which can be secrets.
fn substitute_variables<'a>(
    root: &'a RootChange,
    controller: &'a RootController,
) -> impl Iterator<Item = Value> {
    let sides = [
        (&root.before, controller.before_merge()),
        (&root.after, controller),
    ];
    sides.into_iter().flat_map(|(objects, controller)| {
        let manifests = objects.iter().map(|object| &object.value);
        manifests.map(|manifest| controller.in_git.apply(manifest))
    })
}

fn schema_key(id: &ObjectId) -> SchemaKey {
    SchemaKey {
        api_version: id.api_version(),
        kind: id.kind.clone(),
    }
}

/// Prefers the cluster's OpenAPI document to the embedded schemas.
fn load_schema(id: &ObjectId, live: &LiveData, options: &PreviewOptions) -> KindSchema {
    let document: Option<&Value> = live.openapi_documents.get(&id.api_version());
    let from_cluster = document.and_then(|document| KindSchema::from_openapi(document, id));
    let embedded = || KindSchema::embedded(id, options.operator.as_deref());
    from_cluster
        .or_else(embedded)
        .unwrap_or_else(KindSchema::unknown)
}
