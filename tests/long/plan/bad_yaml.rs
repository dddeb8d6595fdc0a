//! Bad input: YAML with syntax errors, duplicate keys or unknown fields, YAML that exhausts memory,
//! and YAML that leeward cannot edit in place.
//!
//! `TestRepo::gitops` has the clusters `pxc-a/cluster1` and `pxc-b/cluster1`. Their roots, the
//! folders that Flux deploys, are `clusters/prod-a/pxc` and `clusters/prod-b/pxc`. `FAILOVER`
//! proposes to move the backups of `pxc-a/cluster1` from the storage `minio-a` to the target
//! `minio-b`.

use crate::support::exit_code::REFUSED;
use crate::support::gitops::{FAILOVER, failover_with};
use crate::support::repo::TestRepo;

/// A kustomization of the cluster that the tests recover.
const KUSTOMIZATION: &str = "clusters/prod-a/pxc/kustomization.yaml";
/// The manifest that both clusters share.
const MANIFEST: &str = "base/pxc/cluster.yaml";
/// A wrapper command that allows 1 GiB of memory and 20 seconds of CPU time.
const LIMITS: [&str; 4] = [
    "sh",
    "-c",
    "ulimit -v 1048576; ulimit -t 20; exec \"$@\"",
    "sh",
];

/// Returns the example repository with one file replaced or added.
fn repo_with_file(path: &str, text: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    repo.write(path, text);
    repo.commit("bad");
    repo
}

/// Returns the example repository with text appended to one file.
fn repo_with_appended(path: &str, suffix: &str) -> TestRepo {
    let repo = TestRepo::gitops();
    repo.append(path, suffix);
    repo.commit("bad");
    repo
}

#[test]
fn refuses_a_broken_kustomization() {
    repo_with_file(KUSTOMIZATION, "resources: [../../../base/pxc\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: no cluster `pxc-a/cluster1`: there are `clusters/prod-b/pxc:pxc-b/cluster1`; \
        `clusters/prod-a/pxc` is left out: `clusters/prod-a/pxc/kustomization.yaml` cannot be read: did not find \
        expected ',' or ']' at line 2 column 1, while parsing a flow sequence at line 1 column 12\n\
        hint: --cluster clusters/prod-b/pxc:pxc-b/cluster1\n",
    );

    repo_with_file(KUSTOMIZATION, "- a list\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: no cluster `pxc-a/cluster1`: there are `clusters/prod-b/pxc:pxc-b/cluster1`; \
        `clusters/prod-a/pxc` is left out: `clusters/prod-a/pxc/kustomization.yaml` cannot be read: line 1: not \
        a mapping of fields\n\
        hint: --cluster clusters/prod-b/pxc:pxc-b/cluster1\n",
    );

    repo_with_appended(KUSTOMIZATION, "namespace: twice\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: no cluster `pxc-a/cluster1`: there are `clusters/prod-b/pxc:pxc-b/cluster1`; \
        `clusters/prod-a/pxc` is left out: `clusters/prod-a/pxc/kustomization.yaml` cannot be read: duplicate \
        entry with key \"namespace\"\n\
        hint: --cluster clusters/prod-b/pxc:pxc-b/cluster1\n",
    );
}

#[test]
fn refuses_a_broken_cluster() {
    for (suffix, cause) in [
        (
            "  more: {\n",
            "did not find expected node content at line 76 column 1, while parsing a flow node",
        ),
        (
            "  pxc: {}\n",
            "spec: duplicate entry with key \"pxc\" at line 7 column 3",
        ),
        (
            "      storageName: again\n",
            "spec.backup.pitr: duplicate entry with key \"storageName\" at line 71 column 7",
        ),
    ] {
        repo_with_appended(MANIFEST, suffix).assert_refuses(
            &FAILOVER,
            REFUSED,
            &unreadable_manifest_error(cause),
        );
    }
}

/// Returns the expected stderr if the manifest that both roots include cannot be parsed.
fn unreadable_manifest_error(cause: &str) -> String {
    let left_out = |root: &str| {
        format!("; `clusters/{root}/pxc` is left out: `{MANIFEST}` cannot be read: {cause}")
    };
    let roots = left_out("prod-a") + &left_out("prod-b");
    format!(
        "error: no `PerconaXtraDBCluster` in any root of `main` that builds{roots}\nhint: correct `clusters/prod-a/pxc`\n"
    )
}

#[test]
fn refuses_a_backup_field_of_the_wrong_type() {
    let repo = TestRepo::gitops();
    repo.replace(MANIFEST, "      enabled: true", "      enabled: sometimes");
    repo.commit("bad");
    repo.assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read the clusters of main\n\
        caused by: failed to read the objects of `clusters/prod-a/pxc`\n\
        caused by: `pitr/enabled` of the backup block is not true or false\n",
    );
}

