//! Keeps programs compiling that were written against an earlier release. leeward uses none of these
//! items.

use jiff::Timestamp;
use serde_json::Value;

use super::{Attempts, Progress, Reason, refused_key};
use crate::model::backup::BackupSpec;
use crate::model::cluster::Cluster;
use crate::model::incident::Stage;
use crate::model::new_key::fingerprint;
use crate::model::object::ObjectId;
use crate::model::observed::{BackupObject, BackupState, ClusterState};
use crate::model::placement::Placement;
use crate::model::server_id::SiteId;
use crate::model::symptoms::BackupClock;
use crate::model::version::VersionRules;
use crate::suggestion::SuggestedCommand;
use crate::verify::{ProofCriteria, TestBackup};

/// Keeps the name of a test backup within what old operators use for its Job.
const DIGEST_CHARS: usize = 8;

/// Returns whether the newest of `backups` that has an outcome has failed or is stuck.
pub fn has_failed_last_backup<'a>(
    backups: impl Iterator<Item = &'a BackupObject>,
    now: Timestamp,
) -> bool {
    BackupClock::without_queue(now).has_failed_last_backup(backups)
}

/// Returns whether the binlog collector may still hold the key that `storage` had before.
pub fn needs_collector_restart(spec: &BackupSpec, storage: &str, backups: &[BackupObject]) -> bool {
    refused_key::needs_collector_restart(spec, storage, backups)
}

/// The backup that tries a replaced key where nothing in Git has to change.
pub struct KeyTest<'a> {
    pub cluster: &'a Cluster,
    pub state: &'a ClusterState,
    /// All Backups of the cluster.
    pub backups: &'a [BackupObject],
    pub storage: &'a str,
    pub rules: VersionRules,
    /// The command for a person, if test backups keep failing.
    pub diagnose: &'a SuggestedCommand,
}

impl KeyTest<'_> {
    /// Returns the Backup to create, or the reason why none is due. Two runs choose the same name.
    pub fn next_backup(&self, now: Timestamp) -> Result<(ObjectId, Value), Progress> {
        let on_storage = || {
            self.backups
                .iter()
                .filter(|backup| backup.storage == self.storage)
        };
        let running = on_storage().find(|backup| {
            !backup.state.is_finished() && !BackupClock::without_queue(now).is_stuck(backup)
        });
        if let Some(backup) = running {
            let message = format!(
                "the key works again, and `{}` is {}",
                backup.meta.name, backup.state
            );
            return Err(Progress::new(Reason::Backup, message).waiting_for("a backup"));
        }

        // The attempts count from the last success that was not a test.
        let last_success = on_storage()
            .filter(|backup| {
                backup.state == BackupState::Succeeded && backup.tested_change.is_none()
            })
            .filter_map(|backup| backup.meta.created_at)
            .max();
        let since = last_success.map_or(0, Timestamp::as_second);
        let subject = format!("{} {} {since}", self.cluster.id, self.storage);
        let digest = &fingerprint(subject.as_bytes())[..DIGEST_CHARS];
        let storages = [self.storage.to_owned()];
        let problem =
            "the key in the Secret works from here, but the cluster still shows a failure";
        Attempts::find(self.backups, &storages, digest).check(problem, self.diagnose, now)?;

        let label = format!("key-{digest}");
        let name = (1..=self.backups.len() + 1)
            .map(|number| format!("leeward-{label}-{number}"))
            .find(|name| self.backups.iter().all(|backup| backup.meta.name != *name))
            .expect("there are more names than Backups");
        let test = TestBackup {
            stage: Stage::Protect,
            namespace: &self.state.meta.namespace,
            criteria: ProofCriteria {
                incident: &label,
                cluster: &self.state.meta.name,
                storages: &storages,
                merged_at: None,
                change_digest: digest,
                spec: &self.cluster.backup,
                settings: &[],
            },
            storage: self.storage,
            rules: self.rules,
        };
        Ok(test.manifest_after(&name, self.backups))
    }
}

/// Where a cluster runs. The meaning of a host name can depend on it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SiteLocation<'a> {
    pub context: Option<&'a str>,
    pub namespace: Option<&'a str>,
}

/// A storage server that has failed for one cluster.
#[derive(Debug, Clone, Copy)]
pub struct Outage<'a> {
    /// `host:port`.
    pub endpoint: &'a str,
    pub seen_from: SiteLocation<'a>,
    pub started_at: Option<Timestamp>,
    /// Whether leeward's own probe found the same fault, so that it is not limited to one site.
    pub is_confirmed_by_probe: bool,
}

