//! `key`: a new key for a storage is made and proven, and the old one disabled. The key is written to its file before the storage
//! has it, so that a run that dies leaves nothing that the same command does not finish.

mod archives;
mod file;
mod git_state;
mod live;
mod outsiders;
mod places;
mod publish;
mod revoke;
mod secrets;
mod sharing;
mod spelling;
mod trial;
mod warnings;

use std::time::Duration;

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp};

use super::Answer;
use super::next::Command;
use crate::cli::{Format, KeyArgs};
use crate::failure::{Failure, outside, refused};
use crate::git::Repository;
use crate::model::backup::Storage;
use crate::model::live::{Reason, Trouble};
use crate::model::shell::quoted;
use crate::report::{KeyCall, KeyPlace, KeyReport};
use crate::s3::{Admin, Keys, policy};
use crate::workflow::files;
use archives::Archives;
use git_state::GitState;
use live::LiveState;
use places::Subject;
use secrets::CurrentKeys;
use trial::{MISSING_BUCKET, Trial, list_places};

/// The S3 error code for an unknown access key.
const UNKNOWN_KEY: &str = "InvalidAccessKeyId";

/// What a run works with.
struct Run<'a> {
    args: &'a KeyArgs,
    subject: &'a Subject,
    live: LiveState,
    archives: Archives,
    /// The result of `--read-secrets`.
    current: CurrentKeys,
    /// The keys of somebody who may make others.
    admin: Option<Keys>,
    now: Timestamp,
}

/// Runs the verb.
pub(super) fn run(args: &KeyArgs, format: Format, now: Timestamp) -> anyhow::Result<Answer> {
    crate::workflow::forges::require_configured_context(
        args.flag_without_context.as_deref(),
        &args.repo,
        args.base.as_deref(),
    )?;

    let (subject, git) = places::find(args)?;
    let admin = args.admin_credentials.as_deref().map(files::keys).transpose()?.or_else(files::keys_of_minio);
    let found = file::read(&args.credentials)?;

    let live = git.as_ref().map(|git| LiveState::read(args, git, &subject)).transpose()?.unwrap_or_default();
    let current = if args.read_secrets { CurrentKeys::collect(&live) } else { CurrentKeys::default() };

    let mut access_keys = file::recorded_old(&args.credentials);
    access_keys.extend(current.keys.iter().chain(found.as_ref().map(|keys| &keys.access)).cloned());
    let archives = git.as_ref().map(|git| Archives::find(git, &subject, &live, &access_keys)).unwrap_or_default();

    let run = Run { args, subject: &subject, live, archives, current, admin, now };
    if args.revoke {
        return Ok(Answer::of(&run.revoke(found, git.as_ref())?, format));
    }
    run.provide_key(found, git.as_ref(), format)
}

