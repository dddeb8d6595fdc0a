//! Verifies the backups below a bucket URL, without Git and Backup objects.

use std::collections::BTreeSet;
use std::rc::Rc;

use anyhow::Context as _;
use leeward_adapters::kubernetes::PortForwards;
use leeward_adapters::s3::{Bucket, S3Credentials, S3Location, TlsTrust, cloud_credentials};
use leeward_core::failure::{Failure, external, refused};
use leeward_core::integrity::{
    Binlog, DeletedObjects, FoundBackup, FoundCluster, RestoreVersions, Unchecked, UploadTimes,
    backup_start_time, cluster_in_name, pair_with_binlogs,
};
use leeward_core::model::live::{ErrorReason, RequestError};
use leeward_core::report::{
    BackupVerificationReport, CheckedCluster, ClusterVerification, VerifiedBackup,
};
use leeward_core::suggestion::{Flag, Hint, placeholder};

use super::request::UrlSource;
use super::restores::RestoreWriter;
use super::search::{SearchResult, search};
use super::{VerificationOutcome, VerificationRequest};
use crate::state::files;
use crate::workflow::shared::integrity::{
    BinlogFolder, CheckOptions, InspectedBackup, read_binlogs_for,
};

/// A bucket, and the path in it that a URL names.
struct OpenUrl {
    location: S3Location,
    bucket: Rc<Bucket>,
}

struct ReadBackup {
    folder: String,
    name: String,
    inspected: InspectedBackup,
}

struct ReadBinlogs {
    /// `BUCKET/FOLDER`.
    label: String,
    binlogs: Vec<Binlog>,
}

pub(super) fn verify(
    forwards: &PortForwards,
    request: &VerificationRequest,
    source: &UrlSource,
) -> anyhow::Result<VerificationOutcome> {
    if let Some(restore) = &source.restore {
        restore.validate()?;
    }

    let (backups_url, binlogs_url) = open_urls(forwards, request, source)?;
    let found = backups_url.search_or_fail()?;
    let mut unchecked = backups_url.describe_errors(&found.errors);

    let paths = select_cluster(found.backups, request.cluster.as_deref())?;
    let backups = read_backups(&backups_url, &paths, request.options);
    if backups.is_empty() && unchecked.is_empty() {
        return Err(no_backup_error(request, &backups_url).into());
    }

    let mut has_unread_folders = !found.errors.is_empty();
    let binlog_folders = match &binlogs_url {
        None => found.binlog_folders,
        Some(url) => {
            let found = url.search().unwrap_or_else(|error| SearchResult {
                errors: vec![(url.location.prefix.clone(), error)],
                ..SearchResult::default()
            });
            unchecked.extend(url.describe_errors(&found.errors));
            has_unread_folders = !found.errors.is_empty();
            found.binlog_folders
        }
    };
    let binlogs_url = binlogs_url.as_ref().unwrap_or(&backups_url);
    let (folders, errors) = read_binlogs(binlogs_url, binlog_folders, &backups);
    has_unread_folders |= !errors.is_empty();
    let expects_binlogs = source.binlogs_url.is_some() || !errors.is_empty();
    unchecked.extend(errors);

    let mut notes = Vec::new();
    let mut clusters = Vec::new();
    for found in pair(&backups, &folders) {
        let own: Vec<&ReadBackup> = found.backups.iter().map(|index| &backups[*index]).collect();
        let name = format!(
            "{} in `{}`",
            cluster_in_name(&own[0].name),
            backups_url.label(&own[0].folder)
        );
        if found.timeline_count > 1 {
            notes.push(format!(
                "{name}: the backups have {} Galera UUIDs. Either the cluster was restored, or several clusters with this name \
                 wrote here: make sure that the backup you restore is yours",
                found.timeline_count
            ));
        }

        if found.binlogs.is_empty() && has_unread_folders {
            let binlogs = vec![binlogs_url.to_unread_binlogs(expects_binlogs)];
            clusters.push(verify_cluster(&backups_url, &own, binlogs, Vec::new()));
            continue;
        }

        let mut reasons = Vec::new();
        if found.binlogs.is_empty()
            && let Some(reason) = explain_missing_binlogs(&own, binlogs_url, !folders.is_empty())
        {
            // Many clusters collect no binlogs, so they are only required if the user named them.
            if source.binlogs_url.is_some() || reason.reason != ErrorReason::Absent {
                reasons.push(reason);
            } else {
                notes.push(format!(
                    "{name}: {}; `--binlogs-url` names another location",
                    reason.message
                ));
            }
        }

        let binlogs = (found.binlogs.into_iter().enumerate()).map(|(rank, paired)| {
            let bucket = Rc::clone(&binlogs_url.bucket);
            BinlogFolder::from_binlogs(&folders[paired.folder].label, rank == 0, bucket, paired)
        });
        clusters.push(verify_cluster(
            &backups_url,
            &own,
            binlogs.collect(),
            reasons,
        ));
    }

    let mut report = BackupVerificationReport::new(clusters, unchecked, request.options.now);
    suggest_full_backups(&mut report);

    let has_namespace = request
        .cluster
        .as_ref()
        .is_some_and(|name| name.contains('/'));
    if has_namespace && report.clusters.len() > 1 {
        notes.push("a bucket shows no namespaces, so `--cluster` selects by name; a folder in `--url` narrows it".to_owned());
    }

    if let Some(restore) = &source.restore {
        let writer = RestoreWriter {
            request: restore,
            selector: request.cluster.as_deref(),
            bucket: &backups_url.bucket,
            backups: &backups_url.location,
            binlogs: &binlogs_url.location,
            binlogs_have_own_keys: source.binlogs_credentials_file.is_some(),
        };
        notes.extend(writer.write(&report)?);
    }
    Ok(VerificationOutcome { report, notes })
}

