//! Follows nested Flux Kustomizations and Argo CD Applications ("owners"), as in the app-of-apps
//! pattern.
//!
//! The walk starts at each entry point: a file or kustomization that nothing else in the repository
//! applies. Each owner yields a [`DeployClaim`]. An owner that two sites (Kubernetes clusters)
//! include yields two claims, each with the patches and variables of its site.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::application_set::generate_applications;
use super::config_objects::{ConfigObjects, common_depth};
use super::deploy_source::{DeploySource, ThisRepository};
use super::deployment::{DeployClaim, Deployment};
use super::graph::IncludeGraph;
use super::owners::{Owners, read_claims};
use super::rendering::{BuildInput, ResourceIndex, SourceFiles};
use super::scan::{TreeScan, mentions_controller};
use super::site::Site;
use super::{Controller, argo, variables};
use crate::kustomize::Cache;
use crate::model::object::Object;
use crate::model::path::RepoPath;
use crate::model::revision::Revision;

/// Limits the nesting of owners.
const MAX_DEPTH: usize = 32;
/// Limits how often one entry point applies one folder. Owners that patch each other have endless
/// variants.
const MAX_VARIANTS: usize = 1000;

/// An object with the file that defines it.
pub(super) type FileObject = (RepoPath, Object);

/// The Flux and Argo CD objects as written in the files, before patches and variables are applied.
pub(super) struct WrittenOwners<'a> {
    pub(super) objects: &'a BTreeMap<RepoPath, Vec<Object>>,
    /// The `GitRepository` and `AppProject` objects.
    pub(super) sources_and_projects: &'a [FileObject],
    pub(super) owners: &'a Owners,
    pub(super) repository: &'a ThisRepository,
}

/// The state of the walk from one entry point.
#[derive(Default)]
struct Traversal {
    entry_point: RepoPath,
    claims: Vec<DeployClaim>,
    git_repositories: Vec<FileObject>,
    /// The resources and files that an owner applies.
    applied: BTreeSet<RepoPath>,
    /// The combinations of site and settings that each folder was visited with.
    variants: BTreeMap<RepoPath, BTreeSet<String>>,
    /// The folders between the entry point and the current object.
    ancestors: Vec<RepoPath>,
}

struct Walker<'a> {
    scan: &'a TreeScan<'a>,
    graph: &'a IncludeGraph,
    written: &'a WrittenOwners<'a>,
    index: ResourceIndex<'a>,
    config: ConfigObjects<'a>,
    cache: Cache,
}

/// Returns the claims as the sites apply them, sorted by file.
pub(super) fn applied_claims(
    scan: &TreeScan<'_>,
    graph: &IncludeGraph,
    written: &WrittenOwners<'_>,
) -> anyhow::Result<Vec<DeployClaim>> {
    let index = ResourceIndex::new(graph, written.objects.keys());
    let candidates: Vec<RepoPath> = index.top_level_resources().cloned().collect();
    let mut walker = Walker {
        scan,
        graph,
        written,
        index,
        config: ConfigObjects::new(scan),
        cache: Cache::default(),
    };

    // Also start from files inside an include cycle, which no top-level resource reaches.
    let remaining = written.objects.keys().filter(|file| !graph.is_patch(file));
    let mut traversals = Vec::new();
    let mut visited = BTreeSet::new();
    for candidate in candidates.iter().chain(remaining) {
        if !visited.contains(candidate) {
            let traversal = walker.traverse(candidate)?;
            visited.extend(traversal.applied.iter().cloned());
            traversals.push(traversal);
        }
    }

    // Drop the candidates that a later candidate applies: they are not entry points.
    let mut claims = Vec::new();
    let mut applied = BTreeSet::new();
    for traversal in traversals.into_iter().rev() {
        if !applied.contains(&traversal.entry_point) {
            applied.extend(traversal.applied);
            claims.extend(traversal.claims);
        }
    }

    claims.sort_by(|left, right| {
        (&left.owner.file, &left.site.entry_point)
            .cmp(&(&right.owner.file, &right.site.entry_point))
    });
    Ok(claims)
}

