//! Lists every test, with its group and its requirements.
//!
//! The tests of a group start in the order of their list.

use crate::harness::{Group, RealTest};
use crate::requirement::Requirement;

const KUBERNETES: Requirement = Requirement::Programs(&["etcd", "kube-apiserver", "kubectl"]);
const CONTROLLER_MANAGER: Requirement = Requirement::Programs(&["kube-controller-manager"]);
pub(crate) const OPERATOR: Requirement = Requirement::IsolatedPrograms(&[
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubectl",
    "kwok",
    "pxc-operator",
]);
const GITEA: Requirement = Requirement::Programs(&["gitea"]);
const FLUX: Requirement =
    Requirement::Programs(&["gitea", "source-controller", "kustomize-controller"]);
const HELM_CONTROLLER: Requirement = Requirement::Programs(&["helm-controller"]);
const ARGO_CD: Requirement =
    Requirement::IsolatedPrograms(&["gitea", "argocd", "redis", "kustomize"]);
const REPLAY: Requirement =
    Requirement::IsolatedPrograms(&["argocd", "flux", "kustomize", "redis"]);
const ACT: Requirement = Requirement::IsolatedPrograms(&["act"]);
const GITLAB_CI: Requirement = Requirement::IsolatedPrograms(&["gitlab-ci-local"]);
const HELM_CHARTS: Requirement = Requirement::Programs(&["helm", "helm-3", "kubectl"]);
const LINTERS: Requirement =
    Requirement::Programs(&["actionlint", "shellcheck", "check-jsonschema"]);
const MINIO: Requirement = Requirement::Programs(&["minio", "mc"]);
const VERSITYGW: Requirement = Requirement::Programs(&["versitygw", "mc"]);
const SEAWEEDFS: Requirement = Requirement::Programs(&["weed", "mc"]);
const GARAGE: Requirement = Requirement::Programs(&["garage", "mc"]);
const CEPH: Requirement = Requirement::Programs(&["with-ceph", "mc"]);
const KUSTOMIZE: Requirement = Requirement::Programs(&["kustomize"]);
const HELM: Requirement = Requirement::Programs(&["helm"]);
const PROMTOOL: Requirement = Requirement::Programs(&["promtool"]);
const PUSHGATEWAY: Requirement = Requirement::Programs(&["pushgateway", "promtool"]);
const RCLONE: Requirement = Requirement::Programs(&["rclone"]);
const PROXIES: Requirement = Requirement::IsolatedPrograms(&["nginx", "tinyproxy"]);
const MC: Requirement = Requirement::Programs(&["mc"]);
const AWS_CLI: Requirement = Requirement::Programs(&["aws"]);
const PITR: Requirement = Requirement::IsolatedPrograms(&["pitr"]);
const SOPS: Requirement = Requirement::Programs(&["sops", "age-keygen"]);
const SEALED_SECRETS: Requirement = Requirement::Programs(&["kubeseal", "sealed-secrets"]);
const MYSQL: Requirement =
    Requirement::IsolatedPrograms(&["mysqld", "mysql", "binlog_utils_udf.so", "mbstream", "pitr"]);
const MYSQL_8_4: Requirement =
    Requirement::IsolatedPrograms(&["mysqld-8.4", "mysql-8.4", "mbstream"]);
const PITR_UP_TO_1_18: Requirement =
    Requirement::Programs(&crate::restore::long::recoverers::UP_TO_1_18);
const PITR_1_19: Requirement = Requirement::UserProgram("pitr-1.19.0");
const SCHEMA_VERSION: Requirement =
    Requirement::KubernetesVersion(crate::preview::schemas::KUBERNETES_VERSION);
