//! `demo`: one incident from the outage to its end, on a small GitOps repository in a temporary folder. Runs the commands that
//! a person types. Reads and writes nothing outside that folder. What needs a cluster is played from recordings, and says so.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;

use super::{Answer, SCREEN_END, run as run_command};
use crate::cli::{Cli, DemoArgs};
use crate::git::Repository;
use crate::model::shell::quoted;
use crate::report::{Report as _, verdict_read};
use crate::workflow::files::check_unused;

/// Returns files of a folder with their texts.
macro_rules! files {
    ($folder:literal: $($path:literal),* $(,)?) => {
        [$(($path, include_str!(concat!("../../overlays/", $folder, "/", $path)))),*]
    };
}

/// The repository, which the examples of the documentation start from too. A test compares this table with the folder.
pub(crate) const FILES: [(&str, &str); 7] = files!["gitops":
    "base/pxc/cluster.yaml",
    "base/pxc/kustomization.yaml",
    "clusters/prod-a/pxc/kustomization.yaml",
    "clusters/prod-b/pxc/kustomization.yaml",
    "flux/pxc-a.yaml",
    "flux/pxc-b.yaml",
    "leeward.yaml",
];
/// The recordings: what the failed backup logged, what `kubectl` shows of cluster A, what `verify` printed.
const RECORDED: [(&str, &str); 3] = files!["live": "backup.log", "prod-a.yaml", "verdict.json"];

/// Runs the command.
pub(super) fn run(args: &DemoArgs, now: Timestamp) -> anyhow::Result<Answer> {
    let dir = folder(args)?;
    let files: BTreeMap<&str, &str> = FILES.into_iter().collect();
    Repository::create(&dir, &files, ("leeward demo", "demo@example.org"), now)?;
    let [(_, log), (_, live), (_, verdict)] = RECORDED;
    let demo = Demo { dir, now };
    demo.write("backup.log", log)?;
    demo.write("live-prod-a.yaml", live)?;
    let mut screens = vec![format!(
        "Two clusters back up to the storage minio-a. One night it does not answer.\n\
         Flux applies their manifests from this Git repository:\n\n  cd {}\n\n\
         1. Find the cause. The log of the failed backup is in a file:\n\n{}",
        quoted(&demo.dir.display().to_string()),
        demo.typed("diagnose backup.log")?
    )];
    screens.push(format!("2. See what moving the backups would change:\n\n{}", demo.typed("plan --storage minio-a")?));
    screens.push(format!("3. Commit it on a new branch:\n\n{}", demo.typed("propose --storage minio-a")?));
    let branch = demo.newest_branch()?;
    let incident = branch.split('/').nth(1).context("the branch names no incident")?;
    screens.push(format!(
        "4. Before merging: what will change in the live cluster? (Its objects are recorded; you would use --context.)\n\n{}",
        demo.typed(&format!("preview --head {branch} --cluster pxc-a/cluster1 --live live-prod-a.yaml"))?
    ));
    let merge = demo.merged(&branch)?;
    screens.push(format!(
        "5. Merge, then make sure that a backup succeeds. (Recorded, because it needs a cluster.)\n\n{merge}{}",
        demo.verified(incident, verdict)?
    ));
    let verdicts = "--verdict verdict-a.json --verdict verdict-b.json";
    let resume = demo.typed(&format!("propose --incident {incident} --stage resume {verdicts}"))?;
    let merge = demo.merged(&format!("leeward/{incident}/resume"))?;
    screens.push(format!(
        "6. Turn point-in-time recovery on again, on the new storage:\n\n{resume}{merge}{}\
         Everything is in that folder. `git log -p` shows each change.\n",
        demo.typed("status")?
    ));
    Ok(Answer::done(screens.join(&SCREEN_END.to_string())))
}

/// The folder of the demo, and its time.
struct Demo {
    dir: PathBuf,
    now: Timestamp,
}

