//! Tests for discovering roots and their Flux or Argo CD owners in small in-memory repositories.
//!
//! A root is a folder that is deployed as a unit, and its owner is the object that deploys it.

mod build_inputs;
mod sources;
mod unreadable;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::*;
use crate::failure::{FailureKind, hint_of, kind_of};
use crate::kustomize::files::{Memory, ReadError};
use crate::kustomize::restrict::Restrictor;

const CLUSTER: &str =
    "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: cluster1}\n";

/// A tree in memory with symbolic links and submodules.
#[derive(Default)]
struct TestRepo {
    files: Memory,
    links: BTreeMap<String, Entry>,
    /// The addresses of the repository.
    remotes: Vec<String>,
}

impl Files for TestRepo {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        let is_in_submodule = |(submodule, entry): (&String, &Entry)| {
            *entry == Entry::Submodule && path.starts_with(&format!("{submodule}/"))
        };
        match self.links.get(path) {
            Some(link) => Ok(Some(link.clone())),
            None if self.links.iter().any(is_in_submodule) => Err(ReadError {
                path: path.to_owned(),
                reason: "in a submodule".to_owned(),
            }),
            None => self.files.entry(path),
        }
    }

    fn read(&self, path: &str) -> Result<Arc<[u8]>, ReadError> {
        self.files.read(path)
    }

    fn list(&self, path: &str) -> Result<Vec<(String, Entry)>, ReadError> {
        self.files.list(path)
    }
}

impl TestRepo {
    fn new(files: &[(&str, &str)]) -> Self {
        let files = files
            .iter()
            .map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec()));
        Self {
            files: Memory(files.collect()),
            ..Self::default()
        }
    }

    fn with_link(mut self, path: &str, target: &str) -> Self {
        self.links.insert(
            path.to_owned(),
            Entry::Link {
                target: target.to_owned(),
            },
        );
        self
    }

    /// Adds or replaces a file.
    fn write(&mut self, path: &str, bytes: Vec<u8>) {
        self.files.0.insert(path.to_owned(), bytes);
    }

    /// Adds a Git remote.
    fn with_remote(mut self, address: &str) -> Self {
        self.remotes.push(address.to_owned());
        self
    }

    fn paths(&self) -> Vec<(String, Entry)> {
        let files = self
            .files
            .0
            .keys()
            .map(|path| (path.clone(), Entry::File { id: None }));
        files.chain(self.links.clone()).collect()
    }

    fn discover(&self) -> RepoDiscovery {
        discover(self, &self.paths(), &self.remotes).unwrap()
    }

    fn root_at(&self, root: &str) -> Result<Root, anyhow::Error> {
        find_root_at(self, &self.paths(), &self.remotes, &path(root))
    }

    /// Returns the build inputs of `root`, separated by spaces.
    fn build_inputs(&self, root: &str) -> String {
        let needed = list_build_inputs(self, &path(root)).unwrap();
        needed
            .iter()
            .map(RepoPath::as_str)
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Returns the message with which listing the build inputs of `root` is refused.
    fn build_inputs_error(&self, root: &str) -> String {
        let error = list_build_inputs(self, &path(root)).unwrap_err();
        assert_eq!(kind_of(&error), FailureKind::Refused, "{error:#}");
        format!("{error:#}")
    }
}

fn path(text: &str) -> RepoPath {
    RepoPath::parse(text).unwrap()
}

/// Returns the paths of the roots, separated by spaces. Roots without a kustomization are in
/// brackets.
fn root_paths(discovery: &RepoDiscovery) -> String {
    let name = |root: &Root| match root.kustomization {
        Some(_) => root.path.to_string(),
        None => format!("[{}]", root.path),
    };
    discovery
        .roots
        .iter()
        .map(name)
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the paths of the roots without an owner.
fn unowned_root_paths(discovery: &RepoDiscovery) -> String {
    let roots = discovery.roots.iter().filter(|root| root.owner.is_none());
    roots
        .map(|root| root.path.to_string())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the message of the finding with this id.
fn finding_message<'a>(discovery: &'a RepoDiscovery, id: &str) -> &'a str {
    let finding = discovery.findings.iter().find(|finding| finding.id == id);
    &finding
        .unwrap_or_else(|| panic!("no `{id}` in {:?}", discovery.findings))
        .message
}

