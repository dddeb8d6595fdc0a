//! Tests `leeward preview` on changes whose Flux `postBuild` variables cannot be substituted.

use serde_json::{Value, json};

use crate::support::exit_code::FOUND;
use crate::support::repo::{Run, TestRepo};

fn config_map(data: &Value) -> Value {
    json!({
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "app", "namespace": "shop"},
        "data": data,
    })
}

/// Creates a repository whose branch `change` replaces the manifest `before` with `after`. Writes
/// the live objects, which match `before`, to `../live.yaml`.
fn repo_with_change(post_build: &Value, before: &Value, after: &Value) -> TestRepo {
    let kustomization = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
        "kind": "Kustomization",
        "metadata": {"name": "shop", "namespace": "flux-system"},
        "spec": {
            "path": "./shop",
            "sourceRef": {"kind": "GitRepository", "name": "fleet"},
            "postBuild": post_build,
        },
    });
    let repo = TestRepo::empty();
    repo.write("flux/shop.yaml", &kustomization.to_string());
    repo.write("shop/kustomization.yaml", "resources: [app.yaml]\n");
    repo.write("shop/app.yaml", &before.to_string());
    repo.commit("before");

    repo.git(&["switch", "-qc", "change"]);
    repo.write("shop/app.yaml", &after.to_string());
    repo.commit("after");
    repo.git(&["switch", "-q", "main"]);

    let mut live = before.clone();
    live["metadata"]["labels"] = json!({
        "kustomize.toolkit.fluxcd.io/name": "shop",
        "kustomize.toolkit.fluxcd.io/namespace": "flux-system",
    });
    let list = json!({"apiVersion": "v1", "kind": "List", "items": [kustomization, live]});
    repo.write("../live.yaml", &list.to_string());

    repo
}

fn preview(repo: &TestRepo, format: &str) -> Run {
    let args = [
        "preview",
        "--head",
        "change",
        "--live",
        "../live.yaml",
        "--format",
        format,
    ];
    repo.leeward(&args)
}

#[test]
fn a_build_that_may_fail_is_reported_in_every_format() {
    let inline = json!({"substitute": {"N": "1"}});
    let external = json!({"substituteFrom": [{"kind": "ConfigMap", "name": "variables"}]});
    // Flux does not allow a hyphen in the name of a variable.
    let misnamed = json!({"substitute": {"N": "1", "site-name": "eu"}});

    for (post_build, data, finding) in [
        (&inline, json!({"tag": "v${UNSET}"}), "variable-unset"),
        (
            &inline,
            json!({"tag": "v1", "${UNSET}": "x"}),
            "variable-unset",
        ),
        (&inline, json!({"tag": "v${N"}), "variable-unknown"),
        (&inline, json!({"tag": "v${UNSET/a/b}"}), "variable-unset"),
        (&external, json!({"tag": "v${UNSET}"}), "variable-unknown"),
        (&misnamed, json!({"tag": "v${N}"}), "variable-invalid"),
    ] {
        let repo = repo_with_change(
            post_build,
            &config_map(&json!({"tag": "v1"})),
            &config_map(&data),
        );

        for format in ["text", "markdown", "json"] {
            let run = preview(&repo, format);
            assert_eq!(run.code, FOUND, "{data}: {run:?}");
            assert!(
                run.stdout.contains(finding) && !run.stdout.contains("changes nothing"),
                "{data}: {run:?}"
            );

            // `variable-unknown` means that leeward cannot predict the result, so it claims no
            // refusal.
            let expects_headline = format != "json" && finding != "variable-unknown";
            assert_eq!(
                run.stdout.contains("Flux would refuse to build"),
                expects_headline,
                "{data}: {run:?}"
            );
        }
    }
}

#[test]
fn a_variable_that_resolves_to_the_live_value_changes_nothing() {
    let before = config_map(&json!({"tag": "v1"}));

    for tag in ["v${N}", "v${UNSET:=1}"] {
        let repo = repo_with_change(
            &json!({"substitute": {"N": "1"}}),
            &before,
            &config_map(&json!({"tag": tag})),
        );
        let run = preview(&repo, "text");
        assert!(
            run.code == 0 && run.stdout.starts_with("Merging changes nothing"),
            "{run:?}"
        );
    }
}

#[test]
fn an_unset_variable_in_a_secret_is_reported_without_its_name() {
    let secret = |password: &str| {
        let metadata = json!({"name": "app", "namespace": "shop"});
        json!({
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": metadata,
            "stringData": {"login": password},
        })
    };
    let repo = repo_with_change(
        &json!({"substitute": {"N": "1"}}),
        &secret("first-one"),
        &secret("open${sesame}"),
    );

    let run = preview(&repo, "json");
    assert!(
        run.stdout.contains("variable-unset") && !run.stdout.contains("sesame"),
        "{run:?}"
    );
}
