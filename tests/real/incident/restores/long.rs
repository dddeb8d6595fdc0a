//! The faults that leave a cluster stopped or damaged, so that each needs a cluster of its own.

use std::time::Duration;

use serde_json::{Value, json};

use super::{GROUP, TIMEOUT, start, with_binlogs};
use crate::incident::environment::IncidentEnv;
use crate::support::json::merge_patch;
use crate::support::restore::{assert_restore_warning, printed_restore, printed_step};
use crate::testbed::Testbed;
use crate::testbed::pxc_cluster::object_name;
use crate::testbed::wait::wait_until;

/// The operator reconciles a Restore every five seconds.
const SEVERAL_ROUNDS: Duration = Duration::from_secs(20);

pub(crate) fn a_long_name_and_a_paused_cluster_leave_no_node(testbed: &Testbed) {
    let env = start(testbed, ["long-name-a", "long-name-b"], &json!({}));
    env.assert_predicted_failure(
        &"r".repeat(49),
        &json!({}),
        "exceed 63 characters",
        "no more than 63",
    );
    assert_eq!(env.live_spec()["pause"], true);

    env.merge_restore(&json!({}), &json!({}), "is paused");
    env.run_restore_until("r", "Succeeded");
    assert_eq!(env.live_spec()["pxc"]["size"].as_u64().unwrap_or(0), 0);
}

pub(crate) fn a_cluster_without_backup_settings_crashes_the_controller(testbed: &Testbed) {
    let env = start(testbed, ["no-backup-a", "no-backup-b"], &json!({}));

    env.merge_restore(
        &json!({"spec": {"backup": null}}),
        &json!({}),
        "no `spec.backup`",
    );

    env.pxc
        .wait_for_log(&["nil pointer dereference", &env.pxc.log_marker()]);
    env.wait_for_restore("r", "Starting");
}

pub(crate) fn flux_starts_the_database_during_the_restore(testbed: &Testbed) {
    let env = start(
        testbed,
        ["unpause-a", "unpause-b"],
        &json!({"pause": false}),
    );
    let restore = env.restore("r", &json!({}));
    let (commit, report) = env.preview_restore(&restore);
    assert_restore_warning(&report, "resets `spec.pause`");

    // Flux must not run until the pods are gone. Otherwise the operator's only worker for Restores
    // waits minutes for them, which blocks the other tests.
    env.create_restore(&restore);
    env.wait_for_restore("r", "Restoring");

    env.merge_commit(&commit);

    wait_until(TIMEOUT, || env.find("/api/v1", "pods", "db-pxc-0")).unwrap();
    env.restore_in_state("r", "Restoring").unwrap();
}

pub(crate) fn the_suggested_annotation_keeps_the_pause_and_a_deleted_restore_runs_again(
    testbed: &Testbed,
) {
    let env = start(testbed, ["exempt-a", "exempt-b"], &json!({"pause": false}));
    let exempt =
        json!({"metadata": {"annotations": {"kustomize.toolkit.fluxcd.io/reconcile": "disabled"}}});
    let commit = env.merge_restore(&exempt, &json!({}), "");
    env.wait_for_restore("r", "Restoring");
    env.reconcile(&commit);
    assert_eq!(env.live_spec()["pause"], true);
    env.run_restore_until("r", "Succeeded");

    env.pxc.run_shell(&format!(
        "kubectl -n {} delete pxc-restore r",
        env.pxc.namespace
    ));
    let (commit, report) = env.preview_change(|text| format!("# Any change.\n{text}"));
    assert_restore_warning(&report, "restore-repeats");
    env.merge_commit(&commit);
    env.wait_for_restore("r", "Restoring");
}

