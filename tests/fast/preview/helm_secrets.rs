//! Tests that a preview never shows the passwords and keys in Helm values.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::kube_api::FakeKubeApi;
use crate::support::repo::TestRepo;
use crate::support::two_sites::{CONTEXTS, TwoSites};

const VALUES: &str = "\
secrets:
  passwords:
    root: canary-root-1
    # monitor: canary-comment
    operator: \"\\x63anary-escaped-1\"
pmm: {serverPassword: canary-pmm-1}
users: [{name: app, password: canary-user-1}]
backup:
  storages:
    old:
      s3:
        bucket: bucket-1
        credentialsAccessKey: canary-access-1
        credentialsSecretKey: canary-secret-1
";

/// Returns one object for each way of writing `text` as values.
fn objects_with_values(text: &str) -> String {
    let values: Value = serde_yaml::from_str(text).unwrap();
    let application = |helm: Value| json!({"spec": {"source": {"helm": helm}}});
    let objects = [
        (
            "helm.toolkit.fluxcd.io/v2",
            "HelmRelease",
            json!({"spec": {"values": values}}),
        ),
        (
            "argoproj.io/v1alpha1",
            "Application",
            application(json!({"valuesObject": values})),
        ),
        (
            "argoproj.io/v1alpha1",
            "Application",
            application(json!({"values": text})),
        ),
        ("v1", "ConfigMap", json!({"data": {"values.yaml": text}})),
    ];

    let documents = objects
        .into_iter()
        .enumerate()
        .map(|(index, (version, kind, mut object))| {
            object["apiVersion"] = version.into();
            object["kind"] = kind.into();
            object["metadata"] = json!({"name": format!("db{index}"), "namespace": "shop"});
            // Each object has its own secrets, so that none is hidden because another form reveals it.
            object
                .to_string()
                .replace("anary-", &format!("anary{index}-"))
        });
    documents.collect::<Vec<_>>().join("\n---\n")
}

#[test]
fn created_and_changed_values_show_no_secret_in_any_format() {
    let repo = TwoSites::new(CONTEXTS).repo;
    let without_values = repo.rev_parse("HEAD");
    repo.append("eu/kustomization.yaml", "  - values.yaml\n");
    repo.write("eu/values.yaml", &objects_with_values(VALUES));
    let with_values = repo.commit("Add values");
    repo.write(
        "eu/values.yaml",
        &objects_with_values(&VALUES.replace("-1", "-2")),
    );
    repo.commit("Change the secrets and the bucket");

    for base in [&without_values, &with_values] {
        for format in ["text", "markdown", "json"] {
            let flags = ["preview", "--base", base, "--git-only", "--format", format];
            let run = repo.leeward(&flags);

            assert_eq!(run.code, FOUND, "{run:?}");
            assert!(run.stdout.contains("bucket-2"), "{run:?}");
            assert!(!format!("{run:?}").contains("anary"), "{run:?}");
        }
    }
}

#[test]
fn a_value_that_git_has_taken_over_from_a_secret_stays_hidden() {
    let backup = |bucket: &str, region: &str| json!({"storages": {"old": {"type": "s3", "s3": {"bucket": bucket, "region": region}}}, "schedule": [], "pitr": {"enabled": false}});
    let cluster = json!({
        "apiVersion": "pxc.percona.com/v1",
        "kind": "PerconaXtraDBCluster",
        "metadata": {"name": "db", "namespace": "shop",
            "annotations": {"meta.helm.sh/release-name": "db", "meta.helm.sh/release-namespace": "shop"}},
        "spec": {"crVersion": "1.20.0", "backup": backup("earlier-bucket", "eu-1")},
    });
    let api = FakeKubeApi::start(vec![cluster]);

    // Helm has not yet applied the base, which sets the bucket.
    for (values_from, is_shown) in [
        (json!([{"kind": "Secret", "name": "values"}]), false),
        (json!([]), true),
    ] {
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {
                "chart": {"spec": {"chart": "pxc-db", "version": "1.20.0"}},
                "values": {"fullnameOverride": "db", "backup": backup("dumps", "eu-1")},
                "valuesFrom": values_from,
            },
        });
        let repo = TestRepo::with_files([
            ("site/kustomization.yaml", "resources: [db.yaml]\n"),
            ("site/db.yaml", &release.to_string()),
        ]);
        repo.write("../kubeconfig", &api.kubeconfig());
        repo.replace("site/db.yaml", "eu-1", "eu-2");
        repo.commit("Change the region");

        let flags = [
            "preview",
            "--base",
            "HEAD~",
            "--kubeconfig",
            "../kubeconfig",
        ];
        let run = repo.leeward_details(&flags);

        assert!(run.stdout.contains("s3.bucket"), "{run:?}");
        assert_eq!(run.stdout.contains("earlier-bucket"), is_shown, "{run:?}");
    }
}
