//! Checks that a live Flux Kustomization or Argo CD Application applies a root of this repository.

use serde_json::Value;

use super::evidence::LiveEvidence;
use super::{Declaration, FoundObjects, Source};
use crate::discovery::live_owner::LiveSync;
use crate::model::flux::FluxObject;
use crate::model::git_address::GitAddress;
use crate::model::live::ReadResult;
use crate::model::object::ObjectId;
use crate::model::revision::Revision;
use crate::model::url::without_user;

/// How the address of a controller's repository compares with the remotes.
#[derive(PartialEq, Eq)]
enum AddressMatch {
    Same,
    /// There is no remote, or the address has an unknown form.
    Incomparable,
    /// Only the name is the same, as for a fork or a mirror.
    Similar,
    Different,
}

/// A path that the object `owner` applies, with its repository.
struct AppliedPath<'a> {
    owner: &'a ObjectId,
    sync: &'a LiveSync,
    url: String,
    revision: Revision,
}

pub(super) fn examine(
    source: &Source<'_>,
    id: &ObjectId,
    live: FoundObjects<'_>,
) -> anyhow::Result<LiveEvidence> {
    let Some(owner) = live.objects.get(id).and_then(ReadResult::found) else {
        return Ok(LiveEvidence::Unread(id.clone()));
    };

    let syncs = LiveSync::from_owner(owner);
    let mut sync_of_root = None;
    for sync in &syncs {
        if sync.applies(source.repository.files, &source.root.path)? {
            sync_of_root = Some(sync);
        }
    }
    let Some(sync) = sync_of_root.or(syncs.first()) else {
        return Ok(LiveEvidence::other_source(source.refusal(&format!(
            "the live `{id}` applies no folder of a repository"
        ))));
    };

    let origin = sync
        .argo_source()
        .map_or_else(|| find_flux_origin(id, owner, live), Ok);
    Ok(match origin {
        Ok((url, revision)) => {
            let applied = AppliedPath {
                owner: id,
                sync,
                url,
                revision,
            };
            let files = source.repository.files;
            let overriding_field =
                sync.overriding_field(files, &source.root.path, &live.state.value)?;
            applied.compare(source, sync_of_root.is_some(), overriding_field, live)
        }
        Err(evidence) => *evidence,
    })
}

/// Returns the URL and the revision of a Kustomization's `GitRepository`.
fn find_flux_origin(
    id: &ObjectId,
    owner: &Value,
    live: FoundObjects<'_>,
) -> Result<(String, Revision), Box<LiveEvidence>> {
    // An OCI artifact or a bucket can be filled from any folder of any repository.
    let Some(source_id) = FluxObject(owner)
        .source()
        .filter(|source_id| source_id.kind == "GitRepository")
    else {
        let remark = format!("the live `{id}` applies an artifact, and not a Git repository");
        return Err(Box::new(LiveEvidence::Fits(Some(remark))));
    };
    let Some(repository) = live.objects.get(&source_id).and_then(ReadResult::found) else {
        return Err(Box::new(LiveEvidence::Unread(source_id)));
    };

    let spec = &repository["spec"];
    let url = without_user(spec["url"].as_str().unwrap_or_default());
    Ok((url.into_owned(), Revision::from_flux_ref(&spec["ref"])))
}

impl AppliedPath<'_> {
    fn compare(
        &self,
        source: &Source<'_>,
        applies_root: bool,
        overriding_field: Option<String>,
        live: FoundObjects<'_>,
    ) -> LiveEvidence {
        let Self {
            owner,
            sync,
            url,
            revision,
        } = self;
        let repository = source.repository;
        let fact = format!("the live `{owner}` applies `{}` of `{url}`", sync.path());

        let address = compare_address(url, &repository.remotes);
        if address == AddressMatch::Different {
            // `leeward.yaml` declares this root as deployed, and the other repository may include
            // the folder as a remote base. So this is only a doubt.
            if source.is_declared_root() {
                return LiveEvidence::Doubtful(fact);
            }
            let hint = format!(
                "propose the change in that repository; only if it mirrors or includes this folder, add `{}` to leeward.yaml",
                Declaration::DeployedRoot(source.root.path.clone())
            );
            return LiveEvidence::other_source(source.refusal(&fact).hint(hint));
        }
        if !applies_root {
            return LiveEvidence::other_source(source.refusal(&fact));
        }
        if let Some(field) = sync.forced_plain_by() {
            let reason =
                format!("the live `{owner}` builds no kustomization, because it has `{field}`");
            return LiveEvidence::ignores_overlay(source.refusal(&reason));
        }

        if let Some(field) = overriding_field {
            LiveEvidence::Doubtful(format!(
                "`{field}` of the live `{owner}` may override backup settings"
            ))
        } else if revision.differs_from(repository.branch.as_deref(), repository.is_default_branch)
        {
            LiveEvidence::Doubtful(format!(
                "the live `{owner}` follows {}",
                revision.describe()
            ))
        } else if address == AddressMatch::Same
            || (address == AddressMatch::Incomparable && source.shares_storage_with(live.state))
        {
            LiveEvidence::Confirms(fact)
        } else {
            LiveEvidence::Doubtful(format!("{fact}, which is not a remote"))
        }
    }
}

fn compare_address(url: &str, remotes: &[GitAddress]) -> AddressMatch {
    let Some(address) = GitAddress::parse(url).filter(|_| !remotes.is_empty()) else {
        return AddressMatch::Incomparable;
    };
    // A controller often reaches the forge under another host name than a person does.
    let is_same =
        |remote| address.is_same_repository(remote) || address.may_be_same_repository(remote);
    if remotes.iter().any(is_same) {
        AddressMatch::Same
    } else if remotes.iter().any(|remote| remote.name() == address.name()) {
        AddressMatch::Similar
    } else {
        AddressMatch::Different
    }
}
