//! `check` compares the versions of a cluster's parts, for each site on its own.

use leeward_core::integrity::RestoreVersions;
use leeward_core::model::yaml::parse_documents;
use leeward_core::version_check::Crds;
use serde_json::{Value, json};

use crate::support::data;
use crate::support::exit_code::FOUND;
use crate::support::repo::TestRepo;
use crate::support::stored_sites::{StoredSites, operator_pod};
use crate::support::two_sites::{CLUSTER, CONFIG, NO_CONTEXTS, SITES, TwoSites};

/// Returns the problem of the check `versions` for each cluster, or null.
fn problems(report: &Value) -> Value {
    let clusters = report["clusters"].as_array().unwrap().iter();
    clusters
        .map(|cluster| {
            let mut checks = cluster["checks"].as_array().unwrap().iter();
            checks.find(|result| result["check"] == "versions").unwrap()["problem"].clone()
        })
        .collect()
}

#[test]
fn the_operator_in_git_counts_only_for_its_own_site() {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    for (site, version) in SITES.into_iter().zip(["1.19.0", "1.20.0"]) {
        let operator = json!({
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": "operator", "namespace": "shop"},
            "spec": {"template": {"spec": operator_pod(version)["spec"]}},
        });
        repo.write(
            &format!("operators/{site}/operator.yaml"),
            &operator.to_string(),
        );

        for (name, path) in [
            ("db", site.to_owned()),
            ("operator", format!("operators/{site}")),
        ] {
            let kustomization = json!({
                "apiVersion": "kustomize.toolkit.fluxcd.io/v1",
                "kind": "Kustomization",
                "metadata": {"name": name, "namespace": "flux-system"},
                "spec": {"path": path, "sourceRef": {"kind": "GitRepository", "name": "flux-system"}},
            });
            repo.write(
                &format!("clusters/{site}/{name}.yaml"),
                &serde_yaml::to_string(&kustomization).unwrap(),
            );
        }
        repo.write(
            &format!("clusters/{site}/kustomization.yaml"),
            "resources: [db.yaml, operator.yaml]\n",
        );
    }
    repo.commit("Deploy the operators");

    let run = repo.leeward(&["check", "--git-only", "--format=json"]);

    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(problems(&run.json()), json!(["version-mismatch", null]));
}

#[test]
fn the_running_operator_counts_only_for_its_own_site() {
    let stored = StoredSites::start();
    stored.site("eu").api.put(operator_pod("1.20.0"));
    stored.site("us").api.put(operator_pod("1.19.0"));

    let report = stored.leeward(&["check", "--format=json"]).json();

    assert_eq!(problems(&report), json!([null, "version-mismatch"]));
}

#[test]
fn a_pinned_backup_image_has_to_fit_the_default_server_of_the_chart() {
    for (version, expected) in [
        ("1.18.0", None),
        ("1.19.0", Some("image-mismatch")),
        ("1.19.x", Some("image-mismatch")),
        (">=1.18.0", None),
    ] {
        let cluster: Value = serde_yaml::from_str(CLUSTER).unwrap();
        let mut backup = cluster["spec"]["backup"].clone();
        backup["image"] = json!({"tag": "8.0.35-34.1"});
        let release = json!({
            "apiVersion": "helm.toolkit.fluxcd.io/v2",
            "kind": "HelmRelease",
            "metadata": {"name": "db", "namespace": "shop"},
            "spec": {"chart": {"spec": {"chart": "pxc-db", "version": version}}, "values": {"backup": backup}},
        });
        let repo = TestRepo::empty();
        repo.write("db/kustomization.yaml", "resources: [db.yaml]\n");
        repo.write("db/db.yaml", &serde_yaml::to_string(&release).unwrap());
        repo.commit("Deploy");

        let run = repo.leeward(&["check", "--git-only", "--format=json"]);

        assert_eq!(problems(&run.json()), json!([expected]), "{version}");
        assert_eq!(
            run.stdout.contains("set `pxc.image.tag`"),
            expected.is_some()
        );
    }
}

#[test]
fn finds_an_old_backup_image_and_a_known_operator_bug_in_git() {
    let old_image = CLUSTER.replace("image: backup", "image: percona/percona-xtrabackup:8.0.35")
        + "  pxc: {image: 'percona/percona-xtradb-cluster:8.4.8'}\n";
    let trailing_slash = CLUSTER
        .replace("1.20.0", "1.16.1")
        .replace("pxc/binlogs", "pxc/binlogs/");

    for (cluster, problem, advice) in [
        (old_image, "image-mismatch", "percona-xtrabackup:8.4"),
        (trailing_slash, "operator-fault", "K8SPXC-1567"),
    ] {
        let repo = TestRepo::with_files([
            ("leeward.yaml", CONFIG),
            ("kustomization.yaml", "resources: [db.yaml]\n"),
            ("db.yaml", &cluster),
        ]);

        let run = repo.leeward(&["check", "--git-only", "--format=json"]);

        assert_eq!((run.code, problems(&run.json())), (FOUND, json!([problem])));
        assert!(run.stdout.contains(advice), "{run:?}");
    }
}

#[test_with::path(../shared/data/pxc-operator)]
#[test]
fn the_crds_of_each_release_fit_its_operator_but_not_the_next() {
    let versions = [
        "1.12.0", "1.13.0", "1.14.1", "1.15.1", "1.16.1", "1.17.0", "1.18.0", "1.19.0", "1.20.0",
    ];
    // The data has no CRDs of the last release.
    for (index, version) in versions[..versions.len() - 1].iter().enumerate() {
        let path = data::folder("pxc-operator")
            .join(version)
            .join("deploy/crd.yaml");
        let mut crds = Crds::default();
        for manifest in parse_documents(&std::fs::read_to_string(path).unwrap()).unwrap() {
            crds.add_manifest(&manifest);
        }

        for (operator_index, operator) in versions.iter().enumerate() {
            let finding = crds.check(RestoreVersions::parse(Some(operator), ""));
            let expected = (operator_index > index).then_some("version-mismatch");
            assert_eq!(
                finding.map(|finding| finding.id),
                expected,
                "CRDs {version}, operator {operator}"
            );
        }
    }
}