const OPERATOR_FILES: Requirement = Requirement::Data("pxc-operator");
const OPERATOR_CRDS: Requirement = Requirement::Programs(&["pxc-operator"]);
const MOUNTS: Requirement = Requirement::Mounts;
const KUBELET: Requirement = Requirement::Kubelet;
const NODE: Requirement = Requirement::Programs(&[
    "busybox",
    "cni-plugins",
    "containerd",
    "coredns",
    "etcd",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-proxy",
    "kube-scheduler",
    "kubectl",
    "kubelet",
    "runc",
]);
const NODE_MINIO: Requirement = Requirement::Programs(&["minio", "mc", "rclone"]);
const NODE_OPERATOR: Requirement = Requirement::Programs(&[
    "binlog_utils_udf.so",
    "mbstream",
    "mysql",
    "mysqld",
    "pitr",
    "pxc-operator",
    "pxc-operator-manifests",
    "rclone",
]);
const FULL_RUN: Requirement = Requirement::FullRun;
const CLONES: Requirement = Requirement::Clones;

/// Declares a test with its requirements. The function's path becomes the test's name.
macro_rules! test {
    ($module:ident $(:: $segment:ident)+, $requirements:expr) => {
        RealTest {
            name: concat!(stringify!($module) $(, "::", stringify!($segment))+),
            requirements: &$requirements,
            run: crate::$module $(:: $segment)+,
        }
    };
}

pub(crate) const GROUPS: &[Group] = &[
    Group::new("ci", CI_TESTS),
    Group::new("automation", AUTOMATION_TESTS),
    Group::new("drills", DRILLS_TESTS),
    Group::new("incidents", INCIDENTS_TESTS),
    Group::new("node", NODE_TESTS),
    Group::new("operator", OPERATOR_TESTS),
    Group::new("previews", PREVIEWS_TESTS),
    Group::new("rehearsals", REHEARSALS_TESTS),
    Group::new("restores", RESTORES_TESTS),
    Group::new("storages", STORAGES_TESTS),
];

/// The main stories, which `.ci/run` runs. Every further component adds minutes to a first run, so
/// these use only Kubernetes, the operator, Flux and prebuilt programs.
///
/// `.ci/run` gives them the packaged MinIO, so they must not depend on key policies or a full disk.
const CI_TESTS: &[RealTest] = &[
    test!(
        restore::failover::restores_every_row_after_failover_and_failback,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::passing::proves_a_good_backup_and_leaves_production_unchanged,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        advance::drives_an_outage_to_cleanup_with_flux,
        [OPERATOR, FLUX, MINIO, RCLONE]
    ),
    test!(
        helm_charts::a_local_chart_is_rendered_as_by_kustomize,
        [HELM_CHARTS]
    ),
    test!(
        helm_charts::an_overlay_beside_a_chart_changes_only_the_cluster,
        [HELM_CHARTS]
    ),
    test!(helm_charts::unsafe_fields_do_not_reach_helm, [HELM_CHARTS]),
    test!(
        storage::connection::recommends_failover_for_an_unreachable_endpoint,
        [MINIO]
    ),
    test!(
        storage::access::recommends_rotation_for_a_rejected_key,
        [MINIO]
    ),
    test!(backups::the_manual_recovers_a_deleted_backup, [MINIO]),
    test!(
        preview::secrets::no_output_shows_a_secret_in_any_form,
        [KUBERNETES, OPERATOR_CRDS]
    ),
    test!(
        pull_request::a_rerun_leaves_the_pull_request_unchanged,
        [GITEA]
    ),
    test!(
        pull_request::a_merged_pull_request_names_the_next_stage,
        [GITEA]
    ),
    test!(pull_request::repeated_previews_keep_one_comment, [GITEA]),
    test!(
        fidelity::flux_matches_the_preview,
        [KUBERNETES, FLUX, OPERATOR_CRDS]
    ),
];

