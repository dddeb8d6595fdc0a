//! Everything the plan has to know of each chosen cluster.

use std::collections::BTreeSet;

use anyhow::Context as _;

use super::base::{BaseState, BuiltRoot};
use super::clusters::Choice;
use super::config::own_config_with;
use super::failed_storages::{left, returned};
use super::incident::Found;
use super::live::LiveBackups;
use super::without_incident::BaseWithoutIncident;
use crate::failure::{Failure, usage};
use crate::model::cluster::Cluster;
use crate::model::config::{ClusterEntry, Config};
use crate::model::incident::{Action, Incident, Stage};
use crate::model::object::Object;
use crate::model::shell::quoted;
use crate::model::target::Target;
use crate::model::target_entry::{TargetEntry, TargetType, WrittenAs};
use crate::model::version::{Rules, Version};
use crate::model::yaml;
use crate::plan::{LeftStorage, Proof, Subject, kept_target};
use crate::render::proof::produced_secrets;

/// Returns the subjects of the plan, in the order of the choice.
pub(super) fn subjects(
    state: &BaseState,
    live: &LiveBackups,
    bare: &BaseWithoutIncident,
    chosen: &[Choice],
    found: &Found,
) -> anyhow::Result<Vec<Subject>> {
    let left = left(state, found);
    let subject = |choice: &Choice| {
        let subject = subject(state, live, bare, choice, (found, &left));
        subject.with_context(|| format!("failed to plan for `{}`", choice.cluster.short()))
    };
    chosen.iter().map(subject).collect()
}

/// Returns one subject.
fn subject(
    state: &BaseState,
    live: &LiveBackups,
    bare: &BaseWithoutIncident,
    choice: &Choice,
    (found, left): (&Found, &[(LeftStorage, &Incident)]),
) -> anyhow::Result<Subject> {
    let current = state.cluster(&choice.cluster).cloned().context("the cluster is gone from the base")?;
    let below = bare.below(&choice.cluster).map(|standing| standing.incident.clone()).collect();
    let bare = bare.clusters_of(&current.id.root).iter().find(|cluster| cluster.id == choice.cluster);
    let bare = bare.cloned().context("the cluster is gone without the overlay")?;
    let BuiltRoot { root, built, .. } = state.root(&choice.cluster.root)?;
    let objects: Vec<&Object> = built.objects.iter().map(|built| &built.object).collect();
    let entry = state.config.cluster(&current.id);
    let standing = state.incidents_of(&choice.cluster);
    let incidents = || standing.iter().map(|standing| &standing.incident);
    let is_this = |incident: &&Incident| incident.id == found.id.as_str();
    let secrets = produced_secrets(&objects, current.id.namespace.as_deref());
    let has_name =
        |cluster: &Cluster| cluster.id.name == current.id.name && cluster.id.namespace != current.id.namespace;
    let has_namesake = state.clusters_of(&current.id.root).iter().any(has_name);
    let target = target(state, entry, found, (&bare, has_namesake))?;
    let own_config = match &target {
        Some(Target::Listed(name)) if state.request.config.is_none() && !bare.backup.storages.contains_key(name) => {
            own_config_with(state.repository, name)
        }
        _ => None,
    };
    let targets = state.config.targets.keys().chain(entry.into_iter().flat_map(|entry| entry.targets.keys()));
    let renamed_secrets = renamed(&secrets, target.as_ref());
    let left = left.iter().map(|(place, incident)| {
        Ok(LeftStorage { returned: returned(state, live, place, incident, &current)?, ..place.clone() })
    });
    Ok(Subject {
        storage: choice.storage.clone(),
        rules: rules(state.request.operator_version, &state.config, &current)?,
        owners: root.owners().cloned().collect(),
        renamed_secrets,
        foreign_secrets: foreign(&objects, current.id.namespace.as_deref()),
        secrets,
        has_namesake,
        has_empty_binlog_place: entry.and_then(|entry| entry.binlogs_empty) == Some(true),
        incident_in_base: incidents().find(is_this).cloned(),
        history: incidents().filter(|incident| !is_this(incident)).cloned().collect(),
        below,
        proof: Proof::Word,
        held: None,
        backups_unknown: None,
        ending: Vec::new(),
        left: left.collect::<anyhow::Result<_>>()?,
        targets: targets.cloned().collect(),
        own_config: own_config.map(|path| path.to_string_lossy().into_owned()),
        target,
        bare,
        current,
    })
}

/// Returns the versions' rules: as asked, else of leeward.yaml, and the CR; 1.10 and 1.11 say theirs in `apiVersion`.
///
/// # Errors
/// Refuses versions that are none, and those that leeward does not know.
pub fn rules(asked: Option<Version>, config: &Config, cluster: &Cluster) -> Result<Rules, Failure> {
    let parse = |text: Option<&String>| text.map(|text| Version::parse(text)).transpose();
    let written = parse(config.cluster(&cluster.id).and_then(|entry| entry.operator_version.as_ref()))?;
    let of_api = || {
        let version = cluster.carrier.object.version.strip_prefix('v')?.replace('-', ".");
        Version::parse(&version).ok().filter(|_| asked.or(written).is_none())
    };
    Rules::new(asked.or(written), parse(cluster.cr_version.as_ref())?.or_else(of_api))
}

