//! Finds the Restores that a merge starts, and the objects that they refer to.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, LazyLock};

use serde_json::Value;

use super::DeclaredCluster;
use super::known_cluster::KnownCluster;
use crate::integrity::RestoreVersions;
use crate::model::backup::BackupSpec;
use crate::model::deployer::Deployer;
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::{ErrorReason, LiveData, ReadResult, RequestError};
use crate::model::object::{BACKUP_KIND, Object, ObjectId, PXC_GROUP, PXC_KIND, RESTORE_KIND};
use crate::model::substitution::has_variable_or_placeholder;
use crate::model::version::Version;
use crate::preview::argocd::hook_type;
use crate::preview::changed_roots::ChangedRoot;
use crate::preview::controller::desired::desired_object;
use crate::preview::identity::{find_read_result, pair_manifests};
use crate::preview::{DeclaredSecrets, ObjectAction, ObjectPreview, RootController, RootPreview};

const REMOVAL_HINT: &str = "remove the Restore from Git if it has already run";

/// A Restore that the controller creates after the merge.
pub struct PendingRestore {
    pub id: ObjectId,
    /// The position of its root among the changed ones.
    pub root_index: usize,
    pub(super) object_index: usize,
    pub(super) manifest: Value,
    /// `None` if Git is not known to deploy the cluster to the Restore's site.
    pub declared_cluster: Option<DeclaredCluster>,
    /// If `declared_cluster` is `None`, the names of the clusters that Git does deploy to that
    /// site.
    pub other_clusters: Vec<String>,
    /// The namespaces and names of the Secrets that the changed roots provide.
    pub(super) declared_secrets: Arc<BTreeSet<(Option<String>, String)>>,
    /// The clusters of all sites in Git. Only a Restore that replays binlogs needs them.
    pub known_clusters: Vec<KnownCluster>,
    /// The name of the cluster of each Backup in its root.
    pub(super) declared_backups: Arc<BTreeMap<String, String>>,
    /// The name of another Restore of the same cluster that the merge starts.
    pub(super) competitor: Option<String>,
    /// Says when the controller creates the Restore again.
    pub(super) repetition: Finding,
}

impl PendingRestore {
    /// Describes a Restore that is not in Git.
    pub(crate) fn from_manifest(
        restore: Object,
        declared_cluster: Option<DeclaredCluster>,
    ) -> Self {
        Self {
            id: restore.id,
            root_index: 0,
            object_index: 0,
            manifest: restore.value,
            declared_cluster,
            other_clusters: Vec::new(),
            declared_secrets: Arc::default(),
            known_clusters: Vec::new(),
            declared_backups: Arc::default(),
            competitor: None,
            repetition: remind_of_removal(),
        }
    }

    /// Returns the Restores that the merge starts, and warns in `previews` about those that it only
    /// edits. The three slices have one entry for each root.
    pub fn find_all(
        previews: &mut [RootPreview],
        changed: &[ChangedRoot],
        controllers: &[RootController],
    ) -> Vec<Self> {
        let declared_secrets = Arc::new(DeclaredSecrets::new(changed).after);
        let mut restores = Vec::new();
        for (root_index, (root, controller)) in previews.iter_mut().zip(controllers).enumerate() {
            if !root.objects.iter().any(|object| is_restore(&object.id)) {
                continue;
            }
            let declared_backups = Arc::new(list_backups(&changed[root_index]));
            // A preview starts with the objects of these pairs, in the same order.
            let pairs = pair_manifests(&changed[root_index].built);
            for (object_index, (preview, pair)) in root.objects.iter_mut().zip(pairs).enumerate() {
                let Some(manifest) = pair.after.filter(|_| is_restore(pair.id)) else {
                    continue;
                };
                let manifest = desired_object(manifest, pair.id, controller, None).value;
                let is_new = pair.before.is_none();
                let repetition = warn_about_repetition(&manifest, preview, is_new, controller);
                let is_created = preview.action == ObjectAction::Create
                    || (is_new && preview.action == ObjectAction::CannotTell);
                if !is_created && repetition.is_none() {
                    preview.findings.extend(warn_about_edit(preview));
                    continue;
                }

                let mut restore = Self {
                    id: pair.id.clone(),
                    root_index,
                    object_index,
                    manifest,
                    declared_cluster: None,
                    other_clusters: Vec::new(),
                    declared_secrets: Arc::clone(&declared_secrets),
                    known_clusters: Vec::new(),
                    declared_backups: Arc::clone(&declared_backups),
                    competitor: None,
                    repetition: repetition.unwrap_or_else(remind_of_removal),
                };
                restore.declared_cluster = restore.cluster_id().and_then(|id| {
                    DeclaredCluster::in_changed_root(&id, &changed[root_index], controller)
                });
                restores.push(restore);
            }
        }

        let mut earlier_names = BTreeMap::new();
        for restore in &mut restores {
            restore.competitor = earlier_names.insert(
                (restore.root_index, restore.cluster_id()),
                restore.id.name.clone(),
            );
        }
        restores
    }

