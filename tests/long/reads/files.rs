//! Broken and unusual files, in a repository whose `leeward.yaml` names no cluster.

use serde_json::{Value, json};

use super::layouts::Layout;
use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, SUCCESS};
use crate::support::readiness::problems;
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::{CLUSTER, CONFIG, CONTEXTS, NO_CONTEXTS, SITES, TwoSites};

pub(super) const VALUES: &str = "us/values.yaml";
const RELEASE: &str = "us/release.yaml";

/// Returns a repository in which `eu` has a manifest, and `us` has this layout.
pub(super) fn repository(layout: Layout) -> TestRepo {
    let sites = TwoSites::new(NO_CONTEXTS);
    sites.unshare_base("us");
    layout.apply(&sites.repo, "us");
    sites.repo.commit("Change the layout");
    sites.repo
}

#[track_caller]
fn check(repo: &TestRepo, exit_code: i32) -> Vec<Value> {
    let run = repo.leeward(&["check", "--git-only", "--format", "json"]);
    assert_eq!(run.code, exit_code, "{run:?}");
    run.json()["clusters"].as_array().unwrap().clone()
}

fn plan(repo: &TestRepo, selection: &str) -> Run {
    repo.leeward(&["plan", selection, "--storage", "old", "--format", "json"])
}

fn commit_bytes(repo: &TestRepo, path: &str, bytes: &[u8]) {
    std::fs::write(repo.path().join(path), bytes).unwrap();
    repo.commit("Change a file");
}

/// Asserts that `check` fails and a plan for `eu` warns, each with a message that has all `parts`.
#[track_caller]
fn assert_reported(repo: &TestRepo, problem: &str, parts: &[&str]) {
    let has_parts = |entry: &Value| {
        parts
            .iter()
            .all(|part| entry["fact"].as_str().unwrap().contains(part))
    };

    let clusters = check(repo, FOUND);
    assert_eq!(problems(&clusters[0]), [problem]);
    assert!(
        clusters[0]["checks"]
            .as_array()
            .unwrap()
            .iter()
            .any(has_parts),
        "{parts:?}: {:#}",
        clusters[0]
    );

    let report = plan(repo, "--all").success().json();
    let mut findings = report["findings"].as_array().unwrap().iter();
    assert!(
        findings.any(|finding| finding["level"] == "warn" && has_parts(finding)),
        "{report:#}"
    );
}

#[test]
fn broken_values_are_named_with_the_cause() {
    for layout in Layout::HELM {
        let repo = repository(layout);
        let values = repo.read(VALUES);
        for (first_lines, cause) in [
            (&b"pxc:\n\tsize: 3\n"[..], "line 2"),
            (b"name: '{{ .Release.Name }}'\nimage: \"open\n", "line 2"),
            (b"# Gr\xf6\xdfe\n", "UTF-8"),
        ] {
            commit_bytes(&repo, VALUES, &[first_lines, values.as_bytes()].concat());

            assert_reported(&repo, "root-unbuildable", &[VALUES, cause]);
        }
        assert_eq!(check(&repo, FOUND).len(), 2, "{layout:?}");
    }
}

#[test]
fn a_broken_release_is_named_with_its_file() {
    for layout in [Layout::HelmRelease, Layout::Application, Layout::Helmfile] {
        let repo = repository(layout);
        let release = repo.read(RELEASE);
        for first_lines in [
            &b"x:\n\ty: 1\n"[..],
            b"x:\n  a: 1\n  a: 2\n",
            b"\n# Gr\xf6\xdfe\n",
        ] {
            commit_bytes(&repo, RELEASE, &[first_lines, release.as_bytes()].concat());

            assert_reported(&repo, "root-unbuildable", &[RELEASE]);
        }
    }
}

#[test]
fn dense_values_are_refused_at_the_limit() {
    let repo = repository(Layout::DeclaredValues);
    repo.append(VALUES, &format!("x: [{}]\n", "[],".repeat(100_000)));
    repo.commit("Add empty lists");

    assert_reported(&repo, "root-unbuildable", &[VALUES, "limit"]);
}

#[test]
fn a_broken_file_of_a_generator_is_named() {
    let repo = repository(Layout::Application);
    let template: Value = serde_yaml::from_str(&repo.read(RELEASE)).unwrap();
    let set = json!({
        "apiVersion": "argoproj.io/v1alpha1",
        "kind": "ApplicationSet",
        "metadata": {"name": "db"},
        "spec": {"generators": [{"git": {"files": [{"path": "*/site.yaml"}]}}], "template": template},
    });
    repo.write(RELEASE, &set.to_string());
    commit_bytes(&repo, "us/site.yaml", b"name: us\n");
    assert_eq!(check(&repo, SUCCESS).len(), 2);

    commit_bytes(&repo, "us/site.yaml", b"name: [us\n");

    assert_reported(&repo, "root-unbuildable", &["us/site.yaml", "line"]);
}

#[test]
fn a_missing_values_file_is_named() {
    for (layout, problem) in [
        (Layout::DeclaredValues, "helm-values-missing"),
        (Layout::Helmfile, "helm-values-missing"),
        (Layout::HelmRelease, "root-unbuildable"),
    ] {
        let repo = repository(layout);
        repo.git(&["rm", "-q", VALUES]);
        repo.commit("Remove the values");

        assert_reported(&repo, problem, &["values.yaml"]);
    }
}

#[test]
fn values_that_give_no_valid_cluster_are_named() {
    let repo = repository(Layout::DeclaredValues);
    repo.replace(VALUES, "fullnameOverride: db", "fullnameOverride: My_DB");
    repo.commit("Rename the cluster");

    assert_reported(&repo, "root-unbuildable", &[VALUES, "My_DB"]);
}

