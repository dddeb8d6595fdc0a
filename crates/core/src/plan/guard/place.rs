//! Guards on places: an entry that the operator would read otherwise than written, or that does not help.

use std::collections::BTreeSet;

use serde_json::Value;

use super::super::request::Returned;
use super::Context;
use crate::model::backup::Storage;
use crate::model::finding::{Finding, Level};
use crate::model::incident::Action;
use crate::model::location::{Endpoint, region_in, shown_url};
use crate::model::name::is_dns_label;
use crate::model::target::DEFAULT_REGION;
use crate::model::target::Target;
use crate::model::version::Quirk;
use crate::redact::secret_values;

/// Returns what is wrong with places.
pub(super) fn check(context: &Context) -> Vec<Finding> {
    let backup = &context.desired.backup;
    let used = backup.storages.values().filter(|storage| backup.uses(&storage.name) || is_home(context, storage));
    let mut findings: Vec<Finding> = used.flat_map(|storage| of_storage(context, storage)).collect();
    findings.extend(context.new_homes().flat_map(|storage| unknown_fields(context, storage)));
    // The entries of a recovery come from one target: what is wrong with it is said once.
    let mut said = BTreeSet::new();
    findings.retain(|finding| finding.level != Level::Refuse || said.insert(finding.id));
    findings.extend(regionless(context));
    findings.extend(copied_options(context));
    findings.extend(secrets_in_git(context));
    findings.extend(left(context));
    findings.extend(dangling(context));
    findings
}

/// Returns whether backups or binlogs of this incident go to an entry.
fn is_home(context: &Context, storage: &Storage) -> bool {
    context.new_homes().any(|home| home.name == storage.name)
}

/// Returns what is wrong with one entry: refused where the incident depends on it, else warned about.
fn of_storage(context: &Context, storage: &Storage) -> Vec<Finding> {
    let level = if is_home(context, storage) { Level::Refuse } else { Level::Warn };
    let name = &storage.name;
    let (url, bucket) = storage.url_and_bucket();
    let mut findings = Vec::new();
    let mut add = |id, fact: String, hint: String| findings.push(Finding::of(id, level, fact).hint(hint));
    if storage.kind() == "s3" && bucket.is_none_or(|bucket| bucket.starts_with('/')) {
        let fact =
            format!("storage `{name}` has no bucket: the operator writes the backup into the pod and reports success");
        add("bucket-empty", fact, format!("storages.{name}.s3.bucket"));
    }
    let is_known = |url: &&str| !url.contains("${");
    if let Some(Err(fault)) = url.filter(is_known).map(Endpoint::parse) {
        let url = shown_url(url.unwrap_or_default());
        add(
            "endpoint-unusable",
            format!("endpoint `{url}` of storage `{name}` {fault}"),
            format!("storages.{name}.s3.endpointUrl"),
        );
    }
    if storage.text("prefix").is_some_and(|prefix| prefix.starts_with('/')) {
        let fact = format!(
            "the prefix of storage `{name}` starts with a slash: the backup is not written where the operator records it"
        );
        add("prefix-slash", fact, format!("storages.{name}.s3.prefix"));
    }
    if !is_dns_label(name) {
        let fact = format!("storage name `{name}` is not a DNS label, which the names and labels of backups need");
        add("storage-name", fact, "rename the entry".to_owned());
    }
    if storage.kind() == "s3" && !storage.verifies_tls() && url.is_some_and(|url| url.starts_with("https")) {
        let fact =
            format!("storage `{name}` does not verify certificates: others on the network can read and change backups");
        findings.push(Finding::warn("tls-unverified", fact).hint("ca: {secret: NAME, key: ca.crt}"));
    }
    findings
}

/// Refuses fields that change how a place is reached or trusted, and have no effect in this cluster (docs/operator.md 1).
fn unknown_fields(context: &Context, storage: &Storage) -> Vec<Finding> {
    let rules = context.subject.rules;
    let inner = storage.value.get(storage.kind()).and_then(Value::as_object).into_iter().flatten();
    let set = inner.filter(|(_, value)| !value.is_null()).map(|(field, _)| field.as_str());
    let outer = [(storage.kind() == "azure", "azure"), (!storage.verifies_tls(), "verifyTLS")];
    let outer = outer.into_iter().filter_map(|(is_set, field)| is_set.then_some(field));
    let finding = |field: &str| {
        let (who, version) = if rules.knows(field) { ("crVersion", rules.cr) } else { ("operator", rules.operator) };
        let fact = format!("`{field}` of storage `{}` has no effect: {who} {version} ignores it", storage.name);
        match field {
            "caBundle" if rules.knows("verifyTLS") => {
                let who = if who == "operator" { "the operator" } else { who };
                Finding::refuse("ca-dropped", fact).hint(format!("verifyTLS: false until {who} is 1.19"))
            }
            "caBundle" => Finding::refuse("ca-dropped", fact).hint("choose a target with a public certificate"),
            "verifyTLS" => Finding::refuse("field-dropped", fact).hint("choose a target with a public certificate"),
            "prefix" => Finding::refuse("prefix-dropped", fact).hint("bucket: BUCKET/PREFIX"),
            _ => Finding::refuse("field-dropped", fact).hint(format!("leave out {field}")),
        }
    };
    outer.chain(set).filter(|field| !rules.honours(field)).map(finding).collect()
}

