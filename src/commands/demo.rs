//! `leeward demo`: walks through an incident on a small GitOps repository in a temporary folder.
//!
//! It runs real command lines and touches nothing outside that folder. Steps that need a cluster
//! use recordings.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;

use super::{CommandOutput, SCREEN_END, run as run_command};
use crate::cli::{Cli, DemoArgs};
use crate::git::Repository;
use crate::model::incident::Stage;
use crate::report::{Report as _, parse_verdict};
use crate::suggestion::{Subcommand, SuggestedCommand, quoted};
use crate::workflow::files::check_empty_folder;
use crate::workflow::incidents::{branch_name, incident_id_of};

/// Embeds files from a folder of `overlays/` as pairs of path and content.
macro_rules! files {
    ($folder:literal: $($path:literal),* $(,)?) => {
        [$(($path, include_str!(concat!("../../overlays/", $folder, "/", $path)))),*]
    };
}

/// The example repository, which the documentation uses too.
pub(crate) const REPOSITORY_FILES: [(&str, &str); 7] = files!["gitops":
    "base/pxc/cluster.yaml",
    "base/pxc/kustomization.yaml",
    "clusters/prod-a/pxc/kustomization.yaml",
    "clusters/prod-b/pxc/kustomization.yaml",
    "flux/pxc-a.yaml",
    "flux/pxc-b.yaml",
    "leeward.yaml",
];
/// The log of the failed backup, the live objects of cluster A, and the output of `verify`.
const RECORDINGS: [(&str, &str); 3] = files!["live": "backup.log", "prod-a.yaml", "verdict.json"];

pub(super) fn run(args: &DemoArgs, now: Timestamp) -> anyhow::Result<CommandOutput> {
    let dir = create_folder(args)?;
    let files: BTreeMap<&str, &str> = REPOSITORY_FILES.into_iter().collect();
    Repository::create(&dir, &files, "leeward demo", "demo@example.org", now)?;

    let [(_, log), (_, live), (_, verdict)] = RECORDINGS;
    let demo = Demo { dir, now };
    demo.write("backup.log", log)?;
    demo.write("live-prod-a.yaml", live)?;
    let mut screens = vec![format!(
        "Two clusters back up to the storage minio-a. One night it does not answer.\n\
         Flux applies their manifests from this Git repository:\n\n  cd {}\n\n\
         1. Find the cause. The log of the failed backup is in a file:\n\n{}",
        quoted(&demo.dir.display().to_string()),
        demo.run_leeward("diagnose backup.log")?
    )];

    screens.push(format!(
        "2. See what moving the backups would change:\n\n{}",
        demo.run_leeward("plan --storage minio-a")?
    ));
    screens.push(format!(
        "3. Commit it on a new branch:\n\n{}",
        demo.run_leeward("propose --storage minio-a")?
    ));
    let branch = demo.proposed_branch()?;
    let incident = incident_id_of(&branch).context("the branch names no incident")?;
    screens.push(format!(
        "4. Before merging: what will change in the live cluster? (Its objects are recorded; you would use --context.)\n\n{}",
        demo.run_leeward(&format!("preview --head {branch} --cluster pxc-a/cluster1 --live live-prod-a.yaml"))?
    ));
    let merge = demo.merge(&branch)?;
    screens.push(format!(
        "5. Merge, then make sure that a backup succeeds. (Recorded, because it needs a cluster.)\n\n{merge}{}",
        demo.replay_verify(incident, verdict)?
    ));
    let verdicts = "--verdict verdict-a.json --verdict verdict-b.json";
    let resume = demo.run_leeward(&format!(
        "propose --incident {incident} --stage resume {verdicts}"
    ))?;
    let merge = demo.merge(&branch_name(incident, Stage::Resume))?;
    screens.push(format!(
        "6. Turn point-in-time recovery on again, on the new storage:\n\n{resume}{merge}{}\
         Everything is in that folder. `git log -p` shows each change.\n",
        demo.run_leeward("status")?
    ));

    Ok(CommandOutput::success(
        screens.join(&SCREEN_END.to_string()),
    ))
}

struct Demo {
    dir: PathBuf,
    now: Timestamp,
}

