//! The survey over small trees in memory.

mod closure;
mod sources;
mod unreadable;

use std::collections::BTreeMap;
use std::sync::Arc;

use super::*;
use crate::failure::{Kind as Failed, hint_of, kind_of};
use crate::kustomize::files::{Memory, ReadError};
use crate::kustomize::restrict::Restrictor;

const CR: &str = "apiVersion: pxc.percona.com/v1\nkind: PerconaXtraDBCluster\nmetadata: {name: cluster1}\n";

/// A tree in memory with symbolic links and submodules.
#[derive(Default)]
struct Tree {
    files: Memory,
    links: BTreeMap<String, Entry>,
    /// The addresses of the repository.
    remotes: Vec<String>,
}

impl Files for Tree {
    fn entry(&self, path: &str) -> Result<Option<Entry>, ReadError> {
        let is_in_submodule =
            |(at, entry): (&String, &Entry)| *entry == Entry::Submodule && path.starts_with(&format!("{at}/"));
        match self.links.get(path) {
            Some(link) => Ok(Some(link.clone())),
            None if self.links.iter().any(is_in_submodule) => {
                Err(ReadError { path: path.to_owned(), reason: "in a submodule".to_owned() })
            }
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

impl Tree {
    fn of(files: &[(&str, &str)]) -> Self {
        let files = files.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec()));
        Self { files: Memory(files.collect()), ..Self::default() }
    }

    fn link(mut self, path: &str, target: &str) -> Self {
        self.links.insert(path.to_owned(), Entry::Link { target: target.to_owned() });
        self
    }

    /// The tree of a repository with a remote.
    fn remote(mut self, address: &str) -> Self {
        self.remotes.push(address.to_owned());
        self
    }

    fn paths(&self) -> Vec<(String, Entry)> {
        let files = self.files.0.keys().map(|path| (path.clone(), Entry::File { id: None }));
        files.chain(self.links.clone()).collect()
    }

    fn survey(&self) -> Survey {
        survey(self, &self.paths(), &self.remotes).unwrap()
    }

    /// The root that a person names.
    fn named(&self, root: &str) -> Result<Root, anyhow::Error> {
        named_root(self, &self.paths(), &self.remotes, &path(root))
    }

    /// The closure of a root as text.
    fn closure(&self, root: &str) -> String {
        let needed = closure(self, &path(root)).unwrap();
        needed.iter().map(RepoPath::as_str).collect::<Vec<_>>().join(" ")
    }

    fn refusal(&self, root: &str) -> String {
        let error = closure(self, &path(root)).unwrap_err();
        assert_eq!(kind_of(&error), Failed::Refused, "{error:#}");
        format!("{error:#}")
    }
}

fn path(text: &str) -> RepoPath {
    RepoPath::parse(text).unwrap()
}

/// The paths of the roots, those without a kustomization in brackets.
fn roots(survey: &Survey) -> String {
    let name = |root: &Root| match root.kustomization {
        Some(_) => root.path.to_string(),
        None => format!("[{}]", root.path),
    };
    survey.roots.iter().map(name).collect::<Vec<_>>().join(" ")
}

/// The roots that no controller's object names.
fn by_nobody(survey: &Survey) -> String {
    let roots = survey.roots.iter().filter(|root| root.owner.is_none());
    roots.map(|root| root.path.to_string()).collect::<Vec<_>>().join(" ")
}

/// What a finding says.
fn fact<'a>(survey: &'a Survey, id: &str) -> &'a str {
    let finding = survey.findings.iter().find(|finding| finding.id == id);
    &finding.unwrap_or_else(|| panic!("no `{id}` in {:?}", survey.findings)).fact
}

fn ids(survey: &Survey) -> Vec<&'static str> {
    survey.findings.iter().map(|finding| finding.id).collect()
}