pub(crate) fn the_printed_steps_keep_flux_from_interrupting(testbed: &Testbed) {
    let env = start(testbed, ["steps-a", "steps-b"], &json!({"pause": false}));
    let commit = env.repository.git(&["rev-parse", "origin/main"]).unwrap();
    let file = printed_restore(&env.pxc.namespace, "minio-a-binlogs");
    let file = file.replace("--context CONTEXT", "--context bed");

    env.pxc.run_shell(printed_step(&file, "before"));
    env.pxc.operator.kubernetes.apply(&file).unwrap();
    env.wait_for_restore("r", "Restoring");
    env.reconcile(&commit);
    assert_eq!(env.live_spec()["pause"], true);
    env.run_restore_until("r", "Succeeded");

    env.pxc.run_shell(printed_step(&file, "after"));
    env.pxc.patch_backup_spec(&json!({"backoffLimit": 9}));
    env.reconcile(&commit);
    assert_eq!(env.live_spec()["backup"]["backoffLimit"], 1);
}

pub(crate) fn flux_stalls_the_replay_by_starting_the_proxy(testbed: &Testbed) {
    let env = start(testbed, ["proxy-size-a", "proxy-size-b"], &json!({}));
    let commit = env.merge_restore(
        &json!({}),
        &with_binlogs("minio-a-binlogs"),
        "resets `spec.haproxy.size`",
    );
    env.wait_for_restore("r", "Restoring");

    // A real node takes minutes to start, and a simulated one none. The quota holds it back until
    // Flux has run.
    let kubectl = |args: &str| {
        env.pxc
            .run_shell(&format!("kubectl -n {} {args}", env.pxc.namespace));
    };
    env.run_restore_until("r", "Preparing Cluster");
    wait_until(TIMEOUT, || env.find("/api/v1", "pods", "prepare-job-")).unwrap();
    kubectl("create quota no-pods --hard=pods=0");
    let resume = || {
        env.finish_restore_pods();
        (env.live_spec()["pause"] != true)
            .then_some(())
            .ok_or("the cluster is paused".to_owned())
    };
    wait_until(TIMEOUT, resume).unwrap();
    env.reconcile(&commit);
    kubectl("delete quota no-pods");

    env.pxc.wait_for_state("ready");
    // A stall has no event to wait for, so give the operator time to move on.
    std::thread::sleep(SEVERAL_ROUNDS);
    env.restore_in_state("r", "Preparing Cluster").unwrap();
}

pub(crate) fn an_old_cr_version_succeeds_without_a_replay(testbed: &Testbed) {
    let env = start(
        testbed,
        ["no-replay-a", "no-replay-b"],
        &json!({"crVersion": "1.17.0"}),
    );

    env.merge_restore(
        &json!({}),
        &with_binlogs("minio-a-binlogs"),
        "binlogs-unusable",
    );

    env.run_restore_until("r", "Succeeded");
    env.find("/apis/batch/v1", "jobs", "restore-job-").unwrap();
    assert!(env.find("/apis/batch/v1", "jobs", "pitr-job-").is_err());
}

impl IncidentEnv<'_> {
    /// Previews and merges the Restore `r` together with a change to the cluster. Returns the commit.
    fn merge_restore(&self, cluster_patch: &Value, restore_patch: &Value, warning: &str) -> String {
        let mut cluster = self.pxc.manifest.clone();
        merge_patch(&mut cluster, cluster_patch);
        let documents = [cluster, self.restore("r", restore_patch)]
            .map(|object| serde_yaml::to_string(&object).unwrap());

        let (commit, report) = self.preview_change(|_| documents.join("---\n"));
        assert_restore_warning(&report, warning);
        self.merge_commit(&commit);
        commit
    }

    fn live_spec(&self) -> Value {
        self.find(GROUP, "perconaxtradbclusters", "db").unwrap()["spec"].take()
    }

    fn find(&self, group: &str, plural: &str, name_prefix: &str) -> Result<Value, String> {
        let mut objects = self.pxc.list(group, plural).unwrap().into_iter();
        objects
            .find(|object| object_name(object).starts_with(name_prefix))
            .ok_or(format!("there is no `{name_prefix}`"))
    }
}
