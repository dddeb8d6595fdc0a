//! Different ways to write the input of a plan: Flux variables, spellings of an S3 endpoint, the
//! config's name and encoding, sizes, and Argo CD directory sources.
//!
//! Strings such as `variable-unset` are the ids of findings in the output.

use crate::support::exit_code::REFUSED;
use crate::support::repo::{Run, TestRepo};

/// The manifest that both clusters share.
const MANIFEST: &str = "base/pxc/cluster.yaml";
/// The Flux Kustomization of the first cluster.
const FLUX: &str = "flux/pxc-a.yaml";
/// Moves the backups of the cluster that [`repo_with_variables`] names `${APP}-db`.
const MOVE_WIKI_DB: [&str; 6] = [
    "--storage",
    "minio-a",
    "--to",
    "minio-b",
    "--cluster",
    "pxc-a/wiki-db",
];

/// Returns the clusters of a plan.
fn planned_clusters(run: &Run) -> Vec<String> {
    let report = run.json();
    let planned_clusters = report["clusters"]
        .as_array()
        .unwrap_or_else(|| panic!("{report}"));
    planned_clusters
        .iter()
        .map(|cluster| cluster["cluster"].as_str().unwrap().to_owned())
        .collect()
}

/// Returns the example repository with Flux variables for the cluster's name and its daily cron
/// expression.
fn repo_with_variables(post_build: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    repo.replace(MANIFEST, "name: cluster1\n", "name: ${APP}-db\n");
    repo.replace(MANIFEST, "schedule: 0 0 * * *", "schedule: ${DAILY}");
    repo.write(
        FLUX,
        &format!("{}  postBuild: {post_build}\n", repo.read(FLUX)),
    );
    repo.write(
        "vars.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: vars}\ndata: {APP: wiki}\n",
    );
    repo.commit("variables");

    repo
}

#[test]
fn the_patch_keeps_flux_variables_in_names_and_schedules() {
    let repo = repo_with_variables(
        "{substitute: {DAILY: 0 1 * * *}, substituteFrom: [{kind: ConfigMap, name: vars}]}",
    );
    let run = repo.leeward_details(&[&["propose"][..], &MOVE_WIKI_DB].concat());
    run.assert_clean_exit();
    assert!(
        !run.stdout.contains("cron-hazard") && !run.stdout.contains("variable-unset"),
        "{}",
        run.stdout
    );

    repo.git(&["checkout", "-q", "leeward/minio-a-1122/protect"]);
    let built = repo.leeward(&["build", "clusters/prod-a/pxc"]);
    for text in [
        "name: ${APP}-db\n",
        "name: daily-minio-a-1122\n",
        "schedule: ${DAILY}\n",
    ] {
        assert!(built.stdout.contains(text), "{text}: {built:?}");
    }
}

#[test]
fn reports_unset_variables_but_not_those_that_a_secret_may_set() {
    let plan = [&["plan"][..], &MOVE_WIKI_DB].concat();

    // The Secret is not in Git and may define `DAILY`.
    let repo = repo_with_variables(
        "{substitute: {APP: wiki}, substituteFrom: [{kind: Secret, name: crons}]}",
    );
    let run = repo.leeward_details(&plan);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        !run.stdout.contains("cron-hazard") && !run.stdout.contains("variable-unset"),
        "{}",
        run.stdout
    );

    // No source defines `DAILY`.
    let run = repo_with_variables("{substitute: {APP: wiki}}").leeward_details(&plan);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout.contains("variable-unset: ") && run.stdout.contains("`${DAILY}`"),
        "{}",
        run.stdout
    );
}

#[test]
fn a_cluster_whose_name_is_unknown_is_left_out_and_does_not_block_the_others() {
    // Only the Secret, which is not in Git, can define `APP`.
    let repo = repo_with_variables("{substituteFrom: [{kind: Secret, name: names}]}");
    // Replace the second cluster with one that uses no variables.
    repo.write("clusters/c/kustomization.yaml", "resources: [cr.yaml]\n");
    repo.write(
        "clusters/c/cr.yaml",
        &repo
            .read(MANIFEST)
            .replace("${APP}-db", "c")
            .replace("${DAILY}", "0 0 * * *"),
    );

    repo.replace("flux/pxc-b.yaml", "./clusters/prod-b/pxc", "./clusters/c");
    repo.commit("another cluster");

    let run = repo.leeward(&["plan", "--all", "--storage", "minio-a", "--to", "minio-b"]);
    assert_eq!(run.code, 0, "{run:?}");
    assert!(
        run.stdout.contains("root-unbuildable: ") && run.stdout.contains("`${APP}`"),
        "{}",
        run.stdout
    );
}

