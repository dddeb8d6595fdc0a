//! Which cluster is meant: `[ROOT:][NAMESPACE/]NAME`, or the only one there is, and what the API server has of it. Must never
//! guess between two.

use anyhow::Context as _;
use serde_json::Value;

use crate::failure::{Failure, outside, refused};
use crate::kubernetes::{Cluster, How, Listing, Wanted};
use crate::model::live::{Reading, Trouble};
use crate::model::object::{BACKUP_KIND, ObjectId, PXC_GROUP, PXC_KIND};
use crate::model::observed::{BackupObject, ClusterState};

/// What a person types instead.
const HINT: &str = "--cluster NAMESPACE/NAME";

/// Returns namespace and name of the cluster that is meant.
///
/// # Errors
/// Refuses more than one, and a name that several or none have; fails where the clusters cannot be listed.
pub(crate) fn find(cluster: &Cluster, named: &[String]) -> anyhow::Result<(String, String)> {
    let wanted = match named {
        [] => None,
        [one] => Some(one.rsplit_once(':').map_or(one.as_str(), |(_, rest)| rest)),
        _ => return Err(refused("only one cluster can be diagnosed at a time").hint(HINT).into()),
    };
    // `-` stands for a namespace that Git does not have.
    let wanted = wanted.map(|name| name.strip_prefix("-/").unwrap_or(name));
    if let Some((namespace, name)) = wanted.and_then(|wanted| wanted.split_once('/')) {
        return Ok((namespace.to_owned(), name.to_owned()));
    }
    let all = candidates(cluster).map_err(|trouble| outside(trouble.fact).hint(HINT));
    let all = all.context("failed to find the cluster")?;
    let fitting: Vec<_> = all.iter().filter(|(_, name)| wanted.is_none_or(|wanted| name == wanted)).collect();
    match fitting.as_slice() {
        [one] => Ok((*one).clone()),
        [] => {
            let named = wanted.map(|wanted| format!(" `{wanted}`")).unwrap_or_default();
            Err(refused(format!("there is no cluster{named}{}", listed(&all))).hint(HINT).into())
        }
        several => {
            let several: Vec<_> = several.iter().map(|one| (*one).clone()).collect();
            Err(refused(format!("several clusters match{}", listed(&several))).hint(HINT).into())
        }
    }
}

/// Reads a cluster and the Backups of its namespace; `None` where there is no such cluster.
///
/// # Errors
/// Fails where the API server does not tell.
pub(crate) fn read(
    cluster: &Cluster,
    namespace: &str,
    name: &str,
) -> anyhow::Result<Option<(ClusterState, Vec<BackupObject>)>> {
    let id = ObjectId::within((PXC_GROUP, "v1", PXC_KIND), (namespace, name));
    let wanted = Wanted { id: id.clone(), how: How::Whole };
    let listing = Listing::within((PXC_GROUP, "v1", BACKUP_KIND), namespace);
    let (mut readings, mut lists) = cluster.read_and_list(&[wanted], &[listing]);
    let failed = |trouble: Trouble| Failure { hint: trouble.hint, ..outside(trouble.fact) };
    let state = match readings.remove(&id) {
        Some(Reading::Found(value)) => ClusterState::read(&value),
        Some(Reading::Unread(trouble)) => return Err(failed(trouble)).context("failed to read the cluster"),
        Some(Reading::Absent(_)) | None => return Ok(None),
    };
    let backups = lists.remove(0).map_err(failed).context("failed to list the Backups")?;
    let backups = BackupObject::read_all(&backups, &state.cr_version);
    Ok(Some((state, backups)))
}

/// Returns that a cluster is not there, with those that are, where they can be listed.
pub(crate) fn absent(cluster: &Cluster, namespace: &str, name: &str) -> Failure {
    let all = candidates(cluster).unwrap_or_default();
    refused(format!("there is no {PXC_KIND} `{namespace}/{name}`{}", listed(&all))).hint(HINT)
}

/// Returns namespace and name of every cluster.
fn candidates(cluster: &Cluster) -> Result<Vec<(String, String)>, Trouble> {
    let listing = Listing {
        group: PXC_GROUP.to_owned(),
        version: "v1".to_owned(),
        kind: PXC_KIND.to_owned(),
        ..Listing::default()
    };
    let text = |object: &Value, field: &str| object["metadata"][field].as_str().unwrap_or_default().to_owned();
    let found = cluster.list(&listing)?;
    Ok(found.iter().map(|object| (text(object, "namespace"), text(object, "name"))).collect())
}

/// Returns clusters as the end of a sentence.
fn listed(all: &[(String, String)]) -> String {
    let all: Vec<String> = all.iter().map(|(namespace, name)| format!("`{namespace}/{name}`")).collect();
    if all.is_empty() { String::new() } else { format!("; there are {}", all.join(", ")) }
}
