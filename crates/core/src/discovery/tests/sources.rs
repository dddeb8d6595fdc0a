//! Tests that a Flux or Argo CD object only owns (deploys) a folder if its source is this
//! repository. A root is a folder that is deployed as a unit.
//!
//! The `flux` fixture uses the bootstrap source `flux-system`, which counts as this repository.

use super::*;

/// A `GitRepository` of Flux.
fn git_repository(name: &str, namespace: &str, url: &str) -> String {
    format!(
        "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {{name: {name}, namespace: \
         {namespace}}}\nspec: {{url: '{url}'}}\n---\n"
    )
}

/// Returns a Flux Kustomization whose `sourceRef` is `reference`.
fn flux_with_source(name: &str, reference: &str, folder: &str) -> String {
    flux(name, folder).replace("{kind: GitRepository, name: flux-system}", reference)
}

/// A component with the cluster, and the overlay that uses it.
const COMPONENT: [(&str, &str); 3] = [
    ("components/mysql/cr.yaml", CLUSTER),
    (
        "components/mysql/kustomization.yaml",
        "kind: Component\nresources: [cr.yaml]",
    ),
    (
        "apps/wiki/kustomization.yaml",
        "components: [../../components/mysql]",
    ),
];

/// Runs discovery on `COMPONENT` plus the `owners` manifests.
fn discover_with_owners(owners: &[&str], remote: Option<&str>) -> RepoDiscovery {
    repo_with_owners(owners, remote).discover()
}

/// Returns the doubt whether the owner of `apps/wiki` deploys this repository.
fn address_assumption(owners: &[&str], remote: Option<&str>) -> Option<String> {
    let repo = repo_with_owners(owners, remote);
    let paths = repo.paths();
    let inventory = IndexedTree::read(&repo, &paths, &repo.remotes)
        .unwrap()
        .inventory(&[])
        .unwrap();
    inventory.address_assumption(&path("apps/wiki")).cloned()
}

fn repo_with_owners(owners: &[&str], remote: Option<&str>) -> TestRepo {
    let names: Vec<String> = (0..owners.len())
        .map(|index| format!("flux/{index}.yaml"))
        .collect();
    let owners = names
        .iter()
        .zip(owners)
        .map(|(name, text)| (name.as_str(), *text));
    let mut tree = TestRepo::new(&COMPONENT.into_iter().chain(owners).collect::<Vec<_>>());
    if let Some(url) = remote {
        tree = tree.with_remote(url);
    }

    tree
}

/// Asserts that `apps/wiki` is the only root, and returns the names of its owners.
fn owner_names(discovery: &RepoDiscovery) -> Vec<&str> {
    assert_eq!(
        root_paths(discovery),
        "apps/wiki",
        "{:?}",
        discovery.findings
    );
    discovery.roots[0]
        .owners()
        .map(|owner| owner.display_name.rsplit(['/', ' ']).next().unwrap())
        .collect()
}

#[test]
fn object_with_another_repository_as_source_is_not_an_owner() {
    let crds = git_repository(
        "crds",
        "flux-system",
        "https://github.com/example/gateway-api",
    ) + &flux_with_source("crds", "{kind: GitRepository, name: crds}", "''");
    let wiki = flux("wiki", "./apps/wiki");

    for remote in [Some(THIS_REPO), Some("/srv/gitops"), None] {
        let discovery = discover_with_owners(&[&crds, &wiki], remote);
        assert_eq!(
            (owner_names(&discovery), finding_ids(&discovery)),
            (vec!["wiki"], vec![]),
            "{remote:?}"
        );
    }

    // With only the other repository's object, the root has no owner.
    let discovery = discover_with_owners(&[&crds], Some(THIS_REPO));
    assert_eq!(unowned_root_paths(&discovery), "apps/wiki");
}

#[test]
fn a_source_is_found_by_name_and_namespace_and_compared_with_the_remotes() {
    let wiki = |reference: &str| flux_with_source("wiki", reference, "./apps/wiki");
    let objects = git_repository("infra", "team", "ssh://git@GitHub.com/shop/gitops")
        + &git_repository("infra", "other", "https://github.com/example/charts");
    for remote in [
        THIS_REPO,
        "git@github.com:shop/gitops.git",
        "https://user:token@github.com:443/shop/gitops/",
    ] {
        let discovery = discover_with_owners(
            &[
                &objects,
                &wiki("{kind: GitRepository, name: infra, namespace: team}"),
            ],
            Some(remote),
        );

        assert_eq!(
            (owner_names(&discovery), finding_ids(&discovery)),
            (vec!["wiki"], vec![]),
            "{remote}"
        );
    }

    // The source of the same name in the namespace `other` is another repository.
    let second = flux_with_source(
        "second",
        "{kind: GitRepository, name: infra, namespace: other}",
        "./apps/wiki",
    );
    let first = wiki("{kind: GitRepository, name: infra, namespace: team}");

    assert_eq!(
        owner_names(&discover_with_owners(
            &[&objects, &first, &second],
            Some(THIS_REPO)
        )),
        ["wiki"]
    );
}

