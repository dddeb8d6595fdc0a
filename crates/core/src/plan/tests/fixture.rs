//! A builder for planning tests. It starts from one standard cluster, which tests adjust with YAML
//! merge patches.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::incident::{Action, IncidentCause, Stage};
use crate::model::name::IncidentId;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::setting::Setting;
use crate::model::target::Target;
use crate::model::target_entry::{TargetEntry, TargetSyntax};
use crate::model::version::{Version, VersionRules};
use crate::model::yaml;
use crate::plan::{
    BackupProof, BinlogEvidence, ClusterPlan, PlanSubject, RepairFacts, StageRequest, StorageScope,
    plan,
};

/// A cluster with one storage that fails, one that does not, a schedule on each, and point-in-time
/// recovery.
const CLUSTER: &str = "
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBCluster
metadata: {name: cluster1, namespace: pxc-a}
spec:
  crVersion: 1.20.0
  backup:
    storages:
      minio-a: {type: s3, s3: {bucket: pxc-a/cluster1, endpointUrl: 'https://a:9000', credentialsSecret: a-keys}}
      archive: {type: s3, s3: {bucket: archive, endpointUrl: 'https://c:9000', credentialsSecret: archive-keys}}
    schedule:
    - name: daily
      schedule: 0 0 * * *
      storageName: minio-a
      retention: {type: count, count: 7, deleteFromStorage: true}
    - name: monthly
      schedule: 30 5 1 * *
      storageName: archive
      retention: {type: count, count: 12, deleteFromStorage: true}
    pitr: {enabled: true, storageName: minio-a, timeoutSeconds: 3600}
";
/// The default S3 target.
const MINIO_B: &str = "{type: s3, endpoint: 'https://b:9000', bucket: dr, region: us-east-1, credentialsSecret: b-keys}";
/// The default buffer target.
const NAS: &str = "{type: filesystem, size: 10Gi, accessModes: [ReadWriteMany], quota: 1Ti}";

/// The input of one call to [`plan`].
#[derive(Clone)]
pub(super) struct PlanCase {
    pub(super) request: StageRequest,
    /// The cluster whose plan the test checks.
    pub(super) subject: PlanSubject,
    /// Further clusters in the same plan.
    pub(super) more_subjects: Vec<PlanSubject>,
    /// Clusters of the repository that are not planned.
    pub(super) others: Vec<Cluster>,
}

impl PlanCase {
    /// Returns a failover from `minio-a` to `minio-b` that no guard refuses.
    pub(super) fn failover() -> Self {
        Self::new(Action::Failover, Some(parse_target("minio-b", MINIO_B)))
    }

    /// Returns a failover to a storage that the cluster lists.
    pub(super) fn listed() -> Self {
        Self::new(Action::Failover, Some(Target::Listed("archive".to_owned())))
    }

    /// Returns a move to volumes.
    pub(super) fn buffer() -> Self {
        Self::new(Action::Buffer, Some(parse_target("nas", NAS)))
    }

    /// Returns a key rotation, either to a new Secret or in place.
    pub(super) fn rotate(new_secret: Option<&str>) -> Self {
        let mut case = Self::new(Action::Rotate, None);
        case.request.new_secret = new_secret.map(str::to_owned);
        case
    }

    /// Returns a repair of one setting of `minio-a`.
    pub(super) fn repair(setting: Setting, value: &str) -> Self {
        let mut case = Self::new(Action::Repair, None);
        case.subject.repair.settings.insert(setting, value).unwrap();
        case
    }

    /// Returns stage resume of a failover whose stage protect is in the base, confirmed by a
    /// Backup.
    pub(super) fn resume() -> Self {
        Self::failover().merged().confirm_resume()
    }

    /// Requests stage resume with `--confirmed-backup manual-1`.
    pub(super) fn confirm_resume(self) -> Self {
        self.with_request(|request| {
            request.stage = Stage::Resume;
            request.confirmed_backup = Some("manual-1".to_owned());
        })
    }

    fn new(action: Action, target: Option<Target>) -> Self {
        let without_overlay = parse_cluster(CLUSTER);
        let subject = PlanSubject {
            current: without_overlay.clone(),
            without_overlay,
            storage: "minio-a".to_owned(),
            target,
            repair: RepairFacts::default(),
            target_names: Vec::new(),
            local_config_path: None,
            rules: rules("1.20.0"),
            owners: Vec::new(),
            secrets: BTreeSet::new(),
            renamed_secrets: Vec::new(),
            foreign_secrets: Vec::new(),
            has_name_clash: false,
            is_binlog_location_empty: true,
            used_binlog_storages: BTreeSet::new(),
            incident_in_base: None,
            other_incidents: Vec::new(),
            proof: BackupProof::Unchecked,
            binlogs: BinlogEvidence::default(),
            inspected_backups: Vec::new(),
            has_lost_old_backup: false,
            failed_storages: Vec::new(),
            live_backups: None,
            access_flags: crate::suggestion::Arguments::new(),
            backup_count_error: None,
            terminating_backups: Vec::new(),
            underlying_incidents: Vec::new(),
        };

        let request = StageRequest {
            action,
            stage: Stage::Protect,
            incident: IncidentId::parse("inc1").unwrap(),
            opened_at: "2026-11-22T10:00:00Z".to_owned(),
            cause: IncidentCause::default(),
            scope: StorageScope::Endpoint,
            retention: None,
            confirmed_backup: None,
            new_secret: None,
            key_expires: None,
        };

        Self {
            request,
            subject,
            more_subjects: Vec::new(),
            others: Vec::new(),
        }
    }

