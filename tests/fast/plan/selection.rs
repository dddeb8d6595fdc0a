//! Selecting clusters and storages with `--cluster`, `--all`, `--exclude` and `--only-storage`, and
//! the settings that apply to a selected cluster: its operator version and its targets.
//!
//! `TestRepo::gitops` has the clusters `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the
//! folders that Flux deploys, are `clusters/prod-a/pxc` and `clusters/prod-b/pxc`. A selector has
//! the form `[ROOT:][NAMESPACE/]NAME`.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::failover_with;
use crate::support::repo::{Run, TestRepo};
use crate::support::two_sites::TwoSites;

const STORAGE_AND_TARGET: [&str; 4] = ["--storage", "minio-a", "--to", "minio-b"];

fn plan_args<'a>(selection: &[&'a str]) -> Vec<&'a str> {
    [&["plan"], selection, &STORAGE_AND_TARGET].concat()
}

/// Returns the clusters that a run planned for, from its JSON.
fn planned_clusters(repo: &TestRepo, args: &[&str]) -> Vec<String> {
    let run = repo.leeward(&[args, &["--format", "json"]].concat());
    let plan = run.json();
    let clusters = plan["clusters"].as_array().unwrap().iter();
    clusters
        .map(|cluster| cluster["cluster"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn selects_by_name_by_root_and_by_exclusion() {
    let repo = TestRepo::gitops();
    let a = "pxc-a/cluster1";
    let b = "pxc-b/cluster1";
    assert_eq!(planned_clusters(&repo, &plan_args(&["--cluster", a])), [a]);
    assert_eq!(
        planned_clusters(
            &repo,
            &plan_args(&["--cluster", "clusters/prod-b/pxc:cluster1"])
        ),
        [b]
    );
    assert_eq!(
        planned_clusters(
            &repo,
            &plan_args(&["--cluster", "clusters/prod-b/pxc/:pxc-b/cluster1"])
        ),
        [b]
    );
    assert_eq!(
        planned_clusters(
            &repo,
            &plan_args(&["--cluster", b, "--cluster", a, "--cluster", b])
        ),
        [b, a]
    );
    assert_eq!(planned_clusters(&repo, &plan_args(&["--all"])), [a, b]);
    assert_eq!(
        planned_clusters(&repo, &plan_args(&["--all", "--exclude", a])),
        [b]
    );
}

#[test]
fn all_refuses_a_storage_name_with_different_endpoints() {
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-b/pxc/kustomization.yaml",
        "value: pxc-a/cluster2\n",
        "value: pxc-a/cluster2\n      \
        - op: replace\n        \
        path: /spec/backup/storages/minio-a/s3/endpointUrl\n        \
        value: https://minio.z.example:9000\n      \
        - op: replace\n        \
        path: /spec/backup/storages/minio-a-binlogs/s3/endpointUrl\n        \
        value: https://minio.z.example:9000\n",
    );

    repo.commit("elsewhere");

    let run = repo.leeward(&plan_args(&["--all"]));
    assert_eq!(run.code, REFUSED);
    assert!(
        run.stderr
            .contains("storage `minio-a` is on different servers"),
        "{run:?}"
    );
}

#[test]
fn a_refusal_of_one_cluster_suggests_a_command_for_the_others() {
    let repo = TestRepo::gitops();
    // A Flux patch of the backup settings makes leeward refuse `pxc-b/cluster1`.
    repo.replace(
        "flux/pxc-b.yaml",
        "  prune: true\n",
        "  prune: true\n  \
        patches:\n  \
        - patch: |\n      \
        - {op: replace, path: /spec/backup/pitr/enabled, value: true}\n    \
        target: {kind: PerconaXtraDBCluster}\n",
    );

    repo.commit("a patch of the controller");

    let before = repo.snapshot();
    let run = repo.leeward_details(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--reason",
        "disk's gone",
    ]);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(
        run.stdout.starts_with("Refused, nothing was changed: ")
            && run.stdout.contains("/cluster1: refused\n"),
        "{run:?}"
    );
    assert_eq!(repo.snapshot(), before);

    let hint = run
        .stderr
        .lines()
        .last()
        .unwrap()
        .strip_prefix("hint: leeward ")
        .unwrap();

    assert_eq!(
        hint,
        "propose --storage minio-a --to minio-b --reason 'disk'\\''s gone' --cluster \
            clusters/prod-a/pxc:pxc-a/cluster1"
    );

    let run = Run::from_command(&mut repo.shell_command(&format!("leeward {hint}")));
    run.assert_clean_exit();
    assert!(
        repo.git(&["log", "-1", "--format=%B", "leeward/minio-a-1122/protect"])
            .contains("disk's gone")
    );
}

#[test]
fn an_unknown_namespace_is_shown_as_a_dash_and_not_written() {
    let repo = TestRepo::gitops();
    for cluster in ["a", "b"] {
        let path = format!("clusters/prod-{cluster}/pxc/kustomization.yaml");
        repo.replace(&path, &format!("namespace: pxc-{cluster}\n"), "");
    }
    repo.commit("no namespaces");

    let cluster = "clusters/prod-a/pxc:-/cluster1";
    let run = repo.leeward(&[
        "propose",
        "--cluster",
        cluster,
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ]);

    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("\nFail over backups of -/cluster1 from"),
        "{run:?}"
    );

    let overlay = repo.show(
        "leeward/minio-a-1122/protect",
        "clusters/prod-a/pxc/recovery/minio-a-1122/kustomization.yaml",
    );
    assert!(!overlay.contains("namespace"), "{overlay}");

    let incident = repo.show(
        "leeward/minio-a-1122/protect",
        "clusters/prod-a/pxc/recovery/minio-a-1122/incident.yaml",
    );
    assert!(incident.contains("  namespace: \"\"\n"), "{incident}");
}

