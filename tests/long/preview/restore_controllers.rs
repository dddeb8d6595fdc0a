//! `preview` finds from Git alone the controllers that would disturb or repeat a Restore.

use serde_json::{Value, json};

use crate::support::json::merge_patch;
use crate::support::repo::TestRepo;
use crate::support::restore::{assert_restore_warning, restore, restore_findings};
use crate::support::two_sites::CLUSTER;

fn patched(mut object: Value, patch: &Value) -> Value {
    merge_patch(&mut object, patch);
    object
}

fn flux() -> Value {
    json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "db", "namespace": "flux-system"},
        "spec": {"path": "db", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
    })
}

fn argo_cd(self_heal: bool) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "Application",
        "metadata": {"name": "db", "namespace": "argocd"},
        "spec": {"source": {"path": "db"}, "syncPolicy": {"automated": {"selfHeal": self_heal}}},
    })
}

fn cluster(spec: &Value) -> Value {
    patched(
        serde_yaml::from_str(CLUSTER).unwrap(),
        &json!({"spec": spec}),
    )
}

fn preview(controller: &Value, cluster: &Value, restore_patch: &Value) -> Value {
    preview_change(controller, cluster, cluster, restore_patch)
}

fn preview_change(
    controller: &Value,
    before: &Value,
    after: &Value,
    restore_patch: &Value,
) -> Value {
    let yaml = |value| serde_yaml::to_string(value).unwrap();
    let repo = TestRepo::empty();
    repo.write("controller.yaml", &yaml(controller));
    repo.write("db/kustomization.yaml", "resources: [db.yaml]\n");
    repo.write("db/db.yaml", &yaml(before));
    repo.commit("Deploy");

    repo.git(&["switch", "-q", "--detach"]);
    let restore = patched(restore("shop", "r", &json!({})), restore_patch);
    repo.write("db/db.yaml", &format!("{}---\n{restore}\n", yaml(after)));
    repo.commit("Restore");
    repo.leeward(&["preview", "--git-only", "--format=json"])
        .json()
}

#[test]
fn a_controller_that_corrects_drift_undoes_the_pause() {
    let unpaused = cluster(&json!({"pause": false}));
    let exempt = patched(
        unpaused.clone(),
        &json!({"metadata": {"annotations": {"kustomize.toolkit.fluxcd.io/reconcile": "disabled"}}}),
    );
    let rule = json!({"group": "pxc.percona.com", "kind": "PerconaXtraDBCluster", "jsonPointers": ["/spec/pause"]});
    let ignoring = patched(
        argo_cd(true),
        &json!({"spec": {"ignoreDifferences": [rule]}}),
    );

    for (controller, cluster, expected) in [
        (flux(), &unpaused, "resets `spec.pause`"),
        (flux(), &cluster(&json!({})), ""),
        (flux(), &exempt, ""),
        (argo_cd(true), &unpaused, "resets `spec.pause`"),
        (argo_cd(false), &unpaused, ""),
        (ignoring, &unpaused, ""),
    ] {
        assert_restore_warning(&preview(&controller, cluster, &json!({})), expected);
    }
}

#[test]
fn the_sizes_matter_only_for_a_replay() {
    let cluster = cluster(&json!({"pxc": {"size": 3}, "haproxy": {"enabled": true, "size": 2}}));
    let pitr = json!({"spec": {"pitr": {"type": "latest", "backupSource": {"storageName": "old-binlogs"}}}});

    assert_restore_warning(&preview(&flux(), &cluster, &json!({})), "");
    assert_restore_warning(
        &preview(&flux(), &cluster, &pitr),
        "resets `spec.pxc.size`, `spec.haproxy.size`",
    );
}

#[test]
fn a_helm_release_undoes_the_pause_only_with_drift_correction() {
    for (mode, expected) in [
        ("enabled", "`HelmRelease shop/db` resets `spec.pause`"),
        ("warn", ""),
    ] {
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {
                "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
                "driftDetection": {"mode": mode},
                "values": {"fullnameOverride": "db", "backup": cluster(&json!({}))["spec"]["backup"]},
            },
        });
        assert_restore_warning(&preview(&flux(), &release, &json!({})), expected);
    }
}

#[test]
fn argo_cd_repeats_a_hook_and_a_forced_replacement() {
    for annotations in [
        json!({"argocd.argoproj.io/hook": "PostSync"}),
        json!({"argocd.argoproj.io/sync-options": "Force=true,Replace=true"}),
    ] {
        let patch = json!({"metadata": {"annotations": annotations}});
        assert_restore_warning(
            &preview(&argo_cd(true), &cluster(&json!({})), &patch),
            "restore-repeats",
        );
    }
}

