//! `key --revoke` disables the old key, but only after it has confirmed that nothing uses the key
//! any more. Anything that leeward cannot read might still use it. "The key stays" in a test's name
//! means that the revocation is refused.
//!
//! Every key contains `sesame`, so that a leak is easy to detect. A site is one Kubernetes cluster.

use serde_json::{Value, json};

use crate::support::exit_code::REFUSED;
use crate::support::http::Response;
use crate::support::key_rotation::{NEW_KEY_BASE64, OLD_KEY_BASE64, Rotation, SECRET_PATH, secret};
use crate::support::kube_api::responses::{failure, failure_with_details};
use crate::support::live_cluster::{CLUSTER_URL, scheduled_backup};
use crate::support::s3::ADMIN_VARIABLES;

#[test]
fn an_unused_key_is_disabled_and_a_rerun_changes_nothing() {
    let rotation = Rotation::ready();
    let run = rotation.revoke();
    let expected = "Disabled the old key: minio-a, the storage of 1 cluster\n";
    assert!(run.code == 0 && run.stdout.starts_with(expected), "{run:?}");
    assert!(rotation.is_old_key_disabled());
    assert!(run.stdout.contains("the whole user is disabled"), "{run:?}");

    let run = rotation.revoke();
    assert!(
        run.code == 0
            && run.stdout.starts_with(
                "The key that the current one replaced was disabled already: minio-a,"
            ),
        "{run:?}"
    );

    let secrets = rotation
        .api
        .sorted_requests()
        .into_iter()
        .filter(|line| line.contains("/secrets"));
    assert_eq!(
        secrets.collect::<Vec<_>>(),
        [format!("GET {SECRET_PATH}"), format!("GET {SECRET_PATH}")],
        "each run reads one Secret by name, and none lists Secrets"
    );
}

#[test]
fn a_key_that_git_would_restore_stays() {
    let rotation = Rotation::ready();
    rotation.repo.write(
        "pxc/kustomization.yaml",
        "resources: [cluster.yaml, keys.yaml]\n",
    );

    for (field, value) in [("data", OLD_KEY_BASE64), ("stringData", "sesame-old")] {
        let head = "apiVersion: v1\nkind: Secret\nmetadata: {name: keys, namespace: pxc}";
        rotation.repo.write(
            "pxc/keys.yaml",
            &format!("{head}\n{field}: {{AWS_ACCESS_KEY_ID: {value}}}\n"),
        );
        rotation.repo.commit("Keep the Secret in Git");

        rotation.assert_revoke_refused("`pxc/keys.yaml` still has the old key");
    }
}

#[test]
fn a_key_that_the_cluster_uses_or_may_use_stays() {
    Rotation::with_secret(Response::json(
        200,
        &secret(OLD_KEY_BASE64, "2026-11-22T08:00:00Z"),
    ))
    .assert_revoke_refused("Secret `pxc/keys` still has the old key");

    let changed_after_restart = secret(NEW_KEY_BASE64, "2026-11-22T09:30:00Z");
    Rotation::with_secret(Response::json(200, &changed_after_restart)).assert_revoke_refused(
        "the binlog collector of pxc/cluster1 may use the old key: it started before its Secret changed",
    );

    let denied = failure(403, "Forbidden", "secrets \"keys\" is forbidden");
    Rotation::with_secret(denied)
        .assert_revoke_refused("a Secret in `pxc` may still have the old key: ");

    Rotation::with_cluster(|live| {
        live.backups.push(scheduled_backup(
            "now",
            "minio-a",
            "2026-11-22T09:00:00Z",
            "Running",
        ));
    })
    .assert_revoke_refused("Backup `pxc/now` is not finished, and may use the old key");

    let not_found = failure_with_details(
        404,
        "NotFound",
        "not found",
        json!({"name": "cluster1", "group": "pxc.percona.com", "kind": "perconaxtradbclusters"}),
    );
    Rotation::with_cluster(|live| live.overrides.push((CLUSTER_URL.to_owned(), not_found)))
        .assert_revoke_refused(
            "pxc/cluster1 may still use the old key: it is in none of the clusters that were read",
        );

    // A Backup can name a Secret of its own.
    Rotation::with_cluster(|live| {
        live.backups[1]["status"]["s3"] = json!({"credentialsSecret": "others"});
        let path = SECRET_PATH.replace("keys", "others");
        let other = secret(OLD_KEY_BASE64, "2026-11-22T08:00:00Z")
            .to_string()
            .replace("\"keys\"", "\"others\"");
        live.overrides.push((path, Response::json(200, &other)));
    })
    .assert_revoke_refused("still has the old key");
}

