//! Resolves the destination of `--copy-to`: a storage of the cluster, or else a target in
//! `leeward.yaml`.

use leeward_core::failure::{Failure, refused};
use leeward_core::model::backup::{BackupSpec, Storage};
use leeward_core::model::config::Config;
use leeward_core::model::name::closest_name;
use leeward_core::model::selector::Selector;
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::{TargetEntry, TargetSyntax};
use leeward_core::suggestion::{ArgumentValue, Flag, Hint, placeholder};

use super::copy::join_bucket;
use crate::state::Workspace;
use crate::state::sites::ConnectedCluster;

/// Returns the storage that `--copy-to` names.
///
/// # Errors
/// Refuses an unknown name, and a storage that is not on S3.
pub(super) fn find(
    workspace: &Workspace,
    live: &ConnectedCluster,
    spec: &BackupSpec,
    target_name: &str,
) -> anyhow::Result<Storage> {
    let not_s3 = || {
        refused(format!("`{target_name}` is not on S3, and copies need S3"))
            .hint(Hint::flag(Flag::COPY_TO, placeholder("NAME")))
    };
    if let Some(storage) = spec.storages.get(target_name) {
        return if storage.kind() == "s3" {
            Ok(storage.clone())
        } else {
            Err(not_s3().into())
        };
    }

    // Outside a repository, only the cluster's storages are available.
    let config = workspace.config()?;

    match find_configured_target(config, live, target_name)? {
        Some(Target::S3(target)) => {
            let path = join_bucket(&target.bucket, &target.prefix);
            Ok(Storage {
                name: target_name.to_owned(),
                value: target.storage_entry(&path),
            })
        }
        Some(_) => Err(not_s3().into()),
        None => {
            let known: Vec<&str> = spec
                .storages
                .keys()
                .chain(config.targets.keys())
                .map(String::as_str)
                .collect();
            let message = format!(
                "neither the cluster nor leeward.yaml has a storage `{}` (known: `{}`)",
                target_name.escape_debug(),
                known.join("`, `")
            );
            let suggestion =
                closest_name(target_name, known.iter().copied()).or(known.first().copied());

            Err(refused(message)
                .hint(Hint::flag(
                    Flag::COPY_TO,
                    ArgumentValue::known_or(suggestion, "NAME"),
                ))
                .into())
        }
    }
}

/// Looks up a target in `leeward.yaml`, where a cluster's entry overrides the global one.
///
/// `live.id` identifies the cluster in Git. If it is unknown, the entries of all clusters with the
/// same name have to agree.
fn find_configured_target(
    config: &Config,
    live: &ConnectedCluster,
    target_name: &str,
) -> Result<Option<Target>, Failure> {
    let to_target = |entry: &TargetEntry| entry.to_target(target_name, TargetSyntax::Fields);
    if let Some(id) = &live.id {
        return config.target(id, target_name).map(to_target).transpose();
    }

    let ConnectedCluster {
        namespace, name, ..
    } = live;
    // The keys of `clusters` are selectors: `[ROOT:][NAMESPACE/]NAME`, where the root is the
    // cluster's folder in Git.
    let matches_cluster = |selector: &str| {
        let without_root = Selector::new(selector).without_root;
        without_root == name || without_root == format!("{namespace}/{name}")
    };
    let mut overrides = config
        .clusters
        .iter()
        .filter(|(selector, _)| matches_cluster(selector))
        .filter_map(|(selector, cluster)| Some((selector, cluster.targets.get(target_name)?)));

    let Some((first_selector, entry)) = overrides.next() else {
        return config.targets.get(target_name).map(to_target).transpose();
    };

    if let Some((other_selector, _)) = overrides.find(|(_, other_entry)| *other_entry != entry) {
        let message = format!(
            "leeward.yaml has two different targets `{target_name}` for this cluster: `{first_selector}` and `{other_selector}`"
        );
        return Err(refused(message).hint(Hint::flag(Flag::COPY_TO, placeholder("NAME"))));
    }

    to_target(entry).map(Some)
}
