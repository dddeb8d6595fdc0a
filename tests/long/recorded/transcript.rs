//! Runs leeward, and writes down its exit code, its output, its commits and its branches.

use std::fmt::Write as _;

use super::masks::Masks;
use super::summary::summarize;
use crate::support::forge::hosted_repo::run_without_leak;
use crate::support::http::Server;
use crate::support::programs;
use crate::support::repo::{LEEWARD, Run, TestRepo};

/// How much of a run the transcript shows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    /// The results in the JSON document, and the names of what the run changed.
    Summary,
    /// The whole JSON document, and the names of what the run changed.
    Json,
    /// The whole text report, and the content of what the run changed.
    Text,
}

pub(super) struct Transcript {
    /// The repository that leeward runs in.
    pub(super) repo: TestRepo,
    masks: Masks,
    text: String,
}

impl Transcript {
    pub(super) fn new(repo: &TestRepo) -> Self {
        let mut repo = repo.sibling(repo.path().file_name().unwrap().to_str().unwrap());

        // The output must not depend on which other programs are installed.
        let folder = repo.temp_dir().join("only-git");
        std::fs::create_dir(&folder).unwrap();
        std::os::unix::fs::symlink(programs::find("git").unwrap(), folder.join("git")).unwrap();
        repo.set_env("PATH", folder.to_str().unwrap());

        let mut masks = Masks::default();
        masks.add(repo.temp_dir().to_str().unwrap(), "home");
        masks.add(LEEWARD, "program");
        masks.add(env!("CARGO_PKG_VERSION"), "version");
        Self {
            repo,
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

    /// Records the summary of a command.
    pub(super) fn run(&mut self, line: &str) -> Run {
        self.run_as(Format::Summary, line)
    }

    /// Records a command. Spaces separate the arguments.
    pub(super) fn run_as(&mut self, format: Format, line: &str) -> Run {
        let mut args: Vec<&str> = line.split_whitespace().collect();
        if format != Format::Text {
            args.extend(["--format", "json"]);
        }
        self.find_new_commits();
        let branches_before = self.branches();

        let run = run_without_leak(&mut self.repo.leeward_command(&args));

        let line = args.join(" ");
        writeln!(self.text, "\n$ leeward {line}\n[exit code {}]", run.code).unwrap();
        if format == Format::Summary {
            self.text += &summarize(&run.json());
        } else {
            self.section("stdout", &run.stdout);
            self.section("stderr", &run.stderr);
        }

        let branches = self.branches();
        if branches != branches_before {
            for id in self.find_new_commits() {
                self.section(&id, &self.describe_commit(&id, format));
            }
            self.section("branches", &branches);
        }
        run
    }

    /// Records a file that a command wrote.
    pub(super) fn file(&mut self, path: &str) {
        self.section(path, &self.repo.read(path));
    }

    /// Records something that a command changed, unless `content` is empty.
    pub(super) fn section(&mut self, title: &str, content: &str) {
        if !content.is_empty() {
            let content = content.strip_suffix('\n').unwrap_or(content);
            writeln!(self.text, "[{title}]\n{content}").unwrap();
        }
    }

    /// Compares the transcript with the recording `name`.
    pub(super) fn assert_recorded(&self, name: &str) {
        let text = self.masks.apply(&self.text);
        insta::with_settings!({prepend_module_to_snapshot => false, omit_expression => true}, {
            insta::assert_snapshot!(name, text);
        });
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
    fn describe_commit(&self, id: &str, format: Format) -> String {
        let fields = match format {
            Format::Text => "--format=parent %P%nauthor %an <%ae> %ai%n%n%B",
            Format::Summary | Format::Json => "--format=%s",
        };
        let mut text = self.repo.git(&["log", "-1", fields, id]) + "\n";

        let changes = ["diff-tree", "-r", "--no-commit-id", "--name-status", id];
        for change in self.repo.git(&changes).lines() {
            let (status, path) = change.split_once('\t').unwrap();
            writeln!(text, "[{status} {path}]").unwrap();
            if format == Format::Text && status != "D" {
                text += &self.repo.show(id, path);
            }
        }
        text
    }
}