fn no_backup_error(request: &VerificationRequest, url: &OpenUrl) -> Failure {
    let location = &url.location;
    let mut message = format!("there is no backup in `{}`", location.url());
    let deleted = url
        .bucket
        .find_deleted_objects(format!("{}/", location.prefix).trim_start_matches('/'));
    if deleted == DeletedObjects::Kept {
        message = format!(
            "{message}. The bucket has versioning, and still has deleted objects there: {}",
            DeletedObjects::ADVICE
        );
    }

    let bucket = S3Location {
        prefix: String::new(),
        ..location.clone()
    };
    let whole_bucket = request.rerun(&[Flag::URL]).flag(Flag::URL, bucket.url());
    let hint = (bucket != *location).then_some(whole_bucket);
    refused(message).optional_hint(hint)
}

fn suggest_full_backups(report: &mut BackupVerificationReport) {
    let labels: Vec<String> = (report.clusters.iter())
        .map(|cluster| report.label(cluster))
        .collect();
    for (cluster, label) in report.clusters.iter_mut().zip(labels) {
        let step = format!("if `{label}` still runs, take a new full backup of it");
        cluster.next = cluster.needs_full_backup.then(|| step.into());
    }
}

/// Opens the buckets of `--url` and `--binlogs-url`. Sends no request to them.
fn open_urls(
    forwards: &PortForwards,
    request: &VerificationRequest,
    source: &UrlSource,
) -> anyhow::Result<(OpenUrl, Option<OpenUrl>)> {
    let trust = match files::read_ca_file(request.ca_file.as_deref())? {
        _ if !source.verifies_tls => TlsTrust::Any,
        Some(pem) => TlsTrust::Bundle(pem),
        None => TlsTrust::System,
    };
    let parse = |flag, url| {
        let mut location =
            S3Location::from_url(flag, url, source.region.as_deref(), trust.clone())?;
        location
            .endpoint
            .set_namespace(request.cluster.as_deref().and_then(namespace_of));
        location.endpoint.set_site(source.site.as_ref());
        Ok::<_, Failure>(location)
    };
    let open = |location: S3Location, keys: Option<&S3Credentials>| {
        let bucket = Rc::new(open_bucket(forwards, &location, keys, request)?);
        Ok::<_, Failure>(OpenUrl { location, bucket })
    };

    let location = parse(Flag::URL, &source.url)?;
    let keys = match &request.credentials_file {
        Some(file) => Some(files::read_keys(file)?),
        None => files::keys_from_environment(),
    };
    let backups = open(location, keys.as_ref())?;
    let Some(binlogs_url) = &source.binlogs_url else {
        return Ok((backups, None));
    };

    let location = parse(Flag::BINLOGS_URL, binlogs_url)?;
    let keys = match &source.binlogs_credentials_file {
        Some(file) => Some(files::read_keys(file)?),
        None if location.endpoint.authority() == backups.location.endpoint.authority() => keys,
        None => {
            let message = "the binlogs are on another server, which needs its own keys";
            let hint = Hint::flag(Flag::BINLOGS_CREDENTIALS, placeholder("FILE"));
            return Err(refused(message).hint(hint).into());
        }
    };
    Ok((backups, Some(open(location, keys.as_ref())?)))
}

