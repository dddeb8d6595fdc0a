//! `plan --context` for clusters that leeward cannot change in Git. The sites `eu` and `us` each
//! run a cluster `shop/db`.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::json::merge_json;
use crate::support::kube_api::object_path;
use crate::support::live_sites::LiveSites;
use crate::support::repo::{NOW, Run};
use crate::support::two_sites::{CONFIG, succeeded_backup};

/// No server answers for the targets of these tests, and their Secrets do not exist.
const ACCEPT_RISKS: &str = "--accept-risk=secret-missing,target-unusable";

const FAILOVER: &str = "--storage old --to new";
const JSONNET: (&str, &str) = ("db.jsonnet", "{ kind: 'PerconaXtraDBCluster' }\n");
const TERRAFORM: (&str, &str) = (
    "main.tf",
    "resource \"helm_release\" \"db\" {\n  chart = \"pxc-db\"\n}\n",
);

/// Returns two sites whose repository has only `files`.
fn sites_with(files: &[(&str, &str)]) -> LiveSites {
    let live = LiveSites::start("http://127.0.0.1:1");
    let repo = &live.sites.repo;
    repo.git(&["rm", "-rq", "base", "eu", "us"]);
    repo.write("leeward.yaml", CONFIG);
    for (path, text) in files {
        repo.write(path, text);
    }
    repo.commit("Replace the manifests");
    live
}

/// Plans for `eu`, and returns the change to make.
#[track_caller]
fn plan(live: &LiveSites, flags: &str) -> Value {
    let run = live.run(&format!("plan {flags} --context eu --format json"));
    run.success().json()["manual"][0].take()
}

/// Merges the YAML of a change into the cluster of `eu`, and returns that cluster. Helm values lose
/// `pitr.storageName` while point-in-time recovery is off, as in Percona's chart.
fn paste(live: &LiveSites, change: &Value) -> Value {
    let mut block: Value = serde_yaml::from_str(change["yaml"].as_str().unwrap()).unwrap();
    assert_eq!(block, change["block"]);
    let is_values = change["form"] == "helm-values";
    if is_values {
        block = json!({"spec": block});
    }

    live.apis[0].change(&object_path(&live.cluster), |cluster| {
        merge_json(cluster, &block);
        let pitr = &mut cluster["spec"]["backup"]["pitr"];
        if is_values && pitr["enabled"] == false {
            *pitr = json!({"enabled": false});
        }
    });
    live.apis[0].objects("perconaxtradbclusters").remove(0)
}

fn take_backup(live: &LiveSites, cluster: &Value, storage: &str) {
    let mut backup = succeeded_backup(cluster, storage);
    backup["metadata"]["creationTimestamp"] = NOW.into();
    live.apis[0].put(backup);
}

#[test]
fn a_pasted_failover_can_be_resumed_and_failed_back() {
    for (file, form) in [(JSONNET, "manifest"), (TERRAFORM, "helm-values")] {
        let live = sites_with(&[file]);
        let change = plan(&live, FAILOVER);
        assert_eq!(change["files"], json!([file.0]));
        assert_eq!(change["form"], form);

        let cluster = paste(&live, &change);
        let backup = &cluster["spec"]["backup"];
        assert_eq!(backup["schedule"][0]["name"], "daily-old-1122");
        assert_eq!(backup["schedule"][0]["storageName"], "new");
        assert_eq!(backup["pitr"]["enabled"], false);

        let early = live.run("plan --stage resume --context eu");
        assert_eq!(early.code, REFUSED, "{early:?}");
        assert!(early.stdout.contains("unconfirmed"), "{early:?}");

        take_backup(&live, &cluster, "new");
        let cluster = paste(&live, &plan(&live, "--stage resume"));
        assert_eq!(
            cluster["spec"]["backup"]["pitr"],
            json!({"enabled": true, "storageName": "new-binlogs"})
        );

        take_backup(&live, &cluster, "old");
        let cluster = paste(&live, &plan(&live, "--stage failback"));
        for field in ["schedule", "pitr"] {
            assert_eq!(
                cluster["spec"]["backup"][field],
                live.cluster["spec"]["backup"][field]
            );
        }
        assert!(cluster["spec"]["backup"]["storages"]["new"].is_object());
        assert!(live.apis[0].writes().is_empty());
    }
}

