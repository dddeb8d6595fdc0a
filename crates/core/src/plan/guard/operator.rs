//! Guards for known bugs in operator versions and in their combinations with a `crVersion`
//! (docs/internals/operator.md 13).
//!
//! This module also reports when the plan had to assume a version.

use super::GuardContext;
use super::schedule::backup_name_prefix;
use super::volume::target_quota;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, Level, ids};
use crate::model::incident::{Action, Stage};
use crate::model::version::{Quirk, Version, VersionSource};
use crate::suggestion::{Flag, Hint, placeholder};

struct KnownBug {
    /// Returns the severity for a plan, or `None` if the bug does not affect it.
    severity: fn(&GuardContext) -> Option<Level>,
    /// A template for [`fill_template`].
    message: &'static str,
    hint: Option<&'static str>,
}

const KNOWN_BUGS: &[KnownBug] = &[
    KnownBug {
        severity: restore_loses_nodes,
        message: "do not restore while `{failed_storage}` is down: operator {operator} stops the database and deletes the data of all nodes but one before it looks for the backup",
        hint: None,
    },
    KnownBug {
        severity: confuses_cluster_names,
        message: "operator {operator} confuses clusters of one name: if it also runs the `{cluster}` of another namespace, schedules disappear",
        hint: Some("one operator for each namespace"),
    },
    KnownBug {
        severity: prunes_nothing,
        message: "operator {operator} deletes no old backups of a cluster with crVersion {cr_version}",
        hint: Some("crVersion: 1.16.0"),
    },
    KnownBug {
        severity: fills_buffer,
        message: "the buffer has no `quota`, and operator {operator} deletes no old backups of a cluster with crVersion {cr_version}",
        hint: Some("set `quota` of the target in leeward.yaml"),
    },
    KnownBug {
        severity: lacks_init_script,
        message: "operator {operator} cannot start the binlog collector of a cluster with crVersion {cr_version} again",
        hint: Some("initContainer.image: percona/percona-xtradb-cluster-operator:1.15.1"),
    },
    KnownBug {
        severity: backup_image_lacks_programs,
        message: "no backup runs with crVersion {cr_version} and a `backup.image` of 1.15 or newer",
        hint: Some("crVersion: 1.15.0"),
    },
    KnownBug {
        severity: ignores_verify_tls,
        message: "the binlog collector of {older_version} ignores `verifyTLS: false` of `{binlog_storage}`",
        hint: Some("choose a target with a certificate that the cluster trusts"),
    },
    KnownBug {
        severity: names_too_long,
        message: "operator {operator} makes the names of backups on `{overlong_storage}` too long, so none starts",
        hint: Some("upgrade the operator to 1.16.1, or give the target a shorter name"),
    },
];

pub(super) fn check(context: &GuardContext) -> Vec<Finding> {
    let mut findings = Vec::from_iter(check_assumed_versions(context));
    for bug in KNOWN_BUGS {
        if let Some(level) = (bug.severity)(context) {
            let message = fill_template(context, bug.message);
            findings
                .push(Finding::new(ids::OPERATOR_FAULT, level, message).optional_hint(bug.hint));
        }
    }
    findings
}

/// Replaces the names in braces by the values for this cluster.
fn fill_template(context: &GuardContext, template: &str) -> String {
    let rules = context.subject.rules;
    let subject = context.subject;
    let overlong_storage =
        find_overlong_storage(context).map_or_default(|storage| storage.name.as_str());
    template
        .replace("{operator}", &rules.operator.to_string())
        .replace("{cr_version}", &rules.cr_version.to_string())
        .replace(
            "{older_version}",
            &rules.operator.min(rules.cr_version).to_string(),
        )
        .replace("{failed_storage}", &subject.storage)
        .replace("{cluster}", &subject.without_overlay.id.name)
        .replace(
            "{binlog_storage}",
            &context.desired.incident.destination.binlog_storage,
        )
        .replace("{overlong_storage}", overlong_storage)
}

/// Up to 1.13, a restore deletes data before it finds out that the storage is down.
fn restore_loses_nodes(context: &GuardContext) -> Option<Level> {
    // Only a planned move starts from a storage that is known to work. Warn once, at the first
    // stage.
    let may_be_down =
        context.request.action != Action::Move && context.request.stage == Stage::Protect;
    let has_bug = context
        .subject
        .rules
        .has_quirk(Quirk::DeletesDataBeforeRestore);
    (has_bug && may_be_down).then_some(Level::Warn)
}

/// Up to 1.13, the operator tracks schedules by cluster name and ignores the namespace.
fn confuses_cluster_names(context: &GuardContext) -> Option<Level> {
    let has_bug = context
        .subject
        .rules
        .has_quirk(Quirk::ConfusesSameNamedClusters);
    (has_bug && context.subject.has_name_clash).then_some(Level::Warn)
}

/// From 1.16 on, retention looks for labels that the Backups of an older `crVersion` do not have.
fn prunes_nothing(context: &GuardContext) -> Option<Level> {
    let moves_schedules =
        context.request.stage == Stage::Protect && !context.desired.incident.schedules.is_empty();

    // `fills_buffer` reports the same bug as a refusal, which makes this warning redundant.
    if fills_buffer(context).is_some() {
        return None;
    }

    (moves_schedules && !context.subject.rules.prunes()).then_some(Level::Warn)
}

/// A buffer is a target with one volume per backup. Without retention or a quota, it keeps creating
/// volumes until their backing storage is full.
fn fills_buffer(context: &GuardContext) -> Option<Level> {
    let has_no_quota = context.request.action == Action::Buffer
        && target_quota(context.subject.target.as_ref()).is_none();
    (has_no_quota && !context.subject.rules.prunes()).then_some(Level::Refuse)
}

