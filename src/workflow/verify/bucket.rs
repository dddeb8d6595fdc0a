//! Lists objects in the backup storage for `verify`. The access keys come from a file, from the
//! storage's Secret or from the environment, in that order.

use jiff::Timestamp;

use super::VerifyRequest;
use super::reader::PollReader;
use crate::kubernetes::ReadDetail;
use crate::model::backup::Storage;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::observed::BackupObject;
use crate::s3::{S3Credentials, StoredObject};
use crate::suggestion::Hint;
use crate::verify::{BackupDestination, BackupFiles, binlog_key_prefix};
use crate::workflow::files;
use crate::workflow::stored_objects::{ObjectLister, count_backup_objects};

pub(super) struct BucketAccess {
    /// The access keys from the credentials file.
    file_keys: Option<S3Credentials>,
    may_read_secrets: bool,
    /// These access keys are tried last, because they may belong to another storage.
    environment_keys: Option<S3Credentials>,
    ca_pem: Option<Vec<u8>>,
}

impl BucketAccess {
    pub(super) fn load(request: &VerifyRequest) -> anyhow::Result<Self> {
        Ok(Self {
            file_keys: request
                .credentials_file
                .as_deref()
                .map(files::read_keys)
                .transpose()?,
            may_read_secrets: request.secrets == Some(ReadDetail::Whole),
            environment_keys: files::keys_from_environment(),
            ca_pem: files::read_ca_file(request.ca_file.as_deref())?,
        })
    }

    /// Counts the objects at the destination in a Backup's status.
    pub(super) fn count_backup_objects(
        &self,
        reader: &PollReader<'_>,
        backup: &BackupObject,
        storage: &Storage,
        now: Timestamp,
    ) -> BackupFiles {
        if storage.kind() == "filesystem" {
            return BackupFiles::OnVolume;
        }

        let Some(destination) = BackupDestination::parse(&backup.destination) else {
            return BackupFiles::Unread(RequestError::new(
                ErrorReason::CannotTell,
                "its location is not known",
            ));
        };

        match self.list(reader, storage, &destination.path, now) {
            Ok(objects) => BackupFiles::Counted(count_backup_objects(&objects, &destination.path)),
            Err(error) => BackupFiles::Unread(error),
        }
    }

    /// Returns the S3 object keys of the binlogs on a storage.
    pub(super) fn list_binlog_keys(
        &self,
        reader: &PollReader<'_>,
        storage: &Storage,
        now: Timestamp,
    ) -> Result<Vec<String>, RequestError> {
        let objects = self.list(reader, storage, &binlog_key_prefix(storage), now)?;
        Ok(objects.into_iter().map(|object| object.key).collect())
    }

    fn list(
        &self,
        reader: &PollReader<'_>,
        storage: &Storage,
        prefix: &str,
        now: Timestamp,
    ) -> Result<Vec<StoredObject>, RequestError> {
        let lister = ObjectLister {
            client: reader.client,
            namespace: reader.namespace,
            reads_secrets: self.may_read_secrets,
            file_keys: self.file_keys.as_ref(),
            environment_keys: self.environment_keys.as_ref(),
            ca_pem: self.ca_pem.as_ref(),
            hint: Hint::flag("--secrets", "values"),
            now,
        };

        lister.list(storage, prefix)
    }
}