impl Walker<'_> {
    /// Collects the claims of all owners that are reachable from `entry_point`.
    fn traverse(&mut self, entry_point: &RepoPath) -> anyhow::Result<Traversal> {
        let site = Site {
            entry_point: entry_point.clone(),
            remote: None,
        };
        let mut traversal = Traversal {
            entry_point: entry_point.clone(),
            ..Traversal::default()
        };
        let input = self.index.resource_input(entry_point);

        let mut claims = Vec::new();
        for object in self.render(&input)? {
            for claim in self.read_object(object, &site, &mut traversal)? {
                let children = self
                    .locate(&claim)?
                    .map(|deployment| self.index.deployment_input(&deployment));
                let applies_itself =
                    children.is_some_and(|children| children.files.contains(&claim.owner.file));
                claims.push((applies_itself, claim));
            }
        }

        // A bootstrap object, such as `flux-system`, applies the folder that it is in. Follow those
        // first: the objects as they apply them, with patches, replace the ones read above.
        claims.sort_by_key(|(applies_itself, _)| Reverse(*applies_itself));
        for (_, claim) in claims {
            if !traversal.applied.contains(&claim.owner.file) {
                self.descend(&claim, &mut traversal)?;
            }
            // Check again: if the owner applies its own file, `descend` has added its claim.
            if !traversal.applied.contains(&claim.owner.file) {
                traversal.claims.push(claim);
            }
        }
        traversal.applied.extend(input.files);

        for claim in traversal
            .claims
            .iter_mut()
            .filter(|claim| claim.owner.controller == Controller::Flux)
        {
            claim.revision = flux_revision(claim, &traversal.git_repositories)
                .or_else(|| flux_revision(claim, self.written.sources_and_projects));
        }
        Ok(traversal)
    }

    /// Adds the claims of the objects that `parent` applies, recursively.
    fn descend(&mut self, parent: &DeployClaim, traversal: &mut Traversal) -> anyhow::Result<()> {
        let Some(deployment) = self.locate(parent)? else {
            return Ok(());
        };

        if traversal.ancestors.len() >= MAX_DEPTH
            || traversal.ancestors.contains(&deployment.folder)
        {
            return Ok(());
        }

        let input = self.index.deployment_input(&deployment);
        if input.files.is_empty()
            || deployment.is_uncertain_duplicate(self.written.owners, self.graph)
        {
            return Ok(());
        }

        let substitution = parent.owner.substitution.as_ref();
        // Visit a folder once for each combination of inputs. Their debug text serves as the key.
        let variant = format!(
            "{:?}",
            (
                &parent.site,
                parent.scope,
                &input.settings,
                &input.components,
                substitution
            )
        );

        let variants = traversal
            .variants
            .entry(deployment.folder.clone())
            .or_default();
        if variants.len() >= MAX_VARIANTS || variants.contains(&variant) {
            return Ok(());
        }
        variants.insert(variant);

        traversal.applied.extend(
            input
                .resources
                .iter()
                .chain(&input.components)
                .chain(&input.files)
                .cloned(),
        );

        traversal.ancestors.push(deployment.folder);
        for (file, Object { mut value, .. }) in self.render(&input)? {
            if let Some(substitution) = substitution {
                substitution.apply(&mut value);
            }
            for claim in self.read_object((file, Object::new(value)), &parent.site, traversal)? {
                self.descend(&claim, traversal)?;
                traversal.claims.push(claim);
            }
        }

        traversal.ancestors.pop();
        Ok(())
    }

    fn locate(&self, claim: &DeployClaim) -> anyhow::Result<Option<Deployment>> {
        Deployment::locate(self.scan.files, claim.clone(), self.written.repository)
    }

    /// Returns the Flux and Argo CD objects in `input`. Runs a build only if it could change them.
    fn render(&self, input: &BuildInput) -> anyhow::Result<Vec<FileObject>> {
        let written = self.written.objects;
        if !self.index.needs_build(input) {
            let objects = input
                .files
                .iter()
                .flat_map(|file| written[file].iter().map(move |object| (file, object)));
            return Ok(objects
                .map(|(file, object)| (file.clone(), object.clone()))
                .collect());
        }

        let sources = SourceFiles::new(written, input);
        let objects = self
            .index
            .render(self.scan.files, input, &self.cache)?
            .objects
            .into_iter();
        Ok(objects
            .filter(is_followed)
            .filter_map(|object| Some((sources.find(&object)?.clone(), object)))
            .collect())
    }

    /// Returns the claims of an object on a site, or records it if it is a `GitRepository`.
    fn read_object(
        &mut self,
        source: FileObject,
        site: &Site,
        traversal: &mut Traversal,
    ) -> anyhow::Result<Vec<DeployClaim>> {
        let (file, object) = &source;
        if DeploySource::is_git_repository(object) {
            traversal.git_repositories.push(source);
            return Ok(Vec::new());
        }

        let mut claims = read_claims(object, file, self.written.sources_and_projects);
        if argo::is_application_set(&object.value) {
            for application in generate_applications(object, self.scan)? {
                claims.extend(read_claims(
                    &application,
                    file,
                    self.written.sources_and_projects,
                ));
            }
            for claim in &mut claims {
                claim.is_generated = true;
                claim.owner.display_name = object.id.to_string();
            }
        }

        for claim in &mut claims {
            claim.site = site.destination_of(&claim.owner);
            variables::resolve_variables(&mut claim.owner, &site.entry_point, &mut self.config)?;
        }
        Ok(claims)
    }
}

/// Returns whether `object` is one of the Flux or Argo CD kinds that the walk follows.
pub(super) fn is_followed(object: &Object) -> bool {
    [
        "Kustomization",
        "GitRepository",
        "Application",
        "ApplicationSet",
    ]
    .contains(&object.id.kind.as_str())
        && mentions_controller(object.id.api_version().as_bytes())
}

/// Returns the revision of the `GitRepository` that a claim names. The one nearest to its site
/// wins.
fn flux_revision(claim: &DeployClaim, sources: &[FileObject]) -> Option<Revision> {
    sources
        .iter()
        .filter(|(_, source)| {
            claim.source.refers_to(source) && source.string_at("/spec/url").is_some()
        })
        .max_by_key(|(file, _)| common_depth(file, &claim.site.entry_point))
        .map(|(_, source)| Revision::from_flux_ref(&source.value["spec"]["ref"]))
}
