//! Bad input: repositories, revisions, and trees that cannot be read.
//!
//! `TestRepo::gitops` has the clusters `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the
//! folders that Flux deploys, are `clusters/prod-a/pxc` and `clusters/prod-b/pxc`. `FAILOVER`
//! proposes to move the backups of `pxc-a/cluster1` from the storage `minio-a` to the target
//! `minio-b`. In expected errors, `@` stands for the temporary directory.

use crate::support::exit_code::{EXTERNAL, REFUSED};
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::TestRepo;

#[test]
fn refuses_a_folder_outside_any_repository() {
    let repo = TestRepo::empty();
    std::fs::create_dir(repo.temp_dir().join("elsewhere")).unwrap();
    let path = repo.temp_dir().join("elsewhere");
    repo.assert_refuses(
        &failover_with(&["--repo", path.to_str().unwrap()]),
        REFUSED,
        "error: failed to open repository `@/elsewhere`\ncaused by: not inside a git repository\nhint: --repo DIR\n",
    );
    let path = repo.temp_dir().join("nowhere");

    repo.assert_refuses(
        &failover_with(&["--repo", path.to_str().unwrap()]),
        REFUSED,
        "error: failed to open repository `@/nowhere`\ncaused by: no such folder\nhint: --repo DIR\n",
    );
}

#[test]
fn refuses_an_unknown_revision() {
    let repo = TestRepo::gitops();
    repo.assert_refuses(
        &failover_with(&["--base", "nope"]),
        REFUSED,
        "error: failed to resolve revision `nope`\ncaused by: no such revision\nhint: --base main\n",
    );

    repo.assert_refuses(
        &failover_with(&["--base", "HEAD:leeward.yaml"]),
        REFUSED,
        "error: failed to resolve revision `HEAD:leeward.yaml`\ncaused by: it is not a commit\nhint: --base REV\n",
    );
}

#[test]
fn refuses_an_empty_repository() {
    TestRepo::empty().assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to choose the base\ncaused by: branch `main` has no commit yet\nhint: --base REV\n",
    );
}

#[test]
fn refuses_a_tree_without_a_cluster() {
    let repo = TestRepo::empty();
    repo.write("README.md", "nothing to see\n");
    repo.write("app/kustomization.yaml", "resources: [app.yaml]\n");
    repo.write(
        "app/app.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app}\n",
    );
    repo.commit("no cluster");

    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: no `PerconaXtraDBCluster` in any root of `main`\n\
         hint: leeward plan --storage minio-a --to minio-b --cluster pxc-a/cluster1 --context NAME\n",
    );
}

#[test]
fn reports_a_missing_git_object() {
    let repo = TestRepo::gitops();
    let id = repo.rev_parse("HEAD:base/pxc/cluster.yaml");
    std::fs::remove_file(
        repo.path()
            .join(".git/objects")
            .join(&id[..2])
            .join(&id[2..]),
    )
    .unwrap();

    repo.assert_refuses(
        &FAILOVER,
        EXTERNAL,
        "error: failed to read `base/pxc/cluster.yaml`: object \
            `3f30d7634c90ae71e1bd763e5328fb4176ea57a1` is not in the repository\n",
    );
}

#[test]
fn needs_kustomize_only_for_features_that_the_built_in_builder_lacks() {
    let repo = TestRepo::gitops();
    let without_programs = ["env", "PATH=/nonexistent"];
    repo.leeward_through(&without_programs, &FAILOVER, &[])
        .success();

    let kustomization = "clusters/prod-a/pxc/kustomization.yaml";
    repo.append(kustomization, "validators:\n- check.yaml\n");
    repo.commit("a validator");
    repo.assert_refuses_through(
        &without_programs,
        &FAILOVER,
        REFUSED,
        "error: cluster `pxc-a/cluster1` cannot be read: failed to build `clusters/prod-a/pxc`: \
        unsupported: `clusters/prod-a/pxc/kustomization.yaml` uses `validators`, which the \
        built-in builder does not support\n\
        hint: install `kustomize` or `kubectl`\n",
    );
}

#[test]
fn refuses_a_root_that_does_not_build() {
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "../../../base/pxc",
        "../../../base/pxc\n  - missing.yaml",
    );
    repo.commit("missing");

    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: cluster `pxc-a/cluster1` cannot be read: failed to build `clusters/prod-a/pxc`: \
            `clusters/prod-a/pxc/kustomization.yaml` is invalid: `missing.yaml` is \
            neither a file nor a folder\n",
    );
}

#[test]
fn refuses_a_patch_that_does_not_apply_only_if_its_cluster_is_selected() {
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-b/pxc/kustomization.yaml",
        "/spec/backup/storages/archive/s3/bucket",
        "/spec/backup/nowhere/at/all",
    );
    repo.commit("nowhere");
    repo.assert_refuses(
        &[
            "plan",
            "--cluster",
            "pxc-b/cluster1",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ],
        REFUSED,
        "error: cluster `pxc-b/cluster1` cannot be read: failed to build `clusters/prod-b/pxc`: \
            `clusters/prod-b/pxc/kustomization.yaml` is invalid: a JSON patch names the \
            missing path `/spec/backup/nowhere/at/all`\n",
    );

    // A broken root that is not selected only causes a warning.
    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    assert!(
        run.stdout
            .contains("warning   root-unbuildable: `clusters/prod-b/pxc` is left out"),
        "{run:?}"
    );
}

#[test]
fn refuses_a_resource_outside_the_repository() {
    let repo = TestRepo::gitops();
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "../../../base/pxc",
        "../../../base/pxc\n  - ../../../../outside",
    );
    repo.commit("outside");

    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: cluster `pxc-a/cluster1` cannot be read: failed to build `clusters/prod-a/pxc`: \
            `clusters/prod-a/pxc` is invalid: the path `../../../../outside` leaves the \
            tree\n",
    );
}

#[test]
fn follows_a_symlinked_kustomization_only_inside_the_repository() {
    let repo = TestRepo::gitops();
    let file = repo.path().join("clusters/prod-a/pxc/kustomization.yaml");
    std::fs::rename(&file, repo.path().join("shared.yaml")).unwrap();
    std::os::unix::fs::symlink("../../../shared.yaml", &file).unwrap();
    repo.commit("link");

    let run = repo.leeward(&FAILOVER);
    run.assert_clean_exit();
    let branch = "leeward/minio-a-1122/protect";
    let shared = repo.show(branch, "shared.yaml");
    assert!(shared.contains("recovery/minio-a-1122"), "{shared}");
    // The file is still a symbolic link, which has mode 120000 in Git.
    assert!(
        repo.git(&["ls-tree", branch, "clusters/prod-a/pxc/kustomization.yaml"])
            .starts_with("120000")
    );

    std::fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink("../../../../outside.yaml", &file).unwrap();
    repo.commit("link out");
    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: no cluster `pxc-a/cluster1`: there are `clusters/prod-b/pxc:pxc-b/cluster1`; \
        `clusters/prod-a/pxc` is left out: symbolic link `clusters/prod-a/pxc/kustomization.yaml` leaves the \
        repository\n\
        hint: --cluster clusters/prod-b/pxc:pxc-b/cluster1\n",
    );
}
