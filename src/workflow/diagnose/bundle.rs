//! Saves evidence to a folder, called a bundle, and reads it again, so that others can reproduce a
//! diagnosis.
//!
//! A bundle holds an index, the logs, the Kubernetes objects and the evidence about the storage's
//! settings, with secrets masked. It is untrusted input, so no path or link in it may lead out of its folder.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, BufWriter, Seek as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_adapters::system::atomic_file::{self, PendingFile, WriteMode};
use leeward_core::diagnose::{ClusterSnapshot, ContainerLogId, SettingsEvidence};
use leeward_core::failure::{Failure, refused};
use leeward_core::model::path::RepoPath;
use leeward_core::redact::redact_quoted;
use leeward_core::suggestion::{Flag, Hint, placeholder};
use serde::{Deserialize, Serialize};

use super::DiagnosisSubject;
use super::input::LogInput;
use crate::state::files::{check_empty_folder, read};

const INDEX_FILE: &str = "evidence.json";
const OBJECTS_FILE: &str = "objects.json";
/// This file is optional. The index does not list it, so that earlier releases can open the bundle.
const SETTINGS_FILE: &str = "settings.json";
/// The format version. Version 2 added the Kubernetes objects and the origin of each log.
const VERSION: u32 = 2;
const MAX_INDEX_BYTES: u64 = 1024 * 1024;
const MAX_OBJECTS_BYTES: u64 = 64 * 1024 * 1024;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct BundleIndex {
    version: u32,
    /// Always `Evidence`.
    kind: String,
    /// The names of the clusters, the failing storage and the recovery target.
    subject: DiagnosisSubject,
    /// The name of the file with the Kubernetes objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    objects: Option<String>,
    logs: Vec<BundledLog>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct BundledLog {
    /// The name of the log in reports.
    name: String,
    /// The path within the bundle.
    file: String,
    /// The pod and container that wrote the log.
    #[serde(rename = "spoken", default, skip_serializing_if = "Option::is_none")]
    origin: Option<ContainerLogId>,
}

pub(super) struct BundleWriter {
    folder: PathBuf,
    logs: Vec<BundledLog>,
    /// The files of `logs`, which get their names when the bundle is finished.
    pending_logs: Vec<(PathBuf, PendingFile)>,
    /// The files and folders to remove if the bundle is not finished.
    created_paths: Vec<PathBuf>,
}

impl BundleWriter {
    /// Starts a bundle in a folder that is empty or does not exist yet.
    pub(super) fn create(folder: &Path) -> anyhow::Result<Self> {
        let is_new = !folder.exists();
        check_empty_folder(folder, Hint::flag(Flag::SAVE, placeholder("DIR")))
            .with_context(|| save_error_context(folder))?;
        std::fs::create_dir_all(folder.join("logs")).with_context(|| save_error_context(folder))?;

        let mut created_paths = if is_new {
            vec![folder.to_owned()]
        } else {
            Vec::new()
        };
        created_paths.push(folder.join("logs"));

        Ok(Self {
            folder: folder.to_owned(),
            logs: Vec::new(),
            pending_logs: Vec::new(),
            created_paths,
        })
    }

    /// Adds a log to the index, and returns the file to write it to.
    pub(super) fn add_log(
        &mut self,
        name: &str,
        origin: Option<&ContainerLogId>,
    ) -> anyhow::Result<File> {
        let file = format!("logs/{:02}.log", self.logs.len() + 1);
        let path = self.folder.join(&file);
        let context = || save_error_context(&self.folder);
        let pending = PendingFile::create(&path, WriteMode::Create).with_context(context)?;
        let log_file = pending.as_file().try_clone().with_context(context)?;

        self.pending_logs.push((path.clone(), pending));
        self.created_paths.push(path);
        self.logs.push(BundledLog {
            name: name.to_owned(),
            file,
            origin: origin.cloned(),
        });
        Ok(log_file)
    }

    /// Completes the bundle by writing the Kubernetes objects, the settings and the index.
    pub(super) fn finish(
        mut self,
        subject: DiagnosisSubject,
        snapshot: Option<&ClusterSnapshot>,
        settings: &SettingsEvidence,
    ) -> anyhow::Result<()> {
        let folder = self.folder.clone();
        for (path, log) in self.pending_logs.drain(..) {
            save_log(&path, log.as_file()).with_context(|| save_error_context(&folder))?;
        }

        let mut write = |file: &str, text: String| {
            self.created_paths.push(folder.join(file));
            let text = text + "\n";
            atomic_file::write(&folder.join(file), text, WriteMode::Create)
                .with_context(|| save_error_context(&folder))
        };
        if let Some(snapshot) = snapshot {
            write(
                OBJECTS_FILE,
                serde_json::to_string_pretty(&snapshot.to_shareable())?,
            )?;
        }
        if !settings.is_empty() {
            write(SETTINGS_FILE, serde_json::to_string_pretty(settings)?)?;
        }

        let objects = snapshot.map(|_| OBJECTS_FILE.to_owned());
        let logs = std::mem::take(&mut self.logs);
        let index = BundleIndex {
            version: VERSION,
            kind: "Evidence".to_owned(),
            subject,
            objects,
            logs,
        };

        write(INDEX_FILE, serde_json::to_string_pretty(&index)?)?;

        // The bundle is complete, so leave nothing for `drop` to remove.
        self.created_paths.clear();
        Ok(())
    }
}

impl Drop for BundleWriter {
    /// Removes an unfinished bundle, which is unusable and would block the next run.
    fn drop(&mut self) {
        self.pending_logs.clear();
        for path in self.created_paths.iter().rev() {
            // `remove_dir` keeps a folder to which another program has added files.
            drop(if path.is_dir() {
                std::fs::remove_dir(path)
            } else {
                std::fs::remove_file(path)
            });
        }
    }
}

pub(super) fn evidence_hint() -> Hint {
    Hint::flag(Flag::EVIDENCE, placeholder("DIR"))
}

/// Copies a log to `path` without the values from Secrets. They are known only once the live cluster
/// has been read, which is after the log files.
fn save_log(path: &Path, mut log: &File) -> io::Result<()> {
    let saved = PendingFile::create(path, WriteMode::Create)?;
    let mut writer = BufWriter::new(saved.as_file());

    log.rewind()?;
    let mut reader = BufReader::new(log);
    let mut line = Vec::new();
    while reader.read_until(b'\n', &mut line)? > 0 {
        writer.write_all(redact_quoted(&String::from_utf8_lossy(&line)).as_bytes())?;
        line.clear();
    }

    writer.into_inner()?;
    saved.commit()
}

/// Returns the context for any error while a bundle is written.
fn save_error_context(folder: &Path) -> String {
    format!("failed to save the evidence to `{}`", folder.display())
}

/// Returns the logs and Kubernetes objects of a bundle, and fills the gaps in `subject` from its
/// index. Replaces `settings` if the bundle has any.
pub(super) fn open(
    folder: &Path,
    subject: &mut DiagnosisSubject,
    settings: &mut SettingsEvidence,
) -> anyhow::Result<(Vec<LogInput>, Option<ClusterSnapshot>)> {
    let context = || format!("failed to read evidence `{}`", folder.display());
    let index = read_index(folder).with_context(context)?;
    if subject.clusters.is_empty() {
        subject.clusters = index.subject.clusters;
    }
    subject.storage = subject.storage.take().or(index.subject.storage);
    subject.target = subject.target.take().or(index.subject.target);
    if folder.join(SETTINGS_FILE).exists() {
        *settings = read_json(folder, SETTINGS_FILE, MAX_INDEX_BYTES).with_context(context)?;
    }

    let mut inputs = Vec::new();
    for log in index.logs {
        let path = resolve_file(folder, &log.file).with_context(context)?;
        inputs.push(LogInput::from_bundle(log.name, path, log.origin));
    }

    let snapshot = index
        .objects
        .map(|file| read_json(folder, &file, MAX_OBJECTS_BYTES))
        .transpose()
        .with_context(context)?;
    Ok((inputs, snapshot))
}

fn read_index(folder: &Path) -> Result<BundleIndex, Failure> {
    // Check the kind and the version before the fields, to give a clear error for a newer format.
    let value: serde_json::Value = read_json(folder, INDEX_FILE, MAX_INDEX_BYTES)?;
    let version = value["version"].as_u64().unwrap_or_default();
    if value["kind"] != "Evidence" || version == 0 || version > u64::from(VERSION) {
        let display_field = |field: &str| {
            value[field]
                .to_string()
                .replace('"', "")
                .escape_debug()
                .to_string()
        };
        let actual = format!(
            "`{}` of version `{}`",
            display_field("kind"),
            display_field("version")
        );
        let message =
            format!("`{INDEX_FILE}` is {actual}, not `Evidence` of version `1` or `{VERSION}`");

        return Err(refused(message).hint(evidence_hint()));
    }

    let invalid_json = |error: serde_json::Error| {
        refused(format!("`{INDEX_FILE}`: {error}")).hint(evidence_hint())
    };
    serde_json::from_value(value).map_err(invalid_json)
}

fn read_json<T: serde::de::DeserializeOwned>(
    folder: &Path,
    file: &str,
    max_bytes: u64,
) -> Result<T, Failure> {
    let bytes = read(&resolve_file(folder, file)?, max_bytes, evidence_hint())?;
    let invalid_json =
        |error: serde_json::Error| refused(format!("`{file}`: {error}")).hint(evidence_hint());
    serde_json::from_slice(&bytes).map_err(invalid_json)
}

/// Returns the path of a file in a bundle. Refuses links, and paths that leave the folder.
fn resolve_file(folder: &Path, file: &str) -> Result<PathBuf, Failure> {
    let outside = |_| {
        refused(format!(
            "`{}` is not a file of the folder",
            file.escape_debug()
        ))
        .hint(evidence_hint())
    };
    let path = RepoPath::parse(file).map_err(outside)?;
    let mut resolved = folder.to_owned();

    for part in path.as_str().split('/') {
        resolved.push(part);
        let is_link = std::fs::symlink_metadata(&resolved)
            .is_ok_and(|metadata| metadata.file_type().is_symlink());
        if is_link {
            return Err(refused(format!("`{file}` is a link")).hint(evidence_hint()));
        }
    }

    if !resolved.is_file() {
        return Err(refused(format!("it has no file `{file}`")).hint(evidence_hint()));
    }

    Ok(resolved)
}