#[test]
fn refuses_a_broken_config() {
    repo_with_file("leeward.yaml", "version: 1\ntargets: [\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: did not find expected node content at line 3 column 1, while parsing a flow \
        node\n",
    );
    repo_with_appended("leeward.yaml", "    endpont: https://c\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: targets.nas: unknown field `endpont`, expected one of `type`, `endpoint`, \
        `bucket`, `prefix`, `region`, `credentialsSecret`, `keyExpires`, `ca`, `verifyTLS`, `storageClass`, \
        `size`, `accessModes`, `quota`, `retention` at line 15 column 5\n\
        hint: endpoint: …\n",
    );

    repo_with_appended("leeward.yaml", "    quota: 4Ti\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: targets.nas: duplicate entry with key \"quota\" at line 10 column 5\n",
    );

    repo_with_appended("leeward.yaml", "cluster: {}\n").assert_refuses(
        &[FAILOVER.as_slice(), &["--details"]].concat(),
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: unknown field `cluster`, expected one of `version`, `forge`, `context`, \
        `reviewers`, `readSecrets`, `createKeys`, `failoverAfterMinutes`, `alarmAfterMinutes`, `failbackAfterMinutes`, `loadRestrictor`, `targets`, `targetOrder`, `clusters`, `helmValues`, `deployedRoots`, `notClusters`, `notWatched`, `drill` at \
        line 15 column 1\n\
        hint: clusters: …\n",
    );
}

#[test]
fn refuses_a_config_with_missing_or_invalid_values() {
    repo_with_file("leeward.yaml", "version: 2\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\ncaused by: leeward.yaml has the unknown version `2`\nhint: version: 1\n",
    );
    repo_with_file("leeward.yaml", "").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\ncaused by: missing field `version`\nhint: version: 1\n",
    );
    repo_with_file(
        "leeward.yaml",
        "version: 1\ntargets: {minio-b: {type: ftp}}\n",
    )
    .assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: targets.minio-b.type: unknown variant `ftp`, expected `s3` or `filesystem` at \
        line 2 column 27\nhint: leeward schema\n",
    );

    repo_with_file(
        "leeward.yaml",
        "version: 1\ntargets: {minio-b: {type: s3, bucket: dr}}\n",
    )
    .assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\n\
        caused by: target `minio-b`: field `endpoint` is missing\n\
        hint: endpoint: …\n",
    );

    let with_password = "version: 1\n\
        targets: {minio-b: {type: s3, endpoint: 'https://key:sesame@b', bucket: dr, \
        credentialsSecret: k}}\n";
    repo_with_file("leeward.yaml", with_password).assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\ncaused by: target `minio-b`: endpoint `https://***@b` contains a user or password, which would be committed\nhint: endpoint: https://minio.b.example:9000\n",
    );
}

#[test]
fn refuses_a_config_file_that_cannot_be_read() {
    let repo = TestRepo::gitops();
    repo.assert_refuses(
        &failover_with(&["--config", "/nonexistent.yaml"]),
        REFUSED,
        "error: failed to read config `/nonexistent.yaml`\ncaused by: no such file\nhint: --config FILE\n",
    );
    repo.assert_refuses(
        &failover_with(&["--config", "clusters"]),
        REFUSED,
        "error: failed to read config `clusters`\ncaused by: it is a folder\nhint: --config FILE\n",
    );
    std::fs::write(repo.path().join("latin.yaml"), b"version: 1 # \xe9\n").unwrap();

    repo.assert_refuses(
        &failover_with(&["--config", "latin.yaml"]),
        REFUSED,
        "error: failed to read config `latin.yaml`\ncaused by: it is not UTF-8 text\nhint: --config FILE\n",
    );
}

#[test]
fn refuses_a_broken_incident() {
    let path = "clusters/prod-a/pxc/recovery/old/incident.yaml";
    repo_with_file(path, "apiVersion: leeward/v1\nkind: [\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read `clusters/prod-a/pxc/recovery/old/incident.yaml`\n\
        caused by: did not find expected node content at line 3 column 1, while parsing a flow \
        node\n",
    );

    repo_with_file(path, "apiVersion: leeward/v1\nkind: Incident\nid: old\n").assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read `clusters/prod-a/pxc/recovery/old/incident.yaml`\ncaused by: missing field `stage`\n",
    );
    repo_with_file(
        path,
        "apiVersion: leeward/v1\nkind: Incident\nid: old\ncolour: red\n",
    )
    .assert_refuses(
        &FAILOVER,
        REFUSED,
        "error: failed to read `clusters/prod-a/pxc/recovery/old/incident.yaml`\n\
        caused by: unknown field `colour`, expected one of `apiVersion`, `kind`, `id`, `stage`, \
        `action`, `cause`, `opened_at`, `cluster`, `from`, `to`, `schedules`, `pitr`, \
        `settings`, `confirmed_backup`, `binlogs_remain_on`, `needs_full_backup`, `inherited_schedules` at line 4 column 1\n",
    );
}

