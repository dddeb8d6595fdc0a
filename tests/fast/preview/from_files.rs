//! Tests `leeward preview` without a running cluster. Most tests pass the live objects as files,
//! with `--live`.
//!
//! A preview predicts what merging a branch changes in the cluster, for each root: a folder that
//! Flux or Argo CD applies. `tests/real` compares such predictions with the real controllers.

use serde_json::{Value, json};

use crate::support::exit_code::{EXTERNAL, FOUND, REFUSED, USAGE};
use crate::support::http::closed_port;
use crate::support::kube_api::kubeconfig_for;
use crate::support::repo::{Run, TestRepo};

const BRANCH: &str = "leeward/minio-a-1122/protect";

/// The objects of cluster A. They have drifted from Git: `size` is 5, and there is an extra storage
/// `temporary`.
const LIVE_OBJECTS: &str = include_str!("../../../overlays/live/prod-a.yaml");

/// Creates the example repository with a failover on [`BRANCH`], and writes the live objects to
/// `../live.yaml`.
fn repo_with_proposal() -> TestRepo {
    let repo = TestRepo::gitops();
    repo.leeward(&[
        "propose",
        "--all",
        "--storage",
        "minio-a",
        "--to",
        "minio-b",
    ])
    .success();

    repo.write("../live.yaml", LIVE_OBJECTS);
    repo
}

fn preview(repo: &TestRepo, flags: &[&str]) -> Run {
    repo.leeward(&[&["preview", "--live", "../live.yaml"], flags].concat())
}

/// Returns `ROOT NAME ACTION` for each object in a JSON report, followed by the message of each
/// finding.
fn objects_and_findings(report: &Value) -> Vec<String> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let mut lines = Vec::new();

    for root in report["roots"]
        .as_array()
        .unwrap_or_else(|| panic!("{report}"))
    {
        for object in root["objects"].as_array().unwrap() {
            lines.push(format!(
                "{} {} {}",
                text(&root["path"]),
                text(&object["id"]["name"]),
                object["action"]
            ));
        }
    }

    for finding in report["findings"].as_array().into_iter().flatten() {
        lines.push(text(&finding["fact"]));
    }

    lines
}

fn collapse_whitespace(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn lists_reverted_drift_together_with_the_proposed_changes() {
    let repo = repo_with_proposal();
    let run = preview(
        &repo,
        &[
            "--head",
            BRANCH,
            "--cluster",
            "pxc-a/cluster1",
            "--format",
            "json",
        ],
    );

    assert_eq!((run.code, run.error_text()), (FOUND, ""));

    let report = run.json();
    let root = &report["roots"][0];
    // `effective` compares with the live object, so it includes the two drifted fields.
    let changes = root["objects"][0]["effective"].as_array().unwrap();
    let changed_fields: Vec<&str> = changes
        .iter()
        .map(|change| change["path"].as_str().unwrap())
        .collect();
    let expected_fields = [
        "spec.backup.pitr.enabled",
        "spec.backup.pitr.storageName",
        "spec.backup.schedule",
        "spec.backup.storages.minio-b-binlogs",
        "spec.backup.storages.minio-b-daily",
        "spec.backup.storages.minio-b-weekly",
        "spec.backup.storages.temporary",
        "spec.pxc.size",
    ];

    assert_eq!(root["path"], "clusters/prod-a/pxc");
    assert_eq!(changed_fields, expected_fields);
    let expected = json!({
        "create": 0,
        "change": 1,
        "delete": 0,
        "unchanged": 0,
        "cannot_tell": 0,
        "differs": true,
        "failed": false,
    });
    assert_eq!(report["summary"], expected);
}

#[test]
fn an_object_missing_from_the_files_is_reported_as_unknown() {
    let repo = repo_with_proposal();
    let run = preview(
        &repo,
        &["--head", BRANCH, "--cluster", "pxc-b/cluster1", "--details"],
    );
    let lines: Vec<&str> = run
        .stdout
        .lines()
        .filter(|line| line.starts_with("  trouble"))
        .collect();
    let expected = "  trouble   the files do not have it, but the cluster may";

    assert_eq!((run.code, lines), (FOUND, vec![expected]));
    assert!(!run.stdout.contains("no difference"), "{}", run.stdout);
}

#[test]
fn a_comment_only_change_is_no_difference() {
    let repo = repo_with_proposal();

    // Remove the drift, so that the live cluster matches Git.
    let live = LIVE_OBJECTS.replace("size: 5", "size: 3");
    // Cut out the storage `temporary` and the lines that are indented below it.
    let (before, rest) = live.split_once("      temporary:\n").unwrap();
    let after: Vec<&str> = rest
        .lines()
        .skip_while(|line| line.starts_with("       "))
        .collect();
    std::fs::write(
        repo.temp_dir().join("live.yaml"),
        format!("{before}{}\n", after.join("\n")),
    )
    .unwrap();
    repo.git(&["checkout", "-q", "-b", "comment"]);
    let text = repo.read("clusters/prod-a/pxc/kustomization.yaml");
    repo.write(
        "clusters/prod-a/pxc/kustomization.yaml",
        &format!("# Who may change this: dba\n{text}"),
    );
    repo.commit("a comment");
    let run = preview(&repo, &["--base", "main", "--details"]);
    let reports_no_change = run
        .stdout
        .starts_with("Merging changes nothing, 1 unchanged;");

    assert_eq!(run.code, 0, "{}{}", run.stdout, run.stderr);
    assert!(reports_no_change, "{}{}", run.stdout, run.stderr);
}

#[test]
fn an_explicit_base_with_newer_commits_gives_the_same_preview_as_the_default() {
    let repo = repo_with_proposal();
    repo.replace("base/pxc/cluster.yaml", "size: 3", "size: 4");
    repo.commit("grow");
    let args = ["--head", BRANCH, "--format", "json"];
    let implicit = preview(&repo, &args);

    let explicit = preview(&repo, &[&args[..], &["--base", "main"]].concat());

    // The only difference is that suggested commands repeat `--base`.
    let stdout = explicit.stdout.replace(" --base main\"", "\"");
    assert_eq!(
        (explicit.code, stdout, explicit.stderr),
        (implicit.code, implicit.stdout, implicit.stderr)
    );
}

#[test]
fn names_changed_files_that_nothing_deploys() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", "-b", "other"]);
    repo.write("docs/notes.md", "x\n");
    repo.write("clusters/prod-c/cm.yaml", "x: 1\n");
    repo.commit("elsewhere");

    let run = preview(&repo, &["--base", "main", "--details"]);
    let note = "note files-undeployed: changed files that nothing in this repository deploys are not previewed: `clusters/prod-c/cm.yaml` and 1 more";
    assert_eq!(run.code, 0, "{}{}", run.stdout, run.stderr);
    assert!(
        collapse_whitespace(&run.stdout).contains(note),
        "{}{}",
        run.stdout,
        run.stderr
    );
}