    /// Returns the objects that the checks need. The cluster and the Backup refer to further ones, so
    /// call this again after reading those.
    pub fn objects_to_read(&self, live: &LiveData) -> BTreeSet<ObjectId> {
        if self.has_variables() {
            return BTreeSet::new();
        }
        let mut ids = BTreeSet::from_iter(self.secret_ids(live));
        ids.extend(
            [
                self.cluster_id(),
                self.backup_id(),
                self.cluster_controller_id(live),
            ]
            .into_iter()
            .flatten(),
        );
        ids
    }

    pub fn versions(&self, live: &LiveData, operator: Option<Version>) -> RestoreVersions {
        let cr_version = [self.cluster(live), self.live_cluster(live)]
            .into_iter()
            .find_map(|cluster| cluster?["spec"]["crVersion"].as_str());
        RestoreVersions {
            operator,
            ..RestoreVersions::parse(None, cr_version.unwrap_or_default())
        }
    }

    pub fn cluster_id(&self) -> Option<ObjectId> {
        Some(self.id_in_namespace(PXC_GROUP, PXC_KIND, self.text("/pxcCluster")?))
    }

    pub(crate) fn backup_id(&self) -> Option<ObjectId> {
        Some(self.id_in_namespace(PXC_GROUP, BACKUP_KIND, self.text("/backupName")?))
    }

    pub(super) fn cluster_controller_id(&self, live: &LiveData) -> Option<ObjectId> {
        if let Some(controller) = self.declared_controller() {
            return Some(controller.id.clone());
        }
        match Deployer::from_object(self.live_cluster(live)?) {
            Deployer::FluxHelmRelease(release) => Some(ObjectId::namespaced(
                "helm.toolkit.fluxcd.io",
                "v2",
                "HelmRelease",
                &release.namespace?,
                &release.name,
            )),
            deployer => deployer.controller_id(),
        }
    }

    pub(super) fn declared_controller(&self) -> Option<&Object> {
        self.declared_cluster.as_ref()?.controller.as_ref()
    }

    pub(super) fn id_in_namespace(&self, group: &str, kind: &str, name: &str) -> ObjectId {
        ObjectId {
            namespace: self.id.namespace.clone(),
            ..ObjectId::namespaced(group, "v1", kind, "", name)
        }
    }

    pub(super) fn spec(&self) -> &Value {
        &self.manifest["spec"]
    }

    /// Returns the text at a pointer into `spec`, unless it is empty.
    pub(super) fn text(&self, pointer: &str) -> Option<&str> {
        self.spec()
            .pointer(pointer)?
            .as_str()
            .filter(|text| !text.is_empty())
    }

    pub fn has_pitr(&self) -> bool {
        self.spec()["pitr"].is_object()
    }

    /// Returns whether a variable whose value is not in Git selects the cluster, the backup or the
    /// point in time.
    pub(super) fn has_variables(&self) -> bool {
        ["pxcCluster", "backupName", "backupSource", "pitr"]
            .into_iter()
            .any(|field| has_variable_or_placeholder(&self.spec()[field].to_string()))
    }

    pub(super) fn describe_cluster(&self) -> String {
        let name = self.text("/pxcCluster").unwrap_or_default();
        match &self.id.namespace {
            Some(namespace) => format!("{namespace}/{name}"),
            None => name.to_owned(),
        }
    }

