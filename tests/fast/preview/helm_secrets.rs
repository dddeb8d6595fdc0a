//! Tests that a preview never shows the passwords and keys in Helm values.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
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
