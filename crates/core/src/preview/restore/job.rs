//! Checks the settings that the restore Job needs to unpack the backup and to start MySQL on it.

use serde_json::Value;

use super::pending::backup_spec;
use super::review::Review;
use crate::version_check::known_bugs;

impl Review<'_> {
    pub(super) fn check_job(&mut self) {
        self.check_memory();
        let Some(cluster) = self.restore.cluster(self.live) else {
            return;
        };

        self.check_passwords();
        self.check_configuration(cluster);
        if let Some(spec) = backup_spec(cluster) {
            self.check_decryption(&spec);
        }
        self.check_keyring(cluster);
    }

    fn check_memory(&mut self) {
        let resources = &self.restore.spec()["resources"];
        if resources["requests"]["memory"].is_null() && resources["limits"]["memory"].is_null() {
            self.skip(
                "whether XtraBackup has enough memory",
                "without memory in the Restore's `resources`, it prepares the backup with 100 MB",
            );
        }
    }

    fn check_passwords(&mut self) {
        let resets_passwords = self
            .versions
            .cr_version
            .is_some_and(|version| version.minor >= 18)
            && (!self.restore.has_pitr() || self.is_operator_at_least(20));
        if !resets_passwords {
            self.skip(
                "the system passwords",
                "with this version, the users Secret must have those from the time of the backup",
            );
        }
    }

    fn check_configuration(&mut self, cluster: &Value) {
        let configuration = cluster["spec"]["pxc"]["configuration"].as_str();
        if configuration.is_none_or(str::is_empty) {
            return;
        }
        for bug in known_bugs() {
            if bug.ignores_configuration() && bug.affects(self.versions) != Some(false) {
                self.skip(
                    "whether the data opens with default settings",
                    &bug.describe(),
                );
            }
        }
    }
}
