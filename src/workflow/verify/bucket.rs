//! Lists objects in the backup storage for `verify`. The access keys come from a file, from the storage's Secret or
//! from the environment, in that order.

use jiff::Timestamp;

use super::VerifyRequest;
use super::reader::PollReader;
use crate::kubernetes::How;
use crate::model::backup::Storage;
use crate::model::live::{Reason, Trouble};
use crate::model::observed::BackupObject;
use crate::s3::{Keys, Stored};
use crate::suggestion::Hint;
use crate::verify::{Destination, Objects, binlog_key_prefix};
use crate::workflow::files;
use crate::workflow::stored_objects::{Lister, count};

pub(super) struct BucketAccess {
    file_keys: Option<Keys>,
    may_read_secrets: bool,
    /// These are tried last, because they may belong to another storage.
    environment_keys: Option<Keys>,
    ca_pem: Option<Vec<u8>>,
}

impl BucketAccess {
    pub(super) fn load(request: &VerifyRequest) -> anyhow::Result<Self> {
        Ok(Self {
            file_keys: request.credentials_file.as_deref().map(files::keys).transpose()?,
            may_read_secrets: request.secrets == Some(How::Whole),
            environment_keys: files::keys_of_environment(),
            ca_pem: files::certificates(request.ca_file.as_deref())?,
        })
    }

    /// Counts the objects at the destination in a Backup's status.
    pub(super) fn count_backup_objects(
        &self,
        reader: &PollReader<'_>,
        backup: &BackupObject,
        storage: &Storage,
        now: Timestamp,
    ) -> Objects {
        if storage.kind() == "filesystem" {
            return Objects::OnVolume;
        }

        let Some(destination) = Destination::parse(&backup.destination) else {
            return Objects::Unread(Trouble::new(Reason::CannotTell, "its location is not known"));
        };

        match self.list(reader, storage, &destination.path, now) {
            Ok(objects) => Objects::Counted(count(&objects, &destination.path)),
            Err(error) => Objects::Unread(error),
        }
    }

    pub(super) fn list_binlog_keys(
        &self,
        reader: &PollReader<'_>,
        storage: &Storage,
        now: Timestamp,
    ) -> Result<Vec<String>, Trouble> {
        let objects = self.list(reader, storage, &binlog_key_prefix(storage), now)?;
        Ok(objects.into_iter().map(|object| object.key).collect())
    }

    fn list(
        &self,
        reader: &PollReader<'_>,
        storage: &Storage,
        prefix: &str,
        now: Timestamp,
    ) -> Result<Vec<Stored>, Trouble> {
        let lister = Lister {
            cluster: reader.client,
            namespace: reader.namespace,
            reads_secrets: self.may_read_secrets,
            keys: self.file_keys.as_ref(),
            environment: self.environment_keys.as_ref(),
            pem: self.ca_pem.as_ref(),
            hint: Hint::flag("--secrets", "values"),
            now,
        };
        lister.list(storage, prefix)
    }
}