#[test]
fn the_old_key_is_read_from_its_secret_only_with_read_secrets() {
    let rotation = Rotation::with_secret(Response::json(
        200,
        &secret(OLD_KEY_BASE64, "2026-11-22T08:00:00Z"),
    ));
    let kubeconfig = rotation.api.kubeconfig_path();
    for (file, flags) in [
        ("../a.env", &[][..]),
        (
            "../b.env",
            &[
                "--read-secrets",
                "--kubeconfig",
                kubeconfig.to_str().unwrap(),
            ],
        ),
    ] {
        let run = rotation.repo.leeward_with_env(
            &[
                &["key", "--credentials", file, "--storage", "minio-a"],
                flags,
            ]
            .concat(),
            &ADMIN_VARIABLES,
        );
        assert_eq!((run.code, run.stderr.as_str()), (0, ""), "{run:?}");

        let text = std::fs::read_to_string(rotation.repo.path().join(file)).unwrap();
        let reads_secrets = flags.contains(&"--read-secrets");
        assert_eq!(
            text.contains("\nOLD_ACCESS_KEY_ID=sesame-old\n"),
            reads_secrets,
            "{file}"
        );
        assert_eq!(
            run.stdout.contains("--revoke needs the old access key"),
            !reads_secrets,
            "{run:?}"
        );
    }
}

#[test]
fn the_old_key_is_added_to_an_existing_file_while_a_secret_has_it() {
    let new_key = "AWS_ACCESS_KEY_ID=sesame-new\nAWS_SECRET_ACCESS_KEY=sesame-secret";

    for (key_in_secret, added_line) in [
        (OLD_KEY_BASE64, "\nOLD_ACCESS_KEY_ID=sesame-old\n"),
        (NEW_KEY_BASE64, ""),
    ] {
        let rotation = Rotation::with_secret(Response::json(
            200,
            &secret(key_in_secret, "2026-11-22T08:00:00Z"),
        ));
        let file = rotation.repo.temp_dir().join("new.env");
        std::fs::write(&file, new_key).unwrap();
        let kubeconfig = rotation.api.kubeconfig_path();
        let command = [
            "key",
            "--credentials",
            "../new.env",
            "--storage",
            "minio-a",
            "--read-secrets",
            "--kubeconfig",
            kubeconfig.to_str().unwrap(),
        ];

        // The second run must not add the line again.
        for _ in 0..2 {
            let run = rotation.repo.leeward(&command);
            assert_eq!(
                std::fs::read_to_string(&file).unwrap(),
                format!("{new_key}{added_line}")
            );
            assert_eq!(
                run.stderr.contains("the Secrets have the new key already"),
                key_in_secret == NEW_KEY_BASE64,
                "{run:?}"
            );
        }
    }
}

#[test]
fn the_old_key_stays_if_the_stored_key_is_not_the_tested_one() {
    for field in ["AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"] {
        let mut stored = secret(NEW_KEY_BASE64, "2026-11-22T08:00:00Z");
        stored["data"][field] = "eA==".into();

        Rotation::with_secret(Response::json(200, &stored))
            .assert_revoke_refused("not exactly the key that was tested");
    }
}

#[test]
fn the_old_key_stays_if_the_new_one_cannot_reach_a_backup() {
    let rotation = Rotation::with_cluster(|live| {
        live.backups[1]["status"]["destination"] = "s3://closed/2025/full".into();
    });

    rotation.assert_revoke_refused("is not known to work in `closed/2025`");
}

