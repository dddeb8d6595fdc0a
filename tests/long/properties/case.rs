//! Generates a test case: a GitOps repository and a `leeward propose` command for it.
//!
//! The repository has a base with one or two clusters, sometimes a layer on top of it, and one to
//! three roots. A root is a folder that Flux or Argo CD deploys. leeward adds an overlay to it: a
//! folder with a patch that changes the backup settings.

use std::collections::BTreeMap;

use crate::properties::cluster::{GeneratedCluster, generate_cluster};
use crate::properties::root_patches::{FinalOverride, RootPatch};
use crate::properties::yaml_style::{Field, render_kustomization};
use crate::support::random::Random;
use crate::support::repo::TestRepo;

/// Decides how hard it is for leeward to make its overlay take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CaseKind {
    /// Nothing overrides the overlay, so an entry in `components` is enough.
    NoOverride,
    /// A patch of the root overrides components, so leeward has to append to `patches`.
    OverridingPatch,
    /// A field of the root overrides every patch, so leeward has to refuse.
    FinalOverride,
}

pub(crate) struct GeneratedCase {
    /// File contents by path.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    pub(crate) roots: Vec<GeneratedRoot>,
    /// The arguments of leeward.
    args: Vec<String>,
    /// The root whose first cluster is selected with `--cluster`, or `None` for `--all`.
    pub(crate) selected_root: Option<GeneratedRoot>,
    pub(crate) final_override: Option<FinalOverride>,
    /// Whether the target stores backups on volumes instead of S3.
    pub(crate) is_buffer: bool,
}

#[derive(Clone)]
pub(crate) struct GeneratedRoot {
    /// Empty for the top of the repository.
    pub(crate) folder: String,
    /// The path of the kustomization file.
    pub(crate) kustomization: String,
    /// The name of the first cluster after all prefixes and suffixes are applied.
    pub(crate) cluster_name: String,
}

/// The content of `leeward.yaml`.
const CONFIG: &str = "version: 1\ntargets:\n  minio-b:\n    type: s3\n    endpoint: https://minio.b.example:9000\n    bucket: dr\n    \
                       prefix: all/pxc\n    credentialsSecret: minio-b-keys\n  nas:\n    type: filesystem\n    storageClass: nfs\n    \
                       size: 6Gi\n    quota: 30Ti\n";

/// A repository that has its base, and to which roots are being added.
struct Draft {
    files: BTreeMap<String, Vec<u8>>,
    clusters: Vec<GeneratedCluster>,
    /// The `namePrefix` of the layer, or empty.
    layer_prefix: &'static str,
    /// The folder that each root lists in `resources`: the layer if there is one, otherwise the
    /// base.
    included_folder: &'static str,
    /// Whether each root has an owner: a Flux Kustomization or Argo CD Application that deploys
    /// it.
    has_owners: bool,
}

pub(crate) fn generate_case(seed: u64, kind: CaseKind) -> GeneratedCase {
    let mut random = Random::new(seed);
    let mut draft = generate_base(&mut random);
    let final_override =
        (kind == CaseKind::FinalOverride).then(|| random.pick(&FinalOverride::ALL));
    // The empty folder is the top of the repository.
    let folders: Vec<&str> = match random.below(8) {
        0 => vec![""],
        1..=4 => vec!["clusters/prod-a/pxc"],
        5 | 6 => vec!["clusters/prod-a/pxc", "clusters/Prod_b"],
        _ => vec!["clusters/prod-a/pxc", "clusters/Prod_b", "c"],
    };

    let mut roots = Vec::new();
    for folder in &folders {
        let patch = match kind {
            CaseKind::OverridingPatch => Some(random.pick(&RootPatch::OVERRIDING)),
            CaseKind::NoOverride => random.pick(&[
                None,
                None,
                Some(RootPatch::AddLabel),
                Some(RootPatch::RemoveSchedule),
            ]),
            CaseKind::FinalOverride => random.pick(&[None, Some(RootPatch::SetStorage)]),
        };

        roots.push(add_root(
            &mut random,
            &mut draft,
            folder,
            patch,
            final_override,
        ));
    }

    let selects_one = (folders.len() == 1 && draft.clusters.len() == 1) || random.one_in(2);
    let selected_root = selects_one.then(|| roots[0].clone());

    // `archive` is a storage that the clusters already have. The other targets are in `CONFIG`.
    let has_archive = draft
        .clusters
        .iter()
        .all(|cluster| cluster.storages.contains(&"archive"));
    let targets: &[&str] = if has_archive && folders.len() == 1 {
        &["archive", "minio-b", "nas"]
    } else {
        &["minio-b", "minio-b", "nas"]
    };
    let target = random.pick(targets);
    draft
        .files
        .insert("leeward.yaml".to_owned(), CONFIG.as_bytes().to_vec());
    let args = propose_args(&mut random, selected_root.as_ref(), target);

    GeneratedCase {
        files: draft.files,
        roots,
        args,
        selected_root,
        final_override,
        is_buffer: target == "nas",
    }
}