/// Warns about a place without a region: the scripts of a backup take one for granted (docs/operator.md 1).
fn regionless(context: &Context) -> Option<Finding> {
    if !context.subject.rules.has(Quirk::AssumesRegion) {
        return None;
    }
    if let Some(Target::S3(target)) = &context.subject.target
        && target.region.is_none()
        && region_in(target.endpoint.url()).is_none()
    {
        let fact = format!(
            "target `{}` has no region, so `{DEFAULT_REGION}` is written: only some servers take any",
            target.name
        );
        return Some(Finding::warn("region-missing", fact).hint(format!("region: {DEFAULT_REGION}")));
    }
    let is_it = |storage: &&Storage| storage.kind() == "s3" && storage.text("region").is_none();
    let storage = context.new_homes().find(is_it)?;
    let fact = format!(
        "storage `{}` has no region: backups sign for `us-west-2`, which a server in another region refuses",
        storage.name
    );
    Some(Finding::warn("region-missing", fact).hint("region: us-east-1"))
}

/// Notes that options of containers were copied: they may speak of the old place.
fn copied_options(context: &Context) -> Option<Finding> {
    let copied = |storage: &&Storage| context.is_new(&storage.name) && storage.value.get("containerOptions").is_some();
    let storage = context.new_homes().find(copied)?;
    let fact = format!("`containerOptions` of `{}` are copied from the failed storage", storage.name);
    Some(Finding::note("container-options-copied", fact))
}

/// Warns about secrets that were copied with the fields about pods: they are in Git already, and would be once more.
fn secrets_in_git(context: &Context) -> Option<Finding> {
    let holds = |storage: &&Storage| context.is_new(&storage.name) && !secret_values(&storage.value).is_empty();
    let storage = context.new_homes().find(holds)?;
    let fact = format!("`containerOptions` of `{}` may contain a secret, which would be copied as it is", storage.name);
    Some(Finding::warn("secret-in-git", fact).hint("valueFrom: {secretKeyRef: {name: SECRET, key: KEY}}"))
}

/// Refuses a storage that an open incident left, unless a backup succeeded there since.
fn left(context: &Context) -> Option<Finding> {
    // New keys move no backups.
    if context.request.action == Action::Rotate {
        return None;
    }
    let at = |home: &Storage| context.subject.left.iter().find(|left| left.is_at(home));
    let Some((home, left)) = context.new_homes().find_map(|home| Some((home, at(home)?))) else {
        return beside_left(context);
    };
    let place = home.place().unwrap_or_default();
    let incident = &left.incident;
    Some(match &left.returned {
        Returned::Unproven => {
            let fact =
                format!("`{place}` failed in incident `{incident}`, and no successful backup there is known since");
            Finding::refuse("target-failed-before", fact).hint("--confirmed-backup NAME")
        }
        Returned::Claimed(backup) => {
            let fact = format!(
                "`{place}` failed in incident `{incident}`: whether Backup `{backup}` succeeded there since was not checked"
            );
            Finding::warn("target-return-not-checked", fact)
        }
        Returned::Seen(backup) => {
            let fact =
                format!("`{place}` failed in incident `{incident}` and works again: Backup `{backup}` succeeded there");
            Finding::note("target-returned", fact)
        }
    })
}

/// Warns about another bucket on the endpoint of a storage that an open incident left.
fn beside_left(context: &Context) -> Option<Finding> {
    let at = |home: &Storage| context.subject.left.iter().find(|left| left.endpoint == home.endpoint());
    let (home, left) = context.new_homes().find_map(|home| Some((home, at(home)?)))?;
    let fact = format!(
        "`{}` is on `{}`, where another bucket failed in incident `{}`: this one may not work either",
        home.name, left.endpoint, left.incident
    );
    Some(Finding::warn("target-endpoint-failed-before", fact))
}

/// Refuses a writer without a storage: nothing would be proven, and the operator refuses the whole CR.
fn dangling(context: &Context) -> Vec<Finding> {
    let backup = &context.desired.backup;
    let schedules =
        backup.schedules.iter().map(|schedule| (format!("schedule `{}`", schedule.name), &*schedule.storage));
    let writers = schedules.chain(backup.pitr_on().map(|name| ("point-in-time recovery".to_owned(), name)));
    let missing = writers.filter(|(_, name)| !backup.storages.contains_key(*name));
    let finding = |(writer, name): (String, &str)| {
        Finding::refuse("storage-dangling", format!("{writer} uses storage `{name}`, which the cluster does not have"))
            .hint(format!("storages.{name}"))
    };
    missing.map(finding).collect()
}