#[test]
fn a_plan_for_a_broken_cluster_shows_the_cause() {
    let repo = repository(Layout::DeclaredValues);
    commit_bytes(&repo, VALUES, b"pxc:\n\tsize: 3\n");

    let run = plan(&repo, "--cluster=us/values:shop/db");

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stdout.contains(VALUES) && run.stdout.contains("line 2"),
        "{run:?}"
    );
}

#[test]
fn a_broken_lower_layer_fails_only_the_check_of_its_cluster() {
    let repo = repository(Layout::DeclaredValues);
    repo.replace(
        "leeward.yaml",
        "release: db",
        "release: db, inherits: [common.yaml]",
    );
    commit_bytes(&repo, "common.yaml", b"pxc: [\n");

    assert_eq!(
        repo.leeward(&["check", "--cluster", "us/values:db"]).code,
        FOUND
    );
    assert_eq!(
        repo.leeward(&["check", "--cluster", "eu:db", "--git-only"])
            .code,
        SUCCESS
    );
}

#[test]
fn templates_and_unrelated_files_raise_no_alarm() {
    let repo = repository(Layout::Helmfile);
    repo.replace(
        RELEASE,
        "- values.yaml",
        "- values.yaml\n  - extra.gotmpl\n  - from-pipeline.yaml",
    );
    repo.append(RELEASE, "- {name: web, chart: web, values: [web.yaml]}\n");
    for (path, text) in [
        ("us/extra.gotmpl", "pxc:\n  size: {{ .Values.size }}\n"),
        ("us/web.yaml", "host: shop-pxc-db-haproxy\n\tport: 1\n"),
        (
            "mongo.yaml",
            "replsets: [\nbackup: {storages: {}, tasks: [{storageName: a}]}\n",
        ),
        ("web/kustomization.yaml", "resources: [\n"),
        (
            "flux.yaml",
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\nspec: {path: ./web\n",
        ),
    ] {
        repo.write(path, text);
    }
    repo.commit("Add other applications");

    assert_eq!(check(&repo, SUCCESS).len(), 2);
}

#[test]
fn a_cluster_does_not_vanish_with_its_flux_object() {
    for contexts in [NO_CONTEXTS, CONTEXTS] {
        let repo = TwoSites::new(contexts).repo;
        for site in SITES {
            Layout::Manifest.apply(&repo, site);
        }
        repo.append("flux/us.yaml", "\tprune: true\n");
        repo.commit("Break an owner");
        assert_reported(&repo, "root-unbuildable", &["flux/us.yaml", "line"]);

        if contexts == CONTEXTS {
            commit_bytes(&repo, "flux/us.yaml", b"");
            assert_eq!(check(&repo, SUCCESS)[1]["cluster"], "us:shop/db");
            let report = repo
                .leeward(&["check", "--git-only", "--format", "json"])
                .json();
            assert_eq!(report["findings"][0]["id"], "root-unowned");
        }
    }
}

#[test]
fn the_spelling_of_a_file_does_not_change_its_clusters() {
    type Respell = fn(&str) -> String;
    let cases: [(Layout, &str, Respell); 5] = [
        (Layout::HelmRelease, VALUES, |text| {
            format!("\u{feff}{text}")
        }),
        (Layout::Helmfile, RELEASE, |text| {
            text.replace("releases:", "releases :")
        }),
        (Layout::Helmfile, RELEASE, |text| {
            text.replace("releases:", "'releases':")
        }),
        (Layout::Helmfile, RELEASE, |text| {
            serde_yaml::from_str::<Value>(text).unwrap().to_string()
        }),
        (Layout::DeclaredValues, "leeward.yaml", |text| {
            format!("{text}---\n")
        }),
    ];
    for (layout, path, respell) in cases {
        let repo = repository(layout);
        let expected = check(&repo, SUCCESS);

        commit_bytes(&repo, path, respell(&repo.read(path)).as_bytes());

        assert_eq!(check(&repo, SUCCESS), expected, "{layout:?}");
    }
}

#[test]
fn utf_16_values_work_except_in_a_config_map() {
    for layout in Layout::HELM {
        let repo = repository(layout);
        let text = format!("\u{feff}{}", repo.read(VALUES));
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        commit_bytes(&repo, VALUES, &bytes);

        let exit_code = if layout == Layout::HelmRelease {
            FOUND
        } else {
            SUCCESS
        };
        assert_eq!(check(&repo, exit_code).len(), 2, "{layout:?}");
    }
}

#[test]
fn a_check_in_which_nothing_could_run_cannot_tell() {
    let repo = TestRepo::with_files([("leeward.yaml", CONFIG), ("db.yaml.j2", CLUSTER)]);

    assert_eq!(check(&repo, EXTERNAL)[0]["state"], "not-checked");
}

#[test]
fn a_broken_source_of_variables_is_named() {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    for site in SITES {
        Layout::Manifest.apply(&repo, site);
    }
    let source = "spec:\n  postBuild: {substituteFrom: [{kind: ConfigMap, name: vars}]}\n";
    repo.replace("flux/us.yaml", "spec:\n", source);
    let broken = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: vars}\ndata:\n  SITE: 'us\n";

    commit_bytes(
        &repo,
        "flux/vars.yaml",
        broken.replace("vars", "web").as_bytes(),
    );
    assert_eq!(check(&repo, SUCCESS).len(), 2);
    commit_bytes(&repo, "flux/vars.yaml", broken.as_bytes());
    assert_reported(&repo, "root-unbuildable", &["flux/vars.yaml", "line"]);
}