/// From 1.18 on, the binlog collector starts with a script that init images before 1.15 do not
/// have.
fn lacks_init_script(context: &GuardContext) -> Option<Level> {
    let rules = context.subject.rules;
    let cluster = &context.subject.without_overlay;

    // Without a release in its tag, assume that the init image matches `crVersion`.
    let init_release = cluster
        .init_image
        .as_deref()
        .and_then(operator_release)
        .unwrap_or(rules.cr_version);
    let is_broken = rules.operator.minor >= 18 && init_release.minor <= 14;

    (is_broken && context.desired.incident.pitr.was_enabled).then_some(collector_bug_level(context))
}

/// A bug in the binlog collector blocks only stage `resume`, which starts the collector again.
fn collector_bug_level(context: &GuardContext) -> Level {
    if context.request.stage == Stage::Resume {
        Level::Refuse
    } else {
        Level::Warn
    }
}

/// Backup images from 1.15 on lack programs that clusters up to crVersion 1.14 need.
fn backup_image_lacks_programs(context: &GuardContext) -> Option<Level> {
    let image = context.desired.backup.value["image"]
        .as_str()
        .and_then(operator_release)?;
    (context.subject.rules.cr_version.minor <= 14 && image.minor >= 15).then_some(Level::Warn)
}

/// Up to 1.12, the binlog collector always verifies certificates.
fn ignores_verify_tls(context: &GuardContext) -> Option<Level> {
    let rules = context.subject.rules;
    let incident = &context.desired.incident;
    let storage = context
        .desired
        .backup
        .storages
        .get(&incident.destination.binlog_storage)?;
    let is_ignored = rules.operator.min(rules.cr_version).minor <= 12 && !storage.verifies_tls();
    is_ignored.then_some(collector_bug_level(context))
}

/// Only 1.16.0 puts the storage name into a backup's name twice, once without truncating it.
fn names_too_long(context: &GuardContext) -> Option<Level> {
    find_overlong_storage(context)?;
    let is_version_certain = context.subject.rules.operator_source == VersionSource::Given;
    Some(if is_version_certain {
        Level::Refuse
    } else {
        Level::Warn
    })
}

/// Returns a target storage whose name is too long for operator 1.16.0 to start scheduled backups
/// on it.
fn find_overlong_storage<'a>(context: &'a GuardContext) -> Option<&'a Storage> {
    const MAX_NAME_LENGTH: usize = 63;
    // The part of a backup's name that comes from neither the cluster nor the storage.
    const FIXED_LENGTH: usize = 27;
    const BROKEN_VERSION: Version = Version {
        major: 1,
        minor: 16,
        patch: 0,
    };

    if context.subject.rules.operator != BROKEN_VERSION {
        return None;
    }

    let cluster_length = backup_name_prefix(&context.subject.without_overlay.id.name).len();
    context.target_storages().find(|storage| {
        let has_schedule = context
            .desired
            .backup
            .schedules_on(&storage.name)
            .next()
            .is_some();
        let length = FIXED_LENGTH
            + cluster_length
            + backup_name_prefix(&storage.name).len()
            + storage.name.len();

        has_schedule && length > MAX_NAME_LENGTH
    })
}

/// Returns the operator release in an image tag such as `1.15.0-pxc8.0-backup`. Tags such as
/// `8.0.35` have none.
fn operator_release(image: &str) -> Option<Version> {
    let (_, tag) = image.rsplit_once(':')?;
    Version::parse(tag)
        .ok()
        .filter(|version| version.major == 1)
}

/// Reports an operator version or `crVersion` that was assumed, or that is newer than leeward
/// knows.
fn check_assumed_versions(context: &GuardContext) -> Option<Finding> {
    let rules = context.subject.rules;
    if rules.is_newer_than_known() {
        let message = format!(
            "operator {} is newer than leeward knows: the rules of 1.20 were used",
            rules.operator
        );
        return Some(Finding::warn(ids::VERSION_NEWER, message));
    }

    match (rules.operator_source, rules.cr_version_source) {
        (VersionSource::Assumed, _) => {
            let message = format!(
                "the operator's version is not known: the rules of {} were used",
                rules.operator
            );
            Some(
                Finding::warn(ids::VERSION_ASSUMED, message)
                    .hint(Hint::flag(Flag::OPERATOR_VERSION, placeholder("VERSION"))),
            )
        }
        (VersionSource::Inferred, _) => {
            let field = if context.subject.without_overlay.cr_version.is_some() {
                "crVersion"
            } else {
                "apiVersion"
            };
            let message = format!("assuming operator {}, because of `{field}`", rules.operator);

            // The real operator may be newer, and then `prunes_nothing` or `lacks_init_script`
            // applies.
            let (level, risk) = match rules.cr_version.minor {
                ..=14 => (
                    Level::Warn,
                    ": a newer one may delete no old backups and not start the binlog collector again",
                ),
                15 => (Level::Warn, ": a newer one may delete no old backups"),
                _ => (Level::Note, ""),
            };

            let finding = Finding::new(ids::VERSION_ASSUMED, level, message + risk);
            Some(finding.hint(Hint::flag(Flag::OPERATOR_VERSION, rules.operator)))
        }
        (_, VersionSource::Inferred) => {
            let message = format!(
                "`crVersion` is not set: assuming {}, the operator's version",
                rules.cr_version
            );
            Some(Finding::note(ids::VERSION_ASSUMED, message))
        }
        _ => None,
    }
}
