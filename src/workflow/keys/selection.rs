//! Resolves the names in a request into the scope of an S3 key: the clusters that get the key, and
//! the folders in which it has to work.

use std::collections::BTreeSet;

use leeward_adapters::s3::{AddressingStyle, S3Location, TlsTrust};
use leeward_core::failure::{Failure, hint_of, refused};
use leeward_core::keys::ScopedCluster;
use leeward_core::model::backup::Storage;
use leeward_core::model::cluster::Cluster;
use leeward_core::model::location::Endpoint;
use leeward_core::model::name::closest_name;
use leeward_core::model::placement::prefer_contexts;
use leeward_core::model::server_id::{ServerId, ServerMatch};
use leeward_core::model::target::Target;
use leeward_core::model::target_entry::TargetSyntax;
use leeward_core::plan::selection::{Outage, storages_in_use, unknown_storage_error};
use leeward_core::plan::storage_endpoint;
use leeward_core::redact::Resolved;
use leeward_core::suggestion::{Arguments, Flag, Hint, placeholder};

use super::scope::{KeyScope, backup_location, storage_locations, target_storage};
use super::users::KeyUsers;
use super::{KeyAction, KeyRequest, KeySettings, KeyStorage, admins};
use crate::state::Workspace;
use crate::state::deployment::{ClusterSet, select_one_cluster};
use crate::state::files::read_ca_file;

/// Returns the scope of the key, and the state of Git. A [`KeyStorage::NewTarget`] needs no
/// repository.
///
/// # Errors
/// Refuses a storage that is unknown or not on S3.
pub(super) fn resolve_scope<'a>(
    workspace: &'a Workspace,
    request: &KeyRequest,
) -> anyhow::Result<(KeyScope, Option<KeyUsers<'a>>)> {
    let settings = &request.settings;
    check_contexts(workspace, settings)?;

    let (mut scope, git) = match &request.storage {
        KeyStorage::Existing(name) => {
            let git = KeyUsers::read(workspace, settings)?;
            let scope =
                scope_of_storage(&request.clusters, &settings.contexts, &git, name.as_ref())
                    .map_err(|failure| adapt_hint(failure, settings.action))?;
            (scope, Some(git))
        }
        KeyStorage::ConfiguredTarget(name) => {
            let git = KeyUsers::read(workspace, settings)?;
            let scope =
                scope_of_target(&request.clusters, &settings.contexts, &git.declared, name)?;
            (scope, Some(git))
        }
        KeyStorage::NewTarget { name, url, region } => {
            let locations = vec![S3Location::parse(url, region, TlsTrust::System)?];
            let scope = KeyScope {
                name: name.clone(),
                is_target: true,
                locations,
                ..KeyScope::default()
            };
            (scope, None)
        }
    };

    if let Some(git) = &git {
        add_key_users(&mut scope, git)?;
        if request.local_endpoint.is_none() {
            admins::check_confirmed(&scope, workspace.base()?.clusters()?)?;
        }
    }
    apply_connection_settings(request, &mut scope.locations)?;
    scope.choose_site(settings, git.as_ref());
    check_trust(&scope)?;
    Ok((scope, git))
}

/// Refuses a context that the kubeconfig lacks. Other errors are left to the reads, because a key can
/// be tested without any cluster.
fn check_contexts(workspace: &Workspace, settings: &KeySettings) -> anyhow::Result<()> {
    for flags in settings.site_flags() {
        if flags.context.is_some()
            && let Err(error) = workspace.sites().connect(&flags)
            && suggests(hint_of(&error), Flag::CONTEXT)
        {
            return Err(error);
        }
    }
    Ok(())
}

/// Replaces a hint that suggests `--cluster` for `--revoke`. That action covers all clusters of a
/// server, so it does not accept the flag.
fn adapt_hint(failure: Failure, action: KeyAction) -> Failure {
    if action == KeyAction::Revoke && suggests(failure.hint.as_ref(), Flag::CLUSTER) {
        return failure.hint("add `--context NAME`, which leeward.yaml must give to its clusters; for two servers of one site, disable the key with mc");
    }
    failure
}

fn suggests(hint: Option<&Hint>, flag: &Flag) -> bool {
    matches!(hint, Some(Hint::Flags(flags)) if flags.has_flag(flag))
}

/// Adds the other storages and clusters in Git that depend on the key.
pub(super) fn add_key_users(scope: &mut KeyScope, git: &KeyUsers) -> anyhow::Result<()> {
    scope.add_sharing_storages(git)?;
    scope.add_target_secrets(git);
    check_no_inline_keys(scope)?;
    scope.is_endpoint_ambiguous = git
        .declared
        .clusters
        .iter()
        .any(|cluster| Some(cluster.server_at(&scope.endpoint)) != scope.server_id);
    scope
        .unchecked_messages
        .extend_from_slice(&git.unread_folder_messages);
    for other in &git.other_clusters {
        scope.add_other_cluster(other);
    }
    Ok(())
}