/// A Flux Kustomization.
fn flux(name: &str, folder: &str, more: &str) -> String {
    format!(
        "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {{name: {name}, namespace: \
         flux-system}}\nspec:\n  path: {folder}\n  sourceRef: {{kind: GitRepository, name: flux-system}}\n{more}"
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
fn flux_deploys_the_overlay_and_the_base_is_no_root() {
    let more = "  targetNamespace: pxc\n  postBuild: {substitute: {size: '3'}, substituteFrom: [{kind: ConfigMap, \
                name: vars}]}\n  patches: [{patch: '- {op: remove, path: /spec/backup}', target: {kind: \
                PerconaXtraDBCluster}}]\n";
    let survey = Tree::of(&[
        ("clusters/prod/apps.yaml", &format!("# apps\n---\n{}", flux("pxc", "./apps/prod/", more))),
        ("apps/base/cr.yaml", CR),
        ("apps/base/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/prod/kustomization.yaml", "resources: [../base]"),
        ("apps/dev/kustomization.yaml", "resources: [../base]"),
        ("apps/other/kustomization.yaml", "resources: [deployment.yaml]"),
    ])
    .survey();
    assert_eq!(roots(&survey), "apps/prod");
    let ids: Vec<_> = survey.findings.iter().map(|finding| finding.id).collect();
    assert_eq!(ids, ["root-left-out"]);
    let root = &survey.roots[0];
    let owner = root.owner.clone().unwrap();
    assert_eq!(root.restrictor, Restrictor::None);
    assert_eq!((owner.object.as_str(), owner.namespace.as_deref()), ("Kustomization flux-system/pxc", Some("pxc")));
    let transforms: Vec<_> = owner.transforms.iter().map(|one| (one.field.as_str(), one.effect)).collect();
    assert_eq!(transforms, [("spec.patches[0]", TransformEffect::BackupBlock)]);
    let substitutes = owner.substitutes.unwrap();
    assert!(substitutes.variables["size"] == "3" && substitutes.from == ["ConfigMap/vars"]);
}

#[test]
fn argo_applications_in_lists_with_several_sources_deploy_their_paths() {
    let list = "apiVersion: v1\nkind: List\nitems:\n- apiVersion: argoproj.io/v1alpha1\n  kind: Application\n  \
                metadata: {name: a}\n  spec: {sources: [{chart: x}, {path: /a}, {path: b/, kustomize: {namePrefix: \
                x-}}]}\n";
    let survey = Tree::of(&[
        ("apps.yaml", list),
        ("base/cr.yaml", CR),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("a/kustomization.yml", "Resources: [../base/]"),
        ("b/Kustomization", "bases: [../base]"),
    ])
    .survey();
    assert_eq!(roots(&survey), "a b");
    let owner = survey.roots[1].owner.clone().unwrap();
    assert_eq!(survey.roots[1].restrictor, Restrictor::RootOnly);
    assert_eq!(owner.object, "Application a");
    assert_eq!(owner.suspended.as_deref(), Some("spec.syncPolicy.automated is not set"));
    assert_eq!(owner.transforms[0].field, "spec.sources[2].kustomize.namePrefix");
    assert_eq!(owner.transforms[0].effect, TransformEffect::Names);
}

#[test]
fn an_app_of_apps_is_followed_to_the_folder_that_holds_the_cluster() {
    let survey = Tree::of(&[
        ("bootstrap/root.yaml", &argo("root", "{path: apps}")),
        ("apps/pxc.yaml", &argo("pxc", "{path: pxc}")),
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .survey();
    assert_eq!(roots(&survey), "pxc");
    assert_eq!(survey.roots[0].owner.as_ref().unwrap().object, "Application argocd/pxc");
}

#[test]
fn without_an_owner_the_kustomizations_that_no_other_includes_are_taken_and_it_is_said() {
    let survey = Tree::of(&[
        ("base/cr.yaml", CR),
        ("base/kustomization.yaml", "resources: [cr.yaml]"),
        ("prod/kustomization.yaml", "resources: [../mid]"),
        ("mid/kustomization.yaml", "components: [../part]"),
        ("part/kustomization.yaml", "kind: Component\nresources: [../base]"),
        ("unused/kustomization.yaml", "kind: Component\nresources: [../base]"),
    ])
    .survey();
    assert_eq!(roots(&survey), "prod");
    assert_eq!(by_nobody(&survey), "prod");
    assert_eq!(ids(&survey), ["root-unowned"]);
}

#[test]
fn a_plain_folder_lists_what_flux_applies_there() {
    let tree = Tree::of(&[
        ("flux.yaml", &flux("pxc", "./apps", "  suspend: true\n")),
        ("apps/pxc/cr.yaml", CR),
        ("apps/pxc/secret.yml", "kind: Secret"),
        ("apps/pxc/notes.txt", "x"),
        ("apps/pxc/values.json", "{}"),
        ("apps/web/kustomization.yaml", "resources: [a.yaml]"),
        ("apps/web/a.yaml", "kind: Service"),
        ("apps/.sops.yaml", "x: 1"),
    ]);
    let survey = tree.survey();
    assert_eq!(roots(&survey), "[apps]");
    let root = &survey.roots[0];
    assert_eq!(root.manifests, [path("apps/pxc/cr.yaml"), path("apps/pxc/secret.yml"), path("apps/web")]);
    assert_eq!(root.owner.as_ref().unwrap().suspended.as_deref(), Some("spec.suspend: true"));
    assert_eq!(root.refusal().unwrap().hint_text().as_deref(), Some("--create-kustomization"));
}

#[test]
fn a_kustomization_inside_a_folder_that_flux_generates_is_the_root() {
    let tree = Tree::of(&[
        ("flux.yaml", &flux("all", "./", "")),
        ("apps/pxc/cr.yaml", CR),
        ("apps/pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/pxc/inner/kustomization.yaml", "resources: [../cr.yaml]"),
    ]);
    let survey = tree.survey();
    assert_eq!(roots(&survey), "apps/pxc");
    assert_eq!(survey.roots[0].restrictor, Restrictor::None);
    assert_eq!(tree.named("apps/pxc").unwrap(), survey.roots[0]);
}

#[test]
fn argo_reads_a_plain_directory_and_only_below_when_asked() {
    let files = |recurse: &str| {
        Tree::of(&[
            ("app.yaml", &argo("pxc", &format!("{{path: apps, directory: {{recurse: {recurse}}}}}"))),
            ("apps/cr.json", "{\"apiVersion\": \"pxc.percona.com/v1\", \"kind\": \"PerconaXtraDBCluster\"}"),
            ("apps/skip.yaml", "# +argocd:skip-file-rendering\n"),
            ("apps/below/secret.yaml", "kind: Secret"),
        ])
        .survey()
    };
    assert_eq!(files("false").roots[0].manifests, [path("apps/cr.json")]);
    assert_eq!(files("true").roots[0].manifests, [path("apps/below/secret.yaml"), path("apps/cr.json")]);
    assert!(!by_nobody(&files("true")).contains("apps"));
}

#[test]
fn made_up_paths_are_not_guessed_but_named_where_they_may_matter() {
    let set = "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nspec: {template: {spec: {source: {path: \
               '{{path}}'}}}}\n";
    let template = "apiVersion: argoproj.io/v1alpha1\nkind: Application\n{{- if x }}\nspec:\n{{ end }}\n";
    let rest = [("pxc/cr.yaml", CR), ("pxc/kustomization.yaml", "resources: [cr.yaml]")];
    let mut files = vec![("set.yaml", set), ("chart/app.yaml", template)];
    files.extend(rest);
    let survey = Tree::of(&files).survey();
    assert_eq!(ids(&survey), ["root-unowned", "owner-generated"]);
    assert!(survey.findings[1].fact.contains("`chart/app.yaml`, `set.yaml`"), "{}", survey.findings[1].fact);
    let owner = argo("pxc", "{path: pxc}");
    files.push(("owner.yaml", &owner));
    assert!(Tree::of(&files).survey().findings.is_empty());
}

#[test]
fn two_objects_on_one_folder_are_one_root_and_a_warning() {
    let survey = Tree::of(&[
        ("one.yaml", &argo("one", "{path: pxc}")),
        ("two.yaml", &flux("two", "pxc", "")),
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .survey();
    assert_eq!(roots(&survey), "pxc");
    assert_eq!(ids(&survey), ["root-shared"]);
    assert_eq!(survey.roots[0].owners().count(), 2);
    assert_eq!(survey.roots[0].restrictor, Restrictor::None);
}

#[test]
fn a_cluster_beside_a_broken_kustomization_is_left_out_with_the_reason() {
    let broken = [("a/cr.yaml", CR), ("a/kustomization.yaml", "resources: [cr.yaml")];
    let sound = [("b/cr.yaml", CR), ("b/kustomization.yaml", "resources: [cr.yaml]")];
    let survey = Tree::of(&[broken, sound].concat()).survey();
    assert_eq!((roots(&survey).as_str(), ids(&survey)), ("b", vec!["root-unowned", "kustomization-unreadable"]));
    assert_eq!(roots(&Tree::of(&broken).survey()), "");
}

#[test]
fn a_cluster_that_nothing_includes_is_a_plain_root_only_when_there_is_no_other() {
    let mut files = vec![("deploy/cr.yaml", CR)];
    let survey = Tree::of(&files).survey();
    assert_eq!((roots(&survey).as_str(), ids(&survey)), ("[deploy]", vec!["cluster-unreached"]));
    files.extend([("pxc/cr.yaml", CR), ("pxc/kustomization.yaml", "resources: [cr.yaml]")]);
    assert_eq!(roots(&Tree::of(&files).survey()), "pxc");
}

#[test]
fn components_of_the_controller_are_judged_by_what_they_hold() {
    let survey = Tree::of(&[
        ("flux.yaml", &flux("pxc", "pxc", "  components: [../labels, ../backup, ../missing]\n")),
        ("pxc/cr.yaml", CR),
        ("pxc/kustomization.yaml", "resources: [cr.yaml]"),
        ("labels/kustomization.yaml", "kind: Component\nlabels: [{pairs: {a: b}}]"),
        ("backup/kustomization.yaml", "kind: Component\npatches: [{path: p.yaml}]"),
        ("backup/p.yaml", "- {op: remove, path: /spec/backup/pitr}"),
    ])
    .survey();
    let effects: Vec<_> = survey.roots[0].owner.as_ref().unwrap().transforms.iter().map(|one| one.effect).collect();
    assert_eq!(effects, [TransformEffect::Other, TransformEffect::BackupBlock, TransformEffect::BackupBlock]);
}

#[test]
fn incidents_are_found_by_name_and_marker() {
    let survey = Tree::of(&[
        ("pxc/recovery/minio-a-1122/incident.yaml", "apiVersion: leeward/v1\nkind: Incident\n"),
        ("pxc/recovery/other/incident.yaml", "apiVersion: other/v1\n"),
        ("docs/incident.yaml", "apiVersion: leeward/v1\n"),
    ])
    .survey();
    assert_eq!(survey.incidents.len(), 1);
    assert_eq!(survey.incidents[0].root, path("pxc"));
}

#[test]
fn flux_variables_come_from_the_nearest_config_map_and_never_from_a_secret() {
    let more = "  postBuild: {substitute: {A: in-place}, substituteFrom: [{kind: ConfigMap, name: vars}, {kind: Secret, name: \
                keys}, {kind: ConfigMap, name: gone}]}\n";
    let vars = |value: &str| {
        format!("kind: ConfigMap\napiVersion: v1\nmetadata: {{name: vars}}\ndata: {{A: x, B: {value}, C: y}}\n")
    };
    let keys = "kind: Secret\napiVersion: v1\nmetadata: {name: keys}\nstringData: {C: 'ENC[x]'}\n";
    let survey = Tree::of(&[
        ("prod/flux.yaml", &flux("pxc", "apps", more)),
        ("prod/vars.yaml", &vars("prod")),
        ("test/vars.yaml", &vars("test")),
        ("keys.yaml", keys),
        ("apps/kustomization.yaml", "resources: [cr.yaml]"),
        ("apps/cr.yaml", CR),
    ])
    .survey();
    let by = survey.roots[0].owner.clone().unwrap().substitutes.unwrap();
    let known: Vec<_> = by.variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(known, ["A=in-place", "B=prod"]);
    assert_eq!(by.from, ["Secret/keys", "ConfigMap/gone"]);
}

#[test]
fn argo_applies_a_directory_as_it_is_also_beside_a_kustomization() {
    let of = |source: &str| {
        let app = argo("pxc", source);
        let tree = [("app.yaml", app.as_str()), ("a/cr.yaml", CR), ("a/kustomization.yaml", "resources: [cr.yaml]")];
        Tree::of(&tree).survey().roots.remove(0)
    };
    let fixed = of("{path: a, directory: {recurse: true}}");
    assert_eq!((fixed.kustomization.clone(), fixed.fixed_by.as_deref()), (None, Some("spec.source.directory")));
    let hint = |root: &Root| root.refusal().unwrap().hint.unwrap();
    assert!(
        hint(&fixed).to_string().ends_with(r#"in `a` that says only `resources: ["cr.yaml"]`"#),
        "{}",
        hint(&fixed)
    );
    let app = argo("pxc", "{path: a, directory: {recurse: true}}");
    let code =
        Tree::of(&[("app.yaml", &app), ("a/cr.yaml", CR), ("a/b/dashboards.jsonnet", "{}")]).survey().roots.remove(0);
    for unsure in [of("{path: a, directory: {jsonnet: {libs: [lib]}}}"), code] {
        assert!(hint(&unsure).to_string().ends_with("lists all that is applied from there today"), "{}", hint(&unsure));
    }
    let built = of("{path: a, directory: {recurse: false}}");
    assert!(built.refusal().is_none() && built.owner.is_some());
}

#[test]
fn argo_deploys_what_it_hydrates_and_reads_what_its_settings_allow() {
    let app = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: pxc}\nspec:\n  sourceHydrator:\n    \
               drySource: {path: a}\n    syncSource: {targetBranch: env/prod, path: a}\n    hydrateTo: {targetBranch: next}\n";
    let settings = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: argocd-cm}\ndata: {kustomize.buildOptions: \
                    --enable-helm --load-restrictor LoadRestrictionsNone}\n";
    let files = [("app.yaml", app), ("a/kustomization.yaml", "resources: [../cr.yaml]"), ("cr.yaml", CR)];
    let root = Tree::of(&files).survey().roots.remove(0);
    assert_eq!((root.path.as_str(), root.restrictor), ("a", Restrictor::RootOnly));
    let suspended = root.owner.unwrap().suspended.unwrap();
    assert!(suspended.starts_with("spec.sourceHydrator: "), "{suspended}");
    let root = Tree::of(&[&files[..], &[("cm.yaml", settings)]].concat()).survey().roots.remove(0);
    assert_eq!(root.restrictor, Restrictor::None);
}
