//! The cluster as Git means it to be: its root built from the base, and who applies it. Read once a base.

use anyhow::Context as _;

use crate::builder::Builder;
use crate::cli::ProposalArgs;
use crate::discovery::{self, Root};
use crate::failure::refused;
use crate::git::{Commit, Repository};
use crate::model::cluster::Cluster;
use crate::model::incident::ClusterName;
use crate::model::live::Scope;
use crate::model::object::{Object, ObjectId};
use crate::model::path::RepoPath;
use crate::model::version::{Rules, Version};
use crate::preview::{Deployed, placed};
use crate::workflow::recovery::{config_in, rules};
use crate::workflow::roots::{build_clusters, restrictor};

/// The cluster as Git means it to be.
pub(super) struct Site {
    pub(super) root: Root,
    /// The cluster's object alone, before and after alike.
    pub(super) deployed: Deployed,
    pub(super) cluster: Cluster,
    pub(super) namespace: String,
    /// The versions' rules.
    pub(super) rules: Rules,
}

impl Site {
    /// Builds the root of a cluster from a commit: the base, or what a controller names.
    ///
    /// # Errors
    /// Fails where it cannot be built; refuses a root without the cluster of the incident.
    pub(super) fn build(
        repository: &Repository,
        (commit, name): (&Commit, &ClusterName),
        (args, version): (&ProposalArgs, Option<&str>),
        builder: &Builder,
    ) -> anyhow::Result<Self> {
        let tree = repository.tree(commit)?;
        let path = RepoPath::parse(&name.root)?;
        let mut root = discovery::named_root(&tree, &tree.walk()?, &tree.remote_addresses()?, &path)?;
        root.restrictor = args.load_restrictor.map_or(root.restrictor, restrictor);
        let built = build_clusters(&tree, &root, builder)?;
        let by = root.owners().find_map(|owner| owner.substitutes.clone());
        let filled = |object: &Object| {
            let mut value = object.value.clone();
            if let Some(by) = &by {
                by.fill(&mut value);
            }
            Object::new(value)
        };
        let clusters = built.objects.into_iter().map(|built| built.object).filter(Object::is_cluster);
        // The preview fills in variables itself: only the name is that of the cluster already.
        let named = clusters.map(|object| Object { id: filled(&object).id, ..object });
        let found: Vec<Object> = named.filter(|object| object.id.name == name.name).collect();
        let owner = root.owner.as_ref().map(|owner| &owner.manifest);
        let all_namespaced = |_: &ObjectId| Some(Scope::Namespaced);
        let found = placed(found, owner, &all_namespaced);
        let is_here = |object: &&Object| {
            name.namespace.is_empty() || object.id.namespace.as_deref().is_none_or(|place| place == name.namespace)
        };
        let object = found.iter().find(is_here).or(found.first()).cloned();
        let object = object.ok_or_else(|| {
            refused(format!("`{}` no longer has `PerconaXtraDBCluster {}`", root.path, name.name)).hint("--base REV")
        })?;
        let fills = root.owners().find_map(|owner| owner.namespace.as_deref());
        let cluster = Cluster::read(&root.path, &Object { id: object.id.clone(), ..filled(&object) }, fills)?
            .context("it is not a cluster")?;
        let namespace = cluster.id.namespace.clone().ok_or_else(|| {
            refused(format!("the namespace of `{}` is not known", name.name)).hint("`metadata.namespace` in Git")
        })?;
        let objects = vec![object];
        let path = root.path.clone();
        let before = objects.clone();
        let deployed = Deployed { path, before, after: objects, in_base: true, in_head: true };
        let config = config_in(&tree)?.unwrap_or_default();
        let rules = rules(version.map(Version::parse).transpose()?, &config, &cluster)
            .with_context(|| format!("failed to read `{}`", cluster.id.short()))?;
        Ok(Self { root, deployed, cluster, namespace, rules })
    }
}
