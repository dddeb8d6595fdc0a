//! Which incidents flags ask for. An unreadable file may belong to any cluster of its root, so it is shown for each of them.
//! An unknown cluster is an error: a typing mistake must not look like "nothing is open".

use std::collections::BTreeSet;

use crate::cli::StatusArgs;
use crate::discovery;
use crate::failure::{Failure, refused};
use crate::git::{Base, Repository};
use crate::model::cluster::Cluster;
use crate::model::name::{nearest, nearest_cluster};
use crate::model::shell::quoted;

use super::row::Row;
use super::rows::Gathered;
use super::sites::Sites;

/// Returns the rows that flags ask for.
///
/// # Errors
/// Refuses an incident or a cluster that is nowhere.
pub(super) fn asked(
    mut gathered: Gathered,
    repository: &Repository,
    base: &Base,
    args: &StatusArgs,
) -> anyhow::Result<Gathered> {
    let all = ids(&gathered.rows).len();
    let which = &args.which;
    if let Some(id) = &which.incident {
        refuse_unknown(&gathered.rows, id)?;
    }
    let is_of = |row: &Row, text: &str| row.incident.as_ref().is_some_and(|incident| incident.cluster.is_named(text));
    let is_lost = |text: &String| !gathered.rows.iter().any(|row| is_of(row, text));
    let lost: Vec<String> = which.cluster.iter().filter(|text| is_lost(text)).cloned().collect();
    if let Some(id) = &which.incident {
        gathered.rows.retain(|row| row.id == *id);
    }
    if !which.cluster.is_empty() {
        let has_unread = gathered.rows.iter().any(|row| row.incident.is_none());
        let known = if has_unread || !lost.is_empty() { every_root(repository, base, args)? } else { Sites::default() };
        let is_known = |text: &&String| clusters(&known).any(|cluster| cluster.id.is_named(text));
        if let Some(text) = lost.iter().find(|text| !is_known(text)) {
            gathered.unsure = Some(absent(&known, text, &gathered.rows)?);
        }
        let could_be = |row: &Row, text: &String| match &row.incident {
            Some(incident) => incident.cluster.is_named(text),
            None => could_have(&known, row.root(), text),
        };
        gathered.rows.retain(|row| which.cluster.iter().any(|text| could_be(row, text)));
    }
    gathered.left_out = all - ids(&gathered.rows).len();
    Ok(gathered)
}

/// Builds every root of the base that can hold a cluster.
fn every_root(repository: &Repository, base: &Base, args: &StatusArgs) -> anyhow::Result<Sites> {
    let tree = repository.tree(&base.commit)?;
    let roots = discovery::survey(&tree, &tree.walk()?, &tree.remote_addresses()?)?.roots;
    let roots = roots.iter().map(|root| root.path.as_str().to_owned()).collect();
    Ok(Sites::build(repository, base, roots, args))
}

/// Returns the clusters that could be read.
fn clusters(known: &Sites) -> impl Iterator<Item = &Cluster> {
    known.by_root.values().filter_map(|built| built.as_ref().ok()).flatten()
}

/// Returns whether a root could have a cluster that a flag names: what was not built could have any.
fn could_have(known: &Sites, root: &str, text: &str) -> bool {
    if let Some((named, _)) = text.split_once(':') {
        return named.trim_end_matches('/') == if root.is_empty() { "." } else { root };
    }
    match known.by_root.get(root) {
        Some(Ok(clusters)) => clusters.iter().any(|cluster| cluster.id.is_named(text)),
        _ => true,
    }
}

/// Returns that a cluster is not among those that could be read.
///
/// # Errors
/// Refuses an unknown cluster if everything could be read.
fn absent(known: &Sites, text: &str, rows: &[Row]) -> Result<Failure, Failure> {
    let fact = format!("no cluster `{}` in the base or in an incident", text.escape_debug());
    let unbuilt = known.by_root.iter().find_map(|(root, built)| Some((root, built.as_ref().err()?)));
    if let Some((root, why)) = unbuilt {
        let fact = format!("{fact}, but `{root}` does not build: {why}");
        return Ok(refused(fact).hint(format!("leeward build {}", quoted(root))));
    }
    let of_rows = rows.iter().filter_map(|row| row.incident.as_ref()).map(|incident| incident.cluster.shown());
    let names: BTreeSet<String> = clusters(known).map(|cluster| cluster.id.to_string()).chain(of_rows).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let Some(nearest) = nearest_cluster(text, &names) else { return Err(refused(fact).hint("--base REV")) };
    Err(refused(format!("{fact} (known: `{}`)", names.join("`, `"))).hint(format!("--cluster {}", quoted(nearest))))
}

/// Refuses an incident that is nowhere.
fn refuse_unknown(rows: &[Row], id: &str) -> Result<(), Failure> {
    let ids = ids(rows);
    if ids.contains(id) {
        return Ok(());
    }
    let fact = format!("no incident `{}` in the base or on a branch of leeward", id.escape_debug());
    Err(match nearest(id, ids.iter().copied()).or(ids.first().copied()) {
        Some(nearest) => {
            let listed = ids.iter().copied().collect::<Vec<_>>().join("`, `");
            refused(format!("{fact} (known: `{listed}`)")).hint(format!("--incident {nearest}"))
        }
        None => refused(fact).hint("leave out --incident"),
    })
}

fn ids(rows: &[Row]) -> BTreeSet<&str> {
    rows.iter().map(|row| row.id.as_str()).collect()
}
