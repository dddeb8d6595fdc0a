//! Probes from here: what a backup would ask of a place that a URL names, or of every storage of a cluster with that
//! storage's own settings. What the cluster sees may differ; the report keeps the two apart.

mod given;
mod storages;

use jiff::Timestamp;

use super::input::Input;
use crate::cli::{EvidenceArgs, ProbeArgs, SubjectArgs};
use crate::diagnose::{Log, PROBE};
use crate::s3::{Ask, Place, Trust, probe};
use crate::workflow::declared_clusters::Git;
use crate::workflow::files::certificates;
pub(super) use storages::{Known, Secrets, storages};

/// Returns what probes came to, as lines of logs; says in the subject which storage failed, where only a probe tells.
///
/// # Errors
/// Refuses a place that cannot be asked; fails where this machine can ask nothing.
pub(super) fn run(
    args: &ProbeArgs,
    (evidence, logs): (&EvidenceArgs, &[Log]),
    (git, subject): (&Git<'_>, &mut SubjectArgs),
    now: Timestamp,
) -> anyhow::Result<Vec<Input>> {
    // A cluster by itself is a question, beside logs only `--probe` is.
    let is_alone = evidence.log.is_empty() && evidence.evidence.is_empty() && !subject.cluster.is_empty();
    match args.probe.as_deref() {
        _ if args.no_probe => Ok(Vec::new()),
        None if !is_alone => Ok(Vec::new()),
        Some(url) if !url.is_empty() => {
            let trust = match certificates(args.ca_file.as_deref())? {
                _ if args.no_verify_tls => Trust::Any,
                Some(pem) => Trust::Bundle(pem),
                None => Trust::Machine,
            };
            let place = Place::parse(url, &args.region, trust)?;
            let given = given::Given::read(args)?;
            let keys = given.file.or(given.environment).ok_or_else(|| given::NO_KEY.to_owned());
            let mut ask = Ask { place, keys, marker: given::marker(args)?, as_target: args.as_target };
            let asked = |ask: &Ask| probe(std::slice::from_ref(ask), args.limit(), now).remove(0);
            let mut said = asked(&ask)?;
            // A server that wants another region may say which: a storage with that one works.
            if let Some(region) = said.region.take().filter(|region| args.as_target && *region != ask.place.region) {
                ask.place.region = region;
                said = asked(&ask)?;
            }
            said.region = args.as_target.then_some(ask.place.region);
            Ok(vec![Input::probe(PROBE, said)])
        }
        _ => {
            let known = git.known()?;
            let cluster = known.one(&subject.cluster)?;
            subject.cluster = vec![known.shown(&cluster.id)];
            storages(&cluster.backup, &Known { secrets: &Secrets::default(), logs }, args, subject, now)
        }
    }
}

/// Returns what probes of the storages came to that Git has, where those of the cluster could not be read; nothing where Git
/// does not know the cluster.
///
/// # Errors
/// As [`run`].
pub(super) fn by_git(
    args: &ProbeArgs,
    logs: &[Log],
    (git, subject): (&Git<'_>, &mut SubjectArgs),
    now: Timestamp,
) -> anyhow::Result<Vec<Input>> {
    let Some(cluster) = git.known().ok().and_then(|known| known.one(&subject.cluster).ok()) else {
        return Ok(Vec::new());
    };
    storages(&cluster.backup, &Known { secrets: &Secrets::default(), logs }, args, subject, now)
}
