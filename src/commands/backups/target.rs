//! Where copies go: a storage that the cluster lists, else a target of `leeward.yaml`. Must take no other target than the
//! cluster would get.

use crate::cli::BackupsArgs;
use crate::failure::{Failure, refused};
use crate::git::Repository;
use crate::model::backup::{Backup, Storage};
use crate::model::config::Config;
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::model::target::Target;
use crate::model::target_entry::WrittenAs;
use crate::workflow::live_cluster::LiveCluster;
use crate::workflow::recovery::config_in;

/// Returns the storage that `--copy-to` names.
///
/// # Errors
/// Refuses a name that nothing has, and volumes.
pub(super) fn find(args: &BackupsArgs, live: &LiveCluster, block: &Backup, to: &str) -> anyhow::Result<Storage> {
    let no_s3 = || refused(format!("`{to}` is not on S3, and copies need S3")).hint("--copy-to NAME");
    if let Some(storage) = block.storages.get(to) {
        return if storage.kind() == "s3" { Ok(storage.clone()) } else { Err(no_s3().into()) };
    }
    // Without a repository, the cluster's own storages are all there is.
    let config = if Repository::is_around(&args.repo) {
        let repository = Repository::open(&args.repo)?;
        let base = repository.base(args.base.as_deref())?;
        config_in(&repository.tree(&base.commit)?)?.unwrap_or_default()
    } else {
        Config::default()
    };
    match target(&config, live, to)? {
        Some(Target::S3(target)) => {
            let slash = if target.prefix.is_empty() { "" } else { "/" };
            let path = format!("{}{slash}{}", target.bucket, target.prefix);
            Ok(Storage { name: to.to_owned(), value: target.entry(&path) })
        }
        Some(_) => Err(no_s3().into()),
        None => {
            let known: Vec<&str> = block.storages.keys().chain(config.targets.keys()).map(String::as_str).collect();
            let fact = format!(
                "neither the cluster nor leeward.yaml has a storage `{}` (known: `{}`)",
                to.escape_debug(),
                known.join("`, `")
            );
            let nearest = nearest(to, known.iter().copied()).or(known.first().copied()).unwrap_or("NAME");
            Err(refused(fact).hint(format!("--copy-to {}", quoted(nearest))).into())
        }
    }
}

/// Returns a target as `leeward.yaml` has it for a cluster. If the cluster's root is unknown, all entries with its name
/// have to agree.
fn target(config: &Config, live: &LiveCluster, to: &str) -> Result<Option<Target>, Failure> {
    if let Some(id) = &live.id {
        let own = config.cluster(id).and_then(|entry| entry.targets.get(to));
        return own.or(config.targets.get(to)).map(|entry| entry.target(to, WrittenAs::Fields)).transpose();
    }

    let LiveCluster { namespace, name, .. } = live;
    let is_own = |key: &str| {
        let rest = key.rsplit(':').next().unwrap_or_default();
        rest == name || rest == format!("{namespace}/{name}")
    };
    let own = config.clusters.iter().filter(|(key, entry)| is_own(key) && entry.targets.contains_key(to));
    let mut own = own.map(|(key, entry)| (key, &entry.targets[to]));
    let Some((first, entry)) = own.next() else {
        return config.targets.get(to).map(|entry| entry.target(to, WrittenAs::Fields)).transpose();
    };
    if let Some((other, _)) = own.find(|(_, other)| *other != entry) {
        let fact = format!("leeward.yaml has two different targets `{to}` for this cluster: `{first}` and `{other}`");
        return Err(refused(fact).hint("--copy-to NAME"));
    }
    entry.target(to, WrittenAs::Fields).map(Some)
}
