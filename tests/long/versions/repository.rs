//! Creates a GitOps repository around the sample cluster of an operator version.
//!
//! A patch adds two storages on the endpoint that fails (`minio-a` and `minio-a-binlogs`) and a
//! healthy one (`archive`). The schedules `daily` and `weekly` write to `minio-a`, and `monthly`
//! writes to `archive`.

use crate::support::repo::TestRepo;
use crate::versions::samples::{ClusterCrd, minor_version, upstream_cluster};
use crate::versions::templates::{BACKUP, CLUSTER, CONFIG, CREDENTIALS, FLEET, KUSTOMIZATION};

/// The folder that is deployed.
pub(crate) const ROOT: &str = "clusters/prod/pxc";
pub(crate) const FAILED_ENDPOINT: &str = "https://minio.a.example:9000";

/// When the weekly schedule starts, relative to the daily one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WeeklyStart {
    SameMinute,
    HalfHourLater,
}

/// Whether point-in-time recovery is on before the incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PitrState {
    On,
    Off,
}

/// How the storage `archive` is configured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ArchiveKind {
    /// With an endpoint and a Secret.
    Server,
    /// Amazon S3 with a Secret. It needs no endpoint.
    Amazon,
    /// Amazon S3 with the node's IAM role instead of a Secret.
    Role,
}

/// The field that sets how many backups a schedule keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionField {
    Keep,
    /// Available since operator 1.18.
    Retention,
}

/// The value of `spec.crVersion`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CrVersion {
    /// Unchanged from the sample.
    Sample,
    Unset,
    Is(&'static str),
}

/// The settings from which a test repository is created.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RepoSpec {
    /// The operator version whose sample cluster is the base.
    pub(crate) sample: &'static str,
    /// Whether the base is the operator's own sample from the optional test data, or [`CLUSTER`].
    pub(crate) is_upstream: bool,
    /// The part of the cluster's `apiVersion` after the group.
    pub(crate) api_version: &'static str,
    pub(crate) cr_version: CrVersion,
    /// `operatorVersion` in `leeward.yaml`.
    pub(crate) operator: Option<&'static str>,
    pub(crate) weekly_start: WeeklyStart,
    pub(crate) pitr: PitrState,
    pub(crate) archive: ArchiveKind,
    pub(crate) retention_field: RetentionField,
    /// The value of `--activation` for each run.
    pub(crate) activation: &'static str,
    /// Whether the target `minio-b` has a private CA.
    pub(crate) has_ca: bool,
}

impl RepoSpec {
    /// Returns the default settings, which use the newest fields that the version supports.
    pub(crate) fn new(sample: &'static str) -> Self {
        Self {
            sample,
            is_upstream: false,
            api_version: "v1",
            cr_version: CrVersion::Sample,
            operator: None,
            weekly_start: WeeklyStart::SameMinute,
            pitr: PitrState::On,
            archive: ArchiveKind::Server,
            activation: "auto",
            retention_field: if minor_version(sample) <= 17 {
                RetentionField::Keep
            } else {
                RetentionField::Retention
            },
            // `caBundle` exists since operator 1.19.
            has_ca: minor_version(sample) >= 19,
        }
    }

    pub(crate) fn create(&self) -> TestRepo {
        let repo = TestRepo::empty();
        let crd = ClusterCrd::embedded(self.sample);
        let sample = if self.is_upstream {
            upstream_cluster(self.sample)
        } else {
            CLUSTER.replace("VERSION", self.sample)
        };
        let sample = sample.replace(
            "pxc.percona.com/v1\n",
            &format!("pxc.percona.com/{}\n", self.api_version),
        );

        repo.write("base/pxc/cr.yaml", &sample);
        repo.write("base/pxc/kustomization.yaml", "resources:\n- cr.yaml\n");
        repo.write(&format!("{ROOT}/kustomization.yaml"), KUSTOMIZATION);
        repo.write("fleet/pxc/kustomization.yaml", FLEET);
        repo.write("fleet/pxc/credentials.yaml", CREDENTIALS);
        repo.write(
            "fleet/pxc/backup.yaml",
            &crd.prune(&self.render_backup_patch()),
        );
        repo.write("leeward.yaml", &self.render_config());
        repo.commit("first");

        repo
    }

    /// Returns the patch that gives the sample its storages and schedules.
    fn render_backup_patch(&self) -> String {
        let retention = |count: u32, deletes_from_storage: bool| match self.retention_field {
            RetentionField::Keep => format!("keep: {count}"),
            RetentionField::Retention => {
                format!(
                    "retention: {{type: count, count: {count}, deleteFromStorage: {deletes_from_storage}}}"
                )
            }
        };
        let cr_version = match self.cr_version {
            CrVersion::Sample => String::new(),
            CrVersion::Unset => "  crVersion: null\n".to_owned(),
            CrVersion::Is(version) => format!("  crVersion: {version}\n"),
        };
        let archive_access = match self.archive {
            ArchiveKind::Server => {
                "endpointUrl: https://s3.archive.example, credentialsSecret: archive-credentials, "
            }
            ArchiveKind::Amazon => "credentialsSecret: archive-credentials, ",
            ArchiveKind::Role => "",
        };

        let weekly_cron = match self.weekly_start {
            WeeklyStart::SameMinute => "0 0 * * 6",
            WeeklyStart::HalfHourLater => "30 0 * * 6",
        };
        let pitr_enabled = match self.pitr {
            PitrState::On => "true",
            PitrState::Off => "false",
        };

        // Fill in the template's upper-case placeholders.
        BACKUP
            .replace("ARCHIVE, ", archive_access)
            .replace("API", self.api_version)
            .replace("  CR_VERSION\n", &cr_version)
            .replace("FAILED", FAILED_ENDPOINT)
            .replace("WEEKLY", weekly_cron)
            .replace("ENABLED", pitr_enabled)
            .replace("KEEPS_7", &retention(7, true))
            .replace("KEEPS_4", &retention(4, false))
            .replace("KEEPS_12", &retention(12, true))
    }

    fn render_config(&self) -> String {
        let operator = self
            .operator
            .map_or_default(|version| format!("    operatorVersion: {version}\n"));
        let ca = if self.has_ca {
            "    ca: {secret: minio-b-ca, key: ca.crt}\n"
        } else {
            ""
        };

        CONFIG
            .replace("    CA\n", ca)
            .replace("    OPERATOR\n", &operator)
    }
}
