//! Renders `PerconaXtraDBClusterRestore` manifests for the user to review and apply. leeward never
//! applies or commits them.
//!
//! A restore refers to binlogs only if they are known to reach back to its backup, because the
//! operator replays binlogs across a gap without an error (docs/internals/operator.md 12.4).

use serde::Serialize;
use serde_json::json;

use super::template;
use crate::model::name::MAX_RESTORE_AND_CLUSTER_CHARS;
use crate::model::object::{Object, PXC_GROUP, RESTORE_KIND};
use crate::model::observed::BackupObject;

/// The longest cluster name that the operator accepts.
const MAX_CLUSTER_NAME_CHARS: usize = 22;

/// The longest name of a restore that suits every cluster.
const MAX_NAME_CHARS: usize = MAX_RESTORE_AND_CLUSTER_CHARS - MAX_CLUSTER_NAME_CHARS;

/// A backup to restore.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RestoreManifest {
    /// Describes the backup in a comment.
    pub description: String,
    /// Says in a comment whether the backup is complete.
    pub data_note: String,
    /// The name of the restore.
    pub name: String,
    /// The Backup object.
    pub backup: String,
    /// The storage with the binlogs that follow the backup. Empty if none are known.
    #[serde(rename = "binlogs")]
    pub binlog_storage: String,
    /// Says in a comment how far the binlogs reach, or why `binlog_storage` is empty.
    pub binlog_note: String,
}

/// Returns `restore-LABEL-SCOPE-CHECKSUM`, shortened before the checksum if necessary. `scope` is an
/// incident id or a cluster name. The checksum of the Backup's name keeps the names of restores
/// distinct.
pub(crate) fn restore_name(label: &str, scope: &str, backup: &str) -> String {
    // Keep the top 20 of the 32 bits, which are five hexadecimal digits.
    let suffix = format!("-{:05x}", crc32fast::hash(backup.as_bytes()) >> 12);
    let start: String = format!("restore-{label}-{scope}")
        .chars()
        .take(MAX_NAME_CHARS - suffix.len())
        .collect();

    format!("{}{suffix}", start.trim_end_matches(['-', '.']))
}

/// Renders a file in which only the first of `restores` is active. `comments` are the steps that go with it.
pub fn render_restores(
    cluster: &str,
    namespace: &str,
    restores: &[RestoreManifest],
    comments: &[String],
) -> anyhow::Result<Vec<u8>> {
    #[derive(Serialize)]
    struct RestoresContext<'a> {
        cluster: &'a str,
        namespace: &'a str,
        restores: &'a [RestoreManifest],
        comments: &'a [String],
    }
    let file = String::from_utf8(template::render(
        "restore.yaml.j2",
        &RestoresContext {
            cluster,
            namespace,
            restores,
            comments,
        },
    )?)?;

    Ok(comment_out_later_documents(&file).into_bytes())
}

/// Returns a restore with the `spec` that [`render_restores`] prints.
pub(crate) fn restore_object(
    namespace: Option<&str>,
    cluster: &str,
    backup: &str,
    binlog_storage: Option<&str>,
) -> Object {
    let mut spec = json!({"pxcCluster": cluster, "backupName": backup});
    if let Some(name) = binlog_storage {
        spec["pitr"] = json!({"type": "latest", "backupSource": {"storageName": name}});
    }
    Object::new(json!({
        "apiVersion": format!("{PXC_GROUP}/v1"),
        "kind": RESTORE_KIND,
        "metadata": {"namespace": namespace},
        "spec": spec,
    }))
}

/// Renders the restore of a Backup on a volume. The operator cannot replay binlogs after such a
/// backup (docs/internals/operator.md 3).
pub(crate) fn render_volume_restore(backup: &BackupObject) -> anyhow::Result<String> {
    let context = json!({
        "name": restore_name("volume", &backup.cluster, &backup.meta.name),
        "namespace": backup.meta.namespace,
        "cluster": backup.cluster,
        "backup": backup.meta.name,
    });
    let manifest = template::render("restore-volume.yaml.j2", &context)?;
    Ok(String::from_utf8(manifest)?)
}

