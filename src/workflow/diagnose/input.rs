//! Reads logs from files, stdin and probes. Logs are streamed, so memory use does not depend on
//! their size.

use std::fs::File;
use std::io::{Read, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use leeward_core::diagnose::{ContainerLogId, EncodingCheck, Log, Observed, is_probe, scan_probe};
use leeward_core::failure::refused;
use leeward_core::model::probe::ProbeLog;
use leeward_core::next_step::diagnose::diagnose_output_of;
use leeward_core::redact::line::redact_line;
use leeward_core::suggestion::{Flag, Hint, SuggestedCommand, placeholder};

use super::log_sink::LogSink;

const BLOCK_BYTES: usize = 256 * 1024;
/// A saved probe log is cut off at this size.
const MAX_PROBE_BYTES: usize = 256 * 1024;
/// The magic bytes of compressed files, each with the program that decompresses them.
const COMPRESSION_FORMATS: [(&[u8], &str); 3] = [
    (&[0x1f, 0x8b], "gzip"),
    (&[0x28, 0xb5, 0x2f, 0xfd], "zstd"),
    (b"BZh", "bzip2"),
];

/// A log that has not been read yet.
pub(super) struct LogInput {
    /// The name of the log in reports.
    pub(super) name: String,
    reader: LogReader,
    /// The pod and container that wrote the log, if known.
    pub(super) origin: Option<ContainerLogId>,
    /// Whether the user supplied the log, and may have copied it from a terminal or a web page.
    is_from_user: bool,
}

enum LogReader {
    Stdin,
    File(PathBuf),
    Probe(Box<ProbeLog>),
}

impl LogInput {
    /// Returns an input for each path. `-` is stdin, and may occur only once.
    pub(super) fn from_user_paths(paths: &[PathBuf]) -> anyhow::Result<Vec<Self>> {
        let stdin = Path::new("-");
        if paths.iter().filter(|path| *path == stdin).count() > 1 {
            return Err(refused("stdin is given twice")
                .hint(Hint::flag(Flag::LOG, "-"))
                .into());
        }

        let inputs = paths.iter().map(|path| {
            let (name, reader) = if path == stdin {
                ("stdin".to_owned(), LogReader::Stdin)
            } else {
                (path.display().to_string(), LogReader::File(path.clone()))
            };

            Self {
                name,
                reader,
                origin: None,
                is_from_user: true,
            }
        });

        Ok(inputs.collect())
    }

    pub(super) fn from_bundle(name: String, path: PathBuf, origin: Option<ContainerLogId>) -> Self {
        Self {
            name,
            reader: LogReader::File(path),
            origin,
            is_from_user: false,
        }
    }

    pub(super) fn from_probe(name: &str, log: ProbeLog) -> Self {
        Self {
            name: name.to_owned(),
            reader: LogReader::Probe(Box::new(log)),
            origin: None,
            is_from_user: false,
        }
    }

    /// Returns the region that the server of a probe expects.
    pub(super) fn expected_region(&self) -> Option<String> {
        if let LogReader::Probe(log) = &self.reader {
            log.region.clone()
        } else {
            None
        }
    }

    /// Passes the whole log to `consume`, one block at a time.
    fn read(&self, consume: impl FnMut(&[u8]) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let read = || match &self.reader {
            LogReader::Stdin => for_each_block(std::io::stdin().lock(), "-", consume),
            LogReader::File(path) => for_each_block(open(path)?, &path.to_string_lossy(), consume),
            LogReader::Probe(log) => for_each_block(log.text().as_bytes(), "-", consume),
        };
        read().with_context(|| format!("failed to read log `{}`", self.name))
    }

    /// Returns the log if it comes from a probe, in this run or in a saved bundle.
    fn probe_log(&self) -> anyhow::Result<Option<ProbeLog>> {
        match &self.reader {
            LogReader::Probe(log) => Ok(Some(ProbeLog::clone(log))),
            // A user's file is never a probe log, whatever its name is.
            LogReader::File(_) if !self.is_from_user && is_probe(&self.name) => {
                let mut bytes = Vec::new();
                self.read(|block| {
                    let room_left = MAX_PROBE_BYTES - bytes.len();
                    bytes.extend_from_slice(&block[..block.len().min(room_left)]);
                    Ok(())
                })?;
                Ok(Some(ProbeLog::from_saved_text(&String::from_utf8_lossy(
                    &bytes,
                ))))
            }
            _ => Ok(None),
        }
    }

    /// Scans the log for errors. If there is a `file`, saves the log there with its secrets masked.
    pub(super) fn scan(
        &self,
        observed: Option<&Observed>,
        file: Option<File>,
    ) -> anyhow::Result<Log> {
        if let Some(probe) = self.probe_log()? {
            let masked = probe.masked(redact_line);
            if let Some(mut file) = file {
                file.write_all(masked.text().as_bytes())
                    .context("failed to save a log")?;
            }
            return Ok(scan_probe(&self.name, &masked));
        }

        let context = self
            .origin
            .as_ref()
            .zip(observed)
            .map(|(origin, observed)| observed.log_context(origin));
        let mut sink = LogSink::new(&self.name, context.unwrap_or_default(), file);
        if self.is_from_user {
            sink = sink.with_paste_cleanup();
        }

        let mut encoding = EncodingCheck::default();
        self.read(|block| {
            // The logs of a bundle have to open as they were saved.
            if self.is_from_user {
                encoding.check(block)?;
            }
            sink.feed(block);
            Ok(())
        })?;
        sink.finish()
    }
}

fn open(path: &Path) -> anyhow::Result<File> {
    if !path.exists() {
        return Err(refused("no such file")
            .hint(Hint::flag(Flag::LOG, placeholder("FILE")))
            .into());
    }

    if path.is_dir() {
        return Err(refused("it is a folder")
            .hint(Hint::flag(Flag::LOG, placeholder("FILE")))
            .into());
    }

    Ok(File::open(path)?)
}

/// Streams `input` into `consume`. Refuses compressed data, with a hint that decompresses the file
/// `path`. `-` is stdin.
fn for_each_block(
    mut input: impl Read,
    path: &str,
    mut consume: impl FnMut(&[u8]) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut block = vec![0; BLOCK_BYTES];
    let mut is_first_block = true;
    loop {
        let length = match input.read(&mut block) {
            Ok(length) => length,
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error.into()),
        };
        if length == 0 {
            return Ok(());
        }

        let compression = COMPRESSION_FORMATS
            .iter()
            .find(|(magic, _)| block[..length].starts_with(magic));
        if is_first_block && let Some((_, program)) = compression {
            let hint = diagnose_output_of(
                SuggestedCommand::program(program)
                    .switch("-dc")
                    .operand(path),
            );
            return Err(refused("it is compressed").hint(hint).into());
        }

        is_first_block = false;
        consume(&block[..length])?;
    }
}