impl Outage<'_> {
    /// Returns whether another cluster that uses the same endpoint should be rescued too, even if it
    /// has not tried to back up yet. `backups` are its Backups on that endpoint.
    pub fn also_affects<'a>(
        &self,
        location: SiteLocation<'_>,
        backups: impl IntoIterator<Item = &'a BackupObject>,
    ) -> bool {
        let last_success = backups
            .into_iter()
            .filter(|backup| backup.state == BackupState::Succeeded)
            .filter_map(|backup| backup.meta.created_at)
            .max();
        let has_worked_only_before = last_success
            .is_some_and(|success| self.started_at.is_some_and(|start| success <= start));

        has_worked_only_before && self.is_same_server_from(location)
    }

    /// Returns whether the outage can reach a cluster with the same endpoint at `location`.
    fn is_same_server_from(&self, location: SiteLocation<'_>) -> bool {
        let [failed, other] = [self.seen_from, location].map(|location| {
            let site = SiteId::Context(location.context.map(str::to_owned));
            Placement::new(site).server_at(self.endpoint, location.namespace)
        });
        failed == other
            && (location.context == self.seen_from.context || self.is_confirmed_by_probe)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::model::object::Object;
    use crate::model::path::RepoPath;
    use crate::suggestion::Subcommand;

    fn time(clock: &str) -> Timestamp {
        format!("2026-11-22T{clock}:00Z").parse().unwrap()
    }

    fn manifest() -> Value {
        let storage =
            |secret| json!({"type": "s3", "s3": {"bucket": "b", "credentialsSecret": secret}});
        json!({
            "apiVersion": "pxc.percona.com/v1",
            "kind": "PerconaXtraDBCluster",
            "metadata": {"namespace": "shop", "name": "db"},
            "spec": {"backup": {
                "storages": {"a": storage("key"), "binlogs": storage("key"), "other": storage("other-key")},
                "pitr": {"enabled": true, "storageName": "binlogs"},
            }},
        })
    }

    /// Returns the Backup that the operator makes of `object`.
    fn observe(mut object: Value, state: &str, created: &str) -> BackupObject {
        object["metadata"]["creationTimestamp"] = json!(time(created));
        object["status"] = json!({"state": state});
        BackupObject::from_value(&object)
    }

    fn backup(state: &str, created: &str) -> BackupObject {
        let object = json!({"metadata": {"name": "nightly"}, "spec": {"storageName": "a"}});
        observe(object, state, created)
    }

    fn next_backup(backups: &[BackupObject], now: &str) -> Result<(ObjectId, Value), Progress> {
        let object = Object::new(manifest());
        let cluster = Cluster::from_object(&RepoPath::parse("eu").unwrap(), &object, None);
        let test = KeyTest {
            cluster: &cluster.unwrap().unwrap(),
            state: &ClusterState::from_value(&manifest()),
            backups,
            storage: "a",
            rules: VersionRules::new(None, None).unwrap(),
            diagnose: &SuggestedCommand::leeward(Subcommand::Diagnose),
        };
        test.next_backup(time(now))
    }

    #[test]
    fn a_key_is_tested_three_times_with_pauses() {
        let mut backups = vec![backup("Failed", "00:00")];

        for (number, now) in [(1, "01:00"), (2, "01:30"), (3, "02:30")] {
            if number > 1 {
                let early = next_backup(&backups, "01:29").unwrap_err();
                assert_eq!(early.reason, Reason::Retry);
            }

            let (id, object) = next_backup(&backups, now).unwrap();
            assert!(id.name.starts_with("leeward-key-"), "{id}");
            assert!(id.name.ends_with(&format!("-{number}")), "{id}");
            assert_eq!(object["spec"]["pxcCluster"], "db");
            assert_eq!(object["spec"]["storageName"], "a");
            backups.push(observe(object, "Failed", now));
        }

        let refusal = next_backup(&backups, "23:00").unwrap_err();
        assert_eq!(refusal.reason, Reason::TooManyAttempts);
    }

    #[test]
    fn a_key_test_waits_for_a_backup_unless_that_is_stuck() {
        let backups = [backup("Starting", "01:00")];

        let progress = next_backup(&backups, "01:10").unwrap_err();
        assert_eq!(progress.reason, Reason::Backup);
        assert!(next_backup(&backups, "02:00").is_ok());
    }

    #[test]
    fn only_the_newest_outcome_counts() {
        let backups = [
            backup("Succeeded", "01:00"),
            backup("Failed", "02:00"),
            backup("Running", "03:00"),
        ];

        assert!(has_failed_last_backup(backups.iter(), time("03:10")));
        assert!(!has_failed_last_backup(backups[..1].iter(), time("03:10")));
    }

    #[test]
    fn only_a_collector_with_the_same_key_needs_a_restart() {
        let spec = BackupSpec::from_value(&manifest()["spec"]["backup"]).unwrap();

        assert!(needs_collector_restart(&spec, "a", &[]));
        assert!(!needs_collector_restart(&spec, "other", &[]));
    }
}