/// Comments out all documents but the first. Each has to start with a `---` line.
pub fn comment_out_later_documents(file: &str) -> String {
    let mut output = String::new();
    let mut document_count = 0;
    for line in file.lines() {
        if line == "---" {
            document_count += 1;
        }
        let prefix = if document_count > 1 { "# " } else { "" };
        output.extend([prefix, line, "\n"]);
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restore(binlog_storage: &str, binlog_note: &str) -> RestoreManifest {
        RestoreManifest {
            description: "the newest backup on minio-b: yes".to_owned(),
            name: restore_name("new", "minio-a-1122-with-a-long", "on"),
            backup: "on".to_owned(),
            binlog_storage: binlog_storage.to_owned(),
            data_note: "complete".to_owned(),
            binlog_note: binlog_note.to_owned(),
        }
    }

    #[test]
    fn a_restore_names_binlogs_only_where_they_are_known_to_reach_back() {
        let file = render_restores(
            "cluster1",
            "pxc",
            &[
                restore("minio-b-binlogs", "continuous"),
                restore("", "no binlogs reach back"),
            ],
            &["A step.".to_owned()],
        )
        .unwrap();

        let expected = "\
# Restores of cluster1, made by `leeward verify`. Nothing applies this file: read it first.
# Apply only one restore. A second one is commented out.
# A step.
---
# the newest backup on minio-b: yes
# Data: complete
# Binlogs: continuous
apiVersion: pxc.percona.com/v1
kind: PerconaXtraDBClusterRestore
metadata:
  name: \"restore-new-minio-a-11-09b62\"
  namespace: \"pxc\"
spec:
  pxcCluster: \"cluster1\"
  backupName: \"on\"
  pitr:
    type: latest
    backupSource:
      storageName: \"minio-b-binlogs\"
# ---
# # the newest backup on minio-b: yes
# # Data: complete
# # Binlogs: no binlogs reach back
# apiVersion: pxc.percona.com/v1
# kind: PerconaXtraDBClusterRestore
# metadata:
#   name: \"restore-new-minio-a-11-09b62\"
#   namespace: \"pxc\"
# spec:
#   pxcCluster: \"cluster1\"
#   backupName: \"on\"
";

        assert_eq!(String::from_utf8(file).unwrap(), expected);
    }

    #[test]
    fn the_rehearsed_restore_is_the_printed_one() {
        for binlogs in [None, Some("logs")] {
            let file = render_restores(
                "db",
                "shop",
                &[restore(binlogs.unwrap_or_default(), "")],
                &[],
            )
            .unwrap();
            let printed =
                crate::model::yaml::parse_documents(str::from_utf8(&file).unwrap()).unwrap();

            assert_eq!(
                printed[0]["spec"],
                restore_object(Some("shop"), "db", "on", binlogs).value["spec"]
            );
        }
    }

    #[test]
    fn job_names_fit_for_the_longest_cluster_name() {
        let cluster = "orders-production-eu-1";
        assert_eq!(cluster.len(), MAX_CLUSTER_NAME_CHARS);

        for label in ["new", "copy", "other-server-with-a-long-label"] {
            let name = restore_name(label, cluster, "pxc/daily");
            let job = format!("restore-job-{name}-{cluster}");
            assert!(crate::model::name::is_dns_label(&job), "{job}");
            assert_ne!(name, restore_name(label, cluster, "pxc/weekly"));
        }
    }

    #[test]
    fn refuses_a_description_that_would_end_its_comment() {
        let manifest = RestoreManifest {
            description: "a\nb".to_owned(),
            ..restore("minio-b-binlogs", "")
        };
        assert!(render_restores("cluster1", "pxc", &[manifest], &[]).is_err());
    }
}