/// Returns the namespace in `[ROOT:][NAMESPACE/]NAME`.
fn namespace_of(selector: &str) -> Option<&str> {
    let (namespace, _) = selector.rsplit(':').next()?.split_once('/')?;
    Some(namespace)
}

/// Without `keys`, the bucket is read with the cloud credentials of this machine.
fn open_bucket(
    forwards: &PortForwards,
    location: &S3Location,
    keys: Option<&S3Credentials>,
    request: &VerificationRequest,
) -> Result<Bucket, Failure> {
    let open = |keys: &S3Credentials| {
        Bucket::open(
            forwards,
            location,
            keys,
            request.timeout,
            request.options.now,
        )
        .map_err(|error| {
            // For a Service, opening asks the API server. Any other error is one of the input.
            let is_service = location.endpoint.service_port().is_some();
            let failure = match error.reason {
                ErrorReason::Unreachable | ErrorReason::CannotTell if is_service => {
                    external(error.message)
                }
                _ => refused(error.message),
            };
            failure.optional_hint(error.hint)
        })
    };
    if let Some(keys) = keys {
        return open(keys);
    }

    let keys = cloud_credentials::load(&location.region)?.ok_or_else(|| {
        let message = format!(
            "verifying needs keys that can read the bucket, in a file or in `AWS_ACCESS_KEY_ID` and \
             `AWS_SECRET_ACCESS_KEY`. To use cloud credentials, {}",
            cloud_credentials::SETUP_HINT
        );
        refused(message).hint(Hint::flag(Flag::CREDENTIALS, placeholder("FILE")))
    })?;
    Ok(open(&keys)?.renewing_cloud_credentials())
}

/// Keeps the backups of the cluster that `--cluster` names. The namespace is ignored, because backup paths do not contain it.
fn select_cluster(paths: BTreeSet<String>, selector: Option<&str>) -> Result<Vec<String>, Failure> {
    let Some(wanted) = selector.and_then(|selector| selector.rsplit(['/', ':']).next()) else {
        return Ok(Vec::from_iter(paths));
    };

    let cluster_of = |path: &String| cluster_in_name(split_path(path).1).to_owned();
    let names: BTreeSet<String> = paths.iter().map(cluster_of).collect();
    match names.first() {
        Some(first) if !names.contains(wanted) => {
            let hint = Hint::flag(Flag::CLUSTER, first);
            let message = format!(
                "there is no backup of `{}`, only of `{}`",
                wanted.escape_debug(),
                Vec::from_iter(names).join("`, `")
            );
            Err(refused(message).hint(hint))
        }
        _ => Ok(paths
            .into_iter()
            .filter(|path| cluster_of(path) == wanted)
            .collect()),
    }
}

/// Returns the backups oldest first.
fn read_backups(url: &OpenUrl, paths: &[String], options: CheckOptions) -> Vec<ReadBackup> {
    let mut outage: Option<Unchecked> = None;
    let mut backups = Vec::new();
    for path in paths {
        let inspected = match &outage {
            Some(reason) => InspectedBackup::unchecked(reason.clone(), path, None),
            None => {
                InspectedBackup::read(&url.bucket, path, None, RestoreVersions::default(), options)
            }
        };
        outage = inspected.outage().cloned();

        if !inspected.is_absent {
            let (folder, name) = split_path(path);
            backups.push(ReadBackup {
                folder: folder.to_owned(),
                name: name.to_owned(),
                inspected,
            });
        }
    }

    backups.sort_by_key(|backup| backup.inspected.started_at());
    backups
}

/// Reads the GTID sets in each folder. Also returns the errors of those that cannot be read.
fn read_binlogs(
    binlogs_url: &OpenUrl,
    binlog_folders: Vec<(String, UploadTimes)>,
    backups: &[ReadBackup],
) -> (Vec<ReadBinlogs>, Vec<Unchecked>) {
    let mut unchecked = Vec::new();
    let mut folders = Vec::new();
    let backups: Vec<_> = backups.iter().map(|backup| &backup.inspected).collect();
    for (folder, upload_times) in binlog_folders {
        let label = binlogs_url.label(&folder);
        match read_binlogs_for(&binlogs_url.bucket, &folder, upload_times, &backups) {
            Ok(binlogs) if binlogs.is_empty() => {}
            Ok(binlogs) => folders.push(ReadBinlogs { label, binlogs }),
            Err(error) => unchecked.push(Unchecked {
                message: format!("binlogs in `{label}`: {}", error.message),
                ..error
            }),
        }
    }
    (folders, unchecked)
}

