//! [`TestRepo`] is a Git repository in a temporary directory. It runs `git` and the `leeward`
//! binary with a fixed clock and none of the machine's settings, so commit ids and output are the
//! same everywhere.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::Arc;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::{git, programs, suggestions};

/// The path of the binary under test.
pub(crate) const LEEWARD: &str = env!("CARGO_BIN_EXE_leeward");

/// The time that leeward sees in every run.
pub(crate) const NOW: &str = "2026-11-22T10:00:00Z";
/// A time so long before [`NOW`] that settings of that age must have had backups.
pub(crate) const LONG_AGO: &str = "2026-09-01T09:00:00Z";

/// A CA bundle with one certificate. It loads much faster than the system's bundle.
const CA_BUNDLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/unused-ca.crt");

/// A Git repository inside a temporary directory, which is also `HOME` for all commands.
pub(crate) struct TestRepo {
    /// Shared with the clones and remotes of this repository.
    home: Arc<TempDir>,
    path: PathBuf,
    extra_env: BTreeMap<String, String>,
}

/// The exit code and output of a finished command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Run {
    /// The exit code, or -1 if a signal ended the process.
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Run {
    /// Runs a command without input. If it is leeward, also checks the commands that it suggests.
    pub(crate) fn from_command(command: &mut Command) -> Self {
        let run = Self::from_output(command.stdin(Stdio::null()).output().unwrap());
        suggestions::check(command, &run);
        run
    }

    pub(crate) fn from_output(output: Output) -> Self {
        Self {
            code: output.status.code().unwrap_or(-1),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// Asserts that the exit code is 0.
    #[track_caller]
    pub(crate) fn success(self) -> Self {
        assert_eq!(self.code, 0, "{}{}", self.stdout, self.stderr);
        self
    }

    /// Asserts that the exit code is 0 and stderr is empty.
    #[track_caller]
    pub(crate) fn assert_clean_exit(&self) {
        assert!(self.code == 0 && self.stderr.is_empty(), "{self:#?}");
    }

    /// Returns stderr without the `Next:` line, which repeats the command with the flags of the hint.
    /// `suggestions` checks that line.
    pub(crate) fn error_text(&self) -> &str {
        let end = self.stderr.rfind("\nNext: ");
        end.map_or(&self.stderr, |end| &self.stderr[..=end])
    }

    /// Parses stdout as JSON.
    #[track_caller]
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.stdout)
            .unwrap_or_else(|error| panic!("stdout is not JSON: {error}\n{self:#?}"))
    }
}

impl TestRepo {
    /// Creates a repository without commits, on the branch `main`.
    pub(crate) fn empty() -> Self {
        let home = Arc::new(TempDir::new().unwrap());
        let path = home.path().join("repo");
        fs::create_dir(&path).unwrap();

        let repo = Self {
            home,
            path,
            extra_env: BTreeMap::new(),
        };

        // Without the sample hooks, the repository is quicker to create and to copy.
        repo.git(&["init", "-q", "--template=", "-b", "main"]);
        for directory in [".git/hooks", ".git/info"] {
            fs::create_dir(repo.path.join(directory)).unwrap();
        }
        repo
    }