/// `advance`, `check`, their pipelines and accounts, and pull requests.
const AUTOMATION_TESTS: &[RealTest] = &[
    test!(
        advance::drives_an_outage_to_cleanup_with_argo_cd,
        [OPERATOR, ARGO_CD, MINIO, RCLONE]
    ),
    test!(
        advance::by_hand::a_second_storage,
        [OPERATOR, FLUX, MINIO, RCLONE]
    ),
    test!(advance::by_hand::a_buffer, [OPERATOR, FLUX, MINIO, RCLONE]),
    test!(advance::by_hand::a_new_key, [OPERATOR, FLUX, MINIO]),
    test!(
        advance::long::two_outages_leave_nothing_on_the_target,
        [OPERATOR, FLUX, MINIO, RCLONE]
    ),
    test!(
        advance::long::the_printed_commands_delete_a_volume,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::printed::scripts_lose_no_restore_point_and_leave_no_test_data,
        [OPERATOR, FLUX, MINIO, RCLONE]
    ),
    test!(
        advance::rules::keeps_the_history_if_the_original_returns_empty_and_fails_again,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::rules::returns_to_the_original_if_the_target_blocks_all_backups,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::rules::drives_a_dead_binlog_server_to_cleanup,
        [OPERATOR, FLUX, MINIO, RCLONE]
    ),
    test!(
        advance::rules::a_short_restart_of_the_storage_causes_nothing,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::rules::test_backups_judge_a_storage_that_only_pods_resolve,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::operator_states::a_failed_replay_needs_a_person_until_one_takes_a_backup,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::operator_states::a_backup_that_waits_for_its_turn_is_not_stuck,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::operator_states::a_backup_whose_pod_lacks_its_secret_needs_a_person,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::open_pull::keeps_a_pull_request_mergeable_and_deletes_its_branch,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::servers::a_variable_leads_to_another_server_on_each_site,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::servers::a_service_belongs_to_the_site_of_the_context,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::servers::a_rotation_to_a_wrong_key_gets_a_warning_and_a_hold,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        advance::secrets::shows_no_value_that_flux_substitutes_or_decrypts,
        [OPERATOR, FLUX, MINIO, SOPS]
    ),
    test!(
        advance::secret_domain::every_link_opens_and_every_command_runs,
        [OPERATOR, FLUX, MINIO, RCLONE, MOUNTS]
    ),
    test!(
        advance::refused_key::replaces_a_disabled_key_through_sops_and_flux,
        [OPERATOR, FLUX, MINIO, SOPS]
    ),
    test!(
        advance::pipeline::the_generated_workflow_and_cronjob_recover_from_an_outage,
        [OPERATOR, FLUX, MINIO, ACT, PUSHGATEWAY]
    ),
    test!(
        advance::pipeline::five_commands_set_up_a_pipeline_without_a_web_server,
        [OPERATOR, FLUX, MINIO, ACT, PUSHGATEWAY]
    ),
    test!(
        check::rescue::finds_branch_rules_and_what_a_new_key_lacks,
        [KUBERNETES, GITEA, MINIO, SOPS, OPERATOR_CRDS]
    ),
    test!(
        check::finds_each_problem_and_raises_no_false_alarm,
        [KUBERNETES, MINIO, VERSITYGW, OPERATOR_CRDS]
    ),
    test!(
        accounts::are_not_created_if_a_site_lacks_admission_policies,
        [KUBERNETES, CONTROLLER_MANAGER, OPERATOR_CRDS]
    ),
    test!(
        accounts::have_only_the_rights_that_the_repository_needs,
        [KUBERNETES, CONTROLLER_MANAGER, OPERATOR_CRDS]
    ),
    test!(
        gitlab_ci::a_failing_advance_does_not_block_the_deployment,
        [GITLAB_CI, HELM_CHARTS]
    ),
    test!(
        pull_request::a_closed_pull_request_stays_closed_without_reopen,
        [GITEA]
    ),
    test!(
        pull_request::keeps_user_commits_and_merges_a_moved_base,
        [GITEA]
    ),
    test!(
        pull_request::a_wrong_token_still_pushes_and_prints_the_compare_url,
        [GITEA]
    ),
    test!(
        pull_request::twenty_concurrent_runs_open_one_pull_request,
        [GITEA]
    ),
    test!(
        pull_request::user_edits::keeps_reviews_comments_and_edited_text,
        [GITEA]
    ),
    test!(
        pull_request::user_edits::adds_new_labels_and_reviewers_only_once,
        [GITEA]
    ),
    test!(
        pull_request::user_edits::restores_a_deleted_branch_without_reopening,
        [GITEA]
    ),
    test!(
        pull_request::user_edits::refuses_to_resolve_a_conflict_between_user_commits,
        [GITEA]
    ),
    test!(
        pull_request::user_edits::a_changed_plan_does_not_merge_through_an_earlier_auto_merge,
        [GITEA]
    ),
    test!(
        pull_request::permissions::suggests_an_alternative_to_a_protected_branch,
        [GITEA]
    ),
    test!(
        pull_request::permissions::distinguishes_read_only_foreign_and_invalid_tokens,
        [GITEA]
    ),
    test!(
        pull_request::remotes::opens_one_pull_request_despite_a_gitea_restart,
        [GITEA]
    ),
    test!(pull_request::remotes::uses_the_selected_remote, [GITEA]),
    test!(
        pull_request::actions::actions_open_a_pull_request_and_comment_on_it,
        [GITEA]
    ),
    test!(
        pull_request::withdraw::closes_the_pull_request_unless_a_user_committed,
        [GITEA]
    ),
    // The last test with the operator, because it waits until the others have finished.
    test!(
        advance::operator_states::a_stopped_operator_is_named_and_its_time_zone_is_followed,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(gitlab_ci::each_event_runs_its_job, [GITLAB_CI, HELM_CHARTS]),
    test!(
        advance::inside_site::five_commands_set_up_a_cronjob_that_fails_over_and_back,
        [OPERATOR, FLUX, MINIO, MOUNTS]
    ),
    test!(
        smoke::gitea_accepts_a_push_and_merges_a_pull_request,
        [GITEA]
    ),
    test!(
        check::metrics::pass_promtool_and_fire_the_alerts,
        [PROMTOOL, KUSTOMIZE]
    ),
    test!(generated_files::pass_their_linters, [LINTERS, KUSTOMIZE]),
    test!(
        check::hints::a_followed_hint_leaves_a_valid_cluster,
        [KUBERNETES, OPERATOR_CRDS]
    ),
];

/// Drills that fail, are interrupted, or run during an incident.
const DRILLS_TESTS: &[RealTest] = &[
    test!(
        restore::drill::interruptions::later_runs_finish_and_leave_nothing,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::bad_backups::fails_if_the_replay_is_incomplete,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::bad_backups::diagnoses_a_failed_job,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::bad_setup::names_each_fault_and_spares_other_clusters,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::sql_checks::names_each_failed_check_and_shows_no_row,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::drill::passing::restores_from_the_target_after_a_failover,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
];

/// Whole incidents with Flux, Argo CD and Helm.
const INCIDENTS_TESTS: &[RealTest] = &[
    // The first test with the operator, because its schedules take eight minutes.
    test!(
        incident::retention::retention_deletes_only_expired_backups_at_every_stage,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::failover_and_failback_lose_no_backup,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::application_set::a_generated_application_goes_from_failover_to_cleanup,
        [OPERATOR, ARGO_CD, MINIO]
    ),
    test!(
        incident::application_set::a_live_application_shows_what_a_template_function_yields,
        [OPERATOR, ARGO_CD, MINIO]
    ),
    test!(
        incident::helm::argocd::failover_and_failback_change_only_one_application,
        [OPERATOR, ARGO_CD, MINIO, HELM]
    ),
    test!(
        incident::helm::direct::the_application_stays_suspended_until_the_merge,
        [OPERATOR, ARGO_CD, MINIO, HELM]
    ),
    test!(
        incident::helm::flux::helm_takes_over_a_direct_change,
        [OPERATOR, FLUX, HELM_CONTROLLER, MINIO, HELM]
    ),
    test!(
        incident::helm::flux::verify_tells_an_upgrade_from_a_rollback,
        [OPERATOR, FLUX, HELM_CONTROLLER, MINIO, HELM]
    ),
    test!(
        incident::planned_move::moves_backups_and_detects_a_binlog_gap,
        [OPERATOR, FLUX, MINIO, VERSITYGW]
    ),
    test!(
        controllers::flux_applies_valid_folders_and_reports_a_broken_one,
        [KUBERNETES, FLUX]
    ),
    test!(
        controllers::argo_cd_syncs_in_both_apply_modes_and_self_heals,
        [KUBERNETES, ARGO_CD]
    ),
    test!(
        controllers::argo_cd_diffs_a_local_checkout,
        [KUBERNETES, ARGO_CD]
    ),
    test!(
        deployers::leeward_changes_only_the_source_that_is_deployed,
        [
            KUBERNETES,
            FLUX,
            HELM_CONTROLLER,
            ARGO_CD,
            HELM,
            OPERATOR_CRDS
        ]
    ),
    test!(
        deployers::the_live_cluster_agrees_with_the_answer_from_git,
        [
            KUBERNETES,
            FLUX,
            HELM_CONTROLLER,
            ARGO_CD,
            HELM,
            OPERATOR_CRDS
        ]
    ),
    test!(
        sites::an_incident_keeps_two_sites_with_the_same_names_apart,
        [KUBERNETES, FLUX, OPERATOR_CRDS]
    ),
    test!(
        direct::a_flux_parent_keeps_the_suspension_until_the_later_steps_lift_it,
        [KUBERNETES, FLUX, OPERATOR_CRDS]
    ),
    test!(
        direct::a_script_whose_reasons_no_longer_hold_changes_nothing,
        [KUBERNETES, FLUX, OPERATOR_CRDS, LINTERS]
    ),
    test!(
        direct::an_app_of_apps_keeps_the_suspension_until_the_later_steps_lift_it,
        [KUBERNETES, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        verify_applied::flux::passes_only_if_flux_applied_the_commit,
        [KUBERNETES, FLUX, OPERATOR_CRDS]
    ),
    test!(
        verify_applied::argocd::passes_only_if_argo_cd_applied_the_commit,
        [KUBERNETES, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        controllers::flux_removes_a_manually_added_storage_and_argo_cd_keeps_it,
        [KUBERNETES, FLUX, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        argocd_recovery::completes_a_failover_with_argo_cd,
        [OPERATOR, ARGO_CD, MINIO]
    ),
    test!(
        remote_bases::build_as_in_kustomize_and_fail_over_through_flux,
        [KUBERNETES, OPERATOR_CRDS, FLUX, KUSTOMIZE]
    ),
];

/// Settings, backups and Restores that fail in the operator.
const OPERATOR_TESTS: &[RealTest] = &[
    test!(
        incident::restores::the_operator_fails_the_restores_that_preview_warns_about,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::a_long_name_and_a_paused_cluster_leave_no_node,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::a_cluster_without_backup_settings_crashes_the_controller,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::flux_starts_the_database_during_the_restore,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::the_suggested_annotation_keeps_the_pause_and_a_deleted_restore_runs_again,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::flux_stalls_the_replay_by_starting_the_proxy,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::the_printed_steps_keep_flux_from_interrupting,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        incident::restores::long::an_old_cr_version_succeeds_without_a_replay,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        verify_failures::reports_each_failure_and_passes_on_a_rerun,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        guards::edits::the_preview_warns_exactly_if_a_backup_is_lost_or_none_comes,
        [OPERATOR]
    ),
    test!(
        guards::flagged_settings_break_the_operator_as_documented,
        [OPERATOR]
    ),
    test!(
        backup_retry::a_backup_is_retried_once_and_then_fails,
        [OPERATOR]
    ),
    test!(
        diagnose_cluster::reports_a_crashing_collector_and_its_effects,
        [OPERATOR]
    ),
    test!(
        diagnose_cluster::explains_why_a_pod_cannot_start,
        [OPERATOR]
    ),
    test!(
        diagnose_cluster::tells_a_changed_port_from_an_outage,
        [OPERATOR]
    ),
    test!(
        diagnose_cluster::saved_evidence_gives_the_same_report_offline,
        [OPERATOR]
    ),
    test!(
        diagnose_cluster::rbac::shipped_role_suffices_and_each_missing_permission_is_named,
        [OPERATOR]
    ),
    // The last test with the operator, because it waits until the others have finished.
    test!(
        verify_failures::survives_a_restart_of_the_api_server,
        [OPERATOR, FLUX, MINIO]
    ),
    test!(
        smoke::api_server_accepts_the_crds_and_a_cluster,
        [KUBERNETES, OPERATOR_CRDS]
    ),
    test!(
        smoke::api_server_serves_a_watch_without_a_resource_version,
        [KUBERNETES]
    ),
    test!(
        smoke::controller_manager_finishes_deleting_a_namespace,
        [KUBERNETES, CONTROLLER_MANAGER]
    ),
    test!(
        diagnose_cluster::finds_the_cause_in_the_logs_of_failed_pods,
        [OPERATOR]
    ),
];

/// `preview` against API servers and controllers.
const PREVIEWS_TESTS: &[RealTest] = &[
    test!(
        replay::clones::previews_miss_and_invent_nothing,
        [CLONES, KUBERNETES, REPLAY]
    ),
    test!(
        helm_charts::charts_come_only_from_repositories_of_the_base,
        [HELM_CHARTS]
    ),
    // It is in this group because no other test here uses the operator.
    test!(
        guards::operator_crash::a_cron_with_a_short_checksum_crashes_the_operator,
        [OPERATOR, FULL_RUN]
    ),
    test!(
        preview::rbac::shipped_roles_suffice_and_each_missing_permission_is_named,
        [KUBERNETES, OPERATOR_CRDS]
    ),
    test!(
        preview::benchmark::times_preview_against_kubectl_diff,
        [KUBERNETES, OPERATOR_CRDS]
    ),
    test!(
        preview::errors::reports_an_inaccessible_server_for_each_object,
        [KUBERNETES]
    ),
    test!(
        preview::errors::reports_errors_per_object_and_shows_the_rest,
        [KUBERNETES]
    ),
    test!(
        preview::dry_run::predicts_that_the_controller_overwrites_another_field_manager,
        [KUBERNETES]
    ),
    test!(
        preview::dry_run::shows_server_defaults_as_differences_from_the_prediction,
        [KUBERNETES]
    ),
    test!(
        preview::connection_loss::reports_unread_objects_when_the_connection_is_cut,
        [KUBERNETES]
    ),
    test!(
        preview::connection_loss::reports_unread_objects_when_the_server_stops,
        [KUBERNETES]
    ),
    test!(
        preview::schemas::embedded_operator_schemas_match_the_server,
        [KUBERNETES, OPERATOR_CRDS]
    ),
    test!(
        preview::schemas::embedded_kubernetes_schemas_match_the_server,
        [KUBERNETES, SCHEMA_VERSION]
    ),
    test!(
        preview::schemas::defaulting_and_pruning_match_the_server,
        [KUBERNETES, OPERATOR_CRDS, OPERATOR_FILES]
    ),
    test!(
        moved_objects::predicts_whether_flux_keeps_or_recreates_a_moved_object,
        [KUBERNETES, FLUX]
    ),
    test!(
        fidelity::argo_cd_client_side_matches_the_preview,
        [KUBERNETES, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        fidelity::argo_cd_self_healing_matches_the_preview,
        [KUBERNETES, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        fidelity::argo_cd_server_side_matches_the_preview,
        [KUBERNETES, ARGO_CD, OPERATOR_CRDS]
    ),
    test!(
        replay::generated::the_judge_detects_wrong_previews,
        [KUBERNETES, REPLAY]
    ),
    test!(
        replay::generated::every_preview_is_right,
        [KUBERNETES, REPLAY]
    ),
];

/// `check` against the operator's Restores. Some of them block the operator's only worker.
const REHEARSALS_TESTS: &[RealTest] = &[test!(
    restore::rehearsal::check_is_ready_exactly_if_the_restore_succeeds,
    [OPERATOR, MINIO, MYSQL]
)];

/// Restored rows after each kind of incident.
const RESTORES_TESTS: &[RealTest] = &[
    test!(
        restore::healthy_logs::have_no_cause_through_restarts_and_a_restore,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::expired_binlogs::counts_the_gap_of_a_late_resume,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::expired_binlogs::counts_the_gap_of_a_late_move,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::expired_binlogs::counts_the_gap_of_a_late_failback,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::restore_points::a_time_of_the_outage_restores_after_all_advice,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::planned_move::restores_every_row_from_the_new_storage_and_from_copies,
        [OPERATOR, FLUX, MINIO, MYSQL, RCLONE]
    ),
    test!(
        restore::long::planned_move::copies_the_binlogs_of_a_storage_with_a_prefix,
        [OPERATOR, FLUX, MINIO, MYSQL, RCLONE]
    ),
    test!(
        restore::long::buffer::advance_goes_to_the_buffer_then_to_the_target_then_home,
        [OPERATOR, FLUX, MINIO, MYSQL, RCLONE]
    ),
    test!(
        restore::long::damage::finds_each_damage_that_breaks_a_restore,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::damage::writes_no_manifest_for_the_copy_of_a_damaged_backup,
        [OPERATOR, FLUX, MINIO, MYSQL, RCLONE]
    ),
    test!(
        restore::long::stale_cache::counts_the_gap_that_a_stale_cache_causes,
        [OPERATOR, FLUX, MINIO, MYSQL]
    ),
    test!(
        restore::long::stale_cache::binlogs_return_only_after_the_stale_cache_is_deleted,
        [OPERATOR, FLUX, MINIO, MYSQL, RCLONE]
    ),
];

/// Faults, keys, copies and binlogs on S3 servers.
const STORAGES_TESTS: &[RealTest] = &[
    test!(
        copy_damage::a_damaged_source_gets_no_restore_manifest,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_damage::etags_of_encrypted_buckets_raise_no_alarm,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_damage::a_rerun_checks_and_repairs_earlier_copies,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_manifests::a_restore_has_the_options_and_the_location_of_its_copy,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_manifests::a_gap_that_the_operator_found_is_copied,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_binlogs::only_checked_and_continuous_binlogs_are_replayed,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_binlogs::a_check_counts_only_for_the_objects_that_it_saw,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_binlogs::the_printed_command_writes_a_restore_from_the_copy_alone,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_binlogs::a_later_run_takes_nothing_from_a_restore,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        copy_services::a_name_is_used_only_if_the_site_has_no_such_service,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS, LINTERS]
    ),
    test!(
        copy_services::a_forward_that_ends_stops_the_script,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS, LINTERS]
    ),
    test!(
        copy_services::only_the_site_of_the_script_is_copied,
        [KUBERNETES, MINIO, RCLONE, OPERATOR_CRDS, LINTERS]
    ),
    test!(
        copy_two_sites::each_restore_reads_the_data_of_its_own_cluster,
        [KUBERNETES, MINIO, VERSITYGW, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        keys::a_key_creates_no_key_and_stays_deleted,
        [KUBERNETES, MINIO]
    ),
    test!(
        keys::a_rerun_after_a_server_crash_creates_no_second_key,
        [KUBERNETES, MINIO]
    ),
    test!(
        keys::revoking_spares_earlier_backups_copies_and_other_keys_of_the_user,
        [KUBERNETES, MINIO, OPERATOR_CRDS]
    ),
    test!(
        key_delivery::sops_commands_change_only_the_key_in_the_file_of_each_site,
        [KUBERNETES, MINIO, SOPS]
    ),
    test!(
        restore::recoverers::agrees_with_the_recoverer_of_1_20,
        [MINIO, MYSQL_8_4, MOUNTS, PITR]
    ),
    test!(
        restore::long::recoverers::agrees_with_the_recoverers_up_to_1_18,
        [MINIO, MYSQL_8_4, MOUNTS, PITR_UP_TO_1_18]
    ),
    test!(
        restore::long::recoverers::agrees_with_the_recoverer_of_1_19,
        [MINIO, MYSQL_8_4, MOUNTS, PITR_1_19]
    ),
    test!(
        restore::repair::makes_the_collector_upload_for_each_refused_setting,
        [OPERATOR, MINIO, VERSITYGW, MYSQL, KUSTOMIZE]
    ),
    test!(
        storage::benchmark::times_diagnose_against_the_runbook,
        [OPERATOR, MINIO]
    ),
    test!(storage::tls::recommends_no_failover_for_tls_errors, [MINIO]),
    test!(
        storage::access::names_the_operation_that_a_policy_denies,
        [MINIO]
    ),
    test!(
        storage::access::write_probe_leaves_no_version_unless_objects_are_locked,
        [MINIO]
    ),
    test!(
        storage::access::detects_a_wrong_bucket_clock_endpoint_or_region,
        [MINIO]
    ),
    test!(
        storage::space::write_probe_detects_an_exceeded_quota,
        [MINIO]
    ),
    test!(
        storage::quorum::distinguishes_a_lost_quorum_from_a_starting_server,
        [MINIO]
    ),
    test!(
        backups::network::reads_what_rclone_reads,
        [MINIO, RCLONE, PROXIES, MOUNTS]
    ),
    test!(backups::reads_with_an_assumed_role, [MINIO]),
    test!(
        backups::benchmark::times_verification_against_rclone,
        [MINIO, RCLONE]
    ),
    test!(s3_clients::mc_prints_the_assumed_errors, [MC]),
    test!(s3_clients::aws_cli_prints_the_assumed_errors, [AWS_CLI]),
    test!(s3_clients::aws_sdk_prints_the_assumed_errors, [RCLONE]),
    test!(s3_clients::pitr_prints_the_assumed_errors, [OPERATOR, PITR]),
    test!(stores::minio_matches_the_documented_table, [MINIO]),
    test!(stores::versitygw_matches_the_documented_table, [VERSITYGW]),
    test!(stores::seaweedfs_matches_the_documented_table, [SEAWEEDFS]),
    test!(stores::garage_matches_the_documented_table, [GARAGE]),
    test!(stores::ceph_matches_the_documented_table, [CEPH]),
    test!(
        stores::faults::seaweedfs_gets_the_right_causes,
        [SEAWEEDFS, MOUNTS]
    ),
    test!(
        stores::faults::garage_gets_the_right_causes,
        [GARAGE, MOUNTS]
    ),
    test!(stores::faults::ceph_gets_the_right_causes, [CEPH, MOUNTS]),
    test!(
        copy_script::marks_only_complete_copies_and_resumes_on_a_rerun,
        [KUBERNETES, MINIO, VERSITYGW, RCLONE, OPERATOR_CRDS]
    ),
    test!(
        key_delivery::delivers_a_key_with_sops_sealed_secrets_and_kubectl,
        [
            KUBERNETES,
            FLUX,
            MINIO,
            SOPS,
            SEALED_SECRETS,
            MOUNTS,
            OPERATOR_CRDS
        ]
    ),
    test!(
        backups::finds_damage_and_raises_no_false_alarm,
        [MINIO, VERSITYGW]
    ),
    test!(
        smoke::minio_enforces_policies_and_keeps_objects_across_a_restart,
        [MINIO]
    ),
    test!(
        smoke::minio_rejects_writes_without_quorum_or_space,
        [MINIO, MOUNTS]
    ),
    test!(
        keys::replaces_a_key_and_revokes_it_once_no_secret_has_it,
        [KUBERNETES, MINIO, OPERATOR_CRDS]
    ),
    test!(
        storage::space::write_probe_detects_a_full_disk,
        [MINIO, MOUNTS]
    ),
];

/// Tests with real pods. Each starts its own node.
const NODE_TESTS: &[RealTest] = &[
    test!(
        node::story::the_guide_sets_up_a_cronjob_that_handles_an_incident,
        [KUBELET, NODE, NODE_MINIO, NODE_OPERATOR, FLUX]
    ),
    test!(
        node::setup_faults::the_script_says_why_the_check_does_not_pass,
        [KUBELET, NODE, NODE_MINIO, NODE_OPERATOR, FLUX]
    ),
    test!(
        node::outside::commands_forward_a_port_by_themselves,
        [KUBELET, NODE, NODE_MINIO, NODE_OPERATOR]
    ),
    test!(
        node::benchmark::times_a_forward_against_kubectl,
        [KUBELET, NODE, NODE_MINIO]
    ),
    test!(
        node::drill::drills_run_in_pods_and_spare_the_operator_of_production,
        [KUBELET, NODE, NODE_MINIO, NODE_OPERATOR, GITEA]
    ),
    test!(
        node::isolation::two_nodes_leave_the_machine_unchanged,
        [KUBELET, NODE, NODE_MINIO]
    ),
];