/// Refuses a storage whose key is in Helm values, because the next upgrade would overwrite its
/// Secret.
fn check_no_inline_keys(scope: &KeyScope) -> Result<(), Failure> {
    for scoped in &scope.clusters {
        let source = &scoped.cluster.backup_source;
        if let Some(storage) =
            (scoped.storages.iter()).find(|storage| source.has_inline_keys(&storage.name))
        {
            let message = format!(
                "the key of storage `{}` of `{}` is in the Helm values, so the chart owns its Secret",
                storage.name, scoped.name
            );
            return Err(refused(message).hint(
                "change `credentialsAccessKey` and `credentialsSecretKey` in the values, or move the backups to a storage with `credentialsSecret`",
            ));
        }
    }
    Ok(())
}

/// Applies the endpoint and the CA with which this machine reaches the server.
fn apply_connection_settings(
    request: &KeyRequest,
    locations: &mut [S3Location],
) -> anyhow::Result<()> {
    let ca_pem = read_ca_file(request.ca_file.as_deref())?;
    let endpoint = request
        .local_endpoint
        .as_deref()
        .map(Endpoint::parse)
        .transpose()
        .map_err(|error| {
            refused(format!("the endpoint {error}")).hint(Hint::flag(
                Flag::LOCAL_ENDPOINT,
                placeholder("https://HOST:PORT"),
            ))
        })?;

    for location in locations {
        if let Some(endpoint) = &endpoint {
            location.endpoint = endpoint.clone();
            location.style = AddressingStyle::Path;
        }

        if let Some(pem) = &ca_pem {
            location.trust = TlsTrust::Bundle(pem.clone());
        }
    }

    Ok(())
}

/// Refuses a server whose certificates are in a Secret.
pub(super) fn check_trust(scope: &KeyScope) -> Result<(), Failure> {
    for location in &scope.locations {
        if location.uses_tls()
            && let TlsTrust::UnreadBundle { secret, key: entry } = &location.trust
        {
            let message = format!(
                "the storage's certificates are in key `{entry}` of Secret `{}`, which was not read",
                Resolved::new(secret)
            );
            return Err(refused(message).hint(Hint::flag(Flag::CA_FILE, placeholder("FILE"))));
        }
    }

    Ok(())
}

/// Returns the clusters that `names` selects, or all clusters if it is empty.
fn select_clusters<'a>(
    names: &[String],
    declared: &'a ClusterSet,
) -> Result<Vec<&'a Cluster>, Failure> {
    if names.is_empty() {
        return Ok(declared.clusters.iter().collect());
    }
    names
        .iter()
        .map(|name| select_one_cluster(&declared.clusters, Some(name)))
        .collect()
}

/// Returns the scope for a storage that the clusters already have. If its name stands for several
/// servers, `contexts` can choose one.
pub(super) fn scope_of_storage(
    names: &[String],
    contexts: &[String],
    git: &KeyUsers,
    name: Option<&String>,
) -> Result<KeyScope, Failure> {
    let declared = &git.declared;
    let clusters = select_clusters(names, declared)?;
    let mut storage_names = storages_in_use(&clusters);
    storage_names.dedup();
    let name = match (name, storage_names.as_slice()) {
        (Some(name), _) => name.clone(),
        (None, [only]) => only.clone(),
        (None, []) => return Err(refused("no cluster lists a storage")),
        (None, several @ [first, ..]) => {
            let message = format!("backups go to `{}`", several.join("`, `"));
            return Err(refused(message).hint(Hint::flag(Flag::STORAGE, first)));
        }
    };

    let mut candidates = clusters.clone();
    candidates.retain(|cluster| cluster.backup.storages.contains_key(&name));
    let is_name_ambiguous = Outage::from_name(&candidates, &name).is_err();
    if names.is_empty() {
        candidates = prefer_contexts(&candidates, contexts);
    }
    let Some(first_cluster) = candidates.first() else {
        return Err(unknown_storage_error(&name, clusters));
    };

    // A key belongs to one server, so the name has to mean the same server in every cluster.
    Outage::from_name(&candidates, &name)?;
    let endpoint = storage_endpoint(first_cluster, &name).unwrap_or_default();
    let namespace = first_cluster.id.namespace.clone();
    let server = first_cluster.server_at(&endpoint);

    let mut scope = KeyScope {
        name,
        endpoint,
        namespace,
        server_id: Some(server.clone()),
        is_chosen_by_context: is_name_ambiguous,
        ..KeyScope::default()
    };
    for cluster in clusters {
        let may_be_on_server = |storage: &Storage| {
            storage.has_unresolved_endpoint()
                && cluster.server_of(storage).compare(&server) == ServerMatch::Unknown
        };
        if cluster.backup.storages.values().any(may_be_on_server) {
            let message = format!(
                "`{}` has an unresolved address, which may be the same server",
                cluster.id
            );
            let failure = git.explain_unresolved(&cluster.id, refused(message));
            scope.unchecked_messages.push(failure.message);
        }

        let storages = storages_sharing_key(cluster, &scope.name, &server);
        for storage in &storages {
            let locations = check_settings_are_read(cluster, storage)
                .and_then(|()| storage_locations(storage, &cluster.backup))
                .map_err(|failure| git.explain_unresolved(&cluster.id, failure))?;
            for location in locations {
                scope.add_location(location);
            }
        }

        if !storages.is_empty() {
            scope.clusters.push(ScopedCluster {
                cluster: cluster.clone(),
                name: declared.display_name(&cluster.id),
                storages,
            });
        }
    }

    Ok(scope)
}