    pub(super) fn live_cluster<'a>(&self, live: &'a LiveData) -> Option<&'a Value> {
        read_result(live, &self.cluster_id()?).found()
    }

    pub(super) fn cluster_before_merge<'a>(&'a self, live: &'a LiveData) -> Option<&'a Value> {
        self.live_cluster(live)
            .or_else(|| self.declared_cluster.as_ref()?.earlier.as_ref())
    }

    /// Returns the best description of the cluster after the merge.
    pub(super) fn cluster<'a>(&'a self, live: &'a LiveData) -> Option<&'a Value> {
        match &self.declared_cluster {
            Some(declared) if declared.is_from_chart => {
                self.live_cluster(live).or(Some(&declared.manifest))
            }
            Some(declared) => Some(&declared.manifest),
            None => self.live_cluster(live),
        }
    }
}

/// Returns the backup settings of a cluster, or `None` if the API server would reject them.
pub(super) fn backup_spec(cluster: &Value) -> Option<BackupSpec> {
    BackupSpec::from_value(&cluster["spec"]["backup"]).ok()
}

pub(super) fn read_result<'a>(live: &'a LiveData, id: &ObjectId) -> &'a ReadResult {
    static UNREAD: LazyLock<ReadResult> = LazyLock::new(|| {
        ReadResult::Unread(RequestError::new(
            ErrorReason::NotRequested,
            "it was not read",
        ))
    });
    find_read_result(live, id).unwrap_or(&UNREAD)
}

fn is_restore(id: &ObjectId) -> bool {
    id.group == PXC_GROUP && id.kind == RESTORE_KIND
}

fn list_backups(change: &ChangedRoot) -> BTreeMap<String, String> {
    let objects = change.built.after.iter();
    objects
        .filter(|object| object.id.kind == BACKUP_KIND)
        .filter_map(|backup| {
            let cluster = backup.value["spec"]["pxcCluster"].as_str()?;
            Some((backup.id.name.clone(), cluster.to_owned()))
        })
        .collect()
}

/// Warns if the controller may create the Restore again, which erases the data again. The operator
/// remembers a restore only in the status of its object, so a new object runs again.
fn warn_about_repetition(
    manifest: &Value,
    preview: &ObjectPreview,
    is_new: bool,
    controller: &RootController,
) -> Option<Finding> {
    let is_argo_cd = controller.method.is_argo_cd();
    let has_option = |option| controller.argo.has_option_for(manifest, option);
    let may_be_pruned =
        |finding: &Finding| finding.id == ids::MOVES_ROOT && finding.level == Level::Warn;

    let (reason, hint) = if is_argo_cd && hook_type(manifest).is_some_and(|hook| hook != "Skip") {
        (
            "Argo CD creates a hook again in each sync",
            "remove the hook annotation",
        )
    } else if is_argo_cd && has_option("Replace=true") && has_option("Force=true") {
        (
            "with `Replace=true` and `Force=true`, Argo CD creates the Restore again in each sync",
            "remove these sync options from the Restore",
        )
    } else if preview.findings.iter().any(may_be_pruned) {
        (
            "the Restore moves to another folder, so it may be deleted and created again",
            REMOVAL_HINT,
        )
    } else if !is_new && preview.action == ObjectAction::Create {
        (
            "the Restore is already in Git but not in the cluster, so the controller creates it again",
            REMOVAL_HINT,
        )
    } else {
        return None;
    };
    Some(
        Finding::warn(
            ids::RESTORE_REPEATS,
            format!("{reason}, and each run erases the data"),
        )
        .hint(hint),
    )
}

fn remind_of_removal() -> Finding {
    Finding::note(
        ids::RESTORE_REPEATS,
        "remove the Restore from Git when it has ended: if its object is deleted or the site is rebuilt, it runs again",
    )
}

fn warn_about_edit(preview: &ObjectPreview) -> Option<Finding> {
    let changes_spec = preview
        .intended_changes
        .iter()
        .any(|change| change.pointer.starts_with("/spec"));
    (changes_spec && preview.action != ObjectAction::Unchanged).then(|| {
        Finding::warn(
            ids::RESTORE_FAILS,
            "the operator runs each Restore once, so changing this one starts no new restore",
        )
        .hint("give the Restore a new name")
    })
}