/// Returns the target: inline, else of leeward.yaml, else as the incident keeps it, else a storage that the cluster lists.
fn target(
    state: &BaseState,
    entry: Option<&ClusterEntry>,
    found: &Found,
    cluster: (&Cluster, bool),
) -> anyhow::Result<Option<Target>> {
    if found.action == Action::Rotate || found.stage != Stage::Protect {
        return Ok(None);
    }
    let written =
        |name: &str| entry.and_then(|entry| entry.targets.get(name)).or_else(|| state.config.targets.get(name));
    if let Some(inline) = &state.request.inline_target {
        let named = state.request.target.to.as_deref().and_then(written);
        if matches!(inline, Target::Filesystem(_)) && named.is_some_and(|named| named.r#type == TargetType::S3) {
            return Err(usage("`--size` is for volumes, but `--to` names an S3 target")
                .hint("leave out --size")
                .into());
        }
        return Ok(Some(renamed_buffer(state, found, inline.clone())));
    }
    if state.request.target.credentials_secret.is_some() {
        return Err(usage("`--credentials-secret` needs `--endpoint`, or a rotation").hint("--action rotate").into());
    }
    let name = state.target.as_deref().context("no target was found out")?;
    let written = written(name);
    let kept = if written.is_none() { kept(state, found, cluster, name) } else { None };
    let target = written.or(kept.as_ref()).map(|entry| entry.target(name, WrittenAs::Fields)).transpose()?;
    let target = target.unwrap_or_else(|| Target::Listed(name.to_owned()));
    match (&target, found.action) {
        (Target::Filesystem(_), Action::Move) => {
            Err(usage(format!("target `{name}` is for volumes, but a move needs S3")).hint("--to S3TARGET").into())
        }
        (Target::S3(_), Action::Buffer) | (Target::Filesystem(_), Action::Failover) => {
            Err(usage(format!("target `{name}` cannot be used for a {}", found.action.word()))
                .hint(other_action(state, found, name))
                .into())
        }
        _ => Ok(Some(target)),
    }
}

/// Returns what mends a target that the action cannot use: a flag names the action, else the incident does.
fn other_action(state: &BaseState, found: &Found, target: &str) -> String {
    let is_it = |incident: &&Incident| incident.id == found.id.as_str() && state.request.incident.action.is_none();
    let merged = state.incidents_in_base().find(is_it).map(|incident| &incident.to.storages);
    let storages = merged.or_else(|| found.known.iter().find(is_it).map(|incident| &incident.from.storages));
    match storages.and_then(|storages| storages.first()) {
        Some(storage) => format!("leeward plan --storage {} --to {}", quoted(storage), quoted(target)),
        None => "leave out --action".to_owned(),
    }
}

/// Returns a buffer under the name that it has in an open incident, unless a flag names it.
fn renamed_buffer(state: &BaseState, found: &Found, mut inline: Target) -> Target {
    let open = found.known.iter().find(|incident| incident.id == found.id.as_str());
    if let (Target::Filesystem(buffer), None, Some(open)) = (&mut inline, &state.request.target.to, open) {
        buffer.name.clone_from(&open.to.target);
    }
    inline
}

/// Returns the target of this incident as its overlay keeps it: one that was typed inline stands nowhere else.
fn kept(
    state: &BaseState,
    found: &Found,
    (cluster, has_namesake): (&Cluster, bool),
    target: &str,
) -> Option<TargetEntry> {
    let standing = state.standing(&found.id, &cluster.id).filter(|standing| standing.incident.to.target == target)?;
    let patch = state.files.read(standing.folder.join("backup-patch.yaml").ok()?.as_str()).ok()?;
    let patch = yaml::documents(std::str::from_utf8(&patch).ok()?).ok()?.pop()?;
    kept_target(&patch, &standing.incident, (&cluster.id, has_namesake))
        .filter(|_| !cluster.backup.storages.contains_key(target))
}

/// Returns the Secrets that the build produces in namespaces other than the cluster's.
fn foreign(objects: &[&Object], here: Option<&str>) -> Vec<(String, String)> {
    let Some(here) = here else { return Vec::new() };
    let elsewhere = objects.iter().filter(|object| object.id.namespace.as_deref().is_some_and(|there| there != here));
    let produced = |object: &&Object| {
        let there = object.id.namespace.clone().unwrap_or_default();
        produced_secrets(std::slice::from_ref(object), Some(&there)).into_iter().map(move |name| (name, there.clone()))
    };
    elsewhere.flat_map(produced).collect()
}

/// Returns the target's Secrets that the build produces under another name only: a prefix or suffix renamed them, and the
/// CR's references are not among those that kustomize follows (docs/operator.md 8).
fn renamed(produced: &BTreeSet<String>, target: Option<&Target>) -> Vec<(String, String)> {
    let Some(Target::S3(target)) = target else { return Vec::new() };
    let names = [Some(&target.credentials_secret), target.ca.as_ref().map(|ca| &ca.secret)];
    let built = |name: &String| {
        let alike = |built: &&String| {
            built.len() > name.len() && (built.starts_with(&format!("{name}-")) || built.ends_with(&format!("-{name}")))
        };
        produced.iter().find(alike).filter(|_| !produced.contains(name)).map(|built| (name.clone(), built.clone()))
    };
    names.into_iter().flatten().filter_map(built).collect()
}