impl Demo {
    /// Runs a command line in the demo's folder, and returns a transcript of it.
    fn run_leeward(&self, line: &str) -> anyhow::Result<String> {
        let dir = self.dir.display().to_string();
        let (command, arguments) = line.split_once(' ').unwrap_or((line, ""));
        // The process does not change directory, so prefix file names: the words with an extension.
        let resolve_file = |word: &str| {
            if Path::new(word).extension().is_some() {
                format!("{dir}/{word}")
            } else {
                word.to_owned()
            }
        };
        let arguments: Vec<String> = arguments.split_whitespace().map(resolve_file).collect();

        let mut words = vec!["leeward", command, "--repo", &dir];
        words.extend(arguments.iter().map(String::as_str));
        let cli = Cli::parse_without_variables(&words)
            .context("failed to parse a command of the demo")?;
        let output = run_command(&cli, self.now, &|_| {})?;
        if let Some(failure) = output.failure {
            return Err(failure.into());
        }

        // Show the output as if the demo's folder were the current directory.
        let text = output
            .text
            .replace(&format!(" --repo {}", quoted(&dir)), "")
            .replace(&format!(" -C {}", quoted(&dir)), "")
            .replace(&format!("{dir}/"), "");
        Ok(format!("$ leeward {line}\n{text}\n"))
    }

    /// Merges a branch into `main`, and returns a transcript of the equivalent `git` command.
    fn merge(&self, branch: &str) -> anyhow::Result<String> {
        Repository::open(&self.dir)?.fast_forward(branch)?;
        Ok(format!("$ git merge --ff-only {branch}\n\n"))
    }

    /// Writes the recorded verdict for each cluster, and returns a transcript of `verify` for the
    /// first one.
    fn replay_verify(&self, incident: &str, recorded: &str) -> anyhow::Result<String> {
        let repository = Repository::open(&self.dir)?;
        let commit = repository.base(None)?.commit;
        // The recording has placeholders in capitals for the values that differ in each run.
        let recorded = recorded
            .replace("INCIDENT", incident)
            .replace("COMMIT", &commit.id);
        let recorded = recorded
            .replace("SHORT", commit.short_id())
            .replace("TIME", &self.now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string());
        self.write("verdict-a.json", &recorded)?;
        self.write(
            "verdict-b.json",
            &recorded
                .replace("prod-a", "prod-b")
                .replace("pxc-a", "pxc-b"),
        )?;

        let flags =
            "--cluster pxc-a/cluster1 --context prod-a --test-backup --verdict-out verdict-a.json";
        Ok(format!(
            "$ leeward verify {flags}\n{}\n",
            parse_verdict(&recorded)?.text(false)
        ))
    }

    /// Returns the branch that was just proposed.
    fn proposed_branch(&self) -> anyhow::Result<String> {
        let branches = Repository::open(&self.dir)?.leeward_branches()?;
        let (name, _commit) = branches
            .into_iter()
            .next()
            .context("nothing was proposed")?;
        Ok(name)
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        std::fs::write(self.dir.join(name), text)
            .with_context(|| format!("failed to write `{name}`"))
    }
}

/// Creates the requested folder, or else a temporary one that is kept after the run.
fn create_folder(args: &DemoArgs) -> anyhow::Result<PathBuf> {
    let Some(dir) = &args.dir else {
        return Ok(tempfile::Builder::new()
            .prefix("leeward-demo-")
            .tempdir()
            .context("failed to make a folder")?
            .keep());
    };

    let context = || format!("failed to use `{}` for the demo", dir.display());
    check_empty_folder(dir, SuggestedCommand::leeward(Subcommand::Demo)).with_context(context)?;
    std::fs::create_dir_all(dir).with_context(context)?;
    Ok(dir.clone())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::REPOSITORY_FILES;

    #[test]
    fn embeds_every_file_of_the_example_repository() {
        let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops");
        let mut found = Vec::new();
        let mut folders = vec![top.clone()];
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).unwrap() {
                let path = entry.unwrap().path();
                if path.is_dir() {
                    folders.push(path);
                } else {
                    found.push(
                        path.strip_prefix(&top)
                            .unwrap()
                            .to_str()
                            .unwrap()
                            .to_owned(),
                    );
                }
            }
        }

        found.sort();
        assert_eq!(found, REPOSITORY_FILES.map(|(path, _)| path));
    }
}
