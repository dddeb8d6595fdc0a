//! Compares the backup image of a cluster with its database image, by their tags.

use super::Setup;
use crate::model::finding::{Finding, ids};
use crate::model::server::{ServerSettings, split_image};
use crate::model::version::Version;

/// From this minor `crVersion` on, the operator brings the backup scripts itself.
const FIRST_MINOR_WITH_OWN_SCRIPTS: u32 = 18;

/// The backup images of this minor release and later ones need a `crVersion` that is at least as new.
const FIRST_MINOR_WITH_INIT_CONTAINER: u32 = 15;

/// A series of MySQL. Each needs its own series of `xtrabackup`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Series {
    V57,
    V80,
    V84,
}

impl_as_str!(pub Series: V57 "5.7", V80 "8.0", V84 "8.4");

impl Series {
    /// Parses a version of MySQL, such as `8.0.42-33.1`.
    pub fn from_version(version: &str) -> Option<Self> {
        [Self::V57, Self::V80, Self::V84]
            .into_iter()
            .find(|series| starts_with_version(version, series.as_str()))
    }

    pub(crate) fn from_server(server: &ServerSettings) -> Option<Self> {
        let (_, tag) = split_image(server.image.as_deref()?)?;
        Self::from_tag(tag)
    }

    /// Returns the series that a backup image is for.
    pub(crate) fn from_backup_image(image: &str) -> Option<Self> {
        let (name, tag) = split_image(image)?;
        if name.contains("xtrabackup") && starts_with_version(tag, "2.4") {
            return Some(Self::V57);
        }
        Self::from_tag(tag)
    }

    /// Parses `8.0.35-34.1` and `1.16.1-pxc8.0-backup-pxb8.0.35`.
    fn from_tag(tag: &str) -> Option<Self> {
        Self::from_version(tag.split_once("pxc").map_or(tag, |(_, version)| version))
    }

    /// Names a backup image for this series.
    fn suggest_backup_image(self, cr_version: Option<Version>) -> String {
        if let Some(version) =
            cr_version.filter(|version| version.minor < FIRST_MINOR_WITH_OWN_SCRIPTS)
        {
            return format!(
                "give `backup.image` the repository `percona/percona-xtradb-cluster-operator` and the tag that starts with `{version}-pxc{}-backup`",
                self.as_str()
            );
        }
        let tag = match self {
            Self::V57 => "2.4.29",
            Self::V80 => "8.0.35-34.1",
            Self::V84 => "8.4.0-5.1",
        };
        format!(
            "use `percona/percona-xtrabackup:{tag}` or a newer tag of that series as `backup.image`, which Helm values split into `repository` and `tag`"
        )
    }
}

pub(super) fn check(setup: &Setup<'_>) -> Vec<Finding> {
    let image = setup.backup.value["image"].as_str().unwrap_or_default();
    let unknown = |field: &str| {
        let message = format!(
            "the images were not compared, because `{field}` is not set or shows no version"
        );
        vec![Finding::note(ids::NOT_CHECKED, message)]
    };
    let Some(server) = Series::from_server(setup.server) else {
        return unknown("pxc.image");
    };
    let Some(backup) = Series::from_backup_image(image) else {
        return unknown("backup.image");
    };

    let cr_version = setup.versions.cr_version;
    let lacks_scripts = cr_version
        .is_some_and(|version| version.minor < FIRST_MINOR_WITH_OWN_SCRIPTS)
        && split_image(image).is_some_and(|(name, _)| name.ends_with("percona/percona-xtrabackup"));
    let release =
        split_image(image).and_then(|(_, tag)| Version::parse(tag.split_once("-pxc")?.0).ok());
    let is_too_new = cr_version
        .is_some_and(|version| version.minor < FIRST_MINOR_WITH_INIT_CONTAINER)
        && release.is_some_and(|version| version.minor >= FIRST_MINOR_WITH_INIT_CONTAINER);
    let mut hint = server.suggest_backup_image(cr_version);
    let finding = if backup != server {
        if setup.server.has_default_image {
            hint = format!(
                "MySQL {} is the chart's default: to stay on {}, set `pxc.image.tag`; otherwise {hint}",
                server.as_str(),
                backup.as_str()
            );
        }
        let message = format!(
            "`backup.image` has XtraBackup for MySQL {}, which cannot back up or restore the cluster's MySQL {}",
            backup.as_str(),
            server.as_str()
        );
        Finding::refuse(ids::IMAGE_MISMATCH, message)
    } else if is_too_new {
        Finding::refuse(
            ids::IMAGE_MISMATCH,
            "a `backup.image` of release 1.15 or newer cannot run with an older `crVersion`",
        )
    } else if lacks_scripts {
        hint = format!("upgrade to `crVersion` 1.18.0 or newer, or {hint}");
        Finding::warn(
            ids::IMAGE_MISMATCH,
            "a `crVersion` below 1.18 expects the backup scripts in `backup.image`, but that is the plain XtraBackup image",
        )
    } else {
        return Vec::new();
    };
    vec![finding.hint(hint)]
}

fn starts_with_version(text: &str, version: &str) -> bool {
    text.strip_prefix(version)
        .is_some_and(|rest| !rest.starts_with(|next: char| next.is_ascii_digit()))
}