#[test]
fn mistakes_in_the_manifest_are_found_without_a_cluster() {
    let future = json!({"type": "date", "date": "2999-01-01 00:00:00", "backupSource": {"storageName": "old-binlogs"}});
    for (spec, expected) in [
        (json!({"pxcCluster": "dbb"}), "only `shop/db`"),
        (json!({"PITR": {"type": "latest"}}), "no field `spec.PITR`"),
        (json!({"pitr": future}), "in the future"),
        (
            json!({"backupName": "s3://pxc/one"}),
            "not the name of an object",
        ),
        (
            json!({"backupName": null, "backupSource": {"destination": "s3://pxc/one.sst_info"}}),
            "names the metadata",
        ),
        (
            json!({"pitr": {"type": "latest", "backupSource": {"storageName": "old"}}}),
            "the binlogs go to `old-binlogs`",
        ),
        (
            json!({"pitr": {"type": "latest", "date": "2026-01-01 00:00:00"}}),
            "does not stop at",
        ),
    ] {
        assert_restore_warning(
            &preview(&flux(), &cluster(&json!({})), &json!({"spec": spec})),
            expected,
        );
    }
}

#[test]
fn the_cluster_may_be_in_another_folder_of_the_same_site() {
    for (field, scheme, site, expected) in [
        (
            "server",
            "https://",
            "eu",
            "`Application argocd/eu` resets `spec.pause`",
        ),
        ("server", "https://", "us", ""),
        ("name", "", "eu", ""),
    ] {
        let repo = TestRepo::empty();
        let deploy = |folder: &str, site: &str, object: &Value| {
            let patch = json!({"metadata": {"name": folder}, "spec": {"source": {"path": folder}, "destination": {field: format!("{scheme}{site}")}}});
            let application = serde_yaml::to_string(&patched(argo_cd(true), &patch)).unwrap();
            repo.write(&format!("applications/{folder}.yaml"), &application);
            repo.write(
                &format!("{folder}/kustomization.yaml"),
                "resources: [object.yaml]\n",
            );
            repo.write(
                &format!("{folder}/object.yaml"),
                &serde_yaml::to_string(object).unwrap(),
            );
            repo.commit("Deploy");
        };
        deploy("eu", "eu", &cluster(&json!({"pause": false})));
        deploy("us", "us", &cluster(&json!({})));
        repo.git(&["switch", "-q", "--detach"]);
        deploy("restores", site, &restore("shop", "r", &json!({})));

        let run = repo.leeward(&["preview", "--git-only", "--format=json"]);

        assert_restore_warning(&run.json(), expected);
    }
}

#[test]
fn an_upgrade_has_to_be_merged_before_the_restore() {
    let before = cluster(&json!({"crVersion": "1.19.0"}));
    for (spec, expected) in [
        (json!({"crVersion": "1.20.0"}), "also changes the version"),
        (
            json!({"pxc": {"image": "pxc:new"}}),
            "also changes the version",
        ),
        (json!({"backup": {"schedule": []}}), ""),
    ] {
        let after = patched(before.clone(), &json!({"spec": spec}));
        assert_restore_warning(
            &preview_change(&flux(), &before, &after, &json!({})),
            expected,
        );
    }
}

#[test]
fn a_backup_source_inherits_the_decryption_only_from_a_named_storage() {
    let options = json!({"args": {"xtrabackup": ["--encrypt=AES256"], "xbstream": ["--decrypt=AES256", "--encrypt-key-file=/key"]}});
    let s3 = json!({"bucket": "safe/full", "credentialsSecret": "keys"});
    let cluster = cluster(
        &json!({"backup": {"storages": {"safe": {"type": "s3", "s3": s3, "containerOptions": options}}}}),
    );
    let source = json!({"backupName": null, "backupSource": {"destination": "s3://safe/full/one", "s3": s3}});

    for (change, expected) in [
        (json!({}), "does not get `--decrypt=AES256`"),
        (
            json!({"containerOptions": {"args": {"xbstream": ["--decrypt=AES256"]}}}),
            "gets no key",
        ),
        (
            json!({"containerOptions": {"args": {"xbstream": ["--decrypt=AES128", "--encrypt-key=k"]}}}),
            "does not get `--decrypt=AES256`",
        ),
        (
            json!({"containerOptions": {"args": {"xbstream": ["--decrypt", "AES256", "--encrypt-key k"]}}}),
            "",
        ),
        (json!({"containerOptions": options}), ""),
        (json!({"backupSource": {"storageName": "safe"}}), ""),
        (
            json!({"backupSource": {"destination": "s3://safe/other/one"}}),
            "",
        ),
    ] {
        let patch = json!({"spec": patched(source.clone(), &change)});
        assert_restore_warning(&preview(&flux(), &cluster, &patch), expected);
    }
}

