//! The part of `leeward backups` that shows the backups on volumes, and how to restore each.

use super::RetainedBackupReport;
use crate::backups::BackupVolume;
use crate::model::backup::BackupSpec;
use crate::model::observed::BackupObject;
use crate::render::restore::render_volume_restore;
use crate::render::restore_steps::restore_steps;
use crate::report::writer::TextWriter;

impl RetainedBackupReport {
    /// Adds the volume of `backup` and the manifest that restores it, if it has a volume.
    pub fn with_volume(mut self, backup: &BackupObject, spec: &BackupSpec) -> anyhow::Result<Self> {
        self.volume = BackupVolume::from_backup(backup, spec);
        if self.volume.is_some() && backup.is_restorable() {
            self.restore_manifest = Some(render_volume_restore(backup)?);
        }
        Ok(self)
    }
}

pub(super) fn write_volumes(
    writer: &mut TextWriter,
    cluster: &str,
    backups: &[RetainedBackupReport],
) {
    if backups
        .iter()
        .any(|backup| backup.restore_manifest.is_some())
    {
        writer.sentence(
            "To restore from a volume, apply one manifest. It replaces the cluster's data and replays no binlogs. leeward can neither check nor copy a volume.",
        );
        let (namespace, name) = cluster.split_once('/').unwrap_or_default();
        writer.unwrapped_rows("steps", restore_steps(namespace, name, None, None));
    }

    for backup in backups {
        let Some(volume) = &backup.volume else {
            continue;
        };
        let name = backup.name.escape_debug();
        writer.repeat_label();
        match &backup.restore_manifest {
            Some(manifest) => {
                writer.rows("volume", [format!("{volume} of `{name}`:")]);
                writer.unwrapped_rows("volume", manifest.lines().map(|line| format!("  {line}")));
            }
            None => writer.rows(
                "volume",
                [format!("{volume} of `{name}`, which cannot be restored")],
            ),
        }
    }
}
