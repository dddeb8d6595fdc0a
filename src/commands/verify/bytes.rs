//! What `Succeeded` does not prove: that the backup lies where Git says, and that its bytes are there. The storage is asked
//! with the keys that this run was given, of a file, the Secret, or the environment.

use super::Run;
use super::memory::Look;
use crate::cli::SecretUse;
use crate::model::backup::Storage;
use crate::model::live::{Reason, Trouble};
use crate::model::observed::BackupObject;
use crate::s3::Stored;
use crate::verify::{self, Check, CheckName, Destination, Objects};
use crate::workflow::stored_objects::{Lister, count};

impl Run<'_> {
    /// Adds where a backup that succeeded lies, and whether its bytes are there.
    pub(super) fn check_backup_location(&self, backup: &BackupObject, look: &mut Look) {
        let Some(storage) = self.site.cluster.backup.storages.get(&backup.storage) else {
            let fact = format!("Git has no storage `{}`, so the location of the backup is not known", backup.storage);
            look.verdict.add(Check::failed(CheckName::Place, fact));
            return;
        };
        if look.verdict.add(verify::place(backup, storage))
            && let Some(check) = verify::objects(&self.objects(backup, storage))
        {
            look.verdict.add(check);
        }
    }

    /// Returns what lies where a backup says.
    fn objects(&self, backup: &BackupObject, storage: &Storage) -> Objects {
        if storage.kind() == "filesystem" {
            return Objects::OnVolume;
        }
        let Some(destination) = Destination::parse(&backup.destination) else {
            return Objects::Unread(Trouble::new(Reason::CannotTell, "its location is not known"));
        };
        match self.listed_objects(storage, &destination.path) {
            Ok(objects) => Objects::Counted(count(&objects, &destination.path)),
            Err(trouble) => Objects::Unread(trouble),
        }
    }

    /// Lists the objects of a storage whose keys start with a path.
    pub(super) fn listed_objects(&self, storage: &Storage, path: &str) -> Result<Vec<Stored>, Trouble> {
        let lister = Lister {
            cluster: &self.cluster,
            namespace: &self.site.namespace,
            reads_secrets: self.args.live.secrets == SecretUse::Values,
            keys: self.keys.as_ref(),
            environment: self.environment.as_ref(),
            pem: self.pem.as_ref(),
            hint: "--secrets values",
            now: self.now,
        };
        lister.list(storage, path)
    }
}