/// Previews a Restore with `restore_options` of a backup that was written with `backup_variable`.
fn preview_decryption(backup_variable: &Value, restore_options: &Value) -> Value {
    let s3 = json!({"bucket": "safe", "credentialsSecret": "keys"});
    let storage = json!({"type": "s3", "s3": s3, "containerOptions": {"env": [backup_variable]}});
    let cluster = cluster(&json!({"backup": {"storages": {"safe": storage}}}));
    let patch = json!({"spec": {
        "backupName": null,
        "backupSource": {"destination": "s3://safe/one", "s3": s3},
        "containerOptions": restore_options,
    }});
    preview(&flux(), &cluster, &patch)
}

fn variable_from_secret(name: &str) -> Value {
    json!({"name": name, "valueFrom": {"secretKeyRef": {"name": "encryption", "key": "value"}}})
}

#[test]
fn decryption_uses_the_arguments_that_xbstream_receives() {
    let encrypts =
        json!({"name": "XB_EXTRA_ARGS", "value": "--encrypt=AES256 --encrypt-key=sesame"});
    let xbstream = |value: &str| json!({"name": "XBSTREAM_EXTRA_ARGS", "value": value});
    let key = variable_from_secret("KEY");
    let uses_key = "--decrypt=AES256 --encrypt-key=$(KEY)";
    let short_options = json!({"xbstream": ["-d", "AES256", "-ksesame"]});

    for (options, expected) in [
        (json!({"args": short_options}), ""),
        (
            json!({"env": [xbstream("-d AES256 -k sesame2")]}),
            "key differs",
        ),
        (
            json!({"args": short_options, "env": [xbstream("--parallel=4")]}),
            "does not get `--decrypt=AES256`",
        ),
        (
            json!({"env": [xbstream("--decrypt=AES256")]}),
            "gets no key",
        ),
        (json!({"env": [key, xbstream(uses_key)]}), ""),
        (json!({"env": [xbstream(uses_key), key]}), "does not expand"),
        (
            json!({"env": [key], "args": {"xbstream": [uses_key]}}),
            "does not expand",
        ),
        (
            json!({"env": [key, xbstream("-d AES256 -k $KEY")]}),
            "does not expand",
        ),
        (
            json!({"env": [xbstream("--encrypt-key=${KEY}")]}),
            "does not get `--decrypt=AES256`",
        ),
    ] {
        let report = preview_decryption(&encrypts, &options);
        assert_restore_warning(&report, expected);
        assert!(!report.to_string().contains("sesame"), "{report:#}");
    }
}

#[test]
fn decryption_is_not_checked_if_options_are_unknown() {
    for (backup_variable, options) in [
        (variable_from_secret("XB_EXTRA_ARGS"), Value::Null),
        (
            json!({"name": "XB_EXTRA_ARGS", "value": "--compress $(OPTIONS)"}),
            Value::Null,
        ),
        (
            json!({"name": "XB_EXTRA_ARGS", "value": "--encrypt=AES256"}),
            json!({"env": [variable_from_secret("XBSTREAM_EXTRA_ARGS")]}),
        ),
    ] {
        let report = preview_decryption(&backup_variable, &options);
        assert_restore_warning(&report, "");
        let notes = restore_findings(&report, "note").concat();
        assert!(
            notes.contains("not-checked: whether the Restore decrypts"),
            "{notes}"
        );
    }
}

#[test]
fn decryption_is_not_checked_for_a_backup_on_another_storage() {
    let source = json!({"destination": "s3://other/one", "s3": {"bucket": "other", "credentialsSecret": "keys"}});
    let patch = json!({"spec": {"backupName": null, "backupSource": source}});

    let report = preview(&flux(), &cluster(&json!({})), &patch);

    let notes = restore_findings(&report, "note").concat();
    assert!(notes.contains("its options are unknown"), "{notes}");
}