#[test]
fn the_old_key_stays_until_each_site_was_read() {
    let rotation = Rotation::ready();
    let manifest = rotation
        .repo
        .read("pxc/cluster.yaml")
        .replace("pxc-a", "pxc-us");
    rotation.repo.write("us/cluster.yaml", &manifest);
    rotation
        .repo
        .write("us/kustomization.yaml", "resources: [cluster.yaml]\n");
    rotation.repo.commit("add a site");
    rotation.assert_revoke_refused("us:pxc/cluster1 may still use the old key");

    rotation.repo.write(
        "leeward.yaml",
        "version: 1\nclusters: {'us:pxc/cluster1': {context: us}}\n",
    );
    rotation.repo.commit("name its context");

    let _site_with_old_key = rotation.start_site(&manifest, OLD_KEY_BASE64);
    rotation.assert_revoke_refused("still has the old key in context `us`");

    let _site_with_new_key = rotation.start_site(&manifest, NEW_KEY_BASE64);
    let run = rotation.revoke();
    assert!(
        run.stdout.contains("the storage of 2 clusters") && rotation.is_old_key_disabled(),
        "{run:?}"
    );
}

#[test]
fn one_api_server_does_not_vouch_for_a_folder_that_two_sites_deploy() {
    let rotation = Rotation::ready();
    let deployment = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "db", "namespace": "flux-system"},
        "spec": {"path": "pxc", "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
    });
    for site in ["eu", "us"] {
        rotation
            .repo
            .write(&format!("flux/{site}/db.yaml"), &deployment.to_string());
    }

    rotation.repo.commit("deploy twice");

    rotation.assert_revoke_refused("`pxc` is deployed 2 times, and leeward found 1");
}

#[test]
fn a_named_site_is_checked_even_if_git_does_not_show_it() {
    let rotation = Rotation::ready();
    let manifest = rotation
        .repo
        .read("pxc/cluster.yaml")
        .replace("\"bucket\":\"", "\"bucket\":\"us-");
    let _site = rotation.start_site(&manifest, OLD_KEY_BASE64);
    let kubeconfig = rotation.api.kubeconfig_path();

    let command = [
        "key",
        "--credentials",
        "../new.env",
        "--storage",
        "minio-a",
        "--revoke",
        "--context",
        "here,us",
    ];

    let run = rotation
        .repo
        .leeward_with_env(&command, &[("KUBECONFIG", kubeconfig.to_str().unwrap())]);
    assert!(
        run.code == REFUSED && run.stderr.contains("still has the old key in context `us`"),
        "{run:?}"
    );
}

#[test]
fn the_old_key_stays_while_discovery_skips_a_folder_with_a_cluster() {
    let rotation = Rotation::ready();
    rotation.repo.write(
        "us/kustomization.yaml",
        "resources: [../pxc/cluster.yaml, 'http://127.0.0.1:1/team/bases//db']\n",
    );
    rotation.repo.commit("add a site with a remote base");

    rotation.assert_revoke_refused("a cluster that Git has may still use the old key: `us`");
}

#[test]
fn a_key_stays_if_git_does_not_show_the_endpoint_of_a_helm_release() {
    let rotation = Rotation::ready();
    let commit_release = |mut spec: Value| {
        spec["chart"] = json!({"spec": {"chart": "pxc-db"}});
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "wiki", "namespace": "wiki"},
            "spec": spec,
        });
        rotation
            .repo
            .write("wiki.yaml", &serde_yaml::to_string(&release).unwrap());

        rotation.repo.commit("Install a chart");
    };

    let on_endpoint = |url: &str| {
        let storage = json!({"type": "s3", "s3": {"bucket": "wiki", "endpointUrl": url}});
        json!({"values": {"backup": {"storages": {"s3": storage}}}})
    };

    for spec in [
        json!({"valuesFrom": [{"kind": "Secret", "name": "values"}]}),
        on_endpoint("${S3_URL}"),
    ] {
        commit_release(spec);
        rotation.assert_revoke_refused("wiki.yaml");
    }

    commit_release(on_endpoint("https://other.example"));
    assert_eq!(rotation.revoke().code, 0);
}

#[test]
fn a_key_stays_if_a_plain_folder_with_an_unknown_controller_may_use_it() {
    let rotation = Rotation::ready();
    rotation
        .repo
        .write("us/cluster.yaml", &rotation.repo.read("pxc/cluster.yaml"));
    rotation.repo.commit("Add a site");

    rotation.assert_revoke_refused("us/cluster.yaml");
}

/// Returns the route of a Secret in `pxc` with another name than `keys`.
fn other_secret(name: &str, access_key: &str) -> (String, Response) {
    let mut object = secret(access_key, "2026-11-22T08:00:00Z");
    object["metadata"]["name"] = name.into();
    (
        SECRET_PATH.replace("keys", name),
        Response::json(200, &object),
    )
}