/// Returns 2,000 aliases of a list with 2,000 items, which expand to four million nodes.
fn wide_alias_bomb() -> String {
    let list = vec!["x"; 2_000].join(", ");
    let uses = vec!["*a"; 2_000].join(", ");
    format!("a: &a [{list}]\nb: [{uses}]\n")
}

/// Returns nested aliases that expand to 9^12 nodes.
fn deep_alias_bomb() -> String {
    let level = |n: usize| {
        format!(
            "a{n}: &a{n} [{}]\n",
            vec![format!("*a{}", n - 1); 9].join(", ")
        )
    };
    std::iter::once("a0: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned())
        .chain((1..12).map(level))
        .collect()
}

#[test]
fn refuses_alias_bombs_within_memory_and_time_limits() {
    // leeward's own files: the whole error is compared.
    for (path, header, context) in [
        ("leeward.yaml", "version: 1\n", "failed to read config"),
        (
            "clusters/prod-a/pxc/recovery/old/incident.yaml",
            "apiVersion: leeward/v1\n",
            "failed to read",
        ),
    ] {
        for (bomb, line) in [(wide_alias_bomb(), 3), (deep_alias_bomb(), 7)] {
            let stderr = format!(
                "error: {context} `{path}`\n\
                 caused by: line {line}: aliases make it grow by more than 1 MiB\n\
                 hint: write out the alias in line {line}\n"
            );
            repo_with_file(path, &format!("{header}{bomb}"))
                .assert_refuses_through(&LIMITS, &FAILOVER, REFUSED, &stderr);
        }
    }

    // Manifests: the cause is part of a longer error.
    let manifests = [
        (KUSTOMIZATION, "resources: [../../../base/pxc]\n"),
        (
            MANIFEST,
            "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\n",
        ),
    ];

    for (path, header) in manifests {
        for bomb in [wide_alias_bomb(), deep_alias_bomb()] {
            let run = repo_with_file(path, &(header.to_owned() + &bomb)).leeward_through(
                &LIMITS,
                &FAILOVER,
                &[],
            );
            let expected = format!("`{path}` cannot be read: line ");

            assert!(
                run.code == REFUSED && run.stderr.contains(&expected),
                "{run:?}"
            );
            assert!(
                run.stderr
                    .contains("aliases make it grow by more than 1 MiB"),
                "{run:?}"
            );
        }
    }
}

#[test]
fn refuses_files_that_are_too_large_or_too_deep() {
    let large = format!("version: 1\n# {}\n", "x".repeat(1 << 20));
    repo_with_file("leeward.yaml", &large).assert_refuses_through(
        &LIMITS,
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\ncaused by: 1025 KiB exceed the limit of 1024 KiB\n",
    );
    let deep = format!("version: 1\ntargets: {}\n", "[".repeat(100_000));
    repo_with_file("leeward.yaml", &deep).assert_refuses_through(
        &LIMITS,
        &FAILOVER,
        REFUSED,
        "error: failed to read config `leeward.yaml`\ncaused by: line 2: recursion limit exceeded\n",
    );

    TestRepo::gitops().assert_refuses_through(
        &LIMITS,
        &failover_with(&["--config", "/dev/zero"]),
        REFUSED,
        "error: failed to read config `/dev/zero`\ncaused by: it has more than 1 MiB\nhint: --config FILE\n",
    );
}

#[test]
fn a_flow_style_components_list_falls_back_to_a_patch() {
    let component = "kind: Component\napiVersion: kustomize.config.k8s.io/v1alpha1\ncommonAnnotations: {team: dba}\n";
    let repo = repo_with_appended(KUSTOMIZATION, "components: [../../../extra]\n");
    repo.write("extra/kustomization.yaml", component);
    repo.commit("extra");
    repo.assert_refuses(
        &failover_with(&["--activation", "component"]),
        REFUSED,
        "error: cannot add a line to `components` without changing the rest of the file\nhint: --activation auto\n",
    );
    let run = repo.leeward_details(&FAILOVER);
    run.assert_clean_exit();

    assert!(
        run.stdout
            .contains("added via the patch at the end of the root's `patches`"),
        "{run:?}"
    );
}
