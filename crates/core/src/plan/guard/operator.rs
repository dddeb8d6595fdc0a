//! Guards on versions: by whose rules the plan was made, and what is broken in an operator, or in its pair with the cluster's
//! `crVersion`, that matters for this plan (docs/operator.md 13).

use super::Context;
use super::schedule::name_part;
use super::volume::quota;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, Level};
use crate::model::incident::{Action, Stage};
use crate::model::version::{Quirk, Source, Version};

/// How grave a fault is for a plan; `None` if it does not matter.
type Matters = fn(&Context) -> Option<Level>;

/// What is broken, and what helps. The names in braces are filled in.
const FAULTS: &[(Matters, &str, &str)] = &[
    (
        restore_loses_nodes,
        "do not restore while `{storage}` is down: operator {operator} stops the database and deletes the data of all nodes but one before it looks for the backup",
        "",
    ),
    (
        mixes_namesakes,
        "operator {operator} confuses clusters of one name: if it also runs the `{cluster}` of another namespace, schedules disappear",
        "one operator for each namespace",
    ),
    (
        prunes_nothing,
        "operator {operator} deletes no old backups of a cluster with crVersion {cr}",
        "crVersion: 1.16.0",
    ),
    (
        fills_buffer,
        "the buffer has no `quota`, and operator {operator} deletes no old backups of a cluster with crVersion {cr}",
        "set `quota` of the target in leeward.yaml",
    ),
    (
        lacks_init_script,
        "operator {operator} cannot start the binlog collector of a cluster with crVersion {cr} again",
        "initContainer.image: percona/percona-xtradb-cluster-operator:1.15.1",
    ),
    (lacks_programs, "no backup runs with crVersion {cr} and a `backup.image` of 1.15 or newer", "crVersion: 1.15.0"),
    (
        verifies_always,
        "the binlog collector of {older} ignores `verifyTLS: false` of `{binlogs}`",
        "choose a target with a certificate that the cluster trusts",
    ),
    (
        names_too_long,
        "operator {operator} makes the names of backups on `{home}` too long, so none starts",
        "upgrade the operator to 1.16.1, or give the target a shorter name",
    ),
];

/// Returns what the versions mean for the plan.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let faults = FAULTS.iter().filter_map(|(matters, fact, hint)| {
        let finding = Finding::of("operator-fault", matters(context)?, filled(context, fact));
        Some(if hint.is_empty() { finding } else { finding.hint(*hint) })
    });
    versions(context).into_iter().chain(faults).collect()
}

/// Returns a fact about this cluster.
fn filled(context: &Context, fact: &str) -> String {
    let rules = context.subject.rules;
    let subject = context.subject;
    let home = long_home(context).map(|home| home.name.as_str()).unwrap_or_default();
    fact.replace("{operator}", &rules.operator.to_string())
        .replace("{cr}", &rules.cr.to_string())
        .replace("{older}", &rules.operator.min(rules.cr).to_string())
        .replace("{storage}", &subject.storage)
        .replace("{cluster}", &subject.bare.id.name)
        .replace("{binlogs}", &context.desired.incident.to.binlogs)
        .replace("{home}", home)
}

/// Nobody should restore from a storage that is down.
fn restore_loses_nodes(context: &Context) -> Option<Level> {
    let is_down = context.request.action != Action::Move && context.request.stage == Stage::Protect;
    (context.subject.rules.has(Quirk::RestoresBlindly) && is_down).then_some(Level::Warn)
}

/// Schedules are kept by the name of the cluster alone.
fn mixes_namesakes(context: &Context) -> Option<Level> {
    (context.subject.rules.has(Quirk::MixesNamesakes) && context.subject.has_namesake).then_some(Level::Warn)
}

/// The labels of Backups changed with crVersion 1.16.
fn prunes_nothing(context: &Context) -> Option<Level> {
    let moves = context.request.stage == Stage::Protect && !context.desired.incident.schedules.is_empty();
    (moves && !context.subject.rules.prunes() && fills_buffer(context).is_none()).then_some(Level::Warn)
}

/// Volumes that nothing deletes fill the storage behind them.
fn fills_buffer(context: &Context) -> Option<Level> {
    let is_endless = context.request.action == Action::Buffer && quota(context.subject.target.as_ref()).is_none();
    (is_endless && !context.subject.rules.prunes()).then_some(Level::Refuse)
}

