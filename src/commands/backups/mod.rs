//! `backups`: which backups of a cluster are still there, and until when each stays; on request the script that copies them.
//! Reads the cluster and, with the keys of its Secrets, the storages. Writes nothing and deletes nothing.

mod copy;
mod target;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;

use super::Answer;
use super::next::Command;
use crate::backups::{HeldBackup, held};
use crate::cli::{BackupsArgs, Format};
use crate::failure::{Failure, outside, refused};
use crate::model::backup::{Backup, Storage};
use crate::model::live::Trouble;
use crate::model::name::nearest;
use crate::model::shell::quoted;
use crate::model::version::Version;
use crate::report::{BackupsReport, HeldLine, StorageLine};
use crate::verify::Destination;
use crate::workflow::cluster_lookup as subject;
use crate::workflow::forges::access;
use crate::workflow::live_cluster::{LiveCluster, Selector};
use crate::workflow::stored_objects::{Lister, count};

/// How long the API server has for all answers.
const DEADLINE: Duration = Duration::from_mins(1);

/// Runs the verb.
pub(super) fn run(args: &BackupsArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    crate::workflow::forges::require_configured_context(
        args.flag_without_context.as_deref(),
        &args.repo,
        args.base.as_deref(),
    )?;

    let selector = Selector {
        repo: &args.repo,
        base: args.base.as_deref(),
        names: args.cluster.as_slice(),
        access: access(&args.live, DEADLINE),
    };
    let live = selector.connect()?;
    let LiveCluster { client: cluster, namespace, name, .. } = &live;

    let read = subject::read(cluster, namespace, name)?;
    let (state, backups) = read.ok_or_else(|| subject::absent(cluster, namespace, name))?;
    let block = state.backup()?;
    let operator = live.id.as_ref().and_then(|id| live.fleet.config().cluster(id)?.operator_version.as_deref());
    let all = held(&state, &backups, operator.map(Version::parse).transpose()?, now)?;
    let known = block.storages.keys().chain(all.iter().map(|held| &held.backup.storage)).map(String::as_str).collect();
    refuse_unknown(&args.storage, &known)?;
    let is_asked = |storage: &str| args.storage.is_empty() || args.storage.iter().any(|name| name == storage);
    let all: Vec<HeldBackup> = all.into_iter().filter(|held| is_asked(&held.backup.storage)).collect();
    let copies = args.copy_to.as_deref().map(|to| copy::copies(args, &live, (&state, &block, &all), to)).transpose()?;
    let lister = Lister {
        cluster,
        namespace,
        reads_secrets: args.read_secrets,
        keys: None,
        environment: None,
        pem: None,
        hint: "--read-secrets",
        now,
    };
    let is_listed = args.read_secrets && copies.is_none();
    let (sizes, trouble) = if is_listed { sizes(&lister, &all, &block) } else { (vec![None; all.len()], Vec::new()) };
    let names: BTreeSet<&str> = all.iter().map(|held| held.backup.storage.as_str()).collect();
    let report = BackupsReport {
        cluster: format!("{namespace}/{name}"),
        live: cluster.describe(),
        at: now,
        storages: names.into_iter().map(|name| StorageLine::of(name, block.uses(name), &all)).collect(),
        backups: all.iter().zip(sizes).map(|(held, size)| HeldLine::of(held, size)).collect(),
        next: next(args, &live, &all, &block).filter(|_| copies.is_none()).map(Into::into),
        trouble: trouble.iter().map(|trouble| trouble.fact.clone()).collect(),
        script: copies.as_ref().map(crate::render::copy::script).transpose()?,
    };
    let failure = trouble.into_iter().next().map(|trouble| Failure {
        hint: trouble.hint,
        ..outside(format!("failed to list the objects of backups: {}", trouble.fact))
    });
    let code = failure.as_ref().map_or(0, |failure| failure.kind.exit_code());
    let left_out = copies.iter().flat_map(|copies| &copies.left_out).map(|item| format!("not copied: {item}"));
    let notes = live.identity_note.iter().cloned().chain(left_out).collect();
    Ok(Answer { code, failure, notes, ..Answer::of(&report, format) })
}

/// Refuses a storage that neither the cluster nor a Backup names.
fn refuse_unknown(asked: &[String], known: &BTreeSet<&str>) -> Result<(), Failure> {
    let Some(unknown) = asked.iter().find(|name| !known.contains(name.as_str())) else { return Ok(()) };
    let listed = known.iter().copied().collect::<Vec<_>>().join("`, `");
    let fact = format!("neither the cluster nor a Backup has storage `{}`, only `{listed}`", unknown.escape_debug());
    let nearest = nearest(unknown, known.iter().copied()).or(known.first().copied()).unwrap_or("NAME");
    Err(refused(fact).hint(format!("--storage {}", quoted(nearest))))
}

/// Returns what all objects of each backup take, where its storage can be listed, and why others are not known. A storage that
/// does not tell is asked once.
fn sizes(lister: &Lister<'_>, all: &[HeldBackup], block: &Backup) -> (Vec<Option<u64>>, Vec<Trouble>) {
    let mut silent: BTreeMap<&str, Trouble> = BTreeMap::new();
    let mut sizes = Vec::new();
    for held in all {
        let backup = &held.backup;
        let storage = held.backup.storage.as_str();
        let destination = Destination::parse(&backup.destination).filter(|_| !silent.contains_key(storage));
        let list = |at: Destination| -> Result<u64, Trouble> {
            let objects = lister.list(&copy::written(backup, block), &at.path)?;
            Ok(count(&objects, &at.path).bytes)
        };
        sizes.push(match destination.map(list).transpose() {
            Ok(bytes) => bytes,
            Err(why) => {
                silent.insert(storage, Trouble { fact: format!("`{storage}`: {}", why.fact), ..why });
                None
            }
        });
    }
    (sizes, silent.into_values().collect())
}

/// Returns the command that copies what can be restored from storages that nothing writes to any more.
fn next(args: &BackupsArgs, live: &LiveCluster, all: &[HeldBackup], block: &Backup) -> Option<String> {
    let is_left = |held: &&HeldBackup| held.is_restorable() && !block.uses(&held.backup.storage);
    let from: BTreeSet<&str> = all.iter().filter(is_left).map(|held| held.backup.storage.as_str()).collect();
    let is_s3 = |storage: &&Storage| storage.kind() == "s3";
    let to = block.schedules.iter().find_map(|schedule| block.storages.get(&schedule.storage).filter(is_s3));
    let mut command = Command::new("backups");
    let name = live.qualified_name().unwrap_or_else(|| format!("{}/{}", live.namespace, live.name));
    command.flag("--cluster", Some(&name)).place(&args.repo, args.base.as_ref());
    for storage in &from {
        command.flag("--storage", Some(storage));
    }
    command.flag("--copy-to", Some(to.map_or("TARGET", |storage| &storage.name))).cluster(&args.live);
    command.flag("--context", live.client.context().filter(|_| !args.live.is_named()));
    (!from.is_empty()).then(|| command.line())
}
