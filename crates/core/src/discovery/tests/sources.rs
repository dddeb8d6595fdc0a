//! Whose repository a controller deploys: only objects whose source is this one make roots.

use super::*;

/// The address of this repository.
const HERE: &str = "https://github.com/shop/gitops.git";

/// A `GitRepository` of Flux.
fn source(name: &str, namespace: &str, url: &str) -> String {
    format!(
        "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {{name: {name}, namespace: \
         {namespace}}}\nspec: {{url: '{url}'}}\n---\n"
    )
}

/// A Flux Kustomization of a source.
fn from(name: &str, reference: &str, folder: &str) -> String {
    flux(name, folder, "").replace("{kind: GitRepository, name: flux-system}", reference)
}

/// A component with the cluster, and the overlay that uses it.
const COMPONENT: [(&str, &str); 3] = [
    ("components/mysql/cr.yaml", CR),
    ("components/mysql/kustomization.yaml", "kind: Component\nresources: [cr.yaml]"),
    ("apps/wiki/kustomization.yaml", "components: [../../components/mysql]"),
];

/// The survey of the component, with owners and a remote.
fn surveyed(owners: &[&str], remote: Option<&str>) -> Survey {
    let names: Vec<String> = (0..owners.len()).map(|index| format!("flux/{index}.yaml")).collect();
    let owners = names.iter().zip(owners).map(|(name, text)| (name.as_str(), *text));
    let tree = Tree::of(&COMPONENT.into_iter().chain(owners).collect::<Vec<_>>());
    remote.into_iter().fold(tree, Tree::remote).survey()
}

/// The objects that deploy the only root, by name.
fn owners(survey: &Survey) -> Vec<&str> {
    assert_eq!(roots(survey), "apps/wiki", "{:?}", survey.findings);
    survey.roots[0].owners().map(|owner| owner.object.rsplit(['/', ' ']).next().unwrap()).collect()
}

#[test]
fn another_repository_deploys_nothing_here() {
    let crds = source("crds", "flux-system", "https://github.com/example/gateway-api")
        + &from("crds", "{kind: GitRepository, name: crds}", "''");
    let wiki = flux("wiki", "./apps/wiki", "");
    for remote in [Some(HERE), Some("/srv/gitops"), None] {
        let survey = surveyed(&[&crds, &wiki], remote);
        assert_eq!((owners(&survey), ids(&survey)), (vec!["wiki"], vec![]), "{remote:?}");
    }
    // Where nothing deploys this repository, the cluster has no owner.
    let survey = surveyed(&[&crds], Some(HERE));
    assert_eq!((roots(&survey).as_str(), ids(&survey)), ("apps/wiki", vec!["root-unowned"]));
}

#[test]
fn a_source_is_found_by_name_and_namespace_and_compared_with_the_remotes() {
    let wiki = |reference: &str| from("wiki", reference, "./apps/wiki");
    let objects = source("infra", "team", "ssh://git@GitHub.com/shop/gitops")
        + &source("infra", "other", "https://github.com/example/charts");
    for remote in [HERE, "git@github.com:shop/gitops.git", "https://user:token@github.com:443/shop/gitops/"] {
        let survey = surveyed(&[&objects, &wiki("{kind: GitRepository, name: infra, namespace: team}")], Some(remote));
        assert_eq!((owners(&survey), ids(&survey)), (vec!["wiki"], vec![]), "{remote}");
    }
    let second = from("second", "{kind: GitRepository, name: infra, namespace: other}", "./apps/wiki");
    let first = wiki("{kind: GitRepository, name: infra, namespace: team}");
    assert_eq!(owners(&surveyed(&[&objects, &first, &second], Some(HERE))), ["wiki"]);
}

#[test]
fn a_source_that_cannot_be_compared_counts_and_is_named() {
    let infra = |kind: &str| from("wiki", &format!("{{kind: {kind}, name: infra}}"), "./apps/wiki");
    for (text, why) in [
        (
            infra("GitRepository"),
            "assuming that `GitRepository flux-system/infra` is this repository: this repository does not",
        ),
        (infra("OCIRepository"), "`OCIRepository flux-system/infra` is this repository"),
        (argo("wiki", "{repoURL: 'https://git.example/${ORG}/gitops', path: apps/wiki}"), "does not say its address"),
        (argo("wiki", "{repoURL: 'git@git.internal:shop/gitops', path: apps/wiki}"), "on another host"),
        (
            argo("wiki", "{repoURL: 'https://u:pw@github.com/origin/gitops', path: apps/wiki}"),
            "`https://github.com/origin/",
        ),
    ] {
        let survey = surveyed(&[&text], Some(HERE));
        assert_eq!((owners(&survey), ids(&survey)), (vec!["wiki"], vec!["source-assumed"]));
        assert!(fact(&survey, "source-assumed").contains(why), "{:?}", survey.findings);
        // One source and no remote: there is nothing that it could be taken for instead.
        assert_eq!(ids(&surveyed(&[&text], None)), Vec::<&str>::new());
    }
}

