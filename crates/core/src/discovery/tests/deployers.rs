//! Tests the list of owners on their sites, and what it says about files that no owner builds.

use std::collections::BTreeSet;

use super::*;
use crate::preview::RootChange;
use crate::preview::changed_roots::{
    ChangedRoot, check_deleted_owners, check_generated_applications, check_owner_pairs,
    check_unsettled_sets, pair_owners,
};

pub(super) const WEB: &str = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\n";
const READS_SETTINGS: &str = "  postBuild: {substituteFrom: [{kind: ConfigMap, name: settings}]}\n";

impl TestRepo {
    pub(super) fn deployers(&self) -> Deployers {
        let paths = self.paths();
        let tree = IndexedTree::read(self, &paths, &self.remotes).unwrap();
        tree.deployers().unwrap()
    }

    /// Classifies a file that the kustomizations in `readers` read.
    fn classify(&self, file: &str, readers: &[&str]) -> Option<UnownedFile> {
        let readers = readers.iter().map(|folder| path(folder)).collect();
        (self
            .deployers()
            .classify_unowned(self, &path(file), &readers))
        .unwrap()
    }
}

pub(super) fn application_set(generator: &str, folder: &str) -> String {
    format!(
        "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {{name: apps, namespace: argocd}}\n\
         spec:\n  generators: [{generator}]\n  template:\n    metadata: {{name: '{{{{name}}}}'}}\n    spec:\n      \
         source: {{path: '{folder}'}}\n      destination: {{name: in-cluster, namespace: 'team-{{{{name}}}}'}}\n"
    )
}

/// Two sites that deploy `web` under one name, each with a generated `ConfigMap` of its own.
fn two_sites(west_size: &str) -> TestRepo {
    let mut repo = TestRepo::new(&[
        ("web/kustomization.yaml", "resources: [web.yaml]"),
        ("web/web.yaml", WEB),
        ("shared/kustomization.yaml", "resources: [web.yaml]"),
        (
            "shared/web.yaml",
            &flux_with_spec("web", "web", READS_SETTINGS),
        ),
    ]);
    for (site, size) in [("east", "1"), ("west", west_size)] {
        let kustomization = format!(
            "resources: [sync.yaml, ../../shared]\ngeneratorOptions: {{disableNameSuffixHash: true}}\n\
             configMapGenerator: [{{name: settings, namespace: flux-system, literals: [SIZE={size}]}}]"
        );
        let folder = format!("sites/{site}");
        repo.write(
            &format!("{folder}/kustomization.yaml"),
            kustomization.into(),
        );
        repo.write(
            &format!("{folder}/sync.yaml"),
            flux("flux-system", &folder).into(),
        );
    }
    repo
}

fn size(entry: &SiteOwner) -> &str {
    &entry.owner.substitution.as_ref().unwrap().variables["SIZE"]
}

#[test]
fn each_site_has_its_own_owner_with_the_variables_that_the_site_builds() {
    let deployers = two_sites("2").deployers();

    let owners = deployers.owners(&path("web"));
    let sites: Vec<_> = (owners.iter())
        .map(|entry| (entry.site.to_string(), size(entry)))
        .collect();
    assert_eq!(
        sites,
        [
            ("from `sites/east`".to_owned(), "1"),
            ("from `sites/west`".to_owned(), "2")
        ]
    );
    let bootstrap = deployers.bootstrap_owner(&owners[1].site).unwrap();
    assert_eq!(bootstrap["spec"]["path"], "sites/west");
}

#[test]
fn owners_of_one_name_are_paired_by_their_site() {
    let base = two_sites("2").deployers();
    let head = two_sites("3").deployers();
    let old: Vec<_> = base.owners(&path("web")).iter().rev().collect();
    let new: Vec<_> = head.owners(&path("web")).iter().collect();

    let sizes: Vec<_> = pair_owners(&old, &new)
        .iter()
        .map(|pair| (pair.before.map(size), pair.after.map(size)))
        .collect();

    assert_eq!(sizes, [(Some("1"), Some("1")), (Some("2"), Some("3"))]);
}

#[test]
fn a_generated_application_owns_its_folder_and_gives_the_namespace() {
    let set = application_set("{list: {elements: [{name: shop}]}}", "apps/{{name}}");
    let discovery = TestRepo::new(&[
        ("argocd/apps.yaml", &set),
        ("apps/shop/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/shop/cr.yaml", CLUSTER),
    ])
    .discover();

    let owner = discovery.roots[0].owner.as_ref().unwrap();
    assert_eq!(owner.display_name, "Application argocd/shop");
    assert_eq!(owner.namespace.as_deref(), Some("team-shop"));
}

