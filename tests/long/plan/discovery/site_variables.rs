//! A variable in the old location keeps sites apart, so the new location has it too.

use super::helm::helm_release;
use super::*;
use crate::support::exit_code::REFUSED;
use crate::support::helm_chart;

const OLD_BUCKET: &str = "backups/${site}/orders";
const NEW_BUCKET: &str = "rescue/orders/orders/${site}";
const SHARED_LOCATION: &str = "sites-share-location";

/// Deploys the folder `orders` with one Flux Kustomization for each of `specs`.
fn deploy(repo: &TestRepo, specs: &[Value]) {
    for (site, spec) in ["eu", "us"].iter().zip(specs) {
        let owner = flux_kustomization("orders", "orders", spec.clone());
        write_yaml(repo, &format!("sites/{site}/orders.yaml"), &owner);
    }
}

fn values_outside_git() -> Value {
    json!({"postBuild": {"substituteFrom": [{"kind": "ConfigMap", "name": "site"}]}})
}

fn two_sites() -> Vec<Value> {
    vec![site_variable("eu"), site_variable("us")]
}

/// Git shows no Flux object, no value, or the values of two sites.
fn deployments() -> [Vec<Value>; 3] {
    [Vec::new(), vec![values_outside_git()], two_sites()]
}

fn repo_with_settings(settings: &Value, specs: &[Value]) -> TestRepo {
    let repo = TestRepo::empty();
    write_root(&repo, "orders", &cluster("orders", settings));
    deploy(&repo, specs);
    repo
}

#[track_caller]
fn assert_new_buckets(backup: &Value, expected: &str) {
    let storages = &backup["storages"];
    assert_eq!(storages["new"]["s3"]["bucket"], expected);
    assert_eq!(
        storages["new-binlogs"]["s3"]["bucket"],
        format!("{expected}/binlogs")
    );
}

/// Checks the result of `build` after each stage, for both ways to end an incident.
fn assert_every_stage(repo: &TestRepo, expected: &str, build: impl Fn() -> Value) {
    for (stage, flags) in [
        ("protect", FAILOVER),
        ("protect", "--incident old-1122 --retention 9"),
        ("resume", "--confirmed-backup one"),
    ] {
        merge_stage(repo, stage, flags);
        assert_new_buckets(&build(), expected);
    }

    let resumed = repo.rev_parse("HEAD");
    for (stage, flags) in [("failback", "--confirmed-backup two"), ("cleanup", "")] {
        merge_stage(repo, stage, flags);
        assert_new_buckets(&build(), expected);
        repo.git(&["reset", "--quiet", "--hard", &resumed]);
        repo.git(&["branch", "-D", &format!("leeward/old-1122/{stage}")]);
    }
}