#[test]
fn a_source_that_cannot_be_compared_makes_no_second_root() {
    let unknown = from("all", "{kind: GitRepository, name: other}", "./");
    let component = from("part", "{kind: GitRepository, name: other}", "./components/mysql");
    let wiki = flux("wiki", "./apps/wiki", "");
    assert_eq!(owners(&surveyed(&[&unknown, &component, &wiki], Some(HERE))), ["wiki"]);
    let infra = from("wiki", "{kind: GitRepository, name: infra}", "./apps/wiki");
    assert_eq!(owners(&surveyed(&[&unknown, &component, &infra], None)), ["wiki"]);
}

#[test]
fn a_fork_or_a_mirror_keeps_its_roots() {
    let upstream = "ssh://git@github.com/origin/fleet";
    let bootstrap = source("flux-system", "flux-system", upstream) + &flux("wiki", "./apps/wiki", "");
    let survey = surveyed(&[&bootstrap], Some(HERE));
    assert_eq!((owners(&survey), ids(&survey)), (vec!["wiki"], vec![]));
    let second = source("infra", "flux-system", "https://github.com/origin/fleet.git")
        + &from("second", "{kind: GitRepository, name: infra}", "./apps/wiki");
    assert_eq!(owners(&surveyed(&[&bootstrap, &second], Some(HERE))), ["wiki", "second"]);
    let charts = argo("charts", "{repoURL: 'https://github.com/example/charts', path: .}");
    let app = argo("wiki", "{repoURL: 'https://github.com/origin/fleet', path: apps/wiki}");
    let survey = surveyed(&[&charts, &app], Some(HERE));
    assert_eq!((owners(&survey), ids(&survey)), (vec!["wiki"], vec!["source-assumed"]));
}

#[test]
fn applications_of_several_projects_and_sources_count_by_their_address() {
    let sources = |first: &str| {
        format!(
            "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: wiki}}\nspec:\n  project: shop\n  \
             sources:\n  - {{repoURL: '{first}', path: apps/wiki}}\n  - {{repoURL: 'https://charts.example', chart: x}}\n"
        )
    };
    let ours = sources("git@github.com:shop/gitops.git");
    let theirs = sources("git@github.com:shop/other.git").replace("name: wiki", "name: theirs");
    assert_eq!(owners(&surveyed(&[&ours, &theirs], Some(HERE))), ["wiki"]);
}

#[test]
fn a_hydrator_deploys_its_dry_source_and_may_need_a_second_merge() {
    let app = |branches: &str| {
        let hydrator = format!("sourceHydrator: {{drySource: {{repoURL: '{HERE}', path: apps/wiki}}, {branches}}}");
        argo("wiki", "{}").replace("source: {}", &hydrator)
    };
    let suspended = |branches: &str| {
        let survey = surveyed(&[&app(branches)], Some(HERE));
        assert_eq!(owners(&survey), ["wiki"]);
        survey.roots[0].owner.clone().unwrap().suspended
    };
    assert_eq!(suspended("syncSource: {targetBranch: live, path: wiki}"), None);
    let why = "spec.sourceHydrator: somebody has to merge `next` into `live`";
    let staged = "syncSource: {targetBranch: live, path: wiki}, hydrateTo: {targetBranch: next}";
    assert_eq!(suspended(staged).as_deref(), Some(why));
}

#[test]
fn a_project_that_asks_for_signed_commits_keeps_a_merge_from_being_applied() {
    let project = |name: &str, spec: &str| {
        format!("apiVersion: argoproj.io/v1alpha1\nkind: AppProject\nmetadata: {{name: {name}}}\nspec: {spec}\n---\n")
    };
    let suspended = |project: String| {
        let survey = surveyed(&[&(project + &argo("wiki", "{path: apps/wiki}"))], None);
        survey.roots[0].owner.clone().unwrap().suspended
    };
    let keys = "{signatureKeys: [{keyID: 4AEE18F83AFDEB23}]}";
    let why = "AppProject `default` takes only signed commits, the merge commit too (spec.signatureKeys)";
    assert_eq!(suspended(project("default", keys)).as_deref(), Some(why));
    assert_eq!(suspended(project("other", keys)), None);
    let policies = |mode: &str| format!("{{sourceIntegrity: {{git: {{policies: [{{gpg: {{mode: {mode}}}}}]}}}}}}");
    assert!(suspended(project("default", &policies("strict"))).unwrap().ends_with("(spec.sourceIntegrity)"));
    assert_eq!(suspended(project("default", &policies("none"))), None);
}