/// Generates the base and, in half of the cases, a layer that includes it.
fn generate_base(random: &mut Random) -> Draft {
    let namespace = random.pick(&[None, None, Some("pxc")]);
    let mut clusters = vec![generate_cluster(random, "cluster1", namespace)];
    if random.one_in(3) {
        clusters.push(generate_cluster(random, "shop", namespace));
    }

    let mut files = BTreeMap::new();
    let mut items = Vec::new();
    for cluster in &clusters {
        files.insert(
            format!("base/pxc/{}.yaml", cluster.name),
            cluster.text.clone().into_bytes(),
        );
        items.push(vec![format!("{}.yaml", cluster.name)]);
    }

    files.insert(
        "base/pxc/kustomization.yaml".to_owned(),
        render_kustomization(random, vec![Field::list("resources", items)]),
    );
    let has_owners = !random.one_in(3);
    if random.one_in(2) {
        return Draft {
            files,
            clusters,
            layer_prefix: "",
            included_folder: "base/pxc",
            has_owners,
        };
    }

    let layer_prefix = random.pick(&["", "eu-"]);
    let mut fields = vec![Field::list(
        "resources",
        vec![vec!["../../base/pxc".to_owned()]],
    )];
    fields.push(Field::list("patches", vec![RootPatch::AddLabel.item()]));
    if !layer_prefix.is_empty() {
        fields.push(Field::scalar("namePrefix", layer_prefix));
    }

    files.insert(
        "layers/eu/kustomization.yaml".to_owned(),
        render_kustomization(random, fields),
    );
    Draft {
        files,
        clusters,
        layer_prefix,
        included_folder: "layers/eu",
        has_owners,
    }
}

fn add_root(
    random: &mut Random,
    draft: &mut Draft,
    folder: &str,
    patch: Option<RootPatch>,
    final_override: Option<FinalOverride>,
) -> GeneratedRoot {
    let in_root = |name: &str| {
        if folder.is_empty() {
            name.to_owned()
        } else {
            format!("{folder}/{name}")
        }
    };
    let to_top = "../".repeat(folder.split('/').filter(|part| !part.is_empty()).count());
    let mut resources = vec![vec![format!("{to_top}{}", draft.included_folder)]];
    let mut fields = Vec::new();
    let prefix = random.pick(&["", "", "a-"]);
    let suffix = random.pick(&["", "", "-x1"]);
    let namespace = random.pick(&["", "shop", "db"]);

    for (name, value) in [
        ("namePrefix", prefix),
        ("nameSuffix", suffix),
        ("namespace", namespace),
    ] {
        if !value.is_empty() {
            fields.push(Field::scalar(name, value));
        }
    }

    if random.one_in(3) {
        let config_map =
            "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: notes\ndata:\n  a: \"1\"\n";
        draft
            .files
            .insert(in_root("notes.yaml"), config_map.as_bytes().to_vec());
        resources.push(vec!["notes.yaml".to_owned()]);
    }

    if random.one_in(3) {
        let component = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nlabels:\n- pairs: {team: db}\n";
        draft.files.insert(
            in_root("more/kustomization.yaml"),
            component.as_bytes().to_vec(),
        );
        fields.push(Field::list("components", vec![vec!["more".to_owned()]]));
    }

    fields.extend(patch.map(|patch| Field::list("patches", vec![patch.item()])));
    if let Some((field, file)) = final_override.map(FinalOverride::field) {
        fields.push(field);
        if let Some((name, text)) = file {
            draft.files.insert(in_root(name), text.as_bytes().to_vec());
            // `replacements` reads from this ConfigMap, so it must be part of the build.
            if name == "settings.yaml" {
                resources.push(vec![name.to_owned()]);
            }
        }
    }

    fields.push(Field::list("resources", resources));
    let path = in_root(random.pick(&[
        "kustomization.yaml",
        "kustomization.yaml",
        "kustomization.yml",
        "Kustomization",
    ]));
    draft
        .files
        .insert(path.clone(), render_kustomization(random, fields));
    if draft.has_owners {
        let (path, text) = generate_owner(random, folder);
        draft.files.insert(path, text.into_bytes());
    }

    let cluster_name = format!(
        "{prefix}{}{}{suffix}",
        draft.layer_prefix, draft.clusters[0].name
    );
    GeneratedRoot {
        folder: folder.to_owned(),
        kustomization: path,
        cluster_name,
    }
}