#[test]
fn uncertain_source_is_assumed_to_be_this_repository_with_a_note() {
    let infra = |kind: &str| {
        flux_with_source(
            "wiki",
            &format!("{{kind: {kind}, name: infra}}"),
            "./apps/wiki",
        )
    };

    let argo_with_url = |url: &str| argo("wiki", &format!("{{repoURL: '{url}', path: apps/wiki}}"));
    let no_address = "this repository does not say its address";

    for (text, source, reason) in [
        (
            infra("GitRepository"),
            "GitRepository flux-system/infra",
            no_address,
        ),
        (
            infra("OCIRepository"),
            "OCIRepository flux-system/infra",
            no_address,
        ),
        (
            argo_with_url("https://git.example/${ORG}/gitops"),
            "https://git.example/${ORG}/gitops",
            no_address,
        ),
        (
            argo_with_url("git@git.internal:shop/gitops"),
            "git@git.internal:shop/gitops",
            "a remote has the same path on another host",
        ),
        // The note leaves out the user and the password.
        (
            argo_with_url("https://u:pw@github.com/origin/gitops"),
            "https://github.com/origin/gitops",
            "no remote has its address, but nothing else deploys this repository: it may be a \
             fork or a mirror",
        ),
    ] {
        let discovery = discover_with_owners(&[&text], Some(THIS_REPO));
        assert_eq!(owner_names(&discovery), ["wiki"]);
        assert_eq!(
            address_assumption(&[&text], Some(THIS_REPO)).unwrap(),
            format!("assuming that `{source}` is this repository: {reason}")
        );

        // With one source and no remote there is no alternative, so no note is needed.
        assert_eq!(address_assumption(&[&text], None), None);
    }
}

#[test]
fn uncertain_source_does_not_add_a_second_owner() {
    let unknown = flux_with_source("all", "{kind: GitRepository, name: other}", "./");
    let component = flux_with_source(
        "part",
        "{kind: GitRepository, name: other}",
        "./components/mysql",
    );
    let wiki = flux("wiki", "./apps/wiki");

    assert_eq!(
        owner_names(&discover_with_owners(
            &[&unknown, &component, &wiki],
            Some(THIS_REPO)
        )),
        ["wiki"]
    );

    // If all sources are uncertain, the one that deploys the overlay wins.
    let infra = flux_with_source("wiki", "{kind: GitRepository, name: infra}", "./apps/wiki");
    assert_eq!(
        owner_names(&discover_with_owners(&[&unknown, &component, &infra], None)),
        ["wiki"]
    );
}

#[test]
fn a_fork_or_a_mirror_keeps_its_roots() {
    // The bootstrap source counts as this repository, although its URL is not a remote.
    let upstream = "ssh://git@github.com/origin/fleet";
    let bootstrap =
        git_repository("flux-system", "flux-system", upstream) + &flux("wiki", "./apps/wiki");
    let discovery = discover_with_owners(&[&bootstrap], Some(THIS_REPO));
    assert_eq!(
        (owner_names(&discovery), finding_ids(&discovery)),
        (vec!["wiki"], vec![])
    );

    // So does another source with the same address.
    let second = git_repository(
        "infra",
        "flux-system",
        "https://github.com/origin/fleet.git",
    ) + &flux_with_source(
        "second",
        "{kind: GitRepository, name: infra}",
        "./apps/wiki",
    );

    assert_eq!(
        owner_names(&discover_with_owners(
            &[&bootstrap, &second],
            Some(THIS_REPO)
        )),
        ["wiki", "second"]
    );

    // Argo CD has no bootstrap source. An existing subfolder suggests a fork, but `.` does not.
    let charts = argo(
        "charts",
        "{repoURL: 'https://github.com/example/charts', path: .}",
    );
    let app = argo(
        "wiki",
        "{repoURL: 'https://github.com/origin/fleet', path: apps/wiki}",
    );
    let discovery = discover_with_owners(&[&charts, &app], Some(THIS_REPO));

    assert_eq!(owner_names(&discovery), ["wiki"]);
    assert!(address_assumption(&[&charts, &app], Some(THIS_REPO)).is_some());
}

#[test]
fn multi_source_application_is_matched_by_repo_url() {
    let sources = |first: &str| {
        format!(
            "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: wiki}}\nspec:\n  project: shop\n  \
             sources:\n  - {{repoURL: '{first}', path: apps/wiki}}\n  - {{repoURL: 'https://charts.example', chart: x}}\n"
        )
    };
    let this_repository = sources("git@github.com:shop/gitops.git");
    let other_repository =
        sources("git@github.com:shop/other.git").replace("name: wiki", "name: theirs");

    assert_eq!(
        owner_names(&discover_with_owners(
            &[&this_repository, &other_repository],
            Some(THIS_REPO)
        )),
        ["wiki"]
    );
}
