//! Checks that a Restore gets the keys of encrypted tables.
//!
//! The Jobs of a Restore get only the settings of Vault. They mount none of the cluster's extra
//! volumes, and they erase its data volume, so they cannot read a keyring in a file.

use serde_json::Value;

use super::review::Review;
use crate::model::keyring::Keyring;

impl Review<'_> {
    pub(super) fn check_keyring(&mut self, cluster: &Value) {
        // The manifest of a declared cluster may have only some of its fields.
        let declared = self.restore.declared_cluster.as_ref();
        let keyring =
            Keyring::from_cluster(cluster).max(declared.map_or_default(|cluster| cluster.keyring));
        let has_exported_keys = self
            .evidence
            .bucket
            .as_ref()
            .is_ok_and(|bucket| bucket.format.needs_keyring);

        if keyring == Keyring::InFile {
            self.may_fail(
                "the cluster keeps its keyring in a file, which the Jobs of a Restore do not get. With encrypted tables, the Restore fails after the data is erased",
                "test a restore into another cluster; the operator supports only a keyring in Vault",
            );
        } else if keyring == Keyring::Required || has_exported_keys {
            self.leave_open(
                "whether the Jobs get the keyring of the encrypted tables",
                "they need the Vault server and mount that have the backup's transition key, and Vault was not contacted",
            );
        } else if cluster["spec"]["vaultSecretName"].is_string() {
            self.skip(
                "Vault",
                "an encrypted backup needs the server and the mount that have its transition key",
            );
        }
    }
}