#[test]
fn a_root_that_no_longer_builds_is_an_error_not_a_mass_deletion() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", "-b", "broken"]);
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "resources:",
        "resourcez:",
    );
    repo.commit("broken");

    let run = preview(&repo, &["--base", "main", "--format", "json"]);
    let report = run.json();
    assert_eq!(run.code, REFUSED, "{}", run.stdout);
    assert_eq!(
        report["roots"].as_array().map(Vec::len),
        Some(0),
        "{}",
        run.stdout
    );
    assert_eq!(report["findings"][0]["id"], "root-unbuilt");
    assert!(
        run.stderr
            .starts_with("error: `clusters/prod-a/pxc` could not be built: "),
        "{}",
        run.stderr
    );
}

#[test]
fn refuses_revisions_that_are_missing_or_the_same() {
    let repo = repo_with_proposal();
    for (args, expected) in [
        (
            &["--head", "nowhere"][..],
            "error: failed to resolve revision `nowhere`\ncaused by: no such revision\nhint: --head REV\n",
        ),
        (
            &["--head", BRANCH, "--base", "nowhere"],
            "error: failed to resolve revision `nowhere`\ncaused by: no such revision\nhint: --base main\n",
        ),
        (
            &[],
            "error: `main` is both the base and the head: without a remote, the base is the checked-out branch\nhint: --head BRANCH\n",
        ),
        (
            &["--head", BRANCH, "--cluster", "db"],
            "error: no cluster `db` in a root that changes, only `pxc-a/cluster1`, `pxc-b/cluster1`\nhint: --cluster clusters/prod-a/pxc:pxc-a/cluster1\n",
        ),
    ] {
        let run = preview(&repo, args);
        assert_eq!(
            (run.code, run.stdout.as_str(), run.error_text()),
            (REFUSED, "", expected),
            "{args:?}"
        );
    }
}

#[test]
fn a_checked_out_branch_needs_an_explicit_base_without_a_remote() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", "-b", "mine", BRANCH]);

    let run = preview(&repo, &[]);
    let expected = "error: `mine` is both the base and the head: without a remote, the base is the checked-out branch\nhint: --base main\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
    assert_eq!(preview(&repo, &["--base", "main"]).code, FOUND);

    // A branch of leeward is never taken as the base, so it needs no flag.
    repo.git(&["checkout", "-q", BRANCH]);
    assert_eq!(preview(&repo, &[]).code, FOUND);
}