#[test]
fn storages_on_one_endpoint_move_together_however_it_is_written() {
    // These lines occur twice in the manifest: first for the backups, then for the binlogs.
    let original =
        "          region: us-east-1\n          endpointUrl: https://minio.a.example:9000\n";
    for (backups, binlogs) in [
        (
            "region: eu-west-1",
            "region: eu-west-1\n          endpointUrl: https://s3.amazonaws.com",
        ),
        (
            "endpointUrl: https://s3-eu-west-1.amazonaws.com",
            "endpointUrl: https://s3.dualstack.eu-west-1.amazonaws.com:443",
        ),
        (
            "endpointUrl: https://minio.a.example",
            "forcePathStyle: true\n          endpointUrl: HTTPS://MinIO.a.example:443/logs/c1",
        ),
    ] {
        let repo = TestRepo::gitops();
        let manifest = repo.read(MANIFEST);
        assert_eq!(manifest.matches(original).count(), 2);
        let respelled = manifest
            .replacen(original, &format!("          {backups}\n"), 1)
            .replacen(original, &format!("          {binlogs}\n"), 1);
        repo.write(MANIFEST, &respelled);
        repo.commit("other spellings");

        let run = repo.leeward_details(&[
            "plan",
            "--cluster",
            "pxc-a/cluster1",
            "--storage",
            "minio-a",
            "--to",
            "minio-b",
        ]);

        assert_eq!(run.code, 0, "{run:?}");
        assert!(
            !run.stdout.contains("pitr-stays") && run.stdout.contains("+ minio-b-binlogs"),
            "{}",
            run.stdout
        );
    }
}

#[test]
fn reads_a_config_with_utf_16_crlf_and_the_yml_extension() {
    let repo = TestRepo::gitops();
    // The last line adds a `clusters` section, so that every section of the config is decoded.
    let text = repo.read("leeward.yaml") + "clusters: {cluster1: {binlogsEmpty: true}}\n";
    let text = text.replace('\n', "\r\n");
    let utf16: Vec<u8> = format!("\u{feff}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    std::fs::remove_file(repo.path().join("leeward.yaml")).unwrap();
    std::fs::write(repo.path().join("leeward.yml"), utf16).unwrap();

    let plan = [
        "plan",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
        "--format",
        "json",
    ];

    let with_flag = repo.leeward(&[&plan[..], &["--config", "leeward.yml"]].concat());
    assert_eq!(
        planned_clusters(&with_flag),
        ["pxc-a/cluster1", "pxc-b/cluster1"]
    );

    repo.commit("another name and encoding");
    assert_eq!(
        planned_clusters(&repo.leeward(&plan)),
        ["pxc-a/cluster1", "pxc-b/cluster1"]
    );
}

#[test]
fn refuses_a_config_that_exists_with_both_extensions() {
    let repo = TestRepo::gitops();
    repo.write("leeward.yml", &repo.read("leeward.yaml"));
    repo.commit("two of them");
    let stderr = "error: there are two configs: `leeward.yaml`, `leeward.yml`\nhint: --config leeward.yaml\n";
    repo.assert_refuses(
        &["plan", "--all", "--storage", "minio-a", "--to", "minio-b"],
        REFUSED,
        stderr,
    );
}

#[test]
fn a_size_without_a_unit_is_refused_with_a_hint() {
    TestRepo::gitops().assert_refuses(
        &["plan", "--cluster", "pxc-a/cluster1", "--storage", "minio-a", "--action", "buffer", "--size", "500"],
        REFUSED,
        "error: target `buffer`: size `500` means 500 bytes, too little for a backup\nhint: --size 500Gi\n",
    );
}

#[test]
fn refuses_an_argo_cd_directory_source_until_the_hint_is_followed() {
    let repo = TestRepo::empty();
    let app = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: db, namespace: argocd}\nspec:\n  source: \
               {path: db, directory: {recurse: true}}\n  destination: {namespace: pxc}\n";
    repo.write("argocd/db.yaml", app);
    repo.write("db/cr.yaml", &TestRepo::gitops().read(MANIFEST));
    repo.write(
        "db/more/config.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: more}\n",
    );
    repo.write("db/kustomization.yaml", "resources: [cr.yaml]\n");
    repo.commit("plain manifests");

    let plan = [
        "plan",
        "--storage",
        "minio-a",
        "--endpoint",
        "https://c",
        "--bucket",
        "dr",
        "--credentials-secret",
        "k",
    ];

    for flags in [&[][..], &["--create-kustomization"]] {
        repo.assert_refuses(
            &[&plan[..], flags].concat(),
            REFUSED,
            "error: failed to read the clusters of main\n\
            caused by: Argo CD applies the files in `db` as they are, because of `spec.source.directory` in `argocd/db.yaml`: a kustomization there has no effect\n\
            hint: in one commit, remove `spec.source.directory` from argocd/db.yaml and write a kustomization.yaml in `db` \
            that says only `resources: [\"cr.yaml\",\"more/config.yaml\"]`\n",
        );
    }

    repo.replace("argocd/db.yaml", ", directory: {recurse: true}", "");
    repo.write(
        "db/kustomization.yaml",
        "resources: [\"cr.yaml\",\"more/config.yaml\"]\n",
    );
    repo.commit("as the hint says");
    let run = repo.leeward(&plan);

    run.assert_clean_exit();
}
