//! Tells the user what the drills need besides the files of `init`.

use std::collections::BTreeSet;

use leeward_core::drill::{install_operator_command, supports_drills};
use leeward_core::model::cluster::Cluster;
use leeward_core::model::drill_settings::DrillSettings;
use leeward_core::model::version::Version;
use leeward_core::report::{Requirement, RequirementKind, SetupStep, abbreviate_list};
use leeward_core::suggestion::{Flag, SuggestedCommand, placeholder};

use super::step::step;

pub(super) fn requirements(settings: &DrillSettings, account_namespace: &str) -> Vec<Requirement> {
    let namespace = &settings.namespace;
    let account = Requirement {
        kind: RequirementKind::ServiceAccount,
        name: format!("{account_namespace}/leeward-drill"),
        description: format!(
            "reads the clusters and their Backups, and restores them in namespace {namespace}"
        ),
    };
    let keys = key_secrets(settings).into_iter().map(|name| Requirement {
        kind: RequirementKind::Secret,
        name: format!("{namespace}/{name}"),
        description: "on each site with drills, with a read-only key for the backups".to_owned(),
    });
    std::iter::once(account).chain(keys).collect()
}

pub(super) fn steps(settings: &DrillSettings, contexts: &[&str]) -> [SetupStep; 2] {
    let namespace = &settings.namespace;
    let mut commands = Vec::new();
    for &context in contexts {
        for name in key_secrets(settings) {
            let create = SuggestedCommand::kubectl("create")
                .operand("secret")
                .operand("generic")
                .operand(name)
                .flag("--from-env-file", placeholder("FILE"))
                .flag("--namespace", namespace.as_str())
                .flag(Flag::CONTEXT, context);
            commands.push(create.into());
        }
    }

    let key = "Supply a read-only key for the drills, unless you have. It needs s3:GetObject on the storages and targets, and s3:ListBucket on their whole buckets. FILE sets AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Also copy the clusters' CA and image pull Secrets there.";
    let operator = format!(
        "Let an operator watch namespace {namespace}. Unless yours watches all namespaces, install a second one there. VERSION is the version of yours. Do not set watchNamespace or watchAllNamespaces, which can block all changes to your clusters. Then repeat `leeward rbac --script | sh`, which refuses an operator with rights outside that namespace. After the merge, `leeward drill --dry-run` tests the key."
    );
    let installations = contexts
        .iter()
        .map(|&context| install_operator_command(namespace, Some(context)).into());
    [step(key, commands), step(operator, installations)]
}

/// Names the clusters whose drills would be refused for the `crVersion` in Git.
pub(super) fn upgrade_step(settings: &DrillSettings, clusters: &[Cluster]) -> Option<SetupStep> {
    let is_too_old =
        |text: &str| Version::parse(text).is_ok_and(|version| !supports_drills(version));
    let names: Vec<String> = clusters
        .iter()
        .filter(|cluster| settings.includes(&cluster.id))
        .filter(|cluster| cluster.cr_version.as_deref().is_some_and(is_too_old))
        .map(|cluster| cluster.id.to_string())
        .collect();
    let text = format!(
        "Drills need crVersion 1.18 or later. Upgrade these clusters, or add them to drill.exclude: {}.",
        abbreviate_list(&names)
    );
    (!names.is_empty()).then(|| step(text, []))
}

fn key_secrets(settings: &DrillSettings) -> BTreeSet<&str> {
    let by_endpoint = settings.endpoint_secrets.values().map(String::as_str);
    by_endpoint.chain([settings.credentials_secret()]).collect()
}