#[test]
fn a_manifest_is_undeployed_only_if_every_owner_was_followed() {
    let with_owner = |owner: &str| {
        TestRepo::new(&[
            ("argocd/apps.yaml", owner),
            ("apps/shop/kustomization.yaml", "resources: [web.yaml]"),
            ("apps/shop/web.yaml", WEB),
            ("apps/shop/unlisted.yaml", WEB),
            ("plain/web.yaml", WEB),
            ("ci/pipeline.yaml", "jobs: {}"),
        ])
    };

    let followed = with_owner(&argo("other", "{path: other}"));
    assert_eq!(
        followed.classify("apps/shop/web.yaml", &["apps/shop"]),
        None
    );

    let unfollowed = with_owner(&application_set("{scmProvider: {}}", "apps/{{name}}"));
    let source = |file: &str, readers: &[&str]| match unfollowed.classify(file, readers)? {
        UnownedFile::Unsure { source, reason } => {
            assert!(reason.contains("argocd/apps.yaml"), "{reason}");
            source
        }
        other => panic!("{other:?}"),
    };
    assert_eq!(
        source("apps/shop/web.yaml", &["apps/shop"]),
        Some(path("apps/shop"))
    );
    assert_eq!(source("plain/web.yaml", &[]), Some(path("plain/web.yaml")));
    assert_eq!(source("apps/shop/unlisted.yaml", &[]), None);
    assert_eq!(source("ci/pipeline.yaml", &[]), None);
}

#[test]
fn the_entry_point_of_a_site_and_the_values_of_a_chart_are_deployed() {
    let application = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: cache}\n\
        spec: {sources: [{chart: cache, helm: {valueFiles: [$git/values/cache.yaml]}}, {ref: git}, {path: chart}]}\n";
    let repo = TestRepo::new(&[
        ("argocd/cache.yaml", application),
        ("values/cache.yaml", "replicas: 3"),
        ("chart/Chart.yaml", "name: own"),
    ]);
    let owners = BTreeSet::from(["Application cache".to_owned()]);

    let source = path("argocd/cache.yaml");
    assert_eq!(
        repo.classify("argocd/cache.yaml", &[]),
        Some(UnownedFile::Bootstrap { source })
    );
    assert_eq!(
        repo.classify("chart/Chart.yaml", &[]),
        Some(UnownedFile::Chart {
            owners: owners.clone()
        })
    );
    assert_eq!(
        repo.classify("values/cache.yaml", &[]),
        Some(UnownedFile::Values { owners })
    );
}

#[test]
fn an_owner_that_its_site_leaves_out_deploys_nothing() {
    let with_resources = |resources: &str| {
        let repo = TestRepo::new(&[
            ("cluster/apps.yaml", &flux("apps", "apps")),
            (
                "apps/kustomization.yaml",
                &format!("resources: {resources}"),
            ),
            ("apps/web/owner.yaml", &flux("web", "apps/web/app")),
            ("apps/web/app/web.yaml", WEB),
        ]);
        repo.deployers().is_dormant(&path("apps/web/app"))
    };

    assert!(!with_resources("[web/owner.yaml]"));
    assert!(with_resources("[]"));
}

#[test]
fn an_application_that_is_commented_out_deploys_nothing() {
    let mut repo = TestRepo::new(&[
        ("root.yaml", &argo("root", "{path: apps}")),
        ("apps/kustomization.yaml", "resources: [] # web.yaml"),
        ("apps/web.yaml", &argo("web", "{path: web}")),
        ("web/web.yaml", WEB),
    ]);

    let with_root = repo.deployers();
    assert!(with_root.is_dormant(&path("web")));

    // Before `root` existed, it did not apply `web` either, so adding it deletes nothing.
    repo.files.0.remove("root.yaml");
    assert!(repo.deployers().is_dormant_in(&path("web"), &with_root));
}

/// Returns a site whose owner `root` applies `resources`. The file `owners/web.yaml` has the owner of
/// `web`.
fn site_with_resources(resources: &str) -> TestRepo {
    TestRepo::new(&[
        ("root.yaml", &argo("root", "{path: site}")),
        (
            "site/kustomization.yaml",
            &format!("resources: {resources}"),
        ),
        ("owners/web.yaml", &argo("web", "{path: web}")),
        ("web/web.yaml", WEB),
    ])
}

#[test]
fn an_owner_is_detached_only_from_a_site_that_stays() {
    let is_detached = |repo: &TestRepo, other: &TestRepo| {
        let deployers = repo.deployers();
        deployers.is_detached(&deployers.owners(&path("web"))[0], &other.deployers())
    };
    let included = site_with_resources("[../owners/web.yaml]");
    let mut left_out = site_with_resources("[]");

    assert!(is_detached(&left_out, &included));
    assert!(!is_detached(&included, &left_out));
    assert!(!is_detached(&left_out, &left_out));

    // A new site takes over an owner that was applied by hand.
    left_out.files.0.remove("root.yaml");
    assert!(!is_detached(&left_out, &included));
}

/// Returns the owners of a repository with the folders `east` and `west`, and the given set.
fn with_set(set: &str) -> Deployers {
    let files = [
        ("set.yaml", set),
        ("east/web.yaml", WEB),
        ("west/web.yaml", WEB),
    ];
    TestRepo::new(&files).deployers()
}