    /// Creates a repository with one commit that holds the given paths and contents.
    pub(crate) fn with_files(
        files: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Self {
        let repo = Self::empty();
        for (path, text) in files {
            repo.write(path.as_ref(), text.as_ref());
        }
        repo.commit("first");
        repo
    }

    /// Creates a repository with one commit that holds `overlays/gitops`, the input of the examples
    /// and the demo.
    pub(crate) fn gitops() -> Self {
        let repo = Self::empty();
        copy_dir(
            &Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops"),
            &repo.path,
        );
        repo.commit("first");
        repo
    }

    /// Returns a handle for another repository in the same temporary directory. Does not create it.
    pub(crate) fn sibling(&self, name: &str) -> Self {
        Self {
            home: Arc::clone(&self.home),
            path: self.home.path().join(name),
            extra_env: self.extra_env.clone(),
        }
    }

    /// Clones this repository into a sibling directory. `options` are passed to `git clone`.
    pub(crate) fn clone_to(&self, name: &str, options: &[&str]) -> Self {
        let clone = self.sibling(name);
        // Cloning from a path is cheaper, but ignores options such as `--depth`.
        let url = match options {
            [] | ["--bare"] => self.path.display().to_string(),
            _ => format!("file://{}", self.path.display()),
        };
        self.git(
            &[
                &["clone", "-q"],
                options,
                &[url.as_str(), clone.path.to_str().unwrap()],
            ]
            .concat(),
        );

        clone
    }

    /// Creates the bare sibling `NAME.git`, adds it as a remote, pushes `main` to it and returns
    /// it.
    pub(crate) fn add_remote(&self, name: &str) -> Self {
        let remote = self.sibling(&format!("{name}.git"));
        let path = remote.path.to_str().unwrap();
        self.git(&["init", "-q", "--bare", "-b", "main", path]);
        self.git(&["remote", "add", name, path]);
        self.git(&["push", "-q", name, "main"]);
        remote
    }

    /// Sets an environment variable for all later commands, including `git`.
    pub(crate) fn set_env(&mut self, name: &str, value: &str) {
        self.extra_env.insert(name.to_owned(), value.to_owned());
    }

    /// Returns the root of the work tree, or the directory of a bare repository.
    pub(crate) fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Returns the temporary directory that contains the repository.
    pub(crate) fn temp_dir(&self) -> &Path {
        self.home.path()
    }

    /// Writes a file in the work tree and creates its parent directories.
    pub(crate) fn write(&self, path: &str, text: &str) {
        let path = self.path.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn read(&self, path: &str) -> String {
        fs::read_to_string(self.path.join(path)).unwrap()
    }

    pub(crate) fn append(&self, path: &str, text: &str) {
        self.write(path, &(self.read(path) + text));
    }

    /// Replaces every occurrence of `from` in a file of the work tree. Panics if there is none.
    #[track_caller]
    pub(crate) fn replace(&self, path: &str, from: &str, to: &str) {
        let text = self.read(path);
        assert!(text.contains(from), "`{from}` is not in {path}:\n{text}");
        self.write(path, &text.replace(from, to));
    }

    /// Commits the whole work tree and returns the commit id.
    pub(crate) fn commit(&self, message: &str) -> String {
        self.git(&["add", "-A"]);
        self.git(&["commit", "-q", "--allow-empty", "-m", message]);
        self.rev_parse("HEAD")
    }

    /// Like [`Self::commit`], with the given committer date.
    pub(crate) fn commit_at(&self, message: &str, time: &str) -> String {
        self.commit(message);
        self.backdate(time)
    }

    /// Changes the committer date of the newest commit, and returns its new id.
    pub(crate) fn backdate(&self, time: &str) -> String {
        let mut git = self.command_in_repo("git");
        git.args(["commit", "-q", "--amend", "--allow-empty", "--no-edit"]);
        Run::from_command(git.env("GIT_COMMITTER_DATE", time)).success();
        self.rev_parse("HEAD")
    }

    /// Commits one file on an existing branch, switches back to `main` and returns the commit id.
    pub(crate) fn commit_on(&self, branch: &str, path: &str, text: &str) -> String {
        self.git(&["switch", "-q", branch]);
        self.write(path, text);
        let id = self.commit(&format!("edit {path}"));
        self.git(&["switch", "-q", "main"]);
        id
    }

    /// Merges a branch into the current one, as a fast-forward if possible.
    pub(crate) fn merge(&self, branch: &str) {
        self.git(&["merge", "-q", "--no-edit", branch]);
    }

    /// Fast-forwards the current branch to another one.
    #[track_caller]
    pub(crate) fn fast_forward(&self, branch: &str) {
        self.git(&["merge", "-q", "--ff-only", branch]);
    }

    /// Returns the object id of a revision.
    pub(crate) fn rev_parse(&self, revision: &str) -> String {
        self.git(&["rev-parse", "--verify", revision])
    }

    /// Returns the content of a file at a revision, with exactly one trailing newline.
    pub(crate) fn show(&self, revision: &str, path: &str) -> String {
        self.git(&["show", &format!("{revision}:{path}")]) + "\n"
    }

    /// Runs git, asserts that it succeeds, and returns stdout without trailing whitespace.
    #[track_caller]
    pub(crate) fn git(&self, args: &[&str]) -> String {
        let output = self.try_git(args);
        assert!(
            output.status.success(),
            "git {args:?}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8_lossy(&output.stdout)
            .trim_end()
            .to_owned()
    }

    /// Runs git, which may fail.
    pub(crate) fn try_git(&self, args: &[&str]) -> Output {
        self.command("git")
            .current_dir(&self.path)
            .args(args)
            .output()
            .unwrap()
    }

    /// Runs leeward in the repository.
    pub(crate) fn leeward(&self, args: &[&str]) -> Run {
        self.leeward_with_env(args, &[])
    }

    /// Runs leeward with the output of `--details`. Sets `LEEWARD_DETAILS` instead of the flag,
    /// which leeward would repeat in the commands that it suggests.
    pub(crate) fn leeward_details(&self, args: &[&str]) -> Run {
        self.leeward_with_env(args, &[("LEEWARD_DETAILS", "1")])
    }

    /// Runs leeward with additional environment variables.
    pub(crate) fn leeward_with_env(&self, args: &[&str], env: &[(&str, &str)]) -> Run {
        self.leeward_through(&[], args, env)
    }

    /// Runs leeward through a wrapper command such as `setpriv`, or directly if `wrapper` is empty.
    pub(crate) fn leeward_through(
        &self,
        wrapper: &[&str],
        args: &[&str],
        env: &[(&str, &str)],
    ) -> Run {
        let argv = [wrapper, &[LEEWARD], args].concat();
        Run::from_command(
            self.command_in_repo(argv[0])
                .args(&argv[1..])
                .envs(env.iter().copied()),
        )
    }

    /// Prepares a leeward command, for tests that pipe input, send signals or skip the check of
    /// suggestions.
    pub(crate) fn leeward_command(&self, args: &[&str]) -> Command {
        let mut command = self.command_in_repo(LEEWARD);
        command.args(args);
        command
    }

    /// Prepares `sh -c SCRIPT` in the repository, with leeward in `PATH`.
    pub(crate) fn shell_command(&self, script: &str) -> Command {
        let mut command = self.command_in_repo("sh");
        command
            .args(["-c", script])
            .env("PATH", search_path_with_leeward());
        command
    }

    /// Prepares a command that runs in the repository at the time [`NOW`].
    pub(crate) fn command_in_repo(&self, program: &str) -> Command {
        let mut command = self.command(program);
        command
            .current_dir(&self.path)
            .env("LEEWARD_NOW", NOW)
            .envs(&self.extra_env);
        command
    }

    /// Prepares a command with the test environment. Sets neither the working directory nor the
    /// time.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = isolated_command(program, self.home.path());
        command.envs(&self.extra_env);
        command
    }

    /// Returns all files of the work tree and of `.git` except the objects, to check that a run
    /// changed nothing.
    pub(crate) fn snapshot(&self) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut files = BTreeMap::new();
        collect_files(&self.path, &mut files);

        let objects = self.path.join(".git/objects");
        files.retain(|path, _| !path.starts_with(&objects));
        files
    }
}

/// Prepares a command that inherits only `PATH` from the environment and has a fixed Git identity.
pub(crate) fn isolated_command(program: impl AsRef<OsStr>, home: &Path) -> Command {
    let mut command = programs::command(program);
    command
        .env_clear()
        .env("PATH", search_path())
        .env("HOME", home)
        .env("SSL_CERT_FILE", CA_BUNDLE);
    git::pin_environment(&mut command);
    command
}

/// Returns the `PATH` of the test process.
pub(crate) fn search_path() -> OsString {
    env_var("PATH").unwrap_or_default()
}

/// Returns a `PATH` in which `leeward` is the binary under test.
pub(crate) fn search_path_with_leeward() -> OsString {
    let mut directories = vec![Path::new(LEEWARD).parent().unwrap().to_owned()];
    directories.extend(std::env::split_paths(&search_path()));
    std::env::join_paths(directories).unwrap()
}

/// Builds a kustomization with the installed `kustomize` or `kubectl`, independently of leeward's
/// builder.
pub(crate) fn kustomize_build(folder: &Path) -> String {
    run_kustomize(folder).success().stdout
}

/// Returns what a controller deploys from a folder. Without `kustomize` and `kubectl`, it uses
/// leeward's builder, so that `cargo test` needs neither. `.ci/run` installs both.
pub(crate) fn deployed_manifests(folder: &Path) -> String {
    if programs::find("kustomize")
        .or_else(|| programs::find("kubectl"))
        .is_some()
    {
        return kustomize_build(folder);
    }

    let output = Command::new(LEEWARD)
        .args(["build", "--builder", "builtin", "."])
        .current_dir(folder)
        .env_clear()
        .output();
    Run::from_output(output.unwrap()).success().stdout
}

/// Like [`kustomize_build`], for a build that may fail.
pub(crate) fn run_kustomize(folder: &Path) -> Run {
    let (program, subcommand) = if programs::find("kustomize").is_some() {
        ("kustomize", "build")
    } else {
        ("kubectl", "kustomize")
    };
    let output = programs::command(program)
        .arg(subcommand)
        .arg(folder)
        .output();
    Run::from_output(output.expect("this test needs `kustomize` or `kubectl` in PATH"))
}

/// Returns an environment variable of the test process.
#[expect(
    clippy::disallowed_methods,
    reason = "tests are configured through the environment"
)]
pub(crate) fn env_var(name: &str) -> Option<OsString> {
    std::env::var_os(name)
}

/// Returns the number in an environment variable, or `None` if it is not set. Panics on any other
/// text.
pub(crate) fn env_number(name: &str) -> Option<u64> {
    let text = env_var(name)?.into_string().unwrap();
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name}={text} is not a number")),
    )
}

/// Reads all files below a folder, keyed by their relative path. A missing folder has no files.
pub(crate) fn files_below(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    if folder.is_dir() {
        collect_files(folder, &mut files);
    }
    files
        .into_iter()
        .map(|(path, bytes)| (path.strip_prefix(folder).unwrap().to_owned(), bytes))
        .collect()
}

/// Copies a directory recursively.
pub(crate) fn copy_dir(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        if entry.file_type().unwrap().is_dir() {
            copy_dir(&entry.path(), &to.join(entry.file_name()));
        } else {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

fn collect_files(folder: &Path, files: &mut BTreeMap<PathBuf, Vec<u8>>) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() && !path.is_symlink() {
            collect_files(&path, files);
        } else if path.is_file() {
            files.insert(path.clone(), fs::read(&path).unwrap());
        }
    }
}
