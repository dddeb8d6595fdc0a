//! Tests of the checks against the live cluster, which replace the assumptions of the guards.

use std::collections::BTreeSet;

use serde_json::json;

use super::fixture::PlanCase;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Stage;
use crate::model::live::{ErrorReason, RequestError};
use crate::model::observed::BackupObject;
use crate::plan::{ClusterPlan, SecretState, SiteFacts};
use crate::readiness::ProvenRecovery;
use crate::suggestion::SuggestedCommand;

/// Returns the facts of an idle cluster whose Secrets are all in `state`.
fn facts<'a>(plan: &ClusterPlan, state: &SecretState) -> SiteFacts<'a> {
    let secrets = plan.required_secrets(Stage::Protect, None).into_iter();
    SiteFacts {
        context: Some("eu"),
        secrets: secrets.map(|secret| (secret, state.clone())).collect(),
        secrets_in_git: BTreeSet::new(),
        is_paused: false,
        backups: Ok(&[]),
        restores: Ok(&[]),
    }
}

/// Returns the ids that `check` adds to a plan, and those that it removes.
fn changed_ids(plan: &ClusterPlan, check: impl FnOnce(&mut ClusterPlan)) -> [Vec<&'static str>; 2] {
    let ids = |plan: &ClusterPlan| -> BTreeSet<&'static str> {
        plan.findings.iter().map(|finding| finding.id).collect()
    };
    let mut checked = plan.clone();
    check(&mut checked);
    assert!(!checked.is_refused());

    let (before, after) = (ids(plan), ids(&checked));
    [&after - &before, &before - &after].map(Vec::from_iter)
}

#[test]
fn a_secret_that_was_read_is_no_longer_assumed() {
    let plan = PlanCase::failover().plan();
    for (state, is_in_git, id) in [
        (SecretState::Exists, false, "secret-found"),
        (SecretState::HasBothKeys, false, "secret-found"),
        (
            SecretState::Incomplete("no key".to_owned()),
            false,
            "secret-incomplete",
        ),
        (SecretState::Missing, false, "secret-missing"),
        (SecretState::Missing, true, "secret-not-applied"),
    ] {
        let mut facts = facts(&plan, &state);
        facts
            .secrets_in_git
            .extend(is_in_git.then(|| "b-keys".to_owned()));
        assert_eq!(
            changed_ids(&plan, |plan| plan.check_site(&facts)),
            [["cluster-idle", id], ["not-checked", "secret-declared"]]
        );
    }
}

#[test]
fn a_secret_whose_name_has_a_variable_is_read_under_its_live_name() {
    let with_secret = |name: &str| {
        let patch = format!("storages: {{minio-a: {{s3: {{credentialsSecret: '{name}'}}}}}}");
        PlanCase::rotate(None).patch_manifest(&patch)
    };
    let plan = with_secret("${TEAM}-keys").plan();
    let live = with_secret("blue-keys").subject.current.backup;

    let secrets = plan.required_secrets(Stage::Protect, Some(&live));
    let names: Vec<String> = secrets.into_iter().map(|secret| secret.name).collect();
    assert_eq!(names, ["blue-keys"]);

    let unresolved = facts(&plan, &SecretState::Missing);
    let [added, _] = changed_ids(&plan, |plan| plan.check_site(&unresolved));
    assert!(
        added.contains(&"read-failed") && !added.contains(&"secret-missing"),
        "{added:?}"
    );
}

#[test]
fn only_a_secret_that_cannot_arrive_rules_out_a_target() {
    for (state, is_in_git, expected) in [
        (SecretState::Exists, false, None),
        (SecretState::Unread("forbidden".to_owned()), false, None),
        (SecretState::Missing, true, Some(Level::Warn)),
        (SecretState::Missing, false, Some(Level::Refuse)),
    ] {
        let mut plan = PlanCase::failover().plan();
        let mut facts = facts(&plan, &state);
        facts
            .secrets_in_git
            .extend(is_in_git.then(|| "b-keys".to_owned()));
        plan.check_site(&facts);

        let result = ProvenRecovery::from(plan).judge_secrets("minio-b");
        assert_eq!(result.map(|finding| finding.level), expected, "{state:?}");
    }
}

