//! Scans a streamed log for errors, and optionally saves a copy with its secrets masked.
//!
//! If the log is saved, the scanner receives the masked bytes, so that the copy leads to the same
//! diagnosis.

use std::fs::File;
use std::io::Write as _;

use anyhow::Context as _;
use leeward_core::diagnose::{Log, LogContext, Masker, Scanner};

pub(super) struct LogSink {
    masker: Masker,
    scanner: Scanner,
    /// The file for the masked copy.
    file: Option<File>,
    /// The first error from writing to `file`.
    write_error: Option<std::io::Error>,
}

impl LogSink {
    pub(super) fn new(name: &str, context: LogContext, file: Option<File>) -> Self {
        Self {
            masker: Masker::new(),
            scanner: Scanner::with_context(name, context),
            file,
            write_error: None,
        }
    }

    /// Removes the artifacts of copying and pasting before the log is saved or scanned.
    pub(super) fn with_paste_cleanup(self) -> Self {
        // The step that sees the raw bytes does the cleanup. The masker runs only for a saved log.
        match self.file {
            Some(_) => Self {
                masker: self.masker.with_paste_cleanup(),
                ..self
            },
            None => Self {
                scanner: self.scanner.with_paste_cleanup(),
                ..self
            },
        }
    }

    pub(super) fn feed(&mut self, block: &[u8]) {
        if self.file.is_none() {
            self.scanner.feed(block);
            return;
        }
        let masked = self.masker.feed(block);
        self.scan_and_save(&masked);
    }

    /// Returns the result of the scan. Fails if the copy could not be saved.
    pub(super) fn finish(mut self) -> anyhow::Result<Log> {
        if self.file.is_some() {
            let rest = std::mem::take(&mut self.masker).finish();
            self.scan_and_save(&rest);
        }
        match self.write_error {
            None => Ok(self.scanner.finish()),
            Some(error) => Err(error).context("failed to save a log"),
        }
    }

    fn scan_and_save(&mut self, masked: &[u8]) {
        self.scanner.feed(masked);

        if let Some(file) = &mut self.file
            && let Err(error) = file.write_all(masked)
        {
            self.write_error.get_or_insert(error);
        }
    }
}