fn finding_ids(discovery: &RepoDiscovery) -> Vec<&'static str> {
    discovery
        .findings
        .iter()
        .map(|finding| finding.id)
        .collect()
}

/// A Flux Kustomization that deploys `folder` of this repository.
fn flux(name: &str, folder: &str) -> String {
    flux_with_spec(name, folder, "")
}

/// Like [`flux`], with further YAML lines in `spec`, each indented by two spaces.
fn flux_with_spec(name: &str, folder: &str, extra_spec: &str) -> String {
    format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}, namespace: \
         flux-system}}\nspec:\n  path: {folder}\n  sourceRef: {{kind: GitRepository, name: flux-system}}\n{extra_spec}"
    )
}

/// An Argo CD Application with `source` fields.
fn argo(name: &str, source: &str) -> String {
    format!(
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {{name: {name}, namespace: argocd}}\nspec:\n  \
         destination: {{namespace: pxc}}\n  syncPolicy: {{automated: {{}}}}\n  source: {source}\n"
    )
}

#[test]
fn overlay_deployed_by_flux_is_the_only_root() {
    let extra_spec = "  targetNamespace: pxc\n  postBuild: {substitute: {size: '3'}, substituteFrom: [{kind: ConfigMap, \
                name: vars}]}\n  patches: [{patch: '- {op: remove, path: /spec/backup}', target: {kind: \
                PerconaXtraDBCluster}}]\n";
    let discovery = TestRepo::new(&[
        (
            "clusters/prod/apps.yaml",
            &format!(
                "# apps\n---\n{}",
                flux_with_spec("pxc", "./apps/prod/", extra_spec)
            ),
        ),
        ("apps/base/cr.yaml", CLUSTER),
        ("apps/base/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/prod/kustomization.yaml", "resources: [../base]"),
        ("apps/dev/kustomization.yaml", "resources: [../base]"),
        (
            "apps/other/kustomization.yaml",
            "resources: [deployment.yaml]",
        ),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "apps/prod");
    assert_eq!(finding_ids(&discovery), ["root-left-out"]);

    let root = &discovery.roots[0];
    let owner = root.owner.clone().unwrap();
    assert_eq!(root.restrictor, Restrictor::None);
    assert_eq!(
        (owner.display_name.as_str(), owner.namespace.as_deref()),
        ("Kustomization flux-system/pxc", Some("pxc"))
    );

    let transforms: Vec<_> = owner
        .transforms
        .iter()
        .map(|transform| (transform.field.as_str(), transform.effect))
        .collect();
    assert_eq!(
        transforms,
        [("spec.patches[0]", TransformEffect::BackupBlock)]
    );

    let substitution = owner.substitution.unwrap();
    assert!(substitution.variables["size"] == "3" && substitution.sources == ["ConfigMap/vars"]);
}

#[test]
fn argo_applications_in_lists_with_several_sources_deploy_their_paths() {
    let list = "apiVersion: v1\nkind: List\nitems:\n- apiVersion: argoproj.io/v1alpha1\n  kind: Application\n  \
                metadata: {name: a}\n  spec: {sources: [{chart: x}, {path: /a}, {path: b/, kustomize: {namePrefix: \
                x-}}]}\n";
    let discovery = TestRepo::new(&[
        ("apps.yaml", list),
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("a/kustomization.yml", "Resources: [../base/]"),
        ("b/Kustomization", "bases: [../base]"),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "a b");
    let owner = discovery.roots[1].owner.clone().unwrap();
    assert_eq!(discovery.roots[1].restrictor, Restrictor::RootOnly);
    assert_eq!(owner.display_name, "Application a");
    assert_eq!(
        owner.suspension_reason.as_deref(),
        Some("spec.syncPolicy.automated is not set")
    );
    assert_eq!(
        owner.transforms[0].field,
        "spec.sources[2].kustomize.namePrefix"
    );
    assert_eq!(owner.transforms[0].effect, TransformEffect::Names);
}

#[test]
fn an_app_of_apps_is_followed_to_the_folder_that_holds_the_cluster() {
    let discovery = TestRepo::new(&[
        ("bootstrap/root.yaml", &argo("root", "{path: apps}")),
        ("apps/pxc.yaml", &argo("pxc", "{path: pxc}")),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "pxc");
    assert_eq!(
        discovery.roots[0].owner.as_ref().unwrap().display_name,
        "Application argocd/pxc"
    );
}

#[test]
fn top_level_kustomization_is_the_root_if_there_is_no_owner() {
    let discovery = TestRepo::new(&[
        ("base/cr.yaml", CLUSTER),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("prod/kustomization.yaml", "resources: [../mid]"),
        ("mid/kustomization.yaml", "components: [../part]"),
        (
            "part/kustomization.yaml",
            "kind: Component\nresources: [../base]",
        ),
        (
            "unused/kustomization.yaml",
            "kind: Component\nresources: [../base]",
        ),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "prod");
    assert_eq!(unowned_root_paths(&discovery), "prod");
    assert_eq!(finding_ids(&discovery), ["root-unowned"]);
}

#[test]
fn a_plain_folder_lists_what_flux_applies_there() {
    let tree = TestRepo::new(&[
        (
            "flux.yaml",
            &flux_with_spec("pxc", "./apps", "  suspend: true\n"),
        ),
        ("apps/pxc/cr.yaml", CLUSTER),
        ("apps/pxc/secret.yml", "kind: Secret"),
        ("apps/pxc/notes.txt", "x"),
        ("apps/pxc/values.json", "{}"),
        ("apps/web/kustomization.yaml", "resources: [a.yaml]"),
        ("apps/web/a.yaml", "kind: Service"),
        ("apps/.sops.yaml", "x: 1"),
    ]);

    let discovery = tree.discover();
    assert_eq!(root_paths(&discovery), "[apps]");
    let root = &discovery.roots[0];
    assert_eq!(
        root.manifests,
        [
            path("apps/pxc/cr.yaml"),
            path("apps/pxc/secret.yml"),
            path("apps/web")
        ]
    );
    assert_eq!(
        root.owner.as_ref().unwrap().suspension_reason.as_deref(),
        Some("spec.suspend: true")
    );
    assert_eq!(
        root.missing_kustomization_error()
            .unwrap()
            .hint_text()
            .as_deref(),
        Some("--create-kustomization")
    );
}

#[test]
fn a_kustomization_inside_a_folder_that_flux_generates_is_the_root() {
    let tree = TestRepo::new(&[
        ("flux.yaml", &flux("all", "./")),
        ("apps/pxc/cr.yaml", CLUSTER),
        ("apps/pxc/kustomization.yaml", "resources: [cr.yaml]"),
        (
            "apps/pxc/inner/kustomization.yaml",
            "resources: [../cr.yaml]",
        ),
    ]);

    let discovery = tree.discover();
    assert_eq!(root_paths(&discovery), "apps/pxc");
    assert_eq!(discovery.roots[0].restrictor, Restrictor::None);
    assert_eq!(tree.root_at("apps/pxc").unwrap(), discovery.roots[0]);
}

#[test]
fn argo_reads_subfolders_only_with_recurse() {
    let discover_with_recurse = |recurse: &str| {
        TestRepo::new(&[
            (
                "app.yaml",
                &argo(
                    "pxc",
                    &format!("{{path: apps, directory: {{recurse: {recurse}}}}}"),
                ),
            ),
            (
                "apps/cr.json",
                "{\"apiVersion\": \"pxc.percona.com/v1\", \"kind\": \"PerconaXtraDBCluster\"}",
            ),
            ("apps/skip.yaml", "# +argocd:skip-file-rendering\n"),
            ("apps/below/secret.yaml", "kind: Secret"),
        ])
        .discover()
    };

    assert_eq!(
        discover_with_recurse("false").roots[0].manifests,
        [path("apps/cr.json")]
    );
    assert_eq!(
        discover_with_recurse("true").roots[0].manifests,
        [path("apps/below/secret.yaml"), path("apps/cr.json")]
    );
    assert!(!unowned_root_paths(&discover_with_recurse("true")).contains("apps"));
}

#[test]
fn generated_paths_are_reported_only_if_a_root_has_no_owner() {
    let set = "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nspec: {template: {spec: {source: {path: \
               '{{path}}'}}}}\n";
    let template =
        "apiVersion: argoproj.io/v1alpha1\nkind: Application\n{{- if x }}\nspec:\n{{ end }}\n";
    let rest = [
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let mut files = vec![("set.yaml", set), ("chart/app.yaml", template)];
    files.extend(rest);
    let discovery = TestRepo::new(&files).discover();

    assert_eq!(finding_ids(&discovery), ["root-unowned", "owner-generated"]);
    assert!(
        discovery.findings[1]
            .message
            .contains("`chart/app.yaml`, `set.yaml`"),
        "{}",
        discovery.findings[1].message
    );

    let owner = argo("pxc", "{path: pxc}");
    files.push(("owner.yaml", &owner));
    assert!(TestRepo::new(&files).discover().findings.is_empty());
}

#[test]
fn two_objects_on_one_folder_are_one_root_and_a_warning() {
    let discovery = TestRepo::new(&[
        ("one.yaml", &argo("one", "{path: pxc}")),
        ("two.yaml", &flux("two", "pxc")),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .discover();

    assert_eq!(root_paths(&discovery), "pxc");
    assert_eq!(finding_ids(&discovery), ["root-shared"]);
    assert_eq!(discovery.roots[0].owners().count(), 2);
    assert_eq!(discovery.roots[0].restrictor, Restrictor::None);
}

#[test]
fn a_cluster_beside_a_broken_kustomization_is_left_out_with_the_reason() {
    let broken = [
        ("a/cr.yaml", CLUSTER),
        ("a/kustomization.yaml", "resources: [cr.yaml"),
    ];
    let valid = [
        ("b/cr.yaml", CLUSTER),
        ("b/kustomization.yaml", "resources: [cr.yaml]"),
    ];
    let discovery = TestRepo::new(&[broken, valid].concat()).discover();

    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("b", vec!["root-unowned", "kustomization-unreadable"])
    );
    assert_eq!(root_paths(&TestRepo::new(&broken).discover()), "");
}

#[test]
fn a_cluster_that_nothing_includes_is_a_plain_root_only_when_there_is_no_other() {
    let mut files = vec![("deploy/cr.yaml", CLUSTER)];
    let discovery = TestRepo::new(&files).discover();
    assert_eq!(
        (root_paths(&discovery).as_str(), finding_ids(&discovery)),
        ("[deploy]", vec!["cluster-unreached"])
    );

    files.extend([
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ]);
    assert_eq!(root_paths(&TestRepo::new(&files).discover()), "pxc");
}

#[test]
fn effect_of_a_flux_component_depends_on_its_files() {
    let discovery = TestRepo::new(&[
        (
            "flux.yaml",
            &flux_with_spec(
                "pxc",
                "pxc",
                "  components: [../labels, ../backup, ../missing]\n",
            ),
        ),
        ("pxc/cr.yaml", CLUSTER),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        (
            "labels/kustomization.yaml",
            "kind: Component\nlabels: [{pairs: {a: b}}]",
        ),
        (
            "backup/kustomization.yaml",
            "kind: Component\npatches: [{path: p.yaml}]",
        ),
        ("backup/p.yaml", "- {op: remove, path: /spec/backup/pitr}"),
    ])
    .discover();

    let effects: Vec<_> = discovery.roots[0]
        .owner
        .as_ref()
        .unwrap()
        .transforms
        .iter()
        .map(|transform| transform.effect)
        .collect();

    assert_eq!(
        effects,
        [
            TransformEffect::Other,       // labels
            TransformEffect::BackupBlock, // backup
            TransformEffect::BackupBlock  // missing: assume the worst
        ]
    );
}

#[test]
fn incidents_are_found_by_name_and_marker() {
    let discovery = TestRepo::new(&[
        (
            "pxc/recovery/minio-a-1122/incident.yaml",
            "apiVersion: leeward/v1\nkind: Incident\n",
        ),
        ("pxc/recovery/other/incident.yaml", "apiVersion: other/v1\n"),
        ("docs/incident.yaml", "apiVersion: leeward/v1\n"),
    ])
    .discover();

    assert_eq!(discovery.incidents.len(), 1);
    assert_eq!(discovery.incidents[0].root, path("pxc"));
}

#[test]
fn flux_variables_come_from_the_nearest_config_map_and_never_from_a_secret() {
    let extra_spec = "  postBuild: {substitute: {A: in-place}, substituteFrom: [{kind: ConfigMap, name: vars}, {kind: Secret, name: \
                keys}, {kind: ConfigMap, name: gone}]}\n";
    let vars = |value: &str| {
        format!(
            "kind: ConfigMap\napiVersion: v1\nmetadata: {{name: vars}}\ndata: {{A: x, B: {value}, C: y}}\n"
        )
    };
    let keys = "kind: Secret\napiVersion: v1\nmetadata: {name: keys}\nstringData: {C: 'ENC[x]'}\n";
    let discovery = TestRepo::new(&[
        ("prod/flux.yaml", &flux_with_spec("pxc", "apps", extra_spec)),
        ("prod/vars.yaml", &vars("prod")),
        ("test/vars.yaml", &vars("test")),
        ("keys.yaml", keys),
        ("apps/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/cr.yaml", CLUSTER),
    ])
    .discover();

    let substitution = discovery.roots[0]
        .owner
        .clone()
        .unwrap()
        .substitution
        .unwrap();
    let known: Vec<_> = substitution
        .variables
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();

    // The inline `A` wins. The Secret overrides `C`, so its value is unknown.
    assert_eq!(known, ["A=in-place", "B=prod"]);
    assert_eq!(substitution.sources, ["Secret/keys", "ConfigMap/gone"]);
}

#[test]
fn argo_directory_settings_override_a_kustomization() {
    let root_for = |source: &str| {
        let app = argo("pxc", source);
        let tree = [
            ("app.yaml", app.as_str()),
            ("a/cr.yaml", CLUSTER),
            ("a/kustomization.yaml", "resources: [cr.yaml]"),
        ];
        TestRepo::new(&tree).discover().roots.remove(0)
    };

    // `recurse` makes Argo CD ignore the kustomization. The hint lists the applied files.
    let forced_plain = root_for("{path: a, directory: {recurse: true}}");
    assert_eq!(
        (
            forced_plain.kustomization.clone(),
            forced_plain.forced_plain_by.as_deref()
        ),
        (None, Some("spec.source.directory"))
    );

    let hint = |root: &Root| {
        root.missing_kustomization_error()
            .unwrap()
            .hint_text()
            .unwrap()
    };

    assert!(
        hint(&forced_plain).ends_with(r#"in `a` that says only `resources: ["cr.yaml"]`"#),
        "{}",
        hint(&forced_plain)
    );

    // With Jsonnet, the applied files are not known, so the hint cannot list them.
    let app = argo("pxc", "{path: a, directory: {recurse: true}}");
    let with_jsonnet = TestRepo::new(&[
        ("app.yaml", &app),
        ("a/cr.yaml", CLUSTER),
        ("a/b/dashboards.jsonnet", "{}"),
    ])
    .discover()
    .roots
    .remove(0);

    for ambiguous in [
        root_for("{path: a, directory: {jsonnet: {libs: [lib]}}}"),
        with_jsonnet,
    ] {
        assert!(
            hint(&ambiguous).ends_with("lists all that is applied from there today"),
            "{}",
            hint(&ambiguous)
        );
    }

    // The default value has no effect.
    let built = root_for("{path: a, directory: {recurse: false}}");
    assert!(built.missing_kustomization_error().is_none() && built.owner.is_some());
}

#[test]
fn argo_dry_source_is_a_root_and_argocd_cm_sets_its_load_restrictor() {
    let app = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: pxc}\nspec:\n  sourceHydrator:\n    \
               drySource: {path: a}\n    syncSource: {targetBranch: env/prod, path: a}\n    hydrateTo: {targetBranch: next}\n";
    let settings = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: argocd-cm}\ndata: {kustomize.buildOptions: \
                    --enable-helm --load-restrictor LoadRestrictionsNone}\n";
    let files = [
        ("app.yaml", app),
        ("a/kustomization.yaml", "resources: [../cr.yaml]"),
        ("cr.yaml", CLUSTER),
    ];
    let root = TestRepo::new(&files).discover().roots.remove(0);

    assert_eq!(
        (root.path.as_str(), root.restrictor),
        ("a", Restrictor::RootOnly)
    );

    let suspended = root.owner.unwrap().suspension_reason.unwrap();
    assert!(
        suspended.starts_with("spec.sourceHydrator: "),
        "{suspended}"
    );

    let root = TestRepo::new(&[&files[..], &[("cm.yaml", settings)]].concat())
        .discover()
        .roots
        .remove(0);
    assert_eq!(root.restrictor, Restrictor::None);
}
