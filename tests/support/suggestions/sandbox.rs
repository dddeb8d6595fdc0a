//! Runs a suggested command in a copy of the test's temporary directory, so that it cannot affect
//! the test.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use tempfile::TempDir;

use super::command_line::quote;
use crate::support::repo::{LEEWARD, Run};

pub(super) struct Sandbox<'a> {
    /// The command that printed the suggestion. Its environment is reused.
    original: &'a Command,
    original_home: &'a str,
    home: TempDir,
    working_dir: PathBuf,
}

impl<'a> Sandbox<'a> {
    /// Copies the `HOME` of a command in order to run `line` there.
    ///
    /// Returns `None` if the command did not run inside its own `HOME`, or if any test has already
    /// run the line on identical files. Most tests start from the same repository, so this saves
    /// many runs.
    pub(super) fn create_once(original: &'a Command, line: &str) -> Option<Self> {
        static ALREADY_RUN: Mutex<BTreeSet<(u64, String)>> = Mutex::new(BTreeSet::new());

        let (_, original_home) = original.get_envs().find(|(name, _)| *name == "HOME")?;
        let original_home = original_home?.to_str()?;
        let relative_dir = original
            .get_current_dir()?
            .strip_prefix(original_home)
            .ok()?;

        let mut scan = HomeScan {
            home: original_home,
            hasher: DefaultHasher::new(),
            files_naming_home: Vec::new(),
        };
        scan.visit(Path::new(original_home));

        let run_key = (scan.hasher.finish(), line.replace(original_home, "HOME"));
        let is_first_run = ALREADY_RUN.lock().unwrap().insert(run_key);
        if !is_first_run {
            return None;
        }

        // `cp` and `sed` write the files. If this process wrote an executable, a fork in another
        // thread could inherit the descriptor, and running the file would fail with `ETXTBSY`.
        let home = TempDir::new().unwrap();
        Command::new("cp")
            .args(["-a", &format!("{original_home}/.")])
            .arg(home.path())
            .output()
            .unwrap();

        // Point absolute paths, such as those of Git remotes, at the copy.
        if !scan.files_naming_home.is_empty() {
            let expression = format!("s|{original_home}|{}|g", home.path().display());
            let files = scan
                .files_naming_home
                .iter()
                .map(|file| home.path().join(file));
            Command::new("sed")
                .args(["-i", &expression])
                .args(files)
                .output()
                .unwrap();
        }

        let working_dir = home.path().join(relative_dir);
        Some(Self {
            original,
            original_home,
            home,
            working_dir,
        })
    }

    /// Runs a shell line. Git can reach only local remotes. Paths in the output are those of the
    /// original directory.
    pub(super) fn run(&self, line: &str) -> Run {
        let home = self.home.path().to_str().unwrap();
        // A shell function makes `leeward` in the line call the binary under test.
        let script = format!(
            "leeward() {{ {} \"$@\"; }}; {}",
            quote(LEEWARD),
            line.replace(self.original_home, home)
        );

        let mut shell = Command::new("/bin/sh");
        shell
            .env_clear()
            .args(["-c", &script])
            .current_dir(&self.working_dir)
            .stdin(Stdio::null());

        for (name, value) in self.original.get_envs() {
            if let Some(value) = value {
                shell.env(
                    name,
                    value.to_string_lossy().replace(self.original_home, home),
                );
            }
        }

        let output = shell
            .env("GIT_ALLOW_PROTOCOL", "file")
            .env("GIT_PAGER", "cat")
            .output()
            .unwrap();

        let decode =
            |bytes: &[u8]| String::from_utf8_lossy(bytes).replace(home, self.original_home);
        Run {
            code: output.status.code().unwrap_or(-1),
            stdout: decode(&output.stdout),
            stderr: decode(&output.stderr),
        }
    }
}

/// Hashes the files in a test's `HOME`, independently of where that directory is.
struct HomeScan<'a> {
    home: &'a str,
    hasher: DefaultHasher,
    /// Relative paths of the files that contain the absolute path of `home`, such as a Git config
    /// with a remote.
    files_naming_home: Vec<PathBuf>,
}

impl HomeScan<'_> {
    fn visit(&mut self, directory: &Path) {
        // Some tests make directories and files unreadable.
        let Ok(entries) = fs::read_dir(directory) else {
            return;
        };
        let mut entries: Vec<fs::DirEntry> = entries.flatten().collect();
        entries.sort_by_cached_key(fs::DirEntry::file_name);
        let is_git_dir = entries.iter().any(|entry| entry.file_name() == "HEAD");

        for entry in entries {
            // The refs already identify the objects. The index and the reflogs contain timestamps.
            if is_git_dir
                && ["objects", "index", "logs"]
                    .iter()
                    .any(|name| entry.file_name() == *name)
            {
                continue;
            }

            let path = entry.path();
            let relative = path.strip_prefix(self.home).unwrap();
            relative.hash(&mut self.hasher);

            match entry.file_type() {
                Ok(file_type) if file_type.is_dir() => self.visit(&path),
                Ok(file_type) if file_type.is_file() => {
                    self.add_file(relative, &fs::read(&path).unwrap_or_default());
                }
                _ => {}
            }
        }
    }

    fn add_file(&mut self, relative: &Path, bytes: &[u8]) {
        if memchr::memmem::find(bytes, self.home.as_bytes()).is_some() {
            self.files_naming_home.push(relative.to_owned());
            String::from_utf8_lossy(bytes)
                .replace(self.home, "HOME")
                .hash(&mut self.hasher);
        } else {
            bytes.hash(&mut self.hasher);
        }
    }
}