fn pair(backups: &[ReadBackup], folders: &[ReadBinlogs]) -> Vec<FoundCluster> {
    let backups: Vec<FoundBackup<'_>> = (backups.iter())
        .map(|backup| FoundBackup {
            folder: &backup.folder,
            cluster: cluster_in_name(&backup.name),
            started_at: backup_start_time(&backup.name),
            position: backup.inspected.position().and_then(Result::ok),
        })
        .collect();
    let folders: Vec<&[Binlog]> = folders.iter().map(|folder| &folder.binlogs[..]).collect();
    pair_with_binlogs(&backups, &folders)
}

/// Explains why a cluster has no binlogs. Returns `None` if it has no complete backup either.
fn explain_missing_binlogs(
    backups: &[&ReadBackup],
    binlogs_url: &OpenUrl,
    has_binlogs: bool,
) -> Option<Unchecked> {
    let newest = (backups.iter()).rfind(|backup| backup.inspected.is_complete())?;
    let url = binlogs_url.location.url();
    Some(match newest.inspected.position()? {
        _ if !has_binlogs => Unchecked::new(
            ErrorReason::Absent,
            format!("no binlogs were read in `{url}`"),
        ),
        Ok(_) => Unchecked::new(
            ErrorReason::Absent,
            format!("no binlog in `{url}` has the Galera UUID of these backups"),
        ),
        Err(reason) => Unchecked {
            message: format!("binlogs: {}", reason.message),
            ..reason.clone()
        },
    })
}

fn verify_cluster(
    url: &OpenUrl,
    backups: &[&ReadBackup],
    mut binlogs: Vec<BinlogFolder>,
    unchecked: Vec<Unchecked>,
) -> ClusterVerification {
    let verify_backup = |backup: &&ReadBackup| {
        let storage = url.label(&backup.folder);
        let path = format!("{storage}/{}", backup.name);
        // A backup and its copy have the same name, so the report shows the whole path if a name is
        // not unique.
        let is_unique = backups
            .iter()
            .filter(|other| other.name == backup.name)
            .count()
            == 1;
        VerifiedBackup {
            destination: format!("s3://{path}"),
            name: if is_unique { backup.name.clone() } else { path },
            storage,
            restorability: backup
                .inspected
                .restorability(&mut binlogs)
                .without_unused_binlogs(),
        }
    };
    let verified: Vec<VerifiedBackup> = backups.iter().map(verify_backup).collect();

    let server = url.location.endpoint.url();
    let folders: BTreeSet<String> = (verified.iter())
        .map(|backup| format!("{server}/{}", backup.storage))
        .collect();
    ClusterVerification::new(CheckedCluster {
        cluster: cluster_in_name(&backups[0].name).to_owned(),
        source: Some(Vec::from_iter(folders).join(", ")),
        backups: verified,
        unchecked,
        ..CheckedCluster::default()
    })
}

/// Splits a path into its folder and its name.
fn split_path(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

impl OpenUrl {
    fn search(&self) -> Result<SearchResult, RequestError> {
        search(&self.bucket, &self.location.prefix)
    }

    /// Like [`Self::search`], with an error that ends the command.
    fn search_or_fail(&self) -> anyhow::Result<SearchResult> {
        let to_failure = |error: RequestError| {
            let check_url =
                "check the scheme, host and port of the URL; for a Service, add `--context NAME`"
                    .into();
            let hint = error.hint.or(error.reason.is_outage().then_some(check_url));
            external(error.message).optional_hint(hint)
        };

        self.search()
            .map_err(to_failure)
            .with_context(|| format!("failed to list `{}`", self.location.url()))
    }

    /// Stands for the binlogs that may be in a folder that could not be read.
    fn to_unread_binlogs(&self, is_active: bool) -> BinlogFolder {
        let error = RequestError::new(
            ErrorReason::CannotTell,
            "a folder that may hold them could not be read",
        );
        BinlogFolder::new(&self.location.path(), is_active, Err(error), "")
    }

    /// Returns `BUCKET/FOLDER`.
    fn label(&self, folder: &str) -> String {
        let label = format!("{}/{folder}", self.location.bucket);
        label.trim_end_matches('/').to_owned()
    }

    fn describe_errors(&self, errors: &[(String, RequestError)]) -> Vec<Unchecked> {
        let describe = |(folder, error): &(String, RequestError)| Unchecked {
            message: format!("`{}`: {}", self.label(folder), error.message),
            ..error.clone().into()
        };
        errors.iter().map(describe).collect()
    }
}
