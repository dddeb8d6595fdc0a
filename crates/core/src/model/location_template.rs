//! Locations with variables, such as `backups/${SITE}/shop`, which each site fills in differently.

use std::collections::{BTreeMap, BTreeSet};

use super::backup::{BackupSpec, Storage};
use super::cluster_id::ClusterId;
use super::incident::Incident;
use super::location_variable::{VARIABLE, matches_with};
pub(crate) use super::location_variable::{
    has_variable, lowercase_literals, matches_template, segments, variables,
};
use super::storage_field::{Content, StorageField};
use super::substitution::{Substitution, has_ciphertext};

/// The storages of a cluster as Git has them, before variables are substituted.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct WrittenStorages {
    /// By their substituted name. Those of the incident's merged overlay are included.
    pub storages: BTreeMap<String, Storage>,
    /// The variables of each installation that Git shows.
    pub sites: Vec<Substitution>,
    /// The record of the storages that an unmerged branch of this incident adds.
    pub proposed_incident: Option<Incident>,
    /// The records of the storages that the cluster had during incidents that have ended.
    pub closed_incidents: Vec<Incident>,
    /// The [former id](super::former_ids) of the cluster, if the incident was opened under it.
    pub former_id: Option<ClusterId>,
}

impl WrittenStorages {
    /// Returns the different texts that `template` becomes on the sites. Unknown variables stay.
    pub(crate) fn expansions(&self, template: &str) -> BTreeSet<String> {
        if self.sites.is_empty() {
            return BTreeSet::from([template.to_owned()]);
        }
        self.sites
            .iter()
            .map(|site| site.apply_to_str(template))
            .collect()
    }
}

/// Returns `spec` with values from `live` where Git does not show them. A storage whose `type` is
/// encrypted is replaced as a whole. An address field is replaced if it is encrypted, or if it has
/// a variable and the text around the variable matches the live value.
pub(crate) fn fill_from_live(spec: &BackupSpec, live: &BackupSpec) -> BackupSpec {
    let mut filled = spec.clone();
    for (name, storage) in &mut filled.storages {
        if has_ciphertext(&storage.value["type"])
            && let Some(decrypted) = live.storages.get(name)
        {
            storage.clone_from(decrypted);
            filled.value["storages"][name] = decrypted.value.clone();
        }

        let kind = storage.kind().to_owned();
        for field in StorageField::names_with(&[Content::Address]) {
            let live_value = live
                .storages
                .get(name)
                .and_then(|live| live.string_field(field));
            if let Some(template) = storage.string_field(field)
                && let Some(value) = live_value
                && (has_ciphertext(&template.into()) || matches_with(template, value, "[^${]*"))
            {
                storage.value[&kind][field] = value.into();
                filled.value["storages"][name][&kind][field] = value.into();
            }
        }
    }
    filled
}

/// Returns the storage at the deepest folder that is the same on all sites, so that it can be probed.
pub(crate) fn without_variable_folders(mut storage: Storage) -> Storage {
    let bucket = storage.string_field("bucket").unwrap_or_default();
    if let Some(variable) = VARIABLE.find(bucket)
        && let Some((parent, _)) = bucket[..variable.start()].rsplit_once('/')
    {
        storage.value["s3"]["bucket"] = parent.into();
    }
    storage
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn spec(bucket: &str) -> BackupSpec {
        BackupSpec::from_value(
            &json!({"storages": {"a": {"type": "s3", "s3": {"bucket": bucket}}}}),
        )
        .unwrap()
    }

    #[test]
    fn only_a_live_location_that_agrees_fills_a_variable() {
        let git = spec("b/${SITE}");
        assert_eq!(fill_from_live(&git, &spec("b/eu")), spec("b/eu"));
        assert_eq!(fill_from_live(&git, &spec("other/eu")), git);
    }

    #[test]
    fn the_live_cluster_fills_an_endpoint_and_ciphertext() {
        let with_endpoint = |url: &str| {
            let storage = json!({"type": "s3", "s3": {"bucket": "b", "endpointUrl": url}});
            BackupSpec::from_value(&json!({"storages": {"a": storage}})).unwrap()
        };
        let live = with_endpoint("https://minio:9000");

        for url in ["https://${HOST}:9000", "ENC[AES256_GCM,data:AA==,type:str]"] {
            assert_eq!(fill_from_live(&with_endpoint(url), &live), live);
        }
    }

    #[test]
    fn a_probe_goes_to_the_folder_above_the_variable() {
        let storage = spec("b/db/site-${SITE}/binlogs").storages["a"].clone();
        assert_eq!(
            without_variable_folders(storage),
            spec("b/db").storages["a"]
        );
    }
}