impl Run<'_> {
    /// Makes a key unless one was found, tests it, and reports how to store it.
    fn provide_key(&self, found: Option<Keys>, git: Option<&GitState>, format: Format) -> anyhow::Result<Answer> {
        let path = &self.args.credentials;
        let mut is_made = found.is_none();
        let keys = found.map_or_else(|| self.made(), Ok)?;

        let mut notes = self.current.notes.clone();
        notes.extend(self.record_old_keys(&keys).err());
        notes.extend(
            self.subject
                .unread
                .iter()
                .chain(&self.archives.invalid)
                .map(|why| format!("the key may miss a folder: {why}")),
        );
        if Repository::taking(path).is_some() {
            notes.push(format!("git does not ignore `{}`: its key could be committed", path.display()));
        }

        let mut trials = self.test_key(&keys)?;
        if self.admin.is_some() {
            // A run that died had written the key, and the storage has not got it yet.
            if !is_made && trials.iter().any(|trial| trial.has_code(UNKNOWN_KEY)) {
                self.create(&keys).map_err(|trouble| self.failure(trouble))?;
                is_made = true;
                trials = self.test_key(&keys)?;
            }
            if self.args.to.is_some() && trials.iter().any(|trial| trial.has_code(MISSING_BUCKET)) {
                self.buckets()?;
                trials = self.test_key(&keys)?;
            }
            if file::is_ours(&keys) {
                notes.extend(self.repair_policy(&keys, &mut trials)?);
            }
        }

        let excused = self.excuse_unused(&mut trials);
        let mut report = self.report(is_made, &trials);
        if let (Some(true), Some(git)) = (report.works, git) {
            report.warnings = [excused, self.list_warnings()].concat();
            report.deliveries = self.plan_deliveries(git, &keys)?;

            if let Err(advice) = spelling::check(path, &keys) {
                notes.push(format!("commands would not read the tested key from `{}`: {advice}", path.display()));
                for delivery in report.deliveries.iter_mut().filter(|delivery| !delivery.commands.is_empty()) {
                    delivery.withhold("no command can read the key file as it is".to_owned());
                }
            }
        }

        let code = match report.works {
            Some(true) => 0,
            Some(false) => 1,
            None => 4,
        };
        Ok(Answer { code, notes, ..Answer::of(&report, format) })
    }

    /// Adds the access keys that `--read-secrets` found to the key file. The error is a note for the user.
    fn record_old_keys(&self, new_key: &Keys) -> Result<(), String> {
        let path = &self.args.credentials;
        let recorded = file::recorded_old(path);
        let is_known = |key| recorded.iter().chain([&new_key.access]).any(|known| secrets::is_same(known, key));
        let missing: Vec<_> = self.current.keys.iter().filter(|key| !is_known(key)).collect();

        let result = if !missing.is_empty() {
            spelling::check(path, new_key)
                .and_then(|()| file::append_old(path, &missing).map_err(|error| error.to_string()))
        } else if recorded.is_empty() && !self.current.keys.is_empty() {
            Err("the Secrets have the new key already".to_owned())
        } else {
            Ok(())
        };
        result.map_err(|reason| format!("the old key was not written to `{}`: {reason}", path.display()))
    }

    /// Returns how long a step may take, and the time.
    fn clock(&self) -> (Duration, Timestamp) {
        (Duration::from_secs(self.args.timeout), self.now)
    }

    /// Returns the way to the admin API of the storage.
    fn admin(&self) -> Result<Admin<'_>, Trouble> {
        let Some(keys) = &self.admin else {
            return Err(
                Trouble::new(Reason::NotAsked, "no admin credentials were given").hint("--admin-credentials FILE")
            );
        };
        Admin::of(&self.subject.places[0], keys, self.clock())
    }

    /// Makes a key, in the file first.
    ///
    /// # Errors
    /// Refuses a run that could not make one. If the storage did not take the key, no file stays.
    fn made(&self) -> anyhow::Result<Keys> {
        let path = &self.args.credentials;
        if self.admin.is_none() {
            let fact =
                format!("`{}` does not exist, and without admin credentials leeward cannot make a key", path.display());
            return Err(refused(fact).hint("--admin-credentials FILE").into());
        }
        // Nothing is written for a storage that leeward can make no key on.
        self.admin().map_err(|trouble| self.failure(trouble))?;
        let days = self.args.expires.map(|days| SignedDuration::from_hours(i64::from(days) * 24));
        let expires = days.map(|days| (self.now + days).to_zoned(TimeZone::UTC).date());
        let keys = file::write(path, &self.current.keys, expires)?;
        self.create(&keys).map_err(|trouble| {
            if matches!(trouble.reason, Reason::Forbidden | Reason::Rejected | Reason::NotAsked) {
                drop(std::fs::remove_file(path));
                return self.failure(trouble);
            }
            let fact = format!("{}; the storage may have the key of `{}`", trouble.fact, path.display());
            outside(fact).hint(self.again())
        })?;
        Ok(keys)
    }

    /// Returns the command that makes or tests the key again.
    fn again(&self) -> String {
        Command::new("key").typed(self.args, &["revoke"]).line()
    }

    /// Has the storage take a key.
    fn create(&self, keys: &Keys) -> Result<(), Trouble> {
        // It works until the end of that day.
        let day = file::expires(&self.args.credentials).and_then(|day| day.tomorrow().ok());
        let end = day.and_then(|day| day.to_zoned(TimeZone::UTC).ok()).map(|end| end.timestamp());
        self.admin()?.create(keys, &policy(&list_places(&self.list_folders()), false), end)
    }

    /// Makes the buckets that are missing.
    fn buckets(&self) -> Result<(), Failure> {
        let keys = self.admin.as_ref().expect("the caller asked");
        for place in &self.subject.places {
            let made = Admin::of(place, keys, self.clock()).and_then(|admin| admin.make_bucket());
            made.map_err(|trouble| self.failure(trouble))?;
        }
        Ok(())
    }

    /// Returns why something did not come about; a storage without the admin API needs a person.
    fn failure(&self, trouble: Trouble) -> Failure {
        let file = self.args.credentials.display();
        let storage = &self.subject.name;
        match trouble.reason {
            Reason::NotModelled => {
                let hint =
                    format!("make a key there, and write AWS_ACCESS_KEY_ID=… and AWS_SECRET_ACCESS_KEY=… into {file}");
                refused(format!("`{storage}`: {}", trouble.fact)).hint(hint)
            }
            Reason::Conflict => refused(trouble.fact).hint(format!("rm {}", quoted(&file.to_string()))),
            _ => Failure { hint: trouble.hint, ..outside(trouble.fact) },
        }
    }

    /// Returns what the tests of a key came to.
    fn report(&self, is_made: bool, trials: &[Trial]) -> KeyReport {
        let place = |Trial { folder, proof }: &Trial| KeyPlace {
            path: folder.place.path(),
            calls: proof.calls.iter().map(|call| KeyCall::new(call.operation, call.answer.clone())).collect(),
            is_wider: proof.is_wider,
            left: proof.left.as_ref().map(|key| format!("{}/{key}", folder.place.bucket)),
        };
        let places: Vec<KeyPlace> = trials.iter().map(place).collect();
        let mut report = KeyReport {
            operation: if is_made { "made" } else { "tested" },
            storage: self.subject.name.clone(),
            endpoint: self.subject.places[0].endpoint.url().to_owned(),
            file: self.args.credentials.display().to_string(),
            clusters: self.subject.shown.clone(),
            works: KeyReport::verdict(&places),
            places,
            secrets: Vec::new(),
            deliveries: Vec::new(),
            warnings: Vec::new(),
            next: None,
        };
        report.next = if report.works == Some(true) { self.next().map(Into::into) } else { None };
        report
    }

    /// Returns the command that brings the key to the clusters; none if every part of them reads the Secret by itself.
    fn next(&self) -> Option<String> {
        let expires = file::expires(&self.args.credentials).map(|day| day.to_string());
        let has_collector =
            |storages: &[Storage], on: Option<&str>| storages.iter().any(|storage| on == Some(storage.name.as_str()));
        let all = self.subject.clusters.iter().zip(&self.subject.shown);
        let (rolled, others): (Vec<_>, Vec<_>) =
            all.partition(|((cluster, storages), _)| has_collector(storages, cluster.backup.pitr_on()));
        let is_rotation = self.args.to.is_none() && expires.is_none();
        if is_rotation && rolled.is_empty() {
            return None;
        }
        let mut command = Command::new("propose");
        let is_new = self.args.bucket.is_some();
        let place = if is_new { "" } else { "endpoint" };
        command.typed(self.args, &["storage", "context", "kubeconfig", "timeout", "cluster", place]);
        let storage = if self.args.to.is_some() { "STORAGE" } else { &self.subject.name };
        command.flag("--storage", Some(storage));
        command.flag("--credentials-secret", is_new.then_some("NAME"));
        command.flag("--action", self.args.to.is_none().then_some("rotate"));
        command.flag("--key-expires", expires.as_ref());

        let clusters: Vec<&String> = if is_rotation && !others.is_empty() {
            rolled.into_iter().map(|(_, name)| name).collect()
        } else if self.args.to.is_none() && !self.args.cluster.is_empty() {
            self.args.cluster.iter().chain(&self.subject.added).collect()
        } else {
            self.args.cluster.iter().collect()
        };
        for name in clusters {
            command.flag("--cluster", Some(name));
        }
        Some(command.line())
    }
}
