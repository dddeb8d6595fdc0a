//! `leeward demo`: walks through an incident on a small GitOps repository in a temporary folder.
//!
//! It changes into that folder, runs real command lines there, and touches nothing outside. `advance`
//! needs a cluster and a forge, so the demo takes its steps one by one, with recordings of a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use jiff::Timestamp;

use super::recovery::to_recovery_request;
use super::{CommandOutput, SCREEN_END, run as run_command};
use crate::atomic_file::{self, WriteMode};
use crate::cli::{Cli, CliCommand, DemoArgs, Format};
use crate::files::check_empty_folder;
use crate::git::Repository;
use crate::model::incident::Stage;
use crate::report::{ReadinessReport, parse_verdict};
use crate::state::incidents::{branch_name, incident_id_of};
use crate::state::{BuildOptions, RepositoryOptions, Workspace};
use crate::suggestion::{Subcommand, SuggestedCommand, quoted};
use crate::workflow::propose;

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
const INTRODUCTION: &str = "With real clusters and a forge, one command takes all of the following steps: `leeward advance`.\n\
    This example has neither, so it runs the command behind each step.";
const BACKUP_LOG: &str = include_str!("../../overlays/live/backup.log");
const LIVE_OBJECTS: &str = include_str!("../../overlays/live/prod-a.yaml");
/// The result of `verify`, with placeholders in capitals for the values that differ in each run.
const VERDICT_TEMPLATE: &str = include_str!("../../overlays/live/verdict.json");
const READINESS_REPORT: &str = include_str!("../../overlays/live/readiness.json");

pub(super) fn run(args: &DemoArgs, now: Timestamp) -> anyhow::Result<CommandOutput> {
    let dir = create_folder(args)?;
    let files: BTreeMap<&str, &str> = REPOSITORY_FILES.into_iter().collect();
    // `diagnose` takes the error for an outage only if the storage is old enough to have worked.
    let created_at = now.checked_sub(jiff::SignedDuration::from_hours(100 * 24))?;
    Repository::create(&dir, &files, "leeward demo", "demo@example.org", created_at)?;

    // The commands, and those that they suggest, then need no `--repo`.
    std::env::set_current_dir(&dir)
        .with_context(|| format!("failed to use `{}` for the demo", dir.display()))?;

    write_file("backup.log", BACKUP_LOG)?;
    write_file("live-prod-a.yaml", LIVE_OBJECTS)?;
    let run_leeward = |line: &str| run_command_line(line, now);

    let mut screens = vec![format!(
        "Two clusters back up to the storage minio-a. One night it does not answer.\n\
         Flux applies their manifests from this Git repository:\n\n  cd {}\n\n\
         {INTRODUCTION}\n\n\
         1. It finds the cause. Here, the log of the failed backup is in a file:\n\n{}",
        quoted(&dir.display().to_string()),
        run_leeward("diagnose backup.log")?
    )];

    let diagnose = parse_command_line("diagnose backup.log --format json")?;
    write_file(
        "diagnosis.json",
        &run_command(&diagnose, now, &|_| {})?.text,
    )?;
    let propose = "propose --storage minio-a --diagnosis diagnosis.json";
    let pull_request = describe_pull_request(propose, now)?;
    screens.push(format!(
        "2. It commits the recovery as a Kustomize overlay:\n\n{}",
        run_leeward(propose)?
    ));
    screens.push(format!(
        "3. It opens this pull request, and waits for your approval:\n\n{pull_request}"
    ));
    let branch = proposed_branch()?;
    let incident = incident_id_of(&branch).context("the branch names no incident")?;
    screens.push(format!(
        "4. The pull request also shows what merging changes in the live cluster (recorded here):\n\n{}",
        run_leeward(&format!("preview --head {branch} --cluster pxc-a/cluster1 --live live-prod-a.yaml"))?
    ));
    let first_merge = merge(&branch)?;
    screens.push(format!(
        "5. You merge. It takes a test backup and checks it (recorded here):\n\n{first_merge}{}",
        replay_verify(incident, now)?
    ));
    let verdicts = "--verdict verdict-a.json --verdict verdict-b.json";
    let resume = run_leeward(&format!(
        "propose --incident {incident} --stage resume {verdicts}"
    ))?;
    let second_merge = merge(&branch_name(incident, Stage::Resume))?;
    screens.push(format!(
        "6. It proposes to turn point-in-time recovery on again, and you merge:\n\n{resume}{second_merge}{}\
         When minio-a works again, `leeward advance` proposes the failback, and then the cleanup.\n\n",
        run_leeward("status")?
    ));
    screens.push(format!(
        "7. A daily check finds problems before the next outage (recorded here, on another day):\n\n{}\
         Open that file in a browser for the timelines.\n\
         Everything is in that folder. `git log -p` shows each change.\n",
        replay_check()?
    ));

    Ok(CommandOutput::success(
        screens.join(&SCREEN_END.to_string()),
    ))
}