#[test]
fn moving_a_root_and_updating_its_flux_path_deletes_nothing() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", "-b", "moved", "main"]);
    repo.git(&["mv", "clusters/prod-a/pxc", "clusters/prod-a/db"]);
    repo.replace(
        "flux/pxc-a.yaml",
        "./clusters/prod-a/pxc",
        "./clusters/prod-a/db",
    );
    repo.commit("move");

    let run = preview(&repo, &["--base", "main", "--format", "json"]);
    let report = run.json();
    let roots = report["roots"].as_array().unwrap().iter();
    let actions: Vec<_> = roots
        .map(|root| {
            (
                root["path"].as_str().unwrap(),
                root["objects"][0]["action"].as_str().unwrap(),
            )
        })
        .collect();

    // The action `change` comes from the drift, which any merge reverts.
    let expected = vec![
        ("clusters/prod-a/db", "change"),
        ("clusters/prod-a/pxc", "unchanged"),
        // Nothing in Git applies the Kustomization itself.
        ("flux", "cannot-tell"),
    ];
    assert_eq!((run.code, actions), (FOUND, expected), "{}", run.stdout);
    assert_eq!(report["findings"][0]["id"], "owner-moves", "{}", run.stdout);
    assert_eq!(report["summary"]["delete"], 0);
}

#[test]
fn the_cluster_filter_includes_a_root_that_an_object_moves_from() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", "main"]);
    // On `main`, a second root `apps` has two claims.
    let claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data, namespace: pxc-a}\n\
                 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}\n";
    let owner = repo
        .read("flux/pxc-a.yaml")
        .replace("name: pxc-a", "name: apps");
    repo.write(
        "flux/apps.yaml",
        &owner.replace("./clusters/prod-a/pxc", "./apps"),
    );
    repo.write("apps/data.yaml", claim);
    repo.write("apps/rest.yaml", &claim.replace("name: data", "name: rest"));
    repo.write(
        "apps/kustomization.yaml",
        "resources: [data.yaml, rest.yaml]\n",
    );
    repo.commit("apps");

    // The branch moves one claim to the root of the cluster.
    repo.git(&["checkout", "-q", "-b", "moved"]);
    repo.git(&["mv", "apps/data.yaml", "clusters/prod-a/pxc/data.yaml"]);
    repo.write("apps/kustomization.yaml", "resources: [rest.yaml]\n");
    repo.replace(
        "clusters/prod-a/pxc/kustomization.yaml",
        "resources:\n",
        "resources:\n  - data.yaml\n",
    );
    repo.commit("move");

    let flags = ["--base", "main", "--format", "json"];
    let unfiltered = preview(&repo, &flags);

    let filtered = preview(
        &repo,
        &[&flags[..], &["--cluster", "pxc-a/cluster1"]].concat(),
    );

    let mut expected = objects_and_findings(&unfiltered.json());
    assert!(
        expected.iter().any(|line| line.starts_with("apps data ")),
        "{expected:?}"
    );

    expected.push("also previewed, because objects move between them: `apps`".to_owned());
    assert_eq!(objects_and_findings(&filtered.json()), expected);
}

#[test]
fn a_root_is_previewed_for_each_object_that_applies_it() {
    let repo = repo_with_proposal();
    repo.git(&["checkout", "-q", BRANCH]);

    // A second Flux Kustomization applies the same folder. Its name sorts first.
    let second = repo
        .read("flux/pxc-a.yaml")
        .replace("name: pxc-a", "name: aaa")
        .replace("namespace: pxc-a", "namespace: x");
    repo.write("flux/aaa.yaml", &second);
    repo.commit("another cluster");
    let run = preview(
        &repo,
        &[
            "--base",
            "main",
            "--cluster",
            "pxc-a/cluster1",
            "--format",
            "json",
        ],
    );

    let report = run.json();
    let roots = report["roots"].as_array().unwrap().iter();
    let owners: Vec<&str> = roots.map(|root| root["owner"].as_str().unwrap()).collect();
    assert_eq!(
        (run.code, owners),
        (
            FOUND,
            vec![
                "Kustomization flux-system/aaa",
                "Kustomization flux-system/pxc-a"
            ]
        )
    );
    assert_eq!(
        report["roots"][1]["objects"][0]["action"], "change",
        "{}",
        run.stdout
    );
}

#[test]
fn a_merge_changes_nothing_if_flux_follows_a_tag() {
    let repo = repo_with_proposal();
    repo.replace("../live.yaml", "    branch: main\n", "    tag: v1.4.0\n");

    let run = preview(
        &repo,
        &["--head", BRANCH, "--cluster", "pxc-a/cluster1", "--details"],
    );
    let warning = "`Kustomization flux-system/pxc-a` follows the tag `v1.4.0`: merging into `main` changes nothing there until it follows that";

    assert_eq!(run.code, FOUND, "{}", run.stdout);
    assert!(
        collapse_whitespace(&run.stdout).contains(warning),
        "{}",
        run.stdout
    );

    let effective_changes: Vec<&str> = run
        .stdout
        .lines()
        .filter(|line| line.starts_with("  effective"))
        .collect();
    assert_eq!(
        effective_changes,
        ["  effective nothing changes"],
        "{}",
        run.stdout
    );
}

