//! Tests previews that show only the difference in Git: on request, or for a root of no known site.

use crate::support::exit_code::{FOUND, REFUSED};
use crate::support::repo::TestRepo;
use crate::support::stored_sites::StoredSites;
use crate::support::two_sites::{CONTEXTS, MANIFEST, SITES, TwoSites, flux_kustomization};

const SECRET: &str = "{apiVersion: v1, kind: Secret, metadata: {name: web, namespace: shop}, stringData: {key: sesame-1234}}\n";
const SETTINGS: &str = "{apiVersion: v1, kind: ConfigMap, metadata: {name: web, namespace: shop}, data: {size: small}}\n";

#[test]
fn the_flag_replaces_the_kubeconfig_and_the_output_says_so() {
    let repo = TwoSites::new(CONTEXTS).repo;
    repo.git(&["switch", "-q", "-c", "change"]);
    repo.replace(MANIFEST, "keep: 3", "keep: 5");
    repo.write("eu/secret.yaml", SECRET);
    repo.append("eu/kustomization.yaml", "  - secret.yaml\n");
    repo.commit("Keep more backups");

    let without_flag = repo.leeward(&["preview", "--base", "main", "--context", "eu"]);
    assert_eq!(without_flag.code, REFUSED, "{without_flag:?}");
    assert!(without_flag.stderr.contains("there is no kubeconfig"));

    for format in ["text", "markdown", "json"] {
        let run = repo.leeward(&[
            "preview",
            "--base",
            "main",
            "--git-only",
            "--format",
            format,
        ]);
        assert_eq!(run.code, FOUND, "{run:?}");
        let marker = if format == "json" {
            "\"git_only\": true"
        } else {
            "the cluster was not read"
        };
        assert!(run.stdout.contains(marker), "{run:?}");
        assert!(!run.stdout.contains("sesame"), "{run:?}");
    }
    insta::assert_snapshot!(
        repo.leeward(&["preview", "--base", "main", "--git-only"])
            .stdout
    );
}

#[test]
fn a_change_without_effect_on_objects_is_no_difference() {
    let repo = TwoSites::new(CONTEXTS).repo;
    repo.git(&["branch", "change"]);
    repo.commit_on("change", "eu/kustomization.yaml", "resources: [../base]\n");

    let run = repo.leeward(&[
        "preview",
        "--base",
        "main",
        "--head",
        "change",
        "--git-only",
    ]);

    let heading = "No deployed object changes; the cluster was not read\n";
    assert!(run.success().stdout.starts_with(heading));
}

/// Adds the root `web`, which has no database cluster. Each site starts from a file of its own, and
/// `web_file` has the Flux object of `web`. Then commits a change to that root on another branch.
fn change_another_root(repo: &TestRepo, web_file: &str) {
    repo.write(web_file, "");
    for site in SITES {
        let sync = flux_kustomization("db", site);
        repo.write(&format!("flux/{site}.yaml"), &format!("{sync}\n"));
    }
    let sync = flux_kustomization("web", "web");
    repo.append(web_file, &format!("---\n{sync}\n"));
    repo.write("web/kustomization.yaml", "resources: [settings.yaml]\n");
    repo.write("web/settings.yaml", SETTINGS);
    repo.commit("Add an application");

    let larger = SETTINGS.replace("small", "large");
    repo.git(&["branch", "change"]);
    repo.commit_on("change", "web/settings.yaml", &larger);
}

#[test]
fn a_root_without_a_cluster_is_read_on_its_own_site() {
    let stored = StoredSites::start();
    change_another_root(&stored.sites.repo, "flux/us.yaml");
    stored.site("us").api.put(flux_kustomization("web", "web"));

    let run = stored.leeward(&["preview", "--head", "change"]);

    assert!(run.stdout.contains("live      context `us`"), "{run:?}");
}

#[test]
fn a_root_of_an_unknown_site_is_not_compared_with_the_current_context() {
    let stored = StoredSites::start();
    change_another_root(&stored.sites.repo, "flux/other.yaml");

    let run = stored.leeward(&["preview", "--head", "change"]);

    assert_eq!(run.code, FOUND, "{run:?}");
    for expected in ["site-unknown", "~ data.size: small → large"] {
        assert!(run.stdout.contains(expected), "{run:?}");
    }
}

#[test]
fn uncommitted_changes_are_named_as_missing_from_the_preview() {
    let repo = TwoSites::new(CONTEXTS).repo;
    let preview = || {
        repo.leeward(&["preview", "--base=main", "--git-only"])
            .stderr
    };

    repo.write("notes.yaml", "new: true\n");
    assert!(
        preview().contains("new files are not part"),
        "{}",
        preview()
    );

    repo.replace(MANIFEST, "keep: 3", "keep: 5");
    assert!(
        preview().contains("commit your changes on a new branch"),
        "{}",
        preview()
    );

    repo.git(&["switch", "-q", "-c", "change"]);
    repo.commit("Keep more backups");
    assert!(!preview().contains("uncommitted"));

    repo.replace(MANIFEST, "keep: 5", "keep: 1");
    assert!(preview().contains("your uncommitted changes are not part of this preview"));
}