/// From 1.18 on, the collector starts with a script that images of the operator have from 1.15 on.
fn lacks_init_script(context: &Context) -> Option<Level> {
    let rules = context.subject.rules;
    let bare = &context.subject.bare;
    let image = bare.init_image.as_deref().and_then(release_of);
    let is_broken = rules.operator.minor >= 18 && image.unwrap_or(rules.cr).minor <= 14;
    let level = if context.request.stage == Stage::Resume { Level::Refuse } else { Level::Warn };
    (is_broken && context.desired.incident.pitr.was_enabled).then_some(level)
}

/// Images of backups lost the programs that clusters up to crVersion 1.14 look for there.
fn lacks_programs(context: &Context) -> Option<Level> {
    let image = context.desired.backup.value["image"].as_str().and_then(release_of)?;
    (context.subject.rules.cr.minor <= 14 && image.minor >= 15).then_some(Level::Warn)
}

/// Up to 1.12, only backups can do without a certificate that is trusted.
fn verifies_always(context: &Context) -> Option<Level> {
    let rules = context.subject.rules;
    let incident = &context.desired.incident;
    let storage = context.desired.backup.storages.get(&incident.to.binlogs)?;
    let is_ignored = rules.operator.min(rules.cr).minor <= 12 && !storage.verifies_tls();
    let level = if context.request.stage == Stage::Resume { Level::Refuse } else { Level::Warn };
    is_ignored.then_some(level)
}

/// 1.16.0 alone puts the storage's name into that of a backup twice, once in full.
fn names_too_long(context: &Context) -> Option<Level> {
    long_home(context)?;
    let is_known = context.subject.rules.operator_from == Source::Given;
    Some(if is_known { Level::Refuse } else { Level::Warn })
}

/// Returns a new storage on which 1.16.0 starts no scheduled backup: 63 characters fit, 27 are always taken.
fn long_home<'a>(context: &'a Context) -> Option<&'a Storage> {
    let cluster = name_part(&context.subject.bare.id.name).len();
    let is_long = |home: &&Storage| 27 + cluster + name_part(&home.name).len() + home.name.len() > 63;
    let has_schedule = |home: &&Storage| context.desired.backup.schedules_on(&home.name).next().is_some();
    let is_it = context.subject.rules.operator == Version { major: 1, minor: 16, patch: 0 };
    context.new_homes().filter(|_| is_it).filter(has_schedule).find(is_long)
}

/// Returns the operator's release that an image belongs to: `…-operator:1.15.0-pxc8.0-backup`; others have other numbers.
fn release_of(image: &str) -> Option<Version> {
    let (_, tag) = image.rsplit_once(':')?;
    Version::parse(tag).ok().filter(|version| version.major == 1)
}

/// Says by which versions' rules the plan was made, where that was not given.
fn versions(context: &Context) -> Option<Finding> {
    let rules = context.subject.rules;
    if rules.is_newer_than_known() {
        let fact = format!("operator {} is newer than leeward knows: the rules of 1.20 were used", rules.operator);
        return Some(Finding::warn("version-newer", fact));
    }
    match (rules.operator_from, rules.cr_from) {
        (Source::Assumed, _) => {
            let fact = format!("the operator's version is not known: the rules of {} were used", rules.operator);
            Some(Finding::warn("version-assumed", fact).hint("--operator-version VERSION"))
        }
        (Source::OtherAxis, _) => {
            let field = if context.subject.bare.cr_version.is_some() { "crVersion" } else { "apiVersion" };
            let fact = format!("assuming operator {}, because of `{field}`", rules.operator);
            let (level, risk) = match rules.cr.minor {
                ..=14 => {
                    (Level::Warn, ": a newer one may delete no old backups and not start the binlog collector again")
                }
                15 => (Level::Warn, ": a newer one may delete no old backups"),
                _ => (Level::Note, ""),
            };
            let finding = Finding::of("version-assumed", level, fact + risk);
            Some(finding.hint(format!("--operator-version {}", rules.operator)))
        }
        (_, Source::OtherAxis) => {
            let fact = format!("`crVersion` is not set: assuming {}, the operator's version", rules.cr);
            Some(Finding::note("version-assumed", fact))
        }
        _ => None,
    }
}
