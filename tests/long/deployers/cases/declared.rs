//! `deployedRoots` and `notClusters` in `leeward.yaml`.

use super::*;

#[test]
fn an_excluded_folder_appears_in_no_message() {
    let repo = flux_repo();
    for (file, text) in [
        ("root/cr.yaml", manifest().replace("shop", "wiki").as_str()),
        ("root/kustomization.yaml", KUSTOMIZATION),
        ("broken/cr.yaml", "kind: PerconaXtraDBCluster\nspec: [\n"),
        ("broken/kustomization.yaml", KUSTOMIZATION),
        ("overlay/kustomization.yaml", "resources: [../../db]\n"),
        ("cr.yaml", &manifest()),
        ("values.yaml", VALUES),
        ("invalid.yaml", &format!("{VALUES}x: [\n")),
        (
            "install.sh",
            "helm install a percona/pxc-db -f values.yaml\n",
        ),
    ] {
        repo.write(&format!("attic/{file}"), text);
    }
    run(&repo, &PROPOSE.replace("propose", "plan"), REFUSED).has("attic/");

    // Flux deploys `db`, so its entry has no effect.
    configure(&repo, "notClusters: [attic, db]");
    run(&repo, CHECK, FOUND)
        .has("1 of 1 cluster")
        .lacks("attic");
    run(&repo, &format!("{PROPOSE} --details"), 0)
        .has("db/shop")
        .lacks("attic");
}

#[test]
fn a_root_with_an_open_incident_is_not_excluded() {
    for files in [
        &[("db/values.yaml", VALUES)][..],
        &[
            ("db/cr.yaml", &manifest()),
            ("db/kustomization.yaml", KUSTOMIZATION),
        ],
    ] {
        let repo = TestRepo::with_files(files.iter().copied());
        run(&repo, PROPOSE, 0);
        repo.merge(BRANCH);

        configure(&repo, "notClusters: [db]");
        run(&repo, "propose --stage failback --confirmed-backup b", 0);
    }
}

#[test_with::executable(kustomize || kubectl)]
#[test]
fn declared_folders_are_roots_next_to_other_clusters() {
    let repo = flux_repo();
    repo.write(
        "us/cr.yaml",
        &manifest().replace("bucket: shop", "bucket: us"),
    );
    let plan = PROPOSE.replace("propose", "plan");
    configure(&repo, &run(&repo, &plan, 0).entry("deployedRoots"));

    run(&repo, &format!("{PROPOSE} --create-kustomization"), 0).lacks("cluster-left-behind");
    assert_builds_failover(&repo, "us");
    assert_builds_failover(&repo, "db");
}

#[test]
fn a_declared_root_without_a_cluster_is_reported() {
    let repo = flux_repo();
    repo.write("us/kustomization.yaml", "resources: [../db]\n");
    configure(&repo, "deployedRoots: [us, asia]");
    run(&repo, CHECK, FOUND)
        .has("us:db/shop")
        .has("cluster-missing: `asia` in leeward.yaml");
}