    /// Simulates merging the currently requested stage.
    pub(super) fn merged(mut self) -> Self {
        let plan = self.plan();
        let incident = plan
            .incident
            .unwrap_or_else(|| panic!("stage protect is refused: {:?}", plan.findings));
        self.subject.current.backup = plan.desired_spec;
        self.subject.incident_in_base = Some(incident);
        self
    }

    /// Patches `spec.backup` in the user's own manifest, which affects the cluster with and without
    /// the overlay.
    pub(super) fn patch_manifest(mut self, patch: &str) -> Self {
        for cluster in [&mut self.subject.without_overlay, &mut self.subject.current] {
            cluster.backup = patched_spec(&cluster.backup, patch);
        }
        self
    }

    /// Patches `spec.backup` only in the cluster with the overlay, as if someone had edited the
    /// overlay.
    pub(super) fn patch_overlay(mut self, patch: &str) -> Self {
        self.subject.current.backup = patched_spec(&self.subject.current.backup, patch);
        self
    }

    pub(super) fn with_target(mut self, name: &str, entry: &str) -> Self {
        self.subject.target = Some(parse_target(name, entry));
        self
    }

    /// Sets the operator version and the `crVersion`.
    pub(super) fn with_operator(mut self, version: &str) -> Self {
        self.subject.rules = rules(version);
        self
    }

    pub(super) fn with_request(mut self, change: impl FnOnce(&mut StageRequest)) -> Self {
        change(&mut self.request);
        self
    }

    pub(super) fn with_subject(mut self, change: impl FnOnce(&mut PlanSubject)) -> Self {
        change(&mut self.subject);
        self
    }

    /// Returns a copy of the cluster with another name and a patched `spec.backup`.
    pub(super) fn copy_cluster(&self, name: &str, patch: &str) -> Cluster {
        let mut copy = self.subject.without_overlay.clone();
        name.clone_into(&mut copy.id.name);
        copy.backup = patched_spec(&copy.backup, patch);
        copy
    }

    /// Adds a copy of the cluster to the repository, without planning it.
    pub(super) fn with_other_cluster(mut self, name: &str, patch: &str) -> Self {
        self.others.push(self.copy_cluster(name, patch));
        self
    }

    /// Returns the plan of the first cluster.
    pub(super) fn plan(&self) -> ClusterPlan {
        let subjects: Vec<PlanSubject> = std::iter::once(&self.subject)
            .chain(&self.more_subjects)
            .cloned()
            .collect();
        plan(&self.request, subjects, &self.others)
            .clusters
            .remove(0)
    }

    /// Formats the findings with this id as `LEVEL: MESSAGE`, each followed by its hint.
    pub(super) fn findings(&self, id: &str) -> String {
        let findings = self
            .plan()
            .findings
            .into_iter()
            .filter(|finding| finding.id == id);
        let lines = findings.map(|finding| {
            let hint = finding
                .hint
                .map_or_default(|hint| format!("\n  hint: {hint}"));
            format!("{}: {}{hint}", finding.level.as_str(), finding.message)
        });

        lines.collect::<Vec<_>>().join("\n")
    }

    /// Asserts the output of [`Self::findings`]. An empty string means that there is no finding
    /// with this id.
    #[track_caller]
    pub(super) fn assert_findings(&self, id: &str, expected: &str) {
        assert_eq!(self.findings(id), expected, "{:#?}", self.plan().findings);
    }
}

fn parse_cluster(text: &str) -> Cluster {
    let object = Object::new(yaml::parse_documents(text).unwrap().remove(0));
    Cluster::from_object(&RepoPath::parse("prod").unwrap(), &object, None)
        .unwrap()
        .unwrap()
}

fn parse_target(name: &str, entry: &str) -> Target {
    yaml::parse::<TargetEntry>(entry)
        .unwrap()
        .to_target(name, TargetSyntax::Fields)
        .unwrap()
}

/// Returns the rules for an operator and a `crVersion` that both have this version.
pub(super) fn rules(version: &str) -> VersionRules {
    let version = Version::parse(version).unwrap();
    VersionRules::new(Some(version), Some(version)).unwrap()
}

fn patched_spec(backup: &BackupSpec, patch: &str) -> BackupSpec {
    let mut value = backup.value.clone();
    apply_merge_patch(&mut value, yaml::parse_documents(patch).unwrap().remove(0));
    BackupSpec::from_value(&value).unwrap()
}

/// Applies a JSON merge patch (RFC 7396): null removes a field, and lists are replaced.
fn apply_merge_patch(value: &mut Value, patch: Value) {
    let Value::Object(fields) = patch else {
        *value = patch;
        return;
    };

    if !value.is_object() {
        *value = Value::Object(serde_json::Map::default());
    }

    for (name, patch) in fields {
        match patch {
            Value::Null => drop(value.as_object_mut().unwrap().remove(&name)),
            patch => apply_merge_patch(&mut value[name], patch),
        }
    }
}