impl Demo {
    /// Runs a command in the folder, and returns it with what it prints.
    fn typed(&self, line: &str) -> anyhow::Result<String> {
        let dir = self.dir.display().to_string();
        let path =
            |word: &str| if Path::new(word).extension().is_some() { format!("{dir}/{word}") } else { word.to_owned() };
        let (verb, words) = line.split_once(' ').unwrap_or((line, ""));
        let words: Vec<String> = words.split_whitespace().map(path).collect();
        let words: Vec<&str> =
            ["leeward", verb, "--repo", &dir].into_iter().chain(words.iter().map(String::as_str)).collect();
        let cli = Cli::without_variables(&words).context("failed to parse a command of the demo")?;
        let answer = run_command(&cli, self.now, &|_| {})?;
        if let Some(failure) = answer.failure {
            return Err(failure.into());
        }
        let of_folder = [format!(" --repo {}", quoted(&dir)), format!(" -C {}", quoted(&dir)), format!("{dir}/")];
        let text = of_folder.iter().fold(answer.text, |text, folder| text.replace(folder, ""));
        Ok(format!("$ leeward {line}\n{text}\n"))
    }

    /// Merges a branch into `main`, and returns the command that does it.
    fn merged(&self, branch: &str) -> anyhow::Result<String> {
        Repository::open(&self.dir)?.fast_forward(branch)?;
        Ok(format!("$ git merge --ff-only {branch}\n\n"))
    }

    /// Writes the recorded verdict for each cluster, and returns what `verify` prints for the first.
    fn verified(&self, incident: &str, recorded: &str) -> anyhow::Result<String> {
        let repository = Repository::open(&self.dir)?;
        let commit = repository.base(None)?.commit;
        let recorded = recorded.replace("INCIDENT", incident).replace("COMMIT", &commit.id);
        let recorded = recorded
            .replace("SHORT", commit.short())
            .replace("TIME", &self.now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string());
        self.write("verdict-a.json", &recorded)?;
        self.write("verdict-b.json", &recorded.replace("prod-a", "prod-b").replace("pxc-a", "pxc-b"))?;
        let flags = "--cluster pxc-a/cluster1 --context prod-a --test-backup --verdict-out verdict-a.json";
        Ok(format!("$ leeward verify {flags}\n{}\n", verdict_read(&recorded)?.text(false)))
    }

    /// Returns the branch that was just proposed.
    fn newest_branch(&self) -> anyhow::Result<String> {
        let branches = Repository::open(&self.dir)?.leeward_branches()?;
        Ok(branches.into_iter().next().context("nothing was proposed")?.0)
    }

    fn write(&self, name: &str, text: &str) -> anyhow::Result<()> {
        std::fs::write(self.dir.join(name), text).with_context(|| format!("failed to write `{name}`"))
    }
}

/// Returns the folder: as asked, else a new temporary one, which stays.
fn folder(args: &DemoArgs) -> anyhow::Result<PathBuf> {
    let Some(dir) = &args.dir else {
        return Ok(tempfile::Builder::new()
            .prefix("leeward-demo-")
            .tempdir()
            .context("failed to make a folder")?
            .keep());
    };
    let context = || format!("failed to use `{}` for the demo", dir.display());
    check_unused(dir, "leeward demo").with_context(context)?;
    std::fs::create_dir_all(dir).with_context(context)?;
    Ok(dir.clone())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::FILES;

    #[test]
    fn the_table_is_the_folder() {
        let top = Path::new(env!("CARGO_MANIFEST_DIR")).join("overlays/gitops");
        let mut found = Vec::new();
        let mut folders = vec![top.clone()];
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).unwrap() {
                let path = entry.unwrap().path();
                if path.is_dir() {
                    folders.push(path);
                } else {
                    found.push(path.strip_prefix(&top).unwrap().to_str().unwrap().to_owned());
                }
            }
        }
        found.sort();
        assert_eq!(found, FILES.map(|(path, _)| path));
    }
}