fn add_target(rotation: &Rotation, endpoint: &str, secret: &str) {
    let target = json!({
        "type": "s3", "endpoint": endpoint, "bucket": "dr", "region": "us-east-1", "credentialsSecret": secret,
    });
    let config = json!({"version": 1, "targets": {"site-a": target}});
    rotation.repo.write("leeward.yaml", &config.to_string());
    rotation.repo.commit("Add a target");
}

#[test]
fn a_key_that_a_target_has_stays() {
    let with_target = |access_key: &str| {
        let rotation =
            Rotation::with_cluster(|live| live.overrides.push(other_secret("spare", access_key)));
        add_target(&rotation, &rotation.storage.endpoint(), "spare");
        rotation
    };

    let rotation = with_target(OLD_KEY_BASE64);
    let run =
        (rotation.repo).leeward(&["key", "--credentials", "../new.env", "--storage", "minio-a"]);
    assert!(run.stdout.contains("`pxc/spare`"), "{run:?}");
    rotation.assert_revoke_refused("Secret `pxc/spare` still has the old key, which");
    rotation.assert_revoke_refused("leeward key --to site-a");

    // The target may be the same server under another address.
    add_target(&rotation, "https://alias.example", "spare");
    rotation.assert_revoke_refused("Secret `pxc/spare` still has the old key");

    let rotation = with_target(NEW_KEY_BASE64);
    assert!(rotation.revoke().code == 0 && rotation.is_old_key_disabled());
}

#[test]
fn a_key_that_the_target_of_a_cluster_on_another_server_has_stays() {
    let rotation = Rotation::ready();
    let mut cluster: Value = serde_json::from_str(&rotation.repo.read("pxc/cluster.yaml")).unwrap();
    // Its own storage cannot have a key of this server.
    let s3 = json!({"bucket": "us", "region": "us-east-1", "credentialsSecret": "aws"});
    cluster["spec"]["backup"] = json!({"storages": {"aws": {"type": "s3", "s3": s3}}});
    cluster["metadata"]["uid"] = "of-us".into();
    rotation.repo.write("us/cluster.yaml", &cluster.to_string());
    rotation
        .repo
        .write("us/kustomization.yaml", "resources: [cluster.yaml]\n");
    add_target(&rotation, &rotation.storage.endpoint(), "keys");
    let mut config: Value = serde_json::from_str(&rotation.repo.read("leeward.yaml")).unwrap();
    config["clusters"] = json!({
        "pxc:pxc/cluster1": {"context": "here"},
        "us:pxc/cluster1": {"context": "us"},
    });
    rotation.repo.write("leeward.yaml", &config.to_string());
    rotation.repo.commit("Name the sites");

    let _site = rotation.start_site(&cluster.to_string(), OLD_KEY_BASE64);
    rotation.assert_revoke_refused("which `us:pxc/cluster1` needs for its target `site-a`");
}

#[test]
fn a_key_that_a_restore_may_need_stays() {
    let with_restores = |states: &[&str]| {
        let to_restore = |(day, state): (u8, &&str)| {
            json!({
                "apiVersion": "pxc.percona.com/v1",
                "kind": "PerconaXtraDBClusterRestore",
                "metadata": {
                    "name": format!("r{day}"), "namespace": "pxc",
                    "creationTimestamp": format!("2026-11-{day}T06:00:00Z"),
                },
                "spec": {"pxcCluster": "cluster1", "backupName": "daily"},
                "status": {"state": state},
            })
        };
        Rotation::with_cluster(|live| live.restores = (20..).zip(states).map(to_restore).collect())
    };

    with_restores(&["Restoring"]).assert_revoke_refused("Restore `pxc/r20` is not finished");
    with_restores(&["Succeeded", "Failed"]).assert_revoke_refused("Restore `pxc/r21` has failed");

    let url = "/apis/pxc.percona.com/v1/namespaces/pxc/perconaxtradbclusterrestores?limit=500";
    let denied = failure(403, "Forbidden", "restores are forbidden");
    Rotation::with_cluster(|live| live.overrides.push((url.to_owned(), denied)))
        .assert_revoke_refused("failed to list the Restores");

    let rotation = with_restores(&["Failed", "Succeeded"]);
    assert!(rotation.revoke().code == 0 && rotation.is_old_key_disabled());
}