/// Returns the ids of the findings about the set and the owners of `east`.
fn compare_sets(base: &str, head: &str) -> Vec<&'static str> {
    let (base, head) = (with_set(base), with_set(head));
    let [old, new] = [&base, &head].map(|side| Vec::from_iter(side.owners(&path("east"))));
    let pairs = pair_owners(&old, &new);

    let mut findings = check_unsettled_sets(&base, &head);
    findings.extend(check_owner_pairs(&path("east"), &pairs, |_| None));
    findings.extend(check_generated_applications(&base, &head, &BTreeSet::new()));
    findings.iter().map(|finding| finding.id).collect()
}

#[test]
fn a_change_to_an_unsettled_set_has_an_unknown_effect() {
    let set = application_set("clusters: {}", "{{name}}");
    let edited = set.replace("team-", "shop-");
    let labelled = set.replace("namespace: argocd", "namespace: argocd, labels: {a: b}");

    assert_eq!(compare_sets(&set, &edited), ["root-unsure"]);
    assert_eq!(compare_sets(&set, ""), ["root-unsure"]);
    assert_eq!(compare_sets("", &set), ["root-unsure"]);
    assert_eq!(compare_sets(&set, &labelled), [""; 0]);
}

#[test]
fn a_name_that_becomes_unknown_is_not_called_a_deletion() {
    let set = application_set("list: {elements: [{name: east}]}", "east");
    let unknown = set.replace("name: '{{name}}'", "name: '{{unset}}'");

    assert_eq!(compare_sets(&set, &unknown), ["root-unsure"]);
}

#[test]
fn a_set_deletes_an_application_that_it_no_longer_generates() {
    let set = application_set("list: {elements: [{name: cache}]}", "")
        .replace("path: ''", "chart: redis");
    let renamed = set.replace("name: cache", "name: queue");

    assert_eq!(compare_sets(&set, &set), [""; 0]);
    assert_eq!(compare_sets(&set, &renamed), ["owner-leaves"]);
}

#[test]
fn an_owner_that_leaves_git_is_reported_if_it_deletes_its_objects() {
    let count_warnings = |before: &str, after: &str| {
        check_deleted_owners(&[&changed_root(before, after)], &BTreeSet::new()).len()
    };
    let set = application_set("clusters: {}", "web");
    let preserving = format!("{set}  syncPolicy: {{preserveResourcesOnDeletion: true}}\n");

    assert_eq!(count_warnings(&set, ""), 1);
    assert_eq!(
        count_warnings(&set, &set.replace("name: apps", "name: sites")),
        1
    );
    assert_eq!(count_warnings(&set, &preserving), 0);
    assert_eq!(count_warnings(&preserving, ""), 0);
    assert_eq!(count_warnings(&argo("web", "{path: web}"), ""), 0);
    assert_eq!(count_warnings(WEB, ""), 0);

    // An Application without a finalizer leaves the set that it has applied in the cluster.
    let orphaned = ChangedRoot {
        is_deployed: false,
        owner_before: Some(serde_json::json!({"kind": "Application"})),
        ..changed_root(&set, "")
    };
    assert_eq!(check_deleted_owners(&[&orphaned], &BTreeSet::new()), []);
}

/// Returns a root with the objects of these two texts.
fn changed_root(before: &str, after: &str) -> ChangedRoot {
    let built = RootChange {
        path: path("owners"),
        before: rendering::parse_objects(before),
        after: rendering::parse_objects(after),
        in_base: true,
        in_head: true,
    };
    let root = Some(Root::default());
    ChangedRoot::new(root.clone(), root, built, Vec::new()).unwrap()
}

#[test]
fn an_unsettled_set_of_charts_is_unsure_only_if_its_names_may_change() {
    let set = application_set("clusters: {}", "").replace("path: ''", "chart: redis");
    let narrowed = set.replace(
        "clusters: {}",
        "clusters: {selector: {matchLabels: {a: b}}}",
    );
    let settled = set.replace("clusters: {}", "list: {elements: [{name: east}]}");

    assert_eq!(compare_sets(&set, &narrowed), ["root-unsure"]);
    assert_eq!(compare_sets(&settled, &set), ["root-unsure"]);
    assert_eq!(compare_sets(&set, &set.replace("redis", "valkey")), [""; 0]);
    assert_eq!(compare_sets("", &set), [""; 0]);
}

#[test]
fn the_set_whose_path_fits_is_named_as_the_possible_owner() {
    let repo = TestRepo::new(&[
        (
            "a.yaml",
            &application_set("clusters: {}", "stages/{{name}}"),
        ),
        ("b.yaml", &application_set("clusters: {}", "sites/{{name}}")),
        ("sites/east/web.yaml", WEB),
    ]);

    let Some(UnownedFile::Unsure { reason, .. }) = repo.classify("sites/east/web.yaml", &[]) else {
        panic!("the file may be deployed");
    };
    assert!(reason.contains("`b.yaml`"), "{reason}");
}
