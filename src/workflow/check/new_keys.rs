//! Answers whether `createKeys` would replace each key in use. A shared key is rehearsed once.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, bail, ensure};
use leeward_adapters::errors::{borrow_result, to_failure};
use leeward_adapters::git::Signing;
use leeward_adapters::kubernetes::KubeOptions;
use leeward_core::model::cluster::{Cluster, ClusterId};
use leeward_core::readiness::{KeyRehearsal, has_key_settings};

use super::checker::{Checker, KeyResults};
use super::request::TestWrites;
use crate::workflow::keys::{
    KeyAction, KeyHolders, KeyReplacement, KeySettings, KeyUsers, RotationOptions,
};

struct KeyCheck<'a> {
    checker: &'a Checker<'a>,
    holders: KeyHolders<'a>,
    /// An error if this run cannot rehearse any key.
    git: anyhow::Result<KeyUsers<'a>>,
    /// By storage and cluster.
    finished: BTreeMap<(&'a str, ClusterId), KeyRehearsal>,
}

pub(super) fn check(checker: &Checker<'_>) -> anyhow::Result<KeyResults> {
    let mut results = KeyResults::new();
    // Read `createKeys` from the base and not from `--config`. As in `advance`, only the base can
    // allow the use of a MinIO admin's credentials.
    let config = checker.workspace.base()?.config().ok();
    let config = config.filter(|config| config.create_keys);
    let (Some(config), Some(access)) = (config, &checker.request.access) else {
        return Ok(results);
    };
    let mut check = KeyCheck {
        checker,
        holders: KeyHolders {
            workspace: checker.workspace,
            config,
            access,
            observations: &checker.rehearsal.observations.clusters,
        },
        git: read_users(checker, access),
        finished: BTreeMap::new(),
    };

    for cluster in checker.rehearsal.clusters.iter().map(|own| &own.cluster) {
        let own = results.entry(cluster.id.clone()).or_default();
        // One rotation covers all storages with the same Secret.
        let mut secrets = BTreeSet::new();
        for (name, storage) in &cluster.backup.storages {
            if storage.kind() == "s3"
                && cluster.backup.uses(name)
                && let Some(secret) = storage.credentials_secret()
                && secrets.insert(secret)
            {
                let rehearsal = check.find_or_rehearse(cluster, name);
                own.extend(or_skipped(rehearsal).to_result(name));
            }
        }
    }
    Ok(results)
}

fn read_users<'a>(checker: &Checker<'a>, access: &KubeOptions) -> anyhow::Result<KeyUsers<'a>> {
    let variables: Vec<String> = std::env::vars_os()
        .filter_map(|(name, _)| name.into_string().ok())
        .collect();
    ensure!(checker.request.reads_secrets, "`readSecrets` is off");
    ensure!(
        has_key_settings(&variables),
        "this run needs the `LEEWARD_MINIO_ADMINS` and the programs of `advance`"
    );
    KeyUsers::read(checker.workspace, &key_settings(checker, access))
}

/// Returns the settings with which `advance` would create a key.
fn key_settings(checker: &Checker<'_>, access: &KubeOptions) -> KeySettings {
    KeySettings {
        action: KeyAction::Provide,
        is_unattended: true,
        timeout: checker.request.build.timeout,
        contexts: Vec::from_iter(access.context.clone()),
        kubeconfig: access.kubeconfig.clone(),
        reads_current_keys: true,
        repository: checker.request.repository.clone(),
    }
}

fn or_skipped(result: anyhow::Result<KeyRehearsal>) -> KeyRehearsal {
    result.unwrap_or_else(|error| KeyRehearsal::Skipped(to_failure(&error)))
}

impl<'a> KeyCheck<'a> {
    fn find_or_rehearse(
        &mut self,
        cluster: &Cluster,
        storage: &'a str,
    ) -> anyhow::Result<KeyRehearsal> {
        let git = borrow_result(&self.git)?;
        let key = (storage, cluster.id.clone());
        if !self.finished.contains_key(&key) {
            for group in self.holders.group_by_key(cluster, storage)? {
                let rehearsal = or_skipped(self.rehearse(git, storage, &group));
                for id in group {
                    self.finished.insert((storage, id), rehearsal.clone());
                }
            }
        }
        let rehearsal = self.finished.get(&key).cloned();
        rehearsal.context("`advance` does not find the cluster")
    }

    fn rehearse(
        &self,
        git: &KeyUsers,
        storage: &str,
        group: &[ClusterId],
    ) -> anyhow::Result<KeyRehearsal> {
        let checker = self.checker;
        let request = checker.request;
        // Skip the rehearsal if one of the clusters has an open incident. The planner may then
        // refuse a rotation, which does not mean that the setup is wrong.
        for own in &checker.rehearsal.clusters {
            let mut incidents = own.merged_incidents.iter().chain(&own.proposed_incidents);
            if let Some(open) = incidents.next().filter(|_| group.contains(&own.cluster.id)) {
                bail!("incident `{}` is open", open.id);
            }
        }

        let replacement = KeyReplacement {
            storage: storage.to_owned(),
            clusters: group.iter().map(ClusterId::to_string).collect(),
            settings: key_settings(checker, self.holders.access),
            rotation: RotationOptions {
                remote: None,
                forge: None,
                reviewers: Vec::new(),
                signing: Signing::AsConfigured,
                build: request.build,
                incident: None,
                diagnosis: None,
            },
        };
        let now = checker.clock.now();
        let creates_key = request.writes == TestWrites::Everything;
        replacement.rehearse(checker.workspace, git, creates_key, now)
    }
}