#[test]
fn a_release_whose_storages_are_hidden_passes_every_stage() {
    let typed = "--storage old --to new --endpoint http://127.0.0.1:2 --bucket dr --region us-east-1 --credentials-secret dr";
    let live = sites_with(&[TERRAFORM, ("leeward.yaml", "version: 1\n")]);
    live.apis[0].change(&object_path(&live.cluster), |cluster| {
        cluster["metadata"]["annotations"]["meta.helm.sh/release-name"] = "db".into();
        cluster["spec"]["backup"]["storages"]["old"]["s3"]["bucket"] = "canary-7".into();
    });

    // `LiveSites::run` tries each hint in a shell, which lacks the variables for hidden values.
    let run_plan = |flags: &str, form: &str| {
        let line = format!("plan {flags} --context eu {form} {ACCEPT_RISKS}");
        let args: Vec<&str> = line.split(' ').collect();
        let output = live.sites.repo.leeward_command(&args).output().unwrap();
        Run::from_output(output).success()
    };

    let mut cluster = Value::Null;
    for (flags, storage) in [
        (typed, "new"),
        ("--stage resume", "old"),
        ("--stage failback", ""),
    ] {
        for form in ["--details", "--direct", "--format json"] {
            let run = run_plan(flags, form);
            for unwanted in ["canary", "block-incomplete"] {
                assert!(!format!("{run:?}").contains(unwanted), "{run:?}");
            }
        }

        cluster = paste(&live, &run_plan(flags, "--format json").json()["manual"][0]);
        if !storage.is_empty() {
            take_backup(&live, &cluster, storage);
        }
    }

    let backup = &cluster["spec"]["backup"];
    assert_eq!(
        backup["schedule"],
        live.cluster["spec"]["backup"]["schedule"]
    );
    assert_eq!(backup["storages"]["old"]["s3"]["bucket"], "canary-7");
}

#[test]
fn every_repository_leads_to_a_block() {
    // The kustomization does not build without its chart.
    let charts = [
        (
            "kustomization.yaml",
            "resources: [db.yaml]\nhelmCharts: [{name: cache}]\nreplicas: [{name: cache, count: 2}]\n",
        ),
        ("db.yaml", crate::support::two_sites::CLUSTER),
    ];
    let own_chart = [
        ("db/Chart.yaml", "name: db\n"),
        (
            "db/templates/db.yaml",
            "{{ if true }}\nkind: PerconaXtraDBCluster\n{{ end }}\n",
        ),
    ];

    for files in [&[JSONNET][..], &charts, &own_chart, &[]] {
        let live = sites_with(files);
        for command in ["plan", "propose"] {
            let run = live.run(&format!("{command} {FAILOVER}"));
            assert_eq!(run.code, REFUSED, "{run:?}");
            let hint = format!("hint: leeward plan {FAILOVER} --context NAME");
            assert!(run.stderr.contains(&hint), "{run:?}");
        }

        let run = live.run(&format!("plan {FAILOVER} --context eu")).success();
        assert!(run.stdout.contains("\nspec:\n  backup:\n"), "{run:?}");
        live.run("backups --context eu").success();
    }
}

#[test]
fn every_action_has_a_block_and_a_script() {
    let live = sites_with(&[JSONNET]);
    for flags in [
        FAILOVER,
        "--storage old --size 10Gi",
        "--storage old --action move --to new",
        "--storage old --action rotate --credentials-secret other",
        "--storage old --action repair --region eu-west-1",
    ] {
        let change = plan(&live, flags);
        assert_ne!(
            change["block"]["spec"]["backup"],
            live.cluster["spec"]["backup"]
        );

        let run = live
            .run(&format!(
                "plan {flags} --context eu --direct {ACCEPT_RISKS}"
            ))
            .success();
        assert!(run.stdout.contains("undoes this patch"), "{run:?}");
        let script = format!("kubectl() {{ echo \"called $*\"; }}\n{}", run.stdout);
        let output = live.sites.repo.shell_command(&script).output().unwrap();
        let printed = String::from_utf8(output.stdout).unwrap();
        assert!(output.status.success(), "{printed}");
        // The second patch gives up the fields that the first has changed.
        assert_eq!(printed.matches("called patch ").count(), 2, "{printed}");
        assert!(
            printed.contains("db -n shop --context eu --field-manager=leeward-direct --type json"),
            "{printed}"
        );
    }
}

#[test]
fn clusters_with_one_name_get_separate_folders() {
    let live = sites_with(&[JSONNET]);
    let buckets = ["eu", "us"].map(|site| {
        let run = live.run(&format!("plan {FAILOVER} --context {site} --format json"));
        run.success().json()["manual"][0]["block"]["spec"]["backup"]["storages"]["new"]["s3"]["bucket"].take()
    });
    assert_ne!(buckets[0], buckets[1]);
}

#[test]
fn a_secret_is_left_out_of_the_block() {
    let live = sites_with(&[JSONNET]);
    live.apis[0].change(&object_path(&live.cluster), |cluster| {
        cluster["spec"]["backup"]["storages"]["old"]["containerOptions"] =
            json!({"env": [{"name": "TOKEN", "value": "hunter2-hunter2"}]});
    });

    for flags in [
        "--details",
        "--format json",
        "--format markdown",
        "--direct",
    ] {
        let run = live.run(&format!("plan {FAILOVER} --context eu {flags}"));
        assert!(!format!("{run:?}").contains("hunter2"), "{run:?}");
        assert!(
            flags == "--direct" || run.stdout.contains("block-incomplete"),
            "{run:?}"
        );
    }
}
