//! Tests for reading the settings of an *owner*: the Flux Kustomization or Argo CD Application that
//! deploys a folder (a *root*).

use super::*;

/// Returns the only owner of `apps/wiki`, in a repository with these Argo CD objects.
fn find_wiki_owner(objects: &str) -> Owner {
    let discovery = TestRepo::new(&[
        ("argo.yaml", objects),
        ("apps/wiki/cr.yaml", CLUSTER),
        ("apps/wiki/kustomization.yaml", "resources: [cr.yaml]"),
    ])
    .with_remote(THIS_REPO)
    .discover();

    assert_eq!(root_paths(&discovery), "apps/wiki");
    let root = &discovery.roots[0];
    assert_eq!(root.owners().count(), 1);
    root.owner.clone().unwrap()
}

#[test]
fn overlay_deployed_by_flux_is_the_only_root_and_has_the_settings_of_its_owner() {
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

    let settings = BuildSettings::read(&Memory::default(), &owner, &root.path).unwrap();
    assert_eq!(
        settings.fields().collect::<Vec<_>>(),
        ["spec.targetNamespace", "spec.patches[0]"]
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

    let settings = BuildSettings::of_root(&Memory::default(), &discovery.roots[1]).unwrap();
    assert_eq!(
        settings.fields().collect::<Vec<_>>(),
        ["spec.sources[2].kustomize.namePrefix"]
    );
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

#[test]
fn a_hydrator_deploys_its_dry_source_and_may_need_a_second_merge() {
    let app = |branches: &str| {
        let hydrator = format!(
            "sourceHydrator: {{drySource: {{repoURL: '{THIS_REPO}', path: apps/wiki}}, {branches}}}"
        );
        argo("wiki", "{}").replace("source: {}", &hydrator)
    };
    let suspension_reason = |branches: &str| {
        let owner = find_wiki_owner(&app(branches));
        assert_eq!(owner.display_name, "Application argocd/wiki");
        owner.suspension_reason
    };

    assert_eq!(
        suspension_reason("syncSource: {targetBranch: live, path: wiki}"),
        None
    );

    let reason = "spec.sourceHydrator: somebody has to merge `next` into `live`";
    let staged = "syncSource: {targetBranch: live, path: wiki}, hydrateTo: {targetBranch: next}";
    assert_eq!(suspension_reason(staged).as_deref(), Some(reason));
}

#[test]
fn a_project_that_asks_for_signed_commits_keeps_a_merge_from_being_applied() {
    let project = |name: &str, spec: &str| {
        format!(
            "apiVersion: argoproj.io/v1alpha1\nkind: AppProject\nmetadata: {{name: {name}}}\nspec: {spec}\n---\n"
        )
    };
    let suspension_reason = |project: String| {
        find_wiki_owner(&(project + &argo("wiki", "{path: apps/wiki}"))).suspension_reason
    };
    let keys = "{signatureKeys: [{keyID: 4AEE18F83AFDEB23}]}";
    let reason =
        "AppProject `default` takes only signed commits, the merge commit too (spec.signatureKeys)";

    assert_eq!(
        suspension_reason(project("default", keys)).as_deref(),
        Some(reason)
    );
    assert_eq!(suspension_reason(project("other", keys)), None);
    let policies = |mode: &str| {
        format!("{{sourceIntegrity: {{git: {{policies: [{{gpg: {{mode: {mode}}}}}]}}}}}}")
    };
    assert!(
        suspension_reason(project("default", &policies("strict")))
            .unwrap()
            .ends_with("(spec.sourceIntegrity)")
    );
    assert_eq!(
        suspension_reason(project("default", &policies("none"))),
        None
    );
}