/// Returns the path and text of a Flux Kustomization or an Argo CD Application that deploys
/// `folder`.
fn generate_owner(random: &mut Random, folder: &str) -> (String, String) {
    let name = folder.replace(['/', '_'], "-").to_lowercase();
    let namespace = random.pick(&["", "from-the-owner"]);
    let text = if random.one_in(2) {
        let target = if namespace.is_empty() {
            String::new()
        } else {
            format!("  targetNamespace: {namespace}\n")
        };
        format!(
            "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata:\n  name: f{name}\n  namespace: flux-system\n\
                 spec:\n  interval: 10m\n  path: ./{folder}\n  prune: true\n{target}  sourceRef:\n    kind: GitRepository\n    name: gitops\n"
        )
    } else {
        let path = if folder.is_empty() { "." } else { folder };
        format!(
            "apiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata:\n  name: a{name}\n  namespace: argocd\nspec:\n  project: default\n  \
                 source:\n    repoURL: https://git.example/gitops.git\n    path: {path}\n    targetRevision: main\n  destination:\n    \
                 server: https://kubernetes.default.svc\n    namespace: {}\n",
            if namespace.is_empty() {
                "pxc"
            } else {
                namespace
            }
        )
    };

    (
        format!(
            "owners/{}.yaml",
            if name.is_empty() { "top" } else { &name }
        ),
        text,
    )
}

fn propose_args(
    random: &mut Random,
    selected_root: Option<&GeneratedRoot>,
    target: &str,
) -> Vec<String> {
    let mut args: Vec<String> = ["propose", "--storage", "minio-a", "--to", target]
        .map(str::to_owned)
        .to_vec();
    match selected_root {
        Some(root) => {
            let folder = if root.folder.is_empty() {
                "."
            } else {
                &root.folder
            };
            args.extend([
                "--cluster".to_owned(),
                format!("{folder}:{}", root.cluster_name),
            ]);
        }
        None => args.push("--all".to_owned()),
    }

    if random.one_in(3) {
        args.extend(["--reason", "disk full: \"/data\" # at 3:00"].map(str::to_owned));
    }

    args
}

impl GeneratedCase {
    /// Creates a repository with the files in one commit.
    pub(crate) fn create_repo(&self) -> TestRepo {
        let repo = TestRepo::empty();
        for (path, bytes) in &self.files {
            let path = repo.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, bytes).unwrap();
        }
        repo.commit("first");
        repo
    }

    pub(crate) fn args(&self) -> Vec<&str> {
        self.args.iter().map(String::as_str).collect()
    }

    pub(crate) fn any_file_contains(&self, text: &str) -> bool {
        self.files
            .values()
            .any(|bytes| String::from_utf8_lossy(bytes).contains(text))
    }

    /// Returns the innermost root that contains `path`.
    pub(crate) fn root_of(&self, path: &str) -> Option<&GeneratedRoot> {
        self.roots
            .iter()
            .filter(|root| root.folder.is_empty() || path.starts_with(&format!("{}/", root.folder)))
            .max_by_key(|root| root.folder.len())
    }
}