/// Refuses a storage whose Secret or bucket may be in Helm values that leeward cannot read.
fn check_settings_are_read(cluster: &Cluster, storage: &Storage) -> Result<(), Failure> {
    let Some(field) = cluster.find_unread_key_setting(storage) else {
        return Ok(());
    };
    let message = format!(
        "Git has no `{field}` for storage `{}` of `{}`, and leeward cannot read all its Helm values",
        storage.name, cluster.id
    );
    let hint = format!("put `{field}` into the values in Git");
    Err(refused(message).hint(hint))
}

/// Returns the storages on `server` that have the same Secret as the storage `name`. If the
/// cluster has no storage of that name, the first one on that server is the reference, preferably
/// one in use.
fn storages_sharing_key(cluster: &Cluster, name: &str, server: &ServerId) -> Vec<Storage> {
    let spec = &cluster.backup;
    let on_server = || {
        spec.storages
            .values()
            .filter(|storage| cluster.server_of(storage) == *server)
    };
    let reference = on_server()
        .find(|storage| storage.name == name)
        .or_else(|| on_server().find(|storage| spec.uses(&storage.name)))
        .or_else(|| on_server().next());
    let Some(reference) = reference else {
        return Vec::new();
    };

    on_server()
        .filter(|storage| storage.credentials_secret() == reference.credentials_secret())
        .cloned()
        .collect()
}

/// Returns the scope for a target: a storage in `leeward.yaml` to which backups have yet to move.
fn scope_of_target(
    names: &[String],
    contexts: &[String],
    declared: &ClusterSet,
    target_name: &str,
) -> Result<KeyScope, Failure> {
    let mut scope = KeyScope {
        name: target_name.to_owned(),
        is_target: true,
        ..KeyScope::default()
    };
    let mut known_targets = Vec::new();
    let clusters = select_clusters(names, declared)?;
    let on_site: BTreeSet<_> = prefer_contexts(&clusters, contexts)
        .into_iter()
        .map(|cluster| &cluster.id)
        .collect();
    for cluster in clusters {
        let targets = declared.targets(cluster);
        known_targets.extend(targets.iter().map(|(name, _)| (*name).to_owned()));
        let Some((_, entry)) = targets.iter().find(|(name, _)| *name == target_name) else {
            continue;
        };

        let Target::S3(target) = entry.to_target(target_name, TargetSyntax::Fields)? else {
            return Err(refused(format!(
                "target `{target_name}` is not on S3, so it has no key"
            ))
            .hint(Hint::flag(Flag::TO, placeholder("NAME"))));
        };

        let storage = target_storage(target_name, &target, "");
        if names.is_empty()
            && cluster.server_of(&storage).depends_on_site()
            && !on_site.contains(&cluster.id)
        {
            scope.is_chosen_by_context = true;
            continue;
        }
        scope.endpoint = storage.endpoint();
        scope.server_id = Some(cluster.server_of(&storage));
        scope.namespace.clone_from(&cluster.id.namespace);
        scope.add_location(backup_location(&storage)?);
        scope.clusters.push(ScopedCluster {
            cluster: cluster.clone(),
            name: declared.display_name(&cluster.id),
            storages: vec![storage],
        });
    }

    let servers: BTreeSet<_> = scope
        .clusters
        .iter()
        .map(|scoped| scoped.cluster.server_of(&scoped.storages[0]))
        .collect();
    if servers.len() > 1 {
        let message = format!(
            "leeward.yaml has `{target_name}` on different servers for different clusters; name the clusters, or their site with `--context`"
        );
        return Err(refused(message).hint(Hint::flag(
            Flag::CLUSTER,
            placeholder("ROOT:NAMESPACE/NAME"),
        )));
    }

    if scope.locations.is_empty() {
        let message = format!(
            "leeward.yaml has no target `{}` on the base branch; merge and fetch a new target first, or describe it with flags",
            target_name.escape_debug()
        );
        let flags = match closest_name(target_name, known_targets.iter().map(String::as_str)) {
            Some(name) => Arguments::new().flag(Flag::TO, name),
            None => Arguments::new()
                .flag(Flag::TO, target_name)
                .flag(Flag::ENDPOINT, placeholder("URL"))
                .flag(Flag::BUCKET, placeholder("NAME")),
        };

        return Err(refused(message).hint(flags));
    }

    Ok(scope)
}