fn render_values(repo: &TestRepo, values: &str) -> Value {
    repo.write("../values.yaml", values);
    let mut helm = helm_chart::template_command(repo.temp_dir(), "wiki", &helm_chart::folder());
    helm.arg("--values")
        .arg(repo.temp_dir().join("values.yaml"));
    let objects = helm_chart::render(&mut helm).unwrap();
    helm_chart::find_cluster(&objects)["spec"]["backup"].clone()
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn every_stage_keeps_the_variable_of_a_manifest() {
    for specs in deployments() {
        let repo = repo_with_settings(&backup_settings(OLD, OLD_BUCKET), &specs);
        assert_every_stage(&repo, NEW_BUCKET, || built_backup(&repo, "orders"));
    }
}

#[test]
#[ignore = "group variants"]
fn every_stage_keeps_the_variable_of_a_helm_release() {
    for specs in deployments() {
        let repo = TestRepo::empty();
        let values = json!({"backup": backup_settings(OLD, OLD_BUCKET)});
        write_root(&repo, "orders", &helm_release(json!({"values": values})));
        deploy(&repo, &specs);

        assert_every_stage(&repo, "rescue/orders/wiki-pxc-db/${site}", || {
            let built = kustomize_build(&repo.path().join("orders"));
            let release: Value = serde_yaml::from_str(&built).unwrap();
            release["spec"]["values"]["backup"].clone()
        });
    }
}

#[test]
#[ignore = "group variants"]
fn every_stage_keeps_the_variable_of_a_config_map() {
    for specs in deployments() {
        let repo = TestRepo::empty();
        let release =
            helm_release(json!({"valuesFrom": [{"kind": "ConfigMap", "name": "values"}]}));
        write_root(&repo, "orders", &release);
        write_yaml(
            &repo,
            "orders/values.yaml",
            &json!({"backup": backup_settings(OLD, OLD_BUCKET)}),
        );
        repo.append("orders/kustomization.yaml", "configMapGenerator:\n- name: values\n  namespace: db\n  files: [values.yaml]\n  options: {disableNameSuffixHash: true}\n");
        deploy(&repo, &specs);

        assert_every_stage(&repo, "rescue/orders/wiki-pxc-db/${site}", || {
            let built = kustomize_build(&repo.path().join("orders"));
            // The new storages go into the release's own values, which override the ConfigMap.
            let (_, release) = built.split_once("\n---\n").unwrap();
            let release: Value = serde_yaml::from_str(release).unwrap();
            release["spec"]["values"]["backup"].clone()
        });
    }
}

#[test_with::executable(helm)]
#[test]
fn every_stage_keeps_the_variable_of_a_values_file() {
    let repo = TestRepo::empty();
    let release = json!({"name": "wiki", "namespace": "db", "chart": "percona/pxc-db", "values": ["wiki.yaml"]});
    write_yaml(&repo, "helmfile.yaml", &json!({"releases": [release]}));
    write_yaml(
        &repo,
        "wiki.yaml",
        &json!({"backup": backup_settings(OLD, OLD_BUCKET)}),
    );

    assert_every_stage(&repo, "rescue/wiki/wiki-pxc-db/${site}", || {
        render_values(&repo, &repo.read("wiki.yaml"))
    });
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn keeps_a_variable_from_any_part_of_the_location() {
    for (storage, field, value, folder) in [
        (
            "old",
            "bucket",
            "db${suffix}/all/${site:=a/b}",
            "db${suffix}/${site:=a/b}",
        ),
        ("old", "bucket", "backups/$SITE", "$SITE"),
        ("old", "prefix", "${site}/${site}-db", "${site}"),
        ("logs", "bucket", "logs/${site}", "${site}"),
    ] {
        let mut settings = backup_settings(OLD, "orders");
        settings["storages"][storage]["s3"][field] = json!(value);
        let repo = repo_with_settings(&settings, &[values_outside_git()]);

        merge_stage(&repo, "protect", FAILOVER);
        assert_new_buckets(
            &built_backup(&repo, "orders"),
            &format!("rescue/orders/orders/{folder}"),
        );
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn refuses_a_variable_for_a_whole_url_but_keeps_one_for_a_host() {
    let deploy_with =
        |url| repo_with_settings(&backup_settings(url, "orders"), &[values_outside_git()]);
    assert_output(
        &plan_failover(&deploy_with("${url}")),
        REFUSED,
        &[SHARED_LOCATION, "`${url}`"],
    );

    let repo = deploy_with("https://${site}:9000");
    merge_stage(&repo, "protect", FAILOVER);
    assert_new_buckets(&built_backup(&repo, "orders"), NEW_BUCKET);
}

#[test]
fn sites_in_git_need_values_that_are_known_to_differ() {
    for spec in [site_variable("eu"), values_outside_git()] {
        let repo = repo_with_settings(&backup_settings(OLD, OLD_BUCKET), &[spec.clone(), spec]);
        assert_output(&plan_failover(&repo), REFUSED, &[SHARED_LOCATION]);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn a_listed_target_needs_a_variable_and_passes_it_to_the_binlogs() {
    for specs in deployments() {
        let mut settings = backup_settings(OLD, OLD_BUCKET);
        settings["storages"]["fixed"] = storage(HEALTHY, "fixed");
        settings["storages"]["new"] = storage(HEALTHY, "spare/${site}");
        let repo = repo_with_settings(&settings, &specs);

        assert_output(
            &commit_and_run(&repo, "plan --storage old --to fixed"),
            REFUSED,
            &[SHARED_LOCATION],
        );
        merge_stage(&repo, "protect", "--storage old --to new");
        assert_new_buckets(&built_backup(&repo, "orders"), "spare/${site}");
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn the_variable_outlasts_a_buffer() {
    let repo = repo_with_settings(&backup_settings(OLD, OLD_BUCKET), &two_sites());
    merge_stage(
        &repo,
        "protect",
        "--storage old --action buffer --size 1Gi --to disk",
    );

    let flags = FAILOVER.replace("--storage old", "--storage disk --incident second");
    assert_output(&commit_and_run(&repo, &format!("propose {flags}")), 0, &[]);
    repo.merge("leeward/second/protect");

    assert_new_buckets(&built_backup(&repo, "orders"), NEW_BUCKET);
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn an_incident_that_was_merged_without_the_variable_keeps_its_location() {
    for (spec, warns) in [(values_outside_git(), true), (site_variable("eu"), false)] {
        let repo = repo_with_settings(&backup_settings(OLD, OLD_BUCKET), &[spec]);
        merge_stage(&repo, "protect", FAILOVER);
        let patch = "orders/recovery/old-1122/backup-patch.yaml";
        repo.write(
            patch,
            &repo.read(patch).replace(NEW_BUCKET, "rescue/orders/orders"),
        );

        assert_eq!(
            output(&plan_failover(&repo)).contains(SHARED_LOCATION),
            warns
        );
        assert_every_stage(&repo, "rescue/orders/orders", || {
            built_backup(&repo, "orders")
        });
    }
}

#[test]
fn a_direct_patch_has_neither_a_variable_nor_the_value_of_another_site() {
    let plan_direct = |specs: &[Value]| {
        let repo = repo_with_settings(&backup_settings(OLD, OLD_BUCKET), specs);
        commit_and_run(&repo, &format!("plan {FAILOVER} --direct"))
    };

    for specs in deployments() {
        assert_output(&plan_direct(&specs), REFUSED, &[]);
    }
    assert_output(
        &plan_direct(&[site_variable("eu")]),
        0,
        &["\"rescue/orders/orders/eu\""],
    );
}