/// Runs leeward with the arguments in `line`, and returns a transcript.
fn run_command_line(line: &str, now: Timestamp) -> anyhow::Result<String> {
    let output = run_command(&parse_command_line(line)?, now, &|_| {})?;
    if let Some(failure) = output.failure {
        return Err(failure.into());
    }

    Ok(format!("$ leeward {line}\n{}\n", output.text))
}

fn parse_command_line(line: &str) -> anyhow::Result<Cli> {
    let mut words = vec!["leeward"];
    words.extend(line.split_whitespace());
    Cli::parse_without_variables(&words).context("failed to parse a command of the demo")
}

/// Returns the title and the unfolded part of the pull request for the `propose` command in `line`.
fn describe_pull_request(line: &str, now: Timestamp) -> anyhow::Result<String> {
    let CliCommand::Propose(args) = parse_command_line(line)?.command else {
        anyhow::bail!("`{line}` proposes nothing");
    };
    let request = to_recovery_request(&args.recovery)?;
    let (title, body) = propose::describe_pull_request(&open_workspace()?, &request, now)?;

    let unfolded = body.split("<details>").next().unwrap_or_default();
    Ok(format!("# {title}\n\n{}\n\n", unfolded.trim()))
}

/// Merges a branch into `main`, and returns a transcript of the equivalent `git` command.
fn merge(branch: &str) -> anyhow::Result<String> {
    open_workspace()?.repository()?.fast_forward(branch)?;
    Ok(format!("$ git merge --ff-only {branch}\n\n"))
}

/// Writes the recorded verdict for each cluster, and returns a transcript of `verify` for the first
/// one.
fn replay_verify(incident: &str, now: Timestamp) -> anyhow::Result<String> {
    let workspace = open_workspace()?;
    let repository = workspace.repository()?;
    let commit = repository.base(None)?.commit;
    let verdict_a = VERDICT_TEMPLATE
        .replace("INCIDENT", incident)
        .replace("COMMIT", &commit.id)
        .replace("SHORT", commit.short_id())
        .replace("TIME", &now.strftime("%Y-%m-%dT%H:%M:%SZ").to_string());
    let verdict_b = verdict_a
        .replace("prod-a", "prod-b")
        .replace("pxc-a", "pxc-b");
    write_file("verdict-a.json", &verdict_a)?;
    write_file("verdict-b.json", &verdict_b)?;

    let flags =
        "--cluster pxc-a/cluster1 --context prod-a --test-backup --verdict-out verdict-a.json";
    let report = CommandOutput::from_report(&parse_verdict(&verdict_a)?, Format::Text).text;
    Ok(format!("$ leeward verify {flags}\n{report}\n"))
}

/// Writes the page of the recorded check, and returns a transcript.
fn replay_check() -> anyhow::Result<String> {
    let report: ReadinessReport = serde_json::from_str(READINESS_REPORT)?;
    write_file("readiness.html", &report.html()?)?;

    let text = CommandOutput::from_report(&report, Format::Text).text;
    Ok(format!(
        "$ leeward check\n{text}\n$ leeward check --format html > readiness.html\n\n"
    ))
}

/// Returns the branch that was just proposed.
fn proposed_branch() -> anyhow::Result<String> {
    let branches = open_workspace()?.repository()?.leeward_branches()?;
    let (name, _commit) = branches
        .into_iter()
        .next()
        .context("nothing was proposed")?;
    Ok(name)
}

fn open_workspace() -> anyhow::Result<Workspace> {
    Workspace::open(&RepositoryOptions::default(), BuildOptions::default())
}

fn write_file(name: &str, text: &str) -> anyhow::Result<()> {
    atomic_file::write(Path::new(name), text, WriteMode::Scratch)
        .with_context(|| format!("failed to write `{name}`"))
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
        let mut paths_on_disk = Vec::new();
        let mut folders = vec![top.clone()];
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).unwrap() {
                let path = entry.unwrap().path();
                if path.is_dir() {
                    folders.push(path);
                } else {
                    paths_on_disk.push(
                        path.strip_prefix(&top)
                            .unwrap()
                            .to_str()
                            .unwrap()
                            .to_owned(),
                    );
                }
            }
        }

        paths_on_disk.sort();
        assert_eq!(paths_on_disk, REPOSITORY_FILES.map(|(path, _)| path));
    }
}
