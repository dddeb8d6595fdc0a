//! Finds the changes that leave a storage, or its existing Backups, without a Secret.

use std::collections::{BTreeMap, BTreeSet};

use super::intent::Intent;
use super::{ClusterChange, ReviewFacts};
use crate::model::backup::Storage;
use crate::model::cluster::Cluster;
use crate::model::finding::{Finding, Level, ids};
use crate::model::live::ReadResult;
use crate::model::name::parse_object_name;
use crate::model::object::ObjectId;
use crate::preview::DeclaredSecrets;
use crate::preview::identity::find_read_result;

impl ClusterChange {
    /// Returns the Secrets that the cluster starts to use, and that Git does not add.
    pub fn secrets_to_read(&self, declared: &DeclaredSecrets) -> BTreeSet<ObjectId> {
        let Some(namespace) = &self.id.namespace else {
            return BTreeSet::new();
        };
        let names = |cluster: Option<&Cluster>| -> BTreeSet<String> {
            let used = cluster.into_iter().flat_map(list_used_secrets);
            used.map(|(_, secret)| secret.to_owned()).collect()
        };

        (names(self.after.as_ref()).difference(&names(self.before.as_ref())))
            .filter(|name| parse_object_name("Secret", name).is_ok())
            .filter(|name| {
                !declared
                    .after
                    .contains(&(Some(namespace.clone()), (*name).clone()))
            })
            .filter(|name| !self.has_secret_from_chart(name))
            .map(|name| ObjectId::namespaced("", "v1", "Secret", namespace, name))
            .collect()
    }

    /// Returns whether the chart creates the Secret from keys in its values.
    fn has_secret_from_chart(&self, name: &str) -> bool {
        self.after.iter().any(|cluster| {
            list_used_secrets(cluster).any(|(storage, secret)| {
                secret == name && cluster.backup_source.has_inline_keys(storage)
            })
        })
    }
}

pub(super) fn check(
    change: &ClusterChange,
    intent: &Intent,
    facts: &ReviewFacts<'_>,
) -> Vec<Finding> {
    let root = change.root_index;
    let qualify = |secret: &str| (change.id.namespace.clone(), secret.to_owned());

    // Whether the Secret `name` replaces one that the root has in Git. A team that keeps the old
    // Secret in Git would add the new one there too, so its absence is probably a mistake.
    let replaces_declared = |name: &str| {
        let storages = change.after.iter().flat_map(list_used_storages);
        storages
            .filter(|new| new.credentials_secret() == Some(name) && !intent.covers(&new.name))
            .filter_map(|new| change.before.as_ref()?.backup.storages.get(&new.name))
            .filter_map(Storage::credentials_secret)
            .any(|old| facts.secrets.was_in_root(root, &qualify(old)))
    };
    let mut findings: Vec<Finding> = (change.secrets_to_read(facts.secrets).iter())
        .filter_map(|id| {
            check_new_secret(
                id,
                find_read_result(facts.live, id),
                replaces_declared(&id.name),
            )
        })
        .collect();

    // Drop the notes about unchecked Secrets if leeward has proposed the change. The description of
    // the proposal already says whether its Secret was checked.
    findings.retain(|finding| finding.level != Level::Note || intent.is_empty());
    findings.extend(check_keys(change, facts.secrets));

    let used: BTreeSet<&str> = (change.after.iter().flat_map(list_used_secrets))
        .map(|(_, secret)| secret)
        .collect();
    let removed: BTreeSet<&str> = (change.before.iter().flat_map(list_used_secrets))
        .filter(|(storage, _)| !intent.covers(storage))
        .map(|(_, secret)| secret)
        .filter(|secret| facts.secrets.leaves_git(root, &qualify(secret)))
        .collect();
    findings.extend(
        (removed.into_iter()).map(|secret| warn_about_removal(secret, used.contains(secret))),
    );
    findings
}

/// Warns about each Secret in Git that starts to lack a key which a storage needs.
fn check_keys(change: &ClusterChange, secrets: &DeclaredSecrets) -> Vec<Finding> {
    let mut missing = [BTreeMap::new(), BTreeMap::new()];
    for (side, cluster) in [&change.before, &change.after].into_iter().enumerate() {
        for storage in cluster.iter().flat_map(list_used_storages) {
            if let Some(secret) = storage.credentials_secret()
                && let name = (change.id.namespace.clone(), secret.to_owned())
                && let Some(keys) = secrets.keys(change.root_index, &name)[side]
                && let Some(key) = required_keys(storage)
                    .iter()
                    .find(|key| !keys.contains(**key))
            {
                missing[side].insert(secret, key);
            }
        }
    }

    let [before, after] = missing;
    (after.into_iter())
        .filter(|(secret, _)| !before.contains_key(secret))
        .map(|(secret, key)| {
            let message = format!(
                "Secret `{secret}` has no key `{key}`, so backups that need it cannot start"
            );
            Finding::warn(ids::SECRET_MISSING, message).hint("correct the name of the key")
        })
        .collect()
}

/// Returns the keys from which the operator reads the credentials of a storage.
fn required_keys(storage: &Storage) -> &'static [&'static str] {
    match storage.kind() {
        "s3" => &["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"],
        "azure" => &["AZURE_STORAGE_ACCOUNT_NAME", "AZURE_STORAGE_ACCOUNT_KEY"],
        _ => &[],
    }
}

/// `replaces_declared` says that the Secret takes the place of one that is in Git.
fn check_new_secret(
    id: &ObjectId,
    result: Option<&ReadResult>,
    replaces_declared: bool,
) -> Option<Finding> {
    let name = &id.name;
    let not_checked = Finding::note(ids::NOT_CHECKED, format!("whether Secret `{name}` exists"));
    match result {
        Some(ReadResult::Found(_)) => None,
        Some(ReadResult::Absent(_)) => {
            let message = format!(
                "Secret `{name}` does not exist, and the change does not add it, so backups that need it cannot start"
            );
            Some(Finding::warn(ids::SECRET_MISSING, message).hint("create it before you merge"))
        }
        _ if replaces_declared => {
            let message = format!(
                "Secret `{name}` is not in this folder, unlike the one that it replaces: unless it exists, backups cannot start"
            );
            Some(
                Finding::warn(ids::SECRET_MISSING, message)
                    .hint("correct the name, or add the Secret"),
            )
        }
        Some(ReadResult::Unread(error)) => Some(not_checked.optional_hint(error.hint.clone())),
        None => Some(not_checked),
    }
}

fn warn_about_removal(secret: &str, is_used: bool) -> Finding {
    let (id, consequence) = if is_used {
        (ids::SECRET_MISSING, "backups that need it cannot start")
    } else {
        (
            ids::OLD_SECRET,
            "the Backups that name it can be neither restored nor pruned",
        )
    };
    let message =
        format!("Secret `{secret}` leaves Git: if the controller deletes it, {consequence}");
    Finding::warn(id, message).hint("keep it as long as a storage or a Backup names it")
}

/// Returns the name of each storage in use with each Secret that it needs.
fn list_used_secrets(cluster: &Cluster) -> impl Iterator<Item = (&str, &str)> {
    list_used_storages(cluster).flat_map(|storage| {
        let ca = storage.value["s3"]["caBundle"]["name"].as_str();
        let secrets = storage.credentials_secret().into_iter().chain(ca);
        secrets.map(|secret| (storage.name.as_str(), secret))
    })
}

fn list_used_storages(cluster: &Cluster) -> impl Iterator<Item = &Storage> {
    let storages = cluster.backup.storages.values();
    storages.filter(|storage| cluster.backup.uses(&storage.name))
}
