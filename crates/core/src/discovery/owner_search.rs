//! Finds the Flux Kustomizations and Argo CD Applications ("owners") of a tree, as each site applies
//! them.

use std::collections::{BTreeMap, BTreeSet};

use super::application_set::LiveApplications;
use super::deploy_source::ThisRepository;
use super::graph::IncludeGraph;
use super::hierarchy::{SharedState, Traversal, WrittenOwners, walk_entry_points};
use super::owners::{ControllerObjects, Owners, read_sync_specs};
use super::scan::TreeScan;
use crate::model::flux::FluxObject;

/// Finds the owners in a tree. `remotes` are the Git URLs of this repository.
pub(super) fn find_owners(
    scan: &TreeScan<'_>,
    remotes: &[String],
    graph: &IncludeGraph,
    live_applications: &LiveApplications,
) -> anyhow::Result<Owners> {
    let mut owners = Owners::default();
    let ControllerObjects {
        objects,
        sources_and_projects,
    } = owners.read_objects(scan);

    // First pass: use the unpatched objects to decide which sources are this repository.
    let mut sync_specs = Vec::new();
    for (file, objects) in &objects {
        for object in objects {
            let specs = read_sync_specs(object, file, &sources_and_projects, scan.files)?;
            sync_specs.extend(specs);
        }
    }

    let sources: Vec<_> = sync_specs.iter().map(|spec| &spec.source).collect();
    let repository = ThisRepository::new(remotes, &sources);
    let mut as_written = Owners::default();
    as_written.add_sync_specs(scan.files, sync_specs, &repository)?;
    as_written.rebuild_index();

    // Second pass: read the objects as each site applies them, with its patches and variables.
    let written = WrittenOwners {
        objects: &objects,
        sources_and_projects: &sources_and_projects,
        owners: &as_written,
        repository: &repository,
        live_applications,
    };
    let mut shared = SharedState::new(scan);
    let mut traversals = walk_entry_points(scan, graph, &written, &mut shared)?;

    // Third pass: follow the `ConfigMap` objects from which those owners read variables too.
    let mut with_variables = BTreeMap::new();
    for name in list_variable_sources(&traversals) {
        for (file, object) in shared.config.list_config_maps(&name)? {
            let known = objects.get(&file).cloned().unwrap_or_default();
            with_variables.entry(file).or_insert(known).push(object);
        }
    }
    if !with_variables.is_empty() {
        let mut objects = objects.clone();
        objects.extend(with_variables);
        let written = WrittenOwners {
            objects: &objects,
            ..written
        };
        traversals = walk_entry_points(scan, graph, &written, &mut shared)?;
    }

    let mut sync_specs = Vec::new();
    for traversal in traversals {
        if !traversal.sync_specs.is_empty() || traversal.has_application {
            owners.entry_points.insert(traversal.entry_point);
        }
        owners.chart_inputs.extend(traversal.chart_inputs);
        owners.unfollowed.extend(traversal.unfollowed);
        owners.unsettled_sets.extend(traversal.unsettled_sets);
        owners.generated.extend(traversal.generated);
        sync_specs.extend(traversal.sync_specs);
    }
    sync_specs.sort_by(|left, right| {
        (&left.owner.file, &left.site.entry_point)
            .cmp(&(&right.owner.file, &right.site.entry_point))
    });

    owners.add_sync_specs(scan.files, sync_specs, &repository)?;
    owners.drop_uncertain_duplicates(graph, &repository);
    owners.mark_dormant(graph);
    Ok(owners)
}

/// Returns the names of the `ConfigMap` objects in `postBuild.substituteFrom` of all owners.
fn list_variable_sources(traversals: &[Traversal]) -> BTreeSet<String> {
    traversals
        .iter()
        .flat_map(|traversal| &traversal.sync_specs)
        .filter_map(|spec| FluxObject(&spec.owner.manifest).substitution())
        .flat_map(|substitution| substitution.sources)
        .filter_map(|source| source.strip_prefix("ConfigMap/").map(str::to_owned))
        .collect()
}
