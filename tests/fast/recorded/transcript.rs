//! Runs leeward, and writes down its exit code, its output, its commits and its branches.

use std::fmt::Write as _;

use super::masks::Masks;
use crate::forge::hosted_repo::run_without_leak;
use crate::support::http::Server;
use crate::support::programs;
use crate::support::repo::{LEEWARD, Run, TestRepo};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Text,
    Json,
}

/// Plays a scenario once in each format, and compares the transcripts with the recordings.
///
/// A command that changes something prints its result only once, so the formats cannot share a run.
pub(super) fn assert_recorded(name: &str, scenario: impl Fn(Format) -> Transcript) {
    for (format, suffix) in [(Format::Text, "text"), (Format::Json, "json")] {
        let transcript = scenario(format);
        let text = transcript.masks.apply(&transcript.text);
        insta::with_settings!({prepend_module_to_snapshot => false, omit_expression => true}, {
            insta::assert_snapshot!(format!("{name}.{suffix}"), text);
        });
    }
}

pub(super) struct Transcript {
    /// The repository that leeward runs in.
    pub(super) repo: TestRepo,
    format: Format,
    pub(super) masks: Masks,
    text: String,
}

impl Transcript {
    pub(super) fn new(repo: &TestRepo, format: Format) -> Self {
        let mut repo = repo.sibling(repo.path().file_name().unwrap().to_str().unwrap());

        // The output must not depend on which other programs are installed.
        let folder = repo.temp_dir().join("only-git");
        std::fs::create_dir(&folder).unwrap();
        std::os::unix::fs::symlink(programs::find("git").unwrap(), folder.join("git")).unwrap();
        repo.set_env("PATH", folder.to_str().unwrap());

        let mut masks = Masks::default();
        masks.add(repo.temp_dir().to_str().unwrap(), "home");
        masks.add(LEEWARD, "program");
        Self {
            repo,
            format,
            masks,
            text: String::new(),
        }
    }

    /// Shows the address of a server as `<NAME>`.
    pub(super) fn name_server(&mut self, name: &str, server: &Server) {
        let url = server.url();
        self.masks
            .add_address(url.trim_start_matches("http://"), name);
    }

    /// Describes what happened between two commands.
    pub(super) fn event(&mut self, description: &str) {
        writeln!(self.text, "\n======== {description}").unwrap();
    }

    /// Records a command in the format of the transcript. Spaces separate the arguments.
    pub(super) fn run(&mut self, line: &str) -> Run {
        match self.format {
            Format::Text => self.record(line),
            Format::Json => self.record(&format!("{line} --format json")),
        }
    }

    /// Records a command only in the text transcript, because it has no JSON of its own.
    pub(super) fn run_as_text(&mut self, line: &str) {
        if self.format == Format::Text {
            self.record(line);
        }
    }

    /// Records something that a command changed. Only the text transcript has these.
    pub(super) fn effect(&mut self, title: &str, content: &str) {
        if self.format == Format::Text {
            self.section(title, content);
        }
    }

    /// Records a file that a command wrote.
    pub(super) fn file(&mut self, path: &str) {
        self.effect(path, &self.repo.read(path));
    }

    fn record(&mut self, line: &str) -> Run {
        let args: Vec<&str> = line.split_whitespace().collect();
        self.find_new_commits();
        let branches_before = self.branches();

        let run = run_without_leak(&mut self.repo.leeward_command(&args));

        writeln!(self.text, "\n$ leeward {line}\n[exit code {}]", run.code).unwrap();
        self.section("stdout", &run.stdout);
        self.section("stderr", &run.stderr);
        let branches = self.branches();
        if branches != branches_before {
            for id in self.find_new_commits() {
                self.effect(&id, &self.describe_commit(&id));
            }
            self.section("branches", &branches);
        }
        run
    }

    fn section(&mut self, title: &str, content: &str) {
        if !content.is_empty() {
            let content = content.strip_suffix('\n').unwrap_or(content);
            writeln!(self.text, "[{title}]\n{content}").unwrap();
        }
    }

    fn branches(&self) -> String {
        // Whether a fetch creates `origin/HEAD` depends on the version of Git, so leave it out.
        self.repo.git(&[
            "for-each-ref",
            "--format=%(refname) %(objectname)",
            "refs/heads",
            "refs/remotes/origin/main",
            "refs/remotes/origin/leeward",
        ])
    }

    fn find_new_commits(&mut self) -> Vec<String> {
        let ids = self.repo.git(&["rev-list", "--all", "--reverse"]);
        let new_ids = ids.lines().filter(|id| self.masks.add_commit(id));
        new_ids.map(str::to_owned).collect()
    }

    /// Returns the message and the changed files. Unlike a diff, these are the same in every
    /// version of Git.
    fn describe_commit(&self, id: &str) -> String {
        let format = "--format=parent %P%nauthor %an <%ae> %ai%n%n%B";
        let mut text = self.repo.git(&["log", "-1", format, id]) + "\n";

        let changes = ["diff-tree", "-r", "--no-commit-id", "--name-status", id];
        for change in self.repo.git(&changes).lines() {
            let (status, path) = change.split_once('\t').unwrap();
            writeln!(text, "[{status} {path}]").unwrap();
            if status != "D" {
                text += &self.repo.show(id, path);
            }
        }
        text
    }
}