#[test]
fn only_storage_is_refused_while_binlogs_stay_on_the_endpoint() {
    let repo = TestRepo::gitops();
    let run = repo.leeward(&failover_with(&["--only-storage"]));
    assert_eq!(run.code, REFUSED);
    assert!(
        run.stderr.contains("pitr-left-behind")
            && run.stderr.ends_with("hint: leave out --only-storage\n"),
        "{run:?}"
    );

    repo.replace(
        "base/pxc/cluster.yaml",
        "      enabled: true\n      storageName: minio-a-binlogs",
        "      enabled: false\n      storageName: minio-a-binlogs",
    );
    repo.commit("no binlogs");
    let run = repo.leeward(&failover_with(&["--only-storage"]));
    run.assert_clean_exit();

    assert!(
        run.stdout
            .contains("\nFail over backups of pxc-a/cluster1 from minio-a to"),
        "{run:?}"
    );
}

#[test]
fn the_operator_version_comes_from_the_flag_then_the_config_then_the_manifest() {
    let repo = TestRepo::gitops();
    let from_manifest = repo.leeward_details(&plan_args(&["--cluster", "pxc-a/cluster1"]));
    assert!(
        from_manifest
            .stdout
            .contains("assuming operator 1.19.0, because of `crVersion`"),
        "{from_manifest:?}"
    );

    repo.append(
        "leeward.yaml",
        "clusters:\n  pxc-a/cluster1: {operatorVersion: 1.18.0}\n",
    );
    repo.commit("version");

    // Operator 1.18.0 ignores a CA bundle, so this target reveals which version is assumed.
    let target_with_ca = [
        "--endpoint",
        "https://c",
        "--bucket",
        "dr",
        "--credentials-secret",
        "k",
        "--ca-secret",
        "ca/ca.crt",
    ];

    let plan_with = |flags: &[&'static str]| {
        repo.leeward(
            &[
                &[
                    "plan",
                    "--cluster",
                    "pxc-a/cluster1",
                    "--storage",
                    "minio-a",
                ],
                &target_with_ca[..],
                flags,
            ]
            .concat(),
        )
    };

    let from_config = plan_with(&[]);
    assert_eq!(from_config.code, REFUSED);
    assert!(
        from_config.stderr.contains(
            "`caBundle` of storage `secondary-daily` has no effect: operator 1.18.0 ignores it"
        ),
        "{from_config:?}"
    );

    let from_flag = plan_with(&["--operator-version", "1.20.0"]);
    from_flag.assert_clean_exit();
}

#[test]
fn checks_an_existing_target_storage_against_unselected_clusters() {
    // Give the storage `archive` of both clusters the same location.
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-b/pxc/kustomization.yaml",
        "pxc-archive/cluster2",
        "pxc-archive/cluster1",
    );
    repo.replace(
        "base/pxc/cluster.yaml",
        "      enabled: true\n      storageName",
        "      enabled: false\n      storageName",
    );
    repo.commit("one archive for both");

    let to_archive = |cluster| {
        [
            "plan",
            "--cluster",
            cluster,
            "--storage",
            "minio-a",
            "--to",
            "archive",
        ]
    };

    let run = repo.leeward(&to_archive("pxc-a/cluster1"));
    assert!(
        run.stdout
            .contains("place-shared: schedule `monthly` of pxc-a/cluster1 and schedule"),
        "{run:?}"
    );

    // A selector with a root skips the other roots, so the conflict is not seen.
    let run = repo.leeward_details(&to_archive("clusters/prod-a/pxc:cluster1"));
    assert!(!run.stdout.contains("place-shared"), "{run:?}");
    assert!(
        run.stdout
            .contains("note      clusters-unread: not checked: whether clusters in other roots"),
        "{run:?}"
    );
}

#[test]
fn another_clusters_target_with_the_same_name_does_not_decide_the_action() {
    let sites = TwoSites::new(
        "clusters:\n  'us:shop/db':\n    targets:\n      new: {type: filesystem, size: 10Gi}\n",
    );

    for (cluster, action) in [("eu:shop/db", "failover"), ("us:shop/db", "buffer")] {
        let run = sites.repo.leeward(&[
            "plan",
            "--cluster",
            cluster,
            "--storage",
            "old",
            "--to",
            "new",
            "--format",
            "json",
        ]);

        assert_eq!(run.success().json()["action"], action);
    }
}

#[test]
fn a_storage_name_with_an_endpoint_per_site_names_every_site() {
    let sites = TwoSites::new("");
    sites.unshare_base("us");
    let manifest = sites.repo.read("us/db.yaml");
    sites.repo.write(
        "us/db.yaml",
        &manifest.replace("127.0.0.1:1", "127.0.0.1:3"),
    );
    sites.repo.commit("Give one site its own server");
    let endpoints = "`127.0.0.1:1` in `eu:shop/db`; `127.0.0.1:3` in `us:shop/db`";

    let missing = sites.repo.leeward(&["plan"]);
    let expected = format!(
        "error: `--storage` is missing: backups go to `old` ({endpoints}; a run handles one server)\n\
         hint: leeward plan --storage old --cluster ROOT:NAMESPACE/NAME\n"
    );
    assert_eq!(missing.stderr, expected);

    let ambiguous = sites.repo.leeward(&["plan", "--storage", "old"]);
    assert_eq!(ambiguous.code, REFUSED);
    assert!(ambiguous.stderr.contains(endpoints), "{ambiguous:?}");
}
