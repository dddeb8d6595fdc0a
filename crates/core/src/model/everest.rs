//! The failover of a cluster that Percona Everest owns. Everest writes `spec.backup` itself, so the
//! change belongs in its own objects.

use crate::model::backup::Storage;
use crate::model::deployer::{Deployer, EVEREST_GROUP};

/// Describes the failover, with the values of `target` if it is an S3 storage. Returns `None` for
/// another deployer.
pub fn everest_advice(deployer: &Deployer, target: Option<&Storage>) -> Option<String> {
    let Deployer::Owner { group, kind, name } = deployer else {
        return None;
    };
    (group == EVEREST_GROUP).then(|| describe_failover(&format!("{kind} `{name}`"), target))
}

/// `owner` names the `DatabaseCluster`.
pub(crate) fn describe_failover(owner: &str, target: Option<&Storage>) -> String {
    let storage = target
        .and_then(describe_fields)
        .unwrap_or_else(|| "for another server".to_owned());
    format!(
        "to fail over, add a `BackupStorage` {storage}. In {owner}, rename each schedule, set \
         its `backupStorageName`, and set `pitr.enabled: false`. After a full backup, move `pitr` \
         there too and enable it again. Keep the old storage"
    )
}

fn describe_fields(storage: &Storage) -> Option<String> {
    let s3 = &storage.value["s3"];
    // A `BackupStorage` names a bucket without a prefix.
    let bucket = s3["bucket"].as_str()?.split('/').next();
    let fields = [
        ("endpointURL", s3["endpointUrl"].as_str()),
        ("bucket", bucket),
        ("region", s3["region"].as_str()),
        ("credentialsSecretName", storage.credentials_secret()),
    ];
    let fields: Vec<String> = fields
        .into_iter()
        .filter_map(|(field, value)| Some(format!("`{field}: {}`", value?)))
        .collect();
    Some(format!("with {}", fields.join(", ")))
}