#[test]
fn only_a_backup_that_exists_blocks_later_ones() {
    for (operator, state, is_blocking) in [
        ("1.20.0", "Running", true),
        ("1.20.0", "Failed", false),
        ("1.14.0", "Failed", true),
        ("1.14.0", "Succeeded", false),
    ] {
        let case = PlanCase::failover().patch_manifest("allowParallel: false");
        let mut plan = case.with_operator(operator).plan();
        let backups = [BackupObject::from_value(&json!({
            "metadata": {"name": "nightly"},
            "spec": {"storageName": "minio-a"},
            "status": {"state": state},
        }))];
        plan.check_site(&SiteFacts {
            backups: Ok(&backups),
            ..facts(&plan, &SecretState::Exists)
        });

        let warning = plan
            .findings
            .iter()
            .find(|finding| finding.id == "backup-lease");
        let names_job =
            warning.map(|warning| warning.hint_text().unwrap().contains("job xb-nightly"));
        assert_eq!(names_job, is_blocking.then_some(true), "{operator} {state}");
    }
}

#[test]
fn a_failed_read_keeps_the_assumptions() {
    let plan = PlanCase::failover().plan();
    let facts = SiteFacts {
        restores: Err("forbidden"),
        ..facts(&plan, &SecretState::Unread("forbidden".to_owned()))
    };
    assert_eq!(
        changed_ids(&plan, |plan| plan.check_site(&facts)),
        [vec!["read-failed"], vec![]]
    );
}

#[test]
fn reports_a_pause_and_unfinished_backups_and_restores() {
    let plan = PlanCase::buffer().plan();
    let backup = json!({
        "metadata": {"name": "b"},
        "spec": {"pxcCluster": "cluster1", "storageName": "minio-a"},
        "status": {"state": "Running"},
    });
    let backups = BackupObject::from_namespace_list(&[backup], "1.20.0");
    let restores = [json!({"metadata": {"name": "r"}, "spec": {"pxcCluster": "cluster1"}})];
    let facts = SiteFacts {
        is_paused: true,
        backups: Ok(&backups),
        restores: Ok(&restores),
        ..facts(&plan, &SecretState::Exists)
    };

    let [added, removed] = changed_ids(&plan, |plan| plan.check_site(&facts));
    assert_eq!(
        added,
        [
            "backup-unfinished",
            "cluster-paused",
            "restore-unfinished",
            "sidecar-not-checked"
        ]
    );
    assert_eq!(removed, ["not-checked"]);
}

#[test]
fn only_a_listing_settles_whether_the_binlog_folder_is_empty() {
    let case =
        PlanCase::failover().with_subject(|subject| subject.is_binlog_location_empty = false);
    let plan = case.plan();
    let error = |reason| Err(RequestError::new(reason, "it failed"));

    for (listing, id, is_settled) in [
        (Ok(0), "binlog-folder-empty", true),
        (Ok(2), "binlog-folder-not-empty", true),
        (error(ErrorReason::Absent), "target-unusable", false),
        (error(ErrorReason::Forbidden), "read-failed", false),
    ] {
        let removed = Vec::from_iter(is_settled.then_some("binlogs-not-declared-empty"));
        assert_eq!(
            changed_ids(&plan, |plan| plan.check_binlog_folder(listing)),
            [vec![id], removed]
        );
    }
}

#[test]
fn a_shallow_clone_matters_only_until_the_binlog_folder_is_listed() {
    let case =
        PlanCase::failover().with_subject(|subject| subject.is_binlog_location_empty = false);
    let mut plan = case.plan();
    let fetch = SuggestedCommand::git("fetch");
    let [added, _] = changed_ids(&plan, |plan| plan.warn_shallow_clone(&fetch));
    assert_eq!(added, ["clone-incomplete"]);

    plan.check_binlog_folder(Ok(0));
    let [added, _] = changed_ids(&plan, |plan| plan.warn_shallow_clone(&fetch));
    assert_eq!(added, [""; 0]);
}

#[test]
fn a_probe_never_refuses_a_plan_and_hides_no_worse_result() {
    let mut plan = PlanCase::failover().plan();
    plan.add_probe_findings(&[Finding::note("target-not-checked", "")]);
    let failure = [Finding::refuse("target-unusable", "")];
    assert_eq!(
        changed_ids(&plan, |plan| plan.add_probe_findings(&failure)),
        [["target-unusable"], ["target-not-checked"]]
    );

    plan.add_probe_findings(&failure);
    let [_, removed] = changed_ids(&plan, |plan| {
        plan.add_probe_findings(&[Finding::note("target-checked", "")]);
    });
    assert!(removed.is_empty());
}
