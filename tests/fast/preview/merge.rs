//! Tests that a preview shows the result of the merge if the base has newer commits.

use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::permissions;
use crate::support::preview::warning_ids;
use crate::support::repo::TestRepo;
use crate::support::two_sites::{MANIFEST, NO_CONTEXTS, SITES, TwoSites, flux_kustomization};

const PREVIEW: [&str; 8] = [
    "preview",
    "--base",
    "main",
    "--head",
    "edit",
    "--git-only",
    "--format",
    "json",
];

/// Raises the retention from 3 to 5 on the branch `edit`, and returns to `main`.
fn repo_with_edit() -> TestRepo {
    let repo = TwoSites::new(NO_CONTEXTS).repo;
    repo.git(&["switch", "-q", "-c", "edit"]);
    repo.replace(MANIFEST, "keep: 3", "keep: 5");
    repo.commit("Keep more backups");
    repo.git(&["switch", "-q", "main"]);
    repo
}

#[test]
fn the_edit_follows_a_file_that_the_base_has_renamed() {
    let repo = repo_with_edit();
    repo.git(&["mv", MANIFEST, "base/cluster.yaml"]);
    repo.replace("base/kustomization.yaml", "db.yaml", "cluster.yaml");
    repo.replace("base/cluster.yaml", "image: backup", "image: newer");
    repo.commit("Rename the manifest");
    let references = repo.git(&["for-each-ref"]);

    let run = repo.leeward(&PREVIEW);

    let report = run.json();
    let changes = report["roots"][0]["objects"][0]["intended"]
        .as_array()
        .unwrap();
    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(warning_ids(&run), [""; 0]);
    assert_eq!(changes.len(), 1, "{changes:?}");
    assert_eq!(changes[0]["after"][0]["keep"], 5);
    assert_eq!(report["head"]["commit"], repo.rev_parse("edit"));
    assert_eq!(repo.git(&["for-each-ref"]), references);
}

#[test]
fn a_merge_that_empties_a_shared_kustomization_does_not_build() {
    let repo = repo_with_edit();
    for site in SITES {
        let owner = flux_kustomization(site, site);
        repo.write(&format!("flux/{site}.yaml"), &owner.to_string());
    }
    repo.commit("Deploy with Flux");
    repo.commit_on("edit", "base/kustomization.yaml", "");

    let run = repo.leeward(&PREVIEW);

    assert_eq!(run.code, REFUSED, "{run:?}");
    assert!(warning_ids(&run).contains(&"root-unbuilt".to_owned()));
}

#[test]
fn a_conflict_fails_and_git_finds_the_same_one() {
    let repo = repo_with_edit();
    repo.replace(MANIFEST, "keep: 3", "keep: 4");
    repo.commit("Keep one more backup");

    let run = repo.leeward(&PREVIEW);
    assert_eq!(run.code, REFUSED, "{run:?}");
    assert_eq!(warning_ids(&run), ["merge-conflict"]);
    assert!(run.stderr.contains(MANIFEST), "{run:?}");

    repo.try_git(&["merge", "edit"]);
    assert_eq!(
        repo.git(&["diff", "--name-only", "--diff-filter=U"]).trim(),
        MANIFEST
    );
}

#[test]
fn a_read_only_clone_shows_the_branch_and_says_so() {
    let repo = repo_with_edit();
    repo.replace(MANIFEST, "image: backup", "image: newer");
    repo.commit("Upgrade the image");
    let chmod = |mode: &str| {
        let script = format!("find .git -type d -exec chmod {mode} {{}} +");
        assert!(repo.shell_command(&script).status().unwrap().success());
    };

    chmod("a-w");
    let run = repo.leeward_through(permissions::enforcing_wrapper(), &PREVIEW, &[]);
    chmod("u+w");

    assert_eq!(run.code, FOUND, "{run:?}");
    assert_eq!(warning_ids(&run), ["base-moved"]);
}
