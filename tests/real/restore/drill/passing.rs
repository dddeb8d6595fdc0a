//! Drills of good backups.

use serde_json::json;

use super::commands::run;
use super::environment::{DRILL, DrillEnv, HOME, US};
use super::pods::Job;
use crate::restore::environment::{FIRST_BACKUP, RestoreEnv};
use crate::support::exit_code::SUCCESS;
use crate::testbed::Testbed;

pub(crate) fn proves_a_good_backup_and_leaves_production_unchanged(testbed: &Testbed) {
    let mut env = DrillEnv::start(testbed, ["drill-a", "drill-b"]);
    let count = format!("SELECT COUNT(*) = {} FROM shop.orders", env.written);
    env.configure(&json!({"sql": [
        {"name": "orders", "query": count},
        {"name": "other-site", "query": "SELECT 0", "clusters": [env.cluster_id(US)]},
    ]}));
    let production = env.production_state();
    assert_account_is_confined(&env);
    assert_dry_run_is_accepted(&env);

    let report = env.finish_drill();
    let proof = report.assert_passed();
    assert_eq!(report.json["state"], "passed");
    assert_eq!(proof["backup"], FIRST_BACKUP);
    assert_eq!(proof["sql_checks"], 1);
    assert_eq!(proof["limitations"], json!([]));
    assert!(proof["restored_until"].is_string(), "{proof:#}");
    assert!(proof["duration_seconds"].as_i64() > Some(0), "{proof:#}");

    assert!(env.written > env.sites.env.backed_up_transactions[FIRST_BACKUP]);
    env.restored_rows().assert_state_after(env.written);
    assert_eq!(env.drill(&[]).json["state"], "idle");
    env.assert_production_is(&production);

    // The result does not count for the cluster with the same name on the other site.
    env.configure(&json!({"exclude": null}));
    let [_, drills] = env.check(HOME);
    assert_eq!(drills["state"], "passed", "{drills:#}");
    assert_eq!(&drills["record"]["last_success"], proof);
    let [_, drills] = env.check(US);
    assert!(drills["record"].is_null(), "{drills:#}");
}

pub(crate) fn restores_from_the_target_after_a_failover(testbed: &Testbed) {
    let mut production =
        RestoreEnv::start(testbed, ["drill-outage-a", "drill-outage-b"], &json!({}));
    let backup_on_b = production.fail_over();
    production.resume();
    let repository = &production.incident.repository;
    repository
        .git(&["merge", "--ff-only", "origin/main"])
        .unwrap();
    let mut env = DrillEnv::set_up(production);

    // Production goes on, so the copy gets more transactions than leeward expects.
    env.drill_until(Job::Restore);
    env.sites.env.start_writing();
    env.sites.env.wait_for_uploads();
    let written = env.sites.env.finish_writing();
    assert!(written > env.written);

    let report = env.finish_drill();
    let proof = report.assert_passed();
    assert_eq!(proof["backup"], backup_on_b);
    assert_eq!(proof["storage"], "minio-b");
    env.restored_rows().assert_state_after(written);
}

fn kubectl_as_account(env: &DrillEnv<'_>, args: &[&str], input: &str) -> Result<String, String> {
    let kubeconfig = format!("--kubeconfig={}", env.kubeconfig(DRILL).display());
    env.site(HOME)
        .kubectl_with_input(&[args, &[&kubeconfig]].concat(), input)
}

fn assert_account_is_confined(env: &DrillEnv<'_>) {
    let restore = env.sites.env.manifest_for(FIRST_BACKUP).to_string();
    for (command, input) in [
        ("create --filename -", restore.as_str()),
        ("get secret minio-a-keys", ""),
        ("create secret generic new", ""),
        ("create job new --image=none", ""),
        ("delete pxc db", ""),
        ("delete pxc-backup first", ""),
        ("delete pvc datadir-db-pxc-0", ""),
    ] {
        let mut args: Vec<&str> = command.split(' ').collect();
        args.extend(["--namespace", &env.incident().pxc.namespace]);
        let error = kubectl_as_account(env, &args, input).unwrap_err();
        assert!(
            error.contains(&format!(":{DRILL}\" cannot {}", args[0])),
            "{error}"
        );
    }
}

fn assert_dry_run_is_accepted(env: &DrillEnv<'_>) {
    let dry_run = run(&mut env.leeward(DRILL, &["drill", "--dry-run"]));
    assert_eq!(dry_run.code, SUCCESS, "{dry_run:#?}");
    env.check_nothing_left().unwrap();

    let create = [
        "create",
        "--dry-run=server",
        "--validate=strict",
        "--warnings-as-errors",
        "--output=name",
        "--filename=-",
    ];
    let accepted = kubectl_as_account(env, &create, &dry_run.stdout).unwrap();
    assert_eq!(
        accepted.lines().collect::<Vec<_>>(),
        [
            "perconaxtradbcluster.pxc.percona.com/leeward-drill",
            "perconaxtradbclusterrestore.pxc.percona.com/leeward-drill",
            "job.batch/leeward-drill",
        ]
    );
}