#[test]
fn refuses_live_files_that_hold_no_objects() {
    let repo = repo_with_proposal();
    let hint = "hint: kubectl get KIND -A -o json --show-managed-fields\n";
    let empty = repo.temp_dir().join("empty");
    std::fs::create_dir(&empty).unwrap();
    for (name, text, reason) in [
        ("none.yaml", "", "it has no object"),
        (
            "odd.yaml",
            "a: 1\n",
            "it has an entry without `kind` or `metadata.name`",
        ),
        (
            "broken.json",
            "{\"kind\":",
            "it is not JSON: EOF while parsing a value at line 1 column 8",
        ),
    ] {
        std::fs::write(repo.temp_dir().join(name), text).unwrap();

        let run = repo.leeward(&["preview", "--head", BRANCH, "--live", &format!("../{name}")]);
        let expected = format!(
            "error: failed to read live objects from `../{name}`\ncaused by: {reason}\n{hint}"
        );
        assert_eq!(
            (run.code, run.stdout.as_str(), run.stderr),
            (REFUSED, "", expected)
        );
    }

    let run = repo.leeward(&["preview", "--head", BRANCH, "--live", "../empty"]);
    let expected = format!(
        "error: failed to read live objects from `../empty`\ncaused by: no YAML or JSON file in the folder\n{hint}"
    );
    assert_eq!((run.code, run.stderr), (REFUSED, expected));

    let run = repo.leeward(&["preview", "--head", BRANCH, "--live", "../nowhere"]);
    let expected = "error: failed to read live objects from `../nowhere`\ncaused by: no such file\nhint: --live PATH\n";
    assert_eq!((run.code, run.error_text()), (REFUSED, expected));
}

#[test]
fn refuses_a_missing_kubeconfig() {
    let repo = repo_with_proposal();
    let run = repo.leeward(&[
        "preview",
        "--head",
        BRANCH,
        "--kubeconfig",
        "/nowhere/config",
    ]);

    let expected = "error: failed to read kubeconfig `/nowhere/config`\ncaused by: no such file\nhint: --kubeconfig FILE\n";
    assert_eq!(
        (run.code, run.stdout.as_str(), run.error_text()),
        (REFUSED, "", expected)
    );
}

#[test]
fn an_unreachable_cluster_is_an_error_not_an_empty_preview() {
    let repo = repo_with_proposal();
    repo.write("../config", &kubeconfig_for(closed_port(), "{}"));
    let run = repo.leeward(&[
        "preview",
        "--head",
        BRANCH,
        "--kubeconfig",
        "../config",
        "--format",
        "json",
        "--timeout",
        "5",
    ]);

    let report = run.json();
    let reasons: Vec<&str> = report["roots"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|root| root["objects"].as_array().unwrap())
        .map(|object| object["trouble"]["reason"].as_str().unwrap_or("none"))
        .collect();

    assert_eq!(
        (run.code, reasons),
        (EXTERNAL, vec!["unreachable", "unreachable"]),
        "{}",
        run.stdout
    );
    assert_eq!(report["summary"]["cannot_tell"], 2);
}

#[test]
fn live_files_conflict_with_cluster_flags_but_not_with_their_variables() {
    let repo = repo_with_proposal();
    let run = preview(&repo, &["--head", BRANCH, "--context", "a"]);
    let expected = "error: the argument '--live' cannot be used with '--context'\n";
    assert_eq!(run.code, USAGE, "{}", run.stderr);
    assert_eq!(run.stdout.as_str(), "", "{}", run.stderr);
    assert!(run.stderr.starts_with(expected), "{}", run.stderr);

    let run = preview(&repo, &["--head", BRANCH, "--server-dry-run"]);
    let expected = "error: the argument '--live' cannot be used with '--server-dry-run'\n";
    assert_eq!(run.code, USAGE, "{}", run.stderr);
    assert_eq!(run.stdout.as_str(), "", "{}", run.stderr);
    assert!(run.stderr.starts_with(expected), "{}", run.stderr);

    // A flag takes precedence over a conflicting environment variable.
    let args = [
        "preview",
        "--live",
        "../live.yaml",
        "--head",
        BRANCH,
        "--cluster",
        "pxc-a/cluster1",
    ];

    let run = repo.leeward_with_env(&args, &[("LEEWARD_CONTEXT", "a")]);
    assert_eq!((run.code, run.error_text()), (FOUND, ""));
}
